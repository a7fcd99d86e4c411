//! A system for the unit tests of the searches. A state is one number, and closures define everything else.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpcal_values::{EvalError, Value};

use crate::liveness::Formula;
use crate::{
    Action, Component, ComponentValue, Failure, Fairness, Fingerprint, Report, StateStatus,
    StateVector,
};
use crate::{System, Verdict, Worker};

/// The first index of a step predicate. Lower indices are state predicates.
pub(crate) const STEP: usize = 1000;

#[derive(Clone)]
pub(crate) struct TestSystem {
    /// The initial states are the numbers below this one.
    pub(crate) initial_count: u32,
    pub(crate) successors: Arc<dyn Fn(u32) -> Vec<u32> + Send + Sync>,
    pub(crate) invariant: fn(u32) -> bool,
    /// The function whose result identifies a state.
    pub(crate) view: fn(u32) -> u32,
    /// The value of a predicate on a step. A state predicate gets its state twice.
    pub(crate) holds: Arc<dyn Fn(usize, u32, u32) -> bool + Send + Sync>,
    /// The state in which no predicate can be evaluated.
    pub(crate) undefined: Option<u32>,
    pub(crate) assumptions: Vec<Formula>,
    /// For each fairness condition, `true` if it is strong. The action of condition `n` is the predicate `STEP + n`.
    pub(crate) fairness: Vec<bool>,
    pub(crate) checks_on_discovery: bool,
    /// A flag that makes the system abandon its evaluations.
    pub(crate) is_stopped: Arc<AtomicBool>,
}

impl TestSystem {
    pub(crate) fn new(successors: impl Fn(u32) -> Vec<u32> + Send + Sync + 'static) -> Self {
        Self {
            initial_count: 1,
            successors: Arc::new(successors),
            invariant: |_| true,
            view: |state| state,
            holds: Arc::new(|_, _, _| true),
            undefined: None,
            assumptions: Vec::new(),
            fairness: Vec::new(),
            checks_on_discovery: false,
            is_stopped: Arc::default(),
        }
    }
}

/// Returns the states of the counterexample in `report`.
pub(crate) fn trace(report: &Report) -> Vec<i64> {
    let (Verdict::Violated(_, states) | Verdict::Unmet(_, states, _)) = &report.verdict else {
        panic!("{report}")
    };
    let number = |component: &Component| match component.value {
        ComponentValue::Value(Value::Int(number)) => number,
        _ => panic!("{report}"),
    };
    states
        .iter()
        .map(|state| number(&state.components[0]))
        .collect()
}

impl System for TestSystem {
    type Worker = Self;

    fn width(&self) -> usize {
        1
    }

    fn worker(&self) -> Result<Self, EvalError> {
        Ok(self.clone())
    }

    fn fairness(&self) -> Vec<Fairness> {
        self.fairness
            .iter()
            .map(|is_strong| Fairness {
                name: String::new(),
                is_strong: *is_strong,
            })
            .collect()
    }

    fn temporal_assumptions(&self) -> Vec<Formula> {
        self.assumptions.clone()
    }

    fn is_step_predicate(&self, predicate: usize) -> bool {
        predicate >= STEP
    }

    fn checks_states_on_discovery(&self) -> bool {
        self.checks_on_discovery
    }

    fn stop_reason(&self) -> Option<String> {
        self.is_stopped
            .load(Ordering::Relaxed)
            .then(|| "abandoned".to_owned())
    }

    fn keep(&self) -> Option<Vec<u8>> {
        Some(Vec::new())
    }

    fn recall(&self, _: &[u8], _: &StateVector) -> Result<(), String> {
        Ok(())
    }

    fn initial(&self) -> Result<Vec<u32>, EvalError> {
        panic!("a search must stream the initial states")
    }

    fn each_initial(
        &self,
        visit: &mut dyn FnMut(&StateVector) -> ControlFlow<()>,
    ) -> Result<(), EvalError> {
        let _ = (0..self.initial_count).try_for_each(|state| visit(&[state]));
        self.stop_reason()
            .map_or(Ok(()), |reason| Err(EvalError(reason)))
    }
}

impl Worker for TestSystem {
    fn key(&mut self, state: &StateVector) -> Fingerprint {
        Fingerprint::of(&[(self.view)(state[0])])
    }

    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        self.check_state(state)?;
        // The number of an action is its successor.
        (self.successors)(state[0]).into_iter().for_each(|next| {
            visit(
                Action {
                    process: 0,
                    way: next,
                },
                &[next],
            )
        });
        self.stop_reason().map_or(Ok(StateStatus::Goes), |reason| {
            Err(Failure::Step(reason.into()))
        })
    }

    fn check_state(&mut self, state: &StateVector) -> Result<(), Failure> {
        (self.invariant)(state[0])
            .then_some(())
            .ok_or_else(|| Failure::Invariant("I".into()))
    }

    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure> {
        self.holds_on_step(state, state, predicate)
    }

    fn holds_on_step(
        &mut self,
        state: &StateVector,
        next: &StateVector,
        predicate: usize,
    ) -> Result<bool, Failure> {
        if self.undefined == Some(state[0]) {
            return Err(Failure::Evaluation(
                "P".into(),
                EvalError("undefined".to_owned()),
            ));
        }
        Ok((self.holds)(predicate, state[0], next[0]))
    }

    fn fair(&self, state: &StateVector, action: Action, to: &mut Vec<u16>) {
        to.extend(
            (0..self.fairness.len() as u16)
                .filter(|n| (self.holds)(STEP + usize::from(*n), state[0], action.way)),
        );
    }

    fn describe(&self, _: &StateVector, action: Action) -> (String, String) {
        (String::new(), format!("Go({})", action.way))
    }

    fn components(&self, state: &StateVector) -> Vec<Component> {
        vec![Component {
            name: "x".to_owned(),
            value: ComponentValue::Value(Value::Int(state[0].into())),
        }]
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        Vec::new()
    }
}
