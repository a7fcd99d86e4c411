//! The TLA+ back end, which translates a model directly to TLA+ definitions, without going through PlusCal.
//!
//! It starts from the same [`LoweredAlgorithm`] algorithm and the same [statement](super::pluscal::layout::PlusCalStatement)s as the
//! PlusCal back end. The output has the names and states that `pcal.trans` would produce, so configurations, properties
//! and counterexamples apply to both translations. The restrictions of `pcal.trans` do not apply: there is no nesting
//! limit, and an action tests `pc` only if `pc` can change.
//!
//! The module `steps` translates critical sections to actions, `fairness` generates `Spec`, and `formula` prints the
//! result. The result has a source map, in which each conjunct leads to its statement, or else to its label.

mod crashes;
mod effects;
mod fair_branches;
mod fairness;
mod formula;
mod steps;

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ops::Range;

pub use self::crashes::{CRASH_ACTION, DISK_LOSS_ACTION};
pub(crate) use self::crashes::{Crashes, wrapper};
pub use self::effects::LATE_LANDING_ACTION;
use self::fair_branches::FairActions;
use super::pluscal::body::comments;
use super::pluscal::expr::{ATOM, ExprPrinter, Spellings};
use super::pluscal::layout::indent;
use super::pluscal::lower::{LoweredAlgorithm, LoweredProcess, TargetLanguage};
use super::pluscal::pretty::{self, Doc, FILL, INDENT, doc, group};
use super::pluscal::scope::FileScope;
use super::pluscal::section::{self, SectionContext, assigned_before_call};
use super::tla::formula::{LocalAction, TlaFormula};
use crate::back::pluscal::clash;
use crate::back::pluscal::control_flow::{is_single_label_loop, jumps, pc_varies};
use crate::base::diagnostic::Diagnostics;
use crate::base::source::{MappedText, Mapping, Source, Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::normal::{Jump, Section};
use crate::ir::production;
use crate::ir::resolved::{Initial, Model, VariableId};
use crate::ir::trees::Trees;
use crate::syntax::File;
use crate::syntax::ast::Module;

/// Translates a model to TLA+ definitions. Returns `None` if an error was reported.
///
/// The definitions have the same names and states as those that `pcal.trans` generates from the output of
/// [`crate::back::pluscal::translate`].
pub(crate) fn translate(
    source: &Sources,
    file: &File,
    modules: &[Module],
    Trees { model, normal }: &Trees,
    crashes: Option<&Crashes<'_>>,
    language: TargetLanguage,
    out: &mut Diagnostics,
) -> Option<MappedText> {
    let (lowered, scope) =
        crate::back::pluscal::prepare(source, file, modules, model, normal, language, out)?;
    clash::check_keywords(&lowered.symbols, &scope, out);

    let defined = definitions(source, file);
    let mut cx = Translator::new(source, &lowered, defined);
    cx.fair_actions = fair_branches::actions(&lowered, &scope);

    // A property that reads a constant `pc` in the archetype engine must also be valid with crashes.
    if crashes.is_some() || !model.environment.effects.is_empty() {
        cx.require_pc();
    }
    let added = AddedActions::new(&cx, &scope, model, crashes, out);

    let mut body = cx.declarations();
    body.append(cx.initial());
    body.append(added.definitions);
    body.append(cx.actions(out)?);
    body.append(cx.next(added.steps));
    body.append(cx.specification(model.is_fair, added.fairness));
    Some(with_default_constant(body))
}

/// The actions of a translation that belong to no process.
#[derive(Default)]
struct AddedActions {
    definitions: MappedText,
    /// The disjuncts of `Next`.
    steps: Vec<TlaFormula>,
    /// The conjuncts of `Spec`.
    fairness: Vec<TlaFormula>,
}

impl AddedActions {
    fn new(
        translator: &Translator<'_>,
        scope: &FileScope,
        model: &Model,
        crashes: Option<&Crashes<'_>>,
        out: &mut Diagnostics,
    ) -> Self {
        let mut added = crashes
            .map(|crashes| crashes::actions(translator, scope, crashes, out))
            .unwrap_or_default();
        effects::add_actions(translator, scope, model, &mut added);
        added
    }
}

/// Returns `body`, preceded by a declaration of `defaultInitValue` if it needs one.
fn with_default_constant(body: MappedText) -> MappedText {
    let constant = if body.text.contains("defaultInitValue") {
        "CONSTANT defaultInitValue\n"
    } else {
        ""
    };
    let mut text = MappedText::from(constant.to_owned());
    text.append(body.trim_start());
    text
}

/// Returns the [aligned](Source::aligned) lines of `span`, each mapped to its line in `source`.
fn copy(source: &Source, span: Span) -> MappedText {
    let mut text = String::new();
    indent(&source.aligned(span), 0, &mut text);
    let origins =
        trimmed_lines(source.slice(span), source.range(span).start).map(|bytes| source.span(bytes));
    let lines = trimmed_lines(&text, 0).zip(origins);
    let mappings = lines
        .map(|(bytes, origin)| Mapping {
            bytes,
            origin,
            is_copy: true,
        })
        .collect();
    MappedText { text, mappings }
}

/// Returns the text of the block's own and imported definitions.
fn definitions(sources: &Sources, file: &File) -> Vec<MappedText> {
    let copied = |text: &MappedText, start| {
        let end = start + "import".len() as u32;
        let mut text = text.clone();
        text.push_str("\n");
        text.within(Span { start, end })
    };
    file.block
        .definition_texts(|span| copy(sources.model(), span), copied)
}

/// Returns the offsets of each line of `text` that is not blank, without its surrounding white space. `text` starts at
/// the offset `at`.
fn trimmed_lines(text: &str, mut at: usize) -> impl Iterator<Item = Range<usize>> + '_ {
    let ranges = text.split_inclusive('\n').map(move |line| {
        let start = at + line.len() - line.trim_start().len();
        at += line.len();
        start..start + line.trim().len()
    });
    ranges.filter(|bytes| !bytes.is_empty())
}

