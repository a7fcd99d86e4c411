//! The transition system of generated code: it runs the generated critical sections on variables in memory.
//!
//! A critical section is executed but never committed. The writes that it stages are the difference between the state
//! and its successor. The result depends only on the process's local state and on the variables that the section
//! accesses, so it is memoized for each combination of their values.

mod component;
pub(crate) mod environment;
#[cfg(feature = "interpret")]
mod erased;

use std::sync::Arc;

use mpcal_runtime::value::EvalError;
use mpcal_runtime::{self as model, Model, Outcome, initial_states};

use self::component::{ComponentInterners, Components, Omissions};
use crate::engine::memo::{MemoClient, MemoTable, Outcomes, SectionRunner, StateDelta};
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::system::{
    Action, Component, Failure, Fairness, StateStatus, StateVector, System, Worker, fairness_of,
};

/// A named predicate on a snapshot of the model's variables.
pub(crate) type Predicate<S> = (
    Arc<str>,
    Box<dyn Fn(&S) -> Result<bool, EvalError> + Send + Sync>,
);

/// A [`System`] that computes successors by running the code generated for the model `M`.
pub struct Compiled<M: Model> {
    constants: Arc<M::Constants>,
    invariants: Arc<Vec<Predicate<M::Snapshot>>>,
    /// The state predicates that the liveness properties refer to by index.
    predicates: Arc<Vec<Predicate<M::Snapshot>>>,
    fairness: Vec<Fairness>,
    tables: ComponentInterners,
    memo: Arc<MemoTable>,
    width: usize,
    omissions: Omissions,
}

impl<M: Model> Compiled<M> {
    /// Creates the system for the model `M` with the given constants.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated.
    pub(crate) fn new(
        constants: M::Constants,
        invariants: Vec<Predicate<M::Snapshot>>,
        predicates: Vec<Predicate<M::Snapshot>>,
    ) -> Result<Self, EvalError> {
        let constants = Arc::new(constants);
        let tables = ComponentInterners::default();
        let components = Components::new(&M::new(&constants)?, &constants, &tables)?;
        let width = components.width();
        let fairness = components.fairness();
        let invariants = Arc::new(invariants);
        let predicates = Arc::new(predicates);
        Ok(Self {
            constants,
            invariants,
            predicates,
            fairness,
            tables,
            memo: Arc::default(),
            width,
            omissions: components.omissions,
        })
    }

    /// Warns of the steps that a search leaves out. `checks_progress` is `true` if it checks deadlock or liveness.
    pub(crate) fn warn_of_omissions(&self, checks_progress: bool) {
        let mut text = String::new();
        if self.omissions.crashes {
            text += "warning[unchecked-crash]: `checker` leaves out the model's crashes; \
                     check them with `Interpreted` or `mpcal-build verify`\n";
        }
        if self.omissions.environment_steps && checks_progress {
            text += "warning: `checker` leaves out the environment's steps, so it can miss a hang; \
                     check deadlock and liveness with `Interpreted` or `mpcal-build verify`\n";
        }

        // The test harness hides the output of `eprintln!` if the test passes, which is when these warnings matter.
        let _ = std::io::Write::write_all(&mut std::io::stderr(), text.as_bytes());
    }
}

impl<M: Model> System for Compiled<M> {
    type Worker = Sections<M>;

    fn width(&self) -> usize {
        self.width
    }

    fn fairness(&self) -> Vec<Fairness> {
        self.fairness.clone()
    }

    fn worker(&self) -> Result<Sections<M>, EvalError> {
        let model = M::new(&self.constants)?;
        let components = Components::new(&model, &self.constants, &self.tables)?;
        let memo_client =
            MemoClient::new(components.variables.len()..components.width(), &self.memo);
        Ok(Sections {
            model,
            components,
            invariants: self.invariants.clone(),
            predicates: self.predicates.clone(),
            memo_client,
        })
    }

    fn initial(&self) -> Result<Vec<u32>, EvalError> {
        let all = initial_states(|| {
            let model = M::new(&self.constants)?;
            Ok(Components::new(&model, &self.constants, &self.tables)?.row())
        })?;
        Ok(all.concat())
    }
}

/// The per-thread object that computes successor states for a [`Compiled`] system. It runs the critical sections on its
/// own instance of the model.
pub struct Sections<M: Model> {
    model: M,
    components: Components,
    invariants: Arc<Vec<Predicate<M::Snapshot>>>,
    predicates: Arc<Vec<Predicate<M::Snapshot>>>,
    /// This thread's handle to the shared cache of successor states, which avoids running a critical section again on
    /// the same inputs.
    memo_client: MemoClient,
}

