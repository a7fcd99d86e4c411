//! Simulated runs of a generated deployment: its layouts, clients, services and faults.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use fastrand::Rng;
use mpcal_check::simulation::{Failure, Fault, Faults, Plan, Simulation};
use mpcal_runtime::deploy::{BoxError, Cluster, Deployment, LostData};
use mpcal_runtime::host;
use mpcal_runtime::standard::ClientHandle;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::bank::Bank;
use crate::erased::{AnyModel, FirstProcess, Wire};
use crate::history::{Event, Recorder, has_terminated};
use crate::model::{LOG, Model};
use crate::subscriber::Subscriber;

const SECOND: Duration = Duration::from_secs(1);

/// The number of requests to each incarnation of a node. Each waits for a second, so the client outlasts the pauses of
/// any process, and none waits for it.
const REQUEST_COUNT: usize = 40;

/// The inputs of a run, apart from the deployment.
#[derive(Clone)]
pub(crate) struct Schedule {
    pub(crate) seed: u64,
    pub(crate) faults: Plan,
    /// The time without a step after which a healed run counts as stuck.
    pub(crate) quiet_seconds: u32,
}

/// Returns the default layout of a model and, unless that has one node or replicas, a layout with two nodes merged.
pub(crate) fn layouts(model: &Model, wire: Wire) -> Result<Vec<Cluster<Wire>>> {
    let mut rng = Rng::with_seed(model.seed);
    let mut cluster = deployment(model, wire, 0, &Subscriber::default()).loopback(7000)?;
    for (name, capacity) in &model.capacities {
        cluster = cluster.resource(name, |settings| settings.capacity = Some(*capacity));
    }
    for name in ["tick", "timer", "lease", "due"]
        .into_iter()
        .filter(|name| model.globals.contains_key(name))
    {
        // A pause usually outlasts the other timers, so that a guard finds them fired.
        let milliseconds = if name == "tick" { 900..2000 } else { 200..1200 };
        cluster = cluster.timer(name, Duration::from_millis(rng.u64(milliseconds)));
    }
    for name in ["service", "bank"] {
        if model.globals.contains_key(name) {
            cluster = cluster.resource(name, |settings| settings.timeout = Some(2 * SECOND));
        }
    }

    let mut ids: Vec<_> = cluster
        .nodes
        .iter()
        .map(|node| node.processes[0].clone())
        .collect();
    rng.shuffle(&mut ids);
    let shared = ids
        .get(..2)
        .filter(|_| !model.macros().contains(LOG))
        .map(|pair| cluster.clone().colocate("shared", pair.to_vec()));
    Ok([cluster].into_iter().chain(shared).collect())
}

impl Schedule {
    /// Returns the schedule of a deployment's run `number`. The first has no faults.
    ///
    /// Clocks never jump, because leases assume that they do not.
    pub(crate) fn random(model: &Model, cluster: &Cluster<Wire>, number: u64) -> Self {
        let seed = Rng::with_seed(model.seed).u64(..) ^ number;
        let mut rng = Rng::with_seed(seed);
        let crash_count = rng.u8(model.crash_count.min(1)..=model.crash_count);
        let fault_count = if number == 0 {
            0
        } else {
            crash_count + rng.u8(1..=2)
        };

        let mut faults = Vec::new();
        for position in 0..fault_count {
            let node = cluster.nodes[rng.usize(..cluster.nodes.len())].name.clone();
            let duration = rng
                .choice([SECOND / 20, SECOND, 2 * SECOND, 9 * SECOND])
                .expect("there are choices");
            let fault = match rng.u8(..6) {
                0..3 if position < crash_count => Fault::Kill(node, duration),
                _ if position < crash_count => Fault::PowerLoss(node, duration),
                0 => Fault::Pause(node, duration),
                1 => Fault::Partition(vec![node], duration),
                2 => Fault::Deaf(node, duration),
                3 => Fault::Slow(node, SECOND / 3, duration),
                4 => Fault::SlowDisk(node, SECOND / 3, duration),
                _ => Fault::Cut(node),
            };

            // Many steps happen in the first milliseconds, and the others when timers fire.
            let latest = if rng.u8(..3) == 0 { 30 } else { 3000 };
            faults.push((Duration::from_millis(rng.u64(1..latest)), fault));
        }

        // This partition begins once the nodes are connected, and lasts until their connections have timed out.
        if number == 1 {
            let node = cluster.nodes[rng.usize(..cluster.nodes.len())].name.clone();
            faults.push((SECOND / 6, Fault::Partition(vec![node], 30 * SECOND)));
        }

        faults.sort_by_key(|(at, _)| *at);
        Self {
            seed,
            faults: Plan(faults),
            quiet_seconds: 5,
        }
    }
}

