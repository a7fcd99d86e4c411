//! The output of `prove`: text, JSON and the page.

use std::path::Path;

use mpcal_check::{Specification, SpecificationOptions};
use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::{Sources, with_stack};
use mpcal_exec::{Channels, SpecCompilation};
use mpcal_prove::{Counterexample, Report, Verdict};
use mpcal_view::{Document, Origin, Outcome, OutcomeKind};
use serde_json::{Value as Json, json};

use crate::cli::page::{Model, Page};
use crate::cli::verify::{explanation_json, named_json, states_json};
use crate::cli::{Exit, MessageFormat, files, report};

/// The number of diagnostics that the text shows.
const MAX_SHOWN: usize = 20;

/// Prints the diagnostics to standard error, and the result to standard output.
pub(super) fn print(proof: &Report, sources: &Sources, format: MessageFormat) -> Result<(), Exit> {
    if format == MessageFormat::Json {
        return files::print(&format!("{}\n", as_json(proof, sources)), format);
    }

    let (shown, others) = proof
        .diagnostics
        .split_at(proof.diagnostics.len().min(MAX_SHOWN));
    report::show(sources, shown, format);
    for other in others {
        report::note(format, &other.message);
    }

    let gap = if shown.is_empty() { "" } else { "\n" };
    files::print(&format!("{gap}{proof:#}"), format)
}

fn as_json(proof: &Report, sources: &Sources) -> Json {
    let found = proof.counterexample.as_ref();
    let diagnostics = proof
        .diagnostics
        .iter()
        .map(|diagnostic| report::as_json(sources, diagnostic));

    json!({
        "result": proof.verdict.to_string(),
        "error": (proof.verdict != Verdict::Proved).then_some(&proof.summary),
        "invariants": proof.invariants,
        "properties": proof.properties,
        "lemmas": Vec::from_iter(proof.lemmas.iter().map(|(_, definition)| definition)),
        "not_checked": proof.skipped_properties,
        "assumptions": proof.assumptions,
        "notes": proof.notes,
        "constants": named_json(found.map_or(&[], |own| &own.constants)),
        "behaviour": states_json(found.map_or(&[], |own| &own.states)),
        "explanation": found.and_then(|own| own.explanation.as_ref()).map(explanation_json),
        "diagnostics": diagnostics.collect::<Vec<_>>(),
        "obligations": proof.obligation_count,
        "cached": proof.cached_count,
        "solvers": proof.solvers,
        "seconds": proof.elapsed.as_secs_f64(),
    })
}

/// Returns the page for `--html`.
pub(super) fn document(
    file: &Path,
    proof: &Report,
    compilation: &SpecCompilation,
    channels: Option<Channels>,
    warnings: &[Diagnostic],
) -> Document {
    if let Some(found) = &proof.counterexample {
        return with_stack(|| counterexample_page(file, proof, found, compilation, channels));
    }

    let is_proved = proof.verdict == Verdict::Proved;
    let kind = if is_proved {
        OutcomeKind::Ok
    } else {
        OutcomeKind::Incomplete
    };
    let mut outcome = Outcome::new(kind, &format!("{proof:#}"));

    // As in the text, the caveats come before the assumptions.
    let caveats = proof.diagnostics.iter().chain(warnings);
    outcome.details.splice(
        ..0,
        caveats.map(|caveat| format!("{}: {}", caveat.code, caveat.message)),
    );

    let page = Page::new(
        file,
        Origin::Prove,
        compilation.sources(),
        Model::Printed(None),
    );
    page.run.finish(outcome)
}

fn counterexample_page(
    file: &Path,
    proof: &Report,
    found: &Counterexample,
    compilation: &SpecCompilation,
    channels: Option<Channels>,
) -> Document {
    let system = Specification::new(
        &compilation.with_spec(found.spec.clone()),
        SpecificationOptions::default(),
    );
    let model = system.as_ref().map_or(Model::Printed(None), Model::Plain);
    let mut page = Page::new(file, Origin::Prove, compilation.sources(), model);
    page.channels = channels;

    for state in &found.states {
        let mut step = page.describe(state, None);
        if state.step.is_none() && !found.starts_initially {
            step.text = Some("A state that may be unreachable".to_owned());
        }
        page.take(step, state);
    }
    for (name, value) in &found.constants {
        page.run.fact(name, value.to_string());
    }

    let mut outcome = page.failure(&found.failure, found.explanation.as_ref());
    outcome.summary = format!("{}: {}", proof.verdict, proof.summary);
    outcome.details.extend(
        proof
            .diagnostics
            .iter()
            .filter_map(|diagnostic| diagnostic.help.clone()),
    );
    page.run.finish(outcome)
}
