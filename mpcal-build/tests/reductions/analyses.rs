//! Twins for each analysis: a model that is reduced, and similar ones whose violation the same reduction would hide.

use super::project;
use super::report::{Report, compare};
use crate::project::Project;

/// Asserts that the model passes, and that a reduction of this `kind` saves states.
#[track_caller]
fn expect_reduced(project: &Project, kind: &str) {
    let (full, reduced) = compare(project, "--allow-deadlock");
    let is_reduced = reduced.kinds().contains(&kind) && reduced.state_count() < full.state_count();
    assert!(full.error().is_none() && is_reduced, "{}", reduced.output);
}

/// Asserts that each of the `variants` of a `model` has an error, and that `--reduce` finds it too.
#[track_caller]
fn expect_violated<T: Copy + std::fmt::Debug>(model: impl Fn(T) -> Project, variants: &[T]) {
    let mut faults = String::new();
    for variant in variants {
        let project = model(*variant);
        let full = Report::of(&project, "--allow-deadlock");
        if full.error().is_none() {
            faults += &format!("{variant:?} has no error:\n{}\n", full.output);
        } else if let Err(error) =
            Report::of(&project, "--allow-deadlock --reduce").check_against(&full)
        {
            faults += &format!("{variant:?}: {error}\n");
        }
    }
    assert!(faults.is_empty(), "{faults}");
}

