//! The driver of the front end for plain TLA+: [`SpecCompilation`].

mod added;
mod branches;
mod configured;
pub mod proof;
mod scenario;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use mpcal_compiler::base::diagnostic::{Code, Diagnostic, Diagnostics, Severity};
use mpcal_compiler::base::source::{Source, Sources, Span};
use mpcal_compiler::base::stack::with_stack;
use mpcal_compiler::front::community::library_module;
use mpcal_compiler::front::configuration::Configuration;
use mpcal_compiler::front::crashes::annotated_count;
use mpcal_compiler::front::load::ModuleReader;
use mpcal_compiler::ir::resolved::Variable;
use mpcal_compiler::ir::scenario::Scenario;
use mpcal_compiler::ir::trees::Trees;
use mpcal_compiler::syntax;
use mpcal_compiler::syntax::ast::Unit;
use mpcal_compiler::{Compilation, Options};
use mpcal_eval::spec::Spec;

use crate::front::load::{Translated, load};
use crate::front::{bundle, invariants};

/// The options of a [`SpecCompilation`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct SpecOptions {
    /// The TLC configuration (`.cfg`), which gives the values of constants and the formulas to check.
    ///
    /// It may also be a file `Name.tla` with a part that starts with the line `---- CONFIG Name ----`.
    pub configuration: Option<Source>,
    /// `true` to order strings and model values as TLC does, even if the specification has an algorithm.
    pub follow_tlc: bool,
    /// `true` to check `Spec`, or else `Init` and `Next`, if the configuration names no behaviour.
    pub infers_behaviour: bool,
    /// The codes of the warnings to treat as errors.
    pub deny: Vec<String>,
    /// Expressions to check as invariants after those of the configuration, as with TLC's flag `-inv`. They can use
    /// every name of the root module.
    pub invariants: Vec<String>,
    /// The crashes, layout and link capacities for the translation of the first MPCal model among the modules.
    pub scenario: Scenario,
    /// The options for a proof, which inherits none of the checker's bounds.
    #[doc(hidden)]
    pub proof: Option<proof::ProofOptions>,
}

/// A TLA+ specification and its TLC configuration, parsed and resolved for the model checker.
///
/// A module with a PlusCal algorithm is read with the translation in its file. If it has none, or if it has an MPCal
/// block, it is translated first, and [`sources`](Self::sources) has its text with that translation. Unless
/// [`SpecOptions::follow_tlc`] is set, the configuration of an algorithm may omit `SPECIFICATION Spec` and the value of
/// `defaultInitValue`.
///
/// # Examples
///
/// ```
/// use mpcal_compiler::Source;
/// use mpcal_exec::{SpecCompilation, SpecOptions};
///
/// let text = "---- MODULE Flip ----\nVARIABLE on\nInit == on = FALSE\nNext == on' = ~on\n====";
/// let mut options = SpecOptions::default();
/// options.configuration = Some(Source::new("Flip.cfg", "INIT Init NEXT Next"));
/// let compilation = SpecCompilation::new(Source::new("Flip.tla", text), &|_| Ok(None), options);
/// assert_eq!(compilation.spec().map(|spec| spec.variables.len()), Some(1));
/// ```
#[derive(Clone, Debug)]
pub struct SpecCompilation {
    sources: Sources,
    diagnostics: Vec<Diagnostic>,
    spec: Option<Arc<Spec>>,
    configuration: Option<Configuration>,
    has_mpcal_block: bool,
    reads_clock: bool,
    crash_count: u8,
    /// `true` if the behaviour is that of a model whose `INSTANCE` has left out its environment steps.
    lacks_environment: bool,
    /// The variables that the translations have added for crashes and environment steps.
    added_variables: Vec<Variable>,
    bindings: proof::Bindings,
    remaining_bounds: Vec<String>,
    configured_assumptions: Vec<String>,
}

impl SpecCompilation {
    /// Parses and resolves the module in `source`, and calls `reader` to obtain the modules that it needs.
    ///
    /// The work is done on a separate thread with a large stack, and the calling thread waits for it.
    #[must_use]
    pub fn new(source: Source, reader: &ModuleReader<'_>, options: SpecOptions) -> Self {
        let mut compilation = with_stack(|| Self::resolve_with_fallback(&source, reader, &options));
        for denied in compilation
            .diagnostics
            .iter_mut()
            .filter(|d| d.code.is_among(&options.deny))
        {
            denied.severity = Severity::Error;
        }
        if compilation.has_errors() {
            compilation.spec = None;
        }
        compilation
    }

