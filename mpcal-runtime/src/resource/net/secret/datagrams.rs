//! The authentication of SWIM datagrams, with protection against replay.
//!
//! ```text
//! data | sender: u64 | sequence number: u64 | HMAC-SHA-256 of all these
//! ```
//!
//! `sender` is a random id for one run of a process. Datagrams may be reordered, so the receiver keeps a sliding window
//! of sequence numbers for each sender, as IPsec does (RFC 4303, section 3.4.3). The windows are lost in a restart.
//!
//! A datagram of wire version 5 has only the data and a MAC.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::Instant;

use super::Secret;
use crate::host::{Warnings, log_warning, now};
use crate::resource::net::credentials::Secrets;
use crate::resource::net::wire5::is_wire_5_allowed;

/// The prefixes of the MACs' inputs. Neither is a prefix of the other.
const PURPOSE: &[u8] = b"mpcal swim 6";
const PURPOSE_5: &[u8] = b"swim";

/// The maximum number of entries in each table of senders. The entry that was used longest ago makes room.
const MAX_SENDERS: usize = 1 << 14;

/// The time after a current datagram for which a datagram of version 5 from the same address counts as its copy.
const COPY_DELAY: Duration = Duration::from_secs(5);

/// The minimum time between two warnings about one process of version 5.
const WARNING_PERIOD: Duration = Duration::from_secs(60);

/// The state with which one process authenticates the datagrams that it sends and receives.
pub(crate) struct DatagramGuard {
    secret: Option<Secret>,
    allows_wire_5: bool,
    id: u64,
    sent_count: u64,
    windows: BTreeMap<u64, (Instant, Window)>,
    /// The time until which datagrams of version 5 from each address are ignored.
    upgraded: BTreeMap<SocketAddr, (Instant, ())>,
    /// The time until which there is no further warning about each address.
    warned: BTreeMap<SocketAddr, (Instant, ())>,
    warnings: Warnings,
}

/// The sequence numbers that were received from one sender. Bit `n` of `seen` stands for `highest - n`.
#[derive(Clone, Copy, Default)]
struct Window {
    highest: u64,
    seen: u128,
}

impl Window {
    /// Records `sequence`. Returns `false` if it was received before, or is too old to tell.
    fn admit(&mut self, sequence: u64) -> bool {
        let shifted = |bits: u128, by: u64| {
            u32::try_from(by)
                .ok()
                .and_then(|by| bits.checked_shl(by))
                .unwrap_or(0)
        };
        if sequence > self.highest {
            *self = Self {
                highest: sequence,
                seen: shifted(self.seen, sequence - self.highest),
            };
        }
        let fresh = shifted(1, self.highest - sequence) & !self.seen;
        self.seen |= fresh;
        fresh != 0
    }
}

impl DatagramGuard {
    /// Creates a guard for the process with the random id `id`. Without a secret, datagrams pass unchanged.
    pub(crate) fn new(secret: Option<Secret>, id: u64) -> Self {
        let (windows, upgraded, warned) = Default::default();
        Self {
            secret,
            allows_wire_5: is_wire_5_allowed(),
            id,
            sent_count: 0,
            windows,
            upgraded,
            warned,
            warnings: Warnings::default(),
        }
    }

    /// Returns the datagrams that carry `data`: one of the current version, and one of version 5 if that is allowed.
    pub(crate) fn seal(&mut self, data: Vec<u8>) -> Vec<Vec<u8>> {
        let Some(secret) = Secrets::of(self.secret.as_ref()).own else {
            return vec![data];
        };
        self.sent_count += 1;
        let signed = |purpose, body: &[u8]| [body, &secret.sign(&[purpose, body])].concat();
        let body = [
            &data[..],
            &self.id.to_be_bytes(),
            &self.sent_count.to_be_bytes(),
        ]
        .concat();
        let copy = self.allows_wire_5.then(|| signed(PURPOSE_5, &data));
        std::iter::once(signed(PURPOSE, &body))
            .chain(copy)
            .collect()
    }

