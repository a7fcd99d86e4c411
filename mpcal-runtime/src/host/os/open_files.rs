//! The process's limit on open files. Its usual soft value of 1,024 is less than a node's connections may need.

use std::sync::Once;

/// Raises the soft limit on open files to the hard limit, as Go programs do. Only the first call has an effect.
pub fn raise_open_file_limit() {
    static RAISED: Once = Once::new();
    RAISED.call_once(|| {
        if let Err(error) = rlimit::increase_nofile_limit(u64::MAX) {
            tracing::warn!(%error, "cannot raise the limit on open files: set it with `ulimit -n`");
        }
    });
}
