//! The time and memory of point operations at a million entries, beside those of std's collections.
//!
//! Each operation runs in place, and again while a clone is alive, as it is in a step that can be rolled back.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hint::black_box;
use std::time::Instant;

use mpcal_values::{Function, Seq, Set, Str};

const SIZE: i64 = 1_000_000;
const BATCH: u32 = 200;

/// Returns the median time of `operation` in nanoseconds. It receives random numbers below [`SIZE`].
fn time(mut operation: impl FnMut(i64)) -> u128 {
    let mut batches = [(); 201].map(|()| {
        let start = Instant::now();
        (0..BATCH).for_each(|_| operation(fastrand::i64(0..SIZE)));
        start.elapsed() / BATCH
    });
    batches.sort();
    batches[batches.len() / 2].as_nanos()
}

/// Returns the resident memory in kB, on Linux.
fn resident() -> Option<i64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    status
        .split_once("VmRSS:")?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}

/// Fills a collection in scattered order, and prints its memory.
fn fill<C: Default>(name: &str, insert: impl Fn(&mut C, i64)) -> C {
    let before = resident();
    let mut collection = C::default();
    (0..SIZE).for_each(|n| insert(&mut collection, n * 618_031 % SIZE));
    if let Some((before, after)) = before.zip(resident()) {
        println!("{name:32} {:8} kB", after - before);
    }
    collection
}

fn report<C: Clone>(
    name: &str,
    baseline: Option<u128>,
    collection: &mut C,
    operation: impl Fn(&mut C, i64),
) {
    let in_place = time(|n| operation(collection, n));
    let with_clone = time(|n| {
        let _earlier = black_box(collection.clone());
        operation(collection, n);
    });
    let baseline = baseline.map_or(String::new(), |time| time.to_string());
    println!("{name:32} {baseline:>8} {in_place:8} {with_clone:10}");
}

fn key(n: i64) -> String {
    format!("account-{n}")
}

fn main() {
    fastrand::seed(1);
    let mut map = fill("BTreeMap<String, i64>", |map: &mut BTreeMap<_, _>, n| {
        _ = map.insert(key(n), n)
    });
    let mut function = fill("Function<Str, i64>", |f: &mut Function<Str, _>, n| {
        f.insert(key(n).into(), n)
    });
    let mut std_set = fill("BTreeSet<(i64, i64)>", |set: &mut BTreeSet<_>, n| {
        _ = set.insert((n, 0))
    });
    let mut set = fill("Set<(i64, i64)>", |set: &mut Set<_>, n| set.insert((n, 0)));
    let mut deque = fill("VecDeque<i64>", VecDeque::push_back);
    let mut seq = fill("Seq<i64>", Seq::push);

    println!("\n{:37}std in place with clone", "nanoseconds");
    let baseline = time(|n| _ = black_box(map.get(&key(n))));
    report(
        "function: look up",
        Some(baseline),
        &mut function,
        |f, n| _ = black_box(f.get(&key(n).into())),
    );
    let baseline = time(|n| _ = map.insert(key(n), 0));
    report("function: update", Some(baseline), &mut function, |f, n| {
        f.insert(key(n).into(), 0)
    });
    let baseline = time(|n| _ = map.insert(key(10 * n + SIZE), 0));
    report("function: insert", Some(baseline), &mut function, |f, n| {
        f.insert(key(10 * n + SIZE).into(), 0)
    });
    let baseline = time(|n| _ = map.remove(&key(n)));
    report("function: remove", Some(baseline), &mut function, |f, n| {
        f.remove(&key(n).into())
    });
    report(
        "function: update and compare",
        None,
        &mut function,
        |f, n| {
            let earlier = f.clone();
            f.insert(key(n).into(), -1);
            black_box(*f == earlier);
        },
    );

    let baseline = time(|n| _ = std_set.insert((n, 1_i64)));
    report("set: insert", Some(baseline), &mut set, |set, n| {
        set.insert((n, 1))
    });
    let baseline = time(|_| _ = std_set.pop_first());
    report(
        "set: remove the minimum",
        Some(baseline),
        &mut set,
        |set, _| {
            let least = *set.iter().next().expect("the set is large");
            set.remove(&least);
        },
    );

    let baseline = time(|n| black_box(&mut deque)[n as usize] += 1);
    report("sequence: update", Some(baseline), &mut seq, |seq, n| {
        *seq.at_mut(n + 1).expect("the index is within bounds") += 1
    });
    let baseline = time(|n| black_box(&mut deque).push_back(n));
    report("sequence: Append", Some(baseline), &mut seq, Seq::push);
    let baseline = time(|_| _ = black_box(deque.pop_front()));
    report("sequence: Tail", Some(baseline), &mut seq, |seq, _| {
        _ = seq.pop_front()
    });
    report(
        "sequence: split and concatenate",
        None,
        &mut seq,
        |seq, n| {
            let front = seq.part(0, n as usize);
            *seq = seq.part(n as usize, seq.len());
            seq.append(&front);
        },
    );
}
