//! Tests of liveness mode and of permanent faults, on nodes that send each other a datagram every 500 ms.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::panic::catch_unwind;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host::{self, Access, DatagramSocket, Disk};
use parking_lot::Mutex;

use crate::simulation::world::NodeId;
use crate::simulation::{Failure, Faults, Liveness, PermanentFault, Simulation, World, check};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
const SECOND: Duration = Duration::from_secs(1);

/// The links over which a datagram has arrived, each as the names of its sender and its receiver.
type Deliveries = Arc<Mutex<BTreeSet<String>>>;

async fn node(index: usize, count: usize, deliveries: Deliveries) -> io::Result<()> {
    let address = |index: usize| SocketAddr::from(([10, 0, 0, index as u8], 7000));
    let socket = DatagramSocket::bind(address(index)).await?;
    let send = async {
        loop {
            for to in (0..count).filter(|to| *to != index) {
                socket.send_to(NAMES[index].as_bytes(), address(to)).await?;
            }
            host::sleep(SECOND / 2).await;
        }
    };
    let receive = async {
        loop {
            let mut sender = [0];
            socket.receive_from(&mut sender).await?;
            deliveries.lock().insert(format!(
                "{}{}",
                String::from_utf8_lossy(&sender),
                NAMES[index]
            ));
        }
    };
    tokio::select! { biased; result = receive => result, result = send => result }
}

fn add_nodes(simulation: &mut Simulation, count: usize) -> Deliveries {
    let deliveries = Deliveries::default();
    for (index, name) in NAMES.into_iter().enumerate().take(count) {
        let deliveries = deliveries.clone();
        simulation.node(name, move || node(index, count, deliveries.clone()));
    }
    simulation.faults(Faults::none());
    deliveries
}

/// Waits until the run has healed, and returns the links that work afterwards.
async fn working_links(world: &World, deliveries: &Deliveries) -> BTreeSet<String> {
    world.healed().await;
    host::sleep(SECOND).await;
    deliveries.lock().clear();
    host::sleep(SECOND).await;
    deliveries.lock().clone()
}

#[test]
fn each_permanent_fault_breaks_exactly_its_links() {
    let a = || "a".to_owned();
    let b = || "b".to_owned();
    for (fault, expected) in [
        (PermanentFault::Kill(a()), "bc cb"),
        (PermanentFault::PowerLoss(a()), "bc cb"),
        (PermanentFault::Pause(a()), "bc cb"),
        (PermanentFault::DiskLoss(a()), "ab ac ba bc ca cb"),
        (PermanentFault::Partition(a(), b()), "ac bc ca cb"),
        (PermanentFault::InboundPartition(a(), b()), "ab ac bc ca cb"),
        (
            PermanentFault::OutboundPartition(a(), b()),
            "ac ba bc ca cb",
        ),
    ] {
        let mut simulation = Simulation::new(1);
        let deliveries = add_nodes(&mut simulation, 3);
        let injected = fault.clone();
        let run = simulation.run(|world| async move {
            world.inject(injected);
            io::Result::Ok(Vec::from_iter(working_links(&world, &deliveries).await).join(" "))
        });
        assert_eq!(run.outcome.as_deref(), Ok(expected), "{fault}");
        assert_eq!(run.core, ["b", "c"]);
        assert_eq!(run.permanent_faults, [(Duration::ZERO, fault)]);
    }
}

#[test]
fn the_core_heals_and_the_other_faults_stay() {
    let cores = Mutex::new(BTreeSet::new());
    check(10, |mut simulation| {
        let deliveries = add_nodes(&mut simulation, 5);
        simulation.faults(Faults {
            during: 5 * SECOND,
            kills: 30.0,
            ..Faults::default()
        });
        let run = simulation
            .liveness(Liveness::majority())
            .run(|world| async move { io::Result::Ok(working_links(&world, &deliveries).await) });
        let links = run.outcome.as_ref().expect("the workload cannot fail");
        let is_in_core = |link: &&String| {
            link.chars()
                .all(|name| run.core.contains(&name.to_string()))
        };
        assert_eq!(
            (run.core.len(), links.iter().filter(is_in_core).count()),
            (3, 6)
        );
        assert_eq!(links.len() < 20, !run.permanent_faults.is_empty());
        cores.lock().insert(run.core.clone());
        run
    });
    assert!(cores.lock().len() > 3);
}

