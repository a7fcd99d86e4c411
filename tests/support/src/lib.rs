//! Child processes, free ports, random expressions and fuzzing campaigns for the tests of every crate, and for `xtask`.
//!
//! This crate depends on no product crate, because it is built before `xtask`. Depend on it by path and without a
//! version, so that `cargo package` drops the dependency. Its functions panic on failure, as a test would.

mod build_directory;
mod campaign;
mod cluster;
mod command;
mod configuration;
mod files;
mod generator;
mod ports;
mod process;
mod random;
mod releases;

pub use self::build_directory::{dependencies_argument, library_builds, profile_directory};
pub use self::campaign::{Campaign, env_number};
pub use self::cluster::Cluster;
pub use self::command::{CommandExt, OutputExt, command, executable, java, mpcal_build, text};
pub use self::configuration::without_properties;
pub use self::files::copy_directory;
pub use self::generator::{Generator, Grammar, Shape};
pub use self::ports::{free_address, free_port, free_ports};
pub use self::process::{Process, forward_lines, signal, wait_until};
pub use self::random::RandomSource;
pub use self::releases::Releases;
