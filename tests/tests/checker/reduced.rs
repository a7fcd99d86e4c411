//! Tests of state-space reduction: under `CONSTRAINT`, `ACTION_CONSTRAINT`, `VIEW` and `SYMMETRY`, `mpcal-build verify`
//! finds the same number of states and the same violations as TLC.

use std::fs;
use std::path::Path;

use mpcal_test_support::{CommandExt, OutputExt, RandomSource};
use mpcal_tests::tier::{is_sampled, scale};
use mpcal_tests::{Tools, generate, mpcal_build, sizes, text};
use serde_json::Value;

const MODEL: &str = r"---- MODULE reduced ----
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANTS Server, Client
(*
--mpcal Reduced {
  variables lock = {}, log = <<>>, served = [s \in Server |-> 0], clock = 0;

  process (server \in Server)
  variables rounds = 0, before = {};
  {
    take:
      while (rounds < 2) {
        await lock = {};
        lock := {self};
        use:
          log := Append(log, self);
          before := before \cup lock;
        leave:
          lock := {};
          served[self] := served[self] + 1;
          rounds := rounds + 1;
      };
  }

  process (client \in Client)
  variable asked = [s \in {} |-> 0];
  {
    ask:
      with (s \in Server) { asked := s :> served[s]; };
    count:
      clock := clock + 1;
  }
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
Servers == Permutations(Server)
Both == Permutations(Server) \cup Permutations(Client)
Short == Len(log) < 3
Few == \A s \in Server : served[s] < 2
Early == clock' < 2
NeverLong == Len(log') < 3 \/ Len(log) = 3
Unlogged == <<lock, served, clock, pc, rounds, asked>>
Longest == Len(log) < 4
Third == Len(log) < 3
Second == clock < 2
Apart == Cardinality(lock) <= 1
Forward == [][Len(log') >= Len(log)]_vars
Slowly == [][clock' < 2]_vars
Served == <>(\A s \in Server : served[s] = 2)
====
";

const HEAD: &str =
    "SPECIFICATION Spec\nCONSTANTS Client = {c1, c2} defaultInitValue = defaultInitValue\n";

/// The limit of each search, since a random model can have any size.
const MAX_STATES: u64 = 1_000_000;

/// Writes `config` to `one.cfg` and runs `verify` on one thread. Returns `true` if it found no error, and its report.
fn verify(directory: &Path, file: &str, config: &str) -> (bool, Value) {
    fs::write(directory.join("one.cfg"), config).expect("the file can be written");
    let output =
        mpcal_build("verify --allow-deadlock --threads 1 --message-format json --config one.cfg")
            .arg(format!("--max-states={MAX_STATES}"))
            .arg(file)
            .run_in(directory);
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|e| panic!("{config}: {e}: {}", text(&output)));
    (output.status.success(), report)
}

/// Checks a model with `verify` and with TLC, on one thread each. Returns whether it holds, or `None` if either
/// checker stopped at its limit.
///
/// Asserts that both have the same state count and depth or, if there is an error, counterexamples of the same length.
fn check_with_both(tools: &Tools, directory: &Path, file: &str, config: &str) -> Option<bool> {
    let (holds, report) = verify(directory, file, config);
    let ours = ["distinct", "depth"].map(|count| report[count].as_u64().unwrap_or_default());

    let printed = tools.explore(directory, file, "one.cfg", 1, 60);
    let holds_in_tlc = printed.contains("No error has been found");

    // Both checkers also report success at their limits. Their counts are then lower bounds.
    let is_partial = holds && report["complete"] != true;
    let is_partial_in_tlc = holds_in_tlc && !printed.contains(" 0 states left on queue");
    if holds && holds_in_tlc {
        let (_, distinct, depth) = sizes(&printed).expect("TLC counts states");
        for (ours, tlc) in ours.into_iter().zip([distinct, depth]) {
            assert!(is_partial || ours >= tlc, "{config}: {report}\n{printed}");
            assert!(
                is_partial_in_tlc || ours <= tlc,
                "{config}: {report}\n{printed}"
            );
        }
    }
    if is_partial || is_partial_in_tlc {
        return None;
    }

    assert_eq!(holds, holds_in_tlc, "{config}: {report}\n{printed}");
    if !holds {
        let states = printed
            .lines()
            .filter(|line| line.starts_with("State "))
            .count();
        let ours = report["behaviour"].as_array().map_or(0, Vec::len);
        assert_eq!(ours, states, "{config}: {report}\n{printed}");
    }
    Some(holds)
}

fn translate(directory: &Path, file: &str, model: &str) {
    fs::write(directory.join(file), model).expect("the file can be written");
    let output = mpcal_build("tla").arg(file).run_in(directory);
    output.assert_success();
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn reductions_match_tlc() {
    let tools = Tools::get();
    let directory = tempfile::tempdir().expect("a directory can be made");
    translate(directory.path(), "reduced.tla", MODEL);
    let cases = [
        ("INVARIANT Apart", true),
        ("SYMMETRY Servers\nINVARIANT Apart", true),
        ("SYMMETRY Both\nPROPERTY Forward", true),
        ("SYMMETRY Both\nINVARIANT Longest", false),
        ("SYMMETRY Both\nCONSTRAINT Short", true),
        ("VIEW Unlogged\nINVARIANT Apart", true),
        // A state that violates a constraint is still checked against invariants, but is not expanded.
        ("CONSTRAINT Short\nINVARIANT Longest", true),
        ("CONSTRAINT Short\nINVARIANT Third", false),
        ("ACTION_CONSTRAINT Early\nPROPERTY Forward", true),
        ("ACTION_CONSTRAINT Early\nINVARIANT Second", false),
        ("ACTION_CONSTRAINT Early\nPROPERTY Slowly", false),
        (
            "ACTION_CONSTRAINTS Early NeverLong\nCONSTRAINT Few\nSYMMETRY Both",
            true,
        ),
    ];
    for (index, (settings, holds)) in cases.into_iter().enumerate() {
        // Without symmetry reduction, three servers have too many states for a test.
        let servers = if settings.contains("SYMMETRY") {
            "{s1, s2, s3}"
        } else {
            "{s1, s2}"
        };
        let config = format!("{HEAD}CONSTANT Server = {servers}\n{settings}\n");
        // The sample for TLC is the view and the last case, which combines the other three reductions.
        if is_sampled(index + 1, 6) {
            let verdict = check_with_both(&tools, directory.path(), "reduced.tla", &config);
            assert_eq!(verdict, Some(holds), "{settings}");
        } else {
            assert_eq!(
                verify(directory.path(), "reduced.tla", &config).0,
                holds,
                "{settings}"
            );
        }
    }
}

#[test]
fn liveness_is_checked_without_symmetry() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    fs::write(directory.path().join("reduced.tla"), MODEL).expect("the file can be written");
    let config = format!("{HEAD}CONSTANT Server = {{s1, s2}}\nSYMMETRY Servers\nPROPERTY Served\n");
    fs::write(directory.path().join("reduced.cfg"), config).expect("the file can be written");
    let output = mpcal_build("verify reduced.tla").run_in(directory.path());
    assert!(
        text(&output).contains("searching without SYMMETRY and VIEW"),
        "{}",
        text(&output)
    );
}

/// Applies state and action constraints to random models. The states that constraints exclude do not depend on the
/// search order, so the counts must equal TLC's.
#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn constraints_on_random_models_match_tlc() {
    let tools = Tools::get();
    let directory = tempfile::tempdir().expect("a directory can be made");
    let first = std::env::var("RANDOM_SEED")
        .ok()
        .and_then(|n| n.parse().ok())
        .unwrap_or(1);
    let count: u64 = std::env::var("RANDOM_MODELS")
        .ok()
        .and_then(|n| n.parse().ok())
        .unwrap_or(scale(1, 4));

    let mut verdict_count = 0;
    for seed in first..first + count {
        let mut numbers = RandomSource::new(seed);
        let name = format!("cut{seed}");
        let state = numbers.one_of(&["x < 3", "x # y", "Len(queue) < 2", "box[1] < 2"]);
        let step = numbers.one_of(&[
            "x' >= x",
            "y' # x",
            "queue' = queue \\/ x' = x",
            "box' # box => y' = y",
        ]);
        let model = generate::model(&name, seed);
        let end = model.rfind("====").expect("a module has an end");
        let constrained = format!(
            "{}C == {state}\nA == {step}\nI == x < 5\n====\n",
            &model[..end]
        );
        let file = format!("{name}.tla");
        println!("seed {seed}:\n{constrained}");
        translate(directory.path(), &file, &constrained);
        let config = "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\nCONSTRAINT C\nACTION_CONSTRAINT A\n";
        for more in ["", "INVARIANT I\n"] {
            let verdict =
                check_with_both(&tools, directory.path(), &file, &format!("{config}{more}"));
            verdict_count += u64::from(verdict.is_some());
        }
    }
    assert!(
        verdict_count >= count,
        "more than half of the searches reached a limit"
    );
}
