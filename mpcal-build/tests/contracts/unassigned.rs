//! The uses of unassigned variables that stop a node, although TLC continues.

use super::{CORRECT, ENGINES, assert_silent, project};

const WARNING: &str = "warning[unassigned-variable]";

const COLLECTOR: &str = r"
procedure Fill(ref target) { fill: target := 1; return; }
procedure Wrap(item) { wrap: print {item}; return; }
archetype Collector(ref shared) variables x, copy = 0, seen = {},
  has = FALSE; {
  receive: either { x := 1; has := TRUE; } or { skip; };
  collect: seen := {x};
}
variables shared;
process (collector = 1) == instance Collector(ref shared);";

const USE: &str = "seen := {x};";

const FAILURE: &str = "is unassigned, and a node needs its value here";

#[test]
fn every_engine_fails_at_the_step() {
    for statement in [USE, "seen := {shared};", "while ({shared} # {}) { skip; };"] {
        let model = project(COLLECTOR, &[(USE, statement)]);
        for engine in ENGINES {
            model.expect(engine, 1, FAILURE);
        }
    }
}

#[test]
fn a_use_that_no_run_reaches_unassigned_passes() {
    let model = project(COLLECTOR, &[("or { skip; }", "or { await Ids = {}; }")]);
    for engine in ENGINES {
        let output = model.expect(engine, 0, CORRECT);
        assert!(output.contains(WARNING), "{output}");
    }
}

#[test]
fn a_variable_that_nothing_assigns_has_the_value_that_tlc_gives_it() {
    let model = project(COLLECTOR, &[("x := 1; ", "")]);
    for engine in ENGINES {
        let output = model.expect(engine, 0, CORRECT);
        assert!(!output.contains(WARNING), "{output}");
    }
    model.expect("rust M.tla", 0, "x: rt::Value");
}

#[test]
fn the_translation_for_tlc_has_no_assertion() {
    let output = project(COLLECTOR, &[]).expect("tla --stdout M.tla", 0, WARNING);
    assert!(!output.contains(FAILURE), "{output}");
}

#[test]
fn the_warning_is_strict() {
    let strict = "check --deny strict M.tla";
    project(COLLECTOR, &[]).expect(strict, 1, "error[unassigned-variable]");
}

#[test]
fn each_use_that_stops_only_a_node_is_reported() {
    let uses = [
        "print [field |-> x];",
        "print Append(<<1>>, x);",
        "copy := x; later: seen := {copy};",
        "shared := x;",
        "seen := {shared, 1};",
        "copy := IF copy > 0 THEN shared + 1 ELSE 0;",
        "with (alias = x) { has := alias = 1; };",
        "call Wrap(x);",
        "if (~has) { seen := {x}; };",
    ];
    for statement in uses {
        let model = project(COLLECTOR, &[(USE, statement)]);
        model.expect("check M.tla", 0, WARNING);
        model.expect(ENGINES[0], 1, FAILURE);
    }
}

#[test]
fn guarded_and_tolerated_uses_are_not_reported() {
    let uses = [
        "await has; seen := {x};",
        "seen := IF x # defaultInitValue THEN {x} ELSE {};",
        "if (x = 1) { seen := {x}; };",
        "call Fill(ref x); later: seen := {x};",
        "copy := x; print x; has := x = 1;",
        "seen := {x + 1};",
        r"has := has /\ 1 \in shared;",
    ];
    for statement in uses {
        assert_silent(&project(COLLECTOR, &[(USE, statement)]));
    }
}

#[test]
fn a_node_copies_an_unassigned_parameter_to_a_dynamic_variable() {
    let statements = r#"copy := shared; a: shared := 1; copy := <<1>>; b: copy := {{"a"}};
        c: copy := [f |-> 1]; d: copy := defaultInitValue; print copy[1] + copy.f;"#;
    let model = project(COLLECTOR, &[(USE, statements)]);
    model.expect("check M.tla", 0, "`copy` uses the dynamic type");
    model.expect("rust M.tla", 0, "rt::read_slot(");
}

#[test]
fn a_durable_flag_does_not_guard_a_volatile_variable() {
    let edits = [
        ("has = FALSE", "\\* @durable\nhas = FALSE"),
        (USE, "await has; seen := {x};"),
    ];
    project(COLLECTOR, &edits).expect("check M.tla", 0, WARNING);
}
