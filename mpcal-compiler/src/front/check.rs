//! The static checks that run after name resolution. Each submodule is named after the rule that it enforces.
//!
//! The checks take a resolved model, report diagnostics and change nothing. If they report no error, every critical
//! section is well formed, so normalization cannot fail.

mod alarm;
mod assigned_before_call;
mod call_in_one_step;
mod computed_inbox;
mod crashed_view;
mod eager_read;
mod early_exit;
mod effect;
mod history_variable;
mod impossible_label;
mod initial_order;
mod label_required;
mod labels;
mod link_across_crash;
mod message_set;
mod monotonicity;
mod multiple_writes;
mod no_self;
mod old_value;
mod open_set;
mod override_reach;
mod procedure_set;
mod ref_mismatch;
mod renamed_name;
mod request_index;
mod requests;
mod seam;
mod split_variable;
mod standard_mapping;
mod unassigned_variable;
mod unbounded_set;
mod unchecked_crash;
mod unchecked_initial_value;
mod unchecked_member;
mod undeployed_process;
mod volatile_resource;
mod yield_paths;

pub(crate) use call_in_one_step::{check_calls, is_same_call_index};
pub(crate) use computed_inbox::warn_computed_inboxes;
pub(crate) use crashed_view::warn_crashed_views;
pub(crate) use early_exit::check_early_exits;
pub(crate) use effect::check_effects;
pub(crate) use history_variable::check_history;
pub(crate) use impossible_label::{check_impossible_labels, refuse_renamed_labels};
pub(crate) use link_across_crash::{warn_exceeded_capacities, warn_restarted_links};
pub(crate) use monotonicity::warn_non_monotonic_uses;
pub(crate) use old_value::warn_old_values;
pub(crate) use open_set::check_open_sets;
pub(crate) use override_reach::refuse_unapplied_overrides;
pub(crate) use renamed_name::check_renamed_in_model;
pub use renamed_name::check_renamed_in_spec;
pub(crate) use request_index::check_request_indices;
pub(crate) use requests::check_requests;
pub(crate) use split_variable::warn_split_variables;
pub(crate) use unassigned_variable::{
    UnassignedUses, placeholder_variables, unassigned_uses, warn_unassigned_variables,
};
pub(crate) use unbounded_set::warn_unbounded_sets;
pub(crate) use unchecked_crash::leaves_out_crashes;
pub(crate) use unchecked_initial_value::unchecked_initial_values;
pub(crate) use unchecked_member::warn_unchecked_members;
pub(crate) use undeployed_process::check_plain_processes;
pub(crate) use volatile_resource::warn_volatile_resources;

use crate::base::diagnostic::Diagnostics;
use crate::ir::resolved::{Model, Stmt};
use crate::syntax::ast::Block;

/// The optional static checks.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rules {
    /// `true` to reject a second assignment to a variable on any path through a critical section.
    pub no_multiple_writes: bool,
    /// `true` if the input is a plain PlusCal translation, which must also obey the rules of `pcal.trans` for `call`
    /// and `return`.
    pub plain: bool,
}

/// Runs the static checks on a resolved model, including the optional checks that `rules` enables.
pub(crate) fn check(block: &Block, model: &Model, rules: Rules, out: &mut Diagnostics) {
    labels::check(block, model, out);
    label_required::check(block, model, out);
    ref_mismatch::check(model, out);
    yield_paths::check(model, out);
    eager_read::check(model, out);
    procedure_set::check(model, out);
    initial_order::check(model, out);
    no_self::check(model, out);
    seam::check(model, out);
    standard_mapping::check(model, out);
    message_set::check(model, out);
    alarm::check(model, out);
    if rules.no_multiple_writes {
        multiple_writes::check(model, out);
    }
    if rules.plain {
        assigned_before_call::check(model, out);
    }
}

/// Returns the body and span of each archetype and procedure, with a flag that is `true` for a procedure.
fn bodies(model: &Model) -> impl Iterator<Item = (&[Stmt], crate::base::source::Span, bool)> {
    let archetypes = model
        .archetypes
        .iter()
        .map(|a| (&a.body[..], a.span, false));
    archetypes.chain(model.procedures.iter().map(|p| (&p.body[..], p.span, true)))
}
