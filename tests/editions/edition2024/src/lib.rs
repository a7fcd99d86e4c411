//! A crate that includes the generated code of three examples, to check that it passes the strictest lints a user may
//! enable.

#![deny(warnings, missing_docs, clippy::all, clippy::pedantic)]

/// The lock service.
pub mod locksvc {
    include!("../../../snapshots/locksvc.rs");
}

/// The job scheduler, which imports a library.
pub mod scheduler {
    include!("../../../snapshots/scheduler.rs");
}

/// The modular store.
pub mod store {
    include!("../../../snapshots/store.rs");
}
