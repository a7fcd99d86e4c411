//! Tests of the guarantees of individual resources that the conformance suite does not cover.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use mpcal_runtime::resource::{
    AnswerError, Batched, Client, Dummy, Durable, DurableLog, Each, FailureDetector,
    FailureDetectorConfig, Files, Input, MailboxConfig, Mailboxes, Monitor, Nested, Output,
    Protocol, Shared, Timer, input, output,
};
use mpcal_runtime::value::{Data, EvalError, Function, Seq, Str, Value};
use mpcal_runtime::wal::{Storage, Wal, WalConfig};
use mpcal_runtime::{Abort, Archetype, Driver, Error, MappingMacro, Node, Restarts, conformance};
use serde::{Deserialize, Serialize, Serializer};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout};

use crate::by_hand::archetype;

const LIMIT: Duration = Duration::from_secs(10);

/// Returns a server that answers `(key, n)` with `(key, 2 * n)`, except that it never answers if `n` is `ignores`.
fn doubling(
    mut requests: Input<(i64, i64)>,
    mut answers: Output<(i64, i64)>,
    ignores: i64,
) -> impl Archetype {
    archetype(move |section| {
        let (key, number) = requests.read(section, &())?;
        if number != ignores {
            answers.write(section, &(), (key, 2 * number))?;
        }
        Ok(false)
    })
}

#[tokio::test]
async fn a_client_gets_the_answer_to_its_own_request() {
    let (requests, inside) = input(4);
    let (outside, answers) = output(4);
    let mut node = Node::new();
    node.spawn(doubling(inside, outside, 13));
    let client = Client::new(requests, answers, |answer: &(i64, i64)| answer.0);

    let calls = (0..20).map(|key| {
        let client = client.clone();
        tokio::spawn(async move { client.call(key, (key, key + 100), LIMIT).await })
    });
    for (key, call) in calls.collect::<Vec<_>>().into_iter().enumerate() {
        let key = key as i64;
        assert_eq!(call.await.unwrap(), Ok((key, 2 * (key + 100))));
    }

    // An unanswered call times out, but its key stays reserved for that request.
    let short = Duration::from_millis(20);
    assert_eq!(
        client.call(7, (7, 13), short).await,
        Err(AnswerError::TimedOut)
    );
    assert_eq!(
        client.call(7, (7, 13), short).await,
        Err(AnswerError::TimedOut)
    );
    assert_eq!(
        client.call(7, (7, 1), short).await,
        Err(AnswerError::KeyInUse)
    );

    // The key of a cancelled call stays reserved too.
    let waiting = client.clone();
    let cancelled = tokio::spawn(async move { waiting.call(8, (8, 13), LIMIT).await });
    tokio::time::sleep(short).await;
    assert_eq!(
        client.call(8, (8, 1), LIMIT).await,
        Err(AnswerError::KeyInUse)
    );
    cancelled.abort();
    let _ = cancelled.await;
    assert_eq!(
        client.call(8, (8, 1), LIMIT).await,
        Err(AnswerError::KeyInUse)
    );
    assert_eq!(client.call(9, (9, 1), LIMIT).await, Ok((9, 2)));
}

/// A late answer goes to its own request, or to a retry of it, and never to a different request with the same key.
#[tokio::test(start_paused = true)]
async fn a_late_answer_never_matches_a_new_request() {
    let (requests, mut inside) = input::<(i64, i64)>(4);
    let (mut outside, answers) = output::<(i64, i64)>(4);
    let gate = Shared::new(false);
    let mut node = Node::new();
    let mut is_open = gate.clone();
    node.spawn(archetype(move |section| {
        let (key, number) = inside.read(section, &())?;
        let open = is_open.read(section, &())?;
        section.wait_for(open)?;
        outside.write(section, &(), (key, 2 * number))?;
        Ok(false)
    }));
    let client = Client::new(requests, answers, |answer: &(i64, i64)| answer.0);
    let short = Duration::from_millis(20);
    assert_eq!(
        client.call(1, (1, 100), short).await,
        Err(AnswerError::TimedOut)
    );
    assert_eq!(
        client.call(1, (1, 200), LIMIT).await,
        Err(AnswerError::KeyInUse)
    );
    let again = client.clone();
    let again = tokio::spawn(async move { again.call(1, (1, 100), LIMIT).await });
    tokio::time::sleep(short).await;
    gate.store(true);
    assert_eq!(again.await.unwrap(), Ok((1, 200)));
    // The server answers in order, so this call returns only after both earlier requests were answered.
    assert_eq!(client.call(2, (2, 1), LIMIT).await, Ok((2, 2)));
    assert_eq!(client.call(1, (1, 200), LIMIT).await, Ok((1, 400)));
}

