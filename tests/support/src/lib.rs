//! Child processes, free ports and fuzzing campaigns for the tests of every crate, and for `xtask`.
//!
//! This crate has no dependencies, because it is built before `xtask`. Depend on it by path and without a version, so
//! that `cargo package` drops the dependency. Its functions panic on failure, as a test would.

mod campaign;
mod cluster;
mod command;
mod ports;
mod process;

pub use self::campaign::{env_number, Campaign};
pub use self::cluster::Cluster;
pub use self::command::{command, executable, java, mpcal_build, text, CommandExt, OutputExt};
pub use self::ports::{free_address, free_port, free_ports};
pub use self::process::{forward_lines, signal, wait_until, Process};
