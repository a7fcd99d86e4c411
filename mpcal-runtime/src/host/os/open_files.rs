//! The process's limits on its files. The usual soft limit of 1,024 open files is less than a node's connections may need.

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

/// Returns the length in bytes up to which the process may write a file (`ulimit -f`), or `None` if that is unknown.
pub(crate) fn file_size_limit() -> Option<u64> {
    cfg_select! {
        unix => rlimit::Resource::FSIZE.get().ok().map(|(soft, _)| soft),
        _ => None,
    }
}
