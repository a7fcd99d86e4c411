//! The inferred Rust types, and the warnings about them.

use crate::project::Project;

const SAMPLES: &str = r#"[key : {"a", "b"}, n : 1..2]"#;

/// Returns a project with one service in `m.tla`, which runs `step` for each request `r` of `choices`.
fn service(variables: &str, step: &str, choices: &str) -> Project {
    let model = format!(
        r"---- MODULE m ----
EXTENDS Integers, Sequences, TLC, SequencesExt
CONSTANTS Nil, NULL, NoVal, Held, Workers, Unset, Supplied(_)
ASSUME 1 \in Nat \ {{0}}
Empty == [k \in {{}} |-> {{}}]
Keep(q, item) == Append(q, item)
(* --mpcal M {{
  import Requests;
  archetype A(ref requests) variables
    {variables};
  {{ serve: while (TRUE) {{ with (r = requests) {{
    {step};
  }} }} }}
  variables requests = 2;
  process (a = 1) == instance A(ref requests) mapping requests via Requests({choices});
}} *)
===="
    );
    let constants =
        "CONSTANTS Nil = Nil NULL = NULL NoVal = NoVal Held = Held Workers = {w1, w2} Unset = 0";
    Project::new(&[("m.tla", &model), ("m.cfg", constants)])
}

/// Asserts that the module has no `Value`, and that its code has each of `parts`.
#[track_caller]
fn assert_generates(project: &Project, parts: &[&str]) {
    let rust = project
        .expect("rust --deny untyped m.tla", 0, "")
        .replace("rt::", "");
    let code = rust
        .lines()
        .map(str::trim)
        .filter(|line| !line.starts_with(['/', '#']));
    let code = code.collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(code.contains(part), "no `{part}` in:\n{rust}");
    }
}

#[track_caller]
fn assert_types(variables: &str, step: &str, parts: &[&str]) {
    assert_generates(&service(variables, step, SAMPLES), parts);
}

#[test]
fn an_empty_collection_constrains_no_type() {
    let step = r"if (r.key \in DOMAIN x) { x[r.key] := 0 } else { x := (r.key :> r.n) @@ x }";
    for empty in ["<<>>", "Empty", r"[k \in 1..0 |-> FALSE]"] {
        assert_types(&format!("x = {empty}"), step, &["x: Function<Str, i64>"]);
    }
}

#[test]
fn definitions_are_typed_for_each_use() {
    assert_types(
        "x = Empty, y = Empty",
        "x := (r.key :> 1) @@ x; y := (r.n :> TRUE) @@ y",
        &["x: Function<Str, i64>", "y: Function<i64, bool>"],
    );
    assert_types(
        r#"x = <<"a">>, y = <<1>>"#,
        "x := FoldLeft(Keep, <<>>, x); y := FoldLeft(Keep, <<>>, y)",
        &["x: Seq<Str>", "y: Seq<i64>"],
    );
}

#[test]
fn a_copy_of_a_collection_has_its_type_unless_that_is_constant() {
    assert_types("x = {1}, y = {Nil}", "y := x", &["x: Set<Option<i64>>"]);
    assert_types(
        "x = {0}",
        "x := Workers",
        &["x: Set<AtomOrInt>", "workers: Set<Atom>"],
    );
}

#[test]
fn a_value_or_nil_is_an_option_unless_choose_sees_its_order() {
    assert_types("x = Nil", "x := r.key", &["x: Option<Str>", "key: Str"]);
    assert_types(
        "x = Nil",
        r"x := CHOOSE w \in Workers : TRUE",
        &["x: Option<Atom>"],
    );
    assert_types(
        "x = Nil",
        r"x := CHOOSE w \in Workers \cup {Nil} : TRUE",
        &["x: AtomOrNil"],
    );
}

#[test]
fn an_unconfigured_constant_is_not_taken_for_a_set_of_itself() {
    let project = service("x = {}", "x := Unset; x := {Unset}", SAMPLES);
    std::fs::remove_file(project.path("m.cfg")).unwrap();
    assert_generates(&project, &["unset: Atom", "x: AtomOrSet"]);
}

#[test]
fn a_guard_unwraps_an_entry_until_it_may_change() {
    let variables = "x = <<1, Nil>>, y = 0";
    assert_types(variables, "if (x[r.n] # Nil) { y := x[r.n] }", &["y: i64"]);
    assert_types(
        variables,
        "if (x[r.n] # Nil) { x[1] := Nil; y := x[r.n] }",
        &["y: Option<i64>"],
    );
}

#[test]
fn an_enum_does_not_mix_the_orders_of_none_and_nil() {
    assert_types(
        "x = {[a |-> Nil, p |-> 1]}",
        r"x := {[a |-> w, q |-> 1] : w \in Workers}",
        &["a: AtomOrNil"],
    );
    assert_types(
        "x = {[z |-> Nil, p |-> 1]}",
        r"x := {[z |-> w, q |-> 1] : w \in Workers}",
        &["z: Option<Atom>"],
    );
}

