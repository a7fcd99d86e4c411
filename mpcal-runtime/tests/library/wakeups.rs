//! Tests of wake-ups when many archetypes wait on one queue.
//!
//! Each message wakes exactly one waiter, so there is no thundering herd. If that waiter does not take the message,
//! another one is woken, so no wake-up is lost.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use crate::by_hand::archetype;
use mpcal_runtime::resource::{Input, InputSender, Output, OutputReceiver, Shared, input, output};
use mpcal_runtime::{Cell, CellHeader, Driver, MappingMacro, StepResult};
use tokio::runtime::Builder;
use tokio::task::{JoinHandle, yield_now};
use tokio::time::timeout;

const LIMIT: Duration = Duration::from_secs(20);

/// A channel and the state that its consumers share.
struct SharedChannel {
    requests: InputSender<i64>,
    messages: Input<i64>,
    /// The output to which consumers forward the messages that they take.
    results: Output<i64>,
    taken: OutputReceiver<i64>,
    /// A variable that every consumer writes, so that their sections conflict.
    sum: Shared<i64>,
    attempts: Arc<AtomicU64>,
}

impl SharedChannel {
    fn new(capacity: usize) -> Self {
        let (requests, messages) = input(capacity);
        let (results, taken) = output(1 << 20);
        Self {
            requests,
            messages,
            results,
            taken,
            sum: Shared::new(0),
            attempts: Arc::default(),
        }
    }

    /// Spawns a consumer that takes messages while `open` is `true`.
    fn consumer(&self, open: &Shared<bool>) -> JoinHandle<()> {
        let mut messages = self.messages.clone();
        let mut results = self.results.clone();
        let mut sum = self.sum.clone();
        let mut open = open.clone();
        let attempts = self.attempts.clone();
        let mut driver = Driver::new(archetype(move |section| {
            attempts.fetch_add(1, Ordering::SeqCst);
            let message = messages.read(section, &())?;
            let is_open = open.read(section, &())?;
            section.wait_for(is_open)?;
            let before = sum.read(section, &())?;
            sum.write(section, &(), before + message)?;
            results.write(section, &(), message)?;
            Ok(false)
        }));
        tokio::spawn(async move { driver.run().await.expect("the consumer does not fail") })
    }

    /// Waits until the consumers have taken `messages` more messages.
    async fn expect(&self, messages: u64) {
        for n in 0..messages {
            let taken = timeout(LIMIT, self.taken.receive()).await;
            assert!(taken.is_ok(), "{n} of {messages} messages were taken");
        }
    }
}

/// Yields until all other tasks are asleep. Works only on a single-threaded runtime.
async fn settle() {
    for _ in 0..200 {
        yield_now().await;
    }
}

#[tokio::test]
async fn a_message_wakes_one_waiter() {
    const MESSAGES: u64 = 200;
    let world = SharedChannel::new(1024);
    let open = Shared::new(true);
    let consumers: Vec<_> = (0..64).map(|_| world.consumer(&open)).collect();
    settle().await;
    let before = world.attempts.load(Ordering::SeqCst);
    for n in 0..MESSAGES {
        world.requests.send(n as i64).await;
        world.expect(1).await;
    }
    settle().await;
    // Two attempts per message: one takes it, and the next finds the queue empty.
    assert_eq!(world.attempts.load(Ordering::SeqCst) - before, 2 * MESSAGES);
    consumers.iter().for_each(JoinHandle::abort);
}

#[tokio::test]
async fn a_cancelled_waiter_passes_its_message_on() {
    let world = SharedChannel::new(1024);
    let open = Shared::new(true);
    let consumers: Vec<_> = (0..8).map(|_| world.consumer(&open)).collect();
    settle().await;
    // Cancel seven consumers after they are woken but before they run.
    for stopped in &consumers[..7] {
        world.requests.send(1).await;
        stopped.abort();
    }
    world.expect(7).await;
}

#[tokio::test]
async fn a_waiter_blocked_elsewhere_passes_its_message_on() {
    let world = SharedChannel::new(1024);
    let open = Shared::new(true);
    let closed = Shared::new(false);
    let _consumers: Vec<_> = [&closed, &closed, &open]
        .map(|open| world.consumer(open))
        .into();
    settle().await;
    world.requests.send(1).await;
    world.expect(1).await;
}

