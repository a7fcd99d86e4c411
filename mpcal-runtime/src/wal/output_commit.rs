//! A randomized test of the output-commit rule: every reply that has left a node is covered by the log after a crash.
//!
//! Replies take each route by which a section's effects can leave the node. At a random moment the disk fails and loses
//! unflushed data: all of it, a suffix, or random sectors. Each reply that left earlier gives a minimum length for the
//! recovered sequence.
//!
//! The environment variable `ANSWERS` sets the minimum number of replies, and `SEED` selects the disk failures.

#![allow(
    clippy::disallowed_methods,
    reason = "tests run on the operating system"
)]

use std::collections::BTreeMap;

use tokio::net::TcpListener;
use tokio::time::timeout;

use super::*;
use crate::by_hand::archetype;
use crate::resource::{
    Durable, DurableLog, Mailboxes, OutputReceiver, Shared, input, link, output,
};
use crate::{Archetype, MappingMacro, Node};

#[path = "../../tests/by_hand/random.rs"]
mod random;

use fastrand::Rng;
use random::{setting, stream_rng};

/// The timeout for every wait in the test.
const TIMEOUT: Duration = Duration::from_secs(20);

const SECTOR: usize = 512;

/// A simulated disk that holds one log file and fails after a random number of operations.
struct FailingDisk {
    bytes: Vec<u8>,
    flushed: usize,
    operations: usize,
    random: Rng,
}

impl FailingDisk {
    fn new(mut random: Rng) -> Self {
        let bytes = record::FileHeader::default().bytes();
        Self {
            flushed: bytes.len(),
            bytes,
            operations: 2 + random.usize(..80),
            random,
        }
    }

    /// Counts one disk operation. Once the budget of operations is used up, simulates a power loss instead: loses some
    /// unflushed data and returns an error.
    fn operate(&mut self) -> io::Result<()> {
        if self.operations > 0 {
            self.operations -= 1;
            return Ok(());
        }
        let unflushed = self.bytes.len() - self.flushed;
        match self.random.usize(..3) {
            0 => self.bytes.truncate(self.flushed),
            1 => self
                .bytes
                .truncate(self.flushed + self.random.usize(..unflushed + 1)),
            _ => {
                let first = self.flushed.next_multiple_of(SECTOR);
                for start in (first..self.bytes.len())
                    .step_by(SECTOR)
                    .filter(|_| self.random.usize(..2) == 0)
                {
                    let end = (start + SECTOR).min(self.bytes.len());
                    self.bytes[start..end].fill(0);
                }
            }
        }
        self.flushed = self.bytes.len();
        Err(io::Error::other("simulated power loss"))
    }
}

/// A shared handle to the simulated disk. The test keeps a handle, so that it can inspect the disk after the node has
/// crashed.
#[derive(Clone)]
struct SharedDisk(Arc<Mutex<FailingDisk>>);

impl Storage for SharedDisk {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut disk = self.0.lock();
        disk.bytes.extend(bytes);
        disk.operate()
    }

    fn flush(&mut self) -> io::Result<()> {
        // Take as long as a fast disk, so that other sections commit during the flush.
        std::thread::sleep(Duration::from_micros(100));
        let mut disk = self.0.lock();
        // The failure may come before or after the data has become durable.
        let is_late = disk.random.usize(..2) == 0;
        if is_late {
            disk.flushed = disk.bytes.len();
        }
        disk.operate()?;
        disk.flushed = disk.bytes.len();
        Ok(())
    }
}

/// Returns the archetype under test. It appends each request to a durable sequence, and writes the sequence's new
/// length to every resource in `routes`.
fn appender(
    wal: &Wal,
    mut requests: impl MappingMacro<Index = (), Read = i64>,
    mut routes: OutputRoutes,
) -> impl Archetype {
    let mut log = DurableLog::<i64>::new(wal, "log").expect("the name is unused");
    let mut total = Durable::new(wal, "total", 0i64).expect("the name is unused");
    archetype(move |section| {
        let amount = requests.read(section, &())?;
        let mut items = log.read(section, &())?;
        items.push(amount);
        let length = items.len() as i64;
        log.write(section, &(), items)?;
        let sum = total.read(section, &())? + amount;
        total.write(section, &(), sum)?;
        routes.publish(section, length)?;
        Ok(false)
    })
}

/// The different resources through which output can leave the node under test. The test writes the length of its
/// durable sequence to each, to check that none releases output before the log is flushed.
struct OutputRoutes {
    answer: crate::resource::Output<i64>,
    linked: crate::resource::Output<i64>,
    seen: Shared<i64>,
    local: Mailboxes<i64, i64>,
}

impl OutputRoutes {
    fn publish(&mut self, section: &mut crate::Section, length: i64) -> StepResult<()> {
        self.answer.write(section, &(), length)?;
        self.linked.write(section, &(), length)?;
        self.seen.write(section, &(), length)?;
        self.local.write(section, &0, length)
    }
}

/// Returns an archetype that forwards each value from `from` to `to`.
fn relay(
    mut from: impl FnMut(&mut crate::Section) -> StepResult<i64> + Send + 'static,
    mut to: impl FnMut(&mut crate::Section, i64) -> StepResult<()> + Send + 'static,
) -> impl Archetype {
    archetype(move |section| {
        let length = from(section)?;
        to(section, length)?;
        Ok(false)
    })
}

