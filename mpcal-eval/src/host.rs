//! [`Host`], the evaluator's only access to the world outside the specification.
//!
//! Operators do no IO of their own, so the checker can record every input on which a result depends.

use mpcal_values::Value;

/// The services that operators such as `Print`, `JsonDeserialize` and `IOExec` need.
///
/// By default, a host discards printed text, has no environment variables and refuses everything else.
pub trait Host: Send + Sync {
    /// Prints one line for `Print` or `PrintT`.
    fn print(&self, line: &str) {
        let _ = line;
    }

    /// Returns the content of the file at `path`.
    ///
    /// # Errors
    /// Returns a message if the file cannot or must not be read.
    fn read_file(&self, path: &str) -> Result<Vec<u8>, String> {
        Err(format!(
            "cannot read {path}: this check has no access to files"
        ))
    }

    /// Returns `true` if there is no file at `path`. A missing CSV file has no rows, whereas an unreadable one is an
    /// error. The default implementation cannot tell them apart, and takes both as missing.
    fn is_missing(&self, path: &str) -> bool {
        self.read_file(path).is_err()
    }

    /// Writes `bytes` to the file at `path`, after its current content if `append` is `true`.
    ///
    /// # Errors
    /// Returns a message if the file cannot or must not be written.
    fn write_file(&self, path: &str, bytes: &[u8], append: bool) -> Result<(), String> {
        let _ = (bytes, append);
        Err(format!(
            "cannot write {path}: this check has no access to files"
        ))
    }

    /// Returns the names and values of the environment variables.
    fn environment(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Returns the value of one environment variable, or a message if it must not be read.
    #[doc(hidden)]
    fn environment_variable(&self, name: &str) -> Result<Option<String>, String> {
        Ok(self
            .environment()
            .into_iter()
            .find(|(variable, _)| variable == name)
            .map(|(_, value)| value))
    }

    /// Returns the fields of `TLCGet("config")` that the caller knows better than the evaluator, such as `deadlock`,
    /// `depth` and `traces`.
    fn settings(&self) -> Vec<(&'static str, Value)> {
        Vec::new()
    }

    /// Runs `command`, a program followed by its arguments, with additional environment variables. Returns its exit
    /// code, its standard output and its standard error.
    ///
    /// # Errors
    /// Returns a message if the command cannot or must not be run.
    fn run(
        &self,
        command: &[String],
        environment: &[(String, String)],
    ) -> Result<(i32, String, String), String> {
        let _ = environment;
        Err(format!(
            "cannot run {command:?}: this check may not run commands"
        ))
    }
}

/// The host that refuses everything.
pub(crate) struct NoHost;

impl Host for NoHost {
    fn is_missing(&self, _: &str) -> bool {
        false
    }
}
