//! Tests of diagnostics whose advice depends on the context. Following the advice must give a model that compiles.

use mpcal_compiler::{Compilation, Options, Source};

/// Translates a block to PlusCal, TLA+ and Rust, and returns the rendered diagnostics.
fn report(block: &str) -> String {
    let model = Compilation::new(
        Source::new("m.tla", format!("--mpcal M {{ {block} }}")),
        &|_| None,
        Options::default(),
    );
    let is_compiled = model.pluscal().is_some() && model.tla().is_some() && model.rust().is_some();
    assert_eq!(is_compiled, !model.has_errors());
    model.report(false)
}

#[track_caller]
fn check(wrong: &str, advice: &str, right: &str) {
    let found = report(wrong);
    assert!(found.contains(advice), "{found}");
    assert_eq!(report(right), "");
}

#[test]
fn a_mapping_macro_takes_a_global_variable_as_a_parameter() {
    for statement in ["await losses > 0", "losses := 0"] {
        let model = |parameters: &str| {
            format!(
                "mapping macro Lossy{parameters} {{ read {{ yield $variable; }} write {{ {statement}; }} }}
                 variables v = 0, losses = 1;
                 archetype A(ref x) {{ a: x := x + 1; }}
                 process (p = 1) == instance A(ref v) mapping v via Lossy{parameters};"
            )
        };
        check(
            &model(""),
            "add a parameter `ref losses` to the mapping macro",
            &model("(ref losses)"),
        );
    }
}

#[test]
fn an_archetype_takes_a_global_variable_as_a_parameter() {
    check(
        "archetype A() { a: g := 1; } variables g = 0; process (p = 1) == instance A();",
        "add a parameter `ref g`",
        "archetype A(ref g) { a: g := 1; } variables g = 0; process (p = 1) == instance A(ref g);",
    );
}

#[test]
fn a_global_variable_is_declared_before_its_use() {
    check(
        "variables a = b, b = 0; { l: a := b; }",
        "declare `b` before",
        "variables b = 0, a = b; { l: a := b; }",
    );
}

#[test]
fn process_identifiers_come_from_an_operator() {
    check(
        "variables n = 2; process (p \\in 1..n) { l: n := 0; }",
        "define the value as an operator",
        "variables n = Count; define { Count == 2 } process (p \\in 1..Count) { l: n := 0; }",
    );
}

const LOOP: &str = "variables x = 0; macro Count() { while (x < 2) { x := x + 1; } }";

#[test]
fn a_label_moves_to_a_loop_through_macros_and_blocks() {
    let states = |body: &str| {
        let text = format!(
            "--mpcal M {{ {LOOP} macro Two() {{ Count(); }} macro Three() {{ {{ Two(); }} }} {body} }}"
        );
        let model = Compilation::new(Source::new("m.tla", text), &|_| None, Options::default());
        let tla = model
            .tla()
            .unwrap_or_else(|| panic!("{}", model.report(false)));
        tla.lines()
            .filter(|line| !line.contains("\\* Macro"))
            .collect::<Vec<_>>()
            .join("\n")
    };
    let direct = states("process (p = 1) { l: while (x < 2) { x := x + 1; } }");
    for statement in [
        "Count();",
        "Two();",
        "Three();",
        "{ Three(); }",
        "{ while (x < 2) { x := x + 1; } }",
    ] {
        assert_eq!(
            states(&format!("process (p = 1) {{ l: {statement} }}")),
            direct,
            "{statement}"
        );
    }
}

#[test]
fn no_label_is_suggested_inside_a_macro() {
    check(
        "variables x = 0; macro M() { x := 1; while (x < 2) { x := x + 1; } } process (p = 1) { l: M(); }",
        "start a macro with this statement, and label each use",
        &format!("{LOOP} process (p = 1) {{ l: x := 1; m: Count(); }}"),
    );
}

#[test]
fn no_label_is_suggested_inside_a_with() {
    check(
        "variables x = 0; process (p = 1) { l: with (n \\in 1..2) { while (x < n) { x := x + 1; } } }",
        "store the bound value in a variable",
        "variables x = 0, m = 0; process (p = 1) { l: with (n \\in 1..2) { m := n; }; k: while (x < m) { x := x + 1; } }",
    );
}

#[test]
fn a_variable_that_is_passed_twice_is_mapped_by_position() {
    let model = |mappings: &str| {
        format!(
            "mapping macro Plain {{ read {{ yield $variable; }} write {{ yield $value; }} }}
             archetype A(ref out, ref back) {{ l: out := back; }}
             variables c = 0;
             process (p = 1) == instance A(ref c, ref c) {mappings};"
        )
    };
    check(
        &model("mapping c via Plain"),
        "write `@2` to map `back`",
        &model("mapping @2 via Plain"),
    );
    assert_eq!(
        report(&model("mapping @1 via Plain mapping c via Plain")),
        ""
    );
}

#[test]
fn an_operator_of_rust_is_replaced_with_that_of_tla() {
    let model = |condition: &str| {
        format!(
            "variables x = 0, f = <<1>>; process (p = 1) {{ l: if ({condition}) {{ x := 1; }}; }}"
        )
    };
    for (condition, rust, tla) in [
        ("x == 1", "==", "="),
        ("x != 1", "!=", "#"),
        ("x != -1", "!=", "#"),
        ("f[1] != 1", "!=", "#"),
        ("x = 1 && f[1] = 2", "&&", r"/\"),
        ("(x = 1) && (f[1] = 2)", "&&", r"/\"),
        (r"x \in DOMAIN f && x > 0", "&&", r"/\"),
        ("x = 1 || x = 2", "||", r"\/"),
    ] {
        check(
            &model(condition),
            &format!("write `{tla}`"),
            &model(&condition.replace(rust, tla)),
        );
    }
}

#[test]
fn a_mistyped_assignment_is_not_taken_for_a_comparison() {
    let found = report("variables x = 0; process (p = 1) { l: x == 1; }");
    assert!(!found.contains("to compare"), "{found}");
}
