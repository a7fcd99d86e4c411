//! The step `long-searches`: runs TLC until a time limit, and times our search to the same number of distinct states.

use anyhow::{Context, Result};

use super::catalog::Catalog;
use super::checkers::Jvm;
use super::outcome::Verdict;
use super::ratios::Ratios;
use super::session::{Row, Session, print_list};
use super::speed::provenance;

/// The specification that has a target for memory.
const MEMORY_SPEC: &str = "standard-raft";

pub(super) fn run(session: &Session<'_>) -> Result<Vec<Row>> {
    let catalog = Catalog::read()?;
    let limit = session.limit(300);
    let mut names = catalog.long_searches.clone();
    session.select(&mut names, |name| name)?;

    let mut ratios = Ratios::default();
    let mut failures = Vec::new();
    let mut tlc_runs = Vec::new();
    let mut memory_row = None;
    for name in &names {
        let model = catalog.original(session, name)?;
        let tlc = session.checkers.tlc(&model, Jvm::Progress, limit)?;
        if !matches!(tlc.verdict(), Verdict::Timeout | Verdict::Success) {
            failures.push(format!("{name}: TLC: {tlc:#}"));
            continue;
        }
        let state_count = tlc
            .distinct
            .or(tlc.progress)
            .with_context(|| format!("TLC reported no progress on {name}; raise --time-limit"))?;

        let flags = ["--max-states", &state_count.to_string()];
        let (ours, report) = session.checkers.verify(&model, &flags, limit)?;
        if let Some(error) = report.error {
            failures.push(format!("{name}: {error}"));
            continue;
        }
        if report.complete && report.distinct < state_count {
            failures.push(format!(
                "{name}: {} states in all, but TLC found {state_count}",
                report.distinct
            ));
            continue;
        }

        // A search that reaches the time limit first is credited with the part that it has done.
        let fraction = report.distinct.min(state_count) as f64 / state_count as f64;
        let ratio = fraction * tlc.seconds / ours.seconds;
        let state_bytes = ours
            .peak_bytes
            .and_then(|peak| peak.checked_div(report.distinct));
        let memory = match state_bytes {
            Some(bytes) => format!("{bytes} bytes a state"),
            None => "memory not measured".to_owned(),
        };
        println!(
            "{name}: {ratio:.1} ×; {} states, {}, {memory}; TLC: {state_count} states, {}",
            report.distinct,
            ours.times(),
            tlc.times()
        );

        ratios.push(name, ratio);
        tlc_runs.push(tlc);
        if name == MEMORY_SPEC {
            memory_row = Some(Row {
                subject: "peak memory on standard-raft",
                target: "100 bytes a state",
                measured: format!("{memory}, at {} states", report.distinct),
                is_correct: true,
                is_fast: state_bytes.is_some_and(|bytes| bytes <= 100),
            });
        }
    }

    print_list("Failures", &failures);
    let mut rows = vec![Row {
        subject: "long searches",
        target: "median 20 × TLC, none below 10 ×",
        measured: format!(
            "{} models, to TLC's states after {} s: {}; {}",
            tlc_runs.len(),
            limit.as_secs(),
            ratios.median_and_lowest(),
            provenance(tlc_runs.iter())
        ),
        is_correct: failures.is_empty(),
        is_fast: ratios.median().is_some_and(|ratio| ratio >= 20.0)
            && ratios.all(|ratio| ratio >= 10.0),
    }];
    rows.extend(memory_row);
    Ok(rows)
}
