//! Command-line arguments.

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand, value_parser};

use crate::model::SERVER;

const EXAMPLES: &str = "\
Examples:
  locksvc
  locksvc --bench
  locksvc server & locksvc client 1 & locksvc client 2";

/// Run a lock service over TCP on loopback: one server grants a lock to one client at a time
#[derive(Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it runs the server and all clients
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of clients
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 5,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=1000))]
    pub clients: i64,

    /// Number of times that each client takes the lock
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 20,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(0..=1_000_000_000))]
    pub rounds: i64,

    /// Time that a client works while it holds the lock
    #[arg(long, global = true, value_name = "MILLISECONDS", default_value_t = 1)]
    pub work: u64,

    /// The server's port on 127.0.0.1; client ID listens on PORT + ID
    #[arg(long, global = true, value_name = "PORT", default_value_t = 7400)]
    #[arg(value_parser = value_parser!(u16).range(1..=64_000))]
    pub base_port: u16,

    /// Print only the result, not each acquisition of the lock
    #[arg(long, short, global = true)]
    pub quiet: bool,

    /// Measure lock throughput, with clients that do no work while they hold the lock
    #[arg(long, global = true, conflicts_with_all = ["work", "rounds"])]
    pub bench: bool,

    /// Print only the result, as one line of JSON
    #[arg(long, global = true)]
    pub json: bool,
}

/// The process of the model to run.
#[derive(Clone, Copy, Subcommand)]
pub enum Role {
    /// Run the server
    Server,
    /// Run one client
    Client {
        /// The client's ID, from 1 to the number of clients
        #[arg(allow_negative_numbers = true)]
        id: i64,
    },
}

impl Role {
    /// Returns the ID of the process.
    pub fn id(self) -> i64 {
        match self {
            Self::Server => SERVER,
            Self::Client { id } => id,
        }
    }
}

impl Arguments {
    /// Parses and validates the command line. Prints an error and exits if it is invalid.
    pub fn read() -> Self {
        let mut arguments = Self::parse();
        if arguments.bench {
            (arguments.work, arguments.rounds, arguments.quiet) = (0, 10_000, true);
        }
        match arguments.role {
            Some(Role::Client { id }) if !(1..=arguments.clients).contains(&id) => {
                let message = format!(
                    "invalid value '{id}' for '<ID>': {id} is not in 1..={}",
                    arguments.clients
                );
                Self::command()
                    .error(ErrorKind::ValueValidation, message)
                    .exit()
            }
            _ => arguments,
        }
    }
}
