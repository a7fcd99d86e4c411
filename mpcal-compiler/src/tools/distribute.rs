//! The converter from a PlusCal algorithm to a model that runs on several nodes, for `mpcal-build convert --distribute`.
//!
//! It finds the [`accesses`] of each process to the global variables, and gives each variable one of the [`roles`] that a
//! cluster offers. A series of passes then edits the author's text, and each parses the result of the one before. The
//! analysis works on patterns and proves nothing. The [`refinement`] check that comes with the model is its judge.

mod accesses;
mod addresses;
mod algorithm;
mod archetypes;
mod declarations;
mod delivery;
mod edits;
mod inline;
mod locals;
mod module;
mod node;
mod ownership;
mod receives;
mod refinement;
mod report;
mod roles;
mod sends;
mod shape;
mod statements;
mod updates;
mod views;

use self::accesses::{Body, MAX_VISITS};
use self::algorithm::{Algorithm, FreshNames};
use self::module::Wrapper;
use self::refinement::Refinement;
use self::roles::Roles;
use self::views::Views;
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Source, Span};
use crate::base::stack::with_stack;
use crate::base::symbol::Symbol;
use crate::front::configuration;
use crate::syntax::ast::Initial;
use crate::syntax::region::{TLA, find_region};
use crate::syntax::stale_translation;

/// The number of rounds of inlining after which the converter gives up. A round inlines one macro, or one level of calls.
const MAX_ROUNDS: usize = 100;

/// The budget of stale reads in the refinement check. It takes two to see a message before one that has caused it.
const STALE_READS_IN_REFINEMENT: usize = 2;

/// The files that describe the original.
#[derive(Clone, Copy)]
pub struct Original<'s> {
    /// The module with the algorithm.
    pub algorithm: &'s Source,
    /// The other modules of the specification. The model takes over the definitions of each wrapper among them, such as
    /// `MC.tla`, which extends or instantiates the algorithm's module.
    pub modules: &'s [&'s Source],
    /// The configuration of the wrapper, or else of the algorithm.
    pub configuration: Option<&'s Source>,
}

/// A generated module, without its TLA+ translation.
pub struct GeneratedModule {
    /// The name of the module and of its file.
    pub name: String,
    /// The text of the module.
    pub text: String,
    /// The text of its configuration, if it needs one.
    pub configuration: Option<String>,
}

/// The result of [`distribute`].
pub struct Distribution {
    /// The model with archetypes.
    pub model: GeneratedModule,
    /// The check that the model refines the original.
    pub refinement: GeneratedModule,
    /// A copy of the original, if the check cannot instantiate the original itself.
    pub original: Option<GeneratedModule>,
    /// A sentence about each global variable.
    pub summary: Vec<String>,
    /// The expressions of the original that no node can evaluate.
    pub warnings: Vec<Diagnostic>,
    /// The constants that need values in both configurations, because the original has no configuration.
    pub unset_constants: Vec<String>,
}

/// The names of the modules that the refinement check relates.
struct Modules<'n> {
    model: &'n str,
    original: &'n str,
    refinement: &'n str,
}

/// Converts a PlusCal algorithm to the model `name`, or by default to one that is named after the algorithm's file.
///
/// # Errors
///
/// Returns the diagnostics if the file has no valid algorithm with processes, or has one that archetypes cannot express.
/// Their spans are in `original.algorithm`.
pub fn distribute(
    original: Original<'_>,
    name: Option<&str>,
) -> Result<Distribution, Vec<Diagnostic>> {
    with_stack(|| {
        let mut out = Diagnostics::default();
        let result = Algorithm::parse(original.algorithm.clone(), &mut out).and_then(|algorithm| {
            let mut conversion = Conversion {
                original: &algorithm,
                out: &mut out,
            };
            conversion.run(original, name)
        });

        match result.filter(|_| !out.has_errors()) {
            Some(distribution) => Ok(Distribution {
                warnings: out.sorted(),
                ..distribution
            }),
            None => Err(out.sorted()),
        }
    })
}

struct Conversion<'c> {
    original: &'c Algorithm,
    out: &'c mut Diagnostics,
}

