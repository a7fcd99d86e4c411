//! Execution of archetypes: single steps, the driver loop, and the node that supervises them.

pub(crate) mod archetype;
mod deferral;
pub(crate) mod driver;
mod gathering;
pub(crate) mod initial;
pub(crate) mod node;
pub(crate) mod probe;
pub(crate) mod stepper;
mod turn;
