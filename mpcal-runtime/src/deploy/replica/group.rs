//! The interface to the Raft group of a replicated node. `mpcal-raft` depends on this crate, so the program connects the two.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::deploy::Replication;
use crate::health::Problem;
use crate::host::{Address, Boxed, Channels};
use crate::resource::MailboxConfig;
use crate::wal::replicated::{LogGroup, LogStore};

/// A function that starts one replica of a group.
pub type StartGroup = fn(GroupConfig) -> Boxed<Result<Arc<dyn Group>, GroupEnd>>;

impl Replication {
    #[doc(hidden)]
    #[must_use]
    pub fn new(start: StartGroup) -> Self {
        Self { start }
    }
}

/// The settings of one replica of a group.
pub struct GroupConfig {
    /// The id in the group, which names one directory forever.
    pub id: u64,
    /// The directory of Raft's own files.
    pub directory: PathBuf,
    /// The address at which the other replicas reach `port`.
    pub address: Address,
    /// The replica's port.
    pub port: Channels,
    /// The cluster's settings for links, with its credentials.
    pub mailboxes: MailboxConfig,
    /// The time without a leader after which the replica campaigns.
    pub election_timeout: Duration,
    /// The way in which the replica enters the group.
    pub start: GroupStart,
    /// The state machine.
    pub store: Arc<LogStore>,
}

/// The way in which a replica enters its group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum GroupStart {
    /// An empty replica founds a group of one.
    Found,
    /// An empty replica waits to be added.
    Join,
    /// The replica's data becomes that of a new group of one.
    Recover,
}

/// A replica's view of its group, which may be outdated.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct GroupView {
    /// The id of Raft's leader.
    pub leader: Option<u64>,
    /// `true` if the replica has stored an entry.
    pub has_data: bool,
    /// The members by id.
    pub members: BTreeMap<u64, GroupMember>,
}

/// A member of a group.
#[derive(Clone, PartialEq, Eq)]
pub struct GroupMember {
    /// The member's address.
    pub address: String,
    /// `false` for a learner.
    pub is_voter: bool,
}

/// A change of the members or of the leader. Each names a replica by its id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupChange {
    /// The addition of a learner at an address.
    Add(u64, String),
    /// The promotion of a learner, once it has caught up.
    Promote(u64),
    /// The removal of a member.
    Remove(u64),
    /// The transfer of Raft's leadership.
    HandOver(u64),
}

/// The reason why a replica has stopped.
#[derive(Debug)]
pub enum GroupEnd {
    /// The group has removed it.
    Removed,
    /// Its directory is damaged, outdated or from another group.
    DataLoss(String),
    /// Any other failure.
    Failed(String),
}

/// One replica of a group.
pub trait Group: LogGroup {
    /// Returns the current view.
    fn view(&self) -> GroupView;

    /// Waits until the leader in the view is not `known`.
    fn leader_changed(&self, known: Option<u64>) -> Boxed<()>;

    /// Makes `change`, unless it is already in effect. After an error, it may still take effect.
    fn change(&self, change: GroupChange) -> Boxed<io::Result<()>>;

    /// Shortens the current election timeout. A leader that still runs keeps its place.
    fn suspect_leader(&self) -> Boxed<()>;

    /// Returns the problems of the replica's disk.
    fn problems(&self) -> Vec<Problem>;

    /// Waits until the replica stops by itself.
    fn stopped(&self) -> Boxed<GroupEnd>;

    /// Hands the leadership over, stops the replica and releases its directory.
    fn shut_down(&self) -> Boxed<io::Result<()>>;

    /// Stops the replica at once, so that all calls fail.
    fn abort(&self);
}

impl GroupView {
    pub(super) fn voters(&self) -> impl Iterator<Item = (u64, &GroupMember)> {
        let members = self.members.iter();
        members.filter_map(|(id, member)| member.is_voter.then_some((*id, member)))
    }
}
