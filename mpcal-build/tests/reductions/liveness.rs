//! The side conditions of the reductions under liveness. Each model gets a wrong result if one condition is dropped.

use super::project;
use super::report::{Report, compare};
use crate::project::Project;

/// Returns a model with these `variables`. `definitions` must have `Init` and `Next`.
fn model(variables: &str, definitions: &str, fairness: &str, property: &str) -> Project {
    let body = format!(
        r#"VARIABLES {variables}
vars == <<{variables}>>
P == 1..3
V == {{"a", "b"}}
{definitions}
Fair == {fairness}
Spec == Init /\ [][Next]_vars /\ Fair
Live == {property}"#
    );
    project(&body, "PROPERTY Live")
}

/// Returns a model with the MPCal `block`.
fn algorithm(block: &str, property: &str) -> Project {
    let body =
        format!("V == {{\"a\", \"b\"}}\n(* --mpcal M {{\n{block}\n}} *)\nLive == {property}");
    project(&body, "PROPERTY Live")
}

/// Asserts that the property holds with and without `--reduce`. Returns the numbers of states.
#[track_caller]
fn expect_holds(project: &Project) -> (u64, u64) {
    let (full, reduced) = compare(project, "--allow-deadlock");
    assert_eq!(full.error(), None, "{}", full.output);
    (full.state_count(), reduced.state_count())
}

/// Asserts that the property is violated with and without `--reduce`. Returns the reduced search.
#[track_caller]
fn expect_violated(project: &Project) -> Report {
    let (full, reduced) = compare(project, "--allow-deadlock");
    assert!(full.has_lasso(), "{}", full.output);
    reduced
}

/// Asserts the same for a [`model`], and that the reduced search has a real counterexample. Returns its number of states.
#[track_caller]
fn expect_lasso(project: &Project) -> u64 {
    let reduced = expect_violated(project);
    if let Err(error) = reduced.check_lasso(project) {
        panic!("{error}");
    }
    reduced.state_count()
}

const SWAP: &str = r"Init == x \in V
Next == x' \in V \ {x}";

#[test]
fn a_step_to_an_equivalent_state_is_no_stuttering() {
    let swap = |property| model("x", SWAP, "WF_vars(Next)", property);
    assert_eq!(expect_holds(&swap("[]<><<Next>>_vars")), (2, 1));
    assert_eq!(expect_lasso(&swap("~[]<><<Next>>_vars")), 1);

    let block = r"archetype A(ref x, ref done) {
  l: while (TRUE) { either { with (v \in V \ {x}) { x := v } } or { done := TRUE } }
}
variables x \in V, done = FALSE;
fair process (p = 1) == instance A(ref x, ref done);";
    let reduced = expect_violated(&algorithm(block, "<>done"));
    assert_eq!(reduced.state_count(), 2);
}

#[test]
fn a_step_without_effect_is_stuttering_in_an_initial_state() {
    let block = r"archetype A(ref x, ref done) { l: while (TRUE) { either { skip } or { done := x \in V } } }
variables x \in V, done = FALSE;
fair process (p = 1) == instance A(ref x, ref done);";
    assert_eq!(expect_holds(&algorithm(block, r"~done /\ <>done")), (4, 2));
}

#[test]
fn a_property_for_each_value_tells_the_values_apart() {
    let project = model("x", SWAP, "WF_vars(Next)", r"\A v \in V : []<>(x = v)");
    assert_eq!(expect_holds(&project), (2, 2));
    project.expect("verify --reduce M.tla", 0, "no error was found");
}

#[test]
fn an_assumption_on_the_prefix_tells_the_values_apart() {
    let steps = r"Init == x \in V /\ n = 0
Next == n = 0 /\ n' = 1 /\ x' \in V";
    expect_lasso(&model(
        "x, n",
        steps,
        r"\A v \in V : <>(x = v)",
        "<>(n = 2)",
    ));
}

#[test]
fn the_replay_keeps_the_actions_of_a_property() {
    let steps = r"Init == x \in V /\ n = 0
Next == n' = 1 - n /\ x' \in V";
    let project = model("x, n", steps, "WF_vars(Next)", "~[]<><<x' # x>>_x");
    assert_eq!(expect_lasso(&project), 2);
}

/// A token that moves freely, and keeps its owner from finishing.
const TOKEN: &str = r"Init == owner \in P /\ done = FALSE
Pass == owner' \in P \ {owner} /\ UNCHANGED done
Finish(p) == owner # p /\ done' = TRUE /\ UNCHANGED owner
Next == Pass \/ \E p \in P : Finish(p)";

