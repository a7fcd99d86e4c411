//! Tests of the order of failures, of streamed initial states and of searches that stop early.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::liveness::{Formula, Property};
use crate::search::test_system::{TestSystem, trace};
use crate::{
    Checkpoint, Limits, Report, SearchOptions, Spill, Strategy, Verdict, ViolationWatch, Walks,
    check,
};

const STRATEGIES: [Strategy; 3] = [
    Strategy::BreadthFirst,
    Strategy::DepthFirst(10),
    Strategy::Walks(Walks {
        seed: 0,
        depth: 10,
        count: 10,
    }),
];

fn run(system: &TestSystem, options: &SearchOptions) -> Report {
    check(system, &[], options, &|_| {}).unwrap()
}

#[test]
fn the_first_failure_is_the_one_that_checking_on_discovery_finds() {
    // State 2 is a deadlock. States 3 and 4 are discovered before it is expanded, and state 5 afterwards.
    let system = TestSystem::new(|state| match state {
        0 => vec![1, 2, 3],
        1 => vec![4],
        2 => vec![],
        _ => vec![5],
    });
    let last = |invariant: fn(u32) -> bool, checks_on_discovery| {
        trace(&run(
            &TestSystem {
                invariant,
                checks_on_discovery,
                ..system.clone()
            },
            &SearchOptions::default(),
        ))
    };
    assert_eq!(last(|state| state < 3, false), [0, 2]);
    assert_eq!(last(|state| state < 3, true), [0, 3]);
    assert_eq!(last(|state| state < 4, true), [0, 1, 4]);
    assert_eq!(last(|state| state < 5, true), [0, 2]);
}

#[test]
fn an_invalid_initial_state_ends_a_long_enumeration() {
    let initial_count = u32::MAX;
    let invariant = |state| state != 5000;
    let system = TestSystem {
        initial_count,
        invariant,
        checks_on_discovery: true,
        ..TestSystem::new(|_| vec![])
    };
    assert_eq!(trace(&run(&system, &SearchOptions::default())), [5000]);
}

#[test]
fn a_system_may_have_no_initial_state() {
    let system = TestSystem {
        initial_count: 0,
        ..TestSystem::new(|_| vec![])
    };
    let properties = [Property {
        name: "P".into(),
        formula: (!Formula::Holds(0)).eventually(),
    }];
    for way in STRATEGIES {
        let report = check(
            &system,
            &properties,
            &SearchOptions {
                way,
                ..SearchOptions::default()
            },
            &|_| {},
        )
        .unwrap();
        assert!(
            matches!(report.verdict, Verdict::Holds) && report.generated == 0,
            "{report}"
        );
    }
}

#[test]
fn a_search_that_stops_among_spilled_initial_states_resumes() {
    let directory = tempfile::tempdir().unwrap();
    let system = TestSystem {
        initial_count: 70_000,
        view: |state| state % 60_000,
        ..TestSystem::new(|_| vec![0])
    };
    let options = |states, resume| SearchOptions {
        limits: Limits {
            states,
            ..Limits::default()
        },
        keep: Some(Checkpoint {
            file: directory.path().join("checkpoint"),
            resume,
        }),
        spill: Some(Spill {
            memory: 0,
            directory: directory.path().to_owned(),
        }),
        ..SearchOptions::default()
    };
    let report = run(&system, &options(50_000, false));
    assert!(report.incomplete && report.distinct < 60_000, "{report}");
    let report = run(&system, &options(u64::MAX, true));
    assert_eq!(
        (
            report.generated,
            report.distinct,
            report.depth,
            report.incomplete
        ),
        (130_000, 60_000, 1, false)
    );
}

#[test]
fn an_abandoned_evaluation_is_no_violation_and_is_resumed() {
    let directory = tempfile::tempdir().unwrap();
    let tree = |state: u32| vec![(2 * state + 1) % 2000, (2 * state + 2) % 2000];
    let keep = |resume| {
        Some(Checkpoint {
            file: directory.path().join("checkpoint"),
            resume,
        })
    };
    for way in STRATEGIES {
        let is_stopped = Arc::<AtomicBool>::default();
        let flag = is_stopped.clone();
        let system = TestSystem::new(move |state| {
            flag.fetch_or(state > 700, Ordering::Relaxed);
            tree(state)
        });
        let options = SearchOptions {
            way,
            keep: keep(false),
            ..SearchOptions::default()
        };
        let report = run(
            &TestSystem {
                is_stopped,
                ..system
            },
            &options,
        );
        assert!(
            report.incomplete && report.stop_reason() == Some("abandoned"),
            "{report}"
        );
    }
    let report = run(
        &TestSystem::new(tree),
        &SearchOptions {
            keep: keep(true),
            ..SearchOptions::default()
        },
    );
    assert_eq!(
        (report.generated, report.distinct, report.incomplete),
        (4001, 2000, false)
    );
}

#[test]
fn the_time_limit_interrupts_a_slow_block() {
    let system = TestSystem::new(|state| {
        std::thread::sleep(Duration::from_millis(20));
        vec![state]
    });
    let limits = Limits {
        time: Some(Duration::from_millis(50)),
        ..Limits::default()
    };
    let report = run(
        &TestSystem {
            initial_count: 256,
            ..system
        },
        &SearchOptions {
            limits,
            ..SearchOptions::default()
        },
    );
    assert!(report.incomplete && report.generated < 256 + 50, "{report}");
}

#[test]
fn a_watch_sees_only_the_violations_of_its_own_searches() {
    let system = TestSystem {
        invariant: |state| state < 1,
        ..TestSystem::new(|_| vec![1])
    };
    let watch = ViolationWatch::default();
    let other = ViolationWatch::default();
    for way in STRATEGIES {
        other.observe(|| {
            watch.observe(|| {
                run(
                    &system,
                    &SearchOptions {
                        way,
                        ..SearchOptions::default()
                    },
                );
                assert!(watch.has_violation() && !other.has_violation());
            });
        });
        assert!(!watch.has_violation());
    }
}

#[test]
fn a_limit_does_not_hide_a_liveness_violation_whose_trace_is_being_built() {
    let watch = ViolationWatch::default();
    let is_stopped = Arc::new(AtomicBool::new(false));
    let seen = watch.clone();
    let stop = is_stopped.clone();
    // Once the violation is known, the system abandons its evaluations and can repeat no step.
    let successors = move |state| {
        stop.store(seen.has_violation(), Ordering::Relaxed);
        Vec::from_iter((!seen.has_violation()).then_some(1 - state))
    };
    let system = TestSystem {
        is_stopped,
        holds: Arc::new(|_, state, _| state == 0),
        ..TestSystem::new(successors)
    };
    let properties = [Property {
        name: "P".into(),
        formula: Formula::Holds(0).always().eventually(),
    }];
    let report = watch
        .observe(|| check(&system, &properties, &SearchOptions::default(), &|_| {}))
        .unwrap();
    assert!(
        matches!(&report.verdict, Verdict::Unmet(_, states, _) if states.is_empty()),
        "{report}"
    );
}
