//! The table of standard mapping macros: one row for each, with everything that the passes decide by macro.
//!
//! A macro's behaviour is its text in `front/Standard.tla`, and the rules for its use are its `@contract` there. A row
//! adds what only the compiler needs to know. Passes read rows and never name a variant of [`Standard`], so a new row
//! changes no pass. `contributing/recipes.md` has the recipe.

use super::normal::Step;
use super::resolved::{Expr, MappingMacroId, Model};

/// The properties of a standard macro.
pub struct Row {
    pub kind: Kind,
    /// The method of the runtime's `wiring::Parameter` that opens the default resource.
    pub resource: &'static str,
    pub(crate) contents: Contents,
    pub domain: DomainUse,
    /// The effect of a crash, unless it follows from a link's delivery or from `crash: resets` in the contract.
    pub crash: Option<OnCrash>,
    /// `true` if a process with this macro is written to recover from a crash, so that its node logs its calls.
    pub(crate) implies_recovery: bool,
    pub(crate) blocking: Blocking,
    /// `true` if a read yields the process's view of the variable, so that operators read through the macro too.
    pub is_view: bool,
    /// `true` if the last two arguments are a world and the operator that [applies a call](super::effects) to it.
    pub(crate) has_world: bool,
    /// `true` if a read yields an instant, which is a constant in a check and any integer on a node.
    is_clock: bool,
    /// `true` if the macro's argument limits the messages in transit.
    has_capacity: bool,
    /// `true` if the `read` block chooses among samples, whereas a node may get any value of their type.
    pub(crate) has_samples: bool,
    /// The kind and the text of the assumption that a passing search lists. In the text, `{clause}` stands for the
    /// `via` clause, and `{variable}` for the mapped variable with its initial value.
    assumption: Option<(&'static str, &'static str)>,
}

/// A family of resources with a protocol that some passes implement.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A resource that its row, its contract and its blocks describe completely.
    Ordinary,
    Link(Delivery),
    /// A write to many mailboxes of a link. The delivery applies if no process maps the variable as a link.
    Broadcast(Delivery),
    /// A write of many messages to one mailbox of a link. The delivery applies like that of a broadcast.
    Batch(Delivery),
    /// A timer, which all parameters of a process over one variable share.
    Timer,
    /// A durable deadline, whose settings the compiler checks and rewrites.
    Alarm,
    FailureDetector,
    LeaseGrant,
    Requests,
    Replies,
    Events,
    Call,
    Crash,
    /// A set of messages, of which each process has its own view.
    MessageSet,
}

/// The guarantee that a link's mailboxes give across a crash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// The sender keeps each message in memory until the receiver has read it.
    Reliable,
    /// Neither end keeps a message.
    Relaxed,
    /// Both ends log each message.
    Durable,
}

/// The type of the value that a macro keeps in `$variable`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contents {
    /// A value whose type inference finds by itself.
    Plain,
    /// A function from processes.
    PerProcess,
    /// A function from senders to sequences of messages.
    Mailbox,
    /// A function from receivers to mailboxes.
    Mailboxes,
    /// A set of messages.
    Messages,
    /// A mailbox to which a write appends a sequence of messages.
    BatchedMailbox,
    /// An empty set of the written values, which gives the events of all writers one type.
    Events,
}

/// The cases in which a resource needs the domain of its variable's initial value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DomainUse {
    Never,
    /// The indices at which the process has inboxes or timers are not all known when it starts.
    ComputedKeys,
    Always,
    /// The variable is a set, whose elements stand for the domain.
    Elements,
}

/// A macro's [`CrashEffect`](super::storage::crash::CrashEffect). If macros share a variable, the first of these wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnCrash {
    RestartLeases,
    /// Only a crash that loses the disk has an effect.
    DisarmAlarms,
    ForgetCalls,
    Suspect,
    Recover,
}

/// The condition under which a read waits. A node skips the choices that it knows to wait, so any value but `Unknown`
/// can make it miss an enabled step if the resource behaves otherwise.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blocking {
    Unknown,
    Never,
    /// The read never waits, and yields `FALSE` while the resource is pending.
    FalseWhilePending,
    WhilePending,
}

