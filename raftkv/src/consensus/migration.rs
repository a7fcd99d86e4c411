//! The conversion of a log and a snapshot that were written with the model of release 0.1.1, as two resources.
//!
//! Each server converts its own directory, and equal entries must convert alike. So a converted entry has no size and
//! no origin, each member's disk has the member's id as its identity, and the cluster has no identity until its next
//! leader gives it one.

use std::hash::Hasher;

use anyhow::{Result, anyhow};
use fnv::FnvHasher;
use mpcal_runtime::MappingMacro;
use mpcal_runtime::atomically;
use mpcal_runtime::resource::{Durable, DurableLog};
use mpcal_runtime::value::{Schema, Seq, Set};
use mpcal_runtime::wal::Wal;

use super::members::Details;
use super::raft_log::{Contents, RaftLog};
use crate::compat::to_current;
use crate::model;
use crate::raft::{Beginning, Configuration, Constants, Entry, Identity, Member, NOBODY, Snapshot};
use crate::settings::ConsensusSettings;

/// The resources in which an earlier release stored the snapshot and the log.
pub(super) struct ReleasedLog {
    snapshot: Durable<Snapshot>,
    log: DurableLog<Entry>,
    no_snapshot: Snapshot,
}

impl ReleasedLog {
    /// Returns the converted contents, which are empty in a new directory and after [`move_to`](Self::move_to).
    pub(super) fn contents(&self) -> Contents {
        Contents {
            snapshot: self.snapshot.load(),
            log: self.log.load(),
        }
    }

    /// Stores `raft_log`, which was opened with these contents, and empties these resources in the same record.
    pub(super) async fn move_to(&mut self, raft_log: &RaftLog) -> Result<()> {
        let contents = self.contents();
        if contents.last() == 0 && contents.snapshot.configuration == self.no_snapshot.configuration
        {
            return Ok(());
        }
        let moved = atomically(|section| {
            raft_log.edit(section)?;
            self.snapshot
                .write(section, &(), self.no_snapshot.clone())?;
            self.log.write(section, &(), Seq::new())
        });
        moved
            .await
            .map_err(|error| anyhow!("cannot convert the log of an earlier release: {error:?}"))
    }
}

/// Opens the resources of an earlier release in `wal`, and converts their contents.
pub(super) fn open(
    wal: &Wal,
    settings: &ConsensusSettings,
    constants: &Constants,
) -> Result<ReleasedLog> {
    // Release 0.1.1 stored no schemas. The migrations below name the types of its other two resources.
    wal.declare_type("term", Schema::Int);
    wal.declare_type("vote", Schema::Int);

    let file = settings.clone();
    let history = constants.history;
    wal.migrate("snapshot", 1, move |old: model::Snapshot| {
        let machine = to_current::machine(&old.machine, history);
        let configuration = configuration(old.from, &old.members, &file);
        Ok(Snapshot {
            index: old.index,
            machine,
            from: old.from,
            term: old.term,
            end: 0,
            configuration,
        })
    })?;
    let snapshot = Durable::new(wal, "snapshot", constants.no_snapshot()?)?;

    let file = settings.clone();
    let Snapshot {
        from,
        configuration: base,
        ..
    } = snapshot.load();
    // A server that had taken no snapshot had stored none.
    let voters = if base.voters.is_empty() {
        listed(settings)
    } else {
        base.voters
    };
    wal.migrate("log", 1, move |old: Seq<model::Entry>| {
        let mut voters = &voters;
        let convert = old.iter().zip(from + 1..).map(|(entry, index)| {
            let is_change = *std::mem::replace(&mut voters, &entry.members) != entry.members;
            let change = is_change
                .then(|| configuration(index, &entry.members, &file))
                .into_iter()
                .collect();
            Entry {
                term: entry.term,
                request: to_current::logged_request(&entry.request),
                origin: NOBODY,
                end: 0,
                change,
            }
        });
        Ok(convert.collect::<Seq<Entry>>())
    })?;
    Ok(ReleasedLog {
        snapshot,
        log: DurableLog::new(wal, "log")?,
        no_snapshot: constants.no_snapshot()?,
    })
}

/// Returns the identity and the initial configuration of the converted directory of server `id`.
///
/// The identity that it proposes for the cluster is the one that etcd's clients were told before.
pub(super) fn beginning(id: i64, settings: &ConsensusSettings) -> Beginning {
    let mut hasher = FnvHasher::default();
    settings
        .initial_cluster
        .iter()
        .for_each(|member| hasher.write(member.peers.to_string().as_bytes()));
    let identity = Identity {
        server: id,
        disk: id,
        cluster: hasher.finish().cast_signed(),
    };
    Beginning {
        identity,
        configuration: configuration(0, &listed(settings), settings),
    }
}

fn listed(settings: &ConsensusSettings) -> Set<i64> {
    settings
        .initial_cluster
        .iter()
        .filter_map(|member| member.id)
        .collect()
}

/// Returns the configuration with the given voters. The servers of the cluster file that are not among them have been
/// removed.
fn configuration(index: i64, voters: &Set<i64>, settings: &ConsensusSettings) -> Configuration {
    let member = |id: &i64| {
        let listed = settings
            .initial_cluster
            .iter()
            .find(|member| member.id == Some(*id));
        let details = listed
            .map(|member| Details::initial(member, settings))
            .unwrap_or_default()
            .encode();
        (
            *id,
            Member {
                disk: *id,
                promotes: false,
                details,
            },
        )
    };
    let retired = listed(settings)
        .iter()
        .copied()
        .filter(|id| !voters.contains(id))
        .collect();
    Configuration {
        index,
        cluster: 0,
        voters: voters.clone(),
        members: voters.iter().map(member).collect(),
        retired,
    }
}