/// Returns a model that picks two different ids, and tests `claim` a step later. A symmetry leaves `x = 1 /\ y = 2`.
fn pair(claim: &str) -> Project {
    let body = format!(
        r"VARIABLES x, y, done
P == 1..3
RECURSIVE Sum(_, _), Digits(_, _)
Sum(f, S) == IF S = {{}} THEN 0 ELSE LET e == CHOOSE e \in S : TRUE IN f[e] + Sum(f, S \ {{e}})
Digits(f, S) == IF S = {{}} THEN 0 ELSE LET e == CHOOSE e \in S : TRUE IN f[e] + 2 * Digits(f, S \ {{e}})
Marks == [i \in P |-> IF i = x THEN 1 ELSE 0]
OnlyX(i) == <<TRUE>>[Marks[i]]
Spec == x \in P /\ y \in P \ {{x}} /\ done = FALSE /\ [][done' = TRUE /\ UNCHANGED <<x, y>>]_<<x, y, done>>
Claim == done => x # y /\ ({claim})"
    );
    project(&body, "INVARIANT Claim")
}

#[test]
fn values_that_only_a_tested_set_contains_are_not_permuted() {
    let body = r"VARIABLE x
Spec == x = 0 /\ [][x' \in {1, 2}]_x
Claim == x \in 0..100";
    let report =
        project(body, "INVARIANT Claim").expect("verify M.tla --reduce", 0, "symmetry of {1, 2},");
    assert_eq!(report.matches("the symmetry of").count(), 1, "{report}");
}

#[test]
fn ids_that_are_only_compared_are_symmetric() {
    for claim in [
        r"x \in Nat /\ x > 0 /\ x <= 3",
        r"{x, y} \in {{1, 2}, {2, 3}, {1, 3}}",
        r"Head(Append(<<x>>, y)) \in DOMAIN (x :> y)",
        r"(CHOOSE n \in 0..1 : n = Marks[x]) = 1",
        r"\E i \in P : Marks[i] = 1",
        r"-x \in {-i : i \in P} \ {-y}",
        "Sum(Marks, P) = 1",
        "FoldSet(LAMBDA i, n : Marks[i] + n, 0, P) = 1",
    ] {
        expect_reduced(&pair(claim), "symmetry");
    }
}

#[test]
fn a_constant_breaks_a_symmetry() {
    expect_violated(
        pair,
        &[
            "x # 3",
            r"y \in Nat \ {1}",
            r"{x, y} \in {{1, 2}, {2, 3}}",
            r"<<x, y>> \in {<<1, 2>>, <<2, 3>>, <<3, 1>>}",
            "Marks[3] = 0",
            "Marks # <<0, 0, 1>>",
            r"Marks \in {0, 1} \X {0, 1} \X {0}",
            "[Marks EXCEPT ![3] = 0][x] = 1",
            r"\E <<a, b, c>> \in {Marks} : c = 0",
        ],
    );
}

#[test]
fn arithmetic_and_positions_break_a_symmetry() {
    expect_violated(
        pair,
        &[
            "x < y",
            "x < 3",
            "x <= 2",
            "y > 1",
            "y >= 2",
            "x + y # 5",
            "-x # -3",
            "-x > -3",
            r"[i \in {-j : j \in P} |-> Marks[-i]][-3] = 0",
            r"x \in 1..y",
            "y = Cardinality({x, y})",
            "<<done, done, ~done>>[x]",
            "Head(Marks) = 1",
            r"(x :> 0) \in Seq({0})",
            r#"ToString({x}) # "{3}""#,
        ],
    );
}

#[test]
fn an_order_of_elements_breaks_a_symmetry() {
    expect_violated(
        pair,
        &[
            r"x = CHOOSE i \in {x, y} : TRUE",
            r"x \in (CHOOSE r \in {[ids |-> {x}], [ids |-> {y}]} : TRUE).ids",
            "Digits(Marks, P) = 1",
            "FoldSet(LAMBDA i, last : i, x, {x, y}) = y",
            "FoldSet(LAMBDA i, n : IF n = 0 THEN n + Marks[i] ELSE n + 1, 0, P) = 3",
        ],
    );
}

#[test]
fn a_sum_can_overflow_in_another_order() {
    expect_violated(
        pair,
        &[
            "FoldSet(LAMBDA i, n : n + (IF i = x THEN -(2^30) ELSE 2^30), 0, P) > 0",
            r"Sum([i \in P |-> IF i = y THEN -(2^30) ELSE 2^30], P) > 0",
        ],
    );
}

#[test]
fn only_a_reordered_sum_gets_a_caution() {
    for (claim, is_reordered) in [
        ("Sum(Marks, P) = 1", true),
        ("Marks[x] + Marks[y] = 1", false),
    ] {
        let output = Report::of(&pair(claim), "--reduce").output;
        assert_eq!(
            output.contains("may miss an overflow"),
            is_reordered,
            "{output}"
        );
    }
}

#[test]
fn only_a_history_that_counts_gets_a_caution() {
    for (initial, next, counts) in [
        ("0", "h + 1", true),
        ("[n |-> 0]", "[h EXCEPT !.n = @ - 1]", true),
        ("<<>>", "Append(h, 1)", false),
    ] {
        let body = format!("VARIABLE h\nSpec == h = {initial} /\\ [][h' = {next}]_h");
        let output = Report::of(&project(&body, ""), "--reduce").output;
        assert!(output.contains("ignoring `h`"), "{output}");
        assert_eq!(output.contains("eventual overflow"), counts, "{output}");
    }
}

#[test]
fn an_early_witness_does_not_hide_an_error() {
    expect_violated(
        pair,
        &[
            r"\E i \in P : OnlyX(i)",
            r"~\A i \in P : ~OnlyX(i)",
            r"\E i, j \in P : OnlyX(i) /\ OnlyX(j)",
            r"\E <<i, j>> \in P \X P : OnlyX(i)",
            r"\E S \in SUBSET P : S # {} /\ \A i \in S : OnlyX(i)",
            r"ENABLED (\E i \in P : OnlyX(i) /\ done' = done)",
            r"~ENABLED (\A i \in P : ~OnlyX(i) /\ done' = done)",
        ],
    );
}

#[test]
fn an_operator_that_stops_early_does_not_hide_an_error() {
    expect_violated(
        pair,
        &[
            r"{i \in P : OnlyX(i)} # {}",
            r"TRUE \in {OnlyX(i) : i \in P}",
            r"~(P \subseteq {i \in P : ~OnlyX(i)})",
            r"P \notin SUBSET {i \in P : ~OnlyX(i)}",
            r"~(P \subseteq {i \in Nat : ~OnlyX(i)})",
            r"P \notin SUBSET {i \in Nat : ~OnlyX(i)}",
            r#"[i \in P |-> IF i = x THEN 1 ELSE "none"] # [i \in P |-> 0]"#,
            r"Marks \notin [P -> {n \in Nat : 1 \div n = 0}]",
            r"0 \in UNION {{n \in Nat : OnlyX(i)} : i \in P}",
            r#"[i \in P |-> IF i = x THEN -1 ELSE "none"] \notin [P -> Nat]"#,
        ],
    );
}

/// Returns a model that picks an id and counts to 2, with `formula` under the configuration's `keyword`.
fn observed((keyword, formula): (&str, &str)) -> Project {
    let body = format!(
        r"VARIABLES x, n
Spec == x \in 1..3 /\ n = 0 /\ [][n < 2 /\ n' = n + 1 /\ UNCHANGED x]_<<x, n>>
Short == n < 2
Formula == {formula}"
    );
    project(&body, &format!("{keyword} Formula"))
}

#[test]
fn each_entry_of_the_configuration_reads_the_state() {
    expect_reduced(&observed(("PROPERTY", "[][x' = x]_n")), "symmetry");
    expect_violated(
        observed,
        &[
            ("PROPERTY", "x # 3"),
            ("PROPERTY", r"[](n = 1 => x # 3)"),
            ("PROPERTY", "[][x' # 3]_n"),
            ("PROPERTY", r"[][FALSE]_(x = 3 /\ n = 1)"),
            ("INVARIANT Short CONSTRAINT", "n = 1 => x = 3"),
            ("INVARIANT Short ACTION_CONSTRAINT", "x' = 3"),
        ],
    );
}

/// Returns a model that issues the ids 1 and 2, keeps one of them, and then takes `step`.
fn issuer(step: &str) -> Project {
    let body = format!(
        r"VARIABLES next, kept, n, ok
Issue == n < 2 /\ next' = next + 1 /\ kept' \in {{kept, next}} /\ UNCHANGED ok
Next == n < 4 /\ n' = n + 1 /\ (Issue \/ (n >= 2 /\ UNCHANGED kept /\ {step}))
Spec == next = 1 /\ kept = 0 /\ n = 0 /\ ok = TRUE /\ [][Next]_<<next, kept, n, ok>>
Ok == ok \/ kept = 0"
    );
    project(&body, "INVARIANT Ok")
}

#[test]
fn issued_ids_are_symmetric_unless_they_can_return() {
    expect_reduced(
        &issuer(r"next' = next + 1 /\ ok' = (kept # next)"),
        "symmetry",
    );
    expect_violated(
        issuer,
        &[
            r"next' = 1 /\ ok' = (kept # next)",
            r"next' = next - 2 /\ ok' = (kept # next)",
            r"next' \in {next % 2} /\ ok' = (kept # next')",
            r"UNCHANGED next /\ ok' = (kept # next - 2)",
            r"UNCHANGED next /\ ok' = (kept # n - 1 \/ n = 3)",
            r"ok' = (~ENABLED (next' = next - 2 /\ kept = next')) /\ UNCHANGED next",
        ],
    );
}

/// Returns a model that stores the first or the second of `values` in `log`, and then takes `step`.
fn logger((values, step): (&str, &str)) -> Project {
    let body = format!(
        r"VARIABLES log, n, ok
Store == n = 0 /\ UNCHANGED ok /\ \E i \in 1..2 : log' = <<{values}>>[i]
Spec == log = <<>> /\ n = 0 /\ ok = TRUE /\ [][n' = n + 1 /\ (Store \/ (n = 1 /\ {step}))]_<<log, n, ok>>
Ok == ok"
    );
    project(&body, "INVARIANT Ok")
}

#[test]
fn history_is_ignored_unless_it_is_read() {
    const LOGS: &str = "<<0>>, <<>>";
    expect_reduced(
        &logger((LOGS, r"log' = Append(log, 0) /\ ok' = ok")),
        "history",
    );
    expect_violated(
        logger,
        &[
            (LOGS, r"log' = Append(log, 0) /\ ok' = (Len(log') = 2)"),
            (LOGS, r"log' = <<>> /\ UNCHANGED log /\ ok' = FALSE"),
            (
                LOGS,
                r"log' = <<0>> /\ log' = Append(log, 0) /\ ok' = FALSE",
            ),
            (
                LOGS,
                r"ok' = (ENABLED <<log' = <<>> >>_log) /\ UNCHANGED log",
            ),
            (LOGS, r"ok' = FALSE /\ [FALSE]_log /\ log' = <<>>"),
            (
                "{0}, {0, 1}",
                r"ok' = FALSE /\ \A i \in 0..1 : log' = log \cup {i}",
            ),
        ],
    );
}

#[test]
fn an_update_of_history_can_fail() {
    let updated = |(values, update)| logger((values, &format!(r"log' = {update} /\ ok' = ok")));
    expect_violated(
        updated,
        &[
            ("<<0>>, <<>>", "Tail(log)"),
            ("<<0>>, 2 :> 0", "Append(log, 0)"),
            (r#"{0}, {"none"}"#, r"log \cup {1}"),
            ("{0}, 0", r"log \cup {1}"),
            ("<<0>>, <<{}>>", "[log EXCEPT ![1] = @ + 1]"),
            ("<<>>, <<0>>", r"[log EXCEPT ![1] = 1 \div (n - 1)]"),
            ("0, 2147483647", "log + 1"),
        ],
    );
}

/// Returns an algorithm that sets `t` to 0 or 1, and then runs `rest`.
fn local((rest, invariant): (&str, &str)) -> Project {
    let body = format!(
        r"(* --algorithm M {{
variables on = FALSE;
procedure Pause() {{ pause: return }}
process (p \in 1..2) variables t = <<0, 0>>; {{ a: with (v \in 0..1) {{ t := <<v, v>> }}; {rest} }}
}} *)
Holds == \A i, j \in 1..2 : {invariant}"
    );
    project(&body, "INVARIANT Holds")
}

#[test]
fn a_variable_is_ignored_only_where_it_is_dead() {
    const OVERWRITTEN: &str = "b: skip; c: t := <<0, 0>>; d: assert t[1] = 0";
    expect_reduced(
        &local((OVERWRITTEN, r#"pc[i] = "d" => t[i][1] = 0"#)),
        "dead",
    );
    expect_violated(
        local,
        &[
            (OVERWRITTEN, r#"pc[i] = "c" => t[i][1] = 0"#),
            (OVERWRITTEN, r#"pc[i] = "d" => t[j][1] = 0"#),
            ("b: if (on) { t := <<0, 0>> }; c: assert t[1] = 0", "TRUE"),
            (
                "b: either { t := <<0, 0>> } or { skip }; c: assert t[1] = 0",
                "TRUE",
            ),
            ("b: t[2] := 0; c: assert t[1] = 0", "TRUE"),
            ("b: call Pause(); c: assert t[1] = 0", "TRUE"),
            ("b: goto d; c: assert t[1] = 0; d: goto c", "TRUE"),
        ],
    );
}

#[test]
fn the_initial_conjunct_of_a_property_does_not_guard_its_steps() {
    let model = |always| {
        let body = format!(
            r#"VARIABLES pc, x
Spec == pc = "a" /\ x = 0 /\ [][pc = "a" /\ pc' = "b" /\ x' \in 0..1]_<<pc, x>>
Refined == pc = "a" /\ {always}"#
        );
        project(&body, "PROPERTY Refined")
    };
    expect_violated(model, &["[](x = 0)"]);
}

#[test]
fn a_skipped_element_that_does_not_end_is_no_error() {
    let body = r"VARIABLE x
RECURSIVE Finds(_)
Finds(i) == i = x \/ \E j \in 1..2 : Finds(j)
Spec == x = 1 /\ [][UNCHANGED x]_x
Found == \A i \in 1..2 : Finds(i)";
    project(body, "INVARIANT Found").expect(
        "verify --reduce M.tla",
        0,
        "searching again without symmetry",
    );
}

#[test]
fn a_graph_has_one_node_for_each_explored_state() {
    let body =
        r"VARIABLE x Spec == x = {} /\ [][\E i \in 1..2 : x' \in {{}, {i}}]_x Small == x # 1..2";
    let project = project(body, "CONSTRAINT Small");
    for (flag, count) in [("", 3), ("--reduce", 2)] {
        project.expect(&format!("verify --graph M.dot M.tla {flag}"), 0, "");
        let graph = std::fs::read_to_string(project.path("M.dot")).unwrap();
        assert_eq!(graph.matches("label=\"x = ").count(), count);
    }
}

#[test]
fn values_of_mixed_types_are_not_permuted() {
    let model = |(first, guard)| {
        let body = format!(
            r#"CONSTANT Nil VARIABLE f
Spec == f \in {{<<{first}, Nil>>, <<Nil, {first}>>}} /\ [][f' = [i \in 1..2 |-> f[i]] /\ {guard}]_f"#
        );
        project(&body, "CONSTANT Nil = Nil")
    };
    expect_violated(
        model,
        &[
            (r#""a""#, r"f \notin [1..2 -> Nat]"),
            ("7", r"f \notin [1..2 -> STRING]"),
            (r#""a""#, "f' # <<0, 0>>"),
        ],
    );
}

#[test]
fn a_variable_of_the_user_does_not_end_the_faults() {
    let model = |step| {
        let body = format!(
            r"VARIABLES faultsEnded, x
Spec == faultsEnded = FALSE /\ x = 0 /\ [][{step}]_<<faultsEnded, x>>
Small == x < 2"
        );
        project(&body, "INVARIANT Small")
    };
    expect_violated(
        model,
        &[
            r"faultsEnded' = TRUE /\ x' = x + 1",
            r"~faultsEnded /\ faultsEnded' = TRUE /\ x' = 2",
        ],
    );
}

#[test]
fn the_report_names_a_symmetry_or_the_expression_that_breaks_it() {
    let model = |guard| {
        let body = format!(
            r"VARIABLE x Spec == x = {{}} /\ [][\E i \in 1..3 : (\A j \in x : {guard}) /\ x' = x \cup {{i}}]_x"
        );
        project(&body, "CHECK_DEADLOCK FALSE")
    };
    model("j # i").expect("verify --reduce M.tla", 0, "symmetry of");
    model("j < i").expect("verify --reduce M.tla", 0, "j < i");
    assert!(Report::of(&model("j # i"), "").json["reductions"].is_null());
}

#[test]
fn only_a_false_declared_symmetry_gets_a_warning() {
    for (guard, invariant, is_false) in [
        ("TRUE", "TRUE", false),
        (r"i = a \/ i = b", "TRUE", false),
        (r"x = {} \/ i = a", "TRUE", true),
        (r"i = CHOOSE j \in x \cup {i} : TRUE", "TRUE", true),
        ("TRUE", "x # {b}", true),
    ] {
        let body = format!(
            r"CONSTANTS a, b VARIABLE x
Spec == x = {{}} /\ [][\E i \in {{a, b}} : ({guard}) /\ x' = x \cup {{i}}]_x
Holds == Cardinality(x) < 3 /\ {invariant}
Swaps == Permutations({{a, b}})"
        );
        let project = project(
            &body,
            "CONSTANTS a = a b = b SYMMETRY Swaps INVARIANT Holds",
        );
        for flag in ["", "--reduce"] {
            let code = i32::from(invariant != "TRUE");
            let output = project.expect(&format!("verify --threads 1 M.tla {flag}"), code, "");
            assert_eq!(
                output.contains("warning[false-symmetry]"),
                is_false,
                "{body}\n{output}"
            );
        }
    }
}
