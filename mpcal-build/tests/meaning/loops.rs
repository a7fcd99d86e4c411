//! The checker skips an unused value exactly if a node runs the recursion as a loop.

use super::accepted::project;

const HEAD: &str = r"EXTENDS Naturals, Sequences, FiniteSets, TLC
None == {1} \ {1}
Bad == Head(Tail(<<1>>))
Add(a, b) == a + b
First(a, b) == a";

const RECURSION: &str =
    r"RECURSIVE F(_, _) F(S, d) == IF S = {} THEN 0 ELSE LET x == CHOOSE x \in S : TRUE";

/// Asserts that `condition`, which passes `Bad` on and never uses it, succeeds everywhere if it `is_loop`, and nowhere
/// otherwise.
#[track_caller]
fn check(definitions: &str, condition: &str, is_loop: bool) {
    let project = project(&format!("{HEAD}\n{definitions}"), condition, "");
    let rust = project.expect("rust M.tla", 0, "MODEL_HASH");
    assert_eq!(rust.contains(".fold("), is_loop, "{rust}");

    let outcome = if is_loop { "Unset is violated" } else { "Head" };
    for command in ["verify M.tla", "verify --as-tla M.tla"] {
        project.expect(command, 1, outcome);
    }
}

#[test]
fn only_a_loop_skips_an_unused_argument() {
    for (test, step, is_loop) in [
        ("S = {}", r"x + d + F(S \ {x}, d)", true),
        ("0 = Cardinality(S)", r"Add(x + d, F(S \ {x}, d))", true),
        ("Cardinality(S) < 1", r"x + d + F(S \ {x}, d)", false),
        ("S = {}", r"Cardinality(S) + d + F(S \ {x}, d)", false),
        ("S = {}", r"d + F(S \ {x, 1}, d)", false),
        ("S = {}", r"First(x + d, F(S \ {x}, d))", false),
        ("S = {}", r"Print(x, d) + F(S \ {x}, d)", false),
    ] {
        let definition = format!(
            r"RECURSIVE F(_, _) F(S, d) == IF {test} THEN 0 ELSE LET x == CHOOSE x \in S : TRUE IN {step}"
        );
        check(&definition, "F(None, Bad) = 0", is_loop);
    }
}

#[test]
fn only_a_loop_skips_an_unused_capture() {
    for (domain, is_loop) in [("SUBSET (1..2)", true), ("{{}, {1}}", false)] {
        let body = r"IF S = {} THEN 0 ELSE LET x == CHOOSE x \in S : TRUE IN d + f[S \ {x}]";
        let condition = format!(r"LET d == Bad IN LET f[S \in {domain}] == {body} IN f[None] = 0");
        check("", &condition, is_loop);
    }
}

#[test]
fn no_node_builds_a_wide_product_that_the_checker_searches() {
    let product = ["(1..9)"; 9].join(r" \X ");
    let condition = format!(r"(CHOOSE t \in {product} : TRUE)[1] = 1");
    project(HEAD, &condition, "").expect("rust M.tla", 1, "more than eight sets");
}

#[test]
fn a_recursion_over_a_dynamically_typed_set_is_a_loop() {
    let definition = format!(r"{RECURSION} IN x + d + F(S \ {{x}}, d)");
    let condition = r#"F(<<None, 1, "a">>[Len(<<1>>)], Bad) = 0"#;
    check(&definition, condition, true);
}

#[test]
fn the_passed_operator_decides_whether_a_fold_is_a_loop() {
    let definitions = r"Reduce(Op(_, _), T) ==
  LET f[S \in SUBSET T] == IF S = {} THEN 0 ELSE LET x == CHOOSE x \in S : TRUE IN Op(x, f[S \ {x}]) IN f[T]
Forward(Op(_, _), T) == Reduce(Op, T)";
    for (step, is_loop) in [
        ("a + b + d", true),
        ("Add(d, b)", true),
        ("a + d", false),
        ("Print(a, d) + b", false),
    ] {
        for fold in ["Reduce", "Forward"] {
            let condition = format!("LET d == Bad IN {fold}(LAMBDA a, b : {step}, None) = 0");
            check(definitions, &condition, is_loop);
        }
    }

    for (inner, is_loop) in [("Reduce(Add, T)", true), (r"G(T \ {a})", false)] {
        let outer = format!("LET d == Bad IN Reduce(LAMBDA a, b : b + d + {inner}, T)");
        let definitions = format!("{definitions}\nRECURSIVE G(_) G(T) == {outer}");
        check(&definitions, "G(None) = 0", is_loop);
    }
}

#[test]
fn a_lifted_definition_prevents_a_loop() {
    for (local, value, is_loop) in [
        ("G(n) == n + d", "G(x)", true),
        (r"g[n \in 0..1] == IF n = 0 THEN d ELSE g[0]", "g[1]", false),
        ("G(Op(_)) == Op(d)", "G(LAMBDA n : n + x)", false),
    ] {
        let definition = format!(r"{RECURSION} {local} IN {value} + F(S \ {{x}}, d)");
        check(&definition, "F(None, Bad) = 0", is_loop);
    }
}
