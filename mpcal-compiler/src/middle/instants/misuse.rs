//! The ways in which a model can depend on the clock, and the wording of their errors.

use super::taint::Part;
use crate::base::diagnostic::{Code, Diagnostic};
use crate::base::source::Span;

const ALARM: &str = "only an alarm may branch on time: `alarm[k] := [at |-> now + ms];` arms one, and `await alarm[k];` waits for it";

/// A use of an instant whose result may depend on the clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Misuse {
    Comparison,
    /// A test for equality or membership against a value that may have an integer.
    Equality,
    Difference,
    /// An arithmetic operation other than a shift.
    Arithmetic,
    /// The duration of an alarm.
    Duration,
    SetElement,
    Key,
    Choose,
    Cardinality,
    /// The subscript of an action, whose change decides whether a step must satisfy the action.
    Subscript,
    /// Any other operation that reads its operand.
    Inspection,
    Dynamic,
    /// A formula that the analysis cannot look into.
    Unresolved,
}

impl Misuse {
    /// Returns the message, and the first line of the help if an alarm is not the only remedy.
    fn wording(self) -> (&'static str, Option<&'static str>) {
        const OTHER_FIELDS: Option<&str> = Some("use only the fields that hold no instant");

        match self {
            Self::Comparison => ("an instant is compared", None),
            Self::Equality => (
                "an instant is tested for equality",
                Some("compare only the fields that hold no instant, or compare with `Nil`"),
            ),
            Self::Difference => ("an instant is subtracted", None),
            Self::Arithmetic => (
                "an instant is used in arithmetic",
                Some("an instant can only be shifted by a duration, as in `t + d` and `t - d`"),
            ),
            Self::Duration => (
                "an instant is used as a duration",
                Some("write `at` in place of `after`"),
            ),
            Self::SetElement => (
                "an instant is put into a set",
                Some("keep it in a sequence, or as a value of a function"),
            ),
            Self::Key => (
                "an instant is used as a key",
                Some("number the entries with a counter"),
            ),
            Self::Choose => ("`CHOOSE` orders values by their instants", OTHER_FIELDS),
            Self::Cardinality => (
                "values that may differ only in an instant are counted",
                OTHER_FIELDS,
            ),
            Self::Subscript => (
                "the subscript of an action holds an instant",
                Some("write a subscript that has only the parts without instants"),
            ),
            Self::Inspection => ("an instant is inspected", OTHER_FIELDS),
            Self::Dynamic => (
                "an instant is converted to the dynamic type `Value`",
                Some("use `Nil` for a missing instant, and no value that contains itself"),
            ),
            Self::Unresolved => (
                "this formula may inspect an instant",
                Some("only TLC can evaluate it, so it must name no variable that holds an instant"),
            ),
        }
    }
}

/// A misuse at one place of the model.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    pub(super) misuse: Misuse,
    pub(super) span: Span,
    /// The path from the misused value to the instant.
    pub(super) path: Vec<Part>,
    /// The read of the clock.
    pub(super) origin: Span,
}

impl Finding {
    pub(super) fn diagnostic(&self) -> Diagnostic {
        let (message, remedy) = self.misuse.wording();
        let help = match remedy {
            Some(remedy) => format!("{remedy};\n{ALARM}"),
            None => ALARM.to_owned(),
        };

        Diagnostic::error(Code::InstantUse, self.span, message)
            .because(self.reason())
            .and(self.origin, "the instant comes from here")
            .help(help)
    }

    fn reason(&self) -> String {
        const CONSTANT: &str = "the result may depend on the clock, which is constant in a check";

        let field = self.path.iter().rev().find_map(|part| match part {
            Part::Field(name) => Some(name),
            Part::Position(_) | Part::Entry | Part::Element | Part::Key => None,
        });
        match (field, self.misuse) {
            (None, Misuse::Dynamic) => "an instant needs a static type".to_owned(),
            (Some(field), _) => format!("the field `{field}` holds an instant"),
            (None, _) => CONSTANT.to_owned(),
        }
    }
}
