//! The marker traits of the standard mapping macros, and the resources that implement them.
//!
//! A model names a standard macro after `import`. A parameter that is mapped via such a macro accepts only a resource
//! that implements the trait of the same name.
//!
//! | Mapping macro | Resources |
//! | --- | --- |
//! | [`ReliableLink`], [`BoundedLink`] | [`ReliableMailboxes`], [`DurableMailboxes`] |
//! | [`DurableLink`] | [`DurableMailboxes`] |
//! | [`LossyLink`], [`ReorderingLink`] | [`LossyMailboxes`] |
//! | [`Broadcast`], [`LossyBroadcast`] | [`Each`], around the link's resource |
//! | [`MessageSet`] | the one that a generated node opens |
//! | [`Batch`], [`LossyBatch`] | [`BatchSender`], from the link's resource |
//! | [`Timer`], [`Timeout`] | [`Countdown`]; in tests, [`ManualTimer`] |
//! | [`Now`] | [`WallClock`] |
//! | [`Alarm`] | [`Alarms`] |
//! | [`FailureDetector`] | [`resource::FailureDetector`] |
//! | [`Lease`], [`LeaseGrant`] | [`HolderTimer`], [`GrantorTimer`] |
//! | [`Requests`], [`Replies`] | the two ends of a [`ClientHandle`]; [`Input`], [`Output`] |
//! | [`Call`], [`Effect`] | [`Caller`], from a [`Service`] |
//! | [`Events`] | the one that a generated node opens |
//! | [`Crash`] | [`NoCrash`] |
//!
//! [`Own`] binds a resource without an index to a parameter such as `ref timer[_]`, and keeps its marker trait.
//!
//! # Budgets
//!
//! A macro limits its faults with a budget, which no resource knows or enforces. A resource implements a trait if the
//! macro allows each of its finite behaviours *for a large enough budget*. Model checking covers only the runs that
//! stay within the checked budget.

mod alarm;
mod batch;
mod call;
mod checked;
mod client;
mod crash;
mod events;
mod lease;
mod link;
mod manual_timer;
mod message_set;
mod own;
mod timer;
mod timer_table;
mod wall_clock;

pub use self::alarm::Alarms;
pub use self::batch::BatchSender;
pub(crate) use self::call::CallTable;
pub use self::call::{CallConfig, Caller, Service};
pub(crate) use self::checked::{AcceptedSet, RequestFilter};
pub use self::checked::{CheckedClient, CheckedSender, RequestError};
pub(crate) use self::client::PairingTable;
#[cfg(feature = "replicas")]
pub(crate) use self::client::{CallOutcome, CallRelay};
pub use self::client::{ClientHandle, ReplyQueue, RequestQueue};
pub use self::crash::NoCrash;
pub(crate) use self::events::{EventBuffer, EventCell, EventPublisher, NextEvent};
pub use self::lease::{GrantorTimer, HolderTimer, LeaseConfig};
pub use self::link::{DurableMailboxes, LossyMailboxes, ReliableMailboxes};
pub use self::manual_timer::ManualTimer;
pub(crate) use self::message_set::{SetMember, SetView};
pub use self::own::Own;
pub use self::timer::Countdown;
pub(crate) use self::timer_table::TimerTable;
pub use self::wall_clock::WallClock;
use crate::resource::{self, Each, Family, Input, Output};
use crate::txn::mapping::MappingMacro;
use crate::value::Data;

/// Declares marker traits. `Own` and `Family` have the marker traits of the resources that they hold.
macro_rules! markers {
    ($($(#[$doc:meta])* $name:ident, $note:literal;)*) => {$(
        $(#[$doc])*
        #[diagnostic::on_unimplemented(
            message = "`{Self}` does not implement the parameter's standard mapping macro",
            label = "the model makes assumptions that this resource does not guarantee",
            note = $note
        )]
        pub trait $name: MappingMacro {}

        impl<K: Data, R: $name<Index = ()>> $name for Own<K, R> {}
        impl<K: Data, R: $name<Index = ()>> $name for Family<K, R> {}
    )*};
}

