//! The error type of deployments.

use std::fmt;
use std::io;
use std::path::Path;

use crate::value::EvalError;

/// The error type of the closures that a program passes to a deployment. `?` converts any error to it.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// The result of describing, starting or running a node.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure to describe, start or run a node.
///
/// `Debug` prints the same text as `Display`, so that a `main` that returns this error prints a readable message.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    message: String,
    is_port_unavailable: bool,
}

impl Error {
    pub(super) fn new(message: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            is_port_unavailable: false,
        }
    }

    /// Creates the error of a node that cannot listen.
    pub(super) fn of_port(message: String) -> Self {
        Self {
            message,
            is_port_unavailable: true,
        }
    }

    /// Creates the error for a node's log that cannot be opened.
    pub(super) fn of_log(error: std::io::Error, path: &Path) -> Self {
        // Most causes name their file, which may be a segment or the watermark.
        let path = path.display().to_string();
        let is_named = error.to_string().contains(&path);
        let subject = if is_named { "the log" } else { &path };
        if error.kind() != std::io::ErrorKind::InvalidData {
            return Self::from(error).about(format!("cannot open {subject}"));
        }

        Self::new(format!(
            "cannot open {subject}: {error}. Only if a file is lost or corrupt, move {path} and {path}.* away, and then \
             restore every node from one backup; a model that tolerates a lost disk needs no backup"
        ))
    }

    /// Returns `true` if a node cannot listen on its address, for example because the port is in use.
    #[must_use]
    pub fn is_port_unavailable(&self) -> bool {
        self.is_port_unavailable
    }

    /// Converts an error of the user's code, with all of its sources.
    pub(super) fn of_user(error: &BoxError) -> Self {
        let causes = std::iter::successors(error.source(), |cause| cause.source());
        Self::new(causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}")))
    }

    /// Prefixes the message with the subject that failed.
    pub(super) fn about(self, subject: impl fmt::Display) -> Self {
        Self {
            message: format!("{subject}: {}", self.message),
            ..self
        }
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::new(error.to_string())
    }
}

impl From<EvalError> for Error {
    fn from(error: EvalError) -> Self {
        Self::new(error.to_string())
    }
}

impl From<crate::base::error::Error> for Error {
    fn from(error: crate::base::error::Error) -> Self {
        Self::new(error.to_string())
    }
}

/// Formats `names` for a message, as in `` `a`, `b` ``. A long list is cut short.
pub(super) fn list(names: impl IntoIterator<Item = impl fmt::Display>) -> String {
    const LIMIT: usize = 12;
    let mut names: Vec<_> = names
        .into_iter()
        .take(LIMIT + 1)
        .map(|name| format!("`{name}`"))
        .collect();
    if let Some(last) = names.get_mut(LIMIT) {
        *last = "…".to_owned();
    }
    if names.is_empty() {
        "none".to_owned()
    } else {
        names.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_of_a_corrupt_log_names_its_file_once() {
        for (cause, start) in [
            (
                "data/a.wal: corrupt",
                "cannot open the log: data/a.wal: corrupt.",
            ),
            ("corrupt", "cannot open data/a.wal: corrupt."),
        ] {
            let error = io::Error::new(io::ErrorKind::InvalidData, cause);
            let message = Error::of_log(error, Path::new("data/a.wal")).to_string();
            assert!(message.starts_with(start), "{message}");
        }
    }
}
