//! Reading a process from outside the model: queries, `Variable` and subscriptions to `Events`.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fs, thread};

use anyhow::Result;
use futures_util::FutureExt;
use futures_util::future::try_join_all;
use mpcal_check::simulation::{self, Fault, Faults, SimulatedCluster, Simulation, World};
use mpcal_check::trace::{Recording, ValidationOptions, Verdict, validate_run};
use mpcal_runtime::StepLog;
use mpcal_runtime::deploy::{Cluster, RunningCluster, SubscriptionEnd};
use mpcal_runtime::resource::Shared;
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use self::tally::{Constants, CounterHandle, CounterSnapshot, EchoerHandle};
use crate::simulation::interpreted;
use crate::wiring::LIMIT;

mod tally {
    mpcal_runtime::include_model!("tally");
}

const SECOND: Duration = Duration::from_secs(1);

/// Returns the model with requests for the tests' keys, although `progress` keeps its domain.
fn model() -> mpcal_check::Interpreted {
    let text = include_str!("../../models/tally.tla")
        .replace("Counter(3,", "Counter(100000,")
        .replace("Requests(1..2,", "Requests({1, 2, 900},");
    interpreted(&text, include_str!("../../models/tally.cfg"))
}

/// Returns a cluster whose only node runs both processes.
fn layout() -> Cluster<Constants> {
    let cluster = tally::deployment().loopback(0).unwrap();
    cluster.colocate("node", [1_i64, 2])
}

async fn start(cluster: Cluster<Constants>) -> Result<(RunningCluster<Constants>, TempDir)> {
    let data = tempfile::tempdir()?;
    let cluster = cluster.data(data.path());
    Ok((tally::deployment().start_all(&cluster).await?, data))
}

/// Counts `key`, and returns the new total.
async fn count(counter: &CounterHandle, key: i64) -> Result<i64> {
    Ok(counter.requests()?.call(key, LIMIT).await?)
}

/// Starts clients that count the keys from 0 to 7, until the node ends or they are aborted.
fn keep_counting(counter: &CounterHandle) -> Vec<JoinHandle<()>> {
    let client = |number: i64| {
        let counter = counter.clone();
        tokio::spawn(async move { while count(&counter, number % 8).await.is_ok() {} })
    };
    (0..32).map(client).collect()
}

