//! Tests of the hand-off: that it happens, and that wake-ups, panics and cancellation behave as in plain tasks.

#![allow(
    clippy::disallowed_methods,
    reason = "tests run on the operating system"
)]

use std::sync::mpsc;
use std::time::Duration;

use tokio::sync::mpsc::unbounded_channel;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Spawns an I/O task, and waits until its first poll has returned.
async fn spawn_io_task(future: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    let (polled, was_polled) = oneshot::channel();
    let mut polled = Some(polled);
    let mut future = io_task(Box::pin(future));
    let task = tokio::spawn(poll_fn(move |cx| {
        let result = future.as_mut().poll(cx);
        polled.take().map(|polled| polled.send(()));
        result
    }));
    was_polled.await.unwrap();
    task
}

fn spawn_archetype<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio::spawn(archetype(Box::pin(future)))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_woken_io_task_runs_before_an_archetype_that_yields_to_it() {
    // The watchdog takes the I/O tasks of a preempted thread, so one success is enough.
    for _ in 0..1000 {
        let (wake, woken) = oneshot::channel();
        let (report, reports) = mpsc::channel();
        spawn_io_task(woken.map(move |_| report.send(tokio::task::id()).unwrap_or(()))).await;

        let waker = spawn_archetype(async move {
            wake.send(()).unwrap();
            yield_to_io_tasks().await;
            reports.try_recv() == Ok(tokio::task::id())
        });
        if waker.await.unwrap() {
            return;
        }
    }
    panic!("no I/O task was handed off");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_step_can_wait_for_an_io_task_that_it_has_woken() {
    let (wake, mut woken) = unbounded_channel();
    let (answer, answered) = mpsc::channel();
    spawn_io_task(async move {
        while let Some(round) = woken.recv().await {
            answer.send(round).unwrap();
        }
    })
    .await;

    let waiter = spawn_archetype(async move {
        for round in 0..2 * POLLS_AFTER_STALL {
            wake.send(round).unwrap();
            let answer = tokio::task::block_in_place(|| answered.recv_timeout(TIMEOUT));
            assert_eq!(answer, Ok(round));
            tokio::task::yield_now().await;
        }
    });
    waiter.await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_future_that_a_step_blocks_on_does_not_yield() {
    let nested = async { futures_executor::block_on(yield_to_io_tasks()) };
    let ended = timeout(TIMEOUT, spawn_archetype(nested)).await;
    assert!(matches!(ended, Ok(Ok(()))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_panic_reaches_only_its_own_task() {
    let (wake, woken) = oneshot::channel();
    let panicking = spawn_io_task(woken.map(|_| panic!("injected"))).await;

    let waker = spawn_archetype(async { wake.send(()) });
    assert_eq!(waker.await.unwrap(), Ok(()));
    assert!(panicking.await.unwrap_err().is_panic());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_io_task_that_is_cancelled_during_a_poll_is_dropped_before_it_is_joined() {
    let (wake, woken) = oneshot::channel();
    let (enter, entered) = oneshot::channel();
    let resource = Arc::new(());
    let held = resource.clone();
    let cancelled = spawn_io_task(async move {
        let _held = held;
        woken.await.unwrap();
        enter.send(()).unwrap();
        std::thread::sleep(Duration::from_millis(50));
        std::future::pending::<()>().await;
    })
    .await;

    spawn_archetype(async { wake.send(()) });
    entered.await.unwrap();
    cancelled.abort();
    assert!(cancelled.await.unwrap_err().is_cancelled());
    assert_eq!(Arc::strong_count(&resource), 1);
}

#[test]
fn an_io_task_stays_on_its_runtime() {
    let [ours, theirs] = [(); 2].map(|()| runtime::Runtime::new().unwrap());
    let (wake, woken) = oneshot::channel();
    let (report, reports) = mpsc::channel();
    let reporter = woken.map(move |_| report.send(Handle::current().id()).unwrap());
    theirs.block_on(spawn_io_task(reporter));

    let _entered = ours.enter();
    spawn_archetype(async { wake.send(()) });
    assert_eq!(reports.recv_timeout(TIMEOUT), Ok(theirs.handle().id()));
}

/// Tokens circle through archetypes and more I/O tasks than one poll takes. A lost wake-up would stop one.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn no_wake_up_is_lost() {
    const TOKENS: usize = 5;
    let (entry, mut input) = unbounded_channel::<u32>();
    for position in 0..MAX_HANDOFFS + 5 {
        let (output, next) = unbounded_channel();
        let relay = async move {
            while let Some(laps) = input.recv().await {
                output.send(laps).unwrap();
            }
        };
        if position == 2 {
            spawn_archetype(relay);
        } else {
            spawn_io_task(relay).await;
        }
        input = next;
    }

    (0..TOKENS).for_each(|_| entry.send(2000).unwrap());
    let finish = spawn_archetype(async move {
        let mut finished = 0;
        while finished < TOKENS {
            match input.recv().await.unwrap() {
                0 => finished += 1,
                laps => entry.send(laps - 1).unwrap(),
            }
        }
    });
    timeout(TIMEOUT, finish).await.unwrap().unwrap();
}
