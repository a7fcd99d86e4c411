//! Tests of the step pool: that nothing waits long for a step, and that wake-ups, panics and cancellation behave as in
//! plain tasks.

#![allow(
    clippy::disallowed_methods,
    reason = "tests run on the operating system"
)]

use std::future::poll_fn;
use std::sync::{Barrier, mpsc};

use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::mpsc::unbounded_channel;
use tokio::sync::oneshot;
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

fn spawn_process<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio::spawn(process(Box::pin(future)))
}

/// Returns a socket of the pool, and its peer.
async fn socket_pair() -> (Socket, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await;
    let socket = adopt(stream.unwrap()).unwrap().unwrap();
    (socket, listener.accept().await.unwrap().0)
}

#[tokio::test]
async fn the_thread_of_a_turn_polls_the_io_task_that_it_has_woken() {
    // The clock takes the I/O tasks of a preempted thread, so one success is enough.
    for _ in 0..1000 {
        let (wake, woken) = oneshot::channel();
        let (report, reported) = oneshot::channel();
        spawn_io_task(woken.map(move |_| _ = report.send(thread::current().id()))).await;

        let waker = spawn_process(async move { wake.send(()).map(|()| thread::current().id()) });
        if waker.await.unwrap().ok() == reported.await.ok() {
            return;
        }
    }
    panic!("no I/O task was polled by the pool");
}

#[tokio::test]
async fn a_step_can_wait_for_an_io_task_that_it_has_woken() {
    let (wake, mut woken) = unbounded_channel();
    let (answer, answered) = mpsc::channel();
    spawn_io_task(async move {
        while let Some(round) = woken.recv().await {
            answer.send(round).unwrap();
        }
    })
    .await;

    let waiter = spawn_process(async move {
        for round in 0..10 {
            wake.send(round).unwrap();
            assert_eq!(answered.recv_timeout(TIMEOUT), Ok(round));
        }
    });
    waiter.await.unwrap();
}

/// The steps end only once a connection has echoed a byte, on a runtime with one thread.
#[tokio::test]
async fn sockets_are_served_however_many_steps_are_stalled() {
    let (mut socket, mut peer) = socket_pair().await;
    spawn_io_task(async move {
        let byte = socket.read_u8().await.unwrap();
        socket.write_u8(byte).await.unwrap();
    })
    .await;

    let gate = Arc::new(tokio::sync::Semaphore::new(0));
    let (enter, mut entered) = unbounded_channel();
    let mut steps = Vec::new();
    for _ in 0..MAX_STALLED + 5 {
        let (gate, enter) = (gate.clone(), enter.clone());
        steps.push(spawn_process(async move {
            enter.send(()).unwrap();
            futures_executor::block_on(gate.acquire()).unwrap_err();
        }));
    }
    for _ in 0..MAX_STALLED {
        timeout(TIMEOUT, entered.recv()).await.unwrap();
    }

    peer.write_u8(7).await.unwrap();
    assert_eq!(timeout(TIMEOUT, peer.read_u8()).await.unwrap().unwrap(), 7);
    gate.close();
    for step in steps {
        step.await.unwrap();
    }
}

#[tokio::test]
async fn a_socket_carries_more_than_its_buffers_hold_and_then_ends() {
    let (mut socket, peer) = socket_pair().await;
    let sent: Vec<u8> = (0..8_000_003_u32).map(|n| (n % 251) as u8).collect();
    let (mut reader, mut writer) = peer.into_split();
    let echo = io_task(Box::pin(async move {
        let mut all = Vec::new();
        socket.read_to_end(&mut all).await.unwrap();
        socket.write_all(&all).await.unwrap();
    }));
    tokio::spawn(echo);

    writer.write_all(&sent).await.unwrap();
    writer.shutdown().await.unwrap();
    let mut received = Vec::new();
    let reading = reader.read_to_end(&mut received);
    timeout(TIMEOUT, reading).await.unwrap().unwrap();
    assert!(received == sent);
}

#[tokio::test]
async fn a_process_does_not_wait_for_the_step_of_another() {
    let barrier = Arc::new(Barrier::new(3));
    let steps = [(); 3].map(|()| {
        let barrier = barrier.clone();
        spawn_process(async move { _ = barrier.wait() })
    });
    for step in steps {
        timeout(TIMEOUT, step).await.unwrap().unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_paused_clock_stands_still_during_a_step() {
    let step = spawn_process(async { thread::sleep(5 * TICK) });
    assert!(timeout(Duration::from_millis(1), step).await.is_ok());
}

#[tokio::test]
async fn cancelling_a_long_step_does_not_wait_for_its_end() {
    let (enter, entered) = oneshot::channel();
    let (release, released) = mpsc::channel();
    let (resource, dropped) = oneshot::channel::<()>();
    let step = spawn_process(async move {
        let _resource = resource;
        enter.send(()).unwrap();
        released.recv_timeout(TIMEOUT).unwrap();
        std::future::pending::<()>().await;
    });

    entered.await.unwrap();
    step.abort();
    assert!(step.await.unwrap_err().is_cancelled());
    release.send(()).unwrap();
    assert!(timeout(TIMEOUT, dropped).await.unwrap().is_err());
}

#[tokio::test]
async fn the_threads_end_with_the_last_process_and_socket() {
    let (socket, _peer) = socket_pair().await;
    let pool = Arc::downgrade(&PoolGuard::current().unwrap().0);
    spawn_process(async {}).await.unwrap();
    drop(socket);

    let freed = async {
        while pool.strong_count() > 0 {
            tokio::time::sleep(TICK).await;
        }
    };
    timeout(TIMEOUT, freed).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_panic_reaches_only_its_own_task() {
    let (wake, woken) = oneshot::channel();
    let panicking = spawn_io_task(woken.map(|_| panic!("injected"))).await;

    let waker = spawn_process(async { wake.send(()) });
    assert_eq!(waker.await.unwrap(), Ok(()));
    assert!(panicking.await.unwrap_err().is_panic());
}

#[test]
fn an_io_task_stays_on_its_runtime() {
    let [ours, theirs] = [(); 2].map(|()| runtime::Runtime::new().unwrap());
    let (wake, woken) = oneshot::channel();
    let (report, reports) = mpsc::channel();
    let reporter = woken.map(move |_| report.send(Handle::current().id()).unwrap());
    theirs.block_on(spawn_io_task(reporter));

    let _entered = ours.enter();
    spawn_process(async { wake.send(()) });
    assert_eq!(reports.recv_timeout(TIMEOUT), Ok(theirs.handle().id()));
}

/// Tokens circle through processes and I/O tasks. A lost wake-up would stop one.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn no_wake_up_is_lost() {
    const TOKENS: usize = 5;
    let (entry, mut input) = unbounded_channel::<u32>();
    for position in 0..12 {
        let (output, next) = unbounded_channel();
        let relay = async move {
            while let Some(laps) = input.recv().await {
                output.send(laps).unwrap();
            }
        };
        if position % 5 == 2 {
            spawn_process(relay);
        } else {
            spawn_io_task(relay).await;
        }
        input = next;
    }

    (0..TOKENS).for_each(|_| entry.send(2000).unwrap());
    let finish = spawn_process(async move {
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
