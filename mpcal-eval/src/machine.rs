//! [`Machine`], the registers and caches in which one thread runs compiled code, and the operations on its values.
//!
//! A failed operation stores its [`Error`] in the machine and returns the zero-sized [`Failed`], so that every result
//! fits in two registers.
//!
//! Every loop and recursion calls [`Machine::tick`], which enforces the time and memory limits within one evaluation.

mod arguments;
mod code;
mod exhaustion;
mod filters;
mod functions;
mod huge;
mod layout;
mod laziness;
mod membership;
mod memo;
mod random;
mod region;
mod run;
mod sampler;
mod selection;
mod sets;
mod state;
mod symbolic;
mod watch;

use std::sync::Arc;

use foldhash::{HashMap, HashSet};

pub(crate) use self::code::{Closure, Code, Frame, LazyCell, Operator, Pattern};
use self::exhaustion::Exhaustion;
pub(crate) use self::layout::{Layout, Shape};
pub(crate) use self::laziness::Laziness;
pub(crate) use self::memo::{Input, MemoTables, Site, Source, ValueSite};
pub(crate) use self::region::Region;
use self::run::Run;
pub use self::run::{Options, Statistics};
use self::sampler::Sampler;
pub(crate) use self::sampler::choice_site;
pub(crate) use self::selection::{Column, Comparison, Selection, SelectionCache};
pub(crate) use self::sets::Operation;
use self::sets::OperationCache;
pub(crate) use self::state::{NEXT, NOW, ReadSet, Registers};
pub use self::symbolic::MAX_ELEMENTS;
pub(crate) use self::symbolic::Size;
use crate::difference::Difference;
use crate::spec::{Dialect, Location, Spec};
use crate::value::{Kind, Names, SharedStore, SharedValues, Store, ValueId};

/// An evaluation that has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Error {
    /// The class of the error.
    pub kind: ErrorKind,
    /// The description of the error, without its location.
    pub message: String,
    /// The innermost term whose evaluation failed, if it is known.
    pub location: Option<Location>,
    laziness: Laziness,
    /// The reason why only a node may meet the error.
    difference: Option<Difference>,
}

/// The class of an [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A term has no value, such as `Head(<<>>)`.
    Evaluation,
    /// The condition of an `Assert` is false.
    Assertion,
    /// A recursion is too deep. The error is reported even if it occurs in a value that is never used.
    Recursion,
    /// The evaluation was abandoned because of a time limit, an interrupt or the memory budget.
    Stopped,
    /// The evaluation has refuted an inferred symmetry. No enclosing term catches the error.
    #[doc(hidden)]
    Asymmetry,
}

impl Error {
    /// Creates an error of the kind [`ErrorKind::Evaluation`].
    pub fn new(message: impl Into<String>, location: Option<Location>) -> Self {
        Self {
            kind: ErrorKind::Evaluation,
            message: message.into(),
            location,
            laziness: Laziness::Never,
            difference: None,
        }
    }
}

/// Proof that an operation has failed, and has stored its [`Error`] in the machine.
#[derive(Debug)]
pub(crate) struct Failed(());

pub(crate) type Eval<T = ValueId> = Result<T, Failed>;

/// The amount of [work](Machine::work) between two checks of the time and memory limits.
const CHECK_INTERVAL: u64 = 1 << 14;

/// The message of an evaluation that has reached [`Machine::pause_at`].
pub(crate) const PAUSED: &str = "the evaluation is paused";

/// The number of stack bytes that an evaluation may use: half the stack size of the checker's threads.
const MAX_STACK_BYTES: usize = 64 << 20;

