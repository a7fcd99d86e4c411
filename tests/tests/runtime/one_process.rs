//! Smoke tests that run each whole model in one process for a few seconds, with its mapping macros as the environment.
//!
//! They cover the fixtures, the examples and, if `PGO_CHECKOUT` names a checkout of PGo, that project's models.

use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use mpcal_build::Config;
use mpcal_tests::fixture::Fixture;
use mpcal_tests::scratch::Scratch;
use mpcal_tests::tier::{sample, scale};
use mpcal_tests::{endless_examples, fixtures, name, text};

/// The time limit for a model that does not terminate.
const SECONDS: u64 = scale(1, 3);

/// The source of the `run!` macro, which runs the model in the given Rust module and prints the outcome.
const RUN: &str = r#"
macro_rules! run {
    ($model:ident $($operator:expr),*) => {{
        let model = async {
            let constants = std::sync::Arc::new($model::Constants::checked($($operator),*));
            let variables = $model::Variables::new(&constants).map_err(|e| e.to_string())?;
            let mut node = mpcal_runtime::Node::new();
            variables.spawn(&mut node, &constants).map_err(|e| e.to_string())?;
            match tokio::time::timeout(std::time::Duration::from_secs(SECONDS), node.join()).await {
                Err(_) => Ok("still running"),
                Ok(Ok(_)) => Ok("terminated"),
                Ok(Err(e)) => Err(e.to_string()),
            }
        };
        let outcome: Result<&str, String> = model.await;
        let outcome = outcome.map_or_else(|e| format!("fails: {e}"), str::to_owned);
        println!("\n{RESULT}{}: {}", stringify!($model), outcome.replace('\n', " "));
    }};
}
"#;

/// The Rust closures for models that have an operator as a constant, by model name.
const OPERATOR_ARGUMENTS: &[(&str, &str)] = &[(
    "raftkv",
    "|keys, from, to| Ok(keys.between(from, to)), |keys| Ok(keys.values().map(|content| content.size).sum())",
)];

/// The prefix of an outcome line, which distinguishes it from the models' own output.
const RESULT: &str = "=> ";

/// A model's name and its generated Rust.
struct Program {
    name: String,
    rust: String,
}

/// Builds and runs one program that contains all the models. Returns each model's name and outcome.
#[track_caller]
fn run(name: &str, programs: &[Program]) -> Vec<(String, String)> {
    let scratch = Scratch::new(env!("CARGO_TARGET_TMPDIR"), name);
    let mut main =
        format!("const SECONDS: u64 = {SECONDS};\nconst RESULT: &str = {RESULT:?};\n{RUN}");
    let mut runs = String::new();
    for Program { name, rust } in programs {
        scratch.write(&format!("src/{name}.rs"), rust);
        let _ = writeln!(main, "mod {name};");
        let operator = operator_argument(name).unwrap_or_default();
        let _ = writeln!(
            runs,
            "    all.push(tokio::spawn(async {{ run!({name} {operator}) }}));"
        );
    }
    let _ = writeln!(
        main,
        "#[tokio::main]\nasync fn main() {{\n    let mut all = Vec::new();\n{runs}    \
         for one in all {{ one.await.expect(\"the task does not panic\"); }}\n    std::process::exit(0);\n}}"
    );
    scratch.write("src/main.rs", &main);
    let built = scratch.build();
    assert!(built.status.success(), "{}", text(&built));
    let ran = Command::new(scratch.program())
        .output()
        .expect("the program runs");
    let output = text(&ran);
    let results = output
        .lines()
        .filter_map(|l| l.strip_prefix(RESULT)?.split_once(": "));
    let results: Vec<_> = results
        .map(|(name, outcome)| (name.to_owned(), outcome.to_owned()))
        .collect();
    assert_eq!(
        results.len(),
        programs.len(),
        "not every model has an outcome:\n{output}"
    );
    results
}

/// Returns the Rust closures for the model's operator constants, or `None` if it has no such constant.
fn operator_argument(model: &str) -> Option<&'static str> {
    OPERATOR_ARGUMENTS
        .iter()
        .find(|(name, _)| *name == model)
        .map(|(_, operator)| *operator)
}

