//! The matching of a running system's logged steps with the transitions of the [interpreter](super).
//!
//! A real run has more values, members and faults than the checked configuration, and much larger collections.

pub(crate) mod accesses;
pub(crate) mod choices;
mod clock;
pub(crate) mod crashes;
pub(crate) mod direct;
pub(crate) mod effects;
mod ghost;
mod history;
pub(crate) mod isolation;
mod message_sets;
pub(crate) mod mismatch;
mod opaque;
mod open_sets;
mod private_macros;
pub(crate) mod pruning;
pub(crate) mod request_ids;
pub(crate) mod step_matching;
mod unchecked;
mod worlds;
