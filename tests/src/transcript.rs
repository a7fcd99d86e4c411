//! A runner for the shell sessions in the docs.
//!
//! It runs a document's commands in order, in one shell in a temporary directory, and compares their output with the
//! output shown. In the expected output, `…` matches any text, or any number of lines if it is alone on its line.
//! Durations are ignored. A command without shown output must succeed. There are no hidden fixtures: the document
//! must create or copy each input file.

mod files;

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

// The tutorial depends on this crate, and `transcript/cargo.sh` finds only the libraries that this one uses.
use mpcal_raft as _;

use crate::document::{ConsoleCommand, Document};
use crate::{root, text};

/// The delimiter that the script prints, followed by the command's index, before each command's output.
const MARK: char = '\u{1}';

/// The text that the script prints if a command without shown output fails.
const FAILED: &str = "error: exit status";

/// Parts of the progress reports of `trace check`, `prove` and `verify`, which appear only on a slow machine.
const PROGRESS: [&str; 4] = [
    " steps matched (",
    " obligations are done",
    " left at depth ",
    "; checking liveness, ",
];

/// Runs the commands in `document`. Returns an error message for each command whose output does not match.
///
/// `command` is the `mpcal-build` executable, and `first` is the prebuilt program of the crate that `mpcal-build init`
/// creates. Commands that need TLC run only if `with_tlc` is `true`.
///
/// # Panics
/// If `sh` cannot be started.
#[must_use]
pub fn run(document: &Document, command: &Path, first: &Path, with_tlc: bool) -> Vec<String> {
    let mut calls = document.commands();
    calls.retain(|call| should_run(call, with_tlc));
    if calls.is_empty() {
        return Vec::new();
    }
    let directory = tempfile::tempdir().expect("a directory can be made");
    let programs = directory.path().join("programs");
    let working_directory = directory.path().join("here");
    for path in [&programs, &working_directory] {
        fs::create_dir(path).expect("a directory can be made");
    }
    install(
        &programs,
        "mpcal-build",
        &format!("exec {:?} \"$@\"", command.display().to_string()),
    );
    install(&programs, "cargo", &cargo(first));

    let transcript = run_in_shell(&script(document, &calls), &programs, &working_directory);
    let mut failures = Vec::new();
    for (n, call) in calls.iter().enumerate() {
        let from = transcript
            .split_once(&format!("{MARK}{n}\n"))
            .map_or("", |(_, rest)| rest);
        let printed = from.split(MARK).next().unwrap_or_default();
        if !output_matches(call, printed) {
            failures.push(format!(
                "{}:{}: {}\n{printed}",
                document.path.display(),
                call.line,
                call.command
            ));
        }
    }
    failures
}

/// Writes an executable shell script `name` into `programs`, the directory that is added to `PATH`.
fn install(programs: &Path, name: &str, script: &str) {
    let path = programs.join(name);
    fs::write(&path, format!("#!/bin/sh\n{script}\n")).expect("the script can be written");
    let made = Command::new("chmod").arg("+x").arg(&path).status();
    assert!(
        made.is_ok_and(|status| status.success()),
        "cannot make {name} executable"
    );
}

/// Returns the script that stands in for cargo.
fn cargo(first: &Path) -> String {
    let built = first.with_file_name("").display().to_string();
    let dependencies = mpcal_test_support::dependencies_argument();
    let script = include_str!("transcript/cargo.sh");
    format!("BUILT={built:?}\nDEPENDENCIES={dependencies:?}\n{script}")
}

