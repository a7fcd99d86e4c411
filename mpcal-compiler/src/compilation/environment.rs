//! The queries of [`Compilation`] for the model with its environment steps, which the checker and the translations use.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::OnceLock;

use super::{Compilation, QueryResult};
use crate::back::pluscal::scope::FileScope;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::ir::normal::Normal;
use crate::ir::resolved::Model;
use crate::ir::trees::CheckableModel;
use crate::ir::trees::Trees;
use crate::middle::annotations::fair;
use crate::middle::environment::{BoundRemover, add_effect_tables, mark_fair_branches};
use crate::middle::unassigned::assert_assigned;

/// The cached results of this module's queries, which report no diagnostics of their own.
#[derive(Debug, Default)]
pub(super) struct EnvironmentQueries {
    normal: OnceLock<QueryResult<Trees>>,
    unbounded: OnceLock<QueryResult<(Trees, BTreeSet<String>)>>,
    checkable: OnceLock<QueryResult<CheckableModel>>,
}

impl Compilation {
    /// Returns the [normal form](Self::normal) with its environment steps.
    pub fn normal_with_environment(&self) -> Option<&Trees> {
        if self.scenario.unbounded_except.is_some() {
            return self.unbounded().map(|(trees, _)| trees);
        }

        let plain = self.normal()?;
        let has_steps =
            plain.model.may_have_environment_steps() && !self.scenario.omits_environment;
        let has_assertions = self.scenario.is_strict && self.has_unassigned_uses();
        if !has_steps && !has_assertions {
            return Some(plain);
        }

        let find = |_: &mut Diagnostics| {
            let mut trees = plain.clone();
            if has_assertions {
                assert_assigned(&mut trees.model, &mut trees.normal);
            }
            if has_steps {
                add_effect_tables(&mut trees, &self.free_names()?);
                self.add_environment_steps(&mut trees.model, &mut trees.normal)?;
            }
            Some(trees)
        };
        self.memoize(&self.environment.normal, find).ok()
    }

    /// Returns `true` if a node may stop at an unassigned variable, for which a search needs assertions.
    fn has_unassigned_uses(&self) -> bool {
        let mut warnings = self
            .normal
            .get()
            .into_iter()
            .flat_map(|result| result.diagnostics.iter());
        warnings.any(|warning| warning.code == Code::UnassignedVariable)
    }

    /// Returns the normal form with the markers of its fair branches, or `None` if it has no such branch. Warns of
    /// each `@fair` that has no effect.
    pub(super) fn with_fair_branches(&self, out: &mut Diagnostics) -> Option<Trees> {
        let model = &self.resolved().ok()?.model;
        let choices = fair::find(&self.sources, model, out);
        mark_fair_branches(model, &choices, &self.scenario, out)
    }

    /// Returns the input of the TLA+ translation: the [normal form with its environment
    /// steps](Self::normal_with_environment), and with the markers of its fair branches unless it is for a proof.
    pub(super) fn trees_for_tla(&self) -> Option<Cow<'_, Trees>> {
        let unmarked = self.normal_with_environment()?;

        // Normalizing the block has already reported the warnings.
        let marked = self.with_fair_branches(&mut Diagnostics::default());
        let Some(mut trees) = marked.filter(|_| self.scenario.unbounded_except.is_none()) else {
            return Some(Cow::Borrowed(unmarked));
        };

