//! Warnings that reach the operator even if the program has not set up logging.

use std::io::{self, Write};

/// Logs a warning that the operator has to act on. It goes to standard error if no `tracing` subscriber is installed.
pub(crate) fn log_warning(message: &str) {
    if tracing::dispatcher::has_been_set() {
        tracing::warn!("{message}");
    } else {
        // Standard error may be closed, which must not cause a panic.
        let _ = writeln!(io::stderr(), "{message}");
    }
}
