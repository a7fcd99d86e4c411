//! Compiles the fixture models and some random models to Rust, so that tests can run them. Sets `cfg(tlc)` and
//! `cfg(nightly)`.
//!
//! Generated code dominates the compile time of the tests, so only `cfg(nightly)` compiles every variant of every model.

#[allow(dead_code, reason = "only the tests use the rest of the module")]
#[path = "src/fixture.rs"]
mod fixture;
#[allow(dead_code, reason = "only the tests use the rest of the module")]
#[path = "src/generate.rs"]
mod generate;
#[allow(dead_code, reason = "only the tests use the rest of the module")]
#[path = "src/plain.rs"]
mod plain;

use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::Command;

use fixture::{ExpectedEnd, Fixture};

/// The number of random models under `cfg(nightly)`.
const RANDOM: u64 = 8;

/// The number of random plain PlusCal algorithms under `cfg(nightly)`.
const PLAIN: u64 = 6;

/// The fixtures whose untyped variant is compiled even without `cfg(nightly)`. `benches/typed.rs` includes `raft`.
const ALWAYS_UNTYPED: [&str; 6] = [
    "expressions",
    "mapping_forms",
    "procedures",
    "raft",
    "records",
    "variants",
];

fn main() {
    println!("cargo::rustc-check-cfg=cfg(nightly)");
    println!("cargo::rerun-if-env-changed=MPCAL_NIGHTLY");
    if is_nightly() {
        println!("cargo::rustc-cfg=nightly");
    }
    detect_tlc();
    let [models, larger] = ["models", "compile"].map(|folder| {
        println!("cargo::rerun-if-changed=fixtures/{folder}");
        Fixture::all(folder)
    });
    for fixture in models.iter().chain(&larger) {
        compile_fixture(fixture, &fixture.path);
    }
    write(
        "models.rs",
        &models.iter().map(run_fixture).collect::<String>(),
    );
    let modules = larger.iter().map(|Fixture { name, .. }| module(name));
    write("larger_models.rs", &modules.collect::<String>());
    compile_template();
    compile_examples();
    compile_asserted();
    compile_liveness();
    compile_observed();
    compile_differences();
    compile_random();
}

/// Returns `true` if the suite is built at full size.
fn is_nightly() -> bool {
    std::env::var_os("MPCAL_NIGHTLY").is_some()
}

/// Returns `true` if the fixture `name` is also compiled untyped.
fn has_untyped_variant(name: &str) -> bool {
    is_nightly() || ALWAYS_UNTYPED.contains(&name)
}

/// Sets `cfg(tlc)` if `TLA2TOOLS_JAR` is set and Java runs. Without it, the tests that call TLC are reported as ignored.
///
/// Also sets `cfg(tlc_2_15)` unless the jar is another version of TLC: `java/Evaluate.java` uses the classes of that one.
fn detect_tlc() {
    println!("cargo::rustc-check-cfg=cfg(tlc, tlc_2_15)");
    println!("cargo::rerun-if-env-changed=TLA2TOOLS_JAR");
    let Some(jar) = std::env::var_os("TLA2TOOLS_JAR").filter(|jar| !jar.is_empty()) else {
        return;
    };
    if let Ok(output) = Command::new("java")
        .arg("-cp")
        .arg(jar)
        .arg("tlc2.TLC")
        .output()
    {
        println!("cargo::rustc-cfg=tlc");
        // A jar that does not run prints no version. The tests then fail and say so.
        let banner = String::from_utf8_lossy(&output.stdout);
        if banner
            .split_once("TLC2 Version ")
            .is_none_or(|(_, version)| version.starts_with("2.15 "))
        {
            println!("cargo::rustc-cfg=tlc_2_15");
        }
    } else {
        // Look again when the search path changes. Doing so always would rebuild this crate for every new shell.
        println!("cargo::rerun-if-env-changed=PATH");
        println!(
            "cargo::warning=TLA2TOOLS_JAR is set, but `java` does not run: the tests that call TLC are ignored"
        );
    }
}

