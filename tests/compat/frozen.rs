//! Assertions against the flags and JSON outputs that were recorded from earlier releases.
//!
//! The tests of `mpcal-build`, `raftkv` and this crate include this file.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

/// Asserts that a program accepts each line of a file as its arguments. Quotes group words.
pub fn assert_accepts_flags(program: &str, file: &Path) {
    // The parser stops at `--help`, but only after it has accepted everything before it.
    let accepts = |line: &str| {
        let parts = line.split('"').enumerate();
        let words = parts.flat_map(|(n, part)| {
            if n % 2 == 1 {
                vec![part]
            } else {
                part.split_whitespace().collect()
            }
        });
        Command::new(program)
            .args(words)
            .arg("--help")
            .output()
            .unwrap()
            .status
            .success()
    };
    let lines = fs::read_to_string(file).unwrap();
    let rejected: Vec<_> = lines.lines().filter(|line| !accepts(line)).collect();
    assert!(rejected.is_empty(), "no longer accepted: {rejected:#?}");
    assert!(
        lines.lines().count() > 50
            && !accepts("--no-such-flag")
            && !accepts("completions no-such-shell")
    );
}

/// Parses a sequence of JSON documents.
pub fn documents(text: &str) -> Vec<Value> {
    let parsed = serde_json::Deserializer::from_str(text)
        .into_iter()
        .collect::<Result<_, _>>();
    parsed.unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// Asserts that `output` has every field of a recorded output, with the same JSON type.
pub fn assert_has_fields(output: &str, recorded: &Path) {
    let current = fields(output);
    let frozen = fields(&fs::read_to_string(recorded).unwrap());
    let missing: Vec<_> = frozen.difference(&current).collect();
    assert!(
        !frozen.is_empty() && missing.is_empty(),
        "{}: {missing:#?} missing from {output}",
        recorded.display()
    );
}

/// Returns the path and the type of each value, such as `.behaviour[].step.label: string`.
fn fields(text: &str) -> BTreeSet<String> {
    fn collect(path: &str, value: &Value, found: &mut BTreeSet<String>) {
        let kind = match value {
            Value::Null => None,
            Value::Bool(_) => Some("boolean"),
            Value::Number(_) => Some("number"),
            Value::String(_) => Some("string"),
            Value::Array(items) => {
                items
                    .iter()
                    .for_each(|item| collect(&format!("{path}[]"), item, found));
                Some("array")
            }
            Value::Object(fields) => {
                fields
                    .iter()
                    .for_each(|(name, field)| collect(&format!("{path}.{name}"), field, found));
                Some("object")
            }
        };
        found.insert(path.to_owned());
        found.extend(kind.map(|kind| format!("{path}: {kind}")));
    }
    let mut found = BTreeSet::new();
    documents(text)
        .iter()
        .for_each(|document| collect("", document, &mut found));
    found
}

/// Copies a directory with everything in it.
pub fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        if entry.path().is_dir() {
            copy_directory(&entry.path(), &to.join(entry.file_name()));
        } else {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}
