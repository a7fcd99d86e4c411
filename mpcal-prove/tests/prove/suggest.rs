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

/// Asserts that `module` is proved with lemmas, but not after the replacement `bug`.
#[track_caller]
fn check_with_twin(module: &str, constants: &str, bug: [&str; 2]) {
    let prove = |text: &str| try_prove(text, &configuration(constants), &suggesting()).unwrap();

    let report = prove(module);
    report.expect_proved();
    assert!(!report.lemmas.is_empty(), "{report}");

    let report = prove(&module.replace(bug[0], bug[1]));
    assert_eq!(report.verdict, Verdict::NotInductive, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_counter_is_the_sum_of_others() {
    let module = r"
CONSTANT Links
VARIABLES owed, sent, held
Init == owed = [l \in Links |-> 0] /\ sent = owed /\ held = owed
Add(f, l, n) == [f EXCEPT ![l] = @ + n]
Next == \E l \in Links :
  \/ owed[l] < 6 /\ owed' = Add(owed, l, 1) /\ sent' = Add(sent, l, 1) /\ UNCHANGED held
  \/ sent[l] > 0 /\ sent' = Add(sent, l, -1) /\ held' = Add(held, l, 1) /\ UNCHANGED owed
  \/ held[l] > 0 /\ held' = Add(held, l, -1) /\ owed' = Add(owed, l, -1) /\ UNCHANGED sent
Safe == \A l \in Links : owed[l] >= 0";
    check_with_twin(module, "Links = {l1, l2}", ["held, l, 1", "held, l, 2"]);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_lemma_covers_the_items_before_a_cursor() {
    let module = r"
CONSTANT Start
ASSUME Start \in Int
VARIABLES items, cursor, least
Init == items \in Seq(Nat) /\ cursor = 1 /\ least = Start
Next == /\ cursor <= Len(items) /\ cursor' = cursor + 1 /\ UNCHANGED items
        /\ least' = IF items[cursor] < least THEN items[cursor] ELSE least
Safe == cursor > Len(items) => \A k \in DOMAIN items : least <= items[k]";
    check_with_twin(module, "Start = 5", ["cursor + 1", "cursor + 2"]);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_postcondition_becomes_a_loop_invariant() {
    let module = r"
CONSTANT N
ASSUME N \in Nat
VARIABLES round, total
Init == round = 0 /\ total = 0
Next == round < N /\ round' = round + 1 /\ \E gain \in 0..3 : total' = total + gain
Safe == total <= 3 * N";
    check_with_twin(module, "N = 4", ["0..3", "0..4"]);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_lemma_finds_a_node_ahead_of_a_token() {
    let module = r"
CONSTANT N
ASSUME N \in Nat
Nodes == 0..N
VARIABLES marked, token, found
Init == marked \in SUBSET Nodes /\ marked # {} /\ token = N /\ found = FALSE
Next == \E n \in Nodes : /\ token = n /\ token' = n - 1
                         /\ found' = (found \/ n \in marked) /\ marked' \in {marked, marked \ {n}}
Safe == token < 0 => found";
    check_with_twin(module, "N = 3", ["n - 1", "n - 2"]);
}
