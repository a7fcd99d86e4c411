//! A replicated key-value store, built on an MPCal model of Raft.
//!
//! Consensus and the state machine are generated from `raftkv.tla` and `store.tla` into [`raft`]. The other modules
//! connect the generated code to the outside world: [`config`] loads a cluster's configuration, [`cluster`] starts a
//! server, [`etcd`] serves its clients, and [`client`] is the client library.

#![warn(unnameable_types, unreachable_pub)]

pub mod backup;
mod blocking;
pub mod client;
pub mod cluster;
mod compat;
pub mod config;
mod connections;
mod consensus;
mod defaults;
pub mod etcd;
mod handle;
pub mod network;
mod problems;
mod range_limit;
mod read_lease;
mod secret_tls;
pub mod settings;
pub mod signal;
mod state;
pub mod store;
pub mod text;
mod throttle;
mod topology;

pub use self::compat::model;

/// The code generated from `raftkv.tla` and `store.tla`.
#[allow(unnameable_types, unreachable_pub, reason = "generated code")]
pub mod raft {
    mpcal_runtime::include_model!("raftkv");
}
