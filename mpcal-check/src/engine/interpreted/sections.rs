//! [`System`] and [`Worker`] for an [`Interpreted`] model. Every method forwards to the model's specification.

use mpcal_values::EvalError;

use super::Interpreted;
use crate::engine::specification::worker::SpecificationWorker;
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::formula::Formula;
use crate::model::system::{
    Action, Component, Failure, Fairness, StateStatus, StateVector, System, Worker,
};

/// The per-thread object that computes successor states and checks properties for an [`Interpreted`] system.
pub struct Sections(SpecificationWorker);

impl System for Interpreted {
    type Worker = Sections;

    fn width(&self) -> usize {
        self.specification().width()
    }

    fn worker(&self) -> Result<Sections, EvalError> {
        self.searchable()?.worker().map(Sections)
    }

    fn fairness(&self) -> Vec<Fairness> {
        self.specification().fairness()
    }

    fn temporal_assumptions(&self) -> Vec<Formula> {
        self.specification().temporal_assumptions()
    }

    fn checks_states_on_discovery(&self) -> bool {
        self.specification().checks_states_on_discovery()
    }

    fn has_slow_deadlocks(&self) -> bool {
        self.specification().has_slow_deadlocks()
    }

    fn is_step_predicate(&self, predicate: usize) -> bool {
        self.specification().is_step_predicate(predicate)
    }

    fn stop_reason(&self) -> Option<String> {
        self.specification().stop_reason()
    }

    fn keep(&self) -> Option<Vec<u8>> {
        self.specification().keep()
    }

    fn recall(&self, saved: &[u8], greatest: &StateVector) -> Result<(), String> {
        self.specification().recall(saved, greatest)
    }

    fn keep_blocks(
        &self,
        write: &mut dyn FnMut(&[u32]) -> std::io::Result<()>,
    ) -> std::io::Result<()> {
        self.specification().keep_blocks(write)
    }

    fn recall_block(&self, block: &[u32]) -> bool {
        self.specification().recall_block(block)
    }

    fn initial(&self) -> Result<Vec<u32>, EvalError> {
        self.searchable()?.initial()
    }
}

impl Worker for Sections {
    fn key(&mut self, state: &StateVector) -> Fingerprint {
        self.0.key(state)
    }

    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        self.0.steps(state, visit)
    }

    fn expand<'e>(
        &'e mut self,
        states: &[&StateVector],
        scratch: &'e mut Expansion,
    ) -> ExpansionView<'e> {
        self.0.expand(states, scratch)
    }

    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure> {
        self.0.holds(state, predicate)
    }

    fn holds_on_step(
        &mut self,
        state: &StateVector,
        next: &StateVector,
        predicate: usize,
    ) -> Result<bool, Failure> {
        self.0.holds_on_step(state, next, predicate)
    }

    fn check_state(&mut self, state: &StateVector) -> Result<(), Failure> {
        self.0.check_state(state)
    }

    fn unrepeatable_action(&self) -> Option<Action> {
        self.0.unrepeatable_action()
    }

    fn fair(&self, state: &StateVector, action: Action, to: &mut Vec<u16>) {
        self.0.fair(state, action, to);
    }

    fn describe(&self, state: &StateVector, action: Action) -> (String, String) {
        self.0.describe(state, action)
    }

    fn describe_step(
        &self,
        state: &StateVector,
        action: Action,
        next: &StateVector,
    ) -> (String, String) {
        self.0.describe_step(state, action, next)
    }

    fn standstill(&self, state: &StateVector) -> Vec<String> {
        self.0.standstill(state)
    }

    fn components(&self, state: &StateVector) -> Vec<Component> {
        self.0.components(state)
    }

    fn variables(&self, state: &StateVector) -> Vec<Component> {
        self.0.variables(state)
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        self.0.taken()
    }
}
