//! The steps `speed` and `large`: time whole processes with one worker on the models of tlaplus/Examples.

use anyhow::{Context, Result, ensure};

use super::checkers::Jvm;
use super::examples;
use super::outcome::Outcome;
use super::session::{Row, Session, print_list};
use crate::compare_tlc::median;

/// The time that TLC must take on a model for the model to count.
pub(super) const MIN_TLC_SECONDS: f64 = 5.0;
const LARGE_MODEL: &str = "KeyValueStore/MCKVSSafetyMedium";

/// Returns TLC's time divided by ours. A run that timed out or has another result than TLC counts as 0.
pub(super) fn ratio(ours: &Outcome, tlc: &Outcome) -> f64 {
    if ours.agrees_with(tlc) {
        tlc.seconds / ours.seconds
    } else {
        0.0
    }
}

/// Says whether TLC's times were measured by this invocation.
pub(super) fn provenance<'a>(tlc: impl Iterator<Item = &'a Outcome>) -> String {
    match tlc.filter(|outcome| outcome.is_cached).count() {
        0 => "TLC was timed in this run".to_owned(),
        count => format!("{count} of TLC's times are from an earlier run"),
    }
}

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let models = examples::models(session)?;
    let limit = session.limit(600);
    let [mut table, mut wrong, mut slow, mut beaten, mut left_out] = [const { Vec::new() }; 5];
    let mut ratios = Vec::new();
    let mut judges = Vec::new();
    let mut rival_count = 0;
    for (index, (model, entry)) in models.iter().enumerate() {
        let name = &model.name;
        let progress = format!("[{}/{}] {}", index + 1, models.len(), model.name);
        // The manifests' times were measured with several workers, so such a model cannot finish with one.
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
        let tlc = session.checkers.tlc(model, Jvm::Recommended, limit)?;
        if !tlc.verdict().is_conclusive() || tlc.seconds < MIN_TLC_SECONDS {
            println!("{progress}: not counted; TLC: {tlc}");
            left_out
                .extend((!tlc.verdict().is_conclusive()).then(|| format!("{name}: TLC: {tlc:#}")));
            continue;
        }
        let ours = session.checkers.ours(model, limit)?;
        let rival = session.checkers.tla_mc(model, limit)?;
        // The states of a random model differ between checkers, and between runs.
        let is_comparable = ours.verdict() == tlc.verdict() && model.is_random()?;
        let ratio = if is_comparable {
            tlc.seconds / ours.seconds
        } else {
            ratio(&ours, &tlc)
        };
        println!("{progress}: {ratio:.1} ×; {ours}; TLC: {tlc}; tla-mc: {rival}");
        if ratio == 0.0 && !ours.is_timeout {
            wrong.push(format!("{name}: {ours:#}; TLC: {tlc:#}"));
        } else if ratio < 2.0 {
            slow.push(format!("{name}: {ours}; TLC: {tlc}"));
        }
        // tla-mc has one exit code for all violations.
        let rival_agrees = rival.agrees_with(&tlc)
            || (rival.code == Some(12) && matches!(tlc.code, Some(11..=14)));
        rival_count += usize::from(rival_agrees);
        if rival_agrees && (ratio == 0.0 || rival.seconds <= ours.seconds) {
            beaten.push(format!("{name}: {ours}; tla-mc: {rival}"));
        }
        let rival = if rival_agrees {
            format!("{:.2} s", rival.seconds)
        } else {
            format!("({rival})")
        };
        let distinct = tlc.distinct.unwrap_or(0);
        table.push(format!(
            "| {name} | {distinct} | {:.2} s | {:.2} s | {ratio:.1} | {rival} |",
            ours.seconds, tlc.seconds
        ));
        ratios.push((ratio, name));
        judges.push(tlc);
    }
    println!(
        "\n| model | distinct states | mpcal-build | TLC | ratio | tla-mc |\n{}|\n{}",
        "| --- ".repeat(6),
        table.join("\n")
    );
    print_list("Left out", &left_out);
    print_list("Below 2 × TLC", &slow);
    print_list("tla-mc is faster", &beaten);
    print_list("Results that differ from TLC's", &wrong);
    let worst = ratios.iter().min_by(|a, b| a.0.total_cmp(&b.0));
    let &(worst, worst_name) =
        worst.context("TLC finishes none of the selected models in 5 s or more")?;
    let (median, _) = median(ratios, |(ratio, _)| *ratio);
    Ok(Row {
        subject: "models that take TLC 5 s or more",
        target: "median 10 × TLC, none below 2 ×, faster than interpreted tla-mc",
        measured: format!(
            "{} models within {} s: median {median:.1} ×, worst {worst:.1} × ({worst_name}); tla-mc is faster on {} of \
             the {rival_count} on which it agrees with TLC; {}",
            judges.len(),
            limit.as_secs(),
            beaten.len(),
            provenance(judges.iter())
        ),
        is_correct: wrong.is_empty(),
        is_fast: median >= 10.0 && worst >= 2.0 && beaten.is_empty(),
    })
}

pub(super) fn run_large(session: &Session<'_>) -> Result<Row> {
    let models = examples::models(session)?;
    let limit = session.limit(7200);
    let found = models.iter().find(|(model, _)| model.name == LARGE_MODEL);
    let (model, entry) =
        found.with_context(|| format!("{LARGE_MODEL} is not among the selected models"))?;
    let ours = session.checkers.ours(model, limit)?;
    println!("{LARGE_MODEL}: {ours:#}");
    let tlc = session.checkers.tlc(model, Jvm::Recommended, limit)?;
    println!("{LARGE_MODEL}: TLC: {tlc:#}");
    ensure!(
        tlc.verdict().is_conclusive() || tlc.is_timeout,
        "TLC cannot check {LARGE_MODEL}"
    );
    // If TLC times out, the manifest is the judge, and the ratio is a lower bound.
    let is_correct = if tlc.is_timeout {
        entry.is_met_by(&ours)
    } else {
        ours.agrees_with(&tlc)
    };
    let ratio = if is_correct {
        tlc.seconds / ours.seconds
    } else {
        0.0
    };
    let bound = if tlc.is_timeout { "at least " } else { "" };
    Ok(Row {
        subject: "MCKVSSafetyMedium",
        target: "10 × TLC",
        measured: format!(
            "{bound}{ratio:.1} ×: {ours}; TLC: {tlc}; {}",
            provenance([&tlc].into_iter())
        ),
        is_correct,
        is_fast: ratio >= 10.0,
    })
}
