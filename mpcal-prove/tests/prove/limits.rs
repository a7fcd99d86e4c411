//! Tests that the time limit and an interrupt also end the phases before the solvers.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use crate::harness::{assert_contains, options, try_prove};

/// A module whose constants each take far longer to evaluate than any limit allows.
const COSTLY: &str = r"
CONSTANTS A, B, C
Costly == CHOOSE n \in 1..200000 : \A m \in 1..200000 : m % 200000 <= n
VARIABLE x
Init == x = A + B + C
Next == x' = x + 1";

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_interrupt_ends_the_evaluation_of_constants() {
    static INTERRUPT: AtomicBool = AtomicBool::new(true);
    let mut options = options();
    options.interrupt = Some(&INTERRUPT);

    let configuration = "INIT Init NEXT Next CONSTANTS A <- Costly B <- Costly C <- Costly";
    let report = try_prove(COSTLY, configuration, &options).unwrap();
    assert_contains(&report.summary, "interrupted");
    assert!(report.elapsed < Duration::from_secs(10), "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_timeout_ends_an_encoding() {
    let module = r"
CONSTANT Nodes
VARIABLE edges
Grow(R) == R \cup {p \in Nodes \X Nodes : \E m \in Nodes : <<p[1], m>> \in R /\ <<m, p[2]>> \in R}
Twice(R) == Grow(Grow(R))
Init == edges = {}
Next == \E a, b \in Nodes : a < b /\ edges' = edges \cup {<<a, b>>}
Inv == \A p \in Twice(Twice(Twice(Twice(Twice(edges))))) : p[1] < p[2]";
    let mut options = options();
    options.timeout = Duration::from_secs(1);

    let configuration = "INIT Init NEXT Next CONSTANT Nodes = {1, 2} INVARIANT Inv";
    let report = try_prove(module, configuration, &options).unwrap();
    assert_contains(
        &report.to_string(),
        "the encoding of this formula has reached its time limit",
    );
}
