//! Tests of the text of the PlusCal and TLA+ translations.

use expect_test::expect;
use mpcal_compiler::Compilation;

use super::compilation;

/// Returns the lines of a translation from the one that contains `from` up to the one that contains `to`, without the
/// indentation of the first.
fn excerpt(translation: Option<&str>, from: &str, to: &str) -> String {
    let lines = translation
        .expect("the model is valid")
        .lines()
        .skip_while(|line| !line.contains(from));
    let lines: Vec<_> = lines.take_while(|line| !line.contains(to)).collect();
    let margin = lines[0].len() - lines[0].trim_start().len();
    lines
        .iter()
        .map(|line| format!("{}\n", line.get(margin..).unwrap_or_default()))
        .collect()
}

#[test]
fn comments_lead_back_to_macros_and_branches() {
    let model = compilation(
        "import Crash, ReliableLink;
        macro Count(by) { n := n + by; }
        archetype A(ref link[_], ref crash) variables n = 0; {
          l: either {
            \\* Receive (* one *) number.
            with (m = link[self]) { Count(m); };
          } or {
            await crash;
          };
          last: skip;
        }
        variables queue = <<<<>>>>, down = FALSE, budget = 1;
        process (p = 1) == instance A(ref queue[_], ref down)
          mapping queue[_] via ReliableLink mapping down via Crash(ref budget);
        \\* @crashes: 0;
        ",
    );
    expect![[r#"
              either {
                either {
                  \* Receive ( * one * ) number.
                  \* Read link[self] via ReliableLink
                  with (sender \in DOMAIN queue[1]; queue2 = queue[1][sender]) {
                    queue[1] := [other \in {known \in DOMAIN queue[1] : known # sender \/ Len(queue2) > 1} |->
                                  IF other = sender THEN Tail(queue2) ELSE queue[1][other]];
                    with (m = Head(queue2)) {
                      \* Macro Count(m)
                      n := n + m;
                    };
                  };
                } or {
                  \* Read crash via Crash
                  await budget > 0;
                  await ~faultsEnded;
                  budget := budget - 1;
                  down := TRUE;
                };
              } or {
                await ~faultsEnded;
                await budget > 0;
                faultsEnded := TRUE;
                goto l;
              };
    "#]]
    .assert_eq(&excerpt(model.pluscal(), "either", "last:"));
}

/// Returns a model whose first branch is too deep for `pcal.trans`.
fn deep_model() -> Compilation {
    let padding = "if (y > 9) { y := y - 1; }; ".repeat(30);
    compilation(&format!(
        "variables x = 0, y = 0;
        \\* Adds to both.
        macro Add(n) {{ x := x + n; y := y + n; }}
        macro Twice(n) {{ Add(n); await x > 0; Add(n); }}
        {{ l: either {{ Twice(1); Twice(x); {padding} Add(2); }} or {{ x := 0; }}; goto l; }}"
    ))
}

/// `Twice(x)` gets an operator of its own, because its argument changes between the uses.
#[test]
fn macros_of_a_deep_section_become_operators() {
    expect![[r#"
        with (new \in
              LET \* Macro Add: Adds to both.
                  Add(s, n) == [s EXCEPT !.x = s.x + n, !.y = s.y + n]

                  \* Macro Twice
                  Twice(s, n) ==
                    LET afterAdd == {Add(s, n)} IN UNION {IF s2.x > 0 THEN {Add(s2, n)} ELSE {} : s2 \in afterAdd}

                  \* Macro Add(x)
                  Add2(s) == LET s2 == [s EXCEPT !.x = s.x + s.x] IN [s2 EXCEPT !.y = s.y + s2.x]

                  \* Macro Twice(x)
                  Twice2(s) ==
                    LET afterAdd2 == {Add2(s)} IN UNION {IF s2.x > 0 THEN {Add2(s2)} ELSE {} : s2 \in afterAdd2}

    "#]]
    .assert_eq(&excerpt(deep_model().pluscal(), "with (new", "IN LET old"));
}

#[test]
fn a_folded_section_grows_linearly() {
    for statements in [
        "x := x + 1; y := y * x; await x < 9;",
        "with (z = x) { either { x := z; } or { skip; }; y := z + y; };",
        "with (z \\in {1, 2}) { x := x + z; await y < 7; y := y + z; };",
    ] {
        let size = |count: usize| {
            let model = compilation(&format!(
                "variables x = 0, y = 1; {{ l: {} }}",
                statements.repeat(count)
            ));
            model.pluscal().map(str::len).expect("the model is valid")
        };
        assert!(size(80) * 10 <= size(40) * 22, "{statements}");
    }
}

#[test]
fn a_macro_that_ends_a_deep_branch_becomes_an_action() {
    expect![[r#"
          LET \* Macro Add: Adds to both.
              Add(x5, y65) ==
                /\ x' = x5 + 2
                /\ y' = y65 + 2

    "#]]
    .assert_eq(&excerpt(deep_model().tla(), "LET \\*", "  IN "));
}

#[test]
fn a_block_without_processes_defines_every_action_of_next() {
    let endless = compilation("variables x = 0; { l: while (TRUE) { x := 1 - x; } }");
    assert!(
        endless
            .tla()
            .is_some_and(|tla| tla.contains("\nNext == x' = 1 - x\n")),
        "{:?}",
        endless.tla()
    );
    let calling = compilation("procedure P() { p: return; } { l: call P(); }");
    assert!(
        calling.tla().is_some_and(|tla| tla.contains("\nP == p\n")),
        "{:?}",
        calling.tla()
    );
}

#[test]
fn comments_of_merged_branches_name_their_branch() {
    let model = compilation(
        "variables x = 0, y = 0;
        macro Up() { x := 1; }
        macro Down() { x := 2; }
        { l: if (y = 0) { Up(); } else { Down(); }; x := x + 1; last: skip; }",
    );
    expect![[r#"
        \* The statements below merge these branches:
        \* if: Macro Up()
        \* else: Macro Down()
        with (x2 \in {IF y = 0 THEN 1 ELSE 2}) {
          x := x2 + 1;
        };
    "#]]
    .assert_eq(&excerpt(model.pluscal(), "The statements below", "last:"));
}

/// Statements that make a label too deep for `pcal.trans`.
fn padding() -> String {
    "y := y + 1; x := x + y; ".repeat(20)
}

/// TLC evaluates a `LET` definition only if it is used, which an empty choice prevents.
#[test]
fn an_empty_choice_does_not_hide_an_earlier_error() {
    let model = compilation(&format!(
        "variables x = 0, y = 0, a = 0, b = 0, q = <<>>, none = {{}};
        {{ l: {} with (one \\in {{1}}) {{ a := Head(q); with (z \\in none) {{ b := z; }}; }}; }}",
        padding()
    ));
    let text = model.pluscal().expect("the model is valid");
    assert!(text.contains("!.a = Head(q)] : one \\in {1}}"), "{text}");
}

#[test]
fn the_outcomes_of_a_chunk_do_not_shadow_a_parameter() {
    let model = compilation(&format!(
        "variables x = 0, y = 0;
        macro Add(outcomes) {{ either {{ x := (x + outcomes) % 2; }} or {{ y := (y + x) % 2; }}; }}
        {{ l: {} }}",
        "Add(1); ".repeat(40)
    ));
    let text = model.pluscal().expect("the model is valid");
    assert!(
        text.contains("Add(s, outcomes)") && text.contains("outcomes2 \\in"),
        "{text}"
    );
    assert!(!text.contains("outcomes \\in"), "{text}");
}

#[test]
fn an_inlined_read_does_not_shadow_a_bound_name() {
    let model = compilation(
        "mapping macro Positive { read { yield {i \\in $variable : i > 0}; } write { yield $value; } }
        archetype A(ref g) variables r = {}; { l: r := {i \\in 1..3 : i \\in g}; }
        variables all = {0, 1};
        process (p = 1) == instance A(ref all) mapping all via Positive;",
    );
    for text in [model.pluscal(), model.tla()].map(|text| text.expect("the model is valid")) {
        assert!(
            text.contains("{i \\in 1..3 : i \\in {i2 \\in all : i2 > 0}}"),
            "{text}"
        );
    }
}

#[test]
fn a_set_of_membership_tests_is_not_printed_as_a_filter() {
    let model = compilation("variables x = 0, r = {}; { l: r := {(x \\in {0}) : i \\in 1..2}; }");
    for text in [model.pluscal(), model.tla()].map(|text| text.expect("the model is valid")) {
        assert!(text.contains("{(x \\in {0}) : i \\in 1..2}"), "{text}");
    }
}
