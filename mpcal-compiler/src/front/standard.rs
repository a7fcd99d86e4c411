//! The standard library: the mapping macros and the statements that a model can `import`.
//!
//! Each mapping macro is a file in the directory `standard`, which is embedded in the compiler. This module lists the
//! files, and states what each macro requires of the variable that it maps.

use std::ops::RangeInclusive;

use crate::base::diagnostic::Diagnostics;
use crate::base::source::Source;
use crate::ir::resolved::Standard;
use crate::syntax::ast::{MappingMacro, FAULT, HOLD, RESTART};

/// The name of the parameter through which a standard macro counts its faults.
pub(crate) const BUDGET: &str = "budget";

/// The documentation and header of `restart()`, in the form of a mapping macro's file.
const RESTART_TEXT: &str = r"\* A crash and recovery of the process, for use as `await crash; restart();`.
\*
\* Resets the local variables that are not `@durable`, and jumps to the archetype's first label. Also resets the entry
\* `x[self]` of each parameter that has no mapping macro and whose variable is not `@durable`.
\* A `@durable` archetype keeps its label and its local variables.
macro restart()";

const HOLD_TEXT: &str = r"\* The point in a `read` block at which the environment has chosen its answer.
\*
\* If a guard rejects the answer, the resource keeps it: the process's next read continues from here. A write discards it.
macro hold()";

const FAULT_TEXT: &str = r"\* The mark of a faulty path in a mapping macro.
\*
\* Faults may end at any time, so fairness never forces this path, and it hides no deadlock.
macro fault()";

/// The kind of value that a standard macro expects in `$variable`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contents {
    Bool,
    Int,
    Set,
    /// A function from processes, which starts as `<<>>`.
    Empty,
    /// A function from senders to sequences of messages, which starts as `<<>>`.
    Mailbox,
    /// A function from receivers to empty mailboxes.
    Mailboxes,
}

/// The requirements of a standard macro on the variable that it maps.
pub(crate) struct Requirements {
    /// The allowed numbers of `[_]` in the `mapping` clause.
    pub(crate) indices: RangeInclusive<usize>,
    /// The initial value of `$variable`.
    pub(crate) contents: Contents,
}

/// Returns the text of a macro's file, and the macro's requirements.
fn entry(standard: Standard) -> (&'static str, RangeInclusive<usize>, Contents) {
    use Contents::{Bool, Empty, Int, Mailbox, Mailboxes, Set};
    match standard {
        Standard::ReliableLink => (include_str!("standard/reliable_link.mpcal"), 1..=1, Mailbox),
        Standard::BoundedLink => (include_str!("standard/bounded_link.mpcal"), 1..=1, Mailbox),
        Standard::LossyLink => (include_str!("standard/lossy_link.mpcal"), 1..=1, Mailbox),
        Standard::ReorderingLink => (
            include_str!("standard/reordering_link.mpcal"),
            1..=1,
            Mailbox,
        ),
        Standard::DurableLink => (include_str!("standard/durable_link.mpcal"), 1..=1, Mailbox),
        Standard::Broadcast => (include_str!("standard/broadcast.mpcal"), 0..=0, Mailboxes),
        Standard::LossyBroadcast => (
            include_str!("standard/lossy_broadcast.mpcal"),
            0..=0,
            Mailboxes,
        ),
        Standard::Timer => (include_str!("standard/timer.mpcal"), 0..=1, Bool),
        Standard::Timeout => (include_str!("standard/timeout.mpcal"), 0..=1, Bool),
        Standard::FailureDetector => (include_str!("standard/failure_detector.mpcal"), 1..=1, Bool),
        Standard::Lease => (include_str!("standard/lease.mpcal"), 0..=1, Empty),
        Standard::LeaseGrant => (include_str!("standard/lease_grant.mpcal"), 0..=1, Empty),
        Standard::Requests => (include_str!("standard/requests.mpcal"), 0..=1, Int),
        Standard::Replies => (include_str!("standard/replies.mpcal"), 0..=1, Set),
        Standard::Call => (include_str!("standard/call.mpcal"), 0..=1, Empty),
        Standard::Crash => (include_str!("standard/crash.mpcal"), 0..=1, Bool),
    }
}

/// Returns the standard mapping macro with this name.
pub(crate) fn find(name: &str) -> Option<Standard> {
    Standard::ALL
        .iter()
        .copied()
        .find(|standard| standard.name() == name)
}

/// Returns the requirements of a macro on the variable that it maps.
pub(crate) fn requirements(standard: Standard) -> Requirements {
    let (_, indices, contents) = entry(standard);
    Requirements { indices, contents }
}

/// Parses a standard mapping macro. The spans of the result belong to no file of the compilation.
pub(crate) fn parse(standard: Standard) -> MappingMacro {
    let source = Source::new(
        standard.name(),
        format!("--mpcal Standard {{\n{}\n}}", entry(standard).0),
    );
    let mut problems = Diagnostics::default();
    let block =
        crate::syntax::parse_algorithm(&source, &mut problems).filter(|_| !problems.has_errors());
    block
        .and_then(|mut block| block.mapping_macros.pop())
        .expect("each standard file holds a valid mapping macro")
}

/// An item that a model can `import`, with its documentation.
///
/// # Examples
///
/// ```
/// use mpcal_compiler::names::Importable;
///
/// let link = Importable::find("LossyLink").unwrap();
/// assert_eq!(link.header(), "mapping macro LossyLink(ref budget)");
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Importable {
    name: &'static str,
    text: &'static str,
}

impl Importable {
    /// Returns all items of the standard library.
    pub fn all() -> impl Iterator<Item = Self> {
        let macros = Standard::ALL.iter().map(|standard| Self {
            name: standard.name(),
            text: entry(*standard).0,
        });
        let statements = [
            (RESTART, RESTART_TEXT),
            (HOLD, HOLD_TEXT),
            (FAULT, FAULT_TEXT),
        ];
        macros.chain(statements.map(|(name, text)| Self { name, text }))
    }

    /// Returns the item with this name.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::all().find(|item| item.name == name)
    }

    /// Returns the name that follows `import`.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.name
    }

    /// Returns the item's declaration without its body.
    #[must_use]
    pub fn header(self) -> &'static str {
        let line = self.text.lines().find(|line| !line.starts_with("\\*"));
        line.unwrap_or(self.name).trim_end_matches([' ', '{'])
    }

    /// Returns the comment above the item's declaration, without the comment markers.
    #[must_use]
    pub fn documentation(self) -> String {
        let lines = self.text.lines().map_while(|line| line.strip_prefix("\\*"));
        lines.map(str::trim).collect::<Vec<_>>().join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::{parse, Importable, Standard};

    #[test]
    fn each_file_declares_and_documents_the_macro_of_its_name() {
        for standard in Standard::ALL {
            assert_eq!(&*parse(*standard).name.text, standard.name());
        }
        for item in Importable::all() {
            assert!(
                item.header().contains(item.name()) && !item.documentation().is_empty(),
                "{}",
                item.name()
            );
        }
    }
}
