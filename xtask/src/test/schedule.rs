//! The division of the tests into the first tier, the core and the shards.
//!
//! CI has time for the first tier, the core and one shard, which the commit's hash selects. A test that this file does
//! not name is in the core, so a new target cannot be forgotten.

use std::collections::BTreeMap;

use super::tools::Tool;
use crate::repository::{command, stdout};

use self::Group::{Core, First, Shard};

/// The number of shards, which are numbered from 1.
pub(super) const SHARD_COUNT: u8 = 9;

/// The shard that writes the page of a failed simulation. `.ci/run` runs the browser tests after it.
const PAGE_SHARD: u8 = 7;

/// The group of each test executable, by the start of its root source path. The first row that matches applies.
///
/// The jobs start in this order. The longest come first, so that a run does not end with one job on its own.
const EXECUTABLES: &[(&str, Group)] = &[
    ("tests/tests/checker/", Shard(1)),
    ("tests/tests/compiler/", Shard(2)),
    ("mpcal-raft/tests/replicas/", Shard(4)),
    ("mpcal-raft/tests/node", Shard(8)),
    ("mpcal-build/tests/configuration.rs", First),
    ("tests/deployment/tests/", Shard(3)),
    ("raftkv/tests/simulated.rs", Shard(4)),
    ("tests/tests/repository/", Core),
    ("mpcal-runtime/tests/library/", First),
    ("mpcal-build/tests/tlc_output.rs", Shard(5)),
    ("tests/tests/runtime/", Shard(3)),
    ("raftkv/tests/etcd/", Shard(6)),
    ("mpcal-build/tests/distributed.rs", Shard(5)),
    ("tests/tests/growth.rs", Shard(5)),
    ("examples/scheduler/", Core),
    ("raftkv/tests/faults/", Shard(4)),
    ("raftkv/tests/processes.rs", Shard(4)),
    ("mpcal-build/tests/differences.rs", Shard(5)),
    ("mpcal-build/tests/nodes/", Shard(5)),
    ("mpcal-build/tests/untyped.rs", Shard(5)),
    ("mpcal-build/tests/ordinary_files.rs", Shard(5)),
    ("tests/tests/hostile.rs", Shard(3)),
    ("tests/tests/leaks.rs", Shard(3)),
    ("tests/tests/idle.rs", Shard(3)),
    ("tests/macros/tests/", First),
    ("mpcal-build/tests/crates.rs", First),
    ("mpcal-compiler/tests/", First),
    ("mpcal-macros/tests/", First),
    // Unit tests are quick to run, but compile their whole crate again.
    ("mpcal-check/src/", Shard(9)),
    ("mpcal-compiler/src/", Shard(9)),
    ("mpcal-exec/src/", Shard(9)),
    ("mpcal-tools/src/", Shard(9)),
    ("mpcal-raft/src/", Shard(9)),
    ("mpcal-runtime/src/", Shard(7)),
    ("mpcal-sim/src/", Shard(7)),
    ("mpcal-values/src/", Shard(9)),
    ("raftkv/src/", Shard(6)),
    ("examples/", Shard(6)),
];

/// The tests that are in a shard other than the rest of their executable: its root source file, their filters, and the
/// shard. An executable has at most one row.
const SPLITS: [(&str, &str, u8); 4] = [
    (
        "mpcal-build/tests/configuration.rs",
        "crashes:: growth:: metamorphic:: reductions::",
        5,
    ),
    (
        "mpcal-runtime/tests/library/main.rs",
        "accounts:: large_values:: rings:: schema_edits:: serializability:: starvation:: wakeups::",
        3,
    ),
    (
        "tests/tests/checker/main.rs",
        "pages:: raftkv:: replicated_log::",
        PAGE_SHARD,
    ),
    (
        "tests/tests/repository/main.rs",
        "book::documented_commands build_cost::a_program examples::",
        6,
    ),
];

