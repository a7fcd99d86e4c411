//! Tests of `renamed-name` and `impossible-label`.

use super::module;
use crate::project::Project;

const CODE: &str = "[renamed-name]";

const MODEL: &str = r#"EXTENDS Naturals, Sequences
CONSTANT Section
(* --mpcal M {
  procedure Set(ref cell) variables saved = 0; { store: cell := 1; return; }
  archetype User(ref cell) variables spent = 0; { critical: spent := 1; call Set(ref cell); }
  variables x = 0, y = 0, tag = "critical";
  process (left = 1) == instance User(ref x);
  process (right \in 2..2) == instance User(ref y);
} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
At(p, place) == pc[p] = place
Values(f) == {f[k] : k \in DOMAIN f}
Locks == INSTANCE Locks"#;

fn project(formula: &str) -> Project {
    let model = format!("{MODEL}\nInv == TRUE \\/ {formula}");
    Project::new(&[
        ("M.tla", &module("M", &model)),
        (
            "M.cfg",
            r#"SPECIFICATION Spec INVARIANT Inv CONSTANT Section = "critical""#,
        ),
        (
            "Locks.tla",
            &module("Locks", r#"VARIABLE pc Held == pc[1] = "critical""#),
        ),
    ])
}

#[test]
fn a_written_name_that_leaves_out_a_copy_is_reported() {
    for (formula, new_name) in [
        (
            r#"(pc[1] = "critical" /\ pc[2] = "critical")"#,
            r#""critical_""#,
        ),
        (r#"\E q \in ProcSet : At(q, "critical")"#, r#""critical_""#),
        (r#""critical" \in Values(pc)"#, r#""critical_""#),
        (
            r#"LET here == pc[1] IN here \in {"Done"} \cup {"critical"}"#,
            r#""critical_""#,
        ),
        (
            r#"SelectSeq(pc, LAMBDA l : l = "critical") = <<>>"#,
            r#""critical_""#,
        ),
        (
            r#"LET Has(T(_)) == T(pc[1]) IN Has(LAMBDA l : l = "critical")"#,
            r#""critical_""#,
        ),
        (
            r#"LET In(q) == pc[q] = "critical"  One(T(_)) == T(1) IN In(2) => One(In)"#,
            r#""critical_""#,
        ),
        (r#"pc[1] \in DOMAIN [critical |-> 1]"#, r#""critical_""#),
        (
            r#"(pc[1] # "critical" /\ pc[1] \in {"critical_", "Done"})"#,
            r#""critical_""#,
        ),
        ("pc[1] = Section", r#""critical_""#),
        ("Locks!Held", r#""critical_""#),
        (r#"pc[1] = "store""#, r#""store_""#),
        (r#"Head(stack[2]).procedure = "Set""#, r#""Set2""#),
        ("Values(spent) = {0}", "`spent_`"),
        ("saved[1] = 0", "`saved_`"),
        ("ENABLED critical(1)", "`critical_`"),
        ("ENABLED Set(2)", "`Set2`"),
    ] {
        let output = project(formula).expect("verify M.tla", 1, &format!("help: use {new_name}"));
        assert_eq!(output.matches(CODE).count(), 1, "{output}");
    }
}

#[test]
fn a_name_that_means_what_it_says_is_accepted() {
    for formula in [
        r#"(pc[1] = "critical_" /\ pc[2] = "critical")"#,
        r#"\A q \in ProcSet : pc[q] \in {"critical", "critical_"}"#,
        r#"\A q \in 2..2 : At(q, "critical")"#,
        r#"("Done" \in Values(pc) /\ "critical" \in Values(<<tag>>))"#,
        r#"pc[1] \in {"critical", "critical_"}"#,
        "spent[2] = 0",
        r"spent \in [2..2 -> Nat]",
        "Values(spent) = {spent_}",
    ] {
        let output = project(formula).expect("verify --as-tla M.tla", 0, "no error was found");
        assert!(!output.contains(CODE), "{output}");
    }
}

#[test]
fn each_route_reports_a_renamed_label_once() {
    let project = project(r#"pc[1] = "critical""#);
    for (command, code) in [
        ("verify --as-tla", 1),
        ("verify --crashes 1", 1),
        ("check", 0),
        ("tla", 0),
    ] {
        let output = project.expect(&format!("{command} M.tla"), code, CODE);
        assert_eq!(output.matches(CODE).count(), 1, "{output}");
    }
}

#[test]
fn a_wrapper_with_variables_is_checked_too() {
    let project = project("TRUE");
    let wrapper = r#"EXTENDS M VARIABLE h
Start == Init /\ h = 0
Step == Next /\ h' = 1
Outside == pc[1] # "critical""#;
    std::fs::write(project.path("MC.tla"), module("MC", wrapper)).unwrap();
    std::fs::write(
        project.path("MC.cfg"),
        "INIT Start NEXT Step INVARIANT Outside CONSTANT Section = 0",
    )
    .unwrap();

    project.expect("verify MC.tla", 1, CODE);
}

#[test]
fn the_drop_in_mode_reports_a_renamed_label_once() {
    for (formula, count) in [(r#"pc[1] = "critical""#, 1), (r#"pc[1] = "critical_""#, 0)] {
        let output = project(formula).expect("as-tlc M", 0, "No error has been found");
        assert_eq!(
            output.matches("leaves out the label").count(),
            count,
            "{output}"
        );
    }
}

#[test]
fn only_a_checked_formula_fails_the_check() {
    project("TRUE\nUnchecked == pc[1] = \"critical\"").expect(
        "verify M.tla",
        0,
        "warning[renamed-name]",
    );

    for command in ["verify M.tla", "verify --as-tla M.tla"] {
        project(r#"pc[1] = "critical""#).expect(command, 1, "error[renamed-name]");
        project(r#"pc[1] = "critcal""#).expect(command, 1, "error[impossible-label]");
    }
}

#[test]
fn a_step_may_use_neither_name_of_a_renamed_label() {
    let model = r#"EXTENDS TLC
(* --mpcal M {
  process (left = 1) { critical: skip; }
  process (right = 2) { critical: assert pc[1] # "LABEL"; }
} *)"#;

    for label in ["critical", "critical_"] {
        let project = Project::new(&[("M.tla", &module("M", &model.replace("LABEL", label)))]);
        for command in ["verify M.tla", "verify --as-tla M.tla"] {
            let (_, output) = project.run(command);
            assert!(
                output.contains("a label of `left` that has two names"),
                "{output}"
            );
            assert_eq!(output.matches(CODE).count(), 1, "{output}");
        }

        std::fs::write(project.path("M.cfg"), "SPECIFICATION Spec").unwrap();
        let (_, output) = project.run("as-tlc M");
        assert_eq!(output.matches("has two names").count(), 1, "{output}");
    }
}