    /// Compiles the TLA+ translation of `model`, with the same configuration and scenario.
    #[must_use]
    pub fn of(model: &Compilation) -> Self {
        model.recompile(|root, reader, options, scenario| {
            let default = || Source::new("the default configuration", "SPECIFICATION Spec");
            let options = SpecOptions {
                configuration: Some(options.configuration.clone().unwrap_or_else(default)),
                deny: options.deny.clone(),
                scenario: scenario.clone(),
                ..SpecOptions::default()
            };
            Self::new(root, reader, options)
        })
    }

    /// Resolves the specification. A model whose `INSTANCE` lacks an added variable gets no environment steps.
    fn resolve_with_fallback(
        source: &Source,
        reader: &ModuleReader<'_>,
        options: &SpecOptions,
    ) -> Self {
        let complete = Self::resolve(source, reader, options, &[]);
        let missing = complete.missing_substitutions();
        if missing.is_empty() {
            return complete;
        }

        let paths: Vec<_> = missing
            .iter()
            .map(|(_, declared)| &*complete.sources.file(*declared).path)
            .collect();
        let mut reduced = Self::resolve(source, reader, options, &paths);
        if reduced.has_errors() {
            return complete;
        }

        for (instance, declared) in missing {
            let span = reduced.matching_span(&complete, instance);
            reduced.diagnostics.push(scenario::reduced_instance(
                span,
                complete.sources.slice(declared),
            ));
        }
        reduced
            .diagnostics
            .sort_by_key(|diagnostic| diagnostic.primary.span.start);
        reduced
    }

    /// Returns each `INSTANCE` that has no substitution for an added variable, with that variable's declaration.
    fn missing_substitutions(&self) -> Vec<(Span, Span)> {
        let missing = |error: &Diagnostic| {
            let declared = error
                .further
                .first()
                .filter(|_| error.code == Code::UnknownName)?
                .span;
            let is_added = self
                .added_variables
                .iter()
                .any(|added| *added.name == *self.sources.slice(declared));
            is_added.then_some((error.primary.span, declared))
        };
        self.diagnostics.iter().filter_map(missing).collect()
    }

    /// Returns the position of a `span` of an `earlier` attempt, or the start of the model if its file has changed.
    fn matching_span(&self, earlier: &Self, span: Span) -> Span {
        let old = earlier.sources.file(span);
        let new = self
            .sources
            .files()
            .find(|file| file.path == old.path && file.text == old.text);
        new.map_or(self.sources.model().span(0..0), |file| {
            file.span(old.range(span))
        })
    }

    /// Resolves the specification. A standard module that an MPCal model lacks causes only a warning, because the
    /// compiler does not always require it, and the translation may use more operators than the model.
    fn resolve(
        source: &Source,
        reader: &ModuleReader<'_>,
        options: &SpecOptions,
        without_environment: &[&str],
    ) -> Self {
        let attempt = |implies_standard| {
            Self::attempt(
                source.clone(),
                reader,
                options,
                without_environment,
                implies_standard,
            )
        };

        let written = attempt(false);
        let first = written
            .diagnostics
            .iter()
            .find(|error| error.code == Code::UnknownOperator);
        let Some(first) = first.filter(|_| written.has_mpcal_block && !options.follow_tlc) else {
            return written;
        };

        let mut completed = attempt(true);
        if !completed.has_errors() {
            let mut warning = first.clone();
            warning.severity = Severity::Warning;
            warning.code = Code::TlcDifference;
            warning.message = format!("TLC rejects the translation: {}", first.message);
            warning.primary.span = completed.matching_span(&written, first.primary.span);

            completed.diagnostics.push(warning);
            completed
                .diagnostics
                .sort_by_key(|diagnostic| diagnostic.primary.span.start);
        }
        completed
    }

