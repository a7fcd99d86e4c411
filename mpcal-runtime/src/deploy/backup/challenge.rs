//! The proof that a caller without credentials may read a node's files.
//!
//! Every local user can connect to a port on loopback. The node therefore writes a random key to a private file in its data
//! directory, and the caller must sign with that key.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use crate::host::{self, Access};
use crate::resource::Secret;

/// The start of the name of each key's file. A caller reads no other file, whatever path a node gives it.
const PREFIX: &str = "backup-challenge-";

const KEY_BYTES: usize = 32;

/// A key for one connection. Its file is removed when the value is dropped.
pub(super) struct Challenge {
    pub(super) path: PathBuf,
    key: Secret,
}

impl Challenge {
    /// Writes a new key to `directory`. This blocks.
    pub(super) fn create(directory: &Path) -> io::Result<Self> {
        let mut path = directory.join(format!("{PREFIX}{:016x}", host::unique()?));
        if host::is_os() {
            path = std::path::absolute(path)?;
        }

        let key = host::random_bytes::<KEY_BYTES>()?;
        let challenge = Self {
            path,
            key: Secret::new(key),
        };
        let mut file = host::disk().open(&challenge.path, Access::Create)?;
        file.write_all(&key)?;
        Ok(challenge)
    }

    /// Returns `true` if `proof` is the [`answer`] for the node that has the given `port`.
    pub(super) fn accepts(&self, port: u16, proof: &[u8; 32]) -> bool {
        self.key.verify(&[&port.to_be_bytes()], proof)
    }
}

impl Drop for Challenge {
    fn drop(&mut self) {
        // A file that stays behind only holds a key that nothing accepts any more.
        let _ = host::disk().remove(&self.path);
    }
}

/// Returns the proof for the key at `path`. It covers the `port` that the caller has dialled, so that the process at that
/// port cannot pass it on to another node.
pub(super) fn answer(path: &Path, port: u16) -> io::Result<[u8; 32]> {
    let name = path.file_name().and_then(|name| name.to_str());
    if !name.is_some_and(|name| name.starts_with(PREFIX)) {
        return Err(io::Error::other("the file is no challenge"));
    }

    let mut key = [0; KEY_BYTES];
    host::disk()
        .open(path, Access::Read)?
        .read_exact(&mut key)?;
    Ok(Secret::new(key).sign(&[&port.to_be_bytes()]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_holds_only_for_its_key_and_port() {
        let directory = tempfile::tempdir().unwrap();
        let [first, second] = [(); 2].map(|()| Challenge::create(directory.path()).unwrap());
        let proof = answer(&first.path, 7000).unwrap();
        assert!(first.accepts(7000, &proof));
        assert!(!first.accepts(7001, &proof) && !second.accepts(7000, &proof));

        let other_file = directory.path().join("other");
        std::fs::rename(&first.path, &other_file).unwrap();
        answer(&other_file, 7000).unwrap_err();

        let path = second.path.clone();
        drop(second);
        assert!(!path.exists());
    }
}
