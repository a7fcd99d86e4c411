//! The methods of a [`Program`] that find and apply its [reduction](crate::reduction).

use std::ops::ControlFlow;
use std::sync::Arc;

use super::{Evaluator, Program};
use crate::compile::Compiler;
use crate::machine::{Error, Machine, Options};
use crate::processes::Processes;
use crate::reduction::{Finding, FindingKind, Planner, Reduction, ReductionOptions};
use crate::spec::{Location, Spec};

/// The number of initial states in which the analysis looks for values that no step mentions.
const SAMPLE_COUNT: usize = 16;

/// The work for the initial states, if the user has not asked for the analysis.
pub(super) const ADVISORY_BUDGET: u64 = 200_000;

/// The input from which a program was compiled.
#[derive(Clone, Copy)]
pub struct ProgramSource<'s> {
    /// The specification.
    pub spec: &'s Spec,
    /// The critical sections and the concatenated initial states, if they take the place of a behaviour.
    pub processes: Option<(&'s Processes, &'s [u32])>,
}

impl ProgramSource<'_> {
    /// Computes all successors of the evaluator's current state.
    pub(super) fn expand(self, evaluator: &mut Evaluator) -> Result<(), Error> {
        evaluator.clear_successors();
        match self.processes {
            Some((processes, _)) => (0..processes.instances.len())
                .try_for_each(|process| evaluator.run_process(process).map(drop)),
            None => evaluator.compute_successors(),
        }
    }
}

#[doc(hidden)]
impl Program {
    /// Returns the reduction that preserves this program's verdict, if there is one, and its description. This needs a
    /// large stack.
    #[must_use]
    pub fn find_reduction(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
        options: ReductionOptions,
    ) -> (Option<Reduction>, Vec<Finding>) {
        let planned = if self.view.is_some() {
            Err(Error::new("the configuration has a VIEW", None))
        } else if options.checks_liveness && self.permutations.len() > 1 {
            let message = "the configuration has a SYMMETRY and a liveness property";
            Err(Error::new(message, None))
        } else {
            self.plan_with_trial(source, options)
        };

        planned.unwrap_or_else(|error| {
            (
                None,
                vec![Finding {
                    kind: FindingKind::Obstacle,
                    message: error.message,
                    location: error.location,
                }],
            )
        })
    }

    /// Plans the reduction, and leaves out a symmetry of issued ids that fails its trial.
    fn plan_with_trial(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
        options: ReductionOptions,
    ) -> Result<(Option<Reduction>, Vec<Finding>), Error> {
        let (reduction, mut findings) = self.plan(source, options)?;
        let uncertain = reduction
            .as_ref()
            .filter(|reduction| reduction.permutes_only_issued_ids());
        let Some(symmetric) = uncertain.filter(|_| self.permutations.len() == 1) else {
            return Ok((reduction, findings));
        };

        let (plain, _) = self.plan(
            source,
            ReductionOptions {
                omits_symmetry: true,
                ..options
            },
        )?;
        if !self.saves_little(source, symmetric, plain.as_ref()) {
            return Ok((reduction, findings));
        }

        for finding in findings
            .iter_mut()
            .filter(|finding| finding.kind == FindingKind::Symmetry)
        {
            finding.kind = FindingKind::Obstacle;
            finding.message += ", saves too few of the first states to repay its cost";
        }
        findings.sort_by_key(|finding| finding.kind);
        Ok((plain, findings))
    }

    pub(super) fn plan(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
        options: ReductionOptions,
    ) -> Result<(Option<Reduction>, Vec<Finding>), Error> {
        if !self.is_repeatable() || self.encoding.is_some() {
            return Err(Error::new(
                "the search uses registers, statistics, files, commands or the clock",
                None,
            ));
        }

        // A machine of its own keeps the analysis from printing or warning. Shared names give scalars the same ids.
        let mut machine = Machine::new(
            source.spec,
            self.prototype.store.dialect,
            Options::default(),
        );
        machine.store.names = self.prototype.store.names.clone();
        machine.is_watching = false;
        machine.is_replaying = true;
        let mut compiler = Compiler::new(source.spec, machine);
        let graph = compiler.graph(
            source.processes.map(|(processes, _)| processes),
            options.checks_liveness.then_some(&self.checks.fairness[..]),
        )?;

        let store = &mut compiler.machine.store;
        let mut evaluator = Evaluator::new(self.clone());
        let mut samples = Vec::new();
        let budget = if options.is_advisory {
            ADVISORY_BUDGET
        } else {
            u64::MAX
        };
        for state in self.first_states(source, SAMPLE_COUNT, budget) {
            evaluator.load(&state);
            samples.push(
                evaluator
                    .displayed_variables()
                    .iter()
                    .map(|(_, value)| store.intern_value(value))
                    .collect(),
            );
        }
        if samples.is_empty() {
            return Err(Error::new("there is no initial state", None));
        }

        let mut planner = Planner {
            graph: &graph,
            layout: &self.prototype.state.layout,
            samples: &samples,
            has_all_samples: samples.len() < SAMPLE_COUNT,
            orbits: &self.permutations.orbits(),
            harmless_steps: &|variable| self.harmless_steps(source, variable, budget),
            options,
            findings: Vec::new(),
        };
        Ok((planner.plan(store), planner.findings))
    }

    /// Returns up to `count` initial states, as far as `budget` units of work find them.
    pub(super) fn first_states(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
        count: usize,
        budget: u64,
    ) -> Vec<Vec<u32>> {
        if let Some((_, initial)) = source.processes {
            return initial
                .chunks(self.width())
                .take(count)
                .map(<[u32]>::to_vec)
                .collect();
        }

        let mut states = Vec::new();
        let evaluator = Evaluator::bounded(self.clone(), budget);

        // The search reports an error in the initial predicate.
        let _ = evaluator.each_initial(&mut |state| {
            states.push(state.to_vec());
            if states.len() < count {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        });
        states
    }

    /// Makes the digests of new evaluators respect `reduction`, in place of any declared `SYMMETRY`.
    pub fn reduce(&self, reduction: Reduction) {
        self.reduction.get_or_init(|| reduction);
    }

    /// Returns `true` if the program has an inferred reduction.
    #[must_use]
    pub fn is_reduced(&self) -> bool {
        self.reduction.get().is_some()
    }

    /// Returns `true` if the reduction may exchange fairness conditions. See [`Evaluator::pinned_digest`].
    #[must_use]
    pub fn permutes_fairness(&self) -> bool {
        self.reduction
            .get()
            .is_some_and(Reduction::permutes_fairness)
    }

    /// Returns the quantifier that has refuted the inferred symmetry. The search must then be repeated without symmetry.
    #[must_use]
    pub fn ordered_quantifier(&self) -> Option<Location> {
        self.prototype.run.ordered_quantifier.get().copied()
    }
}