/// The layout of a variable in the generated TLA+: either a single value, or a function with one entry per process.
#[derive(Clone, Copy)]
enum VariableShape {
    /// The variable is not indexed by process. This applies to global variables, and to the local variables of a
    /// process that has only one instance.
    Unindexed,
    /// A local variable of a set of processes, which is a function over the identifiers of those processes.
    ByOwnSet,
    /// A parameter or local variable of a procedure, which is a function over `ProcSet`, the identifiers of all
    /// processes.
    ByProcSet,
}

impl VariableShape {
    /// Returns the subscript to append to a variable's name to get the current process's value, such as `[self]`, or
    /// `""` if none is needed. The parameter `pc_index` is the subscript that the current process uses for `pc`. It is
    /// the result for `ByProcSet`.
    fn index(self, pc_index: impl Into<Doc>) -> Doc {
        match self {
            VariableShape::Unindexed => Doc::default(),
            VariableShape::ByOwnSet => "[self]".into(),
            VariableShape::ByProcSet => pc_index.into(),
        }
    }
}

/// The state for printing one algorithm as TLA+.
struct Translator<'l> {
    sources: &'l Sources,
    lowered: &'l LoweredAlgorithm,
    /// The source text of each `define` section of the MPCal block.
    define_texts: Vec<MappedText>,
    /// For each variable of the model, its name in the generated TLA+, and whether and how it is indexed by process.
    variables: HashMap<VariableId, (Symbol, VariableShape)>,
    /// The names of all variables, in declaration order.
    variable_names: Vec<Symbol>,
    /// The number of leading entries of `variable_names` that are declared before the definitions from the model's
    /// `define` blocks. Those definitions can refer only to these variables.
    early_count: usize,
    /// `true` for a uniprocess algorithm, whose single process has no identifier.
    is_uniprocess: bool,
    /// `true` if the translation declares `pc`, because a process can change its label or the model mentions `pc`.
    has_pc: bool,
    /// The local actions of the critical section that is being translated, each after those that it calls.
    local_actions: RefCell<Vec<LocalAction>>,
    /// `true` while a name in scope may stand for an expression with a primed variable.
    has_primed_names: Cell<bool>,
    fair_actions: FairActions,
}

