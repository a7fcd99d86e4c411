//! Warnings that reach the operator even if the program has not set up logging.

use super::log_queue::STANDARD_ERROR;

/// Logs a warning that the operator has to act on. It goes to standard error if no `tracing` subscriber is installed.
pub(crate) fn log_warning(message: &str) {
    if tracing::dispatcher::has_been_set() {
        tracing::warn!("{message}");
    } else {
        STANDARD_ERROR.print(&format!("{message}\n"));
    }
}
