//! The part of a log's replicated state that keeps its replicas from diverging.
//!
//! **Epochs.** Each position of the log belongs to one version of the code that applies entries, and a replica reads only
//! the positions of its own version. A replica announces its version and position whenever it starts, before it reads.
//! Once all readers have announced another version, none of them reads on, so the greatest of their positions is the last
//! one that the old code has applied. The new epoch starts there.
//!
//! **Audits.** An audit fixes a position that no replica has passed yet. Each replica pauses there to take a digest of its
//! derived state. A replica whose digest differs from that of a majority is *outvoted*. Digests that differ without a
//! majority are *disputed*, and no further audit starts until the remaining replicas have decided that.
//!
//! Applying a [`Notice`] twice has no further effect.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::entry::SchemaId;
use crate::codec::Encoded;

/// A replica's contribution to the [`Agreement`].
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Notice {
    /// The replica has started, and appends entries with this schema. The number is that of its earlier announcements,
    /// so that a delayed proposal of a previous run cannot replace a later one.
    Start(u64, Profile, Option<Encoded>),
    /// A request for an audit, unless another has followed the one at this position.
    Audit(Option<i64>),
    /// The replica's result for the audit at this position.
    Digest(i64, Digest),
    /// The replica has got the state of a donor.
    Seeded,
}

/// A replica at its latest start.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Profile {
    /// The hash of the code that applies entries.
    pub code: u64,
    /// `false` if the replica only appends.
    pub is_reading: bool,
    /// The number of entries that the replica had read.
    pub position: i64,
    /// The kind of the replica's digests, or `None` if it takes none.
    pub state_kind: Option<u64>,
}

/// The hash of a replica's derived state. Only digests of one kind are comparable.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Digest {
    pub kind: u64,
    pub hash: u64,
}

/// The entries that one version of the code applies: those after the first `start`, until the next epoch.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Epoch {
    pub start: i64,
    pub code: u64,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Agreement {
    profiles: BTreeMap<String, Profile>,
    /// The number of each replica's announcements.
    start_counts: BTreeMap<String, u64>,
    /// The epochs in order. There is none while some replica runs release 0.1.5, which cannot read a notice.
    epochs: Vec<Epoch>,
    schemas: Vec<(SchemaId, Encoded)>,
    /// The position of the latest audit.
    audit: Option<i64>,
    /// The digests for that audit, apart from the outvoted ones.
    digests: BTreeMap<String, Digest>,
    /// The outvoted replicas, each with the position of its audit.
    outvoted: BTreeMap<String, i64>,
}

impl Agreement {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Applies a notice of `replica`, which is one of `members`. The log has `end` entries.
    pub(super) fn apply(&mut self, replica: &str, notice: Notice, members: &[String], end: i64) {
        match notice {
            Notice::Start(earlier_count, profile, schema) => {
                if earlier_count != self.start_count(replica) {
                    return;
                }
                self.start_counts
                    .insert(replica.to_owned(), earlier_count + 1);

                let described = schema.map(|schema| (SchemaId::of(&schema), schema));
                let unknown = described.filter(|(id, _)| self.schema(*id).is_none());
                self.schemas.extend(unknown);
                self.profiles.insert(replica.to_owned(), profile);
                self.start_epoch(profile.code, members);
            }
            Notice::Audit(previous) => {
                if previous == self.audit && self.may_audit(members, end) {
                    self.audit = Some(end);
                    self.digests.clear();
                }
            }
            Notice::Digest(position, digest) => {
                if self.audit == Some(position) && !self.outvoted.contains_key(replica) {
                    self.digests.insert(replica.to_owned(), digest);
                    self.outvote(position, digest, members);
                }
            }
            Notice::Seeded => {
                self.digests.remove(replica);
                self.outvoted.remove(replica);
            }
        }
    }

    /// Starts an epoch for `code` if it is the log's first, or if all readers have changed to it.
    fn start_epoch(&mut self, code: u64, members: &[String]) {
        let start = match self.epochs.last() {
            None => 0,
            Some(last) if last.code != code && self.differing(code, members).is_empty() => {
                let positions = self.profiles.values().map(|profile| profile.position);
                positions.fold(last.start, i64::max)
            }
            Some(_) => return,
        };
        self.epochs.push(Epoch { start, code });
    }

