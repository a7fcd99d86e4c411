//! Node programs that bind the user's own mapping macros, run as separate processes over TCP.

#![cfg(all(unix, feature = "cluster"))]

mod mailboxes;
mod pgo;
mod run;
