//! The engine in the simulator, with the model's invariants and a subscriber for each workflow.

use std::time::Duration;

use mpcal_check::Interpreted;
use mpcal_check::simulation::{self, Faults, SimulatedCluster, World};
use mpcal_runtime::deploy::{BoxError, Cluster};
use mpcal_runtime::host;

use self::model::{Constants, CoordinatorHandle, Keys, Order, Request, WorkflowState};

mod model {
    mpcal_runtime::include_model!("saga");
}

const SECOND: Duration = Duration::from_secs(1);

/// Answers an order after a while. A third of the workflows find the service down, and a third are declined.
async fn serve(order: Order) -> Result<bool, BoxError> {
    host::sleep(SECOND / 20).await;
    match (order.id % 3, order.is_undo) {
        (0, false) => Err("the service is down".into()),
        (remainder, _) => Ok(remainder == 1 || &*order.action != "charge"),
    }
}

/// Starts a workflow and follows it. Returns its states up to its purge, or `None` if a crash ends the attempt.
async fn follow(cluster: &SimulatedCluster, key: Keys) -> Option<Vec<WorkflowState>> {
    let coordinator: CoordinatorHandle = cluster.process(0).await;
    let progress = coordinator.progress().ok()?;
    let ((), mut events) = progress.subscribe(key.clone(), |_| ()).await.ok()?;

    let request = Request::Start {
        request_id: 0,
        key,
        amount: 1,
        time_limit: 1_000,
    };
    coordinator
        .requests()
        .ok()?
        .call(request, SECOND)
        .await
        .ok()?;

    let mut states = Vec::new();
    while states.last() != Some(&WorkflowState::Purged) {
        states.push(events.receive().await.ok()?.state);
    }
    states.dedup();
    Some(states)
}

async fn run_workflows(world: World, cluster: SimulatedCluster) -> Result<(), String> {
    use WorkflowState::{Compensating, Completed, Failed, Purged, Running};

    let mut followed_count = 0;
    for number in 0.. {
        if let Some(states) = follow(&cluster, Keys::new(format!("w{number}"))).await {
            let is_legal = matches!(
                states[..],
                [Running, Completed, Purged] | [Running, Compensating, Failed, Purged]
            );
            if !is_legal {
                return Err(format!("w{number} went through {states:?}"));
            }
            followed_count += 1;
        }
        if world.elapsed() > 15 * SECOND && followed_count >= 6 {
            break;
        }
        world.wait(SECOND / 10).await;
    }

    // The alarms of the workflows that lost their subscribers must have survived the crashes.
    world.healed().await;
    host::sleep(5 * SECOND).await;
    let coordinator: CoordinatorHandle = cluster.process(0).await;
    match coordinator.query(|state| state.workflows.len()).await {
        Ok(0) => Ok(()),
        left => Err(format!("workflows are left: {left:?}")),
    }
}

#[test]
fn each_workflow_is_purged_in_spite_of_crashes() {
    check(10, |cluster| cluster);
}

#[test]
fn each_workflow_is_purged_in_spite_of_failovers() {
    check(1, |cluster| {
        let name = cluster.nodes[0].name.clone();
        cluster.replicate(&name, 3)
    });
}

fn check(seed_count: u64, lay_out: fn(Cluster<Constants>) -> Cluster<Constants>) {
    let compilation = mpcal_build::Config::new()
        .configuration("tests/simulated.cfg")
        .compilation("saga.tla".as_ref());
    let checked = Interpreted::new(&compilation.unwrap()).unwrap();

    simulation::check(seed_count, |mut simulation| {
        let deployment = model::deployment()
            .constants(Constants::for_production(2, 50, 300))
            .call_service(serve)
            .replicate(mpcal_raft::replication());
        let cluster =
            simulation.deploy_cluster(&deployment, &lay_out(deployment.loopback(7000).unwrap()));
        let faults = Faults::default()
            .with_during(15 * SECOND)
            .with_power_losses(15.0)
            .with_kills(10.0)
            .with_ambushes(6.0);
        simulation
            .faults(faults)
            .invariants_of(&checked)
            .run(|world| run_workflows(world, cluster))
    });
}