    /// Returns the `members` that may read entries with other code than `code`.
    pub(super) fn differing<'m>(&self, code: u64, members: &'m [String]) -> Vec<&'m str> {
        let differs = |id: &&str| {
            let profile = self.profiles.get(*id);
            profile.is_none_or(|profile| profile.is_reading && profile.code != code)
        };
        members.iter().map(String::as_str).filter(differs).collect()
    }

    /// Returns the latest epoch.
    pub(super) fn epoch(&self) -> Option<Epoch> {
        self.epochs.last().copied()
    }

    /// Returns the epoch of the entry after the first `count`.
    pub(super) fn epoch_after(&self, count: i64) -> Option<Epoch> {
        let mut epochs = self.epochs.iter().copied();
        epochs.rfind(|epoch| epoch.start <= count)
    }

    pub(super) fn profile(&self, replica: &str) -> Option<Profile> {
        self.profiles.get(replica).copied()
    }

    pub(super) fn start_count(&self, replica: &str) -> u64 {
        self.start_counts.get(replica).copied().unwrap_or(0)
    }

    pub(super) fn schema(&self, id: SchemaId) -> Option<&Encoded> {
        let mut schemas = self.schemas.iter();
        schemas.find_map(|(known, schema)| (*known == id).then_some(schema))
    }

    pub(super) fn audit(&self) -> Option<i64> {
        self.audit
    }

    /// Returns `true` if the log, which has `end` entries, has grown since the last audit, and that has left no dispute.
    pub(super) fn may_audit(&self, members: &[String], end: i64) -> bool {
        let has_grown = end > self.audit.unwrap_or(0);
        has_grown && members.iter().all(|id| !self.is_disputed(id, members))
    }

    pub(super) fn has_digest(&self, replica: &str) -> bool {
        self.digests.contains_key(replica)
    }

    /// Returns the position of the audit in which `replica` was outvoted, if it was.
    pub(super) fn outvoted_at(&self, replica: &str) -> Option<i64> {
        self.outvoted.get(replica).copied()
    }

    /// Returns `true` if the digest of `replica` differs from another, and no majority has the same.
    pub(super) fn is_disputed(&self, replica: &str, members: &[String]) -> bool {
        self.digests.get(replica).is_some_and(|own| {
            let has_rival = self.digests.values().any(|other| own.contradicts(*other));
            has_rival && !self.has_majority(*own, members)
        })
    }

    /// Returns `true` if `digest` is that of most of the replicas that have, or may have, its kind.
    fn has_majority(&self, digest: Digest, members: &[String]) -> bool {
        let is_comparable = |id: &&String| {
            let has_voted = self.digests.get(*id).map(|it| it.kind) == Some(digest.kind);
            let profile = self.profiles.get(*id);
            has_voted || profile.is_none_or(|it| it.state_kind == Some(digest.kind))
        };
        let equal = self.digests.values().filter(|other| **other == digest);
        2 * equal.count() > members.iter().filter(is_comparable).count()
    }

    /// Marks the replicas that contradict a majority, now that there is a further `digest`.
    fn outvote(&mut self, position: i64, digest: Digest, members: &[String]) {
        let mut candidates = self.digests.values().copied();
        let majority = candidates
            .find(|other| other.kind == digest.kind && self.has_majority(*other, members));
        let Some(majority) = majority else {
            return;
        };

        let wrong = self
            .digests
            .extract_if(.., |_, other| majority.contradicts(*other));
        self.outvoted.extend(wrong.map(|(id, _)| (id, position)));
    }
}

impl Digest {
    fn contradicts(self, other: Self) -> bool {
        self.kind == other.kind && self.hash != other.hash
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members() -> [String; 3] {
        ["a", "b", "c"].map(String::from)
    }

    fn start(agreement: &mut Agreement, replica: &str, code: u64, position: i64) {
        let profile = Profile {
            code,
            is_reading: true,
            position,
            state_kind: Some(code),
        };
        let notice = Notice::Start(agreement.start_count(replica), profile, None);
        agreement.apply(replica, notice, &members(), 9);
    }

    #[test]
    fn a_delayed_announcement_of_a_previous_run_starts_no_epoch() {
        let mut agreement = Agreement::default();
        for (replica, code) in [("a", 1), ("b", 2), ("c", 2)] {
            start(&mut agreement, replica, code, 0);
        }
        let upgraded = Profile {
            code: 2,
            ..agreement.profile("a").unwrap()
        };
        let delayed = Notice::Start(agreement.start_count("a"), upgraded, None);

        start(&mut agreement, "a", 1, 0);
        agreement.apply("a", delayed, &members(), 9);
        assert_eq!(agreement.epoch().unwrap().code, 1);
    }

    #[test]
    fn an_epoch_starts_after_the_last_entry_that_the_old_code_has_read() {
        let mut agreement = Agreement::default();
        start(&mut agreement, "a", 1, 0);
        start(&mut agreement, "a", 2, 4);
        start(&mut agreement, "b", 2, 6);
        assert_eq!(agreement.differing(2, &members()), ["c"]);
        assert_eq!(agreement.epoch().unwrap().code, 1);

        start(&mut agreement, "c", 2, 5);
        let codes = [5, 6].map(|count| agreement.epoch_after(count).unwrap().code);
        assert_eq!(codes, [1, 2]);
    }

    #[test]
    fn a_dispute_lasts_until_a_majority_decides_it() {
        let members = members();
        let mut agreement = Agreement::default();
        let digest = |hash| Notice::Digest(9, Digest { kind: 1, hash });
        agreement.apply("a", Notice::Audit(None), &members, 9);
        agreement.apply("a", digest(7), &members, 9);
        agreement.apply("b", digest(8), &members, 9);
        assert!(agreement.is_disputed("a", &members) && !agreement.may_audit(&members, 10));

        agreement.apply("c", digest(8), &members, 9);
        let verdicts = members.each_ref().map(|id| agreement.outvoted_at(id));
        assert_eq!(verdicts, [Some(9), None, None]);
        assert!(agreement.may_audit(&members, 10));

        agreement.apply("a", Notice::Seeded, &members, 10);
        assert_eq!(agreement.outvoted_at("a"), None);
    }
}
