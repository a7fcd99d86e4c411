//! A short description of each operator, for hover text in editors and for the manual's operator reference.

use super::Op;

impl Op {
    /// Returns a description of this operator in one or two sentences of Markdown.
    #[must_use]
    pub fn documentation(self) -> &'static str {
        match self {
            Op::Implies => "`a => b`: implication. True if `a` is false or `b` is true.",
            Op::Equivalent => {
                "`a <=> b`: equivalence. True if `a` and `b` are both true or both false."
            }
            Op::And => {
                "`a /\\ b`: conjunction. True if both operands are true. In a bulleted list, every `/\\` must be in the same column."
            }
            Op::Or => {
                "`a \\/ b`: disjunction. True if at least one operand is true. In a bulleted list, every `\\/` must be in the same column."
            }
            Op::Not => "`~a`: negation. True if `a` is false.",
            Op::Equal => {
                "`a = b`: true if the values are equal. Comparing values of different kinds, such as a number and a string, is an error."
            }
            Op::NotEqual => "`a # b`: true if the values are not equal.",
            Op::In => "`x \\in S`: true if `x` is an element of the set `S`.",
            Op::NotIn => "`x \\notin S`: true if `x` is not an element of the set `S`.",
            Op::SubsetEq => "`S \\subseteq T`: true if every element of `S` is also in `T`.",
            Op::Difference => "`S \\ T`: the set of the elements of `S` that are not in `T`.",
            Op::Intersection => {
                "`S \\cap T`: the set of the elements that are in both `S` and `T`."
            }
            Op::Union => "`S \\cup T`: the set of the elements that are in `S`, in `T` or in both.",
            Op::PowerSet => {
                "`SUBSET S`: the set of all subsets of `S`. If `S` has n elements, it has 2^n subsets."
            }
            Op::BigUnion => "`UNION S`: the union of all sets in `S`.",
            Op::Domain => {
                "`DOMAIN f`: the set on which the function `f` is defined. This is `1..Len(f)` for a sequence, and the set of field names for a record."
            }
            Op::Product => {
                "`S \\X T`: the Cartesian product, the set of all pairs `<<s, t>>` with `s \\in S` and `t \\in T`."
            }
            Op::Less => "`a < b`: true if `a` is less than `b`.",
            Op::Greater => "`a > b`: true if `a` is greater than `b`.",
            Op::LessEqual => "`a <= b`: true if `a` is less than or equal to `b`.",
            Op::GreaterEqual => "`a >= b`: true if `a` is greater than or equal to `b`.",
            Op::Range => {
                "`a..b`: the set of the integers from `a` to `b` inclusive. It is empty if `a > b`."
            }
            Op::Plus => "`a + b`: the sum of two integers.",
            Op::Minus => "`a - b`: the difference of two integers.",
            Op::Negate => "`-a`: the negation of an integer.",
            Op::Times => "`a * b`: the product of two integers.",
            Op::Div => "`a \\div b`: integer division, rounded down.",
            Op::Mod => {
                "`a % b`: the remainder of `a \\div b`, from `0` to `b - 1`. `b` must be positive."
            }
            Op::Power => "`a ^ b`: `a` raised to the power `b`.",
            Op::Nat => "The set of natural numbers, including 0.",
            Op::Int => "The set of all integers.",
            Op::Boolean => "The set `{TRUE, FALSE}`.",
            Op::String => "The set of all strings.",
            Op::True => "The boolean value true.",
            Op::False => "The boolean value false.",
            Op::Seq => "`Seq(S)`: the set of all finite sequences of elements of `S`.",
            Op::Len => "`Len(q)`: the length of the sequence `q`.",
            Op::Head => {
                "`Head(q)`: the first element of the sequence `q`. It is an error if `q` is empty."
            }
            Op::Tail => {
                "`Tail(q)`: the sequence `q` without its first element. It is an error if `q` is empty."
            }
            Op::Append => "`Append(q, x)`: the sequence `q` with `x` added at the end.",
            Op::SubSeq => {
                "`SubSeq(q, m, n)`: the elements of `q` at the indices `m` to `n` inclusive, counted from 1. The result is empty if `m > n`."
            }
            Op::SelectSeq => {
                "`SelectSeq(q, P)`: the sequence of the elements of `q` that satisfy `P`, in their original order."
            }
            Op::Concat => "`p \\o q`: the concatenation of the sequences `p` and `q`.",
            Op::Cardinality => "`Cardinality(S)`: the number of elements in the finite set `S`.",
            Op::IsFiniteSet => "`IsFiniteSet(S)`: true if the set `S` is finite.",
            Op::Single => "`a :> b`: the function with the domain `{a}` that maps `a` to `b`.",
            Op::Merge => {
                "`f @@ g`: the union of two functions. Where both are defined, the result has the value of `f`."
            }
            Op::Assert => {
                "`Assert(condition, message)`: `TRUE` if the condition holds. Otherwise evaluation stops with an error that shows the message."
            }
            Op::Print => "`Print(text, value)`: prints `text` and evaluates to `value`.",
            Op::PrintT => "`PrintT(value)`: prints `value` and evaluates to `TRUE`.",
            Op::ToString => "`ToString(value)`: the value as a string in TLA+ notation.",
            Op::Permutations => {
                "`Permutations(S)`: the set of all bijections from `S` to `S`. It is used to declare a `SYMMETRY` set."
            }
            Op::SortSeq => {
                "`SortSeq(q, Less)`: the sequence `q` sorted by the comparison operator `Less`."
            }
            Op::RandomElement => "`RandomElement(S)`: an element of `S` that TLC picks at random.",
            Op::RandomSubset => {
                "`RandomSubset(k, S)`: a subset of `S` with `k` elements, picked at random."
            }
            Op::RandomSetOfSubsets => {
                "`RandomSetOfSubsets(k, n, S)`: up to `k` random subsets of `S`, with `n` elements on average."
            }
            Op::JavaTime => "The current wall-clock time, as TLC reads it from Java.",
            Op::TLCGet => "`TLCGet(i)`: the value of TLC's register `i`.",
            Op::TLCSet => "`TLCSet(i, value)`: stores `value` in TLC's register `i`.",
            Op::TLCEval => "`TLCEval(e)`: the value of `e`. It makes TLC evaluate `e` eagerly.",
            Op::Any => "A set that contains every value.",
            Op::BagPlus => "`a (+) b`: the sum of two bags, which has all copies from both.",
            Op::BagMinus => {
                "`a (-) b`: the bag `a` with one copy removed for each copy in the bag `b`."
            }
            Op::IsABag => {
                "`IsABag(b)`: true if `b` is a bag (multiset): a function that maps each element to its positive number of copies."
            }
            Op::BagToSet => "`BagToSet(b)`: the set of the distinct elements of the bag `b`.",
            Op::SetToBag => "`SetToBag(S)`: the bag with one copy of each element of the set `S`.",
            Op::BagIn => "`BagIn(x, b)`: true if the bag `b` has at least one copy of `x`.",
            Op::EmptyBag => "The bag with no elements.",
            Op::BagUnion => "`BagUnion(S)`: the sum of all bags in the set `S`.",
            Op::SubBag => "`SubBag(b)`: the set of all subbags of the bag `b`.",
            Op::BagOfAll => {
                "`BagOfAll(F, b)`: the bag with one copy of `F(x)` for each copy of `x` in the bag `b`."
            }
            Op::BagCardinality => "`BagCardinality(b)`: the total number of copies in the bag `b`.",
            Op::CopiesIn => "`CopiesIn(x, b)`: the number of copies of `x` in the bag `b`.",
            Op::BagSubsetEq => {
                "`a \\sqsubseteq b`: true if the bag `b` has at least as many copies of each element as the bag `a`."
            }
            Op::Enabled => {
                "`ENABLED A`: true if a step that satisfies the action `A` is possible from the current state."
            }
            Op::Unchanged => {
                "`UNCHANGED v`: true if the step does not change `v`. It is short for `v' = v`."
            }
            Op::Compose => {
                "`A \\cdot B`: the action that performs an `A` step and then a `B` step, as a single step."
            }
            Op::Prime => "`x'`: the value of `x` in the next state.",
            Op::Always => "`[]F`: \"always\". `F` is true now and at every later time.",
            Op::Eventually => "`<>F`: \"eventually\". `F` is true now or at some later time.",
            Op::LeadsTo => {
                "`F ~> G`: \"leads to\". Whenever `F` is true, `G` is true then or at some later time."
            }
            Op::Guarantees => {
                "`F -+-> G`: `G` remains true for at least one step longer than `F` does."
            }
            Op::CheckerOnly => "An operator that only the model checker implements.",
            Op::User => "An operator symbol with no built-in meaning, which a module can define.",
        }
    }
}
