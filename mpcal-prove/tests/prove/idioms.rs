//! Idioms of published specifications: sentinels, quantifiers without a set, `ENABLED`, and unusual assignments.

use mpcal_prove::Verdict::{self, False, NotInductive, Proved, Unknown};

use crate::harness::{assert_contains, check, options, try_prove};

const CONFIGURATION: &str = "INIT Init NEXT Next INVARIANT Inv";

/// Proves `body`, and expects `verdict` once `right` is replaced by `wrong`. Returns the report of the proof.
#[track_caller]
fn check_twins(body: &str, right: &str, wrong: &str, verdict: Verdict) -> String {
    check(&body.replace(right, wrong), CONFIGURATION, verdict);
    check(body, CONFIGURATION, Proved)
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_constant_outside_a_type_is_a_model_value() {
    let text = check_twins(
        r"CONSTANT Nil
          ASSUME Nil \notin Int
          VARIABLE x
          Init == x = Nil
          Next == x' \in {1, Nil}
          Inv == x # 0",
        "{1,",
        "{0,",
        NotInductive,
    );
    assert_contains(&text, "Nil is a model value");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_sentinel_may_stand_in_for_several_types() {
    check_twins(
        r"CONSTANT Nil
          ASSUME Nil \notin Nat
          VARIABLES x, y
          Init == x = Nil /\ y = Nil
          Next == x' = 1 /\ y' = <<1>>
          Inv == x = Nil <=> y = Nil",
        "<<1>>",
        "y",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_constant_outside_the_naturals_may_be_negative() {
    check_twins(
        r"CONSTANT Nil
          ASSUME Nil \notin Nat
          VARIABLE x
          Init == x = Nil
          Next == x' = x - 1
          Inv == x < 0",
        "x - 1",
        "x + 1",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_chosen_sentinel_may_be_in_another_set() {
    let text = check_twins(
        r"CONSTANTS S, T
          None == CHOOSE v : v \notin S
          VARIABLE x
          Init == x = None
          Next == x' = None
          Inv == x \notin S",
        r"x \notin S",
        r"x \notin T",
        False,
    );
    assert_contains(&text, r"`CHOOSE v : v \notin S` is a model value");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn chosen_sentinels_differ_only_if_one_says_so() {
    check_twins(
        r"A == CHOOSE v : v \notin Int
          B == CHOOSE v : v \notin Nat /\ v # A
          VARIABLE x
          Init == x = A
          Next == x' = A
          Inv == x # B",
        "v # A",
        "TRUE",
        False,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_same_choice_has_the_same_value() {
    check_twins(
        r"CONSTANTS S, T
          Alias == S
          VARIABLE x
          Init == x = CHOOSE v : v \notin S
          Next == UNCHANGED x
          Inv == x = CHOOSE w : w \notin Alias",
        "Alias == S",
        "Alias == T",
        False,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_choice_that_reads_the_state_is_no_sentinel() {
    check_twins(
        r"VARIABLE x
          Fresh == CHOOSE v : v \notin {0}
          Init == x = 0
          Next == x' = Fresh
          Inv == x \in {0, Fresh}",
        "{0}",
        "{x}",
        Unknown,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_choice_that_reads_an_argument_is_no_sentinel() {
    check_twins(
        r"VARIABLE x
          Other(n) == CHOOSE v : v # 0
          Init == x = Other(1)
          Next == UNCHANGED x
          Inv == x = Other(2)",
        "v # 0",
        "v # n",
        Unknown,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_guard_gives_a_quantifier_its_set() {
    check_twins(
        r"VARIABLE x
          Init == x = {CHOOSE n : n \in 1..3 /\ n > 2}
          Next == \E n : n \in 1..9 /\ x' = x \cup {n}
          Inv == \A a, b : a \in x /\ b \in x => a + b > 1",
        "1..9",
        "0..9",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn enabled_quantifies_over_the_choices_of_its_action() {
    check_twins(
        r"VARIABLE x
          Up(d) == \E n \in 0..9 : x' = n /\ x' > x + d
          Init == x = 0
          Next == Up(0)
          Inv == \A d \in 0..9 : (ENABLED Up(d)) <=> x + d < 9",
        "< 9",
        r"\in 0..8 /\ x # 5",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn enabled_has_a_next_state_of_its_own() {
    check_twins(
        r"VARIABLE x
          Init == x = 0
          Next == LET y == x' IN x' = 1 /\ y = 1 /\ ~(ENABLED (x' = 2 /\ y = 2)) /\ y = 1
          Inv == x = 0",
        "~",
        "",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_stuttering_step_does_not_enable_a_change() {
    check_twins(
        r"VARIABLE x
          Init == x = 0
          Next == x' = 1
          Inv == x = 1 => ~ENABLED <<Next>>_x",
        "<<Next>>_x",
        "Next",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_operand_of_enabled_must_not_fail() {
    check_twins(
        r"VARIABLE x
          Init == x = 0
          Next == UNCHANGED x
          Inv == ENABLED (x' = 1 \div 2)",
        r"\div 2",
        r"\div x",
        False,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_unsupported_guard_does_not_enable_an_action() {
    check_twins(
        r"VARIABLE x
          Init == x = 0
          Next == UNCHANGED x
          Inv == ENABLED (x' = 1 /\ TRUE)",
        "TRUE",
        r"\A n : n = x",
        Unknown,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_subset_relation_assigns_a_variable() {
    check_twins(
        r"CONSTANTS S, T
          VARIABLE x
          Init == x \subseteq S
          Next == x' \subseteq x \cap T
          Inv == x \subseteq S",
        r"\cap",
        r"\cup",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_branch_that_assigns_too_little_must_be_unreachable() {
    check_twins(
        r"VARIABLE x
          Init == x = 0
          Next == x' = x + 1 \/ x < 0
          Inv == x >= 0",
        "x < 0",
        "x > 0",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_missing_assignment_is_never_assumed_away() {
    let body = r"VARIABLE x
        Init == x = 0
        Next == x' = 0 \/ x = 0
        Inv == x = 0";
    let mut options = options();
    options.assumes_no_failures = true;

    let report = try_prove(body, CONFIGURATION, &options).unwrap();
    assert_eq!(report.verdict, Unknown, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn enabled_depends_on_an_unchanged_variable() {
    check_twins(
        r"VARIABLE x
          Init == x = 0
          Next == x' = x * 1
          Inv == ENABLED (UNCHANGED x /\ x' = 0)",
        "*",
        "+",
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_quorum_of_messages_has_a_quorum_of_senders() {
    let body = r#"CONSTANT Node VARIABLES sent, done
Init == sent = {} /\ done = FALSE
Send == \E n \in Node, kind \in {"yes", "no"} : sent' = sent \cup {[kind |-> kind, from |-> n]} /\ UNCHANGED done
Decide == 2 * Cardinality({m \in sent : m.kind = "yes"}) > Cardinality(Node) /\ done' = TRUE /\ UNCHANGED sent
Next == Send \/ Decide
Inv == /\ sent \subseteq [kind : {"yes", "no"}, from : Node]
       /\ done => 2 * Cardinality({n \in Node : \E m \in sent : m.from = n}) > Cardinality(Node)"#;

    // Without the test of the kind, a sender counts twice.
    check_twins(body, r#"m.kind = "yes""#, "TRUE", NotInductive);
}
