//! Tests of steps with nested loops, whose invariant parts trace validation evaluates only once.

use crate::project::Project;

/// Returns a project whose only step chooses `e`, and writes `<<e, expression>>`. The log says that it wrote `written`.
fn writing(expression: &str, written: [i64; 2]) -> Project {
    let model = format!(
        r"---- MODULE m ----
EXTENDS Naturals, FiniteSets
(* --mpcal M {{
  define {{
    Max(S) == CHOOSE x \in S : ~\E y \in {{z : z \in S}} : y > x
    Below(n) == Cardinality({{x \in 1..100 : x < n}})
  }}
  archetype Writer(ref out) variables size = 100, local = 0; {{
    write: with (e \in 1..100) {{ local := e; out := <<e, {expression}>>; }};
  }}
  variables out = <<0, 0>>;
  process (writer = 1) == instance Writer(ref out);
}} *)
===="
    );
    let log = format!(
        r#"{{"archetype":"Writer","id":1,"label":"write","time":1,"accesses":[{{"write":"out","value":{written:?}}}]}}"#
    );
    Project::new(&[("m.tla", &model), ("m.cfg", ""), ("run.jsonl", &log)])
}

const CHECK: &str = "trace check m.tla run.jsonl";

#[test]
fn an_invariant_expression_is_not_multiplied_by_the_loops_around_it() {
    // Evaluating each expression in every iteration would take 10^10 operations.
    let nested = r"Cardinality({a \in 1..size : \E b \in 1..size : b = a /\ Max(1..size) > b})";
    let nested = format!(r"Cardinality({{c \in 1..size : c <= {nested}}})");
    writing(&nested, [7, 99]).expect(CHECK, 0, "the trace is valid");
}

#[test]
fn a_value_is_not_reused_after_a_change_of_what_it_depends_on() {
    for expression in [
        r"Cardinality({x \in 1..100 : x < e})",
        r"Cardinality({x \in 1..100 : x < local})",
        "Below(e)",
        r"LET n == e IN Cardinality({x \in 1..100 : x < n})",
        r"LET Less(y) == y < e IN Cardinality({x \in 1..100 : Less(x)})",
        r"LET Less(y) == y < local IN Cardinality({x \in 1..100 : Less(x)})",
        r"Max({Below(n) : n \in {1, e}})",
    ] {
        writing(expression, [50, 49]).expect(CHECK, 0, "the trace is valid");
        // The first path computes 0.
        writing(expression, [50, 0]).expect(CHECK, 1, "trace validation failed");
    }
}
