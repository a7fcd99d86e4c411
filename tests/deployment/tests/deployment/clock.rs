//! The standard macro `Now` on real nodes, in the simulator and in trace validation.

use std::fs;
use std::time::{Duration, SystemTime};

use mpcal_check::simulation::{Faults, Simulation};
use mpcal_check::trace::{self, Recording, ValidationOptions};
use mpcal_runtime::conformance::commit;
use mpcal_runtime::standard::WallClock;
use mpcal_runtime::{MappingMacro, StepLog};

use crate::simulation::interpreted;

mod postmark {
    mpcal_runtime::include_model!("postmark");
}

const MODEL: &str = include_str!("../../models/postmark.tla");
const SECOND: Duration = Duration::from_secs(1);

fn system_millis() -> i64 {
    let since_epoch = SystemTime::UNIX_EPOCH.elapsed().unwrap();
    since_epoch.as_millis().try_into().unwrap()
}

#[tokio::test]
async fn the_clock_stands_still_within_a_step() {
    let step = commit(|section| {
        let first = WallClock::new().read(section, &())?;
        while system_millis() == first {}
        Ok((first, WallClock::new().read(section, &())?))
    });
    let (first, second) = step.await.unwrap();
    assert_eq!(first, second);
}

#[tokio::test]
async fn a_node_reads_the_system_clock_and_its_log_is_valid() {
    let logs = tempfile::tempdir().unwrap();
    let directory = logs.path().to_owned();
    let mut cluster = postmark::deployment().loopback(0).unwrap();
    cluster = cluster.data(logs.path().join("data"));
    cluster = cluster.record_steps(move |node| StepLog::create(directory.join(node)));
    let running = postmark::deployment().start_all(&cluster).await.unwrap();

    let clerk = running.process::<postmark::ClerkHandle>(1).unwrap();
    for letter in 1..=3 {
        let before = system_millis();
        let receipt = clerk
            .letters()
            .unwrap()
            .call(letter, 20 * SECOND)
            .await
            .unwrap();
        assert!((before..=system_millis()).contains(&receipt.at));
        assert_eq!(receipt.expires, receipt.at + 1000);
    }
    running.shut_down().await.unwrap();

    let read = |name: &str| (name.to_owned(), fs::read(logs.path().join(name)).unwrap());
    let recording = Recording::read(&Vec::from_iter(cluster.names().map(read))).unwrap();
    let is_explained = |text: &str| {
        let model = interpreted(text, "INVARIANT Mailed");
        let options = ValidationOptions::default().with_most(10_000);
        let verdict = trace::validate(&model, &recording, &options, &mut |_| {}).unwrap();
        matches!(verdict, trace::Verdict::Explained { steps: 3.., .. })
    };
    assert!(is_explained(MODEL));
    assert!(!is_explained(&MODEL.replace("now + 1000", "now + 1001")));
}

#[test]
fn each_simulated_step_reads_the_simulated_time() {
    let model = interpreted(MODEL, "INVARIANTS Ticks Mailed");
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy(&postmark::deployment());
    simulation.faults(Faults::none()).invariants_of(&model);

    let run = simulation.run(|world| async move {
        for letter in 1..=3 {
            world.wait(5 * SECOND).await;
            let clerk = cluster.try_process::<postmark::ClerkHandle>(1).unwrap();
            let before = world.elapsed().as_millis() as i64;
            let receipt = clerk.letters().unwrap().call(letter, SECOND).await.unwrap();
            assert!((before..=world.elapsed().as_millis() as i64).contains(&receipt.at));
        }
        Ok::<_, String>(())
    });
    run.outcome.unwrap();
}
