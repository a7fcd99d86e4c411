//! Tests that the verdict of a liveness check does not depend on threads, spilling, periodic checks or checkpoints.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use fastrand::Rng;

use crate::liveness::{Formula, Property, violated};
use crate::search::test_system::{STEP, TestSystem, trace};
use crate::{Checkpoint, Error, Graph, Limits, Report, SearchOptions, Spill, Verdict, check};

fn options(threads: usize, memory: Option<u64>, directory: &Path) -> SearchOptions {
    let spill = memory.map(|memory| Spill {
        memory,
        directory: directory.to_owned(),
    });
    SearchOptions {
        threads,
        spill,
        limits: Limits {
            deadlock: false,
            ..Limits::default()
        },
        ..SearchOptions::default()
    }
}

fn properties(formula: &Formula) -> [Property; 1] {
    [Property {
        name: "P".into(),
        formula: formula.clone(),
    }]
}

fn run(system: &TestSystem, formula: &Formula, options: &SearchOptions) -> Report {
    check(system, &properties(formula), options, &|_| {}).unwrap()
}

/// Returns a system with two dials of `size` positions each, and a count of its expansions. Action `STEP + n` turns
/// dial `n` and is weakly fair. Predicate `n` says that dial `n` is at 0.
fn dials(size: u32) -> (TestSystem, Arc<AtomicU64>) {
    let (count, position) = (Arc::<AtomicU64>::default(), move |n, state| {
        if n == 0 { state % size } else { state / size }
    });
    let counter = count.clone();
    let mut system = TestSystem::new(move |state| {
        counter.fetch_add(1, Ordering::Relaxed);
        vec![
            state / size * size + (state + 1) % size,
            (state + size) % (size * size),
        ]
    });
    system.fairness = vec![false; 2];
    system.holds = Arc::new(move |p, from, to| match p.checked_sub(STEP) {
        Some(n) => position(n, from) != position(n, to),
        None => position(p, from) == 0,
    });
    (system, count)
}

fn returns_to_zero() -> Formula {
    Formula::Holds(0).eventually().always()
}

#[test]
fn random_graphs_have_one_verdict_however_they_are_stored() {
    const CASES: u64 = 24;
    let directory = tempfile::tempdir().unwrap();
    let mut violations = 0;
    for seed in 0..CASES {
        let mut rng = Rng::with_seed(seed);
        // Every state leads to the last one, and every cycle stays within a block of 64 states.
        let count = rng.u32(1000..2000);
        let back = rng.u32(2..600);
        let mut targets = |from: u32| {
            let other = if rng.u32(..back) < 2 {
                from - rng.u32(..=from % 64)
            } else {
                from + rng.u32(..600)
            };
            vec![(from + 1).min(count - 1), other.min(count - 1)]
        };
        let edges: Vec<_> = (0..count).map(&mut targets).collect();
        let mut system = TestSystem {
            initial_count: 600,
            ..TestSystem::new(move |from| edges[from as usize].clone())
        };
        system.holds = Arc::new(move |p, from, to| match p {
            0 => from == count - 1,
            STEP => to / 64 > from / 64,
            _ => from != to,
        });
        // No cycle is fair if a behaviour must leave its block. Otherwise it only has to move.
        let fair_action = Formula::Holds(STEP + seed as usize % 2)
            .eventually()
            .always();
        system.assumptions = vec![fair_action.or(Formula::Holds(0).eventually().always())];
        system.fairness = vec![true; usize::from(seed % 3 == 0)];
        let formula = Formula::Holds(0).eventually();
        let expected =
            violated(&system, &Graph::of(&system).unwrap(), &properties(&formula)).unwrap();
        let expected: Option<Vec<_>> = expected
            .map(|lasso| {
                [lasso.first]
                    .into_iter()
                    .chain(lasso.steps.into_iter().map(|(_, row)| row))
            })
            .map(|rows| rows.map(|row| i64::from(row[0])).collect());
        for (threads, memory) in [(1, None), (1, Some(0)), (3, None), (3, Some(1 << 15))] {
            let report = run(
                &system,
                &formula,
                &options(threads, memory, directory.path()),
            );
            assert_eq!(
                matches!(report.verdict, Verdict::Holds),
                expected.is_none(),
                "seed {seed}: {report}"
            );
            if let Some(expected) = expected.as_ref().filter(|_| threads == 1) {
                assert_eq!(trace(&report), *expected, "seed {seed}");
            }
        }
        violations += u64::from(expected.is_some());
    }
    assert!(
        (CASES / 6..CASES * 5 / 6).contains(&violations),
        "{violations}"
    );
}

