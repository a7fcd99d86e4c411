//! Tests of the model checker's Rust API on the generated code of released examples.
//!
//! If TLC is available, the state counts are compared with its counts.

use std::fs;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use mpcal_check::{Failure, Replayed, Report, Verdict, Walks, checker, replay};
use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::{
    Tools, check_blessed, depth_matches_tlc, fixtures, mpcal_build, released_example, sizes,
};

include!(concat!(env!("OUT_DIR"), "/examples.rs"));

/// Runs TLC on an example and returns the number of generated states, the number of distinct states and the search
/// depth.
///
/// Uses the example's configuration without its invariants and properties.
fn tlc_counts(tools: &Tools, example: &str) -> (u64, u64, u64) {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let file = format!("{example}.tla");
    let config = format!("{example}.cfg");
    let source = released_example(example);
    fs::copy(source.join(&file), directory.path().join(&file)).expect("the model can be copied");
    let config_text =
        fs::read_to_string(source.join(&config)).expect("the configuration can be read");
    let properties = ["PROPERT", "INVARIANT"];
    let filtered = config_text
        .lines()
        .filter(|line| !properties.iter().any(|p| line.starts_with(p)));
    let filtered: String = filtered.map(|line| format!("{line}\n")).collect();
    fs::write(directory.path().join(&config), filtered).expect("the configuration can be written");
    tools.translate(directory.path(), &file);
    let output = tools.check(directory.path(), &file, &config);
    sizes(&output).unwrap_or_else(|| panic!("{example}: {output}"))
}

/// Runs `check` with one and with two threads, and asserts that it finds no violation and has the same counts as TLC.
fn expect_counts(tools: Option<&Tools>, example: &str, check: impl Fn(usize) -> Report) {
    let counts = tools.map(|tools| tlc_counts(tools, example));
    for threads in [1, 2] {
        let report = check(threads);
        report.expect_no_violation();
        println!("{example}: {report}");
        if let Some((generated, distinct, depth)) = counts {
            assert_eq!(
                (report.generated, report.distinct),
                (generated, distinct),
                "{example}"
            );
            assert!(
                depth_matches_tlc(report.depth, depth),
                "{example}: depth is {}, but TLC's is {depth}",
                report.depth
            );
        }
    }
}

fn locksvc_has_the_states_that_tlc_finds(tools: Option<&Tools>) {
    expect_counts(tools, "locksvc", |threads| {
        let checker = checker::<locksvc::Variables>(locksvc::Constants::checked())
            .threads(threads)
            .allow_deadlock();
        let holders =
            |v: &locksvc::VariablesSnapshot| v.holding.iter().filter(|(_, holds)| **holds).count();
        checker
            .invariant("MutualExclusion", move |v| holders(v) <= 1)
            .run()
            .expect("the model has initial states")
    });
}
mpcal_tests::test_with_tlc!(locksvc_has_the_states_that_tlc_finds);

#[test]
#[cfg_attr(not(all(nightly, tlc)), ignore = "slow: cargo xtask nightly")]
fn dqueue_has_the_states_that_tlc_finds() {
    expect_counts(Some(&Tools::get()), "dqueue", |threads| {
        let checker = checker::<dqueue::Variables>(dqueue::Constants::checked())
            .threads(threads)
            .allow_deadlock();
        checker.run().expect("the model has initial states")
    });
}

fn proxy_has_the_states_that_tlc_finds(tools: Option<&Tools>) {
    expect_counts(tools, "proxy", |threads| {
        let checker = checker::<proxy::Variables>(proxy::Constants::checked())
            .threads(threads)
            .allow_deadlock();
        checker.run().expect("the model has initial states")
    });
}
mpcal_tests::test_with_tlc!(proxy_has_the_states_that_tlc_finds);

