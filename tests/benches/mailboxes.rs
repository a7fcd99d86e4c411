//! Benchmarks of TCP mailboxes against bare tokio sockets, over loopback.
//!
//! They measure round trips for one pair of nodes and for fifty pairs at once, then the one-way throughput of messages
//! with 100 strings of 100 bytes. The bare baseline sends frames of the same size with the codec that mailboxes use.
//!
//! Run `cargo bench -p mpcal-tests --bench mailboxes`. The variants run in turn in one process. For profiling,
//! `ALONE=mailboxes`, `ALONE=bare` or `ALONE=texts` runs only one of them.

#![allow(missing_docs)]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{SinkExt, StreamExt};
use mpcal_runtime::Node;
use mpcal_runtime::resource::{MailboxConfig, Mailboxes};
use mpcal_runtime::value::{Seq, Str};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;
use tokio_util::codec::{Framed, LengthDelimitedCodec};

/// Each string in a message is an allocation, so use the allocator that a high-throughput server would choose.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

mod model {
    mpcal_macros::mpcal! { r#"
        --mpcal Exchange {
          mapping macro Link {
            read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
            write { yield Append($variable, $value); }
          }
          archetype Ping(ref net[_], rounds)
          variable got;
          {
            ping:
              while (rounds > 0) {
                net[1] := rounds;
                pong:
                  got := net[self];
                  rounds := rounds - 1;
              };
          }
          archetype Pong(ref net[_])
          variable got;
          {
            wait:
              while (TRUE) {
                got := net[self];
                answer: net[0] := got;
              };
          }
          variables net = [i \in 0..1 |-> <<>>];
          process (ping = 0) == instance Ping(ref net[_], 3) mapping net[_] via Link;
          process (pong = 1) == instance Pong(ref net[_]) mapping net[_] via Link;
        }
    "# }
}

impl model::Link for Mailboxes<i64, i64> {}

mod texts {
    mpcal_macros::mpcal! { r#"
        --mpcal Texts {
          mapping macro Link {
            read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
            write { yield Append($variable, $value); }
          }
          archetype Source(ref net[_], message, count)
          {
            send:
              while (count > 0) {
                net[1] := message;
                count := count - 1;
              };
          }
          archetype Sink(ref net[_], count)
          variable got;
          {
            receive:
              while (count > 0) {
                got := net[self];
                count := count - 1;
              };
          }
          variables net = [i \in 0..1 |-> <<>>];
          process (source = 0) == instance Source(ref net[_], Append(<<>>, "text"), 3) mapping net[_] via Link;
          process (sink = 1) == instance Sink(ref net[_], 3) mapping net[_] via Link;
        }
    "# }
}

impl texts::Link for Mailboxes<i64, Seq<Str>> {}

/// The number of strings in a message, and also the length of each string in bytes.
const TEXTS: usize = 100;

/// The number of messages in a throughput run. It is large enough to make connection setup negligible.
const MESSAGES: u64 = 200_000;

/// The mailbox frame for a small integer, without its length prefix.
const FRAME: &[u8] = &[5, 0, 0xc1, 0x9a, 0x0c, 0, 3, 0xc0, 0x9a, 0x0c];

async fn listener() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0")
        .await
        .expect("a port is free");
    let address = listener.local_addr().expect("the listener has an address");
    (listener, address)
}

fn framed(stream: TcpStream) -> Framed<TcpStream, LengthDelimitedCodec> {
    stream.set_nodelay(true).expect("TCP_NODELAY can be set");
    Framed::new(stream, LengthDelimitedCodec::new())
}

async fn bare(pairs: usize, rounds: u64) -> Duration {
    let mut ends = Vec::new();
    for _ in 0..pairs {
        let (listener, address) = listener().await;
        let ping = framed(
            TcpStream::connect(address)
                .await
                .expect("the connection is established"),
        );
        let pong = framed(
            listener
                .accept()
                .await
                .expect("the connection is established")
                .0,
        );
        ends.push((ping, pong));
    }
    let frame = bytes::Bytes::from_static(FRAME);
    let mut pings = JoinSet::new();
    let mut pongs = JoinSet::new();
    let start = Instant::now();
    for (mut ping, mut pong) in ends {
        let frame = frame.clone();
        pongs.spawn(async move {
            while let Some(Ok(got)) = pong.next().await {
                pong.send(got.freeze()).await.expect("the send succeeds");
            }
        });
        pings.spawn(async move {
            for _ in 0..rounds {
                ping.send(frame.clone()).await.expect("the send succeeds");
                ping.next()
                    .await
                    .expect("the peer replies")
                    .expect("the peer replies");
            }
        });
    }
    pings.join_all().await;
    start.elapsed()
}

async fn mailboxes(pairs: usize, rounds: u64) -> Duration {
    let constants = Arc::new(model::Constants {});
    let config = MailboxConfig::default();
    let mut ping = Node::new();
    let mut pong = Node::new();
    let mut ends = Vec::new();
    for _ in 0..pairs {
        let (first, at) = listener().await;
        let (second, to) = listener().await;
        let addresses = BTreeMap::from([(0, at), (1, to)]);
        let open = |listener, id: i64| {
            Mailboxes::open(Some(listener), [id], &addresses, &config).expect("the mailboxes open")
        };
        ends.push((open(first, 0), open(second, 1)));
    }
    for (_, end) in &ends {
        pong.spawn(
            model::Pong::new(1, &constants, model::PongParameters { net: end.clone() })
                .expect("the archetype starts"),
        );
    }
    // Warm up: the first round trip of each pair establishes its connection.
    let mut first = Node::new();
    for (end, _) in &ends {
        first.spawn(
            model::Ping::new(
                0,
                &constants,
                model::PingParameters {
                    rounds: 1,
                    net: end.clone(),
                },
            )
            .expect("the archetype starts"),
        );
    }
    first.join().await.expect("the run finishes");
    let start = Instant::now();
    for (end, _) in &ends {
        ping.spawn(
            model::Ping::new(
                0,
                &constants,
                model::PingParameters {
                    rounds: rounds as i64,
                    net: end.clone(),
                },
            )
            .expect("the archetype starts"),
        );
    }
    ping.join().await.expect("the run finishes");
    start.elapsed()
}

/// Returns the one-way throughput of mailboxes, in megabytes of string data per second.
///
/// Each end has its own tokio runtime, as if it were a separate process. The bare baseline is set up the same way.
fn throughput(messages: u64) -> f64 {
    let constants = Arc::new(texts::Constants {});
    let config = MailboxConfig::default();
    let count = messages as i64;
    let near = runtime(1);
    let far = runtime(1);
    let (first, at) = near.block_on(listener());
    let (second, to) = far.block_on(listener());
    let addresses = BTreeMap::from([(0, at), (1, to)]);
    let open = |listener, id: i64| {
        Mailboxes::open(Some(listener), [id], &addresses, &config).expect("the mailboxes open")
    };
    let message: Seq<Str> = (0..TEXTS).map(|_| Str::from("x".repeat(TEXTS))).collect();
    let mut source = Node::new();
    let mut sink = Node::new();
    let start = Instant::now();
    let received = far.spawn({
        let parameters = texts::SinkParameters {
            net: {
                let _in = far.enter();
                open(second, 1)
            },
            count,
        };
        let archetype = texts::Sink::new(1, &constants, parameters).expect("the archetype starts");
        async move {
            sink.spawn(archetype);
            sink.join().await.expect("the run finishes");
        }
    });
    let _in = near.enter();
    // Keep the mailboxes open after the source terminates, so that they send the rest of the outbox.
    let net = open(first, 0);
    let parameters = texts::SourceParameters {
        net: net.clone(),
        message,
        count,
    };
    source.spawn(texts::Source::new(0, &constants, parameters).expect("the archetype starts"));
    far.block_on(received).expect("the run finishes");
    drop(net);
    megabytes(messages, start.elapsed())
}

/// Returns the throughput of a bare socket for the same amount of data, framed but not decoded, in megabytes per
/// second.
fn bare_throughput(messages: u64) -> f64 {
    let near = runtime(1);
    let far = runtime(1);
    let (listener, address) = far.block_on(listener());
    let mut source = framed(
        near.block_on(TcpStream::connect(address))
            .expect("the connection is established"),
    );
    let mut sink = framed(
        far.block_on(listener.accept())
            .expect("the connection is established")
            .0,
    );
    let frame = bytes::Bytes::from(vec![b'x'; TEXTS * TEXTS]);
    let start = Instant::now();
    let reader = far.spawn(async move {
        for _ in 0..messages {
            sink.next()
                .await
                .expect("a frame arrives")
                .expect("a frame arrives");
        }
    });
    near.spawn(async move {
        for _ in 0..messages {
            source.send(frame.clone()).await.expect("the send succeeds");
        }
    });
    far.block_on(reader).expect("the run finishes");
    megabytes(messages, start.elapsed())
}

fn megabytes(messages: u64, time: Duration) -> f64 {
    (messages as usize * TEXTS * TEXTS) as f64 / time.as_secs_f64() / 1e6
}

/// Runs only the variant `side`, for profiling, and prints the microseconds per round trip.
fn alone(runtime: &Runtime, side: &str, pairs: usize) {
    let rounds = 200_000 / pairs as u64;
    let time = match side {
        "mailboxes" => runtime.block_on(mailboxes(pairs, rounds)),
        "bare" => runtime.block_on(bare(pairs, rounds)),
        _ => panic!("ALONE must be `mailboxes`, `bare` or `texts`, not `{side}`"),
    };
    println!(
        "{side}, {pairs} pairs: {:.2} µs",
        micros(time, pairs, rounds)
    );
}

fn micros(time: Duration, pairs: usize, rounds: u64) -> f64 {
    time.as_secs_f64() * 1e6 / (pairs as u64 * rounds) as f64
}

fn runtime(threads: usize) -> Runtime {
    Builder::new_multi_thread()
        .worker_threads(threads)
        .enable_all()
        .build()
        .expect("a runtime starts")
}

fn main() {
    let runtime = runtime(2);
    let pairs = [(1, 20_000), (50, 1_000)];
    if let Ok(side) = std::env::var("ALONE") {
        if side == "texts" {
            return println!("texts: {:.0} MB/s", throughput(MESSAGES));
        }
        pairs
            .iter()
            .for_each(|(pairs, _)| alone(&runtime, &side, *pairs));
        return;
    }
    println!(
        "{:>6} {:>18} {:>18} {:>8}",
        "pairs", "mailboxes, µs", "bare, µs", "ratio"
    );
    for _ in 0..3 {
        for (pairs, rounds) in pairs {
            let ours = micros(runtime.block_on(mailboxes(pairs, rounds)), pairs, rounds);
            let bare = micros(runtime.block_on(bare(pairs, rounds)), pairs, rounds);
            println!("{pairs:6} {ours:18.2} {bare:18.2} {:8.2}", bare / ours);
        }
    }
    println!(
        "{:>6} {:>18} {:>18} {:>8}",
        "texts", "mailboxes, MB/s", "bare, MB/s", "ratio"
    );
    for _ in 0..3 {
        let ours = throughput(MESSAGES);
        let bare = bare_throughput(MESSAGES);
        println!("{TEXTS:6} {ours:18.0} {bare:18.0} {:8.2}", ours / bare);
    }
}
