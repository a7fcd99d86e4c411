//! The inferred reductions of a [`Specification`], and the test of its declared `SYMMETRY`.
//!
//! `mpcal-eval` does the analysis. A reduction only changes the fingerprints and the initial states, so every kind of
//! search can use it.

use mpcal_compiler::diagnostic::{Code, Diagnostic};
use mpcal_compiler::with_stack;
use mpcal_eval::ProgramSource;
use mpcal_eval::reduction::{Finding, FindingKind, Reduction, ReductionOptions};

use super::{Specification, span};
use crate::engine::excerpt::Excerpt;

/// A reduction or the reason why one does not apply, with the expression that it refers to.
type LocatedFinding = (Finding, Option<Excerpt>);

#[doc(hidden)]
impl Specification {
    /// Applies the reductions that preserve the verdict, and returns the findings. This must precede the search.
    ///
    /// `refuted_by` is the [quantifier](Self::ordered_quantifier) that has ended an earlier search.
    pub fn reduce(
        &mut self,
        checks_deadlock: bool,
        refuted_by: Option<&Excerpt>,
    ) -> Vec<LocatedFinding> {
        let (reduction, findings) = self.find_reduction(ReductionOptions {
            checks_deadlock,
            omits_symmetry: refuted_by.is_some(),
            ..ReductionOptions::default()
        });
        if let Some(reduction) = reduction {
            self.context.program.reduce(reduction);
        }
        self.reductions = descriptions(&findings);

        let locate = |finding: Finding| {
            let excerpt = finding
                .location
                .map(|at| Excerpt::written(&self.context.sources, at));
            (finding, excerpt)
        };
        let refutation = refuted_by.map(|quantifier| {
            let message =
                "no values are permuted, because this expression may fail or take too long in another order of the elements";
            let finding = Finding {
                kind: FindingKind::Obstacle,
                message: message.to_owned(),
                location: None,
            };
            (finding, Some(quantifier.clone()))
        });
        findings.into_iter().map(locate).chain(refutation).collect()
    }

    /// Describes the reductions that [`reduce`](Self::reduce) would add. This may run during a search.
    #[must_use]
    pub fn possible_reductions(&self, checks_deadlock: bool) -> Vec<String> {
        let (_, mut findings) = self.find_reduction(ReductionOptions {
            checks_deadlock,
            is_advisory: true,
            ..ReductionOptions::default()
        });
        findings.retain(|finding| {
            finding.kind != FindingKind::Symmetry || self.spec.symmetry.is_none()
        });
        descriptions(&findings)
    }

    /// Returns the quantifier that has refuted the inferred symmetry, in which case the search has no verdict.
    #[must_use]
    pub fn ordered_quantifier(&self) -> Option<Excerpt> {
        Some(Excerpt::written(
            &self.context.sources,
            self.context.program.ordered_quantifier()?,
        ))
    }

    /// Returns a warning if a short search shows that the declared `SYMMETRY` is false.
    ///
    /// That search evaluates states that may be unreachable, so it must follow the other diagnoses.
    #[must_use]
    pub fn symmetry_warning(&self) -> Option<Diagnostic> {
        let declared = self.spec.symmetry.as_ref()?;
        let (evidence, suspect) =
            with_stack(|| self.context.program.refute_declared_symmetry(self.source()))?;

        let message = format!("the SYMMETRY {} is false: {evidence}", declared.name);
        let warning = match suspect {
            Some(suspect) => Diagnostic::warning(Code::FalseSymmetry, span(suspect), message)
                .because("this treats the values differently"),
            None => Diagnostic::warning(Code::FalseSymmetry, span(declared.term.location), message),
        };
        Some(warning.help("remove SYMMETRY, and use `--reduce` instead"))
    }

    /// Returns `true` if the configuration has no `SYMMETRY`, or one that the static analysis establishes. Returns `None`
    /// if the analysis cannot run.
    #[must_use]
    pub fn has_sound_symmetry(&self) -> Option<bool> {
        if self.spec.symmetry.is_none() {
            return Some(true);
        }
        with_stack(|| {
            self.context
                .program
                .establishes_declared_symmetry(self.source())
        })
    }

    fn source(&self) -> ProgramSource<'_> {
        let processes = self
            .archetypes()
            .map(|archetypes| (archetypes.processes(), archetypes.initial()));
        ProgramSource {
            spec: &self.spec,
            processes,
        }
    }

    fn find_reduction(&self, mut options: ReductionOptions) -> (Option<Reduction>, Vec<Finding>) {
        options.checks_liveness = !self.properties.is_empty();
        with_stack(|| {
            if options.checks_deadlock {
                options.least_refill = self.context.least_refill();
            }
            self.context.program.find_reduction(self.source(), options)
        })
    }
}

fn descriptions(findings: &[Finding]) -> Vec<String> {
    let reductions = findings.iter().filter(|finding| finding.is_reduction());
    reductions.map(|finding| finding.message.clone()).collect()
}
