//! The known differences between the generated Rust and TLC, which evaluation in [`Dialect::Rust`] detects. A few also
//! apply to plain TLA+, and are detected in either dialect.
//!
//! [`Dialect::Rust`]: crate::spec::Dialect::Rust

/// A kind of evaluation for which TLC may compute another value than the generated Rust, or report an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Difference {
    /// The result of a `CHOOSE` or a fold depends on the order of names.
    ChooseOrder,
    /// A guard has a true alternative, and a later one that cannot be evaluated.
    FailingAlternative,
    /// Two values of different kinds are compared, or are in one set.
    Incomparable,
    /// A typed model value is compared with a value of another type.
    TypedModelValue,
    /// `ToString` is applied to a value that has no canonical text in TLC.
    Printing,
    /// The characters of a non-ASCII string are counted.
    NonAsciiString,
    /// An integer does not fit in 32 bits.
    LargeInteger,
    /// A function is updated outside its domain.
    OutsideDomain,
    /// `shiftR` has a negative operand, or shifts by more than 31 bits.
    Shift,
    /// An unused argument of a community operator cannot be evaluated.
    UnusedFailure,
    /// TLC replaces the user's definition of an operator by a Java implementation.
    JavaOverride,
    /// A filter that is only tested for membership has a condition that fails for another element.
    SkippedElement,
    /// A property quantifies over an empty set.
    EmptyQuantifier,
    /// The constants make the liveness part of the properties true.
    Tautology,
    /// A sequence is updated at a key that is not an integer.
    SequenceKey,
    /// An error is in a set or function that TLC may never build.
    UnbuiltValue,
    /// An argument or a bound of a simulated action is random or has an effect, and does not depend on the state.
    ImpureAction,
    /// An error is in an argument of a recursive operator, which TLC evaluates only if it is used.
    RecursiveArgument,
    /// A step changes the kind of a variable that a fairness condition or an action property compares.
    ChangedKind,
    /// A quantifier has both a deciding instance and a failing one, and TLC visits them in the opposite order.
    QuantifierOrder,
}

impl Difference {
    /// Every difference, with the name under which a checkpoint stores it.
    pub const NAMES: &[(Self, &str)] = &[
        (Self::ChooseOrder, "choose-order"),
        (Self::FailingAlternative, "failing-alternative"),
        (Self::Incomparable, "incomparable"),
        (Self::TypedModelValue, "typed-model-value"),
        (Self::Printing, "printing"),
        (Self::NonAsciiString, "non-ascii-string"),
        (Self::LargeInteger, "large-integer"),
        (Self::OutsideDomain, "outside-domain"),
        (Self::Shift, "shift"),
        (Self::UnusedFailure, "unused-failure"),
        (Self::JavaOverride, "java-override"),
        (Self::SkippedElement, "skipped-element"),
        (Self::EmptyQuantifier, "empty-quantifier"),
        (Self::Tautology, "tautology"),
        (Self::SequenceKey, "sequence-key"),
        (Self::UnbuiltValue, "unbuilt-value"),
        (Self::ImpureAction, "impure-action"),
        (Self::RecursiveArgument, "recursive-argument"),
        (Self::ChangedKind, "changed-kind"),
        (Self::QuantifierOrder, "quantifier-order"),
    ];

