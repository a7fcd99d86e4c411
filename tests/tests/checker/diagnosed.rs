//! `verify` explains a violated invariant, and reports what a successful search has not put to the test.

use std::fs;

use mpcal_test_support::CommandExt;
use mpcal_tests::{mpcal_build, root, text};
use serde_json::{Value, json};

/// A module `m` in a directory of its own. Its `body` starts on line 3.
struct Module(tempfile::TempDir);

impl Module {
    fn new(body: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let module = format!(
            "---- MODULE m ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\n{body}\n====\n"
        );
        fs::write(directory.path().join("m.tla"), module).unwrap();
        Self(directory)
    }

    fn run(&self, configuration: &str, arguments: &str) -> std::process::Output {
        fs::write(self.0.path().join("m.cfg"), configuration).unwrap();
        mpcal_build(arguments).arg("m.tla").run_in(self.0.path())
    }

    fn json(&self, configuration: &str, flags: &str) -> Value {
        let output = self.run(
            configuration,
            &format!("verify --allow-deadlock --message-format json {flags}"),
        );
        let report: Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output)));
        assert_eq!(
            output.status.success(),
            report["error"].is_null(),
            "{report}"
        );
        report
    }

    /// Returns the lines of the explanation, without their indentation.
    fn explanation(&self, configuration: &str, flags: &str) -> Vec<String> {
        let output = text(&self.run(configuration, &format!("verify {flags}")));
        let (_, lines) = output
            .split_once("violates it here:\n")
            .unwrap_or_else(|| panic!("{output}"));
        lines
            .lines()
            .take_while(|line| line.starts_with(' '))
            .map(|line| line.trim().to_owned())
            .collect()
    }

    /// Returns the kind, the name and the source text of each vacuity finding.
    fn findings(&self, configuration: &str, flags: &str) -> Vec<String> {
        let report = self.json(configuration, flags);
        assert_eq!(report["vacuity"]["undecided"], json!([]), "{report}");
        let describe = |finding: &Value| {
            [
                &finding["kind"],
                &finding["name"],
                &finding["source"]["text"],
            ]
            .map(|v| v.as_str().unwrap())
            .join(" ")
        };
        report["vacuity"]["findings"]
            .as_array()
            .unwrap()
            .iter()
            .map(describe)
            .collect()
    }
}

const COUNTERS: &str = r"(* --mpcal M { variables x = <<0, 0>>; process (p \in 1..2) { a: x[self] := self + 1; } } *)
Below(v, limit) == LET top == limit - 1 IN IF v > 0 THEN v <= top ELSE TRUE
Safe == /\ Len(x) = 2
        /\ \A i, j \in 1..2 : i < j => Below(x[j], 3)
Always == \A i \in 1..2 : [](x[i] < 3)";

#[test]
fn both_engines_name_the_failing_conjunct_and_its_bound_values() {
    let module = Module::new(COUNTERS);
    for flags in ["", "--as-tla", "--simulate", "--depth-first 9"] {
        let expected = [
            "m.tla:5:1: in Safe",
            "m.tla:6:12: in conjunct 2, for i = 1, j = 2",
            "m.tla:6:31: where i < j is TRUE",
            "m.tla:6:40: in Below(x[j], 3), with v = 3, limit = 3",
            "m.tla:4:47: where v > 0 is TRUE",
            "m.tla:4:58: v <= top is FALSE",
            "top = 2",
        ];
        assert_eq!(
            module.explanation("INVARIANT Safe", flags),
            expected,
            "{flags}"
        );
        let lines = module.explanation("PROPERTY Always", flags);
        assert!(
            lines[0].ends_with("for i = 2") && lines.last().unwrap() == "x[i] = 3",
            "{lines:?}"
        );
    }
}

#[test]
fn a_condition_shows_the_values_that_it_reads() {
    let module = Module::new(
        r#"(* --mpcal M { variables role = <<"leader", "idle">>, term = <<4, 4>>;
  process (p = 2) { a: role[2] := "leader"; } } *)
