//! Differential test of generated code against the interpreter, on random models.
//!
//! A simple explorer runs the generated code path by path, saving and restoring its variables. It must find the same
//! number of states, the same final states and the same number of deadlocks as the interpreter of the normal form. The
//! model checker, which memoizes critical sections, must find the same number of states.

use std::collections::HashMap;

use mpcal_build::Config;
use mpcal_check::{Verdict, checker};
use mpcal_tests::generate;
use mpcal_tests::plain::Plain;
use mpcal_tests::tier::scale;
use mpcal_tests::world::{self, MAX_STATES};

/// Explores the generated code of one random model and compares the results with the interpreter's. Evaluates to
/// `false` if the model was skipped.
macro_rules! run {
    ($model:ident, $text:expr) => {{
        let text: &str = $text;
        let found = world::explore::<$model::Variables>($model::Constants {})
            .expect("the model has initial states");
        let expected = found.as_ref().and_then(|_| {
            Config::new()
                .explore(text, &HashMap::new(), MAX_STATES)
                .ok()
        });
        if let (Some(expected), Some(found)) = (&expected, &found) {
            let name = stringify!($model);
            assert!(
                found.failures.is_empty(),
                "{name}: {:?}\n{text}",
                found.failures
            );
            assert_eq!(found.states, expected.states, "{name}: states\n{text}");
            assert_eq!(found.stuck, expected.stuck, "{name}: deadlocks\n{text}");
            for threads in [1, 2] {
                let checked = checker::<$model::Variables>($model::Constants {})
                    .threads(threads)
                    .allow_deadlock()
                    .run();
                let checked = checked.expect("the model has initial states");
                assert!(
                    matches!(checked.verdict, Verdict::Holds),
                    "{name}: {checked}\n{text}"
                );
                assert_eq!(
                    checked.distinct, expected.states as u64,
                    "{name}: states on {threads} threads\n{text}"
                );
            }
            assert_eq!(
                found.ends,
                expected.ends.iter().cloned().collect(),
                "{name}: final states\n{text}"
            );
        }
        expected.is_some()
    }};
}

include!(concat!(env!("OUT_DIR"), "/random_models.rs"));

#[tokio::test]
async fn random_models_match_the_interpreter() {
    let explored = run_all().await;
    println!("{explored} models explored");
    assert!(
        explored >= scale(1, 10),
        "only {explored} models were explored: set `RANDOM_COMPILED_FROM` to compile others"
    );
}
