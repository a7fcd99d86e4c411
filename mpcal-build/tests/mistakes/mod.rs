//! Mistakes that leave a model valid: ignored annotations, unknown properties, plain processes and shared file stems.

use std::fs;

use mpcal_build::Config;

use crate::project::Project;

/// A model with a place for a comment at each word in angle brackets.
const ANNOTATED: &str = r"---- MODULE m ----
<header>
EXTENDS Naturals
CONSTANT
  <constant>
  N
(* --mpcal M {
  <archetype>
  archetype A(ref x) {
    <label>
    a: x := N;
  }
  variables y = 0, <trailing>
    <variable>
    x = 0;
  process (p = 1) == instance A(ref x);
} *)
Safe == x >= 0
Above(n) == x >= n
Moves == ENABLED Next
====";

fn annotated(comments: &[(&str, &str)]) -> String {
    let mut text = ANNOTATED.to_owned();
    for (place, comment) in comments {
        text = text.replace(&format!("<{place}>"), &format!("\\* {comment}"));
    }
    for place in [
        "header",
        "constant",
        "archetype",
        "label",
        "trailing",
        "variable",
    ] {
        text = text.replace(&format!("<{place}>"), "");
    }
    text
}

/// Returns the report of a build, with `true` if it succeeds.
fn build(text: &str) -> (bool, String) {
    match Config::new().compile_text("m.tla", text, None) {
        Ok(compiled) => (true, compiled.warnings),
        Err(error) => (false, error.to_string()),
    }
}

fn warnings(text: &str) -> String {
    let (is_built, report) = build(text);
    assert!(is_built, "{text}\n{report}");
    report
}

#[test]
fn an_ignored_annotation_is_one_error() {
    for comment in [
        ("archetype", "Issues tokens. @durable"),
        ("archetype", "@durabel"),
        ("archetype", "@Durable"),
        ("archetype", "@ durable"),
        ("variable", "The count\n\\* @Durable so that it survives"),
        ("variable", "\n(*\n * @Durable\n *)"),
        ("trailing", "the count, @durable"),
        ("trailing", "@durable: is written to disk"),
        ("constant", "@Rust: u64;"),
        ("constant", "@rust u64"),
        ("constant", "Payloads. @rust: u64;"),
        ("constant", "\n(*\n * @rust: u64;\n *)"),
        ("constant", "\n(* @open *)\n(********)"),
        ("constant", "@opne"),
        ("constant", "@typ: Int;"),
        ("constant", "@type Int;"),
        ("variable", "@type: Int; @type: Str;"),
        ("variable", "@History: unstored;"),
        ("variable", "@history: unstroed;"),
        ("label", "The count. @type: Int;"),
        ("header", "@typealias: id = Int;"),
        ("header", "@defualt: n = 0;"),
        ("header", "@unindexd: x;"),
        ("header", "@carshes: 1;"),
        ("header", "@crash: 1"),
        ("header", "@crashes: many;"),
        ("header", "@crashes: 0;\n\\* @crashes: 1;"),
    ] {
        let (is_built, report) = build(&annotated(&[comment]));
        let count = report.matches("error[ignored-annotation]").count();
        assert_eq!((is_built, count), (false, 1), "{comment:?}\n{report}");
    }
}

#[test]
fn every_command_refuses_an_ignored_annotation() {
    let configuration = "SPECIFICATION Spec CONSTANT N = 1";
    for (model, configuration) in [
        (
            annotated(&[("variable", "@Durable")]),
            configuration.to_owned(),
        ),
        (
            annotated(&[]),
            format!("\\* @chrashes: 1;\n{configuration}"),
        ),
        (annotated(&[]), format!("(* @durable *)\n{configuration}")),
    ] {
        let project = Project::new(&[("m.tla", &model), ("m.cfg", &configuration)]);
        for command in ["check", "rust", "verify", "verify --as-tla"] {
            project.expect(&format!("{command} m.tla"), 1, "error[ignored-annotation]");
        }
    }
}

#[test]
fn a_sentence_or_the_tag_of_another_tool_does_not_fail_a_build() {
    for comment in [
        ("variable", "This is @durable, so it survives."),
        ("variable", "It could be @durable."),
        ("header", "Only what is marked @durable\n\\* survives."),
        (
            "header",
            "Only what is marked\n\\* @durable survives a crash.",
        ),
        ("header", "Try it with @crashes: 2 on a larger machine."),
        ("header", "@default 3"),
        ("header", "@resources: https://example.org/paper"),
        ("header", "@typedef {Object} Message"),
        ("header", "Thanks to\n\\* @owen"),
        ("constant", "@type(\"Int\")"),
    ] {
        warnings(&annotated(&[comment]));
    }

    let base = "---- MODULE base ----\n(* @type: Int; *)\n(* The limit. *)\nLimit == 3\n====";
    let model = annotated(&[]).replace("EXTENDS Naturals", "EXTENDS Naturals, base");
    Project::new(&[("m.tla", &model), ("base.tla", base)]).expect("check m.tla", 0, "");
}

