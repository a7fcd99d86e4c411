//! Temporal formulas, in which liveness properties and the assumptions of a system are written.

use std::ops::Not;

/// A formula of linear temporal logic without the next-state operator.
///
/// # Examples
///
/// ```
/// use mpcal_check::liveness::Formula;
///
/// // `requested ~> granted` abbreviates `[](~requested \/ <>granted)`.
/// let (requested, granted) = (Formula::Holds(0), Formula::Holds(1));
/// let expanded = (!requested.clone()).or(granted.clone().eventually()).always();
/// assert_eq!(requested.leads_to(granted), expanded);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Formula {
    /// A state predicate, given by the index that [`Worker::holds`](crate::Worker::holds) receives.
    ///
    /// If [`System::is_step_predicate`](crate::System::is_step_predicate) is `true` for the index, the predicate is an
    /// action instead, which is true or false of the step from the current state to the next one.
    Holds(usize),
    /// The negation `~F`, which `!formula` also builds.
    Not(Box<Self>),
    /// The conjunction `F /\ G /\ …`.
    All(Vec<Self>),
    /// The formula `[]F`: `F` holds now and at every later time.
    Always(Box<Self>),
}

impl Formula {
    /// Returns `[]self`: this formula always holds.
    #[must_use]
    pub fn always(self) -> Self {
        Self::Always(Box::new(self))
    }

    /// Returns `<>self`: this formula holds now or at some later time.
    #[must_use]
    pub fn eventually(self) -> Self {
        !(!self).always()
    }

    /// Returns the disjunction `self \/ other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        !Self::All(vec![!self, !other])
    }

    /// Returns `self ~> other`: whenever this formula holds, `other` holds then or later.
    #[must_use]
    pub fn leads_to(self, other: Self) -> Self {
        (!self).or(other.eventually()).always()
    }
}

impl Not for Formula {
    type Output = Self;

    fn not(self) -> Self {
        Self::Not(Box::new(self))
    }
}
