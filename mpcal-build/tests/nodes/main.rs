//! Node programs of converted models, and of models with the user's own mapping macros, run as separate processes over TCP.

#![cfg(all(unix, feature = "cluster"))]

mod converted;
mod mailboxes;
mod pgo;
mod run;
