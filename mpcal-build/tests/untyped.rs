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

const STORES_CONSTANT: &str = r"archetype A(ref x) { a: with (v \in Values) { x := v; }; }
    variables s \in Values; process (p = 1) == instance A(ref s);";

#[test]
fn an_untyped_constant_is_reported_unless_it_is_annotated() {
    let error = denied("CONSTANT Values", STORES_CONSTANT).unwrap();
    assert!(
        error.contains("error[untyped]: `Values` uses the dynamic type")
            && error.contains("U.tla:3:10"),
        "{error}"
    );
    assert_eq!(
        denied("CONSTANT\n\\* @type: Set(Int);\nValues", STORES_CONSTANT),
        None
    );
}

#[test]
fn a_mapped_parameter_without_a_type_is_reported() {
    let block = r"mapping macro Scanner { read { either { yield TRUE; } or { yield FALSE; }; } write { yield $variable; } }
        archetype A(ref x) { a: with (v \in Values) { x := v; }; b: await x; }
        variables s = FALSE; process (p = 1) == instance A(ref s) mapping s via Scanner;";
    let directory = tempfile::tempdir().unwrap();
    let model = directory.path().join("U.tla");
    std::fs::write(
        &model,
        format!("---- MODULE U ----\nCONSTANT Values\n(* --mpcal U {{ {block} }} *)\n====\n"),
    )
    .unwrap();
    std::fs::write(model.with_extension("cfg"), "CONSTANTS Values = {v1}\n").unwrap();
    assert!(
        Config::new()
            .compile_file(&model)
            .unwrap()
            .rust
            .contains("rt::Value")
    );
    let error = Config::new()
        .deny("untyped")
        .compile_file(&model)
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("error[untyped]: `Values` uses the dynamic type"),
        "{error}"
    );
}

#[test]
fn an_empty_collection_without_an_element_type_is_reported() {
    let error = denied("", "variables log = {}; process (p = 1) { a: skip; }").unwrap();
    assert!(error.contains("`log` uses the dynamic type"), "{error}");
}

#[test]
fn the_process_id_of_a_uniprocess_algorithm_is_reported() {
    assert!(
        denied("", "variables n = 0; { a: n := 1; }")
            .unwrap()
            .contains("the process identifier")
    );
    assert_eq!(
        denied("", "variables n = 0; process (main = 1) { a: n := 1; }"),
        None
    );
}

#[test]
fn a_string_that_mentions_the_dynamic_type_is_not_reported() {
    assert_eq!(
        denied("", r#"process (p = 1) { a: print "rt::Value"; }"#),
        None
    );
}
