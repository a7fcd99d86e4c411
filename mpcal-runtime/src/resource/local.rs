//! Resources within one process: variables, channels, timers and adapters.

pub(crate) mod batched;
pub(crate) mod channel;
pub(crate) mod client;
pub(crate) mod dummy;
pub(crate) mod each;
pub(crate) mod family;
pub(crate) mod nested;
pub(crate) mod queue;
pub(crate) mod seam;
pub(crate) mod shared;
pub(crate) mod ticker;
pub(crate) mod timer;
pub(crate) mod waiters;
pub(crate) mod write_type;
