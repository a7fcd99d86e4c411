//! The secret with which the nodes of a cluster authenticate each other, as `init` and `run` generate it.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use super::report::{PathError, path_error};

/// The name of the secret's file. A node program's `--print-cluster` looks for it.
pub(super) const FILE_NAME: &str = "secret";

/// Writes a random secret to `directory`, unless it has one. On Unix, only the owner can read the file.
pub(super) fn create(directory: &Path) -> Result<(), PathError> {
    let path = directory.join(FILE_NAME);
    match write_new(&path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            Err(path_error(&path, error.to_string()))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

fn write_new(path: &Path) -> io::Result<()> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    let digits = bytes.map(|byte| format!("{byte:02x}")).concat();

    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.write(true).create_new(true).open(path)?;

    // A partial file would pass for a secret in the next run.
    let written = file.write_all(format!("{digits}\n").as_bytes());
    written.inspect_err(|_| drop(fs::remove_file(path)))
}
