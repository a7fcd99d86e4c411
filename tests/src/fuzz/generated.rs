//! Comparison of generated Rust with the interpreter, on the state spaces of random models.
//!
//! All models of a batch are linked into one program, which explores each with [`crate::world`] and prints a summary.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write;
use std::process::Command;

use mpcal_build::Config;

use super::FuzzOutcome;
use crate::scratch::Scratch;
use crate::world::MAX_STATES;
use crate::{root, text};

/// The prelude of the generated program. Its `run!` macro prints a model's name and the summary of its state space.
const RUN: &str = r#"#![allow(dead_code, unexpected_cfgs)]
mod tier;
mod world;
macro_rules! run {
    ($model:ident) => {
        let summary = match world::explore::<$model::Variables>($model::Constants {}) {
            Err(error) => format!("no initial state: {error}"),
            Ok(Some(found)) if !found.failures.is_empty() => "a step fails".to_owned(),
            Ok(Some(found)) if found.states <= world::MAX_STATES => {
                let end = |end: &Vec<_>| end.iter().map(ToString::to_string).collect::<Vec<_>>();
                let ends: std::collections::BTreeSet<_> = found.ends.iter().map(end).collect();
                format!("{} states, {} deadlocks, final states {ends:?}", found.states, found.stuck)
            }
            Ok(_) => "too large".to_owned(),
        };
        println!("{} {summary}", stringify!($model));
    };
}
"#;

/// Compiles and explores each model, and compares its states, deadlocks and final states with the interpreter's.
///
/// Of every eight models, one is compiled untyped and one unoptimized.
pub(super) fn models(texts: &[String]) -> Vec<FuzzOutcome> {
    let scratch = Scratch::new(
        &root().join("target/tmp").display().to_string(),
        "generated",
    );
    scratch.write("src/tier.rs", include_str!("../tier.rs"));
    scratch.write("src/world.rs", include_str!("../world.rs"));
    let mut main = RUN.to_owned();
    let mut runs = String::new();
    let mut rejected = HashMap::new();
    for (n, model) in texts.iter().enumerate() {
        match Config::new()
            .untyped(n % 8 == 6)
            .unoptimized(n % 8 == 7)
            .compile_text("model.tla", model, None)
        {
            Ok(compiled) => {
                scratch.write(&format!("src/m{n}.rs"), &compiled.rust);
                let _ = writeln!(main, "mod m{n};");
                let _ = writeln!(runs, "    run!(m{n});");
            }
            Err(report) => {
                drop(rejected.insert(n, format!("the compiler rejects the input: {report}")))
            }
        }
    }
    scratch.write("src/main.rs", &format!("{main}fn main() {{\n{runs}}}\n"));
    let built = scratch.build();
    if !built.status.success() {
        // Bisect, to find the models that rustc rejects and to compare the others.
        return match texts.split_at(texts.len() / 2) {
            ([], _) => vec![FuzzOutcome::Different(format!(
                "the generated code does not compile: {}",
                text(&built)
            ))],
            (left, right) => models(left).into_iter().chain(models(right)).collect(),
        };
    }
    let output = text(
        &Command::new(scratch.program())
            .output()
            .expect("the program runs"),
    );
    let summaries: HashMap<_, _> = output
        .lines()
        .filter_map(|line| line.split_once(' '))
        .collect();
    let outcome = |(n, model): (usize, &String)| match (
        rejected.remove(&n),
        summaries.get(format!("m{n}").as_str()),
    ) {
        (Some(report), _) => FuzzOutcome::Different(report),
        (None, Some(summary)) => compare(model, summary),
        (None, None) => {
            FuzzOutcome::Different("the program exited before it explored this model".to_owned())
        }
    };
    texts.iter().enumerate().map(outcome).collect()
}

/// Compares the `summary` that a model's generated code printed with the interpreter's result.
fn compare(model: &str, summary: &str) -> FuzzOutcome {
    if summary == "too large" {
        return FuzzOutcome::Skipped;
    }
    let expected = match Config::new().explore(model, &HashMap::new(), MAX_STATES + 1) {
        Ok(expected) => {
            let end = |end: &Vec<_>| end.iter().map(ToString::to_string).collect::<Vec<_>>();
            let ends: BTreeSet<_> = expected.ends.iter().map(end).collect();
            format!(
                "{} states, {} deadlocks, final states {ends:?}",
                expected.states, expected.stuck
            )
        }
        Err(_) if summary == "a step fails" => return FuzzOutcome::Errors,
        Err(error) => error.to_string(),
    };
    if summary == expected {
        FuzzOutcome::Equal
    } else {
        FuzzOutcome::Different(format!(
            "the generated code: {summary}\nthe interpreter: {expected}"
        ))
    }
}
