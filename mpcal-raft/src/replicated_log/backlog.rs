//! The state machine behind a replicated log: the entries that some replica has yet to read.
//!
//! The backlog is bounded. If it is full, it discards the entries that a majority has read, and otherwise refuses appends.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::agreement::{Agreement, Notice};
use crate::StateMachine;
use crate::codec::Encoded;

const MAX_BYTES: usize = 256 << 20;

/// The numbers of entries that one replica has appended and read.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Cursor {
    pub appended: i64,
    pub read: i64,
}

/// A replica's new entries and its position. Applying a report twice has no further effect.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Report {
    pub replica: String,
    /// The ids of all replicas, which the group's first report fixes.
    pub members: Arc<[String]>,
    /// The maximum length of the backlog.
    pub capacity: usize,
    /// The replica's cursor, without `entries`.
    pub cursor: Cursor,
    pub entries: Vec<Encoded>,
    /// A part of the replica's next entry, in a report without `entries`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fragment: Option<Fragment>,
    /// A contribution to the agreement. Release 0.1.5 refuses this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notice: Option<Notice>,
}

/// A part of an entry that is too large for one command.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Fragment {
    /// The hash of the whole entry. A restarted replica may encode the entry differently, and must then start again.
    pub checksum: u64,
    pub offset: usize,
    pub is_last: bool,
    pub bytes: Encoded,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Backlog {
    pub cursors: BTreeMap<String, Cursor>,
    /// The number of entries that precede `entries`.
    discarded_count: i64,
    entries: VecDeque<Encoded>,
    byte_count: usize,
    /// The checksum and the first bytes of each replica's incomplete entry. An empty map is omitted, so that snapshots
    /// and digests equal those of release 0.1.5.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    incomplete: BTreeMap<String, (u64, Encoded)>,
    #[serde(default, skip_serializing_if = "Agreement::is_empty")]
    pub agreement: Agreement,
}

impl Backlog {
    /// Returns the offset of the next fragment of the entry with this `checksum`.
    pub(super) fn next_offset(&self, replica: &str, checksum: u64) -> usize {
        match self.incomplete.get(replica) {
            Some((known, bytes)) if *known == checksum => bytes.len(),
            _ => 0,
        }
    }

    /// Adds `fragment` unless it is a duplicate, and returns the entry if that is now complete.
    fn assemble(&mut self, replica: &str, fragment: &Fragment) -> Option<Encoded> {
        if fragment.offset != self.next_offset(replica, fragment.checksum) {
            return None;
        }

        let (_, mut bytes) = self.incomplete.remove(replica).unwrap_or_default();
        bytes.truncate(fragment.offset);
        bytes.extend_from_slice(&fragment.bytes);
        if fragment.is_last {
            return Some(bytes);
        }

        self.incomplete
            .insert(replica.to_owned(), (fragment.checksum, bytes));
        None
    }

    /// Discards entries that a majority has read until there is room for another. Returns `false` if there is none.
    fn make_room(&mut self, capacity: usize, read_by_majority: i64) -> bool {
        self.discard_while(|log| log.is_full(capacity) && log.discarded_count < read_by_majority);
        !self.is_full(capacity)
    }

    /// Returns the number of entries that were ever committed.
    pub(super) fn end(&self) -> i64 {
        self.discarded_count + self.entries.len() as i64
    }

    /// Returns the entry after the first `count`, or `None` if it is discarded or not committed.
    pub(super) fn after(&self, count: i64) -> Option<&Encoded> {
        self.entries
            .get(usize::try_from(count - self.discarded_count).ok()?)
    }

    pub(super) fn cursor(&self, replica: &str) -> Cursor {
        self.cursors.get(replica).copied().unwrap_or_default()
    }

    /// Returns the position of the slowest replica that can still catch up.
    pub(super) fn read_by_all(&self) -> i64 {
        let positions = self.cursors.values().map(|cursor| cursor.read);
        positions
            .filter(|read| *read >= self.discarded_count)
            .min()
            .unwrap_or(0)
    }

    /// Returns the slowest replica that can still catch up, if the entries that it lacks fill half of the backlog.
    pub(super) fn straggler(&self, capacity: usize) -> Option<&str> {
        if self.entries.len() < capacity.div_ceil(2) && self.byte_count < MAX_BYTES / 2 {
            return None;
        }

        let slowest = self.read_by_all();
        let mut cursors = self.cursors.iter();
        cursors.find_map(|(id, cursor)| (cursor.read == slowest).then_some(id.as_str()))
    }

    /// Returns the replicas that had not read an entry when it was discarded.
    pub(super) fn abandoned(&self) -> Vec<String> {
        let cursors = self.cursors.iter();
        cursors
            .filter(|(_, cursor)| cursor.read < self.discarded_count)
            .map(|(id, _)| id.clone())
            .collect()
    }

    fn read_by_majority(&self) -> i64 {
        let mut positions: Vec<_> = self.cursors.values().map(|cursor| cursor.read).collect();
        positions.sort_unstable();
        positions[(positions.len() - 1) / 2]
    }

