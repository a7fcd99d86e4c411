//! The interface between the search algorithms and the models that they explore.
//!
//! A [`System`] describes a transition system and is shared by all threads. Each thread creates a [`Worker`] from it,
//! which computes successors and may keep caches without locking.
//!
//! States use collapse compression, as in SPIN: the system interns the values of each component, and a state is the
//! vector of the resulting ids. A search can therefore copy, compare, hash and store states without knowing their
//! types. Only the system can turn an id back into a value.
//!
//! The file also has two branch-free routines on slices that the inner loops of the search share.

use std::ops::ControlFlow;
use std::sync::Arc;

use mpcal_values::{EvalError, Value};

use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::formula::Formula;

/// A state of the model, as an array of ids. Each element is one *component* of the state, such as a global variable or
/// a process. The element's id stands for the component's current value.
///
/// Values are interned per component, so two ids of the same component are equal exactly if their values are equal.
pub type StateVector = [u32];

/// Compares two states, and calls `visit` with each index at which they differ, in increasing order. If the slices
/// differ in length, the extra elements are ignored.
///
/// A branch on each element would often be mispredicted. The comparisons therefore fill an array of flag bytes, in a
/// loop that the compiler can vectorize. The flags are then packed into a bit mask, like a SIMD movemask, and only the
/// set bits cost a branch.
#[inline(always)]
pub(crate) fn each_difference(
    one: &StateVector,
    other: &StateVector,
    mut visit: impl FnMut(usize),
) {
    // A chunk has one element for each bit of the mask.
    const LANES: usize = u64::BITS as usize;
    // Packs eight flag bytes, each 0 or 1, into eight bits. The multiplier has the bits 56 - 7i set, so it moves the
    // flag of byte i from bit 8i to bit 56 + i, and the shift extracts these top eight bits.
    let gather =
        |eight: &[u8; 8]| u64::from_le_bytes(*eight).wrapping_mul(0x0102_0408_1020_4080) >> 56;
    for (n, (one, other)) in one.chunks(LANES).zip(other.chunks(LANES)).enumerate() {
        let mut flags = [0_u8; LANES];
        flags
            .iter_mut()
            .zip(one.iter().zip(other))
            .for_each(|(flag, (a, b))| *flag = u8::from(a != b));
        let mut left = flags
            .as_chunks()
            .0
            .iter()
            .rev()
            .fold(0, |bits, eight| bits << 8 | gather(eight));
        while left != 0 {
            visit(n * LANES + left.trailing_zeros() as usize);
            // Clears the lowest set bit.
            left &= left - 1;
        }
    }
}

/// Replaces the contents of `out` with the indices of the flags that are `true`.
///
/// This is branch-free stream compaction: every index is written, and the output position advances only if the flag is
/// set.
#[inline(always)]
pub(crate) fn select(flags: impl ExactSizeIterator<Item = bool>, out: &mut Vec<u32>) {
    out.resize(flags.len(), 0);
    let mut len = 0;
    for (at, flag) in flags.enumerate() {
        out[len] = at as u32;
        len += usize::from(flag);
    }
    out.truncate(len);
}

/// A transition system that the checker can explore. The [crate documentation](crate) has an example implementation.
pub trait System: Sync {
    /// The per-thread object that computes successors.
    type Worker: Worker;

    /// Returns the number of components in a state, which must be at most 65,536.
    fn width(&self) -> usize;

    /// Creates a worker for one thread.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated.
    fn worker(&self) -> Result<Self::Worker, EvalError>;

    /// Returns the system's fairness conditions. [`Worker::fair`] refers to them by their index in this list. By
    /// default there are none.
    fn fairness(&self) -> Vec<Fairness> {
        Vec::new()
    }

    /// Returns the temporal conjuncts of the specification, such as its fairness. Only behaviours that satisfy all of
    /// them, and all of [`fairness`](Self::fairness), can violate a liveness property. By default there are none.
    ///
    /// With `E` for `ENABLED <<A>>_v` and `S` for `<<A>>_v`, `WF_v(A)` is `[]<>~E \/ []<>S` and `SF_v(A)` is
    /// `<>[]~E \/ []<>S`.
    fn temporal_assumptions(&self) -> Vec<Formula> {
        Vec::new()
    }

    /// Returns `true` if [`Formula::Holds`] with this index is an action, which [`Worker::holds_on_step`] evaluates.
    /// By default every predicate is a state predicate, which [`Worker::holds`] evaluates.
    fn is_step_predicate(&self, predicate: usize) -> bool {
        let _ = predicate;
        false
    }

