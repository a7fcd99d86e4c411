//! The order store without a model. Its arguments are `front ADDRESS` or `store ADDRESS LOG`.
//!
//! It has group commit, checksums and replay. It lacks retransmission after a reconnect, compaction, preallocation,
//! a watermark, handshakes, schemas and metrics.

use std::collections::hash_map::{Entry, HashMap};
use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Read, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot, watch};

use crate::load;
use crate::order::Order;

const MAX_FRAME: usize = 1 << 20;
const QUEUE: usize = 1024;

#[derive(Serialize, Deserialize)]
struct Request {
    number: u64,
    id: String,
    /// `None` for a get.
    order: Option<Order>,
}

#[derive(Serialize, Deserialize)]
struct Reply<O> {
    number: u64,
    id: String,
    order: Option<O>,
}

/// Appends the length of `value`, and `value`.
fn push_frame(out: &mut Vec<u8>, value: &impl Serialize) {
    let start = out.len();
    out.extend([0; 4]);
    postcard::to_extend(value, out).expect("the types are serializable");
    let length = (out.len() - start - 4) as u32;
    out[start..start + 4].copy_from_slice(&length.to_le_bytes());
}

fn pop_frame<T: DeserializeOwned>(input: &mut BytesMut) -> io::Result<Option<T>> {
    let Some(header) = input.first_chunk() else {
        return Ok(None);
    };
    let length = u32::from_le_bytes(*header) as usize;
    if length > MAX_FRAME {
        return Err(io::Error::other("oversized frame"));
    }
    let Some(body) = input.get(4..4 + length) else {
        return Ok(None);
    };
    let value = postcard::from_bytes(body).map_err(io::Error::other)?;
    input.advance(4 + length);
    Ok(Some(value))
}

async fn fill(socket: &mut OwnedReadHalf, input: &mut BytesMut) -> io::Result<()> {
    input.reserve(1 << 16);
    match socket.read_buf(input).await? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(()),
    }
}

struct Store {
    orders: HashMap<String, Order>,
    /// The number of batches that were given to the log's thread.
    batch_count: u64,
    log: std::sync::mpsc::Sender<Vec<u8>>,
}

/// Reads the log, which is a series of blocks: length, checksum, frames. Cuts it off at the first bad block.
fn replay(path: &Path) -> io::Result<(File, HashMap<String, Order>)> {
    let file = OpenOptions::new()
        .create(true)
        .read(true)
        .append(true)
        .open(path)?;
    File::open(path.parent().expect("the log is in a directory"))?.sync_all()?;
    let (mut reader, mut orders, mut end) = (BufReader::new(&file), HashMap::new(), 0);
    let (size, mut header, mut block) = (file.metadata()?.len(), [0; 8], BytesMut::new());
    while end + 8 <= size {
        reader.read_exact(&mut header)?;
        let [length, checksum] = [0, 4].map(|i| {
            u32::from_le_bytes(header[i..i + 4].try_into().expect("a field has four bytes"))
        });
        if end + 8 + u64::from(length) > size {
            break;
        }
        block.resize(length as usize, 0);
        reader.read_exact(&mut block)?;
        if crc32fast::hash(&block) != checksum {
            break;
        }
        while let Some((id, order)) = pop_frame(&mut block)? {
            orders.insert(id, order);
        }
        end += 8 + u64::from(length);
    }
    file.set_len(end)?;
    file.sync_data()?;
    Ok((file, orders))
}

/// Writes the log with group commit: one write and one fdatasync for all batches that wait.
fn write_log(
    mut file: File,
    batches: std::sync::mpsc::Receiver<Vec<u8>>,
    synced: watch::Sender<u64>,
) -> io::Result<()> {
    let (mut count, mut block) = (0, Vec::new());
    while let Ok(first) = batches.recv() {
        block.clear();
        block.extend([0; 8]);
        for batch in std::iter::once(first).chain(batches.try_iter()) {
            block.extend_from_slice(&batch);
            count += 1;
        }
        let header = [block.len() as u32 - 8, crc32fast::hash(&block[8..])];
        block[..8].copy_from_slice(header.map(u32::to_le_bytes).as_flattened());
        file.write_all(&block)?;
        file.sync_data()?;
        synced.send_replace(count);
    }
    Ok(())
}

async fn store(address: SocketAddr, path: &Path) -> io::Result<()> {
    let (file, orders) = replay(path)?;
    let (log, batches) = std::sync::mpsc::channel();
    let (announce, synced) = watch::channel(0);
    std::thread::spawn(move || {
        eprintln!(
            "the log has ended: {:?}",
            write_log(file, batches, announce)
        );
        std::process::exit(1);
    });
    let store = Arc::new(Mutex::new(Store {
        orders,
        batch_count: 0,
        log,
    }));

    let listener = TcpListener::bind(address).await?;
    eprintln!("ready");
    loop {
        let (socket, _) = listener.accept().await?;
        socket.set_nodelay(true)?;
        let (reader, writer) = socket.into_split();
        let (replies, waiting) = mpsc::channel(QUEUE);
        tokio::spawn(serve(store.clone(), reader, replies));
        tokio::spawn(release(writer, waiting, synced.clone()));
    }
}