    fn is_full(&self, capacity: usize) -> bool {
        self.entries.len() >= capacity || self.byte_count >= MAX_BYTES
    }

    fn discard_while(&mut self, condition: impl Fn(&Self) -> bool) {
        while condition(self) {
            let Some(entry) = self.entries.pop_front() else {
                return;
            };
            self.discarded_count += 1;
            self.byte_count -= entry.len();
        }
    }
}

impl StateMachine for Backlog {
    type Command = Report;
    /// The number of the replica's appends that are committed.
    type Output = i64;

    /// Version 0, of release 0.1.5, has no agreement.
    const VERSION: u32 = 1;

    fn command_version(report: &Report) -> u32 {
        u32::from(report.notice.is_some())
    }

    fn apply(&mut self, report: Report) -> i64 {
        if self.cursors.is_empty() {
            self.cursors.extend(
                report
                    .members
                    .iter()
                    .map(|id| (id.clone(), Cursor::default())),
            );
        }
        let Some(cursor) = self.cursors.get_mut(&report.replica) else {
            return 0;
        };
        cursor.read = cursor.read.max(report.cursor.read);
        let mut cursor = *cursor;

        if let Some(notice) = report.notice {
            let end = self.end();
            self.agreement
                .apply(&report.replica, notice, &report.members, end);
        }

        let read_by_all = self.read_by_all();
        self.discard_while(|log| log.discarded_count < read_by_all);

        let read_by_majority = self.read_by_majority();
        let mut entries = report.entries;
        if let Some(fragment) = report.fragment {
            let is_next = report.cursor.appended == cursor.appended;
            if is_next && self.make_room(report.capacity, read_by_majority) {
                entries.extend(self.assemble(&report.replica, &fragment));
            }
        }

        for (earlier_count, entry) in (report.cursor.appended..).zip(entries) {
            if earlier_count != cursor.appended {
                continue;
            }
            if !self.make_room(report.capacity, read_by_majority) {
                break;
            }

            self.byte_count += entry.len();
            self.entries.push_back(entry);
            cursor.appended += 1;
        }

        self.cursors.insert(report.replica, cursor);
        cursor.appended
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(replica: &str, appended: i64, read: i64, entries: &[u8]) -> Report {
        Report {
            replica: replica.to_owned(),
            members: ["a", "b", "c"].map(String::from).into(),
            capacity: 3,
            cursor: Cursor { appended, read },
            entries: entries.iter().map(|byte| vec![*byte].into()).collect(),
            fragment: None,
            notice: None,
        }
    }

    #[test]
    fn repeated_and_abandoned_fragments_give_one_entry() {
        let mut backlog = Backlog::default();
        let mut apply = |checksum, offset, byte| {
            let fragment = Fragment {
                checksum,
                offset,
                is_last: offset == 2,
                bytes: vec![byte].into(),
            };
            backlog.apply(Report {
                fragment: Some(fragment),
                ..report("a", 0, 0, &[])
            })
        };

        for (checksum, offset, byte) in [
            (8, 0, 9),
            (7, 0, 1),
            (8, 1, 9),
            (7, 1, 2),
            (7, 0, 1),
            (7, 1, 2),
        ] {
            assert_eq!(apply(checksum, offset, byte), 0);
        }
        assert_eq!([apply(7, 2, 3), apply(7, 2, 3), apply(7, 0, 1)], [1; 3]);
        assert_eq!(backlog.entries, [Encoded::from([1, 2, 3])]);
        assert!(backlog.incomplete.is_empty());
    }

    fn retained(backlog: &Backlog) -> Vec<u8> {
        backlog.entries.iter().map(|entry| entry[0]).collect()
    }

    #[test]
    fn an_entry_is_appended_once_and_kept_until_all_have_read_it() {
        let mut backlog = Backlog::default();
        assert_eq!(backlog.apply(report("a", 0, 0, &[1])), 1);
        assert_eq!(backlog.apply(report("a", 0, 1, &[1, 2])), 2);
        backlog.apply(report("b", 0, 2, &[]));
        assert_eq!(retained(&backlog), [1, 2]);
        assert_eq!(backlog.straggler(3), Some("c"));

        backlog.apply(report("c", 0, 2, &[]));
        assert_eq!(retained(&backlog), [2]);
        assert_eq!(backlog.straggler(3), None);
    }

    #[test]
    fn a_full_backlog_abandons_only_a_minority() {
        let mut backlog = Backlog::default();
        assert_eq!(backlog.apply(report("a", 0, 0, &[1, 2, 3, 4])), 3);
        assert_eq!(backlog.apply(report("a", 3, 3, &[4])), 3);
        assert!(backlog.abandoned().is_empty());

        backlog.apply(report("b", 0, 1, &[]));
        assert_eq!(backlog.apply(report("a", 3, 3, &[4, 5])), 4);
        assert_eq!(retained(&backlog), [2, 3, 4]);
        assert!(backlog.after(0).is_none());
        assert_eq!(backlog.abandoned(), ["c"]);
    }
}