    fn attempt(
        source: Source,
        reader: &ModuleReader<'_>,
        options: &SpecOptions,
        without_environment: &[&str],
        implies_standard: bool,
    ) -> Self {
        let mut out = Diagnostics::default();
        let (source, bundle) = match bundle::root(&source) {
            Some(root) => (root, Some(source)),
            None => (source, None),
        };
        let bundled = |name: &str| {
            bundle
                .as_ref()
                .and_then(|file| bundle::module(file, name))
                .filter(|_| library_module(name).is_none())
        };
        let reader: &ModuleReader<'_> = &|name| Ok(reader(name)?.or_else(|| bundled(name)));

        let mut scenario = options.scenario.clone();
        let annotated = || {
            let file = options.configuration.as_ref()?;
            let count = annotated_count(file)?;
            Some(count.max(options.scenario.lost_disks))
        };
        scenario.crashes = scenario.crashes.or_else(annotated);

        // Liveness assumes that the faults end, and the translator does not see the configuration.
        let has_property = |file| {
            mpcal_compiler::front::configuration::parse(file, &mut Diagnostics::default())
                .has_property()
        };
        if scenario.has_endless_faults && options.configuration.as_ref().is_some_and(has_property) {
            scenario.has_endless_faults = false;
        }

        scenario.is_strict = !options.follow_tlc && !scenario.is_lazy;

        let proof = options.proof.as_ref();
        scenario.unbounded_except = proof.map(|proof| proof.pins.clone());
        let mut bindings = proof::Bindings {
            pins: scenario.unbounded_except.clone().unwrap_or_default(),
            ..proof::Bindings::default()
        };

        let mut translator = Translator {
            reader,
            scenario,
            without_environment,
            crash_count: 0,
            with_effects: Vec::new(),
            added_variables: Vec::new(),
            remaining_bounds: Vec::new(),
            has_mpcal_block: false,
            reads_clock: false,
            failure: None,
        };
        let root = translator.translate(source);
        let mut sources = Sources::new(root.source.clone());
        let configuration = options
            .configuration
            .as_ref()
            .and_then(|file| sources.add(bundle::configuration(file)));
        let mut configuration_problems = Diagnostics::default();
        let mut configuration = configuration.map(|file| {
            (
                mpcal_compiler::front::configuration::parse(file, &mut configuration_problems),
                file.span(0..0),
            )
        });
        if let Some((configuration, start)) = &mut configuration {
            configuration.omit(&options.scenario.omitted_sections);
            invariants::configure(&options.invariants, configuration, *start);

            if let Some(file) = proof.and_then(|proof| sources.add(proof.amendments.clone()?)) {
                configuration.amend(mpcal_compiler::front::configuration::parse(
                    file,
                    &mut configuration_problems,
                ));
            }
        }
        let appendix = invariants::module(&options.invariants);
        let files = load(
            &root,
            appendix,
            implies_standard,
            reader,
            &mut |source| translator.translate(source),
            &mut sources,
            &mut out,
        );
        let parsed = configuration
            .as_ref()
            .map(|(configuration, _)| configuration.clone());
        let Translator {
            has_mpcal_block,
            reads_clock,
            failure,
            crash_count,
            with_effects,
            added_variables,
            remaining_bounds,
            ..
        } = translator;
        if let Some(failure) = failure {
            let sources = failure.sources().clone();
            let diagnostics = failure.diagnostics();
            return Self {
                sources,
                diagnostics,
                spec: None,
                configuration: parsed,
                has_mpcal_block,
                reads_clock,
                crash_count,
                lacks_environment: false,
                added_variables,
                bindings,
                remaining_bounds,
                configured_assumptions: Vec::new(),
            };
        }
        let algorithms = sources
            .files()
            .filter(|file| syntax::has_plain_algorithm(file));
        algorithms
            .filter_map(syntax::stale_translation)
            .for_each(|warning| out.push(warning));
        // After a syntax error, the skipped definitions would be reported as unknown names.
        let is_parsed = !out.has_errors();
        configuration_problems
            .iter()
            .for_each(|problem| out.push(problem.clone()));
        let configuration = configuration
            .as_ref()
            .map(|(configuration, start)| (configuration, *start));
        let spec = is_parsed.then(|| {
            crate::front::resolve(
                &files,
                &sources,
                configuration,
                crate::front::Conventions {
                    follow_tlc: options.follow_tlc,
                    infers_behaviour: options.infers_behaviour,
                },
                &added_variables,
                proof.map(|_| &mut bindings),
                &mut out,
            )
        });
        let mut spec = spec.flatten();
        spec.iter_mut()
            .for_each(|spec| invariants::rename(&options.invariants, spec));

        // This needs the formulas as they were written, before the added variables are worked into them.
        let compared = spec.as_ref().zip(configuration).filter(|_| has_mpcal_block);
        let configured_assumptions =
            compared.map_or_else(Vec::new, |(spec, (configuration, _))| {
                let comparison = configured::Comparison {
                    spec,
                    sources: &sources,
                    configuration,
                    added: &added_variables,
                    is_proof: proof.is_some(),
                };
                comparison.assumptions()
            });

        if let Some(spec) = &mut spec {
            if options.scenario.is_lazy {
                spec.marks.iter_mut().for_each(mpcal_eval::Marks::make_lazy);
            }
            scenario::extend_view(spec, &added_variables);
            added_variables
                .iter()
                .for_each(|variable| added::complete_behaviour(spec, variable));
        }
        if let (Some(spec), Some((_, start)), 1..) = (&mut spec, configuration, crash_count) {
            scenario::expose_crashes(spec, &options.scenario, start, &mut out);
        }
        if let (Some(spec), Some((_, start))) = (&spec, configuration) {
            scenario::expose_effects(spec, &sources, &with_effects, start, &mut out);
        }
        let lacks_environment = spec
            .as_ref()
            .is_some_and(|spec| scenario::has_behaviour_of(spec, &sources, without_environment));
        Self {
            sources,
            lacks_environment,
            diagnostics: out.sorted(),
            spec: spec.map(Arc::new),
            configuration: parsed,
            has_mpcal_block,
            reads_clock,
            crash_count,
            added_variables,
            bindings,
            remaining_bounds,
            configured_assumptions,
        }
    }

