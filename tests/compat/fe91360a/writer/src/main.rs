//! Writes the data of both programs into the directory given as the argument, with the values that later runs must give.

mod journal;
mod votes;

use std::fs;
use std::path::PathBuf;

use mpcal_runtime::deploy::BoxError;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let files = PathBuf::from(std::env::args().nth(1).ok_or("usage: votes-writer DIRECTORY")?);
    let scratch = files.join("scratch");

    votes::run(&files.join("votes/data"), 1..=7).await?;
    let values = votes::run(&scratch.join("votes"), 1..=10).await?;
    fs::write(files.join("votes/values.txt"), values)?;
    fs::write(files.join("votes/hash.txt"), format!("{:x?}\n", votes::model::MODEL_HASH))?;

    // A backup takes a snapshot, so the last three rounds are only in the log and the store.
    let store = files.join("store");
    let states = journal::run(&store.join("data"), 1..=5, Some(&store)).await?;
    fs::write(store.join("states-5.txt"), states)?;
    let states = journal::run(&store.join("data"), 6..=8, None).await?;
    fs::write(store.join("states-8.txt"), states)?;

    journal::restore(&scratch.join("store"), &store).await?;
    let states = journal::run(&scratch.join("store"), 6..=12, None).await?;
    fs::write(store.join("states-12.txt"), states)?;
    Ok(fs::remove_dir_all(scratch)?)
}
