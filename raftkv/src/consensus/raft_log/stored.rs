//! The stored form of a snapshot and its log: their contents at some time, and the edits since.
//!
//! A compaction of the write-ahead log stores the current contents without edits. It runs beside later commits and may
//! fail, so an edit must have the same effect after either form. Each edit is therefore logged as a new key of a map, which
//! applies whether or not the earlier keys are still there.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use mpcal_runtime::value::changes::{Change, Changes, Parts};
use mpcal_runtime::value::{Data, Eval, Function, Schema, Seq, Value};
use serde::{Deserialize, Serialize};

use crate::raft::{Constants, Entry, Snapshot};

/// A snapshot, and the entries after `snapshot.from`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Contents {
    pub snapshot: Snapshot,
    pub log: Seq<Entry>,
}

/// A change of the contents: the snapshot's new position, the number of entries after its `from` that stay, and the
/// entries that follow them.
type Edit = (Position, i64, Seq<Entry>);

/// A snapshot's `index` and `from`, and the value of the constant `Sessions` with which its entries were applied.
type Position = (i64, i64, i64);

impl Contents {
    /// Returns the index of the last entry.
    pub(crate) fn last(&self) -> i64 {
        self.snapshot.from + self.log.len() as i64
    }

    /// Returns the edit that leads to `later`, or `None` if the snapshot of `later` may not follow from this log.
    ///
    /// The leader's snapshot has `from == index`, which a server's own has only if it retains no entries. In that case,
    /// it follows from the log if their terms agree at its index, by Raft's log matching property.
    fn edit_to(&self, later: &Self, constants: &Constants) -> Option<Edit> {
        let old = &self.snapshot;
        let new = &later.snapshot;
        if !(old.index..=self.last()).contains(&new.index)
            || !(old.from..=new.index).contains(&new.from)
        {
            return None;
        }
        if new.index > old.index && new.from == new.index && constants.keep > 0 {
            return None;
        }

        let start =
            |snapshot: &Snapshot| (snapshot.term, snapshot.end, snapshot.configuration.clone());
        let expected = match new.from == old.from {
            true => start(old),
            false => start(&constants.behind(old.clone(), &self.log, new.from).ok()?),
        };

        // An edit can keep only the entries that directly follow its `from`. Otherwise it stores the whole new log.
        let (dropped, kept) = self.log.retained_in(&later.log);
        let kept = if dropped as i64 == new.from - old.from {
            kept
        } else {
            0
        };

        // A first snapshot can have the same position as no snapshot, but another state machine.
        let is_derived = expected == start(new) && (new.index > 0 || new.machine == old.machine);
        let position = (new.index, new.from, constants.sessions);
        is_derived.then(|| (position, kept as i64, later.log.part(kept, later.log.len())))
    }
}

/// The value that the write-ahead log holds.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct StoredLog {
    /// The edits that `log` and `snapshot` do not reflect yet, in order.
    edits: Function<i64, Edit>,
    log: Seq<Entry>,
    snapshot: Snapshot,
    #[serde(skip)]
    replay_state: ReplayState,
}

/// The part of a [`StoredLog`] that is neither stored nor compared.
#[derive(Clone, Default)]
struct ReplayState {
    /// The model's constants. A value that was converted from another schema has none.
    constants: Option<Arc<Constants>>,
    /// The key of the last edit that the contents reflect.
    last_key: i64,
    /// The edit that led to the contents, if any.
    last_edit: Option<Edit>,
}

impl StoredLog {
    pub(super) fn new(Contents { snapshot, log }: Contents) -> Self {
        Self {
            edits: Function::new(),
            log,
            snapshot,
            replay_state: ReplayState::default(),
        }
    }

    /// Makes this value apply each edit as soon as it is read, so that recovery need not hold them all in memory.
    pub(super) fn replaying_with(mut self, constants: &Arc<Constants>) -> Self {
        self.replay_state.constants = Some(constants.clone());
        self
    }

    /// Returns the contents after all edits.
    pub(super) fn contents(&self, constants: &Constants) -> Eval<Contents> {
        let mut replayed = self.clone();
        replayed.replay(constants)?;
        replayed.log.mark();
        Ok(Contents {
            snapshot: replayed.snapshot,
            log: replayed.log,
        })
    }