/// Returns the row of a macro that has no special property.
const fn row(kind: Kind, resource: &'static str) -> Row {
    Row {
        kind,
        resource,
        contents: Contents::Plain,
        domain: DomainUse::Never,
        crash: None,
        implies_recovery: false,
        blocking: Blocking::Unknown,
        is_view: false,
        has_world: false,
        is_clock: false,
        has_capacity: false,
        has_samples: false,
        assumption: None,
    }
}

const fn link(delivery: Delivery) -> Row {
    Row {
        contents: Contents::Mailbox,
        domain: DomainUse::ComputedKeys,
        ..row(Kind::Link(delivery), "link")
    }
}

const fn batch(delivery: Delivery) -> Row {
    Row {
        contents: Contents::BatchedMailbox,
        ..row(Kind::Batch(delivery), "batch")
    }
}

const fn timer(kind: Kind, resource: &'static str) -> Row {
    Row {
        domain: DomainUse::ComputedKeys,
        blocking: Blocking::FalseWhilePending,
        ..row(kind, resource)
    }
}

const fn call(assumption: &'static str) -> Row {
    Row {
        contents: Contents::PerProcess,
        crash: Some(OnCrash::ForgetCalls),
        blocking: Blocking::WhilePending,
        has_samples: true,
        assumption: Some(("resource", assumption)),
        ..row(Kind::Call, "call")
    }
}

macro_rules! table {
    ($($(#[$doc:meta])* $name:ident: $row:expr,)*) => {
        /// A mapping macro of the standard library, which a model names after `import`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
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

            pub fn row(self) -> &'static Row {
                const ROWS: &[Row] = &[$($row),*];
                &ROWS[self as usize]
            }
        }
    };
}

// The order of the variants is released, so a new row goes at the end.
table! {
    /// A network that delivers every message, in the order of each sender.
    ReliableLink: link(Delivery::Reliable),
    /// A reliable network whose writes wait while a mailbox is full.
    BoundedLink: Row { has_capacity: true, ..link(Delivery::Reliable) },
    /// A network that may lose messages.
    LossyLink: link(Delivery::Relaxed),
    /// A network that may reorder messages.
    ReorderingLink: link(Delivery::Relaxed),
    /// A network whose messages survive crashes.
    DurableLink: Row { implies_recovery: true, ..link(Delivery::Durable) },
    /// A write to many mailboxes of a link.
    Broadcast: Row { contents: Contents::Mailboxes, ..row(Kind::Broadcast(Delivery::Reliable), "broadcast") },
    /// A write to many mailboxes of a link that may lose messages.
    LossyBroadcast: Row { contents: Contents::Mailboxes, ..row(Kind::Broadcast(Delivery::Relaxed), "broadcast") },
    /// A timer that may fire at any time.
    Timer: timer(Kind::Timer, "timer"),
    /// A timer that fires early only within a budget.
    Timeout: timer(Kind::Timer, "timer"),
    /// A failure detector.
    FailureDetector: Row {
        domain: DomainUse::Always,
        crash: Some(OnCrash::Suspect),
        blocking: Blocking::Never,
        ..row(Kind::FailureDetector, "failure_detector")
    },
    /// The holder's timer of a lease.
    Lease: Row {
        contents: Contents::PerProcess,
        crash: Some(OnCrash::RestartLeases),
        blocking: Blocking::Never,
        assumption: Some(("clocks", "clocks drift by at most the lease's `drift_percent`, and never stop")),
        ..timer(Kind::Ordinary, "lease")
    },
    /// The grantor's timer of a lease.
    LeaseGrant: Row { contents: Contents::PerProcess, ..timer(Kind::LeaseGrant, "lease_grant") },
    /// The requests of clients.
    Requests: Row {
        has_samples: true,
        assumption: Some(("requests", "clients send requests as {clause} does, with the count {variable}")),
        ..row(Kind::Requests, "requests")
    },
    /// The replies to clients.
    Replies: row(Kind::Replies, "replies"),
    /// An asynchronous call of the user's code.
    Call: call("the service returns only the results of {clause}"),
    /// A crash of the process.
    Crash: Row { crash: Some(OnCrash::Recover), implies_recovery: true, ..row(Kind::Crash, "crash") },
    /// A set of messages, of which each process sees a growing subset.
    MessageSet: Row {
        contents: Contents::Messages,
        domain: DomainUse::Elements,
        is_view: true,
        ..row(Kind::MessageSet, "message_set")
    },
    /// A write of many messages to one mailbox of a link.
    Batch: batch(Delivery::Reliable),
    /// A write of many messages to one mailbox of a link that may lose messages.
    LossyBatch: batch(Delivery::Relaxed),
    /// A call whose effect on the outside world the model describes.
    Effect: Row {
        has_world: true,
        ..call("the service acts as {clause} does; a call lands unless it fails or is abandoned, \
                and at most 2 abandoned calls whose arguments are equal apart from instants are in flight")
    },
    /// The current time.
    Now: Row { is_clock: true, blocking: Blocking::Never, ..row(Kind::Ordinary, "now") },
    /// A deadline that survives crashes.
    Alarm: Row {
        crash: Some(OnCrash::DisarmAlarms),
        implies_recovery: true,
        blocking: Blocking::FalseWhilePending,
        ..row(Kind::Alarm, "alarm")
    },
    /// The events for subscribers.
    Events: Row { contents: Contents::Events, ..row(Kind::Events, "events") },
}