/// Compiles a model with the constants of its configuration, or else with the configuration text `fallback`.
///
/// Returns `None` if the model does not compile or has no processes.
fn program(path: &Path, name: &str, fallback: &str) -> Option<Program> {
    let directory = path.parent().expect("a file is in a directory");
    let mut config = Config::new();
    config.include(fixtures("models/modules"));
    let rust = config.compile_file(path).ok()?.rust;
    if !rust.contains("pub struct Variables") {
        return None;
    }
    if rust.contains("pub fn checked()") || operator_argument(name).is_some() {
        return Some(Program {
            name: name.to_owned(),
            rust,
        });
    }
    let temporary = tempfile::tempdir().expect("a directory can be made");
    let model = temporary.path().join("model.tla");
    let constants = temporary.path().join("model.cfg");
    let text = fs::read_to_string(path).expect("the model is readable");
    let text = OPERATORS
        .iter()
        .fold(text, |text, (from, to)| text.replace(from, to));
    fs::write(&model, text).expect("a file can be written");
    fs::write(&constants, fallback).expect("a file can be written");
    let rust = config
        .include(directory)
        .compile_file(&model)
        .expect("the model compiles with the fallback constants")
        .rust;
    assert!(
        rust.contains("pub fn checked()"),
        "a constant of {name} has no value: add a `constants` line to the fixture"
    );
    Some(Program {
        name: name.to_owned(),
        rust,
    })
}