/// The mutable state of evaluation on one thread.
#[derive(Clone)]
pub(crate) struct Machine {
    pub(crate) store: Store,
    /// The items of the collections that are being built. An operation pushes items, and then a method such as
    /// [`finish_set`](Self::finish_set) pops them.
    pub(crate) stack: Vec<ValueId>,
    /// The value of each bound name. Every binder has its own index, and only a recursive call saves and restores them.
    pub(crate) locals: Vec<ValueId>,
    /// The cached value of each lazy argument and `LET` definition.
    pub(crate) cells: Vec<LazyCell>,
    saved_locals: Vec<ValueId>,
    saved_cells: Vec<LazyCell>,
    /// The cached value of each constant term that was too expensive to evaluate during compilation.
    pub(crate) constants: Vec<ValueId>,
    pub(crate) closures: Vec<Arc<Closure>>,
    /// The number of closures that are running. A closure may call a subroutine that is already running.
    pub(crate) closure_depth: u32,
    pub(crate) state: Registers,
    /// Registers that nested uses of `ENABLED` have finished with.
    spare_states: Vec<Registers>,
    pub(crate) memo: MemoTables,
    operations: OperationCache,
    pub(crate) selections: Vec<SelectionCache>,
    /// The explicit sets `a..b` for small bounds, or [`ValueId::NONE`] where they have not been built.
    intervals: Vec<ValueId>,
    pub(crate) shared: SharedValues,
    /// `true` if state vectors hold the ids of `store`, and not shared ones.
    pub(crate) is_private: bool,
    pub(crate) sampler: Sampler,
    pub(crate) run: Arc<Run>,
    pub(crate) random: fastrand::Rng,
    /// The environment variables that this thread has read by name. Strings are never reclaimed.
    pub(crate) environment: HashMap<ValueId, Option<ValueId>>,
    /// The value of `TLCGet("level")` in the current state: 1 for an initial state, and 0 outside any state.
    pub(crate) level: u32,
    /// `true` while steps are computed a second time, for display. Operators must then print and write nothing.
    pub(crate) is_replaying: bool,
    /// The text and value of each argument of the action on the current path, while
    /// [`MemoTables::is_tracing`] is set.
    pub(crate) traced_arguments: Vec<(String, Option<mpcal_values::Value>)>,
    /// `true` if `traced_arguments` needs the values, which can be much larger than their excerpts.
    pub(crate) keeps_arguments: bool,
    /// `true` if an alternative of the next-state relation that fails merely has no successor.
    pub(crate) skips_failures: bool,
    /// `true` if actions bypass their memo tables, which yield no solution until they have recorded all.
    pub(crate) streams_solutions: bool,
    /// `true` to fail wherever the generated Rust fails, even if TLC would not evaluate the failing part.
    pub(crate) is_strict: bool,
    /// `true` for an MPCal model. Plain PlusCal keeps the verdicts of TLC.
    pub(crate) is_mpcal: bool,
    /// `true` while a caller collects values outside the machine, so that no [`Region`] may move them.
    pub(crate) is_pinned: bool,
    pub(crate) exhaustion: Exhaustion,
    /// `true` to detect differences from TLC.
    pub(crate) is_watching: bool,
    /// `true` inside a [prediction](Self::predict_failure).
    is_predicting: bool,
    /// The part of [`work`](Self::work) that predictions have done.
    predicted_work: u64,
    /// The difference that the running operation has noticed.
    noticed: Option<Difference>,
    /// One bit for each kind of difference that an enclosing term has yet to record.
    pub(crate) withheld: u32,
    /// The differences that this thread has already added to the shared set.
    recorded: HashSet<(Location, Difference)>,
    /// The number of evaluations of each [counted](crate::spec::Builtin::WithCounter) term.
    pub(crate) counts: Vec<u64>,
    /// The work done so far, in units of roughly one loop iteration.
    pub(crate) work: u64,
    next_check: u64,
    /// The value of `work` at which the evaluation is abandoned.
    work_limit: u64,
    /// The value of `work` after which the evaluation stops with the message [`PAUSED`]. Unlike `work_limit`, it does
    /// not mark the evaluation as speculative.
    pub(crate) pause_at: u64,
    stack_base: usize,
    error: Option<Error>,
    /// The errors of the arguments that could not be evaluated, by the index of the local that is their parameter.
    deferred: HashMap<u32, Error>,
    /// The values of the thunks that the running evaluation has forced.
    forced_thunks: HashMap<ValueId, LazyCell>,
    thunk_count: usize,
}

fn stack_address() -> usize {
    let marker = 0_u8;
    std::ptr::from_ref(&marker).addr()
}

impl Machine {
    pub(crate) fn new(spec: &Spec, dialect: Dialect, options: Options) -> Self {
        let run = Arc::new(Run::new(options, spec.libraries.clone()));
        let mut machine = Self {
            store: Store::new(Arc::new(Names::new(&spec.names, dialect)), dialect),
            stack: Vec::new(),
            locals: Vec::new(),
            cells: Vec::new(),
            saved_locals: Vec::new(),
            saved_cells: Vec::new(),
            constants: Vec::new(),
            closures: Vec::new(),
            closure_depth: 0,
            state: Registers::new(Arc::new(Layout::new(Vec::new(), &[]))),
            spare_states: Vec::new(),
            memo: MemoTables::default(),
            operations: OperationCache::default(),
            selections: Vec::new(),
            intervals: Vec::new(),
            shared: SharedValues::new(Arc::new(SharedStore::new())),
            random: fastrand::Rng::with_seed(run.options.seed),
            is_private: false,
            sampler: Sampler::default(),
            run,
            environment: HashMap::default(),
            level: 0,
            is_replaying: false,
            traced_arguments: Vec::new(),
            keeps_arguments: false,
            skips_failures: false,
            streams_solutions: false,
            is_strict: false,
            is_mpcal: spec
                .marks
                .as_ref()
                .is_some_and(|marks| !marks.is_plain_algorithm),
            is_pinned: false,
            exhaustion: Exhaustion::default(),
            is_watching: dialect == Dialect::Rust,
            is_predicting: false,
            predicted_work: 0,
            noticed: None,
            withheld: 0,
            recorded: HashSet::default(),
            counts: Vec::new(),
            work: 0,
            next_check: CHECK_INTERVAL,
            work_limit: u64::MAX,
            pause_at: u64::MAX,
            stack_base: 0,
            error: None,
            deferred: HashMap::default(),
            forced_thunks: HashMap::default(),
            thunk_count: 0,
        };
        machine.add_update_closure();
        machine
    }

