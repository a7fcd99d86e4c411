//! Synchronous sends between mailboxes that are wired by hand.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::FutureExt;
use mpcal_runtime::resource::{Durable, MailboxConfig, Mailboxes, Peers};
use mpcal_runtime::wal::{Storage, Wal};
use mpcal_runtime::{Cell, CellHeader, MappingMacro, Outcome, StepResult, Stepper, atomically};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::by_hand::archetype;

type Numbers = Mailboxes<i64, i64>;

async fn in_time<T>(future: impl Future<Output = T>) -> T {
    let limited = tokio::time::timeout(Duration::from_secs(20), future);
    limited.await.expect("the wait ends")
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// Opens the inboxes 1 and 2.
async fn open_receiver() -> (Numbers, SocketAddr) {
    let (listener, address) = listen().await;
    let builder = Numbers::builder(&MailboxConfig::default()).synchronous();
    let receiver = builder.listener(listener).local([1, 2]).open().unwrap();
    (receiver, address)
}

/// Opens outboxes for the inboxes at `address`, and waits until a message has got through to `receiver`.
async fn connect(address: SocketAddr, receiver: &Numbers) -> Numbers {
    let peers = Peers::from_iter([(1, address.into()), (2, address.into())]);
    let builder = Numbers::builder(&MailboxConfig::default()).synchronous();
    let sender = builder.peers(&peers).open().unwrap();

    assert!(sender.try_send(&2, &0));
    in_time(receiver.receive(&2)).await;
    sender
}

/// Forwards one connection from `listener` to `target`, except for the sender's requests for receipts.
async fn withhold_receipt_requests(listener: TcpListener, target: SocketAddr) -> io::Result<()> {
    /// The position of `ReceiptRequest` among the frames of the wire protocol.
    const RECEIPT_REQUEST: u8 = 11;

    let (mut from_sender, mut to_sender) = listener.accept().await?.0.into_split();
    let (mut from_receiver, mut to_receiver) = TcpStream::connect(target).await?.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut from_receiver, &mut to_sender).await });
    loop {
        let length = from_sender.read_u32().await?;
        let mut frame = vec![0; length as usize];
        from_sender.read_exact(&mut frame).await?;
        if frame[0] != RECEIPT_REQUEST {
            to_receiver.write_u32(length).await?;
            to_receiver.write_all(&frame).await?;
        }
    }
}

#[tokio::test]
async fn an_acknowledgement_commits_a_send_that_gets_no_receipt() {
    let (receiver, target) = open_receiver().await;
    let (listener, proxy) = listen().await;
    tokio::spawn(withhold_receipt_requests(listener, target));
    let mut sender = connect(proxy, &receiver).await;

    let send = atomically(|section| sender.write(section, &1, 7));
    let (sent, received) = in_time(async { tokio::join!(send, receiver.receive(&1)) }).await;
    assert!(sent.is_ok());
    assert_eq!(received, 7);
}

/// A disk whose flushes wait until the channel is closed.
struct HeldStorage(mpsc::Receiver<()>);

impl Storage for HeldStorage {
    fn append(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        _ = self.0.recv();
        Ok(())
    }
}

/// A cell that holds a writer's commit after the new value is visible, and before the cell has its log position. The
/// writer continues when a reader prepares to commit.
struct PausingCell {
    header: Arc<CellHeader>,
    paused: mpsc::Sender<()>,
    resume: mpsc::Sender<()>,
    resumed: Mutex<mpsc::Receiver<()>>,
}

impl Cell for PausingCell {
    /// `true` in the writer's section.
    type Staged = bool;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn poll_pre_commit(&self, is_writer: &mut bool, _: &mut Context<'_>) -> Poll<StepResult<()>> {
        if !*is_writer {
            self.resume.send(()).unwrap();
        }
        Poll::Ready(Ok(()))
    }

    fn commit(&self, is_writer: &mut bool) {
        if *is_writer {
            self.header.changed();
            self.paused.send(()).unwrap();
            self.resumed.lock().unwrap().recv().unwrap();
        }
    }
}

#[tokio::test]
async fn a_message_waits_for_the_log_record_of_a_concurrent_commit() {
    let (receiver, address) = open_receiver().await;
    let sender = connect(address, &receiver).await;

    let (disk, held) = mpsc::channel();
    let wal = Wal::on(HeldStorage(held));
    let mut number = Durable::new(&wal, "number", 0_i64).unwrap();
    let (paused, has_paused) = mpsc::channel();
    let (resume, resumed) = mpsc::channel();
    let cell = Arc::new(PausingCell {
        header: CellHeader::new(),
        paused,
        resume,
        resumed: Mutex::new(resumed),
    });

    let written = cell.clone();
    let mut writer = Stepper::new(archetype(move |section| {
        *section.stage(&written) = true;
        number.write(section, &(), 1).map(|()| true)
    }));
    let writer = std::thread::spawn(move || writer.attempt(&[]));
    has_paused.recv().unwrap();

    let mut network = sender.clone();
    let mut send = pin!(atomically(|section| {
        section.stage(&cell);
        network.write(section, &1, 7)
    }));
    assert!(send.as_mut().now_or_never().is_none());
    assert_eq!(writer.join().unwrap(), Outcome::Taken);

    // This later message uses the same connection, so it would arrive after the first.
    assert!(sender.try_send(&2, &0));
    in_time(receiver.receive(&2)).await;
    let early = receiver.receive(&1).now_or_never();

    drop(disk);
    assert_eq!(early, None);
    assert!(in_time(send).await.is_ok());
    assert_eq!(in_time(receiver.receive(&1)).await, 7);
}
