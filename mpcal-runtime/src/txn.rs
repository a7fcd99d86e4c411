//! Transactions: critical sections run under optimistic concurrency control over versioned cells.
//!
//! An attempt at a critical section buffers its writes, validates its reads, and then commits atomically or aborts. The
//! design has three invariants:
//!
//! * A section never suspends, sleeps or spawns a task. It never makes a choice, reads a clock or draws a random number
//!   except through its handle. Waiting happens between running and committing, while no lock is held.
//! * No expression is evaluated on an inconsistent snapshot, even in an attempt that never commits (opacity).
//! * Nothing polls. A blocked archetype is woken only by a change to a cell that it accessed.

pub(crate) mod atomically;
pub(crate) mod binding;
pub(crate) mod cell;
pub(crate) mod choice;
pub mod choices;
pub(crate) mod durable;
pub(crate) mod explanation;
pub(crate) mod footprint;
pub(crate) mod mapping;
mod ready_set;
pub(crate) mod retention;
pub(crate) mod section;
pub(crate) mod snapshot;
pub(crate) mod stuttering;
pub(crate) mod subscription;
pub(crate) mod wait_list;
