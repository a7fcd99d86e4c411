//! An algorithm may use whatever `pcal.trans` and TLC accept.

use super::module;
use crate::project::Project;

const INTEREST: &str = r"EXTENDS Naturals
CONSTANT Rate
After[years \in 0..3] == IF years = 0 THEN 0 ELSE Rate + After[years - 1]";

/// Creates a model whose only step stores `condition`. The invariant `Unset` is violated if that is true.
pub(super) fn project(head: &str, condition: &str, entries: &str) -> Project {
    let text = format!(
        "{head}
(* --mpcal M {{
  archetype A(ref result) {{ work: result := {condition}; }}
  variables result = FALSE;
  process (p = 1) == instance A(ref result);
}} *)
\\* BEGIN TRANSLATION
\\* END TRANSLATION
Unset == ~result"
    );
    Project::new(&[
        ("M.tla", &module("M", &text)),
        ("Interest.tla", &module("Interest", INTEREST)),
        (
            "M.cfg",
            &format!("SPECIFICATION Spec INVARIANT Unset {entries}"),
        ),
    ])
}

#[track_caller]
fn expect_true(project: &Project) {
    for command in ["verify M.tla", "verify --as-tla M.tla"] {
        project.expect(command, 1, "Unset is violated");
    }
}

#[test]
fn a_constant_operator_is_an_argument() {
    let head = "EXTENDS Naturals, Sequences\nCONSTANT Keep(_)\nIsOdd(n) == n % 2 = 1";
    let entry = "CONSTANT Keep <- IsOdd";

    expect_true(&project(
        head,
        "SelectSeq(<<1, 2, 3>>, Keep) = <<1, 3>>",
        entry,
    ));
    project(head, "Len(Keep) = 1", entry).expect("check M.tla", 1, "error[arity]");
}

#[test]
fn a_step_uses_any_built_in_module() {
    for (name, condition) in [
        ("Combinatorics", "choose(4, 2) = 6 /\\ factorial[3] = 6"),
        ("Json", r#"ToJson(<<1>>) = "[1]""#),
        ("IOUtils", r#"atoi("12") = 12"#),
        (
            "Graphs",
            "IsDirectedGraph([node |-> {1}, edge |-> {<<1, 1>>}])",
        ),
        ("SequencesExt", "Max({1, 2}) = 2"),
    ] {
        expect_true(&project(
            &format!("EXTENDS Naturals, {name}"),
            condition,
            "",
        ));
    }
}

#[test]
fn rust_refuses_an_operator_that_only_the_checker_has() {
    let project = project("EXTENDS IOUtils", r#"atoi("12") = 12"#, "");
    project.expect("rust M.tla", 1, "only the model checker implements it");
}

#[test]
fn a_node_leaves_an_assumption_with_such_an_operator_to_the_checker() {
    let project = project(
        "EXTENDS IOUtils\nOne == atoi(\"1\")\nASSUME One = 2",
        "TRUE",
        "",
    );
    let rust = project.expect("rust M.tla", 0, "MODEL_HASH");

    assert!(!rust.contains("rt::assume"), "{rust}");
    project.expect("verify M.tla", 1, "is false");
    project.expect("verify --as-tla M.tla", 1, "is false");
}

#[test]
fn a_node_skips_every_assumption_whose_operator_has_no_rust() {
    let head =
        "EXTENDS Naturals, TLC\nOne == TLCGet(1)\nTwo == One + 1\nASSUME One = 1\nASSUME Two = 2";
    let rust = project(head, "TRUE", "").expect("rust M.tla", 0, "MODEL_HASH");
    assert!(!rust.contains("rt::assume"), "{rust}");
}

#[test]
fn a_model_keeps_its_definition_of_a_built_in_name() {
    let project = project(
        "EXTENDS Combinatorics\nchoose(n, k) == n",
        "choose(4, 2) = 4",
        "",
    );
    expect_true(&project);
    project.expect("rust M.tla", 0, "MODEL_HASH");
}

#[test]
fn an_instance_with_parameters_has_a_recursive_function() {
    let head = "At(rate) == INSTANCE Interest WITH Rate <- rate";
    expect_true(&project(
        head,
        "<<At(2)!After[3], At(5)!After[3]>> = <<6, 15>>",
        "",
    ));
}

#[test]
fn a_search_of_a_huge_set_ends_at_its_witness() {
    let head = "EXTENDS Naturals, FiniteSets\nTeams == SUBSET (1..40)";
    for condition in [
        r"\E team \in SUBSET (1..22) : Cardinality(team) = 2",
        r"(CHOOSE team \in Teams : Cardinality(team) = 2) = {1, 2}",
        r"~\A f \in [1..30 -> 0..1] : f[30] = 0",
        r"\E i \in 0..100000000 : i * i = 4",
    ] {
        expect_true(&project(head, condition, ""));
    }
}

#[test]
fn rust_does_not_build_a_named_set_for_a_search() {
    let head = "EXTENDS Naturals\nTeams == SUBSET (1..40)\nGroups == Teams";
    let project = project(head, r"\E group \in Groups : 2 \in group", "");
    project.expect("rust M.tla", 0, "rt::stream_subsets(");
}

#[test]
fn untyped_rust_does_not_build_a_range_for_a_search() {
    let project = project("EXTENDS Naturals", r"\E i \in 0..100000000 : i * i = 4", "");
    project.expect("rust --untyped M.tla", 0, "rt::stream_range(");
}

#[test]
fn no_engine_needs_extends_for_a_standard_module() {
    for (head, condition, entry) in [
        (
            "",
            "Len(SelectSeq(<<1, 2>>, LAMBDA n : n > 1)) = -1 + 2",
            "",
        ),
        ("Len(s) == 7", "Len(Tail(<<1>>)) = 7", ""),
        ("Small == 0..1", r"2 \notin Nat", "CONSTANT Nat <- Small"),
    ] {
        let project = project(head, condition, entry);
        expect_true(&project);

        let output = project.expect("verify --crashes 1 M.tla", 1, "Unset is violated");
        assert!(output.contains("TLC rejects the translation"), "{output}");
    }
}

#[test]
fn check_warns_about_a_property_that_lacks_its_extends() {
    let model = "---- MODULE M ----
EXTENDS Naturals
(* --mpcal M { variables x = 0; process (p = 1) { a: x := 1; } } *)
Inv == Cardinality({x}) = 1
====";
    let project = Project::new(&[("M.tla", model), ("M.cfg", "INVARIANT Inv")]);
    for command in ["check M.tla", "check --deny strict M.tla"] {
        project.expect(command, 0, "add `FiniteSets` to `EXTENDS`");
    }
}

#[test]
fn a_copy_of_a_community_operator_is_reported_only_if_it_differs() {
    let project = project("EXTENDS SequencesExt", "Contains(<<1, 2>>, 1)", "");
    for (first, code, differs) in [(1, 1, false), (2, 0, true)] {
        let copy = format!(
            "EXTENDS Naturals, Sequences\nContains(s, e) == \\E i \\in {first}..Len(s) : s[i] = e"
        );
        std::fs::write(
            project.path("SequencesExt.tla"),
            module("SequencesExt", &copy),
        )
        .unwrap();

        for command in ["verify M.tla", "verify --as-tla M.tla"] {
            let output = project.expect(command, code, "states generated");
            assert_eq!(output.contains("Java implementation"), differs, "{output}");
        }
    }
}
