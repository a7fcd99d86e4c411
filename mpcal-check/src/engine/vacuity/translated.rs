//! Findings about a translation, restated in the words of the model as it was written.

use mpcal_compiler::{Sources, Span};
use mpcal_eval::spec::{Builtin, Location, Spec, Term, TermKind};
use mpcal_values::Value;

use super::{Vacuity, VacuityFinding, VacuityKind};
use crate::engine::excerpt::Excerpt;

impl Vacuity {
    /// Restates the findings in the translated parts of `spec`. They keep their spans, by which callers identify them.
    pub(crate) fn restate(&mut self, spec: &Spec, sources: &Sources) {
        for finding in &mut self.findings {
            let span @ Span { start, end } = finding.excerpt.span;
            if sources.origin(span).1 == span {
                continue;
            }

            let location = Location { start, end };
            finding.excerpt = Excerpt::written(sources, location);
            if finding.kind == VacuityKind::Branch {
                let bodies = spec.definitions.iter().map(|definition| &definition.body);
                restate_branch(finding, find_branch(bodies, location), sources);
                finding.excerpt.span = span;
            }
        }
    }
}

/// Returns the branch at `location`, after the term that selects it.
fn find_branch<'s>(
    roots: impl Iterator<Item = &'s Term>,
    location: Location,
) -> Option<(&'s Term, &'s Term)> {
    let mut pending = Vec::from_iter(roots);
    let mut found = None;
    while let Some(parent) = pending.pop().filter(|_| found.is_none()) {
        parent.each_child(|child| match child.location == location {
            true => found = Some((parent, child)),
            false => pending.push(child),
        });
    }
    found
}

fn restate_branch(finding: &mut VacuityFinding, found: Option<(&Term, &Term)>, sources: &Sources) {
    let owner = &finding.name;
    finding.message = format!("in {owner}, a branch without a statement is never taken");
    let Some((parent, branch)) = found else {
        return;
    };

    if let TermKind::Builtin(Builtin::If, operands) = &parent.kind {
        finding.excerpt = Excerpt::written(sources, operands[0].location);
        let holds = Value::Bool(std::ptr::eq(branch, &operands[1]));
        let condition = &finding.excerpt.text;
        finding.message =
            format!("in {owner}, no step is taken with this condition {holds}: {condition}");
    } else if let Some(first) = first_statement(branch, sources) {
        finding.excerpt = first;
        let text = &finding.excerpt.text;
        finding.message = format!("in {owner}, this branch is never taken: {text}");
    }
}

/// Returns the first text of the model that `branch` was generated from.
fn first_statement(branch: &Term, sources: &Sources) -> Option<Excerpt> {
    // Bullets and `UNCHANGED` map to the enclosing label, as does the space before the branch.
    let end = branch.location.start;
    let label = Excerpt::written(
        sources,
        Location {
            start: end - 1,
            end,
        },
    );
    let position = |at: &Excerpt| (at.file.clone(), at.line, at.column);

    let mut pending = vec![branch];
    while let Some(term) = pending.pop() {
        let excerpt = Excerpt::written(sources, term.location);
        if position(&excerpt) != position(&label) {
            return Some(excerpt);
        }

        let children = pending.len();
        term.each_child(|child| pending.push(child));
        pending[children..].reverse();
    }
    None
}