    /// Returns the texts of a warning: the message, its reason and the advice.
    #[must_use]
    pub fn texts(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::ChooseOrder => (
                "TLC may choose or fold elements in a different order",
                "the search found several candidates whose order in TLC is not determined by their values",
                "make the choice unique, fold with a commutative operator, or write `with (x \\in S)` if any element will do",
            ),
            Self::FailingAlternative => (
                "TLC evaluates every alternative of an `await`, and this one fails",
                "the search reached a state in which an earlier alternative is true and this one cannot be evaluated",
                "write `IF a THEN TRUE ELSE b` for `a \\/ b`, or `(…) = TRUE` around the condition",
            ),
            Self::Incomparable => (
                "TLC may refuse to compare these values",
                "the search found values of different kinds here, such as a number and a string",
                "use a model value for the special case, or a different record field for each kind of value",
            ),
            Self::TypedModelValue => (
                "TLC may refuse to compare a typed model value here",
                "a model value such as `K_one` has the type `K`, and the search compared one with a value of another type",
                "compare values of one type only, or rename the model values so that `_` is not their second character",
            ),
            Self::Printing => (
                "`ToString` may give a different string in TLC",
                "the search found a set, record or function here, and TLC's output depends on how the value was built",
                "apply `ToString` only to numbers, booleans, strings, model values and tuples of these",
            ),
            Self::NonAsciiString => (
                "TLC may count the characters of this string differently",
                "the search found a non-ASCII string; TLC decodes it with Java's default encoding and counts UTF-16 code units",
                "use ASCII strings with `Len`, `Tail` and `SubSeq`",
            ),
            Self::LargeInteger => (
                "TLC reports an error for integers that do not fit in 32 bits",
                "the search found such an integer here",
                "use smaller constants to check the model with TLC",
            ),
            Self::OutsideDomain => (
                "this update of a function is outside its domain",
                "TLC leaves the function unchanged, with a warning; the generated code fails here",
                "add the argument with `@@`, or test `x \\in DOMAIN f` first",
            ),
            Self::Shift => (
                "`shiftR` gives a different number in TLC",
                "the search shifted a negative number, or by more than 31 bits; TLC applies Java's `>>>`",
                "shift natural numbers by 0 to 31 bits",
            ),
            Self::UnusedFailure => (
                "TLC may report an error for a value that this operator does not use",
                "an argument or an intermediate result cannot be evaluated, and TLC's Java implementation evaluates them all",
                "make every argument and every step of a fold succeed",
            ),
            Self::SkippedElement => (
                "TLC builds this whole set, and its condition fails for some element",
                "the search evaluated the condition only for the element whose membership is tested",
                "make the condition succeed for every element",
            ),
            Self::EmptyQuantifier => (
                "TLC may refuse this property as a tautology",
                "it quantifies over an empty set, so there is nothing to check",
                "choose constants for which the set has an element, or remove the property from the configuration",
            ),
            Self::Tautology => (
                "TLC may refuse this property as a tautology",
                "the constants alone make this formula true, so no liveness property is left to check",
                "choose other constants, or remove this formula from the property",
            ),
            Self::SequenceKey => (
                "TLC may refuse to update a sequence at a key that is not an integer",
                "the search left the sequence unchanged",
                "add the key with `@@`, or test `x \\in DOMAIN f` first",
            ),
            Self::UnbuiltValue => (
                "TLC may not report the error in this expression",
                "the search built a whole set or function, of which TLC evaluates only the parts that it uses",
                "give the set or function a value at every element",
            ),
            Self::ImpureAction => (
                "TLC may evaluate this expression only once, before the first walk",
                "it is random or has an effect, and these walks evaluate it at each step",
                "start the action with `/\\`, so that TLC evaluates it at each step too",
            ),
            Self::RecursiveArgument => (
                "TLC may not report the error in this expression",
                "a node evaluates every value that it passes to a recursive operator, and TLC only those that are used",
                "guard the expression with `IF`, or move it into the operator",
            ),
            Self::ChangedKind => (
                "TLC may refuse to check a step in which a variable changes its kind",
                "TLC compares the old value with the new one, and the search found two kinds, such as a number and a record",
                "use a model value for the special case",
            ),
            Self::QuantifierOrder => (
                "whether this quantifier fails depends on the order of its elements, which differs in TLC",
                "the search found elements that decide the result, and others for which it cannot be evaluated",
                "make the sets and the condition succeed for every element, for example with `IF`",
            ),
            Self::JavaOverride => (
                "TLC may replace this operator by a Java implementation that gives a different result",
                "the search used the definition in your copy of the module",
                "remove the copy: the built-in module of this name follows the Java implementation",
            ),
        }
    }
}
