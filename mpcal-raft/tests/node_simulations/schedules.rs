//! Seeded schedules of kills, power losses, frozen leaders, partitions, wiped disks and upgrades.
//!
//! `MPCAL_SIMULATIONS` sets the number of schedules of each test.

use std::cell::Cell;
use std::path::Path;

use futures_util::future::join_all;
use mpcal_check::Interpreted;
use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::deploy::{Cluster, Deployable, Deployment};
use mpcal_runtime::host;
use mpcal_sim::simulation::{
    self, Fault, Faults, PermanentFault, SimulatedCluster, Simulation, World,
};

use crate::history::{History, Input, Register};
use crate::orders::{self, FrontHandle, Orders, StoreHandle};
use crate::register;
use crate::registers::{self, REPLICAS, SECOND, node};

const DURATION: std::time::Duration = std::time::Duration::from_secs(12);

const STORES: [&str; 3] = ["store.1", "store.2", "store.3"];

/// Deploys `cluster` with random faults. Every other seed also upgrades it, to a version whose log the first cannot read.
fn deploy<M: Deployable>(
    simulation: &mut Simulation,
    deployment: &Deployment<M>,
    mut cluster: Cluster<M::Constants>,
    replicas: &[&str; 3],
) -> SimulatedCluster {
    let seed = simulation.seed();
    cluster.settings.log.compact_at = [1 << 10, 1 << 20][seed as usize / 2 % 2];
    let simulated = simulation.deploy_cluster(deployment, &cluster);
    if seed % 2 == 1 {
        cluster.settings.log.schema = 1;
        cluster.settings.log.migrate = Some(|_, _, _, bytes| Ok(bytes.to_vec()));
        simulation.upgrade_cluster(&simulated, deployment, &cluster);
    }

    let faults = Faults::default()
        .with_during(DURATION)
        .with_kills(10.0)
        .with_power_losses(8.0)
        .with_pauses(10.0)
        .with_deafness(8.0)
        .with_splits(4.0)
        .with_ambushes(3.0);
    // The founder leads until the first failover.
    let frozen = Fault::Pause(replicas[0].to_owned(), 3 * SECOND / 2);
    simulation
        .faults(faults.varied(seed))
        .fault(2 * SECOND, frozen);
    simulated
}

/// Wipes two of `replicas` in turn, each at a time at which all three have the data.
async fn wipe<C: Send + Sync + 'static>(
    world: &World,
    cluster: &SimulatedCluster,
    replicas: &[&'static str; 3],
) {
    let all_vote = async || {
        for name in replicas {
            while !votes::<C>(cluster, name).await {
                host::sleep(SECOND / 5).await;
            }
        }
    };

    let first = world.random_below(3) as usize;
    for round in 0..2 {
        world.wait(DURATION / 2).await;
        all_vote().await;
        world.inject(PermanentFault::DiskLoss(
            replicas[(first + round) % 3].to_owned(),
        ));
        host::sleep(SECOND / 2).await;
    }
    all_vote().await;
}

async fn votes<C: Send + Sync + 'static>(cluster: &SimulatedCluster, name: &str) -> bool {
    let report = node::<C>(cluster, name).await.report().await;
    serde_json::to_value(report).unwrap()["replica"]["is_voter"] == true
}

/// Runs three clients until `disturb` has ended and the faults have healed, and then reads all keys once more.
///
/// `operate` makes an operation through a random replica. Its flag selects a query in place of a call.
async fn run_clients(
    world: &World,
    register: Register,
    disturb: impl Future<Output = ()>,
    operate: impl AsyncFn(Input, bool) -> Option<i64>,
) -> Result<(), String> {
    let history = History::default();
    let is_over = Cell::new(false);
    let last_value = Cell::new(0);
    // The keys move on, so that each has a short history with few unknown outcomes.
    let newest_key = || last_value.get() / 4 + 1;

    let client = async || {
        while !is_over.get() {
            let key = newest_key() - world.random_below(2) as i64;
            let put =
                (world.random_below(3) == 0).then(|| last_value.replace(last_value.get() + 1) + 1);
            history
                .record(
                    world,
                    (key, put),
                    operate((key, put), world.random_below(2) == 0),
                )
                .await;
            world.wait(SECOND / 3).await;
        }
    };
    let end = async {
        disturb.await;
        world.healed().await;
        host::sleep(3 * SECOND).await;
        is_over.set(true);
    };
    tokio::join!(biased; join_all([client(), client(), client()]), end);

    for key in 0..=newest_key() {
        while history
            .record(world, (key, None), operate((key, None), key % 2 == 0))
            .await
            .is_none()
        {}
    }
    history.check(register)
}

