//! Hash tables and arrays that are tuned for the checker.

#[cfg(feature = "runtime")]
pub(crate) mod interner;
pub(crate) mod packed;
pub(crate) mod table;

/// An append-only list that all threads can push to and read without a lock.
#[cfg(any(feature = "runtime", feature = "interpret"))]
pub(crate) type SharedList<T> = boxcar::Vec<T>;
