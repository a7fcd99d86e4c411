//! Tests of the public API, on real sockets and files and in the simulator.

mod background;
mod cluster;
mod commands;
mod congestion;
mod descriptors;
mod disks;
mod divergence;
mod machine;
mod members;
mod operation;
#[cfg(target_os = "linux")]
mod processes;
mod releases;
mod replicated_log;
#[cfg(target_os = "linux")]
mod shards;
mod simulated;
#[cfg(target_os = "linux")]
mod sqlite;
mod stores;
mod tls;
mod upgrades;
mod values;

/// Returns the number in the environment variable `name`, or else the size for CI or for the nightly tests.
fn size(name: &str, ci: u64, nightly: u64) -> u64 {
    let default = std::env::var_os("MPCAL_NIGHTLY").map_or(ci, |_| nightly);
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}
