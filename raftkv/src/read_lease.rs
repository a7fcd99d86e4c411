//! The clocks behind lease reads (section 6.4.1 of Ongaro's thesis): the resources for the mapping macros `Promise` and
//! `Promised`.
//!
//! A follower that receives a message from the leader *promises* not to vote or campaign for `PROMISE_DURATION`. While
//! a quorum's promises hold, the leader can serve reads without a heartbeat round.
//!
//! Each server measures the promise on its own clock. The leader starts its timer before it sends the message, and the
//! follower starts its timer only on receipt. The leader also relies on the promise for only 90 % of its duration.
//!
//! The model assumes that the leader stops relying on a promise before the follower stops keeping it. This holds as
//! long as no clock runs 10 % faster than another. Suspending a machine or migrating a virtual machine violates the
//! assumption, because the machine's clock stops.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::Timer;
use mpcal_runtime::value::Set;
use mpcal_runtime::{MappingMacro, Section, StepResult};
use tokio::time::Instant;

use crate::raft::{self, PromisedWrite};

/// The time for which a follower promises not to vote or campaign after it hears from the leader. It does not exceed
/// the election timeout, so these promises do not delay elections.
const PROMISE_DURATION: Duration = Duration::from_millis(150);
/// The time for which the leader relies on a follower's promise not to vote. It is 90 % of `PROMISE_DURATION`, to allow
/// for clock drift.
const LEASE_DURATION: Duration = Duration::from_millis(135);

/// A timer that keeps a follower from voting for a while after it hears from the leader. This promise lets the leader
/// serve reads on its own (lease reads). The timer is `None` if lease reads are disabled.
///
/// The model uses the timer as a variable. A read returns `true` if the server is free to vote, and a write renews the
/// promise.
pub(crate) struct Promise(Option<Timer>);

impl Promise {
    /// Creates the timer that keeps this server from voting. `leases` is `true` if lease reads are enabled.
    ///
    /// The timer is already running at startup. A restarted server may have promised not to vote just before it
    /// crashed, and must still keep that promise.
    pub(crate) fn new(leases: bool) -> Self {
        Self(leases.then(|| Timer::started(PROMISE_DURATION)))
    }
}

impl raft::Promise for Promise {}

impl MappingMacro for Promise {
    type Index = ();
    type Read = bool;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        self.0
            .as_mut()
            .map_or(Ok(true), |timer| timer.read(section, &()))
    }

    fn write(&mut self, section: &mut Section, (): &(), _leader: i64) -> StepResult<()> {
        self.0
            .as_mut()
            .map_or(Ok(()), |timer| timer.write(section, &(), true))
    }
}

/// The leader's record of which followers have promised not to vote, and until when. While a quorum's promises hold,
/// the leader can serve reads on its own (lease reads).
///
/// The model writes to this resource to report that a heartbeat round has begun, or that a follower has acknowledged a
/// round. Both remain true even if the model's step is then rolled back. A write therefore takes effect immediately
/// instead of at commit.
pub(crate) struct Promised {
    server: i64,
    /// The number and start time of each recent round of heartbeats, oldest first. When a follower acknowledges a
    /// round, the leader counts that follower's promise not to vote from the round's start.
    round_starts: VecDeque<(i64, Instant)>,
    /// For each follower, by server id, the time until which the leader can assume that the follower will not vote in
    /// an election.
    until: BTreeMap<i64, Instant>,
}

impl Promised {
    /// Creates the read-lease state of the server with the id `server`. Initially no follower has promised to refrain
    /// from voting.
    pub(crate) fn new(server: i64) -> Self {
        Self {
            server,
            round_starts: VecDeque::new(),
            until: BTreeMap::new(),
        }
    }
}

impl raft::Promised for Promised {}

impl MappingMacro for Promised {
    type Index = ();
    type Read = Set<i64>;
    type Write = PromisedWrite;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Set<i64>> {
        let now = host::now();
        Ok(self
            .until
            .iter()
            .filter(|(_, until)| now < **until)
            .map(|(server, _)| *server)
            .collect())
    }

    fn write(&mut self, _: &mut Section, (): &(), update: PromisedWrite) -> StepResult<()> {
        let now = host::now();
        // The leader names itself when it begins a round, and a follower when that follower acknowledges one.
        if update.heard == self.server {
            while self
                .round_starts
                .front()
                .is_some_and(|(_, at)| now - *at > LEASE_DURATION)
            {
                self.round_starts.pop_front();
            }
            self.round_starts.push_back((update.round, now));
        } else if let Some((_, at)) = self
            .round_starts
            .iter()
            .rev()
            .find(|(round, _)| *round <= update.round)
        {
            self.until.insert(update.heard, *at + LEASE_DURATION);
        }
        Ok(())
    }
}
