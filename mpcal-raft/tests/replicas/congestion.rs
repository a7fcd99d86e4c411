//! Slow links and overload, on the simulator's clock.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use mpcal_raft::{Config, Error, Node, Replica, Result, StateMachine};
use mpcal_runtime::host;
use mpcal_sim::simulation::{Fault, Faults, Simulation, World};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

const SECOND: Duration = Duration::from_secs(1);
/// The time at which a scenario starts, and its fault strikes.
const START: Duration = Duration::from_secs(5);
const BANDWIDTH: usize = 200_000;

/// The number of applied commands.
#[derive(Default, Serialize, Deserialize)]
struct Tally(usize);

impl StateMachine for Tally {
    type Command = String;
    type Output = ();

    fn apply(&mut self, _: String) {
        self.0 += 1;
    }
}

/// The replicas of one group, on the nodes 1 to 3.
type Shard = [Replica<Tally>; 3];

/// Runs `scenario` on three nodes with slow links. Node 1 leads the first shard, and node 2 the second.
fn simulate<const SHARDS: usize, F: Future<Output = Result<()>>>(
    fault: Option<Fault>,
    scenario: impl FnOnce(World, [Shard; SHARDS]) -> F,
) {
    let replicas = Arc::new(Mutex::new(BTreeMap::new()));
    let mut simulation = Simulation::new(crate::size("MPCAL_SEED", 1, 1));
    simulation.faults(Faults::none());
    if let Some(fault) = fault {
        simulation.fault(START, fault);
    }

    for id in 1..=3 {
        let replicas = replicas.clone();
        simulation.node(id.to_string(), move || {
            let replicas = replicas.clone();
            async move {
                let founders = (1..=3).map(|id| (id, format!("10.0.0.{id}:7000")));
                let node =
                    Node::start(Config::member(id, "data", founders).election_timeout(SECOND))
                        .await?;
                for shard in 0..SHARDS {
                    let replica = node.replica::<Tally>(&shard.to_string()).await?;
                    replicas.lock().insert((shard, id), replica.clone());
                    tokio::spawn(host::task(async move {
                        replica.transfer_leadership(shard as u64 + 1).await.unwrap();
                    }));
                }
                std::future::pending::<Result<()>>().await
            }
        });
    }

    let run = simulation.run(|world| async move {
        host::sleep(START + SECOND / 100).await;
        world.set_bandwidth(Some(BANDWIDTH as u64));
        let take = |shard| [1, 2, 3].map(|id| replicas.lock().remove(&(shard, id)).unwrap());
        let shards: [Shard; SHARDS] = std::array::from_fn(take);

        for (leader, shard) in (1..).zip(&shards) {
            assert_eq!(shard[0].status().leader, Some(leader));
        }
        scenario(world, shards).await
    });
    run.outcome.unwrap();
}

fn leaders_and_terms(shards: &[Shard]) -> Vec<(Option<u64>, u64)> {
    let statuses = shards.iter().flatten().map(Replica::status);
    statuses
        .map(|status| (status.leader, status.term))
        .collect()
}

/// Proposes a command that occupies a link for three seconds. It must cross `hops` links in turn, and `copies` in all.
fn check_large_command(origin: usize, hops: u64, copies: u64) {
    simulate(None, |world, shards: [Shard; 2]| async move {
        let before = leaders_and_terms(&shards);
        let size = 3 * BANDWIDTH;

        shards[0][origin].propose("x".repeat(size)).await?;
        assert_eq!((world.elapsed() - START).as_secs(), 3 * hops);

        for replica in &shards[0] {
            assert_eq!(replica.read(|tally| tally.0).await?, 1);
        }
        assert_eq!(leaders_and_terms(&shards), before);
        assert_eq!(world.transmitted_bytes() / size as u64, copies);
        Ok(())
    });
}

#[test]
fn a_large_command_causes_no_election_in_any_shard() {
    check_large_command(0, 1, 2);
}

#[test]
fn a_large_command_is_forwarded_once() {
    check_large_command(1, 2, 3);
}

#[test]
fn a_command_that_outlasts_its_call_causes_no_election() {
    simulate(None, |world, shards: [Shard; 1]| async move {
        let before = leaders_and_terms(&shards);
        let leader = &shards[0][0];
        world.set_bandwidth(Some(30_000));

        assert_eq!(
            leader.propose("x".repeat(400_000)).await,
            Err(Error::TimedOut)
        );
        leader.propose(String::new()).await?;
        assert_eq!(leader.read(|tally| tally.0).await?, 2);
        assert_eq!(leaders_and_terms(&shards), before);
        Ok(())
    });
}

