//! A channel that holds only its latest value, and wakes its receivers in the order in which they began to wait.

#[doc(inline)]
pub use mpcal_raft::parts::signal::Receiver;
pub(crate) use mpcal_raft::parts::signal::{Sender, channel};
