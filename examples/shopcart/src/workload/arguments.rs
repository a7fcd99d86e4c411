//! Command-line arguments.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand, value_parser};

const EXAMPLES: &str = "\
Examples:
  shopcart
  shopcart --nodes 9 --changes 2000
  shopcart --bench
  shopcart node 1 --data carts & shopcart node 2 --data carts & shopcart node 3 --data carts";

/// Run a CRDT shopping cart over TCP on loopback, while its nodes are partitioned, killed and restarted
#[derive(Parser)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", loopback::CLUSTER_HELP))]
pub struct Arguments {
    /// The role of this process; by default it starts every node as a child process and injects faults
    #[command(subcommand)]
    pub role: Option<Role>,

    /// Number of nodes; with `--bench`, the largest cluster to measure
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 3,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(2..=9))]
    pub nodes: i64,

    /// Number of changes to the cart; with `--bench`, the number per node
    #[arg(long, value_name = "N", default_value_t = 300)]
    #[arg(value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub changes: u32,

    /// Measure how quickly a change reaches all nodes, in one process and without faults
    #[arg(long, conflicts_with = "data")]
    pub bench: bool,

    /// Directory for the nodes' write-ahead logs; by default a temporary directory
    #[arg(long, global = true, value_name = "DIRECTORY")]
    pub data: Option<PathBuf>,

    /// Node 1's port on 127.0.0.1; the other nodes use the following ports
    #[arg(long, global = true, value_name = "PORT", default_value_t = 8000)]
    #[arg(value_parser = value_parser!(u16).range(1..=64_000))]
    pub base_port: u16,
}

/// The process of the model to run.
#[derive(Clone, Copy, Subcommand)]
pub enum Role {
    /// Run one node, which reads commands such as `put milk` and `drop milk` and prints the cart whenever it changes
    Node {
        /// The node's ID, from 1 to the number of nodes
        #[arg(allow_negative_numbers = true)]
        id: i64,

        /// Connect to the other nodes through proxies instead of directly; the proxy for node ID is on PORT + ID - 1
        #[arg(long, value_name = "PORT")]
        #[arg(value_parser = value_parser!(u16).range(1..=65_000))]
        through: Option<u16>,

        /// Start a node that has never run, without waiting for the other nodes to confirm that
        #[arg(long)]
        new: bool,
    },
}

impl Arguments {
    /// Parses and validates the command line. Prints an error and exits if it is invalid.
    pub fn read() -> Self {
        let arguments = Self::parse();
        match arguments.role {
            Some(Role::Node { id, .. }) if !(1..=arguments.nodes).contains(&id) => {
                let message = format!(
                    "invalid value '{id}' for '<ID>': {id} is not in 1..={}",
                    arguments.nodes
                );
                Self::command()
                    .error(ErrorKind::ValueValidation, message)
                    .exit()
            }
            Some(Role::Node { .. }) if arguments.data.is_none() => {
                let message = "a node needs `--data DIRECTORY` to keep its state across crashes";
                Self::command()
                    .error(ErrorKind::MissingRequiredArgument, message)
                    .exit()
            }
            _ => arguments,
        }
    }
}
