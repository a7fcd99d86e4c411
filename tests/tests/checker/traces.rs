//! Tests of `mpcal-build explain-trace`, which restates TLC's error traces in terms of the model's processes, labels
//! and lines.

use std::fs;
use std::path::Path;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::{mpcal_build, text};

/// A model in which two processes call a procedure that indexes a tuple out of bounds.
const OUTSIDE: &str = r#"---- MODULE outside ----
EXTENDS Naturals, Sequences, TLC
(*
--mpcal outside {
  procedure take(n)
  {
    first:
      n := n + 1;
    second:
      print <<1, 2>>[n + 1];
      return;
  }
  archetype Worker()
  {
    add:
      call take(1);
    after:
      skip;
  }
  process (worker \in 1..2) == instance Worker();
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
second(self) == /\ pc[self] = "second"
                /\ PrintT(<<1, 2>>[n[self] + 1])
\* END TRANSLATION
====
"#;

/// A model with a long critical section that has several branches.
const LONG: &str = r#"---- MODULE long ----
EXTENDS Naturals
(*
--mpcal long {
  archetype Worker(ref count)
  variables kind = 1, seen = 0;
  {
    look:
      if (kind = 1) {
        seen := 1;
        count := 1;
        \* Comments
        \* take
        \* lines.
      } else if (kind = 2) {
        seen := 2;
        \* Comments
        \* take
        \* lines.
        goto last;
      } else {
        count := 3;
      };
    last:
      skip;
  }
  variables total = 0;
  process (worker = 1) == instance Worker(ref total);
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
====
"#;

/// Runs `explain-trace` on a model with `tlc_output` on standard input, and returns its exit code and output.
fn explain(name: &str, model: &str, tlc_output: &str) -> (Option<i32>, String) {
    let directory = tempfile::tempdir().expect("a directory can be made");
    fs::write(directory.path().join(name), model).expect("a file can be written");
    mpcal_build("explain-trace")
        .arg(name)
        .current_dir(directory.path())
        .run_with_input(tlc_output)
        .code_and_text()
}

#[test]
fn an_evaluation_error_names_process_label_and_line() {
    let at = OUTSIDE
        .lines()
        .position(|l| l.contains("PrintT"))
        .expect("the model contains `PrintT`")
        + 1;
    let behaviour = "Error: The behavior up to this point is:\n\
        State 1: <Initial predicate>\n/\\ stack = <<<<>>, <<>>>>\n/\\ n = <<0, 0>>\n/\\ pc = <<\"add\", \"add\">>\n\n\
        State 2: <add line 1, col 1 to line 2, col 2 of module outside>\n/\\ stack = <<<<>>, <<>>>>\n\
        /\\ n = <<0, 1>>\n/\\ pc = <<\"add\", \"first\">>\n\n\
        State 3: <first line 1, col 1 to line 2, col 2 of module outside>\n/\\ stack = <<<<>>, <<>>>>\n\
        /\\ n = <<0, 2>>\n/\\ pc = <<\"add\", \"second\">>\n\n";
    let thrown = "Error: TLC threw an unexpected exception.\nThis was probably caused by an error in the spec or model.\n\
        See the User Output or TLC Console for clues to what happened.\nThe exception was a java.lang.RuntimeException\n\
        : Attempted to apply tuple\n<<1, 2>>\nto integer 3 which is out of domain.\n";
    let nested = format!(
        "Error: The error occurred when TLC was evaluating the nested\nexpressions at the following positions:\n\
         0. Line {}, column 20 to line {at}, column 48 in outside\n1. Line {at}, column 27 to line {at}, column 47 in outside\n\n",
        at - 1
    );
    let stack = format!(
        "Error: TLC was unable to fingerprint.\n\nFingerprint Stack Trace:\n\
         0) line {at}, col 27 to line {at}, col 47 of module outside\n\nReason:\nAttempted to apply tuple\n"
    );
    for positions in [nested, stack] {
        let (code, explanation) = explain(
            "outside.tla",
            OUTSIDE,
            &format!("{thrown}{behaviour}{positions}"),
        );
        assert_eq!(code, Some(1));
        let head = "error: Attempted to apply tuple <<1, 2>> to integer 3 which is out of domain.\n       \
                    in `<<1, 2>>[n[self] + 1]`, where Worker 2 in take is at second  (outside.tla:9)\n";
        assert!(explanation.starts_with(head), "{explanation}");
        assert!(
            explanation.contains("  3  Worker 2 in take does first  (outside.tla:7)\n"),
            "{explanation}"
        );
    }
}

#[test]
fn a_long_section_shows_the_branch_that_was_taken() {
    let tlc_output = |after: &str| {
        format!(
            "Error: Invariant I is violated.\nState 1: <Initial predicate>\n/\\ total = 0\n/\\ kind = 2\n/\\ seen = 0\n\
             /\\ pc = (1 :> \"look\")\n\nState 2: <look line 1, col 1 to line 2, col 2 of module long>\n{after}\
             /\\ pc = (1 :> \"last\")\n\n"
        )
    };
    let (_, explanation) = explain(
        "long.tla",
        LONG,
        &tlc_output("/\\ total = 0\n/\\ kind = 2\n/\\ seen = 2\n"),
    );
    let expected = "\
          8 |     look:
        ... | (6 lines)
         15 |       } else if (kind = 2) {
         16 |         seen := 2;
        ... | (3 lines)
         20 |         goto last;
        ... | (3 lines)
";
    assert!(
        explanation.contains(expected) && !explanation.contains("do not identify the branch"),
        "{explanation}"
    );
    // A changed global variable is matched with the parameter that is bound to it.
    let (_, explanation) = explain(
        "long.tla",
        LONG,
        &tlc_output("/\\ total = 3\n/\\ kind = 2\n/\\ seen = 0\n"),
    );
    assert!(
        explanation.contains("         22 |         count := 3;\n"),
        "{explanation}"
    );
    // Two branches jump to the new label, and the changed variables do not distinguish them.
    let either = LONG.replace("        count := 1;\n", "        goto last;\n");
    let (_, explanation) = explain(
        "long.tla",
        &either,
        &tlc_output("/\\ total = 0\n/\\ kind = 2\n/\\ seen = 0\n"),
    );
    assert!(
        explanation.contains("11 |         goto last;")
            && explanation.contains("20 |         goto last;"),
        "{explanation}"
    );
    assert!(
        explanation.contains("the changed variables do not identify the branch that was taken"),
        "{explanation}"
    );
    let unchanged = tlc_output("/\\ total = 0\n/\\ kind = 2\n/\\ seen = 0\n")
        .replace("(1 :> \"last\")", "(1 :> \"look\")");
    let (_, explanation) = explain("long.tla", LONG, &unchanged);
    assert!(
        explanation.contains("  2  Worker 1 does look  (long.tla:8)\n"),
        "{explanation}"
    );
    assert!(
        explanation.contains(
            "        ... | (4 lines)\n       the changed variables do not identify the branch that was taken"
        ),
        "{explanation}"
    );
}

/// A model whose only label is an infinite loop. The translator then omits both the labels and `pc`.
const FOREVER: &str = r#"---- MODULE forever ----
EXTENDS Naturals
(*
--mpcal forever {
  variables x = 0;
  process (counter \in 1..2)
  {
    go:
      while (TRUE) {
        x := x + 1;
      };
  }
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
====
"#;

#[test]
fn an_action_named_after_its_process_is_mapped_to_the_label() {
    let tlc_output = "Error: Invariant Low is violated.\nError: The behavior up to this point is:\nState 1: <Initial predicate>\nx = 0\n\n\
                State 2: <counter line 23, col 18 to line 23, col 27 of module forever>\nx = 1\n\n";
    let (_, explanation) = explain("forever.tla", FOREVER, tlc_output);
    assert!(
        explanation.contains("counter does go  (forever.tla:8)"),
        "{explanation}"
    );
    let alone = FOREVER.replace("  process (counter \\in 1..2)\n", "");
    let (_, explanation) = explain(
        "forever.tla",
        &alone,
        &tlc_output.replace("<counter line", "<Next line"),
    );
    assert!(
        explanation.contains("does go  (forever.tla:7)"),
        "{explanation}"
    );
}

#[test]
fn input_that_is_not_tlc_output_is_rejected() {
    for input in ["", "hello\n", "error: could not compile\n"] {
        let (code, explanation) = explain("long.tla", LONG, input);
        assert!(
            code == Some(2) && explanation.contains("the input is not TLC output"),
            "{explanation}"
        );
    }
    let (code, explanation) = explain(
        "long.tla",
        LONG,
        "TLC2 Version 2.15\nComputing initial states...\n",
    );
    assert!(
        code == Some(2) && explanation.contains("ends before its verdict"),
        "{explanation}"
    );
    let (code, explanation) = explain(
        "long.tla",
        LONG,
        "Model checking completed. No error has been found.\n",
    );
    assert!(
        code == Some(0) && explanation == "TLC found no error\n",
        "{explanation}"
    );
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn output_of_a_real_tlc_run_is_explained() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).expect("a file can be written")
    };
    write("outside.tla", OUTSIDE);
    write(
        "outside.cfg",
        "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\n",
    );
    let run = |directory: &Path| {
        let output = mpcal_build("tlc outside.tla -- -deadlock -workers 1").run_in(directory);
        text(&output)
    };
    let explanation = run(directory.path());
    assert!(
        explanation.contains("error: Attempted to apply tuple"),
        "{explanation}"
    );
    assert!(
        explanation.contains("Worker 1 in take is at second  (outside.tla:9)"),
        "{explanation}"
    );
}
