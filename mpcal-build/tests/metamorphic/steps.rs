//! The verdicts of particular steps. Agreement alone would not notice a mistake that all engines share.

use super::models::{Declarations, Model};
use crate::project::Project;

#[track_caller]
fn expect_on_each_engine(project: &Project, code: i32, part: &str) {
    for engine in ["", "--as-tla"] {
        project.expect(
            &format!("verify --threads 1 --allow-deadlock M.tla {engine}"),
            code,
            part,
        );
    }
}

fn project(step: &str) -> Project {
    Model::with_step(step).project(Declarations::Joint)
}

#[test]
fn a_step_fails_where_a_node_stops() {
    for step in [
        r"y := [i \in 1..2 |-> f[i]][1]",
        "f[2] := 0",
        "y := [f EXCEPT ![2] = 0][0]",
        "y := Countdown(1, f[2])",
        r"with (v = f[2]) { y := LET g[i \in 0..1] == IF i = 0 THEN 0 ELSE g[0] + v IN g[0] }",
        r"with (s = {i \in 1..2 : f[i] = 1}) { await 1 \in s }",
        r"await \E i \in 0..1, j \in 0..1 : f[2 * j] + i = 1",
        "y := f[2]; y := 0",
        "if (y = 0) { y := f[2]; y := 0 }; y := 1",
        "if (y = 0) { y := f[2] }; y := 1",
        "if (f[2] = 0) { skip }",
        "sink := f[2]",
        "cell := 2; cell := f[2]",
        "either { skip } or { await f[2] = 0 }",
        "f[0] := 1; either { await f[0] = 1 } or { await f[2] = 0 }",
        r"with (i \in 0..2) { await f[i] = 0 }",
    ] {
        println!("{step}");
        let project = project(step);
        expect_on_each_engine(&project, 1, "2 is not in the domain");
        super::compare_prover(&project, true).unwrap();
    }
}

#[test]
fn a_step_continues_where_a_node_does() {
    for step in [
        r"await y = 0 \/ f[2] = 0; print y",
        r"f[0] := 1; await f[0] = 1 \/ f[2] = 0",
        r"f[0] := 1; await \E j \in 0..2 : f[j] >= 0",
        r"f[0] := 1; with (v = f[0]) { await v = 1 \/ <<0>>[v + 1] = 0 }",
        r"await 1 \in {i \in 1..2 : f[i] = 1}",
        "with (v = f[2]) { y := First(1, v) }",
        "y := Scaled({}, f[2])",
        "with (v = f[2]) { y := FoldSet(LAMBDA a, b : v, 0, {}) }",
    ] {
        println!("{step}");
        expect_on_each_engine(&project(step), 0, "no error was found");
    }
}

#[test]
fn a_failure_that_tlc_lacks_is_reported_as_a_difference() {
    for step in ["f[2] := 0", "y := Countdown(1, f[2])"] {
        let project = project(step);
        expect_on_each_engine(&project, 1, "warning[tlc-difference]");
        project.expect("as-tlc -workers 1 M", 0, "No error");
    }
}

#[test]
fn the_order_of_a_quantifier_is_reported_if_it_decides_a_failure() {
    for (step, code) in [
        (r"assert \E i \in 0..1, j \in 0..1 : f[2 * i] + j = 1", 0),
        (r"assert \E i \in 0..1, j \in 0..1 : f[2 * j] + i = 1", 1),
        (r"await \A i \in 0..2 : f[i] + i = 0", 0),
        (r"await \A i \in 0..2 : i < 2 /\ f[2 * i] = 0", 1),
    ] {
        println!("{step}");
        let project = project(step);
        expect_on_each_engine(&project, code, "depends on the order of its elements");

        let (tlc_code, output) = project.run("as-tlc -workers 1 -deadlock M");
        assert_ne!(tlc_code == Some(0), code == 0, "{output}");
    }
}

#[test]
fn elements_that_only_tlc_visits_cannot_stop_a_search() {
    for step in [
        r"assert \E i, j \in 0..1 : i + j = 1 /\ LET RECURSIVE R(_) R(n) == n = 0 \/ R(n - 1) IN R(y - i)",
        r"await \A i \in 0..2 : i # 1 /\ LET RECURSIVE R(_) R(n) == n = 0 \/ R(n - 1) IN R(y - i)",
        r"assert LET RECURSIVE R(_) R(n) == n > 2^29 \/ \E i, j \in 0..1 : i # j /\ R(2 * n + i) IN R(y + 1)",
    ] {
        println!("{step}");
        expect_on_each_engine(&project(step), 0, "no error was found");
    }
}

#[test]
fn properties_and_plain_pluscal_follow_tlc() {
    for (header, statement) in [("mpcal", "skip"), ("algorithm", "f[2] := 1")] {
        let text = format!(
            "---- MODULE M ----\n(* --{header} M {{ variables f = <<0>>; {{ a: {statement} }} }} *)
Same == [f EXCEPT ![2] = 1] = f\n===="
        );
        let project = Project::new(&[("M.tla", &text), ("M.cfg", "INVARIANT Same")]);
        expect_on_each_engine(&project, 0, "no error was found");
        project.expect("verify --branches M.tla", 0, "no error was found");
    }
}

#[test]
fn process_ids_may_have_different_kinds() {
    let mut model = Model::with_step("x := 1");
    let with_crashes = |model: &Model| {
        let project = model.project(Declarations::Reversed);
        super::verify(&project, "--crashes 1 M.tla").unwrap().0
    };
    let expected = with_crashes(&model);

    model.observer_id = "\"observer\"";
    assert_eq!(with_crashes(&model), expected);
    expect_on_each_engine(
        &model.project(Declarations::Joint),
        0,
        "TLC may refuse to compare",
    );
}

#[test]
fn a_variable_may_change_its_kind_under_fairness() {
    let mut model = Model::with_step("x := [code |-> 1]");
    model.entries = "PROPERTY Termination".to_owned();
    expect_on_each_engine(&model.project(Declarations::Joint), 0, "changes its kind");
}

#[test]
fn a_copy_of_a_community_module_is_checked_as_written() {
    let project = project("assert FoldSet(LAMBDA a, b : a, 0, {1}) = 7");
    let copy = "---- MODULE FiniteSetsExt ----\nFoldSet(Op(_, _), base, set) == 7\n====";
    std::fs::write(project.path("FiniteSetsExt.tla"), copy).unwrap();
    expect_on_each_engine(&project, 0, "Java implementation");
}
