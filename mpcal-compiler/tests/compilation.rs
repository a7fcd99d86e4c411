//! Tests of the queries of [`Compilation`], each on one small model.
//!
//! They are integration tests because unit tests would compile the whole compiler a second time.

#[path = "compilation/annotations.rs"]
mod annotations;
#[path = "compilation/costs.rs"]
mod costs;
#[path = "compilation/generated_names.rs"]
mod generated_names;
#[path = "compilation/inboxes.rs"]
mod inboxes;
#[path = "compilation/instants.rs"]
mod instants;
#[path = "compilation/named_statements.rs"]
mod named_statements;
#[path = "compilation/open_calls.rs"]
mod open_calls;
#[path = "compilation/operator_types.rs"]
mod operator_types;
#[path = "compilation/readable_rust.rs"]
mod readable_rust;
#[path = "compilation/tested_filters.rs"]
mod tested_filters;
#[path = "compilation/translations.rs"]
mod translations;
#[path = "compilation/upgrades.rs"]
mod upgrades;

use expect_test::{Expect, expect};
use mpcal_compiler::{Compilation, Options, Rules, Source};
use mpcal_tools::names::Meaning;

/// Returns the compilation of a model that consists of a bare block with the given contents.
fn compilation(block: &str) -> Compilation {
    with_options(block, Options::default())
}

fn with_options(block: &str, options: Options) -> Compilation {
    Compilation::new(
        Source::new("m.tla", format!("--mpcal M {{ {block} }}")),
        &|_| None,
        options,
    )
}

/// Returns the compilation of the module `m`, with the diagnostics of all passes up to the Rust back end.
fn module(text: &str) -> Compilation {
    let model = Compilation::new(Source::new("m.tla", text), &|_| None, Options::default());
    let _ = model.rust();
    model
}

fn codes(model: &Compilation) -> Vec<&'static str> {
    model
        .diagnostics()
        .iter()
        .map(|problem| problem.code.name())
        .collect()
}

#[test]
fn generated_code_announces_the_crashes_that_it_lacks() {
    for count in [0, 1] {
        let model = compilation(&format!(
            "\n\\* @crashes: {count};\narchetype A() {{ l: skip; }} process (p = 1) == instance A();"
        ));
        assert_eq!(model.rust().unwrap().contains("expect_crashes"), count > 0);
    }
}

#[test]
fn compilation_is_send_and_sync() {
    fn check<T: Send + Sync>(_: &T) {}
    check(&compilation("{ l: skip; }"));
}

#[test]
fn a_model_with_errors_gives_partial_results() {
    let unknown = compilation(
        "variables n = 0; archetype A() { l: await m; } process (p = 1) == instance A();",
    );
    assert_eq!(unknown.model().map(|m| m.archetypes.len()), Some(1));
    assert!(unknown.pluscal().is_none() && unknown.rust().is_none());
    assert_eq!(codes(&unknown), ["unknown-name"]);
    let unended = compilation("variables n = 0; archetype A() { l: n := ; }");
    assert!(
        mpcal_tools::names::Names::of(&unended)
            .declarations
            .iter()
            .any(|d| d.name == "n")
    );
    assert!(unended.model().is_none() && unended.has_errors());
}

/// PlusCal needs no types, so type diagnostics appear only once Rust is requested.
#[test]
fn passes_run_only_on_demand() {
    let model = compilation("variables n = 0; { l: n := n + TRUE; }");
    assert!(model.pluscal().is_some() && codes(&model).is_empty());
    assert!(model.rust().is_some());
    assert_eq!(codes(&model), ["always-fails"]);
}

/// Each call gets its own copy of `Nest`, and breaking their cycles one at a time would take minutes.
#[test]
fn many_calls_share_the_fallback_for_a_recursive_type() {
    let calls: String = (0..40).map(|n| format!("l{n}: x := Nest(2, x);")).collect();
    let model = compilation(&format!(
        "variables x = 0;
         define {{
           RECURSIVE Nest(_, _)
           Nest(n, k) == IF n = 0 THEN 0 ELSE Nest(n - 1, {{k}})
         }}
         {{ {calls} }}"
    ));

    assert!(model.rust().is_some());
    let messages = Vec::from_iter(model.diagnostics().into_iter().map(|d| d.message));
    assert_eq!(
        messages,
        ["this block uses the dynamic type `Value` in Rust"]
    );
}

