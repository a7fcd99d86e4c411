//! Term ids, which tell two leaders of one term apart.
//!
//! Log matching assumes that a term has one leader. Old copies of a majority have forgotten their votes, and can elect a
//! second one, whose entries then pass for those of the first. Each leader therefore gives its term a random id. An
//! `AppendEntries` carries the ids of all terms that it names, and a server stores the ids that it sends or receives. If
//! a message contradicts them, the model sees a log that lacks this server's committed entries, and halts.
//!
//! The released messages have no field for the ids, so they travel in `held`, as negative values under keys that count
//! down from `i64::MAX`. The model never sees them. A server of release 0.1.4 takes them for disks without entries, and
//! its own terms have no id.

use std::io;

use mpcal_runtime::health::DropCause;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::Function;
use mpcal_runtime::{Durability, MappingMacro, Section, StepResult, host};
use smallvec::SmallVec;

use super::forbidden;
use super::link::{Link, RaftEnvelope};

/// The maximum number of stored ids. The terms of the landmarks are kept in any case, because every message names them.
const MAX_IDS: usize = 256;
/// A log position that no log reaches, with a term that no entry has.
const CONFLICTING_ENTRY: (i64, i64) = (i64::MAX / 2, -1);

/// This server's disk, a cluster and a term. Terms start over in another cluster, and a new disk starts without evidence.
type Key = (i64, i64, i64);
/// The durable variable that holds the ids.
pub type StoredIds = Durable<Function<Key, i64>>;
type Terms = SmallVec<i64, 4>;

/// The fields of an `AppendEntries` that name terms.
pub struct Append<'a> {
    pub cluster: i64,
    pub term: i64,
    /// The recipient's disk, and the index that it is known to have.
    pub recipient: (i64, i64),
    pub previous: &'a mut i64,
    pub previous_term: &'a mut i64,
    /// The terms of the entries from earlier terms.
    pub earlier_terms: Vec<i64>,
    pub held: &'a mut Function<i64, i64>,
}

impl Append<'_> {
    /// Returns every term that the recipient can compare with those of its own log.
    fn named_terms(&self) -> Terms {
        let landmarks = self.held.iter().take_while(|(key, _)| *key < 0);
        let mut terms: Terms = landmarks.map(|(_, term)| *term).collect();
        terms.extend([self.term, *self.previous_term]);
        terms.extend_from_slice_copy(&self.earlier_terms);

        terms.sort_unstable();
        terms.dedup();
        terms
    }

    /// Returns `true` if the recipient lacks entries, and has acknowledged none since the last regular heartbeat.
    fn is_for_absent_member(&self) -> bool {
        let (disk, index) = self.recipient;
        index < *self.previous && index <= self.held.get(&disk).copied().unwrap_or(0)
    }

    /// Removes the ids from `held`, and returns each with its term.
    fn take_ids(&mut self) -> SmallVec<(i64, i64), 4> {
        let tagged = self.held.iter().filter(|(key, id)| *key > 0 && **id < 0);
        let ids: SmallVec<_, _> = tagged.map(|(key, id)| (i64::MAX - key, *id)).collect();
        for (term, _) in &ids {
            self.held.remove(&(i64::MAX - term));
        }
        ids
    }
}

/// The ids of the terms that one server knows. Clones share them.
#[derive(Clone)]
pub struct TermIds {
    stored: StoredIds,
    term: Durable<i64>,
    disk: i64,
    /// The id of the terms that this server leads. One process never leads a term twice.
    own_id: i64,
}

impl TermIds {
    /// Uses the `stored` ids for the server with the given `disk` and current `term`.
    ///
    /// # Errors
    /// Fails if there is no source of randomness.
    pub fn new(stored: StoredIds, disk: i64, term: &Durable<i64>) -> io::Result<Self> {
        Ok(Self {
            stored,
            term: term.clone(),
            disk,
            own_id: host::unique()?.cast_signed() | i64::MIN,
        })
    }

    /// Returns the model's `inbox` and `send`, which add the ids to the given ones. `link` counts the dropped messages.
    pub fn around<I, O, E: RaftEnvelope>(
        self,
        inbox: I,
        outbox: O,
        link: Option<Link<E>>,
    ) -> (CheckedInbox<I>, TaggedOutbox<O>) {
        let count_drop = move || {
            if let Some(link) = &link {
                link.mailboxes.count_drop(DropCause::UnusedSnapshot);
            }
        };
        let inbox = CheckedInbox {
            inbox,
            ids: self.clone(),
            checked: (0, 0),
            skipped: None,
            count_drop: Box::new(count_drop),
        };
        (inbox, TaggedOutbox { outbox, ids: self })
    }

