//! A comparison of the simulator's lost disks with those of the checker.

use std::time::Duration;

use mpcal_check::simulation::{
    Failure, Fault, Faults, PermanentFault, SimulatedCluster, Simulation, World,
};
use mpcal_check::{Interpreted, SearchOptions, Verdict};
use mpcal_compiler::{Compilation, Options, Scenario, Source};
use mpcal_runtime::deploy::LostData;
use tokio::time::sleep;

pub(crate) mod stamps {
    mpcal_runtime::include_model!("stamps");
}

const SECOND: Duration = Duration::from_secs(1);

fn model(invariant: &str, lost_disks: u8) -> Interpreted {
    let configuration =
        format!("CONSTANT MaxRequests = 4 INVARIANT {invariant} CHECK_DEADLOCK FALSE");
    let options = Options {
        configuration: Some(Source::new("stamps.cfg", configuration)),
        ..Options::default()
    };
    let scenario = Scenario {
        crashes: Some(1),
        lost_disks,
        ..Scenario::default()
    };

    let source = Source::new("stamps.tla", include_str!("../../models/stamps.tla"));
    Interpreted::new(&Compilation::new(source, &|_| None, options).with_scenario(scenario)).unwrap()
}

fn is_violated(model: &Interpreted) -> bool {
    let mut options = SearchOptions::default();
    options.limits.deadlock = false;
    match model.check(&options, &|_| {}).unwrap().verdict {
        Verdict::Holds => false,
        Verdict::Violated(Some(_), _) => true,
        _ => panic!("the search has no verdict on the invariant"),
    }
}

async fn issue(cluster: &SimulatedCluster) -> Result<(), String> {
    let issuer = cluster.process::<stamps::IssuerHandle>(1).await;
    let requests = issuer.requests().map_err(|error| error.to_string())?;
    let reply = requests.call(1, SECOND).await;
    reply.map(drop).map_err(|error| error.to_string())
}

/// Issues two numbers before `victim` loses its disk, and two afterwards. The second is filed at two seconds.
async fn workload(world: World, cluster: SimulatedCluster, victim: &str) -> Result<(), String> {
    issue(&cluster).await?;
    sleep(2 * SECOND - world.elapsed()).await;
    issue(&cluster).await?;
    sleep(SECOND / 4).await;

    world.inject(PermanentFault::DiskLoss(victim.to_owned()));
    sleep(10 * SECOND).await;
    issue(&cluster).await?;
    issue(&cluster).await?;
    sleep(10 * SECOND).await;
    Ok(())
}

/// Runs the workload with a `fault` that begins just before the second number.
fn simulate(
    model: &Interpreted,
    victim: &'static str,
    fault: Option<Fault>,
) -> Result<(), Failure> {
    let deployment = stamps::deployment();
    let mut layout = deployment.loopback(7000).unwrap();
    layout.settings.lost_data = Some(LostData::Continue);

    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy_cluster(&deployment, &layout);
    simulation.faults(Faults::none()).invariants_of(model);
    if let Some(fault) = fault {
        simulation.fault(2 * SECOND - SECOND / 10, fault);
    }
    simulation
        .run(|world| workload(world, cluster, victim))
        .outcome
}

/// Returns the faults that leave the second number unacknowledged, and undelivered.
fn delays() -> [Option<Fault>; 3] {
    let deaf = |node: &str| Some(Fault::Deaf(node.to_owned(), SECOND));
    [None, deaf("issuer"), deaf("keeper")]
}

#[test]
fn the_simulator_finds_the_violations_that_the_checker_finds() {
    for (invariant, victim, cause) in [
        ("Ahead", "issuer", "issuer restarts without its disk"),
        ("Unique", "issuer", "takes file"),
        ("Complete", "keeper", "keeper restarts without its disk"),
    ] {
        assert!(!is_violated(&model(invariant, 0)), "{invariant}");
        let model = model(invariant, 1);
        assert!(is_violated(&model), "{invariant}");

        let outcome = simulate(&model, victim, None);
        assert!(
            matches!(&outcome, Err(Failure::Invariant(name, report)) if name == invariant && report.contains(cause)),
            "{invariant}: {outcome:?}"
        );
    }
}

#[test]
fn the_simulator_finds_no_violation_where_the_checker_finds_none() {
    let model = model("Genuine", 1);
    assert!(!is_violated(&model));

    // The invariant reads the link, so a repeated or lost message that the observer cannot explain fails the run.
    for victim in ["issuer", "keeper"] {
        for fault in delays() {
            let outcome = simulate(&model, victim, fault.clone());
            assert!(outcome.is_ok(), "{victim}, {fault:?}: {outcome:?}");
        }
    }
}

#[test]
fn a_node_without_its_disk_gets_an_unacknowledged_message_again() {
    let model = model("Forgets", 1);
    assert!(is_violated(&model));

    let [none, unacknowledged, _] = delays();
    assert!(simulate(&model, "keeper", none).is_ok());
    let outcome = simulate(&model, "keeper", unacknowledged);
    assert!(
        matches!(outcome, Err(Failure::Invariant(..))),
        "{outcome:?}"
    );
}
