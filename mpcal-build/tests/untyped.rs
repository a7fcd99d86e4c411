//! Tests that `deny("untyped")` fails if and only if the generated module uses the dynamic `Value` type.

#![cfg(feature = "cli")]

mod inference;
mod project;

use mpcal_build::Config;

/// Compiles a model with `deny("untyped")` and returns the error, if any. Asserts that there is an error if and only if
/// the generated module uses `Value`.
#[track_caller]
fn denied(declarations: &str, block: &str) -> Option<String> {
    let text = format!(
        "---- MODULE U ----\nEXTENDS Naturals, TLC\n{declarations}\n(* --mpcal U {{ {block} }} *)\n====\n"
    );
    let allowed = Config::new().compile_text("U.tla", &text, None).unwrap();
    let code = allowed
        .rust
        .lines()
        .filter(|line| !line.trim_start().starts_with("//") && !line.contains("literal("));
    let uses_value = code.into_iter().any(|line| line.contains("rt::Value"));
    let error = Config::new()
        .deny("untyped")
        .compile_text("U.tla", &text, None)
        .err()
        .map(|error| error.to_string());
    assert_eq!(error.is_some(), uses_value, "{error:?}");
    error
}

const STORES_RESULT: &str = r"archetype A(ref x) { a: x := Supplied(1); }
    variables s = Supplied(0); process (p = 1) == instance A(ref s);";

#[test]
fn an_untyped_constant_is_reported_unless_it_is_annotated() {
    let error = denied("CONSTANT Supplied(_)", STORES_RESULT).unwrap();
    assert!(
        error.contains("error[untyped]: `Supplied` uses the dynamic type")
            && error.contains("U.tla:3:10"),
        "{error}"
    );
    assert_eq!(
        denied(
            "CONSTANT\n\\* @type: Int => Int;\nSupplied(_)",
            STORES_RESULT
        ),
        None
    );
}

#[test]
fn a_variable_whose_type_contains_itself_is_reported() {
    let error = denied(
        "",
        "variables log = {}; process (p = 1) { a: log := {log}; }",
    )
    .unwrap();
    assert!(error.contains("`log` uses the dynamic type"), "{error}");
}

#[test]
fn unused_elements_and_ids_get_a_static_type() {
    for block in [
        "variables log = {}; process (p = 1) { a: skip; }",
        "variables n = 0; { a: n := 1; }",
    ] {
        assert_eq!(denied("", block), None, "{block}");
    }
}

#[test]
fn a_string_that_mentions_the_dynamic_type_is_not_reported() {
    assert_eq!(
        denied("", r#"process (p = 1) { a: print "rt::Value"; }"#),
        None
    );
}
