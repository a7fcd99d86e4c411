//! The timer behind election timeouts and quorum checks, and the task that triggers heartbeats.
//!
//! The model lets these events happen at any time, so nothing here affects safety. The timer counts only the time in
//! which the server could have heard from its peers: a server that was busy has not yet read their messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::{InputSender, Shared};
use mpcal_runtime::value::Set;
use mpcal_runtime::{MappingMacro, Section, StepResult};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::backoff::Backoff;

pub(crate) const HEARTBEATS_PER_TIMEOUT: u32 = 10;
/// The longest time by which a busy server, this one or a peer, can postpone a timeout.
const MAX_POSTPONEMENT: Duration = Duration::from_secs(10);
/// The time by which tokio's timers can be late on an idle node.
const TIMER_RESOLUTION: Duration = Duration::from_millis(2);

/// A randomized timer. A write restarts it, and a read returns `true` once it has expired. Clones refer to the same
/// timer.
///
/// A write takes effect at once. If its step is rolled back, the timeout is merely late.
#[derive(Clone)]
pub struct ElectionTimer {
    pub heartbeat_interval: Duration,
    timeout: Duration,
    schedule: Arc<Mutex<Schedule>>,
    /// A counter whose changes wake the server, so that it reads the timer again.
    ticks: Shared<i64>,
}

struct Schedule {
    /// The time from a restart to the expiry, without the backoff. It is drawn again after each expiry.
    length: Duration,
    backoff: Backoff,
    started: Instant,
    deadline: Instant,
    /// The time of the last read. An idle server reads the timer once in each heartbeat interval.
    polled: Instant,
    /// The followers that have responded since the restart, which the model calls `active`.
    responders: BTreeSet<i64>,
    /// The last time since the restart at which each follower's response was known to wait behind data.
    excused: BTreeMap<i64, Instant>,
}

impl Schedule {
    fn prolonged_length(&mut self, now: Instant) -> Duration {
        self.backoff.factor(now) * self.length
    }

    fn postpone(&mut self, until: Instant) {
        let length = self.prolonged_length(host::now());
        self.deadline = self
            .deadline
            .max(until.min(self.started + length + MAX_POSTPONEMENT));
    }
}

impl ElectionTimer {
    /// Starts a timer that expires after one to two times `timeout`, or at once if the server `is_alone`.
    pub fn new(heartbeat_interval: Duration, timeout: Duration, is_alone: bool) -> Self {
        let now = host::now();
        let length = host::between(&(timeout..2 * timeout));
        let schedule = Schedule {
            length,
            backoff: Backoff::new(timeout, now),
            started: now,
            deadline: if is_alone { now } else { now + length },
            polled: now,
            responders: BTreeSet::new(),
            excused: BTreeMap::new(),
        };
        Self {
            heartbeat_interval,
            timeout,
            schedule: Arc::new(Mutex::new(schedule)),
            ticks: Shared::new(0),
        }
    }

    /// Keeps the timer from expiring before `instant`, unless it is restarted.
    pub fn delay_until(&self, instant: Instant) {
        let mut schedule = self.schedule.lock();
        schedule.deadline = schedule.deadline.max(instant);
    }

    /// Makes the timer expire soon, because the leader's process has probably ended. The delay keeps candidates apart.
    pub fn hasten(&self) {
        let delay = host::between(&(self.timeout / 20..self.timeout / 3));
        let mut schedule = self.schedule.lock();
        schedule.deadline = schedule.deadline.min(host::now() + delay);
    }

    /// Keeps the timer from expiring for another timeout, because a peer has reported that it is busy.
    pub fn postpone(&self) {
        self.schedule.lock().postpone(host::now() + self.timeout);
    }

    /// Records that `follower` has responded to this leader.
    pub fn observe_response(&self, follower: i64) {
        self.schedule.lock().responders.insert(follower);
    }

    /// Records that the election for `term` has begun at the index `applied`. Returns the new timeout if that has grown.
    pub(crate) fn observe_election(&self, term: i64, applied: i64) -> Option<Duration> {
        let now = host::now();
        let mut schedule = self.schedule.lock();
        let timeout = schedule.backoff.observe_election(term, applied, now)?;
        schedule.deadline = now + schedule.prolonged_length(now);
        Some(timeout)
    }

    /// Restarts a follower's timeout, because the leader's heartbeats are waiting behind data.
    pub(super) fn excuse_leader(&self) {
        let mut schedule = self.schedule.lock();
        schedule.deadline = schedule.deadline.max(host::now() + schedule.length);
    }

    /// Records that the response of `follower` is waiting behind data, and delays the quorum check of `leader` if that
    /// would fail only for want of such responses.
    pub(super) fn excuse_follower(&self, follower: i64, leader: i64, voters: &Set<i64>) {
        let now = host::now();
        let mut schedule = self.schedule.lock();
        schedule.excused.insert(follower, now);
        schedule.excused.retain(|_, at| now - *at < self.timeout);

        let is_silent = |voter: &&i64| **voter != leader && !schedule.responders.contains(*voter);
        let silent = || voters.iter().filter(is_silent);
        let unexcused = silent().filter(|voter| !schedule.excused.contains_key(*voter));
        let breaks_quorum = |count: usize| 2 * count >= voters.len();

        // A check that would pass must run on time, because it also ends a stuck transfer of the leadership.
        if breaks_quorum(silent().count()) && !breaks_quorum(unexcused.count()) {
            schedule.deadline = schedule.deadline.max(now + self.timeout);
        }
    }

