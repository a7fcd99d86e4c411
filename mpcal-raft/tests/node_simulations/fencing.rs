//! A deposed leader, which runs on for a while, must show nothing.
//!
//! In most tests, the leader is frozen and cut off from the other replicas, which then change register 1 from 1 to 2. The leader
//! wakes up with work that would show the value 1.

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::{BoxError, Cluster, ResourceSettings};
use mpcal_runtime::host;
use mpcal_sim::simulation::{Fault, Faults, SimulatedCluster, Simulation, World};
use mpcal_test_support::env_number;
use parking_lot::Mutex;

use crate::orders::{self, FrontHandle, Orders, StoreHandle};
use crate::register::{AuditorHandle, Constants, ServerHandle};
use crate::registers::{self, REPLICAS, SECOND, call, put, query, server};

/// The arguments of the calls to the service, each with `true` if it has run to its end.
type Calls = Arc<Mutex<Vec<(i64, bool)>>>;

struct Scene {
    world: World,
    cluster: SimulatedCluster,
    /// The replica that is deposed.
    old: ServerHandle,
    calls: Calls,
}

impl Scene {
    async fn until(&self, seconds: f64) {
        host::sleep(Duration::from_secs_f64(seconds).saturating_sub(self.world.elapsed())).await;
    }

    /// Waits until the leader is frozen and a successor has changed the register.
    async fn depose(&self) {
        self.until(3.1).await;
        put(&server(&self.cluster, REPLICAS[1]).await, 1, 2).await;
        assert!(
            self.world.elapsed() < 8 * SECOND,
            "the old leader has woken up too early"
        );
        self.until(7.9).await;
    }

    async fn request(&self, op: &str, number: i64, limit: Duration) -> Option<i64> {
        call(&self.old, op, 1, number, limit).await
    }
}

/// Runs `test` with one seed, or with `MPCAL_SIMULATIONS` of them. A call to the service takes `call_time`, and only one runs at a time.
fn run(call_time: Duration, test: impl AsyncFn(Scene)) {
    for seed in 0..env_number("MPCAL_SIMULATIONS").unwrap_or(1) {
        let calls = Calls::default();
        let recorded = calls.clone();
        let deployment = registers::deployment().call_service(move |value| {
            let calls = recorded.clone();
            async move {
                let position = calls.lock().len();
                calls.lock().push((value, false));
                host::sleep(call_time).await;
                calls.lock()[position].1 = true;
                Ok::<_, BoxError>(true)
            }
        });

        let mut simulation = Simulation::new(seed);
        let cluster = simulation.deploy_cluster(&deployment, &with_one_call(registers::layout()));
        // The old leader still reaches the auditor.
        let others = REPLICAS[1..].iter().map(|name| (*name).to_owned());
        simulation
            .faults(Faults::none())
            .fault(3 * SECOND, Fault::Pause(REPLICAS[0].to_owned(), 5 * SECOND))
            .fault(
                7 * SECOND + SECOND / 2,
                Fault::Split(others.collect(), 5 * SECOND),
            );

        let test = &test;
        let run = simulation.run(|world| async move {
            let old = server(&cluster, REPLICAS[0]).await;
            put(&old, 1, 1).await;
            assert!(old.node().is_leader());
            test(Scene {
                world,
                cluster,
                old,
                calls,
            })
            .await;
            Ok::<_, String>(())
        });
        assert_eq!(run.outcome, Ok(()), "seed {seed}");
    }
}

fn with_one_call(mut cluster: Cluster<Constants>) -> Cluster<Constants> {
    let mut settings = ResourceSettings::default();
    settings.concurrency = Some(1);
    settings.timeout = Some(60 * SECOND);
    cluster
        .settings
        .resources
        .insert("service".to_owned(), settings);
    cluster
}

#[test]
fn a_step_that_only_reads_gets_no_reply() {
    run(Duration::ZERO, async |scene| {
        scene.depose().await;
        assert_eq!(call(&scene.old, "get", 1, 0, 3 * SECOND).await, None);
    });
}

#[test]
fn a_write_is_neither_acknowledged_nor_stored() {
    run(Duration::ZERO, async |scene| {
        scene.depose().await;
        assert_eq!(call(&scene.old, "put", 1, 3, 3 * SECOND).await, None);
        scene.world.healed().await;
        assert_eq!(query(&scene.old, 1).await, Some(2));
    });
}

#[test]
fn a_query_waits_for_the_successor() {
    run(Duration::ZERO, async |scene| {
        assert_eq!(query(&scene.old, 1).await, Some(1));
        scene.depose().await;
        assert_eq!(query(&scene.old, 1).await, Some(2));
    });
}