/// An archetype's final state is available once, and spawning on a stopped node is an error.
#[tokio::test]
async fn the_final_state_of_an_archetype_is_available() {
    let mut node = Node::new();
    let counted = Shared::new(0);
    let mut counter = counted.clone();
    let ended = node.spawn(archetype(move |section| {
        let next = counter.read(section, &())? + 1;
        counter.write(section, &(), next)?;
        Ok(next == 3)
    }));
    assert_eq!(ended.take(), None);
    node.join().await.unwrap();
    assert_eq!(
        ended.take(),
        Some(true),
        "the test archetype's state is its `done` flag"
    );
    assert_eq!(ended.take(), None, "the state can be taken only once");

    node.stop_handle().stop();
    let late = node.spawn(archetype(|_| Ok(true)));
    let message = node
        .join()
        .await
        .expect_err("the archetype never ran")
        .to_string();
    assert!(
        message.contains("started after the node was stopped"),
        "{message}"
    );
    assert_eq!(late.take(), None);
    node.supervise(Restarts::default(), || Ok(archetype(|_| Ok(true))))
        .unwrap();
    assert!(node.join().await.is_err());
}

#[tokio::test]
async fn a_panic_in_the_key_function_fails_the_callers() {
    let (requests, mut server_input) = input::<i64>(4);
    let (mut server_output, answers) = output::<i64>(4);
    let client = Client::new(requests, answers, |answer: &i64| {
        if *answer < 0 {
            panic!("no key")
        } else {
            *answer
        }
    });
    let first = client.clone();
    let second = client.clone();
    let waiting = tokio::spawn(async move { first.call(1, 1, LIMIT).await });
    tokio::time::sleep(Duration::from_millis(20)).await;
    conformance::commit(|section| server_input.read(section, &()))
        .await
        .unwrap();
    conformance::commit(|section| server_output.write(section, &(), -1))
        .await
        .unwrap();
    assert_eq!(
        timeout(LIMIT, waiting).await.unwrap().unwrap(),
        Err(AnswerError::KeyPanicked)
    );
    assert_eq!(
        second.call(2, 2, LIMIT).await,
        Err(AnswerError::KeyPanicked)
    );
}

/// A protocol that passes indices and contents through unchanged. It panics on writing or receiving 13.
struct Echo;

impl Protocol for Echo {
    type Index = i64;
    type Content = i64;
    type Request = (i64, i64);
    type Answer = (i64, i64);

    fn read(&self, number: i64, index: &i64) -> (i64, i64) {
        (number, *index)
    }
    fn write(&self, number: i64, _: &i64, content: i64) -> (i64, i64) {
        assert_ne!(content, 13, "unlucky request");
        (number, content)
    }
    fn answer(&self, answer: (i64, i64)) -> Option<(i64, i64)> {
        assert_ne!(answer.1, 13, "unlucky answer");
        Some(answer)
    }
}