    /// Returns `true` if the server has taken no regular step for so long that its peers should give up on it.
    pub(super) fn is_hung(&self) -> bool {
        host::now() - self.schedule.lock().polled >= MAX_POSTPONEMENT + self.timeout
    }

    /// Returns `true` if the server has been too busy to take its regular steps, but not for so long that its peers
    /// should give up on it.
    pub fn is_stalled(&self) -> bool {
        let since = host::now().saturating_duration_since(self.schedule.lock().polled);
        (self.heartbeat_interval * 3 / 2..MAX_POSTPONEMENT).contains(&since)
    }

    /// Sends `true` to `beat` in each heartbeat interval, and wakes the server then and at each expiry. Never returns.
    ///
    /// The heartbeats of many groups can use up a node's CPU by themselves. While this task keeps waking up late, it
    /// therefore sends only about three in each timeout.
    pub async fn tick(self, beat: InputSender<bool>) {
        let interval = self.heartbeat_interval;
        let mut next_tick = host::now();
        let mut last_beat = next_tick;
        let mut mean_lateness = Duration::ZERO;

        loop {
            let now = host::now();
            if now >= next_tick {
                // The cap keeps a single pause from counting as starvation.
                mean_lateness = (7 * mean_lateness + interval.min(now - next_tick)) / 8;
                let is_starved = mean_lateness > interval / 4 + TIMER_RESOLUTION;
                next_tick = now + interval;

                if !is_starved || next_tick - last_beat > self.timeout / 3 {
                    last_beat = now;
                    // One pending heartbeat is enough, so a full queue is not an error.
                    let _ = beat.try_send(true);
                }
            }

            let deadline = self.schedule.lock().deadline;
            self.ticks.update(|ticks| Some(ticks.wrapping_add(1)));
            let wake_at = if deadline > now {
                deadline.min(next_tick)
            } else {
                next_tick
            };
            host::sleep(wake_at - now).await;
        }
    }
}

impl MappingMacro for ElectionTimer {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        self.ticks.get(section);
        let (now, mut schedule) = (host::now(), self.schedule.lock());
        let gap = now.saturating_duration_since(std::mem::replace(&mut schedule.polled, now));
        if gap > self.heartbeat_interval * 3 / 2 {
            let until = schedule.deadline + gap;
            schedule.postpone(until);
        }
        Ok(now >= schedule.deadline)
    }

    fn write(&mut self, _: &mut Section, (): &(), _: bool) -> StepResult<()> {
        let (now, mut schedule) = (host::now(), self.schedule.lock());
        if now >= schedule.deadline {
            schedule.length = host::between(&(self.timeout..2 * self.timeout));
        }

        let length = schedule.prolonged_length(now);
        (schedule.started, schedule.deadline, schedule.polled) = (now, now + length, now);
        schedule.responders.clear();
        schedule.excused.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use mpcal_runtime::atomically;
    use mpcal_runtime::resource::input;

    use super::*;

    const INTERVAL: Duration = Duration::from_millis(100);
    const TIMEOUT: Duration = Duration::from_secs(1);

    /// Returns `true` if server 1, which leads five voters, delays a quorum check that is due.
    async fn delays_check(responders: &[i64], excused: &[i64]) -> bool {
        let timer = ElectionTimer::new(INTERVAL, TIMEOUT, false);
        host::sleep(2 * TIMEOUT).await;

        for follower in responders {
            timer.observe_response(*follower);
        }
        for follower in excused {
            timer.excuse_follower(*follower, 1, &(1..=5).collect());
        }
        let deadline = timer.schedule.lock().deadline;
        deadline > host::now()
    }

    #[tokio::test(start_paused = true)]
    async fn a_quorum_check_waits_only_for_responses_that_would_decide_it() {
        assert!(delays_check(&[], &[2, 3]).await);
        assert!(delays_check(&[2], &[3]).await);
        assert!(!delays_check(&[2], &[2, 6]).await);
        assert!(!delays_check(&[2, 3], &[4, 5]).await);
    }

    #[tokio::test(start_paused = true)]
    async fn heartbeats_are_rarer_only_while_the_node_is_starved() {
        let (beat, mut beats) = input(1);
        tokio::spawn(ElectionTimer::new(INTERVAL, TIMEOUT, false).tick(beat));

        for (period, expected) in [(INTERVAL * 3 / 2, 50..60), (INTERVAL, 90..101)] {
            let mut count = 0;
            for _ in 0..100 {
                tokio::time::advance(period).await;
                tokio::task::yield_now().await;
                count += u32::from(atomically(|section| beats.read(section, &())).await.is_ok());
            }
            assert!(expected.contains(&count), "{count}");
        }
    }
}
