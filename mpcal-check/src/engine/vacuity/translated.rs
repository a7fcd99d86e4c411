//! Findings about a translation, restated in the words of the model as it was written.
//!
//! A translation has a copy of a statement for each use of its macro, procedure or archetype. The source map identifies
//! the copies, and a written branch counts as taken if any copy is.

use std::rc::Rc;

use foldhash::{HashMap, HashSet};
use mpcal_compiler::{Sources, Span};
use mpcal_eval::Probes;
use mpcal_eval::spec::{Builtin, Location, Spec, Term, TermKind};
use mpcal_exec::ProcessMap;
use mpcal_values::Value;

use super::{Vacuity, VacuityFinding, VacuityKind};
use crate::engine::excerpt::{Excerpt, span};

/// A file, a line and a column.
type Position = (String, usize, usize);

/// The identity of a written branch, which all of its copies share.
#[derive(Clone, PartialEq, Eq, Hash)]
enum WrittenBranch {
    /// The file and the range of an `if` statement's condition, and the value that selects the branch.
    If(String, [u32; 2], bool),
    /// The positions of all arms of an `either` statement, and the index of the branch.
    Either(Rc<[Position]>, usize),
}

/// One copy of a written branch.
struct TranslatedBranch<'s> {
    written: WrittenBranch,
    /// The name of the top-level definition that contains the copy.
    action: &'s str,
    /// The condition of an `if`, or the first statement of an arm, if it has one.
    excerpt: Option<Excerpt>,
}

impl Vacuity {
    /// Restates the findings in the translated parts of `spec`. They keep their spans, by which callers identify them.
    /// With a `map`, they name labels instead of actions.
    pub(crate) fn restate(
        &mut self,
        spec: &Spec,
        sources: &Sources,
        probes: &Probes,
        map: Option<&ProcessMap>,
    ) {
        if self.findings.is_empty() {
            return;
        }

        let branches = translated_branches(spec, sources);
        let mut settled: HashSet<_> = probes
            .taken_branches()
            .filter_map(|location| Some(&branches.get(&location)?.written))
            .collect();

        self.findings.retain_mut(|finding| {
            let translated @ Span { start, end } = finding.excerpt.span;
            if !is_translated(translated, sources) {
                return true;
            }

            let location = Location { start, end };
            finding.excerpt = Excerpt::written(sources, location);
            let is_branch = finding.kind == VacuityKind::Branch;
            let Some(branch) = branches.get(&location).filter(|_| is_branch) else {
                return true;
            };

            branch.restate(finding, map);
            finding.excerpt.span = translated;
            settled.insert(&branch.written)
        });
    }
}

impl TranslatedBranch<'_> {
    fn restate(&self, finding: &mut VacuityFinding, map: Option<&ProcessMap>) {
        let (preposition, owner) = match map.and_then(|map| map.origin(self.action)) {
            Some((_, label)) => ("at", label),
            None => ("in", self.action),
        };
        let claim = match (&self.excerpt, &self.written) {
            (None, _) => "a branch without a statement is never taken".to_owned(),
            (Some(Excerpt { text, .. }), WrittenBranch::If(.., holds)) => {
                let holds = Value::Bool(*holds);
                format!("no step is taken with this condition {holds}: {text}")
            }
            (Some(Excerpt { text, .. }), WrittenBranch::Either(..)) => {
                format!("this branch is never taken: {text}")
            }
        };

        finding.name = owner.to_owned();
        finding.message = format!("{preposition} {owner}, {claim}");
        if let Some(excerpt) = &self.excerpt {
            finding.excerpt.clone_from(excerpt);
        }
    }
}

fn is_translated(span: Span, sources: &Sources) -> bool {
    sources.origin(span).1 != span
}

fn position(excerpt: &Excerpt) -> Position {
    (excerpt.file.clone(), excerpt.line, excerpt.column)
}

/// Returns the branches in the translated parts of `spec`, by their locations.
fn translated_branches<'s>(
    spec: &'s Spec,
    sources: &Sources,
) -> HashMap<Location, TranslatedBranch<'s>> {
    let mut branches = HashMap::default();
    for definition in &spec.definitions {
        let mut pending = vec![&definition.body];
        while let Some(term) = pending.pop() {
            term.each_child(|child| pending.push(child));
            for (arm, written, excerpt) in arms(term, sources) {
                let branch = TranslatedBranch {
                    written,
                    action: &definition.name,
                    excerpt,
                };
                branches.insert(arm.location, branch);
            }
        }
    }
    branches
}

/// Returns the arms of `term` if it is a translated `IF` or disjunction, each with its identity and its excerpt.
fn arms<'s>(term: &'s Term, sources: &Sources) -> Vec<(&'s Term, WrittenBranch, Option<Excerpt>)> {
    let TermKind::Builtin(operator @ (Builtin::If | Builtin::Or), operands) = &term.kind else {
        return Vec::new();
    };
    if !is_translated(span(term.location), sources) {
        return Vec::new();
    }

    if let (Builtin::If, [condition, then, otherwise]) = (operator, &operands[..]) {
        let (file, Span { start, end }) = sources.origin(span(condition.location));
        let excerpt = Excerpt::written(sources, condition.location);
        let branch = |(arm, holds)| {
            let written = WrittenBranch::If(file.path.to_string(), [start, end], holds);
            (arm, written, Some(excerpt.clone()))
        };
        return [(then, true), (otherwise, false)].map(branch).into();
    }

    let excerpts: Vec<_> = operands
        .iter()
        .map(|arm| first_statement(arm, sources))
        .collect();
    let mut positions: Vec<_> = excerpts.iter().flatten().map(position).collect();
    if positions.is_empty() {
        positions.push(position(&Excerpt::written(sources, term.location)));
    }

    let positions: Rc<[_]> = positions.into();
    let branch =
        |(at, (arm, excerpt))| (arm, WrittenBranch::Either(positions.clone(), at), excerpt);
    operands
        .iter()
        .zip(excerpts)
        .enumerate()
        .map(branch)
        .collect()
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
