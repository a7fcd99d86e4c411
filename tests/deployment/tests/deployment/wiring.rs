//! Generated nodes: default resources, the program's own bindings, placement, restarts and the simulator.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use mpcal_check::simulation::{self, Faults, Simulation};
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::{BindContext, Cluster, NodeSpec, Variable};
use mpcal_runtime::resource::{Delivery, Durable, Mailboxes, Shared};
use mpcal_runtime::standard::LossyLink;
use mpcal_runtime::value::{Atom, Function, Seq, Set};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{MappingMacro, Section, StepResult, host};
use tokio::time::timeout;

use self::locks::RequestsKind::{Acquire, Release};
use self::locks::{ClientHandle, Phase, RequestsKind, ServerHandle};
use self::survey::{CollectorHandle, Gauge, SensorHandle, WatcherHandle};
use crate::language::budgets;

pub(crate) mod locks {
    mpcal_runtime::include_model!("locks");
}

pub(crate) mod survey {
    mpcal_runtime::include_model!("survey");
}

/// The time after which a test gives up. A passing test never waits this long.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

const TICK: Duration = Duration::from_millis(10);

/// A gauge always shows the value that its variable has.
impl Gauge for Shared<i64> {}

/// Returns `cluster` for a start of the node `name` that does not wait for its peers, even if it is the node's first.
pub(crate) fn alone<C>(cluster: &Cluster<C>, name: &str) -> Cluster<C> {
    let node = cluster.nodes.iter().find(|node| node.name == name).unwrap();
    let directory = node.data.as_ref().unwrap_or(&cluster.settings.data);
    let log = directory.join(format!("{name}.wal"));

    let mut cluster = cluster.clone();
    cluster.settings.is_new = !host::disk().exists(&log).unwrap();
    cluster
}

async fn ask(client: &ClientHandle, request: RequestsKind) -> Result<String> {
    Ok(client.requests()?.call(request, LIMIT).await?.to_string())
}

async fn wait_for<T: mpcal_runtime::value::Data>(variable: Variable<T>, expected: T) -> Result<()> {
    Ok(
        timeout(LIMIT, variable.wait_for(|value| *value == expected))
            .await
            .map(drop)?,
    )
}

#[tokio::test]
async fn a_lock_survives_the_restart_of_every_node() -> Result<()> {
    let deployment = locks::deployment();
    let data = tempfile::tempdir()?;
    let running = deployment
        .start_all(&deployment.loopback(0)?.data(data.path()))
        .await?;
    let cluster = running.cluster().clone();
    assert_eq!(
        cluster.names().collect::<Vec<_>>(),
        ["server", "client-1", "client-2"]
    );
    assert_eq!(ask(&running.process(1)?, Acquire).await?, "granted");
    let second: ClientHandle = running.process(2)?;
    second.requests()?.send(Acquire).await;
    wait_for(second.phase()?, Phase::Waiting).await?;

    running.shut_down().await?;
    let mut running = deployment.start_all(&cluster).await?;
    let (first, second): (ClientHandle, ClientHandle) = (running.process(1)?, running.process(2)?);
    assert_eq!(
        (first.phase()?.load(), second.phase()?.load()),
        (Phase::Holding, Phase::Waiting)
    );

    // The release waits in the client's log while the server is down.
    running.take("server")?.shut_down().await?;
    assert_eq!(ask(&first, Release).await?, "released");
    running.insert(deployment.start(&cluster, "server").await?);
    wait_for(second.phase()?, Phase::Holding).await?;
    assert_eq!(running.processes::<ServerHandle>().len(), 1);
    Ok(running.shut_down().await.map(drop)?)
}

#[tokio::test]
async fn a_peer_can_join_while_the_others_run() -> Result<()> {
    let deployment = locks::deployment();
    let data = tempfile::tempdir()?;
    let mut cluster = deployment.loopback(0)?.data(data.path());
    let mut late = cluster.nodes.pop().expect("there are three nodes");
    let running = deployment.start_all(&cluster).await?;

    late.address = mpcal_test_support::free_address().into();
    let mut cluster = running.cluster().clone();
    cluster.nodes.push(late);
    running
        .nodes()
        .iter()
        .try_for_each(|node| node.update_peers(&cluster))?;
    let joined = deployment.start(&cluster, "client-2").await?;
    assert_eq!(ask(&joined.process(2)?, Acquire).await?, "granted");

    let error = joined
        .update_peers(&cluster.colocate("client-2", [1, 2]))
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "the processes of `client-2` change only when it restarts"
    );
    Ok(())
}

