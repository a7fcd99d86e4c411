//! The lint `unbounded-set`: a process can add new messages to a `MessageSet` forever, and nodes keep them all.
//!
//! A set is evidently bounded if each send is outside the loops that never end, or builds its messages from constants,
//! `self` and the elements of constant sets.

use std::collections::{BTreeSet, HashSet};

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::ir::alpha_rename::free::{free_names, FreeName};
use crate::ir::normal::{Normal, Section, Step};
use crate::ir::resolved::referents::Referents;
use crate::ir::resolved::{BoundId, Expr, Model, VariableId};
use crate::ir::storage::termination::endless_sections;
use crate::ir::storage::{ParameterStorage, ProcessStorage};

pub(crate) fn warn_unbounded_sets(model: &Model, normal: &Normal, out: &mut Diagnostics) {
    for used in model.set_uses() {
        let Some(global) = used.global() else {
            continue;
        };
        let instances = ProcessStorage::of_instances(model, normal);
        if !ProcessStorage::parameters_over(&instances, global).any(ParameterStorage::is_read) {
            continue;
        }

        let storage = ProcessStorage::new(model, normal, used.process);
        let referents = Referents::new(model);
        let mut parameters = model.set_parameters();
        parameters.retain(|id| referents.of(*id).any(|it| it.global() == Some(global)));

        let sections = endless_sections(normal, &storage);
        let mut sends = sections
            .into_iter()
            .flat_map(|section| varying_sends(section, &parameters, &storage.fixed));

        let Some(messages) = sends.next() else {
            continue;
        };
        let message = format!("`{}` may grow without a bound", model.variable(global).name);
        out.push(
            Diagnostic::warning("unbounded-set", messages.span, message)
                .because("a loop that never ends sends these messages, and nodes keep every distinct one in memory")
                .help("end the loop, send messages from a finite set, or use a `ReliableLink`, whose reads consume them"),
        );
    }
}

/// Returns the values that `section` sends to one of the `sets`, and that may not come from a finite set.
fn varying_sends<'n>(
    section: &'n Section,
    sets: &BTreeSet<VariableId>,
    fixed: &[VariableId],
) -> Vec<&'n Expr> {
    let mut finite: HashSet<BoundId> = HashSet::new();
    let is_finite = |e: &Expr, finite: &HashSet<BoundId>| {
        free_names(e, finite).iter().all(|name| match name {
            FreeName::SelfId => true,
            FreeName::Variable(variable) => fixed.contains(variable),
            FreeName::Bound(_) | FreeName::MappedVariable | FreeName::MappedValue => false,
        })
    };

    let mut sends = Vec::new();
    section.block.each_step(&mut |step| {
        if let Step::Let { bound, value, .. } | Step::Pick { bound, set: value } = step {
            if is_finite(value, &finite) {
                finite.insert(*bound);
            }
        } else if let Step::Write {
            parameter, value, ..
        } = step
        {
            sends.extend((sets.contains(parameter) && !is_finite(value, &finite)).then_some(value));
        }
    });
    sends
}
