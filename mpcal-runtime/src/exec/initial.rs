//! Enumeration of a model's initial states.
//!
//! A model has one initial state for each combination of values of the variables that are declared with `\in`.

use std::cell::RefCell;

use crate::txn::choice::Chooser;
use crate::value::{Data, Eval, EvalError, Set};

thread_local! {
    /// The chooser that picks the initial value of each variable declared with `\in`. It is `Some` only while
    /// [`initial_states`] is enumerating initial states on this thread.
    static CHOICES: RefCell<Option<Chooser>> = const { RefCell::new(None) };
}

/// Calls `make` once for each initial state of a model, and returns the results.
///
/// `make` creates the model's variables or archetypes. Each call sees a different combination of values for the
/// variables that are declared with `\in`. Outside this function, such a variable starts with the first element of its
/// set.
///
/// # Examples
///
/// ```
/// # struct Variables(i64);
/// # impl Variables { fn new() -> mpcal_runtime::value::Eval<Self> { Ok(Self(1)) } }
/// let all = mpcal_runtime::initial_states(Variables::new)?;
/// assert_eq!(all.len(), 1);
/// # Ok::<(), mpcal_runtime::value::EvalError>(())
/// ```
///
/// # Errors
/// Returns the first error that `make` returns.
pub fn initial_states<T>(mut make: impl FnMut() -> Eval<T>) -> Eval<Vec<T>> {
    let mut all = Vec::new();
    let mut path = Vec::new();
    loop {
        let mut chooser = Chooser::default();
        chooser.begin_at(&path);
        let guard = ChooserGuard::start(chooser);
        all.push(make()?);
        if !guard
            .end()
            .is_some_and(|chosen| chosen.successor_path(&mut path))
        {
            return Ok(all);
        }
    }
}

/// Chooses the initial value of a variable that is declared with `\in set`.
///
/// # Errors
/// Fails if `set` is empty.
pub fn initial<T: Data>(set: &Set<T>) -> Eval<T> {
    let of_many = |chooser: &mut Chooser| {
        if set.len() > 1 {
            chooser.choose(set.len())
        } else {
            0
        }
    };
    let chosen = CHOICES.with_borrow_mut(|choices| choices.as_mut().map_or(0, of_many));
    set.iter()
        .nth(chosen)
        .cloned()
        .ok_or_else(|| EvalError("a variable starts in an empty set".to_owned()))
}

/// A source of the initial values of the variables that are declared with `\in`.
pub trait InitialChoice {
    /// Returns the element of `set` with which `variable` starts.
    ///
    /// # Errors
    /// Fails if `set` is empty, or lacks the value that was asked for.
    fn choose<T: Data>(&mut self, variable: &'static str, set: &Set<T>) -> Eval<T>;
}

/// The choice outside a deployment, which is that of [`initial`].
pub struct AnyElement;

impl InitialChoice for AnyElement {
    fn choose<T: Data>(&mut self, _: &'static str, set: &Set<T>) -> Eval<T> {
        initial(set)
    }
}

/// A guard that sets the thread-local [`CHOICES`] while one initial state is built. Dropping the guard clears the
/// thread-local, even after an error or a panic.
struct ChooserGuard(());

impl ChooserGuard {
    fn start(chooser: Chooser) -> Self {
        CHOICES.set(Some(chooser));
        Self(())
    }

    fn end(self) -> Option<Chooser> {
        CHOICES.take()
    }
}

impl Drop for ChooserGuard {
    fn drop(&mut self) {
        CHOICES.set(None);
    }
}
