//! The one way from a file to a transition system, for `verify`, `walk` and `explore`.
//!
//! A model means its TLA+ translation, whose states a view shows as processes. If a model needs nothing but the steps
//! of its archetypes, a *fast path* runs them directly. Both give a [`Specification`] with the same states.

mod analysis;

use std::cell::OnceCell;
use std::path::Path;

use mpcal_check::{Code, Interpreted, SetupError, Specification, SpecificationOptions};
use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::{Compilation, Source, has_plain_algorithm, mentions_mpcal_block};
use mpcal_exec::{SpecCompilation, SpecOptions};

pub(super) use self::analysis::take_limits;
use self::analysis::{Analysis, Engine, is_error};
use super::{Exit, MessageFormat, report};
use crate::Config;

/// Denies the warnings after which a verdict would not be about the system that runs.
pub(super) fn deny_unfounded_verdicts(config: &mut Config) {
    config.deny("stale-translation").deny("unchecked-crash");
}

/// Fails if `spec` reads the clock, but the check `instant-use` could not look at the properties of `model`. They would
/// hold only for the checker's constant time.
pub(super) fn refuse_unchecked_instants(
    file: &Path,
    spec: &SpecCompilation,
    model: &Compilation,
    format: MessageFormat,
) -> Result<(), Exit> {
    if !spec.reads_clock() || model.model().is_some() {
        return Ok(());
    }

    let message = "the model reads `Now`, but this module cannot be checked for uses of instants";
    let help = "take the model in with `EXTENDS`, and declare all variables in the model itself";
    Err(report::error(format, Some(file), message, Some(help)))
}

/// The terms in which reports describe a behaviour.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presentation {
    /// Processes for an MPCal model, and actions for any other module.
    Default,
    /// Processes, even for a PlusCal algorithm, because the named flag needs them.
    Processes(&'static str),
    /// The actions and variables of the translation.
    Translation,
}

impl Presentation {
    pub(super) fn new(as_tla: bool) -> Self {
        if as_tla {
            Self::Translation
        } else {
            Self::Default
        }
    }
}

/// The arguments that determine a system.
#[derive(Clone, Copy)]
pub(super) struct Route<'r> {
    pub(super) file: &'r Path,
    pub(super) config: &'r Config,
    pub(super) presentation: Presentation,
    pub(super) format: MessageFormat,
}

/// The compilations behind a system.
#[derive(Default)]
pub(super) struct Subject {
    /// The model, unless the module is a plain specification.
    pub(super) model: Option<Compilation>,
    /// The specification or translation, unless the fast path takes its place.
    pub(super) spec: Option<SpecCompilation>,
    /// The invariants and properties that are checked.
    pub(super) property_names: Vec<String>,
}

impl Subject {
    /// Returns the configuration's `CHECK_DEADLOCK`.
    pub(super) fn check_deadlock(&self) -> Option<bool> {
        match &self.spec {
            Some(spec) => spec.check_deadlock(),
            None => self.model.as_ref()?.configuration()?.check_deadlock,
        }
    }

    pub(super) fn crash_count(&self) -> u8 {
        self.spec.as_ref().map_or(0, SpecCompilation::crash_count)
    }
}

/// A subject with its system, or with the error that its evaluation has met.
type Loaded = (Subject, Result<Specification, SetupError>);

