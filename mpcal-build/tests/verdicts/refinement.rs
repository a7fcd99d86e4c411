//! Tests of a root module that compares a model with a PlusCal algorithm, and of the annotation `@violation`.

use std::fs;

use super::ROUTES;
use crate::project::Project;

const ORIGINAL: &str = r"---- MODULE Original ----
EXTENDS Naturals
(* --algorithm Original {
  variables total = 0;
  process (adder \in 1..2) { add: await total = self - 1; total := total + 1; }
} *)
\* @violation: This belongs to the original.
Small == total < 3
====";

const MODEL: &str = r"---- MODULE Model ----
EXTENDS Naturals
CONSTANT Ids
(* --mpcal Model {
  define {
    \* @violation: Both have added.
    \* @type: () => Bool;
    Low == sum < 2
  }
  archetype Adder(ref sum) { add: sum := sum + 1; }
  variables sum = 0;
  process (adder \in Ids) == instance Adder(ref sum);
} *)
====";

const PROPERTIES: &str = r"
Two == 2
Both == 1..Two
Old == INSTANCE Original WITH total <- sum
\* The next line starts the note.
\* @violation: The original assumes
\* that the adders take turns.
InTurn == [][Old!Next]_Old!vars
Refinement == Old!Init /\ [][Old!Next]_Old!vars
Small == sum < 1
\* @violation: Nothing is fair.
Ends == <>(sum = 2)
====";

const COUNTING: &str = r"VARIABLE steps
Counting == Init /\ steps = 0 /\ [][Next /\ steps' = sum']_<<vars, steps>>";

const NOTE: &str = "note: The original assumes\n      that the adders take turns.\n";

fn project(declarations: &str, entries: &str) -> Project {
    let root = format!("---- MODULE Root ----\nEXTENDS Model\n{declarations}{PROPERTIES}");
    Project::new(&[
        ("Original.tla", ORIGINAL),
        ("Model.tla", MODEL),
        ("Root.tla", &root),
        ("Root.cfg", &format!("CONSTANT Ids <- Both\n{entries}")),
    ])
}

#[test]
fn the_first_violated_property_is_reported_with_its_note_and_its_processes() {
    for (declarations, specification) in [("", "Spec"), (COUNTING, "Counting")] {
        let with = |names| {
            project(
                declarations,
                &format!("SPECIFICATION {specification} PROPERTIES {names}"),
            )
        };
        let explained = with("InTurn Refinement");
        let unexplained = with("Refinement InTurn");

        for is_translated in [false, true] {
            if is_translated {
                explained.expect("tla Original.tla", 0, "");
                unexplained.expect("tla Original.tla", 0, "");
            }

            for command in [
                "verify --threads 1",
                "verify --threads 4",
                "verify --simulate",
            ] {
                let command = format!("{command} Root.tla");
                let text = explained.expect(&command, 1, "property InTurn is violated");
                assert!(
                    text.contains(NOTE) && text.contains("2: Adder(2) takes add"),
                    "{text}"
                );

                let text = unexplained.expect(&command, 1, "property Refinement is violated");
                assert!(!text.contains("assumes"), "{text}");
            }
        }

        let field = r#""note":"The original assumes\nthat the adders take turns.""#;
        explained.expect("verify --message-format json Root.tla", 1, field);
    }
}

#[test]
fn a_note_belongs_to_the_definition_that_the_configuration_names() {
    for route in ROUTES {
        let verify = |entries: &str, part| {
            let project = project("", &format!("SPECIFICATION Spec {entries}"));
            project.expect("tla Original.tla", 0, "");
            project.expect(&format!("verify {route} Root.tla"), 1, part)
        };

        verify("INVARIANT Low", "note: Both have added.\n");
        verify("PROPERTY Ends", "note: Nothing is fair.\n");
        let text = verify("INVARIANT Small", "invariant Small is violated");
        assert!(
            !text.contains("belongs") && !text.contains("warning"),
            "{text}"
        );
    }
}

#[test]
fn a_stale_translation_of_the_original_is_reported() {
    for (declarations, specification) in [("", "Spec"), (COUNTING, "Counting")] {
        let project = project(
            declarations,
            &format!("SPECIFICATION {specification} PROPERTY InTurn"),
        );
        project.expect("tla Original.tla", 0, "");

        let path = project.path("Original.tla");
        let text = fs::read_to_string(&path).unwrap();
        fs::write(path, text.replacen("await total = self - 1; ", "", 1)).unwrap();

        let text = project.expect("verify Root.tla", 1, "translate it again");
        assert_eq!(
            text.matches("error[stale-translation]").count(),
            1,
            "{text}"
        );
    }
}
