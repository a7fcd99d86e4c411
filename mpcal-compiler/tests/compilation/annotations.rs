//! Tests that text in a string is no annotation.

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
        "@edition: 2;",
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
