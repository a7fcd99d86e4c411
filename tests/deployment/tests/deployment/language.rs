//! Tests of imports, the parameters of mapping macros, and `restart()`.

use std::path::Path;

use mpcal_build::Config;
use mpcal_check::{Interpreted, SearchOptions, checker};

pub(crate) mod budgets {
    include!(concat!(env!("OUT_DIR"), "/budgets.rs"));
}

/// TLC finds these numbers of generated and distinct states in the translation.
const COUNTS: (u64, u64) = (140, 85);

/// TLC's numbers without the step that ends the faults, which generated code does not have.
const COUNTS_WITH_ENDLESS_FAULTS: (u64, u64) = (85, 54);

#[test]
fn generated_code_has_the_states_of_the_model() {
    let report = checker::<budgets::Variables>(budgets::Constants::checked())
        .allow_deadlock()
        .run()
        .unwrap();
    report.expect_no_violation();
    assert_eq!(
        (report.generated, report.distinct),
        COUNTS_WITH_ENDLESS_FAULTS
    );
}

#[test]
fn the_interpreter_has_the_states_of_the_model() {
    let compilation = Config::new()
        .compilation(&Path::new(env!("CARGO_MANIFEST_DIR")).join("models/budgets.tla"))
        .unwrap();
    let mut search = SearchOptions::default();
    search.limits.deadlock = false;
    let report = Interpreted::with_warnings(&compilation, None)
        .unwrap()
        .check(&search, &|_| {})
        .unwrap();
    report.expect_no_violation();
    assert_eq!((report.generated, report.distinct), COUNTS);
}