/// The first path blocks on a variable, which then changes. The second path reads the new value but blocks too.
///
/// The driver must retry the first path instead of sleeping.
#[tokio::test]
async fn a_change_between_two_paths_wakes_the_archetype() {
    let open = Shared::new(false);
    let mut seen = open.clone();
    let opener = open;
    let mut driver = Driver::new(archetype(move |section| {
        let is_first = section.either(2) == 0;
        if !is_first {
            let open = opener.clone();
            std::thread::spawn(move || open.store(true))
                .join()
                .expect("the thread does not panic");
        }
        let is_open = seen.read(section, &())?;
        section.wait_for(is_first && is_open)?;
        Ok(true)
    }));
    timeout(LIMIT, driver.run())
        .await
        .expect("the archetype is woken")
        .expect("the archetype terminates");
}

/// A cell whose pre-commit phase never completes.
struct Never(Arc<CellHeader>);

impl Cell for Never {
    type Staged = ();

    fn core(&self) -> &Arc<CellHeader> {
        &self.0
    }
    fn poll_pre_commit(&self, (): &mut (), _: &mut Context<'_>) -> Poll<StepResult<()>> {
        Poll::Pending
    }
    fn commit(&self, (): &mut ()) {}
}

#[tokio::test]
async fn a_waiter_stuck_in_pre_commit_passes_its_message_on() {
    let world = SharedChannel::new(1024);
    let open = Shared::new(true);
    let never = Arc::new(Never(CellHeader::new()));
    let mut messages = world.messages.clone();
    let mut waits = Driver::new(archetype(move |section| {
        messages.read(section, &())?;
        section.stage(&never);
        Ok(true)
    }));
    tokio::spawn(async move { waits.run().await.expect("the archetype does not fail") });
    settle().await;
    let _consumer = world.consumer(&open);
    settle().await;
    world.requests.send(1).await;
    world.expect(1).await;
}

#[tokio::test]
async fn a_free_slot_wakes_one_sender() {
    const SENDERS: i64 = 16;
    let attempts = Arc::new(AtomicU64::new(0));
    let (sending, receiver) = output::<i64>(1);
    for n in 0..SENDERS {
        let mut sending = sending.clone();
        let attempts = attempts.clone();
        let mut driver = Driver::new(archetype(move |section| {
            attempts.fetch_add(1, Ordering::SeqCst);
            sending.write(section, &(), n)?;
            Ok(true)
        }));
        tokio::spawn(async move { driver.run().await.expect("the sender terminates") });
    }
    settle().await;
    for _ in 0..SENDERS {
        timeout(LIMIT, receiver.receive())
            .await
            .expect("a sender is woken");
        settle().await;
    }
    // The first sender succeeds at once. Each of the others blocks once and then succeeds.
    assert_eq!(attempts.load(Ordering::SeqCst), 2 * SENDERS as u64 - 1);
}

/// Sends messages while consumers are restarted, enabled and disabled at random.
///
/// At the end at least one consumer is enabled, and every message must be taken.
async fn storm(seed: u64) {
    let mut rng = fastrand::Rng::with_seed(seed);
    let world = SharedChannel::new(rng.usize(1..=8));
    let mut consumers: Vec<(Shared<bool>, JoinHandle<()>)> = Vec::new();
    let mut sent = 0;
    let count = rng.usize(2..8);
    for _ in 0..count {
        let open = Shared::new(true);
        let task = world.consumer(&open);
        consumers.push((open, task));
    }
    for _ in 0..100 {
        let index = rng.usize(..count);
        match rng.u8(..6) {
            0 => {
                let open = Shared::new(rng.bool());
                consumers[index].1.abort();
                let task = world.consumer(&open);
                consumers[index] = (open, task);
            }
            1 => consumers[index].0.update(|open| Some(!open)),
            2 => yield_now().await,
            _ => {
                let sending = world.requests.send(1);
                sent += u64::from(timeout(Duration::ZERO, sending).await.is_ok());
            }
        }
    }
    let last = rng.usize(..count);
    for (at, (_, task)) in consumers.iter().enumerate() {
        if at != last && rng.bool() {
            task.abort();
        }
    }
    consumers[last].0.update(|_| Some(true));
    world.expect(sent).await;
    consumers.iter().for_each(|(_, task)| task.abort());
}

/// Runs as many random schedules as `SCHEDULES` says, with seeds that start at `SEED`.
#[test]
fn no_wake_up_is_lost() {
    let setting = |name, default: u64| {
        std::env::var(name)
            .ok()
            .and_then(|n| n.parse().ok())
            .unwrap_or(default)
    };
    let first = setting("SEED", 1);
    let seeds = first..first + setting("SCHEDULES", 400);
    let one = Builder::new_current_thread().enable_all().build().unwrap();
    let several = Builder::new_multi_thread()
        .worker_threads(3)
        .enable_all()
        .build()
        .unwrap();
    for seed in seeds {
        println!("SEED={seed}");
        one.block_on(storm(seed));
        several.block_on(async { tokio::spawn(storm(seed)).await.unwrap() });
    }
}