#[test]
fn data_for_a_leader_whose_disk_hangs_does_not_keep_it_in_office() {
    let fault = Fault::SlowDisk("1".into(), 20 * SECOND, 20 * SECOND);
    simulate(Some(fault), |_, [[leader, follower, _]]| async move {
        let calls = async {
            tokio::join!(
                leader.propose(String::new()),
                follower.propose("x".repeat(8 * BANDWIDTH))
            )
        };
        let term = follower.status().term;

        let _ = host::timeout(5 * SECOND, calls).await;
        assert!(follower.status().term > term);
        Ok(())
    });
}

/// Proposes `abandoned` and `awaited` commands in one batch, on a leader that has just lost its followers.
fn check_abandoned_commands(abandoned: usize, awaited: usize) {
    let fault = Fault::Partition(vec!["1".into()], 5 * SECOND);
    simulate(Some(fault), |_, [[leader, _, _]]| async move {
        let mut calls = JoinSet::new();
        for patience in [vec![SECOND; abandoned], vec![10 * SECOND; awaited]].concat() {
            let leader = leader.clone();
            calls.spawn(async move {
                tokio::time::timeout(patience, leader.propose(String::new())).await
            });
        }
        let results = calls.join_all().await;
        assert_eq!(results.iter().flatten().flatten().count(), awaited);

        leader.propose(String::new()).await?;
        assert_eq!(leader.read(|tally| tally.0).await?, awaited + 1);
        Ok(())
    });
}

#[test]
fn an_abandoned_proposal_is_not_retried() {
    check_abandoned_commands(1, 0);
}

#[test]
fn a_retry_omits_the_abandoned_commands() {
    check_abandoned_commands(3, 2);
}

#[test]
fn ten_times_the_sustainable_load_is_refused_without_effect() {
    const PEAK_RATE: usize = 20;
    const SECONDS: usize = 12;

    simulate(None, |world, shards: [Shard; 1]| async move {
        let before = leaders_and_terms(&shards);
        let mut calls = JoinSet::new();
        for _ in 0..10 * PEAK_RATE * SECONDS {
            let leader = shards[0][0].clone();
            calls.spawn(host::task(async move {
                let start = host::now();
                let result = leader.propose("x".repeat(BANDWIDTH / PEAK_RATE)).await;
                (result, host::now() - start)
            }));
            host::sleep(SECOND / (10 * PEAK_RATE) as u32).await;
        }

        let mut acknowledged = 0;
        let mut refusal_times = Vec::new();
        for (result, elapsed) in calls.join_all().await {
            match result {
                Ok(()) => acknowledged += 1,
                Err(Error::Overloaded) => refusal_times.push(elapsed),
                Err(error) => return Err(error),
            }
        }
        refusal_times.sort();

        let rate = acknowledged as f64 / (world.elapsed() - START).as_secs_f64();
        assert!(rate >= 0.8 * PEAK_RATE as f64, "{rate}");
        assert!(refusal_times[refusal_times.len() / 2] < SECOND / 20);
        assert_eq!(shards[0][0].read(|tally| tally.0).await?, acknowledged);
        assert_eq!(leaders_and_terms(&shards), before);
        Ok(())
    });
}

#[test]
fn a_group_serves_although_each_vote_outlasts_the_election_timeout() {
    let mut simulation = Simulation::new(crate::size("MPCAL_SEED", 1, 1));
    simulation
        .faults(Faults::none())
        .recovery_timeout(600 * SECOND);
    let (served, mut terms) = tokio::sync::mpsc::unbounded_channel();

    for id in 1..=3 {
        let served = served.clone();
        simulation.fault(
            SECOND / 4,
            Fault::SlowDisk(id.to_string(), SECOND, 300 * SECOND),
        );
        simulation.node(id.to_string(), move || {
            let served = served.clone();
            async move {
                let founders = (1..=3).map(|id| (id, format!("10.0.0.{id}:7000")));
                let config = Config::member(id, "data", founders).request_timeout(200 * SECOND);
                let replica = Replica::<Tally>::start(config).await?;

                replica.propose(String::new()).await?;
                served.send(replica.status().term).unwrap();
                Err::<(), _>(replica.stopped().await)
            }
        });
    }

    let run = simulation.run(|_| async move {
        for _ in 1..=3 {
            assert!(
                terms.recv().await > Some(2),
                "the first elections must fail"
            );
        }
        Ok::<_, Error>(())
    });
    run.outcome.unwrap();
}
