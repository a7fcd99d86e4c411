//! Tests of liveness checking, above all against an oracle that enumerates lassos and evaluates formulas on them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use fastrand::Rng;

use super::behaviours::reader::GraphReader;
use super::{Formula, LivenessChecker, Property, behaviours_of};
use crate::search::test_system::{STEP, TestSystem, trace};
use crate::{Error, Graph, Limits, Report, SearchOptions, Strategy, Verdict, check};

/// A behaviour as a list of steps, of which those from index `start` on repeat forever.
struct Run<'r> {
    system: &'r TestSystem,
    steps: &'r [(u32, u32)],
    start: usize,
}

impl Run<'_> {
    /// Returns the positions at which `formula` holds, as a bit set.
    fn positions(&self, formula: &Formula) -> u64 {
        let all = (1 << self.steps.len()) - 1;
        match formula {
            Formula::Holds(p) => self.steps.iter().rev().fold(0, |bits, (from, to)| {
                bits << 1
                    | u64::from((self.system.holds)(
                        *p,
                        *from,
                        if *p < STEP { *from } else { *to },
                    ))
            }),
            Formula::Not(inner) => all & !self.positions(inner),
            Formula::All(parts) => parts
                .iter()
                .fold(all, |bits, part| bits & self.positions(part)),
            Formula::Always(inner) => match all & !self.positions(inner) {
                0 => all,
                failing if failing >> self.start != 0 => 0,
                failing => all & u64::MAX << (failing.ilog2() + 1),
            },
        }
    }

    fn is_fair(&self) -> bool {
        let cycle = &self.steps[self.start..];
        self.system
            .fairness
            .iter()
            .enumerate()
            .all(|(n, is_strong)| {
                let is_step = |from, to| from != to && (self.system.holds)(STEP + n, from, to);
                let is_enabled = |from: u32| {
                    (self.system.successors)(from)
                        .into_iter()
                        .any(|to| is_step(from, to))
                };
                let enabled = cycle.iter().filter(|(from, _)| is_enabled(*from)).count();
                cycle.iter().any(|(from, to)| is_step(*from, *to))
                    || enabled < if *is_strong { 1 } else { cycle.len() }
            })
    }

    fn refutes(&self, formula: &Formula) -> bool {
        self.positions(formula) & 1 == 0
            && self
                .system
                .assumptions
                .iter()
                .all(|assumption| self.positions(assumption) & 1 == 1)
            && self.is_fair()
    }
}

/// Returns `true` if a lasso of at most five steps, which starts with `steps` and continues from `at`, refutes
/// `formula`.
fn has_short_refutation(
    system: &TestSystem,
    formula: &Formula,
    steps: &mut Vec<(u32, u32)>,
    at: u32,
) -> bool {
    (0..steps.len()).any(|start| {
        steps[start].0 == at
            && Run {
                system,
                steps,
                start,
            }
            .refutes(formula)
    }) || steps.len() < 5
        && (system.successors)(at)
            .into_iter()
            .filter(|to| *to != at)
            .chain([at])
            .any(|to| {
                steps.push((at, to));
                let found = has_short_refutation(system, formula, steps, to);
                steps.pop();
                found
            })
}

fn random_formula(rng: &mut Rng, depth: u32) -> Formula {
    if depth == 0 {
        let atom = Formula::Holds(rng.usize(..3) + if rng.u8(..3) == 0 { STEP } else { 0 });
        return if rng.bool() { atom } else { !atom };
    }
    let [f, g] = [depth - 1, rng.u32(..depth)].map(|depth| random_formula(rng, depth));
    match rng.u8(..10) {
        0 => !f,
        1 => f.always(),
        2 => f.eventually(),
        3 | 4 => f.or(g),
        5 => Formula::All(vec![f, g]),
        6 => g.leads_to(f),
        7 => g.eventually().always().or(f.eventually().always()),
        8 => g.always().eventually().or(f.eventually().always()),
        _ => g.always().eventually().or(f.always().eventually()),
    }
}

