//! Writes the data of both programs into the directory given as the argument, with the values that later runs must give.

mod depot;
mod inventory;

use std::fs;
use std::path::PathBuf;

use mpcal_runtime::deploy::BoxError;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let files = PathBuf::from(
        std::env::args()
            .nth(1)
            .ok_or("usage: depot-writer DIRECTORY")?,
    );
    let scratch = files.join("scratch");

    depot::run(&files.join("depot/log"), 1..=7, 64 << 20).await?;
    depot::run(&files.join("depot/compacted"), 1..=7, 512).await?;
    let values = depot::run(&scratch.join("depot"), 1..=10, 64 << 20).await?;
    fs::write(files.join("depot/values.txt"), values)?;
    fs::write(
        files.join("depot/hash.txt"),
        format!("{:x?}\n", depot::model::MODEL_HASH),
    )?;

    let states = inventory::run(&files.join("raft/data"), 1..=25).await?;
    fs::write(files.join("raft/states-25.txt"), states)?;
    let states = inventory::run(&scratch.join("raft"), 1..=50).await?;
    fs::write(files.join("raft/states-50.txt"), states)?;
    Ok(fs::remove_dir_all(scratch)?)
}
