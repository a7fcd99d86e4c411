//! Differential tests of the memo table: cached successors must equal those from running the critical sections again.

use fastrand::Rng;

use super::*;
use crate::model::fingerprint::Fingerprint;

/// The number of variables in the test model. The memo table summarizes sets of variables as bit masks. This number
/// exceeds the width of a mask, so the tests cover variables that share a bit.
const VARIABLES: usize = 70;
const WIDTH: usize = VARIABLES + 3;

/// A fake model for testing the memo table. Its critical sections are pseudo-random but deterministic, like real ones:
/// the values that a section has read so far decide which variable it reads next, and what its outcomes are.
#[derive(Default)]
struct RandomSections {
    runs: usize,
}

impl SectionRunner for RandomSections {
    fn run(&mut self, n: usize, state: &StateVector) -> (Vec<u16>, Outcomes) {
        self.runs += 1;
        let mut rng = Rng::with_seed(u64::from(state[VARIABLES + n]) << 8 | n as u64);
        let mut touched = Vec::new();
        while touched.len() < 4 && rng.u8(..3) > 0 {
            let variable = rng.usize(..VARIABLES);
            touched.push(variable as u16);
            rng = Rng::with_seed(rng.u64(..) ^ u64::from(state[variable]));
        }
        touched.sort_unstable();
        touched.dedup();
        let count = [0, 0, 0, 0, 1, 1, 2, 3, 4, 30, 31][rng.usize(..11)];
        let written = touched
            .iter()
            .map(|at| u32::from(*at))
            .chain([(VARIABLES + n) as u32]);
        let transitions = (0..count)
            .map(|_| {
                StateDelta::new(
                    state,
                    written.clone().map(|at| [at, rng.u32(..3)]).collect(),
                )
            })
            .collect();
        let failure = (rng.u8(..20) == 0).then(|| Failure::Step(rng.u32(..).to_string().into()));
        (
            touched,
            Outcomes {
                transitions,
                failure,
                is_done: count == 0 && rng.bool(),
            },
        )
    }
}

fn changed(state: &StateVector, changes: &[[u32; 2]]) -> Vec<u32> {
    let mut next = state.to_vec();
    changes
        .iter()
        .for_each(|[at, value]| next[*at as usize] = *value);
    next
}

/// The result of exploring one state: its successor states, and either a failure or a status that says if the system
/// may terminate there.
type ExpandedState = (Vec<Vec<u32>>, Result<StateStatus, Failure>);

/// Computes the successors of `state` without memoization.
fn expected(state: &StateVector) -> ExpandedState {
    let mut next = Vec::new();
    let mut may_end = true;
    for n in 0..WIDTH - VARIABLES {
        let Outcomes {
            transitions,
            failure,
            is_done,
        } = RandomSections::default().run(n, state).1;
        next.extend(transitions.iter().map(|way| changed(state, &way.changes)));
        may_end &= is_done;
        if let Some(failure) = failure {
            return (next, Err(failure));
        }
    }
    (next, Ok(status(may_end)))
}

/// Generates a batch of random states as test input. Each is made by changing a few elements of `state` in place, so
/// consecutive states are similar.
fn block(rng: &mut Rng, state: &mut StateVector) -> Vec<Vec<u32>> {
    let states = (0..rng.usize(..40)).map(|_| {
        for _ in 0..6 {
            state[rng.usize(..WIDTH)] = [0, 1, 2, 3, 4, 5, 63, 64, 65, 300, 5000][rng.usize(..11)];
        }
        state.to_vec()
    });
    states.collect()
}

/// Computes the successors of `state` through the memo table. The result must equal [`expected`].
fn steps(
    client: &mut MemoClient,
    state: &StateVector,
    prepared: Option<u32>,
    runner: &mut RandomSections,
) -> ExpandedState {
    let mut all = Vec::new();
    let status = client.steps(state, prepared, runner, |_, _, next| {
        all.push(next.to_vec());
        Ok(())
    });
    (all, status)
}