/// A request reveals values that its section has read, so those values must be durable before it is sent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_to_a_nested_system_waits_for_the_flush() {
    let (release, held) = std::sync::mpsc::channel();
    let wal = Wal::on(BlockedStorage(held));
    let mut number = Durable::new(&wal, "number", 0).unwrap();
    conformance::commit(|section| number.write(section, &(), 7))
        .await
        .unwrap();
    let (requests, mut inner_input) = input::<(i64, i64)>(4);
    let (_inner_output, answers) = output::<(i64, i64)>(4);
    let mut nested = Nested::new(Echo, requests, answers, 4);
    let read = conformance::commit(|section| {
        let index = number.read(section, &())?;
        nested.read(section, &index)
    });
    assert!(matches!(read.await, Err(Abort::Retry)));
    let mut receive = async || conformance::commit(|section| inner_input.read(section, &())).await;
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert!(
        matches!(receive().await, Err(Abort::Retry)),
        "the log is not flushed yet"
    );
    release.send(()).unwrap();
    let request = async {
        loop {
            if let Ok(request) = receive().await {
                break request;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    assert_eq!(
        timeout(LIMIT, request)
            .await
            .expect("the request is sent")
            .1,
        7
    );
    release.send(()).unwrap();
}

/// A panic in a nested system's protocol fails the calling archetype, without a partial commit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_protocol_that_panics_stops_the_node() {
    for (content, answer) in [(13, None), (1, Some(13))] {
        let (requests, mut inner_input) = input::<(i64, i64)>(4);
        let (mut inner_output, answers) = output::<(i64, i64)>(4);
        let mut nested = Nested::new(Echo, requests, answers, 4);
        let mut count = Shared::new(0);
        let seen = count.clone();
        let mut node = Node::new();
        node.spawn(archetype(move |section| {
            let before = count.read(section, &())?;
            if before == 0 {
                nested.write(section, &0, content)?;
            } else {
                nested.read(section, &0)?;
            }
            count.write(section, &(), before + 1)?;
            Ok(false)
        }));
        if let Some(answer) = answer {
            while conformance::commit(|section| inner_input.read(section, &()))
                .await
                .is_err()
            {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            conformance::commit(|section| inner_output.write(section, &(), (2, answer)))
                .await
                .unwrap();
        }
        let message = timeout(LIMIT, node.join())
            .await
            .expect("the node stops")
            .expect_err("the node fails")
            .to_string();
        assert!(message.contains("unlucky"), "{message}");
        assert_eq!(seen.load(), i64::from(answer.is_some()));
    }
}

/// A number whose serialization panics if its value is 13.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
struct Unlucky(i64);

impl Serialize for Unlucky {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        assert_ne!(self.0, 13, "13 cannot be encoded");
        serializer.serialize_newtype_struct("Unlucky", &self.0)
    }
}

impl Data for Unlucky {
    fn to_value(&self) -> Value {
        self.0.to_value()
    }
    fn from_value(value: &Value) -> Result<Self, EvalError> {
        i64::from_value(value).map(Self)
    }
}

/// A section's log record is encoded before any of its changes is applied.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encoding_panic_leaves_no_partial_commit() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.wal");
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    let mut count = Durable::new(&wal, "count", 0).unwrap();
    let mut value = Durable::new(&wal, "value", Unlucky(0)).unwrap();
    let seen = count.clone();
    let log = wal.clone();
    let mut node = Node::new();
    node.spawn(archetype(move |section| {
        let before = count.read(section, &())?;
        count.write(section, &(), before + 1)?;
        value.write(section, &(), Unlucky(before + 1))?;
        Ok(false)
    }));
    let message = timeout(LIMIT, node.join())
        .await
        .expect("the node stops")
        .expect_err("the node fails")
        .to_string();
    assert!(message.contains("13 cannot be encoded"), "{message}");
    assert_eq!(seen.load(), 12);
    // Other sections can still commit.
    let mut other = Durable::new(&log, "other", 0).unwrap();
    conformance::commit(|section| other.write(section, &(), 1))
        .await
        .unwrap();
    conformance::commit(|section| seen.clone().write(section, &(), 20))
        .await
        .unwrap();
    drop((node, other, seen));
    wal.close().await.unwrap();
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    assert_eq!(Durable::new(&wal, "count", 0).unwrap().load(), 20);
    assert_eq!(
        Durable::new(&wal, "value", Unlucky(0)).unwrap().load(),
        Unlucky(12)
    );
}