/// The information needed to print the TLA+ actions of one process or procedure, chiefly how to write each variable
/// there. For example, `x` may have to be written `x[self]`.
struct ActionContext {
    /// The subscript, such as `[self]`, that selects this process's entry in the variables that have one entry per
    /// process: `pc`, `stack` and the variables of procedures.
    index: Doc,
    /// The text that follows the name of each action. It is `(self)` if the action takes the process identifier as a
    /// parameter, and empty if only one process can run the action.
    parameter: &'static str,
    /// The TLA+ text to print for each bound name and each variable. Variables are unprimed, as in `x[self]`, so they
    /// denote the value before the step.
    names: Spellings,
    /// The TLA+ text for the next-state value of each variable, such as `x'[self]`. An action that has already assigned
    /// a variable uses this text to read it.
    new_names: HashMap<VariableId, Doc>,
    /// The index of the procedure whose actions are being generated, or `None` for the actions of a process body.
    procedure: Option<usize>,
}

impl<'l> Translator<'l> {
    /// Declares `pc` even if it never changes.
    fn require_pc(&mut self) {
        if !std::mem::replace(&mut self.has_pc, true) {
            self.variable_names.push("pc".into());
        }
    }

    fn new(
        sources: &'l Sources,
        lowered: &'l LoweredAlgorithm,
        define_texts: Vec<MappedText>,
    ) -> Self {
        let is_uniprocess = lowered
            .processes
            .iter()
            .any(|p| matches!(p.selves, Initial::None));
        let mut variables = HashMap::new();
        let mut variable_names = Vec::new();
        let mut add = |list: &[VariableId], of, variable_names: &mut Vec<Symbol>| {
            for v in list {
                let name = lowered.variable_name(*v);
                variables.insert(*v, (name, of));
                variable_names.push(name);
            }
        };
        add(
            &lowered.model.globals,
            VariableShape::Unindexed,
            &mut variable_names,
        );
        let has_pc = pc_varies(lowered)
            || define_texts.iter().any(|defined| {
                defined
                    .text
                    .split(|c: char| !c.is_alphanumeric() && c != '_')
                    .any(|word| word == "pc")
            })
            || lowered
                .processes
                .iter()
                .flat_map(|p| &p.sections)
                .any(mentions_pc);
        variable_names.extend(has_pc.then(|| Symbol::from("pc")));
        variable_names.extend((!lowered.procedures.is_empty()).then(|| Symbol::from("stack")));
        let early_count = variable_names.len();
        let procedure_shape = if is_uniprocess {
            VariableShape::Unindexed
        } else {
            VariableShape::ByProcSet
        };
        for procedure in &lowered.procedures {
            add(&procedure.parameters, procedure_shape, &mut variable_names);
            add(&procedure.variables, procedure_shape, &mut variable_names);
        }
        for process in &lowered.processes {
            let of = if matches!(process.selves, Initial::Element(_)) {
                VariableShape::ByOwnSet
            } else {
                VariableShape::Unindexed
            };
            add(&process.variables, of, &mut variable_names);
        }
        let local_actions = RefCell::default();
        Self {
            sources,
            lowered,
            define_texts,
            variables,
            variable_names,
            early_count,
            is_uniprocess,
            has_pc,
            local_actions,
            has_primed_names: Cell::new(false),
            fair_actions: FairActions::default(),
        }
    }

    /// Returns the context for printing the actions of `process`, which determines how its variables are subscripted.
    /// If `process` is `None`, the actions are for any process, which they take as the parameter `self`.
    fn context(&self, process: Option<&LoweredProcess>, procedure: Option<usize>) -> ActionContext {
        let mut names = self.lowered.names.clone();
        let (index, parameter) = match process.map(|p| &p.selves) {
            _ if self.is_uniprocess => (Doc::default(), ""),
            Some(Initial::Value(e)) => {
                let id = ExprPrinter {
                    model: &self.lowered.model,
                    names: &names,
                }
                .text(e);
                let index = doc!["[", id.text, "]"];
                names.self_id = Some(id);
                (index, "")
            }
            _ => ("[self]".into(), "(self)"),
        };
        let spellings = |prime: &str| {
            let spell = |(v, (name, of)): (&VariableId, &(Symbol, VariableShape))| {
                (*v, doc![name, prime, of.index(&index)])
            };
            self.variables.iter().map(spell).collect::<HashMap<_, _>>()
        };
        names.variables.extend(spellings(""));
        ActionContext {
            new_names: spellings("'"),
            names,
            index,
            parameter,
            procedure,
        }
    }