/// Asserts that the memo table yields the right successors for each of `states`.
///
/// Each state is expanded twice: once as part of a batch, with `MemoClient::list`, and once alone, with `steps`. Both
/// results must equal that of [`expected`]. Returns the total number of transitions from both expansions.
fn expand(client: &mut MemoClient, states: &[Vec<u32>], runner: &mut RandomSections) -> u64 {
    let mut scratch = Expansion::default();
    client.prepare(
        &states.iter().map(Vec::as_slice).collect::<Vec<_>>(),
        &mut scratch,
    );
    for (at, state) in states.iter().enumerate() {
        scratch.push(|from, steps| client.list(from, state, runner, steps));
        let next = scratch
            .steps
            .as_slice()
            .iter()
            .filter(|step| step.from as usize == at)
            .map(|step| {
                let mut next = state.clone();
                client.deltas().changes(step.delta).apply(&mut next);
                assert_eq!(
                    scratch.keys[at].changed(client.deltas().fingerprint_delta(step.delta)),
                    Fingerprint::of(&next)
                );
                next
            });
        assert_eq!(
            (next.collect(), scratch.statuses[at].0.clone()),
            expected(state)
        );
    }
    for (from, state) in (0..).zip(states) {
        assert_eq!(steps(client, state, Some(from), runner), expected(state));
    }
    2 * scratch.steps.as_slice().len() as u64
}

fn two_threads() -> [MemoClient; 2] {
    let all = Arc::default();
    [(); 2].map(|()| MemoClient::new(VARIABLES..WIDTH, &all))
}

#[test]
fn caching_publishing_and_resetting_preserve_successors() {
    let mut threads = two_threads();
    let mut rng = Rng::with_seed(1);
    let mut state = [0; WIDTH];
    let mut count = 0;
    for _ in 0..1000 {
        let client = &mut threads[rng.usize(..2)];
        count += expand(
            client,
            &block(&mut rng, &mut state),
            &mut RandomSections::default(),
        );
        if rng.u8(..200) == 0 {
            client
                .generation
                .bytes
                .fetch_add(MAX_BYTES, Ordering::Relaxed);
        }
        let (all, status) = steps(client, &state, None, &mut RandomSections::default());
        count += all.len() as u64;
        assert_eq!((all, status), expected(&state));
    }
    let taken = threads
        .iter()
        .flat_map(|client| (0..WIDTH - VARIABLES).flat_map(|n| client.taken(n)));
    assert_eq!(taken.map(|(_, count)| count).sum::<u64>(), count);
}

#[test]
fn no_thread_reruns_a_cached_section() {
    let mut threads = two_threads();
    let mut rng = Rng::with_seed(2);
    let mut state = [0; WIDTH];
    for _ in 0..300 {
        let states = block(&mut rng, &mut state);
        let mut again = RandomSections::default();
        expand(&mut threads[0], &states, &mut RandomSections::default());
        threads
            .iter_mut()
            .for_each(|client| _ = expand(client, &states, &mut again));
        assert_eq!(again.runs, 0);
    }
}

#[test]
fn concurrent_threads_compute_correct_successors() {
    let memo = Arc::default();
    std::thread::scope(|scope| {
        for thread in 0..4 {
            let mut client = MemoClient::new(VARIABLES..WIDTH, &memo);
            scope.spawn(move || {
                // Each pair of threads shares a seed, so both threads look up the same states.
                let mut rng = Rng::with_seed(thread / 2);
                let mut state = [0; WIDTH];
                for round in 1..300 {
                    expand(
                        &mut client,
                        &block(&mut rng, &mut state),
                        &mut RandomSections::default(),
                    );
                    client.generation.bytes.fetch_add(
                        if round % 120 == 0 { MAX_BYTES } else { 0 },
                        Ordering::Relaxed,
                    );
                }
            });
        }
    });
}
