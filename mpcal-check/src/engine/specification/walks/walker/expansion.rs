//! [`Expansion`], all the checked steps from one state.

use mpcal_eval::ErrorKind;
use mpcal_eval::sampling::Request;

use super::{Fault, Step, Walk, Walker};

/// The work after which an expansion is given up. A walk may sample a choice that is far too large to enumerate.
const MAX_WORK: u64 = 200_000;

/// The steps from a state, and the faults in it or one step from it.
#[derive(Default)]
pub(in super::super) struct Expansion {
    /// The steps that pass all checks and constraints.
    pub(in super::super) steps: Vec<Step>,
    /// Each fault, with the step that fails a check, or `None` if the fault is in the state.
    pub(in super::super) faults: Vec<(Option<Step>, Fault)>,
    /// The number of successors that have been checked.
    pub(in super::super) generated: usize,
}

impl Walker<'_> {
    /// Checks all steps from `state`. Returns `None` if there are more than `max_count`, if they cannot be enumerated, or
    /// if `may_continue` returns `false`.
    pub(in super::super) fn expand(
        &mut self,
        state: Vec<u32>,
        max_count: usize,
        may_continue: impl Fn() -> bool,
    ) -> Option<Expansion> {
        let mut walk = Walk::new(state);
        let level = self.load(&walk.first);
        let sampled = self.evaluator().sample(Request {
            is_exhaustive: true,
            max_work: Some(MAX_WORK),
            ..Request::default()
        });

        let is_too_expensive = sampled
            .as_ref()
            .is_err_and(|error| error.kind == ErrorKind::Stopped);
        let generated = self.evaluator().successors().len();
        if generated > max_count || is_too_expensive {
            return None;
        }

        let mut expansion = Expansion {
            generated,
            ..Expansion::default()
        };
        for at in 0..generated {
            if !may_continue() {
                return None;
            }

            let checked = self.check_step(at);
            self.push_step(&mut walk, at, level);
            let step = walk.steps.pop();
            match checked {
                Ok(is_allowed) => expansion.steps.extend(step.filter(|_| is_allowed)),
                Err(failure) => expansion.faults.push((step, Fault::Check(failure))),
            }
        }

        let fault = match sampled {
            Err(_) => {
                // The error may come from enumerating a set that a walk only samples.
                let path = self.evaluator().sampled().paths[generated].clone();
                let fault = self.repeat(&mut walk, &path).err();
                Some(fault.filter(|fault| matches!(fault, Fault::Step(..)))?)
            }
            Ok(()) if generated == 0 => self.check_deadlock(&walk).err(),
            Ok(()) => None,
        };
        expansion.faults.extend(fault.map(|fault| (None, fault)));
        Some(expansion)
    }
}