/// An invariant violation is reported with a shortest counterexample that lists each step.
#[test]
fn a_violation_has_a_shortest_counterexample() {
    for threads in [1, 2] {
        let checker = checker::<locksvc::Variables>(locksvc::Constants::checked()).threads(threads);
        let lock_is_free =
            |v: &locksvc::VariablesSnapshot| v.holding.iter().all(|(_, holds)| !*holds);
        let report = checker
            .invariant("Nobody", lock_is_free)
            .run()
            .expect("the model has initial states");
        let Verdict::Violated(Some(Failure::Invariant(name)), states) = &report.verdict else {
            panic!("{report}")
        };
        assert_eq!(&**name, "Nobody");
        let steps: Vec<_> = states
            .iter()
            .filter_map(|state| Some(&*state.step.as_ref()?.1))
            .collect();
        assert_eq!(steps, ["acquire", "serve", "handle", "granted"], "{report}");
        assert!(
            report
                .to_string()
                .starts_with("invariant Nobody is violated\n1: initial state\n"),
            "{report}"
        );
    }
}

/// A deadlock is a failure unless it is allowed.
#[test]
fn a_deadlock_is_found() {
    let report = checker::<locksvc::Variables>(locksvc::Constants { num_clients: 1 })
        .run()
        .expect("the model has initial states");
    let Verdict::Violated(None, states) = &report.verdict else {
        panic!("{report}")
    };
    // The only client requests the lock, is granted it and works, twice, and then terminates.
    assert_eq!(states.len(), 16, "{report}");
}

/// Checks one liveness property that holds, as TLC has confirmed, and one that is violated because the system
/// terminates and then stutters forever.
#[test]
fn liveness_properties_are_checked() {
    let checker =
        || checker::<locksvc::Variables>(locksvc::Constants { num_clients: 2 }).allow_deadlock();
    let holds = |v: &locksvc::VariablesSnapshot| *v.holding.at(&1).expect("there is a client");
    checker()
        .always_eventually("Idle", move |v| !holds(v))
        .run()
        .expect("the model has initial states")
        .expect_no_violation();
    let report = checker()
        .always_eventually("Busy", holds)
        .run()
        .expect("the model has initial states");
    let Verdict::Unmet(name, states, None) = &report.verdict else {
        panic!("{report}")
    };
    assert_eq!((&**name, states.len()), ("Busy", 31), "{report}");
    assert!(
        report.to_string().contains("\n   stutters in state 31\n"),
        "{report}"
    );
}

/// Depth-first search finds the same states as breadth-first search, except for states beyond its depth limit.
#[test]
fn depth_first_finds_the_same_states() {
    let checker =
        || checker::<locksvc::Variables>(locksvc::Constants { num_clients: 2 }).allow_deadlock();
    let expected = checker().run().expect("the model has initial states");
    let report = checker()
        .depth_first(1000)
        .run()
        .expect("the model has initial states");
    report.expect_no_violation();
    assert_eq!(report.distinct, expected.distinct, "{report}");
    let report = checker()
        .depth_first(5)
        .run()
        .expect("the model has initial states");
    assert!(
        report.incomplete && report.distinct < expected.distinct && report.depth == 6,
        "{report}"
    );
    let lock_is_free = |v: &locksvc::VariablesSnapshot| v.holding.iter().all(|(_, holds)| !*holds);
    let report = checker()
        .invariant("Nobody", lock_is_free)
        .depth_first(4)
        .run()
        .expect("the model has initial states");
    let Verdict::Violated(Some(Failure::Invariant(_)), states) = &report.verdict else {
        panic!("{report}")
    };
    assert_eq!(states.len(), 5, "{report}");
}

/// A random walk is determined by its seed, and finds an invariant violation.
#[test]
fn random_walks_find_violations() {
    let checker =
        || checker::<locksvc::Variables>(locksvc::Constants { num_clients: 2 }).allow_deadlock();
    let holders =
        |v: &locksvc::VariablesSnapshot| v.holding.iter().filter(|(_, holds)| **holds).count();
    let walk = |seed, count, max_holders| {
        let walks = Walks {
            seed,
            depth: 50,
            count,
        };
        checker()
            .invariant("Few", move |v| holders(v) <= max_holders)
            .simulate(walks)
            .run()
            .expect("the model has initial states")
    };
    walk(1, 100, 1).expect_no_violation();
    let report = walk(1, 1, 0);
    let Verdict::Violated(Some(Failure::Invariant(_)), states) = &report.verdict else {
        panic!("{report}")
    };
    assert_eq!(states.len() as u64, report.generated, "{report}");
    let untimed_text =
        |report: &mpcal_check::Report| report.to_string().split(", in ").next().map(str::to_owned);
    assert_eq!(untimed_text(&report), untimed_text(&walk(1, 1, 0)));
    assert!(
        (2..10).any(|seed| untimed_text(&report) != untimed_text(&walk(seed, 1, 0))),
        "all seeds produce the same walk"
    );
}

