//! Tests of the choice between an inline flush and the writer thread, and of other tasks' progress during a flush.

#![allow(
    clippy::disallowed_methods,
    reason = "tests run on the operating system"
)]

use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::mpsc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use super::*;
use crate::by_hand::archetype;
use crate::resource::{DurableLog, InputSender, OutputReceiver, input, output};
use crate::wal::{AppendOnly, LogContents, Storage, Wal};
use crate::{MappingMacro, Node};

/// The timeout for every wait in these tests.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A fake disk that counts the writer thread's flushes and inline flushes separately.
#[derive(Clone, Default)]
struct CountingDisk {
    by_thread: Arc<AtomicUsize>,
    inline: Arc<AtomicUsize>,
    /// If `true`, the next inline flush fails.
    fails: Arc<AtomicBool>,
    /// If set, the next inline flush stalls until this channel delivers, and fails if it never does.
    stall: Arc<Mutex<Option<mpsc::Receiver<()>>>>,
}

impl Storage for CountingDisk {
    fn append(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        let is_thread = std::thread::current().name() == Some("wal");
        let count = if is_thread {
            &self.by_thread
        } else {
            &self.inline
        };
        count.fetch_add(1, Ordering::SeqCst);
        if is_thread {
            return Ok(());
        }

        let stall = self.stall.lock().take();
        if let Some(stall) = stall {
            stall.recv_timeout(TIMEOUT).map_err(io::Error::other)?;
        }
        if self.fails.load(Ordering::SeqCst) {
            return Err(io::Error::other("the disk is broken"));
        }
        Ok(())
    }
}

impl CountingDisk {
    fn counts(&self) -> (usize, usize) {
        (
            self.by_thread.load(Ordering::SeqCst),
            self.inline.load(Ordering::SeqCst),
        )
    }
}

/// A node whose archetype appends each request to a durable sequence and then replies.
struct EchoServer {
    node: Node,
    requests: InputSender<i64>,
    answers: OutputReceiver<i64>,
}

impl EchoServer {
    fn start(disk: &CountingDisk) -> Self {
        let wal = Wal::on(disk.clone());
        let mut log = DurableLog::<i64>::new(&wal, "log").expect("the name is unused");
        let (requests, mut received) = input(64);
        let (mut answer, answers) = output(64);
        let mut node = Node::new();
        node.stop_with(&wal);
        node.spawn(archetype(move |section| {
            let request = received.read(section, &())?;
            let mut all = log.read(section, &())?;
            all.push(request);
            log.write(section, &(), all)?;
            answer.write(section, &(), request)?;
            Ok(false)
        }));
        Self {
            node,
            requests,
            answers,
        }
    }

    async fn round_trip(&self, request: i64) {
        self.requests.send(request).await;
        assert_eq!(timeout(TIMEOUT, self.answers.receive()).await, Ok(request));
    }
}

/// Lets the archetype and the writer thread go idle before another request, and fails after `TIMEOUT` from `start`.
///
/// Preemption can leave any flush to the writer thread. The tests therefore repeat
/// their requests until enough flushes were inline, and assert no proportion.
async fn pause(start: Instant) {
    assert!(start.elapsed() < TIMEOUT, "too few flushes were inline");
    sleep(Duration::from_millis(3)).await;
}

#[tokio::test]
async fn an_idle_archetype_flushes_inline() {
    let disk = CountingDisk::default();
    let server = EchoServer::start(&disk);
    let start = Instant::now();

    while disk.counts().1 < 50 {
        pause(start).await;
        server.round_trip(0).await;
    }
}

