//! Command-line arguments.

use std::path::PathBuf;

use clap::{Parser, Subcommand, value_parser};

const EXAMPLES: &str = "\
Examples:
  bracha
  mkdir keys; for id in 1 2 3; do bracha node $id --keys keys & done; bracha liar 4 --keys keys";

/// Run Bracha's reliable broadcast over TCP on loopback, with three honest nodes and one Byzantine node
#[derive(Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it runs all four nodes
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of broadcasts; the nodes take turns as the sender
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 200,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=100_000))]
    pub broadcasts: i64,

    /// Directory in which the nodes exchange public keys; it must start empty, because each run generates new keys
    #[arg(long, global = true, value_name = "DIRECTORY")]
    pub keys: Option<PathBuf>,

    /// Write new keys for the four nodes and exit; `--cluster` reads them from the directory `keys`
    #[arg(long, value_name = "DIRECTORY", exclusive = true)]
    pub generate_keys: Option<PathBuf>,

    /// Node 1's port on 127.0.0.1; the other nodes use the following ports
    #[arg(long, global = true, value_name = "PORT", default_value_t = 8100)]
    #[arg(value_parser = value_parser!(u16).range(1..=65_000))]
    pub base_port: u16,
}

/// The kind of node to run.
#[derive(Clone, Copy, Subcommand)]
pub enum Role {
    /// Run an honest node
    Node {
        /// The node's ID, from 1 to 4
        #[arg(value_parser = value_parser!(i64).range(1..=4), allow_negative_numbers = true)]
        id: i64,
    },
    /// Run a Byzantine node, which equivocates, forges messages and sends garbage
    Liar {
        /// The node's ID, from 1 to 4
        #[arg(value_parser = value_parser!(i64).range(1..=4), allow_negative_numbers = true)]
        id: i64,
    },
}