#[test]
fn a_request_holds_what_the_model_can_handle() {
    assert_types(
        "x = 0",
        "if (r.n # Nil) { x := r.n }",
        &["n: Option<i64>", "x: i64"],
    );

    let keys = service(
        "x = 0",
        "x := r.sizes[r.key]",
        r#"[key : {"a"}, sizes : {[a |-> 1]}]"#,
    );
    assert_generates(&keys, &["sizes: Function<Str, i64>"]);

    let choices =
        r#"[op : {"put"}, status : {"x", "y"}, n : {1}] \cup [op : {"get"}, status : {"x", "y"}]"#;
    assert_generates(
        &service("x = 0", "print r", choices),
        &["Put {", "status: Str"],
    );
}

#[test]
fn records_keep_their_fields() {
    assert_types(
        "x = Nil",
        r#"await "n" \in DOMAIN r; x := [seen |-> TRUE] @@ r"#,
        &["pub key: Str, pub n: i64, pub seen: bool"],
    );
    assert_types(
        "x = [a |-> 1, b |-> 2], y = 0",
        "y := x[r.key]",
        &["pub a: i64", "y: i64"],
    );
    assert_types(
        "x = [a |-> 1, b |-> 2]",
        "x[r.key] := x.a",
        &["x: Function<Str, i64>"],
    );
}

#[test]
fn record_sets_name_their_variants() {
    let choices = r#"[type : {"add"}, amount : 1..2] \cup [type : {"read"}]"#;
    let project = service(
        "x = Nil",
        r#"if (r.type = "add") { x := r.amount }"#,
        choices,
    );
    assert_generates(&project, &["pub enum Request { Read, Add {"]);
}

