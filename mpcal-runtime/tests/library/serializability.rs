//! Tests that critical sections which run concurrently on several threads are serializable.
//!
//! Every section writes its own number, so each read identifies its writer, and the order of the writes to each
//! variable is known. The test builds the serialization graph, with an edge from each section to those that must follow
//! it, and checks that it has no cycle. `SECTIONS` sets the number of sections, and `SEED` the random seed.

use std::collections::HashMap;

use mpcal_runtime::resource::Shared;
use mpcal_runtime::{MappingMacro, Section, conformance};

use crate::random::{setting, stream_rng};

/// The number of variables. It is large enough that a read-only section over all of them takes no commit locks.
const VARIABLES: usize = 24;
const THREADS: u64 = 4;

/// The history of a committed section: the variables that it read, each with its writer, and those that it wrote.
struct SectionHistory {
    number: i64,
    seen: Vec<(usize, i64)>,
    written: Vec<usize>,
}

/// Runs `count` sections in sequence, each of which reads and writes a random selection of variables.
async fn run(
    thread: u64,
    count: u64,
    seed: u64,
    mut variables: Vec<Shared<i64>>,
) -> Vec<SectionHistory> {
    let mut rng = stream_rng(seed, thread);
    let mut all = Vec::new();
    for n in 0..count {
        let number = (thread * count + n + 1) as i64;
        let first = rng.usize(..VARIABLES);
        let (touched, written) = if rng.bool() {
            (VARIABLES, 40)
        } else {
            (rng.usize(1..=4), 3)
        };
        let writes: Vec<bool> = (0..touched).map(|_| rng.usize(..written) == 0).collect();
        let committed = conformance::commit(|section: &mut Section| {
            let mut seen = Vec::new();
            let mut written = Vec::new();
            for (at, writes) in writes.iter().enumerate() {
                let variable = (first + at * 5) % VARIABLES;
                seen.push((variable, variables[variable].read(section, &())?));
                if *writes {
                    variables[variable].write(section, &(), number)?;
                    written.push(variable);
                }
            }
            Ok(SectionHistory {
                number,
                seen,
                written,
            })
        });
        all.push(committed.await.expect("nothing blocks or fails"));
    }
    all
}

/// Builds the serialization graph, which maps each section to the sections that must follow it.
fn edges(all: &[SectionHistory]) -> HashMap<i64, Vec<i64>> {
    // Every writer reads the variable first, which identifies the version that it overwrites.
    let mut next: HashMap<(usize, i64), i64> = HashMap::new();
    for section in all {
        for (variable, before) in section
            .seen
            .iter()
            .filter(|(v, _)| section.written.contains(v))
        {
            let other = next.insert((*variable, *before), section.number);
            assert_eq!(
                other, None,
                "two sections have overwritten what {before} wrote to variable {variable}"
            );
        }
    }
    let mut edges: HashMap<i64, Vec<i64>> = HashMap::new();
    for section in all {
        for (variable, writer) in &section.seen {
            edges.entry(*writer).or_default().push(section.number);
            if let Some(next) = next
                .get(&(*variable, *writer))
                .filter(|next| **next != section.number)
            {
                edges.entry(section.number).or_default().push(*next);
            }
        }
    }
    edges
}

/// Sorts the graph topologically and returns the number of sections sorted. A cycle leaves some sections out.
fn sorted_count(all: &[SectionHistory], edges: &HashMap<i64, Vec<i64>>) -> usize {
    let mut before: HashMap<i64, usize> = all.iter().map(|section| (section.number, 0)).collect();
    before.insert(0, 0);
    edges
        .values()
        .flatten()
        .for_each(|to| *before.entry(*to).or_default() += 1);
    let mut ready: Vec<i64> = before
        .iter()
        .filter(|(_, count)| **count == 0)
        .map(|(number, _)| *number)
        .collect();
    let mut done = 0;
    while let Some(number) = ready.pop() {
        done += 1;
        for to in edges.get(&number).into_iter().flatten() {
            let left = before.get_mut(to).expect("every edge leads to a section");
            *left -= 1;
            if *left == 0 {
                ready.push(*to);
            }
        }
    }
    // Do not count section 0, which stands for the initial values.
    done - 1
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn committed_sections_are_serializable() {
    let sections = setting("SECTIONS", 40_000);
    let seed = setting("SEED", 1);
    println!("SECTIONS={sections} SEED={seed}");
    let variables: Vec<Shared<i64>> = (0..VARIABLES).map(|_| Shared::new(0)).collect();
    let threads =
        (0..THREADS).map(|n| tokio::spawn(run(n, sections / THREADS, seed, variables.clone())));
    let mut all = Vec::new();
    for thread in threads.collect::<Vec<_>>() {
        all.extend(thread.await.expect("no thread panics"));
    }
    let edges = edges(&all);
    assert_eq!(
        sorted_count(&all, &edges),
        all.len(),
        "there is a cycle; SEED={seed}"
    );
}

/// A read-only section takes no commit locks, but its reads must still be validated.
#[tokio::test]
async fn a_read_only_section_retries_after_a_stale_read() {
    let mut variables: Vec<Shared<i64>> = (0..VARIABLES).map(|_| Shared::new(0)).collect();
    let mut attempts = 0;
    let committed = conformance::commit(|section: &mut Section| {
        attempts += 1;
        let mut sum = 0;
        for variable in &mut variables {
            sum += variable.read(section, &())?;
        }
        if attempts == 1 {
            let changed = variables[0].clone();
            std::thread::spawn(move || changed.store(1))
                .join()
                .expect("the thread does not panic");
        }
        Ok(sum)
    });
    assert_eq!(
        (committed.await.expect("nothing blocks or fails"), attempts),
        (1, 2)
    );
}