fn random_system(rng: &mut Rng) -> TestSystem {
    let count = rng.u32(2..=4);
    let edges: Vec<Vec<u32>> = (0..count)
        .map(|_| (0..count).filter(|_| rng.bool()).collect())
        .collect();
    let tables: [u64; 6] = std::array::from_fn(|_| rng.u64(..));
    TestSystem {
        initial_count: rng.u32(1..=2),
        holds: Arc::new(move |p, from, to| {
            tables[p % STEP + p / STEP * 3] >> (4 * from + to) & 1 == 1
        }),
        assumptions: (0..rng.u8(..3))
            .map(|n| random_formula(rng, 2 - u32::from(n)))
            .collect(),
        fairness: (0..rng.u8(..3)).map(|_| rng.bool()).collect(),
        ..TestSystem::new(move |state| edges[state as usize].clone())
    }
}

/// Each counterexample must be a fair behaviour that violates the formula. If there is none, the oracle must find none.
#[test]
fn verdicts_agree_with_an_enumeration_of_lassos() {
    const CASES: u64 = 3000;
    let mut violations = 0;
    for seed in 0..CASES {
        let rng = &mut Rng::with_seed(seed);
        let system = random_system(rng);
        let formula = random_formula(rng, 1 + seed as u32 % 4);
        let graph = Graph::of(&system).unwrap();
        let mut checker = LivenessChecker::new(&system, &[property(formula.clone())]).unwrap();
        let behaviours = behaviours_of(&system, &graph).unwrap();
        let reader = GraphReader::new(&behaviours, true);
        let Some(found) = checker
            .search(&reader, &mut system.clone(), &|| false, &|_| {}, &mut 0)
            .unwrap()
        else {
            let is_refuted =
                |first| has_short_refutation(&system, &formula, &mut Vec::new(), first);
            assert!(
                !(0..system.initial_count).any(is_refuted),
                "seed {seed}: a violation is missed"
            );
            continue;
        };
        let start = found.prefix.len();
        let number = |state| graph.row(state)[0];
        let steps = found.prefix.iter().chain(&found.cycle);
        let steps: Vec<_> = steps
            .map(|step| (number(step.from), number(step.to)))
            .collect();
        let sources = steps.iter().skip(1).chain([&steps[start]]);
        let is_linked = steps
            .iter()
            .zip(sources)
            .all(|((_, to), (from, _))| to == from);
        assert!(
            is_linked && steps[0].0 < system.initial_count,
            "seed {seed}: {steps:?}"
        );
        assert!(
            Run {
                system: &system,
                steps: &steps,
                start
            }
            .refutes(&formula),
            "seed {seed}: {steps:?}"
        );
        violations += 1;
    }
    assert!(
        (CASES / 5..CASES * 4 / 5).contains(&violations),
        "{violations}"
    );
}

fn property(formula: Formula) -> Property {
    Property {
        name: "P".into(),
        formula,
    }
}

fn run(system: &TestSystem, formula: Formula) -> Result<Report, Error> {
    let limits = Limits {
        deadlock: false,
        ..Limits::default()
    };
    check(
        system,
        &[property(formula)],
        &SearchOptions {
            limits,
            ..SearchOptions::default()
        },
        &|_| {},
    )
}

/// Returns the fairness of the action `STEP + n`, which is enabled where the predicate `n` holds.
fn fairness(n: usize, is_strong: bool) -> Formula {
    let disabled = !Formula::Holds(n);
    let exempt = if is_strong {
        disabled.always().eventually()
    } else {
        disabled.eventually().always()
    };
    exempt.or(Formula::Holds(STEP + n).eventually().always())
}

/// Returns a system that passes a token round `count` nodes. Predicate `n` and action `STEP + n` belong to node `n`.
fn ring(count: u32) -> TestSystem {
    TestSystem {
        holds: Arc::new(|p, from, to| from as usize == p % STEP && (p < STEP || from != to)),
        assumptions: (0..count as usize)
            .map(|n| fairness(n, n % 2 == 0))
            .collect(),
        ..TestSystem::new(move |state| vec![(state + 1) % count])
    }
}

