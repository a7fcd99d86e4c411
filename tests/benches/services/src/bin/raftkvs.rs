//! Runs PGo's raftkvs unchanged, and fails if a put with 100,000 keys stored costs more than twice that with 1,000.
//!
//! Three servers and a client take turns on one thread. The network and the variables are the model's, in memory, so no
//! system call hides the cost of the generated code. No server fails, and only one election is held.

#[path = "../measurement.rs"]
mod measurement;

use std::sync::Arc;

use mpcal_runtime::generated::Indexed;
use mpcal_runtime::resource::{Family, Input, InputSender, Shared, input};
use mpcal_runtime::value::{Data, Slot, Value};
use mpcal_runtime::{Archetype, MappingMacro, Outcome, Section, StepResult, Stepper};

use self::measurement::{Result, cpu_time, key, median, text};
use self::model::*;

mod model {
    mpcal_runtime::include_model!("raftkvs");
}

const KEY_COUNTS: [usize; 2] = [1_000, 100_000];
const ROUND_COUNT: usize = 15;
const PUTS_PER_ROUND: usize = 200;
/// The number of turns after which a request counts as lost.
const MAX_TURNS: usize = 1000;

impl RequestsChannel for Input<AllReq> {}
impl ClientTimeout for Shared<bool> {}
impl UnreliableFd for Indexed<i64, bool> {}
impl Channel for Family<i64, Signals> {}

/// A channel whose reader waits for a signal. The macro also allows heartbeats, which a reliable network does not need.
#[derive(Clone)]
struct Signals(Shared<i64>);

impl MappingMacro for Signals {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        let count = *self.0.get(section);
        section.wait_for(count > 0)?;
        *self.0.get_mut(section) -= 1;
        Ok(true)
    }

    fn write(&mut self, section: &mut Section, (): &(), _: bool) -> StepResult<()> {
        *self.0.get_mut(section) += 1;
        Ok(())
    }
}

/// Returns a closure that takes the first enabled step of `archetype`, if there is one.
fn process(archetype: impl Archetype) -> Box<dyn FnMut() -> Result<()>> {
    let mut stepper = Stepper::new(archetype);
    Box::new(move || {
        let mut path = Vec::new();
        loop {
            match stepper.attempt(&path) {
                Outcome::Failed(error) => return Err(error),
                Outcome::Blocked if stepper.next_path(&mut path) => {}
                Outcome::Taken | Outcome::Blocked | Outcome::Conflict => return Ok(()),
            }
        }
    })
}

struct Cluster {
    variables: Variables,
    processes: Vec<Box<dyn FnMut() -> Result<()>>>,
    requests: InputSender<AllReq>,
}

impl Cluster {
    fn start() -> Result<Self> {
        let constants = &Arc::new(Constants {
            explore_fail: false,
            buffer_size: 100,
            ..Constants::checked()
        });
        let server_count = constants.num_servers;
        let variables = Variables::new(constants)?;
        let signals =
            || Family::from_iter((1..=server_count).map(|id| (id, Signals(Shared::new(0)))));
        let append_entries = signals();
        let become_leader = signals();

        // The five archetypes of a server have the same parameters, and consecutive ranges of ids.
        macro_rules! part {
            ($archetype:ident, $parameters:ident, $range:expr, $server:expr) => {{
                let parameters = $parameters {
                    srv_id: $server,
                    net: ReliableFifoLinkOverNetwork::new(&variables.network, constants),
                    net_len: NetworkBufferLengthOverNetwork::new(&variables.network, constants),
                    net_enabled: NetworkToggleOverNetwork::new(&variables.network, constants),
                    fd: Indexed::new(&variables.fd),
                    state_resource: Indexed::new(&variables.state),
                    current_term: Indexed::new(&variables.current_term),
                    log: Indexed::new(&variables.log),
                    plog: PersistentLogOverPlog::new(&variables.plog, constants),
                    commit_index: Indexed::new(&variables.commit_index),
                    next_index: Indexed::new(&variables.next_index),
                    match_index: Indexed::new(&variables.match_index),
                    voted_for: Indexed::new(&variables.voted_for),
                    votes_responded: Indexed::new(&variables.votes_responded),
                    votes_granted: Indexed::new(&variables.votes_granted),
                    leader: Indexed::new(&variables.leader),
                    sm: Indexed::new(&variables.sm),
                    sm_domain: Indexed::new(&variables.sm_domain),
                    leader_timeout: LeaderTimeoutOverLeaderTimeout::new(
                        &variables.leader_timeout,
                        constants,
                    ),
                    append_entries_ch: append_entries.clone(),
                    become_leader_ch: become_leader.clone(),
                };
                process($archetype::new(
                    $range * server_count + $server,
                    constants,
                    parameters,
                )?)
            }};
        }

        // Server 1 times out, and then takes one step for each server to ask for its vote.
        let mut candidate = part!(AServerRequestVote, AServerRequestVoteParameters, 1, 1);
        for _ in 0..=server_count {
            candidate()?;
        }

        // The parts that only a leader runs would be asleep on the followers, and polling them would dilute the result.
        let mut processes = vec![
            part!(AServerAppendEntries, AServerAppendEntriesParameters, 2, 1),
            part!(
                AServerAdvanceCommitIndex,
                AServerAdvanceCommitIndexParameters,
                3,
                1
            ),
            part!(AServerBecomeLeader, AServerBecomeLeaderParameters, 4, 1),
        ];
        for server in 1..=server_count {
            processes.push(part!(AServer, AServerParameters, 0, server));
        }

        let (requests, req_ch) = input(1);
        let parameters = AClientParameters {
            net: ReliableFifoLinkOverNetwork::new(&variables.network, constants),
            net_len: NetworkBufferLengthOverNetwork::new(&variables.network, constants),
            fd: Indexed::new(&variables.fd),
            req_ch,
            resp_ch: PlainOverRespCh::new(&variables.resp_ch, constants),
            timeout: Shared::new(false),
        };
        processes.push(process(AClient::new(
            6 * server_count + 1,
            constants,
            parameters,
        )?));
        Ok(Self {
            variables,
            processes,
            requests,
        })
    }