    /// Returns the evaluator's input, or `None` if there is an error or no configuration.
    #[must_use]
    pub fn spec(&self) -> Option<&Spec> {
        self.spec.as_deref()
    }

    /// Returns the [`spec`](Self::spec) for a caller that outlives this compilation.
    #[must_use]
    pub fn shared_spec(&self) -> Option<Arc<Spec>> {
        self.spec.clone()
    }

    /// Returns the source files. A location in the [`spec`](Self::spec) is the span with the same offsets.
    #[must_use]
    pub fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Returns the errors and warnings, sorted by source location.
    ///
    /// Warnings listed in [`SpecOptions::deny`] are returned as errors.
    #[must_use]
    pub fn diagnostics(&self) -> Vec<Diagnostic> {
        self.diagnostics.clone()
    }

    /// Returns `true` if any diagnostic is an error.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        self.diagnostics
            .iter()
            .any(|d| d.severity == Severity::Error)
    }

    /// Renders the diagnostics as text, with terminal colors if `styled` is `true`.
    #[must_use]
    pub fn report(&self, styled: bool) -> String {
        mpcal_compiler::base::render::render(&self.sources, &self.diagnostics, styled)
    }

    /// Returns the configuration's `CHECK_DEADLOCK` setting, or `None` if it has none.
    #[must_use]
    pub fn check_deadlock(&self) -> Option<bool> {
        self.configuration.as_ref()?.check_deadlock
    }

    /// Returns the parsed configuration, if there is one.
    #[must_use]
    pub fn configuration(&self) -> Option<&Configuration> {
        self.configuration.as_ref()
    }

    /// Returns the number of node crashes that a behaviour of the specification may have.
    #[must_use]
    pub fn crash_count(&self) -> u8 {
        self.crash_count
    }

    /// Returns `true` if the behaviour lacks the environment steps of its model, so that a search can miss a hang.
    #[doc(hidden)]
    #[must_use]
    pub fn lacks_environment(&self) -> bool {
        self.lacks_environment
    }

    /// Returns a sentence for each entry of the configuration that replaces the behaviour of a model's translation.
    #[doc(hidden)]
    #[must_use]
    pub fn configured_assumptions(&self) -> &[String] {
        &self.configured_assumptions
    }

    /// Returns the spans of the branches that a translation has taken from standard macros, or has added itself.
    #[doc(hidden)]
    #[must_use]
    pub fn generated_branches(&self) -> Vec<Span> {
        let Some(spec) = self.spec().filter(|_| self.has_mpcal_block) else {
            return Vec::new();
        };
        let added: Vec<_> = self
            .added_variables
            .iter()
            .filter_map(|variable| added::position(spec, variable.name))
            .collect();
        with_stack(|| branches::generated(spec, &self.sources, &added))
    }

    /// Returns `true` if the root module, or a module that it extends or instantiates, has an `--mpcal` block.
    #[must_use]
    pub fn has_mpcal_block(&self) -> bool {
        self.has_mpcal_block
    }

    /// Returns `true` if one of the MPCal models maps a parameter via `Now`.
    #[must_use]
    pub fn reads_clock(&self) -> bool {
        self.reads_clock
    }
}

/// The step that adds a TLA+ translation to each module that needs one.
struct Translator<'r> {
    reader: &'r ModuleReader<'r>,
    /// The scenario for the next MPCal model.
    scenario: Scenario,
    /// The paths of the models that get no environment steps.
    without_environment: &'r [&'r str],
    crash_count: u8,
    /// The paths of the models that apply `Effect`.
    with_effects: Vec<String>,
    /// The variables that the translation has added for its crashes and its environment steps.
    added_variables: Vec<Variable>,
    remaining_bounds: Vec<String>,
    has_mpcal_block: bool,
    reads_clock: bool,
    /// The first compilation that failed to translate its module.
    failure: Option<Compilation>,
}