    /// Returns the value to store when the contents of this one, `earlier`, become `later`.
    pub(super) fn followed_by(
        &self,
        earlier: &Contents,
        later: &Contents,
        constants: &Constants,
    ) -> Self {
        let last_key = self
            .edits
            .keys()
            .last()
            .unwrap_or(self.replay_state.last_key)
            + 1;
        let replay_state = ReplayState {
            constants: None,
            last_key,
            last_edit: earlier.edit_to(later, constants),
        };
        Self {
            replay_state,
            ..Self::new(later.clone())
        }
    }

    fn replay(&mut self, constants: &Constants) -> Eval<()> {
        for (key, ((index, from, sessions), kept, added)) in std::mem::take(&mut self.edits).iter()
        {
            let snapshot = &mut self.snapshot;
            let log = &mut self.log;

            // Apply the entries before the edit drops them, and with the `Sessions` of that time. With another value,
            // recovery could derive a different state machine.
            if *index > snapshot.index {
                let constants = Constants {
                    sessions: *sessions,
                    ..constants.clone()
                };
                let mut machine =
                    std::mem::replace(&mut snapshot.machine, constants.new_machine()?);
                for at in snapshot.index + 1..=*index {
                    machine =
                        constants.carry_out(machine, at, &log.at(at - snapshot.from)?.request)?;
                }
                (snapshot.machine, snapshot.index) = (machine, *index);
            }

            if *from != snapshot.from || *kept != log.len() as i64 {
                let retained = constants.entries(snapshot, log, from + 1, from + kept)?;
                *snapshot = constants.behind(snapshot.clone(), log, *from)?;
                *log = retained;
            }
            log.append(added);
            self.replay_state.last_key = key;
        }
        Ok(())
    }
}

impl Data for StoredLog {
    const HAS_PARTS: bool = true;

    fn schema() -> Option<Schema> {
        let schemas = [
            Function::<i64, Edit>::schema()?,
            Seq::<Entry>::schema()?,
            Snapshot::schema()?,
        ];
        Some(Schema::record(
            ["edits", "log", "snapshot"]
                .map(str::to_owned)
                .into_iter()
                .zip(schemas)
                .collect(),
        ))
    }

    fn to_value(&self) -> Value {
        Value::record([
            ("edits", self.edits.to_value()),
            ("log", self.log.to_value()),
            ("snapshot", self.snapshot.to_value()),
        ])
    }

    fn from_value(value: &Value) -> Eval<Self> {
        let log = Data::from_value(value.field("log")?)?;
        let contents = Contents {
            snapshot: Data::from_value(value.field("snapshot")?)?,
            log,
        };
        Ok(Self {
            edits: Data::from_value(value.field("edits")?)?,
            ..Self::new(contents)
        })
    }

    /// Writes the last edit if there is one. `earlier` must then be the value that [`StoredLog::followed_by`] was called on.
    fn tell(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        if let Some(edit) = self
            .replay_state
            .last_edit
            .as_ref()
            .filter(|_| earlier.is_some())
        {
            let edits: Function<i64, Edit> = [(self.replay_state.last_key, edit.clone())]
                .into_iter()
                .collect();
            sink.fields(false);
            return sink.field("edits", &edits, Some(&Function::new()));
        }
        // The edits come last, because recovery applies them as it reads them.
        sink.fields(true);
        sink.field("snapshot", &self.snapshot, None);
        sink.field("log", &self.log, None);
        sink.field("edits", &self.edits, None);
    }

    fn take_in(&mut self, change: Change<impl Parts>) -> Option<()> {
        let Change::Field { name, change } = change else {
            return None;
        };
        match &*name {
            "snapshot" => self.snapshot.take_in(change.change()?),
            "log" => self.log.take_in(change.change()?),
            "edits" => {
                self.edits.take_in(change.change()?)?;
                self.replay_state
                    .constants
                    .clone()
                    .map_or(Some(()), |constants| self.replay(&constants).ok())
            }
            _ => None,
        }
    }
}

impl fmt::Debug for ReplayState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplayState").finish_non_exhaustive()
    }
}

impl PartialEq for ReplayState {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for ReplayState {}

impl PartialOrd for ReplayState {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ReplayState {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl Hash for ReplayState {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