    /// Returns the variable declarations, the `define` sections, and the definitions of `vars` and `ProcSet`.
    fn declarations(&self) -> MappedText {
        let early = if self.define_texts.is_empty() {
            self.variable_names.len()
        } else {
            self.early_count
        };
        let (early, late) = self.variable_names.split_at(early);
        let mut text = declare(early);
        for defined in &self.define_texts {
            text.push_str("\n");
            text.append(defined.clone());
        }
        text.append(declare(late));
        text.append(definition(
            "vars",
            &TlaFormula::plain(tuple(&self.variable_names)),
        ));
        if !self.is_uniprocess {
            let cx = ExprPrinter {
                model: &self.lowered.model,
                names: &self.lowered.names,
            };
            let mut sets = Vec::new();
            for process in &self.lowered.processes {
                let set = match &process.selves {
                    Initial::Element(set) => cx.text(set).as_operand(ATOM),
                    Initial::Value(e) => doc!["{", cx.print(e), "}"],
                    Initial::None => "{}".into(),
                };
                sets.push(set.within(origin(&process.selves)));
            }
            let sets = Doc::join(sets, " \\cup ");
            text.append(definition("ProcSet", &TlaFormula::plain(sets)));
        }
        text
    }

    /// Returns the definition of the initial predicate `Init`.
    fn initial(&self) -> MappedText {
        let mut formulas = Vec::new();
        let mut add = |actor: &ActionContext, list: &[VariableId], set: Option<&Doc>| {
            let cx = ExprPrinter {
                model: &self.lowered.model,
                names: &actor.names,
            };
            for v in list {
                let name = self.variables[v].0;
                let of_each = |value: Doc| match set {
                    Some(set) => doc!["[self \\in ", set, " |-> ", value, "]"],
                    None => value,
                };
                let initial = &self.lowered.model.variable(*v).initial;
                let formula = match (initial, set) {
                    (Initial::None, _) => {
                        doc![name, " = ", of_each("defaultInitValue".into())]
                    }
                    (Initial::Value(e), Some(_)) => doc![name, " = ", of_each(cx.print(e))],
                    (Initial::Value(e), None) => doc![name, " = ", cx.text(e).as_right_side()],
                    (Initial::Element(e), Some(set)) => {
                        doc![name, " \\in [", set, " -> ", cx.print(e), "]"]
                    }
                    (Initial::Element(e), None) => doc![name, " \\in ", cx.print(e)],
                };
                formulas.push(TlaFormula::at(formula, origin(initial)));
            }
        };
        let any_process = self.context(None, None);
        add(&any_process, &self.lowered.model.globals, None);
        let set = (!self.is_uniprocess).then(|| Doc::from("ProcSet"));
        let set = set.as_ref();
        for procedure in &self.lowered.procedures {
            add(&any_process, &procedure.parameters, set);
            add(&any_process, &procedure.variables, set);
        }
        let cx = ExprPrinter {
            model: &self.lowered.model,
            names: &self.lowered.names,
        };
        let mut starts = Vec::new();
        for process in &self.lowered.processes {
            let first = process
                .sections
                .first()
                .map(|s| s.label)
                .unwrap_or_default();
            let set = match &process.selves {
                Initial::Element(set) => {
                    starts.push((doc!["self \\in ", cx.print(set)], first));
                    Some(cx.print(set))
                }
                Initial::Value(e) => {
                    starts.push((doc!["self = ", cx.text(e).as_right_side()], first));
                    None
                }
                Initial::None => {
                    starts.push((Doc::default(), first));
                    None
                }
            };
            add(
                &self.context(Some(process), None),
                &process.variables,
                set.as_ref(),
            );
        }
        if !self.lowered.procedures.is_empty() {
            formulas.push(TlaFormula::plain(init_per_process("stack", set, "<<>>")));
        }
        if self.has_pc {
            let value = match &starts[..] {
                [(_, first)] => doc!["\"", first, "\""],
                _ => {
                    let arms = starts
                        .iter()
                        .map(|(condition, first)| doc![condition, " -> \"", first, "\""]);
                    group(doc!["CASE ", Doc::join(arms, doc![INDENT, "[] "])])
                }
            };
            formulas.push(TlaFormula::plain(init_per_process("pc", set, &value)));
        }
        definition("Init", &TlaFormula::And(formulas))
    }