#[tokio::test(start_paused = true)]
async fn a_timer_wakes_its_waiter() {
    let start = Instant::now();
    let mut timer = Timer::started(Duration::from_secs(3));
    let mut resets = 2;
    let mut driver = Driver::new(archetype(move |section| {
        let fired = timer.read(section, &())?;
        section.wait_for(fired)?;
        resets -= 1;
        timer.write(section, &(), true)?;
        Ok(resets == 0)
    }));
    timeout(Duration::from_secs(60), driver.run())
        .await
        .expect("the timer fires")
        .unwrap();
    assert_eq!(start.elapsed().as_secs(), 6);
    // For each of the two firings, the archetype slept once and committed once.
    assert_eq!(
        (driver.counters().sleeps, driver.counters().commits),
        (2, 2)
    );
}

#[tokio::test(start_paused = true)]
async fn a_stopped_timer_does_not_fire() {
    let mut timer = Timer::started(Duration::from_secs(1));
    let mut stopped = false;
    let mut driver = Driver::new(archetype(move |section| {
        if !std::mem::replace(&mut stopped, true) {
            timer.write(section, &(), false)?;
            return Ok(false);
        }
        assert!(
            !timer.read(section, &())?,
            "the timer fired although it was stopped"
        );
        Ok(true)
    }));
    driver.step().await.unwrap();
    tokio::time::sleep(Duration::from_secs(5)).await;
    driver.run().await.unwrap();
}