#[test]
fn the_models_of_the_tests_run_in_one_process() {
    let examples = sample(endless_examples(), 2);
    let mut programs: Vec<Program> = examples
        .iter()
        .filter_map(|path| program(path, name(path), ""))
        .collect();
    for fixture in sample(["models", "compile"].into_iter().flat_map(Fixture::all), 1) {
        let constants = fixture
            .expected("constants")
            .map_or(String::new(), |values| format!("CONSTANTS {values}"));
        // A constant that the configuration replaces with an operator has no value in Rust.
        if constants.contains("<-") {
            continue;
        }
        programs.extend(program(&fixture.path, &fixture.name, &constants));
    }
    assert!(
        programs.len() > scale(1, 40),
        "only {} models were found",
        programs.len()
    );
    let outcomes = run("one_process", &programs);
    let failures: Vec<_> = outcomes
        .iter()
        .filter(|(_, outcome)| outcome.starts_with("fails"))
        .collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

/// The constants for PGo models that have no configuration file.
const CONFIGURATION: &str = r#"
CONSTANTS
    NUM_NODES = 3  NumNodes = 3  NUM_SERVERS = 2  NumServers = 3  NUM_CLIENTS = 2  NumClients = 2
    NUM_REPLICAS = 2  NUM_PUT_CLIENTS = 1  NUM_GET_CLIENTS = 1  NUM_CONSUMERS = 2  NUM_OPS = 2  NODE_IDS = {1, 2}
    BENCH_NUM_ROUNDS = 2  BenchNumRounds = 2  ElemSet = {0, 1, 2, 3, 4, 5}  PRODUCER = 0  AllStrings = {"s1", "s2"}
    BUFFER_SIZE = 3  BufferSize = 3  LoadBalancerId = 0  GET_PAGE = 200  WEB_PAGE = "page"
    EXPLORE_FAIL = FALSE  ExploreFail = FALSE  Debug = FALSE  CLIENT_RUN = TRUE
    GET_CLIENT_RUN = TRUE  PUT_CLIENT_RUN = TRUE
    READ_REQ = 1  WRITE_REQ = 2  ABORT_REQ = 3  PRECOMMIT_REQ = 4  COMMIT_REQ = 5
    READ_ACK = 6  WRITE_ACK = 7  ABORT_ACK = 8  PRECOMMIT_ACK = 9  COMMIT_ACK = 10  EMPTY_CELL = EMPTY_CELL
    DISCONNECT_MSG = 1  GET_MSG = 2  PUT_MSG = 3  NULL_MSG = 4  GET_RESPONSE = 5  PUT_RESPONSE = 6  NULL = 0
    GET_KEY = "a"  PUT_KEY = "b"  PUT_VALUE = "c"  KeySpace = {"a", "b"}
    Terms = 3  Slots = 3  N = 3  Nil = Nil
    MaxTerm = 3  MaxCommitIndex = 2  MaxNodeFail = 1  NumRequests = 3
    LogConcat = 2  LogPop = 1  LeaderTimeoutReset = TRUE
"#;

/// Returns [`CONFIGURATION`] without the names that a model defines. As in TLC, a value would override the definition.
fn constants_for(model: &Path) -> String {
    let text = fs::read_to_string(model).expect("the model is readable");
    let is_defined = |name: &str| {
        text.lines()
            .any(|line| line.trim_start().starts_with(&format!("{name} ==")))
    };
    let entries = CONFIGURATION.lines().flat_map(|line| line.split("  "));
    let entries = entries.filter(|entry| {
        !entry
            .split_once(" = ")
            .is_some_and(|(name, _)| is_defined(name))
    });
    entries.collect::<Vec<_>>().join("\n")
}

/// Text replacements that turn declarations of operator constants into definitions.
const OPERATORS: &[(&str, &str)] = &[
    (
        "CONSTANTS ZERO_VALUE, COMBINE_FN(_, _), UPDATE_FN(_, _, _), VIEW_FN(_)",
        "ZERO_VALUE == 0 COMBINE_FN(a, b) == IF a > b THEN a ELSE b UPDATE_FN(n, s, v) == s + v VIEW_FN(s) == s",
    ),
    (", MakeName(_, _)", " MakeName(a, b) == <<a, b>>"),
    ("CONSTANT MK_HELLO(_,_)", "MK_HELLO(a, b) == <<a, b>>"),
];

/// The PGo models that are expected to fail, with the reason. They fail in TLC too.
const EXPECTED_FAILURES: &[(&str, &str)] = &[
    (
        "pgo_test_files_pcalgen_resourceaccessboundbywith",
        "adds to a variable that has no value",
    ),
    (
        "pgo_test_files_pcalgen_mappingmacronestedwithexpansion",
        "adds to a variable that has no value",
    ),
    (
        "pgo_test_files_pcalgen_bug_195_simple",
        "changes an element of a variable that has no value",
    ),
    (
        "pgo_test_files_general_procedurespaghetti",
        "adds to a variable that has no value",
    ),
];

/// Recursively collects the models in `directory`, sorted.
fn models(directory: &Path, paths: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            models(&path, paths);
        } else if path.extension().is_some_and(|e| e == "tla")
            && fs::read_to_string(&path).is_ok_and(|t| t.contains("--mpcal"))
        {
            paths.push(path);
        }
    }
    paths.sort();
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn the_models_of_pgo_run_in_one_process() {
    let checkout = mpcal_tests::required_path("PGO_CHECKOUT");
    let mut paths = Vec::new();
    models(&checkout, &mut paths);
    let mut programs: Vec<Program> = Vec::new();
    for path in &paths {
        let inside = path
            .strip_prefix(&checkout)
            .expect("the model is inside the checkout")
            .with_extension("");
        let name = inside
            .display()
            .to_string()
            .replace(|c: char| !c.is_ascii_alphanumeric(), "_")
            .to_lowercase();
        let Some(program) = program(path, &name, &constants_for(path)) else {
            continue;
        };
        // The checkout contains duplicates of some models.
        if programs.iter().all(|p| p.rust != program.rust) {
            programs.push(program);
        }
    }
    assert!(!programs.is_empty(), "{} has no models", checkout.display());
    let outcomes = run("one_process_pgo", &programs);
    outcomes
        .iter()
        .for_each(|(name, outcome)| println!("{name}: {outcome}"));
    let expected = |name: &str| EXPECTED_FAILURES.iter().any(|(model, _)| name == *model);
    let failures: Vec<_> = outcomes
        .iter()
        .filter(|(name, outcome)| outcome.starts_with("fails") != expected(name))
        .collect();
    assert!(failures.is_empty(), "{failures:#?}");
}
