//! Evaluation of random expressions by generated Rust.
//!
//! Each expression becomes a separate model. All models are linked into one program, so that a batch normally needs one
//! rustc run.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::process::Command;

use mpcal_build::Config;
use parking_lot::Mutex;

use crate::expressions::without_operators;
use crate::scratch::Scratch;
use crate::{root, text};

/// The prelude of the generated program. Its `run!` macro evaluates a model's expression twice: as a variable's initial
/// value and inside a step.
const RUN: &str = r#"#![allow(dead_code)]
macro_rules! run {
    ($model:ident) => {{
        let value = async {
            let constants = std::sync::Arc::new($model::Constants {});
            let variables = $model::Variables::new(&constants).map_err(|e| e.to_string())?;
            let mut node = mpcal_runtime::Node::new();
            variables.spawn(&mut node, &constants).map_err(|e| e.to_string())?;
            match node.join().await {
                Ok(_) => Ok(variables.values()[0].to_string()),
                Err(e) => Ok(format!("the value differs inside a step: {e}")),
            }
        };
        let value: Result<String, String> = value.await;
        let (sign, text) = value.map_or_else(|e| ("!", e), |value| ("=", value));
        println!("{} {sign} {}", stringify!($model), text.replace('\n', " "));
    }};
}
"#;

/// Compiles and runs each expression. Returns its value, or `Err` with the reason why it has none.
///
/// A defect of the compiler, such as an internal error or generated code that rustc rejects, is returned as an `Ok`
/// text that describes the defect. That text never equals TLC's result, so the input is reported.
///
/// # Panics
/// If the program fails to build and rustc blames none of the generated modules.
#[must_use]
pub fn evaluate(modules: &[&str], texts: &[String]) -> Vec<Result<String, String>> {
    let extended: String = modules.iter().map(|name| format!(", {name}")).collect();
    let mut results = BTreeMap::new();
    let mut rust = BTreeMap::new();
    for (n, expression) in texts.iter().enumerate() {
        let (expression, operators) = without_operators(expression);
        let model = format!(
            "---- MODULE m ----\nEXTENDS Integers, Sequences, FiniteSets, Bags, TLC{extended}\n{operators}\n(*\n--mpcal m {{\n  archetype A(ref out) \
             {{ start: assert out = {expression}; }}\n  variables out = {expression};\n  process (p = 1) == instance A(ref \
             out);\n}}\n*)\n====\n"
        );
        // Compile twice: with the default options, and either untyped or unoptimized.
        for (kind, untyped, unoptimized) in [("", false, false), ("_other", n % 2 == 0, n % 2 == 1)]
        {
            let name = format!("e{n}{kind}");
            match Config::new()
                .untyped(untyped)
                .unoptimized(unoptimized)
                .compile_text("m.tla", &model, None)
            {
                Ok(compiled) => drop(rust.insert(name, compiled.rust)),
                Err(report) if report.to_string().contains("internal-error") => {
                    drop(results.insert(name, Ok(report.to_string())));
                }
                // The compiler rejects an expression that always fails, which counts as an evaluation error.
                Err(report) => drop(results.insert(name, Err(report.to_string()))),
            }
        }
    }

    // The tests of one executable share the crate's directory.
    static DIRECTORY: Mutex<()> = Mutex::new(());
    let _lock = DIRECTORY.lock();
    let scratch = Scratch::new(
        &root().join("target/tmp").display().to_string(),
        "expressions",
    );
    while !rust.is_empty() {
        let mut main = RUN.to_owned();
        let mut runs = String::new();
        for (name, text) in &rust {
            scratch.write(&format!("src/{name}.rs"), text);
            let _ = writeln!(main, "mod {name};");
            let _ = writeln!(runs, "    run!({name});");
        }
        scratch.write(
            "src/main.rs",
            &format!("{main}#[tokio::main]\nasync fn main() {{\n{runs}}}\n"),
        );
        let built = scratch.build();
        if built.status.success() {
            let output = text(
                &Command::new(scratch.program())
                    .output()
                    .expect("the program runs"),
            );
            for (name, value) in output.lines().filter_map(|line| line.split_once(' ')) {
                let value = match value.split_at_checked(2) {
                    Some(("= ", value)) => Ok(value.to_owned()),
                    _ => Err(value.to_owned()),
                };
                if rust.contains_key(name) {
                    results.insert(name.to_owned(), value);
                }
            }
            break;
        }
        let output = text(&built);
        let at_fault = |line: &str| {
            Some(
                line.trim()
                    .strip_prefix("--> src/")?
                    .split_once(".rs:")?
                    .0
                    .to_owned(),
            )
        };
        let rejected: BTreeSet<_> = output
            .lines()
            .filter_map(at_fault)
            .filter(|name| rust.contains_key(name))
            .collect();
        assert!(!rejected.is_empty(), "{output}");
        for name in rejected {
            rust.remove(&name);
            let location = format!("src/{name}.rs:");
            let report = output
                .split("\n\n")
                .find(|report| report.contains(&location))
                .unwrap_or_default();
            results.insert(
                name,
                Ok(format!("the generated code does not compile: {report}")),
            );
        }
    }
    let mut value = |name: String| {
        results.remove(&name).unwrap_or_else(|| {
            Ok("the program exited before it evaluated this expression".to_owned())
        })
    };
    let both = (0..texts.len()).map(|n| (value(format!("e{n}")), value(format!("e{n}_other"))));
    let one = |(default, other)| match (default, other) {
        (Err(why), Err(_)) => Err(why),
        (default, other) if default == other => default,
        (default, other) => Ok(format!(
            "{default:?}, but with other compiler options {other:?}"
        )),
    };
    both.map(one).collect()
}
