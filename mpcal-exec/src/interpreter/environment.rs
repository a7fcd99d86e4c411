//! Environment steps in the interpreter: the variant of a [`Program`] that has them, and the reads that they redirect.

use std::sync::Arc;

use mpcal_compiler::base::source::Span;
use mpcal_compiler::compilation::Compilation;
use mpcal_compiler::ir::environment::{Purpose, Substitute};
use mpcal_compiler::ir::normal::Block;
use mpcal_compiler::ir::resolved::{BoundId, Expr, VariableId};
use mpcal_values::Value;

use super::context::EvalContext;
use super::fault::Eval;
use super::program::Program;
use super::section::PathStop;

impl Program {
    /// Adds the steps in which the environment holds an answer or ends its faults, as the translations do.
    ///
    /// A search needs these steps to find every deadlock and every violation of liveness. A running system does not take
    /// them. `compilation` must be the one from which this program was created.
    ///
    /// # Errors
    /// Fails in the same cases as [`of`](Self::of).
    pub fn with_environment(self, compilation: &Compilation) -> Result<Self, String> {
        let Some(checkable) = compilation.checkable_with_environment() else {
            return Ok(self);
        };

        let mut program = Self::configured(compilation, checkable)?;
        if self.watch.is_some() {
            program.watch_differences(compilation);
        }
        program.without_environment = Some(Arc::new(self));
        Ok(program)
    }

    /// Returns the names of the global variables that [`with_environment`](Self::with_environment) has added.
    pub fn environment_variables(&self) -> impl Iterator<Item = &str> {
        self.model
            .environment
            .variables()
            .map(|added| &*self.model.variable(added).name)
    }

    /// Returns the indices of the global variables that change only if a member leaves, or if the departures end.
    #[doc(hidden)]
    #[must_use]
    pub fn departure_variables(&self) -> Vec<usize> {
        let is_departable = |global| self.model.environment.departable.contains(global);
        let globals = self.model.globals.iter().enumerate();
        globals
            .filter_map(|(at, global)| is_departable(global).then_some(at))
            .collect()
    }

    /// Returns the program to which [`with_environment`](Self::with_environment) has added steps, or `None` if this
    /// program has no such steps.
    #[must_use]
    pub fn without_environment(&self) -> Option<Self> {
        self.without_environment.as_deref().map(Self::uncompiled)
    }
}

impl<'r> EvalContext<'r> {
    /// Runs the model's own code, which is the first of `arms`, or one of the environment steps that follow it.
    pub(crate) fn own_or_environment_step(&mut self, arms: &'r [Block]) -> Result<(), PathStop> {
        // The report of a blocked process lists only the model's own guards. Nor does an environment step wake a
        // process: holding a request that the guard rejects is no progress.
        let arms = if self.blocked_at.is_some() || self.offer.is_some() {
            &arms[..1]
        } else {
            arms
        };
        let chosen = self.choose(arms.len())?;

        self.enter_arm(&arms[chosen]);
        self.block(&arms[chosen])
    }

    /// Returns the substitute for the read of `parameter` that binds `bound`, if it has one.
    pub(crate) fn substitute(&self, bound: BoundId, parameter: VariableId) -> Option<Substitute> {
        if self.program.model.environment.substitutes.is_empty() {
            return None;
        }

        let target = self.target(parameter);
        self.program
            .model
            .substitute(bound, target.variable, target.mapping)
    }

    /// Runs a substitute in place of the `read` block of `parameter`.
    pub(crate) fn read_substitute(
        &mut self,
        span: Span,
        substitute: Substitute,
        parameter: VariableId,
        indices: &'r [Expr],
    ) -> Result<Eval<Value>, PathStop> {
        let indices = indices
            .iter()
            .map(|index| self.eval(index))
            .collect::<Eval<_>>()?;
        let body = &self.program.normal.mapping_macros[substitute.mapping.index()].read;
        if self.path.is_some() && substitute.purpose == Purpose::Read {
            return self.logged_read(span, parameter, indices, body);
        }

        let yielded = self.mapping(self.target(parameter).variable, indices, None, body)?;
        yielded
            .ok_or_else(|| PathStop::from("the `read` body of the mapping macro yields no value"))
    }
}
