//! The queries of [`Compilation`] that apply a [`Scenario`] to the translations.

use std::borrow::Cow;

use super::Compilation;
use crate::back::tla::Crashes;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::front::check::{
    leaves_out_crashes, warn_crashed_views, warn_exceeded_capacities, warn_restarted_links,
};
use crate::front::crashes::annotated_count;
use crate::ir::contract::CrashRule;
use crate::ir::normal::Normal;
use crate::ir::resolved::Model;
use crate::ir::scenario::Scenario;
use crate::ir::storage::{Delivery, ProcessStorage};
use crate::ir::trees::Trees;
use crate::middle::environment::apply_scenario;

impl Compilation {
    /// Sets the conditions that the translations add to the model. Results that are already cached do not change, so
    /// call this method first.
    #[must_use]
    pub fn with_scenario(mut self, scenario: Scenario) -> Self {
        if let Some(parsed) = &mut self.parsed.value {
            parsed.configuration.omit(&scenario.omitted_sections);
        }
        Self { scenario, ..self }
    }

    /// Returns the number of node crashes that checks and translations have, or `None` if they have none by default.
    ///
    /// That is the [requested number](Self::requested_crashes). Without one, it is 1 for a model that is meant to
    /// survive crashes, unless its crash branches model all that a crash does.
    #[must_use]
    pub fn crash_count(&self) -> Option<u8> {
        self.requested_crashes().or_else(|| {
            let Trees { model, normal } = self.normal()?;
            super::on_stack(&self.options, || self.default_crashes(model, normal))
        })
    }

    /// Returns the number of node crashes that the scenario asks for, or else the `@crashes` annotation of the
    /// configuration or the model, raised to the number of lost disks. Returns `None` if there is no such number.
    #[must_use]
    pub fn requested_crashes(&self) -> Option<u8> {
        self.scenario.crashes.or_else(|| {
            let annotated = self.annotated_crashes();
            annotated.max(self.scenario.implied_crashes())
        })
    }

    /// Returns `true` if the configuration, or else the model, says `@crashes: 0`. The scenario has no influence on that.
    #[must_use]
    pub fn never_restarts(&self) -> bool {
        self.annotated_crashes() == Some(0)
    }

    /// Returns `Some(1)` if a check without node crashes would miss a behaviour that the model is meant to survive.
    fn default_crashes(&self, model: &Model, normal: &Normal) -> Option<u8> {
        let mut restarted_links = Diagnostics::default();
        warn_restarted_links(model, &mut restarted_links);

        let mut resolution_warnings = self.resolved().diagnostics.iter();
        let keeps_variable = resolution_warnings.any(|warning| warning.code == Code::Restart);

        let is_needed = restarted_links.len() > 0
            || keeps_variable
            || self.imports_crashing_library()
            || leaves_out_crashes(model, normal);
        let has_node = model.processes.iter().any(|it| model.is_instance(it));
        (is_needed && has_node).then_some(1)
    }

    /// Returns `true` if the model imports a library that is itself checked with crashes.
    fn imports_crashing_library(&self) -> bool {
        let files = self.files().into_iter();
        let mut headers = files.flat_map(|(file, _)| &file.block.linkage.modules);
        headers.any(|header| {
            let library = self.sources.file(*header);
            annotated_count(library).is_some_and(|count| count > 0)
        })
    }

    fn annotated_crashes(&self) -> Option<u8> {
        let path = self.options.configuration.as_ref().map(|file| &file.path);
        let configuration = self.sources.files().find(|file| Some(&file.path) == path);

        let in_model = annotated_count(self.sources.model());
        configuration.and_then(annotated_count).or(in_model)
    }

    /// Warns of the crashes that a check of the model leaves out. `out` has the warnings about its sets of messages.
    pub(super) fn check_crashes(&self, model: &Model, normal: &Normal, out: &mut Diagnostics) {
        let requested = self.requested_crashes();
        match requested.or_else(|| self.default_crashes(model, normal)) {
            None => {}
            Some(0) => warn_restarted_links(model, out),
            Some(_) => {
                crate::front::check::warn_volatile_resources(model, normal, out);
                warn_exceeded_capacities(model, normal, out);

                let notices_smaller_view = out.iter().any(|warning| {
                    matches!(warning.code, Code::NonMonotonicGuard | Code::WholeSetValue)
                });
                if notices_smaller_view && let Some(configuration) = self.configuration() {
                    warn_crashed_views(model, configuration, out);
                }
            }
        }
    }

    /// Returns the model that the translations print, and its crashes if it has any.
    pub fn translated_trees(
        &self,
        out: &mut Diagnostics,
    ) -> Option<(Cow<'_, Trees>, Option<Crashes<'_>>)> {
        self.in_scenario(Cow::Borrowed(self.normal_with_environment()?), out)
    }