impl Translator<'_> {
    /// Records the crashes of a translated model. Any further model is one that it refines, and gets none.
    fn finish_scenario(&mut self, compilation: &Compilation) {
        self.scenario = Scenario {
            crashes: Some(0),
            is_strict: self.scenario.is_strict,
            unbounded_except: self.scenario.unbounded_except.take(),
            ..Scenario::default()
        };
        self.reads_clock |= compilation.model().is_some_and(|model| model.reads_clock());
        if compilation.has_effects() {
            self.with_effects
                .push(compilation.sources().model().path.to_string());
        }
        if let Some((_, remaining)) = compilation.unbounded() {
            self.remaining_bounds.extend(remaining.iter().cloned());
        }

        if let Some((trees, Some(crashes))) =
            compilation.translated_trees(&mut Diagnostics::default())
        {
            let added = [
                Some(crashes.variables.left),
                crashes.variables.ended_calls,
                crashes.variables.rejoining,
                crashes.variables.forgotten_exits,
                crashes.variables.lost_disks_left,
            ];
            self.added_variables = added
                .into_iter()
                .flatten()
                .chain(crashes.variables.unacknowledged.values().copied())
                .chain(crashes.variables.late.values().copied())
                .map(|id| trees.model.variable(id).clone())
                .collect();
            self.crash_count = crashes.count;
        }

        if let Some(Trees { model, .. }) = compilation.normal_with_environment() {
            self.added_variables.extend(
                model
                    .environment
                    .variables()
                    .map(|id| model.variable(id).clone()),
            );
        }
    }

    fn translate(&mut self, source: Source) -> Translated {
        let is_mpcal = syntax::has_block(&source);
        self.has_mpcal_block |= is_mpcal;
        let has_algorithm = is_mpcal || syntax::has_plain_algorithm(&source);

        // A checksum covers only the algorithm, so such a translation is compared with a new one.
        let is_translated = has_algorithm && !is_mpcal && has_translation(&source);
        let may_be_edited =
            is_translated && self.scenario.is_strict && syntax::has_current_checksum(&source);
        if !has_algorithm || (is_translated && !may_be_edited) {
            return Translated {
                source,
                has_algorithm,
                needs_tlc: false,
                items: Vec::new(),
            };
        }
        let options = Options {
            on_this_thread: true,
            ..Options::default()
        };
        let compilation = Compilation::with_reader(source.clone(), self.reader, options);
        self.scenario.omits_environment = self.without_environment.contains(&&*source.path);
        let compilation = if is_mpcal {
            compilation.with_scenario(self.scenario.clone())
        } else {
            compilation
        };
        if may_be_edited
            && compilation
                .rewritten_tla()
                .is_none_or(|fresh| fresh == &*source.text)
        {
            return Translated {
                source,
                has_algorithm,
                needs_tlc: false,
                items: compilation.check_renamings().to_vec(),
            };
        }
        if let (Some(source), Some(definitions)) =
            (compilation.translated_source(), compilation.tla())
        {
            if is_mpcal {
                self.finish_scenario(&compilation);
            }
            let needs_tlc = ["Assert(", "PrintT(", ": ToString(self)"]
                .iter()
                .any(|used| definitions.contains(used));
            return Translated {
                source,
                has_algorithm,
                needs_tlc,
                items: compilation.check_renamings().to_vec(),
            };
        }
        // A block without processes has no translation, but the rest of its module can still be used.
        let is_fatal = |d: &Diagnostic| {
            d.severity == Severity::Error && !matches!(d.code, Code::NoProcess | Code::NoBlock)
        };
        if self.failure.is_none() && compilation.diagnostics().iter().any(is_fatal) {
            self.failure = Some(compilation);
        }
        Translated {
            source,
            has_algorithm,
            needs_tlc: false,
            items: Vec::new(),
        }
    }
}

/// Returns `true` if a module defines `Init` or `Next`, as every translation does.
fn has_translation(source: &Source) -> bool {
    let module = syntax::verbatim::parse(source, &mut Diagnostics::default()).module;
    module
        .units
        .iter()
        .any(|unit| matches!(unit, Unit::Definition(d) if d.name.text == "Init" || d.name.text == "Next"))
}