fn count_of(state: &CounterSnapshot, key: i64) -> i64 {
    state.counts.get(&key).copied().unwrap_or(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_query_sees_all_variables_at_one_step() -> Result<()> {
    let (running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    let clients = keep_counting(&counter);

    // The queries do not wait for each other's flushes, so they keep overlapping with commits.
    let reader = |_| {
        let counter = counter.clone();
        tokio::spawn(async move {
            let mut last = 0;
            while last < 5_000 {
                counter.query(|_| ()).now_or_never();
                let state = counter.query(CounterSnapshot::clone).await.unwrap();
                assert_eq!(state.counts.values().sum::<i64>(), state.total);
                assert_eq!(state.seen, state.total);
                assert!(state.total >= last);
                last = state.total;
            }
        })
    };
    for reader in (0..64).map(reader).collect::<Vec<_>>() {
        timeout(LIMIT, reader).await??;
    }
    clients.iter().for_each(JoinHandle::abort);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queries_share_a_snapshot_only_until_the_next_step() -> Result<()> {
    let (mut running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    let total = async || counter.query(|state| state.total).await;

    for _ in 0..200 {
        let replied = count(&counter, 0).await?;
        for _ in 0..3 {
            assert_eq!(total().await?, replied);
        }
    }

    running.kill(1_i64)?;
    assert!(total().await.is_err());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_sees_the_step_whose_reply_has_arrived() -> Result<()> {
    let (running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    let clients = keep_counting(&counter);
    count(&counter, 0).await?;

    // These handles are created while writes are in flight.
    let total = counter.total()?;
    let seen = counter.seen()?;
    for _ in 0..200 {
        let replied = count(&counter, 0).await?;
        assert!(total.load() >= replied && seen.load() >= replied);
        assert!(counter.query(|state| state.total).await? >= replied);
    }
    clients.iter().for_each(JoinHandle::abort);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_query_neither_writes_nor_holds_up_steps() -> Result<()> {
    let (running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    count(&counter, 1).await?;

    let wal = counter.node().wal()?;
    let position = wal.flushed();
    assert_eq!(counter.query(|state| state.total).await?, 1);
    assert_eq!((wal.flushed(), wal.waiting()), (position, 0));

    // The closure blocks until another thread has had a step taken.
    let count_apart = || {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().build()?.block_on(count(&counter, 1))
    };
    let totals = counter.query(|state| {
        let replied = thread::scope(|scope| scope.spawn(count_apart).join());
        (state.total, replied.unwrap().unwrap())
    });
    assert_eq!(totals.await?, (1, 2));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subscription_continues_exactly_where_its_snapshot_ends() -> Result<()> {
    let (running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    let progress = counter.progress()?;
    let clients = keep_counting(&counter);

    let subscriber = |number: i64| {
        let progress = progress.clone();
        tokio::spawn(async move {
            let key = number % 8;
            for _ in 0..40 {
                let subscribed = progress.subscribe(key, |state| count_of(state, key));
                let (first, mut events) = subscribed.await.unwrap();
                for expected in first + 1..first + 4 {
                    assert_eq!(events.receive().await.unwrap().count, expected);
                }
            }
        })
    };
    for subscriber in (0..64).map(subscriber).collect::<Vec<_>>() {
        timeout(LIMIT, subscriber).await??;
    }
    clients.iter().for_each(JoinHandle::abort);
    assert_eq!(progress.subscriber_count(), 0);
    Ok(())
}

#[tokio::test]
async fn a_subscriber_that_lags_gets_its_buffer_and_then_an_end() -> Result<()> {
    let cluster = layout().resource("progress", |settings| settings.capacity = Some(2));
    let (running, _data) = start(cluster).await?;
    let counter: CounterHandle = running.process(1)?;
    let progress = counter.progress()?;
    let ((), mut slow) = progress.subscribe(1, |_| ()).await?;
    let ((), mut fast) = progress.subscribe(1, |_| ()).await?;

    for expected in 1..=4 {
        count(&counter, 1).await?;
        assert_eq!(fast.receive().await?.count, expected);
    }
    assert_eq!(progress.subscriber_count(), 1);

    assert_eq!(slow.receive().await?.count, 1);
    count(&counter, 1).await?;
    assert_eq!(slow.receive().await?.count, 2);
    for _ in 0..2 {
        assert_eq!(slow.receive().await, Err(SubscriptionEnd::Lagged));
    }
    Ok(())
}

#[tokio::test]
async fn an_event_wakes_only_the_subscribers_of_its_key() -> Result<()> {
    struct Flag(AtomicBool);

    impl std::task::Wake for Flag {
        fn wake(self: Arc<Self>) {
            self.0.store(true, Ordering::SeqCst);
        }
    }

    let (running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    let ((), mut events) = counter.progress()?.subscribe(900, |_| ()).await?;
    let is_woken = Arc::new(Flag(AtomicBool::new(false)));
    let waker = is_woken.clone().into();
    let mut next = Box::pin(events.receive());
    let polled = next.poll_unpin(&mut std::task::Context::from_waker(&waker));
    assert!(polled.is_pending());

    count(&counter, 1).await?;
    assert!(!is_woken.0.load(Ordering::SeqCst));

    // The key is outside the variable's domain.
    count(&counter, 900).await?;
    assert_eq!(timeout(LIMIT, next).await??.total, 2);
    Ok(())
}

#[tokio::test]
async fn the_processes_of_a_node_share_the_events_of_a_variable() -> Result<()> {
    let (running, _data) = start(layout()).await?;
    let counter: CounterHandle = running.process(1)?;
    let echoer: EchoerHandle = running.process(2)?;
    let ((), mut totals) = counter.totals()?.subscribe((), |_| ()).await?;

    count(&counter, 1).await?;
    echoer.requests()?.send(70).await?;
    assert_eq!(totals.receive().await, Ok(1));
    assert_eq!(totals.receive().await, Ok(70));

    // The model's names keep their methods.
    let both = echoer.query_state(|state| (state.query, state.subscribe));
    assert_eq!(both.await?, (70, 70));
    assert_eq!(echoer.query()?.load(), 70);
    assert_eq!(echoer.subscribe()?.load(), 70);

    count(&counter, 1).await?;
    running.shut_down().await?;
    assert_eq!(totals.receive().await, Ok(2));
    assert_eq!(totals.receive().await, Err(SubscriptionEnd::Stopped));
    Ok(())
}

#[tokio::test]
async fn a_variable_shows_the_last_write_of_a_process_that_has_ended() -> Result<()> {
    let (mut running, _data) = start(tally::deployment().loopback(0)?).await?;
    let echoer: EchoerHandle = running.process(2)?;
    let variable = echoer.subscribe()?;

    echoer.requests()?.send(70).await?;
    running.join_processes::<EchoerHandle>().await?;
    assert_eq!(variable.load(), 70);
    Ok(())
}

#[tokio::test]
async fn handles_fail_after_a_kill_and_do_not_prevent_the_restart() -> Result<()> {
    let (mut running, _data) = start(layout()).await?;
    let old: CounterHandle = running.process(1)?;
    let progress = old.progress()?;
    let ((), mut events) = progress.subscribe(1, |_| ()).await?;
    count(&old, 1).await?;
    old.query(|_| ()).await?;

    running.kill(1_i64)?;
    tally::deployment().restart(&mut running, 1_i64).await?;
    let new: CounterHandle = running.process(1)?;
    assert_eq!(new.query(|state| state.total).await?, 1);

    let ended = "the node `node` has ended";
    assert_eq!(old.query(|_| ()).await.unwrap_err().to_string(), ended);
    let subscribed = progress.subscribe(1, |_| ()).await.map(drop);
    assert_eq!(subscribed.unwrap_err().to_string(), ended);
    assert_eq!(events.receive().await?.count, 1);
    assert_eq!(events.receive().await, Err(SubscriptionEnd::Stopped));
    Ok(())
}

#[tokio::test]
async fn a_query_names_a_variable_that_the_program_has_replaced() -> Result<()> {
    let data = tempfile::tempdir()?;
    let deployment = tally::deployment().bind_seen(|_| Ok(Shared::new(0)));
    let running = deployment.start_all(&layout().data(data.path())).await?;

    let counter: CounterHandle = running.process(1)?;
    let error = counter.query(|_| ()).await.unwrap_err().to_string();
    assert!(
        error.contains("`seen` is replicated, is replaced"),
        "{error}"
    );
    Ok(())
}

#[tokio::test]
async fn trace_validation_accepts_events_for_any_key() -> Result<()> {
    let logs = tempfile::tempdir()?;
    let path = logs.path().join("steps");
    let created = path.clone();
    let (running, _data) = start(layout().record_steps(move |_| StepLog::create(&created))).await?;
    for key in [1, 2, 900] {
        count(&running.process(1)?, key).await?;
    }
    running.shut_down().await?;

    let recording = Recording::read(&[("node".to_owned(), fs::read(path)?)]).unwrap();
    let options = ValidationOptions::default();
    let validation = validate_run(&model(), &recording, &options, &mut |_| {}).unwrap();
    assert_eq!(recording.len(), 3);
    let verdict = validation.verdict;
    assert!(matches!(verdict, Verdict::Explained { .. }), "{verdict:?}");
    Ok(())
}

/// Runs `workload` on a node that takes two seconds for a write from the second second on. `fault` follows at 2.5 s.
fn with_slow_disk<F: Future<Output = Result<()>>>(
    fault: Option<Fault>,
    workload: impl FnOnce(World, SimulatedCluster) -> F,
) {
    let mut simulation = Simulation::new(1);
    let layout = tally::deployment().loopback(7000).unwrap();
    let cluster =
        simulation.deploy_cluster(&tally::deployment(), &layout.colocate("node", [1_i64, 2]));
    simulation.faults(Faults::none()).invariants_of(&model());
    simulation.fault(
        SECOND,
        Fault::SlowDisk("node".to_owned(), 2 * SECOND, 20 * SECOND),
    );
    if let Some(fault) = fault {
        simulation.fault(5 * SECOND / 2, fault);
    }
    let run = simulation.run(|world| workload(world, cluster));
    assert_eq!(run.outcome, Ok(()));
}

/// Has a step count the key 1, without waiting for the disk.
async fn count_unflushed(counter: &CounterHandle) -> Result<()> {
    let replied = counter.requests()?.call(1, SECOND / 10).await;
    assert!(replied.is_err(), "the reply waits for the disk");
    Ok(())
}

#[test]
fn no_reader_sees_a_write_that_a_crash_undoes() {
    let crash = Fault::PowerLoss("node".to_owned(), SECOND);
    with_slow_disk(Some(crash), async |world, cluster| {
        let counter: CounterHandle = cluster.process(1).await;
        count(&counter, 1).await?;
        let progress = counter.progress()?;
        let (first, mut events) = progress.subscribe(1, |state| state.total).await?;
        assert_eq!(first, 1);

        sleep(2 * SECOND - world.elapsed()).await;
        count_unflushed(&counter).await?;
        let total = counter.total()?;
        let seen = counter.seen()?;
        assert_eq!((total.load(), seen.load()), (1, 1));

        let (queried, subscribed, event, durable, volatile) = tokio::join!(
            counter.query(|_| panic!("the query ran")),
            progress.subscribe(1, |_| panic!("the subscriber's query ran")),
            events.receive(),
            timeout(5 * SECOND, total.wait_for(|total| *total == 2)),
            timeout(5 * SECOND, seen.wait_for(|seen| *seen == 2)),
        );
        assert!(queried.is_err() && subscribed.is_err());
        assert_eq!(event, Err(SubscriptionEnd::Stopped));
        assert!(durable.is_err() && volatile.is_err());
        assert_eq!(total.load(), 1);

        let restarted: CounterHandle = cluster.process(1).await;
        assert_eq!(restarted.query(|state| state.total).await?, 1);
        Ok(())
    });
}

#[test]
fn a_variable_follows_the_flushes() {
    with_slow_disk(None, async |world, cluster| {
        let counter: CounterHandle = cluster.process(1).await;
        let total = counter.total()?;
        sleep(2 * SECOND - world.elapsed()).await;

        // Steps commit during every fsync, so the newest value is never durable. The replies show which one is.
        let replied = Cell::new(0);
        let client = async |turn: u32| -> Result<()> {
            sleep(turn * SECOND / 4).await;
            let reply = count(&counter, 1).await?;
            assert!(total.load() >= reply);
            replied.set(reply.max(replied.get()));
            Ok(())
        };
        let reader = async {
            let mut seen = 0;
            while seen < 60 {
                let next = total.wait_for(|total| *total > seen).await;
                sleep(SECOND / 100).await;
                assert_eq!((next, total.load()), (replied.get(), replied.get()));
                seen = next;
            }
            Ok(())
        };
        tokio::try_join!(try_join_all((0..80).map(client)), reader)?;
        Ok(())
    });
}

/// Counts and reads for ten seconds, and checks that no total that a reader has seen is ever lost.
async fn read_through_crashes(world: World, cluster: SimulatedCluster) -> Result<()> {
    let mut highest = 0;
    while world.elapsed() < 10 * SECOND {
        let session = async |counter: CounterHandle| -> Result<()> {
            let total = counter.total()?;
            let (first, mut events) = counter.totals()?.subscribe((), |it| it.total).await?;
            assert!(first >= highest, "{first} follows {highest}");

            for expected in first + 1..first + 20 {
                let _ = counter.requests()?.call(900, SECOND / 10_000).await;
                highest = highest.max(total.load());
                highest = match world.random_below(3) {
                    0 => counter.query(|state| state.total).await?,
                    1 => total.wait_for(|total| *total >= highest).await,
                    _ => highest,
                };
                let Ok(event) = timeout(SECOND, events.receive()).await else {
                    break;
                };
                assert_eq!(event?, expected);
                highest = highest.max(expected);
            }
            Ok(())
        };
        cluster.with_process(1, session).await;
        world.wait(SECOND / 10).await;
    }
    anyhow::ensure!(highest > 0, "no step was seen");
    Ok(())
}

#[test]
fn what_a_reader_has_seen_survives_random_crashes() {
    let model = model();
    simulation::check(4, |mut simulation| {
        let cluster = simulation.deploy(&tally::deployment());
        let faults = Faults::default()
            .with_during(10 * SECOND)
            .with_power_losses(20.0)
            .with_ambushes(20.0);
        simulation.faults(faults).invariants_of(&model);
        simulation.run(|world| read_through_crashes(world, cluster))
    });
}
