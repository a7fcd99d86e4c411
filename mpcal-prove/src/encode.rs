//! Symbolic evaluation of TLA+ terms. [`System`] is the result for a whole specification.
//!
//! The evaluation of a term yields a value and [checks](Check). If the checks hold, the evaluator computes that value
//! without an error. A term that cannot be encoded yields an opaque value and a *gap*, which stands for its checks.
//!
//! Integer overflows and some comparisons of mixed kinds have no check. `docs/prover-reference.md` lists these limits.

mod actions;
mod bags;
mod binders;
mod constants;
mod deadline;
mod eager;
mod enabled;
mod expressions;
mod folds;
mod library;
mod membership;
mod operators;
mod recursion;
mod scope;
mod strictness;
mod subscripts;
mod summaries;
mod system;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::atomic::Ordering;

use foldhash::HashMap;
use mpcal_eval::spec::{Builtin, DefinitionId, Location, Term, TermKind};

pub(crate) use self::actions::{Failure, Path};
use self::deadline::Deadline;
pub(crate) use self::recursion::may_have_contracts;
use self::scope::Scope;
use self::strictness::{EntryChecks, Strictness};
pub(crate) use self::system::{Claim, System};
use crate::problem::Problem;
use crate::smt::{Formula, Sort, is_arena_full};
use crate::symbolic::{Context, Generator, Part, Sequence, Set, Shape, Symbolic, Unsupported};

/// The largest nesting depth of an evaluation.
const MAX_DEPTH: usize = 2_000;
/// The largest number of terms that are evaluated for one formula.
const MAX_WORK: usize = 3_000_000;

/// The largest number of checks that stay apart under one condition. Each use of an argument repeats its checks.
const MAX_CHECKS: usize = 128;

/// A condition without which the evaluation of a term fails.
#[derive(Clone, Copy)]
pub(crate) struct Check {
    pub(crate) condition: Formula,
    pub(crate) location: Location,
    /// The condition in words.
    pub(crate) claim: &'static str,
    strictness: Strictness,
}

/// A value with the checks of its evaluation.
#[derive(Clone)]
struct Evaluation {
    value: Symbolic,
    checks: Vec<Check>,
    entry_checks: Option<Rc<[EntryChecks]>>,
    /// The action's assignments that the evaluation has read.
    assignments: HashMap<usize, Symbolic>,
}

impl Evaluation {
    /// Returns `true` if the result is the same under the assignments `next`.
    fn applies_to(&self, next: &[Option<Symbolic>]) -> bool {
        self.assignments.iter().all(|(index, read)| {
            next[*index]
                .as_ref()
                .is_some_and(|value| value.is_same(read))
        })
    }
}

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
    /// `true` in an action, which may be weakened, and `false` in a lemma or an assumption.
    is_in_action: bool,
    /// `true` while shapes are still being widened, so that an undefined value need not mean a real failure.
    has_provisional_shapes: bool,
    /// `true` if a function may have lost its domain because of provisional shapes.
    has_dropped_domain: bool,
    /// The variables of `current` that have been read.
    reads: BTreeSet<usize>,
    /// The variables of `next` that have been read, in order and with repetitions.
    next_reads: Vec<usize>,
    definitions: HashMap<DefinitionId, Evaluation>,
    /// For each operator that has been asked about, `true` if it can call itself.
    recursive: RefCell<HashMap<DefinitionId, bool>>,
    recursions: recursion::Recursions<'p>,
    summaries: Vec<summaries::Summary>,
    /// The result's shape for each outermost recursive call so far.
    result_shapes: Vec<(summaries::Summary, Option<Shape>)>,
    checks: Vec<Check>,
    /// The checks of the entries of the latest value, if its term is a function constructor or a name for one.
    entry_checks: Option<Rc<[EntryChecks]>>,
    gaps: Vec<Rc<Unsupported>>,
    /// The number of enclosing conditions and binders that are not decided.
    guard_depth: usize,
    /// The enclosing conditions within an expression.
    guards: Vec<Formula>,
    /// The variables of the enclosing binders.
    enclosing: Vec<Formula>,
    /// The number of conditions that were replaced by unknown ones. An evaluation that increases it cannot be cached.
    guess_count: usize,
    depth: usize,
    work: usize,
    deadline: Deadline,
}

impl<'p> Encoder<'p> {
    fn new(problem: &'p Problem, cx: Rc<Context>) -> Self {
        let natives = mpcal_eval::library::operators()
            .map(|operator| (operator.builtin, (operator.module, operator.name)));
        Self {
            problem,
            cx,
            natives: natives.collect(),
            current: None,
            next: Vec::new(),
            is_primed: false,
            is_in_action: false,
            has_provisional_shapes: false,
            has_dropped_domain: false,
            reads: BTreeSet::new(),
            next_reads: Vec::new(),
            definitions: HashMap::default(),
            recursive: RefCell::default(),
            recursions: recursion::Recursions::default(),
            summaries: Vec::new(),
            result_shapes: Vec::new(),
            checks: Vec::new(),
            entry_checks: None,
            gaps: Vec::new(),
            guard_depth: 0,
            guards: Vec::new(),
            enclosing: Vec::new(),
            guess_count: 0,
            depth: 0,
            work: 0,
            deadline: Deadline::new(problem.timeout),
        }
    }

