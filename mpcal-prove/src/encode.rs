//! Symbolic evaluation of TLA+ terms. [`System`] is the result for a whole specification.
//!
//! The evaluation of a term yields a value and [checks](Check). If the checks hold, the evaluator computes that value
//! without an error. A term that cannot be encoded yields an opaque value and a *gap*, which stands for its checks.

mod actions;
mod binders;
mod constants;
mod expressions;
mod library;
mod membership;
mod operators;
mod recursion;
mod scope;
mod system;

use std::collections::BTreeSet;
use std::rc::Rc;

use foldhash::{HashMap, HashSet};
use mpcal_eval::spec::{Builtin, DefinitionId, Location, Term};

pub(crate) use self::actions::{Failure, Path};
use self::scope::Scope;
pub(crate) use self::system::{Claim, System};
use crate::problem::Problem;
use crate::smt::{is_arena_full, Formula, Sort};
use crate::symbolic::{Context, Generator, Part, Sequence, Set, Symbolic, Unsupported};

/// The largest nesting depth of an evaluation.
const MAX_DEPTH: usize = 2_000;
/// The largest number of terms that are evaluated for one formula.
const MAX_WORK: usize = 3_000_000;

/// A condition without which the evaluation of a term fails.
#[derive(Clone, Copy)]
pub(crate) struct Check {
    pub(crate) condition: Formula,
    pub(crate) location: Location,
    /// The condition in words.
    pub(crate) claim: &'static str,
}

/// A value with the checks of its evaluation.
type Evaluation = (Symbolic, Vec<Check>);

/// The symbolic evaluator for formulas about one state.
struct Encoder<'p> {
    problem: &'p Problem,
    cx: Rc<Context>,
    /// The module and name of each native operator.
    natives: HashMap<Builtin, (&'static str, &'static str)>,
    /// The values of the variables, or `None` in the initial predicate, which assigns unprimed variables.
    current: Option<Vec<Symbolic>>,
    /// The values that the action has assigned so far.
    next: Vec<Option<Symbolic>>,
    is_primed: bool,
    /// The variables of `current` that have been read.
    reads: BTreeSet<usize>,
    /// The number of reads of `next`. An evaluation that increases it cannot be cached.
    next_read_count: usize,
    definitions: HashMap<DefinitionId, Evaluation>,
    summaries: Vec<recursion::Summary>,
    checks: Vec<Check>,
    gaps: Vec<Rc<Unsupported>>,
    /// The number of enclosing conditions and binders that are not decided.
    guard_depth: usize,
    depth: usize,
    work: usize,
}

impl<'p> Encoder<'p> {
    fn new(problem: &'p Problem, cx: Rc<Context>) -> Self {
        let natives =
            mpcal_eval::library::operators().map(|own| (own.builtin, (own.module, own.name)));
        Self {
            problem,
            cx,
            natives: natives.collect(),
            current: None,
            next: Vec::new(),
            is_primed: false,
            reads: BTreeSet::new(),
            next_read_count: 0,
            definitions: HashMap::default(),
            summaries: Vec::new(),
            checks: Vec::new(),
            gaps: Vec::new(),
            guard_depth: 0,
            depth: 0,
            work: 0,
        }
    }

    /// Starts a new formula about the state `current`.
    fn reset(&mut self, current: Option<&[Symbolic]>) {
        self.current = current.map(<[_]>::to_vec);
        self.next = vec![None; self.problem.spec.variables.len()];
        self.reads.clear();
        self.definitions.clear();
        self.checks.clear();
        self.work = 0;
    }

    fn is_exhausted(&self) -> bool {
        self.depth > MAX_DEPTH || self.work > MAX_WORK || is_arena_full()
    }

