//! Discovery of the models in `tests/fixtures`, and parsing of their expectations.
//!
//! A fixture states its expectations in comment lines before the module header:
//!
//! ```text
//! \* states: 18
//! \* rust: ends with variables.out.load() == 2
//! ---- MODULE merge_either ----
//! ```

use std::fs;
use std::path::{Path, PathBuf};

/// A kind of expectation that the fixtures in one folder may state.
struct ExpectationKey {
    folder: &'static str,
    name: &'static str,
    /// The syntax of the value, as shown in error messages.
    form: &'static str,
    meaning: &'static str,
}

const KEYS: &[ExpectationKey] = &[
    ExpectationKey {
        folder: "models",
        name: "states",
        form: "NUMBER",
        meaning: "how many distinct states TLC and the interpreter find",
    },
    ExpectationKey {
        folder: "models",
        name: "rust",
        form: "ends | ends with CONDITION | may not end: REASON",
        meaning: "how a run of the generated Rust ends; CONDITION is a Rust expression over `variables`",
    },
    ExpectationKey {
        folder: "models",
        name: "long",
        form: "REASON",
        meaning: "why the translation is more than 1.5 times as long as the model",
    },
    ExpectationKey {
        folder: "compile",
        name: "constants",
        form: "NAME = VALUE …",
        meaning: "the values of the constants for a run, if the model has no configuration file",
    },
    ExpectationKey {
        folder: "environment",
        name: "states",
        form: "NUMBER",
        meaning: "TLC's number of distinct states",
    },
    ExpectationKey {
        folder: "environment",
        name: "verdict",
        form: "success | deadlock | liveness",
        meaning: "TLC's verdict",
    },
    ExpectationKey {
        folder: "plain",
        name: "unexplored",
        form: "REASON",
        meaning: "why only TLC explores the model",
    },
    ExpectationKey {
        folder: "errors",
        name: "command",
        form: "NAME",
        meaning: "the command that reports the diagnostic, if `check` does not",
    },
    ExpectationKey {
        folder: "errors",
        name: "check",
        form: "ARGUMENTS",
        meaning: "extra arguments for `mpcal-build check`",
    },
];

/// A test model and its expectations.
pub struct Fixture {
    /// The subfolder of `tests/fixtures` that contains the model.
    folder: &'static str,
    /// The path of the model.
    pub path: PathBuf,
    /// The file name without its extension.
    pub name: String,
    /// The contents of the file.
    pub text: String,
    expectations: Vec<(&'static str, String)>,
}

/// The expected outcome of running a fixture's generated Rust.
pub enum ExpectedEnd {
    /// All processes terminate. The Rust condition, if given, must then hold of `variables`.
    Ends(Option<String>),
    /// The model may run forever or block.
    MayNotEnd,
}

impl Fixture {
    /// Returns the fixtures in `folder`, sorted by path. Files named `*_twin.tla` are excluded.
    ///
    /// # Panics
    /// If the folder has no models, or a model cannot be read or states an unknown expectation.
    #[must_use]
    pub fn all(folder: &'static str) -> Vec<Self> {
        let directory = directory(folder);
        let entries =
            fs::read_dir(&directory).unwrap_or_else(|e| panic!("{}: {e}", directory.display()));
        let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
        paths.sort();
        let models = paths
            .iter()
            .filter(|path| path.extension().is_some_and(|ending| ending == "tla"));
        let originals = models.filter(|path| !path.to_string_lossy().ends_with("_twin.tla"));
        let all: Vec<Self> = originals.map(|path| Self::read(folder, path)).collect();
        assert!(
            !all.is_empty(),
            "there are no models in {}",
            directory.display()
        );
        all
    }

    /// Returns the fixture `name` in `folder`.
    ///
    /// # Panics
    /// If the model cannot be read or states an unknown expectation.
    #[must_use]
    pub fn one(folder: &'static str, name: &str) -> Self {
        Self::read(folder, &directory(folder).join(name).with_extension("tla"))
    }