#[tokio::test]
async fn a_dead_process_is_suspected_and_a_living_one_is_not() {
    let config = FailureDetectorConfig::default()
        .with_interval(Duration::from_millis(10))
        .with_timeout(Duration::from_secs(2));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let monitor = Monitor::serve(listener, config, &MailboxConfig::default()).unwrap();
    let detector = FailureDetector::watch(
        &BTreeMap::from([(5, address)]),
        config,
        &MailboxConfig::default(),
    );
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert!(!detector.is_suspected(&5));

    // The crash wakes an archetype that is waiting for it.
    let mut reader = detector.clone();
    let mut driver = Driver::new(archetype(move |section| {
        let suspected = reader.read(section, &5)?;
        section.wait_for(suspected)?;
        Ok(true)
    }));
    let waiting = tokio::spawn(async move { driver.run().await });
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(!waiting.is_finished());
    drop(monitor);
    timeout(LIMIT, waiting)
        .await
        .expect("the archetype is woken")
        .unwrap()
        .unwrap();
    assert!(detector.is_suspected(&5));

    // After a restart, the process is trusted again.
    let listener = TcpListener::bind(address).await.unwrap();
    let _monitor = Monitor::serve(listener, config, &MailboxConfig::default()).unwrap();
    timeout(LIMIT, async {
        while detector.is_suspected(&5) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await
    .expect("the suspicion ends");
}

#[tokio::test]
async fn a_dummy_ignores_writes() {
    let mut dummy = Dummy::<(), i64>::new(3);
    let mut driver = Driver::new(archetype(move |section| {
        dummy.write(section, &(), 9)?;
        assert_eq!(dummy.read(section, &())?, 3);
        Ok(true)
    }));
    driver.run().await.unwrap();
}

/// The driver finds the only enabled path among 400 combinations of choices, trying each at most once.
#[tokio::test]
async fn the_only_enabled_path_is_found() {
    let set: mpcal_runtime::value::Set<i64> = (1..=20).collect();
    let mut driver = Driver::new(archetype(move |section| {
        let x = section.pick(&set)?;
        let y = section.pick(&set)?;
        section.wait_for(x == 17 && y == 13)?;
        Ok(true)
    }));
    timeout(LIMIT, driver.run())
        .await
        .expect("the path is found")
        .unwrap();
    assert_eq!(driver.counters().retries, 16 * 20 + 12);
}

#[tokio::test]
async fn a_subset_of_a_large_set_is_chosen() {
    let set: mpcal_runtime::value::Set<i64> = (1..=1000).collect();
    let mut driver = Driver::new(archetype(move |section| {
        let subset = section.pick_subset(&set)?;
        section.wait_for(subset.iter().eq(&[1, 3]))?;
        Ok(true)
    }));
    driver.run().await.unwrap();
    assert_eq!(driver.counters().retries, 1 + 1000 + 1);
}

#[tokio::test]
async fn a_search_of_many_subsets_wraps_around_and_fails_only_if_all_block() {
    let set: mpcal_runtime::value::Set<i64> = (1..=2000).collect();
    let mut step_count = 0;
    let mut driver = Driver::new(archetype(move |section| {
        // The second step starts just after the only enabled subset. The third has none.
        let subset = section.pick_subset(&set)?;
        section.wait_for(subset.is_empty() && step_count < 2)?;
        step_count += 1;
        Ok(false)
    }));

    let error = driver.run().await.unwrap_err().to_string();
    assert!(error.contains("SUBSET is too large to search"), "{error}");
    assert_eq!(driver.counters().commits, 2);
}

#[tokio::test]
async fn the_length_of_a_mailbox_reflects_staged_changes() {
    let mailboxes: Mailboxes<i64, i64> = Mailboxes::local([0], &MailboxConfig::default());
    let mut messages = mailboxes.clone();
    let mut lengths = mailboxes.lengths();
    conformance::commit(|section| (1..=3).try_for_each(|n| messages.write(section, &0, n)))
        .await
        .unwrap();
    let counted = conformance::commit(|section| {
        messages.write(section, &0, 4)?;
        let before = lengths.read(section, &0)?;
        messages.read(section, &0)?;
        Ok((before, lengths.read(section, &0)?))
    });
    assert_eq!(counted.await.unwrap(), (4, 3));
}

/// A section that found a mailbox empty does not commit if a message has arrived since.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_message_invalidates_an_empty_read() {
    let mailboxes: Mailboxes<i64, i64> = Mailboxes::local([0], &MailboxConfig::default());
    let mut messages = mailboxes.clone();
    let mut others = mailboxes.clone();
    let mut between = Some(move || {
        let written = conformance::commit(|section| others.write(section, &0, 1));
        tokio::task::block_in_place(|| Handle::current().block_on(written))
    });
    let found = conformance::commit(|section| {
        let is_empty = messages.read(section, &0).is_err();
        between.take().map_or(Ok(()), |mut write| write())?;
        Ok(is_empty)
    });
    assert!(!found.await.unwrap(), "the section committed a stale read");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overlapping_sections_consume_different_messages() {
    let mut first: Mailboxes<i64, i64> = Mailboxes::local([0], &MailboxConfig::default());
    let mut second = first.clone();
    for message in 1..=3 {
        conformance::commit(|section| first.write(section, &0, message))
            .await
            .unwrap();
    }

    let mut stolen = None;
    let consumed = conformance::commit(|section| {
        let message = first.read(section, &0)?;
        if stolen.is_none() {
            let read = conformance::commit(|section| second.read(section, &0));
            stolen = Some(tokio::task::block_in_place(|| {
                Handle::current().block_on(read)
            })?);
        }
        Ok(message)
    });

    assert_eq!(consumed.await.unwrap(), 2);
    assert_eq!(stolen, Some(1));
}

/// Two sections compete for the last free slot of a queue, and only one of them gets it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bounded_queue_never_holds_more() {
    let config = MailboxConfig::default().with_inbox_capacity(1);
    let mailboxes: Mailboxes<i64, i64> = Mailboxes::local([0], &config);
    let mut first = mailboxes.clone();
    let mut second = mailboxes.clone();
    let mut lengths = mailboxes.lengths();
    let mut between = Some(move || {
        let written = conformance::commit(|section| second.write(section, &0, 2));
        tokio::task::block_in_place(|| Handle::current().block_on(written))
    });
    let written = conformance::commit(|section| {
        first.write(section, &0, 1)?;
        // Another section fills the slot that this section saw as free.
        between.take().map_or(Ok(()), |mut write| write())
    });
    assert!(
        matches!(written.await, Err(Abort::Retry)),
        "there is no space left"
    );
    assert_eq!(
        conformance::commit(|section| lengths.read(section, &0))
            .await
            .unwrap(),
        1
    );
}

/// Calling `store` inside a section is an error, because it could deadlock on a commit lock that the section holds.
#[tokio::test]
async fn an_outside_change_inside_a_section_is_an_error() {
    let variable = Shared::new(0);
    let mut node = Node::new();
    node.spawn(archetype(move |_| {
        variable.store(1);
        Ok(true)
    }));
    let failed = timeout(LIMIT, node.join())
        .await
        .expect("the section does not deadlock")
        .unwrap_err();
    assert!(
        failed
            .to_string()
            .contains("was called inside a critical section"),
        "{failed}"
    );
}

/// A storage whose flush blocks until the test releases it.
struct BlockedStorage(std::sync::mpsc::Receiver<()>);

impl Storage for BlockedStorage {
    fn append(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.recv().map_err(io::Error::other)
    }
}

/// A crash could undo a step that is not yet durable, so `print` output waits for the flush.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn print_output_waits_for_the_flush() {
    let (release, held) = std::sync::mpsc::channel();
    let wal = Wal::on(BlockedStorage(held));
    let mut number = Durable::new(&wal, "number", 0).unwrap();
    let mut node = Node::new();
    node.spawn(archetype(move |section| {
        number.write(section, &(), 1)?;
        section.print(&1i64);
        Ok(true)
    }));
    assert!(
        timeout(Duration::from_millis(200), node.join())
            .await
            .is_err(),
        "the log is not flushed yet"
    );
    release.send(()).unwrap();
    timeout(LIMIT, node.join())
        .await
        .expect("the log is flushed")
        .unwrap();
}

