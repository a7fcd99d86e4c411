//! Deprecated names from earlier releases.
//!
//! An enum keeps its former name as a re-export, because a type alias would break `use Enum::Variant`.

use std::io;
use std::time::Duration;

use super::{Command, Reader, Secret, Stream, Welcome, Writer};

/// The former name of [`super::WATCH_POLL_TIMEOUT`].
#[deprecated(note = "renamed to `WATCH_POLL_TIMEOUT`")]
pub const QUIET: Duration = super::WATCH_POLL_TIMEOUT;

#[doc(hidden)]
#[deprecated(note = "renamed to `ClientRequest`")]
pub use super::ClientRequest as Ask;

#[doc(hidden)]
#[deprecated(note = "renamed to `ServerResponse`")]
pub use super::ServerResponse as Tell;

/// The former name of [`super::is_within_action_limit`].
#[deprecated(note = "renamed to `is_within_action_limit`")]
#[must_use]
pub fn is_short(command: &Command) -> bool {
    super::is_within_action_limit(command)
}

/// The former name of [`super::accept`].
#[deprecated(note = "renamed to `accept`")]
pub async fn receive(
    stream: Stream,
    secret: Option<&Secret>,
    welcome: &Welcome,
) -> io::Result<(Reader, Writer)> {
    super::accept(stream, secret, welcome).await
}
