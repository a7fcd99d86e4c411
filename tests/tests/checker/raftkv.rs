//! Mutation tests of the raftkv model: `mpcal-build verify` and TLC both find each injected Raft bug, and the
//! counterexample of `verify` is no longer than TLC's.
//!
//! CI searches only for the bugs that are quick to find. TLC checks the others only if `ALL_FAULTS` is set.
//! `verified.rs` compares the correct model with TLC.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::checkers::assert_reduce_agrees;
use mpcal_tests::tier::{is_nightly, scale};
use mpcal_tests::{Tools, copy_of_models, files, mpcal_build, root};
use serde_json::Value;

/// A bug that is injected into the model by replacing a piece of its text.
struct Fault {
    /// A description of the bug, for test output.
    description: &'static str,
    /// The name of the configuration that exposes the bug.
    config: &'static str,
    /// Constants to override in that configuration, as names and values.
    constants: &'static [(&'static str, &'static str)],
    text: &'static str,
    replacement: &'static str,
    /// The invariant or action property that the bug violates.
    violates: &'static str,
}

const FAULTS: &[Fault] = &[
    Fault {
        description: "half of the members are a quorum",
        config: "raftkv",
        constants: &[("NumServers", "4"), ("Founders", "4"), ("Crashes", "0")],
        text: "2 * Cardinality(servers \\cap members) > Cardinality(members)",
        replacement: "2 * Cardinality(servers \\cap members) >= Cardinality(members)",
        violates: "NothingCanBeUndone",
    },
    Fault {
        description: "a vote does not survive a crash",
        config: "raftkv",
        constants: &[],
        text: "await crash;",
        replacement: "await crash; vote := Nobody;",
        violates: "ElectionSafety",
    },
    Fault {
        description: "an entry of an old term is committed by counting replicas",
        config: "old-terms",
        constants: &[],
        text: "index > commit /\\ TermAt(snapshot, all, index) = term",
        replacement: "index > commit",
        violates: "NothingCanBeUndone",
    },
    Fault {
        description: "a leader answers before it has written to its disk",
        config: "raftkv",
        constants: &[],
        text: "(self :> Last(snapshot, log)) @@ match",
        replacement: "(self :> Last(snapshot, all)) @@ match",
        violates: "CommittedIsOnDisk",
    },
    Fault {
        description: "a leader reads without confirming its leadership",
        config: "reads",
        constants: &[],
        text: ">= read.round",
        replacement: ">= 0",
        violates: "Linearizable",
    },
    Fault {
        description: "a session forgets that a command was applied",
        config: "sessions",
        constants: &[],
        text: " \\/ IsDone(machine, request) \\/",
        replacement: " \\/",
        violates: "Linearizable",
    },
    Fault {
        description: "a command is applied although its session may have been evicted",
        config: "forgotten",
        constants: &[],
        text: " \\/ request.seen < machine.forgotten THEN",
        replacement: " THEN",
        violates: "Linearizable",
    },
    Fault {
        description: "a pre-vote counts as a vote",
        config: "pre-vote",
        constants: &[],
        text: "m.granted /\\ m.term = term /\\ m.ballot = ballot",
        replacement: "m.granted /\\ m.ballot = ballot",
        violates: "ElectionSafety",
    },
    Fault {
        description: "a server votes although it has granted a lease",
        config: "leases",
        constants: &[],
        text: "/\\ free \\/ m.inSpite",
        replacement: "/\\ TRUE",
        violates: "Linearizable",
    },
    Fault {
        description: "a leader relies on its lease after starting a leadership transfer",
        config: "lease-transfer",
        constants: &[],
        text: "handing := TRUE;",
        replacement: "skip;",
        violates: "Linearizable",
    },
    Fault {
        description: "a leader that nobody answers keeps leading",
        config: "quorum",
        constants: &[],
        text: "if (IsQuorum(active \\cup {self}, configuration.voters))",
        replacement: "if (TRUE)",
        violates: "UnheardLeaderStepsDown",
    },
    Fault {
        description: "the vote of a wiped member counts",
        config: "lost-disk",
        constants: &[],
        text: "DiskOf(configuration, s) = disk \\/ (",
        replacement: "DiskOf(configuration, s) # 0 \\/ (",
        violates: "DiskLossUndoesNothing",
    },
    Fault {
        description: "a late response binds a new member to the disk of a removed one",
        config: "membership/late-response",
        constants: &[],
        text: " /\\ m.round >= resent[m.from];",
        replacement: ";",
        violates: "OnlyTheNewDiskIsBound",
    },
    Fault {
        description: "a returning server is bound while it can still be dismissed",
        config: "membership/old-server",
        constants: &[],
        text: "returning => m.fits /\\ m.index >= configuration.index",
        replacement: "TRUE",
        violates: "HaltsAreJustified",
    },
    Fault {
        description: "a returning server is promoted before it is bound",
        config: "membership/readmission",
        constants: &[],
        text: " \\cup silent /\\ DiskOf(configuration, s) # 0",
        replacement: " \\cup silent",
        violates: "VotersAreBound",
    },
    Fault {
        description: "a returning learner campaigns",
        config: "membership/readmission",
        constants: &[],
        text: "configuration.retired /\\ self \\notin DOMAIN configuration.members",
        replacement: "configuration.retired",
        violates: "LearnersDoNotLead",
    },
    Fault {
        description: "half of the peers can halt a readmitted server",
        config: "membership/new-server",
        constants: &[],
        text: "objectors = Servers \\ {s}",
        replacement: "2 * Cardinality(objectors) >= NumServers - 1",
        violates: "ReadmittedServersRun",
    },
    Fault {
        description: "a forwarded change applies to any configuration",
        config: "membership/forwarded",
        constants: &[],
        text: "order.base \\in {0, configuration.index}",
        replacement: "TRUE",
        violates: "ChangesKeepTheirBase",
    },
    Fault {
        description: "a member that no leader has reached is taken for a wiped one",
        config: "founding",
        constants: &[],
        text: "envelope.yourDisk # 0 /\\ ",
        replacement: "",
        violates: "OnlyLossesHalt",
    },
    Fault {
        description: "an old copy of a disk catches up unnoticed",
        config: "old-copy",
        constants: &[],
        text: "envelope.yourIndex > Last(snapshot, log)",
        replacement: "FALSE",
        violates: "LossIsNotHidden",
    },
    Fault {
        description: "a leader that has lost a committed entry replaces the last copy",
        config: "lost-commit",
        constants: &[],
        text: "(/\\ message.term >= term",
        replacement: "(/\\ FALSE",
        violates: "CommittedEntriesStay",
    },
    Fault {
        description: "a follower answers a read before it has applied the read index",
        config: "forwarding",
        constants: &[],
        text: "[round |-> 0, from |-> m.index,",
        replacement: "[round |-> 0, from |-> 0,",
        violates: "Linearizable",
    },
    Fault {
        description: "the leader answers the clients of a follower",
        config: "forwarding",
        constants: &[],
        text: "entry.origin = self",
        replacement: "entry.origin # Nobody",
        violates: "AnswersFollowApplying",
    },
    Fault {
        description: "the window is bounded only in entries",
        config: "bytes",
        constants: &[],
        text: "Last(snapshot, all), Window, WindowBytes)]",
        replacement: "Last(snapshot, all), Window, 99)]",
        violates: "MessagesAreBounded",
    },
    Fault {
        description: "a leader claims that its disk holds entries which only its followers have",
        config: "heartbeats",
        constants: &[],
        text: "match @@ (self :> Last(snapshot, log))",
        replacement: "match @@ (self :> commit)",
        violates: "OnlyLossesHalt",
    },
    Fault {
        description: "group commit never releases its entries",
        config: "batching",
        constants: &[],
        text: "change <= applied /\\ applied < Last(snapshot, log)",
        replacement: "change <= applied",
        violates: "EveryoneIsAnswered",
    },
];

