//! The adjustments of a specification whose translation has the crash action or environment steps.

use mpcal_compiler::back::tla::{CRASH_ACTION, DISK_LOSS_ACTION, LATE_LANDING_ACTION};
use mpcal_compiler::base::diagnostic::{Code, Diagnostic, Diagnostics};
use mpcal_compiler::base::source::{Sources, Span};
use mpcal_compiler::ir::resolved::Variable;
use mpcal_compiler::ir::scenario::Scenario;
use mpcal_compiler::syntax::region::{TLA, find_region};
use mpcal_eval::spec::{Behaviour, Builtin, Spec, Term, TermKind};

use super::added::{position, reaches};

/// Keeps the configuration at `configuration` from hiding crashes.
pub(super) fn expose_crashes(
    spec: &mut Spec,
    scenario: &Scenario,
    configuration: Span,
    out: &mut Diagnostics,
) {
    let Some(Behaviour::Specification(steps) | Behaviour::InitAndNext(_, steps)) = &spec.behaviour
    else {
        return;
    };

    let mut required = vec![(CRASH_ACTION, "crashes")];
    if scenario.lost_disks > 0 {
        required.push((DISK_LOSS_ACTION, "lost disks"));
    }
    for (action, faults) in required {
        if !has_action(spec, &steps.term, action) {
            let message = format!("the configured behaviour has no {faults}");
            let help = format!(
                "base it on `Next`, or add `\\E node \\in NodeLayout : {action}(node)` to its steps;\n\
                 to check without crashes, write `\\* @crashes: 0;`"
            );
            out.push(Diagnostic::error(Code::Configuration, configuration, message).help(help));
        }
    }

    // A given layout can tell processes apart that the model treats alike.
    if scenario.nodes.is_some() {
        spec.symmetry = None;
    }
}

/// Keeps the configuration at `configuration` from hiding the calls that land late in the models at `paths`.
pub(super) fn expose_effects(
    spec: &Spec,
    sources: &Sources,
    paths: &[String],
    configuration: Span,
    out: &mut Diagnostics,
) {
    let Some(Behaviour::Specification(steps) | Behaviour::InitAndNext(_, steps)) = &spec.behaviour
    else {
        return;
    };

    let paths: Vec<_> = paths.iter().map(String::as_str).collect();
    if has_behaviour_of(spec, sources, &paths)
        && !has_action(spec, &steps.term, LATE_LANDING_ACTION)
    {
        let message =
            "the configured behaviour has no step in which an abandoned call of `Effect` lands";
        out.push(
            Diagnostic::error(Code::Configuration, configuration, message)
                .help("base it on `Next`"),
        );
    }
}

/// Returns `true` if `steps` uses a definition whose name contains `action`.
fn has_action(spec: &Spec, steps: &Term, action: &str) -> bool {
    reaches(&spec.definitions, steps, |kind| {
        let TermKind::Call(id, _) = kind else {
            return false;
        };
        spec.definitions[id.0 as usize].name.contains(action)
    })
}

/// Returns the warning for an `INSTANCE` that has no substitution for the added variable `name`.
pub(super) fn reduced_instance(instance: Span, name: &str) -> Diagnostic {
    Diagnostic::warning(Code::TlcDifference, instance, format!("TLC needs a substitution for `{name}`"))
        .because("this instance is checked without the environment's steps, so a search of it can miss a hang")
        .help(format!("declare `VARIABLE {name}` before the instance, or add `WITH {name} <- …` to a refinement"))
}

/// Returns `true` if the behaviour of `spec` uses the translation in one of the files at `paths`. A model that is only
/// refined does not count.
pub(super) fn has_behaviour_of(spec: &Spec, sources: &Sources, paths: &[&str]) -> bool {
    let Some(Behaviour::Specification(steps) | Behaviour::InitAndNext(_, steps)) = &spec.behaviour
    else {
        return false;
    };

    let files = sources.files().filter(|file| paths.contains(&&*file.path));
    let translations: Vec<Span> = files
        .filter_map(|file| Some(file.span(find_region(file, TLA)?)))
        .collect();
    reaches(&spec.definitions, &steps.term, |kind| {
        let TermKind::Call(id, _) = kind else {
            return false;
        };
        let start = spec.definitions[id.0 as usize].body.location.start;
        translations
            .iter()
            .any(|region| (region.start..region.end).contains(&start))
    })
}

/// Extends the `VIEW` by the variables that the translation has `added`, whose steps the view would otherwise hide.
pub(super) fn extend_view(spec: &mut Spec, added: &[Variable]) {
    let positions: Vec<_> = added
        .iter()
        .filter_map(|variable| position(spec, variable.name))
        .collect();
    if let Some(view) = spec.view.as_mut().filter(|_| !added.is_empty()) {
        let location = view.term.location;
        let variables = positions.into_iter().map(|position| Term {
            kind: TermKind::Variable(position),
            location,
        });
        view.term.kind = TermKind::Builtin(
            Builtin::Tuple,
            variables.chain([view.term.clone()]).collect(),
        );
    }
}
