//! The query of [`Compilation`] for the uses of instants that make a check unsound.
//!
//! The translations, the checker and the Rust back end all ask for it, and produce nothing if it fails.

use super::Compilation;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::configuration::configure;
use crate::ir::resolved::{Model, Role};
use crate::ir::trees::Trees;
use crate::middle::instants::{self, Definitions};
use crate::middle::specialize::specialize;

impl Compilation {
    /// Checks the uses of instants in the steps and the configured properties. Returns `None` if one is an error.
    pub(super) fn check_instants(&self) -> Option<()> {
        if !self.model()?.reads_clock() {
            return Some(());
        }

        let find = |out: &mut Diagnostics| {
            let configuration = self.configuration()?;
            let operators = configuration.checked_operators(&mut Diagnostics::default());
            self.find_instant_uses(&operators, out)?;

            // Without its configuration, a constant may have another type than it has in the build.
            let has_types =
                self.options.configuration.is_some() || self.model()?.constants.is_empty();
            if has_types && !out.has_errors() {
                let mut found = Diagnostics::default();
                self.typed_apart(&mut found);
                for error in found.iter().filter(|it| it.code == Code::InstantUse) {
                    out.push(error.clone());
                }
            }
            Some(())
        };
        self.memoize(&self.instant_check, find).ok().copied()
    }

    /// Returns an error for each use of an instant in the steps, the configured properties and the further `invariants`.
    #[must_use]
    pub fn instant_uses(&self, invariants: &[String]) -> Vec<Diagnostic> {
        let mut out = Diagnostics::default();
        if let Some(configuration) = self.configuration()
            && self.model().is_some_and(Model::reads_clock)
        {
            let mut operators = configuration.checked_operators(&mut Diagnostics::default());
            let entry = |name: &String| (Role::Invariant, name.as_str().into(), Span::default());
            operators.extend(invariants.iter().map(entry));
            super::on_stack(&self.options, || {
                self.find_instant_uses(&operators, &mut out)
            });
        }
        out.sorted()
    }

    fn find_instant_uses(
        &self,
        operators: &[(Role, Symbol, Span)],
        out: &mut Diagnostics,
    ) -> Option<()> {
        let (file, modules) = self.files()?;

        // Other queries report these problems. Each marks a formula that may still be checked on the translation.
        let mut problems = Diagnostics::default();
        let Trees {
            mut model,
            mut normal,
        } = match self.with_properties(operators, &mut problems) {
            Some(checkable) => Trees {
                model: checkable.model,
                normal: checkable.normal,
            },
            None => self.normal()?.clone(),
        };
        let errors = problems.errors().into_iter();
        let unresolved: Vec<_> = errors.map(|error| error.primary.span).collect();

        specialize(&mut model, &mut normal);
        configure(&mut model, self.configuration()?);

        let definitions = Definitions::new(&self.sources, file, modules);
        instants::check(
            &self.sources,
            &model,
            &normal,
            &definitions,
            &unresolved,
            out,
        );
        Some(())
    }
}