    /// Returns `true` inside a step or an initializer of an MPCal model.
    pub(crate) fn is_on_node(&self) -> bool {
        self.is_strict && self.is_mpcal
    }

    /// Runs `work` as an outermost evaluation, and returns its error by value.
    #[inline]
    pub(crate) fn enter<T>(&mut self, work: impl FnOnce(&mut Self) -> Eval<T>) -> Result<T, Error> {
        (self.stack_base, self.noticed, self.withheld) = (stack_address(), None, 0);
        if !self.forced_thunks.is_empty() {
            self.forced_thunks.clear();
        }
        work(self).map_err(|failed| {
            self.stack.clear();
            self.final_error(failed)
        })
    }

    /// Runs `work` like [`enter`](Self::enter), but abandons it after `budget` units of work.
    pub(crate) fn enter_bounded<T>(
        &mut self,
        budget: u64,
        work: impl FnOnce(&mut Self) -> Eval<T>,
    ) -> Result<T, Error> {
        self.limit_work(budget);
        let result = self.enter(work);
        self.work_limit = u64::MAX;
        result
    }

    /// Abandons every evaluation after `budget` further units of work.
    pub(crate) fn limit_work(&mut self, budget: u64) {
        self.work_limit = self.work.saturating_add(budget);
        self.next_check = self.next_check.min(self.work_limit);
    }

    /// Records an evaluation error with this message.
    #[cold]
    pub(crate) fn fail(&mut self, message: impl Into<String>) -> Failed {
        self.raise(Error::new(message, None))
    }

    #[cold]
    pub(crate) fn fail_as(&mut self, kind: ErrorKind, message: impl Into<String>) -> Failed {
        self.raise(Error {
            kind,
            ..Error::new(message, None)
        })
    }

    #[cold]
    pub(crate) fn raise(&mut self, error: Error) -> Failed {
        self.error = Some(error);
        Failed(())
    }

    /// Records that `value` is not of the kind that `expected` names, such as "a set".
    #[cold]
    pub(crate) fn mismatch(&mut self, expected: &str, value: ValueId) -> Failed {
        let text = self.excerpt(value);
        self.fail(format!("expected {expected}, found {text}"))
    }

    /// Returns the text of a value for a message.
    pub(crate) fn excerpt(&mut self, value: ValueId) -> String {
        let value = self.resolve(value).unwrap_or(value);
        self.store.excerpt(value)
    }

    /// Gives the recorded error this location, unless it has one.
    #[cold]
    pub(crate) fn locate(&mut self, failed: Failed, location: Location) -> Failed {
        if let Some(error) = &mut self.error {
            error.location.get_or_insert(location);
        }
        failed
    }

    #[cold]
    fn take_error(&mut self, _: Failed) -> Error {
        self.error.take().expect("a failure records its error")
    }

