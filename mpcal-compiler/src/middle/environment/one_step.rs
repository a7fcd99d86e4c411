//! The lint `answer-in-one-step`: a step relies on a new answer from a resource that it has already accessed.
//!
//! The environment moves only between steps, and holds one answer. A mapping macro chooses again at each read, so the
//! checker would miss the hang.

use super::rejection::{held_answers, read_sites, ReadSite};
use super::resources::{Resource, Resources};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::normal::{Normal, Step};
use crate::ir::resolved::{Expr, ExprKind, Model, Standard};

pub(crate) fn warn_answers_in_one_step(
    sources: &Sources,
    model: &Model,
    normal: &Normal,
    out: &mut Diagnostics,
) {
    if model.environment.marked.is_empty() {
        return;
    }

    let resources = Resources::of(model, normal);
    for section in super::sections(normal) {
        let sites = read_sites(model, &resources, &section.block);
        let lint = Lint {
            sources,
            model,
            resources: &resources,
            label: section.label,
            sites: &sites,
        };

        for site in &sites {
            let mut mapped = resources.mapped(site.parameter).into_iter();
            let Some((earlier, reason)) = mapped.find_map(|resource| lint.conflict(site, resource))
            else {
                continue;
            };

            let message = format!(
                "this step needs a new answer from `{}`",
                model.variable(site.parameter).name
            );
            out.push(
                Diagnostic::warning("answer-in-one-step", site.span, message)
                    .because(reason)
                    .and(earlier, "the same step accesses it here")
                    .help("put a label between the two accesses"),
            );
        }
    }
}

/// The lint's view of one critical section.
struct Lint<'m> {
    sources: &'m Sources,
    model: &'m Model,
    resources: &'m Resources,
    label: Symbol,
    sites: &'m [ReadSite<'m>],
}

impl Lint<'_> {
    /// Returns the earlier access after which the model and the real resource differ at `site`, and the reason.
    fn conflict(&self, site: &ReadSite<'_>, resource: Resource) -> Option<(Span, &'static str)> {
        let mut earlier = Vec::new();
        for outer in &site.split.before {
            outer.each(&mut |step| earlier.push((step, std::ptr::eq(step, outer))));
        }

        let mut assigned = Vec::new();
        for (step, is_certain) in earlier.into_iter().rev() {
            if let Step::Assign { variable, .. } = step {
                assigned.push(*variable);
            }
            let (Step::Read {
                parameter,
                indices,
                span,
                ..
            }
            | Step::Write {
                parameter,
                indices,
                span,
                ..
            }) = step
            else {
                continue;
            };

            let is_same = |other: &Resource| other.id(self.model) == resource.id(self.model);
            let is_alias = *parameter == site.parameter
                || self.resources.mapped(*parameter).iter().all(is_same);
            let is_same_index = |(one, other): (&Expr, &Expr)| {
                let has_changed = one
                    .any(&mut |e| matches!(e.kind, ExprKind::Variable(v) if assigned.contains(&v)));
                !has_changed && self.sources.slice(one.span) == self.sources.slice(other.span)
            };
            if !is_alias
                || self.resources.mapped(*parameter).is_empty()
                || !indices.iter().zip(site.indices).all(is_same_index)
            {
                continue;
            }

            let reason = if let Step::Read { bound, .. } = step {
                let first = self.sites.iter().find(|first| first.bound == *bound);
                first.and_then(|first| self.after_read(first, site, resource))
            } else if resource.standard(self.model) == Some(Standard::Call) {
                // The lint `call-in-one-step` covers a single parameter.
                (*parameter != site.parameter)
                    .then_some("a real call has no result yet, because it starts after the step")
            } else {
                self.after_write(site, resource, is_certain)
            };
            if let Some(reason) = reason {
                return Some((*span, reason));
            }
        }
        None
    }

    fn after_read(
        &self,
        first: &ReadSite<'_>,
        second: &ReadSite<'_>,
        resource: Resource,
    ) -> Option<&'static str> {
        // These two give the same answer again.
        if matches!(
            resource.standard(self.model),
            Some(Standard::Lease | Standard::LeaseGrant)
        ) {
            return None;
        }

        let accepts = |answer| {
            !first
                .outcome(self.model, self.resources, answer)
                .jumps
                .is_empty()
        };
        let is_consumed = held_answers(self.model, resource).into_iter().any(accepts);
        let is_rejected = second.may_reject(self.model, self.resources, resource, self.label);
        (is_consumed && is_rejected).then_some(
            "the checker would let the guard choose this answer, which a real guard cannot",
        )
    }

    fn after_write(
        &self,
        site: &ReadSite<'_>,
        resource: Resource,
        is_certain: bool,
    ) -> Option<&'static str> {
        if resource.standard(self.model).is_none() {
            let is_rejected = site.may_reject(self.model, self.resources, resource, self.label);
            return is_rejected.then_some(
                "the write discards the held answer, so the guard would choose a new one",
            );
        }

        let is_timer = resource.is_timer(self.model)
            || resource.standard(self.model) == Some(Standard::LeaseGrant);
        let is_awaited = site
            .outcome(self.model, self.resources, Some(false))
            .rejects;
        (is_timer && (is_certain || is_awaited))
            .then_some("a real timer never fires in the step that restarts it")
    }
}