        if self.scenario.is_strict {
            assert_assigned(&mut trees.model, &mut trees.normal);
        }
        if !self.scenario.omits_environment {
            add_effect_tables(&mut trees, &self.free_names()?);
            self.add_environment_steps(&mut trees.model, &mut trees.normal)?;
        }
        Some(Cow::Owned(trees))
    }

    /// Returns `true` if `@fair` applies to a branch. Only the TLA+ translation has that fairness.
    #[must_use]
    pub fn has_fair_branches(&self) -> bool {
        let find = || self.with_fair_branches(&mut Diagnostics::default());
        self.normal().is_some() && super::on_stack(&self.options, find).is_some()
    }

    /// Returns `true` if the verdict on a configured property may depend on [fair branches](Self::has_fair_branches).
    #[must_use]
    pub fn needs_fair_branches(&self) -> bool {
        let depends_on_fairness = |CheckableModel { model, .. }: &CheckableModel| {
            let properties = model.questions.as_ref();
            properties.is_some_and(|properties| !properties.are_safety_properties(model))
        };
        self.has_fair_branches() && self.checkable_model().is_some_and(depends_on_fairness)
    }

    /// Returns `true` if the checker adds steps for the environment, which generated code lacks.
    #[must_use]
    pub fn has_environment_steps(&self) -> bool {
        self.normal_with_environment()
            .is_some_and(|trees| trees.model.environment.variables().next().is_some())
    }

    /// Returns `true` if the model applies `Effect`. Only the TLA+ translation has the steps in which its calls land.
    #[must_use]
    pub fn has_effects(&self) -> bool {
        self.model()
            .is_some_and(|model| model.worlds().next().is_some())
    }

    /// Reports an `Effect` whose landings the scenario cannot have, and returns `None` if there is one.
    pub(super) fn check_landings(&self, out: &mut Diagnostics) -> Option<()> {
        let model = &self.normal()?.model;
        let Some(used) = model.effect_uses().first().copied() else {
            return Some(());
        };

        let clause = model.mapping_macros[used.mapping.index()].span;
        let error = |message| Diagnostic::error(Code::StandardMapping, clause, message);
        if self.scenario.unbounded_except.is_some() {
            out.push(
                error("a proof cannot cover `Effect`")
                    .because("the translation bounds the calls that may land late")
                    .help("check the model with `verify`, or map the variable via `Call` to prove the invariants that do not read the world"),
            );
        } else if self.scenario.omits_environment {
            out.push(
                error("an instance of this model lacks the variables of `Effect`")
                    .because("calls cannot land late without them")
                    .help("declare all variables of the translation before the instance, or check the model itself"),
            );
        } else {
            return Some(());
        }
        None
    }

    /// Returns `true` if the checker adds assertions for the macros' contracts, which generated code lacks.
    #[must_use]
    pub fn has_guarded_reads(&self) -> bool {
        self.normal_with_environment()
            .is_some_and(|trees| !trees.model.environment.guarded_reads.is_empty())
    }

    /// Returns the model for a proof and its remaining bounds, if the scenario asks for one.
    pub fn unbounded(&self) -> Option<&(Trees, BTreeSet<String>)> {
        let pins = self.scenario.unbounded_except.as_ref()?;
        let find = |_: &mut Diagnostics| {
            let mut trees = self.normal()?.clone();
            let mut remover = BoundRemover {
                sources: &self.sources,
                pins,
                remaining: BTreeSet::new(),
            };

            remover.widen_choices(&mut trees);
            if !self.scenario.omits_environment {
                self.add_environment_steps(&mut trees.model, &mut trees.normal)?;
            }
            remover.widen_links(&mut trees);
            Some((trees, remover.remaining))
        };
        self.memoize(&self.environment.unbounded, find).ok()
    }

    /// Returns the [checkable model](Self::checkable_model) with its environment steps and its assertions, or `None` if
    /// it needs none.
    pub fn checkable_with_environment(&self) -> Option<&CheckableModel> {
        if !self.has_environment_steps() && !self.has_guarded_reads() && !self.has_unassigned_uses()
        {
            return None;
        }

        let find = |out: &mut Diagnostics| {
            let operators = self.configuration()?.checked_operators(out);
            let CheckableModel {
                mut model,
                mut normal,
                mut names,
            } = self.with_properties(&operators, out)?;

            assert_assigned(&mut model, &mut normal);
            self.add_environment_steps(&mut model, &mut normal)?;
            names.variables.extend(
                model
                    .environment
                    .variables()
                    .map(|added| model.variable(added).name),
            );
            crate::middle::specialize::specialize(&mut model, &mut normal);
            Some(CheckableModel {
                model,
                normal,
                names,
            })
        };
        self.memoize(&self.environment.checkable, find).ok()
    }

    fn add_environment_steps(&self, model: &mut Model, normal: &mut Normal) -> Option<()> {
        // Random walks check liveness too, which assumes that the faults end.
        let may_check_liveness = match &model.questions {
            Some(properties) => properties.may_have_liveness(),
            None => self
                .configuration()
                .is_some_and(|configuration| configuration.has_property()),
        };
        let mut scenario = self.scenario.clone();
        scenario.has_endless_faults &= !may_check_liveness;

        crate::middle::environment::add_steps(
            &self.sources,
            model,
            normal,
            &scenario,
            &self.free_names()?,
        );
        Some(())
    }

    /// Returns the test for the names that the surrounding module leaves to added variables.
    pub(super) fn free_names(&self) -> Option<impl Fn(&str) -> bool + use<>> {
        let (file, modules) = self.files()?;
        let scope = FileScope::new(&self.sources, &file.module, modules, &file.block);

        // A mere mention does not take a name, so that a `VIEW` or a hand-written action can use the added variables.
        Some(move |name: &str| {
            scope.clash(name).is_none() && !scope.bound_in_define.contains_key(name)
        })
    }
}
