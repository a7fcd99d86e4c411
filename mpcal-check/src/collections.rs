//! Hash tables and arrays that are tuned for the checker.

#[cfg(any(feature = "runtime", feature = "interpret"))]
pub(crate) mod interner;
pub(crate) mod packed;
pub(crate) mod table;
