//! Key exchange through a shared directory, for the examples that sign their messages.
//!
//! In a workload, each node generates a new Ed25519 key pair, writes its public key to the directory, and waits for the
//! public keys of its peers. For a cluster file, all keys are generated beforehand.

use std::fs;
use std::io::Write;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::deploy::Keyring;
use mpcal_runtime::host::random_bytes;
use mpcal_runtime::resource::{SigningKey, VerifyingKey};
use tokio::time::sleep;

/// Generates signing keys for `local_nodes`, and publishes their public keys in `directory`. Then waits until each of
/// the nodes from 1 to `node_count` has published its key. The directory must be empty when the system starts.
///
/// # Errors
/// Fails if the directory is not writable, or if a file does not contain a valid public key.
pub async fn exchange(
    directory: &Path,
    local_nodes: RangeInclusive<i64>,
    node_count: i64,
) -> Result<Keyring<i64>> {
    let mut signing = Vec::new();
    let mut public = Vec::new();
    let path = |id: i64| directory.join(format!("{id}.public"));
    for id in local_nodes {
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

/// Writes `ID.secret` and `ID.public` to `directory`, for each of the nodes from 1 to `node_count`.
///
/// # Errors
/// Fails if the directory is not writable.
pub fn generate(directory: &Path, node_count: i64) -> Result<()> {
    let mut options = fs::File::options();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);

    fs::create_dir_all(directory)
        .with_context(|| format!("cannot create {}", directory.display()))?;
    for id in 1..=node_count {
        let secret = random_bytes()?;
        let public = SigningKey::from_bytes(&secret).verifying_key().to_bytes();
        for (kind, key) in [("secret", secret), ("public", public)] {
            let path = directory.join(format!("{id}.{kind}"));
            options
                .open(&path)
                .and_then(|mut file| file.write_all(&key))
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
    }
    Ok(())
}

/// Reads the keys that [`generate`] wrote. A machine needs only the secret key of the node that it runs.
///
/// # Errors
/// Fails if a public key is missing, or if a file does not contain a valid key.
pub fn load(directory: &Path, node_count: i64) -> Result<Keyring<i64>> {
    let invalid = |path: &Path| {
        format!(
            "cannot read the key {}, see --generate-keys",
            path.display()
        )
    };
    let read = |path: &Path| {
        let bytes = fs::read(path).with_context(|| invalid(path))?;
        bytes.try_into().ok().with_context(|| invalid(path))
    };

    let mut signing = Vec::new();
    let mut public = Vec::new();
    for id in 1..=node_count {
        let path = directory.join(format!("{id}.public"));
        let key = VerifyingKey::from_bytes(&read(&path)?).ok();
        public.push((id, key.with_context(|| invalid(&path))?));

        let path = path.with_extension("secret");
        if path.exists() {
            signing.push((id, SigningKey::from_bytes(&read(&path)?)));
        }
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
