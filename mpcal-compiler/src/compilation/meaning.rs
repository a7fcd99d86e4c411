//! The queries of [`Compilation`] for the warnings that a verdict may not mean what the model's author expects.

use super::Compilation;
use crate::back::pluscal;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics, Severity};
use crate::front::check::{check_renamed_in_model, unchecked_initial_values};
use crate::ir::production;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::translated::TranslatedItem;
use crate::ir::trees::Trees;

impl Compilation {
    /// Returns the warnings that every verdict needs, even one that is reached on the model's translation.
    /// `evaluate` runs the checks that need the interpreter.
    #[must_use]
    pub fn verdict_warnings(&self, evaluate: impl FnOnce(&Self)) -> Vec<Diagnostic> {
        let _ = self.checkable_model();
        self.check_nodes();
        self.check_filters();
        evaluate(self);

        // An invariant that generated code cannot assert must not fail a check.
        if self.options.invariants.is_empty() {
            let _ = self.specialized();
        }

        // A plain algorithm is usually written only to be checked, and its build still fails.
        let is_plain = crate::syntax::has_plain_algorithm(self.sources.model());
        let mut warnings = self.diagnostics();
        warnings.retain(|warning| !is_plain || warning.code != Code::OverrideReach);
        warnings.retain(|warning| {
            matches!(
                warning.code,
                Code::AmbiguousReply
                    | Code::AnswerInOneStep
                    | Code::BuiltFilter
                    | Code::CallInOneStep
                    | Code::ContractAnnotation
                    | Code::ContractViolation
                    | Code::DroppedReply
                    | Code::EarlyExit
                    | Code::IgnoredAnnotation
                    | Code::InstantUse
                    | Code::RequestIndex
                    | Code::SplitVariable
                    | Code::UnassignedVariable
                    | Code::UncheckedCrash
                    | Code::UncheckedInitialValue
                    | Code::UncheckedLookup
                    | Code::UncheckedMember
                    | Code::UndeployedProcess
                    | Code::ImpossibleLabel
                    | Code::OverrideReach
                    | Code::RenamedName
            )
        });
        warnings
    }

    /// Reports each filter that a node would have to build although the checker only tests it.
    fn check_filters(&self) {
        self.memoize(&self.filter_check, |out| {
            let trees = self.normal()?;
            if !has_instance_and_filter(trees) {
                return None;
            }

            // Any other problem only keeps the model from being compiled to Rust.
            let mut found = Diagnostics::default();
            let typed = self
                .typed_apart(&mut found)
                .filter(|_| !found.has_errors())?;
            crate::back::rust::check_plan(&self.sources, &typed, &mut found);
            for error in found.iter().filter(|error| error.code == Code::BuiltFilter) {
                out.push(error.clone());
            }
            Some(())
        });
    }

    /// Returns the [generated code](Self::rust), and reports the ways in which its nodes may differ from the model.
    /// `check_contracts` evaluates the initial values that their text does not decide, if the caller has an interpreter.
    #[must_use]
    pub fn rust_for_nodes(&self, check_contracts: impl FnOnce(&Self)) -> Option<&str> {
        self.check_nodes();
        let rust = self.rust()?;
        let errors = unchecked_initial_values(&self.sources, self.model()?);
        if !errors.is_empty() {
            check_contracts(self);

            // This query has a result already if there is an interpreter.
            self.memoize(&self.contract_check, |out| {
                let help = "write the value as the contract does, or enable the feature `interpret` of `mpcal-build`";
                for error in errors {
                    out.push(error.help(help));
                }
                Some(())
            });
        }
        Some(rust)
    }

    /// Reports the checked formulas and the statements that use the written name of a renamed item.
    pub(super) fn refuse_renamings(&self, out: &mut Diagnostics) {
        if let Some(((file, modules), configuration)) = self.files().zip(self.configuration()) {
            let items = self.check_renamings();
            check_renamed_in_model(
                &self.sources,
                file,
                modules,
                configuration,
                items,
                Severity::Error,
                out,
            );
        }
    }

    /// Warns of the formulas that use the written name of a renamed item. Returns all items of the translation.
    pub fn check_renamings(&self) -> &[TranslatedItem] {
        let find = |out: &mut Diagnostics| {
            let (file, modules) = self.files()?;
            let items = pluscal::items(&self.sources, file, modules, self.normal()?)?;
            check_renamed_in_model(
                &self.sources,
                file,
                modules,
                self.configuration()?,
                &items,
                Severity::Warning,
                out,
            );
            Some(items)
        };
        self.memoize(&self.renamings, find)
            .ok()
            .map_or(&[], Vec::as_slice)
    }
}

/// Returns `false` if a model needs no check of its filters, which spares it type inference and planning.
fn has_instance_and_filter(Trees { model, normal }: &Trees) -> bool {
    let mut roots = production::algorithm(model, normal);
    roots.extend(model.operators.iter().map(|operator| &operator.body));
    roots.extend(&model.assumes);

    let mut is_filter = |e: &Expr| matches!(e.kind, ExprKind::Filter(..));
    let has_filter = roots.iter().any(|root| root.any(&mut is_filter));
    has_filter && model.processes.iter().any(|it| model.is_instance(it))
}
