//! Tests of operators that read global variables for an archetype, and of assignments to a part of an element.

use super::module;
use crate::project::Project;

const PASSED: &str = "no error was found";
const TWO_PROCESSES: &str = r"process (p \in 1..2) == instance A(ref x[_]);";

/// Returns a project in which the archetype `A(ref x[_])` runs `body`.
fn project(definitions: &str, body: &str, processes: &str) -> Project {
    let text = format!(
        r"EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  define {{ {definitions} }}
  mapping macro Same {{ read {{ yield $variable; }} write {{ yield $value; }} }}
  archetype A(ref x[_]) variables i = 1; {{ a: {body} }}
  variables x = <<<<0>>, <<0>>>>, y = <<<<0>>, <<0>>>>;
  {processes}
}} *)"
    );
    Project::new(&[
        ("m.tla", &module("m", &text)),
        ("m.cfg", "SPECIFICATION Spec"),
    ])
}

#[test]
fn an_operator_sees_the_element_from_before_the_step() {
    for body in [
        "x[self][1] := 1; assert At(self) = 0 /\\ x[self][1] = 1;",
        "if (self = 1) { x[self][1] := 1; }; assert At(self) = 0;",
        "with (n \\in {self}) { either { x[n][1] := 1; assert At(n) = 0; } or { skip; } }",
        "x[self][1] := 1 || i := At(self); assert i = 0;",
    ] {
        let project = project("At(n) == x[n][1]", body, TWO_PROCESSES);
        project.expect("verify m.tla", 0, PASSED);
        project.expect("rust m.tla", 0, ".read(section, &");
    }
}

#[test]
fn a_read_that_no_node_can_make_is_checked_and_not_compiled() {
    let mapped = r"process (p \in 1..2) == instance A(ref x[_]) mapping x[_] via Same;";
    let differing =
        "process (p = 1) == instance A(ref x[_]); process (q = 2) == instance A(ref y[_]);";
    let late = "x[self] := <<1>>; i := self; assert At(i) = 0;";
    let recursive = "RECURSIVE At(_) At(n) == IF n = 0 THEN 0 ELSE x[n][1] + At(n - 1)";
    let call = "assert At(self) = 0;";

    for (definitions, body, processes, reason) in [
        (
            "At(n) == y[n][1]",
            call,
            TWO_PROCESSES,
            "no `ref` parameter here is given `y`",
        ),
        ("At(n) == x[n][1]", call, mapped, "`x` is mapped via `Same`"),
        (
            "At(n) == x[n][1]",
            call,
            differing,
            "`x` does not always stand for `x`",
        ),
        (
            "At(n) == Len(x) - 2",
            call,
            TWO_PROCESSES,
            "more than one element of `x`",
        ),
        (
            "At(n) == x[n][1]",
            "assert \\A n \\in 1..2 : At(n) = 0;",
            TWO_PROCESSES,
            "bound inside the expression",
        ),
        (
            "At(n) == x[n][1]",
            late,
            TWO_PROCESSES,
            "before this index is known",
        ),
        (recursive, call, TWO_PROCESSES, "the operator is recursive"),
    ] {
        let project = project(definitions, body, processes);
        project.expect("verify m.tla", 0, PASSED);
        project.expect("rust m.tla", 1, reason);
    }
}

#[test]
fn processes_crash_together_if_an_operator_reads_the_entry_of_another() {
    let crash_together = |index: &str| {
        let body = format!("x[self][1] := 1; b: await At({index}) < 2; c: await FALSE;");
        let project = project("At(n) == x[n][1]", &body, TWO_PROCESSES);
        let configuration = "SPECIFICATION Spec CHECK_DEADLOCK FALSE PROPERTY OneAtATime";
        std::fs::write(project.path("m.cfg"), configuration).unwrap();

        let property = "*)\nOneAtATime == [][x'[1] = x[1] \\/ x'[2] = x[2]]_x";
        let text = std::fs::read_to_string(project.path("m.tla")).unwrap();
        std::fs::write(project.path("m.tla"), text.replace("*)", property)).unwrap();
        project
    };

    crash_together("self").expect("verify --crashes 1 m.tla", 0, PASSED);
    crash_together("3 - self").expect("verify --crashes 1 m.tla", 1, "NodeCrash({1, 2})");
}

