//! Logging to standard error, controlled by the environment variable `RUST_LOG`.
//!
//! `RUST_LOG` is a comma-separated list of levels and `target=level` pairs, such as `warn,mpcal_runtime::wal=debug`.

use std::time::Duration;

use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt;

use crate::base::log_queue::STANDARD_ERROR;
#[doc(hidden)]
pub use crate::base::log_queue::{NonBlocking, non_blocking, non_blocking_with};

/// The longest time that [`flush`] waits.
const FLUSH_TIME: Duration = Duration::from_secs(1);

impl MakeWriter<'_> for NonBlocking {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        self.clone()
    }
}

/// Waits for up to a second until the queued lines are on standard error. Call it before the program exits.
pub fn flush() {
    STANDARD_ERROR.flush_within(FLUSH_TIME);
}

/// Installs a `tracing` subscriber that writes to standard error, at the level `info` unless `RUST_LOG` is set.
///
/// Does nothing if the program already has a global subscriber. A malformed `RUST_LOG` is reported and ignored.
///
/// A slow reader of standard error delays a call by at most 10 ms. Up to 1 MiB of lines then wait, and further ones are
/// dropped and counted.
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
    let lines = tracing_subscriber::fmt::layer().with_writer(STANDARD_ERROR.clone());
    let installed = tracing::subscriber::set_global_default(
        tracing_subscriber::registry().with(lines).with(filter),
    );
    if let (Ok(()), Err(error)) = (installed, parsed) {
        tracing::warn!(
            "ignoring RUST_LOG={setting:?}: {error}; write a level, or `target=level` pairs with commas"
        );
    }
}