    /// Runs the cluster until the client has the response to `request`, and returns the value in it.
    fn call(&mut self, request: &Value) -> Result<Value> {
        self.variables.resp_ch.store(Slot::Uninit);
        self.requests
            .try_send(AllReq::from_value(request)?)
            .map_err(|_| "the client is busy")?;

        for _ in 0..MAX_TURNS {
            self.processes.iter_mut().try_for_each(|step| step())?;
            if let Slot::Value(response) = self.variables.resp_ch.load() {
                return Ok(response
                    .to_value()
                    .field("mresponse")?
                    .field("value")?
                    .clone());
            }
        }
        Err(format!("{request} got no response").into())
    }

    fn put(&mut self, number: usize, value: &str) -> Result<()> {
        let request = Value::record([
            ("type", text("put")),
            ("key", text(&key(number))),
            ("value", text(value)),
        ]);
        assert_eq!(self.call(&request)?, text(value));
        Ok(())
    }

    /// Starts a cluster, and stores `key_count` keys on every server.
    fn with_keys(key_count: usize) -> Result<Self> {
        let mut cluster = Self::start()?;
        for number in 0..key_count {
            cluster.put(number, "first")?;
        }

        // This request also tells the followers that the last put is committed.
        let get = Value::record([("type", text("get")), ("key", text(&key(0)))]);
        assert_eq!(cluster.call(&get)?, text("first"));
        assert!(
            cluster
                .variables
                .sm
                .load()
                .values()
                .all(|store| store.len() == key_count)
        );
        Ok(cluster)
    }
}

fn main() -> Result<()> {
    let mut clusters = [
        Cluster::with_keys(KEY_COUNTS[0])?,
        Cluster::with_keys(KEY_COUNTS[1])?,
    ];
    let mut rng = fastrand::Rng::with_seed(1);
    let mut times = [Vec::new(), Vec::new()];

    // The puts overwrite random keys, so the sizes stay fixed. The clusters alternate, so noise affects both alike.
    for round in 0..ROUND_COUNT {
        for (index, cluster) in clusters.iter_mut().enumerate() {
            let start = cpu_time();
            for _ in 0..PUTS_PER_ROUND {
                cluster.put(rng.usize(..KEY_COUNTS[index]), &round.to_string())?;
            }
            times[index].push((cpu_time() - start).as_micros() as f64 / PUTS_PER_ROUND as f64);
        }
    }

    let [small, large] = times.map(median);
    println!(
        "with {KEY_COUNTS:?} keys, a put takes {small:.1} and {large:.1} µs of CPU time: {:.2} times as much",
        large / small
    );
    assert!(
        large <= 2.0 * small,
        "the cost of a put grows with the keys"
    );
    Ok(())
}