#[test]
fn fairness_follows_each_process_around_a_cycle() {
    let token = |fairness| model("owner, done", TOKEN, fairness, "<>done");
    assert_eq!(expect_lasso(&token(r"\A p \in P : WF_vars(Finish(p))")), 2);
    assert_eq!(
        expect_holds(&token(r"\A p \in P : SF_vars(Finish(p))")),
        (6, 2)
    );

    let token = |fairness| {
        let block = format!(
            r"archetype Passer(ref owner) {{ pass: while (TRUE) {{ with (p \in (1..3) \ {{owner}}) {{ owner := p }} }} }}
archetype Finisher(ref owner, ref done) {{ finish: while (TRUE) {{ await owner # self; done := TRUE }} }}
variables owner \in 1..3, done = FALSE;
process (passer = 0) == instance Passer(ref owner);
{fairness} process (finisher \in 1..3) == instance Finisher(ref owner, ref done);"
        );
        algorithm(&block, "<>done")
    };
    assert_eq!(expect_violated(&token("fair")).state_count(), 2);
    assert_eq!(expect_holds(&token("fair+")), (6, 2));
}

#[test]
fn each_kind_of_search_follows_the_processes() {
    let mut searches = vec!["--threads 3", "--threads 2 --memory 1kB"];
    if cfg!(feature = "distributed") {
        searches.push("--processes 2");
    }

    for (fairness, code) in [("WF", 1), ("SF", 0)] {
        let fairness = format!(r"\A p \in P : {fairness}_vars(Finish(p))");
        let project = model("owner, done", TOKEN, &fairness, "<>done");
        let stopped = Report::of(&project, "--reduce --checkpoint saved --max-states 1");
        assert!(stopped.is_cut_short(), "{}", stopped.output);

        for flags in searches.iter().chain(&["--checkpoint saved --resume"]) {
            let reduced = Report::of(&project, &format!("--reduce {flags}"));
            assert_eq!(reduced.code, Some(code), "{flags}: {}", reduced.output);
            assert_eq!(reduced.state_count(), 2, "{flags}");
            reduced.check_lasso(&project).unwrap();
        }
    }
}

#[test]
fn fairness_for_one_process_singles_it_out() {
    let steps = TOKEN.replace(r"Pass \/", "");
    expect_lasso(&model(
        "owner, done",
        &steps,
        "WF_vars(Finish(3))",
        "<>done",
    ));
}

#[test]
fn a_variable_is_kept_if_a_write_to_it_may_be_stuttering() {
    for update in ["x' = 0", r"x' \in {0}"] {
        for jump in ["UNCHANGED pc", r#"pc' = "a""#] {
            let steps = format!(
                r#"Init == x = 1 /\ pc = "a"
Next == pc = "a" /\ (({update} /\ {jump}) \/ (pc' = "b" /\ UNCHANGED x))"#
            );
            expect_holds(&model("x, pc", &steps, "WF_vars(Next)", r#"<>(pc = "b")"#));
        }
    }

    let block = r"mapping macro Undone { read { $variable := $variable + 1; yield 0 } write { yield $variable - 1 } }
archetype A(ref n, ref x, ref done) {
  l: while (TRUE) { either { with (zero = n) { n := zero; x := 0 } } or { done := TRUE } }
}
variables n = 0, x = 1, done = FALSE;
fair process (p = 1) == instance A(ref n, ref x, ref done) mapping n via Undone;";
    expect_holds(&algorithm(block, r"<>(done /\ n = 0)"));
}

/// Steps that store a value which no step reads.
const STORE: &str = r#"Init == x = 0 /\ pc = "a"
Store == pc = "a" /\ pc' = "b" /\ x' \in {0, 1}
Go == pc = "b" /\ pc' = "c" /\ UNCHANGED x
Lucky == Go /\ x = 0
Next == Store \/ Go"#;

#[test]
fn a_variable_is_kept_if_fairness_reads_it() {
    let store = |condition| {
        let fairness = format!(r"WF_vars(Store) /\ {condition}");
        model("x, pc", STORE, &fairness, r#"<>(pc = "c")"#)
    };
    assert_eq!(expect_holds(&store("WF_vars(Go)")), (5, 3));
    expect_lasso(&store("WF_vars(Lucky)"));
    expect_lasso(&store(r"WF_vars(x = 0 /\ Go)"));
}

/// Returns a model that alternates between two labels, and never reads `x`.
fn alternation(initial: u8, next: &str, fairness: &str, property: &str) -> Project {
    let steps = format!(
        r#"Init == x = {initial} /\ pc = "a"
Keep == pc = "a" /\ pc' = "b" /\ UNCHANGED x
Clear == pc = "a" /\ pc' = "b" /\ x' = 0
Back(value) == pc = "b" /\ pc' = "a" /\ x' = value
Next == {next}"#
    );
    model("x, pc", &steps, fairness, property)
}

const NEVER: &str = r#"<>(pc = "c")"#;

#[test]
fn a_variable_is_kept_if_a_subscript_omits_others() {
    let property = r#"[]<>(pc = "b")"#;
    expect_lasso(&alternation(1, r"Clear \/ Back(0)", "WF_x(Next)", property));
}

#[test]
fn a_variable_is_kept_if_a_fair_action_is_only_a_conjunct_of_a_step() {
    let next = r#"(Keep /\ pc = "c") \/ Clear \/ Back(0)"#;
    expect_lasso(&alternation(
        1,
        next,
        r"SF_vars(Keep) /\ WF_vars(Back(0))",
        NEVER,
    ));
}

#[test]
fn the_replay_takes_each_action_that_an_edge_satisfies_by_chance() {
    let fairness = r"SF_vars(Keep) /\ SF_vars(Clear) /\ WF_vars(Back(1))";
    let project = alternation(0, r"Keep \/ Clear \/ Back(1)", fairness, NEVER);
    assert_eq!(expect_lasso(&project), 2);
}

#[test]
fn a_dead_variable_is_ignored_on_both_routes() {
    let block = r"archetype A(ref total) variables x = 0; {
  pick: while (TRUE) { with (n \in 1..3) { x := n }; add: total := (total + x) % 2 }
}
variables total = 0;
fair process (p = 1) == instance A(ref total);";
    for (property, holds) in [(r#"[]<>(pc[1] = "add")"#, true), ("<>(total = 1)", false)] {
        for flags in ["", "--as-tla"] {
            let (full, reduced) = compare(&algorithm(block, property), flags);
            assert_eq!(full.error().is_none(), holds);
            assert_eq!(reduced.kinds(), ["dead"]);
            assert!(reduced.state_count() < full.state_count());
        }
    }
}

#[test]
fn a_cycle_ends_although_its_history_grows() {
    let steps = r"Init == log = <<>> /\ n = 0
Next == log' = Append(log, n) /\ n' = 1 - n";
    let project = model("log, n", steps, "WF_vars(Next)", "<>[](n = 0)");
    let reduced = Report::of(&project, "--reduce");
    assert_eq!(reduced.json["back_to"], 0, "{}", reduced.output);
    assert_eq!(reduced.json["behaviour"].as_array().unwrap().len(), 3);
}

#[test]
fn the_faults_still_end() {
    let block = r"import Timeout;
archetype Waiter(ref timer) { wait: await timer }
variables budget = 1, clock = FALSE;
fair process (waiter = 1) == instance Waiter(ref clock) mapping clock via Timeout(ref budget, FALSE);";
    expect_violated(&algorithm(block, r#"<>(pc[1] = "Done")"#));
}

#[test]
fn an_error_in_a_property_is_found_in_a_lifted_cycle() {
    let fairness = r"\A p \in P : SF_vars(Finish(p))";
    let project = model(
        "owner, done",
        TOKEN,
        fairness,
        r"<>(<<TRUE>>[IF done THEN 2 ELSE 1])",
    );
    let (_, reduced) = compare(&project, "");
    assert!(reduced.error().is_some() && !reduced.has_lasso());
}

#[test]
fn a_property_that_rests_on_a_constraint_is_reported() {
    let body = r#"VARIABLES x, n
Next == x' \in {"a", "b"} \ {x} /\ n' = n + 1
Spec == x \in {"a", "b"} /\ n = 0 /\ [][Next]_<<x, n>> /\ WF_<<x, n>>(Next)
Small == n < 2
Live == <>(n = 5)"#;
    let project = project(body, "PROPERTY Live CONSTRAINT Small");
    let output = project.expect("verify --reduce M.tla", 0, "cuts behaviours off");
    assert!(output.contains("the symmetry of"), "{output}");
}