    /// Returns `true` if no step predicate can tell apart two states with the same [key](Worker::key), so there is no
    /// view or symmetry. Liveness checking then need not store the exact successor of each step. Default: `false`.
    fn has_exact_keys(&self) -> bool {
        false
    }

    /// Returns `true` if different states have the same [key](Worker::key) only if they are bisimilar. Liveness checking
    /// then replays its counterexamples on real states.
    #[doc(hidden)]
    fn has_bisimilar_keys(&self) -> bool {
        false
    }

    /// Returns `true` if the [bisimulation](Self::has_bisimilar_keys) may exchange fairness conditions. It must keep
    /// their conjunction, which may only constrain the cycle in which a behaviour ends.
    #[doc(hidden)]
    fn permutes_fairness(&self) -> bool {
        false
    }

    /// Returns `true` if breadth-first search must report the failure that a checker would find first if it called
    /// [`Worker::check_state`] as soon as it discovered a state, as TLC does. Default: `false`.
    fn checks_states_on_discovery(&self) -> bool {
        false
    }

    /// Returns `true` if each deadlock is slow to confirm, so that a search should expand no state after the first.
    #[doc(hidden)]
    fn has_slow_deadlocks(&self) -> bool {
        false
    }

    /// Returns `true` if a successful liveness check should go on to look for behaviours that a
    /// [constraint cuts off](Worker::cutting_constraint). Default: `false`.
    fn finds_cut_offs(&self) -> bool {
        false
    }

    /// Returns the reason why an evaluation was abandoned, such as a time limit, an interrupt or a memory budget.
    /// Default: `None`.
    ///
    /// A worker that abandons an evaluation returns any [`Failure`], and [`each_initial`](Self::each_initial) any
    /// error. From then on this method must return `Some`. The search then ignores the failure and ends with an
    /// incomplete result. It calls this method often, so the method should be cheap. A reason must contain the word
    /// "memory" exactly if memory is the cause.
    fn stop_reason(&self) -> Option<String> {
        None
    }

    /// Serializes the tables that map the ids in a state vector to their values. A checkpoint stores these tables, so
    /// that a later run can interpret the saved states and resume the search.
    ///
    /// Returns `None` if the system does not support checkpoints, which is the default.
    fn keep(&self) -> Option<Vec<u8>> {
        None
    }

    /// Prepares the system to resume from a checkpoint, by restoring the tables that map the ids in a state vector to
    /// their values.
    ///
    /// `saved` is the data that [`keep`](Self::keep) returned for the same model. `greatest` has one element per
    /// component of a state: the largest id that the checkpoint's unexplored states use for that component.
    ///
    /// # Errors
    ///
    /// Returns a message if the system cannot resume from `saved`, for example because the data belongs to another
    /// model.
    fn recall(&self, saved: &[u8], greatest: &StateVector) -> Result<(), String> {
        let _ = (saved, greatest);
        Err(
            "this system does not support checkpoints: only an `Interpreted` model can be resumed"
                .to_owned(),
        )
    }

    /// Passes further data for a checkpoint to `write`, in blocks. Unlike [`keep`](Self::keep), this needs no copy of the
    /// data, so it works when memory is short.
    #[doc(hidden)]
    fn keep_blocks(
        &self,
        _write: &mut dyn FnMut(&[u32]) -> std::io::Result<()>,
    ) -> std::io::Result<()> {
        Ok(())
    }

    /// Restores one of the [blocks](Self::keep_blocks), before [`recall`](Self::recall). Returns `false` if it is invalid.
    #[doc(hidden)]
    fn recall_block(&self, _block: &[u32]) -> bool {
        false
    }

    /// Returns the initial states, concatenated into one vector of [`width`](Self::width) ids per state.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated.
    fn initial(&self) -> Result<Vec<u32>, EvalError>;

    /// Calls `visit` for each initial state, in a deterministic order, until it returns [`ControlFlow::Break`].
    ///
    /// The searches use this method, so a system that overrides it need not hold all initial states in memory. `visit`
    /// may call the methods of a [`Worker`]. The default implementation calls [`initial`](Self::initial).
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated.
    fn each_initial(
        &self,
        visit: &mut dyn FnMut(&StateVector) -> ControlFlow<()>,
    ) -> Result<(), EvalError> {
        let _ = self
            .initial()?
            .chunks(self.width().max(1))
            .try_for_each(visit);
        Ok(())
    }
}

/// The per-thread part of a [`System`]. It computes successors, evaluates predicates and decodes states for display.
pub trait Worker {
    /// Returns the fingerprint of `state`. The search treats states with equal fingerprints as the same state, so a
    /// system overrides this method to implement views or symmetry reduction.
    fn key(&mut self, state: &StateVector) -> Fingerprint {
        Fingerprint::of(state)
    }

