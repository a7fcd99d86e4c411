//! Tests of the structure, names and comments of the generated Rust.

use mpcal_compiler::{Compilation, Options, Source};

/// Returns the Rust of a module with `definitions`, and of a block with `macros` and one archetype with `body`. Runs of
/// white space in the result are single spaces.
fn rust_of(definitions: &str, macros: &str, body: &str) -> String {
    let text = format!(
        "---- MODULE m ----\nEXTENDS Integers, Sequences\n{definitions}\n(* --mpcal M {{\n{macros}
         mapping macro Any {{ read {{ yield $variable; }} write {{ yield $value; }} }}
         archetype A(ref out, ref other, ref inbox) variables n = 0, q = <<1>>; {{\n{body}\n}}
         variables out = 0, other = 0, inbox = [kind |-> \"a\", x |-> 1];
         process (p = 1) == instance A(ref out, ref other, ref inbox) mapping inbox via Any; }} *)\n===="
    );
    let model = Compilation::new(Source::new("m.tla", text), &|_| None, Options::default());
    let rust = model
        .rust()
        .unwrap_or_else(|| panic!("{}", model.report(false)));
    rust.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_has(rust: &str, parts: &[&str]) {
    parts
        .iter()
        .for_each(|part| assert!(rust.contains(part), "no `{part}` in {rust}"));
}

#[test]
fn the_uses_of_a_macro_share_a_documented_method() {
    let macros = "\\* Shows [a] value.\nmacro Show(v) { out := v; }\nmacro Twice(v) { Show(v); Show(v + 1); }";
    let rust = rust_of("", macros, "a: Show(n); b: Twice(2);");
    assert_has(
        &rust,
        &[
            "/// Shows \\[a] value.",
            "self.show(section, self.state.n)?;",
            "self.twice(section, 2)?;",
        ],
    );
    assert_eq!(rust.matches("fn show").count(), 1, "{rust}");
}

#[test]
fn an_argument_is_not_evaluated_early_if_it_can_fail_or_change() {
    let macros =
        "macro Maybe(v) { if (q # <<>>) { out := v; }; } macro Late(v) { n := 1; out := v; }";
    let rust = rust_of("", macros, "a: Maybe(Head(q)); b: Late(n);");
    assert_has(
        &rust,
        &[
            "if !self.state.q.is_empty() { let value = rt::head(",
            "self.late(section)?;",
        ],
    );
}