impl Conversion<'_> {
    fn run(&mut self, files: Original<'_>, name: Option<&str>) -> Option<Distribution> {
        let stem = module::file_stem(files.algorithm);
        let wrapper = Wrapper::read(&module::wrappers(files.modules, stem), self.original, stem);
        let tests = self.report()?;
        let block = module::with_block(files.algorithm, self.out)?;

        let base: String = stem
            .chars()
            .map(|it| if it.is_ascii_alphanumeric() { it } else { '_' })
            .collect();
        let model_name = name.map_or_else(|| format!("{base}Nodes"), str::to_owned);
        if !module::is_module_name(&model_name) {
            return self.refuse(
                &format!("`{model_name}` cannot be the name of a module"),
                "choose another with `--module`",
            );
        }
        let prefix = name.unwrap_or(&base);
        let original = self.instantiable_copy(stem, &format!("{prefix}Original"))?;
        let modules = Modules {
            model: &model_name,
            original: original.as_ref().map_or(stem, |copy| &copy.name),
            refinement: &format!("{prefix}Refinement"),
        };

        let (model, roles, views) = self.model(block, &wrapper, &model_name)?;
        let refinement = Refinement::new(&modules, &roles, &tests, views);

        let configuration = files
            .configuration
            .map_or_else(|| "SPECIFICATION Spec\n".to_owned(), |it| it.text.clone());
        let with_budget = |budget: usize| {
            let budget = roles
                .budget_constant()
                .map(|name| format!("{name} = {budget}"));
            let entries: Vec<_> = wrapper.overrides.iter().cloned().chain(budget).collect();
            if entries.is_empty() {
                return configuration.clone();
            }
            format!(
                "{}\nCONSTANTS\n  {}\n",
                configuration.trim_end(),
                entries.join("\n  ")
            )
        };
        let parsed = Source::new("", with_budget(STALE_READS_IN_REFINEMENT));
        let parsed = configuration::parse(&parsed, &mut Diagnostics::default());
        let is_defined = |name| self.original.definition(name).is_some();
        let unset = module::constants(&self.original.module)
            .into_iter()
            .filter(|_| files.configuration.is_none());

        Some(Distribution {
            summary: report::summary(&model, &roles),
            refinement: GeneratedModule {
                name: modules.refinement.to_owned(),
                configuration: Some(refinement.configuration(
                    &parsed,
                    modules.original,
                    is_defined,
                )),
                text: refinement.module,
            },
            model: GeneratedModule {
                name: model_name.clone(),
                text: model.source.text,
                configuration: Some(with_budget(1)),
            },
            original,
            warnings: Vec::new(),
            unset_constants: unset.map(|name| name.to_string()).collect(),
        })
    }

    /// Reports the obstacles at their places in the original. Returns the tests of each buffer, for the refinement check.
    fn report(&mut self) -> Option<Vec<(Symbol, String)>> {
        let original = self.original;
        if original.module.name.is_none() {
            return self.refuse(
                "the algorithm is in no module",
                "put it into a comment of a TLA+ module",
            );
        }
        if original
            .block
            .processes
            .iter()
            .any(|it| matches!(it.selves, Initial::None))
        {
            let help = "it runs on one node as it is; declare a `process` for each kind of node";
            return self.refuse("the algorithm has no processes to distribute", help);
        }

        let bodies = self.bodies(original)?;
        let (roles, obstacles) = roles::assign(original, &bodies, &mut FreshNames::new(original));
        report::foreign_locals(original, &bodies, self.out);
        report::function_sizes(original, self.out);
        report::random_values(original, &roles, self.out);
        for obstacle in &obstacles {
            report::shared_state(original, obstacle, self.out);
        }

        let source = &original.source;
        let describe = |span: Span| {
            format!(
                "`{}` ({}:{})",
                original.one_line(span),
                source.file_name(),
                source.line(span.start)
            )
        };
        let tests = roles.links().flat_map(|link| {
            let spans = roles::tests_of_buffer(&bodies, link).into_iter();
            spans.map(|span| (link.variable, describe(span)))
        });
        let tests = tests.collect();
        (!self.out.has_errors()).then_some(tests)
    }

    /// Returns a copy of the original named `copy`, or `Some(None)` if the check can instantiate the original itself.
    #[allow(
        clippy::option_option,
        reason = "the outer `None` is a reported error, as in the other passes"
    )]
    fn instantiable_copy(&mut self, stem: &str, copy: &str) -> Option<Option<GeneratedModule>> {
        let Algorithm { source, module, .. } = self.original;
        let has_own_name = module.name.as_ref().is_some_and(|name| name.text == stem);

        // Only `pcal.trans` translates process ids that depend on a variable.
        let is_translated =
            find_region(source, TLA).is_some_and(|region| source.text[region].contains("VARIABLE"));
        let is_translatable = is_translated || module::variable_ids(self.original).is_empty();
        if has_own_name && is_translatable && stale_translation(source).is_none() {
            return Some(None);
        }

        let untranslated = module::untranslated(self.original, self.out)?;
        Some(Some(GeneratedModule {
            name: copy.to_owned(),
            text: module::renamed(&self.parse(untranslated)?, copy),
            configuration: None,
        }))
    }

    /// Runs the passes that turn `block` into the model `name`.
    fn model(
        &mut self,
        block: String,
        wrapper: &Wrapper,
        name: &str,
    ) -> Option<(Algorithm, Roles, Views)> {
        let model = self.parse(block)?;
        let untranslated = module::untranslated(&model, &mut Diagnostics::default());
        let Some(untranslated) = untranslated else {
            return self.refuse(
                "the markers of the translation are not in order",
                "delete the translation and its markers",
            );
        };
        let model = self.parse(untranslated)?;
        let model = self.parse(module::completed(&model, wrapper))?;

        let (model, roles, mut names) = self.with_links(model)?;
        let model = self.parse(delivery::flatten(&model, &roles))?;
        let text = delivery::add(&model, &self.bodies(&model)?, &roles, &names);
        let model = self.parse(text)?;

        let mut views = Views::new(names.clone());
        let model = self.parse(declarations::add(&model, &roles, &names, &mut views))?;
        let text = locals::localize(&model, &self.bodies(&model)?, &roles);
        let model = self.parse(text)?;

        names = views.names.clone();
        let model = self.parse(archetypes::split(&model, &roles, &mut names))?;
        views.names = names;

        let asserts = model
            .block
            .imported_names()
            .any(|name| name.text == "Broadcast");
        let standard: &[&str] = match (roles.links().next(), roles.message_sets().next()) {
            (Some(_), _) if asserts => &["Naturals", "Sequences", "TLC"],
            (Some(_), _) => &["Naturals", "Sequences"],
            (None, Some(_)) => &["Naturals"],
            (None, None) => &[],
        };
        let model = self.parse(module::with_header(
            &model,
            wrapper,
            standard,
            roles.budget_constant(),
        ))?;
        let model = self.parse(module::renamed(&model, name))?;
        Some((model, roles, views))
    }

    /// Rewrites the sends and receives, after inlining the definitions that stand in the way.
    fn with_links(&mut self, mut model: Algorithm) -> Option<(Algorithm, Roles, FreshNames)> {
        for _ in 0..MAX_ROUNDS {
            let bodies = self.bodies(&model)?;
            let mut names = FreshNames::new(&model);
            let (roles, _) = roles::assign(&model, &bodies, &mut names);

            let inlined = match statements::rewrite(&model, &bodies, &roles, &names) {
                Ok(text) => return Some((self.parse(text)?, roles, names)),
                Err(needed) => inline::apply(&model, &needed),
            };
            let text = match inlined {
                Ok(text) => text,
                Err(call) => {
                    let message = format!(
                        "`{}` reads messages through an operator that cannot be inlined",
                        model.one_line(call)
                    );
                    return self.refuse(
                        &message,
                        "pass the process's own inbox to the operator, as in `Op(inbox[self])`",
                    );
                }
            };
            drop(bodies);
            model = self.parse(text)?;
        }
        let message =
            format!("more than {MAX_ROUNDS} macros or nested operators would have to be inlined");
        self.refuse(&message, "name each queue in the statements that use it")
    }

    fn bodies<'a>(&mut self, algorithm: &'a Algorithm) -> Option<Vec<Body<'a>>> {
        accesses::bodies(algorithm).or_else(|| {
            let message = format!(
                "the processes expand to more than {MAX_VISITS} statements and expressions"
            );
            self.refuse(
                &message,
                "nest fewer calls of macros, procedures and operators",
            )
        })
    }

    /// Parses the result of a pass.
    fn parse(&mut self, text: String) -> Option<Algorithm> {
        let source = Source::new("converted", text);
        let mut problems = Diagnostics::default();
        Algorithm::parse(source.clone(), &mut problems).or_else(|| {
            let problem = problems.errors().first().map(|problem| {
                let line = source.text.lines().nth(source.line(problem.primary.span.start) - 1);
                format!("{} in `{}`", problem.message, line.unwrap_or_default().trim())
            });
            let message = format!("the converted text has a syntax error: {}", problem.unwrap_or_default());
            self.refuse(&message, "this is a bug in mpcal-build; please report it with the model; no file was written")
        })
    }

    fn refuse<T>(&mut self, message: &str, help: &str) -> Option<T> {
        let span = self.original.block.name.span;
        self.out
            .push(Diagnostic::error("not-convertible", span, message).help(help));
        None
    }
}