async fn serve(
    store: Arc<Mutex<Store>>,
    mut socket: OwnedReadHalf,
    replies: mpsc::Sender<(u64, Vec<u8>)>,
) -> io::Result<()> {
    let mut input = BytesMut::new();
    loop {
        fill(&mut socket, &mut input).await?;
        let mut requests = Vec::new();
        while let Some(request) = pop_frame::<Request>(&mut input)? {
            requests.push(request);
        }
        let batch = handle(&mut store.lock().expect("no task has panicked"), requests);
        replies.send(batch).await.map_err(io::Error::other)?;
    }
}

/// Returns the encoded replies, and the batch that must be on disk before they leave.
fn handle(store: &mut Store, requests: Vec<Request>) -> (u64, Vec<u8>) {
    let (mut records, mut out) = (Vec::new(), Vec::new());
    for Request { number, id, order } in requests {
        let order = match order {
            None => store.orders.get(&id),
            Some(order) => Some(&*match store.orders.entry(id.clone()) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => {
                    push_frame(&mut records, &(&id, &order));
                    entry.insert(order)
                }
            }),
        };
        push_frame(&mut out, &Reply { number, id, order });
    }
    if !records.is_empty() {
        store.batch_count += 1;
        store
            .log
            .send(records)
            .expect("the log's thread ends the process");
    }
    (store.batch_count, out)
}

/// Sends each reply, even that to a get, once the state that it shows is on disk.
async fn release(
    mut socket: OwnedWriteHalf,
    mut waiting: mpsc::Receiver<(u64, Vec<u8>)>,
    mut synced: watch::Receiver<u64>,
) -> io::Result<()> {
    while let Some((needed, bytes)) = waiting.recv().await {
        synced
            .wait_for(|count| *count >= needed)
            .await
            .map_err(io::Error::other)?;
        socket.write_all(&bytes).await?;
    }
    Ok(())
}

struct Front {
    next: AtomicU64,
    pending: Mutex<HashMap<u64, oneshot::Sender<Reply<Order>>>>,
    requests: mpsc::Sender<Request>,
}

impl Front {
    async fn call(
        &self,
        id: String,
        order: Option<Order>,
        limit: Duration,
    ) -> io::Result<Reply<Order>> {
        let number = self.next.fetch_add(1, Relaxed);
        let (sender, reply) = oneshot::channel();
        self.pending
            .lock()
            .expect("no task has panicked")
            .insert(number, sender);
        let exchange = async {
            self.requests
                .send(Request { number, id, order })
                .await
                .map_err(io::Error::other)?;
            reply.await.map_err(io::Error::other)
        };
        let outcome = tokio::time::timeout(limit, exchange).await;
        outcome.inspect_err(|_| {
            drop(
                self.pending
                    .lock()
                    .expect("no task has panicked")
                    .remove(&number),
            )
        })?
    }

    async fn receive(self: Arc<Self>, mut socket: OwnedReadHalf) -> io::Result<()> {
        let mut input = BytesMut::new();
        loop {
            fill(&mut socket, &mut input).await?;
            while let Some(reply) = pop_frame::<Reply<Order>>(&mut input)? {
                let caller = self
                    .pending
                    .lock()
                    .expect("no task has panicked")
                    .remove(&reply.number);
                caller.map(|caller| caller.send(reply));
            }
        }
    }

    /// Reconnects after a failed write. The requests that were in flight are lost, and their callers time out.
    async fn send(self: Arc<Self>, address: SocketAddr, mut queue: mpsc::Receiver<Request>) {
        let (mut requests, mut out) = (Vec::new(), Vec::new());
        loop {
            let Ok(socket) = TcpStream::connect(address).await else {
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            };
            socket.set_nodelay(true).ok();
            let (reader, mut writer) = socket.into_split();
            tokio::spawn(self.clone().receive(reader));
            while queue.recv_many(&mut requests, QUEUE).await > 0 {
                out.clear();
                requests
                    .drain(..)
                    .for_each(|request| push_frame(&mut out, &request));
                if writer.write_all(&out).await.is_err() {
                    break;
                }
            }
        }
    }
}

async fn front(address: SocketAddr) -> io::Result<()> {
    let (requests, queue) = mpsc::channel(QUEUE);
    let front = Arc::new(Front {
        next: AtomicU64::new(0),
        pending: Mutex::default(),
        requests,
    });
    tokio::spawn(front.clone().send(address, queue));
    load::run(move |id, order| {
        let front = front.clone();
        async move {
            front
                .call(id, order, Duration::from_secs(120))
                .await
                .expect("the store replies")
                .order
                .map(|order| order.quantity)
        }
    })
    .await;
    Ok(())
}

pub fn main() -> io::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let address = arguments[2].parse().map_err(io::Error::other)?;
    let runtime = tokio::runtime::Runtime::new()?;
    match arguments[1].as_str() {
        "front" => runtime.block_on(front(address)),
        _ => runtime.block_on(store(address, Path::new(&arguments[3]))),
    }
}
