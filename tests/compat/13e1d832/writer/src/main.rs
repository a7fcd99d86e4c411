//! Writes the logs of generated nodes into the directory given as the argument, and checks that they resume.

mod programs;

use std::fs;
use std::path::PathBuf;

use crate::programs::{locks, standard_macros, survey, Result};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let files = PathBuf::from(std::env::args().nth(1).ok_or("usage: node-writer DIRECTORY")?);
    programs::interrupt_handover(&files.join("nodes")).await?;
    let hashes = [locks::MODEL_HASH, standard_macros::MODEL_HASH, survey::MODEL_HASH];
    fs::write(files.join("hashes.txt"), format!("{hashes:x?}\n"))?;

    let scratch = files.join("scratch");
    programs::interrupt_handover(&scratch).await?;
    programs::finish_handover(&scratch).await?;
    programs::load_clusters(&files.join("clusters"))?;
    Ok(fs::remove_dir_all(scratch)?)
}
