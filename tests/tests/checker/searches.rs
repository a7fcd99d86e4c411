//! Tests of the search options of `mpcal-build verify`: random walks, depth-first search, limits, progress reports and
//! `--graph`.

use std::fs;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::mpcal_build;
use serde_json::Value;

use crate::traps::{module, mpcal};

/// A block that counts up forever, in steps of one or two.
const COUNTS: &str =
    "variable x = 0; process (p = 1) { a: while (TRUE) { with (by \\in 1..2) { x := x + by; } } }";

#[test]
fn an_incomplete_search_says_so() {
    let directory = module(COUNTS, "P == x < 1000000000", "INVARIANT P");
    for options in [
        "--simulate --walks 3",
        "--depth-first 5",
        "--max-states 5",
        "--max-time 0",
    ] {
        let (code, output) = mpcal(&directory, &format!("verify {options}"));
        assert!(
            code == Some(0) && output.contains("no error was found so far; partly checked: P"),
            "{options}: {output}"
        );
        let (_, output) = mpcal(
            &directory,
            &format!("verify --message-format json {options}"),
        );
        assert!(output.contains("\"complete\":false"), "{options}: {output}");
    }
    assert_eq!(
        mpcal(&directory, "verify --simulate --max-states 3").0,
        Some(2)
    );
}

#[test]
fn each_strategy_finds_the_violation() {
    let directory = module(COUNTS, "P == x < 9", "INVARIANT P");
    for options in ["--simulate --seed 7", "--depth-first 5", "--memory 1kB"] {
        let (code, output) = mpcal(&directory, &format!("verify {options}"));
        assert!(
            code == Some(1) && output.contains("invariant P is violated"),
            "{options}: {output}"
        );
    }
}

/// Depth-first search reaches a state that the constraint excludes a second time, by a shorter path.
#[test]
fn excluded_states_are_not_counted() {
    let directory = module(
        &COUNTS.replace("1..2", "1..9"),
        "C == x < 3",
        "CONSTRAINT C",
    );
    for options in ["--depth-first 50", "--coverage"] {
        let (_, output) = mpcal(&directory, &format!("verify {options}"));
        assert!(
            output.contains(" 3 distinct") && output.contains("no error was found;"),
            "{options}: {output}"
        );
    }
}

#[test]
fn each_strategy_reports_progress() {
    let directory = module(&COUNTS.replace("x + by", "(x + by) % 100000000"), "", "");
    let long = [
        "--threads 1",
        "--depth-first 100000000",
        "--simulate --walks 1000000000",
    ];
    std::thread::scope(|threads| {
        for options in long {
            let directory = &directory;
            threads.spawn(move || {
                let (_, output) = mpcal(
                    directory,
                    &format!("verify --message-format json --max-time 2 {options}"),
                );
                let mut messages = output
                    .lines()
                    .filter_map(|line| serde_json::from_str::<Value>(line).ok());
                assert!(
                    messages.any(|line| line["progress"]["generated"].as_u64() > Some(0)),
                    "{options}: {output}"
                );
            });
        }
    });
}

#[test]
fn a_deadlock_is_red_unless_it_is_allowed() {
    let directory = module("process (p = 1) { a: await FALSE; }", "", "");
    for (arguments, is_red) in [
        ("verify --graph m.dot", true),
        ("verify --allow-deadlock --graph m.dot", false),
    ] {
        mpcal(&directory, arguments);
        let dot = fs::read_to_string(directory.path().join("m.dot")).expect("the file was written");
        assert_eq!(dot.contains("color=red"), is_red, "{dot}");
    }
}

#[test]
fn a_graph_shows_states_steps_and_violations() {
    let directory = module(COUNTS, "P == x < 2", "INVARIANT P");
    assert_eq!(mpcal(&directory, "verify --graph m.dot").0, Some(1));
    let dot = fs::read_to_string(directory.path().join("m.dot")).expect("the file was written");
    let count = |text: &str| dot.matches(text).count();
    assert_eq!(
        [
            count("x = "),
            count(" -> "),
            count("penwidth"),
            count(" color=red")
        ],
        [4, 4, 1, 2],
        "{dot}"
    );
}

#[test]
#[ignore = "needs dot: cargo xtask corpus"]
fn graphviz_draws_a_graph() {
    let directory = module(COUNTS, "P == x < 2", "INVARIANT P");
    let (code, output) = mpcal(&directory, "verify --graph m.svg");
    assert_eq!(code, Some(1), "{output}");
    let svg = fs::read_to_string(directory.path().join("m.svg")).expect("the file was written");
    assert_eq!(svg.matches("class=\"node\"").count(), 4, "{svg}");
}

#[test]
fn a_picture_without_graphviz_is_an_error() {
    let directory = module(COUNTS, "P == x < 2", "INVARIANT P");
    let output = mpcal_build("verify --graph m.svg m.tla")
        .env("PATH", directory.path())
        .run_in(&directory);
    output.assert_exit(2, "a picture needs Graphviz");
}
