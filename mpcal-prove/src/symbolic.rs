//! TLA+ values whose leaves are SMT terms, and the operations on them.
//!
//! * **Operations are total.** Where TLA+ evaluation fails, the result is an arbitrary value, and the encoder demands a
//!   proof that this does not happen.
//! * **Values are well-formed under every assignment** of their variables: exactly one case applies, no length is
//!   negative, and each generator of a finite set has finitely many satisfying tuples. The axioms of defined functions
//!   rely on this.
//! * **Binders are never reused.** Code that looks inside a set or a function first substitutes its variables.
//!
//! A *bounded* [`Context`] represents collections by a few explicit slots. It is inexact, and serves only to find
//! candidate counterexamples.

mod aggregates;
mod boxes;
mod cases;
mod equality;
mod flat;
mod functions;
mod merge;
mod sequences;
mod sets;
mod shape;
mod spaces;
mod unknown;
mod value;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use mpcal_eval::spec::Location;

pub(crate) use self::shape::{Kind, Shape};
pub(crate) use self::unknown::Origin;
pub(crate) use self::value::{Case, Function, Generator, Part, Sequence, Set, Symbolic};
use crate::smt::theory::Theory;

/// A construct that the prover cannot encode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unsupported {
    pub(crate) location: Location,
    pub(crate) message: String,
    pub(crate) help: &'static str,
}

/// The state that the values of one encoding share.
#[derive(Default)]
pub(crate) struct Context {
    pub(crate) theory: Theory,
    pub(crate) boxes: boxes::Boxes,
    /// The number of slots of a collection, or `None` for the exact encoding.
    pub(crate) bound: Option<usize>,
    /// The conditions under which the constant intervals of a bounded context fit their slots.
    pub(crate) constant_fits: RefCell<Vec<crate::smt::Formula>>,
    /// The term that is being encoded.
    pub(crate) location: Cell<Location>,
    /// The reason why the operations of that term have a meaningless result, which the encoder must discard.
    pub(crate) rejection: RefCell<Option<Rc<Unsupported>>>,
}

impl Context {
    /// Marks the current term as unsupported, and returns a placeholder for its value.
    pub(crate) fn reject(&self, message: impl Into<String>, help: &'static str) -> Symbolic {
        let reason = Unsupported {
            location: self.location.get(),
            message: message.into(),
            help,
        };
        self.rejection
            .borrow_mut()
            .get_or_insert_with(|| Rc::new(reason));
        Symbolic::default()
    }

    /// Marks the current term as too large.
    pub(crate) fn reject_size(&self) {
        self.reject(
            "the formula is too large once its definitions are expanded",
            "simplify it, or pin fewer constants",
        );
    }

    /// Returns the cases of `value`. An opaque value has none, and makes the current term unsupported.
    pub(crate) fn cases<'v>(&self, value: &'v Symbolic) -> &'v [Case] {
        let Some(reason) = value.as_opaque() else {
            return &value.0;
        };
        self.rejection.borrow_mut().get_or_insert(reason);
        &[]
    }
}
