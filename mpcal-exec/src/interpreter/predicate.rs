//! Evaluation of state predicates and actions, such as invariants and action properties.
//!
//! Each evaluation reports what it has read, so that the checker can memoize it.

use std::sync::Arc;

use mpcal_compiler::base::source::Span;
use mpcal_compiler::base::stack::with_stack;
use mpcal_compiler::ir::resolved::{Clause, Expr, ExprKind, VariableId};
use mpcal_eval::Probes;
use mpcal_eval::embedded::Session;
use mpcal_values::Value;

use super::context::EvalContext;
use super::fault::{Eval, Fault};
use super::program::{Process, Program, State, dummy_process};
use super::property_code::{PropertyCode, Variables, mentioned_variables};

/// A non-temporal part of a property, which the checker evaluates on one state or one step.
///
/// For `VIEW`, `ALIAS` and `SYMMETRY`, it is a state function instead; see [`Program::value`].
#[derive(Clone, Debug)]
pub struct Predicate {
    pub(crate) code: Arc<PropertyCode>,
    /// The index of the expression in `code`.
    pub(crate) index: usize,
    /// The evaluator's variables that the expression may read.
    pub(crate) variables: Arc<[usize]>,
    /// The formula that the expression is part of.
    pub(crate) span: Span,
    /// The source of the expression, if that is a whole clause of an invariant.
    pub(crate) clause: Option<Arc<Clause>>,
}

impl Predicate {
    /// Returns the probes in all invariants that were compiled together with this predicate.
    #[must_use]
    pub fn probes(&self) -> &Probes {
        self.code.expressions.probes()
    }

    fn fault(&self, error: mpcal_eval::Error) -> Fault {
        Fault::of_evaluator(error).or_at(self.span)
    }

    fn truth(&self, session: &mut Session<'_>) -> Eval<bool> {
        session
            .evaluate(self.index)
            .and_then(|value| session.truth(value))
            .map_err(|error| self.fault(error))
    }
}

/// A borrowed state on which predicates can be evaluated.
#[derive(Debug, Default)]
pub struct StateView<'s> {
    /// The values of the global variables, in declaration order.
    pub globals: Vec<&'s Value>,
    /// The local state of each process.
    pub processes: Vec<&'s Process>,
    /// The global variables and processes whose values in this view are out of date, so that a predicate must not read
    /// them. An evaluation that reads one fails. They are numbered as in [`Evaluation::touched`].
    pub stale: Vec<usize>,
}

impl State {
    /// Returns a borrowed view of this state, for evaluating predicates.
    #[must_use]
    pub fn view(&self) -> StateView<'_> {
        StateView {
            globals: self.globals.iter().collect(),
            processes: self.processes.iter().collect(),
            stale: Vec::new(),
        }
    }
}

impl StateView<'_> {
    /// Returns the number of components of this state. Each global variable is one component, and so is each process.
    pub(crate) fn width(&self) -> usize {
        self.globals.len() + self.processes.len()
    }
}

/// The result of evaluating a predicate, with the parts of the state that it depends on.
#[derive(Debug)]
pub struct Evaluation {
    /// The truth value of the predicate, or the error that its evaluation caused.
    pub holds: Result<bool, Fault>,
    /// The indices of the state components that were read, in ascending order.
    ///
    /// The global variables are numbered first, then the processes. For an action, the components of the next state
    /// follow in the same order.
    pub touched: Vec<u16>,
    /// The pieces of process-local state that the predicate read, such as `pc` or a particular variable. One list
    /// covers all processes in `touched`, and does not say which process each piece was read from.
    pub parts: Vec<Part>,
}

/// A piece of a process's local state that can be read separately: either its control state or one of its variables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Part {
    /// The control state: the current label, and the call stack with the variables of its procedures.
    Control,
    /// A parameter or local variable of the process's archetype.
    Variable(VariableId),
}

impl Program {
    /// Checks the `ASSUME` statements, and returns the spans of those that only TLC can evaluate.
    ///
    /// # Errors
    /// Fails if an assumption is false, or if evaluating a supported assumption of the model's own module fails.
    pub fn check_assumptions(&self) -> Result<Vec<Span>, Fault> {
        let run = EvalContext::new(self, Vec::new(), dummy_process());
        let mut skipped = Vec::new();
        let own_assumptions = self.model.assumes.iter().map(|assume| (assume, true));
        for (assume, is_own) in own_assumptions.chain(
            self.model
                .extended_assumes
                .iter()
                .map(|assume| (assume, false)),
        ) {
            match run.truth(assume) {
                Ok(true) => {}
                Ok(false) => return Err(self.false_assumption(assume.span)),
                Err(fault)
                    if is_own && !assume.any(&mut |e| matches!(e.kind, ExprKind::Opaque(..))) =>
                {
                    return Err(fault);
                }
                Err(_) => skipped.push(assume.span),
            }
        }
        Ok(skipped)
    }

    /// Returns the error for the false assumption at `at`.
    #[doc(hidden)]
    #[must_use]
    pub fn false_assumption(&self, at: Span) -> Fault {
        let mut imports = self.imported_assumptions.iter();
        let context = imports
            .find(|(condition, _)| (condition.start..condition.end).contains(&at.start))
            .map(|(_, import)| format!("for the import at {import}, "))
            .unwrap_or_default();
        Fault::at(&format!("{context}this assumption is false"), at)
    }

