//! Resources: the implementations that are bound to an archetype's `ref` parameters.
//!
//! In the model, a mapping macro describes how a parameter behaves. At run time, a resource takes the macro's place by
//! implementing [`MappingMacro`](crate::MappingMacro).
//!
//! | Purpose | Resources |
//! | --- | --- |
//! | Variables in memory | [`Shared`] |
//! | Variables on disk | [`Durable`], [`DurableLog`], [`Files`] |
//! | A log on several nodes, the usual way to replicate state | `ReplicatedLog` in the crate `mpcal-raft` |
//! | Variables on several nodes | [`Replicated`] (Paxos), [`Replica`] (CRDTs) |
//! | Channels within a process | [`input()`], [`output()`], [`link()`], [`seam()`], [`Client`] |
//! | Network | [`Mailboxes`], [`FailureDetector`], and their address book, [`Peers`] |
//! | Calls between nodes, outside the model | [`Rpc`] |
//! | Time | [`Timer`], [`Ticker`] |
//! | Adapters | [`Batched`], [`Each`], [`Family`], [`Nested`] |
//! | Stubs | [`Dummy`], [`Placeholder`] |

mod crdt;
mod durable;
mod local;
mod net;
mod replicated;

pub use crdt::{
    AddWinsSet, Crdt, CrdtConfig, GrowOnlyCounter, LastWriterWinsMap, LastWriterWinsSet, PnCounter,
    Replica, ReplicaId,
};
pub use durable::files::Files;
pub use durable::{Durable, DurableLog};
pub use local::batched::Batched;
pub use local::channel::{Input, InputSender, Output, OutputReceiver, input, link, output};
pub(crate) use local::channel::{SizeLimit, backlog::Backlog};
pub use local::client::{AnswerError, Client};
pub use local::dummy::{Dummy, Placeholder};
pub use local::each::Each;
pub use local::family::Family;
pub use local::nested::{Merge, Nested, Protocol};
pub use local::seam::{Hears, Says, seam};
pub use local::shared::Shared;
pub use local::ticker::Ticker;
pub use local::timer::Timer;
pub use local::write_type::WithWriteType;
pub use net::credentials::AcceptedCredentials;
#[cfg(feature = "swim")]
pub use net::failure_detector::SwimConfig;
pub use net::failure_detector::{FailureDetector, FailureDetectorConfig, Monitor};
#[doc(hidden)]
pub use net::mailbox::Conversion;
#[cfg(feature = "deploy")]
pub(crate) use net::mailbox::LinkTrial;
pub use net::mailbox::{
    Delivery, MailboxConfig, MailboxLengths, Mailboxes, MailboxesBuilder, Message,
};
#[cfg(feature = "tls")]
pub use net::mailbox::{Tls, TlsMarking, TlsProfile, TlsValidity, TlsVerifiers};
pub use net::peers::Peers;
pub use net::rpc::{Responder, Rpc};
pub use net::secret::{FrameKey, Secret};
#[cfg(feature = "signatures")]
pub(crate) use net::signed::Signers;
#[cfg(feature = "signatures")]
pub use net::signed::{Certificates, Signed, SigningKey, Statement, VerifyingKey};
pub(crate) use net::{
    exposure::is_loopback,
    failure_detector::{WatchId, Watcher},
    mailbox::{
        AnyIndex, AnyMailboxes, Control, DrainGoal, Listing, MailboxSettings, MailboxTypes,
        StalledInbox, ToValue,
    },
    tunnel::Tunnels,
};
pub use replicated::{Replicated, ReplicatedConfig, ReplicatedSet};
