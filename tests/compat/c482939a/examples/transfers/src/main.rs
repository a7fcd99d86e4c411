//! Bank branches that transfer money to each other exactly once, despite crashes.
//!
//! By default, the program starts every branch as a child process and repeatedly kills the branches. It then checks
//! that each payment was made once and that no money was lost. `transfers branch ID` runs a single branch.

mod arguments;
mod branch;
mod demo;
#[cfg(test)]
mod simulated;

use anyhow::Result;

use crate::arguments::{Arguments, Role};

/// The code generated from `transfers.tla`.
mod model {
    mpcal_runtime::include_model!("transfers");
}

#[tokio::main]
async fn main() -> Result<()> {
    let arguments = Arguments::read();
    let (data, _temporary) = match &arguments.data {
        Some(data) => (data.clone(), None),
        None => {
            tempfile::tempdir().map(|directory| (directory.path().to_owned(), Some(directory)))?
        }
    };
    match arguments.role {
        None => demo::run(&arguments, &data).await,
        Some(Role::Branch { id }) => branch::run(&arguments, &data, id).await,
    }
}
