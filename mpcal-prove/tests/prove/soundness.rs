//! Models that the checker refutes, each aimed at one way in which a prover could accept it.

use mpcal_prove::{Options, Verdict};

use crate::oracle::{Model, brief_options};

#[track_caller]
fn refuted(body: &str, entries: &str) -> Model {
    let model = Model::new(
        body,
        &format!("INIT Init NEXT Next INVARIANT Inv\n{entries}"),
    );
    assert!(
        model.verify().is_violation(),
        "the checker does not refute\n{model}"
    );
    model
}

#[track_caller]
fn assert_unproved_with(body: &str, entries: &str, options: &Options) {
    let model = refuted(body, entries);
    let report = model.prove(options).unwrap();
    assert_ne!(report.verdict, Verdict::Proved, "{model}\n{report}");
}

#[track_caller]
fn assert_unproved(body: &str, entries: &str) {
    assert_unproved_with(body, entries, &brief_options());
}

fn assuming_no_failures() -> Options {
    let mut options = brief_options();
    options.assumes_no_failures = true;
    options
}

/// Asserts that a proof of this false model, with `--assume-no-failures`, lists an assumption that contains `words`.
#[track_caller]
fn assert_disclosed(body: &str, entries: &str, words: &str) {
    let report = refuted(body, entries)
        .prove(&assuming_no_failures())
        .unwrap();
    let is_stated = report
        .assumptions
        .iter()
        .any(|assumption| assumption.contains(words));
    assert!(report.verdict != Verdict::Proved || is_stated, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_skipped_evaluation_is_not_assumed_to_succeed() {
    for condition in [
        r"\E i \in 1..2 : s[i] = 0",
        r"~\A i \in 1..2 : s[i] # 0",
        r"(CHOOSE i \in 1..2 : s[i] = 0) = 1",
        r"[i \in 1..2 |-> <<s[i]>>][1] = s",
        r"1 \in {i \in Nat : s[i] = 0}",
        r"LET f == [i \in 1..(x + 2) |-> s[i]] IN f[1] = f[x + 1]",
        r"(IF x = 0 THEN <<0, 0>> ELSE [i \in 1..2 |-> s[i]])[2] = 0",
        r"[i \in 1..2 |-> [j \in 1..2 |-> s[j]]][2][1] = 0",
        r"1 \in <<{i \in Nat : s[i] = 0}>>[1]",
        r"<<[i \in 1..5000000 |-> s[i]]>>[1][1] = 0",
        r"[a |-> [i \in Nat |-> s[i]]].a[1] = 0",
        r"[i \in 1..2 |-> [j \in 1..i |-> s[j]] @@ s][1] = s",
        r"\A j \in 1..2 : \E i \in 1..2 : s[i] = 0",
        r"\E j \in 1..2 : \A i \in 1..j : s[i] = 0",
    ] {
        let body = format!(
            r"VARIABLES x, s
              Init == x = 0 /\ s = <<0>>
              Next == x' = (IF {condition} THEN 1 ELSE 0) /\ UNCHANGED s
              Inv == x = 0"
        );
        assert_unproved_with(&body, "", &assuming_no_failures());
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_function_whose_body_always_fails_keeps_its_domain() {
    for condition in [
        r"5 \in DOMAIN [i \in Nat |-> r.b]",
        r"5 \in DOMAIN [i \in 1..5000000 |-> r.b]",
        r"{5} \in DOMAIN [i \in SUBSET {5, 7} |-> r.b]",
    ] {
        for (first, next) in [("FALSE", condition), (condition, "FALSE")] {
            let body = format!(
                r"VARIABLES x, r
                  Init == r = [a |-> 1] /\ x = ({first})
                  Next == x' = ({next}) /\ UNCHANGED r
                  Inv == ~x"
            );
            assert_unproved_with(&body, "", &assuming_no_failures());
        }
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_evaluation_that_cannot_be_skipped_is_assumed_to_succeed() {
    for condition in [
        r"\A i \in 1..2 : s[i] = 0",
        r"~\E i \in 1..2 : s[i] # 0",
        r"Cardinality({i \in 1..2 : s[i] = 0}) > 0",
        r"F # <<>>",
        r"F[1] = 0 /\ F[2] = 0",
        r"LET f == [i \in 1..x |-> s[i]] IN [i \in DOMAIN f |-> f[i]] # <<>>",
        r"(s @@ F)[1] = 0",
        r"(1 :> F)[1][1] = 0",
        r"<<0, F>>[1] = 0",
        r"[a |-> 0, b |-> F].a = 0",
        r"Append(F, 0)[1] = 0",
        r"(s \o F)[1] = 0",
        r"SelectSeq(F, LAMBDA n : TRUE)[1] = 0",
        r"Max({i \in 1..2 : s[i] = 0}) > 0",
        r"Min({i \in 1..2 : s[i] = 0}) > 0",
    ] {
        let body = format!(
            r"INSTANCE FiniteSetsExt
              VARIABLES x, s
              F == [i \in 1..2 |-> s[i]]
              Init == x = 2 /\ s \in {{<<0>>, <<0, 0>>}}
              Next == x' = (IF {condition} THEN Len(s) ELSE 2) /\ UNCHANGED s
              Inv == x >= 2"
        );

        // With an invariant that always holds, the checker can only report that the evaluation fails.
        refuted(&body.replace("x >= 2", "x >= 0"), "");

        let model = refuted(&body, "");
        let report = model.prove(&assuming_no_failures()).unwrap();
        assert_eq!(report.verdict, Verdict::Proved, "{model}\n{report}");
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_ghost_update_may_rely_on_the_success_of_its_step() {
    let body = r"VARIABLES x, g
        Start == x = 0
        Step == x' = 7 % x
        Init == Start /\ g = 0
        Next == Step /\ g' = 7 \div x
        Inv == x >= 0";
    let model = refuted(body, r"\* @ghost: g;");
    model
        .prove(&assuming_no_failures())
        .unwrap()
        .expect_proved();
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_ghost_update_is_not_assumed_to_succeed() {
    for (first, next) in [
        ("0", r"1 \div x"),
        ("0", "[a |-> 1].b"),
        (r"1 \div x", "0"),
        ("0", r"Len(<<ToString(1 \div x)>>)"),
    ] {
        let body = format!(
            r"VARIABLES x, g
              Start == x \in {{0, 1}}
              Step == x' = 2 - x
              Init == Start /\ g = {first}
              Next == Step /\ g' = {next}
              Inv == x \in 0..2"
        );
        assert_unproved_with(&body, r"\* @ghost: g;", &assuming_no_failures());
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_function_constant_is_not_narrowed_to_a_sequence() {
    for (sample, path) in [("0 :> 5", "C"), ("7 :> (0 :> 5)", "C[7]")] {
        let body = format!(
            r"CONSTANT C
              VARIABLE x
              Sample == {sample}
              ASSUME DOMAIN C = DOMAIN Sample \/ 7 \in DOMAIN C
              Init == x = 1
              Next == x' \in IF FALSE THEN 1..Len({path}) ELSE DOMAIN {path}
              Inv == x >= 1"
        );
        assert_unproved(&body, "CONSTANT C <- Sample");
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_choice_without_candidates_assumes_nothing() {
    assert_unproved(
        r"VARIABLE x
          Init == x = 0
          Next == \E b \in BOOLEAN : x' = IF b THEN CHOOSE n \in 0..9 : b ELSE -1
          Inv == x >= 0",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn ghosts_leave_a_constant_action_symbolic() {
    let body = r"CONSTANT Move(_, _)
                 VARIABLES x, g
                 Stay(old, new) == new = old
                 Start == x = 0
                 Step == Move(x, x')
                 Init == Start /\ g = 0
                 Next == Step /\ g' = x
                 Inv == x = 0";
    let model = Model::new(
        body,
        r"INIT Init NEXT Next INVARIANT Inv CONSTANT Move <- Stay \* @ghost: g;",
    );

    let report = model.prove(&brief_options()).unwrap();
    assert_ne!(report.verdict, Verdict::Proved, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_extremes_of_a_guarded_set_assume_nothing() {
    assert_unproved(
        r"INSTANCE FiniteSetsExt
          VARIABLE x
          Init == x = 0
          Next == \E b \in BOOLEAN :
            x' = IF b THEN Max({f[1] : f \in [{k \in {1} : b} -> 1..9]}) ELSE -1
          Inv == x >= 0",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_length_of_a_string_is_no_failure() {
    assert_unproved_with(
        r#"VARIABLE x
          Init == x = 0
          Next == x' = Len(IF x = 0 THEN "a" ELSE <<>>)
          Inv == x = 0"#,
        "",
        &assuming_no_failures(),
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_constant_may_be_the_default_value() {
    assert_unproved(
        "CONSTANTS C, defaultInitValue
          VARIABLE x
          Init == x = C
          Next == UNCHANGED x
          Inv == x # defaultInitValue",
        "CONSTANTS C = defaultInitValue defaultInitValue = defaultInitValue",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_update_evaluates_all_of_its_keys() {
    assert_unproved(
        r"VARIABLE x
          Init == x = <<<<0>>>>
          Next == x' = [x EXCEPT ![2][1 \div 0] = 0]
          Inv == TRUE",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn two_lemmas_are_not_corollaries_of_each_other() {
    assert_unproved(
        "VARIABLE x
          Init == x = 0
          Next == x' = x + 1
          Inv == x < 2
          Same == x <= 1",
        "INVARIANT Same",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_constant_set_may_be_empty() {
    assert_unproved(
        r"CONSTANT S
          VARIABLE x
          Init == x = S
          Next == UNCHANGED x
          Inv == \E e \in x : TRUE",
        "CONSTANT S = {}",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_primed_definition_is_evaluated_again() {
    assert_unproved(
        r"VARIABLES x, y
          Double == 2 * x
          Growth(e) == -e + e'
          Init == x = 0 /\ y = 0
          Next == x' = x + 1 /\ y' = Growth(Double)
          Inv == y = 0",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_definition_follows_the_assignment_of_each_branch() {
    assert_unproved(
        r"VARIABLES x, y
          Init == x = 0 /\ y = 0
          Next == LET new == x' IN (x' = 0 \/ x' = 1) /\ y' = new
          Inv == y = 0",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn shapes_grow_through_several_steps() {
    assert_unproved(
        r"VARIABLES x, y, z
          Init == x = 0 /\ y = 0 /\ z = 0
          Next == x' = -1 /\ y' = x /\ z' = y
          Inv == z >= 0",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_disjunction_of_guards_evaluates_both() {
    assert_unproved(
        r"VARIABLE x
          Init == x = 0
          Next == (x = 0 \/ 1 \div x = 1) /\ UNCHANGED x
          Inv == TRUE",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_unsupported_guard_may_hold() {
    assert_unproved_with(
        r"VARIABLE x
          Init == x = 0
          Next == ~(ToString(x) = ToString(5)) /\ x' = 1
          Inv == x = 0",
        "",
        &assuming_no_failures(),
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_recursive_call_depends_on_its_argument() {
    assert_unproved_with(
        r"VARIABLE x
          RECURSIVE Sum(_)
          Sum(n) == IF n <= 0 THEN 0 ELSE 1 + Sum(n - 1)
          Init == x = TRUE
          Next == x' = \E c \in 0..9 : \A n \in 1..9 : Sum(n) = c
          Inv == x",
        "",
        &assuming_no_failures(),
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_assumption_is_not_assumed_to_be_strict() {
    assert_unproved(
        r"CONSTANT N
          ASSUME \E i \in {0, 1} : 1 \div (N - i) >= 0
          VARIABLE x
          Init == x = N
          Next == UNCHANGED x
          Inv == x # 1",
        "CONSTANT N = 1",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_value_that_nests_without_limit_ends_the_proof() {
    assert_unproved(
        r"VARIABLE x
          Init == x = {}
          Next == x \notin x /\ x' = {x}
          Inv == x # {{{}}}",
        "",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_unsupported_condition_hides_no_variable_of_a_lemma() {
    assert_unproved_with(
        r"VARIABLES x, y
          Init == x = 0 /\ y = 0
          Next == y' = 1 /\ UNCHANGED x
          Inv == (IF 2^x = 1 /\ y = 0 THEN [a |-> TRUE] ELSE [a |-> FALSE]).a",
        "",
        &assuming_no_failures(),
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_update_with_an_opaque_value_takes_effect() {
    assert_unproved(
        r"CONSTANT Nil
          VARIABLES deep, x
          Init == deep = <<>> /\ x = Nil
          Next == deep' = <<deep>> /\ \E k \in 1..2 : x' = [<<deep, Nil>> EXCEPT ![k] = deep][2]
          Inv == x = Nil",
        "CONSTANT Nil = Nil",
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn pruning_keeps_the_live_path_and_one_of_two_equal_lemmas() {
    let steps: String = (1..=64)
        .map(|value| format!(r" \/ (x = 1 /\ x' = {value})"))
        .collect();
    let body = format!(
        r"VARIABLE x
          Init == x = 0
          Next == (x = 0 /\ x' = 99){steps}
          Inv == x < 1
          Same == 2 * x < 2"
    );
    assert_unproved(&body, "INVARIANT Same");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_variable_outside_the_subscript_is_an_assumption() {
    let body = r"VARIABLES x, y
          Spec == x = 0 /\ y = 0 /\ [][x' = 1 /\ y' = y]_x
          Inv == y = 0";
    let text = crate::harness::check(body, "SPECIFICATION Spec INVARIANT Inv", Verdict::Proved);
    crate::harness::assert_contains(&text, "changes y, which its subscript omits");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_proof_discloses_a_comparison_that_simplification_removes() {
    assert_disclosed(
        r#"VARIABLE x
          Init == x = "a"
          Next == x' = x
          Inv == x \notin {y \in Nat : FALSE}"#,
        "",
        "different kinds",
    );
}
