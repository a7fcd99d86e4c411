//! The operations that plans have in addition to those of TLA+.
//!
//! An intrinsic is an [`ExprKind::Builtin`] with a row outside the operator table, so traversals need not know it.
//! A *keyed* set is one that can be searched in place: a stored set, `DOMAIN f` or `a..b`.

use crate::base::operators::{Fixity, Op, Operator, Runtime};
use crate::ir::resolved::{Expr, ExprKind};

macro_rules! intrinsics {
    ($($(#[$doc:meta])* $name:ident($arity:literal),)*) => {
        /// An operation of a plan.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum Intrinsic {
            $($(#[$doc])* $name,)*
        }

        static ROWS: &[(Intrinsic, Operator)] = &[$((Intrinsic::$name, row(stringify!($name), $arity)),)*];
    };
}

intrinsics! {
    /// `Cast(e)`: the value of `e` in the type of this node.
    Cast(1),
    /// `Try(e, fallback)`: the value of `e`, or that of `fallback` if `e` fails.
    Try(2),
    /// `Either(a, b)`: a disjunction that ignores the failure of one operand if the other is true.
    Either(2),
    /// `Has(x, keyed)`: membership in which an element of another kind is absent.
    Has(2),
    /// `HasFields(record, <<names>>)`: `TRUE` if the record has exactly these fields.
    HasFields(2),
    /// `Common(keyed, keyed)`: an intersection that visits the smaller operand, in the type of the first.
    Common(2),
    /// `Within(keyed, LAMBDA x : key, low, high, is_exact)`: the elements whose key is in `low..high`, or all elements
    /// if a limit fails. The key is a prefix of the sort order. `is_exact` says that the loop tests nothing else.
    Within(5),
    /// `Among(keyed, LAMBDA x : key, wanted)`: at least the elements whose key is in the keyed set `wanted`. The key is
    /// the first component of the sort order.
    Among(3),
    /// `Indexed(collection, LAMBDA x, entry : <<filter, <<groups>>, <<ranks>>>>, <<wanted>>, <<bounds>>)`: the set of
    /// a loop that searches an index. It has the elements of a set, or the keys of a function, that pass `filter`, whose
    /// `groups` are `wanted` and whose first rank is within `bounds`, by ascending ranks. The `LAMBDA` has no free name.
    /// The loop may fail for no reason, so it is the first operand of a `Try`.
    Indexed(4),
    /// `From(LAMBDA rank : test)`: a bound of `Indexed` whose test holds from some rank upwards.
    From(1),
    /// `UpTo(LAMBDA rank : test)`: a bound of `Indexed` whose test holds up to some rank.
    UpTo(1),
    /// The lower limit of a range that has none.
    Lowest(0),
    /// The upper limit of a range that has none.
    Highest(0),
    /// `Reversed(set)`: the set of a loop that runs in descending order.
    Reversed(1),
    /// `IsSmaller(set, set)`: a comparison of sizes that stops at the end of the smaller set.
    IsSmaller(2),
    /// `Least(<<keys>>, is_unique)`: as the last conjunct of a `CHOOSE`, selects the first element with the least keys.
    /// With `is_unique`, a tie is a failure.
    Least(2),
    /// `Descending(key)`: a key of `Least` that sorts in reverse. Elsewhere it is `-1 - key`, which cannot overflow.
    Descending(1),
    /// `Fold(set, initial, LAMBDA x, accumulator : next)`.
    Fold(3),
    /// `Without(f, keys)`: the function without these entries.
    Without(2),
    /// `Patch(sequence, f)`: the sequence with the items that `f` defines replaced.
    Patch(2),
    /// `MergeSort(sequence, less)`: `SortSeq` for a comparison that is known to be an order.
    MergeSort(2),
    /// `SetToSeq(S)` of SequencesExt.
    SetToSeq(1),
    /// `FlattenSeq(q)` of SequencesExt.
    FlattenSeq(1),
    /// `ToBag(q)` of SequencesExt.
    ToBag(1),
    /// `LongestCommonPrefix(S)` of SequencesExt.
    LongestCommonPrefix(1),
    /// `kSubset(n, S)` of FiniteSetsExt.
    KSubset(2),
    /// `FromPairs(S)`: the function whose entries are the pairs in `S`. Fails if two pairs have the same key.
    FromPairs(1),
}

const fn row(name: &'static str, arity: usize) -> Operator {
    Operator {
        id: Op::User,
        name,
        aliases: &[],
        module: "",
        fixity: Fixity::Call(arity),
        signature: "",
        runtime: Runtime::Form,
        strings: false,
    }
}

impl Intrinsic {
    pub(super) fn row(self) -> &'static Operator {
        &ROWS[self as usize].1
    }

    /// Returns the intrinsic that `e` applies, with its operands.
    pub(crate) fn of(e: &Expr) -> Option<(Self, &[Expr])> {
        let ExprKind::Builtin(op @ Operator { id: Op::User, .. }, operands) = &e.kind else {
            return None;
        };
        let (intrinsic, _) = ROWS.iter().find(|(_, row)| row.name == op.name)?;
        Some((*intrinsic, operands))
    }
}