#[test]
fn each_step_may_assign_a_variable() {
    let codes = |body: &str| {
        let options = Options {
            rules: Rules {
                no_multiple_writes: true,
                ..Rules::default()
            },
            ..Options::default()
        };
        let model = with_options(&format!("variables n = 0; {{ {body} }}"), options);
        // Passes run on demand, so request a result to run the checks.
        let _ = model.pluscal();
        codes(&model)
    };
    assert_eq!(codes("l: n := 1; n := 2;"), ["multiple-writes"]);
    assert!(codes("l: n := 1; m: n := 2;").is_empty());
}

/// Plain PlusCal allows only one assignment to a variable per step, so the translation must rewrite these.
#[test]
fn a_variable_may_be_assigned_again_in_a_step() {
    for body in [
        "n := n + 1; n := n * 2;",
        "if (n = 0) { n := 1; }; n := n + 1;",
        "n := 1 || m := n; n := m;",
    ] {
        let model = compilation(&format!("variables n = 0, m = 0; {{ l: {body} }}"));
        assert!(
            model.pluscal().is_some(),
            "{body}: {:?}",
            model.diagnostics()
        );
    }
}

#[test]
fn macro_expansion_avoids_capture() {
    let model = compilation(
        "macro add(to, n) { with (seen = 10) { to := n + seen; }; } variables x = 0, seen = 1; { l: add(x, seen); }",
    );
    let translation = model.pluscal().expect("the model is valid");
    assert!(translation.contains("x := seen + seen_1;"), "{translation}");
}

/// Explores a block in a module that defines `Op` and `++`. Returns the number of states, or the first error.
fn explore(block: &str) -> Result<usize, String> {
    let head =
        "---- MODULE m ----\nEXTENDS Integers, Sequences, TLC\nOp(k) == k + 1\na ++ b == a + b";
    let source = Source::new(
        "m.tla",
        format!("{head}\n(*\n--mpcal m {{ {block} }}\n*)\n====\n"),
    );
    let model = Compilation::new(source, &|_| None, Options::default());
    mpcal_exec::explore(&model, &std::collections::HashMap::new(), 100)
        .map(|summary| summary.states)
}

#[test]
fn let_definitions_in_a_macro_capture_no_name() {
    for (body, argument, expected) in [
        ("LET Op(n) == 100 * n IN Op(e)", "Op(1)", 200),
        ("LET F(n) == n + e IN F(100)", "n", 101),
        ("LET F(e) == e + 1 IN F(100) + e", "5", 106),
        ("LET f[n \\in {7}] == n + e IN f[7]", "n", 8),
        ("LET e == e + 1 IN e", "5", 6),
        (
            "LET RECURSIVE Op(_) Op(k) == IF k = 0 THEN e ELSE Op(k - 1) IN Op(3)",
            "Op(1)",
            2,
        ),
        ("LET a ++ b == a * b IN 10 ++ e", "1 ++ 2", 30),
        ("LET n == 100 IN n + e", "n + n_1", 111),
        ("LET n == 100 IN n + n_1 + e", "n", 111),
    ] {
        let block = format!(
            "macro set(e) {{ out := {body}; }} variables out = 0, n = 1, n_1 = 10; \
             {{ l: set({argument}); assert out = {expected}; }}"
        );
        assert_eq!(explore(&block), Ok(2), "{body}");
    }
}

#[test]
fn a_call_that_returns_to_error_fails_after_the_procedure() {
    let returns = "procedure P() { p: return; } { l: call P(); goto Error; }";
    assert!(explore(returns).is_err_and(|error| error.contains("the label Error")));
    let model = compilation(returns);
    let emitted = model.rust().expect("the model is valid");
    assert!(
        emitted.contains("return_to: Label::Error") && emitted.contains("the label Error"),
        "{emitted}"
    );
    // `Q` has no `return`, so its call returns to `Error`. That is harmless, because `P` never returns.
    assert_eq!(
        explore("procedure P() { p: goto p; } procedure Q() { q: call P(); } { l: call Q(); }"),
        Ok(3)
    );
}