impl Standard {
    pub fn kind(self) -> Kind {
        self.row().kind
    }

    /// Returns the delivery of a link, or `None` if the macro is not a link.
    pub fn delivery(self) -> Option<Delivery> {
        let Kind::Link(delivery) = self.kind() else {
            return None;
        };
        Some(delivery)
    }

    /// Returns `true` if the resource needs the domain of its variable.
    pub(crate) fn needs_domain(self, has_fixed_keys: bool) -> bool {
        match self.row().domain {
            DomainUse::Never => false,
            DomainUse::ComputedKeys => !has_fixed_keys,
            DomainUse::Always | DomainUse::Elements => true,
        }
    }

    /// Returns the capacity in the `write` block of an expansion, which starts by binding its argument.
    pub fn capacity(self, write: &[Step]) -> Option<&Expr> {
        let Step::Let { value, .. } = write.first()? else {
            return None;
        };
        self.has_capacity().then_some(value)
    }

    /// Returns `true` if the macro's argument limits the messages in transit.
    #[must_use]
    pub fn has_capacity(self) -> bool {
        self.row().has_capacity
    }

    /// Returns `true` if the macro's writes never block, although a real one waits while its link is full.
    #[must_use]
    pub fn ignores_capacity(self) -> bool {
        let (Kind::Link(delivery) | Kind::Broadcast(delivery) | Kind::Batch(delivery)) =
            self.kind()
        else {
            return false;
        };
        delivery != Delivery::Relaxed && !self.has_capacity()
    }

    /// Returns `true` if a write sends each item of a sequence as a message.
    #[must_use]
    pub fn is_batch(self) -> bool {
        matches!(self.kind(), Kind::Batch(_))
    }

    /// Returns `true` if a read yields the current time.
    #[must_use]
    pub fn is_clock(self) -> bool {
        self.row().is_clock
    }

    /// Returns `true` if a write goes to the program once its step is durable, and has no effect on any process.
    #[must_use]
    pub fn is_output(self) -> bool {
        matches!(self.kind(), Kind::Replies | Kind::Events)
    }

    /// Returns `true` if a process must not read the macro.
    pub(crate) fn is_write_only(self) -> bool {
        self.is_output() || matches!(self.kind(), Kind::Broadcast(_) | Kind::Batch(_))
    }

    /// Returns `true` if the macro chooses the moments at which its process crashes.
    #[must_use]
    pub fn is_crash(self) -> bool {
        self.kind() == Kind::Crash
    }

    /// Returns the kind and the text of the row's assumption.
    #[must_use]
    pub fn assumption(self) -> Option<(&'static str, &'static str)> {
        self.row().assumption
    }
}

impl Model {
    /// Returns the kind of `mapping`, or `None` if it is not a standard macro.
    pub fn kind_of(&self, mapping: MappingMacroId) -> Option<Kind> {
        self.mapping_macros[mapping.index()].kind()
    }

    /// Returns `true` if a read through `mapping` yields the current time.
    pub fn is_clock(&self, mapping: MappingMacroId) -> bool {
        let standard = self.mapping_macros[mapping.index()].standard;
        standard.is_some_and(Standard::is_clock)
    }

    /// Returns `true` if a process maps a parameter via `Now`.
    pub fn reads_clock(&self) -> bool {
        let processes = self.processes.iter();
        let mut mappings = processes.flat_map(|process| process.mappings.iter().flatten());
        mappings.any(|id| self.is_clock(*id))
    }
}
