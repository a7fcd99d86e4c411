//! Walks with the distribution of TLC's simulation, on which people's statistics rely.
//!
//! TLC splits the next-state relation into actions, and tries them in a random order. It checks every successor of the
//! first enabled action, and takes one of those at random. With `-generate`, it computes only one.

use mpcal_eval::sampling::{ChoicePath, Request, shuffled};

use super::session::Lane;
use super::walker::{Fault, Finding, Outcome, Walk};
use super::{WalkSink, lasso};

/// The options of TLC's simulation.
pub(super) struct TlcWalks<'s> {
    pub(super) is_generating: bool,
    pub(super) on_walk: Option<WalkSink<'s>>,
}

impl TlcWalks<'_> {
    /// Takes the walks of one thread, and returns its first violation.
    pub(super) fn search(&self, lane: &mut Lane<'_>) -> Option<Finding> {
        let program = lane.session.system.program();
        let first = lane.walker.import(lane.session.initial.first());
        lane.walker.load(&first);
        let actions = lane.walker.evaluator().actions();

        while lane.begin_walk() {
            let initial = lane.initial_state();
            let mut walk = Walk::new(lane.walker.import(initial));
            let result = self.take_walk(lane, &actions, &mut walk);
            lane.reach(walk.steps.len() as u64);

            // A stuttering step can violate an invariant that reads the level or draws a random value.
            if result.is_ok() || program.effective_seed().is_none() {
                walk.remove_stuttering(program.width());
            }
            if let Err(fault) = result.and_then(|()| lasso::check(&mut lane.walker, &mut walk)) {
                return Some(Finding::new(walk, fault));
            }

            if let Some(on_walk) = self.on_walk {
                lane.walker.export(&mut walk);
                on_walk(lane.index, &lane.walker.describe(&walk)).continue_value()?;
            }
        }
        None
    }

    fn take_walk(
        &self,
        lane: &mut Lane<'_>,
        actions: &[ChoicePath],
        walk: &mut Walk,
    ) -> Result<(), Fault> {
        for depth in 0..lane.session.walks.depth {
            if !lane.begin_step(depth) {
                break;
            }
            lane.walker.collect_garbage(walk.states_mut());

            // TLC reports a deadlock also if the constraints drop every step.
            if !self.take_step(lane, actions, walk)? {
                return lane.walker.check_deadlock(walk);
            }
        }
        Ok(())
    }

    fn take_step(
        &self,
        lane: &mut Lane<'_>,
        actions: &[ChoicePath],
        walk: &mut Walk,
    ) -> Result<bool, Fault> {
        for index in shuffled(actions.len() as u64, lane.rng.u64(..)) {
            let mut request = Request {
                seed: lane.rng.u64(..),
                prefix: Some(actions[index as usize].choices.clone()),
                is_exhaustive: !self.is_generating,
                ..Request::default()
            };
            if lane.walker.persist(walk, &mut request)? == Outcome::Moved {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