    /// Adds the ids to a message of this server.
    fn tag(&mut self, section: &mut Section, append: &mut Append<'_>) -> StepResult<()> {
        let mut terms = append.named_terms();
        let own = [(append.term, self.own_id)];
        let stored = self.store(section, append.cluster, &own, &terms)?;

        // A snapshot may follow, and the landmarks cover only the first terms that the member has missed.
        if append.is_for_absent_member() {
            terms.extend(stored.keys().map(|(.., term)| term));
        }

        for term in terms {
            if let Some(id) = stored.get(&(self.disk, append.cluster, term)) {
                append.held.insert(i64::MAX - term, *id);
            }
        }
        Ok(())
    }

    /// Removes the ids from a received message. Stores them and returns `true` if the message is current and agrees with
    /// the stored ids. After a conflict, the message gets a `previous` entry that makes the model halt.
    fn check(&mut self, section: &mut Section, append: &mut Append<'_>) -> StepResult<bool> {
        let ids = append.take_ids();

        // The model rejects a deposed leader, whose ids must not count against the current one.
        if append.term < self.term.load() {
            return Ok(false);
        }

        let stored = self.stored.read(section, &())?;
        let is_conflict = ids.iter().any(|(term, id)| {
            let known = stored.get(&(self.disk, append.cluster, *term));
            known.is_some_and(|known| known != id)
        });
        if is_conflict {
            (*append.previous, *append.previous_term) = CONFLICTING_ENTRY;
            return Ok(false);
        }

        let terms: Terms = ids.iter().map(|(term, _)| *term).collect();
        self.store(section, append.cluster, &ids, &terms)?;
        Ok(true)
    }

    /// Stores `ids` atomically with the step's entries, and returns all ids. Makes room by evicting the oldest terms
    /// that are not `needed`.
    fn store(
        &mut self,
        section: &mut Section,
        cluster: i64,
        ids: &[(i64, i64)],
        needed: &[i64],
    ) -> StepResult<Function<Key, i64>> {
        let disk = self.disk;
        let mut stored = self.stored.read(section, &())?;
        let is_stored = |(term, id): &(i64, i64)| stored.get(&(disk, cluster, *term)) == Some(id);
        if ids.iter().all(is_stored) {
            return Ok(stored);
        }

        for (term, id) in ids {
            stored.insert((disk, cluster, *term), *id);
        }

        // The message of another cluster must not evict this one's ids.
        let of_cluster = || {
            stored
                .keys()
                .filter(|key| (key.0, key.1) == (disk, cluster))
        };
        let excess = of_cluster().count().saturating_sub(MAX_IDS);
        let unneeded = of_cluster().filter(|key| !needed.contains(&key.2));
        let obsolete = stored.keys().filter(|key| key.0 != disk);
        let evicted: Vec<Key> = unneeded.take(excess).chain(obsolete).collect();
        for key in &evicted {
            stored.remove(key);
        }

        self.stored.write(section, &(), stored.clone())?;
        Ok(stored)
    }
}

/// An inbox whose messages are compared with the stored term ids.
pub struct CheckedInbox<I> {
    inbox: I,
    ids: TermIds,
    /// The cluster and the term of the last leader that has agreed with the stored ids since the server started.
    checked: (i64, i64),
    /// The term and index of the last skipped snapshot. Each step reads it again until another message follows.
    skipped: Option<(i64, i64)>,
    count_drop: Box<dyn Fn() + Send + Sync>,
}

impl<E, I> MappingMacro for CheckedInbox<I>
where
    E: RaftEnvelope,
    I: MappingMacro<Index = i64, Read = E>,
{
    type Index = i64;
    type Read = E;
    type Write = E;

    fn read(&mut self, section: &mut Section, id: &i64) -> StepResult<E> {
        loop {
            let mut envelope = self.inbox.read(section, id)?;
            if let Some(mut append) = envelope.as_append()
                && self.ids.check(section, &mut append)?
            {
                self.checked = (append.cluster, append.term);
            }

            // A snapshot carries no ids, so it counts as lost until an `AppendEntries` of its term has been checked. The
            // server may have restarted on another directory since it rejected the one that the snapshot answers.
            let is_checked = |(term, _)| self.checked == (envelope.claims().cluster, term);
            if envelope.offered_snapshot().is_none_or(is_checked) {
                return Ok(envelope);
            }

            let snapshot = envelope.offered_snapshot();
            if std::mem::replace(&mut self.skipped, snapshot) != snapshot {
                (self.count_drop)();
            }
        }
    }

    fn write(&mut self, _: &mut Section, _: &i64, _: E) -> StepResult<()> {
        forbidden("write to its inbox")
    }

    fn class(&self) -> Durability {
        self.inbox.class()
    }
}