#[test]
fn a_part_of_a_mapped_element_cannot_be_assigned() {
    let mapped = r"process (p \in 1..2) == instance A(ref x[_]) mapping x[_] via Same;";
    project("Zero == 0", "x[self][1] := 1;", mapped).expect("check m.tla", 1, "error[ref-indices]");
}

/// Returns a project in which process 2 runs `body` after process 1 has sent the message 1.
fn with_message_set(body: &str, budget: u32) -> Project {
    let text = format!(
        r"EXTENDS Naturals, Sequences, FiniteSets, TLC
(* --mpcal M {{
  import MessageSet;
  define {{
    Has(n) == \E m \in msgs : m = n
    RECURSIVE Count(_)
    Count(n) == IF n = 0 THEN 0 ELSE Count(n - 1) + (IF Has(n) THEN 1 ELSE 0)
    IsAbove == Cardinality(msgs) + 1 > limit
  }}
  archetype A(ref msgs, ref limit) {{
    a: if (self = 1) {{ msgs := msgs \cup {{1}}; limit := 1; }} else {{ await limit = 1; b: {body} }}
  }}
  variables msgs = {{}}, seen = <<>>, stale = {budget}, limit = 0;
  process (p \in 1..2) == instance A(ref msgs, ref limit) mapping msgs via MessageSet(ref seen, ref stale);
}} *)"
    );
    Project::new(&[
        ("m.tla", &module("m", &text)),
        ("m.cfg", "SPECIFICATION Spec"),
    ])
}

#[test]
fn an_operator_sees_the_view_of_a_message_set() {
    for body in [
        "assert Has(1);",
        "assert Count(2) = 1;",
        "assert SelectSeq(<<1, 2>>, Has) = <<1>>;",
        "limit := 5; assert IsAbove;",
    ] {
        with_message_set(body, 0).expect("verify m.tla", 0, PASSED);
        with_message_set(body, 1).expect("verify m.tla", 1, "assertion");
    }
}

#[test]
fn an_operator_sees_the_same_view_as_its_step_without_the_new_messages() {
    let body = r"msgs := msgs \cup {2}; assert ~Has(2) /\ 2 \in msgs /\ Has(1) = (1 \in msgs);";
    let project = with_message_set(body, 2);
    project.expect("verify m.tla", 0, PASSED);
    project.expect("rust m.tla", 0, "self.msgs.read(section");
}

#[test]
fn an_annotation_describes_only_the_declared_parameters() {
    let compile = |has: &str, count: &str, status, report| {
        let definitions = format!(
            "\n\\* @type: {has};\nHas(n) == n \\in msgs\n\\* @type: {count};\nCount == Cardinality(msgs)\n"
        );
        let text = format!(
            r"EXTENDS Naturals, FiniteSets
(* --mpcal M {{
  define {{ {definitions} }}
  archetype A(ref msgs) {{ a: await Has(1) /\ Count = 1; }}
  variables msgs = {{1}};
  process (p = 1) == instance A(ref msgs);
}} *)"
        );
        Project::new(&[("m.tla", &module("m", &text))]).expect("rust m.tla", status, report);
    };

    compile("(Int) => Bool", "Int", 0, "fn has(");
    compile("(Int) => Bool", "() => Int", 0, "fn count(");
    compile("(Str) => Bool", "Int", 1, "`Has` cannot hold this value");
    compile("(Int) => Bool", "Str", 1, "`Count` cannot hold this value");
    compile("Bool", "Int", 1, "`Has` takes 1 argument,");
}
