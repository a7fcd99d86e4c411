//! State machine replication with Raft. Start with [`StateMachine`] and [`Replica`].
//!
#![doc = include_str!("../README.md")]
#![warn(unnameable_types, unreachable_pub)]

mod address_book;
mod admission;
mod applier;
mod audit;
mod codec;
mod config;
mod control;
mod digest;
mod disk_state_machine;
mod error;
mod group;
mod key_expiry;
mod ledger;
mod measure;
mod model;
mod node;
#[doc(hidden)]
pub mod parts;
mod pool;
mod probe;
mod replicated_log;
mod requests;
mod resources;
#[cfg(feature = "simulation")]
pub mod simulation;
mod snapshots;
mod state_lock;
mod state_machine;
mod storage;
mod transfer;
mod transport;
mod upgrade;
mod versions;

pub use mpcal_runtime::health::{Problem, ProblemKind};
#[cfg(feature = "tls")]
pub use mpcal_runtime::resource::Tls;
pub use mpcal_runtime::resource::{AcceptedCredentials, Secret};

pub use crate::config::Config;
pub use crate::disk_state_machine::{Batch, DiskStateMachine, OnDisk, StoreResult};
pub use crate::error::{Error, Result};
pub use crate::ledger::Member;
#[cfg(feature = "replicas")]
pub use crate::node::replication;
pub use crate::node::{Follower, Node, Replica, Status};
pub use crate::replicated_log::{LogSeed, ReplicatedLog};
pub use crate::state_machine::{Replicated, StateMachine};