    /// Returns the action definitions of all procedures and processes, or `None` if an error was reported.
    fn actions(&self, out: &mut Diagnostics) -> Option<MappedText> {
        let mut text = MappedText::default();
        for (n, procedure) in self.lowered.procedures.iter().enumerate() {
            let frame_variables = procedure.frame_variables();
            self.body(
                &procedure.name,
                &procedure.sections,
                &self.context(None, Some(n)),
                &frame_variables,
                &mut text,
                out,
            );
        }
        for process in &self.lowered.processes {
            self.body(
                &process.name,
                &process.sections,
                &self.context(Some(process), None),
                &[],
                &mut text,
                out,
            );
        }
        (!out.has_errors()).then_some(text)
    }

    /// Translates the body of a process or procedure to TLA+, and appends it to `text`. Each critical section becomes
    /// one action. If needed, a further action called `name` is defined as the disjunction of those actions.
    fn body(
        &self,
        name: &Symbol,
        sections: &[Section],
        actor: &ActionContext,
        frame_variables: &[VariableId],
        text: &mut MappedText,
        out: &mut Diagnostics,
    ) {
        let owner = SectionContext {
            names: &actor.names,
            new_names: &actor.new_names,
            procedure: actor.procedure.map(|n| (n, frame_variables)),
        };
        let tests_pc = self.has_pc && !is_single_label_loop(sections);

        for section in sections {
            let Some(formula) = self.section_formula(actor, owner, section, tests_pc) else {
                out.push(assigned_before_call(section));
                continue;
            };
            let head: &str = match (self.has_pc, self.is_uniprocess) {
                (true, _) => &section.label,
                (false, false) => name,
                (false, true) => "Next",
            };
            let comments: String = comments(self.sources, section.span)
                .iter()
                .map(|line| format!("{line}\n"))
                .collect();
            let action = definition(&format!("{comments}{head}{}", actor.parameter), &formula);
            text.append(action.within(section.span));

            // These follow their section directly, because its bound names may be those of later actions.
            for part in self.fair_actions.parts_of(section.label) {
                if let Some(formula) = self.section_formula(actor, owner, &part.section, tests_pc) {
                    let action = definition(&format!("{}{}", part.name, actor.parameter), &formula);
                    text.append(action.within(section.span));
                }
            }
        }
        if self.has_pc && (!self.is_uniprocess || actor.procedure.is_some()) {
            let labels = sections
                .iter()
                .map(|s| format!("{}{}", s.label, actor.parameter));
            let labels = TlaFormula::plain(Doc::join(labels, doc![FILL, "\\/ "]));
            text.append(definition(&format!("{name}{}", actor.parameter), &labels));
        }
    }

    /// Returns the action of `section`, or `None` if it has the error that [`assigned_before_call`] describes.
    fn section_formula(
        &self,
        actor: &ActionContext,
        owner: SectionContext<'_>,
        section: &Section,
        tests_pc: bool,
    ) -> Option<TlaFormula> {
        let statements = section::tla_statements(self.lowered, owner, section)?;
        let mut part = self.action(actor, &section.label, &statements);
        if tests_pc {
            part.formulas.insert(
                0,
                TlaFormula::plain(doc!["pc", actor.index, " = \"", section.label, "\""]),
            );
        }

        let changed = std::mem::take(&mut part.changed);
        part.add_unchanged(self.variable_names.iter().filter(|v| !changed.contains(*v)));
        Some(match self.local_actions.take() {
            actions if actions.is_empty() => TlaFormula::And(part.formulas),
            actions => TlaFormula::Definitions(actions, part.formulas),
        })
    }