#[test]
fn a_subscription_ends_without_an_event() {
    run(Duration::ZERO, async |scene| {
        let ((), mut events) = scene
            .old
            .changes()
            .unwrap()
            .subscribe(1, |_| ())
            .await
            .unwrap();
        scene.depose().await;
        scene.request("announce", 1, SECOND / 4).await;
        assert!(events.receive().await.is_err());
    });
}

#[test]
fn no_message_is_sent() {
    run(Duration::ZERO, async |scene| {
        assert_eq!(scene.request("announce", 1, SECOND).await, Some(1));
        scene.depose().await;
        scene.request("announce", 2, 3 * SECOND).await;

        scene.world.healed().await;
        let auditor: AuditorHandle = scene.cluster.process("auditor").await;
        assert_eq!(auditor.query(|state| state.heard.len()).await, Ok(1));
    });
}

#[test]
fn no_call_starts() {
    run(Duration::ZERO, async |scene| {
        scene.depose().await;
        scene.request("call", 1, 3 * SECOND).await;
        assert_eq!(*scene.calls.lock(), []);
    });
}

#[test]
fn a_queued_call_does_not_start() {
    run(2 * SECOND, async |scene| {
        scene.until(2.5).await;
        for number in 1..=2 {
            assert_eq!(scene.request("call", number, SECOND).await, Some(1));
        }
        scene.depose().await;
        scene.world.healed().await;
        assert_eq!(scene.calls.lock().len(), 1);
    });
}

#[test]
fn a_running_call_is_cancelled() {
    run(10 * SECOND, async |scene| {
        assert_eq!(scene.request("call", 1, SECOND).await, Some(1));
        scene.depose().await;
        scene.until(20.0).await;
        assert_eq!(*scene.calls.lock(), [(1, false)]);
    });
}

/// The leader consumes the message, but only its successor can store the result.
#[test]
fn no_message_is_acknowledged() {
    let deployment = orders::deployment().replicate(mpcal_raft::replication());
    let layout = deployment.loopback(7000).unwrap().replicate("store", 3);
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy_cluster(&deployment, &layout);
    let followers = vec!["store.2".to_owned(), "store.3".to_owned()];
    simulation
        .faults(Faults::none())
        .fault(3 * SECOND, Fault::Split(followers, 3 * SECOND));

    let run = simulation.run(|world| async move {
        let front: FrontHandle = cluster.process("front").await;
        let put = async |id: &str| {
            let request = orders::Request::Put {
                id: id.into(),
                order: Orders::new(crate::Order { quantity: 1 }),
                request_id: 0,
            };
            front
                .requests()
                .unwrap()
                .call(request, 20 * SECOND)
                .await
                .map(drop)
        };
        put("before").await.unwrap();

        host::sleep(3 * SECOND + SECOND / 100 - world.elapsed()).await;
        let old = registers::node::<orders::Constants>(&cluster, "store.1").await;
        assert!(old.is_leader());
        put("during").await.unwrap();

        let store: StoreHandle = old.process("store").unwrap();
        assert_eq!(store.query(|state| state.stored.len()).await, Ok(2));
        Ok::<_, String>(())
    });
    assert_eq!(run.outcome, Ok(()));
}

/// The backup connects to the leader in time, and a frozen auditor delays its cut until the leader is cut off.
#[test]
fn a_backup_waits_for_the_successor() {
    // The leader must not step down before the cut.
    let mut layout = registers::layout();
    layout.settings.election_timeout = 2 * SECOND;

    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy_cluster(&registers::deployment(), &layout);
    let followers = REPLICAS[1..].iter().map(|name| (*name).to_owned());
    let frozen = Fault::Pause("auditor".to_owned(), 11 * SECOND / 20);
    simulation
        .faults(Faults::none())
        .fault(19 * SECOND / 2, frozen)
        .fault(
            10 * SECOND,
            Fault::Partition(followers.collect(), 5 * SECOND),
        );

    let run = simulation.run(|world| async move {
        put(&server(&cluster, REPLICAS[0]).await, 1, 1).await;
        host::sleep(39 * SECOND / 4 - world.elapsed()).await;

        let backup = registers::deployment().backup(&layout, "backup");
        backup.await.unwrap();
        assert!(world.elapsed() > 15 * SECOND, "{:?}", world.elapsed());
        Ok::<_, String>(())
    });
    assert_eq!(run.outcome, Ok(()));
}
