//! The integration tests of the runtime. They share one executable, so that its generic code is compiled once.

#![allow(
    clippy::disallowed_methods,
    reason = "tests run on the operating system"
)]

#[path = "../by_hand/mod.rs"]
mod by_hand;
#[path = "../by_hand/random.rs"]
mod random;

mod accounts;
mod alarms;
mod backups;
mod batches;
mod conformance;
mod crdts;
mod durable_cell;
mod hand_written_types;
mod large_values;
mod log_format;
mod long_steps;
mod opacity;
mod overload;
mod panics;
mod replicated;
mod resources;
mod returning_volumes;
mod rings;
mod schema_edits;
mod serializability;
mod shortages;
#[cfg(feature = "signatures")]
mod signed;
mod starts;
mod starvation;
mod stepper;
mod synchronous;
mod terminated_receivers;
mod versions;
mod wakeups;
