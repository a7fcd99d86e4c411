//! [`Cases`], the lazy contents of a value. Reading one field of a large value does not compute the others.

use std::cell::LazyCell;
use std::fmt;
use std::ops::Deref;
use std::rc::Rc;

use super::Case;

type Thunk = Box<dyn FnOnce() -> Vec<Case>>;

/// A shared list of cases, which is computed on first use.
#[derive(Clone)]
pub(super) struct Cases(Rc<LazyCell<Vec<Case>, Thunk>>);

impl Cases {
    pub(super) fn lazy(compute: impl FnOnce() -> Vec<Case> + 'static) -> Self {
        Self(Rc::new(LazyCell::new(Box::new(compute))))
    }

    pub(super) fn is_same(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

impl Deref for Cases {
    type Target = [Case];

    fn deref(&self) -> &[Case] {
        &self.0
    }
}

impl From<Vec<Case>> for Cases {
    fn from(cases: Vec<Case>) -> Self {
        Self::lazy(|| cases)
    }
}

impl FromIterator<Case> for Cases {
    fn from_iter<I: IntoIterator<Item = Case>>(cases: I) -> Self {
        Vec::from_iter(cases).into()
    }
}

impl Default for Cases {
    fn default() -> Self {
        Self::lazy(Vec::new)
    }
}

impl PartialEq for Cases {
    fn eq(&self, other: &Self) -> bool {
        let is_equal = |(one, other): (&Case, &Case)| {
            one.guard == other.guard
                && one.handle == other.handle
                && (one.boxed().is_some() || one.part == other.part)
        };
        self.is_same(other)
            || (self.len() == other.len() && self.iter().zip(other.iter()).all(is_equal))
    }
}

impl fmt::Debug for Cases {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_list().entries(self.iter()).finish()
    }
}
