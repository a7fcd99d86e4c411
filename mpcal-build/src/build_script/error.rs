//! [`Error`], the failure of a compilation.

use std::path::Path;
#[cfg(feature = "cli")]
use std::path::PathBuf;
use std::{fmt, io};

/// A compilation failure: errors in the model, or a file that cannot be read or written.
///
/// Both `Display` and `Debug` print the rendered diagnostics, so they stay readable after `unwrap` or `?` in a build
/// script.
#[derive(Clone)]
pub struct Error {
    pub(super) report: String,
    /// The file that could not be read or written, and the IO error's message. `None` if the model itself has errors.
    #[cfg(feature = "cli")]
    file: Option<(PathBuf, String)>,
}

impl Error {
    pub(crate) fn text(report: String) -> Self {
        Self {
            report,
            #[cfg(feature = "cli")]
            file: None,
        }
    }

    pub(super) fn file(path: &Path, error: &io::Error) -> Self {
        Self {
            report: format!("error: {}: {error}", path.display()),
            #[cfg(feature = "cli")]
            file: Some((path.to_owned(), error.to_string())),
        }
    }

    /// Returns the file that could not be read or written, and the reason. Returns `None` for errors in the model.
    #[cfg(feature = "cli")]
    pub(crate) fn file_and_cause(&self) -> Option<(&Path, &str)> {
        self.file
            .as_ref()
            .map(|(path, cause)| (path.as_path(), cause.as_str()))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.report)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{}", self.report)
    }
}

impl std::error::Error for Error {}
