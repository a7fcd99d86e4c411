//! A test fixture: a temporary directory with model files, in which tests run `mpcal-build`.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Stdio;

use mpcal_test_support::{CommandExt, OutputExt, mpcal_build};

pub(crate) struct Project(tempfile::TempDir);

impl Project {
    /// Creates a directory with the given files, as pairs of relative path and contents. A file named `stdin` becomes
    /// the standard input of each command.
    pub(crate) fn new(files: &[(&str, &str)]) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        for (name, text) in files {
            let path = project.path(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        project
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs `mpcal-build`, and returns its exit code and its whole output.
    pub(crate) fn run(&self, arguments: &str) -> (Option<i32>, String) {
        mpcal_build(arguments)
            .stdin(File::open(self.path("stdin")).map_or(Stdio::null(), Stdio::from))
            .run_in(self.0.path())
            .code_and_text()
    }

    /// Runs `mpcal-build`, asserts that it exits with `code` and that its output contains `part`, and returns the whole
    /// output.
    #[track_caller]
    pub(crate) fn expect(&self, arguments: &str, code: i32, part: &str) -> String {
        let (found, text) = self.run(arguments);
        assert!(
            found == Some(code) && text.contains(part),
            "`{arguments}`: expected exit code {code} and {part:?}, found {found:?}:\n{text}"
        );
        text
    }
}