#[test]
fn the_temporary_faults_of_a_seed_do_not_change() {
    let plan = |liveness: Option<Liveness>| {
        let mut simulation = Simulation::new(3);
        add_nodes(&mut simulation, 3);
        simulation.faults(Faults {
            during: 20 * SECOND,
            ..Faults::default()
        });
        if let Some(liveness) = liveness {
            simulation.liveness(liveness);
        }
        let run = simulation.run(|world| async move {
            world.healed().await;
            io::Result::Ok(())
        });
        run.plan
    };
    assert!(!plan(None).0.is_empty());
    assert_eq!(plan(None), plan(Some(Liveness::majority())));
}

#[test]
fn the_settings_select_the_nodes_and_the_faults() {
    let only_disks = Liveness::core_of(1)
        .without_crashes()
        .without_pauses()
        .without_partitions()
        .with_disk_losses();
    let plan = only_disks
        .among(["a", "b"])
        .plan(1, &NAMES.map(str::to_owned), Duration::ZERO);
    let [(_, PermanentFault::DiskLoss(node))] = &plan.faults[..] else {
        panic!("{:?}", plan.faults)
    };
    assert_eq!(
        plan.core,
        [if node == "a" { "b" } else { "a" }, "c", "d", "e"]
    );
}

#[test]
#[should_panic(expected = "cannot choose a core of 6 nodes")]
fn a_core_cannot_be_larger_than_the_cluster() {
    Liveness::core_of(6).plan(1, &NAMES.map(str::to_owned), Duration::ZERO);
}

#[test]
fn a_report_names_the_seed_the_core_and_the_one_fault_that_matters() {
    let needs_every_link = |mut simulation: Simulation| {
        let deliveries = add_nodes(&mut simulation, 3);
        simulation
            .liveness(Liveness::core_of(1).among(["a", "b"]))
            .recovery_timeout(5 * SECOND);
        simulation.run(|world| async move {
            while working_links(&world, &deliveries).await.len() < 6 {}
            io::Result::Ok(())
        })
    };
    let panic = catch_unwind(|| check(5, needs_every_link)).expect_err("some link stays broken");
    let report = panic
        .downcast_ref::<String>()
        .expect("the report is a string");
    let (_, summary) = report
        .split_once("\nseed ")
        .expect("the report has the seed");
    assert!(
        summary.contains("did not finish within 5s after the core had healed\ncore: "),
        "{summary}"
    );
    let (_, faults) = summary
        .split_once("permanent faults:\n")
        .expect("the report has the faults");
    assert_eq!(
        faults
            .lines()
            .take_while(|line| line.starts_with("  "))
            .count(),
        1,
        "{summary}"
    );
}

#[test]
fn a_workload_that_does_not_wait_for_the_core_proves_nothing() {
    let mut simulation = Simulation::new(1);
    add_nodes(&mut simulation, 3);
    let run = simulation
        .liveness(Liveness::majority())
        .run(|_| async { io::Result::Ok(()) });
    assert!(
        matches!(run.outcome, Err(Failure::Unchecked(_))),
        "{:?}",
        run.outcome
    );
}

#[test]
fn a_disk_loss_removes_even_synced_files() {
    let mut simulation = Simulation::new(1);
    add_nodes(&mut simulation, 2);
    let run = simulation.run(|world| async move {
        let disks = [0, 1].map(|node| world.disk(NodeId(node)));
        let file = Path::new("file");
        for disk in disks {
            disk.open(file, Access::Create)?.sync()?;
            disk.sync_directory(Path::new("."))?;
        }
        world.inject(PermanentFault::DiskLoss("a".to_owned()));
        io::Result::Ok([disks[0].exists(file)?, disks[1].exists(file)?])
    });
    assert_eq!(run.outcome, Ok([false, true]));
}
