//! The diagnosis of a verdict as text and as JSON: the explanation of a violated invariant, and the vacuity findings.

use mpcal_check::{Excerpt, Explanation, ExplanationStep, Vacuity, VacuityFinding};
use mpcal_compiler::diagnostic::count_of;
use mpcal_values::Value;
use serde_json::{Value as Json, json};

/// The number of findings of one kind that the text lists.
const MAX_LISTED: usize = 10;

/// Returns the lines for the findings and the open questions, which are none if there is nothing to say.
pub(super) fn vacuity_text(
    Vacuity {
        findings,
        undecided,
        ..
    }: &Vacuity,
    noun: &str,
) -> String {
    let mut text = String::new();
    if !findings.is_empty() {
        text += &format!("{}:\n", count_of(findings.len(), noun));
    }
    for alike in findings.chunk_by(|one, other| one.kind == other.kind) {
        text.extend(
            alike
                .iter()
                .take(MAX_LISTED)
                .map(|finding| format!("    {finding}\n")),
        );
        if alike.len() > MAX_LISTED {
            text += &format!(
                "    and {} more of this kind, which `--message-format json` lists\n",
                alike.len() - MAX_LISTED
            );
        }
    }
    text.extend(
        undecided
            .iter()
            .map(|question| format!("not checked for vacuity: {question}\n")),
    );
    text
}

pub(super) fn vacuity_json(
    Vacuity {
        findings,
        undecided,
        ..
    }: &Vacuity,
) -> Json {
    let finding = |finding: &VacuityFinding| json!({ "kind": finding.kind.name(), "name": finding.name, "message": finding.message, "source": source(&finding.excerpt) });
    json!({ "findings": findings.iter().map(finding).collect::<Json>(), "undecided": undecided })
}

pub(in crate::cli) fn explanation_json(Explanation { steps, values, .. }: &Explanation) -> Json {
    let step = |step: &ExplanationStep| {
        json!({
            "kind": step.kind,
            "number": step.number,
            "source": source(&step.excerpt),
            "holds": step.holds,
            "bindings": named(&step.bindings),
            "values": named(&step.values),
        })
    };
    json!({ "steps": steps.iter().map(step).collect::<Json>(), "values": named(values) })
}

fn source(
    Excerpt {
        file,
        line,
        column,
        text,
        ..
    }: &Excerpt,
) -> Json {
    json!({ "path": file, "line": line, "column": column, "text": text })
}

pub(in crate::cli) fn named(values: &[(String, Value)]) -> Json {
    values
        .iter()
        .map(|(name, value)| json!({ "name": name, "value": value.to_string() }))
        .collect()
}

/// Returns the line that names the fastest-growing variables, if there are any.
pub(super) fn growth_text(growing: &[(String, [u64; 2])]) -> String {
    let describe =
        |(name, [early, latest]): &(String, [u64; 2])| format!("{name} (size {early} to {latest})");
    let listed: Vec<_> = growing.iter().take(MAX_LISTED).map(describe).collect();
    match listed.is_empty() {
        true => String::new(),
        false => format!("still growing: {}\n", listed.join(", ")),
    }
}
