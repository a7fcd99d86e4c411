//! The steps `liveness` and `liveness-memory`: the speed of liveness checking against TLC's, and its memory on large
//! graphs.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::checkers::Jvm;
use super::examples;
use super::model::read_lossy;
use super::session::{Row, Session, print_list};
use super::speed::{MIN_TLC_SECONDS, provenance, ratio};
use crate::compare_tlc::median;
use crate::repository::peak_bytes;

/// The target for the peak memory of the whole process.
const MAX_BYTES: u64 = 2_000_000_000;
const TARGET_STATES: u64 = 50_000_000;
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// Five counters with `K` values each. Every state has a step for each counter that can advance.
const MODULE: &str = r"---- MODULE Dials ----
EXTENDS Naturals
CONSTANTS K, Wraps
VARIABLES a, b, c, d, e
vars == <<a, b, c, d, e>>
Turn(x) == x < (IF Wraps THEN K ELSE K - 1) /\ x' = (x + 1) % K
A == Turn(a) /\ UNCHANGED <<b, c, d, e>>
B == Turn(b) /\ UNCHANGED <<a, c, d, e>>
C == Turn(c) /\ UNCHANGED <<a, b, d, e>>
D == Turn(d) /\ UNCHANGED <<a, b, c, e>>
E == Turn(e) /\ UNCHANGED <<a, b, c, d>>
Init == a = 0 /\ b = 0 /\ c = 0 /\ d = 0 /\ e = 0
Spec == Init /\ [][A \/ B \/ C \/ D \/ E]_vars /\ WF_vars(A) /\ WF_vars(B) /\ WF_vars(C) /\ WF_vars(D) /\ WF_vars(E)
Arrives == a = 0 ~> a = K - 1
====
";

/// Times the models of tlaplus/Examples for which TLC checks liveness, with one worker each.
pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let mut models = examples::models(session)?;
    let limit = session.limit(600);
    models.retain(|(model, _)| {
        read_lossy(&model.directory.join(&model.configuration))
            .is_ok_and(|text| text.contains("PROPERT"))
    });
    let [mut table, mut wrong, mut slow, mut left_out] = [const { Vec::new() }; 4];
    let mut ratios = Vec::new();
    let mut judges = Vec::new();
    for (index, (model, entry)) in models.iter().enumerate() {
        let name = &model.name;
        let progress = format!("[{}/{}] {}", index + 1, models.len(), model.name);
        if entry
            .seconds()
            .is_some_and(|seconds| seconds > 2 * limit.as_secs())
            || model.runs_commands()?
        {
            left_out.push(format!(
                "{name}: runs commands, or takes twice the time limit according to its manifest"
            ));
            continue;
        }
        if model.is_random()? {
            left_out.push(format!(
                "{name}: its states differ between checkers, and between runs"
            ));
            continue;
        }
        let tlc = session.checkers.tlc(model, Jvm::Recommended, limit)?;
        if !tlc.has_liveness || !tlc.verdict().is_conclusive() || tlc.seconds < MIN_TLC_SECONDS {
            println!(
                "{progress}: not counted; TLC: {tlc}{}",
                if tlc.has_liveness {
                    ""
                } else {
                    ", no liveness"
                }
            );
            left_out
                .extend((!tlc.verdict().is_conclusive()).then(|| format!("{name}: TLC: {tlc:#}")));
            continue;
        }
        let ours = session.checkers.ours(model, limit)?;
        let ratio = ratio(&ours, &tlc);
        println!("{progress}: {ratio:.1} ×; {ours}; TLC: {tlc}");
        if ratio == 0.0 && !ours.is_timeout {
            wrong.push(format!("{name}: {ours:#}; TLC: {tlc:#}"));
        } else if ratio < 10.0 {
            slow.push(format!("{name}: {ours}; TLC: {tlc}"));
        }
        let distinct = tlc.distinct.unwrap_or(0);
        table.push(format!(
            "| {name} | {distinct} | {:.2} s | {:.2} s | {ratio:.1} |",
            ours.seconds, tlc.seconds
        ));
        ratios.push((ratio, name));
        judges.push(tlc);
    }
    println!(
        "\n| model | distinct states | mpcal-build | TLC | ratio |\n{}|\n{}",
        "| --- ".repeat(5),
        table.join("\n")
    );
    print_list("Left out", &left_out);
    print_list("Below 10 × TLC", &slow);
    print_list("Results that differ from TLC's", &wrong);
    let worst = ratios.iter().min_by(|a, b| a.0.total_cmp(&b.0));
    let &(worst, worst_name) =
        worst.context("TLC checks liveness for 5 s or more on none of the selected models")?;
    let (median, _) = median(ratios, |(ratio, _)| *ratio);
    Ok(Row {
        subject: "liveness models that take TLC 5 s or more",
        target: "10 × TLC on each",
        measured: format!(
            "{} models within {} s: median {median:.1} ×, worst {worst:.1} × ({worst_name}); {}",
            judges.len(),
            limit.as_secs(),
            provenance(judges.iter())
        ),
        is_correct: wrong.is_empty(),
        is_fast: worst >= 10.0,
    })
}