#[test]
fn hundreds_of_conjuncts_evaluate_each_predicate_once() {
    let count = 200;
    let calls = Arc::new(AtomicUsize::new(0));
    let mut system = ring(200);
    let holds = system.holds.clone();
    let counter = calls.clone();
    system.holds = Arc::new(move |p, from, to| {
        counter.fetch_add(1, Ordering::Relaxed);
        holds(p, from, to)
    });
    let responses = (1..count).map(|n| Formula::Holds(n - 1).leads_to(Formula::Holds(n)));
    let formula = Formula::All(
        responses
            .chain((0..count).map(|n| fairness(n, true)))
            .collect(),
    );
    run(&system, formula.clone()).unwrap().expect_no_violation();
    assert!(calls.load(Ordering::Relaxed) <= 3 * count * count);

    system.assumptions.remove(7);
    let report = run(&system, formula.clone()).unwrap();
    assert_eq!(trace(&report), [0, 1, 2, 3, 4, 5, 6, 7]);
    assert!(
        report
            .to_string()
            .contains("8: Go(7)\n    x = 7\n   stutters in state 8\n"),
        "{report}"
    );

    let assumptions = Formula::All(std::mem::take(&mut ring(200).assumptions));
    system.assumptions.clear();
    run(
        &system,
        (!assumptions).or(Formula::Holds(0).eventually().always()),
    )
    .unwrap()
    .expect_no_violation();
}

#[test]
fn a_formula_with_exponentially_many_cases_is_refused() {
    let cases = (0..40).map(|n| Formula::Holds(n).or(Formula::Holds(n + 40).always()));
    let error = run(&ring(2), Formula::All(cases.collect()).eventually()).unwrap_err();
    assert!(error.to_string().contains("P is too complex"), "{error}");
}

#[test]
fn a_violation_is_found_in_an_infinite_state_space() {
    let mut system = TestSystem::new(|state| vec![2 * state + 1, 2 * state + 2, state / 2]);
    system.holds = Arc::new(|p, from, to| p == 0 || from != to);
    system.assumptions = vec![fairness(0, false)];
    let report = run(&system, (!Formula::Holds(0)).eventually()).unwrap();
    assert!(
        matches!(report.verdict, Verdict::Unmet(_, _, Some(0))),
        "{report}"
    );
    assert_eq!(trace(&report), [0, 1, 0]);
}

/// The view makes a cycle of the infinite behaviour 0, 1, 2, …, whose steps all increase the state.
#[test]
fn actions_see_the_real_successor_under_a_view() {
    let mut system = TestSystem {
        view: |state| state % 3,
        ..TestSystem::new(|state| vec![state + 1])
    };
    system.holds = Arc::new(|p, from, to| if p == STEP { from != to } else { from <= to });
    system.assumptions = vec![Formula::Holds(STEP).eventually().always()];
    run(&system, Formula::Holds(STEP + 1).always().eventually())
        .unwrap()
        .expect_no_violation();
    assert_eq!(
        trace(&run(&system, (!Formula::Holds(STEP)).always().eventually()).unwrap()),
        [0, 1, 2, 0]
    );
}

#[test]
fn an_evaluation_error_comes_with_a_trace() {
    let report = run(
        &TestSystem {
            undefined: Some(3),
            ..ring(5)
        },
        Formula::Holds(0).eventually().always(),
    )
    .unwrap();
    assert!(
        matches!(report.verdict, Verdict::Violated(Some(_), _)),
        "{report}"
    );
    assert_eq!(trace(&report), [0, 1, 2, 3]);
}

/// The graph is recorded by one or several threads, or by a second search after a depth-first search.
#[test]
fn every_way_to_build_the_graph_gives_the_same_verdict() {
    const COUNT: u32 = 1000;
    let mut system = TestSystem::new(|state| {
        [state + 1, 2 * state + 1]
            .into_iter()
            .filter(|to| *to < COUNT)
            .collect()
    });
    system.holds = Arc::new(|p, from, to| {
        if p == STEP {
            from != to
        } else {
            from < COUNT - 1
        }
    });
    system.assumptions = vec![fairness(0, false)];
    let limits = Limits {
        deadlock: false,
        ..Limits::default()
    };
    for (threads, way) in [
        (1, Strategy::BreadthFirst),
        (3, Strategy::BreadthFirst),
        (1, Strategy::DepthFirst(u64::MAX)),
    ] {
        let system = TestSystem {
            initial_count: if threads > 1 { 600 } else { 1 },
            ..system.clone()
        };
        let options = SearchOptions {
            threads,
            way,
            limits,
            ..SearchOptions::default()
        };
        let run = |formula| check(&system, &[property(formula)], &options, &|_| {}).unwrap();
        run((!Formula::Holds(0)).eventually()).expect_no_violation();
        assert_eq!(
            trace(&run(Formula::Holds(0).eventually().always())).last(),
            Some(&i64::from(COUNT - 1))
        );
    }
}
