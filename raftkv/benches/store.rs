//! A benchmark of the state machine alone: the time to apply one put, for several batch sizes.
//!
//! Run it with `cargo bench -p raftkv`. 100 clients write 100-byte values to 10,000 keys. The previous state stays
//! alive while a batch is applied, as in a server, so the cost of copy-on-write is included.

#![allow(missing_docs)]

use std::time::{Duration, Instant};

use mimalloc::MiMalloc;
use mpcal_runtime::value::Seq;
use raftkv::raft::{Constants, Entry, Request};
use raftkv::store;

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

const CLIENTS: i64 = 100;
const KEYS: i64 = 10_000;
/// The number of commands measured. As many run beforehand as a warm-up, to fill the store and its history.
const COMMANDS: i64 = 100_000;

/// Returns a log entry with a put to `key`. The clients take turns, so `index` determines the client and its request
/// number.
fn entry(index: i64, key: i64) -> Entry {
    let key = store::blob(format!("key-{key:08}").as_bytes());
    let value = store::blob(&[b'x'; 100]);
    let command = store::single(store::put(key, value, 0));
    let client = 1 + index % CLIENTS;
    let number = 1 + index / CLIENTS;
    let seen = (index - CLIENTS).max(0);
    Entry {
        request: Request {
            client,
            number,
            seen,
            command,
        },
        term: 1,
        origin: 1,
        end: 0,
        change: Seq::new(),
    }
}

fn main() {
    let constants = Constants {
        history: 10_000,
        sessions: 10_000,
        ..Constants::checked(store::between, store::total_size)
    };
    println!("| commands at a time | microseconds for one |\n| --- | --- |");
    for batch in [1, 8, 32] {
        let mut machine = constants
            .new_machine()
            .expect("`NewMachine` is a constant expression");
        let mut random = fastrand::Rng::with_seed(1);
        let mut spent = Duration::ZERO;
        let mut index = 0;
        while index < 2 * COMMANDS {
            let entries: Seq<Entry> = (index..index + batch)
                .map(|at| entry(at, random.i64(0..KEYS)))
                .collect();
            let before = machine.clone();
            let started = Instant::now();
            machine = constants
                .carry_out_all(machine, index + 1, &entries)
                .expect("every put applies");
            drop(before);
            // Every put creates one revision, and the empty store has revision 1.
            assert_eq!(
                constants
                    .revision(&machine.store)
                    .expect("the revision does not overflow"),
                1 + index + batch
            );
            if index >= COMMANDS {
                spent += started.elapsed();
            }
            index += batch;
        }
        println!(
            "| {batch} | {:.1} |",
            spent.as_secs_f64() * 1e6 / COMMANDS as f64
        );
    }
}
