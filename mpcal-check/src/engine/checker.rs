//! The builder API for model checking generated code, with invariants and properties written as Rust closures.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::Model;
use mpcal_values::EvalError;

use crate::engine::compiled::{Compiled, Predicate};
use crate::model::report::Report;
use crate::search::limits::Progress;
use crate::search::liveness::{Formula, Property};
use crate::search::walks::Walks;
use crate::search::{Error, SearchOptions, Spill, Strategy, check};

/// Creates a [`Checker`] for the model `M` with the given constants. `M` is the generated `Variables` type.
///
/// The checker runs only the steps of the generated code, so no node crashes. It prints a warning if the model has
/// `@crashes`, which `Interpreted` applies.
pub fn checker<M: Model>(constants: M::Constants) -> Checker<M> {
    Checker {
        constants,
        invariants: Vec::new(),
        predicates: Vec::new(),
        properties: Vec::new(),
        search: SearchOptions::default(),
        on_progress: Box::new(|_| {}),
    }
}

/// A state predicate that cannot fail.
type InfalliblePredicate<M> = Box<dyn Fn(&<M as Model>::Snapshot) -> bool + Send + Sync>;

/// A builder that configures and runs a model check of generated code. Create one with [`checker`].
///
/// # Examples
///
/// `Variables`, `VariablesSnapshot` and `Constants` are generated from the model.
///
/// ```
/// # use std::sync::Arc;
/// # use mpcal_runtime::resource::Shared;
/// # use mpcal_runtime::value::{EvalError, Value};
/// # use mpcal_runtime::{Model, Spawn, VisitVariables};
/// # struct Constants;
/// # impl Constants {
/// #     fn checked() -> Self { Self }
/// # }
/// # #[derive(Clone, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
/// # struct VariablesSnapshot { holders: i64 }
/// # struct Variables(Shared<i64>);
/// # impl Model for Variables {
/// #     type Constants = Constants;
/// #     type Snapshot = VariablesSnapshot;
/// #     fn new(_: &Constants) -> Result<Self, EvalError> { Ok(Self(Shared::new(0))) }
/// #     fn spawn(&self, _: &mut impl Spawn, _: &Arc<Constants>) -> Result<(), EvalError> { Ok(()) }
/// #     fn variables(&self, visitor: &mut impl VisitVariables) { visitor.variable("holders", None, &self.0); }
/// #     fn values(&self) -> Vec<Value> { vec![Value::Int(self.0.load())] }
/// #     fn snapshot(&self) -> VariablesSnapshot { VariablesSnapshot { holders: self.0.load() } }
/// #     fn restore(&self, snapshot: &VariablesSnapshot) { self.0.store(snapshot.holders); }
/// # }
/// let report = mpcal_check::checker::<Variables>(Constants::checked())
///     .invariant("MutualExclusion", |state: &VariablesSnapshot| state.holders <= 1)
///     .threads(2)
///     .run()?;
/// report.expect_no_violation();
/// # Ok::<(), mpcal_check::Error>(())
/// ```
pub struct Checker<M: Model> {
    constants: M::Constants,
    invariants: Vec<Predicate<M::Snapshot>>,
    /// The state predicates that the liveness properties refer to by index.
    predicates: Vec<Predicate<M::Snapshot>>,
    properties: Vec<Property>,
    search: SearchOptions,
    on_progress: Box<dyn Fn(Progress) + Sync>,
}

impl<M: Model> Checker<M> {
    /// Adds an invariant: a predicate that must be true in every reachable state.
    #[must_use]
    pub fn invariant(
        self,
        name: &str,
        holds: impl Fn(&M::Snapshot) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.try_invariant(name, move |snapshot| Ok(holds(snapshot)))
    }

    /// Adds an invariant whose evaluation can fail. An `Err` is reported as a violation, with a trace.
    #[must_use]
    pub fn try_invariant(
        mut self,
        name: &str,
        holds: impl Fn(&M::Snapshot) -> Result<bool, EvalError> + Send + Sync + 'static,
    ) -> Self {
        self.invariants.push((name.into(), Box::new(holds)));
        self
    }

    /// Adds the liveness property `<>P`: in every behaviour, `p` is true at some time.
    ///
    /// Only behaviours that satisfy the fairness declared by the model's processes are considered. Liveness properties
    /// are checked after all states have been explored without a safety violation, and periodically in a large search.
    /// That check keeps the whole state graph in memory.
    #[must_use]
    pub fn eventually(
        self,
        name: &str,
        p: impl Fn(&M::Snapshot) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(name, [Box::new(p)], |[p]| p.eventually())
    }