    /// Runs `work` for the term at `location`. Returns the reason instead of its result if an operation was rejected.
    fn attempt<T>(
        &mut self,
        location: Location,
        work: impl FnOnce(&mut Self) -> T,
    ) -> Result<T, Rc<Unsupported>> {
        let outer_location = self.cx.location.replace(location);
        let outer_rejection = self.cx.rejection.take();
        let start = self.checks.len();

        self.work += 1;
        self.depth += 1;
        let result = (!self.is_exhausted()).then(|| work(self));
        self.depth -= 1;
        if result.is_none() {
            self.cx.reject_size();
        }

        self.cx.location.set(outer_location);
        let Some(reason) = self.cx.rejection.replace(outer_rejection) else {
            return Ok(result.expect("skipped work is rejected"));
        };
        self.checks.truncate(start);
        self.add_gap(&reason);
        Err(reason)
    }

    fn add_gap(&mut self, reason: &Rc<Unsupported>) {
        if !self
            .gaps
            .iter()
            .any(|known| known.message == reason.message)
        {
            self.gaps.push(Rc::clone(reason));
        }
    }

    fn value(&mut self, term: &'p Term, scope: &Scope<'p>) -> Symbolic {
        self.attempt(term.location, |this| this.evaluate(term, scope))
            .unwrap_or_else(|reason| Part::Opaque(reason).into())
    }

    fn check(&mut self, condition: Formula, claim: &'static str) {
        if !condition.is_true() {
            self.checks.push(Check {
                condition,
                location: self.cx.location.get(),
                claim,
            });
        }
    }

    /// Runs `work`, whose checks are then needed only for the values of `variables` that satisfy `condition`.
    fn given<T>(
        &mut self,
        variables: &[Formula],
        condition: Formula,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let start = self.checks.len();
        let step = usize::from(!condition.is_true() || !variables.is_empty());
        self.guard_depth += step;
        let result = work(self);
        self.guard_depth -= step;

        for mut check in self.take_checks(start) {
            check.condition = condition.implies(check.condition).for_all(variables);
            self.checks.push(check);
        }
        result
    }

    /// Runs `work` for the element of an open generator.
    fn for_element<T>(&mut self, generator: &Generator, work: impl FnOnce(&mut Self) -> T) -> T {
        self.given(&generator.variables, generator.condition, work)
    }

    /// Removes the checks from the position `start` on, and returns those that are distinct and not trivial.
    fn take_checks(&mut self, start: usize) -> Vec<Check> {
        let mut seen = HashSet::default();
        let mut checks = self.checks.split_off(start);
        checks.retain(|check| !check.condition.is_true() && seen.insert(check.condition));
        checks
    }

    fn expect<T>(&mut self, (condition, result): (Formula, T), claim: &'static str) -> T {
        self.check(condition, claim);
        result
    }

    fn expect_truth(&mut self, value: &Symbolic) -> Formula {
        self.expect(
            self.cx.scalar(value, Sort::Bool),
            "the operand is a Boolean",
        )
    }

    fn expect_set(&mut self, value: &Symbolic) -> Set {
        self.expect(self.cx.as_set(value), "the operand is a set")
    }

    fn expect_function(&mut self, value: &Symbolic) -> Part {
        self.expect(
            self.cx.as_function(value),
            "the operand is a function or a record",
        )
    }

    fn truth(&mut self, term: &'p Term, scope: &Scope<'p>) -> Formula {
        let value = self.value(term, scope);
        self.expect_truth(&value)
    }

    fn integer(&mut self, term: &'p Term, scope: &Scope<'p>) -> Formula {
        let value = self.value(term, scope);
        self.expect(
            self.cx.scalar(&value, Sort::Int),
            "the operand is an integer",
        )
    }

    fn set(&mut self, term: &'p Term, scope: &Scope<'p>) -> Set {
        let value = self.value(term, scope);
        self.expect_set(&value)
    }

    fn function(&mut self, term: &'p Term, scope: &Scope<'p>) -> Part {
        let value = self.value(term, scope);
        self.expect_function(&value)
    }

    fn sequence(&mut self, term: &'p Term, scope: &Scope<'p>) -> Sequence {
        let value = self.value(term, scope);
        if !self.cx.scalar(&value, Sort::Str).0.is_false() {
            self.cx.reject(
                "a value that can be a string is used as a sequence",
                "use a tuple, a record or a model value instead of the string",
            );
        }
        self.expect(self.cx.as_sequence(&value), "the operand is a sequence")
    }
}