#[test]
fn the_same_definition_runs_in_the_simulator() {
    simulation::check(2, |mut simulation| {
        let is_done = Arc::new(AtomicBool::new(false));
        let done = is_done.clone();
        let deployment = locks::deployment().serve_client(move |client| {
            let done = done.clone();
            async move {
                let requests = client.requests()?;
                let phase = client.phase()?;
                if client.id() == 1 {
                    requests.send(Acquire).await;
                    phase.wait_for(|phase| *phase == Phase::Holding).await;
                    done.store(true, Ordering::SeqCst);
                }
                Ok(())
            }
        });
        let cluster = deployment.loopback(7000).expect("the constants are valid");
        for name in cluster.names().map(str::to_owned) {
            let deployment = deployment.clone();
            let cluster = cluster.clone();
            simulation.node(name.clone(), move || deployment.run_node(&cluster, &name));
        }
        simulation.faults(Faults::default().with_during(Duration::from_secs(2)));
        simulation.run(|_| async move {
            while !is_done.load(Ordering::SeqCst) {
                host::sleep(Duration::from_millis(100)).await;
            }
            anyhow::Ok(())
        })
    });
}

fn survey() -> survey::Deployment {
    survey::deployment()
        .bind_gauge(|sensor| Ok(Shared::new(sensor.id().name().len() as i64)))
        .call_approval(|level| async move { Ok(level > 0) })
}

#[tokio::test]
async fn each_kind_of_binding_works_over_tcp() -> Result<()> {
    let sensors = Set::from([Atom::new("roof"), Atom::new("cellar")]);
    let deployment = survey().constants(survey::Constants::for_production(sensors));
    let data = tempfile::tempdir()?;
    let cluster = deployment
        .loopback(0)?
        .data(data.path())
        .timer("tick", TICK);
    // The watcher reads `levels`, which the collector writes.
    assert_eq!(
        cluster.names().collect::<Vec<_>>(),
        ["sensor-cellar", "sensor-roof", "collector"]
    );
    let mut running = deployment.start_all(&cluster).await?;
    let collector: CollectorHandle = running.process(Atom::new("hub"))?;
    wait_for(
        collector.levels()?,
        Function::from_iter([(Atom::new("roof"), 4), (Atom::new("cellar"), 6)]),
    )
    .await?;
    let roof: SensorHandle = running.process(Atom::new("roof"))?;
    timeout(LIMIT, roof.polls()?.wait_for(|polls| *polls > 0)).await?;

    drop(running.take("sensor-roof")?);
    let watcher: WatcherHandle = running.process(Atom::new("watch"))?;
    timeout(
        LIMIT,
        watcher
            .lost()?
            .wait_for(|lost| lost.contains(&Atom::new("roof"))),
    )
    .await?;

    // Two variables are no snapshot, so the step that has written `lost` may still be writing the alarm.
    let (alarms, roof) = (watcher.alarms()?, Atom::new("roof"));
    let raised = alarms.wait_for(|all| all.at(&roof).and_then(|it| it.at(&2)).ok() == Some(&14));
    timeout(LIMIT, raised).await?;
    Ok(running.shut_down().await.map(drop)?)
}

#[tokio::test]
async fn a_missing_binding_names_its_method_unless_the_macro_runs_in_memory() -> Result<()> {
    let deployment = survey::deployment();
    let data = tempfile::tempdir()?;
    let cluster = deployment
        .loopback(0)?
        .data(data.path().join("logs"))
        .timer("tick", TICK);
    let error = deployment
        .start_all(&cluster)
        .await
        .map(drop)
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("`gauge` of the process `sensor` is mapped via `Gauge`: `.bind_gauge(…)`"),
        "{error}"
    );
    assert!(error.contains("`.call_approval(…)`"), "{error}");
    ensure!(!cluster.settings.data.exists(), "a node started");

    // The plain process `weather` would change the gauges to 2, but does not run.
    let running = deployment.in_memory().start_all(&cluster).await?;
    let collector: CollectorHandle = running.process(Atom::new("hub"))?;
    wait_for(
        collector.levels()?,
        Function::from_iter([(Atom::new("north"), 1), (Atom::new("south"), 1)]),
    )
    .await
}

