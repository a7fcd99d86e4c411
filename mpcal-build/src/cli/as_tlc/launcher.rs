//! The behaviour of an executable that is called `java`, for editors whose only setting is the Java installation.
//!
//! It takes over the runs of TLC whose flags it implements, and passes every other command to the real Java.

use std::env;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use super::flags::{Flags, MAIN_CLASS};
use crate::cli::report;

/// Runs a Java command line and returns its exit code, or returns `None` if the built-in checker should run it.
pub(super) fn delegate(arguments: &[String]) -> Option<ExitCode> {
    let is_tlc = arguments.iter().any(|argument| argument == MAIN_CLASS);
    if is_tlc && Flags::parse(arguments).is_ok() {
        return None;
    }

    match real_java() {
        Some(java) => Some(
            run(Command::new(&java).args(env::args_os().skip(1))).unwrap_or_else(|error| {
                report::print(format_args!(
                    "error: cannot run {}: {error}",
                    java.display()
                ));
                ExitCode::FAILURE
            }),
        ),
        None if is_tlc => None,
        None if arguments == ["-version"] => {
            // An editor asks for the version before each check.
            report::print("mpcal-build in the place of Java version \"11\" (this is not Java)");
            Some(ExitCode::SUCCESS)
        }
        None => {
            report::print(format_args!(
                "error: mpcal-build replaces only {MAIN_CLASS}; this command needs Java in JAVA_HOME or PATH"
            ));
            Some(ExitCode::FAILURE)
        }
    }
}

/// Returns the first `java` in `JAVA_HOME` or `PATH` that is not this executable.
fn real_java() -> Option<PathBuf> {
    let launcher = env::current_exe().ok()?;
    let home = env::var_os("JAVA_HOME").map(|home| PathBuf::from(home).join("bin"));
    let path = env::var_os("PATH").unwrap_or_default();

    let directories = home
        .into_iter()
        .chain(env::split_paths(&path))
        .filter(|directory| directory.is_absolute());
    let mut candidates = directories.map(|directory| {
        directory
            .join("java")
            .with_extension(env::consts::EXE_EXTENSION)
    });
    candidates.find(|java| {
        java.is_file()
            && same_file::is_same_file(java, &launcher).is_ok_and(|is_launcher| !is_launcher)
    })
}

/// Replaces this process, so that the editor's signals reach Java.
#[cfg(unix)]
fn run(command: &mut Command) -> std::io::Result<ExitCode> {
    Err(std::os::unix::process::CommandExt::exec(command))
}

#[cfg(not(unix))]
fn run(command: &mut Command) -> std::io::Result<ExitCode> {
    let code = command
        .status()?
        .code()
        .and_then(|code| u8::try_from(code).ok());
    Ok(code.map_or(ExitCode::FAILURE, ExitCode::from))
}
