//! The names that are already in use in the TLA+ module into which a translation is inserted.
//!
//! This pass reads the module that contains the MPCal block, and the modules that it depends on. It collects the
//! declared, defined and bound names of three regions: the text before the output of `pcal.trans`, the block's `define`
//! section, and the text after that output. The translation must avoid these names, because SANY, the TLA+ parser,
//! rejects a name with two meanings in one scope.

use std::collections::{HashMap, HashSet};

use crate::base::operators::{OPERATORS, STANDARD_MODULES, extended_by};
use crate::base::source::{Source, Sources, Span};
use crate::base::symbol::Symbol;
use crate::syntax::ast::{Binding, Block, Expr, ExprKind, Module, ModuleInstance, Name, Unit};
use crate::syntax::lex::{BEGIN_TRANSLATION, END_TRANSLATION, is_marker, markers};

/// The place where a name that is already in use in the TLA+ module was declared or defined.
#[derive(Clone, Debug)]
pub(crate) enum NameSource {
    /// A declaration or definition in the source text, at this span.
    Text(Span),
    /// A definition in a standard TLA+ module. The field is the module's name, such as `Sequences`.
    Standard(Symbol),
}

/// A map from names to their origins.
pub(crate) type NameSources = HashMap<Symbol, NameSource>;

/// The names that the model's TLA+ file already uses, which the generated translation must avoid. Names inside the
/// bodies of processes, archetypes and procedures are not listed as declarations.
#[derive(Debug, Default)]
pub(crate) struct FileScope {
    /// The names that are declared or defined above the place in the file where the TLA+ translation goes. Imported
    /// names are included.
    pub(crate) before: NameSources,
    /// The names defined in the block's `define` section.
    pub(crate) define: NameSources,
    /// The names that the TLA+ module declares or defines below the output of `pcal.trans`.
    pub(crate) after: NameSources,
    /// The names bound inside the definitions of the block's `define` section.
    pub(crate) bound_in_define: NameSources,
    /// The locally bound names, such as parameters and quantified variables, in the definitions below the output of
    /// `pcal.trans`.
    pub(crate) bound_after: NameSources,
    /// Every word in the file, excluding the generated PlusCal and TLA+ translations.
    words: HashSet<String>,
    /// Every string literal in the file, excluding the generated PlusCal and TLA+ translations.
    strings: HashSet<String>,
}

/// Further operators of the standard TLA+ modules, listed by module. The compiler's table of built-in operators lacks
/// them, but a translation must still avoid their names.
const EXTRA_STANDARD_OPERATORS: &[(&str, &[&str])] = &[
    ("Reals", &["Real", "Infinity"]),
    ("RealTime", &["RTBound", "RTnow", "now"]),
    (
        "TLCExt",
        &[
            "AssertEq",
            "AssertError",
            "TLCGetOrDefault",
            "Trace",
            "CounterExample",
            "ToTrace",
            "TLCModelValue",
            "TLCDefer",
            "TLCNoOp",
            "PickSuccessor",
            "TLCCache",
            "TLCFP",
            "TLCEvalDefinition",
        ],
    ),
    (
        "Randomization",
        &[
            "RandomSubset",
            "RandomSetOfSubsets",
            "TestRandomSetOfSubsets",
            "RandomSubsetSet",
        ],
    ),
    (
        "Json",
        &[
            "ToJson",
            "ToJsonArray",
            "ToJsonObject",
            "JsonSerialize",
            "JsonDeserialize",
            "ndJsonSerialize",
        ],
    ),
];

impl FileScope {
    /// Collects the names that are already in use in the TLA+ file, so that the translation can avoid clashing with
    /// them. `block` is the MPCal algorithm, `model_module` is the module that contains it, and `modules` are the
    /// dependencies of that module.
    pub(crate) fn new(
        sources: &Sources,
        model_module: &Module,
        modules: &[Module],
        block: &Block,
    ) -> Self {
        let source = sources.model();
        let mut scope = Self::default();
        scope.read_words(source);
        for library in &block.linkage.modules {
            scope.read_words(sources.file(*library));
        }
        let at = source
            .span(translation_offset(source, block)..source.text.len())
            .start;
        for name in &model_module.extends {
            collect_exported(
                &name.text,
                modules,
                true,
                &mut HashSet::new(),
                &mut scope.before,
            );
        }
        if model_module.extends.is_empty() && model_module.name.is_none() {
            STANDARD_MODULES
                .iter()
                .for_each(|m| collect_standard(m, &mut scope.before));
        }
        for unit in &model_module.units {
            scope.unit(unit, at, modules);
        }
        for unit in &block.definitions {
            if let Unit::Instance(ModuleInstance {
                name: None, module, ..
            }) = unit
            {
                collect_exported(
                    &module.text,
                    modules,
                    false,
                    &mut HashSet::new(),
                    &mut scope.define,
                );
            }
            for_each_name(unit, true, &mut |n| {
                scope.define.insert(n.text, NameSource::Text(n.span));
            });
            collect_bound_in_unit(unit, &mut scope.bound_in_define);
        }
        scope
    }

