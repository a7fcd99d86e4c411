//! Key exchange through a shared directory, for the examples that sign their messages.
//!
//! Each node generates a new Ed25519 key pair, writes its public key to the directory, and waits for the public keys of
//! its peers.

use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::deploy::Keyring;
use mpcal_runtime::host::random_bytes;
use mpcal_runtime::resource::{SigningKey, VerifyingKey};
use tokio::time::sleep;

/// Generates signing keys for the nodes `own`, and publishes their public keys in `directory`. Then waits until each of
/// the nodes from 1 to `node_count` has published its key. The directory must be empty when the system starts.
///
/// # Errors
/// Fails if the directory is not writable, or if a file does not contain a valid public key.
pub async fn exchange(
    directory: &Path,
    own: RangeInclusive<i64>,
    node_count: i64,
) -> Result<Keyring<i64>> {
    let mut signing = Vec::new();
    let mut public = Vec::new();
    let path = |id: i64| directory.join(format!("{id}.public"));
    for id in own {
        let key = SigningKey::from_bytes(&random_bytes()?);
        let path = path(id);
        fs::write(&path, key.verifying_key().to_bytes())
            .with_context(|| format!("cannot write {}", path.display()))?;
        signing.push((id, key));
    }
    for id in 1..=node_count {
        let bytes = loop {
            if let Some(bytes) = fs::read(path(id))
                .ok()
                .and_then(|bytes| bytes.try_into().ok())
            {
                break bytes;
            }
            sleep(Duration::from_millis(20)).await;
        };
        let invalid = || format!("{} does not contain a valid public key", path(id).display());
        public.push((
            id,
            VerifyingKey::from_bytes(&bytes)
                .ok()
                .with_context(invalid)?,
        ));
    }
    Ok(Keyring::new(signing, public))
}

/// Returns predictable keys for the nodes from 1 to `node_count`, which make a simulation reproducible.
pub fn fixed(node_count: i64) -> Keyring<i64> {
    Keyring::new(
        (1..=node_count).map(|id| (id, SigningKey::from_bytes(&[id as u8; 32]))),
        [],
    )
}