Leader == "leader"
One == \A a, b \in 1..2 : a < b /\ role[b] = Leader /\ term[a] = term[b] => role[a] # Leader"#,
    );
    for flags in ["", "--as-tla"] {
        let lines = module.explanation("INVARIANT One", flags);
        assert_eq!(
            lines[3..6],
            [r#"role[b] = "leader""#, "term[a] = 4", "term[b] = 4"],
            "{lines:?}"
        );
    }
}

#[test]
fn no_variable_is_shown_under_the_name_of_an_operator_that_reads_it() {
    let module = Module::new(
        r"(* --mpcal M {
  define { Reached(n) == x = n /\ y = 5 }
  archetype A(ref x, ref y) { a: await ~Reached(1); x := 1; }
  variables x = 0, y = 5;
  process (p = 1) == instance A(ref x, ref y);
} *)
Inv == Reached(y - 4) => x = 2",
    );
    for flags in ["", "--as-tla"] {
        let expected = [
            "m.tla:9:1: in Inv",
            "m.tla:9:8: where Reached(y - 4) is TRUE",
            "y - 4 = 1",
            "m.tla:9:26: x = 2 is FALSE",
            "x = 1",
        ];
        assert_eq!(
            module.explanation("INVARIANT Inv", flags),
            expected,
            "{flags}"
        );
    }
}

#[test]
fn an_algorithm_that_never_terminates_has_no_finding_for_that() {
    let module = Module::new(
        r"(* --mpcal M { variables x = 0; process (p = 1) { a: while (x < 5) { x := 1 - x; } } } *)",
    );
    let findings = module.findings("", "--as-tla");
    assert!(
        matches!(&findings[..], [only] if only.starts_with("branch a ")),
        "{findings:?}"
    );
}

#[test]
fn explanations_end_at_the_offending_part() {
    let module = Module::new(
        r"VARIABLE r
Init == r = [i \in 1..30 |-> [term |-> 20 - i, seen |-> {i}]]
Next == UNCHANGED r
Typed == r \in [1..30 -> [term : Nat, seen : SUBSET Nat]]
Few == r \in [1..30 -> [term : Int, seen : SUBSET (1..28)]]
Same == r = [r EXCEPT ![9].term = 0]
Nobody == ~\E i \in 1..30 : r[i].term < 0 /\ i > 24
Either == r[1].term = 0 \/ r[2].term = 0 \/ r[99].term = 0
Guarded == r[1].term = 0 /\ r[99].term = 0
Neither == ~Guarded => FALSE \/ (r[1].term = 0 /\ r[99].term = 0)
RECURSIVE Down(_)
Down(n) == r[n].term >= 0 /\ Down(n + 1)
Deep == Down(19)
Random == RandomElement({1}) = 2
Alias == [other |-> 1]",
    );
    let end = |name: &str, count: usize| {
        let lines = module.explanation(
            &format!("INIT Init NEXT Next ALIAS Alias INVARIANT {name}"),
            "",
        );
        lines[lines.len() - count..].join("; ")
    };
    assert_eq!(end("Typed", 1), "r[21].term = -1");
    assert_eq!(end("Few", 1), "an element of r[29].seen = 29");
    assert_eq!(
        end("Same", 2),
        "r[9] = [seen |-> {9}, term |-> 11]; [r EXCEPT ![9].term = 0][9] = [seen |-> {9}, term |-> 0]"
    );
    assert_eq!(
        end("Nobody", 3),
        r"m.tla:9:12: for i = 25; m.tla:9:29: r[i].term < 0 /\ i > 24 is TRUE; r[i].term = -5"
    );
    // An operand without a value is left out.
    assert!(end("Neither", 2).ends_with("is FALSE; r[1].term = 19"));
    assert!(end("Deep", 3).contains(
        "with n = 21; m.tla:14:12: in conjunct 1, r[n].term >= 0 is FALSE; r[n].term = -1"
    ));
    for name in ["Either", "Random"] {
        let report = module.json(&format!("INIT Init NEXT Next INVARIANT {name}"), "");
        assert!(
            report["error"].is_string() && report["explanation"].is_null(),
            "{report}"
        );
    }
}

