//! The behaviour of replicas towards their callers and their operator.

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, Cluster, SubscriptionEnd};
use mpcal_runtime::host;
use mpcal_sim::simulation::{
    Failure, Fault, Faults, PermanentFault, SimulatedCluster, Simulation, World,
};

use crate::register::{self, AuditorHandle, Constants, ServerHandle};
use crate::registers::{
    self, NODE, REPLICAS, SECOND, call, layout, leader, node, put, query, server,
};

type Inject = fn(String) -> PermanentFault;

fn simulate(
    layout: &Cluster<Constants>,
    prepare: impl FnOnce(&mut Simulation, &SimulatedCluster),
    test: impl AsyncFnOnce(World, SimulatedCluster),
) -> Result<(), Failure> {
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy_cluster(&registers::deployment(), layout);
    prepare(simulation.faults(Faults::none()), &cluster);
    let run = simulation.run(|world| async move {
        test(world, cluster).await;
        Ok::<_, String>(())
    });
    run.outcome
}

fn run(test: impl AsyncFnOnce(World, SimulatedCluster)) {
    simulate(&layout(), |_, _| (), test).unwrap();
}

#[test]
fn every_replica_takes_calls_queries_and_subscriptions() {
    run(async |_, cluster| {
        let mut subscriptions = Vec::new();
        for name in REPLICAS {
            let changes = server(&cluster, name).await.changes().unwrap();
            subscriptions.push(
                changes
                    .subscribe(1, |state| state.values.len())
                    .await
                    .unwrap(),
            );
        }

        for (value, writer) in (1..).zip(REPLICAS) {
            put(&server(&cluster, writer).await, 1, value).await;
            for reader in REPLICAS {
                assert_eq!(query(&server(&cluster, reader).await, 1).await, Some(value));
            }
        }
        for (count, mut events) in subscriptions {
            assert_eq!(count, 0);
            for value in 1..=3 {
                assert_eq!(events.receive().await, Ok(value));
            }
        }
    });
}

#[test]
fn a_failover_ends_a_followers_subscription() {
    run(async |world, cluster| {
        let follower = server(&cluster, REPLICAS[1]).await;
        let changes = follower.changes().unwrap();
        let ((), mut events) = changes.subscribe(1, |_| ()).await.unwrap();
        put(&follower, 1, 7).await;

        world.inject(PermanentFault::Pause(REPLICAS[0].to_owned()));
        assert_eq!(events.receive().await, Ok(7));
        assert_eq!(events.receive().await, Err(SubscriptionEnd::Stopped));
        let (value, _) = changes
            .subscribe(1, |state| state.values.get(&1).copied())
            .await
            .unwrap();
        assert_eq!(value, Some(7));
    });
}

#[test]
fn a_successor_serves_callers_and_peers_within_a_second() {
    // A killed process closes its connections, so its followers do not wait for the election timeout.
    let faults: [(Inject, _); 3] = [
        (PermanentFault::Kill, layout().settings.election_timeout),
        (PermanentFault::PowerLoss, SECOND),
        (PermanentFault::Pause, SECOND),
    ];
    for (fault, limit) in faults {
        run(async |world, cluster| {
            let follower = server(&cluster, REPLICAS[2]).await;
            let auditor: AuditorHandle = cluster.process("auditor").await;
            put(&follower, 1, 7).await;

            let start = world.elapsed();
            world.inject(fault(REPLICAS[0].to_owned()));
            while call(&follower, "announce", 1, 1, 10 * SECOND)
                .await
                .is_none()
            {}
            while auditor.query(|state| state.heard.is_empty()).await.unwrap() {
                host::sleep(Duration::from_millis(10)).await;
            }
            assert!(
                world.elapsed() - start < limit,
                "{:?}",
                world.elapsed() - start
            );
        });
    }
}

#[test]
fn a_wiped_majority_founds_no_second_group() {
    run(async |world, cluster| {
        put(&server(&cluster, REPLICAS[0]).await, 1, 7).await;
        world.inject(PermanentFault::Pause(REPLICAS[2].to_owned()));
        for name in &REPLICAS[..2] {
            world.inject(PermanentFault::DiskLoss((*name).to_owned()));
        }

        host::sleep(10 * SECOND).await;
        let wiped = server(&cluster, REPLICAS[0]).await;
        let error = wiped.query(|_| ()).await.unwrap_err().to_string();
        assert!(error.contains("has no data, and waits for"), "{error}");
    });
}

