//! The actions and fairness conditions of the branches of an `either` with the annotation `@fair`.
//!
//! `WF` of a branch would assume nothing if the process leaves the label between its steps, and `SF` would assume more
//! than a node provides. Each label therefore gets this condition, with one conjunct for each branch:
//!
//! ```text
//! []<><<wait>>_vars => []<><<waitBranch1 \/ sendRival1 \/ (pc = "wait" /\ ~ENABLED <<waitBranch1>>_vars)>>_vars
//! ```

use std::collections::HashMap;

use super::crashes::free_name;
use super::fairness::reachable_procedures;
use super::formula::TlaFormula;
use super::{ActionContext, Translator};
use crate::back::pluscal::lower::{LoweredAlgorithm, LoweredProcess};
use crate::back::pluscal::pretty::{group, FILL};
use crate::back::pluscal::scope::FileScope;
use crate::base::symbol::Symbol;
use crate::ir::environment::Marker;
use crate::ir::normal::Section;
use crate::middle::environment::paths_through;
use crate::syntax::ast::Fairness;

/// The parts of sections that the conditions mention, and the conditions' branches.
#[derive(Default)]
pub(super) struct FairActions {
    /// The parts of each section, by its label.
    parts: HashMap<Symbol, Vec<Part>>,
    /// The fair branches of each section of a process, by its label.
    branches: HashMap<Symbol, Vec<Branch>>,
}

/// An action that has only the paths of a section that pass a marker.
pub(super) struct Part {
    pub(super) name: String,
    pub(super) section: Section,
    marker: Marker,
}

/// The names of the actions of a fair branch.
struct Branch {
    name: String,
    /// The rivals, each with `true` if it is in a procedure.
    rivals: Vec<(String, bool)>,
}

/// Returns the actions for the fair branches of `lowered`.
pub(super) fn actions(lowered: &LoweredAlgorithm, scope: &FileScope) -> FairActions {
    let mut actions = FairActions::default();
    for branch in &lowered.model.environment.fair_branches {
        for (process, declared) in lowered.processes.iter().zip(&lowered.model.processes) {
            if declared.archetype != branch.archetype || process.fairness == Fairness::Unfair {
                continue;
            }

            let mut add =
                |section, marker, noun| actions.add(lowered, scope, section, marker, noun);
            let section = &process.sections[branch.section];
            let Some(name) = add(section, branch.start, "Branch") else {
                continue;
            };

            let own = process.sections.iter().map(|section| (section, false));
            let called = reachable_procedures(lowered, &process.sections)
                .into_iter()
                .flat_map(|n| &lowered.procedures[n].sections)
                .map(|section| (section, true));

            let mut rivals = Vec::new();
            for (other, is_called) in own.chain(called) {
                let names = branch
                    .rivals
                    .iter()
                    .filter_map(|it| add(other, *it, "Rival"));
                rivals.extend(names.map(|name| (name, is_called)));
            }

            let branches = actions.branches.entry(section.label).or_default();
            branches.push(Branch { name, rivals });
        }
    }
    actions
}

impl FairActions {
    pub(super) fn parts_of(&self, label: Symbol) -> &[Part] {
        self.parts.get(&label).map_or(&[], Vec::as_slice)
    }

    /// Returns the name of the part of `section` that passes `marker`, or `None` if no path does.
    fn add(
        &mut self,
        lowered: &LoweredAlgorithm,
        scope: &FileScope,
        section: &Section,
        marker: Marker,
        noun: &str,
    ) -> Option<String> {
        // Several processes can call one procedure.
        let parts = self.parts_of(section.label);
        if let Some(known) = parts.iter().find(|part| part.marker == marker) {
            return Some(known.name.clone());
        }

        let block = paths_through(&lowered.model, &section.block, marker)?;
        let is_new = |name: &String| self.parts.values().flatten().all(|part| part.name != *name);
        let name = (1..)
            .map(|number| free_name(lowered, scope, &format!("{}{noun}{number}", section.label)))
            .find(is_new)?;

        self.parts.entry(section.label).or_default().push(Part {
            name: name.clone(),
            section: Section { block, ..*section },
            marker,
        });
        Some(name)
    }
}

impl Translator<'_> {
    /// Returns the conditions for the fair branches of `process`. `id` is the argument of a procedure's action.
    pub(super) fn branch_conditions(
        &self,
        process: &LoweredProcess,
        actor: &ActionContext,
        id: &str,
    ) -> Vec<TlaFormula> {
        let parameter = actor.parameter;
        let mut conditions = Vec::new();

        for section in &process.sections {
            let label = section.label;
            let Some(branches) = self.fair_actions.branches.get(&label) else {
                continue;
            };
            let (step, is_at_label) = if self.has_pc {
                (label, format!("pc{} = \"{label}\" /\\ ", actor.index))
            } else {
                (process.name, String::new())
            };

            let gets_turns = |Branch { name, rivals }: &Branch| {
                let mut reasons = vec![format!("{name}{parameter}")];
                reasons.extend(rivals.iter().map(|(rival, is_called)| {
                    format!("{rival}{}", if *is_called { id } else { parameter })
                }));
                reasons.push(format!(
                    "({is_at_label}~ENABLED <<{name}{parameter}>>_vars)"
                ));

                let any = group(reasons.join(&format!("{FILL}\\/ ")));
                TlaFormula::plain(format!("[]<><<{any}>>_vars"))
            };
            conditions.push(TlaFormula::Or(vec![
                TlaFormula::plain(format!("~[]<><<{step}{parameter}>>_vars")),
                TlaFormula::all(branches.iter().map(gets_turns).collect()),
            ]));
        }
        conditions
    }
}