/// The second step waits for the reply of the first, which needs the first one's record on disk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_record_does_not_wait_for_a_step_that_blocks() {
    let wal = Wal::on(CountingDisk::default());
    let mut number = crate::resource::Durable::new(&wal, "number", 0_i64).unwrap();
    let (mut answer, answers) = output(1);
    let (report, reports) = mpsc::channel();

    let mut node = Node::new();
    node.spawn(archetype(move |section| {
        if number.read(section, &())? == 0 {
            number.write(section, &(), 1)?;
            answer.write(section, &(), 1_i64)?;
            return Ok(false);
        }
        assert_eq!(reports.recv_timeout(TIMEOUT), Ok(1));
        Ok(true)
    }));

    report.send(answers.receive().await).unwrap();
    node.join().await.unwrap();
}

/// The disk hangs until a timer has fired and the archetype has taken another step.
#[tokio::test]
async fn timers_and_steps_continue_while_the_disk_hangs() {
    let disk = CountingDisk::default();
    let wal = Wal::on(disk.clone());
    let mut number = crate::resource::Durable::new(&wal, "number", 0_i64).unwrap();
    let (requests, mut received) = input(1);
    let mut node = Node::new();
    let stored = number.clone();
    node.spawn(archetype(move |section| {
        let request = received.read(section, &())?;
        number.write(section, &(), request).map(|()| false)
    }));

    let (release, stall) = mpsc::channel();
    *disk.stall.lock() = Some(stall);
    let start = Instant::now();
    while disk.counts().1 == 0 {
        requests.send(stored.load() + 1).await;
        pause(start).await;
    }

    requests.send(-1).await;
    while stored.load() != -1 {
        pause(start).await;
    }
    release.send(()).unwrap();
    wal.close().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_inline_flush_stops_the_node() {
    let disk = CountingDisk::default();
    disk.fails.store(true, Ordering::SeqCst);
    let mut server = EchoServer::start(&disk);

    let start = Instant::now();
    let client = async {
        while disk.counts().1 == 0 {
            pause(start).await;
            server.requests.send(0).await;
            server.answers.receive().await;
        }
    };
    let ended = tokio::select! {
        () = client => panic!("a request was answered before it was on disk"),
        ended = timeout(TIMEOUT, server.node.join()) => ended.expect("the node stops"),
    };

    let error = ended.expect_err("the disk has failed");
    assert!(error.to_string().contains("the disk is broken"), "{error}");
    assert_eq!(server.answers.try_receive(), None);
}

/// Checks that a task does not flush inline once the log has failed or is closed, even if the storage is still open.
///
/// Retrying after a failed fsync is unsafe: the retry could report success although the data is lost.
#[tokio::test]
async fn a_log_that_has_failed_or_is_closed_is_not_flushed_inline() {
    let inline_flushes = |change: fn(&WalInner)| {
        let disk = CountingDisk::default();
        let inner = WalInner::new(LogContents::default(), 0, usize::MAX);
        *inner.writer.lock() = Some(WalWriter::new(AppendOnly(disk.clone())));
        change(&inner);
        // Buffer a byte as a section would that does not notify the writer thread.
        inner.pending.lock().bytes.push(0);
        inner.write_inline();
        disk.counts().1
    };
    assert_eq!(inline_flushes(|_| ()), 1);
    assert_eq!(
        inline_flushes(|log| log.fail(&io::Error::other("the disk is broken"))),
        0
    );
    assert_eq!(inline_flushes(|log| log.pending.lock().closed = true), 0);
}

#[tokio::test]
async fn a_large_record_does_not_keep_its_buffer() {
    let wal = Wal::on(CountingDisk::default());
    let large = crate::wal::Entry::whole(&"value".into(), &"x".repeat(2 * RETAINED_CAPACITY));
    wal.wait_flushed(wal.append(&[large])).await;
    while wal.0.writer.lock().is_none() {
        tokio::task::yield_now().await;
    }
    let writing = wal.0.writer.lock().as_ref().map_or(0, |writer| {
        writer.bodies.capacity() + writer.bytes.capacity()
    });
    assert!(writing + wal.0.pending.lock().bytes.capacity() < RETAINED_CAPACITY);
}
