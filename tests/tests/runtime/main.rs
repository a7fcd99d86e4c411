//! Tests of the runtime: executing archetypes, mailboxes and durability, including under crashes and network faults.

mod compositions;
mod crashes;
mod defects;
mod durable;
mod evolution;
mod execution;
mod fairness;
mod mailboxes;
mod members;
mod network;
mod one_process;
mod operation;
mod outbox;