#[test]
fn a_version_leads_only_if_a_majority_has_it() {
    let mut next = layout();
    next.settings.log.schema = 1;
    next.settings.log.migrate = Some(|_, _, _, bytes| Ok(bytes.to_vec()));
    let upgrade = |simulation: &mut Simulation, _: &SimulatedCluster| {
        simulation.upgrade_at(3 * SECOND, REPLICAS[1], move || {
            let next = next.clone();
            async move { registers::deployment().run_node(&next, REPLICAS[1]).await }
        });
        // Each election is between the new version and an old one.
        for round in 0..6 {
            let old = REPLICAS[round % 2 * 2].to_owned();
            simulation.fault(
                (5 + 3 * round as u32) * SECOND,
                Fault::Kill(old, 2 * SECOND),
            );
        }
    };

    let outcome = simulate(&layout(), upgrade, async |world, cluster| {
        for round in 0..6 {
            host::sleep(((5 + 3 * round as u32) * SECOND + SECOND / 10) - world.elapsed()).await;
            let survivor = REPLICAS[2 - round % 2 * 2];
            put(&server(&cluster, survivor).await, 1, round as i64).await;
            assert_eq!(leader::<Constants>(&cluster, &[survivor]).await, survivor);
        }
    });
    outcome.unwrap();
}

#[test]
fn each_shard_fails_over() {
    let mut sharded = layout();
    sharded.settings.shards = 3;
    let shard = async |cluster: &SimulatedCluster, name, index| -> ServerHandle {
        let node = node::<Constants>(cluster, name).await;
        node.shard(index).unwrap().process(NODE).unwrap()
    };

    let outcome = simulate(
        &sharded,
        |_, _| (),
        async |world, cluster| {
            for (index, name) in REPLICAS.into_iter().enumerate() {
                put(&shard(&cluster, name, index).await, 1, 10 + index as i64).await;
            }
            world.inject(PermanentFault::PowerLoss(REPLICAS[0].to_owned()));

            for index in 0..3 {
                let server = shard(&cluster, REPLICAS[1], index).await;
                assert_eq!(query(&server, 1).await, Some(10 + index as i64));
                assert!(call(&server, "announce", 1, 1, SECOND).await.is_some());

                host::sleep(SECOND).await;
                let auditor = node::<Constants>(&cluster, "auditor")
                    .await
                    .shard(index)
                    .unwrap();
                let auditor: AuditorHandle = auditor.process("auditor").unwrap();
                assert_eq!(auditor.query(|state| state.heard.len()).await, Ok(1));
            }
        },
    );
    outcome.unwrap();
}

#[test]
fn a_replica_has_no_variable_handle_and_no_log() {
    run(async |_, cluster| {
        let server = server(&cluster, REPLICAS[0]).await;
        let refusal = server.values().err().unwrap().to_string();
        assert!(refusal.contains("use `query`"), "{refusal}");
        let refusal = server.node().wal().err().unwrap().to_string();
        assert!(refusal.contains("also run on followers"), "{refusal}");
    });
}

#[tokio::test]
async fn what_cannot_be_replicated_is_refused_at_the_start() {
    let refusal = async |deployment: register::Deployment, cluster: Cluster<Constants>| {
        deployment
            .start(&cluster, REPLICAS[0])
            .await
            .err()
            .unwrap()
            .to_string()
    };
    let loopback = || registers::deployment().loopback(7000).unwrap();

    let error = refusal(registers::deployment(), loopback().replicate(NODE, 2)).await;
    assert!(
        error.contains("it needs 3 to 9 replicas, and has 2"),
        "{error}"
    );

    let bound = registers::deployment().bind_replies(BindContext::output);
    let error = refusal(bound, layout()).await;
    assert!(
        error.contains("has a resource from a `bind_` method"),
        "{error}"
    );
}