#[tokio::test]
async fn a_failure_of_a_binding_or_a_service_stops_the_node() -> Result<()> {
    let data = tempfile::tempdir()?;
    let cluster = locks::deployment().loopback(0)?.data(data.path());
    let broken = locks::deployment().bind_phase(|_| Err::<Shared<_>, _>("no space".into()));
    let error = broken.start_all(&cluster).await.map(drop).unwrap_err();
    assert_eq!(
        error.to_string(),
        "node `client-1`: `phase` of `client(1)`: no space"
    );

    let data = tempfile::tempdir()?;
    let failing = locks::deployment()
        .serve_server(|server| async move { Ok(server.node().setting::<u16>("http").map(drop)?) });
    let error = failing
        .start_all(&cluster.data(data.path()))
        .await?
        .join()
        .await
        .unwrap_err();
    assert!(
        error
            .to_string()
            .starts_with("node `server`: the node `server` has no setting `http`"),
        "{error}"
    );
    Ok(())
}

#[tokio::test]
async fn processes_that_share_a_variable_cannot_be_separated() -> Result<()> {
    let constants = survey().loopback(0)?.constants;
    let address: std::net::SocketAddr = "127.0.0.1:0".parse()?;
    let nodes = [("a", "collector"), ("b", "watcher"), ("c", "sensor")];
    let nodes = nodes.map(|(name, process)| {
        NodeSpec::new(name, address, [mpcal_runtime::value::Str::from(process)])
    });
    let error = survey()
        .start_all(&Cluster::new(constants, nodes))
        .await
        .map(drop)
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("`collector(hub)` and `watcher(watch)` share the variable `levels`"),
        "{error}"
    );
    Ok(())
}

#[tokio::test]
async fn a_node_does_not_evaluate_the_initial_values_of_the_environment() -> Result<()> {
    // With this constant, the budget `faults` has no initial value.
    let deployment = survey().constants(survey::Constants {
        max_faults: 0,
        ..survey::Constants::checked()
    });
    let data = tempfile::tempdir()?;
    deployment
        .start_all(&deployment.loopback(0)?.data(data.path()))
        .await?
        .shut_down()
        .await?;
    assert!(deployment.in_memory().loopback(0).is_err());
    Ok(())
}

#[tokio::test]
async fn durable_state_keeps_its_stored_name() -> Result<()> {
    let data = tempfile::tempdir()?;
    let wal = Wal::open(data.path().join("server.wal"), &WalConfig::default())?;
    let mut waiting = Durable::new(&wal, "waiting", Seq::<i64>::new())?;
    commit(|section| waiting.write(section, &(), Seq::from([2])))
        .await
        .expect("nothing conflicts");
    wal.close().await?;

    let deployment = locks::deployment().stored_as("Server(_).queue", "waiting");
    let cluster = deployment.loopback(0)?.data(data.path());
    let running = deployment.start_all(&cluster).await?;
    assert_eq!(
        running.process::<ServerHandle>(0)?.queue()?.load(),
        Seq::from([2])
    );
    running.shut_down().await?;

    let error = locks::deployment()
        .stored_as("phase", "state")
        .loopback(0)
        .unwrap_err()
        .to_string();
    assert!(
        error.ends_with("the model's durable state is `phase[_]`, `Server(_).queue`, `net`"),
        "{error}"
    );
    let merged = locks::deployment().stored_as("phase[_]", "state");
    let cluster = cluster.data(data.path().join("merged"));
    let error = merged
        .start_all(&cluster.colocate("both", [1, 2]))
        .await
        .map(drop)
        .unwrap_err()
        .to_string();
    assert!(
        error.contains(
            "`phase[1]` of `Locks` and `phase[2]` of `Locks` would both be stored as `state`"
        ),
        "{error}"
    );
    Ok(())
}

