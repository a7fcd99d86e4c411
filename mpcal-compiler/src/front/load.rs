//! Module loading: finds and parses every module that a model extends or instantiates, transitively.
//!
//! Standard modules are built in and are not loaded. A missing module causes a warning, and a dependency cycle an
//! error.

use std::collections::HashMap;

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::operators::STANDARD_MODULES;
use crate::base::source::{Source, Sources, MAX_BYTES};
use crate::base::symbol::Symbol;
use crate::front::community;
use crate::syntax;
use crate::syntax::ast::{Module, Name, Unit};
use crate::syntax::region::{find_region, TLA};

/// A callback that returns the path and text of the module with the given name, or `None` if there is no such module.
pub type Loader<'l> = dyn Fn(&str) -> Option<(String, String)> + Sync + 'l;

/// A callback that reads the module with the given name, and can report IO errors.
///
/// It must return `Ok(None)` only if there is no such file, which allows a built-in module of that name to be used. If
/// the file cannot be read, it returns `Err` with a message that gives the path and the cause.
pub type ModuleReader<'l> = dyn Fn(&str) -> Result<Option<Source>, String> + Sync + 'l;

/// Loads and returns the modules that the model depends on, directly or indirectly, and adds their files to `sources`.
/// The parameter `own` is the model's own module.
pub(crate) fn load(
    own: &Module,
    loader: &ModuleReader<'_>,
    sources: &mut Sources,
    out: &mut Diagnostics,
) -> Vec<Module> {
    let mut cx = ModuleLoader {
        loader,
        sources,
        modules: Vec::new(),
        state: HashMap::new(),
        out,
    };
    if let Some(name) = &own.name {
        cx.state.insert(name.text, LoadState::Open);
    }
    cx.load_dependencies_of(own, 0);
    cx.modules
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LoadState {
    /// The module is being loaded, so another request for it is a dependency cycle.
    Open,
    Done,
}

struct ModuleLoader<'l, 'd> {
    loader: &'l ModuleReader<'l>,
    sources: &'d mut Sources,
    modules: Vec<Module>,
    state: HashMap<Symbol, LoadState>,
    out: &'d mut Diagnostics,
}

/// The maximum length of a chain of module dependencies.
pub(crate) const MAX_CHAIN: usize = 100;

impl ModuleLoader<'_, '_> {
    /// Loads the modules that `module` extends or instantiates.
    fn load_dependencies_of(&mut self, module: &Module, depth: usize) {
        let mut inner = Vec::new();
        let mut needed = Vec::new();
        collect(module, &mut inner, &mut needed);
        needed.extend(module.instantiates.iter().cloned());
        for name in needed {
            if !inner.contains(&name.text) && !STANDARD_MODULES.contains(&&*name.text) {
                self.load(&name, depth);
            }
        }
    }

    fn load(&mut self, name: &Name, depth: usize) {
        match self.state.get(&name.text) {
            Some(LoadState::Done) => return,
            Some(LoadState::Open) => {
                self.out.push(
                    Diagnostic::error(
                        "module-cycle",
                        name.span,
                        format!("module `{}` depends on itself", name.text),
                    )
                    .because("it is already part of this chain of `EXTENDS` and `INSTANCE`"),
                );
                return;
            }
            None if depth > MAX_CHAIN => {
                let message = format!("a chain of more than {MAX_CHAIN} modules");
                self.out
                    .push(Diagnostic::error("nesting-too-deep", name.span, message));
                return;
            }
            None => {}
        }
        self.state.insert(name.text, LoadState::Done);
        let built_in = || community::module(&name.text).map(|(path, text)| Source::new(path, text));
        let source = match (self.loader)(&name.text).map(|found| found.or_else(built_in)) {
            Ok(Some(source)) => source,
            Ok(None) => return self.not_found(name),
            Err(cause) => {
                let message = format!("cannot read module `{}`: {cause}", name.text);
                return self
                    .out
                    .push(Diagnostic::error("module-not-found", name.span, message));
            }
        };
        let Some(source) = self.sources.add(source).cloned() else {
            let message = format!(
                "the modules are larger than {} MiB together",
                MAX_BYTES >> 20
            );
            self.out
                .push(Diagnostic::error("module-not-found", name.span, message));
            return;
        };
        let mut module = syntax::parse_module(&source, self.out);
        if let Some(region) = find_region(&source, TLA) {
            syntax::parse_translation(&source, region, &mut module);
        }
        match &module.name {
            Some(found) if found.text != name.text => {
                let message = format!(
                    "the file of module `{}` holds module `{}`",
                    name.text, found.text
                );
                self.out.push(
                    Diagnostic::error("module-not-found", found.span, message)
                        .and(name.span, "it is needed here")
                        .help("give the file and the module the same name"),
                );
            }
            Some(_) | None => {}
        }
        self.state.insert(name.text, LoadState::Open);
        self.load_dependencies_of(&module, depth + 1);
        self.state.insert(name.text, LoadState::Done);
        self.modules.push(module);
    }

    /// Warns about a missing module.
    ///
    /// This is not an error, because the block may use nothing from the module: half of the published algorithms extend
    /// the modules of a theorem prover.
    fn not_found(&mut self, name: &Name) {
        let why = format!(
            "it is not a standard module, and there is no file `{}.tla` beside this one",
            name.text
        );
        let help = "if the file is in another directory, add that with `--include DIR` or `Config::include`";
        self.out.push(
            Diagnostic::warning(
                "module-not-found",
                name.span,
                format!("there is no module `{}`", name.text),
            )
            .because(why)
            .help(help)
            .suggest(
                &name.text,
                STANDARD_MODULES.iter().copied().chain(community::names()),
            ),
        );
    }
}

/// Collects the module names that `module` mentions in `EXTENDS` or declares as submodules, at any depth of nesting.
/// The extended names are added to `needed`, and the names of the submodules to `inner`.
fn collect(module: &Module, inner: &mut Vec<Symbol>, needed: &mut Vec<Name>) {
    needed.extend(module.extends.iter().cloned());
    for unit in &module.units {
        match unit {
            Unit::Module(nested) => {
                inner.extend(nested.name.iter().map(|n| n.text));
                collect(nested, inner, needed);
            }
            Unit::Constants(_) | Unit::Variables(_) | Unit::Recursive(_) | Unit::Instance(_) => {}
            Unit::Definition(_) | Unit::Assume(_) | Unit::Statement(_) | Unit::Opaque => {}
        }
    }
}
