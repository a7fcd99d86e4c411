//! Tests of the public API, on real sockets and files and in the simulator.

mod background;
mod cluster;
mod commands;
#[path = "../../src/simulation/common_log.rs"]
mod common_log;
mod congestion;
mod descriptors;
mod disks;
mod divergence;
mod log_upgrades;
mod machine;
mod members;
mod mistakes;
mod monitoring;
mod operation;
#[cfg(target_os = "linux")]
mod processes;
#[path = "../../../tests/raft_operator/mod.rs"]
mod raft_operator;
mod releases;
mod replicated_log;
#[cfg(target_os = "linux")]
mod rolling;
#[cfg(target_os = "linux")]
mod service;
#[cfg(target_os = "linux")]
mod shards;
mod simulated;
mod sites;
#[cfg(target_os = "linux")]
mod sqlite;
mod stores;
mod tls;
mod upgrades;
mod values;

use self::machine::size;
