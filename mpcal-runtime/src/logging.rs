//! Logging to standard error, controlled by the environment variable `RUST_LOG`.
//!
//! `RUST_LOG` is a comma-separated list of levels and `target=level` pairs, such as `warn,mpcal_runtime::wal=debug`.

use std::io;

use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;

/// Installs a `tracing` subscriber that writes to standard error, at the level `info` unless `RUST_LOG` is set.
///
/// Does nothing if the program already has a global subscriber. A malformed `RUST_LOG` is reported and ignored.
pub fn init() {
    let setting = std::env::var("RUST_LOG").unwrap_or_default();
    let directives: Vec<&str> = setting
        .split(',')
        .map(str::trim)
        .filter(|directive| !directive.is_empty())
        .collect();
    let parsed = (!directives.is_empty())
        .then(|| directives.join(",").parse::<Targets>())
        .transpose();
    let filter = parsed.as_ref().ok().and_then(Clone::clone);
    let filter = filter.unwrap_or_else(|| Targets::new().with_default(Level::INFO));
    // The layer would report a failed write with `eprintln!`, which panics if standard error is closed.
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(io::stderr)
        .log_internal_errors(false);
    let installed = tracing::subscriber::set_global_default(
        tracing_subscriber::registry().with(lines).with(filter),
    );
    if let (Ok(()), Err(error)) = (installed, parsed) {
        tracing::warn!("ignoring RUST_LOG={setting:?}: {error}; write a level, or `target=level` pairs with commas");
    }
}
