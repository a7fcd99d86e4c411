//! The fuzzer's oracle: runs TLC once on a batch of inputs and compares each result with this project's.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use mpcal_build::Config;

use crate::{StateSummary, Tools};

/// The outcome of comparing one input's result with TLC's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FuzzOutcome {
    /// Both sides find the same value or the same states.
    Equal,
    /// Both sides report an error.
    Errors,
    /// TLC cannot evaluate the input, or the state space is too large.
    Skipped,
    /// The results differ. The text describes how.
    Different(String),
}

/// Returns the interpreter's value of an expression, which may use the names of `modules`.
///
/// # Errors
/// If the expression has no value.
pub fn interpreted(modules: &[&str], text: &str) -> Result<String, String> {
    let extended: String = modules.iter().map(|n| format!(", {n}")).collect();
    let model = format!(
        "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, Bags, TLC{extended}\n(*\n--mpcal M {{\n  archetype \
         A(ref out) {{ start: skip; }}\n  variables out = {text};\n  process (p = 1) == instance A(ref \
         out);\n}}\n*)\n====\n"
    );
    let explored = Config::new()
        .explore(&model, &HashMap::new(), 10)
        .map_err(|e| e.to_string())?;
    let end = explored
        .ends
        .iter()
        .next()
        .ok_or("the model does not terminate")?;
    Ok(end[0].to_string())
}

/// Evaluates each expression with TLC and with the interpreter, and compares the values.
///
/// The expressions may use `definitions`, and the `modules` given as a directory and a list of names. Requires TLC
/// 2.15.
#[must_use]
pub fn expressions(
    tools: &Tools,
    definitions: &str,
    modules: Option<(&Path, &[&str])>,
    texts: &[String],
) -> Vec<FuzzOutcome> {
    let names = modules.map_or(&[][..], |(_, names)| names);
    let theirs = tools.evaluate(definitions, modules, texts);
    values(
        texts,
        theirs,
        texts.iter().map(|text| interpreted(names, text)),
    )
}

/// Evaluates each expression with TLC and as generated Rust, and compares the values.
#[must_use]
pub fn compiled(tools: &Tools, definitions: &str, texts: &[String]) -> Vec<FuzzOutcome> {
    values(
        texts,
        tools.evaluate(definitions, None, texts),
        super::compiled::evaluate(&[], texts),
    )
}

type Values = Vec<Result<String, String>>;

fn is_outside_domain(error: &str) -> bool {
    ["is outside 1..", "is not in the domain"]
        .iter()
        .any(|cause| error.contains(cause))
}

fn values(
    texts: &[String],
    theirs: Values,
    ours: impl IntoIterator<Item = Result<String, String>>,
) -> Vec<FuzzOutcome> {
    let compare = |((text, theirs), ours): ((&String, _), _)| match (theirs, ours) {
        // Skip TLC's own limitations: its integers have 32 bits, and it treats a `LAMBDA` whose body is a literal as
        // that literal.
        (Err::<String, String>(why), _)
            if why.contains("verflow") || why.contains("should be an operator") =>
        {
            FuzzOutcome::Skipped
        }
        // TLC ignores an update outside the domain, as `docs/differences.md` documents.
        (Ok(_), Err::<String, String>(why))
            if text.contains("EXCEPT") && is_outside_domain(&why) =>
        {
            FuzzOutcome::Skipped
        }
        (Ok(theirs), Ok(ours)) if theirs == ours => FuzzOutcome::Equal,
        (Err(_), Err(_)) => FuzzOutcome::Errors,
        (theirs, ours) => {
            FuzzOutcome::Different(format!("{text}\n  TLC:  {theirs:?}\n  ours: {ours:?}"))
        }
    };
    texts.iter().zip(theirs).zip(ours).map(compare).collect()
}