    /// Adds the names that `unit`, a top-level declaration or definition, introduces to this scope. `at` is the byte
    /// offset of the TLA+ translation in the file. It decides if the names count as `before` or `after` the
    /// translation.
    fn unit(&mut self, unit: &Unit, at: u32, modules: &[Module]) {
        let mut found = NameSources::new();
        if let Unit::Instance(instance) = unit
            && instance.name.is_none()
        {
            collect_exported(
                &instance.module.text,
                modules,
                false,
                &mut HashSet::new(),
                &mut found,
            );
        }
        let mut is_after = false;
        for_each_name(unit, true, &mut |n| {
            is_after |= n.span.start > at;
            found.insert(n.text, NameSource::Text(n.span));
        });
        if let Unit::Instance(instance) = unit {
            is_after |= instance.module.span.start > at;
        }
        if is_after {
            self.after.extend(found);
            collect_bound_in_unit(unit, &mut self.bound_after);
        } else {
            self.before.extend(found);
        }
        match unit {
            Unit::Module(module) if module.name.as_ref().is_some_and(|n| n.span.start > at) => {
                module.units.iter().for_each(|u| self.unit(u, at, modules));
            }
            Unit::Assume(e) if e.span.start > at => collect_bound_in_expr(e, &mut self.bound_after),
            _ => {}
        }
    }

    /// Fills `words` and `strings` from the text of the model's file. The generated PlusCal and TLA+ translations in
    /// that file are skipped.
    fn read_words(&mut self, source: &Source) {
        let unwrapped = crate::syntax::region::without_wrapper(source.text.clone());
        let ends = markers(&unwrapped, END_TRANSLATION).next().is_some();
        let mut in_tla = false;
        let mut in_pluscal = false;
        for line in unwrapped.lines() {
            let text = line.trim_start();
            in_tla |= ends && is_marker(text, BEGIN_TRANSLATION);
            in_pluscal |= is_marker(text, "\\* BEGIN PLUSCAL TRANSLATION");
            if !in_tla && !in_pluscal {
                let is_word = |c: char| c.is_alphanumeric() || c == '_';
                self.words.extend(
                    line.split(|c| !is_word(c))
                        .filter(|w| !w.is_empty())
                        .map(str::to_owned),
                );
                self.strings
                    .extend(line.split('"').skip(1).step_by(2).map(str::to_owned));
            }
            in_tla &= !is_marker(text, END_TRANSLATION);
            in_pluscal &= !is_marker(text, "\\* END PLUSCAL TRANSLATION");
        }
    }

    /// Checks if the translation can use `name` for a variable, label, process or procedure. If the surrounding module
    /// already uses the name, returns the origin of that use. Returns `None` if there is no clash.
    pub(crate) fn clash(&self, name: &str) -> Option<&NameSource> {
        let tables = [&self.before, &self.define, &self.after, &self.bound_after];
        tables.into_iter().find_map(|p| p.get(name))
    }

    /// Returns `true` if `name` occurs nowhere in the file and is not defined by an imported module.
    pub(crate) fn is_unused(&self, name: &str) -> bool {
        !self.words.contains(name)
            && self.clash(name).is_none()
            && !self.bound_in_define.contains_key(name)
    }

    /// Returns `true` if the model's file might refer to `label` in a test such as `pc[p] = "label"`. Renaming the
    /// label would break such a test.
    ///
    /// This is a textual guess: it checks only that the file contains both the word `pc` and the string `"label"`.
    pub(crate) fn may_compare_pc_with(&self, label: &str) -> bool {
        self.words.contains("pc") && self.strings.contains(label)
    }
}

/// Returns the byte offset at which `pcal.trans` writes its TLA+ translation.
fn translation_offset(source: &Source, block: &Block) -> usize {
    let found = markers(&source.text, BEGIN_TRANSLATION).next();
    found
        .or_else(|| source.text.find("\\* END PLUSCAL TRANSLATION"))
        .unwrap_or(source.range(block.span).end)
}

