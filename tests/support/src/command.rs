//! Launchers for `mpcal-build` and the TLA+ tools, and assertions on their output.

use std::env;
use std::ffi::OsStr;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::{Process, profile_directory};

/// Returns the path of the program `name`. Cargo keeps it current only for the tests of the program's package.
pub fn executable(name: &str) -> PathBuf {
    if let Some(path) = env::var_os(format!("CARGO_BIN_EXE_{name}")) {
        return path.into();
    }

    // The test was started without cargo.
    profile_directory().join(format!("{name}{}", env::consts::EXE_SUFFIX))
}

/// Returns a command that runs `program` with the whitespace-separated `arguments`.
pub fn command(program: impl AsRef<OsStr>, arguments: &str) -> Command {
    let mut command = Command::new(program);
    command.args(arguments.split_whitespace());
    command
}

/// Returns a command that runs `mpcal-build` with the whitespace-separated `arguments`, for that package's tests.
pub fn mpcal_build(arguments: &str) -> Command {
    command(executable("mpcal-build"), arguments)
}

/// Returns a JVM for the TLA+ tools, to which the caller adds options and a main class such as `tlc2.TLC`.
///
/// The tools unpack the standard modules into the directory `scratch`, so concurrent runs cannot share one.
pub fn java(class_path: impl AsRef<OsStr>, scratch: &Path) -> Command {
    let mut java = command("java", "-cp");
    java.arg(class_path);
    java.arg(format!("-Djava.io.tmpdir={}", scratch.display()));
    java
}

/// Returns a process's standard output followed by its standard error.
pub fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&*output.stdout, &*output.stderr].concat()).into_owned()
}

/// The ways to run a [`Command`] that must be able to start.
pub trait CommandExt {
    /// Runs the command to its end.
    fn run(&mut self) -> Output;
    /// Runs the command to its end in `directory`.
    fn run_in(&mut self, directory: impl AsRef<Path>) -> Output;
    /// Runs the command to its end, with `input` on its standard input.
    fn run_with_input(&mut self, input: &str) -> Output;
    /// Starts the command in the background.
    fn start(&mut self) -> Process;
}

impl CommandExt for Command {
    fn run(&mut self) -> Output {
        let output = self.output();
        output.unwrap_or_else(|error| panic!("cannot run {self:?}: {error}"))
    }

    fn run_in(&mut self, directory: impl AsRef<Path>) -> Output {
        self.current_dir(directory).run()
    }

    fn run_with_input(&mut self, input: &str) -> Output {
        self.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = self
            .stdin(Stdio::piped())
            .spawn()
            .expect("the command runs");

        let stdin = child.stdin.as_mut().expect("the input is piped");
        write!(stdin, "{input}").expect("the command reads its input");
        child.wait_with_output().expect("the command exits")
    }

    fn start(&mut self) -> Process {
        Process::spawn(self).unwrap_or_else(|error| panic!("cannot run {self:?}: {error}"))
    }
}

/// Assertions on an [`Output`].
pub trait OutputExt {
    /// Returns the exit code and the [`text`].
    fn code_and_text(&self) -> (Option<i32>, String);

    /// Asserts that the exit code is `code` and that the text contains `part`. Returns the text.
    #[track_caller]
    fn assert_exit(&self, code: i32, part: &str) -> String {
        let (found, text) = self.code_and_text();
        assert!(
            found == Some(code) && text.contains(part),
            "expected exit code {code} and {part:?}, found {found:?}:\n{text}"
        );
        text
    }

    /// Asserts that the exit code is 0. Returns the text.
    #[track_caller]
    fn assert_success(&self) -> String {
        self.assert_exit(0, "")
    }
}

impl OutputExt for Output {
    fn code_and_text(&self) -> (Option<i32>, String) {
        (self.status.code(), text(self))
    }
}
