//! The execution of attempts, on several solvers at once.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use super::Settings;
use super::obligations::{Encoding, Obligation};
use super::query::{Form, query};
use crate::smt::Formula;
use crate::solver::{Answer, CRASH, Run, Solvers, Tactic};

/// Returns the hypotheses that the output of `get-unsat-core` lists, or `None` if that output is incomplete.
fn core(output: &str, hypotheses: &[Formula]) -> Option<Vec<Formula>> {
    let names = output
        .trim()
        .strip_prefix('(')?
        .strip_suffix(')')?
        .split_whitespace();
    names
        .map(|name| {
            hypotheses
                .get(name.strip_prefix('h')?.parse::<usize>().ok()?)
                .copied()
        })
        .collect()
}

/// The solvers, with the limits under which they run.
pub(super) struct Portfolio<'p> {
    pub(super) settings: &'p Settings,
    pub(super) solvers: &'p Solvers,
}

impl Portfolio<'_> {
    pub(super) fn solve(&self, script: &str, tactic: Tactic, seconds: u64) -> Answer {
        // A longer run has another seed, or it would first repeat the shorter one.
        let seed = self.settings.seed.wrapping_mul(1_000).wrapping_add(seconds);
        let run = Run {
            tactic,
            seconds,
            memory_mib: self.settings.memory_mib,
            seed,
        };
        self.solvers.solve(script, run, &self.settings.stop)
    }

    /// Solves `scripts` in parallel, each within its seconds. An interrupt leaves some without an answer.
    fn solve_all(&self, scripts: &[(String, u64)], tactic: Tactic) -> Vec<Option<Answer>> {
        let answers = vec![OnceLock::new(); scripts.len()];
        let cursor = AtomicUsize::new(0);
        let work = || {
            while !self.settings.stop.load(Ordering::Relaxed) {
                let index = cursor.fetch_add(1, Ordering::Relaxed);
                let Some((script, seconds)) = scripts.get(index) else {
                    break;
                };
                answers[index].get_or_init(|| self.solve(script, tactic, *seconds));
            }
        };

        thread::scope(|scope| {
            for _ in 1..self.settings.threads.min(scripts.len()) {
                scope.spawn(work);
            }
            work();
        });
        answers.into_iter().map(OnceLock::into_inner).collect()
    }

    /// Makes one attempt on each obligation, and returns those that remain open. `proved` receives each of the others,
    /// with the hypotheses that its proof uses.
    pub(super) fn attempt(
        &self,
        encoding: &Encoding<'_>,
        obligations: Vec<Obligation>,
        (form, tactic, seconds): (Form, Tactic, u64),
        proved: &dyn Fn(&Obligation, &[Formula]),
    ) -> Vec<Obligation> {
        let mut open = Vec::new();
        let mut scripts = Vec::new();
        let mut tried = Vec::new();
        for mut obligation in obligations {
            let is_suited = form.suits(encoding, &obligation);
            let Some(seconds) = is_suited
                .then(|| obligation.spend(seconds, self.settings.timeout))
                .flatten()
            else {
                open.push(obligation);
                continue;
            };

            let (script, hypotheses) = query(encoding, &obligation, form);
            scripts.push((script, seconds));
            tried.push((obligation, hypotheses));
        }

        for ((mut obligation, hypotheses), answer) in
            tried.into_iter().zip(self.solve_all(&scripts, tactic))
        {
            match answer {
                Some(Answer::Unsatisfiable(output)) => {
                    proved(
                        &obligation,
                        &core(&output, &hypotheses).unwrap_or(hypotheses),
                    );
                    continue;
                }
                Some(Answer::Satisfiable(_)) if form.is_complete() => obligation.doubt(),
                Some(Answer::Unknown(reason))
                    if !obligation.is_doubtful || reason.starts_with(CRASH) =>
                {
                    obligation.reason = reason
                }
                Some(Answer::Satisfiable(_) | Answer::Unknown(_)) | None => {}
            }
            open.push(obligation);
        }
        open
    }
}
