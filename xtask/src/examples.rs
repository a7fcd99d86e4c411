//! `cargo xtask examples`: prints each example's size in lines and the time to model check it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{ensure, Context, Result};
use serde::Deserialize;

use crate::repository::{cargo, copy_libraries, entries, examples, models, root, run};
use crate::tools;

/// The time limit for one model-checking run.
const LIMIT: Duration = Duration::from_secs(20);

/// The fields of the JSON output of `mpcal-build verify` that the table uses.
#[derive(Deserialize)]
struct VerifySummary {
    complete: bool,
    distinct: u64,
    seconds: f64,
}

/// Measures the examples named in `only`, or all examples if it is empty, and prints the tables.
pub(crate) fn measure(only: &[String]) -> Result<()> {
    run(&mut cargo("build --release --locked --package mpcal-build"))?;
    let jar = tools::jar()?;
    let mut lines = String::from(
        "| example | model | generated | written by hand |\n| --- | --- | --- | --- |\n",
    );
    let mut checks =
        "| configuration | states | `mpcal-build verify` | TLC |\n| --- | --- | --- | --- |\n"
            .to_owned();
    for example in examples()? {
        let models = models(&example)?;
        let name = file_name(&example);
        if !only.is_empty() && !only.contains(&name) {
            continue;
        }
        let [mut own, mut generated] = [0; 2];
        for model in &models {
            own += model_lines(&fs::read_to_string(model)?);
            generated += stdout_of(mpcal_build("rust").arg(model))?.lines().count();
            for config in configurations(model, models.len() == 1)? {
                println!("{name}: {}", file_name(&config));
                checks += &check(&name, model, &config, &jar)?;
            }
        }
        let written = code_lines(&example.join("src"))?;
        lines += &format!("| `{name}` | {own} | {generated} | {written} |\n");
    }

    println!("\n{lines}\n{checks}");
    Ok(())
}

fn file_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Returns a command that runs the release build of `mpcal-build`.
fn mpcal_build(arguments: &str) -> Command {
    let mut command = Command::new(root().join("target/release/mpcal-build"));
    command.args(arguments.split_whitespace());
    command
}

/// Runs a command and returns its standard output.
fn stdout_of(command: &mut Command) -> Result<String> {
    Ok(String::from_utf8(command.output()?.stdout)?)
}

/// Counts the lines of a module, excluding the generated translations of its MPCal block.
fn model_lines(text: &str) -> usize {
    let mut is_own = true;
    let own = text.lines().filter(|line| {
        is_own &= !line.starts_with("\\* BEGIN ");
        let counts = is_own;
        is_own |= line.starts_with("\\* END ");
        counts
    });
    own.count()
}

/// Counts the lines of Rust under a directory, excluding the simulation tests in `simulated.rs`.
fn code_lines(directory: &Path) -> Result<usize> {
    let mut count = 0;
    for path in entries(directory)? {
        if path.is_dir() {
            count += code_lines(&path)?;
        } else if !path.ends_with("simulated.rs") {
            count += fs::read_to_string(path)?.lines().count();
        }
    }
    Ok(count)
}

/// Returns the TLC configurations of a model.
///
/// If the model is the only one in its directory (`is_only`), every `.cfg` file there that is not named after another
/// module belongs to it; otherwise only the file with the model's name does. `trace.cfg` is excluded: it is for
/// `trace check` and does not bound the state space.
pub(crate) fn configurations(model: &Path, is_only: bool) -> Result<Vec<PathBuf>> {
    let mut configs = entries(model.parent().context("a file is in a directory")?)?;
    configs.retain(|path| path.extension().is_some_and(|extension| extension == "cfg"));
    configs.retain(|path| !path.ends_with("trace.cfg"));
    configs.retain(|path| {
        let has_module = path.with_extension("tla").is_file();
        (is_only && !has_module) || path.file_stem() == model.file_stem()
    });
    Ok(configs)
}

/// Checks a model with `mpcal-build verify` and with TLC, and returns the table row with the results.
fn check(example: &str, model: &Path, config: &Path, jar: &Path) -> Result<String> {
    let limit = LIMIT.as_secs();
    let mut verify = mpcal_build(&format!(
        "verify --allow-deadlock --message-format json --max-time {limit} --config"
    ));
    let summary: VerifySummary = serde_json::from_str(&stdout_of(verify.arg(config).arg(model))?)?;
    // TLC needs the translation to be written into the file, so it runs on a copy.
    let directory = root().join("target/tlc");
    fs::create_dir_all(&directory)?;
    for path in entries(model.parent().context("a file is in a directory")?)?
        .iter()
        .filter(|path| path.is_file())
    {
        fs::copy(path, directory.join(file_name(path)))?;
    }
    copy_libraries(&directory.join(file_name(model)))?;

    let started = Instant::now();
    let mut tlc = mpcal_build("tlc --config");
    tlc.arg(directory.join(file_name(config)))
        .arg(directory.join(file_name(model)));
    tlc.args(["--", "-deadlock", "-workers", "2"])
        .env("TLA2TOOLS_JAR", jar);
    let output = tlc
        .env("JAVA_TOOL_OPTIONS", format!("-Dtlc2.TLC.stopAfter={limit}"))
        .output()?;
    ensure!(
        output.status.success(),
        "{}: {}",
        file_name(config),
        String::from_utf8_lossy(&output.stdout)
    );
    let took = started.elapsed();
    let time = |is_complete: bool, seconds: f64| {
        if is_complete {
            format!("{seconds:.1} s")
        } else {
            "more".to_owned()
        }
    };
    let verify = time(summary.complete, summary.seconds);
    let tlc = time(took < LIMIT, took.as_secs_f64());
    let states = if summary.complete {
        summary.distinct.to_string()
    } else {
        format!("over {}", summary.distinct)
    };
    Ok(format!(
        "| {example}/{} | {states} | {verify} | {tlc} |\n",
        file_name(config)
    ))
}
