//! Generated nodes that share a `MessageSet`, in the simulator.

use std::future::pending;
use std::time::Duration;

use mpcal_check::simulation::{self, Failure, Fault, Faults, Simulation};
use mpcal_check::Interpreted;
use mpcal_runtime::host::sleep;
use mpcal_runtime::value::Set;
use tokio::sync::mpsc::unbounded_channel;

use crate::simulation::interpreted;

mod poll {
    mpcal_runtime::include_model!("poll");
}

const SECOND: Duration = Duration::from_secs(1);

/// Runs the nodes, each of which starts after its delay in seconds and exits when its process has finished. Asserts
/// that all of them exit without an error, and without waiting for the time limits of a shutdown.
fn assert_all_finish(delays: [u32; 5], heckle_count: i64, faults: Vec<(Duration, Fault)>) {
    let constants = poll::Constants::for_production(Set::from([1, 2, 3]), heckle_count);
    let deployment = poll::deployment().constants(constants);
    let names = ["chair", "voter-1", "voter-2", "voter-3", "heckler"];

    let mut simulation = Simulation::new(1);
    let (sender, mut exits) = unbounded_channel();
    for (name, delay) in names.into_iter().zip(delays) {
        let deployment = deployment.clone();
        let sender = sender.clone();
        simulation.node(name, move || {
            let deployment = deployment.clone();
            let sender = sender.clone();
            async move {
                sleep(delay * SECOND).await;
                let cluster = deployment.loopback(7000)?;
                let mut node = deployment.start(&cluster, name).await?;
                let outcome = node.run_until(pending()).await;
                drop(sender.send(name));
                outcome.map(drop)
            }
        });
    }

    simulation.faults(Faults {
        during: Duration::ZERO,
        ..Faults::none()
    });
    for (time, fault) in faults {
        simulation.fault(time, fault);
    }

    let last_start = delays.into_iter().max().unwrap() * SECOND;
    let run = simulation.run(|world| async move {
        for _ in names {
            exits.recv().await;
        }
        Ok::<_, String>(world.elapsed())
    });
    let end = run.outcome.unwrap();
    assert!(
        end < last_start + 3 * SECOND,
        "the last node ends at {end:?}"
    );
}

#[test]
fn a_late_reader_gets_the_messages_of_finished_processes() {
    assert_all_finish([0, 0, 0, 5, 0], 1, Vec::new());
}

#[test]
fn a_late_sender_neither_blocks_nor_waits_for_finished_readers() {
    assert_all_finish([0, 0, 0, 0, 5], 3_000, Vec::new());
}

#[test]
fn a_restarted_reader_gets_the_messages_again() {
    // The chair loses the first vote, and the second voter needs the result before the third has voted.
    let kill = Fault::Kill("chair".into(), SECOND);
    assert_all_finish([0, 0, 5, 5, 0], 1, vec![(SECOND, kill)]);
}

fn model(invariant: &str) -> Interpreted {
    let constants = "Voters = {1, 2, 3} HeckleCount = 1 Stale = 1";
    let configuration = format!("CONSTANTS {constants} INVARIANT {invariant}");
    interpreted(include_str!("../../models/poll.tla"), &configuration)
}

#[test]
fn an_invariant_sees_all_messages_that_were_sent() {
    let run = |mut simulation: Simulation, model: &Interpreted| {
        simulation.deploy(&poll::deployment());
        let partitions = Faults {
            during: 2 * SECOND,
            partitions: 60.0,
            ..Faults::none()
        };
        simulation
            .faults(partitions)
            .invariants_of(model)
            .run(|world| async move {
                world.healed().await;
                sleep(10 * SECOND).await;
                Ok::<_, String>(())
            })
    };

    let majority = model("HasMajority");
    simulation::check(4, |simulation| run(simulation, &majority));

    let failure = run(Simulation::new(1), &model("NoResult")).outcome;
    assert!(
        matches!(failure, Err(Failure::Invariant(..))),
        "{failure:?}"
    );
}