    /// Returns a fingerprint like [`key`](Self::key), for the part of a reduction that
    /// [exchanges no fairness conditions](System::permutes_fairness).
    #[doc(hidden)]
    fn pinned_key(&mut self, state: &StateVector) -> Fingerprint {
        self.key(state)
    }

    /// Calls `visit` for each successor of `state`, in a deterministic order.
    ///
    /// Returns the state's status, which tells the caller whether having no successors is a deadlock.
    ///
    /// # Errors
    ///
    /// Returns the failure if `state` or one of its steps violates a property or cannot be evaluated. `visit` may
    /// already have been called for some successors.
    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure>;

    /// Computes the successors of a block of states, using `scratch` as storage.
    ///
    /// The default implementation calls [`steps`](Self::steps) for each state. The workers of this crate override it
    /// with much faster batched lookups.
    fn expand<'e>(
        &'e mut self,
        states: &[&StateVector],
        scratch: &'e mut Expansion,
    ) -> ExpansionView<'e> {
        scratch.step_by_step(self, states, false, |worker, from, successors| {
            worker.steps(states[from as usize], &mut |action, next| {
                successors.push(action, next)
            })
        })
    }

    /// Evaluates a state predicate in `state`. `predicate` is the index by which liveness formulas refer to the
    /// predicate.
    ///
    /// # Errors
    ///
    /// Returns `Err` if the predicate cannot be evaluated.
    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure>;

    /// Evaluates an action on the step from `state` to `next`, which are equal for a stuttering step. It is called only
    /// if [`System::is_step_predicate`] is `true` for `predicate`. The default implementation ignores `next`, and calls
    /// [`holds`](Self::holds).
    ///
    /// # Errors
    ///
    /// Returns `Err` if the action cannot be evaluated.
    fn holds_on_step(
        &mut self,
        state: &StateVector,
        next: &StateVector,
        predicate: usize,
    ) -> Result<bool, Failure> {
        let _ = next;
        self.holds(state, predicate)
    }

    /// Checks the invariants in `state` without computing its successors. It is called only if
    /// [`System::checks_states_on_discovery`] is `true`.
    ///
    /// # Errors
    ///
    /// Returns the failure that [`steps`](Self::steps) would return for `state` before it looks at any step.
    fn check_state(&mut self, state: &StateVector) -> Result<(), Failure> {
        let _ = state;
        Ok(())
    }

    /// Returns the name of a constraint that drops a step from `state` to another state, if there is one. It is called
    /// only if [`System::finds_cut_offs`] is `true`.
    fn cutting_constraint(&mut self, state: &StateVector) -> Option<Arc<str>> {
        let _ = state;
        None
    }

    /// Notes that the transitions with these indices, of the batch that was expanded last, have led to new states.
    #[doc(hidden)]
    fn count_discoveries(&mut self, _transitions: &[u32]) {}

    /// Notes that a random walk takes this step, which is one of those that [`steps`](Self::steps) has visited last.
    #[doc(hidden)]
    fn follow(&mut self, _state: &StateVector, _action: Action, _next: &StateVector) {}

    /// Returns the action to show for a step that [`steps`](Self::steps) does not produce a second time, or `None` if
    /// the steps of this system depend only on the state.
    fn unrepeatable_action(&self) -> Option<Action> {
        None
    }

    /// Tells the liveness checker which fairness conditions cover a step. The step is `action`, taken from `state`.
    ///
    /// Each condition is appended to the vector `to`, as an index into [`System::fairness`].
    fn fair(&self, state: &StateVector, action: Action, to: &mut Vec<u16>) {
        let _ = (state, action, to);
    }

    /// Returns the process name and the label of the step `action` from `state`, for display.
    fn describe(&self, state: &StateVector, action: Action) -> (String, String);

    /// Describes a step like [`describe`](Self::describe), for a caller that also has the state `next` that it leads to.
    #[doc(hidden)]
    fn describe_step(
        &self,
        state: &StateVector,
        action: Action,
        _next: &StateVector,
    ) -> (String, String) {
        self.describe(state, action)
    }

    /// Explains to the user why a counterexample can end in `state`, with no process taking another step.
    ///
    /// Returns lines of text. A line either names the statement at which a process is blocked, or says that a process
    /// could run but has no fairness condition that forces it to.
    fn standstill(&self, state: &StateVector) -> Vec<String> {
        let _ = state;
        Vec::new()
    }

    /// Decodes `state` into named components with their values.
    fn components(&self, state: &StateVector) -> Vec<Component>;

    /// Decodes `state` for display, with the variables laid out as TLC would show them. In that layout, a process-local
    /// variable is a single function that maps each process id to that process's value.
    ///
    /// The default implementation calls [`components`](Self::components).
    fn variables(&self, state: &StateVector) -> Vec<Component> {
        self.components(state)
    }

    /// Returns the number of steps that this worker has taken at each label of the model, for the coverage report. Each
    /// element is `(archetype, label, count)`.
    fn taken(&self) -> Vec<(String, String, u64)>;
}