/// The tests that `cargo test` ignores because they need a tool: the tool, the start of an executable's root source
/// path, the filter and the group.
const TOOL_TESTS: [(Tool, &str, &str, Group); 6] = [
    (
        Tool::Z3,
        "mpcal-prove/",
        "--skip=corpus --skip=slow",
        Shard(8),
    ),
    (
        Tool::Z3,
        "mpcal-build/tests/configuration.rs",
        "proofs::",
        Core,
    ),
    (
        Tool::Git,
        "mpcal-build/tests/crates.rs",
        "imports_from_git",
        Core,
    ),
    (
        Tool::Openssl,
        "raftkv/tests/etcd/",
        "certificates::",
        Shard(6),
    ),
    (
        Tool::Etcdctl,
        "raftkv/tests/etcd/",
        "--exact session::etcdctl_session_matches_the_documentation",
        Shard(6),
    ),
    (
        Tool::Tlc,
        "tests/tests/compiler/",
        "--exact syntax::a_corpus_is_parsed_as_sany_parses_it",
        Shard(2),
    ),
];

/// A set of tests that run on the same occasions.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Group {
    /// The tests that need only Rust and are quick to compile. Every run has them.
    First,
    /// The further tests of every CI run, among them the doctests and the compatibility tests.
    Core,
    /// Tests that CI runs for one in [`SHARD_COUNT`] commits.
    Shard(u8),
}

/// The groups of one run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Selection {
    FirstTier,
    /// The first tier, the core and the shard with this number.
    WithShard(u8),
    All,
}

impl Selection {
    fn includes(self, group: Group) -> bool {
        match self {
            Self::FirstTier => group == First,
            Self::WithShard(number) => [First, Core, Shard(number)].contains(&group),
            Self::All => true,
        }
    }

    /// Returns the arguments that select this run's tests in the executable with the root source file `source`, or
    /// `None` if the run has none of them.
    pub(super) fn arguments(self, source: &str) -> Option<Vec<String>> {
        let has_rest = self.includes(group(source));
        let Some((_, filters, shard)) = SPLITS.iter().find(|(file, ..)| *file == source) else {
            return has_rest.then(Vec::new);
        };

        let filters = filters.split(' ');
        match (has_rest, self.includes(Shard(*shard))) {
            (true, true) => Some(Vec::new()),
            (true, false) => Some(filters.map(|filter| format!("--skip={filter}")).collect()),
            (false, true) => Some(filters.map(str::to_owned).collect()),
            (false, false) => None,
        }
    }

    /// Returns the tool, the start of the source path and the filter for each of this run's [`TOOL_TESTS`].
    pub(super) fn tool_tests(self) -> impl Iterator<Item = (Tool, &'static str, &'static str)> {
        TOOL_TESTS
            .into_iter()
            .filter(move |(.., group)| self.includes(*group))
            .map(|(tool, start, filter, _)| (tool, start, filter))
    }

    /// Describes the tests that this run leaves out, and how to run them.
    pub(super) fn left_out(self) -> Vec<String> {
        if self == Self::FirstTier {
            let second = "the second tier, with the unit tests, the doctests, the compatibility tests and the tests of \
                          clusters, TLC and z3; `cargo xtask test --all` runs it";
            return vec![second.to_owned()];
        }

        let mut shards = shard_contents();
        shards.retain(|number, _| !self.includes(Shard(*number)));
        let describe = |(number, contents): (u8, Vec<String>)| {
            let contents = contents.join(", ");
            format!("{contents}; `cargo xtask test --shard {number}` or `--all` runs them")
        };
        shards.into_iter().map(describe).collect()
    }
}

/// Returns the position of an executable's job in the queue.
pub(super) fn rank(source: &str) -> usize {
    let row = EXECUTABLES
        .iter()
        .position(|(start, _)| source.starts_with(start));
    row.unwrap_or(EXECUTABLES.len())
}

fn group(source: &str) -> Group {
    EXECUTABLES.get(rank(source)).map_or(Core, |row| row.1)
}

/// Returns a description of the tests in each shard.
fn shard_contents() -> BTreeMap<u8, Vec<String>> {
    let mut shards: BTreeMap<u8, Vec<String>> = BTreeMap::new();
    let mut add = |group, tests| {
        if let Shard(number) = group {
            shards.entry(number).or_default().push(tests);
        }
    };

    for (start, group) in EXECUTABLES {
        let is_split = SPLITS.iter().any(|(file, ..)| file.starts_with(start));
        let part = if is_split { "most of " } else { "" };
        add(*group, format!("{part}{start}"));
    }
    for (file, filters, shard) in SPLITS {
        add(Shard(shard), format!("{file} ({filters})"));
    }
    for (tool, start, _, group) in TOOL_TESTS {
        add(group, tool.job_name(start));
    }
    shards
}

