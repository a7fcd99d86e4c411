//! Tests that `verify` and `walk` warn exactly where they evaluate an expression that TLC may evaluate differently.

#![cfg(feature = "cli")]

mod evaluation;
mod project;

use std::fs;
use std::process::Output;

use mpcal_test_support::{CommandExt, mpcal_build};
use serde_json::Value;

/// A directory with a model `M.tla`, whose definitions are on line 4 and whose block is on line 5.
struct Model(tempfile::TempDir);

impl Model {
    fn new(definitions: &str, block: &str, invariant: &str, constants: &str) -> Self {
        let model = Self(tempfile::tempdir().unwrap());
        let text = format!(
            "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC, SequencesExt, FiniteSetsExt, Functions, BagsExt, \
             Bitwise\nCONSTANTS K, V\n{definitions}\n(* --mpcal M {{ {block} }} *)\nInv == {invariant}\n====\n"
        );
        model.write("M.tla", &text);
        model.write(
            "M.cfg",
            &format!("SPECIFICATION Spec\nINVARIANT Inv\nCONSTANTS {constants}\n"),
        );
        model
    }

    /// Creates a model with the variables `x` and `q`, and a single step that runs `statements`.
    fn with_step(statements: &str) -> Self {
        Self::new(
            "",
            &format!("variables x = 0, q = <<>>; {{ a: {statements} }}"),
            "TRUE",
            UNTYPED,
        )
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn run(&self, arguments: &str, input: &str) -> Output {
        mpcal_build(arguments)
            .arg("M.tla")
            .current_dir(self.0.path())
            .run_with_input(input)
    }

    fn report(&self, arguments: &str) -> Value {
        let output = self.run(
            &format!("verify --threads 1 --message-format json {arguments}"),
            "",
        );
        serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Runs `verify`, asserts that it finds no error, and returns the source text and the message of each warning.
    #[track_caller]
    fn warnings(&self, arguments: &str) -> Vec<(String, String)> {
        let report = self.report(arguments);
        assert_eq!(report["error"], Value::Null);
        let text = fs::read_to_string(self.0.path().join("M.tla")).unwrap();
        let warning = |warning: &Value| {
            assert_eq!(warning["path"], "M.tla");
            let at = |field: &str| {
                usize::try_from(warning["primary"][field].as_u64().unwrap()).unwrap() - 1
            };
            let line = text.lines().nth(at("line")).unwrap();
            let source = line
                .chars()
                .take(at("end_column"))
                .skip(at("column"))
                .collect();
            (source, warning["message"].as_str().unwrap().to_owned())
        };
        report["warnings"]
            .as_array()
            .unwrap()
            .iter()
            .map(warning)
            .collect()
    }

    #[track_caller]
    fn expect_warning(&self, arguments: &str, source: &str, message: &str) {
        let found = self.warnings(arguments);
        assert!(
            matches!(&found[..], [(at, text)] if at == source && text.contains(message)),
            "{source}: {found:?}"
        );
    }
}

/// Constant assignments with untyped model values.
const UNTYPED: &str = "K = {k1, k2} V = {v1}";

#[test]
fn each_difference_is_reported_at_its_expression() {
    let order = "different order";
    for (expression, message) in [
        (r#"CHOOSE e \in {"zeta", "alpha"} : TRUE"#, order),
        (r"CHOOSE e \in K : TRUE", order),
        (
            r"CHOOSE r \in {[b |-> 1, a |-> 2], [b |-> 2, a |-> 1]} : TRUE",
            order,
        ),
        (
            r"CHOOSE f \in {(1 :> 5 @@ 3 :> 0), (1 :> 4 @@ 4 :> 0)} : TRUE",
            order,
        ),
        (
            r#"CHOOSE e \in {"zeta", "alpha"} : [alpha |-> TRUE][e]"#,
            order,
        ),
        ("SetToSeq(K)", order),
        ("FoldSet(LAMBDA k, acc : Append(acc, k), <<>>, K)", order),
        (
            r"FoldFunction(LAMBDA n, acc : n - acc, 0, [k \in K |-> 1])",
            order,
        ),
        (
            "FoldSet(LAMBDA S, acc : Append(acc, S), <<>>, kSubset(2, 1..4))",
            order,
        ),
        (
            "FoldBag(LAMBDA acc, n : 10 * acc + n, 0, 3 :> 1 @@ 1 :> 2)",
            order,
        ),
        ("ToString([b |-> 1, a |-> 2])", "ToString"),
        ("ToString(<<1..3>>)", "ToString"),
        (r#"{1, 2, "none"}"#, "refuse to compare"),
        (
            r#"{[k |-> "put", v |-> 1]} \cup {[k |-> "put", v |-> "nil"]}"#,
            "refuse to compare",
        ),
        (
            r#"{[a |-> 1, b |-> 0], [a |-> 2, c |-> 0], [a |-> "x", b |-> 0]}"#,
            "refuse to compare",
        ),
        (
            r#"{IF n = 1 THEN n ELSE "two" : n \in 1..2}"#,
            "refuse to compare",
        ),
        (r#"UNION {{1}, {"a", "b"}}"#, "refuse to compare"),
        (r#"x \in {0, 1} \cup {"a"}"#, "refuse to compare"),
        (r#"{1} \ {"a"}"#, "refuse to compare"),
        (r#"1 :> 0 @@ "a" :> 0"#, "refuse to compare"),
        (
            r#"[v |-> 1, k |-> 1] = [v |-> "a", k |-> 2]"#,
            "refuse to compare",
        ),
        (r#"Len("a😀")"#, "characters"),
        (r#"SubSeq("häuser", 1, 2)"#, "characters"),
        ("2147483647 + 1", "32 bits"),
        ("4294967296", "32 bits"),
        ("shiftR(5, 32)", "shiftR"),
    ] {
        Model::with_step(&format!("x := {expression}")).expect_warning("", expression, message);
    }
}

#[test]
fn a_filter_that_only_tlc_builds_is_reported() {
    let filter = r"{i \in 1..2 : <<x>>[i] = 0}";
    Model::with_step(&format!(r"assert 1 \in {filter}")).expect_warning(
        "",
        filter,
        "builds this whole set",
    );
}

#[test]
fn a_property_over_an_empty_set_is_reported() {
    let model = Model::new(
        "",
        "variables x = 0; { a: skip }",
        r"\A k \in {} : <>(x = k)",
        UNTYPED,
    );
    model.write(
        "M.cfg",
        &format!("SPECIFICATION Spec PROPERTY Inv CONSTANTS {UNTYPED}"),
    );

    for route in ["", "--as-tla"] {
        let found = model.warnings(route);
        assert!(
            matches!(&found[..], [(_, text)] if text.contains("tautology")),
            "{route}: {found:?}"
        );
    }
}

#[test]
fn a_symbolic_filter_fails_only_if_a_membership_test_consults_it() {
    let model = |test: &str| {
        let test = test.replace("Failing", r"{s \in SUBSET {1} : q[1]}");
        Model::with_step(&format!("assert {test}"))
    };

    for test in [
        r"(0 :> {}) \notin [{0, 1} -> Failing \cap SUBSET {}]",
        r"<<{}>> \in Seq(SUBSET Failing)",
        r"<<>> \in Seq(LET S == Failing IN S)",
        r"<<>> \in Seq(IF q = q THEN Failing ELSE {})",
        r"<<>> \in Seq({1} \X Failing)",
        r"[a |-> {}] \in [a : SUBSET Failing]",
    ] {
        assert_eq!(model(test).report("")["error"], Value::Null, "{test}");
    }

    for test in [
        r"(0 :> {}) \in [{0} -> Failing]",
        r"<<>> \in Seq(Failing \cap SUBSET q[1])",
        r"<<>> \in Seq(Failing \cap {{}})",
        r"<<>> \in Seq(IF q[1] THEN Failing ELSE {})",
        r"<<{}>> \in Seq(IF q = q THEN Failing ELSE {})",
        r"[a |-> {}] \in [a : Failing]",
        r"[a |-> 0, b |-> {}] \notin [b : Failing, a : {1}]",
        r"<<>> \in Seq({i \in {1} : q[1]})",
    ] {
        let error = model(test).report("")["error"].to_string();
        assert!(error.contains("not in the domain"), "{test}: {error}");
    }
}

#[test]
fn an_operand_without_a_value_is_an_error_on_both_routes() {
    for expression in [
        r"x \in {0} \cup q[1]",
        r"{} \subseteq {i \in q[1] : TRUE}",
        "PrintT(q[1])",
    ] {
        let in_step = Model::with_step(&format!("assert {expression}"));
        let in_invariant = Model::new(
            "",
            "variables x = 0, q = <<>>; { a: skip }",
            expression,
            UNTYPED,
        );

        for (model, route) in [
            (&in_step, ""),
            (&in_invariant, ""),
            (&in_invariant, "--as-tla"),
        ] {
            let error = model.report(route)["error"].to_string();
            assert!(
                error.contains("not in the domain"),
                "{expression} {route}: {error}"
            );
        }
    }
}

#[test]
fn the_translation_gets_the_same_warnings() {
    for (expression, message) in [
        (r"CHOOSE e \in K : TRUE", "different order"),
        ("SetToSeq(K)", "different order"),
        (
            "FoldSet(LAMBDA k, acc : Append(acc, k), <<>>, K)",
            "different order",
        ),
        (r#"{1, 2, "none"}"#, "refuse to compare"),
        ("ToString(<<1..3>>)", "ToString"),
        ("2147483647 + 1", "32 bits"),
    ] {
        let found = Model::with_step(&format!("x := {expression}")).warnings("--as-tla");
        assert!(
            matches!(&found[..], [(_, text)] if text.contains(message)),
            "{expression}: {found:?}"
        );
    }
    assert_eq!(
        Model::with_step("x := FoldSet(LAMBDA k, n : n + 1, 0, K)").warnings("--as-tla"),
        []
    );
}

#[test]
fn expressions_on_which_tlc_agrees_give_no_warning() {
    let expressions = [
        r#"CHOOSE e \in {"zeta", "alpha"} : e # "alpha""#,
        r"CHOOSE n \in 1..3 : TRUE",
        r#"CHOOSE t \in {<<1, "b">>, <<2, "a">>} : TRUE"#,
        r"CHOOSE r \in {[b |-> 1, a |-> 1], [b |-> 2, a |-> 2]} : TRUE",
        r"SumFunction([k \in K |-> 1])",
        r"FoldSet(LAMBDA k, acc : acc \cup {<<k>>}, {}, K)",
        "FoldSet(LAMBDA n, acc : Append(acc, n), <<>>, 1..3)",
        "SumBag(3 :> 1 @@ 1 :> 2)",
        r#"FoldSeq(LAMBDA s, acc : acc \o s, "", <<"b", "a">>)"#,
        r#"ToString(<<1, "a", [f |-> TRUE]>>)"#,
        r#"V \cup {1, 2}"#,
        r#"{<<"put", 1>>, <<"get", "key">>}"#,
        r#"{[a |-> 1], [b |-> "x"]}"#,
        r#""a" \in Nat \cup {"a"}"#,
        r#"Len("ascii")"#,
        "2147483646 + 1",
        r"q = <<>> \/ Head(q) = 1",
    ];
    assert_eq!(
        Model::with_step(&format!("x := <<{}>>", expressions.join(", "))).warnings(""),
        []
    );
}

#[test]
fn a_step_fails_where_the_generated_code_fails() {
    for (expression, message) in [
        (
            "FoldSeq(LAMBDA w, acc : w[1], 0, <<q, <<1>>>>)",
            "not in the domain",
        ),
        ("[q EXCEPT ![1] = 1]", "not in the domain"),
        ("Assert(TRUE, Head(q))", "non-empty sequence"),
        (r"[i \in x..3 |-> 1 \div i][3]", "division by zero"),
        (r"[i \in x..70000 |-> 1 \div i][3]", "division by zero"),
        (
            r"\E i \in {j \in x..70000 : 1 \div (j - 5) < 0} : TRUE",
            "division by zero",
        ),
        (r"x \in {0} \cup Head(q)", "non-empty sequence"),
        (r"{i : i \in {}, j \in Head(q)}", "non-empty sequence"),
        (r#"{"a"} \in SUBSET {x}"#, "cannot be compared"),
        (r"{s : s \in SUBSET (x..25)}", "too large to enumerate"),
        (r"{i : i \in x..100000000}", "too large to enumerate"),
    ] {
        let error = Model::with_step(&format!("x := {expression}")).report("")["error"].to_string();
        assert!(error.contains(message), "{expression}: {error}");
    }
}

#[test]
fn action_properties_are_evaluated_as_in_tlc() {
    let error = |definition: &str, value: &str, action: &str| {
        let block = format!("variables x = 0; process (p = 1) {{ a: x := {value} }}");
        let model = Model::new(definition, &block, &format!("[][{action}]_pc"), UNTYPED);
        model.write(
            "M.cfg",
            &format!("SPECIFICATION Spec PROPERTY Inv CONSTANTS {UNTYPED}"),
        );
        model.report("")["error"].to_string()
    };
    // A variable may change its kind in a step, but no expression may compare two kinds.
    assert_eq!(error("", r#""s""#, "~UNCHANGED x"), "null");
    assert!(error("", r#""s""#, "x # x'").contains("cannot be compared"));
    for (comparison, is_violated) in [(">", false), ("<", true)] {
        let grows = format!(
            r"RECURSIVE F(_, _) F(n, d) == IF n = 0 THEN d' {comparison} d ELSE F(n - 1, d)"
        );
        let error = error(&grows, "1", "F(2, x + 1)");
        assert!(
            if is_violated {
                error.contains("Inv is violated")
            } else {
                error == "null"
            },
            "{error}"
        );
    }
}

#[test]
fn a_difference_that_the_search_does_not_reach_gives_no_warning() {
    assert_eq!(
        Model::with_step(r"if (x > 0) { x := CHOOSE k \in K : TRUE }").warnings(""),
        []
    );
}

#[test]
fn a_failing_alternative_of_an_await_is_reported() {
    for (condition, failing) in [
        (r"q = <<>> \/ Head(q) = 1", "Head(q)"),
        (
            r"x = 0 /\ (q # <<>> => FALSE) /\ (q = <<>> \/ q[1] = 1)",
            "q[1]",
        ),
        (r"\E i \in 1..2 : <<1>>[i] = 1", "<<1>>[i]"),
        (
            r"LET Ready(s) == s = <<>> \/ Head(s) = 1 IN Ready(q)",
            "Head(s)",
        ),
    ] {
        Model::with_step(&format!("await {condition}")).expect_warning(
            "",
            failing,
            "every alternative",
        );
    }
    for remedy in [
        "IF q = <<>> THEN TRUE ELSE Head(q) = 1",
        r"(q = <<>> \/ Head(q) = 1) = TRUE",
    ] {
        assert_eq!(
            Model::with_step(&format!("await {remedy}")).warnings(""),
            []
        );
    }
}

#[test]
fn an_alternative_that_starts_to_fail_later_is_not_hidden_by_the_cache() {
    let block = r"variables x = 0, q = <<1>>;
        process (a = 1) { a1: while (TRUE) { await x = 0 \/ Head(q) = 1 } } process (b = 2) { b1: q := <<>> }";
    Model::new("", block, "TRUE", UNTYPED).expect_warning("", "Head(q)", "every alternative");
}

#[test]
fn typed_model_values_are_reported_where_their_types_differ() {
    let model = |test: &str| {
        Model::new(
            "",
            &format!(r"variables k \in K, v \in V; {{ a: await {test} }}"),
            "TRUE",
            "K = {K_a, K_b} V = {V_a}",
        )
    };
    for test in ["k # v", "k # 1", r"k \notin V", r"k \notin Nat"] {
        model(test).expect_warning("", test, "typed model value");
    }
    assert_eq!(model(r"\E other \in K : other # k").warnings(""), []);
}

#[test]
fn invariants_constants_and_process_ids_get_warnings() {
    let block = r#"variables leader = "none"; process (p \in 1..2) { a: leader := self }"#;
    let set = r#"{1, 2, "none"}"#;
    Model::new("", block, &format!(r"leader \in {set}"), UNTYPED).expect_warning(
        "",
        set,
        "refuse to compare",
    );
    Model::new("", block, "TRUE", r#"K = {1, "a"} V = {}"#).expect_warning(
        "",
        "K",
        "refuse to compare",
    );
    let block = r#"process (p = 1) { a: skip } process (r = "two") { b: skip }"#;
    Model::new("", block, "TRUE", UNTYPED).expect_warning("", r#""two""#, "refuse to compare");
}

#[test]
fn only_commutative_user_defined_folds_get_no_warning() {
    let fold = |step: &str| {
        let definition = format!(
            r"RECURSIVE F(_, _) F(S, n) == IF S = {{}} THEN 0 ELSE LET k == CHOOSE k \in S : TRUE IN {step}"
        );
        Model::new(
            &definition,
            r#"variables x = 0; { a: x := F({"a", "bb"}, 1) }"#,
            "TRUE",
            UNTYPED,
        )
        .warnings("")
        .len()
    };
    assert_eq!(fold(r"Len(k) * n + F(S \ {k}, n)"), 0);
    assert_eq!(fold(r"Len(k) * n + F(S \ {k}, n + 1)"), 1);
    assert_eq!(fold(r"Len(k) * Cardinality(S) + F(S \ {k}, n)"), 1);
    assert_eq!(fold(r"Len(k) + 2 * F(S \ {k}, n)"), 1);
}

#[test]
fn a_copy_of_a_module_that_tlc_overrides_is_reported() {
    let model = Model::with_step("x := FoldSeq(LAMBDA w, acc : w, 0, <<1>>)");
    model.write(
        "SequencesExt.tla",
        "---- MODULE SequencesExt ----\nFoldSeq(Op(_, _), base, s) == Op(s[1], base)\n====\n",
    );
    model.expect_warning(
        "",
        "FoldSeq(LAMBDA w, acc : w, 0, <<1>>)",
        "Java implementation",
    );
}

#[test]
fn text_output_shows_the_position_and_deny_makes_it_an_error() {
    let model = Model::with_step(r"x := CHOOSE k \in K : TRUE");
    for (command, input) in [
        ("verify", ""),
        ("verify --simulate --walks 1", ""),
        ("walk", "1\nb\n1\n"),
    ] {
        let output = model.run(command, input);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(
            stderr.matches("warning[choose-order]").count(),
            1,
            "{command}: {stderr}"
        );
        assert!(
            stderr.contains("M.tla:5:") && output.status.success(),
            "{command}: {stderr}"
        );
        assert_eq!(
            model
                .run(&format!("{command} --deny choose-order"), input)
                .status
                .code(),
            Some(1)
        );
    }
    assert!(
        String::from_utf8_lossy(&model.run("verify", "").stdout).ends_with("see the 1 warning\n")
    );
}

#[test]
fn a_resumed_search_keeps_the_earlier_warnings() {
    let choice = r"CHOOSE k \in K : TRUE";
    let model = Model::with_step(&format!(
        "q := {choice}; b: while (x < 50) {{ x := x + 1 }}"
    ));
    model.expect_warning(
        "--checkpoint states --max-states 10",
        choice,
        "different order",
    );
    model.expect_warning("--checkpoint states --resume", choice, "different order");
    let saved = fs::read_to_string(model.0.path().join("states.warnings")).unwrap();
    model.write(
        "states.warnings",
        &format!("{}\n", saved.lines().next().unwrap()),
    );
    assert!(
        matches!(&model.warnings("--checkpoint states --resume")[..], [(_, text)] if text.contains("before the checkpoint"))
    );
    fs::remove_file(model.0.path().join("states.warnings")).unwrap();
    assert!(
        matches!(&model.warnings("--checkpoint states --resume")[..], [(_, text)] if text.contains("before the checkpoint"))
    );
}

#[test]
fn a_resumed_search_without_differences_gives_no_warning() {
    let model = Model::with_step("while (x < 50) { x := x + 1 }");
    assert_eq!(
        model.report("--checkpoint states --max-states 10")["complete"],
        false
    );
    assert_eq!(model.warnings("--checkpoint states --resume"), []);
}

#[test]
fn a_sequence_is_folded_from_its_first_element() {
    let block = "variables last = 0; { a: last := FoldSeq(LAMBDA w, acc : w, 0, <<1, 2>>) }";
    assert_eq!(
        Model::new("", block, "last # 2", UNTYPED).report("")["error"],
        "invariant Inv is violated"
    );
}

#[test]
fn a_lambda_can_pass_its_parameter_twice() {
    let operators =
        "Mix(a, b, c) == 100 * a + 10 * b + c One(f(_)) == f(1) Two(f(_, _)) == f(1, 2)";
    for (expression, value) in [
        ("One(LAMBDA v : Mix(v, v, v))", 111),
        ("One(LAMBDA v : Mix(x, v, v))", 311),
        ("Two(LAMBDA v, w : Mix(w, v, w))", 212),
        ("Two(LAMBDA v, w : Mix(x, v, w))", 312),
    ] {
        let block = format!(
            "variables x = 3; process (p = 1) {{ step: x := {expression}; assert x = {value} }}"
        );
        let output = Model::new(operators, &block, "TRUE", "K = 1 V = 1").run("verify", "");
        assert!(output.status.success(), "{expression}: {output:?}");
    }
}

#[test]
fn operators_of_a_let_can_be_used_inside_recursive_definitions() {
    let walk = r"Walk(f(_)) == LET r[k \in 0..1] == IF k = 0 THEN f(0) ELSE r[0] IN r[1]";
    for expression in [
        "LET inc(n) == n + 1 IN Walk(inc)",
        "LET inc(n) == n + 1 IN Walk(LAMBDA m : inc(m))",
        "LET one == 1 inc(n) == n + one IN LET again(n) == inc(n) IN Walk(again)",
        r"LET inc(n) == n + 1 IN LET r[k \in 0..1] == IF k = 0 THEN inc(0) ELSE r[0] IN r[1]",
        r"LET s[k \in 0..1] == IF k = 0 THEN 1 ELSE s[0] IN LET r[k \in 0..1] == IF k = 0 THEN s[1] ELSE r[0] IN r[1]",
    ] {
        let block =
            format!("variables x = 0; process (p = 1) {{ a: x := {expression}; assert x = 1 }}");
        let model = Model::new(walk, &block, "TRUE", "K = 1 V = 1");
        assert_eq!(model.warnings(""), [], "{expression}");
        let rust = model.run("check --only rust --deny untyped", "");
        assert!(
            rust.status.success(),
            "{expression}: {}",
            String::from_utf8_lossy(&rust.stderr)
        );
    }
}

#[test]
fn unbounded_recursion_is_an_error() {
    let nested = format!(
        "RECURSIVE F(_) F(n) == {}F(n + 1){}",
        "<<".repeat(90),
        ">>".repeat(90)
    );
    for (definitions, expression) in [
        ("RECURSIVE F(_) F(n) == F(n + 1)", "F(0)"),
        (&nested, "F(0)"),
        (r"f[n \in Nat] == f[n + 1]", "f[0]"),
        ("", r"LET f[n \in {0}] == f IN f"),
        ("", "LET RECURSIVE c c == c + 1 IN c"),
        (
            r"RECURSIVE G(_) G(n) == SelectSeq(<<1>>, LAMBDA m : G(m) = <<>>)",
            "G(0)",
        ),
    ] {
        let model = Model::new(
            definitions,
            &format!("variables x = 0; {{ a: x := {expression} }}"),
            "TRUE",
            UNTYPED,
        );
        let error = model.report("")["error"].to_string();
        assert!(error.contains("deep"), "{expression}: {error}");
    }
}
