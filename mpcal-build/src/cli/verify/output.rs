//! The output of `verify`: the report on standard output, the requested files and the exit status.

use std::path::Path;

use mpcal_check::{Report, SearchOptions, State, Verdict};
use mpcal_compiler::Sources;
use mpcal_compiler::diagnostic::Severity;
use mpcal_view::{Document, Origin};

use super::Verify;
use super::findings::Findings;
use crate::cli::files::print;
use crate::cli::page::{self, Model, Page};
use crate::cli::{Exit, MessageFormat, graph, itf, limits, report};

/// Prints the report, writes the files that `flags` ask for, and returns the exit status.
pub(super) fn deliver(
    flags: &Verify,
    findings: &Findings,
    sources: &Sources,
    search: &SearchOptions,
    format: MessageFormat,
) -> Exit {
    let found = &findings.report;
    report::show(sources, &findings.warnings, format);
    if let Err(cause) = State::check_exportable(found.verdict.states()) {
        report::note(
            format,
            &format!("{cause}, so the counterexample shows only its start"),
        );
    }

    let advice = resume_advice(found, search).unwrap_or_default();
    if format == MessageFormat::Json && flags.checkpoint.is_none() && !advice.is_empty() {
        report::note(format, advice.trim_end());
    }
    let printed = print_report(
        findings,
        sources,
        &(coverage(flags, found) + &advice),
        format,
    );
    // The files are written after the report is printed, so that a write error does not hide the verdict.
    if let Err(exit) = printed.and_then(|()| write_files(flags, findings, sources, format)) {
        return exit;
    }
    if let Some(error) = &found.unkept {
        let what = if flags.dump.is_some() && flags.checkpoint.is_none() {
            "dump"
        } else {
            "checkpoint"
        };
        return report::error(
            format,
            Some(&flags.file),
            &format!("cannot save the {what}: {error}"),
            None,
        );
    }
    match found.verdict {
        Verdict::Holds
            if findings
                .comparison
                .as_ref()
                .is_some_and(|it| it.contradiction(found).is_some()) =>
        {
            Exit::Failure
        }
        Verdict::Holds
            if findings
                .warnings
                .iter()
                .any(|d| d.severity == Severity::Error) =>
        {
            Exit::Failure
        }
        Verdict::Holds if found.incomplete && limits::is_interrupted() => Exit::Interrupted,
        // The user did not ask for this stop, so a script must not take it for a success.
        Verdict::Holds if found.is_out_of_memory() => Exit::Usage,
        Verdict::Holds => Exit::Success,
        Verdict::Violated(..) | Verdict::Unmet(..) => Exit::Failure,
    }
}

/// Prints the report to standard output. The lines in `summary` end the human-readable report.
pub(super) fn print_report(
    findings: &Findings,
    sources: &Sources,
    summary: &str,
    format: MessageFormat,
) -> Result<(), Exit> {
    match format {
        MessageFormat::Human => print(&(findings.text() + summary), format),
        MessageFormat::Json => print(&format!("{}\n", findings.json(sources)), format),
    }
}

/// Returns the page for `--html`.
pub(super) fn page(
    flags: &Verify,
    findings: &Findings,
    sources: &Sources,
    model: Model<'_>,
) -> Document {
    let page = Page::new(&flags.file, Origin::Verify, sources, model);
    let notes = findings
        .vacuity
        .as_ref()
        .map(|vacuity| super::diagnosis::vacuity_text(vacuity, "vacuity finding"))
        .unwrap_or_default();
    let notes = notes + &super::assumptions::text(&findings.assumptions);
    let states = findings
        .without_alias
        .as_deref()
        .unwrap_or(findings.report.verdict.states());
    page.of_search(
        &findings.report,
        states,
        findings.explanation.as_ref(),
        &(findings.outcome() + &notes),
    )
}

fn write_files(
    flags: &Verify,
    findings: &Findings,
    sources: &Sources,
    format: MessageFormat,
) -> Result<(), Exit> {
    let fail = |file: &Path, cause: String| report::error(format, Some(file), &cause, None);
    let write = |file: &Path, text: String| {
        crate::destinations::write(file, text).map_err(|error| fail(file, error.to_string()))
    };
    if let Some(file) = &flags.itf {
        State::check_exportable(findings.report.verdict.states())
            .map_err(|cause| fail(file, cause))?;
        let states = findings
            .exported
            .as_deref()
            .unwrap_or(findings.report.verdict.states());
        let trace = itf::trace(&flags.file.display().to_string(), &findings.report, states);
        if let Some(trace) = trace {
            crate::destinations::check(file)
                .and_then(|()| std::fs::File::create(file))
                .and_then(|created| trace.write(created, true))
                .map_err(|error| fail(file, error.to_string()))?;
        }
    }
    if let Some(file) = &flags.html {
        match &findings.page {
            Some(document) => page::write(file, document, format)?,
            None => page::write(
                file,
                &page(flags, findings, sources, Model::Printed(None)),
                format,
            )?,
        }
    }
    if let (Some(file), Some(test)) = (&flags.test, findings.test.clone()) {
        write(file, test.map_err(|cause| fail(file, cause))?)?;
    }
    if let (Some(file), Some(dot)) = (&flags.graph, findings.dot.clone()) {
        dot.and_then(|dot| graph::write(file, &dot))
            .map_err(|cause| fail(file, cause))?;
    }
    Ok(())
}

/// Returns the lines of the coverage report, if it was requested.
fn coverage(flags: &Verify, report: &Report) -> String {
    if !flags.coverage && !flags.branches {
        return String::new();
    }
    let mut text = String::new();
    for (archetype, label, count) in &report.taken {
        let separator = if archetype.is_empty() { "" } else { " " };
        text += &format!("{count:>12} {archetype}{separator}{label}\n");
    }
    let missed = report.collision_probability();
    text + &format!("probability that a fingerprint collision hid a state: below {missed:.0e}\n")
}

/// Returns the line that tells the user how to resume, if the search has stopped and saved a checkpoint.
fn resume_advice(report: &Report, search: &SearchOptions) -> Option<String> {
    let (file, flags) = match &search.keep {
        Some(keep) => (keep.file.clone(), String::new()),
        None => {
            let file = search.spill.as_ref()?.emergency_checkpoint();
            let flags = format!("--checkpoint {} ", file.display());
            (file, flags)
        }
    };
    let is_saved = report.incomplete && report.unkept.is_none() && file.exists();
    let file = file.display();
    is_saved.then(|| {
        format!("saved a checkpoint to {file}; add `{flags}--resume` to continue from it\n")
    })
}