/// Builds the list of a model's fairness conditions from the names of its `processes`. Workers refer to a condition by
/// its index in this list, so the order is fixed.
///
/// Process `n` has its weak condition at index `2 * n` and its strong condition at `2 * n + 1`. If the algorithm as a
/// whole is fair (`is_fair`), weak fairness of `Next` comes last.
#[cfg(any(feature = "runtime", feature = "interpret"))]
pub(crate) fn fairness_of(processes: impl Iterator<Item = String>, is_fair: bool) -> Vec<Fairness> {
    let of_process = |name: String| {
        [false, true].map(|is_strong| Fairness {
            name: name.clone(),
            is_strong,
        })
    };
    let next = is_fair.then(|| Fairness {
        name: "Next".to_owned(),
        is_strong: false,
    });
    processes.flat_map(of_process).chain(next).collect()
}

/// A classification of a state, which a worker returns along with the state's successors.
///
/// The search uses it to decide whether a state without successors is a deadlock, and how the state counts in the
/// statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateStatus {
    /// The system is still running, so having no successors is a deadlock.
    Goes,
    /// The system may terminate in this state, so having no successors is not a deadlock.
    MayEnd,
    /// The specification explicitly allows a step that leaves this state unchanged (a stuttering step), so the state is
    /// never a deadlock. The stuttering step adds 1 to the reported number of generated states.
    Idles,
    /// The state is outside the bounds that a constraint, such as TLC's `CONSTRAINT`, sets for the search.
    ///
    /// The invariants are still checked in this state. However, the state has no successors and does not count as a
    /// distinct state.
    Excluded,
}

/// A fairness condition on an action `A`.
///
/// Under weak fairness (`WF_vars(A)`), `A` must eventually occur if it stays enabled. Under strong fairness
/// (`SF_vars(A)`), it must eventually occur if it is enabled infinitely often. Stuttering steps do not count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fairness {
    /// The name of the fair process or action, for display.
    pub name: String,
    /// `true` for strong fairness, `false` for weak fairness.
    pub is_strong: bool,
}

/// An identifier that distinguishes a transition from the other transitions out of the same state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Action {
    /// The index of the process that takes the step.
    pub process: u32,
    /// An index that tells apart the transitions that one process can take from one state.
    ///
    /// A process has several transitions if it makes nondeterministic choices, as with `either`. Each combination of
    /// choices has its own index.
    pub way: u32,
}

/// A named component of a state: a variable or a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Component {
    /// The name of the variable or process.
    pub name: String,
    /// The value of the variable, or the local state of the process.
    pub value: ComponentValue,
}

/// The value of one component of a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ComponentValue {
    /// The value of a variable.
    Value(Value),
    /// The current label of a process, and its local variables by name.
    Process(String, Vec<(String, Value)>),
}

impl Failure {
    /// Returns the last step of the counterexample if this failure is a violated action property, and `None` otherwise.
    /// `from` is the state in which the violating step starts. The result holds the step's action and the state that it
    /// leads to.
    pub(crate) fn step(
        &self,
        worker: &mut impl Worker,
        from: &StateVector,
    ) -> Option<(Action, Vec<u32>)> {
        let Self::Property(_, violating) = self else {
            return None;
        };
        let mut found = None;
        // The error is this same failure, so it is ignored.
        let _ = worker.steps(from, &mut |action, next| {
            if action == *violating {
                found = Some((action, next.to_vec()));
            }
        });
        found
    }
}

/// A safety violation or an evaluation error in a state, or in a step from that state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The invariant with this name is false in the state.
    Invariant(Arc<str>),
    /// A step violates an action property, which is a formula of the form `[][A]_v`. The fields are the name of the
    /// property and the offending step.
    ///
    /// `Worker::steps` has already passed this step to its `visit` callback when it returns the failure.
    Property(Arc<str>, Action),
    /// A step of the model failed with this message, for example because an assertion is false.
    Step(Arc<str>),
    /// The invariant or property with this name cannot be evaluated.
    Evaluation(Arc<str>, EvalError),
}