impl Route<'_> {
    /// Compiles the file, prints its diagnostics, and creates its system. `options` returns the options for a
    /// specification or translation. This needs a large stack.
    pub(super) fn load(
        &self,
        options: &dyn Fn(&SpecCompilation) -> SpecificationOptions,
    ) -> Result<Loaded, Exit> {
        let Self {
            file,
            config,
            presentation,
            format,
        } = *self;
        let unreadable = |error| report::file_error(format, &error);
        let source = config.source(file).map_err(unreadable)?;
        let configuration = config.configuration_of(file).map_err(unreadable)?;
        let configuration = configuration.or_else(|| bundled_configuration(&source));

        // The fast path needs no translation, which takes a while to compile.
        let compile = || compile_checkable(&source, configuration.as_ref(), config);
        let spec = OnceCell::new();
        let is_model = mentions_mpcal_block(&source) || spec.get_or_init(compile).has_mpcal_block();
        let needs_model = is_model || matches!(presentation, Presentation::Processes(_));
        let model = needs_model
            .then(|| config.compilation(file))
            .transpose()
            .map_err(unreadable)?;
        if let (Some(model), Presentation::Processes(flag)) = (&model, presentation) {
            require_algorithm(model, flag, format)?;
        }

        let (limitation, shown) = match &model {
            Some(compilation) if is_model && presentation != Presentation::Translation => {
                let translation = || spec.get_or_init(compile);
                let Analysis {
                    engine,
                    diagnostics,
                } = Analysis::of(compilation, translation, config);
                report::show(compilation.sources(), &diagnostics, format);
                match engine {
                    Engine::None => return Err(Exit::Failure),
                    Engine::Direct(system) => return Ok(of_archetypes(model, *system)),
                    Engine::Translation(reason) => (reason, diagnostics),
                }
            }
            Some(_) | None => {
                let spec = spec.get_or_init(compile);
                (None, show_verdict_warnings(file, spec, config, format)?)
            }
        };

        let spec = spec.into_inner().unwrap_or_else(compile);
        show_new(&spec, &shown, format)?;
        if let Some(model) = &model {
            refuse_unchecked_instants(file, &spec, model, format)?;
        }
        if let Some(reason) = limitation {
            let note = format!(
                "checking the model's TLA+ translation instead of its archetypes ({reason})"
            );
            report::note(format, &note);
        }

        let mut options = options(&spec);
        let system = Specification::new(&spec, options.clone());
        let exhaustive = system.as_ref().ok().filter(|_| !options.is_simulation);
        let Some(risk) = exhaustive.and_then(|system| liveness_risk(system, &spec)) else {
            return self.of_translation(model, spec, system);
        };

        report::note(
            format,
            &format!("{risk}; searching without SYMMETRY and VIEW"),
        );
        let mut unreduced = config.clone();
        unreduced.scenario.omitted_sections = vec!["SYMMETRY", "VIEW"];
        let spec = compile_checkable(&source, configuration.as_ref(), &unreduced);

        // The assumptions and the constants have already had their effects.
        options.mutes_setup = true;
        let system = Specification::new(&spec, options);
        self.of_translation(model, spec, system)
    }

    /// Creates the system whose steps come from `code`, the model's generated Rust. The caller prints the diagnostics.
    pub(super) fn load_compiled(&self, code: Code) -> Result<Loaded, Exit> {
        let model = self
            .config
            .compilation(self.file)
            .map_err(|error| report::file_error(self.format, &error))?;
        let system =
            Interpreted::with_warnings(&model, Some(code)).map_err(SetupError::Configuration);
        Ok(of_archetypes(Some(model), system))
    }

    fn of_translation(
        &self,
        model: Option<Compilation>,
        spec: SpecCompilation,
        system: Result<Specification, SetupError>,
    ) -> Result<Loaded, Exit> {
        let refuse = |message: &str, flag: &str| {
            report::error(
                self.format,
                Some(self.file),
                message,
                Some(&format!("remove `{flag}`")),
            )
        };
        if self.config.scenario.lost_disks > spec.crash_count() {
            return Err(refuse(
                "`--lost-disks` needs an MPCal block with instances of archetypes",
                "--lost-disks",
            ));
        }
        if self
            .config
            .scenario
            .crashes
            .is_some_and(|count| count != spec.crash_count())
        {
            return Err(refuse(
                "`--crashes` needs an MPCal block with instances of archetypes",
                "--crashes",
            ));
        }

        let model = model.map(Compilation::into_viewable);
        let system = system.map(|system| match &model {
            Some(model) => system.with_model(model, self.presentation != Presentation::Translation),
            None => system,
        });
        let lacks_processes = system
            .as_ref()
            .is_ok_and(|system| system.processes().is_none());
        if let (true, Presentation::Processes(flag)) = (lacks_processes, self.presentation) {
            let message = format!(
                "`{flag}` needs a specification with the algorithm's variables and no `POSTCONDITION`"
            );
            return Err(refuse(&message, flag));
        }

        let names = system.iter().flat_map(Specification::property_names);
        let subject = Subject {
            model,
            spec: Some(spec),
            property_names: names.map(str::to_owned).collect(),
        };
        Ok((subject, system))
    }
}

