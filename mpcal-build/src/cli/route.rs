//! The choice of the source of successors, for `verify` and `walk`.
//!
//! The *archetype engine* runs the critical sections of an MPCal model, and reports steps by process and label. The
//! *plain engine* evaluates a next-state relation. It gets every module without an MPCal block, and the translation of
//! a model that does not compile as archetypes or that needs more than their steps. The same code checks both.

use std::path::Path;

use mpcal_check::{Code, Interpreted, SetupError, Specification};
use mpcal_compiler::diagnostic::{Diagnostic, Severity};
use mpcal_compiler::{
    has_plain_algorithm, mentions_mpcal_block, with_stack, Compilation, Source, SpecCompilation,
};

use super::{report, Exit, MessageFormat};
use crate::Config;

/// The engine that the flags of a command ask for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Engine {
    /// The archetype engine if it accepts the model, and otherwise the plain engine.
    Automatic,
    /// The archetype engine, which the named flag needs.
    Archetypes(&'static str),
    Plain,
}

/// The reason why the archetype engine cannot check a model. Unlike an error, it says nothing about the model.
pub(super) struct Refusal(String);

impl Refusal {
    /// Returns the refusal for an error that the model has only as archetypes.
    fn of(limit: &Diagnostic, compilation: &Compilation) -> Self {
        let span = limit.primary.span;
        let file = compilation.sources().file(span);
        let reason = match limit.code {
            "unknown-name" => format!("it uses `{}`", compilation.sources().slice(span)),
            _ => limit.message.clone(),
        };
        Self(format!("{}:{}: {reason}", file.path, file.line(span.start)))
    }
}

impl Engine {
    /// Sets up the archetype engine for a model, or returns `Err` if the plain engine must take over.
    pub(super) fn interpreted(
        self,
        compilation: &Compilation,
        code: Option<Code>,
    ) -> Result<Result<Interpreted, String>, Refusal> {
        if self != Self::Automatic || code.is_some() {
            return Ok(Interpreted::with_warnings(compilation, code));
        }
        match Interpreted::if_supported(compilation) {
            Err(SetupError::Unsupported(reason)) => Err(Refusal(reason)),
            system => Ok(system.map_err(|error| error.to_string())),
        }
    }
}

/// Returns a warning if `system` has a liveness property whose verdict `SYMMETRY` or `VIEW` can falsify.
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

/// Compiles `file`, prints its diagnostics, and calls the engine that can check it, on a large stack.
///
/// If `archetypes` returns a refusal, it must not have printed a result. `plain` then receives that refusal.
pub(super) fn route(
    file: &Path,
    config: &Config,
    engine: Engine,
    format: MessageFormat,
    archetypes: impl FnOnce(&Compilation) -> Result<Exit, Refusal> + Send,
    plain: impl FnOnce(&SpecCompilation, Option<&Refusal>) -> Exit + Send,
) -> Exit {
    let run = || {
        let unreadable = |error| report::file_error(format, &error);
        let source = config.source(file).map_err(unreadable)?;
        let configuration = config.configuration_of(file).map_err(unreadable)?;
        let configuration = configuration.or_else(|| bundled_configuration(&source));
        let spec =
            std::cell::LazyCell::new(|| compile_checkable(&source, configuration.as_ref(), config));
        let mut refusal = None;
        let mut shown;
        let is_automatic = engine == Engine::Automatic;
        if engine != Engine::Plain
            && (!is_automatic || mentions_mpcal_block(&source) || spec.has_mpcal_block())
        {
            let compilation = config.compilation(file).map_err(unreadable)?;
            if let Engine::Archetypes(flag) = engine {
                require_archetypes(&compilation, flag, format)?;
            }
            let is_denied = compilation.verdict_warnings().iter().any(is_error);
            let is_checkable = compilation.checkable_model().is_some() && !compilation.has_errors();
            shown = compilation.diagnostics();
            if !is_checkable && is_automatic && !is_denied {
                let limits = take_limits(&compilation, &spec, config, &mut shown);
                refusal = limits.first().map(|limit| Refusal::of(limit, &compilation));
            }
            report::show(compilation.sources(), &shown, format);
            let has_errors = shown.iter().any(is_error);

            let has_crashes = compilation.crash_count().is_some_and(|count| count > 0);
            if is_checkable && is_automatic && has_crashes {
                refusal = Some(Refusal("its nodes crash".to_owned()));
            } else if is_checkable && !config.scenario.capacities.is_empty() {
                refusal = Some(Refusal("the cluster file limits its links".to_owned()));
            } else if is_checkable {
                match archetypes(&compilation) {
                    Ok(exit) => return Ok(exit),
                    Err(limit) => refusal = Some(limit),
                }
            }

            // The translation takes over only if it compiles. Otherwise its errors are the model's.
            let Refusal(reason) = refusal
                .as_ref()
                .filter(|_| !has_errors)
                .ok_or(Exit::Failure)?;
            if spec.has_errors() {
                show_new(&spec, &shown, format)?;
            }
            report::note(
                format,
                &format!(
                    "checking the model's TLA+ translation instead of its archetypes ({reason})"
                ),
            );
        } else {
            shown = show_verdict_warnings(file, &spec, config, format)?;
        }
        show_new(&spec, &shown, format)?;
        if config
            .scenario
            .crashes
            .is_some_and(|count| count != spec.crash_count())
        {
            let message = "`--crashes` needs an MPCal block with instances of archetypes";
            return Err(report::error(
                format,
                Some(file),
                message,
                Some("remove `--crashes`"),
            ));
        }
        Ok(plain(&spec, refusal.as_ref()))
    };
    with_stack(run).unwrap_or_else(|exit| exit)
}