    /// Adds the liveness property `[]<>P`: in every behaviour, `p` is true infinitely often. See
    /// [`eventually`](Self::eventually) for fairness and memory use.
    #[must_use]
    pub fn always_eventually(
        self,
        name: &str,
        p: impl Fn(&M::Snapshot) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(name, [Box::new(p)], |[p]| p.eventually().always())
    }

    /// Adds the liveness property `<>[]P`: in every behaviour, `p` eventually becomes true and stays true. See
    /// [`eventually`](Self::eventually) for fairness and memory use.
    #[must_use]
    pub fn eventually_always(
        self,
        name: &str,
        p: impl Fn(&M::Snapshot) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(name, [Box::new(p)], |[p]| p.always().eventually())
    }

    /// Adds the liveness property `P ~> Q`: whenever `p` is true, `q` is true then or later. See
    /// [`eventually`](Self::eventually) for fairness and memory use.
    #[must_use]
    pub fn leads_to(
        self,
        name: &str,
        p: impl Fn(&M::Snapshot) -> bool + Send + Sync + 'static,
        q: impl Fn(&M::Snapshot) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(name, [Box::new(p), Box::new(q)], |[p, q]| p.leads_to(q))
    }

    fn property<const N: usize>(
        mut self,
        name: &str,
        predicates: [InfalliblePredicate<M>; N],
        formula: impl Fn([Formula; N]) -> Formula,
    ) -> Self {
        let name = Arc::<str>::from(name);
        let numbers = std::array::from_fn(|n| self.predicates.len() + n);
        let property_name = name.clone();
        self.predicates.extend(
            predicates
                .map(|p| -> Predicate<_> { (property_name.clone(), Box::new(move |v| Ok(p(v)))) }),
        );
        self.properties.push(Property {
            name,
            formula: formula(numbers.map(Formula::Holds)),
        });
        self
    }

    /// Sets the number of threads that explore states. Default: 1.
    #[must_use]
    pub fn threads(mut self, threads: usize) -> Self {
        self.search.threads = threads;
        self
    }

    /// Disables deadlock checking. By default, a state without successors is a violation unless every process has
    /// terminated.
    ///
    /// Use this for a model with a server that keeps waiting for requests after its clients have finished.
    #[must_use]
    pub fn allow_deadlock(mut self) -> Self {
        self.search.limits.deadlock = false;
        self
    }

    /// Stops the search once it has found more than `states` distinct states. Default: no limit.
    #[must_use]
    pub fn max_states(mut self, states: u64) -> Self {
        self.search.limits.states = states;
        self
    }

    /// Limits the memory for states to `bytes`, and spills the rest to anonymous temporary files in `directory`.
    ///
    /// By default all states stay in memory. Liveness checking keeps the whole state graph in memory regardless of this
    /// limit. With a limit, the search also [stops](Report::stop_reason) if the process is about to run out of memory.
    #[must_use]
    pub fn memory(mut self, bytes: u64, directory: impl Into<PathBuf>) -> Self {
        self.search.spill = Some(Spill {
            memory: bytes,
            directory: directory.into(),
        });
        self
    }

    /// Stops the search after `time`. Default: no limit.
    #[must_use]
    pub fn max_time(mut self, time: Duration) -> Self {
        self.search.limits.time = Some(time);
        self
    }

    /// Uses single-threaded depth-first search, limited to states that are at most `bound` steps from an initial state.
    #[must_use]
    pub fn depth_first(mut self, bound: u64) -> Self {
        self.search.way = Strategy::DepthFirst(bound);
        self
    }

    /// Takes random walks on one thread instead of exploring every state. Distinct states are not counted, and liveness
    /// properties are not checked.
    #[must_use]
    pub fn simulate(mut self, walks: Walks) -> Self {
        self.search.way = Strategy::Walks(walks);
        self
    }

    /// Sets a callback that receives a progress report about once a second.
    #[must_use]
    pub fn on_progress(mut self, on_progress: impl Fn(Progress) + Sync + 'static) -> Self {
        self.on_progress = Box::new(on_progress);
        self
    }

    /// Runs the search and returns its report.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated, or if spilled states cannot be written or read.
    pub fn run(self) -> Result<Report, Error> {
        let Self {
            constants,
            invariants,
            predicates,
            properties,
            search,
            on_progress,
        } = self;
        let system = Compiled::<M>::new(constants, invariants, predicates)?;
        system.warn_of_omissions(search.limits.deadlock || !properties.is_empty());
        check(&system, &properties, &search, &*on_progress)
    }
}
