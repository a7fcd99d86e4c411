//! The search for lemmas.

use std::time::Duration;

use mpcal_prove::{Options, Verdict};

use crate::harness::{assert_contains, check, options, try_prove};

/// The unused definitions take the names that lemmas would otherwise get.
const ELECTION: &str = r"
CONSTANTS Nodes, Quorums
ASSUME Quorums \subseteq SUBSET Nodes /\ \A a, b \in Quorums : a \cap b # {}
VARIABLES ballots, winners
Init == ballots = {} /\ winners = {}
Next == \E c \in Nodes :
  \/ \E v \in Nodes : /\ \A b \in ballots : b.from # v
                      /\ ballots' = ballots \cup {[from |-> v, to |-> c]}
                      /\ UNCHANGED winners
  \/ \E q \in Quorums : /\ \A v \in q : [from |-> v, to |-> c] \in ballots
                        /\ winners' = winners \cup {c}
                        /\ UNCHANGED ballots
Safe == \A a, b \in winners : a = b
n(x) == x
Lemma1 == FALSE";

const COUNTER: &str = r"
CONSTANT N
ASSUME N \in Nat
VARIABLE x
Init == x = 0
Next == x < N /\ x' = x + Stride
Safe == x # 7";

fn configuration(constants: &str) -> String {
    format!("INIT Init NEXT Next CONSTANTS {constants} INVARIANTS Safe")
}

pub(crate) fn suggesting() -> Options {
    let mut options = options();
    options.suggest_time = Some(Duration::MAX);
    options
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn pasted_lemmas_complete_a_proof() {
    let configuration =
        configuration("Nodes = {n1, n2, n3} Quorums = {{n1, n2}, {n1, n3}, {n2, n3}}");
    let report = try_prove(ELECTION, &configuration, &suggesting()).unwrap();
    report.expect_proved();
    assert_contains(&report.to_string(), r"\E q \in Quorums");
    assert!(report.lemmas.len() <= 5, "{report}");

    let (names, definitions): (Vec<_>, Vec<_>) = report.lemmas.into_iter().unzip();
    let module = format!("{ELECTION}\n{}", definitions.join("\n"));
    check(
        &module,
        &format!("{configuration} {}", names.join(" ")),
        Verdict::Proved,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_failed_search_gives_its_reason() {
    // With a stride of 2 the invariant holds, but no candidate says that `x` is even.
    let cases = [
        ("N = 20", 2, Duration::MAX, "no candidate excludes"),
        ("N = 9", 1, Duration::MAX, "an invariant with N = 9"),
        ("N = 2", 1, Duration::MAX, "violates an invariant"),
        ("N = 2", 1, Duration::ZERO, "cut short"),
    ];
    for (constants, stride, time, reason) in cases {
        let module = format!("Stride == {stride}{COUNTER}");
        let mut options = options();
        options.suggest_time = Some(time);

        let report = try_prove(&module, &configuration(constants), &options).unwrap();
        assert_eq!(report.verdict, Verdict::NotInductive, "{report}");
        assert_contains(&report.to_string(), reason);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn properties_stay_beside_the_lemmas() {
    let module =
        format!("{ELECTION}\nAlways == []Safe\nGrows == [][winners \\subseteq winners']_winners");
    let configuration =
        configuration("Nodes = {n1, n2, n3} Quorums = {{n1, n2}, {n1, n3}, {n2, n3}}")
            + " PROPERTIES Always Grows";
    let report = try_prove(&module, &configuration, &suggesting()).unwrap();

    assert!(!report.lemmas.is_empty(), "{report}");
    assert!(report.invariants.contains(&"Always".to_owned()), "{report}");
    assert_eq!(report.properties, ["Grows"]);
    report.expect_proved();
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_refuted_lemma_is_replaced() {
    // `~full` holds in every instance that the first search sees.
    let module = r"
CONSTANT Guests
VARIABLES present, full, warned, closed
Init == present = {} /\ full = FALSE /\ warned = FALSE /\ closed = FALSE
Arrive == \E g \in Guests : present' = present \cup {g} /\ UNCHANGED <<full, warned, closed>>
Fill == Cardinality(present) >= 5 /\ full' = TRUE /\ warned' = TRUE /\ UNCHANGED <<present, closed>>
Close == full /\ closed' = TRUE /\ UNCHANGED <<present, full, warned>>
Next == Arrive \/ Fill \/ Close
Safe == closed => warned";

    let configuration = configuration("Guests = {g1, g2, g3}");
    try_prove(module, &configuration, &suggesting())
        .unwrap()
        .expect_proved();
}