    /// Returns the definition of the next-state relation `Next`, preceded by `Terminating` if that is needed.
    fn next(&self, node_steps: Vec<TlaFormula>) -> MappedText {
        if self.is_uniprocess && !self.has_pc {
            // The only action is already called `Next`.
            return MappedText::default();
        }
        let mut all = Vec::new();
        if !self.lowered.procedures.is_empty() {
            let actor = self.context(None, None);
            let names = self
                .lowered
                .procedures
                .iter()
                .map(|p| format!("{}{}", p.name, actor.parameter));
            let names = TlaFormula::plain(names.collect::<Vec<_>>().join(" \\/ "));
            all.push(match self.is_uniprocess {
                true => names,
                false => TlaFormula::Scoped("\\E self \\in ProcSet :".into(), Box::new(names)),
            });
        }
        for process in &self.lowered.processes {
            match &process.selves {
                Initial::Element(set) => {
                    let cx = ExprPrinter {
                        model: &self.lowered.model,
                        names: &self.lowered.names,
                    };
                    let any = doc![
                        "\\E self \\in ",
                        cx.print(set),
                        " : ",
                        process.name,
                        "(self)"
                    ];
                    all.push(TlaFormula::at(any, set.span));
                }
                Initial::Value(_) => all.push(TlaFormula::plain(process.name)),
                Initial::None => {
                    all.extend(process.sections.iter().map(|s| TlaFormula::plain(s.label)))
                }
            }
        }
        all.extend(node_steps);
        if !self.may_terminate() || self.lowered.model.end_is_deadlock {
            return definition("Next", &TlaFormula::Or(all));
        }
        let stutter = [
            TlaFormula::plain(self.all_done()),
            TlaFormula::plain("UNCHANGED vars"),
        ];
        all.push(TlaFormula::plain("Terminating"));
        let mut text = MappedText::from("\n\\* What has ended is no deadlock.".to_owned());
        text.append(definition("Terminating", &TlaFormula::And(stutter.into())));
        text.append(definition("Next", &TlaFormula::Or(all)));
        text
    }

    /// Returns the state predicate that holds once every process has terminated.
    fn all_done(&self) -> &'static str {
        if self.is_uniprocess {
            "pc = \"Done\""
        } else {
            "\\A self \\in ProcSet : pc[self] = \"Done\""
        }
    }

    /// Returns `true` if every process has a jump to `Done`, so that the algorithm may terminate.
    fn may_terminate(&self) -> bool {
        let ends = |p: &LoweredProcess| {
            p.sections
                .iter()
                .any(|s| jumps(&s.block).contains(&Some(&Jump::Done)))
        };
        self.has_pc && self.lowered.processes.iter().all(ends)
    }
}

/// Returns the location of an initializer's expression.
fn origin(initial: &Initial) -> Option<Span> {
    production::expression(initial).map(|e| e.span)
}

fn mentions_pc(section: &Section) -> bool {
    let mut found = false;
    section
        .block
        .each_expr(&mut |e| found |= e.any(&mut |e| e.is_pc()));
    found
}

/// Prints names as a tuple, such as `<<x, y>>`.
fn tuple(names: &[Symbol]) -> Doc {
    doc!["<<", pretty::list(names), ">>"]
}

/// Returns the conjunct of `Init` that initializes the variable `name`. If `set` is given, each process in that set
/// gets its own entry: `name = [self \in set |-> value]`. Otherwise the result is `name = value`.
fn init_per_process(name: &str, set: Option<&Doc>, value: impl Into<Doc>) -> Doc {
    let value = value.into();
    match set {
        Some(set) => doc![name, " = [self \\in ", set, " |-> ", value, "]"],
        None => doc![name, " = ", value],
    }
}

/// Returns a `VARIABLES` declaration, or the empty string if `variables` is empty.
fn declare(variables: &[Symbol]) -> MappedText {
    let mut text = MappedText::default();
    if !variables.is_empty() {
        text.push_str("\nVARIABLES ");
        TlaFormula::plain(pretty::list(variables)).write(&mut text);
        text.push_str("\n");
    }
    text
}

/// Returns the definition `head == body`, preceded by a blank line.
fn definition(head: &str, body: &TlaFormula) -> MappedText {
    let mut text = MappedText::from(format!("\n{head} =="));
    text.push_str(if body.is_short() { " " } else { "\n  " });
    body.write(&mut text);
    text.push_str("\n");
    text
}
