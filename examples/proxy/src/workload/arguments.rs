//! Command-line arguments.

use std::ops::RangeInclusive;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand, value_parser};

use crate::model::FRONT;

const EXAMPLES: &str = "\
Examples:
  proxy
  proxy relay & proxy backend 2 & proxy backend 3 & proxy backend 4 & proxy client 5";

/// Run a failover proxy over TCP on loopback, and kill one of its back-ends half-way through
#[derive(Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it runs every role and kills one back-end
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of back-ends; the first has ID 2
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 3,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=1000))]
    pub backends: i64,

    /// Number of clients; their IDs follow those of the back-ends
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 2,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=1000))]
    pub clients: i64,

    /// Number of requests per client
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 40,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(0..=1_000_000_000))]
    pub rounds: i64,

    /// The relay's port on 127.0.0.1; a back-end or client listens on PORT + ID - 1
    #[arg(long, global = true, value_name = "PORT", default_value_t = 7600)]
    #[arg(value_parser = value_parser!(u16).range(1..=62_000))]
    pub base_port: u16,
}

/// The process of the model to run.
#[derive(Clone, Copy, Subcommand)]
pub enum Role {
    /// Run the relay, which forwards requests to the back-ends
    Relay,
    /// Run one back-end
    Backend {
        /// The back-end's ID, starting at 2
        #[arg(allow_negative_numbers = true)]
        id: i64,
    },
    /// Run one client
    Client {
        /// The client's ID, starting after the last back-end's ID
        #[arg(allow_negative_numbers = true)]
        id: i64,
    },
}

impl Role {
    /// Returns the ID of the process.
    pub fn id(self) -> i64 {
        match self {
            Self::Relay => FRONT,
            Self::Backend { id } | Self::Client { id } => id,
        }
    }
}

impl Arguments {
    /// Parses and validates the command line. Prints an error and exits if it is invalid.
    pub fn read() -> Self {
        let arguments = Self::parse();
        let last_backend = 1 + arguments.backends;
        match arguments.role {
            Some(Role::Backend { id }) => check(id, 2..=last_backend),
            Some(Role::Client { id }) => {
                check(id, last_backend + 1..=last_backend + arguments.clients)
            }
            Some(Role::Relay) | None => {}
        }
        arguments
    }
}

fn check(id: i64, range: RangeInclusive<i64>) {
    if !range.contains(&id) {
        let message = format!("invalid value '{id}' for '<ID>': {id} is not in {range:?}");
        Arguments::command()
            .error(ErrorKind::ValueValidation, message)
            .exit();
    }
}
