//! Tests that neither text in a string nor prose is an annotation.

use mpcal_compiler::{Compilation, Options, Source};

const MODEL: &str = r"---- MODULE m ----
EXTENDS Naturals
<here>
CONSTANT N
(* --mpcal M {
  archetype A(ref x) variables seen = {}; {
    a: seen := seen \cup {x};
    b: await \A u \in seen : \E v \in seen : u + v > u * v;
  }
  variables x = 0;
  process (p = 1) == instance A(ref x);
} *)
====";

/// Returns the crash count, the generated Rust and the diagnostics of the model with `line` in it.
fn outcome(line: &str) -> (Option<u8>, Option<String>, String) {
    let source = Source::new("m.tla", MODEL.replace("<here>", line));
    let compilation = Compilation::new(source, &|_| None, Options::default());
    let rust = compilation.rust().map(str::to_owned);
    (compilation.crash_count(), rust, compilation.report(false))
}

#[test]
fn text_in_a_string_has_no_effect() {
    let plain = outcome("Hint == \"\"");
    assert!(plain.2.contains("costly-step"), "{}", plain.2);

    for text in [
        "@contract",
        "@crashes: 1;",
        "@default: n = 0;",
        "@durable",
        "@edition: 1;",
        "@open",
        "@resource: a::B;",
        "@rust: u64;",
        "@small: seen;",
        "@type: Wrong(;",
        "@typeAlias: wrong;",
    ] {
        assert!(outcome(&format!("\\* {text}")) != plain, "{text}");
        assert!(
            outcome(&format!("Hint == \"(* {text} *)\"")) == plain,
            "{text}"
        );
    }
}

/// Returns a model with `comment` above a definition, an `either` and a global variable.
fn commented(comment: &str) -> Compilation {
    let text = format!(
        r"---- MODULE m ----
\* {comment}
Hint == TRUE
(* --mpcal M {{
  archetype A(ref last) {{
    a:
      \* {comment}
      either {{ last := 1; }} or {{ last := 2; }};
  }}
  variables
    \* {comment}
    last = 0;
  fair process (p = 1) == instance A(ref last);
}} *)
===="
    );
    super::module(&text)
}

#[test]
fn the_words_of_newer_annotations_stay_prose() {
    for prose in [
        "@history",
        "@history;",
        "@history: 2019;",
        "@historical",
        "@fair",
        "@fair;",
        "@fair: yes;",
        "@violation: Section 3",
        "@violates the lock;",
        "@unindexed",
        "@indexed: last;",
    ] {
        let model = commented(prose);
        assert_eq!(model.report(false), "", "{prose}");
        assert!(!model.has_history(), "{prose}");
        assert!(!model.has_fair_branches(), "{prose}");
    }
}

#[test]
fn the_fixed_word_makes_an_annotation() {
    assert!(commented("@history: unstored;").has_history());
    assert!(commented("@fair: branches;").has_fair_branches());
}

#[test]
fn a_fixed_word_with_other_punctuation_is_reported() {
    for attempt in [
        "@history: unstored",
        "@history unstored;",
        "@fair:branches;",
    ] {
        let codes = super::codes(&commented(attempt));
        assert_eq!(codes, ["ignored-annotation"; 3], "{attempt}");
    }
}

#[test]
fn only_an_explicit_zero_declares_that_no_node_restarts() {
    let block = "import Requests;
        archetype A(ref input) { a: await input = 1; }
        variables budget = 1;
        process (p = 1) == instance A(ref budget) mapping budget via Requests({1});";

    for (in_model, in_configuration, expected) in [
        ("", "", false),
        ("@crashes: 1;", "", false),
        ("@crashes: 0;", "", true),
        ("", "@crashes: 0;", true),
        ("@crashes: 0;", "@crashes: 1;", false),
    ] {
        let model = format!(
            "---- MODULE m ----\nEXTENDS Naturals\n\\* {in_model}\n(* --mpcal M {{ {block} }} *)\n===="
        );
        let options = Options {
            configuration: Some(Source::new("m.cfg", format!("\\* {in_configuration}\n"))),
            ..Options::default()
        };
        let compilation = Compilation::new(Source::new("m.tla", model), &|_| None, options);

        let rust = compilation.rust().expect("the model is valid");
        assert!(rust.contains("fn wire("));
        assert_eq!(
            rust.contains("node.never_restarts();"),
            expected,
            "{in_model:?}, {in_configuration:?}"
        );
    }
}
