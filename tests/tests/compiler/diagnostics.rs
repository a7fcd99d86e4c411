//! Tests of the compiler's diagnostics.
//!
//! Every static rule has a fixture that breaks it. A `\* error: CODE` comment marks the offending line, and the `.txt`
//! file next to the fixture is a snapshot of the rendered report.

use std::collections::BTreeSet;
use std::fs;

use mpcal_test_support::CommandExt;
use mpcal_tests::fixture::Fixture;
use mpcal_tests::{check_blessed, fixtures, mpcal_build};

/// Runs the command on a fixture, and returns the code and line of each diagnostic together with the rendered report.
fn run(fixture: &Fixture) -> (Vec<(String, u64)>, String) {
    let name = &fixture.name;
    let path = &fixture.path;
    let extra_arguments = fixture
        .expected("check")
        .unwrap_or_default()
        .split_whitespace();
    let command: Vec<&str> = [fixture.expected("command").unwrap_or("check")]
        .into_iter()
        .chain(extra_arguments)
        .collect();
    let mpcal = |extra: &[&str]| {
        mpcal_build("")
            .args(&command)
            .args(extra)
            .arg(path.file_name().unwrap_or_default())
            .run_in(path.parent().unwrap_or(path))
    };
    // Fixtures are named after diagnostic codes, which are not valid module names. A faulty expression often has no type.
    let is_relevant = |code: &str| !["module-name", "untyped"].contains(&code) || name == code;
    let json = mpcal(&["--message-format", "json"]);
    let found = String::from_utf8_lossy(&json.stderr)
        .lines()
        .filter_map(|l| {
            serde_json::from_str::<serde_json::Value>(l)
                .ok()
                .filter(|d| d["code"].as_str().is_some_and(is_relevant))
        })
        .map(|d| {
            (
                d["code"].as_str().unwrap_or_default().to_owned(),
                d["primary"]["line"].as_u64().unwrap_or_default(),
            )
        })
        .collect();
    let human = mpcal(&[]);
    // `verify` prints no blank line between the compiler's warnings and a diagnostic that it finds later.
    let mut report = String::from_utf8_lossy(&human.stderr).into_owned();
    for start in ["\nerror[", "\nwarning["] {
        let separated = format!("\n{start}");
        report = report.replace(&separated, start).replace(start, &separated);
    }
    let code = |part: &str| part.split(['[', ']']).nth(1).unwrap_or_default().to_owned();
    let parts: Vec<_> = report
        .trim_end_matches('\n')
        .split("\n\n")
        .filter(|part| is_relevant(&code(part)))
        .collect();
    let report = parts.join("\n\n") + "\n";
    let errors = report.lines().any(|l| l.starts_with("error["));
    assert_eq!(
        human.status.code(),
        Some(i32::from(errors)),
        "{name}: exit code\n{report}"
    );
    (found, report)
}

#[test]
fn each_rule_is_reported_on_its_line() {
    let mut failures = String::new();
    for fixture in Fixture::all("errors") {
        let (mut found, report) = run(&fixture);
        let Fixture {
            name, path, text, ..
        } = fixture;
        found.sort();
        let mut expected: Vec<(String, u64)> = (1..)
            .zip(text.lines())
            .flat_map(|(n, line)| {
                let marks = line
                    .split("\\* error: ")
                    .skip(1)
                    .chain(line.split("\\* warning: ").skip(1));
                marks
                    .map(move |code| {
                        (
                            code.split_whitespace()
                                .next()
                                .unwrap_or_default()
                                .to_owned(),
                            n,
                        )
                    })
                    .collect::<Vec<_>>()
            })
            .collect();
        expected.sort();
        // A rule about something that is missing from the file has no line to mark.
        if expected.is_empty() {
            assert!(
                found.iter().all(|(code, _)| *code == name) && !found.is_empty(),
                "{name}: {report}"
            );
        } else if found != expected {
            failures.push_str(&format!(
                "{name}: found {found:?}, expected {expected:?}\n{report}\n"
            ));
        }
        check_blessed(&path.with_extension("txt"), &report);
    }
    assert!(failures.is_empty(), "{failures}");
}

#[test]
fn each_code_has_a_fixture_and_an_explanation() {
    let output = mpcal_build("explain").run();
    let codes: BTreeSet<String> = String::from_utf8_lossy(&output.stdout)
        .lines()
        .map(str::to_owned)
        .collect();
    let covered: BTreeSet<String> = Fixture::all("errors")
        .into_iter()
        .map(|fixture| fixture.name)
        .collect();
    // An internal compiler error has no fixture, and the tests of mpcal-prove cover the prover's codes.
    let exempt = ["internal-error", "ghost", "not-proved", "vacuous-proof"];
    let missing: Vec<_> = codes
        .iter()
        .filter(|c| !exempt.contains(&c.as_str()) && !covered.contains(*c))
        .collect();
    assert!(missing.is_empty(), "no fixture for {missing:?}");
    for code in codes {
        let printed = mpcal_build("explain").arg(&code).run();
        assert!(
            printed.status.success() && printed.stdout.len() > 20,
            "{code}"
        );
    }
}

/// Returns the byte range of each word, string and punctuation character in a module's block. Line comments are
/// skipped.
fn tokens(text: &str) -> Vec<std::ops::Range<usize>> {
    let mut found = Vec::new();
    let mut at = text.find("--mpcal").expect("the module has a block");
    let end = text
        .find("\\* BEGIN PLUSCAL")
        .expect("the module has translation markers");
    while at < end {
        let rest = &text[at..end];
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let length = match rest.chars().next() {
            Some('"') => rest[1..].find('"').map_or(1, |n| n + 2),
            Some(c) if is_word(c) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
            Some(c) => c.len_utf8(),
            None => break,
        };
        if rest.starts_with("\\*") {
            at += rest.find('\n').unwrap_or(rest.len());
        } else {
            if !rest.starts_with(char::is_whitespace) {
                found.push(at..at + length);
            }
            at += length;
        }
    }
    found
}

/// Tests the parser's error recovery: deleting one token gives one diagnostic, and the text after it is parsed
/// normally. A missing bracket may give two or three, because it is detected only later.
#[test]
fn one_mistake_gives_one_message() {
    let mut mistakes = 0;
    let mut cascades = Vec::new();
    for name in ["macros", "procedures", "mapping_forms", "choices"] {
        let text = fs::read_to_string(fixtures("models").join(format!("{name}.tla")))
            .expect("the fixture can be read");
        for token in tokens(&text) {
            let broken = format!("{}{}", &text[..token.start], &text[token.end..]);
            let Err(report) = mpcal_build::parse(name, &broken) else {
                continue;
            };
            mistakes += 1;
            let report = report.to_string();
            let messages = report.matches("error[").count();
            assert!(messages <= 3, "without `{}`:\n{report}", &text[token]);
            if messages > 1 {
                cascades.push(format!("without `{}`:\n{report}\n", &text[token]));
            }
        }
    }
    assert!(
        mistakes > 300 && cascades.len() * 25 < mistakes,
        "{} of {mistakes}:\n{}",
        cascades.len(),
        cascades.join("\n")
    );
}
