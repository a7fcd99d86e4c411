//! The transition system that a search explores: states, fingerprints, successors and reports.

pub(crate) mod changes;
pub(crate) mod deltas;
pub(crate) mod expansion;
pub(crate) mod fingerprint;
pub(crate) mod formula;
pub(crate) mod report;
pub(crate) mod system;
pub(crate) mod violation;