    /// Returns the data of a datagram, or `None` if it is forged, replayed or of a version that is not allowed.
    pub(crate) fn open<'d>(&mut self, datagram: &'d [u8], from: SocketAddr) -> Option<&'d [u8]> {
        let Secrets { own, other } = Secrets::of(self.secret.as_ref());
        let signed_body = |purpose: &[u8]| {
            let (body, mac) = datagram.split_last_chunk()?;
            let mut secrets = own.into_iter().chain(other);
            secrets
                .any(|secret| secret.verify(&[purpose, body], mac))
                .then_some(body)
        };

        let now = now();
        if let Some(body) = signed_body(PURPOSE) {
            let (rest, sequence) = body.split_last_chunk()?;
            let (data, sender) = rest.split_last_chunk()?;
            let window = touch(&mut self.windows, u64::from_be_bytes(*sender), now);
            window.admit(u64::from_be_bytes(*sequence)).then_some(())?;
            touch(&mut self.upgraded, from, now + COPY_DELAY);
            return Some(data);
        }

        let Some(body) = signed_body(PURPOSE_5) else {
            // A peer that may replace the secret with TLS has no such protection for its datagrams.
            let needs_tls = self
                .secret
                .as_ref()
                .is_some_and(|secret| secret.accepts_only_over_tls);
            if own.is_none() || (other.is_none() && !needs_tls) {
                return Some(datagram);
            }
            let reason =
                "its datagrams have another secret or none: give all nodes the same secret";
            self.warnings
                .warn("SWIM", &from, false, &io::Error::other(reason));
            return None;
        };
        let is_pending = |table: &BTreeMap<_, (Instant, ())>| {
            table.get(&from).is_some_and(|(until, ())| now < *until)
        };
        if is_pending(&self.upgraded) {
            return None;
        }
        if !is_pending(&self.warned) {
            touch(&mut self.warned, from, now + WARNING_PERIOD);
            let remedy = match self.allows_wire_5 {
                true => "upgrade that node, then unset MPCAL_ALLOW_WIRE_5",
                false => {
                    "they are dropped unless you set MPCAL_ALLOW_WIRE_5=1 during the rolling upgrade"
                }
            };
            log_warning(&format!(
                "SWIM datagrams from {from} use wire version 5, which does not prevent replay: {remedy}"
            ));
        }
        self.allows_wire_5.then_some(body)
    }
}

/// Sets the time of a table's entry, and returns its value. A new entry in a full table replaces the earliest.
fn touch<K: Ord + Copy, V: Default>(
    table: &mut BTreeMap<K, (Instant, V)>,
    key: K,
    time: Instant,
) -> &mut V {
    if table.len() >= MAX_SENDERS
        && !table.contains_key(&key)
        && let Some(earliest) = table
            .iter()
            .min_by_key(|(_, (time, _))| *time)
            .map(|(key, _)| *key)
    {
        table.remove(&earliest);
    }
    let entry = table.entry(key).or_insert_with(|| (time, V::default()));
    entry.0 = time;
    &mut entry.1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn guard(id: u64, allows_wire_5: bool) -> DatagramGuard {
        DatagramGuard {
            allows_wire_5,
            ..DatagramGuard::new(Some(Secret::new("sesame")), id)
        }
    }

    fn address(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    #[test]
    fn a_datagram_is_accepted_once_in_any_order() {
        let mut sender = guard(1, false);
        let mut receiver = guard(2, false);
        let sent: Vec<_> = (0..200).flat_map(|n| sender.seal(vec![n])).collect();
        let accepted =
            [1, 0, 1, 0, 199, 100, 100, 2].map(|n| receiver.open(&sent[n], address(1)).is_some());
        assert_eq!(
            accepted,
            [true, true, false, false, true, true, false, false]
        );
        let mut modified = sent[150].clone();
        modified[0] ^= 1;
        assert_eq!(receiver.open(&modified, address(1)), None);
        assert_eq!(receiver.open(&sent[150], address(1)), Some(&[150][..]));
    }

    #[test]
    fn datagrams_pass_between_the_stages_of_a_change() {
        use crate::resource::AcceptedCredentials;

        let new = Some(Secret::new("barley"));
        for old in [Some(Secret::new("sesame")), None] {
            let both = |own: &Option<Secret>, other: &Option<Secret>| {
                let accepted = match other.clone() {
                    Some(secret) => AcceptedCredentials::new().secret(secret),
                    None => AcceptedCredentials::new().no_secret(),
                };
                Some(Secret::carrying(own.clone(), accepted))
            };
            let stages = [old.clone(), both(&old, &new), both(&new, &old), new.clone()];
            let passes = |from: usize, to: usize| {
                let sent = DatagramGuard::new(stages[from].clone(), 1).seal(b"ping".to_vec());
                let mut receiver = DatagramGuard::new(stages[to].clone(), 2);
                receiver.open(&sent[0], address(1)) == Some(&b"ping"[..])
            };

            for stage in 0..3 {
                assert!(passes(stage, stage + 1) && passes(stage + 1, stage));
            }
            assert!(!passes(1, 3) && !passes(2, 0));
        }
    }

    #[test]
    fn unsigned_datagrams_do_not_count_as_tls() {
        let accepted = crate::resource::AcceptedCredentials::new().no_secret();
        let mut secret = Secret::carrying(Some(Secret::new("sesame")), accepted);
        secret.set_accepts_only_over_tls(true);
        let mut receiver = DatagramGuard::new(Some(secret), 2);
        assert_eq!(receiver.open(b"ping", address(1)), None);
    }

    #[test]
    fn version_5_needs_permission_and_copies_are_ignored() {
        let old = [
            &b"ping"[..],
            &Secret::new("sesame").sign(&[b"swim", b"ping"]),
        ]
        .concat();
        let sent = guard(1, true).seal(b"ping".to_vec());
        assert_eq!(sent[1], old);
        assert_eq!(guard(2, false).open(&old, address(1)), None);
        let mut receiver = guard(2, true);
        assert!(
            receiver.open(&sent[0], address(1)).is_some()
                && receiver.open(&old, address(1)).is_none()
        );
        assert_eq!(receiver.open(&old, address(2)), Some(&b"ping"[..]));
    }
}
