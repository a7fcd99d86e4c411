//! A judge for the costs that the compiler states.
//!
//! Each label of `models/costs.tla` runs at two sizes, as a durable archetype. The test counts
//! element visits, allocated bytes and logged bytes, and requires that none grows faster than the label's stated cost.
//! It has its own process, so that no other test allocates.

use std::alloc::System;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::generated::visit_count;
use mpcal_runtime::wal::{Storage, Wal};
use mpcal_runtime::{Archetype, Outcome, Stepper};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};

mod costs {
    mpcal_runtime::include_model!("costs");
}

mod indexes {
    mpcal_runtime::include_model!("indexes");
}

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const MODEL: &str = include_str!("../models/costs.tla");

const SMALL: usize = 200;
const RATIO: usize = 16;

/// The factor that logarithms and partly filled nodes may add. It is well below `RATIO`.
const SLACK: usize = 4;

/// The measures, each with the amount below which it is noise.
const MEASURES: [(&str, usize); 3] = [
    ("visits", 100),
    ("allocated bytes", 2_000),
    ("logged bytes", 50),
];

/// The operators whose result is not linear in their operands.
const UNMEASURED: &str = "Choices Injection Surjection Bijection ExistsInjection ExistsSurjection ExistsBijection \
                          SetToSeqs SetToAllKPermutations TupleOf SeqOf BoundedSeq SubSeqs";

struct CountingStorage(Arc<AtomicUsize>);

impl Storage for CountingStorage {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.fetch_add(bytes.len(), Ordering::SeqCst);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the measures of each label.
fn measure<A: Archetype>(archetype: A, labels: &[&str]) -> Vec<[usize; 3]> {
    let logged = Arc::new(AtomicUsize::new(0));
    let wal = Wal::on(CountingStorage(logged.clone()));
    let mut stepper = Stepper::durable(archetype, &wal, "state").unwrap();

    let counts = || {
        [
            visit_count(),
            ALLOCATOR.stats().bytes_allocated,
            logged.load(Ordering::SeqCst),
        ]
    };
    let run = |label| {
        let before = counts();
        let flushed = wal.flushed();
        assert_eq!(stepper.attempt(&[]), Outcome::Taken, "{label}");
        while wal.flushed() == flushed || wal.waiting() > 0 {
            std::thread::yield_now();
        }
        let after = counts();
        [0, 1, 2].map(|measure| after[measure] - before[measure])
    };
    labels.iter().map(run).collect()
}

/// Returns the degree of a stated cost in `Size`. The model's ranges have few matches, and its bags are known to
/// be valid.
fn degree(cost: &str) -> u32 {
    let exponent = |factor: &str| match factor.rsplit_once('^') {
        _ if factor == "1" || factor.starts_with("matches") || factor.starts_with("once") => 0,
        Some((_, exponent)) => exponent.parse().unwrap(),
        None => 1,
    };
    let terms = cost["O(".len()..cost.len() - 1].split(" + ");
    terms
        .map(|term| term.split(" * ").map(exponent).sum())
        .max()
        .unwrap()
}

fn assert_all_operators_are_used() {
    let folder = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../mpcal-compiler/src/front/community"
    );
    let words: Vec<_> = MODEL
        .split(|c: char| !c.is_alphanumeric())
        .chain(UNMEASURED.split(' '))
        .collect();
    for module in [
        "BagsExt",
        "FiniteSetsExt",
        "Folds",
        "Functions",
        "SequencesExt",
    ] {
        let text = std::fs::read_to_string(format!("{folder}/{module}.tla")).unwrap();
        let headers = text
            .lines()
            .filter(|line| line.starts_with(char::is_alphabetic));
        for (name, _) in headers.filter_map(|line| line.split_once('(')) {
            assert!(words.contains(&name), "no label uses `{name}`");
        }
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "only a debug build counts visits")]
fn no_label_costs_more_than_the_compiler_states() {
    assert_all_operators_are_used();

    judge(|size| costs::Operations::new(1, &Arc::new(costs::Constants { size })).unwrap());
    assert_indexes_follow_edits();
}

/// Checks that no label scans, or builds an index again, once each index exists.
fn assert_indexes_follow_edits() {
    const SIZE: usize = 8_000;
    const WARM_UP_ROUNDS: usize = 10;

    let constants = Arc::new(indexes::Constants { size: SIZE as i64 });
    let labels = indexes::Searches::labels().iter().copied();
    let labels: Vec<_> = labels.filter(|label| *label != "Done").collect();
    let steps = labels.repeat(5 * WARM_UP_ROUNDS);
    let measures = measure(indexes::Searches::new(1, &constants).unwrap(), &steps);

    for (label, [visits, bytes, _]) in steps
        .iter()
        .zip(measures)
        .skip(WARM_UP_ROUNDS * labels.len())
    {
        assert!(
            visits < SIZE / 8 && bytes < 8 * SIZE,
            "{label} visits {visits} elements and allocates {bytes} bytes"
        );
    }
}

fn judge<A: Archetype>(archetype: fn(i64) -> A) {
    let options = Options {
        configuration: Some(Source::new(
            "costs.cfg",
            include_str!("../models/costs.cfg"),
        )),
        ..Options::default()
    };
    let compilation = Compilation::new(Source::new("costs.tla", MODEL), &|_| None, options);
    let costs = compilation.label_costs();
    let labels: Vec<_> = costs.iter().map(|(name, ..)| *name).collect();
    assert!(!labels.is_empty(), "{}", compilation.report(false));

    let small = measure(archetype(SMALL as i64), &labels);
    let large = measure(archetype((SMALL * RATIO) as i64), &labels);
    let mut faults = Vec::new();
    for (((label, _, cost), small), large) in costs.iter().zip(small).zip(large) {
        let degree = degree(cost);
        if [".point_", ".scan_", ".pairs_"]
            .get(degree as usize)
            .is_none_or(|class| !label.contains(class))
        {
            faults.push(format!("{label} is stated as {cost}"));
        }

        for (index, (measure, noise)) in MEASURES.into_iter().enumerate() {
            if large[index] > SLACK * RATIO.pow(degree) * small[index].max(noise) {
                faults.push(format!(
                    "{label} is {cost}, but its {measure} grow from {} to {}",
                    small[index], large[index]
                ));
            }
        }

        // This shows that the counters see the work.
        if degree > 0 && large[0] < SLACK * small[0] && large[1] < SLACK * small[1] {
            faults.push(format!(
                "{label} is {cost}, but grows only from {small:?} to {large:?}"
            ));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
