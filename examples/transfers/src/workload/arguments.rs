//! Command-line arguments.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand, value_parser};

const EXAMPLES: &str = "\
Examples:
  transfers
  transfers --kills 100 --payments 20000
  transfers branch 1 --data bank & transfers branch 2 --data bank & transfers branch 3 --data bank";

/// Run bank branches that transfer money over TCP on loopback, while they are killed and restarted
#[derive(Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it starts every branch as a child process and repeatedly kills them
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of branches
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 3,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(2..=100))]
    pub branches: i64,

    /// Number of payments per branch
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 4000,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(0..=1_000_000))]
    pub payments: i64,

    /// Number of times that a branch is killed
    #[arg(long, value_name = "N", default_value_t = 10)]
    #[arg(value_parser = value_parser!(u32).range(0..=100_000))]
    pub kills: u32,

    /// Directory for the branches' write-ahead logs; by default a temporary directory
    #[arg(long, global = true, value_name = "DIRECTORY")]
    pub data: Option<PathBuf>,

    /// Branch 1's port on 127.0.0.1; the other branches use the following ports
    #[arg(long, global = true, value_name = "PORT", default_value_t = 7900)]
    #[arg(value_parser = value_parser!(u16).range(1..=64_000))]
    pub base_port: u16,
}

/// The process of the model to run.
#[derive(Clone, Copy, Subcommand)]
pub enum Role {
    /// Run one branch
    Branch {
        /// The branch's ID, from 1 to the number of branches
        #[arg(allow_negative_numbers = true)]
        id: i64,
    },
}

impl Arguments {
    /// Parses and validates the command line. Prints an error and exits if it is invalid.
    pub fn read() -> Self {
        let arguments = Self::parse();
        match arguments.role {
            Some(Role::Branch { id }) if !(1..=arguments.branches).contains(&id) => {
                let message = format!(
                    "invalid value '{id}' for '<ID>': {id} is not in 1..={}",
                    arguments.branches
                );
                Self::command()
                    .error(ErrorKind::ValueValidation, message)
                    .exit()
            }
            Some(Role::Branch { .. }) if arguments.data.is_none() => {
                let message = "a branch needs `--data DIRECTORY` to keep its state across crashes";
                Self::command()
                    .error(ErrorKind::MissingRequiredArgument, message)
                    .exit()
            }
            _ => arguments,
        }
    }
}