/// An incomplete search does not count as a success, and the report names the labels that were never executed.
#[test]
fn an_incomplete_search_is_reported() {
    let checker =
        || checker::<locksvc::Variables>(locksvc::Constants { num_clients: 3 }).allow_deadlock();
    let report = checker()
        .max_time(Duration::ZERO)
        .run()
        .expect("the model has initial states");
    assert!(report.incomplete && report.distinct < 1000, "{report}");
    let panic = std::panic::catch_unwind(AssertUnwindSafe(|| report.expect_no_violation()))
        .expect_err("an incomplete search panics");
    assert!(
        panic
            .downcast_ref::<String>()
            .is_some_and(|message| message.starts_with("not every state was explored"))
    );
    let report = checker()
        .max_states(3)
        .run()
        .expect("the model has initial states");
    let never: Vec<_> = report.never_taken().collect();
    assert!(
        never.contains(&("LockClient", "work")) && !never.contains(&("LockClient", "acquire")),
        "{never:?}"
    );
    let full = checker().run().expect("the model has initial states");
    assert_eq!(full.never_taken().count(), 0, "{full}");
    assert!(full.collision_probability() < 1e-15);
}

/// The test that `mpcal-build verify --test` generates for a faulty `locksvc` whose server grants the lock without
/// checking that it is free.
#[rustfmt::skip]
#[path = "../../fixtures/checked/found.rs"]
mod found;

/// A counterexample can be replayed as a test: the generated code follows a possible behaviour and rejects an
/// impossible one.
#[test]
fn a_counterexample_becomes_a_test() {
    let source = released_example("locksvc");
    let counterexample = |text: &str, replacement: &str, config: &str| {
        let directory = mpcal_tests::copy_of_models(&source);
        let model = fs::read_to_string(source.join("locksvc.tla")).expect("the model can be read");
        assert!(model.contains(text), "the fault no longer fits the model");
        fs::write(
            directory.path().join("locksvc.tla"),
            model.replacen(text, replacement, 1),
        )
        .expect("the file can be written");
        fs::write(directory.path().join("locksvc.cfg"), config).expect("the file can be written");
        let output = mpcal_build("verify --threads 1 --allow-deadlock --test found.rs locksvc.tla")
            .run_in(directory.path());
        output.assert_exit(1, "");
        fs::read_to_string(directory.path().join("found.rs"))
            .expect("`verify --test` has written a test")
    };
    let config =
        fs::read_to_string(source.join("locksvc.cfg")).expect("the configuration can be read");
    let fault = counterexample("if (waiting = <<>>) {", "if (TRUE) {", &config);
    check_blessed(&fixtures("checked/found.rs"), &fault);
    // A client can acquire the lock in the correct model too, so the generated code can replay this counterexample.
    let lock_is_free = "Nobody == \\A c \\in DOMAIN holding : ~holding[c]\n====";
    let possible = counterexample(
        "====",
        lock_is_free,
        &config.replace("MutualExclusion", "Nobody"),
    );
    let behaviour = possible
        .split("r#\"\n")
        .nth(1)
        .and_then(|rest| rest.split("\"#;").next())
        .expect("the test contains a behaviour");
    let replayed =
        |behaviour: &str| replay::<locksvc::Variables>(locksvc::Constants::checked(), behaviour);
    assert_eq!(replayed(behaviour), Ok(Replayed::Goes));
    let Ok(Replayed::Missed(reason)) = replayed(&behaviour.replace("takes granted", "takes work"))
    else {
        panic!("a step at the wrong label must not be replayed")
    };
    assert!(
        reason.starts_with("state 5 is not reached: LockClient(1) takes work"),
        "{reason}"
    );
    // A behaviour that is malformed or uses unknown names is an error, not a replay result.
    for (from, to) in [
        ("takes granted", "takes given"),
        ("rounds", "turns"),
        ("1: ", ""),
    ] {
        assert!(replayed(&behaviour.replace(from, to)).is_err(), "{to}");
    }
}
