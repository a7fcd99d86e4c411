//! The clients of the [program](crate::program)'s service, and a load that records their history.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use mpcal_sim::linearizability::Operation;

use crate::history::{Call, Input};
use crate::order;

/// The time for which a reader of the load waits. It is shorter than most faults, so that a frozen replica wakes up to
/// requests for orders which its successor has stored.
const READER_PATIENCE: Duration = Duration::from_millis(400);

/// The time for which a writer waits. If it were less than a put takes on a busy machine, none would be acknowledged.
const WRITER_PATIENCE: Duration = Duration::from_secs(3);

/// The pause between two calls of a client, which leaves the processor to the nodes.
const PAUSE: Duration = Duration::from_millis(30);

pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    /// Connects to a service. `limit` also applies to each answer.
    pub(crate) fn open(service: SocketAddr, limit: Duration) -> io::Result<Self> {
        let stream = TcpStream::connect_timeout(&service, limit)?;
        stream.set_read_timeout(Some(limit))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Returns the answer to `request`. After `None`, the outcome is unknown and the connection is useless.
    pub(crate) fn ask(&mut self, request: &str) -> Option<String> {
        let line = format!("{request}\n");
        self.0.get_mut().write_all(line.as_bytes()).ok()?;

        let mut answer = String::new();
        self.0.read_line(&mut answer).ok()?;
        answer.strip_suffix('\n').map(str::to_owned)
    }
}

/// Concurrent clients, each of which stays with one replica. They stop when this value is dropped.
pub(crate) struct Load {
    shared: Arc<Shared>,
    clients: Vec<JoinHandle<Vec<Call>>>,
}

struct Shared {
    start: Instant,
    /// The highest id of an acknowledged put. Clients choose ids near it, where races and stale reads show.
    newest_id: AtomicU64,
    /// The number of orders so far, which makes each one unique.
    order_count: AtomicU64,
    is_express: AtomicBool,
    is_stopped: AtomicBool,
}

impl Load {
    /// Creates a load without clients, whose history counts the time from `start`.
    pub(crate) fn new(start: Instant) -> Self {
        let shared = Shared {
            start,
            newest_id: AtomicU64::new(0),
            order_count: AtomicU64::new(0),
            is_express: AtomicBool::new(false),
            is_stopped: AtomicBool::new(false),
        };
        Self {
            shared: Arc::new(shared),
            clients: Vec::new(),
        }
    }

    /// Starts a client of `service`, which gets orders. If `is_writer`, half of its calls are puts instead.
    pub(crate) fn add_client(&mut self, service: SocketAddr, is_writer: bool, seed: u64) {
        let shared = self.shared.clone();
        let random = fastrand::Rng::with_seed(seed);
        let client = thread::spawn(move || shared.run_client(service, is_writer, random));
        self.clients.push(client);
    }

    /// Makes further orders use the field that only the new version has.
    pub(crate) fn use_new_field(&self) {
        self.shared.is_express.store(true, Ordering::SeqCst);
    }

    pub(crate) fn newest_id(&self) -> u64 {
        self.shared.newest_id.load(Ordering::SeqCst)
    }

    /// Stops the clients, and returns their calls. A call's `client` is the port of the service.
    pub(crate) fn finish(mut self) -> Vec<Call> {
        let clients = std::mem::take(&mut self.clients).into_iter();
        drop(self);
        clients.flat_map(|client| client.join().unwrap()).collect()
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
    }
}

impl Shared {
    fn run_client(
        &self,
        service: SocketAddr,
        is_writer: bool,
        mut random: fastrand::Rng,
    ) -> Vec<Call> {
        let patience = if is_writer {
            WRITER_PATIENCE
        } else {
            READER_PATIENCE
        };

        let mut calls = Vec::new();
        let mut connection = None;
        while !self.is_stopped.load(Ordering::SeqCst) {
            thread::sleep(PAUSE);
            let reused = connection.take();
            let Some(mut open) = reused.or_else(|| Connection::open(service, patience).ok()) else {
                continue;
            };

            let input = self.next_input(is_writer, &mut random);
            let called = self.start.elapsed();
            let answer = open.ask(&input.to_string());
            let returned = answer.map(|answer| (answer, self.start.elapsed()));

            if returned.is_some() {
                connection = Some(open);
                if input.order.is_some() {
                    self.newest_id.fetch_max(input.id, Ordering::SeqCst);
                }
            }
            calls.push(Operation {
                client: service.port().into(),
                input,
                called,
                returned,
            });
        }
        calls
    }

    fn next_input(&self, is_writer: bool, random: &mut fastrand::Rng) -> Input {
        let newest_id = self.newest_id.load(Ordering::SeqCst);
        if !is_writer || random.bool() {
            let id = (newest_id + random.u64(..4)).saturating_sub(2);
            return Input { id, order: None };
        }

        let quantity = self.order_count.fetch_add(1, Ordering::SeqCst);
        let is_express = self.is_express.load(Ordering::SeqCst);
        Input {
            id: newest_id + random.u64(..3),
            order: Some(order::json(quantity, is_express)),
        }
    }
}
