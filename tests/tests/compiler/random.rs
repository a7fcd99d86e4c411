//! Differential tests on random models: TLC on the translation and the interpreter of the normal form find the same
//! number of states and the same verdict, and the generated Rust ends in a final state of the interpreter.
//! `cargo xtask fuzz` runs more models.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use mpcal_build::Config;
use mpcal_runtime::Node;
use mpcal_runtime::value::Value;
use mpcal_tests::fuzz::{self, InputKind};
use mpcal_tests::plain::Plain;
use mpcal_tests::tier::scale;
use mpcal_tests::world::{self, MAX_STATES};
use mpcal_tests::{Tools, generate};
use tokio::time::timeout;

/// Returns the number in the environment variable `name`, or `default` if there is none.
fn number(name: &str, default: u64) -> u64 {
    std::env::var(name)
        .ok()
        .and_then(|n| n.parse().ok())
        .unwrap_or(default)
}

#[test]
fn random_models_compile() {
    for seed in 1..=number("RANDOM_COMPILED", 40) {
        let model = generate::model("random", seed);
        let compiled = Config::new().compile_text("random.tla", &model, None);
        assert!(
            compiled.is_ok(),
            "seed {seed}: {}\n{model}",
            compiled.err().map(|e| e.to_string()).unwrap_or_default()
        );
    }
}

#[test]
#[cfg_attr(not(tlc_2_15), ignore = "needs TLC 2.15 in TLA2TOOLS_JAR, and Java")]
fn random_models_have_the_states_that_tlc_finds() {
    let tools = Tools::get();
    fuzz::expect_equal(&tools, InputKind::Models, 1..scale(9, 21));
}

/// Returns the final states of a model, or `None` if the model can deadlock, never terminates or is too large. The
/// result is memoized.
fn ends(model: &str) -> Option<BTreeSet<Vec<Value>>> {
    static CACHE: Mutex<BTreeMap<String, Option<BTreeSet<Vec<Value>>>>> =
        Mutex::new(BTreeMap::new());
    let explore = || {
        Config::new()
            .explore(model, &HashMap::new(), MAX_STATES)
            .ok()
    };
    let found = || {
        explore()
            .filter(|e| e.stuck == 0 && !e.ends.is_empty())
            .map(|e| e.ends)
    };
    CACHE
        .lock()
        .expect("the lock is not poisoned")
        .entry(model.to_owned())
        .or_insert_with(found)
        .clone()
}

/// Runs the generated Rust of one model and asserts that it ends in a final state of the interpreter. Evaluates to
/// `false` if the model was skipped.
macro_rules! run {
    ($model:ident, $text:expr) => {{
        let text: &str = $text;
        let bounded = world::explore::<$model::Variables>($model::Constants {})
            .expect("the model has initial states");
        let ends = bounded.and_then(|_| ends(text));
        if let Some(ends) = &ends {
            let constants = Arc::new($model::Constants {});
            let variables =
                $model::Variables::new(&constants).expect("the variables have initial values");
            let mut node = Node::new();
            variables
                .spawn(&mut node, &constants)
                .expect("the processes start");
            let ended = timeout(Duration::from_secs(20), node.join()).await;
            let name = stringify!($model);
            ended
                .unwrap_or_else(|_| panic!("{name} does not end:\n{text}"))
                .unwrap_or_else(|e| panic!("{name}: {e}\n{text}"));
            let end = variables.values();
            assert!(
                ends.contains(&end),
                "{name}: {end:?} is not among the final states {ends:?}\n{text}"
            );
        }
        ends.is_some()
    }};
}

include!(concat!(env!("OUT_DIR"), "/random_models.rs"));

/// The generated Rust ends in one of the final states that the interpreter finds.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn random_models_end_in_a_state_of_the_interpreter() {
    let ran = run_all().await;
    println!("{ran} models ran to their end");
    assert!(
        ran >= scale(1, 10),
        "only {ran} models ran: set `RANDOM_COMPILED_FROM` to compile others"
    );
}