const PLAIN: &str = r"VARIABLES x, y
Init == x = 0 /\ y = 0
Step == /\ x < 40
        /\ \/ x' = x + 1
           \/ x > 50 /\ (x' = 0 \/ x' = 1)
        /\ IF x = 0 THEN y' = 1 ELSE IF x < 0 THEN y' = 2 ELSE y' = 0
        /\ x' > 0 \/ x' > -1
Check == x = 40 /\ IF y = 0 THEN UNCHANGED <<x, y>> ELSE Assert(FALSE, 1) /\ x' = 0 /\ y' = 0
Never == x = 99 /\ y' = 0 /\ (x' = 1 \/ x' = 2)
Next == Step \/ Check \/ Never
Inv == /\ x = 1 => y = 1
       /\ \A i \in {1, 2} : y = 2 * i => (x = 0 => y < 0)
       /\ x >= 0 \/ (y = 1 => x = 1)
       /\ x = 77 => FALSE";

const PLAIN_CONFIGURATION: &str = "INIT Init NEXT Next INVARIANT Inv";

const PLAIN_FINDINGS: [&str; 4] = [
    "implication Inv y = 2 * i",
    r"action Never x = 99 /\ y' = 0 /\ (x' = 1 \/ x' = 2)",
    r"branch Step x > 50 /\ (x' = 0 \/ x' = 1)",
    "branch Step y' = 2",
];

const MODEL: &str = r"(* --mpcal M {
  variables x = 0, y = 0;
  macro clamp(v) { if (v > 0) { y := 1; } else { y := 0; } }
  process (p = 1) {
    a: clamp(0);
    b: while (x < 40) {
      either { x := x + 1; } or { x := x + 2; await y = 7; if (x = 1) { skip; } };
      if (x = 1) { clamp(1); } else if (x < 0) { y := 2; } else if (x > 0) { y := 0; } else { assert FALSE; };
    };
    c: await x = 0;
  }
} *)
Inv == (x = 1 => y = 1) /\ (y = 2 => x < 0)";

const MODEL_FINDINGS: [&str; 4] = [
    "implication Inv y = 2",
    "action c c",
    "branch b x + 2",
    "branch b x < 0",
];

#[test]
fn findings_are_the_same_for_every_exhaustive_search() {
    for (body, configuration, expected) in [
        (PLAIN, PLAIN_CONFIGURATION, PLAIN_FINDINGS),
        (MODEL, "INVARIANT Inv", MODEL_FINDINGS),
    ] {
        let module = Module::new(body);
        for flags in ["--threads 1", "--threads 4", "--depth-first 99"] {
            assert_eq!(module.findings(configuration, flags), expected, "{flags}");
        }
        for flags in [
            "--simulate --walks 2",
            "--depth-first 3",
            "--checkpoint kept --max-states 10",
        ] {
            assert_eq!(
                module.json(configuration, flags)["vacuity"],
                Value::Null,
                "{flags}"
            );
        }
        // Only the steps before the checkpoint have `x = 1`.
        assert_eq!(
            module.findings(configuration, "--checkpoint kept --resume"),
            expected
        );
    }
}

#[test]
fn an_implication_is_reported_if_any_use_of_it_is_reached() {
    let module = Module::new(
        r"VARIABLE x
Next == x' = 1 - x
Init == x = 0
Shared == x = 2 => x < 0
Inv == (x = 3 => Shared) /\ Shared",
    );
    assert_eq!(
        module.findings(PLAIN_CONFIGURATION, ""),
        ["implication Inv x = 2", "implication Inv x = 3"]
    );
}

#[test]
fn an_arm_counts_as_taken_under_a_constant_condition() {
    let module = Module::new(
        r"VARIABLE x
Init == x = 0
Up(c) == IF c THEN x' = 1 ELSE x' = 2
Down(c) == IF c THEN x' = 3 ELSE x' = 4
Next == Up(TRUE) \/ Up(x > 5) \/ Down(FALSE) \/ Down(x < 5)",
    );
    assert_eq!(module.findings("INIT Init NEXT Next", ""), [""; 0]);
}

