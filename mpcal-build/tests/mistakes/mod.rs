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

fn warnings(text: &str) -> String {
    Config::new()
        .compile_text("m.tla", text, None)
        .unwrap()
        .warnings
}

#[test]
fn an_ignored_annotation_is_reported_once() {
    for comment in [
        ("archetype", "Issues tokens. @durable"),
        ("archetype", "@durabel"),
        ("archetype", "@Durable"),
        ("archetype", "@ durable"),
        ("variable", "This is @durable, so it survives."),
        ("trailing", "the count, @durable"),
        ("constant", "@Rust: u64;"),
        ("constant", "@rust u64"),
        ("constant", "Payloads. @rust: u64;"),
        ("constant", "@typ: Int;"),
        ("constant", "@type Int;"),
        ("variable", "@type: Int; @type: Str;"),
        ("label", "The count. @type: Int;"),
        ("header", "@typealias: id = Int;"),
        ("header", "@defualt: n = 0;"),
        ("header", "@specialise"),
        ("header", "@carshes: 1;"),
    ] {
        let report = warnings(&annotated(&[comment]));
        assert_eq!(
            report.matches("warning[ignored-annotation]").count(),
            1,
            "{comment:?}\n{report}"
        );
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
        let report = warnings(&format!(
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
            report.contains("undeployed-process"),
            is_reported,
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