    /// Evaluates a state predicate on `state`.
    ///
    /// # Examples
    /// ```
    /// use mpcal_exec::{Obligation, Program};
    /// use mpcal_compiler::{Compilation, Options, Source};
    ///
    /// let model = "---- MODULE M ----
    /// EXTENDS Naturals
    /// (* --mpcal M { variables n = 0; process (p = 1) { add: n := n + 1; } } *)
    /// Small == n < 2
    /// ====";
    /// let options = Options { configuration: Some(Source::new("M.cfg", "INVARIANT Small")), ..Options::default() };
    /// let program = Program::of(&Compilation::new(Source::new("M.tla", model), &|_| None, options))?;
    ///
    /// let state = program.initial().unwrap().remove(0);
    /// let properties = program.properties(&state.processes).unwrap();
    /// let Obligation::Always(invariant) = &properties[0].claim else { panic!("expected an invariant") };
    /// assert_eq!(program.evaluate(invariant, &state.view()).holds, Ok(true));
    /// # Ok::<(), String>(())
    /// ```
    #[must_use]
    pub fn evaluate(&self, predicate: &Predicate, state: &StateView<'_>) -> Evaluation {
        let mut session = predicate.code.load(self, &predicate.variables, state, None);
        let holds = predicate.truth(&mut session);
        predicate
            .code
            .evaluation(session, &predicate.variables, state, holds)
    }

    /// Returns the value of a state function, such as a `VIEW` or an `ALIAS`, in `state`.
    ///
    /// # Errors
    /// Fails if the expression cannot be evaluated.
    pub fn value(&self, function: &Predicate, state: &StateView<'_>) -> Result<Value, Fault> {
        let mut session = function.code.load(self, &function.variables, state, None);
        session
            .evaluate(function.index)
            .and_then(|value| session.export(value))
            .map_err(|error| function.fault(error))
    }

    /// Evaluates `[A]_v` on the step from `now` to `next`: `a` holds, or `v` is unchanged.
    ///
    /// If `v` is `None`, only `a` is evaluated. Otherwise both must come from one [`Obligation`](super::obligations::Obligation).
    #[must_use]
    pub fn evaluate_step(
        &self,
        a: &Predicate,
        v: Option<&Predicate>,
        now: &StateView<'_>,
        next: &StateView<'_>,
    ) -> Evaluation {
        let mut session = a.code.load(self, &a.variables, now, Some(next));
        // One session evaluates both, so that the reported reads include those of `v`.
        let holds = a.truth(&mut session).and_then(|is_a_step| match v {
            Some(v) if !is_a_step => session
                .is_unchanged(v.index)
                .map_err(|error| v.fault(error)),
            _ => Ok(is_a_step),
        });
        a.code.evaluation(session, &a.variables, now, holds)
    }

    /// Returns `true` if the configured specification allows `state` as an initial state. A specification that the user
    /// wrote may add conditions to the generated `Init`, and only those are evaluated. `state` must be one of the
    /// model's [initial](Self::initial) states.
    ///
    /// # Errors
    /// Fails if one of these conditions cannot be evaluated.
    pub fn allows_initial_state(&self, state: &StateView<'_>) -> Result<bool, Fault> {
        let [initially, _] = self.conditions(state);
        initially.iter().try_fold(true, |all, condition| {
            Ok(all && self.evaluate(condition, state).holds?)
        })
    }

    /// Evaluates whether a user-written specification explicitly allows a step from `state` that changes no variable.
    /// Such a specification can add stuttering actions to the steps of the MPCal block. The result is true if one of
    /// these actions is enabled.
    #[must_use]
    pub fn allows_stuttering(&self, state: &StateView<'_>) -> Evaluation {
        let [_, idle] = self.conditions(state);
        let Some(Predicate {
            code, variables, ..
        }) = idle.first()
        else {
            return Evaluation {
                holds: Ok(false),
                touched: Vec::new(),
                parts: Vec::new(),
            };
        };
        let mut session = code.load(self, variables, state, None);
        let holds = idle
            .iter()
            .try_fold(false, |any, action| Ok(any || action.truth(&mut session)?));
        code.evaluation(session, variables, state, holds)
    }

    /// Returns the initial conditions and the stuttering actions of a user-written specification, for states with the
    /// processes of `state`.
    fn conditions(&self, state: &StateView<'_>) -> &[Vec<Predicate>; 2] {
        let compile = |list: &[Expr], is_stuttering| {
            let list: Vec<_> = list.iter().collect();
            let variables = Variables::new(self, &state.processes, &list);
            let mut lowering = variables.lowering(is_stuttering);
            let terms: Vec<_> = list.iter().map(|e| lowering.expr(e)).collect();
            let spec = variables.declare(lowering.finish());
            let mut builder = variables.builder(&spec);
            let indices: Vec<_> = terms.iter().map(|term| builder.expression(term)).collect();
            let mentioned: Arc<[_]> = mentioned_variables(&spec, terms.iter().collect()).into();
            let code = variables.finish(builder);
            let predicate = |(index, e): (_, &Expr)| Predicate {
                code: code.clone(),
                index,
                variables: mentioned.clone(),
                span: e.span,
                clause: None,
            };
            indices.into_iter().zip(list).map(predicate).collect()
        };
        self.conditions.get_or_init(|| match self.specification() {
            Some(specification)
                if !specification.initially.is_empty() || !specification.idle.is_empty() =>
            {
                with_stack(|| {
                    [
                        compile(&specification.initially, false),
                        compile(&specification.idle, true),
                    ]
                })
            }
            _ => Default::default(),
        })
    }
}