/// Returns `true` if TLC takes a long time to find the bug.
fn is_long(fault: &Fault) -> bool {
    !matches!(
        fault.config,
        "sessions"
            | "pre-vote"
            | "quorum"
            | "old-copy"
            | "forwarding"
            | "bytes"
            | "lost-disk"
            | "heartbeats"
            | "batching"
            | "membership/old-server"
            | "membership/new-server"
            | "membership/forwarded"
    )
}

fn example() -> PathBuf {
    root().join("raftkv")
}

/// The module that adds a history variable to the model, relative to [`example`].
const MEMBERS: &str = "membership/Members.tla";

/// Returns the module that `run.cfg` configures in a directory from [`prepare`].
fn main_module(directory: &Path) -> &'static str {
    let config =
        fs::read_to_string(directory.join("run.cfg")).expect("the configuration can be read");
    if config.contains("MembersSpec") {
        "Members.tla"
    } else {
        "raftkv.tla"
    }
}

/// Creates a directory with the faulty model and `run.cfg`, the bug's configuration with its constants overridden.
fn prepare(fault: &Fault) -> tempfile::TempDir {
    let directory = copy_of_models(&example());
    fs::copy(
        example().join(MEMBERS),
        directory.path().join("Members.tla"),
    )
    .expect("the module can be copied");

    let mut changed_count = 0;
    for module in ["Raft.tla", "store.tla", "Members.tla"].map(|name| directory.path().join(name)) {
        let text = fs::read_to_string(&module).expect("the model can be read");
        let broken = text.replacen(fault.text, fault.replacement, 1);
        changed_count += usize::from(text != broken);
        fs::write(module, broken).expect("a file can be written");
    }
    assert_eq!(
        changed_count, 1,
        "{}: the fault no longer fits the model",
        fault.description
    );
    let settings = fs::read_to_string(example().join(format!("{}.cfg", fault.config)))
        .expect("the configuration can be read");
    let change_setting = |line: &str| {
        let changed = fault
            .constants
            .iter()
            .find(|(name, _)| line.trim().starts_with(&format!("{name} =")));
        changed.map_or_else(
            || line.to_owned(),
            |(name, value)| format!("  {name} = {value}"),
        ) + "\n"
    };
    fs::write(
        directory.path().join("run.cfg"),
        settings.lines().map(change_setting).collect::<String>(),
    )
    .expect("a file can be written");
    directory
}