/// Compares the number of states that TLC finds in each model's translation with the number that the interpreter finds.
///
/// If `plain` is `true`, the inputs are plain PlusCal. TLC must then also find the same states when `pcal.trans`
/// translates the input directly.
#[must_use]
pub fn models(tools: &Tools, texts: &[String], plain: bool) -> Vec<FuzzOutcome> {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).expect("a file can be written")
    };
    write(
        "all.cfg",
        "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\n",
    );
    let translate = |(n, text): (usize, &String)| {
        let translated = Config::new()
            .translate_text("model.tla", text, None)
            .map_err(|e| e.to_string());
        if let Ok(translated) = &translated {
            write(
                &format!("ours{n}.tla"),
                &renamed(translated, &format!("ours{n}")),
            );
        }
        if plain {
            write(
                &format!("theirs{n}.tla"),
                &renamed(&unmarked(text), &format!("theirs{n}")),
            );
        }
        translated
    };
    let translated: Vec<_> = texts.iter().enumerate().map(translate).collect();
    let summaries = tools.sizes(directory.path());
    let compare = |(n, translated): (usize, Result<String, String>)| {
        let theirs = plain.then(|| summaries.get(&format!("theirs{n}")));
        match (translated, summaries.get(&format!("ours{n}")), theirs) {
            (_, _, Some(Some(Err(why)))) if why.starts_with("pcal.trans") => FuzzOutcome::Skipped,
            (Err(report), ..) => {
                FuzzOutcome::Different(format!("the compiler rejects the input: {report}"))
            }
            (Ok(_), Some(ours), theirs) => compare_states(&texts[n], ours, theirs.flatten()),
            (Ok(_), None, _) => FuzzOutcome::Different("TLC printed no result".to_owned()),
        }
    };
    translated.into_iter().enumerate().map(compare).collect()
}

fn compare_states(
    text: &str,
    ours: &Result<StateSummary, String>,
    theirs: Option<&Result<StateSummary, String>>,
) -> FuzzOutcome {
    let is_limit =
        |result: &Result<StateSummary, String>| result.as_ref().is_err_and(|why| why == "limit");
    if is_limit(ours) || theirs.is_some_and(is_limit) {
        return FuzzOutcome::Skipped;
    }
    let explore = |limit| {
        Config::new()
            .explore(text, &HashMap::new(), limit)
            .map(|explored| explored.states)
    };
    match (ours, theirs) {
        (Ok(ours), Some(Ok(theirs))) if ours != theirs => FuzzOutcome::Different(format!(
            "the original has {theirs:?}, but its translation has {ours:?}"
        )),
        (Ok(_), Some(Err(why))) => {
            FuzzOutcome::Different(format!("only the original fails: {why}"))
        }
        (Err(why), Some(Ok(_))) => {
            FuzzOutcome::Different(format!("only the translation fails: {why}"))
        }
        (Ok(ours), _) => match explore(ours.states + 1) {
            Ok(states) if states == ours.states => FuzzOutcome::Equal,
            Ok(states) => FuzzOutcome::Different(format!(
                "the interpreter finds {states} states, TLC {}",
                ours.states
            )),
            Err(why) => FuzzOutcome::Different(format!(
                "TLC finds {} states, but the interpreter fails: {why}",
                ours.states
            )),
        },
        (Err(why), _) if why.starts_with("pcal.trans") => FuzzOutcome::Different(why.clone()),
        (Err(why), _) => match explore(100_000) {
            Ok(states) => FuzzOutcome::Different(format!(
                "the interpreter finds {states} states, but TLC fails: {why}"
            )),
            Err(_) => FuzzOutcome::Errors,
        },
    }
}

/// Replaces the module header, which must be the first line, with a header for `name`.
fn renamed(text: &str, name: &str) -> String {
    let (_, rest) = text.split_once('\n').unwrap_or_default();
    format!("---- MODULE {name} ----\n{rest}")
}

/// Converts an `--mpcal` block of plain PlusCal into an `--algorithm` that `pcal.trans` accepts.
fn unmarked(text: &str) -> String {
    let lines = text
        .lines()
        .filter(|line| !line.contains("PLUSCAL TRANSLATION"));
    let text: String = lines.map(|line| format!("{line}\n")).collect();
    text.replace("--mpcal fair", "--fair algorithm")
        .replace("--mpcal", "--algorithm")
}