/// Prints and returns the warnings about the model behind `spec` that its translation does not reveal. Fails if one of
/// them is denied.
pub(super) fn show_verdict_warnings(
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
    let warnings = compilation.verdict_warnings();
    report::show(compilation.sources(), &warnings, format);
    if warnings.iter().any(is_error) {
        return Err(Exit::Failure);
    }
    Ok(warnings)
}

fn is_error(diagnostic: &Diagnostic) -> bool {
    diagnostic.severity == Severity::Error
}

/// Removes the errors that a model has only as archetypes from `diagnostics`, and returns them.
///
/// If the translation compiles, these are all errors that the user has not asked for. If it does not, nothing is
/// checked, and this function only decides which errors are worth showing.
pub(super) fn take_limits(
    compilation: &Compilation,
    spec: &SpecCompilation,
    config: &Config,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<Diagnostic> {
    let is_limit = |error: &mut Diagnostic| {
        let is_denied = config.deny.iter().any(|code| code == error.code);
        let is_final = matches!(
            error.code,
            "multiple-writes" | "no-block" | "ignored-override"
        );
        is_error(error)
            && !is_denied
            && !is_final
            && (!spec.has_errors() || is_misleading(error, compilation, spec))
    };
    diagnostics.extract_if(.., is_limit).collect()
}

/// Returns `true` if `error` is about a name that the translation accepts, such as `Next`. Such an error would distract
/// from the reason why the translation does not compile.
fn is_misleading(error: &Diagnostic, compilation: &Compilation, spec: &SpecCompilation) -> bool {
    let name = compilation.sources().slice(error.primary.span);
    let rejects_name =
        |other: &Diagnostic| is_error(other) && spec.sources().slice(other.primary.span) == name;
    matches!(error.code, "unknown-name" | "configuration")
        && !spec.diagnostics().iter().any(rejects_name)
}

/// Fails unless `compilation` has what `flag` needs: an MPCal block or a PlusCal algorithm, without crashes.
pub(super) fn require_archetypes(
    compilation: &Compilation,
    flag: &str,
    format: MessageFormat,
) -> Result<(), Exit> {
    let model = compilation.sources().model();
    if compilation.crash_count().is_some_and(|count| count > 0) {
        let message = format!("`{flag}` cannot check the crashes that `@crashes` asks for");
        let help = format!("remove `{flag}`, or add `--crashes 0` to check without crashes");
        return Err(report::error(
            format,
            Some(Path::new(&model.path)),
            &message,
            Some(&help),
        ));
    }

    require_algorithm(compilation, flag, format)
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
    let compile =
        |configuration| config.spec_compilation(source.clone(), Some(configuration), false);
    if let Some(configuration) = configuration {
        return compile(configuration.clone());
    }
    with_default_behaviour(&compile)
}

/// Compiles a module without a configuration. `compile` receives each candidate for one.
pub(super) fn with_default_behaviour(
    compile: &dyn Fn(Source) -> SpecCompilation,
) -> SpecCompilation {
    let compile = |entries| compile(Source::new("the default configuration", entries));
    let bare = compile("");
    let lacks_behaviour =
        |diagnostic: &Diagnostic| diagnostic.message == "the configuration names no specification";
    if !bare.diagnostics().iter().any(lacks_behaviour) {
        return bare;
    }
    let by_spec = compile("SPECIFICATION Spec");
    if !by_spec.has_errors() {
        return by_spec;
    }
    Some(compile("INIT Init NEXT Next"))
        .filter(|by_next| !by_next.has_errors())
        .unwrap_or(by_spec)
}

/// Returns `source` if it holds its own configuration, after a line `---- CONFIG Name ----`.
pub(super) fn bundled_configuration(source: &Source) -> Option<Source> {
    let is_header = |line: &str| {
        line.starts_with("----") && line.trim_start_matches(['-', ' ']).starts_with("CONFIG ")
    };
    source.text.lines().any(is_header).then(|| source.clone())
}
