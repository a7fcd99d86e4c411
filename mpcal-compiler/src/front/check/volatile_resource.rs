//! The lint `unchecked-crash` for a macro whose contract declares a loss that the checker's crashes leave out.

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::ir::resolved::{Argument, Model};

/// Warns of each use of such a macro in a model that is checked with crashes.
pub(crate) fn warn_volatile_resources(model: &Model, out: &mut Diagnostics) {
    for process in &model.processes {
        for (argument, mapping) in process.arguments.iter().zip(&process.mappings) {
            let Some(mapping) = mapping.map(|id| &model.mapping_macros[id.index()]) else {
                continue;
            };
            let contract = model.contract(mapping);
            let is_volatile = contract.crash.is_some() && !contract.holds_across_crashes();
            if !is_volatile || mapping.standard.is_some() {
                continue;
            }

            let span = match argument {
                Argument::Ref(_, _, span) => *span,
                Argument::Value(value) => value.span,
            };
            let message = format!("a real crash loses state of `{}`", mapping.name);
            out.push(
                Diagnostic::warning("unchecked-crash", span, message)
                    .because("the checker's crashes leave this variable unchanged")
                    .help("model the loss in a crash branch, and write `\\* @crashes: 0;`"),
            );
        }
    }
}
