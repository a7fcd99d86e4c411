//! Tests of the interpreter of the normal form, which other tests use as their oracle. It must find the same number of
//! states as TLC, and it computes the final states that a run of the generated Rust may reach.

use std::collections::HashMap;
use std::fs;

use mpcal_build::{Config, Error, ExplorationSummary};
use mpcal_runtime::value::{Seq, Value};
use mpcal_tests::fixture::{ExpectedEnd, Fixture};
use mpcal_tests::fixtures;

fn explore(
    text: &str,
    constants: &HashMap<String, Value>,
    limit: usize,
) -> Result<ExplorationSummary, Error> {
    Config::new()
        .include(fixtures("models/modules"))
        .explore(text, constants, limit)
}

/// Each fixture records the number of distinct states that TLC 2.15 reports for its translation and for its plain
/// PlusCal twin.
#[test]
fn the_interpreter_reaches_the_states_that_tlc_does() {
    for fixture in Fixture::all("models") {
        let name = &fixture.name;
        let mut config = Config::new();
        config.include(fixtures("models/modules"));
        if let Some(configuration) = fixture.configuration() {
            config.configuration(configuration);
        }
        let explored = config
            .explore(&fixture.text, &HashMap::new(), 100_000)
            .unwrap();
        if fixture.expected("states").is_none() {
            println!("{name}: the interpreter finds {} states", explored.states);
        }
        assert_eq!(explored.states, fixture.states(), "{name}");
        let may_not_end = matches!(fixture.expected_end(), Some(ExpectedEnd::MayNotEnd));
        assert!(
            may_not_end || !explored.ends.is_empty(),
            "{name} never ends"
        );
    }
}

/// An example whose server waits forever has reachable states, but no final state.
#[test]
fn the_lock_service_never_ends() {
    let text =
        fs::read_to_string(mpcal_tests::released_example("locksvc").join("locksvc.tla")).unwrap();
    let constants = HashMap::from([("NumClients".to_owned(), Value::Int(2))]);
    let explored = explore(&text, &constants, 10_000).unwrap();
    assert!(explored.ends.is_empty());
    assert!(explored.states > 100, "{}", explored.states);
}

#[test]
fn a_failed_assertion_is_reported() {
    let model = "--mpcal M { archetype A(ref x) { start: x := x + 1; check: assert x = 1; } \
                 variables x = 0; process (p \\in 1..2) == instance A(ref x); }";
    let error = explore(model, &HashMap::new(), 1000)
        .expect_err("both additions can precede the assertion");
    assert!(
        error.to_string().contains("check: assertion failed"),
        "{error}"
    );
}

#[test]
fn a_model_may_start_anywhere_in_a_set() {
    let model = "--mpcal M { archetype A(ref x) { start: x := <<x, x>>; } \
                 variables x \\in {1, 2}; process (p = 1) == instance A(ref x); }";
    let explored = explore(model, &HashMap::new(), 1000).unwrap();
    let pair = |n| {
        vec![Value::Seq(
            [Value::Int(n), Value::Int(n)]
                .into_iter()
                .collect::<Seq<Value>>(),
        )]
    };
    assert_eq!(
        (explored.states, explored.ends),
        (4, [pair(1), pair(2)].into_iter().collect())
    );
}
