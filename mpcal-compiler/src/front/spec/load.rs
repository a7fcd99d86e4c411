//! Loading of a root module and of every module that it extends or instantiates, including the standard modules.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Source, Sources, MAX_BYTES};
use crate::base::symbol::Symbol;
use crate::front::community;
use crate::front::load::ModuleReader;
use crate::syntax::ast::{Module, Name, Unit};
use crate::syntax::portability::warn_module_name;
use crate::syntax::verbatim::{self, VerbatimModule};

/// The text of a module, with a TLA+ translation of its algorithm if it has one.
pub(crate) struct Translated {
    pub source: Source,
    /// `true` if the module has a PlusCal algorithm or an MPCal block.
    pub has_algorithm: bool,
    /// `true` if the translation is ours and uses operators of the module `TLC`, which the author need not extend.
    pub needs_tlc: bool,
}

/// A parsed file.
pub(super) struct File {
    pub module: Module,
    /// The identifiers, as in [`VerbatimModule::words`].
    pub words: Vec<Arc<str>>,
    /// The string literals, as in [`VerbatimModule::strings`].
    pub strings: Vec<Arc<str>>,
    /// The modules in other files that the module or a nested module extends.
    pub extends: Vec<Name>,
    /// The modules in other files that the module or a nested module instantiates.
    pub instantiates: Vec<Name>,
    pub is_built_in: bool,
    has_algorithm: bool,
}

/// The files of a specification, starting with the root module's.
pub(crate) struct Files {
    pub(super) list: Vec<File>,
    /// The index in `list` of each module's file.
    pub(super) index: HashMap<Symbol, usize>,
}

impl Files {
    /// Returns `true` if the root module or a module that it extends has a PlusCal algorithm or an MPCal block.
    pub(super) fn extends_algorithm(&self) -> bool {
        let mut pending = vec![0];
        let mut seen = HashSet::new();
        while let Some(at) = pending.pop() {
            let extended = self.list[at]
                .module
                .extends
                .iter()
                .filter_map(|name| self.index.get(&name.text));
            pending.extend(extended.filter(|next| seen.insert(**next)));
            if self.list[at].has_algorithm {
                return true;
            }
        }
        false
    }
}

/// Parses the root module and loads the modules that it needs. `sources` must start with the root module's file.
///
/// Each of the user's other files is passed through `translate`. The units of the module `appendix` are appended to
/// those of the root module.
pub(crate) fn load(
    root: &Translated,
    appendix: Option<Source>,
    reader: &ModuleReader<'_>,
    translate: &mut dyn FnMut(Source) -> Translated,
    sources: &mut Sources,
    out: &mut Diagnostics,
) -> Files {
    let mut root = parse(sources.model(), root.has_algorithm, root.needs_tlc, out);
    if let Some(source) = appendix.and_then(|source| sources.add(source)) {
        let File {
            module,
            instantiates,
            ..
        } = parse(source, false, false, out);
        root.module.units.extend(module.units);
        root.module.instantiates.extend(module.instantiates);
        root.instantiates.extend(instantiates);
    }
    warn_module_name(sources.model(), &root.module, out);
    let index: HashMap<_, _> = root.module.name.iter().map(|name| (name.text, 0)).collect();
    let mut requested: HashSet<_> = index.keys().copied().collect();
    let mut files = Files {
        list: vec![root],
        index,
    };
    let mut next = 0;
    while let Some(file) = files.list.get(next) {
        let needed: Vec<_> = file
            .extends
            .iter()
            .chain(&file.instantiates)
            .cloned()
            .collect();
        for name in needed
            .into_iter()
            .filter(|name| requested.insert(name.text))
        {
            if let Some(file) = read(&name, reader, translate, sources, out) {
                files.index.insert(name.text, files.list.len());
                files.list.push(file);
            }
        }
        next += 1;
    }
    files
}

fn read(
    name: &Name,
    reader: &ModuleReader<'_>,
    translate: &mut dyn FnMut(Source) -> Translated,
    sources: &mut Sources,
    out: &mut Diagnostics,
) -> Option<File> {
    let error = |message: String| Diagnostic::error("module-not-found", name.span, message);
    let own = reader(&name.text)
        .map_err(|cause| {
            out.push(error(format!(
                "cannot read module `{}`: {cause}",
                name.text
            )))
        })
        .ok()?;
    let is_built_in = own.is_none();
    let plain = |(path, text)| Translated {
        source: Source::new(path, text),
        has_algorithm: false,
        needs_tlc: false,
    };
    // A missing module is reported during name resolution, because an extended module may have it as a nested module.
    let text = own
        .map(translate)
        .or_else(|| community::library_module(&name.text).map(plain))?;
    let Some(source) = sources.add(text.source) else {
        out.push(error(format!(
            "the modules are larger than {} MiB together",
            MAX_BYTES >> 20
        )));
        return None;
    };
    let file = parse(source, text.has_algorithm, text.needs_tlc, out);
    if let Some(found) = file
        .module
        .name
        .as_ref()
        .filter(|found| found.text != name.text)
    {
        let message = format!(
            "the file of module `{}` holds module `{}`",
            name.text, found.text
        );
        out.push(
            Diagnostic::error("module-not-found", found.span, message)
                .and(name.span, "it is needed here")
                .help("give the file and the module the same name"),
        );
    }
    Some(File {
        is_built_in,
        ..file
    })
}

/// Returns the error for a module that does not exist.
pub(super) fn not_found(name: &Name) -> Diagnostic {
    Diagnostic::error(
        "module-not-found",
        name.span,
        format!("there is no module `{}`", name.text),
    )
    .because(format!(
        "it is not a standard module, and there is no file `{}.tla` beside this one",
        name.text
    ))
    .help("if the file is in another directory, add that with `--include DIR`")
    .suggest(&name.text, community::library_names())
}

fn parse(source: &Source, has_algorithm: bool, needs_tlc: bool, out: &mut Diagnostics) -> File {
    let VerbatimModule {
        mut module,
        words,
        strings,
    } = verbatim::parse(source, out);
    if crate::front::root::translation_mark(source).is_some() {
        // This is a separate translation of the extended model, whose text already has an up-to-date translation.
        module.units.clear();
    }
    if let Some(name) = module.name.as_ref().filter(|_| needs_tlc) {
        module.extends.push(Name {
            text: Symbol::from("TLC"),
            span: name.span,
        });
    }
    let mut nested = Vec::new();
    let mut extends = Vec::new();
    collect(&module, &mut nested, &mut extends);
    let mut instantiates = module.instantiates.clone();
    extends.retain(|name| !nested.contains(&name.text));
    instantiates.retain(|name| !nested.contains(&name.text));
    File {
        module,
        words,
        strings,
        extends,
        instantiates,
        is_built_in: false,
        has_algorithm,
    }
}

/// Adds the names of the modules nested in `module` to `nested`, and the names that any of them extends to `extends`.
fn collect(module: &Module, nested: &mut Vec<Symbol>, extends: &mut Vec<Name>) {
    extends.extend(module.extends.iter().cloned());
    for unit in &module.units {
        if let Unit::Module(inner) = unit {
            nested.extend(inner.name.iter().map(|name| name.text));
            collect(inner, nested, extends);
        }
    }
}
