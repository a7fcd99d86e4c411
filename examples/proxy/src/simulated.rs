//! Deterministic simulation of the proxy while its back-ends crash permanently, or are partitioned, paused or delayed.

use std::future::{pending, Future};
use std::time::Duration;

use anyhow::bail;
use mpcal_check::simulation::{self, Faults};

use crate::deployment;
use crate::model::{Constants, FRONT};

const ROUNDS: i64 = 300;

#[test]
fn every_request_is_answered_under_faults() {
    let summary = simulation::check(2, |mut simulation| {
        let (deployment, answers) = deployment(Constants { num_backends: 3, num_clients: 2, rounds: ROUNDS });
        let cluster = deployment.loopback(8000).expect("the constants are valid").colocate("front", [FRONT, 5, 6]);
        for name in cluster.names().filter(|name| *name != "front") {
            // After a crash, a back-end stays down.
            let mut first_run = Some(deployment.run_node(&cluster, name));
            simulation.node(name, move || run_or_stay_down(first_run.take()));
        }
        let (during, per_minute) = (Duration::from_secs(5), 60.0);
        simulation.faults(Faults {
            during,
            kills: 10.0,
            pauses: per_minute,
            partitions: per_minute,
            ..Faults::default()
        });
        // The relay and the clients never crash, so they are part of the workload.
        simulation.run(|_| async move {
            let mut front = deployment.start(&cluster, "front").await?;
            let all = async {
                for _ in 0..ROUNDS * cluster.constants.num_clients {
                    answers.receive().await;
                }
            };
            tokio::select! {
                biased;
                () = all => Ok(()),
                ended = front.join() => bail!("the relay exited unexpectedly: {ended:?}"),
            }
        })
    });
    println!("{summary}");
}

/// Runs `node`, or waits forever if it is `None`.
async fn run_or_stay_down<F: Future>(node: Option<F>) -> F::Output {
    match node {
        Some(node) => node.await,
        None => pending().await,
    }
}
