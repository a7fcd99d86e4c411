//! Tests of `@type` on the operators that specialization copies: higher-order operators and recursive functions.

use super::module;

const KEEP: &str = r"Keep(P(_), S) == {x \in S : P(x)}";
const KEEP_TYPE: &str = "((Int) => Bool, Set(Int)) => Set(Int)";

/// Returns the error messages of a model that prints `value`, and has `definition` with the type `annotation`.
fn errors(annotation: &str, definition: &str, value: &str) -> Vec<String> {
    let model = module(&format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  define {{
    \* @type: {annotation};
    {definition}
  }}
  variables limit = 2;
  process (p = 1) variables n = 1, k = 2; {{ a: print {value}; }}
}} *)
===="
    ));
    let has_code = model.rust().is_some();
    let diagnostics = model.diagnostics().into_iter();
    let messages: Vec<_> = diagnostics.map(|it| it.message.clone()).collect();
    assert_eq!(has_code, messages.is_empty(), "{messages:?}");
    messages
}

#[test]
fn a_correct_type_is_accepted() {
    let generic = "((a) => Bool, Set(a)) => Set(a)";
    let reading = r"Keep(P(_), S) == {x \in S : P(x) /\ x < limit}";
    let last = r"Keep(S, P(_)) == {x \in S : P(x)}";
    let recursive = r"f[i \in 0..3] == IF i = 0 THEN 0 ELSE f[i - 1] + 1";

    for (annotation, definition, value) in [
        (KEEP_TYPE, KEEP, "Keep(LAMBDA x : x > 1, {1, 2})"),
        (KEEP_TYPE, KEEP, "Keep(LAMBDA x : x > n, {1, 2})"),
        (KEEP_TYPE, KEEP, "Keep(LAMBDA x : x > n + k, {1, 2})"),
        (KEEP_TYPE, reading, "Keep(LAMBDA x : x > n, {1, 2})"),
        (
            generic,
            KEEP,
            "<<Keep(LAMBDA x : x > n, {1}), Keep(LAMBDA x : x, {TRUE})>>",
        ),
        (
            "(Set(Int), (Int) => Bool) => Set(Int)",
            last,
            "Keep({1}, LAMBDA x : x > n)",
        ),
        ("Int -> Int", recursive, "f[n]"),
    ] {
        assert_eq!(errors(annotation, definition, value), [""; 0], "{value}");
    }
}

#[test]
fn a_wrong_type_is_reported_once_under_the_written_name() {
    assert_eq!(
        errors(KEEP_TYPE, KEEP, "Keep(LAMBDA x : n > 0, {TRUE})"),
        ["`Keep` cannot hold this value"]
    );
    assert_eq!(
        errors(
            "(Set(Int)) => Set(Int)",
            KEEP,
            "Keep(LAMBDA x : x > 1, {1})"
        ),
        ["`Keep` takes 2 arguments, but its annotation says otherwise"]
    );
}

#[test]
fn an_unused_operator_may_have_a_type() {
    for (annotation, definition) in [
        (KEEP_TYPE, KEEP),
        ("Int -> Int", r"f[i \in <<1..3>>[1]] == i"),
    ] {
        let model = module(&format!(
            "---- MODULE m ----\nEXTENDS Naturals\n\\* @type: {annotation};\n{definition}\n\
             (* --mpcal M {{ process (p = 1) {{ a: skip; }} }} *)\n===="
        ));
        assert_eq!(model.report(false), "");
    }
}