#[tokio::test]
async fn unpaired_requests_and_replies_are_separate_queues() -> Result<()> {
    let deployment = locks::deployment().unpair_requests();
    let data = tempfile::tempdir()?;
    let running = deployment
        .start_all(&deployment.loopback(0)?.data(data.path()))
        .await?;
    let client: ClientHandle = running.process(1)?;
    client.requests_sender()?.send(Acquire).await;
    assert_eq!(
        timeout(LIMIT, client.replies()?.receive())
            .await?
            .to_string(),
        "granted"
    );
    assert!(client.requests().is_err());
    Ok(())
}

#[tokio::test]
async fn the_program_replaces_an_argument_and_learns_why_a_run_ended() -> Result<()> {
    let deployment = survey().set_collector_rounds(|_| 0);
    let data = tempfile::tempdir()?;
    let cluster = deployment.loopback(0)?.data(data.path());
    let mut running = deployment.start_all(&cluster).await?;
    let collector: CollectorHandle = running.process(Atom::new("hub"))?;
    let ended = async {
        loop {
            match collector.final_state::<survey::collector::State>() {
                Some(state) => return anyhow::Ok(state.rounds),
                None => tokio::task::yield_now().await,
            }
        }
    };
    assert_eq!(timeout(LIMIT, running.watch(ended)).await??, 0);
    assert!(
        collector
            .levels()?
            .load()
            .iter()
            .all(|(_, level)| *level == 0)
            && !running.is_interrupted()
    );
    running.run_until(std::future::ready(())).await?;
    assert!(running.is_interrupted());
    Ok(())
}

#[tokio::test]
async fn an_embedded_model_shares_the_nodes_but_not_the_state() -> Result<()> {
    let inner = locks::deployment()
        .stored_as("net", "inner net")
        .stored_as("phase[_]", "inner phase[_]");
    let inner = inner.stored_as("Server(_).queue", "inner queue");
    let deployment = locks::deployment().embed(move |_| inner.clone());
    let data = tempfile::tempdir()?;
    let mut running = deployment
        .start_all(&deployment.loopback(0)?.data(data.path()))
        .await?;
    assert_eq!(ask(&running.process(1)?, Acquire).await?, "granted");
    // The embedded service has a lock of its own.
    assert_eq!(
        ask(&running.process::<ClientHandle>(2)?.embedded()?, Acquire).await?,
        "granted"
    );
    running.take("client-2")?.shut_down().await?;
    deployment.restart(&mut running, 2).await?;
    let outer: ClientHandle = running.process(2)?;
    assert_eq!(
        (
            outer.phase()?.load(),
            outer.embedded::<ClientHandle>()?.phase()?.load()
        ),
        (Phase::Idle, Phase::Holding)
    );

    let error = locks::deployment()
        .embed(|_| survey())
        .loopback(0)
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("the model `Survey`: `sensor(north)` has no node"),
        "{error}"
    );
    Ok(())
}

/// Reliable mailboxes in the place of a lossy link, which may deliver every message.
struct Lossless(Mailboxes<i64, i64>);

impl LossyLink for Lossless {}

impl budgets::Sensor for Shared<i64> {}

impl MappingMacro for Lossless {
    type Index = i64;
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, index: &i64) -> StepResult<i64> {
        self.0.read(section, index)
    }

    fn write(&mut self, section: &mut Section, index: &i64, message: i64) -> StepResult<()> {
        self.0.write(section, index, message)
    }
}

#[test]
fn a_node_that_has_terminated_waits_for_a_peer_that_starts_late() {
    let deployment = budgets::deployment().bind_sensor(|_| Ok(Shared::new(7_i64)));
    let open = |process: &BindContext<budgets::Constants, i64>| {
        Ok(Lossless(process.mailboxes(Delivery::Reliable)?))
    };
    let deployment = deployment.bind_sender_net(open).bind_collector_net(open);
    let run = Simulation::new(1)
        .faults(Faults::none())
        .run(|_| async move {
            let cluster = deployment.loopback(7000)?;
            let mut sender = deployment.start(&cluster, "sender").await?;
            let finished = async move { sender.run_until(pending()).await };
            let late = async {
                host::sleep(cluster.settings.drain * 4).await;
                deployment.start(&cluster, "collector").await
            };
            let (_, collector) = tokio::try_join!(finished, late)?;
            wait_for(
                collector.process::<budgets::CollectorHandle>(2)?.total()?,
                14,
            )
            .await
        });
    assert_eq!(run.outcome, Ok(()));
}