/// Opening a name in a log twice returns the same resource or an error. It never resets the value.
#[tokio::test]
async fn a_durable_name_belongs_to_one_resource() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.wal");
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    let mut total = Durable::new(&wal, "total", 0).unwrap();
    conformance::commit(|section| total.write(section, &(), 100))
        .await
        .unwrap();
    let again = Durable::new(&wal, "total", 0).unwrap();
    assert_eq!(again.load(), 100, "the handles share one variable");
    assert!(
        DurableLog::<i64>::new(&wal, "total").is_err(),
        "the kind of resource differs"
    );
    assert!(
        Durable::new(&wal, "total", false).is_err(),
        "the type differs"
    );
    let mut log = DurableLog::new(&wal, "log").unwrap();
    conformance::commit(|section| log.write(section, &(), [1, 2].into_iter().collect()))
        .await
        .unwrap();
    let same = Durable::<Seq<i64>>::new(&wal, "log", Seq::new()).unwrap();
    assert_eq!(same.load().len(), 2, "a durable log is a durable sequence");
    drop((total, again, log, same));
    assert_eq!(
        Durable::new(&wal, "total", 0).unwrap().load(),
        100,
        "the value outlives its handles"
    );
    assert_eq!(DurableLog::<i64>::new(&wal, "log").unwrap().load().len(), 2);
    wal.close().await.unwrap();
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    assert_eq!(Durable::new(&wal, "total", 0).unwrap().load(), 100);
}

/// A supervised archetype that reopens a durable variable after a restart finds the value that it wrote.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_archetype_keeps_its_durable_writes() {
    let directory = tempfile::tempdir().unwrap();
    let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default()).unwrap();
    let log = wal.clone();
    let mut has_failed = false;
    let mut node = Node::new();
    let restarts = Restarts {
        pause: Duration::from_millis(1),
        ..Restarts::default()
    };
    let make = move || {
        let mut total = Durable::new(&log, "total", 0).map_err(|e| EvalError(e.to_string()))?;
        let fails = !std::mem::replace(&mut has_failed, true);
        Ok(archetype(move |section| {
            let value = total.read(section, &())?;
            if fails && value == 10 {
                return Err(Error::Resource("injected failure".to_owned()).into());
            }
            total.write(section, &(), value + 1)?;
            Ok(value + 1 == 20)
        }))
    };
    node.supervise(restarts, make).unwrap();
    let counters = timeout(LIMIT, node.join())
        .await
        .expect("the archetype terminates")
        .unwrap();
    assert_eq!(counters.commits, 20, "nothing was done twice");
    assert_eq!(Durable::new(&wal, "total", 0).unwrap().load(), 20);
}

