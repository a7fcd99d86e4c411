//! The adjustments of a specification whose translation has the crash action or environment steps.

use mpcal_eval::spec::{Builtin, Spec, Term, TermKind};

use crate::back::tla::CRASH_ACTION;
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::base::symbol::Symbol;

/// Keeps the configuration at `configuration` from hiding crashes.
pub(super) fn expose_crashes(spec: &mut Spec, has_layout: bool, configuration: Span, out: &mut Diagnostics) {
    // A specification has only the definitions that its configuration reaches.
    if spec.behaviour.is_some() && !spec.definitions.iter().any(|definition| definition.name.contains(CRASH_ACTION)) {
        out.push(
            Diagnostic::error("configuration", configuration, "the configured behaviour has no crashes")
                .help("base it on `Next`, or add `\\E node \\in NodeLayout : NodeCrash(node)` to its steps"),
        );
    }

    // A given layout can tell processes apart that the model treats alike.
    if has_layout {
        spec.symmetry = None;
    }
}

/// Extends the `VIEW` by the variables that the translation has `added`, whose steps the view would otherwise hide.
pub(super) fn extend_view(spec: &mut Spec, added: &[Symbol]) {
    if let Some(view) = spec.view.as_mut().filter(|_| !added.is_empty()) {
        let location = view.term.location;
        let positions = added.iter().filter_map(|name| spec.variables.iter().position(|known| **known == **name));
        let variables = positions.map(|position| Term { kind: TermKind::Variable(position), location });
        view.term.kind = TermKind::Builtin(Builtin::Tuple, variables.chain([view.term.clone()]).collect());
    }
}