/// Compiles the models of two `mpcal-build init` templates, for the binaries whose names start with `first`.
fn compile_template() {
    // An example has the same name as this model, so the generated file needs another.
    let queue = "../mpcal-build/src/cli/init/dqueue.tla";
    println!(
        "cargo::rerun-if-changed={queue}\ncargo::rerun-if-changed={}",
        queue.replace(".tla", ".cfg")
    );
    write(
        "first_queue.rs",
        &mpcal_build::Config::new().compile_file(queue).unwrap().rust,
    );
    mpcal_build::build("../mpcal-build/src/cli/init/counter.tla");
    println!(
        "cargo::rustc-env=MPCAL_MODEL={}/counter.rs",
        std::env::var("OUT_DIR").expect("cargo sets OUT_DIR")
    );
}

/// Compiles the released examples whose states or mapping macros the tests check.
fn compile_examples() {
    let compile = |name: &&str| {
        let path = format!("compat/b166118/models/{name}/{name}.tla");
        println!("cargo::rerun-if-changed={path}");
        let compiled = mpcal_build::Config::new().compile_file(path).unwrap();
        write(&format!("{name}.rs"), &compiled.rust);
        module(name)
    };
    write(
        "examples.rs",
        &["dqueue", "locksvc", "proxy", "shopcart", "transfers"]
            .iter()
            .map(compile)
            .collect::<String>(),
    );
}

/// Compiles the fixture whose invariant is asserted at run time.
fn compile_asserted() {
    println!("cargo::rerun-if-changed=fixtures/asserted");
    let compiled = mpcal_build::Config::new()
        .invariant("DecidedIsLogged")
        .compile_file("fixtures/asserted/commits.tla");
    write("commits.rs", &compiled.unwrap().rust);
}

/// Compiles the fixture for the fairness tests.
fn compile_liveness() {
    println!("cargo::rerun-if-changed=fixtures/liveness");
    let compiled = mpcal_build::Config::new()
        .compile_file("fixtures/liveness/turns.tla")
        .unwrap();
    write("turns.rs", &compiled.rust);
    write("liveness.rs", &module("turns"));
}

/// Compiles the fixtures whose invariants are checked during simulation.
fn compile_observed() {
    mpcal_build::build("fixtures/observed/polling.tla");
    mpcal_build::build("fixtures/observed/relay.tla");
}

/// Compiles the fixture that triggers the warnings about differences from TLC.
fn compile_differences() {
    println!("cargo::rerun-if-changed=fixtures/differences");
    write(
        "late.rs",
        &mpcal_build::Config::new()
            .compile_file("fixtures/differences/late.tla")
            .unwrap()
            .rust,
    );
}

/// Compiles the model `path` of a fixture with inferred types, and its untyped variant if it has one.
fn compile_fixture(fixture: &Fixture, path: &Path) {
    let name = &fixture.name;
    let mut config = mpcal_build::Config::new();
    config.include("fixtures/models/modules");
    if name == "macros" {
        // Compile as a user's build script does. A test compares this output with the command's.
        config.compile(&fixture.path).unwrap();
    } else {
        // Untyped values are expected in fixtures, so use `compile_file`, which prints no warnings.
        write(
            &format!("{name}.rs"),
            &config.compile_file(path).unwrap().rust,
        );
    }
    if has_untyped_variant(name) {
        let untyped = config.untyped(true).compile_file(path).unwrap();
        write(&format!("{name}_untyped.rs"), &untyped.rust);
    }
}

/// Returns the source of a test that runs the fixture, or an empty string if the fixture may not terminate.
fn run_fixture(fixture: &Fixture) -> String {
    let name = &fixture.name;
    let body = match fixture.expected_end() {
        Some(ExpectedEnd::MayNotEnd) => return String::new(),
        Some(ExpectedEnd::Ends(None)) => format!("run!({name}, {name:?});"),
        Some(ExpectedEnd::Ends(Some(condition))) => {
            format!(
                "let variables = run!({name}, {name:?});\n    assert!({condition}, \"{{:?}}\", variables.values());"
            )
        }
        None => format!("panic!(\"{{}}\", {:?});", fixture.missing_message("rust")),
    };
    let untyped = if has_untyped_variant(name) {
        format!("run!(untyped, {name:?}, \"_untyped\");")
    } else {
        String::new()
    };
    format!("#[tokio::test]\nasync fn {name}() {{\n    {untyped}\n    {body}\n}}\n")
}

