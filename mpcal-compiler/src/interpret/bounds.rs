//! What the bound names of an evaluation stand for.

use mpcal_values::Value;

use super::evaluate::Eval;
use crate::operators::Operator;
use crate::resolved::{BoundId, Expr};

/// What a bound name stands for.
#[derive(Clone)]
pub(super) enum Bound<'r> {
    /// Nothing: it is not in scope.
    Unset,
    /// A value, or why it has none.
    Value(Eval<Value>),
    /// A part of the state that is judged.
    Seen(&'r Value),
    /// A value that was made of the state that is judged, or of the one after it, with the flag; and what it was made of.
    OfState(Eval<Value>, bool, &'r Expr),
    /// A definition of a `LET`, not used so far.
    Late(&'r Expr),
    /// An operator of a `LET`, or a `LAMBDA`.
    Operator(&'r [BoundId], &'r Expr),
    /// An operator given to an operator.
    Builtin(&'static Operator),
}

/// The meanings of all names. A model has thousands and an evaluation binds few, so only those take room.
pub(super) struct Bounds<'r> {
    /// Where the meaning of each name is; 0 until it has one.
    places: Vec<u32>,
    meanings: Vec<Bound<'r>>,
}

impl<'r> Bounds<'r> {
    pub(super) fn new(count: usize) -> Self {
        Self { places: vec![0; count], meanings: vec![Bound::Unset] }
    }

    pub(super) fn get(&self, id: BoundId) -> &Bound<'r> {
        &self.meanings[self.places[id.index()] as usize]
    }

    /// Gives a name a meaning, and returns the one that it had.
    pub(super) fn replace(&mut self, id: BoundId, bound: Bound<'r>) -> Bound<'r> {
        let place = &mut self.places[id.index()];
        if *place == 0 {
            *place = self.meanings.len() as u32;
            self.meanings.push(Bound::Unset);
        }
        std::mem::replace(&mut self.meanings[*place as usize], bound)
    }
}