/// Runs a test node whose write-ahead log is on `disk`, until the disk fails. Returns the replies that the node
/// delivered to the outside. The recovered log must account for all of them.
async fn run_until_crash(disk: &SharedDisk) -> Vec<i64> {
    let wal = Wal::on(disk.clone());
    let mut node = Node::new();
    let mut others = Node::new();
    node.stop_with(&wal);
    let (requests, received) = input(64);
    let outputs: Vec<_> = (0..5).map(|_| output::<i64>(256)).collect();
    let (outs, answers): (Vec<_>, Vec<_>) = outputs.into_iter().unzip();
    let (linked, mut link_end) = link(64);
    let seen = Shared::new(0i64);
    let mut local = Mailboxes::<i64, i64>::local([0], &crate::resource::MailboxConfig::default());
    let (mut mail, mut remote) = mailboxes().await;
    let routes = OutputRoutes {
        answer: outs[0].clone(),
        linked,
        seen: seen.clone(),
        local: local.clone(),
    };
    node.spawn(appender(&wal, received, routes));
    let mut out = outs[1].clone();
    node.spawn(relay(
        move |section| link_end.read(section, &()),
        move |section, n| out.write(section, &(), n),
    ));
    let mut out = outs[2].clone();
    node.spawn(relay(
        move |section| local.read(section, &0),
        move |section, n| out.write(section, &(), n),
    ));
    let mut seen = seen;
    let mut last = Shared::new(0i64);
    let mut out = outs[3].clone();
    let newer = move |section: &mut crate::Section| {
        let before = last.read(section, &())?;
        let now = seen.read(section, &())?;
        section.wait_for(now > before)?;
        last.write(section, &(), now)?;
        Ok(now)
    };
    node.spawn(relay(newer, move |section, n| {
        out.write(section, &(), n)?;
        mail.write(section, &1, n)
    }));
    let mut out = outs[4].clone();
    others.spawn(relay(
        move |section| remote.read(section, &1),
        move |section, n| out.write(section, &(), n),
    ));
    let client = tokio::spawn(async move {
        for amount in 1..=i64::MAX {
            requests.send(amount).await;
        }
    });
    let collectors: Vec<_> = answers
        .into_iter()
        .map(|answers| tokio::spawn(collect_replies(answers, node.stop_handle())))
        .collect();
    let failed = timeout(TIMEOUT, node.join())
        .await
        .expect("the node stops")
        .expect_err("the disk has failed");
    assert!(
        failed.to_string().contains("simulated power loss"),
        "{failed}"
    );
    client.abort();
    let mut released = Vec::new();
    for answers in collectors {
        released.extend(answers.await.expect("the collector does not panic"));
    }
    others.stop_handle().stop();
    others.join().await.expect("the remote node stops");
    released
}

/// Returns the mailboxes of the node under test and of a remote node.
async fn mailboxes() -> (Mailboxes<i64, i64>, Mailboxes<i64, i64>) {
    let listener = TcpListener::bind("127.0.0.1:0")
        .await
        .expect("a port is free");
    let book = BTreeMap::from([(
        1,
        listener.local_addr().expect("the listener has an address"),
    )]);
    let config = crate::resource::MailboxConfig::default();
    let far = Mailboxes::open(Some(listener), [1], &BTreeMap::new(), &config)
        .expect("the mailboxes open");
    (
        Mailboxes::open(None::<TcpListener>, [0], &book, &config).expect("the mailboxes open"),
        far,
    )
}

/// Receives a node's replies from `answers` until `stop` reports that the node has stopped. Returns all replies,
/// including any that were still in the channel at that point.
async fn collect_replies(answers: OutputReceiver<i64>, stop: crate::StopHandle) -> Vec<i64> {
    let mut released = Vec::new();
    loop {
        tokio::select! {
            answer = answers.receive() => released.push(answer),
            () = stop.stopped() => break,
        }
    }
    released.extend(std::iter::from_fn(|| answers.try_receive()));
    released
}

/// Recovers the log from the crashed disk, and returns the durable sequence.
fn recover_items(disk: &FailingDisk, path: &Path) -> Vec<i64> {
    std::fs::write(path, &disk.bytes).expect("the file is writable");
    let wal = Wal::open_without_watermark(path, &WalConfig::default())
        .expect("a crash does not corrupt the log");
    let items: Vec<i64> = DurableLog::<i64>::new(&wal, "log")
        .expect("the sequence opens")
        .load()
        .iter()
        .copied()
        .collect();
    let total = Durable::new(&wal, "total", 0i64)
        .expect("the variable opens")
        .load();
    assert_eq!(
        items.iter().sum::<i64>(),
        total,
        "a section was recovered only in part"
    );
    items
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_answer_that_left_is_in_the_log_after_a_crash() {
    let target = setting("ANSWERS", 40_000) as usize;
    let seed = setting("SEED", 1);
    println!("ANSWERS={target} SEED={seed}");
    let directory = tempfile::tempdir().expect("a temporary directory can be created");
    let mut answered = 0;
    let mut crashes = 0;
    while answered < target {
        crashes += 1;
        let disk = SharedDisk(Arc::new(Mutex::new(FailingDisk::new(stream_rng(
            seed, crashes,
        )))));
        let released = run_until_crash(&disk).await;
        answered += released.len();
        let items = recover_items(&disk.0.lock(), &directory.path().join(crashes.to_string()));
        assert!(
            items.iter().copied().eq(1..=items.len() as i64),
            "{items:?}"
        );
        let most = released.into_iter().max().unwrap_or(0);
        assert!(
            most <= items.len() as i64,
            "{most} items were acknowledged, but {} were recovered; SEED={seed}",
            items.len()
        );
        if crashes % 100 == 0 {
            println!("{answered} answers, {crashes} crashes");
        }
    }
    println!("{answered} answers, {crashes} crashes");
}