#[test]
fn a_boxed_annotation_of_a_macro_applies() {
    let boxes: [fn(&str) -> String; 2] = [
        |lines| format!("(*\n * {}\n *)", lines.replace('\n', "\n * ")),
        |lines| {
            format!(
                "(*****)\n(* {} *)\n(*****)",
                lines.replace('\n', " *)\n(* ")
            )
        },
    ];
    for boxed in boxes {
        let project = |lines: &str| {
            let mapping =
                "mapping macro Same { read { yield $variable; } write { yield $value; } }";
            let model = annotated(&[])
                .replace(
                    "archetype A",
                    &format!("{}\n{mapping}\narchetype A", boxed(lines)),
                )
                .replace("instance A(ref x)", "instance A(ref x) mapping x via Same");
            Project::new(&[("m.tla", &model)])
        };

        project("@resource: meters::Gauge;").expect("rust m.tla", 0, "meters::Gauge");
        project("@contract\n  indices: 1;").expect("check m.tla", 1, "write `x[_]`");
    }
}

#[test]
fn a_step_at_which_a_node_would_hang_fails_everything_but_the_translation() {
    let plain = "fair process (b = 2) { start: go := TRUE; }";
    for (code, statements, process) in [
        ("call-in-one-step", "service := 1; print service;", ""),
        ("answer-in-one-step", "timer := TRUE; await timer;", ""),
        ("request-index", "print requests[1] + requests[2];", ""),
        ("undeployed-process", "await go;", plain),
    ] {
        let model = format!(
            r"---- MODULE m ----
            EXTENDS Naturals, Sequences, TLC
            (* --mpcal M {{
              import Call, Requests, Timer;
              archetype A(ref service, ref timer, ref requests[_], ref go) {{ a: {statements} }}
              variables service = <<>>, timer = FALSE, requests = [n \in 1..2 |-> 1], go = FALSE, faults = 0;
              fair process (p = 1) == instance A(ref service, ref timer, ref requests[_], ref go)
                mapping service via Call(ref faults, {{1}})
                mapping timer via Timer
                mapping requests[_] via Requests({{1}});
              {process}
            }}
            \* BEGIN PLUSCAL TRANSLATION
            \* END PLUSCAL TRANSLATION
            *)
            ===="
        );
        let project = Project::new(&[("m.tla", &model), ("m.cfg", "SPECIFICATION Spec")]);

        for command in ["check", "rust", "verify", "verify --as-tla"] {
            project.expect(&format!("{command} m.tla"), 1, &format!("error[{code}]"));
        }
        project.expect("pluscal --stdout m.tla", 0, "--algorithm");
    }
}

#[test]
fn prose_and_correct_annotations_are_not_reported() {
    for comment in [
        ("header", "@author: me@rust.example, @todo, @mutable"),
        (
            "header",
            "Variables marked @durable survive, and @type comments give their types.",
        ),
        ("header", "@typeAlias: id = Int;"),
        ("header", "@specialize"),
        ("constant", "The size. @type: Int;"),
        ("label", "@rust: see the main program"),
        ("archetype", "This is not @durable."),
        ("label", "Write `@durable` to keep it."),
    ] {
        let report = warnings(&annotated(&[comment, ("variable", "@type: Int; @durable")]));
        assert!(
            !report.contains("ignored-annotation"),
            "{comment:?}\n{report}"
        );
    }
}

#[test]
fn an_unknown_invariant_fails_check_but_not_a_build() {
    let project = |invariant: &str| {
        let configuration = format!("SPECIFICATION Spec CONSTANT N = 1 INVARIANT {invariant}");
        Project::new(&[("m.tla", &annotated(&[])), ("m.cfg", &configuration)])
    };

    let misspelt = project("Saef");
    misspelt.expect("check m.tla", 1, "did you mean `Safe`?");
    misspelt.expect("rust m.tla", 0, "warning[unknown-property]");
    misspelt.expect("rust --deny strict m.tla", 1, "error[unknown-property]");
    assert!(
        !misspelt
            .expect("verify m.tla", 1, "error[configuration]")
            .contains("unknown-property")
    );

    project("Above").expect("check m.tla", 1, "error[unknown-property]");
    assert_eq!(project("Safe Moves").expect("check m.tla", 0, ""), "");

    let wrong_body = project("Safe");
    fs::write(
        wrong_body.path("m.tla"),
        annotated(&[]).replace("Safe == x", "Safe == xx"),
    )
    .unwrap();
    wrong_body.expect("check m.tla", 1, "error[unknown-name]");
}

