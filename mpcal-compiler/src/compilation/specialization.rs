//! The queries of [`Compilation`] for the specialized form, from which types and Rust are derived.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use super::Compilation;
use crate::back::pluscal;
use crate::base::diagnostic::Diagnostics;
use crate::base::edition::Edition;
use crate::base::symbol::Symbol;
use crate::front::resolve::warn_specialized_values;
use crate::ir::resolved::{Argument, Process};
use crate::ir::translated::RefArgument;
use crate::ir::trees::Trees;
use crate::middle::erase::erase_history;
use crate::middle::infer::TypedModel;
use crate::middle::specialize::specialize;

impl Compilation {
    /// Types each use of an operator separately, so that the operator does not merge the record and enum types of its
    /// callers. The comment `\* @specialize` in the model's file has the same effect.
    #[must_use]
    pub fn with_specialized_operators(self, on: bool) -> Self {
        Self {
            specializes_operators: on,
            specialized: OnceLock::new(),
            typed: OnceLock::new(),
            declared_types: OnceLock::new(),
            rust: OnceLock::new(),
            ..self
        }
    }

    /// Returns the normal form after specialization, which makes all operators first-order and top-level.
    ///
    /// In the result, no operator takes another operator as an argument. An operator receives the outer names that it
    /// captures as extra parameters. History variables are erased, unless [`Options::closed`](super::Options::closed) is
    /// set.
    #[must_use]
    pub fn specialized(&self) -> Option<&Trees> {
        let find = |out: &mut Diagnostics| {
            self.specialize_in(self.generated_trees(out)?, Edition::of(&self.sources), out)
        };
        self.memoize(&self.specialized, find).ok()
    }

    /// Returns the types that the model would have in `edition`. The caller provides a large stack.
    pub(crate) fn typed_in(&self, edition: Edition) -> Option<TypedModel> {
        let ignored = &mut Diagnostics::default();
        let trees = self.generated_trees(ignored)?;
        self.infer(self.specialize_in(trees, edition, ignored)?, ignored)
    }

    /// Returns the specialized form with the history variables. The caller provides a large stack.
    pub(crate) fn specialized_with_history(&self) -> Option<Trees> {
        let ignored = &mut Diagnostics::default();
        let trees = self.with_assertions(ignored)?;
        self.specialize_in(trees, Edition::of(&self.sources), ignored)
    }

    /// Returns `true` if the model has a variable with `@history`, which its generated code lacks.
    #[doc(hidden)]
    #[must_use]
    pub fn has_history(&self) -> bool {
        self.model().is_some_and(|model| !model.history.is_empty())
    }

    /// Returns the normal form of the model that generated code implements.
    pub(super) fn generated_trees(&self, out: &mut Diagnostics) -> Option<Trees> {
        let mut trees = self.with_assertions(out)?;
        if self.options.closed {
            // Closed code runs in the checker, whose properties read the history variables.
            trees.model.history.clear();
        } else {
            erase_history(&mut trees);
        }
        Some(trees)
    }

    fn specialize_in(
        &self,
        trees: Trees,
        edition: Edition,
        out: &mut Diagnostics,
    ) -> Option<Trees> {
        let Trees {
            mut model,
            mut normal,
        } = trees;
        model.is_closed = self.options.closed;
        model.edition = edition;
        model.specializes_operators = self.specializes_operators
            || model.edition >= Edition::Second
            || crate::middle::annotations::specialize::is_requested(&self.sources);

        let written_count = model.operators.len();
        specialize(&mut model, &mut normal);
        warn_specialized_values(&model, written_count, self.configuration()?, out);

        if model
            .observed
            .mirrors
            .iter()
            .any(|mirror| mirror.local.is_none())
        {
            model.observed.renamed_labels = self.renamed_labels(out)?;
        }
        Some(Trees { model, normal })
    }

    /// Returns, for each process declaration, the labels that the translations rename, with their new names.
    fn renamed_labels(&self, out: &mut Diagnostics) -> Option<Vec<Vec<(Symbol, Symbol)>>> {
        let (file, modules) = self.files()?;
        let Trees { model, normal } = self.normal()?;
        let names = pluscal::observe(&self.sources, file, modules, model, normal, out)?;

        let mut renamed = Vec::new();
        for (position, (process, process_labels)) in
            model.processes.iter().zip(&names.labels).enumerate()
        {
            let is_available = |argument: &RefArgument| {
                argument.process == Some(position) || passes(process, argument)
            };
            let procedures = names
                .copies
                .iter()
                .filter(|copy| copy.refs.iter().flatten().all(is_available));
            let labels: BTreeMap<_, _> = procedures
                .flat_map(|copy| copy.labels.clone())
                .chain(process_labels.clone())
                .collect();
            renamed.push(
                labels
                    .into_iter()
                    .filter(|(label, name)| label != name)
                    .collect(),
            );
        }
        Some(renamed)
    }
}

/// Returns `true` if `process` passes the global variable of `wanted` with the same mapping macro.
fn passes(process: &Process, wanted: &RefArgument) -> bool {
    process
        .arguments
        .iter()
        .zip(&process.mappings)
        .any(|(argument, mapping)| {
            matches!(argument, Argument::Ref(global, ..) if *global == wanted.variable)
                && *mapping == wanted.mapping
        })
}