fn of_archetypes(model: Option<Compilation>, system: Result<Interpreted, SetupError>) -> Loaded {
    let mut subject = Subject {
        model,
        ..Subject::default()
    };
    let system = system.and_then(|system| {
        subject.property_names = system
            .property_names()
            .into_iter()
            .map(str::to_owned)
            .collect();
        system
            .find_vacuity()
            .into_specification()
            .map_err(SetupError::Configuration)
    });
    (subject, system)
}

/// Describes the risk if `system` has a liveness property whose verdict `SYMMETRY` or `VIEW` can falsify.
pub(super) fn liveness_risk(
    system: &Specification,
    compilation: &SpecCompilation,
) -> Option<String> {
    let spec = compilation.spec()?;
    let property = system.properties().first()?;
    let reduction = spec
        .symmetry
        .as_ref()
        .map(|_| "SYMMETRY")
        .or(spec.view.as_ref().map(|_| "a VIEW"))?;
    Some(format!(
        "checking the liveness property {} under {reduction} can give a wrong verdict",
        property.name
    ))
}

/// Prints and returns the warnings about the model behind `spec` that its translation does not reveal. Fails if one of
/// them is denied.
fn show_verdict_warnings(
    file: &Path,
    spec: &SpecCompilation,
    config: &Config,
    format: MessageFormat,
) -> Result<Vec<Diagnostic>, Exit> {
    if !spec.has_mpcal_block() || spec.has_errors() {
        return Ok(Vec::new());
    }

    let compilation = config
        .compilation(file)
        .map_err(|error| report::file_error(format, &error))?;
    let warnings = mpcal_exec::verdict_warnings(&compilation);
    report::show(compilation.sources(), &warnings, format);
    if warnings.iter().any(is_error) {
        return Err(Exit::Failure);
    }
    Ok(warnings)
}

/// Fails unless `compilation` has an MPCal block or a PlusCal algorithm, which `flag` needs.
pub(super) fn require_algorithm(
    compilation: &Compilation,
    flag: &str,
    format: MessageFormat,
) -> Result<(), Exit> {
    let model = compilation.sources().model();
    if mentions_mpcal_block(model) || has_plain_algorithm(model) {
        return Ok(());
    }
    let message = format!(
        "`{flag}` needs an MPCal block or a PlusCal algorithm, but this is a plain specification"
    );
    Err(report::error(
        format,
        Some(Path::new(&model.path)),
        &message,
        Some(&format!("remove `{flag}`")),
    ))
}

/// Prints the diagnostics of `spec` that are not among `shown`, and fails if it has errors.
pub(super) fn show_new(
    spec: &SpecCompilation,
    shown: &[Diagnostic],
    format: MessageFormat,
) -> Result<(), Exit> {
    let mut diagnostics = spec.diagnostics();
    diagnostics.retain(|d| {
        !shown
            .iter()
            .any(|old| (old.code, &old.message) == (d.code, &d.message))
    });
    report::show(spec.sources(), &diagnostics, format);
    if spec.has_errors() {
        return Err(Exit::Failure);
    }
    Ok(())
}

/// Compiles a plain specification for a search. If it has variables but no configuration, its behaviour is `Spec`, or
/// else `Init` and `Next`.
pub(super) fn compile_checkable(
    source: &Source,
    configuration: Option<&Source>,
    config: &Config,
) -> SpecCompilation {
    let mut options = SpecOptions::default();
    options.infers_behaviour = configuration.is_none();
    options.configuration = Some(or_default(configuration));
    config.spec_compilation_with(source.clone(), options)
}

/// Returns `configuration`, or an empty one.
pub(super) fn or_default(configuration: Option<&Source>) -> Source {
    let default = || Source::new("the default configuration", "");
    configuration.cloned().unwrap_or_else(default)
}

/// Returns `source` if it holds its own configuration, after a line `---- CONFIG Name ----`.
pub(super) fn bundled_configuration(source: &Source) -> Option<Source> {
    let is_header = |line: &str| {
        line.starts_with("----") && line.trim_start_matches(['-', ' ']).starts_with("CONFIG ")
    };
    source.text.lines().any(is_header).then(|| source.clone())
}