#[test]
fn registers_are_linearizable() {
    simulation::check(1, |mut simulation| {
        let cluster = deploy(
            &mut simulation,
            &registers::deployment(),
            registers::layout(),
            &REPLICAS,
        );
        simulation.run(|world| async move {
            let operate = async |(key, put): Input, is_query| {
                let server =
                    registers::server(&cluster, REPLICAS[world.random_below(3) as usize]).await;
                match put {
                    Some(value) => registers::call(&server, "put", key, value, 2 * SECOND).await,
                    None if is_query => host::timeout(2 * SECOND, registers::query(&server, key))
                        .await
                        .ok()?,
                    None => registers::call(&server, "get", key, 0, 2 * SECOND).await,
                }
            };
            let disturb = wipe::<register::Constants>(&world, &cluster, &REPLICAS);
            run_clients(&world, Register::LastPutWins, disturb, operate).await
        })
    });
}

fn checked_orders() -> Interpreted {
    let source = |extension| {
        let path = Path::new("../tests/benches/services/orders").with_extension(extension);
        Source::new(
            path.display().to_string(),
            std::fs::read_to_string(path).unwrap(),
        )
    };
    let options = Options {
        configuration: Some(source("cfg")),
        ..Options::default()
    };
    Interpreted::new(&Compilation::new(source("tla"), &|_| None, options)).unwrap()
}

async fn order(front: &FrontHandle, (key, put): Input) -> Option<i64> {
    let id = key.to_string().into();
    let request = match put {
        None => orders::Request::Get { id, request_id: 0 },
        Some(quantity) => orders::Request::Put {
            id,
            order: Orders::new(crate::Order { quantity }),
            request_id: 0,
        },
    };
    let reply = front
        .requests()
        .ok()?
        .call(request, 2 * SECOND)
        .await
        .ok()?;
    Some(reply.order.map_or(0, |order| order.quantity))
}

#[test]
fn the_tutorials_store_keeps_its_invariant() {
    let checked = checked_orders();
    simulation::check(1, |mut simulation| {
        let deployment = orders::deployment().replicate(mpcal_raft::replication());
        let mut layout = deployment.loopback(7000).unwrap().replicate("store", 3);
        if simulation.seed() % 3 > 0 {
            layout = layout.replicate("front", 3);
        }
        let fronts = layout
            .nodes
            .iter()
            .find(|node| node.name == "front")
            .unwrap()
            .replica_names();
        let cluster = deploy(&mut simulation, &deployment, layout, &STORES);

        simulation.invariants_of(&checked).run(|world| async move {
            let any = async |names: &[&str]| {
                node::<orders::Constants>(
                    &cluster,
                    names[world.random_below(names.len() as u64) as usize],
                )
                .await
            };
            let fronts = Vec::from_iter(fronts.iter().map(String::as_str));
            let operate = async |(key, put): Input, is_query: bool| {
                if put.is_some() || !is_query {
                    return order(&any(&fronts).await.process("front").unwrap(), (key, put)).await;
                }
                let store: StoreHandle = any(&STORES).await.process("store").unwrap();
                let query = store.query(|state| {
                    state
                        .stored
                        .get(&key.to_string().into())
                        .map_or(0, |order| order.quantity)
                });
                host::timeout(2 * SECOND, query).await.ok()?.ok()
            };
            let disturb = wipe::<orders::Constants>(&world, &cluster, &STORES);
            run_clients(&world, Register::FirstPutWins, disturb, operate).await
        })
    });
}