#[test]
fn random_element_of_the_empty_set_fails_if_it_is_evaluated() {
    let assign = |value: &str| {
        explore(&format!(
            "variables s = {{}}, n = 0; {{ l: n := {value}; }}"
        ))
    };
    for value in ["RandomElement(s)", "IF n = 0 THEN RandomElement(s) ELSE 0"] {
        assert!(
            assign(value).is_err_and(|error| error.contains("empty set")),
            "{value}"
        );
    }
    assert_eq!(assign("IF s = {} THEN 0 ELSE RandomElement(s)"), Ok(2));
    assert_eq!(
        assign("IF RandomElement(BOOLEAN) THEN RandomElement(1..3) ELSE 0"),
        Ok(5)
    );
}

#[test]
fn a_variable_has_the_types_of_all_assigned_values() {
    let types = compilation("variables n = 0; { l: n := \"none\"; }")
        .types()
        .expect("the model is valid");
    assert!(types.contains("$IntOrStr"), "{types}");
}

#[test]
fn an_assignment_ends_narrowing_by_a_guard() {
    let text = "---- MODULE m ----\nCONSTANT None\n(*\n--mpcal m { process (p = 1) variables a = 1, b = 2; \
                { l: if (a # None) { a := None; b := a; }; } }\n*)\n====\n";
    let configuration = Some(Source::new("m.cfg", "CONSTANT None = None"));
    let options = Options {
        configuration,
        ..Options::default()
    };
    let types = Compilation::new(Source::new("m.tla", text), &|_| None, options)
        .types()
        .expect("the model is valid");
    assert!(
        types
            .lines()
            .any(|line| line.contains("p.b ") && line.ends_with("$IntOrNone")),
        "{types}"
    );
}

#[test]
fn a_variable_has_a_value_if_every_path_assigns_it() {
    let checks_once = |branch: &str| {
        let model = compilation(&format!(
            "archetype A(ref out) variables n; {{ a: either {{ n := 1; }} or {{ {branch} }}; b: out := n; }} \
             variables out = 0; process (p = 1) == instance A(ref out);"
        ));
        model
            .rust()
            .expect("the model is valid")
            .contains("let n = self.state.n.get()?;")
    };
    assert!(checks_once("n := 2;"));
    assert!(!checks_once("skip;"));
}

#[test]
fn an_unsupported_operator_is_reported_in_the_argument_of_a_macro() {
    let text = "---- MODULE m ----\nEXTENDS Naturals, FiniteSets\nSize == Cardinality(Nat)\n\
                (* --mpcal M { macro Store(value) { n := value; } \
                archetype A() variables n = 0; { l: Store(Size); } \
                process (p = 1) == instance A(); } *)\n====";
    let model = Compilation::new(Source::new("m.tla", text), &|_| None, Options::default());

    assert!(model.rust().is_none());
    assert!(model.report(false).contains("`Nat` cannot be compiled"));
}

#[test]
fn after_an_assignment_fields_are_those_of_the_new_record() {
    let model = compilation(
        "archetype A(ref next, ref out) variables m = [kind |-> \"a\", x |-> 1]; { \
         l: if (m.kind = \"a\") { m := next; out := m.x; } else { out := m.y; }; } \
         variables out = 0, next = [kind |-> \"b\", x |-> 5, y |-> 2]; \
         process (p = 1) == instance A(ref next, ref out);",
    );
    let emitted = model.rust().expect("the model is valid");
    assert!(emitted.contains("*self.state.m.x()"), "{emitted}");
}

/// Checks a listing of each reference in `text`: its line and spelling, and the kind and line of its declaration.
#[track_caller]
fn check_names(text: &str, expected: Expect) {
    let module = (
        "M.tla".to_owned(),
        "---- MODULE M ----\nCONSTANT C\nTwice(n) == n + n\n====\n".to_owned(),
    );
    let source = Source::new("m.tla", text.trim_start());
    let model = Compilation::new(
        source,
        &|name| (name == "M").then(|| module.clone()),
        Options::default(),
    );
    let names = mpcal_tools::names::Names::of(&model);
    let sources = model.sources();
    let mut shown = String::new();
    for m in names
        .mentions
        .iter()
        .filter(|m| sources.file(m.span).path == "m.tla")
    {
        let Meaning::Declared(id) = m.meaning else {
            continue;
        };
        let d = &names.declarations[id];
        if d.span != m.span {
            let file = sources.file(m.span);
            let line = sources.file(d.span).line(d.span.start);
            let path = if sources.file(d.span).path == "m.tla" {
                ""
            } else {
                "M:"
            };
            shown += &format!(
                "{} {} {:?} {path}{line}\n",
                file.line(m.span.start),
                sources.slice(m.span),
                d.kind
            );
        }
    }
    expected.assert_eq(&shown);
}