markers! {
    /// A network that delivers each message exactly once and in the order of its sender, while both ends run.
    ReliableLink, "`ReliableLink` needs `standard::ReliableMailboxes` or `standard::DurableMailboxes`";
    /// A [`ReliableLink`] whose writes wait while the receiver's mailbox is full.
    BoundedLink, "`BoundedLink` needs `standard::ReliableMailboxes` or `standard::DurableMailboxes`";
    /// A network that delivers each message exactly once and in the order of its sender, even across crashes.
    DurableLink, "`DurableLink` needs `standard::DurableMailboxes`";
    /// A network that delivers each message at most once and in the order of its sender, and never blocks a write.
    LossyLink, "`LossyLink` needs `standard::LossyMailboxes`";
    /// A network that may lose, duplicate and reorder messages, and never blocks a write.
    ReorderingLink, "`ReorderingLink` needs `standard::LossyMailboxes`";
    /// A write to several receivers of a [`ReliableLink`] or a [`DurableLink`].
    Broadcast, "`Broadcast` needs `Each` around a reliable link; on a lossy link, map via `LossyBroadcast`";
    /// A write to several receivers of a [`LossyLink`] or a [`ReorderingLink`].
    LossyBroadcast, "`LossyBroadcast` needs `Each` around a lossy link; on a reliable link, map via `Broadcast`";
    /// A set of messages, all of which reach every process that reads it, while the processes run.
    MessageSet, "`MessageSet` needs the resource that `deployment()` opens";
    /// A write of several messages to one receiver of a [`ReliableLink`] or a [`DurableLink`].
    Batch, "`Batch` needs the `batch()` of a reliable link; on a lossy link, map via `LossyBatch`";
    /// A write of several messages to one receiver of a [`LossyLink`] or a [`ReorderingLink`].
    LossyBatch, "`LossyBatch` needs the `batch()` of a lossy link; on a reliable link, map via `Batch`";
    /// A timer that fires again and again, at any moment.
    Timer, "`Timer` needs `standard::Countdown`";
    /// A timer that fires again and again, and eventually no longer too early.
    Timeout, "`Timeout` needs `standard::Countdown`";
    /// The current time, which is the same for all reads of one step.
    Now, "`Now` needs `standard::WallClock`";
    /// A deadline that survives crashes, and fires once.
    Alarm, "`Alarm` needs `standard::Alarms`";
    /// A failure detector that eventually suspects every process that stays down.
    FailureDetector, "`FailureDetector` needs `resource::FailureDetector`";
    /// The holder's timer of a lease, which ends before every grantor's timer that started after it.
    Lease, "`Lease` needs `standard::HolderTimer`";
    /// The grantor's timer of a lease, which ends after every holder's timer that started before it.
    LeaseGrant, "`LeaseGrant` needs `standard::GrantorTimer`";
    /// Requests from clients, each of which is read at most once.
    Requests, "`Requests` needs `standard::ClientHandle::requests` or `resource::Input`";
    /// Replies to clients, which see a reply only after its step is durable.
    Replies, "`Replies` needs `standard::ClientHandle::replies` or `resource::Output`";
    /// Events for subscribers, which see an event only after its step is durable, and never block a write.
    Events, "`Events` needs the resource that `deployment()` opens";
    /// Calls to an outside service, each of which starts at most once and only after its step is durable.
    Call, "`Call` needs `standard::Service::caller`";
    /// Calls like those of [`Call`], each of which takes effect at most once, and perhaps after it has failed.
    Effect, "`Effect` needs `standard::Service::caller`";
    /// The moments at which a process crashes, of which a real process sees none.
    Crash, "`Crash` needs `standard::NoCrash`";
}

impl<K: Data, M: Data> ReliableLink for ReliableMailboxes<K, M> {}
impl<K: Data, M: Data> ReliableLink for DurableMailboxes<K, M> {}
impl<K: Data, M: Data> BoundedLink for ReliableMailboxes<K, M> {}
impl<K: Data, M: Data> BoundedLink for DurableMailboxes<K, M> {}
impl<K: Data, M: Data> DurableLink for DurableMailboxes<K, M> {}
impl<K: Data, M: Data> LossyLink for LossyMailboxes<K, M> {}
impl<K: Data, M: Data> ReorderingLink for LossyMailboxes<K, M> {}
impl<R: ReliableLink> Broadcast for Each<R> {}
impl<R: LossyLink> LossyBroadcast for Each<R> {}
impl<L: ReliableLink> Batch for BatchSender<L> {}
impl<L: LossyLink> LossyBatch for BatchSender<L> {}
impl Timer for Countdown {}
impl Timeout for Countdown {}
impl Timer for ManualTimer {}
impl Timeout for ManualTimer {}
impl Now for WallClock {}
impl<I: Data, W: Data> Alarm for Alarms<I, W> {}
impl<K: Data> FailureDetector for resource::FailureDetector<K> {}
impl Lease for HolderTimer {}
impl LeaseGrant for GrantorTimer {}
impl<T: Data> Requests for RequestQueue<T> {}
impl<T: Data> Requests for Input<T> {}
impl<T: Data> Replies for ReplyQueue<T> {}
impl<T: Data> Replies for Output<T> {}
impl<I: Data, A: Data, O: Data> Call for Caller<I, A, O> {}
impl<I: Data, A: Data, O: Data> Effect for Caller<I, A, O> {}
impl<I: Data> Crash for NoCrash<I> {}