/// The temporary file of a write never collides with another file's name.
#[tokio::test]
async fn a_file_may_have_any_plain_name() {
    let directory = tempfile::tempdir().unwrap();
    let mut files = Files::open(directory.path()).unwrap();
    for name in [".a.new", ".a~", "a.new", "a"] {
        let (name, text) = (Str::from(name), Str::from(format!("in {name}")));
        conformance::commit(|section| files.write(section, &name, text.clone()))
            .await
            .unwrap();
        files.flushed().await.unwrap();
    }
    for name in [".a.new", ".a~", "a.new", "a"] {
        assert_eq!(
            std::fs::read_to_string(directory.path().join(name)).unwrap(),
            format!("in {name}")
        );
    }
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 4);
}

/// A batch contains the queued items in order, up to the limit. Reading from an empty queue blocks.
#[tokio::test]
async fn a_batch_holds_the_queued_items() {
    let (sender, queue) = input(8);
    let mut batched = Batched::new(queue, 3);
    let mut take = async || {
        let batch = conformance::commit(|section| batched.read(section, &()))
            .await
            .ok()?;
        Some(batch.iter().copied().collect::<Vec<i64>>())
    };
    assert_eq!(take().await, None);
    for number in 1..=4 {
        sender.send(number).await;
    }
    assert_eq!(take().await, Some(vec![1, 2, 3]));
    assert_eq!(take().await, Some(vec![4]));
    assert_eq!(take().await, None);
}

/// An aborted section consumes no items.
#[tokio::test]
async fn an_aborted_batch_stays_in_the_queue() {
    let (sender, queue) = input(8);
    let mut batched = Batched::new(queue, 3);
    sender.send(1).await;
    sender.send(2).await;
    let aborted = conformance::commit(|section| {
        batched.read(section, &())?;
        Err::<(), _>(Abort::Retry)
    });
    assert!(matches!(aborted.await, Err(Abort::Retry)));
    let taken = conformance::commit(|section| batched.read(section, &()))
        .await
        .unwrap();
    assert_eq!(taken.iter().copied().collect::<Vec<i64>>(), [1, 2]);
}

#[tokio::test]
async fn each_writes_every_entry_at_its_index() {
    let mailboxes = Mailboxes::local([1, 2, 3], &MailboxConfig::default());
    let mut each = Each(mailboxes.clone());
    let mut inbox = mailboxes;
    let values: Function<i64, i64> = [(1, 10), (3, 30)].into_iter().collect();
    conformance::commit(|section| each.write(section, &(), values.clone()))
        .await
        .unwrap();
    for (index, expected) in [(1, Some(10)), (2, None), (3, Some(30))] {
        assert_eq!(
            conformance::commit(|section| inbox.read(section, &index))
                .await
                .ok(),
            expected
        );
    }
}

/// A random timer's duration varies within its range. A restart replaces the deadline, whether that was earlier or
/// later.
#[tokio::test(start_paused = true)]
async fn a_random_timer_draws_a_new_duration_at_each_start() {
    let from = Duration::from_secs(100);
    let to = Duration::from_secs(200);
    let mut timer = Timer::random(from..to);
    let mut taken = BTreeSet::new();
    for _ in 0..20 {
        conformance::commit(|section| timer.write(section, &(), true))
            .await
            .unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        let started = tokio::time::Instant::now();
        conformance::commit(|section| timer.write(section, &(), true))
            .await
            .unwrap();
        while conformance::commit(|section| timer.read(section, &()))
            .await
            .ok()
            != Some(true)
        {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        let seconds = started.elapsed();
        assert!(
            seconds >= from && seconds <= to + Duration::from_secs(1),
            "{seconds:?}"
        );
        taken.insert(seconds.as_secs());
    }
    assert!(taken.len() > 5, "{taken:?}");
}

/// Released programs may rely on these auto traits, which the listing of the API does not show. A boxed future inside
/// one of the methods would lose them.
#[test]
fn the_futures_of_channels_and_mailboxes_are_send_and_sync() {
    fn assert_send_and_sync(_: impl std::future::Future + Send + Sync) {}

    let (sender, _) = input::<i64>(1);
    let (_, receiver) = output::<i64>(1);
    let mailboxes = Mailboxes::<i64, i64>::local([1], &MailboxConfig::default());

    assert_send_and_sync(sender.send(1));
    assert_send_and_sync(receiver.receive());
    assert_send_and_sync(mailboxes.receive(&1));
    assert_send_and_sync(mailboxes.flushed());
}
