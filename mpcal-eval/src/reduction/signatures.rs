//! The signatures of the operators that commute with permutations.
//!
//! A wrong signature costs a verdict, whereas a missing one only costs a symmetry.

use self::Pattern::{Any, Map, Number, Operator, Seq, Set};
use crate::library;
use crate::spec::Builtin;

/// The required sort of an operand or a result.
#[derive(Clone, Copy)]
pub(super) enum Pattern {
    /// A Boolean, or a value on which the operator depends in a way that no permutation affects.
    Any,
    Number,
    /// The same sort wherever the signature has this index.
    Variable(usize),
    Set(&'static Pattern),
    Seq(&'static Pattern),
    Map(&'static Pattern, &'static Pattern),
    /// An operator argument with this signature.
    Operator(Signature),
}

/// The patterns of the operands, followed by that of the result.
pub(super) type Signature = &'static [Pattern];

pub(super) const VARIABLE_COUNT: usize = 3;

/// The variable for the values in whose order a [fold](is_unordered_fold) proceeds.
const A: Pattern = Pattern::Variable(0);
const B: Pattern = Pattern::Variable(1);
const C: Pattern = Pattern::Variable(2);
const SET: Pattern = Set(&A);
const SEQ: Pattern = Seq(&A);
const BAG: Pattern = Map(&A, &Number);
const TEST: Pattern = Operator(&[A, Any]);

/// Returns `true` for a native fold whose signature holds only if the order of the elements does not matter.
pub(super) fn is_unordered_fold(name: &str) -> bool {
    matches!(
        name,
        "FoldSet" | "FoldFunction" | "FoldSeq" | "FoldFunctionOnSet"
    )
}

/// Returns the signature of `builtin`, which is empty if any sorts will do.
pub(super) fn signature(builtin: Builtin) -> Option<Signature> {
    use Builtin::*;

    Some(match builtin {
        And | Or | Not | Implies | Equivalent | Assert | Unchanged | Enabled | Compose
        | ActionOrStutter | ActionAndChange | Always | Eventually | LeadsTo => &[],
        // A permutation keeps the kind and the sign of each scalar.
        Booleans | Strings | Naturals | Integers => &[],
        If => &[Any, A, A, A],
        Prime => &[A, A],
        Equal | NotEqual => &[A, A, Any],
        In | NotIn => &[A, SET, Any],
        SubsetOrEqual => &[SET, SET, Any],
        Union | Intersection | Difference => &[SET, SET, SET],
        BigUnion => &[Pattern::Set(&SET), SET],
        PowerSet => &[SET, Pattern::Set(&SET)],
        Cardinality => &[Any, Number],
        Apply => &[Map(&A, &B), A, B],
        Domain => &[Map(&A, &Any), SET],
        FunctionSet => &[SET, Pattern::Set(&B), Pattern::Set(&Map(&A, &B))],
        Sequences => &[SET, Pattern::Set(&SEQ)],
        Length => &[Seq(&Any), Number],
        Add | Subtract | Multiply | Divide | Modulo | Power => &[Number, Number, Number],
        Less | LessOrEqual | Greater | GreaterOrEqual => &[Number, Number, Any],
        Interval => &[Number, Number, Pattern::Set(&Number)],
        Native(id) => return native_signature(library::native(id).name),
        Negate | Set | Tuple | Product | WeakFairness | StrongFairness | WithCounter(_)
        | WithDifference(_) | LibraryCall => return None,
    })
}

fn native_signature(name: &str) -> Option<Signature> {
    Some(match name {
        "IsFiniteSet" | "PrintT" | "Any" | "EmptyBag" => &[],
        "Print" => &[Any, A, A],
        "TLCEval" => &[A, A],

        "Head" => &[SEQ, A],
        "Tail" => &[SEQ, SEQ],
        "Append" | "RemoveFirst" => &[SEQ, A, SEQ],
        "\\o" => &[SEQ, SEQ, SEQ],
        "SubSeq" => &[SEQ, Number, Number, SEQ],
        "SelectSeq" | "RemoveFirstMatch" => &[SEQ, TEST, SEQ],
        "SelectInSeq" | "SelectLastInSeq" => &[SEQ, TEST, Number],
        "Contains" => &[SEQ, A, Any],
        "IsPrefix" => &[SEQ, SEQ, Any],
        "FlattenSeq" => &[Seq(&SEQ), SEQ],
        "SetToSeqs" => &[SET, Set(&SEQ)],

        ":>" => &[A, B, Map(&A, &B)],
        "@@" => &[A, A, A],
        "Range" | "ToSet" => &[Map(&Any, &A), SET],
        "IsInjective" => &[Map(&Any, &A), Any],
        "Permutations" => &[SET, Set(&Map(&A, &A))],
        "kSubset" => &[Number, SET, Set(&SET)],
        "Quantify" => &[SET, TEST, Number],

        "IsABag" => &[BAG, Any],
        "BagToSet" => &[BAG, SET],
        "SetToBag" => &[SET, BAG],
        "BagIn" => &[A, BAG, Any],
        "CopiesIn" => &[A, BAG, Number],
        "BagCardinality" => &[BAG, Number],
        "(+)" | "(-)" => &[BAG, BAG, BAG],
        "\\sqsubseteq" => &[BAG, BAG, Any],
        "BagAdd" | "BagRemove" | "BagRemoveAll" => &[BAG, A, BAG],

        "FoldLeft" => &[Operator(&[B, A, B]), B, SEQ, B],
        "FoldRight" => &[Operator(&[A, B, B]), SEQ, B, B],
        "FoldSet" => &[Operator(&[A, B, B]), B, SET, B],
        "FoldFunction" | "FoldSeq" => &[Operator(&[C, B, B]), B, Map(&A, &C), B],
        "FoldFunctionOnSet" => &[Operator(&[C, B, B]), B, Map(&A, &C), SET, B],
        _ => return None,
    })
}