#[test]
fn a_handler_receives_the_fields_of_its_message() {
    let body = "a: inbox := [kind |-> \"b\", y |-> 2];
                b: with (m = inbox) { if (m.kind = \"a\") { Handle(m); } else { out := m.y; }; };";
    let rust = rust_of("", "macro Handle(m) { out := m.x; }", body);
    let arms = [
        "Message::A { x, .. } => { self.handle(section, *x)?; }",
        "Message::B { y, .. } =>",
    ];
    assert_has(&rust, &arms);
    assert_has(&rust, &["let m = self.inbox.read(section, &())?;"]);
}

#[test]
fn the_branches_of_a_long_label_are_named_after_their_comments() {
    let steps = "n := n + 1;\n".repeat(40);
    let rust = rust_of(
        "",
        "",
        &format!("a: either {{\n\\* Count the sheep.\n{steps} }} or {{ {steps} }};"),
    );
    assert_has(
        &rust,
        &[
            "self.count_sheep(section)?;",
            "self.a_branch_2(section)?;",
            "/// Count the sheep.",
        ],
    );
}

#[test]
fn a_quotation_has_whole_statements() {
    let rust = rust_of(
        "",
        "",
        "a: if (n = 0) {\nb: out := 1;\n} else {\ngoto a;\n};",
    );
    assert_has(
        &rust,
        &[
            "// a: if (n = 0) { // b: …",
            "// } else { // goto a; // }; fn a(",
        ],
    );
}

#[test]
fn a_read_is_repeated_only_after_a_write_that_can_change_it() {
    let reads = |body: &str| rust_of("", "", body).matches("self.out.read(").count();
    assert_eq!(reads("a: n := out; q := <<>>; n := out;"), 1);
    assert_eq!(
        reads("a: n := out; other := 1; n := out;"),
        2,
        "a program may bind both to one resource"
    );
    assert_eq!(reads("a: n := out; out := 1; n := out;"), 2);
}

#[test]
fn idioms_have_direct_translations() {
    let definitions = "Ids == 1..3\nEven == {2 * i : i \\in Ids}\nMax(S) == CHOOSE x \\in S : \\A y \\in S : x >= y
                       Min(S) == CHOOSE x \\in S : \\A y \\in S : y >= x
                       Other(S) == CHOOSE x \\in S : \\A y \\in Ids : x >= y";
    let rust = rust_of(
        definitions,
        "",
        "a: await n \\in Ids; out := Max(Even) + Min(Even) + Other(Even);",
    );
    assert_has(
        &rust,
        &[
            "(1..=3).contains(&self.state.n)",
            "self.even.try_get()?",
            ".for_all(",
        ],
    );
    assert_has(
        &rust,
        &[
            "max(&self, s: &rt::Set<i64>) -> rt::Eval<i64> { rt::scan(s).rev().choose(|x| Ok(true)) }",
            "{ rt::choose(s, |x| Ok(true)) }",
        ],
    );
}

#[test]
fn a_function_with_one_entry_is_built_without_a_set() {
    let body =
        "a: with (f = [k \\in {n} |-> n + 1], g = [k \\in {n} |-> k]) { out := f[n] + g[n] };";
    assert_has(
        &rust_of("", "", body),
        &["let f = rt::single(&self.state.n,", "let g = rt::function("],
    );
}

#[test]
fn uses_share_a_method_whatever_their_arguments_read_or_bind() {
    let macros = "macro Note(v) { with (x = v) { n := x + out; out := x } }";
    let rust = rust_of(
        "",
        macros,
        "a: Note(out + 1); b: Note(n + 1); c: Note(other);",
    );
    assert_eq!(rust.matches("fn note").count(), 1, "{rust}");
    let rust = rust_of(
        "",
        macros,
        "a: with (x \\in 1..2) { Note(x) }; b: with (x \\in 3..4) { Note(x) };",
    );
    assert_eq!(rust.matches("fn note").count(), 1, "{rust}");
}

#[test]
fn a_macro_updates_its_argument_in_place() {
    let rust = rust_of(
        "",
        "macro Push(list, x) { list := Append(list, x) }",
        "a: Push(q, 1);",
    );
    assert_has(&rust, &["self.state.q.push("]);
}

#[test]
fn a_renamed_binder_does_not_capture_a_name_of_a_nested_macro() {
    let macros = "macro Inner(p) { out := p + x_1 } macro Outer(p) { with (x = n + 7) { Inner(p); other := x } }";
    let rust = rust_of("x_1 == 100", macros, "a: with (x \\in 1..2) { Outer(x) };");
    assert_has(&rust, &["let x_2 ="]);
    assert!(!rust.contains("let x_1 ="), "{rust}");
}

#[test]
fn a_quantifier_does_not_capture_a_renamed_local() {
    let macros =
        "macro Inner(c) { with (R = [a |-> 1]) { if (n = 0) { await \\E r \\in {[a |-> 5]} : r.a > R.a + c } } }
                  macro Outer(r) { Inner(Head(q)); out := r }";
    assert_has(
        &rust_of("", macros, "a: Outer(n);"),
        &["|r_2| Ok(r_2.a > rt::add(r_3.a,"],
    );
}

#[test]
fn an_argument_is_not_read_before_a_choice() {
    let rust = rust_of(
        "",
        "macro Offer(v) { either { out := v } or { n := 1 } }",
        "a: Offer(other);",
    );
    assert!(
        rust.find("section.either").unwrap() < rust.find("self.other.read(").unwrap(),
        "{rust}"
    );
}

#[test]
fn ordinary_expressions_keep_their_text_and_type() {
    let body = "a: with (r = [rt |-> IF ~(n = 0 /\\ q = <<>>) THEN 1 ELSE 2]) { await r.rt \\in 0..4294967295 };";
    assert_has(
        &rust_of("", "", body),
        &["rt: if !(self.state.n == 0", "4294967295i64"],
    );
}

#[test]
fn an_annotated_operator_survives_specialization() {
    let definitions = r"
\* @type: ({ up: Int }) => Int;
Up(c) == c.up
Id(x) == x";
    let body = "a: await Id(TRUE); n := Id(1) + Up([up |-> n]) + Up([up |-> 1]);";
    assert_eq!(rust_of(definitions, "", body).matches("fn up").count(), 1);
}
