//! The step `etcd-trace`: validates the example trace of etcd-io/raft, and a damaged copy, against its trace
//! specification.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::checkers::Jvm;
use super::model::{Model, read_lossy};
use super::outcome::Verdict;
use super::session::{Row, Session, print_list};
use super::speed::{provenance, ratio};
use crate::corpus::inputs::RAFT;

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let directory = session.copy(RAFT, "tla")?;
    let limit = session.limit(7200);
    let example = events(&read_lossy(&directory.join("example.ndjson"))?);
    let mut traces = vec![
        ("damaged", damage(&example)?, false),
        ("example", example, true),
    ];
    session.select(&mut traces, |(name, ..)| name)?;
    let mut figures = Vec::new();
    let mut wrong = Vec::new();
    let mut judges = Vec::new();
    let mut is_fast = true;
    for (name, lines, is_valid) in traces {
        let file = format!("{name}.ndjson");
        fs::write(directory.join(&file), lines.join("\n") + "\n")?;
        let model = Model {
            name: name.to_owned(),
            directory: directory.clone(),
            module: "Traceetcdraft.tla".into(),
            configuration: "Traceetcdraft.cfg".into(),
            flags: vec!["-lncheck".into(), "final".into()],
            files: vec![("JSON", file.into())],
        };
        let ours = session.checkers.ours(&model, limit)?;
        println!("{name} trace: {ours:#}");
        let tlc = session.checkers.tlc(&model, Jvm::Recommended, limit)?;
        println!("{name} trace: TLC: {tlc:#}");
        ensure!(
            tlc.verdict().is_conclusive(),
            "TLC has no verdict on the {name} trace: {tlc:#}"
        );
        ensure!(
            is_valid || tlc.verdict() != Verdict::Success,
            "TLC accepts the damaged trace"
        );
        if !ours.agrees_with(&tlc) {
            wrong.push(format!("{name} trace: {ours:#}; TLC: {tlc:#}"));
        }
        is_fast &= ratio(&ours, &tlc) >= 10.0;
        figures.push(format!(
            "{name}: {:.1} × ({ours}; TLC: {tlc})",
            ratio(&ours, &tlc)
        ));
        judges.push(tlc);
    }
    print_list("Results that differ from TLC's", &wrong);
    Ok(Row {
        subject: "the trace specification of etcd-io/raft",
        target: "TLC's verdicts, 10 × as fast",
        measured: format!("{}; {}", figures.join("; "), provenance(judges.iter())),
        is_correct: wrong.is_empty(),
        is_fast,
    })
}

/// Returns the lines of a log without the logger's prefix and sorted by timestamp, as etcd's `validate.sh` does.
fn events(log: &str) -> Vec<String> {
    let mut lines: Vec<_> = log
        .lines()
        .filter_map(|line| Some(line[line.find('{')?..].to_owned()))
        .collect();
    lines.sort_by_cached_key(|line| line.splitn(3, ':').nth(2).map(str::to_owned));
    lines
}

/// Returns a copy of a trace in which the first commit of the second half has a commit index beyond the node's log.
fn damage(lines: &[String]) -> Result<Vec<String>> {
    let mut lines = lines.to_vec();
    let half = lines.len() / 2;
    let line = lines[half..]
        .iter_mut()
        .find(|line| line.contains(r#""name":"Commit""#));
    let line = line.context("the second half of the example trace has no commit")?;
    let mut record: Value = serde_json::from_str(line)?;
    let length = record["event"]["log"]
        .as_u64()
        .context("a commit event has no log length")?;
    record["event"]["state"]["commit"] = (length + 1).into();
    *line = record.to_string();
    Ok(lines)
}
