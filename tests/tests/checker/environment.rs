//! Tests that a guard cannot choose the environment's answer, and that fairness forces no fault.
//!
//! Each model in `fixtures/environment` states its verdict and its number of states, which TLC confirms.

use std::fs;
use std::path::Path;

use mpcal_test_support::CommandExt;
use mpcal_tests::fixture::Fixture;
use mpcal_tests::tier::sample;
use mpcal_tests::{Tools, copy_of_models, distinct_states, fixtures, mpcal_build, text};
use serde_json::Value;
use tempfile::TempDir;

fn workspace() -> TempDir {
    let directory = copy_of_models(&fixtures("environment"));
    fs::write(directory.path().join("states.cfg"), "SPECIFICATION Spec\n").unwrap();
    fs::write(
        directory.path().join("finishes.cfg"),
        "SPECIFICATION Spec\nPROPERTY Finishes\n",
    )
    .unwrap();
    directory
}

fn mpcal(directory: &Path, arguments: &str) -> std::process::Output {
    mpcal_build(arguments).run_in(directory)
}

fn verify(directory: &Path, arguments: &str) -> Value {
    let output = mpcal(
        directory,
        &format!("verify --threads 1 --message-format json {arguments}"),
    );
    serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{arguments}: {}", text(&output)))
}

/// Writes `m.tla` and `m.cfg`.
fn model(block: &str, definitions: &str, configuration: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let module = format!(
        "---- MODULE m ----\nEXTENDS Naturals, Sequences, TLC\n(* --mpcal M {{ {block} }} *)\n\
         \\* BEGIN TRANSLATION\n\\* END TRANSLATION\n{definitions}\n====\n"
    );

    fs::write(directory.path().join("m.tla"), module).unwrap();
    fs::write(directory.path().join("m.cfg"), configuration).unwrap();
    directory
}