    /// Starts a new formula about the state `current`.
    fn reset(&mut self, current: Option<&[Symbolic]>) {
        self.current = current.map(<[_]>::to_vec);
        self.next = vec![None; self.problem.spec.variables.len()];
        self.is_in_action = false;
        self.has_dropped_domain = false;
        self.reads.clear();
        self.next_reads.clear();
        self.definitions.clear();
        self.result_shapes.clear();
        self.checks.clear();
        self.work = 0;
        self.deadline = Deadline::new(self.problem.timeout);
    }

    fn is_exhausted(&self) -> bool {
        let is_interrupted = self
            .problem
            .interrupt
            .is_some_and(|flag| flag.load(Ordering::Relaxed));
        is_interrupted
            || self.deadline.has_passed()
            || self.depth > MAX_DEPTH
            || self.work > MAX_WORK
            || is_arena_full()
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

        self.deadline.update();
        self.work += 1;
        self.depth += 1;
        let result = (!self.is_exhausted()).then(|| work(self));
        self.depth -= 1;
        if result.is_none() && self.deadline.has_passed() {
            self.cx.reject(
                "the encoding of this formula has reached its time limit",
                "simplify it, or try a longer `--timeout`",
            );
        } else if result.is_none() {
            self.cx.reject_size();
        }

        self.cx.location.set(outer_location);
        let Some(reason) = self.cx.rejection.replace(outer_rejection) else {
            return Ok(result.expect("skipped work is rejected"));
        };

        // These checks may be about meaningless values. The gap replaces them, and records that the term may fail.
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
        let start = self.checks.len();
        self.entry_checks = None;
        let value = self
            .attempt(term.location, |this| this.evaluate(term, scope))
            .unwrap_or_else(|reason| Symbolic::from(Part::Opaque(reason)));

        // Any other term has left the entry checks of an operand, which a lookup in this value need not make.
        let may_be_constructor = matches!(
            term.kind,
            TermKind::Function(..) | TermKind::Local(..) | TermKind::Call(..) | TermKind::Let(..)
        );
        if !may_be_constructor || value.as_opaque().is_some() {
            self.entry_checks = None;
        }

        self.classify_elements(start, term, &value);
        value
    }

    fn check(&mut self, condition: Formula, claim: &'static str) {
        // A summary discards its checks.
        if !condition.is_true() && self.summaries.is_empty() {
            self.checks.push(Check {
                condition,
                location: self.cx.location.get(),
                claim,
                strictness: Strictness::Strict,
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
        self.enclosing.extend(variables);
        self.guards.push(condition);
        let result = work(self);
        self.guards.pop();
        self.enclosing
            .truncate(self.enclosing.len() - variables.len());
        self.guard_depth -= step;

        let mut checks = self.take_checks(start);
        if checks.len() > MAX_CHECKS {
            // A mixed group would let `--assume-no-failures` assume a check that the evaluator skips.
            checks.sort_by_key(|check| check.strictness);
            let groups = checks.chunk_by(|one, other| one.strictness == other.strictness);
            let combine = |group: &[Check]| Check {
                condition: Formula::all(group.iter().map(|check| check.condition)),
                location: self.cx.location.get(),
                claim: "the evaluation succeeds",
                strictness: group[0].strictness,
            };
            checks = groups.map(combine).collect();
        }

        for mut check in checks {
            check.condition = condition.implies(check.condition).for_all(variables);
            self.checks.push(check);
        }
        result
    }

    /// Runs `work` for the element of an open generator.
    fn for_element<T>(&mut self, generator: &Generator, work: impl FnOnce(&mut Self) -> T) -> T {
        self.lazily(|this| this.given(&generator.variables, generator.condition, work))
    }

    /// Removes the checks from the position `start` on, and returns those that are distinct and not trivial.
    fn take_checks(&mut self, start: usize) -> Vec<Check> {
        let mut seen = HashMap::<Vec<Formula>, Strictness>::default();
        let mut checks = self.checks.split_off(start);
        checks.retain(|check| {
            // A check that recurs under more conditions has the earlier denial as a suffix.
            let denial = (!check.condition).conjuncts();
            let mut earlier =
                (0..denial.len().max(1)).filter_map(|start| seen.get(&denial[start..]));
            if check.condition.is_true()
                || earlier.any(|strictness| *strictness <= check.strictness)
            {
                return false;
            }
            seen.insert(denial, check.strictness);
            true
        });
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
