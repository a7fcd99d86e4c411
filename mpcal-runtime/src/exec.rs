//! Execution of archetypes: single steps, the driver loop, and the node that supervises them.

pub(crate) mod archetype;
pub(crate) mod driver;
pub(crate) mod initial;
pub(crate) mod node;
pub(crate) mod probe;
pub(crate) mod stepper;
