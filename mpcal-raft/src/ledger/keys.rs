//! The idempotency keys that a group remembers, each with the digest of its command and, while it fits, its output.
//!
//! Keys are numbered in the order of the log, and are forgotten only at a [notice](crate::key_expiry) that they are old.
//!
//! Up to release 0.1.5, a key was forgotten by count or with its output, and matched any command. All replicas must skip
//! the same commands, so a log has that meaning up to its first [`Notice::KeepKeys`](super::Notice::KeepKeys). Those
//! releases stop at the notice, and refuse a later snapshot, because they can decode neither.

use std::ops::Range;
use std::sync::Arc;

use super::Ledger;
use crate::codec::{self, EncodedOutput};

/// The number of idempotency keys that a group remembers whatever their age. All members must agree on it.
pub(crate) const MIN_KEYS: usize = 100_000;
/// The size of the remembered outputs, beyond which the oldest are discarded. All members must agree on it.
const MAX_OUTPUT_BYTES: usize = 64 << 20;

impl Ledger {
    /// Returns the digest to remember for the encoded `command`, or `None` while the log has its earlier meaning.
    pub(crate) fn digest(&self, command: &[u8]) -> Option<u64> {
        self.membership.keeps_keys.then(|| codec::digest(command))
    }

    /// Returns the digest of the command that has used `key`, if it is known.
    pub(crate) fn digest_for(&self, key: u128) -> Option<u64> {
        self.digests.get(&key).copied().flatten()
    }

    /// Returns the response to a command with `key` and `digest`, or `None` if the key is new and the command is to be
    /// executed.
    pub(crate) fn response_to(&self, key: u128, digest: Option<u64>) -> Option<EncodedOutput> {
        if self
            .digest_for(key)
            .is_some_and(|known| Some(known) != digest)
        {
            return Some(EncodedOutput::key_reused());
        }

        match self.outputs.get(&key) {
            Some(output) => Some(EncodedOutput::clone(output)),
            None => self
                .digests
                .contains_key(&key)
                .then(EncodedOutput::discarded),
        }
    }

    /// Remembers the new `key`. Only the log's later meaning yields a `digest`, so that is in effect from here on.
    pub(crate) fn remember(&mut self, key: u128, digest: Option<u64>, output: EncodedOutput) {
        if digest.is_some() && !self.membership.keeps_keys {
            Arc::make_mut(&mut self.membership).keeps_keys = true;
        }

        // A store that is ahead of the log may have reused a key, after a notice that this ledger has not seen.
        if self.outputs.contains_key(&key) || self.digests.contains_key(&key) {
            self.keys.retain(|other| *other != key);
            self.remove_output(key);
        }

        if !self.membership.keeps_keys && self.keys.len() >= MIN_KEYS {
            self.forget_oldest_key();
        }
        self.output_bytes += output.len();
        while self.output_bytes > MAX_OUTPUT_BYTES && !self.outputs.is_empty() {
            if self.membership.keeps_keys {
                self.discard_oldest_output();
            } else {
                self.forget_oldest_key();
            }
        }

        self.keys.push_back(key);
        self.outputs.insert(key, Arc::new(output));
        if digest.is_some() {
            self.digests.insert(key, digest);
        }
    }

    /// Returns the numbers of the remembered keys.
    pub(crate) fn key_numbers(&self) -> Range<u64> {
        self.expired_count..self.expired_count + self.keys.len() as u64
    }

    /// Forgets the keys whose numbers are below `before`, apart from the last [`MIN_KEYS`].
    pub(super) fn expire_keys(&mut self, before: u64) {
        while self.keys.len() > MIN_KEYS && self.expired_count < before {
            self.forget_oldest_key();
            self.expired_count += 1;
        }
    }

    fn forget_oldest_key(&mut self) {
        if let Some(key) = self.keys.pop_front() {
            self.remove_output(key);
            self.digests.remove(&key);
        }
    }

    fn discard_oldest_output(&mut self) {
        let key = self.keys[self.keys.len() - self.outputs.len()];
        self.remove_output(key);
        self.digests.entry(key).or_insert(None);
    }

    fn remove_output(&mut self, key: u128) {
        self.output_bytes -= self.outputs.remove(&key).map_or(0, |output| output.len());
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn large_output() -> EncodedOutput {
        vec![0; MAX_OUTPUT_BYTES / 2 + 1].into()
    }

    #[test]
    fn an_old_log_keeps_its_meaning_and_its_snapshot_keeps_its_fields() {
        let mut ledger = Ledger::default();
        assert_eq!(ledger.digest(b"any"), None);
        ledger.remember(1, None, large_output());
        ledger.remember(2, None, large_output());
        assert_eq!(ledger.response_to(1, None), None);

        let stored = codec::encode(&ledger).unwrap();
        let fields: BTreeMap<String, serde::de::IgnoredAny> = codec::decode_own(&stored).unwrap();
        assert!(!fields.contains_key("digests"));
    }

    #[test]
    fn a_key_of_an_old_log_outlasts_its_output() {
        let mut ledger = Ledger::default();
        ledger.remember(1, None, large_output());
        ledger.remember(2, Some(20), large_output());

        let ledger: Ledger = codec::decode_own(&codec::encode(&ledger).unwrap()).unwrap();
        assert!(ledger.membership.keeps_keys);
        assert_eq!(
            ledger.response_to(1, Some(10)),
            Some(EncodedOutput::discarded())
        );
        assert_eq!(
            ledger.response_to(2, Some(21)),
            Some(EncodedOutput::key_reused())
        );
    }

    #[test]
    fn a_key_ends_only_when_it_is_old_and_not_among_the_last() {
        let mut ledger = Ledger::default();
        for key in 0..=MIN_KEYS as u128 {
            let output = if key < 3 {
                large_output()
            } else {
                EncodedOutput::default()
            };
            ledger.remember(key, Some(7), output);
        }

        ledger.expire_keys(0);
        assert_eq!(
            ledger.response_to(0, Some(7)),
            Some(EncodedOutput::discarded())
        );

        ledger.expire_keys(5);
        assert_eq!(ledger.key_numbers().start, 1);
        assert_eq!(ledger.response_to(0, Some(7)), None);
        assert_eq!(
            ledger.response_to(1, Some(7)),
            Some(EncodedOutput::discarded())
        );
        assert_eq!(ledger.digests.len(), MIN_KEYS);
    }
}