/// Runs the nodes until all faults have ended, and all processes have terminated or are stuck.
pub(crate) fn simulate(
    model: &Model,
    cluster: &Cluster<Wire>,
    schedule: &Schedule,
    subscriber: &Subscriber,
) -> (Vec<Event>, Option<Failure>) {
    let deployment = deployment(model, *cluster.constants, schedule.seed, subscriber);
    let recorder = Recorder::new(&cluster.nodes);
    let mut simulation = Simulation::new(schedule.seed);
    simulation.faults(Faults::none().with_during(Duration::ZERO));
    simulation
        .recovery_timeout(3600 * SECOND)
        .observe(recorder.clone());

    for (at, fault) in &schedule.faults.0 {
        simulation.fault(*at, fault.clone());
    }
    for name in cluster.names().map(str::to_owned) {
        let deployment = deployment.clone();
        let cluster = cluster.clone();
        simulation.node(name.clone(), move || {
            run_node(deployment.clone(), cluster.clone(), name.clone())
        });
    }

    let recorder = &recorder;
    let run = simulation.run(|world| async move {
        world.healed().await;
        wait_until_quiet(recorder, schedule.quiet_seconds).await;
        Ok::<_, String>(())
    });
    (recorder.events(), run.outcome.err())
}

/// Runs a node as its `main` does, so that it exits when its processes have terminated.
async fn run_node(
    deployment: Deployment<AnyModel>,
    mut cluster: Cluster<Wire>,
    name: String,
) -> Result<()> {
    // No disk is lost, and a node that has finished could not confirm that a later one is new.
    cluster.settings.lost_data = Some(LostData::Continue);

    match deployment
        .start(&cluster, &name)
        .await?
        .run_until(pending())
        .await
    {
        // The model may leave messages unread too. If it does not, the judge finds that their receiver hangs.
        Err(error) if !error.to_string().contains("undelivered") => Err(error.into()),
        _ => Ok(()),
    }
}

async fn wait_until_quiet(recorder: &Recorder, limit: u32) {
    let mut event_count = 0;
    let mut quiet_seconds = 0;
    while quiet_seconds < limit {
        sleep(SECOND).await;
        let events = recorder.events();
        if has_terminated(&events) {
            return;
        }

        quiet_seconds = if events.len() == event_count {
            quiet_seconds + 1
        } else {
            0
        };
        event_count = events.len();
    }
}

fn deployment(
    model: &Model,
    wire: Wire,
    seed: u64,
    subscriber: &Subscriber,
) -> Deployment<AnyModel> {
    let rng = Arc::new(Mutex::new(Rng::with_seed(seed)));
    let mut deployment = Deployment::<AnyModel>::default().constants(wire);

    for binding in ["service", "servicealias"] {
        let rng = rng.clone();
        deployment = deployment.call(binding, move |argument| {
            answer_call(argument, rng.lock().fork())
        });
    }

    let bank = Bank::default();
    for binding in ["bank", "bankalias"] {
        let (bank, rng) = (bank.clone(), rng.clone());
        deployment = deployment.call(binding, move |amount| {
            bank.clone().deposit(amount, rng.lock().fork())
        });
    }

    if model.globals.contains_key("events") {
        let subscriber = subscriber.clone();
        deployment = deployment.serve_process(move |process| subscriber.clone().follow(process));
    }
    if model.globals.contains_key("requests") {
        deployment =
            deployment.serve_process(move |process| submit_requests(process, rng.lock().fork()));
    }
    deployment
}

async fn answer_call(argument: i64, mut rng: Rng) -> Result<i64, BoxError> {
    host::sleep(Duration::from_millis(rng.u64(..800))).await;
    match rng.u8(..6) {
        0 => Err("the service is unavailable".into()),
        1 => pending().await,
        _ => Ok(argument + rng.i64(0..=1)),
    }
}

/// Submits requests, and fails the node if a reply is not the echo of its request.
async fn submit_requests(
    FirstProcess(process): FirstProcess,
    mut rng: Rng,
) -> Result<(), BoxError> {
    let client: ClientHandle<i64, i64> = process.handle("requests")?;
    for _ in 0..REQUEST_COUNT {
        let request = rng.i64(1..=3);
        if let Some(reply) = client
            .call(request, SECOND)
            .await
            .ok()
            .filter(|reply| *reply != request)
        {
            return Err(format!("the caller that sent {request} got the reply to {reply}").into());
        }
    }
    Ok(())
}