/// Translates the model in `directory` to TLA+.
fn translate(directory: &Path) {
    let translated = mpcal_build("tla raftkv.tla").run_in(directory);
    translated.assert_success();
}

/// Runs `mpcal-build verify` on the model in `directory`, asserts that it fails, and returns its JSON report.
fn verify(directory: &Path, flags: &[&str]) -> Value {
    let arguments = [
        "verify",
        "--allow-deadlock",
        "--message-format",
        "json",
        "--config",
        "run.cfg",
        main_module(directory),
    ];
    let output = mpcal_build("")
        .args(arguments)
        .args(flags)
        .run_in(directory);
    output.assert_exit(1, "");
    serde_json::from_slice(&output.stdout).expect("the output is JSON")
}

fn each_injected_raft_bug_is_found(tools: Option<&Tools>) {
    let checks_all = std::env::var_os("ALL_FAULTS").is_some();
    for fault in FAULTS {
        let directory = prepare(fault);
        if is_long(fault) && !checks_all && !is_nightly() {
            continue;
        }
        translate(directory.path());
        let report = verify(directory.path(), &[]);
        let violation = format!(" {} is violated", fault.violates);
        let error = report["error"].as_str().unwrap_or_default();
        assert!(
            error.ends_with(&violation),
            "{}: {error}",
            fault.description
        );

        if is_nightly() || fault.config == "lost-disk" {
            assert_reduce_agrees(directory.path(), main_module(directory.path()), "run.cfg");
        }

        // TLC does not name a violated liveness property, and neither tool finds the shortest lasso.
        let Some(tools) = tools.filter(|_| fault.config != "batching") else {
            continue;
        };
        if !checks_all && (is_long(fault) || !is_nightly() && fault.config != "sessions") {
            continue;
        }
        let start = Instant::now();
        let output = tools.check(directory.path(), main_module(directory.path()), "run.cfg");
        let tlc_time = start.elapsed();
        assert!(
            output.contains(&violation),
            "{}: TLC did not find the bug\n{output}",
            fault.description
        );
        let our_length = report["behaviour"].as_array().map_or(0, Vec::len);
        let tlc_length = output.matches("\nState ").count();
        println!(
            "{}: {our_length} states, {} s; TLC {tlc_length} states, {tlc_time:.1?}",
            fault.description, report["seconds"]
        );
        assert!(
            our_length <= tlc_length,
            "{}: the counterexample has {our_length} states, but TLC's has {tlc_length}",
            fault.description
        );
    }
}
mpcal_tests::test_with_tlc!(each_injected_raft_bug_is_found);

