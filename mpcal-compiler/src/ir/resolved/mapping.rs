//! Mapping macros after name resolution, and the names of those in the standard library.

use super::{MappingMacroId, Model, Stmt, VariableId};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::SeamEnd;

/// A mapping macro, which models how a resource behaves when it is read and written.
#[derive(Clone, Debug)]
pub struct MappingMacro {
    /// The name of the mapping macro.
    pub name: Symbol,
    /// The interface end that this macro models, if the macro was generated from a `seam` declaration (an interface
    /// between two models). It is `None` for an ordinary macro.
    pub seam: Option<SeamEnd>,
    /// The macro of the standard library that the model imports, or `None` if the model declares the macro itself.
    pub standard: Option<Standard>,
    /// The id of the macro's declaration.
    ///
    /// A clause such as `via M(ref budget)` refers to an *expansion* of `M`: a further macro of the same name, in which
    /// the arguments replace the parameters. All expansions share the marker trait of their declaration. For a
    /// declaration, this field is the macro's own id.
    pub declaration: MappingMacroId,
    /// `true` for a declaration that is imported or has parameters. Processes use only its expansions, and its normal
    /// form is empty.
    pub is_template: bool,
    /// The global variables that an expansion receives by `ref`, which its blocks may assign.
    pub refs: Vec<VariableId>,
    /// The variable among `refs` that limits the faults of a standard macro.
    pub budget: Option<VariableId>,
    /// The source location of the declaration or import. For an expansion of a standard macro, it is the `via` clause.
    pub span: Span,
    /// The statements of the `read` block.
    pub read: Vec<Stmt>,
    /// The statements of the `write` block.
    pub write: Vec<Stmt>,
}

impl Model {
    /// Returns `true` if a `via` clause passes the global `variable` by `ref`, so that a mapping macro may assign it.
    #[must_use]
    pub fn is_assigned_by_macro(&self, variable: VariableId) -> bool {
        self.mapping_macros
            .iter()
            .any(|m| m.refs.contains(&variable))
    }

    /// Returns `true` if the global `variable` limits the faults of a standard macro.
    #[must_use]
    pub fn is_budget(&self, variable: VariableId) -> bool {
        self.mapping_macros
            .iter()
            .any(|m| m.budget == Some(variable))
    }
}

macro_rules! standard {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// A mapping macro of the standard library, which a model names after `import`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Standard {
            $($(#[$doc])* $name,)*
        }

        impl Standard {
            /// All standard mapping macros.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            /// Returns the name of the macro, which is also that of its marker trait in `mpcal_runtime::standard`.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$name => stringify!($name),)*
                }
            }
        }
    };
}

standard! {
    /// A network that delivers every message, in the order of each sender.
    ReliableLink,
    /// A reliable network whose writes wait while a mailbox is full.
    BoundedLink,
    /// A network that may lose messages.
    LossyLink,
    /// A network that may reorder messages.
    ReorderingLink,
    /// A network whose messages survive crashes.
    DurableLink,
    /// A write to many mailboxes of a link.
    Broadcast,
    /// A write to many mailboxes of a link that may lose messages.
    LossyBroadcast,
    /// A timer that may fire at any time.
    Timer,
    /// A timer that fires early only within a budget.
    Timeout,
    /// A failure detector.
    FailureDetector,
    /// The holder's timer of a lease.
    Lease,
    /// The grantor's timer of a lease.
    LeaseGrant,
    /// The requests of clients.
    Requests,
    /// The replies to clients.
    Replies,
    /// An asynchronous call of the user's code.
    Call,
    /// A crash of the process.
    Crash,
}

impl super::Model {
    /// Returns `false` for a plain process, whose implicit archetype has the place of the process's name.
    #[must_use]
    pub fn is_instance(&self, process: &super::Process) -> bool {
        let archetype = &self.archetypes[process.archetype.index()];
        let is_inside =
            process.span.start <= archetype.span.start && archetype.span.end <= process.span.end;
        let is_plain = archetype.name == process.name && is_inside;
        !matches!(process.selves, super::Initial::None) && !is_plain
    }
}
