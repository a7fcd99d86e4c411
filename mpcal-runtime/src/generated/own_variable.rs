//! Process-local variables that are bound to `ref` parameters, with one copy for each instance of the process.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::exec::archetype::VisitVariables;
use crate::resource::Shared;
use crate::value::{Data, Eval, EvalError, Function, Set};

/// A process-local variable, with one copy for each process id. Clones of this handle share the copies.
#[derive(Clone)]
pub struct OwnVariable<I: Data, T: Data>(Arc<BTreeMap<I, Shared<T>>>);

impl<I: Data, T: Data> OwnVariable<I, T> {
    /// Creates one copy for each id in `ids`, with the value that `initial` returns for that id.
    ///
    /// # Errors
    /// Fails if an initial value cannot be evaluated.
    pub fn new(ids: &Set<I>, mut initial: impl FnMut(I) -> Eval<T>) -> Eval<Self> {
        let variable = |id: &I| Ok((id.clone(), Shared::new(initial(id.clone())?)));
        Ok(Self(Arc::new(
            ids.iter().map(variable).collect::<Eval<_>>()?,
        )))
    }

    /// Returns the copy that belongs to the process `id`.
    ///
    /// # Errors
    /// Fails if there is no process with that id.
    pub fn of(&self, id: &I) -> Eval<Shared<T>> {
        self.0.get(id).cloned().ok_or_else(|| {
            EvalError(format!(
                "there is no process {}",
                crate::value::abridged(id)
            ))
        })
    }

    /// Returns the committed values as a function from process ids to values.
    pub fn load(&self) -> Function<I, T> {
        self.0
            .iter()
            .map(|(id, variable)| (id.clone(), variable.load()))
            .collect()
    }

    /// Sets each process's copy of the variable to that process's entry in `values`. Call this method outside any
    /// critical section.
    pub fn store(&self, values: Function<I, T>) {
        for (id, value) in values.iter() {
            if let Some(variable) = self.0.get(&id) {
                variable.store(value.clone());
            }
        }
    }
}

/// A common interface to a model's global and process-local variables, so that generated code can pass either kind to a
/// visitor.
pub trait Variable {
    /// Passes this variable to `visitor` under the name `name`. A global variable is visited once. A process-local
    /// variable is visited once for each process that has a copy.
    fn show(&self, name: &'static str, visitor: &mut impl VisitVariables);
}

impl<T: Data> Variable for Shared<T> {
    fn show(&self, name: &'static str, visitor: &mut impl VisitVariables) {
        visitor.variable(name, None, self);
    }
}

impl<I: Data, T: Data> Variable for OwnVariable<I, T> {
    fn show(&self, name: &'static str, visitor: &mut impl VisitVariables) {
        self.0
            .iter()
            .for_each(|(id, variable)| visitor.variable(name, Some(id.to_value()), variable));
    }
}