    fn read(folder: &'static str, path: &Path) -> Self {
        let text = fs::read_to_string(path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        let name = path
            .file_stem()
            .expect("a file has a name")
            .to_string_lossy()
            .into_owned();
        let mut fixture = Self {
            folder,
            path: path.to_owned(),
            name,
            text,
            expectations: Vec::new(),
        };
        let lines: Vec<String> = fixture
            .text
            .lines()
            .map_while(|l| l.strip_prefix("\\* "))
            .map(str::to_owned)
            .collect();
        for line in lines {
            let expectation = fixture.expectation(&line);
            fixture.expectations.push(expectation);
        }
        fixture
    }

    /// Parses a comment line before the module header into a key and a value.
    fn expectation(&self, line: &str) -> (&'static str, String) {
        let keys = || KEYS.iter().filter(|key| key.folder == self.folder);
        let parsed = line
            .split_once(": ")
            .and_then(|(name, value)| Some((keys().find(|key| key.name == name)?, value)));
        let Some((key, value)) = parsed else {
            let forms: String = keys().map(|key| format!("\n    {}", key.line())).collect();
            panic!(
                "{}: `\\* {line}` before the module header is not an expectation; use one of{forms}",
                self.path.display()
            )
        };
        (key.name, value.trim().to_owned())
    }

    /// Returns the value of the expectation `name`, or `None` if the fixture does not state it.
    #[must_use]
    pub fn expected(&self, name: &str) -> Option<&str> {
        self.expectations
            .iter()
            .find(|(key, _)| *key == name)
            .map(|(_, value)| value.as_str())
    }

    /// Returns the value of the mandatory expectation `name`.
    ///
    /// # Panics
    /// If the fixture does not state it. The message shows the line to add.
    #[must_use]
    pub fn required(&self, name: &str) -> &str {
        self.expected(name)
            .unwrap_or_else(|| panic!("{}", self.missing_message(name)))
    }

    /// Returns the error message for a missing or malformed expectation `name`. The message shows the line to add.
    #[must_use]
    pub fn missing_message(&self, name: &str) -> String {
        let key = KEYS
            .iter()
            .find(|key| key.folder == self.folder && key.name == name);
        let line = key.expect("the expectation is listed in `KEYS`").line();
        format!(
            "{}: add this line before the module header:\n    {line}",
            self.path.display()
        )
    }

    /// Returns the expected number of distinct states.
    ///
    /// # Panics
    /// If the `states` expectation is missing or is not a number.
    #[must_use]
    pub fn states(&self) -> usize {
        let digits = self.required("states").replace('_', "");
        digits
            .parse()
            .unwrap_or_else(|_| panic!("{}", self.missing_message("states")))
    }

    /// Parses the `rust` expectation. Returns `None` if it is missing or malformed.
    #[must_use]
    pub fn expected_end(&self) -> Option<ExpectedEnd> {
        let value = self.expected("rust")?;
        match (value, value.strip_prefix("ends with ")) {
            ("ends", _) => Some(ExpectedEnd::Ends(None)),
            (_, Some(condition)) => Some(ExpectedEnd::Ends(Some(condition.to_owned()))),
            _ => value
                .starts_with("may not end: ")
                .then_some(ExpectedEnd::MayNotEnd),
        }
    }

    /// Returns the path of the model's TLC configuration, or `None` if there is no such file.
    #[must_use]
    pub fn configuration(&self) -> Option<PathBuf> {
        Some(self.path.with_extension("cfg")).filter(|path| path.is_file())
    }
}

fn directory(folder: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("fixtures")
        .join(folder)
}

impl ExpectationKey {
    /// Returns a template of the expectation's line, followed by its meaning.
    fn line(&self) -> String {
        format!("\\* {}: {}   ({})", self.name, self.form, self.meaning)
    }
}

#[cfg(test)]
mod tests {
    use super::{ExpectedEnd, Fixture};

    fn read(text: &str) -> Fixture {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let path = directory.path().join("m.tla");
        std::fs::write(&path, text).expect("a file can be written");
        Fixture::read("models", &path)
    }

    #[test]
    fn expectations_are_read_before_the_module_header() {
        let fixture = read(
            "\\* states: 7\n\\* rust: ends with x == 1\n---- MODULE m ----\n\\* long: is a comment\n====\n",
        );
        assert_eq!((fixture.states(), fixture.expected("long")), (7, None));
        assert!(
            matches!(fixture.expected_end(), Some(ExpectedEnd::Ends(Some(condition))) if condition == "x == 1")
        );
    }

    #[test]
    #[should_panic(
        expected = "m.tla: add this line before the module header:\n    \\* states: NUMBER   (how many"
    )]
    fn missing_expectation_shows_the_line_to_add() {
        let _ = read("---- MODULE m ----\n====\n").states();
    }

    #[test]
    #[should_panic(
        expected = "m.tla: add this line before the module header:\n    \\* states: NUMBER"
    )]
    fn malformed_expectation_shows_the_line_to_add() {
        let _ = read("\\* states: many\n====\n").states();
    }

    #[test]
    #[should_panic(
        expected = "`\\* state: 7` before the module header is not an expectation; use one of\n    \\* states: NUMBER"
    )]
    fn unknown_expectation_is_rejected() {
        read("\\* state: 7\n====\n");
    }

    #[test]
    fn malformed_rust_expectation_is_none() {
        assert!(read("\\* rust: perhaps\n====\n").expected_end().is_none());
        assert!(matches!(
            read("\\* rust: may not end: why\n====\n").expected_end(),
            Some(ExpectedEnd::MayNotEnd)
        ));
    }
}
