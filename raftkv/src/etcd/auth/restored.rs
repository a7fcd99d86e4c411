//! The login that a restore gives to a store whose backup has none.
//!
//! Each member is restored on its own, and all must start with the same store. The salt and the key for tokens are
//! therefore derived instead of drawn. The key follows from the password, so the first change of that replaces it.

use anyhow::{Result, ensure};
use sha2::{Digest, Sha256};

use super::ENTRY;
use super::policy::{MAX_PASSWORD, Policy, ROOT};
use crate::raft::{Meta, Store};
use crate::store;

/// The default of `--bcrypt-cost`.
const COST: u32 = 10;
/// The start of a key for tokens that was derived from root's password.
const DERIVED: &[u8] = b"restored";

/// Enables authentication in `store`, and gives the user `root` the `password`. `seed` names the new cluster. Returns a
/// text that differs for different passwords.
///
/// # Errors
/// Fails if the password is empty or too long, or if `store` has authentication enabled.
pub fn enable_root_login(store: &mut Store, password: &str, seed: &str) -> Result<String> {
    ensure!(
        (1..=MAX_PASSWORD).contains(&password.len()),
        "the root password has {} bytes, but must have from 1 to {MAX_PASSWORD}",
        password.len()
    );
    let entry = store.meta.get(&ENTRY);
    let mut policy = entry.map_or_else(Policy::default, |entry| Policy::decode(&entry.value));
    ensure!(
        !policy.is_enabled,
        "the backup has its own users, and authentication stays enabled: give no root password"
    );

    let hash = slow_hash(password, &format!("password {seed}"))?;
    let key_material = slow_hash(password, &format!("tokens {seed}"))?;
    policy.token_key = Sha256::digest(key_material).into();
    policy.token_key[..DERIVED.len()].copy_from_slice(DERIVED);

    policy.is_enabled = true;
    policy.revision += 1;
    policy.roles.entry(ROOT.to_owned()).or_default();
    let root = policy.users.entry(ROOT.to_owned()).or_default();
    root.password = Some(hash.clone());
    root.roles.insert(ROOT.to_owned());

    store.serial += 1;
    let entry = Meta {
        version: store.serial,
        value: store::blob(&policy.encode()),
    };
    store.meta.insert(ENTRY, entry);
    Ok(hash)
}

/// Returns `true` if anybody who knows the password of the restore could sign the tokens of `policy`.
pub(super) fn has_derived_key(policy: &Policy) -> bool {
    policy.token_key.starts_with(DERIVED)
}

/// Returns the bcrypt hash of `password`, with a salt that follows from `purpose`.
fn slow_hash(password: &str, purpose: &str) -> Result<String> {
    let mut salt = [0; 16];
    salt.copy_from_slice(&Sha256::digest(purpose)[..16]);
    Ok(bcrypt::hash_with_salt(password, COST, salt)?.to_string())
}
