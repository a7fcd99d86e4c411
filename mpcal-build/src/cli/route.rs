//! The choice between the model checker's two engines, for `verify` and `walk`.
//!
//! The *archetype engine* runs the critical sections of an MPCal model, and reports steps by process and label. The
//! *plain engine* evaluates any TLA+ specification. It gets every module without an MPCal block, and the translation of
//! every model that the archetype engine refuses. Both use `mpcal-eval`, and the choice is made before the search.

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
        let mut shown = Vec::new();
        let is_automatic = engine == Engine::Automatic;
        if engine != Engine::Plain
            && (!is_automatic || mentions_mpcal_block(&source) || spec.has_mpcal_block())
        {
            let compilation = config.compilation(file).map_err(unreadable)?;
            if let Engine::Archetypes(flag) = engine {
                require_algorithm(&compilation, flag, format)?;
            }
            let is_checkable = compilation.checkable_model().is_some() && !compilation.has_errors();
            shown = compilation.diagnostics();
            if !is_checkable && is_automatic {
                refusal = take_refusals(&compilation, &spec, config, &mut shown);
            }
            report::show(compilation.sources(), &shown, format);

            let has_crashes = compilation.crash_count().is_some_and(|count| count > 0);
            if let (Engine::Archetypes(flag), true) = (engine, has_crashes) {
                report::note(
                    format,
                    &format!("`{flag}` leaves out the crashes that `@crashes` asks for"),
                );
            }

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
            let Refusal(reason) = refusal.as_ref().ok_or(Exit::Failure)?;
            report::note(
                format,
                &format!(
                    "checking the model's TLA+ translation instead of its archetypes ({reason})"
                ),
            );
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

/// Removes the errors that only the archetype engine has from `diagnostics`. Returns a refusal if no other error is
/// left.
pub(super) fn take_refusals(
    compilation: &Compilation,
    spec: &SpecCompilation,
    config: &Config,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Refusal> {
    let is_error = |d: &&Diagnostic| d.severity == Severity::Error;
    let in_spec = spec.diagnostics();
    let is_shared = |d: &Diagnostic| {
        let text = compilation.sources().slice(d.primary.span);
        in_spec
            .iter()
            .filter(is_error)
            .any(|other| spec.sources().slice(other.primary.span) == text)
    };
    let is_refusal = |d: &Diagnostic| {
        let is_requested =
            d.code == "multiple-writes" || config.deny.iter().any(|code| code == d.code);
        // The archetype engine does not know the names that the translation defines, such as `Next`.
        let looks_like_limit = matches!(d.code, "unknown-name" | "configuration");
        let is_limit = !spec.has_errors() || (looks_like_limit && !is_shared(d));
        is_error(&d)
            && is_limit
            && !is_requested
            && !matches!(d.code, "no-block" | "ignored-override")
    };
    let first = diagnostics.iter().find(|d| is_refusal(d))?;
    let file = compilation.sources().file(first.primary.span);
    let reason = match first.code {
        "unknown-name" => format!(
            "it uses `{}`",
            compilation.sources().slice(first.primary.span)
        ),
        _ => first.message.clone(),
    };
    let reason = format!(
        "{}:{}: {reason}",
        file.path,
        file.line(first.primary.span.start)
    );
    diagnostics.retain(|d| !is_refusal(d));
    (!diagnostics.iter().any(|d| is_error(&d))).then_some(Refusal(reason))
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
    let compile = |entries| compile(Source::new("the default configuration", entries));
    let bare = compile("");
    if !bare
        .spec()
        .is_some_and(|spec| spec.behaviour.is_none() && !spec.variables.is_empty())
    {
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