/// Adds to `out` the names that become visible by importing the TLA+ module `name`.
///
/// Pass `true` for `constants` if the import is an `EXTENDS`, which also imports constants and variables. Pass `false`
/// for an `INSTANCE`. `visited` has the imports that were followed already, because exponentially many paths can lead
/// to one module.
fn collect_exported(
    name: &str,
    modules: &[Module],
    constants: bool,
    visited: &mut HashSet<(Symbol, bool)>,
    out: &mut NameSources,
) {
    if !visited.insert((Symbol::from(name), constants)) {
        return;
    }
    let Some(module) = modules
        .iter()
        .find(|m| m.name.as_ref().is_some_and(|n| *n.text == *name))
    else {
        collect_standard(name, out);
        return;
    };

    for extended in &module.extends {
        collect_exported(&extended.text, modules, constants, visited, out);
    }
    for unit in &module.units {
        match unit {
            Unit::Constants(_) | Unit::Variables(_) if !constants => {}
            Unit::Definition(d) if d.local => {}
            Unit::Instance(i) if i.local => {}
            Unit::Instance(i) if i.name.is_none() => {
                collect_exported(&i.module.text, modules, false, visited, out)
            }
            _ => for_each_name(unit, false, &mut |n| {
                out.insert(n.text, NameSource::Text(n.span));
            }),
        }
    }
}

/// Adds the operators of the standard module `name`, and of the modules that it extends, to `out`.
fn collect_standard(name: &str, out: &mut NameSources) {
    let bags: &[&str] = if name == "Bags" { &["TLC"] } else { &[] };
    for module in std::iter::once(name)
        .chain(extended_by(name).iter().copied())
        .chain(bags.iter().copied())
    {
        let more = EXTRA_STANDARD_OPERATORS
            .iter()
            .filter(|(m, _)| *m == module)
            .flat_map(|(_, names)| names.iter().copied());
        let known = OPERATORS
            .iter()
            .filter(|o| o.module == module)
            .map(|o| o.name);
        out.extend(
            known
                .chain(more)
                .map(|n| (Symbol::from(n), NameSource::Standard(Symbol::from(module)))),
        );
    }
}

/// Calls `f` for each name that `unit` declares or defines. `LOCAL` definitions are included only if `local` is `true`.
fn for_each_name(unit: &Unit, local: bool, f: &mut dyn FnMut(&Name)) {
    match unit {
        Unit::Constants(list) => list.iter().for_each(|(n, _)| f(n)),
        Unit::Variables(list) => list.iter().for_each(f),
        Unit::Definition(d) if local || !d.local => f(&d.name),
        Unit::Instance(i) => i.name.iter().for_each(f),
        Unit::Definition(_)
        | Unit::Recursive(_)
        | Unit::Assume(_)
        | Unit::Module(_)
        | Unit::Statement(_)
        | Unit::Opaque => {}
    }
}

/// Adds the names that are bound inside `unit`, including its parameters, to `out`.
fn collect_bound_in_unit(unit: &Unit, out: &mut NameSources) {
    match unit {
        Unit::Definition(d) => {
            let parameters = d.parameters.iter().map(|(n, _)| n);
            add(
                parameters.chain(d.domain.iter().flatten().flat_map(|b| &b.names)),
                out,
            );
            d.domain
                .iter()
                .flatten()
                .filter_map(|b| b.set.as_deref())
                .for_each(|e| collect_bound_in_expr(e, out));
            collect_bound_in_expr(&d.body, out);
        }
        Unit::Instance(i) => {
            add(i.parameters.iter().map(|(n, _)| n), out);
            i.with
                .iter()
                .for_each(|(_, e)| collect_bound_in_expr(e, out));
        }
        Unit::Assume(e) => collect_bound_in_expr(e, out),
        Unit::Constants(_)
        | Unit::Variables(_)
        | Unit::Recursive(_)
        | Unit::Module(_)
        | Unit::Statement(_)
        | Unit::Opaque => {}
    }
}

fn add<'n>(names: impl Iterator<Item = &'n Name>, out: &mut NameSources) {
    out.extend(names.map(|n| (n.text, NameSource::Text(n.span))));
}

/// Adds the names that are bound inside the expression `e` to `out`.
fn collect_bound_in_expr(e: &Expr, out: &mut NameSources) {
    let bindings =
        |list: &[Binding], out: &mut NameSources| add(list.iter().flat_map(|b| &b.names), out);
    // `walk` needs mutable access, so it runs on a copy.
    let mut copy = e.clone();
    crate::syntax::expand::walk(&mut copy, &mut |kind| match kind {
        ExprKind::Filter(b, _) | ExprKind::Choose(b, _) => bindings(std::slice::from_ref(b), out),
        ExprKind::Map(_, list) | ExprKind::Function(list, _) | ExprKind::Quantified(_, list, _) => {
            bindings(list, out)
        }
        ExprKind::Lambda(list, _) => add(list.iter(), out),
        ExprKind::Let(units, _) => {
            for unit in units {
                for_each_name(unit, true, &mut |n| add(std::iter::once(n), out));
                if let Unit::Definition(d) = unit {
                    add(d.parameters.iter().map(|(n, _)| n), out);
                    d.domain.iter().for_each(|b| bindings(b, out));
                }
            }
        }
        _ => {}
    });
}
