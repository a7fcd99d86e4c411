//! The check that a simulated process is stuck only where its model can be stuck.

use std::time::Duration;

use mpcal_check::ProgressCheck;
use mpcal_check::simulation::{Failure, Fault, Faults, Simulation};

use crate::simulation::{branches, interpreted, patrol, pay};

mod overdue {
    mpcal_runtime::include_model!("overdue");
}

const SECOND: Duration = Duration::from_secs(1);
const OVERDUE: &str = include_str!("../../models/overdue.tla");

fn check(mut simulation: Simulation, text: &str) -> Result<(), Failure> {
    let model = interpreted(text, "");
    simulation.faults(Faults::none());

    let progress = ProgressCheck::new(&mut simulation, &model);
    let run = simulation.run(|world| async move { progress.check(&world, 15 * SECOND).await });
    run.outcome
}

fn overdue_worker(tick: Duration) -> Simulation {
    let deployment = overdue::deployment();
    let cluster = deployment
        .loopback(7000)
        .unwrap()
        .timer("tick", tick)
        .timer("leases", SECOND);

    let mut simulation = Simulation::new(1);
    simulation.deploy_cluster(&deployment, &cluster);
    simulation
}

#[track_caller]
fn assert_fails(outcome: Result<(), Failure>, expected: &str) {
    let message = outcome.unwrap_err().to_string();
    assert!(message.contains(expected), "{message}");
}

#[test]
fn a_process_may_be_stuck_on_the_answers_that_its_environment_holds() {
    assert_eq!(check(overdue_worker(3 * SECOND), OVERDUE), Ok(()));

    let lenient = OVERDUE.replace("await ~deadline", "await deadline");
    assert_fails(
        check(overdue_worker(3 * SECOND), &lenient),
        "is stuck at finish (model.tla:11)",
    );
}

#[test]
fn a_timer_that_never_fires_is_a_hang() {
    assert_fails(
        check(overdue_worker(3600 * SECOND), OVERDUE),
        "is stuck at work",
    );
}

#[test]
fn a_wait_on_a_custom_macro_is_not_passed() {
    let custom =
        "mapping macro Never { read { yield $variable; } write { yield $value; } } archetype";
    let text = OVERDUE
        .replace("archetype", custom)
        .replace("tick via Timer", "tick via Never");
    assert_fails(
        check(overdue_worker(3600 * SECOND), &text),
        "it uses tick, which is behind a mapping macro",
    );
}

#[test]
fn a_process_may_wait_for_lost_messages() {
    let mut simulation = Simulation::new(1);
    simulation
        .deploy(&patrol::deployment().call_archive(|_| async { Ok(true) }))
        .never_restart();
    simulation.partition(SECOND, ["guard"], 5 * SECOND);
    simulation.fault(5 * SECOND, Fault::Kill("guard".to_owned(), SECOND));

    assert_eq!(
        check(simulation, include_str!("../../models/patrol.tla")),
        Ok(())
    );
}

/// Orders a payment from a branch that is cut off, and that crashes before it can deliver the payment.
fn pay_and_crash(restarts: bool) -> Result<(), Failure> {
    let model = interpreted(
        include_str!("../../models/branches.tla"),
        "CONSTANTS MaxOrders = 5 Unlucky = 13",
    );
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy(&branches::deployment());
    if !restarts {
        cluster.never_restart();
    }

    simulation
        .faults(Faults::none())
        .partition(Duration::ZERO, ["branch-1"], 3 * SECOND);
    simulation.fault(2 * SECOND, Fault::PowerLoss("branch-1".to_owned(), SECOND));

    let progress = ProgressCheck::new(&mut simulation, &model);
    let run = simulation.run(|world| async move {
        tokio::time::sleep(SECOND).await;
        pay(&cluster, 1, 2, 7).await.unwrap();
        progress.check(&world, 10 * SECOND).await
    });
    run.outcome
}

#[test]
fn a_process_may_wait_for_clients_but_not_for_a_durable_message() {
    assert_eq!(pay_and_crash(true), Ok(()));
    assert_fails(pay_and_crash(false), "(2) is stuck at serve");
}

#[test]
fn a_check_that_sees_nothing_fails_the_run() {
    assert_fails(check(Simulation::new(1), OVERDUE), "no node runs a process");

    let mut simulation = overdue_worker(SECOND);
    ProgressCheck::new(&mut simulation, &interpreted(OVERDUE, ""));
    assert_fails(
        simulation.run(|_| async { Ok::<_, String>(()) }).outcome,
        "progress was not checked",
    );
}