    /// Runs `work` and returns its error, if any, by value. An abandoned evaluation and a
    /// runaway recursion are not caught.
    #[inline]
    pub(crate) fn catch<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Eval<T>,
    ) -> Eval<Result<T, Error>> {
        let depth = self.stack.len();
        match work(self) {
            Ok(value) => Ok(Ok(value)),
            Err(failed) => match self.take_error(failed) {
                error
                    if matches!(
                        error.kind,
                        ErrorKind::Stopped | ErrorKind::Recursion | ErrorKind::Asymmetry
                    ) =>
                {
                    Err(self.raise(error))
                }
                error => {
                    self.stack.truncate(depth);
                    Ok(Err(error))
                }
            },
        }
    }

    /// Counts one unit of work, and fails if a limit has been reached. Every loop and recursion must call this.
    #[inline(always)]
    pub(crate) fn tick(&mut self) -> Eval<()> {
        self.work += 1;
        if self.work >= self.next_check {
            return self.check_limits();
        }
        Ok(())
    }

    #[cold]
    fn check_limits(&mut self) -> Eval<()> {
        self.next_check = (self.work + CHECK_INTERVAL).min(self.work_limit);
        let reason = if self.work >= self.work_limit {
            Some("the evaluation is too expensive".to_owned())
        } else if self.work >= self.pause_at {
            Some(PAUSED.to_owned())
        } else {
            self.run.stop_reason(&self.store, &self.shared.store)
        };
        reason.map_or(Ok(()), |reason| {
            Err(self.fail_as(ErrorKind::Stopped, reason))
        })
    }

    /// Counts one unit of work like [`tick`](Self::tick), and fails if the evaluation has used too much stack.
    #[inline]
    pub(crate) fn descend(&mut self) -> Eval<()> {
        let saved = size_of_val(&self.saved_locals[..]) + size_of_val(&self.saved_cells[..]);
        if self.stack_base.abs_diff(stack_address()).max(saved / 2) > MAX_STACK_BYTES {
            return Err(self.fail_as(
                ErrorKind::Recursion,
                "the recursion is too deep for the stack: check that it has a base case",
            ));
        }
        self.tick()
    }

    #[inline(always)]
    pub(crate) fn as_boolean(&mut self, value: ValueId) -> Eval<bool> {
        match value.0.wrapping_sub(ValueId::FALSE.0) {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(self.mismatch("a Boolean", value)),
        }
    }

    #[inline(always)]
    pub(crate) fn as_integer(&mut self, value: ValueId) -> Eval<i64> {
        match value.as_small() {
            Some(number) => Ok(number),
            None => self.as_large_integer(value),
        }
    }

    #[cold]
    fn as_large_integer(&mut self, value: ValueId) -> Eval<i64> {
        let value = self.resolve(value)?;
        self.store
            .as_integer(value)
            .ok_or_else(|| self.mismatch("an integer", value))
    }

    /// Returns the text of a forced string.
    pub(crate) fn as_string(&mut self, value: ValueId) -> Eval<Arc<str>> {
        match value.kind() {
            Kind::String => Ok(self.store.name(value).clone()),
            _ => Err(self.mismatch("a string", value)),
        }
    }

    /// Returns the integer `number`, and fails if it is beyond the integers of the dialect.
    #[inline(always)]
    pub(crate) fn integer(&mut self, number: i64) -> Eval {
        match ValueId::small(number) {
            Some(value) => Ok(value),
            None => self.large_integer(number),
        }
    }

    #[cold]
    fn large_integer(&mut self, number: i64) -> Eval {
        if i32::try_from(number).is_err() {
            if self.store.dialect == Dialect::Tlc {
                return Err(self.fail(format!(
                    "integer overflow: {number} does not fit in 32 bits"
                )));
            }
            self.notice(Difference::LargeInteger);
        }

        self.check_headroom(number)?;
        Ok(self.store.integer(number))
    }

    /// Evaluates `one = other`, and fails if TLC refuses to compare the values.
    #[inline(always)]
    pub(crate) fn equal(&mut self, one: ValueId, other: ValueId) -> Eval<bool> {
        if one.is_same_scalar_kind(other)
            && (one.kind() != Kind::Model || !self.store.names.has_typed_model_values())
        {
            return Ok(one == other);
        }
        self.equal_compound(one, other)
    }

    /// Evaluates `one = other` where `one` is a variable's next value. A model's variable may change its kind, so values
    /// of different kinds are unequal. TLC would fail, as soon as a property tries an action that the step did not take.
    pub(crate) fn equal_in_step(&mut self, one: ValueId, other: ValueId) -> Eval<bool> {
        let error = match self.catch(|m| m.equal(one, other))? {
            Ok(is_equal) => return Ok(is_equal),
            Err(error) => error,
        };

        // Any other failure, such as that of a lazy part, stands.
        let one = self.force(one)?;
        let other = self.force(other)?;
        if one.is_lazy() || other.is_lazy() || self.store.incomparable_parts(one, other).is_none() {
            return Err(self.raise(error));
        }
        self.notice(Difference::ChangedKind);
        Ok(false)
    }

    fn equal_compound(&mut self, one: ValueId, other: ValueId) -> Eval<bool> {
        if one.is_lazy() || other.is_lazy() {
            return self.equal_lazy(one, other);
        }
        if one == other {
            return Ok(true);
        }

        if let Some((one, other)) = self
            .store
            .incomparable_parts(one, other)
            .filter(|(a, b)| !self.are_distinct(*a, *b))
        {
            return Err(self.incomparable(one, other));
        }
        if self.store.has_huge_parts {
            self.has_huge_part(one)?;
            self.has_huge_part(other)?;
        }
        if let Some(difference) = self
            .is_watching
            .then(|| self.store.refusal(one, other))
            .flatten()
        {
            self.notice(difference);
        }
        Ok(false)
    }

    #[cold]
    pub(crate) fn incomparable(&mut self, one: ValueId, other: ValueId) -> Failed {
        let one = self.excerpt(one);
        let other = self.excerpt(other);
        self.fail(format!("{one} and {other} cannot be compared"))
    }
}