/// Returns a script that writes the files of `document` and runs `calls`, with a [`MARK`] before each one's output.
fn script(document: &Document, calls: &[ConsoleCommand<'_>]) -> String {
    let mut steps = files::writes(document);
    for (n, call) in calls.iter().enumerate() {
        let mut step = format!("printf '{MARK}{n}\\n'\n{}\n", call.command);
        if call.output.is_empty() {
            step += &format!("status=$?; test $status = 0 || echo {FAILED} $status\n");
        }
        steps.push((call.line, step));
    }

    steps.sort();
    let body: String = steps.into_iter().map(|(_, step)| step).collect();
    format!("exec 2>&1\n{body}")
}

/// Runs `script` and returns its output.
fn run_in_shell(script: &str, programs: &Path, working_directory: &Path) -> String {
    let path = std::env::var("PATH").unwrap_or_default();
    let mut shell = Command::new("sh");
    shell
        .args(["-c", script])
        .current_dir(working_directory)
        .stdin(Stdio::null());
    shell.env("PATH", format!("{}:{path}", programs.display()));
    shell
        .env("CARGO", programs.join("cargo"))
        .env("XDG_CACHE_HOME", programs)
        .env("TMPDIR", programs);
    shell.env(
        "REPOSITORY",
        root().canonicalize().expect("the repository root exists"),
    );
    text(&shell.output().expect("`sh` starts"))
}

/// Returns `true` if the test runs this command.
///
/// Cargo commands in the checkout are skipped, because they install or build what is already built. So is the definition
/// of `REPOSITORY`, because the shell starts outside the checkout.
/// `mpcal-build tlc` is skipped without TLC, and `mpcal-build prove` without `MPCAL_Z3`.
fn should_run(call: &ConsoleCommand<'_>, with_tlc: bool) -> bool {
    let mut words = call
        .command
        .split_whitespace()
        .skip_while(|word| word.contains('='));
    match (words.next(), words.next()) {
        (Some("cargo"), Some("run")) => words.next() != Some("-p"),
        (Some("cargo"), Some("build")) => words.next() == Some("--bins"),
        (Some("cargo"), _) | (Some("export"), Some(r#"REPOSITORY="$PWD""#)) => false,
        (Some("mpcal-build"), Some("tlc")) => with_tlc,
        (Some("mpcal-build"), Some("prove")) => std::env::var_os("MPCAL_Z3").is_some(),
        _ => true,
    }
}

/// Returns `true` if `printed` matches the command's expected output. If no output is shown, it must contain no error.
fn output_matches(call: &ConsoleCommand<'_>, printed: &str) -> bool {
    if call.output.is_empty() {
        return !printed.contains("error") && !printed.contains("not found");
    }
    let mut shown = call.output.clone();
    let mut printed = without_progress(printed);
    if !call.varies {
        return lines_match(&shown, &printed);
    }
    // Ignore digits and the order of lines.
    let without = |line: &&str| line.replace(|c: char| c.is_ascii_digit(), "");
    shown.sort_by_key(without);
    printed.sort_by_key(without);
    shown.len() == printed.len()
        && shown
            .iter()
            .zip(&printed)
            .all(|(a, b)| without(a) == without(b))
}

fn without_progress(printed: &str) -> Vec<&str> {
    let is_progress = |line: &str| PROGRESS.iter().any(|part| line.contains(part));
    printed.lines().filter(|line| !is_progress(line)).collect()
}

/// Returns `true` if the `printed` lines match the `shown` pattern, in which `…` is a wildcard.
fn lines_match(shown: &[&str], printed: &[&str]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((line, rest)) if line.trim() == "…" => {
            (0..=printed.len()).any(|n| lines_match(rest, &printed[n..]))
        }
        Some((line, rest)) => {
            let same = |(first, others): (&&str, &[&str])| {
                line_matches(line, first) && lines_match(rest, others)
            };
            printed.split_first().is_some_and(same)
        }
    }
}

fn line_matches(shown: &str, printed: &str) -> bool {
    let shown = mask_durations(shown);
    let printed = mask_durations(printed);
    let mut parts = shown.split('…');
    let Some(mut rest) = printed.strip_prefix(parts.next().unwrap_or_default()) else {
        return false;
    };
    let mut is_open = false;
    for part in parts {
        let Some((_, behind)) = rest.split_once(part) else {
            return false;
        };
        (rest, is_open) = (behind, part.is_empty());
    }
    rest.is_empty() || is_open
}

/// Replaces each duration in `line`, such as `2.1ms`, with `TIME`.
fn mask_durations(line: &str) -> String {
    let is_time = |word: &str| {
        let number = word
            .strip_suffix('s')
            .map(|word| word.trim_end_matches(['n', 'µ', 'm']));
        number.is_some_and(|number| number.parse::<f64>().is_ok())
    };
    let words = line
        .trim_end()
        .split(' ')
        .map(|word| if is_time(word) { "TIME" } else { word });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_reports_are_ignored() {
        let printed = "3 of 4 steps matched (75 %), 4 states visited, 5 s\nmatched 3 of 4 steps";
        assert_eq!(without_progress(printed), ["matched 3 of 4 steps"]);
    }

    #[test]
    fn ellipses_and_durations_are_wildcards() {
        assert!(lines_match(&["a", "…", "d … f"], &["a", "b", "c", "d e f"]));
        assert!(lines_match(&["…"], &[]) && lines_match(&["3 in 18.3µs"], &["3 in 2.1ms"]));
        assert!(
            !lines_match(&["a"], &["a", "b"])
                && !lines_match(&["a …"], &["b c"])
                && !lines_match(&["3 of 4"], &["3 of 5"])
        );
    }
}