#[test]
fn a_plain_process_is_reported_only_if_an_instance_depends_on_it() {
    for (fairness, statement, is_reported) in [
        ("fair", "go := TRUE", true),
        ("", "go := TRUE", true),
        ("fair", "net[1] := net[2]", true),
        ("", "net[1] := net[self]", true),
        ("", "net[1] := <<>>", false),
        ("fair", "down[2] := TRUE", false),
        ("fair", "history := history + 1", false),
        ("fair", "assert ~go", false),
    ] {
        let (is_built, report) = build(&format!(
            r"--mpcal M {{
              import ReliableLink, FailureDetector;
              archetype A(ref go, ref net[_], ref down[_], ref history) {{
                wait: await go \/ down[2];
                relay: net[2] := net[1] + 1; history := history + 1;
              }}
              variables go = FALSE, net = [n \in 1..2 |-> <<>>], down = [n \in 1..2 |-> FALSE], history = 0, faults = 0;
              fair process (a = 1) == instance A(ref go, ref net[_], ref down[_], ref history)
                mapping net[_] via ReliableLink
                mapping down[_] via FailureDetector(ref faults);
              {fairness} process (b = 2) {{ act: {statement}; }}
            }}"
        ));
        assert_eq!(
            (is_built, report.contains("undeployed-process")),
            (!is_reported, is_reported),
            "{fairness} {statement}\n{report}"
        );
    }
}

#[test]
fn a_read_of_a_resource_in_an_initial_value_gets_advice() {
    let mapping = "mapping macro Same { read { yield $variable; } write { yield $value; } }";
    let model = annotated(&[])
        .replace(
            "archetype A(ref x) {",
            &format!("{mapping} archetype A(ref x) variables seen = x; {{"),
        )
        .replace("instance A(ref x)", "instance A(ref x) mapping x via Same");
    let error = Config::new()
        .compile_text("m.tla", &model, None)
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("cannot read `x`") && error.contains("at the first label"),
        "{error}"
    );
}

#[test]
fn a_misspelt_denied_code_is_reported() {
    let compiled = Config::new()
        .deny("strict")
        .deny("untypd")
        .compile_text("m.tla", &annotated(&[]), None)
        .unwrap();
    assert_eq!(
        compiled.warnings.matches("no diagnostic code").count(),
        1,
        "{}",
        compiled.warnings
    );
    assert!(compiled.warnings.contains("did you mean `untyped`?"));
}

/// Returns a model whose only variable is `name`.
fn model_with(name: &str) -> String {
    format!("--mpcal M {{ variables {name} = 0; process (p = 1) {{ a: {name} := 1; }} }}")
}

#[cfg(unix)]
#[test]
fn models_with_one_file_stem_get_separate_modules() {
    let [first, second] = ["v1/m.tla", "v2/m.tla"];
    let project = Project::new(&[
        (first, &model_with("apples")),
        (second, &model_with("pears")),
        ("out/empty", ""),
    ]);
    let module = |file: &str| {
        let path = project.path(file).with_extension("rs");
        fs::read_to_string(project.path("out").join(path.strip_prefix("/").unwrap())).unwrap()
    };

    let mut config = Config::new();
    config.out_dir(project.path("out"));
    config.compile(project.path(first)).unwrap();
    config.compile(project.path(second)).unwrap();
    assert!(module(first).contains("apples") && module(second).contains("pears"));

    let error = config
        .deny("strict")
        .compile(project.path(second))
        .unwrap_err();
    assert!(
        error
            .to_string()
            .contains("several models have the file stem `m`"),
        "{error}"
    );
    assert!(module(first).contains("apples") && module(second).contains("compile_error!"));
}

#[test]
fn a_file_stem_keeps_its_dots() {
    let project = Project::new(&[
        ("m.v1.tla", &model_with("apples")),
        ("m.v2.tla", &model_with("pears")),
        ("m.tla", &model_with("plums")),
        ("out/empty", ""),
    ]);
    let module = |name: &str| fs::read_to_string(project.path("out").join(name)).unwrap();
    let mut config = Config::new();
    config.out_dir(project.path("out")).deny("strict");

    // Programs may include the name that earlier releases wrote.
    config.compile(project.path("m.v1.tla")).unwrap();
    assert!(module("m.v1.rs").contains("apples") && module("m.rs").contains("apples"));

    config.compile(project.path("m.tla")).unwrap();
    config.compile(project.path("m.v2.tla")).unwrap();
    assert!(module("m.v1.rs").contains("apples") && module("m.v2.rs").contains("pears"));
    assert!(module("m.rs").contains("plums"));
}

#[test]
fn an_attribute_for_a_missing_type_fails_the_build() {
    let error = Config::new()
        .type_attribute("Pears", "#[derive(Default)]")
        .compile_text("m.tla", &model_with("apples"), None)
        .unwrap_err();
    assert!(
        error
            .to_string()
            .contains("no generated type has this path")
    );
}

#[test]
fn a_module_can_leave_all_lint_levels_to_the_crate() {
    let allowed = |allow_lints| {
        let compiled = Config::new().allow_lints(allow_lints).compile_text(
            "m.tla",
            &model_with("apples"),
            None,
        );
        let rust = compiled.unwrap().rust;
        let lines = rust.lines().filter(|line| line.contains("#[allow("));
        lines.map(str::to_owned).collect::<Vec<_>>()
    };
    assert!(allowed(true).concat().contains("unused_variables"));
    assert_eq!(allowed(false), ["#[allow(warnings)]"; 2]);
}