#[test]
fn names_resolve_to_the_innermost_declaration() {
    check_names(
        r"
---- MODULE m ----
EXTENDS Naturals, M
I == INSTANCE M WITH C <- 1
TypeOK == \A x \in {C} : x = Twice(I!Twice(x))
(* --mpcal m {
  macro Add(n) { count := count + n; }
  mapping macro Plain { read { yield $variable; } write { yield $value; } }
  archetype A(ref net[_]) variables count = 0; {
    one: with (x = net[self]) { Add(x); };
    two: net[self] := [count |-> count].count; goto one;
  }
  variables net = [x \in {1} |-> 0];
  process (p = 1) == instance A(ref net[_]) mapping net[_] via Plain;
} *)
====
",
        expect![[r#"
            2 M Module M:1
            3 M Module M:1
            3 C Constant M:2
            4 C Constant M:2
            4 x Bound 4
            4 Twice Operator M:3
            4 I Instance 3
            4 Twice Operator M:3
            4 x Bound 4
            6 count Local 8
            6 count Local 8
            6 n Bound 6
            9 net Ref 8
            9 Add Macro 6
            9 x Bound 9
            10 net Ref 8
            10 count Local 8
            10 one Label 9
            13 A Archetype 8
            13 net Global 12
            13 net Global 12
            13 Plain MappingMacro 7
        "#]],
    );
}

#[test]
fn names_resolve_despite_syntax_errors() {
    check_names(
        "--mpcal m { archetype A(ref x) { one: x := ; two: x := x + ; goto one } archetype B( { three: skip } }",
        expect![[r#"
            1 x Ref 1
            1 x Ref 1
            1 x Ref 1
            1 one Label 1
        "#]],
    );
}

/// Checks the TLA+ action that is generated for a critical section with the given statements.
#[track_caller]
fn check_action(statements: &str, expected: Expect) {
    let model = compilation(&format!(
        "variables x = 0, y = 0, q = <<>>; {{ l: {statements} }}"
    ));
    let tla = model
        .tla()
        .unwrap_or_else(|| panic!("{}", model.report(false)));
    expected.assert_eq(
        tla.split("\n\n")
            .find(|definition| definition.starts_with("l =="))
            .expect("`l` is an action"),
    );
}

#[test]
fn branches_call_a_shared_continuation() {
    check_action(
        "either { x := x + 1; y := 2; } or { await y > 0; }; x := x + y;",
        expect![[r#"
            l ==
              /\ pc = "l"
              /\ LET rest(x2) ==
                     /\ x' = x2 + y'
                     /\ pc' = "Done"
                 IN \/ \E x2 \in {x + 1} :
                         /\ y' = 2
                         /\ rest(x2)
                    \/ /\ y > 0
                       /\ UNCHANGED y
                       /\ rest(x)
              /\ UNCHANGED q"#]],
    );
}

#[test]
fn a_value_is_evaluated_once_if_every_path_needs_it() {
    check_action(
        "with (h = q[1]) { x := h + h; }",
        expect![[r#"
        l ==
          /\ pc = "l"
          /\ pc' = "Done"
          /\ \E h \in {q[1]} : x' = h + h
          /\ UNCHANGED <<y, q>>"#]],
    );
}

#[test]
fn a_value_stays_lazy_if_a_path_may_ignore_it() {
    for statements in [
        "await q # <<>>; x := h + h;",
        "assert q # <<>>; x := h + h;",
        "if (q # <<>>) { x := h + h; };",
        "x := q # <<>> /\\ h = h;",
        "x := q # <<>> => h = h;",
        "x := [i \\in DOMAIN q |-> h + h];",
        "with (i \\in DOMAIN q) { x := h + h; };",
    ] {
        let model = compilation(&format!(
            "variables x = 0, q = <<>>; {{ l: with (h = q[1]) {{ {statements} }} }}"
        ));
        assert!(
            model
                .tla()
                .is_some_and(|tla| tla.contains("LET h == q[1] IN")),
            "{statements}: {:?}",
            model.tla()
        );
    }
}

#[test]
fn an_assigned_formula_keeps_its_parentheses() {
    check_action(
        "x := y = 0 /\\ x = 0; y := x \\in BOOLEAN;",
        expect![[r#"
        l ==
          /\ pc = "l"
          /\ pc' = "Done"
          /\ x' = (y = 0 /\ x = 0)
          /\ y' = (x' \in BOOLEAN)
          /\ UNCHANGED q"#]],
    );
    let model = compilation("variables x = TRUE \\/ FALSE; { l: skip; }");
    assert!(
        model
            .tla()
            .is_some_and(|tla| tla.contains("x = (TRUE \\/ FALSE)")),
        "{:?}",
        model.tla()
    );
}

/// Compiles a module that extends `modules` and holds `block`, and returns its Rust. No back end may report anything.
fn rust_of(modules: &str, block: &str) -> String {
    let text = format!(
        "---- MODULE m ----\nEXTENDS {modules}\nsender == 1\n(* --mpcal M {{ {block} }} *)\n===="
    );
    let model = Compilation::new(Source::new("m.tla", text), &|_| None, Options::default());
    let _ = (model.pluscal(), model.tla(), model.rust());
    assert_eq!(model.report(false), "");
    model.rust().unwrap().to_owned()
}

#[test]
fn a_standard_macro_is_typed_for_each_variable_and_avoids_the_names_of_the_model() {
    let rust = rust_of(
        "Naturals, Sequences",
        r#"import ReliableLink;
           archetype ReliableLink(ref queue[_], ref other[_]) { a: queue[1] := sender; other[1] := TRUE; }
           variables queue = [n \in {1} |-> <<>>], other = [n \in {1} |-> <<>>];
           process (p = 1) == instance ReliableLink(ref queue[_], ref other[_])
             mapping queue[_] via ReliableLink mapping other[_] via ReliableLink;"#,
    );
    assert!(
        rust.contains("pub use rt::standard::ReliableLink as ReliableLinkMapping;"),
        "{rust}"
    );
    assert!(
        rust.contains("type Write = i64;") && rust.contains("type Write = bool;"),
        "{rust}"
    );
}

#[test]
fn an_assertion_that_no_access_reaches_needs_no_module() {
    let block = "import Timer; archetype A(ref t) { a: await t; } variables t = FALSE;
                 process (p = 1) == instance A(ref t) mapping t via Timer;";
    assert!(rust_of("Naturals", block).contains("pub use rt::standard::Timer;"));
}

#[test]
fn import_is_not_a_reserved_word() {
    let block = "variables x = 0, import = 1; process (p = 1) { a: import := import + x; }";
    assert!(rust_of("Naturals", block).contains("pub import:"));
}

#[test]
fn a_link_and_its_broadcast_have_the_types_of_the_identifiers_and_messages() {
    let rust = rust_of(
        "Naturals, Sequences, TLC",
        r#"import Broadcast, ReliableLink;
           archetype A(ref all) { a: all := [n \in {"b"} |-> TRUE]; }
           archetype B(ref net[_]) { b: await net[self]; }
           variables net = [n \in {"b"} |-> <<>>];
           process (x = "a") == instance A(ref net) mapping net via Broadcast;
           process (y = "b") == instance B(ref net[_]) mapping net[_] via ReliableLink;"#,
    );
    assert!(
        rust.contains("pub net: rt::Function<rt::Str, rt::Function<rt::Str, rt::Seq<bool>>>"),
        "{rust}"
    );
    assert!(
        rust.contains("rt::Bound<(), rt::Function<rt::Str, bool>> + Broadcast"),
        "{rust}"
    );
}

#[test]
fn a_link_may_not_promise_more_than_its_mailboxes() {
    let is_rejected = |annotation: &str, broadcast: &str, link: &str| {
        let model = compilation(&format!(
            "import Broadcast, LossyBroadcast, LossyLink, ReliableLink, DurableLink;
             archetype A(ref all, ref net[_]) {{ a: skip; }}
             variables f = 1, {annotation} net = [n \\in {{1}} |-> <<>>];
             process (p = 1) == instance A(ref net, ref net[_]) mapping @1 via {broadcast} mapping @2[_] via {link};"
        ));
        let _ = model.pluscal();
        codes(&model).contains(&"standard-mapping")
    };
    assert!(is_rejected("", "Broadcast", "LossyLink(ref f)"));
    assert!(!is_rejected(
        "",
        "LossyBroadcast(ref f)",
        "LossyLink(ref f)"
    ));
    assert!(is_rejected("(* @durable *)", "Broadcast", "ReliableLink"));
    assert!(!is_rejected("(* @durable *)", "Broadcast", "DurableLink"));
}

#[test]
fn a_link_is_durable_for_all_processes_or_for_none() {
    let is_rejected = |first: &str, second: &str| {
        let model = compilation(&format!(
            "import ReliableLink, DurableLink;
             archetype A(ref net[_]) {{ a: skip; }}
             variables net = [n \\in {{1, 2}} |-> <<>>];
             process (p = 1) == instance A(ref net[_]) mapping net[_] via {first};
             process (q = 2) == instance A(ref net[_]) mapping net[_] via {second};"
        ));
        let _ = model.pluscal();
        codes(&model).contains(&"standard-mapping")
    };
    assert!(is_rejected("ReliableLink", "DurableLink"));
    assert!(is_rejected("DurableLink", "ReliableLink"));
    assert!(!is_rejected("DurableLink", "DurableLink"));
}

#[test]
fn restart_resets_an_entry_whose_index_is_another_name_for_self() {
    for access in ["seen[me] := 2", "with (id = self) { seen[id] := 2 }"] {
        let model = compilation(&format!(
            "import restart;
             archetype A(ref seen[_]) variables me = self; {{ a: {access}; b: restart(); }}
             variables seen = [n \\in {{1}} |-> 7];
             process (p \\in {{1}}) == instance A(ref seen[_]);"
        ));
        assert!(
            model
                .pluscal()
                .is_some_and(|text| text.contains("seen[self] := 7")),
            "{access}"
        );
    }
}

#[test]
fn restart_warns_of_a_volatile_global_that_it_keeps() {
    let warns = |annotation: &str, reset: &str| {
        let model = compilation(&format!(
            "import restart;
             archetype A(ref total) {{ a: total := 1; b: {reset} restart(); }}
             variables other = 0, {annotation} total = 0;
             process (p = 1) == instance A(ref total);"
        ));
        assert!(model.pluscal().is_some());
        codes(&model).contains(&"restart")
    };
    assert!(warns("", ""));
    assert!(!warns("(* @durable *)", ""));
    assert!(!warns("", "total := 0;"));
}

#[test]
fn a_comment_that_only_starts_like_an_annotation_is_prose() {
    let block = "variables x = 0;
                 \\* @rust: see the main program
                 process (p = 1) {
                   a: x := x + 1;
                 }";
    assert!(!rust_of("Naturals", block).contains("fn deployment"));

    // Its author expects durability, so this one is misplaced.
    let durable =
        compilation("variables x = 0; {\n\\* @durable: x is written to disk here\na: x := 1; }");
    let _ = durable.model();
    assert_eq!(codes(&durable), ["ignored-annotation"]);
}

#[test]
fn a_link_starts_without_messages() {
    let is_rejected = |inbox: &str| {
        let model = compilation(&format!(
            "import ReliableLink;
             archetype A(ref net[_]) {{ a: skip; }}
             variables net = [n \\in {{1, 2}} |-> {inbox}];
             process (p = 1) == instance A(ref net[_]) mapping net[_] via ReliableLink;"
        ));
        let _ = model.pluscal();
        codes(&model).contains(&"standard-mapping")
    };
    assert!(is_rejected("IF n = 1 THEN 2 :> <<5>> ELSE <<>>"));
    assert!(is_rejected(
        "CASE n = 1 -> (2 :> <<5>>) @@ <<>> [] OTHER -> <<>>"
    ));
    assert!(!is_rejected("IF n = 1 THEN <<>> ELSE <<>>"));
}

#[test]
fn the_argument_of_a_call_has_a_type_of_its_own() {
    let rust = rust_of(
        "Naturals, Sequences, TLC",
        r#"import Call;
           archetype A(ref pay) { a: pay := [seat |-> 1]; b: await pay.status = "ok"; }
           variables calls = <<>>, faults = 1;
           process (p = 1) == instance A(ref calls) mapping calls via Call(ref faults, BOOLEAN);"#,
    );
    assert!(rust.contains("pub seat: i64"), "{rust}");
}
