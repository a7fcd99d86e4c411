//! The query of [`Compilation`] for the model that explains the states of its translation.

use super::Compilation;
use crate::base::diagnostic::Diagnostics;
use crate::ir::resolved::{Role, VariableId};
use crate::ir::scenario::Scenario;
use crate::ir::storage::ProcessStorage;
use crate::ir::trees::{CheckableModel, Trees};
use crate::middle::environment::{add_effect_tables, add_steps, apply_scenario};
use crate::middle::specialize::specialize;
use crate::middle::unassigned::assert_assigned;

/// A model whose processes have the variables and the steps that they have in the translation.
pub struct ViewedModel {
    pub checkable: CheckableModel,
    /// The variable that counts the remaining crashes.
    pub crash_budget: Option<VariableId>,
    /// `false` if the configured specification has steps or fairness conditions that the model cannot express.
    pub has_specification: bool,
}

impl Compilation {
    /// Returns `true` if there are crashes, link capacities or effects, which a search takes from the translation.
    #[must_use]
    pub fn needs_translation(&self) -> bool {
        self.crash_count().is_some_and(|count| count > 0)
            || !self.scenario.capacities.is_empty()
            || self.has_effects()
    }

    /// Returns `true` if a tail call leaves parameters in the state, which only the translation has exactly.
    #[must_use]
    pub fn leaves_parameters(&self) -> bool {
        self.normal()
            .is_some_and(|trees| trees.normal.leaking_tail_call(&trees.model).is_some())
    }

    /// Returns `true` if the archetypes are checked with a view, or with a specification that adds to their own.
    #[must_use]
    pub fn may_replace_behaviour(&self) -> bool {
        let Some((configuration, checkable)) = self.configuration().zip(self.checkable_model())
        else {
            return false;
        };

        let has_view = configuration
            .named
            .iter()
            .any(|entry| entry.keyword == "VIEW");
        let properties = checkable.model.questions.as_ref();
        let specification = properties.and_then(|properties| properties.specification.as_ref());
        has_view
            || specification.is_some_and(|added| {
                !(added.initially.is_empty() && added.idle.is_empty() && added.fair.is_empty())
            })
    }

    /// Returns the model with its environment steps and its scenario. The caller provides a large stack.
    ///
    /// The properties are left out, because they may use names that only the translation defines.
    pub fn viewed_model(&self) -> Option<ViewedModel> {
        let configuration = self.configuration()?;
        let resolve = |operators: &[_]| {
            let mut out = Diagnostics::default();
            let resolved = self.with_properties(operators, &mut out);
            resolved.filter(|_| !out.has_errors())
        };

        let mut behaviour = configuration.checked_operators(&mut Diagnostics::default());
        behaviour
            .retain(|(role, ..)| matches!(role, Role::Specification | Role::Init | Role::Next));
        let specified = resolve(&behaviour);
        let has_specification = specified.is_some();
        let CheckableModel {
            model,
            normal,
            names,
        } = specified.or_else(|| resolve(&[]))?;

        let scenario = Scenario {
            crashes: self.crash_count(),
            has_endless_faults: self.scenario.has_endless_faults && !configuration.has_property(),
            ..self.scenario.clone()
        };
        let written = Trees { model, normal };
        let storage = ProcessStorage::of_instances(&written.model, &written.normal);
        let is_free = self.free_names()?;

        let mut trees = written.clone();
        assert_assigned(&mut trees.model, &mut trees.normal);
        add_effect_tables(&mut trees, &is_free);
        add_steps(
            &self.sources,
            &mut trees.model,
            &mut trees.normal,
            &scenario,
            &is_free,
        );
        let crashes = apply_scenario(&mut trees, &storage, &scenario, &is_free);

        let Trees {
            mut model,
            mut normal,
        } = trees;
        specialize(&mut model, &mut normal);
        Some(ViewedModel {
            checkable: CheckableModel {
                model,
                normal,
                names,
            },
            crash_budget: crashes.map(|variables| variables.left),
            has_specification,
        })
    }
}