    /// Adapts `trees`, which have their environment steps, to the scenario. Also returns the input of the crash action.
    pub(super) fn in_scenario<'c>(
        &'c self,
        mut trees: Cow<'c, Trees>,
        out: &mut Diagnostics,
    ) -> Option<(Cow<'c, Trees>, Option<Crashes<'c>>)> {
        let count = self.crash_count().unwrap_or(0);
        if count == 0 && self.scenario.capacities.is_empty() {
            return Some((trees, None));
        }

        let Trees { model, normal } = self.normal()?;
        let storage = ProcessStorage::of_instances(model, normal);
        if storage.is_empty() {
            out.push(
                Diagnostic::error(
                    Code::Restart,
                    self.files()?.0.block.name.span,
                    "the model has no node that could crash",
                )
                .because("only instances of archetypes run on nodes")
                .help("check it without crashes, or turn its processes into archetypes"),
            );
            return None;
        }

        let lost_disk_count = self.scenario.lost_disks.min(count);
        let mut storage_without_disks = Vec::new();
        if lost_disk_count > 0 {
            refuse_durable_resources(model, &storage, out)?;
            if self.scenario.unbounded_except.is_some() {
                refuse_durable_links(model, &storage, out)?;
            }

            let instances = ProcessStorage::of_instances(model, normal);
            storage_without_disks.extend(instances.into_iter().map(ProcessStorage::without_disk));
        }

        let scenario = Scenario {
            crashes: Some(count),
            ..self.scenario.clone()
        };
        let variables = apply_scenario(trees.to_mut(), &storage, &scenario, &self.free_names()?);
        let nodes = self.scenario.nodes.as_deref();
        Some((
            trees,
            variables.map(|variables| Crashes {
                count,
                lost_disk_count,
                is_unbounded: self.scenario.unbounded_except.is_some(),
                variables,
                storage,
                storage_without_disks,
                normal,
                nodes,
            }),
        ))
    }

    /// Warns if TLC would check a translation under a `VIEW` that may lack the added variables for crashes or effects.
    pub(super) fn check_view(&self, model: &Model, has_crashes: bool, out: &mut Diagnostics) {
        let entries = self
            .configuration()
            .into_iter()
            .flat_map(|configuration| &configuration.named);
        let is_missing = |name: &&str| {
            !self.sources.files().any(|file| {
                crate::syntax::tokens_of(file)
                    .iter()
                    .any(|token| file.slice(token.span) == *name)
            })
        };

        for view in entries.filter(|entry| entry.keyword == "VIEW") {
            let mut warn = |code, hidden: &str, name: &str| {
                let message = format!("this view can hide {hidden} from TLC");
                let help =
                    format!("add `{name}` to the view, or use `mpcal-build verify`, which adds it");
                out.push(Diagnostic::warning(code, view.span, message).help(help));
            };
            if has_crashes && is_missing(&"crashesLeft") {
                warn(Code::UncheckedCrash, "the crashes", "crashesLeft");
            }

            let effects = model.environment.effects.iter();
            let tables = effects.flat_map(|it| [it.pending, it.results, it.orphans]);
            let mut names = tables.map(|id| &*model.variable(id).name);
            if let Some(name) = names.find(is_missing) {
                warn(Code::Configuration, "the effects of calls", name);
            }
        }
    }
}

/// Reports each resource of the program that is durable by its contract, and returns `None` if there is one. Its macro
/// does not say which part of the variable is on which disk.
fn refuse_durable_resources(
    model: &Model,
    storage: &[ProcessStorage<'_>],
    out: &mut Diagnostics,
) -> Option<()> {
    let mut outcome = Some(());
    for instance in storage {
        for id in instance.custom_resources(model, Some(CrashRule::Keeps)) {
            let mapping = &model.mapping_macros[id.index()];
            let message = format!("the checker cannot lose the disk of `{}`", mapping.name);
            out.push(
                Diagnostic::error(Code::Restart, instance.process.span, message)
                    .because("this process uses that macro, whose contract has `crash: keeps` but does not say what a lost disk does")
                    .help("remove `--lost-disks`, and set `lost_data = \"stop\"` in the cluster file"),
            );
            outcome = None;
        }
    }
    outcome
}

/// Reports a durable link in a proof with lost disks, and returns `None` if there is one. Its late messages are told
/// apart by the number of crashes left, which a proof does not count.
fn refuse_durable_links(
    model: &Model,
    storage: &[ProcessStorage<'_>],
    out: &mut Diagnostics,
) -> Option<()> {
    let mut globals = model.globals.iter().copied();
    let is_durable =
        |link: &_| ProcessStorage::delivery_of(storage, *link) == Some(Delivery::Durable);
    let Some(link) = globals.find(is_durable).map(|id| model.variable(id)) else {
        return Some(());
    };

    let message = format!(
        "a proof cannot lose the disks of the durable link `{}`",
        link.name
    );
    out.push(
        Diagnostic::error(Code::Restart, link.span, message)
            .help("check a bounded number of losses with `verify --lost-disks N`"),
    );
    None
}