impl<M: Model> Worker for Sections<M> {
    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        self.check(state)?;
        let status =
            self.memo_client
                .steps(state, None, &mut self.components, |_, action, next| {
                    visit(action, next);
                    Ok(())
                })?;
        Ok(self.components.status(status))
    }

    fn expand<'e>(
        &'e mut self,
        states: &[&StateVector],
        scratch: &'e mut Expansion,
    ) -> ExpansionView<'e> {
        self.memo_client.prepare(states, scratch);
        for state in states {
            scratch.push(|from, steps| {
                self.check(state)?;
                let status = self
                    .memo_client
                    .list(from, state, &mut self.components, steps)?;
                Ok(self.components.status(status))
            });
            self.memo_client.list_actions(state, scratch);
        }
        ExpansionView {
            expansion: scratch,
            deltas: self.memo_client.deltas(),
        }
    }

    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure> {
        let predicates = self.predicates.clone();
        let (name, holds) = &predicates[predicate];
        self.components.load(state);
        holds(&self.model.snapshot()).map_err(|error| Failure::Evaluation(name.clone(), error))
    }

    fn fair(&self, state: &StateVector, action: Action, to: &mut Vec<u16>) {
        let n = action.process as usize;
        match self.components.processes[n].fairness_of(state[self.components.variables.len() + n]) {
            model::Fairness::Unfair => {}
            model::Fairness::Weak => to.push(2 * n as u16),
            model::Fairness::Strong => to.push(2 * n as u16 + 1),
        }
        if self.components.is_fair {
            to.push(2 * self.components.processes.len() as u16);
        }
    }

    fn describe(&self, state: &StateVector, action: Action) -> (String, String) {
        let n = action.process as usize;
        let process = &self.components.processes[n];
        (
            process.name(),
            process
                .label_of(state[self.components.variables.len() + n])
                .to_owned(),
        )
    }

    fn components(&self, state: &StateVector) -> Vec<Component> {
        self.components.decode(state)
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        let mut found = Vec::new();
        for (n, process) in self.components.processes.iter().enumerate() {
            found.extend(
                process
                    .labels()
                    .iter()
                    .map(|label| (process.archetype(), (*label).to_owned(), 0)),
            );
            let taken = self.memo_client.taken(n);
            found.extend(taken.map(|(state, count)| {
                (
                    process.archetype(),
                    process.label_of(state).to_owned(),
                    count,
                )
            }));
        }
        found
    }
}

impl<M: Model> Sections<M> {
    /// Evaluates the invariants in `state` and returns the first failure.
    fn check(&mut self, state: &StateVector) -> Result<(), Failure> {
        if self.invariants.is_empty() {
            return Ok(());
        }
        self.components.load(state);
        let snapshot = self.model.snapshot();
        for (name, invariant) in &*self.invariants {
            match invariant(&snapshot) {
                Ok(true) => {}
                Ok(false) => return Err(Failure::Invariant(name.clone())),
                Err(error) => return Err(Failure::Evaluation(name.clone(), error)),
            }
        }
        Ok(())
    }
}

impl Components {
    fn fairness(&self) -> Vec<Fairness> {
        fairness_of(
            self.processes.iter().map(|process| process.name()),
            self.is_fair,
        )
    }
}

impl SectionRunner for Components {
    fn run(&mut self, n: usize, state: &StateVector) -> (Vec<u16>, Outcomes) {
        self.load(state);
        let variables = self.variables.len();
        self.processes[n].load(state[variables + n]);
        let process = &mut self.processes[n];
        let mut outcomes = Outcomes {
            transitions: Vec::new(),
            failure: None,
            is_done: process.is_done(),
        };
        let mut touched = Vec::new();
        let mut path = Vec::new();
        loop {
            let outcome = process.explore(&path);
            let section = process.section();
            let from = touched.len();
            touched.extend(
                section
                    .touched()
                    .filter_map(|cell| self.by_cell.get(&cell).copied()),
            );
            match outcome {
                Outcome::Taken => {
                    let all = touched[from..].iter().filter_map(|variable| {
                        Some([
                            u32::from(*variable),
                            self.variables[*variable as usize].change(section)?,
                        ])
                    });
                    let mut changes: Vec<_> = all.collect();
                    changes.push([(variables + n) as u32, process.state_id()]);
                    outcomes.transitions.push(StateDelta::new(state, changes));
                }
                Outcome::Blocked | Outcome::Conflict => {}
                Outcome::Failed(error) => {
                    outcomes.failure = Some(Failure::Step(error.to_string().into()));
                    break;
                }
            }
            if !process.next_path(&mut path) {
                break;
            }
        }
        touched.sort_unstable();
        touched.dedup();
        (touched, outcomes)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mpcal_runtime::resource::Shared;
    use mpcal_runtime::value::{EvalError, Value};
    use mpcal_runtime::{Model, Spawn, VisitVariables};

    use crate::Verdict;
    use crate::checker;

    /// A test model without processes, so it has terminated in its initial state. Its only constant is a flag that
    /// makes termination count as a deadlock.
    struct EmptyModel(Shared<bool>);

    impl Model for EmptyModel {
        type Constants = bool;
        type Snapshot = ();

        fn new(_: &bool) -> Result<Self, EvalError> {
            Ok(Self(Shared::new(true)))
        }

        fn spawn(
            &self,
            processes: &mut impl Spawn,
            is_deadlock: &Arc<bool>,
        ) -> Result<(), EvalError> {
            if **is_deadlock {
                processes.end_is_deadlock();
            }
            Ok(())
        }

        fn variables(&self, visitor: &mut impl VisitVariables) {
            visitor.variable("x", None, &self.0);
        }

        fn values(&self) -> Vec<Value> {
            vec![Value::Bool(true)]
        }

        fn snapshot(&self) {}

        fn restore(&self, (): &()) {}
    }

    #[test]
    fn termination_is_a_deadlock_only_if_the_model_says_so() {
        let verdict = |is_deadlock| {
            checker::<EmptyModel>(is_deadlock)
                .run()
                .expect("the model has an initial state")
                .verdict
        };
        assert!(matches!(verdict(false), Verdict::Holds));
        assert!(matches!(verdict(true), Verdict::Violated(None, _)));
    }
}
