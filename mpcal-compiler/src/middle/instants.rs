//! The check `instant-use`: no step and no property may depend on the value of an instant.
//!
//! A check reads a constant from `Now`, so it explores one outcome of `now - start > ttl`, whereas a node can see
//! either. The constant is sound only if the model treats instants as opaque. It may copy them, shift them by a
//! duration, compare them with a value that has no integer, and write them to resources.
//!
//! In: a specialized model. Out: an error for each other use.
//!
//! The analysis is an abstract interpretation, whose abstract value is a [`Taint`](taint::Taint): the access paths at
//! which a value may hold an instant. Each variable has one taint for the whole run, and each operator has one summary
//! for each list of argument taints. Both grow until they reach a fixed point. Mapping macros are interpreted like any
//! other code, so an instant follows a message through a link without a rule for links.
//!
//! | module | contents |
//! | --- | --- |
//! | `taint` | the abstract values |
//! | `analysis` | the fixed point, and the attribution of errors |
//! | `steps`, `expr`, `builtin`, `properties` | the transfer functions |
//! | `unresolved` | a textual fallback for the formulas that name resolution leaves out |
//! | `dynamic` | the search for instants that get the type `Value` |
//! | `misuse` | the wording of the errors |

mod analysis;
mod builtin;
mod dynamic;
mod expr;
mod misuse;
mod properties;
mod steps;
mod taint;
mod unresolved;

use self::analysis::Analysis;
use self::misuse::Misuse;
pub(crate) use self::unresolved::Definitions;
use super::infer::TypedModel;
use crate::base::diagnostic::Diagnostics;
use crate::base::source::{Sources, Span};
use crate::ir::normal::Normal;
use crate::ir::resolved::Model;

/// Reports each use of an instant in the steps and the properties of `model` that may depend on the clock.
///
/// `unresolved` has the formulas that `model` lacks, although a check of the translation evaluates them.
pub(crate) fn check(
    sources: &Sources,
    model: &Model,
    normal: &Normal,
    definitions: &Definitions<'_>,
    unresolved: &[Span],
    out: &mut Diagnostics,
) {
    let mut analysis = Analysis::run(sources, model, normal, None);
    analysis.check_unresolved(definitions, unresolved);

    for finding in &analysis.findings {
        out.push(finding.diagnostic());
    }
}

/// Reports the first place at which an instant has the dynamic type. The others usually follow from it.
pub(crate) fn check_types(sources: &Sources, typed: &TypedModel, out: &mut Diagnostics) {
    if !typed.model.reads_clock() {
        return;
    }

    let analysis = Analysis::run(sources, &typed.model, &typed.normal, Some(&typed.types));
    let findings = analysis.findings.iter();
    let dynamic = findings.filter(|finding| finding.misuse == Misuse::Dynamic);
    if let Some(first) = dynamic.min_by_key(|finding| finding.span) {
        out.push(first.diagnostic());
    }
}
