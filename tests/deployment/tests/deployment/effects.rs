//! Nodes with an `Effect` and with history variables, in simulations and in trace validation.

use std::fs;
use std::time::Duration;

use mpcal_check::simulation::{self, Failure, Faults, Run, Simulation};
use mpcal_check::trace::{self, Recording, ValidationOptions, Verdict};
use mpcal_check::{Interpreted, ProgressCheck};
use mpcal_runtime::StepLog;
use mpcal_runtime::deploy::Cluster;
use tokio::time::sleep;

use crate::simulation::{crashes, interpreted};

mod tolls {
    mpcal_runtime::include_model!("tolls");
}

const SECOND: Duration = Duration::from_secs(1);

fn model(invariants: &str) -> Interpreted {
    let configuration = format!("INVARIANTS {invariants}");
    interpreted(include_str!("../../models/tolls.tla"), &configuration)
}

/// Returns booths whose bank refuses every call of the first booth for its third trip. It says that all other trips were
/// charged before, which the model's initial world does not allow.
fn booths() -> (tolls::Deployment, Cluster<tolls::Constants>) {
    let deployment = tolls::deployment().call_payments(|trip| async move {
        if trip == (1, 3) {
            return Err("the bank is down".into());
        }
        Ok(true)
    });
    let cluster = deployment.loopback(7000).unwrap().timer("tick", SECOND / 4);
    (deployment, cluster)
}

fn run(mut simulation: Simulation, faults: Faults, model: &Interpreted) -> Run<()> {
    let (deployment, cluster) = booths();
    simulation.deploy_cluster(&deployment, &cluster);
    simulation
        .faults(faults)
        .invariants_of(model)
        .run(|world| async move {
            world.healed().await;
            sleep(3 * SECOND).await;
            Ok::<_, Failure>(())
        })
}

#[test]
fn history_variables_follow_the_steps_that_survive_crashes() {
    let model = model("LogIsComplete LogIsOrdered CallsWhileCharging");
    simulation::check(20, |simulation| run(simulation, crashes(), &model));
}

#[test]
fn an_invariant_over_a_history_variable_is_violated() {
    let outcome = run(Simulation::new(1), Faults::none(), &model("NeverRetries")).outcome;
    assert!(
        matches!(&outcome, Err(Failure::Invariant(name, report)) if name == "NeverRetries" && report.contains("attempts = ")),
        "{outcome:?}"
    );
}

#[test]
fn an_invariant_over_a_world_is_not_passed() {
    let outcome = run(Simulation::new(1), Faults::none(), &model("PaidIsCharged")).outcome;
    assert!(
        matches!(&outcome, Err(Failure::Unchecked(why)) if why.contains("PaidIsCharged reads bank, which is the world")),
        "{outcome:?}"
    );
}

#[test]
fn a_call_that_never_returns_is_a_hang() {
    let deployment = tolls::deployment().call_payments(|_| std::future::pending());
    let cluster = deployment.loopback(7000).unwrap().timer("tick", SECOND / 4);
    let mut simulation = Simulation::new(1);
    simulation.deploy_cluster(&deployment, &cluster);
    simulation.faults(Faults::none());

    // The check ends before the call times out.
    let progress = ProgressCheck::new(&mut simulation, &model("LogIsComplete"));
    let run = simulation.run(|world| async move { progress.check(&world, SECOND).await });
    let message = run.outcome.unwrap_err().to_string();
    assert!(message.contains("is stuck at serve"), "{message}");
}

#[test]
fn a_run_is_valid_whatever_its_calls_return() {
    let logs = tempfile::tempdir().unwrap();
    let directory = logs.path().to_owned();
    let (deployment, cluster) = booths();
    let cluster = cluster.record_steps(move |node| StepLog::create(directory.join(node)));

    let mut simulation = Simulation::new(1);
    simulation.deploy_cluster(&deployment, &cluster);
    let run = simulation.faults(Faults::none()).run(|_| async {
        sleep(3 * SECOND).await;
        Ok::<_, Failure>(())
    });
    run.outcome.unwrap();
    drop(cluster);

    let files = fs::read_dir(logs.path()).unwrap().map(|entry| {
        let path = entry.unwrap().path();
        (path.display().to_string(), fs::read(path).unwrap())
    });
    let recording = Recording::read(&files.collect::<Vec<_>>()).unwrap();
    let model = model("LogIsComplete PaidIsCharged");
    let validation = trace::validate_run(
        &model,
        &recording,
        &ValidationOptions::default(),
        &mut |_| {},
    )
    .unwrap();

    assert!(
        matches!(validation.verdict, Verdict::Explained { steps: 20.., .. }),
        "{validation:?}"
    );
    let names_invariant = |line: &String| line.contains("the invariant PaidIsCharged");
    assert!(
        validation.unchecked.iter().any(names_invariant),
        "{validation:?}"
    );
}