/// An outbox that adds the term ids to each `AppendEntries`.
pub struct TaggedOutbox<O> {
    outbox: O,
    ids: TermIds,
}

impl<E, O> MappingMacro for TaggedOutbox<O>
where
    E: RaftEnvelope,
    O: MappingMacro<Index = (), Write = Function<i64, E>>,
{
    type Index = ();
    type Read = Function<i64, E>;
    type Write = Function<i64, E>;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Self::Read> {
        forbidden("read what it has sent")
    }

    fn write(
        &mut self,
        section: &mut Section,
        (): &(),
        mut envelopes: Self::Write,
    ) -> StepResult<()> {
        let recipients: SmallVec<i64, 8> = envelopes.keys().collect();
        for to in &recipients {
            if let Some(mut append) = envelopes.get_mut(to).and_then(E::as_append) {
                self.ids.tag(section, &mut append)?;
            }
        }
        self.outbox.write(section, &(), envelopes)
    }

    fn class(&self) -> Durability {
        self.outbox.class()
    }
}

#[cfg(test)]
mod tests {
    use mpcal_runtime::atomically;
    use mpcal_runtime::wal::{Wal, WalConfig};

    use super::*;
    use crate::model::{Envelope, Message};

    /// Returns a heartbeat that follows an entry of `previous_term`, with a landmark of term 1.
    fn heartbeat(term: i64, previous_term: i64) -> Envelope {
        let message = Message::AppendEntries {
            commit: 0,
            entries: [].into(),
            from: 1,
            held: Function::from_iter([(-2, 1), (7, 5)]),
            previous: 5,
            previous_term,
            round: 0,
            term,
        };
        Envelope {
            message,
            cluster: 9,
            disk: 7,
            your_disk: 7,
            your_index: 5,
        }
    }

    /// Returns `true` if `to` receives the heartbeat of `from` unchanged.
    async fn accepts(to: &mut TermIds, from: &mut TermIds, term: i64, previous_term: i64) -> bool {
        let exchange = atomically(|section| {
            let mut envelope = heartbeat(term, previous_term);
            from.tag(section, &mut envelope.as_append().unwrap())?;
            to.check(section, &mut envelope.as_append().unwrap())?;
            Ok(envelope)
        });
        exchange.await.unwrap() == heartbeat(term, previous_term)
    }

    #[tokio::test]
    async fn a_reused_term_is_noticed_after_any_number_of_later_terms() {
        let directory = tempfile::tempdir().unwrap();
        let wal = Wal::open(directory.path().join("log"), &WalConfig::default()).unwrap();
        let term = Durable::new(&wal, "term", 0).unwrap();
        let stored = |name| Durable::new(&wal, name, Function::new()).unwrap();
        let open = |name, disk| TermIds::new(stored(name), disk, &term).unwrap();
        let [mut first, mut second, mut witness, mut follower] =
            ["first", "second", "witness", "follower"].map(|name| open(name, 1));

        assert!(accepts(&mut witness, &mut first, 1, 1).await);
        assert!(accepts(&mut follower, &mut second, 1, 1).await);
        assert!(!accepts(&mut witness, &mut second, 1, 1).await);

        // A member that has been away also gets the ids of terms that the message does not name.
        assert!(accepts(&mut follower, &mut second, 2, 1).await);
        for (your_index, expected) in [(5, None), (0, Some(second.own_id))] {
            let tagged = atomically(|section| {
                let mut envelope = Envelope {
                    your_index,
                    ..heartbeat(4, 3)
                };
                let mut append = envelope.as_append().unwrap();
                follower.clone().tag(section, &mut append)?;
                Ok(append.held.get(&(i64::MAX - 2)).copied())
            });
            assert_eq!(tagged.await.unwrap(), expected);
        }

        // Only the landmark names the reused term, and only the follower's stored ids know it.
        let last = 2 * MAX_IDS as i64;
        for term in 5..last {
            assert!(accepts(&mut follower, &mut second, term, term - 1).await);
        }
        assert_eq!(follower.stored.load().len(), MAX_IDS);
        assert!(!accepts(&mut witness, &mut follower, last, last - 1).await);
        assert!(accepts(&mut open("witness", 2), &mut follower, last, last - 1).await);
    }
}
