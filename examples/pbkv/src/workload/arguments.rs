//! Command-line arguments.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand, value_parser};

const EXAMPLES: &str = "\
Examples:
  pbkv
  pbkv --kills 100 --commands 200000
  pbkv --bench --clients 256 --commands 500000
  pbkv server 0 --data store & pbkv server 1 --data store & pbkv server 2 --data store & pbkv clients";

/// Run a primary-backup key-value store over TCP on loopback, while its servers are killed and restarted
#[derive(Clone, Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it starts the servers as child processes and repeatedly kills them
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of clients; must be the same for all processes
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 64,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=10_000))]
    pub clients: i64,

    /// Total number of commands, across all clients
    #[arg(long, value_name = "N", default_value_t = 6000)]
    #[arg(value_parser = value_parser!(u64).range(1..=1_000_000_000))]
    pub commands: u64,

    /// Number of times that a server is killed
    #[arg(long, value_name = "N", default_value_t = 3)]
    #[arg(value_parser = value_parser!(u32).range(0..=100_000))]
    pub kills: u32,

    /// Measure throughput without killing any server
    #[arg(long)]
    pub bench: bool,

    /// Directory for the servers' write-ahead logs; by default a temporary directory
    #[arg(long, global = true, value_name = "DIRECTORY")]
    pub data: Option<PathBuf>,

    /// The first of 4 consecutive ports on 127.0.0.1
    #[arg(long, global = true, value_name = "PORT", default_value_t = 8000)]
    #[arg(value_parser = value_parser!(u16).range(1..=65_000))]
    pub base_port: u16,
}

/// The part of the system to run.
#[derive(Clone, Subcommand)]
pub enum Role {
    /// Run one server
    Server {
        /// The server's ID: 1 or 2, or 0 for the witness
        #[arg(value_parser = value_parser!(i64).range(0..=2), allow_negative_numbers = true)]
        id: i64,
    },
    /// Run all clients
    Clients,
}

impl Arguments {
    /// Parses and validates the command line. Prints an error and exits if it is invalid.
    pub fn read() -> Self {
        let arguments = Self::parse();
        if matches!(arguments.role, Some(Role::Server { .. })) && arguments.data.is_none() {
            let message = "a server needs `--data DIRECTORY` to keep its state across crashes";
            Self::command()
                .error(ErrorKind::MissingRequiredArgument, message)
                .exit()
        }
        arguments
    }
}