/// Returns the shard that CI runs for the current commit, or the first shard outside a git repository.
pub(crate) fn shard_of_head() -> u8 {
    let hash = stdout(&mut command("git", "rev-parse HEAD")).ok();
    hash.as_deref().and_then(shard_of).unwrap_or(1)
}

fn shard_of(hash: &str) -> Option<u8> {
    let number = u32::from_str_radix(hash.get(..8)?, 16).ok()?;
    u8::try_from(number % u32::from(SHARD_COUNT) + 1).ok()
}

#[cfg(test)]
mod tests {
    use super::super::targets::Targets;
    use super::*;

    fn sources() -> Vec<String> {
        let tests = Targets::read().unwrap().tests;
        tests.into_iter().map(|target| target.source).collect()
    }

    fn ci_runs() -> impl Iterator<Item = Selection> {
        (1..=SHARD_COUNT).map(Selection::WithShard)
    }

    #[test]
    fn every_row_names_a_target() {
        let sources = sources();
        for (index, (start, _)) in EXECUTABLES.iter().enumerate() {
            let applies = sources.iter().any(|source| rank(source) == index);
            assert!(applies, "the row of {start} applies to no test target");
        }
        for (file, ..) in SPLITS {
            assert!(sources.contains(&file.to_owned()), "{file} is missing");
        }
    }

    #[test]
    fn every_shard_is_selected_by_some_commit() {
        let turns = (0..SHARD_COUNT).map(|number| shard_of(&format!("{number:08x}ffff")).unwrap());
        assert!(turns.eq(shard_contents().into_keys()));
        assert_eq!(shard_of("HEAD"), None);
    }

    #[test]
    fn a_split_executable_runs_each_test_in_one_of_two_shards() {
        let source = "tests/tests/checker/main.rs";
        let arguments = |selection: Selection| Some(selection.arguments(source)?.join(" "));

        assert_eq!(
            arguments(Selection::WithShard(1)).unwrap(),
            "--skip=pages:: --skip=raftkv:: --skip=replicated_log::"
        );
        assert_eq!(
            arguments(Selection::WithShard(PAGE_SHARD)).unwrap(),
            "pages:: raftkv:: replicated_log::"
        );
        assert_eq!(arguments(Selection::WithShard(2)), None);
        assert_eq!(arguments(Selection::All).unwrap(), "");
    }

    #[test]
    fn every_ci_run_has_the_compatibility_tests() {
        let promises = ["compat", "fingerprint"];
        for source in sources() {
            if promises.iter().any(|name| source.contains(name)) {
                let is_whole = |run: Selection| run.arguments(&source) == Some(Vec::new());
                assert!(ci_runs().all(is_whole), "{source} rotates");
            }
        }
    }

    #[test]
    fn a_run_builds_the_executables_of_its_tool_tests() {
        let sources = sources();
        for run in ci_runs() {
            for (_, start, _) in run.tool_tests() {
                let mut needed = sources.iter().filter(|source| source.starts_with(start));
                assert!(needed.all(|source| run.arguments(source).is_some()));
            }
        }
    }

    #[test]
    fn the_script_tests_the_page_after_its_shard() {
        let script = include_str!("../../../.ci/run");
        assert!(script.contains(&format!("\npage_shard={PAGE_SHARD}\n")));
    }

    /// `--test NAME` selects that name in every package.
    #[test]
    fn the_first_tier_builds_no_target_of_the_second() {
        let tests = Targets::read().unwrap().tests;
        let (first, second): (Vec<_>, Vec<_>) = tests
            .iter()
            .partition(|target| group(&target.source) == First);
        for target in second {
            let is_selected = first.iter().any(|first| first.name == target.name);
            assert!(!is_selected, "rename {}", target.source);
        }
    }
}