/// Returns the source of a module that includes the compiled model `name`.
fn module(name: &str) -> String {
    format!("pub(crate) mod {name} {{\n    mpcal_runtime::include_model!({name:?});\n}}\n")
}

/// Compiles the random models, and writes `random_models.rs`, whose `run_all` runs each of them.
fn compile_random() {
    println!("cargo::rerun-if-changed=src/generate.rs");
    println!("cargo::rerun-if-changed=src/plain.rs");
    println!("cargo::rerun-if-env-changed=RANDOM_COMPILED_FROM");
    println!("cargo::rerun-if-env-changed=RANDOM_COMPILED_COUNT");
    let number = |name| std::env::var(name).ok().and_then(|n| n.parse::<u64>().ok());
    let first = number("RANDOM_COMPILED_FROM").unwrap_or(0);
    let mut modules = String::new();
    let mut calls = String::new();
    let (random_count, plain_count) = if is_nightly() {
        (RANDOM, PLAIN)
    } else {
        (2, 2)
    };
    for seed in (1..=number("RANDOM_COMPILED_COUNT").unwrap_or(random_count))
        .map(|n| generate::LIVE + first + n)
    {
        let text = format!("&generate::model(\"random\", {seed})");
        let number = seed - generate::LIVE;
        for mode in CompileMode::of(seed, CompileMode::Untyped) {
            let name = format!("random{number}{}", mode.name());
            compile(
                &name,
                &generate::model(&name, seed),
                mode,
                &text,
                (&mut modules, &mut calls),
            );
        }
    }
    for seed in (1..=plain_count).map(|n| first + n) {
        let text = format!("&Plain::new(\"plain\", {seed}, true).as_block(\"plain\")");
        for mode in CompileMode::of(seed, CompileMode::Unoptimized) {
            let name = format!("plain{seed}{}", mode.name());
            let block = plain::Plain::new(&name, seed, true).as_block(&name);
            compile(&name, &block, mode, &text, (&mut modules, &mut calls));
        }
    }
    let all = format!(
        "{modules}\nasync fn run_all() -> usize {{\n    let mut ran = 0;\n{calls}    ran\n}}\n"
    );
    write("random_models.rs", &all);
}

/// The compiler options for a random model.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CompileMode {
    Default,
    Untyped,
    Unoptimized,
}

impl CompileMode {
    /// Returns the modes in which the model for `seed` is compiled.
    ///
    /// Under `cfg(nightly)` these are the default mode and one other. Otherwise there is a single mode: `in_ci` if the
    /// parity of the seed selects that mode, and the default mode if not.
    fn of(seed: u64, in_ci: Self) -> Vec<Self> {
        let other = if seed.is_multiple_of(2) {
            Self::Untyped
        } else {
            Self::Unoptimized
        };
        if is_nightly() {
            vec![Self::Default, other]
        } else {
            vec![if other == in_ci { other } else { Self::Default }]
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Default => "",
            Self::Untyped => "_untyped",
            Self::Unoptimized => "_unoptimized",
        }
    }
}

/// Compiles a random model, appends its module to `modules`, and appends a statement that runs it to `calls`.
///
/// `text` is a Rust expression that evaluates to the model's source.
fn compile(
    name: &str,
    model: &str,
    mode: CompileMode,
    text: &str,
    (modules, calls): (&mut String, &mut String),
) {
    let mut config = mpcal_build::Config::new();
    config
        .untyped(mode == CompileMode::Untyped)
        .unoptimized(mode == CompileMode::Unoptimized);
    let compiled = config.compile_text(name, model, None);
    let compiled = compiled.unwrap_or_else(|e| panic!("{name}: {e}\n{model}"));
    write(&format!("{name}.rs"), &compiled.rust);
    modules.push_str(&module(name));
    let _ = writeln!(calls, "    ran += usize::from(run!({name}, {text}));");
}

/// Writes a file to `OUT_DIR`, for the tests to include.
fn write(name: &str, text: &str) {
    let directory = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(Path::new(&directory).join(name), text).expect("a file can be written");
}
