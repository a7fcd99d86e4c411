//! The old and the new executable of a rolling upgrade, and a record of which one each node has run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// One program, built from the last release and from this tree.
pub struct Releases {
    /// The executable of the last release.
    pub old: PathBuf,
    /// The executable of this tree.
    pub new: PathBuf,
    observed: BTreeMap<usize, Vec<PathBuf>>,
}

impl Releases {
    /// Pairs the executable `name` in the directory `OLD_PROGRAMS` with `new`.
    pub fn find(name: &str, new: impl AsRef<Path>) -> Self {
        let directory = env::var_os("OLD_PROGRAMS")
            .expect("this test needs OLD_PROGRAMS: run `cargo xtask nightly upgrades`");
        let [old, new] = [&Path::new(&directory).join(name), new.as_ref()].map(|path| {
            fs::canonicalize(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
        });
        assert!(
            fs::read(&old).ok() != fs::read(&new).ok(),
            "{} is this tree's program",
            old.display()
        );

        Self {
            old,
            new,
            observed: BTreeMap::new(),
        }
    }

    /// Records the executable that `/proc` shows for the running process of `node`.
    pub fn observe(&mut self, node: usize, process_id: u32) {
        let program = fs::read_link(format!("/proc/{process_id}/exe"))
            .unwrap_or_else(|error| panic!("node {node} is not running: {error}"));
        let programs = self.observed.entry(node).or_default();
        programs.push(program);
        programs.dedup();
    }

    /// Asserts that each of `node_count` nodes was observed with the old executable, and then with the new one.
    #[track_caller]
    pub fn assert_upgraded(&self, node_count: usize) {
        let expected = (0..node_count).map(|node| (node, vec![self.old.clone(), self.new.clone()]));
        assert_eq!(self.observed, BTreeMap::from_iter(expected));
    }
}