/// The graph is one component, which is linked ahead, checked periodically, and deeper than the unspilled stacks.
#[test]
fn a_large_graph_is_recorded_without_expanding_a_state_twice() {
    const SIZE: u32 = 340;
    let directory = tempfile::tempdir().unwrap();
    for (threads, memory) in [(1, None), (2, Some(0))] {
        let (system, count) = dials(SIZE);
        let options = options(threads, memory, directory.path());
        run(&system, &returns_to_zero(), &options).expect_no_violation();
        assert_eq!(count.load(Ordering::Relaxed), u64::from(SIZE * SIZE));
        // Each fair cycle turns both dials all the way round.
        let states = trace(&run(
            &system,
            &(!Formula::Holds(0)).always().eventually(),
            &options,
        ));
        assert!(
            states.len() > 2 * SIZE as usize && states[0] == 0,
            "{states:?}"
        );
    }
}

#[test]
fn a_checkpoint_keeps_the_graph_or_the_graph_is_rebuilt() {
    let directory = tempfile::tempdir().unwrap();
    let (system, count) = dials(50);
    let options = |states, resume| SearchOptions {
        limits: Limits {
            states,
            ..Limits::default()
        },
        keep: Some(Checkpoint {
            file: directory.path().join("checkpoint"),
            resume,
        }),
        ..options(1, Some(1 << 16), directory.path())
    };
    // The step predicate makes the graph keep exact successors.
    let holding = Formula::Holds(STEP).eventually().always();
    let failing = Formula::Holds(STEP).always().eventually();
    assert!(run(&system, &holding, &options(500, false)).incomplete);
    assert!(run(&system, &holding, &options(1500, true)).incomplete);
    let report = run(&system, &holding, &options(u64::MAX, true));
    report.expect_no_violation();
    assert_eq!(
        (report.incomplete, count.load(Ordering::Relaxed)),
        (false, 2500)
    );
    let expected = trace(&run(&system, &failing, &SearchOptions::default()));
    assert_eq!(
        trace(&run(&system, &failing, &options(u64::MAX, true))),
        expected
    );

    // Neither of these checkpoints has a graph with exact successors.
    for first in [&[][..], &properties(&returns_to_zero())] {
        assert!(
            check(&system, first, &options(500, false), &|_| {})
                .unwrap()
                .incomplete
        );
        assert_eq!(
            trace(&run(&system, &failing, &options(u64::MAX, true))),
            expected
        );
    }
}

#[test]
fn a_resumed_search_does_not_repeat_a_periodic_check() {
    let directory = tempfile::tempdir().unwrap();
    let mut system = dials(340).0;
    let calls = Arc::new(AtomicU64::new(0));
    let holds = system.holds.clone();
    let counter = calls.clone();
    // Only a check evaluates state predicates.
    system.holds = Arc::new(move |p, from, to| {
        counter.fetch_add(u64::from(p < STEP), Ordering::Relaxed);
        holds(p, from, to)
    });
    let options = |states, resume| SearchOptions {
        limits: Limits {
            states,
            ..Limits::default()
        },
        keep: Some(Checkpoint {
            file: directory.path().join("checkpoint"),
            resume,
        }),
        ..SearchOptions::default()
    };
    assert!(run(&system, &returns_to_zero(), &options(105_000, false)).incomplete);
    assert!(calls.swap(0, Ordering::Relaxed) > 0);
    assert!(run(&system, &returns_to_zero(), &options(110_000, true)).incomplete);
    assert_eq!(calls.load(Ordering::Relaxed), 0);
}

#[test]
fn a_graph_that_cannot_spill_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let system = dials(50).0;
    // The budget suffices for the frontier and the visited set.
    let options = options(1, Some(1 << 16), &directory.path().join("missing"));
    check(&system, &[], &options, &|_| {})
        .unwrap()
        .expect_no_violation();
    let result = check(&system, &properties(&returns_to_zero()), &options, &|_| {});
    assert!(matches!(result, Err(Error::Spill { .. })), "{result:?}");
}
