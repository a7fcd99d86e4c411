//! Command-line arguments.

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand, value_parser};

use crate::model::PRODUCER;

const EXAMPLES: &str = "\
Examples:
  dqueue
  dqueue --bench
  dqueue producer --consumers 1 & dqueue consumer 1 --consumers 1";

/// Run a work queue over TCP on loopback: consumers request numbered items from a producer, one at a time
#[derive(Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it runs the producer and all consumers
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of consumers
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 3,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=1000))]
    pub consumers: i64,

    /// Number of items
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 300,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(0..=1_000_000_000))]
    pub items: i64,

    /// Measure throughput, first with one connection per consumer, then with many consumers that share a connection and
    /// so have their messages batched
    #[arg(long, conflicts_with_all = ["consumers", "items"])]
    pub bench: bool,

    /// The producer's port on 127.0.0.1; consumer ID listens on PORT + ID
    #[arg(long, global = true, value_name = "PORT", default_value_t = 7500)]
    #[arg(value_parser = value_parser!(u16).range(1..=64_000))]
    pub base_port: u16,
}

/// The process of the model to run.
#[derive(Clone, Copy, Subcommand)]
pub enum Role {
    /// Run the producer
    Producer,
    /// Run one consumer
    Consumer {
        /// The consumer's ID, from 1 to the number of consumers
        #[arg(allow_negative_numbers = true)]
        id: i64,
    },
}

impl Role {
    /// Returns the ID of the process.
    pub fn id(self) -> i64 {
        match self {
            Self::Producer => PRODUCER,
            Self::Consumer { id } => id,
        }
    }
}

impl Arguments {
    /// Parses and validates the command line. Prints an error and exits if it is invalid.
    pub fn read() -> Self {
        let arguments = Self::parse();
        match arguments.role {
            Some(_) if arguments.bench => Self::command()
                .error(
                    ErrorKind::ArgumentConflict,
                    "--bench runs all processes and takes no role",
                )
                .exit(),
            Some(Role::Consumer { id }) if !(1..=arguments.consumers).contains(&id) => {
                let message = format!(
                    "invalid value '{id}' for '<ID>': {id} is not in 1..={}",
                    arguments.consumers
                );
                Self::command()
                    .error(ErrorKind::ValueValidation, message)
                    .exit()
            }
            _ => arguments,
        }
    }
}