#[test]
fn both_engines_find_the_expected_verdicts_and_states() {
    let directory = workspace();
    for fixture in Fixture::all("environment") {
        for engine in ["", "--as-tla"] {
            let verify = |flags| {
                verify(
                    directory.path(),
                    &format!("{engine} {flags} {}.tla", fixture.name),
                )
            };
            let expected = fixture.required("verdict");
            let case = format!("{} {engine}", fixture.name);

            let deadlock = verify("--config states.cfg");
            assert_eq!(
                deadlock["error"].as_str(),
                (expected == "deadlock").then_some("deadlock"),
                "{case}"
            );

            let liveness = verify("--config finishes.cfg --allow-deadlock");
            let violation = (expected != "success").then_some("property Finishes is violated");
            assert_eq!(liveness["error"].as_str(), violation, "{case}");

            assert_eq!(
                verify("--config states.cfg --allow-deadlock")["distinct"],
                fixture.states(),
                "{case}"
            );
        }
    }
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_confirms_the_expectations_on_both_translations() {
    let tools = Tools::get();
    for fixture in sample(Fixture::all("environment"), 1) {
        for command in ["pluscal", "tla"] {
            let directory = workspace();
            let file = format!("{}.tla", fixture.name);
            assert!(
                mpcal(directory.path(), &format!("{command} {file}"))
                    .status
                    .success()
            );
            if command == "pluscal" {
                tools.translate(directory.path(), &file);
            }

            let (code, output) = tools.tlc(directory.path(), &["-config", "finishes.cfg", &file]);
            let verdict = match code {
                Some(0) => "success",
                Some(11) => "deadlock",
                Some(13) => "liveness",
                _ => "error",
            };
            assert_eq!(
                verdict,
                fixture.required("verdict"),
                "{command} {file}: {output}"
            );

            let (_, output) = tools.tlc(
                directory.path(),
                &["-config", "states.cfg", "-deadlock", &file],
            );
            assert_eq!(
                distinct_states(&output),
                Some(fixture.states() as u64),
                "{command} {file}: {output}"
            );
        }
    }
}

const EARLY_TIMEOUTS: &str = "import Timeout;
    archetype A(ref timeout) variables count = 0; { wait: while (count < 30) { await timeout; count := count + 1; }; }
    variables timeout = FALSE; faults = 30;
    process (a = 1) == instance A(ref timeout) mapping timeout via Timeout(ref faults, FALSE);";

#[test]
fn the_end_of_faults_leaves_the_budget_alone() {
    let directory = model(
        EARLY_TIMEOUTS,
        "Counted == count + faults = 30",
        "INVARIANT Counted",
    );
    assert_eq!(
        verify(directory.path(), "--allow-deadlock m.tla")["error"],
        Value::Null
    );
}

#[test]
fn a_view_does_not_hide_the_environment() {
    let directory = model(EARLY_TIMEOUTS, "Own == <<count, faults, pc>>", "VIEW Own");
    for engine in ["", "--as-tla"] {
        assert_eq!(
            verify(directory.path(), &format!("{engine} m.tla"))["error"],
            "deadlock",
            "{engine}"
        );
    }
}

#[test]
fn random_walks_spend_the_whole_budget() {
    let directory = model(EARLY_TIMEOUTS, "Few == count < 30", "INVARIANT Few");
    for engine in ["", "--as-tla"] {
        let report = verify(
            directory.path(),
            &format!("{engine} --simulate --walks 1 m.tla"),
        );
        assert_eq!(report["error"], "invariant Few is violated", "{engine}");
    }
}

#[test]
fn a_regression_test_runs_the_model_only_for_environment_steps() {
    let directory = model(EARLY_TIMEOUTS, "Few == count < 2", "INVARIANT Few");

    mpcal(directory.path(), "verify --test hang.rs m.tla");
    let hang = fs::read_to_string(directory.path().join("hang.rs")).unwrap();
    assert!(hang.contains("replay_model("), "{hang}");

    mpcal(
        directory.path(),
        "verify --allow-deadlock --test found.rs m.tla",
    );
    let test = fs::read_to_string(directory.path().join("found.rs")).unwrap();
    assert!(
        test.contains("faults = 28") && !test.contains("faultsEnded"),
        "{test}"
    );
}

#[test]
fn a_label_with_only_environment_steps_is_never_enabled() {
    let directory = model(
        &EARLY_TIMEOUTS.replace("await timeout;", "await timeout; await count > 0;"),
        "",
        "",
    );
    let report = verify(directory.path(), "--allow-deadlock m.tla");
    assert_eq!(
        report["vacuity"]["findings"][0]["message"],
        "the label wait of A is never enabled"
    );
}

#[test]
fn a_passing_result_lists_its_assumptions() {
    let block = r"import BoundedLink, LossyLink, Requests;
        archetype A(ref full[_], ref roomy[_], ref lossy[_], ref requests) {
          send: while (TRUE) { roomy[1] := 0; lossy[1] := 0; full[1] := requests; };
        }
        variables full = <<<<>>>>; roomy = <<<<>>>>; lossy = <<<<>>>>; requests = 2; losses = 1; room = 1;
        process (a = 1) == instance A(ref full[_], ref roomy[_], ref lossy[_], ref requests)
          mapping full[_] via BoundedLink(room) mapping roomy[_] via BoundedLink(5)
          mapping lossy[_] via LossyLink(ref losses) mapping requests via Requests({7});
        process (weather = 2) { idle: skip; }";
    let directory = model(&block.replace("<<<<>>>>", r"[n \in {1} |-> <<>>]"), "", "");
    let expected = [
        "no node crashes (see `--crashes`)",
        "the faults of LossyLink stay within `losses = 1`",
        "clients send requests as `Requests({7})` does, with the count `requests = 2`",
        "queues stay within `BoundedLink(room)`, which blocked a send",
        "the environment plays the processes that no node runs: weather",
    ];

    let report = verify(directory.path(), "--allow-deadlock m.tla");
    let messages: Vec<_> = report["assumptions"]
        .as_array()
        .unwrap()
        .iter()
        .map(|assumption| &assumption["message"])
        .collect();
    assert_eq!(messages, expected);

    let output =
        String::from_utf8(mpcal(directory.path(), "verify --allow-deadlock m.tla").stdout).unwrap();
    assert!(
        output.ends_with(&format!("production:\n    {}\n", expected.join("\n    "))),
        "{output}"
    );

    assert_eq!(
        verify(directory.path(), "m.tla")["assumptions"],
        Value::Array(Vec::new())
    );
}

/// Writes the model `crew`, which has an open set, and a configuration with its liveness property.
fn crew() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let model = include_str!("../../deployment/models/crew.tla");
    let configuration =
        include_str!("../../deployment/models/crew.cfg").replace("CHECK_DEADLOCK FALSE", "");

    fs::write(directory.path().join("crew.tla"), model).unwrap();
    fs::write(directory.path().join("crew.cfg"), configuration).unwrap();
    directory
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_finds_the_same_departures() {
    let directory = crew();
    let ours = verify(directory.path(), "--allow-deadlock crew.tla");

    assert!(mpcal(directory.path(), "pluscal crew.tla").status.success());
    Tools::get().translate(directory.path(), "crew.tla");
    let (code, output) = Tools::get().tlc(directory.path(), &["-deadlock", "crew.tla"]);

    assert_eq!(code, Some(0), "{output}");
    assert_eq!(
        ours["distinct"],
        serde_json::json!(distinct_states(&output))
    );
}

#[test]
fn members_that_a_cluster_file_omits_are_checked_and_crash() {
    let directory = crew();
    let cluster =
        "constants.Workers = []\n[[node]]\nname = 'hub'\naddress = 'hub:1'\nprocesses = [0]";
    fs::write(directory.path().join("cluster.toml"), cluster).unwrap();

    let [default, placed] = ["", "--cluster cluster.toml"].map(|flags| {
        verify(
            directory.path(),
            &format!("--allow-deadlock --crashes 1 {flags} crew.tla"),
        )
    });
    assert_eq!(placed["distinct"].as_u64().unwrap(), default["distinct"]);
}