/// Checks a graph without cycles and one that is a single strongly connected component, and measures the peak memory.
pub(super) fn run_memory(session: &Session<'_>) -> Result<Row> {
    let options = session.options;
    let directory = session.scratch.join("dials");
    let size = (2_u64..)
        .find(|size| size.pow(5) >= options.states)
        .expect("the number of states is bounded");
    let state_count = size.pow(5);
    fs::create_dir_all(&directory)?;
    fs::write(directory.join("Dials.tla"), MODULE)?;
    let mut shapes = vec![("acyclic", "FALSE"), ("connected", "TRUE")];
    session.select(&mut shapes, |(name, _)| *name)?;
    let mut results = Vec::new();
    let mut is_correct = true;
    let mut is_small = state_count >= TARGET_STATES;
    for (name, wraps) in shapes {
        let configuration =
            format!("SPECIFICATION Spec\nCONSTANTS K = {size} Wraps = {wraps}\nPROPERTY Arrives\n");
        fs::write(directory.join("Dials.cfg"), configuration)?;
        let mut command = Command::new(&session.checkers.ours);
        command
            .args([
                "verify",
                "Dials.tla",
                "--allow-deadlock",
                "--memory",
                &options.memory,
            ])
            .current_dir(&directory);
        let start = Instant::now();
        let (output, peak) = watch(
            name,
            &mut command,
            &directory.join("output"),
            session.limit(3600),
        )?;
        let usage = format!(
            "{} MB, {:.1} s",
            peak / 1_000_000,
            start.elapsed().as_secs_f64()
        );
        let expected = [
            format!(" {state_count} distinct"),
            "no error was found; checked: Arrives".to_owned(),
        ];
        let holds = output
            .as_ref()
            .map(|output| expected.iter().all(|part| output.contains(part)));
        let verdict = holds.map_or(
            "timeout",
            |holds| if holds { "holds" } else { "WRONG RESULT" },
        );
        println!("{name}: {verdict}, {usage}\n{}", output.unwrap_or_default());
        results.push(format!("{name}: {verdict}, {usage}"));
        is_correct &= holds != Some(false);
        is_small &= holds.is_some() && peak <= MAX_BYTES;
    }
    Ok(Row {
        subject: "the memory of a liveness check",
        target: "50 million states within 2 GB",
        measured: format!(
            "{state_count} states, --memory {}; {}",
            options.memory,
            results.join("; ")
        ),
        is_correct,
        is_fast: is_small,
    })
}

/// Runs `command` and reports its progress. Returns its output, or `None` after `limit`, and its peak memory in bytes.
fn watch(
    name: &str,
    command: &mut Command,
    log: &Path,
    limit: Duration,
) -> Result<(Option<String>, u64)> {
    peak_bytes(std::process::id())
        .context("measuring memory needs the /proc file system of Linux")?;
    let file = File::create(log)?;
    command
        .env("NO_COLOR", "1")
        .stdin(Stdio::null())
        .stdout(file.try_clone()?)
        .stderr(file);
    let mut child = command
        .spawn()
        .with_context(|| format!("cannot run {command:?}"))?;
    let start = Instant::now();
    let mut next_report = REPORT_INTERVAL;
    let mut peak = 0;
    while child.try_wait()?.is_none() {
        peak = peak_bytes(child.id()).unwrap_or(peak);
        if start.elapsed() >= limit {
            child.kill().and_then(|()| child.wait())?;
            return Ok((None, peak));
        }
        if start.elapsed() >= next_report {
            let output = read_lossy(log).unwrap_or_default();
            println!(
                "{name}: peak {} MB; {}",
                peak / 1_000_000,
                output.lines().last().unwrap_or_default()
            );
            next_report += REPORT_INTERVAL;
        }
        sleep(Duration::from_millis(10));
    }
    let output = read_lossy(log)?;
    Ok((
        Some(
            output
                .lines()
                .filter(|line| !line.contains(" left"))
                .collect::<Vec<_>>()
                .join("\n"),
        ),
        peak,
    ))
}
