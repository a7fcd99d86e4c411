//! A shopping cart replicated as a CRDT (conflict-free replicated data type). Each node changes its own replica without
//! waiting for the others.
//!
//! By default, the program starts every node as a child process, partitions and kills the nodes, and checks that all
//! carts converge. `shopcart node ID` runs a single node. `--bench` measures how quickly a change reaches all nodes.

mod arguments;
mod bench;
mod broadcast;
mod demo;
mod network;
mod node;
mod process;
#[cfg(test)]
mod simulated;

use anyhow::Result;

use crate::arguments::{Arguments, Role};

/// The code generated from `shopcart.tla`.
mod model {
    mpcal_runtime::include_model!("shopcart");
}

#[tokio::main]
async fn main() -> Result<()> {
    let arguments = Arguments::read();
    if arguments.bench {
        return bench::run(&arguments).await;
    }
    let (data, _temporary) = match &arguments.data {
        Some(data) => (data.clone(), None),
        None => {
            tempfile::tempdir().map(|directory| (directory.path().to_owned(), Some(directory)))?
        }
    };
    match arguments.role {
        None => demo::run(&arguments, &data).await,
        Some(Role::Node { id, through }) => node::run(&arguments, &data, id, through).await,
    }
}