#[test]
fn diff_refuses_an_edit_that_gives_a_variant_another_string() {
    let step = r#"x := CASE r.op = "+" -> 1 [] r.op = "-" -> 2"#;
    let project = service("x = 0", step, r#"[op : {"+", "-"}]"#);
    let step = format!(r#"{step} [] r.op = "*" -> 3"#);
    let edited = service("x = 0", &step, r#"[op : {"+", "-", "*"}]"#);
    std::fs::copy(edited.path("m.tla"), project.path("new.tla")).unwrap();

    let line = r#"reassigned: `RequestOp::Empty` meant `"+"`, and now means `"*"`"#;
    project.expect("diff m.tla new.tla", 1, line);
    project.expect("diff --only storage m.tla new.tla", 0, line);
    project.expect("diff --json m.tla new.tla", 1, r#""name":"Empty""#);
    project.expect("diff --ignore RequestOp m.tla new.tla", 0, "wire: safe");
}

#[test]
fn samples_do_not_narrow_a_string() {
    for step in [
        "x := r.key",
        r#"await r.key \in {"a", "b"}"#,
        r#"if (r.key = "a") { x := 1 }"#,
    ] {
        let project = service("x = Nil", step, SAMPLES);
        assert_generates(&project, &["key: Str"]);
        project.expect("check --deny narrowed-request m.tla", 0, "");
    }

    let tests_all = service("x = 0", r#"await r \in {"a", "b"}"#, r#"{"a", "b"}"#);
    assert_generates(&tests_all, &["{ A, B, }"]);
    tests_all.expect("check --deny narrowed-request m.tla", 0, "");
}

#[test]
fn a_tested_field_is_an_enum_only_if_no_branch_handles_other_strings() {
    let each = r#"if (r.op = "put") { x := 1 } else if (r.op = "get") { x := 2 }"#;
    for (step, expected) in [
        (each, "op: RequestOp"),
        (&format!("{each} else {{ assert FALSE }}"), "op: RequestOp"),
        (&format!("{each} else {{ x := 3 }}"), "op: Str"),
        (r#"if (r.op = "put") { x := 1 } else { x := 2 }"#, "op: Str"),
        (
            r#"x := IF r.op \in {"get", "put"} THEN 1 ELSE 2"#,
            "op: Str",
        ),
    ] {
        assert_generates(
            &service("x = 0", step, r#"[op : {"get", "put"}]"#),
            &[expected],
        );
    }
}

#[test]
fn a_variant_that_the_samples_may_lack_gets_a_warning() {
    let choices = r#"[type : {"add", "set"}, n : {1}] \cup [type : {"read"}]"#;
    for (step, reason) in [
        (
            r#"if (r.type = "sub") { x := 1 }"#,
            r#"no sample has "sub""#,
        ),
        (
            r#"if (r.type # "read") { x := r.n }"#,
            r#"treats "add", "set" alike"#,
        ),
        (
            r#"x := CASE r.type \in {"add", "set"} -> 1 [] r.type = "read" -> 2 [] OTHER -> 3"#,
            "a branch handles values other than",
        ),
        (
            r#"if (r.type = "add" /\ "ttl" \in DOMAIN r) { x := r.ttl }"#,
            "reads the field `ttl`",
        ),
    ] {
        service("x = 0", step, choices).expect("check --deny strict m.tla", 1, reason);

        let declared = service("x = 0", step, &format!("{choices}, {choices}"));
        declared.expect("check --deny narrowed-request m.tla", 0, "");
    }
}

#[test]
fn a_branch_for_the_message_of_another_process_is_no_missing_request() {
    let model = r#"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {
  import ReliableLink, Requests;
  archetype Front(ref net[_], ref requests) { relay: with (r = requests) { net[1] := r @@ [from |-> self]; }; }
  archetype Admin(ref net[_]) { tell: net[1] := MESSAGE; }
  archetype Store(ref net[_]) variables total = 0; {
    serve: with (m = net[self]; kind = m.type) {
      if (TAG = "add") { total := m.n; } else if (TAG = "double") { total := 2 * total; } else REST;
    };
  }
  variables net = [n \in {1} |-> <<>>]; requests = 1;
  process (front = 0) == instance Front(ref net[_], ref requests) mapping net[_] via ReliableLink
    mapping requests via Requests([type : {"add"}, n : 1..2] \cup [type : {"double"}]);
  process (store = 1) == instance Store(ref net[_]) mapping net[_] via ReliableLink;
  process (admin = 2) == instance Admin(ref net[_]) mapping net[_] via ReliableLink;
} *)
===="#;
    let reset = r#"[type |-> "reset"]"#;
    let tests_reset = r#"if (TAG = "reset") { total := 0; }"#;
    let has_more = format!("{tests_reset} else {{ total := 1; }}");

    for (message, rest, warns) in [
        (reset, tests_reset, false),
        (reset, "{ total := 0; }", false),
        (reset, &has_more, true),
        (
            r#"[type |-> "double", from |-> 2]"#,
            "{ total := 0; }",
            true,
        ),
    ] {
        for tag in ["m.type", "kind"] {
            let model = model.replace("MESSAGE", message).replace("REST", rest);
            let project = Project::new(&[("m.tla", &model.replace("TAG", tag))]);
            let output = project.expect("check m.tla", 0, "");
            let has_warning = output.contains("narrowed-request");
            assert_eq!(has_warning, warns, "{tag}, {rest}: {output}");
        }
    }
}

#[test]
fn other_placeholders_are_inferred_like_nil() {
    assert_types(
        "x = NULL",
        r"x := CHOOSE w \in Workers : TRUE",
        &["x: AtomOrNull", "impl From<AtomOrNull> for Option<Atom>"],
    );
    assert_types(
        "\\* @type: Int;\nx = NULL",
        "if (r.n # NoVal) { x := r.n }",
        &["x: IntOrNull,", "n: IntOrNoVal"],
    );
    assert_types("x = NULL", "x := Held", &["{ Held, Null, }"]);
}

#[test]
fn a_dynamic_value_gets_a_warning_at_its_cause() {
    for (step, cause) in [
        ("x := {Supplied(1)}", "`Supplied`"),
        ("x := {x}", "`x`"),
        ("x := defaultInitValue", "`x`"),
        ("print r.n[1]", "print r.n[1]"),
    ] {
        let report = service("x = {}", step, SAMPLES).expect("check m.tla", 0, "[untyped]");
        assert!(
            report.split_once("[untyped]").unwrap().1.contains(cause),
            "{report}"
        );
    }
}

#[test]
fn a_correct_annotation_is_accepted() {
    for initial in ["<<>>", "Empty", "[a |-> 1]", r"[k \in {} |-> {}]"] {
        let variables = format!("\\* @type: Str -> Int;\nx = {initial}");
        let project = service(&variables, "x := (r.key :> r.n) @@ x", SAMPLES);
        project.expect("rust m.tla", 0, "x: rt::Function<rt::Str, i64>");
    }
    service("\\* @type: Str -> Int;\nx = {}", "skip", SAMPLES).expect(
        "check m.tla",
        1,
        "annotation-mismatch",
    );
}

#[test]
fn the_annotations_of_released_models_have_no_effect() {
    let rust = |comment: &str, flags: &str| {
        let project = service(&format!("{comment}\nx = Nil"), "x := r.n", SAMPLES);
        project.expect(&format!("rust {flags} m.tla"), 0, "x: Option<i64>")
    };

    let plain = rust("", "");
    assert_eq!(rust(r"\* @edition: 2;", ""), plain);
    assert_eq!(rust(r"\* @specialize", ""), plain);
    assert_eq!(rust("", "--specialize-operators"), plain);
}

#[test]
fn all_mentions_of_an_alias_have_one_rust_type() {
    let variables = r"\* @typeAlias: job = { n: Int };
\* @type: Seq($job);
waiting = <<>>;
\* @type: Seq($job);
running = <<>>";
    let step = "waiting := <<[n |-> r.n]>>; running := <<[n |-> 0]>>";
    assert_types(variables, step, &["waiting: Seq<Job>", "running: Seq<Job>"]);
}