/// The configurations that only the full-size suite checks.
const SLOW_CONFIGURATIONS: [&str; 11] = [
    "forgotten",
    "lease-transfer",
    "leases",
    "lost-disk",
    "members",
    "old-terms",
    "pre-vote",
    "raftkv",
    "reads",
    "trailing",
    "transfer",
];

/// Checks the unmodified model under the slow configurations, or under all others.
fn assert_configurations_hold(is_slow: bool) {
    let mut checked_count = 0;
    for config in files(&example(), "cfg") {
        let name = config.file_stem().unwrap().to_str().unwrap();

        // `trace.cfg` has the unbounded constants of a real cluster.
        if name == "trace" || SLOW_CONFIGURATIONS.contains(&name) != is_slow {
            continue;
        }

        let output =
            mpcal_build(&format!("verify --config {name}.cfg raftkv.tla")).run_in(example());
        assert!(
            output.status.success(),
            "{name}: {}",
            mpcal_tests::text(&output)
        );
        checked_count += 1;
    }
    assert!(checked_count >= SLOW_CONFIGURATIONS.len());
}

#[test]
fn the_quick_configurations_hold() {
    assert_configurations_hold(false);
}

#[test]
#[cfg_attr(not(nightly), ignore = "slow: cargo xtask nightly")]
fn the_slow_configurations_hold() {
    assert_configurations_hold(true);
}

#[test]
fn the_membership_configurations_hold() {
    for config in files(&example().join("membership"), "cfg") {
        let output = mpcal_build(&format!("verify --include . {MEMBERS} --config"))
            .arg(&config)
            .run_in(example());
        output.assert_success();
    }
}

/// Asserts that random walks find `fault`. They get several times the number of walks that they usually need.
fn assert_walks_find(fault: &Fault) {
    let directory = prepare(fault);
    let report = verify(
        directory.path(),
        &["--simulate", "--threads=1", "--seed=0", "--walks=100000"],
    );
    assert_eq!(
        report["error"],
        format!("invariant {} is violated", fault.violates)
    );
}

#[test]
#[cfg_attr(not(nightly), ignore = "slow: cargo xtask nightly")]
fn random_walks_find_a_stale_read_among_five_servers() {
    assert_walks_find(&Fault {
        description: "a leader reads without confirming its leadership",
        config: "simulation/servers5",
        constants: &[],
        text: ">= read.round",
        replacement: ">= 0",
        violates: "Linearizable",
    });
}

#[test]
#[cfg_attr(not(nightly), ignore = "slow: cargo xtask nightly")]
fn random_walks_find_a_dismissal_that_can_be_undone() {
    assert_walks_find(&Fault {
        description: "a server announces a removal before it is committed",
        config: "simulation/all-features",
        constants: &[
            ("NumServers", "3"),
            ("Founders", "3"),
            ("Operations", "{\"remove\"}"),
        ],
        text: "[settled EXCEPT !.retired",
        replacement: "[configuration EXCEPT !.retired",
        violates: "HaltsAreJustified",
    });
}

#[test]
fn random_walks_find_no_bug_with_all_features() {
    assert_walks_pass("all-features");
}

#[test]
fn random_walks_find_no_bug_with_a_lost_disk_and_all_commands() {
    assert_walks_pass("all-faults");
}

fn assert_walks_pass(config: &str) {
    let seed = std::env::var("SEED").unwrap_or_else(|_| "0".to_owned());
    let walk_count = scale(100, 20_000);
    let flags = format!(
        "--simulate --threads 2 --seed {seed} --walks {walk_count} --config simulation/{config}.cfg"
    );

    let output = mpcal_build(&format!("verify --include . {MEMBERS}"))
        .args(flags.split(' '))
        .run_in(root().join("raftkv"));
    let report = mpcal_tests::text(&output);
    assert!(
        output.status.success() && report.contains("partly checked: ElectionSafety"),
        "{flags}\n{report}"
    );
}