#[test]
fn a_named_action_is_not_reported_for_a_guarded_second_use() {
    let module = Module::new(
        r"VARIABLE x
Init == x = 0
Up == x = 0 /\ x' = 1
Down == x = 1 /\ x' = 0
Step == Up \/ Down
Next == Step \/ (x = 1 /\ Step)",
    );
    assert_eq!(module.findings("INIT Init NEXT Next", ""), [""; 0]);
}

#[test]
fn symmetry_hides_no_branch_and_no_antecedent() {
    let module = Module::new(
        r#"CONSTANT P
(* --mpcal M { variables owner = {};
  process (p \in P) { a: if (owner = {}) { owner := {self}; } else { owner := owner \cup {self}; } } } *)
Inv == \A q \in P : owner = {q} => pc[q] = "Done"
Symmetry == Permutations(P)"#,
    );
    for flags in ["", "--as-tla"] {
        assert_eq!(
            module.findings("CONSTANT P = {a, b} INVARIANT Inv SYMMETRY Symmetry", flags),
            [""; 0]
        );
    }
}

#[test]
fn liveness_is_reported_if_it_rests_on_a_constraint() {
    let module = Module::new(
        r"VARIABLES x, on
vars == <<x, on>>
Count == x' = x + 1 /\ UNCHANGED on
Flip == on' = ~on /\ UNCHANGED x
Wrap == x' = (x + 1) % 3 /\ UNCHANGED on
Alone == x = 0 /\ on = FALSE /\ [][Count]_vars /\ WF_vars(Count)
Both == x = 0 /\ on = FALSE /\ [][Count \/ Flip]_vars /\ WF_vars(Count) /\ WF_vars(Flip)
Cyclic == x = 0 /\ on = FALSE /\ [][Wrap \/ Count]_vars /\ WF_vars(Wrap)
Small == x < 4
Slow == x' < 4
Impossible == <>(x < 0)
Reached == <>(x = 2)
Blinks == []<>on
View == vars",
    );
    for (configuration, expected) in [
        (
            "Alone CONSTRAINT Small PROPERTY Impossible Reached",
            &["liveness Impossible Impossible"][..],
        ),
        (
            "Alone ACTION_CONSTRAINT Slow PROPERTY Impossible",
            &["liveness Impossible Impossible"],
        ),
        (
            "Both CONSTRAINT Small PROPERTY Impossible Blinks Reached",
            &["liveness Impossible Impossible"],
        ),
        ("Cyclic CONSTRAINT Small PROPERTY Reached", &[]),
    ] {
        assert_eq!(
            module.findings(&format!("SPECIFICATION {configuration}"), ""),
            expected,
            "{configuration}"
        );
    }
    let configuration = "SPECIFICATION Alone CONSTRAINT Small PROPERTY Impossible";
    let output = text(&module.run(configuration, "verify"));
    assert!(
        output.contains("the constraint Small cuts behaviours off: one is stuck after 3 steps"),
        "{output}"
    );

    // A check of liveness ignores the view, so the finding remains.
    let vacuity = &module.json(&format!("{configuration} VIEW View"), "")["vacuity"];
    assert!(
        vacuity["findings"][0]["name"] == "Impossible" && vacuity["undecided"] == json!([]),
        "{vacuity}"
    );
}

#[test]
fn the_output_of_as_tlc_has_no_findings() {
    let output = Module::new(PLAIN).run(PLAIN_CONFIGURATION, "as-tlc");
    assert!(
        output.status.success() && !text(&output).contains("never"),
        "{}",
        text(&output)
    );
}

#[test]
fn every_field_of_the_json_report_is_documented() {
    fn check(value: &Value, manual: &str) {
        for (key, field) in value.as_object().into_iter().flatten() {
            assert!(
                manual.contains(&format!("`{key}`")),
                "the manual does not describe `{key}`"
            );
            check(field, manual);
        }
        value
            .as_array()
            .into_iter()
            .flatten()
            .for_each(|item| check(item, manual));
    }
    let manual = fs::read_to_string(root().join("docs/json-report.md")).unwrap();
    check(&Module::new(COUNTERS).json("INVARIANT Safe", ""), &manual);
    check(&Module::new(PLAIN).json(PLAIN_CONFIGURATION, ""), &manual);
}
