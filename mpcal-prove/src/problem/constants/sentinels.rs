//! Declared sentinels: constants such as `Nil` with `ASSUME Nil \notin Int`, which must not get the type of their uses.
//!
//! A sentinel is a model value. The report lists that type, so a wrong guess cannot make a proof wrong.

use mpcal_eval::spec::{Builtin, DefinitionId, Spec, Term, TermKind};

use super::{conflicts, is_call, visit_formulas};
use crate::problem::Type;
use crate::problem::inference::Inference;
use crate::problem::sentinels::exclusion;
use crate::terms::{MAX_EXPANSIONS, conjuncts, reachable};

/// Returns `true` if the assumptions only say what `constant` is not, and either exclude a whole type, or the constant
/// stands in for values of different types. `Nil \notin Nat` alone thus leaves room for `Nil = -1`.
pub(super) fn is_sentinel(spec: &Spec, constant: DefinitionId) -> bool {
    let mut excluded = Vec::new();
    for assumption in &spec.assumptions {
        for part in conjuncts(&spec.definitions, &assumption.term, &|_| true) {
            if let Some((subject, set)) = exclusion(part) {
                excluded.extend(is_call(subject, constant).then_some(set));
            } else if reachable(&spec.definitions, part).any(|term| is_call(term, constant)) {
                return false;
            }
        }
    }

    excluded.iter().any(|set| is_whole_type(spec, set, 0))
        || (!excluded.is_empty() && has_mixed_uses(spec, constant))
}

/// Returns `true` if `set` includes all scalars of one kind, or describes a type of collections.
fn is_whole_type(spec: &Spec, set: &Term, depth: usize) -> bool {
    use Builtin as B;

    match &set.kind {
        TermKind::RecordSet(_)
        | TermKind::Builtin(
            B::Integers
            | B::Strings
            | B::Booleans
            | B::Sequences
            | B::Product
            | B::FunctionSet
            | B::PowerSet,
            _,
        ) => true,
        TermKind::Builtin(B::Union, parts) => {
            parts.iter().any(|part| is_whole_type(spec, part, depth))
        }
        TermKind::Call(id, _) if depth < MAX_EXPANSIONS => {
            is_whole_type(spec, &spec.definitions[id.0 as usize].body, depth + 1)
        }
        _ => false,
    }
}

fn has_mixed_uses(spec: &Spec, constant: DefinitionId) -> bool {
    let mut inference = Inference::new(spec);
    inference.sentinels.insert(constant, Vec::new());
    visit_formulas(spec, &mut inference);

    let uses: Vec<_> = inference.sentinels[&constant]
        .iter()
        .map(|node| inference.types.resolve(*node))
        .filter(|used| *used != Type::Model)
        .collect();

    // The elements of a set may merely be unknown at one use.
    uses.windows(2)
        .any(|pair| !matches!(pair, [Type::Set(_), Type::Set(_)]) && conflicts(&pair[0], &pair[1]))
}
