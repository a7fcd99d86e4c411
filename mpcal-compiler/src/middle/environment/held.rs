//! Held answers in critical sections: the steps that choose an answer, and the accesses that consume or discard it.
//!
//! One parameter can stand for several resources. A section therefore gets only read steps, and each resource has its
//! own [`Substitute`] for them. `slot` builds the substitutes' code.

mod slot;

use std::collections::HashMap;

use self::slot::Slot;
use super::builder::Builder;
use super::rejection::{ReadSite, may_miss, may_postpone, read_sites};
use super::resources::{Resource, ResourceId, Resources};
use super::slice;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::environment::{Purpose, Substitute};
use crate::ir::normal::{Block, MappingBody, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, MappingMacro, MappingMacroId, VariableId};

/// The resources whose answers some section may reject.
pub(super) struct HeldAnswers<'r> {
    resources: &'r Resources,
    /// The variable that stores the held answers of each such resource.
    tables: HashMap<ResourceId, VariableId>,
}

impl<'r> HeldAnswers<'r> {
    pub(super) fn new(resources: &'r Resources) -> Self {
        Self {
            resources,
            tables: HashMap::new(),
        }
    }

    /// Returns one environment step for each read of `block` whose answer may be rejected.
    pub(super) fn hold_steps(
        &mut self,
        builder: &mut Builder<'_>,
        block: &Block,
        label: Symbol,
    ) -> Vec<Vec<Step>> {
        let mut steps = Vec::new();
        let sites = read_sites(builder.model, self.resources, block);
        for site in &sites {
            let mut rejected = self.resources.mapped(site.parameter);
            rejected.retain(|resource| {
                site.may_reject(builder.model, self.resources, *resource, label)
                    || may_postpone(builder.model, self.resources, block, *resource, label)
                    || (resource.is_timer(builder.model)
                        && may_miss(builder.model, self.resources, site, &sites, label))
            });

            if !rejected.is_empty() {
                builder.span = site.span;
                steps.push(self.hold_step(builder, site, &rejected));
            }
        }
        steps
    }

    fn hold_step(
        &mut self,
        builder: &mut Builder<'_>,
        site: &ReadSite<'_>,
        rejected: &[Resource],
    ) -> Vec<Step> {
        let (mut steps, lost) = slice::without_effects(self.resources, &site.split.before);
        let known_count = site
            .indices
            .iter()
            .take_while(|index| !lost.reaches(index))
            .count();
        let known = bind_indices(builder, &site.indices[..known_count], &mut steps);
        let renamed = builder.refresh(&mut steps);
        let mut indices: Vec<_> = known.iter().map(|index| renamed[index]).collect();

        // An index that depends on an effect of the section can be any key of the variable.
        for index in &site.indices[known_count..] {
            let keys =
                self.environment_read(builder, site.parameter, &indices, rejected, &mut steps);
            for resource in rejected {
                let whole = builder.expr(ExprKind::MappedVariable);
                let body = vec![Step::Yield(builder.apply(Op::Domain, vec![whole]))];
                substitute(builder, keys, *resource, Purpose::Hold, body);
            }

            let bound = builder.model.new_bound("index", index.span, 0);
            steps.push(Step::Pick {
                bound,
                set: builder.expr(ExprKind::Bound(keys)),
            });
            indices.push(bound);
        }

        let read = self.environment_read(builder, site.parameter, &indices, rejected, &mut steps);
        for resource in rejected.iter().copied() {
            let table = self.table(builder, resource);
            let body = Slot {
                table,
                resource,
                indices: &indices,
            }
            .hold(builder);
            substitute(builder, read, resource, Purpose::Hold, body);
        }
        steps
    }

    /// Appends a read that blocks unless `parameter` stands for one of `rejected`, whose substitutes the caller adds.
    fn environment_read(
        &self,
        builder: &mut Builder<'_>,
        parameter: VariableId,
        indices: &[BoundId],
        rejected: &[Resource],
        steps: &mut Vec<Step>,
    ) -> BoundId {
        let bound = push_read(builder, parameter, indices, steps);
        builder.model.environment.hold_reads.insert(bound);

        let never = Step::Await(builder.expr(ExprKind::Bool(false)));
        let body = vec![never, Step::Yield(builder.expr(ExprKind::Set(Vec::new())))];
        for resource in self
            .resources
            .mapped(parameter)
            .into_iter()
            .filter(|other| !rejected.contains(other))
        {
            substitute(builder, bound, resource, Purpose::Hold, body.clone());
        }

        let mapping = derive_macro(builder, rejected[0].mapping, body);
        builder.model.environment.substitutes.insert(
            (bound, None),
            Substitute {
                mapping,
                purpose: Purpose::Hold,
            },
        );
        bound
    }

    /// Returns the variable for the held answers of `resource`, and declares it on first use.
    fn table(&mut self, builder: &mut Builder<'_>, resource: Resource) -> VariableId {
        *self
            .tables
            .entry(resource.id(builder.model))
            .or_insert_with(|| {
                let name = format!("{}Held", builder.model.variable(resource.variable).name);
                let table = builder.global(&name, ExprKind::Tuple(Vec::new()));
                builder.model.environment.held.push(table);
                table
            })
    }

    /// Makes each read in `steps` consume the held answer of its resource, and each write discard it.
    pub(super) fn redirect_accesses(&self, builder: &mut Builder<'_>, steps: &mut Vec<Step>) {
        // The parts of a simultaneous assignment must stay adjacent, so new steps go before the first.
        let mut group_starts = HashMap::new();

        for mut step in std::mem::take(steps) {
            step.inner_mut()
                .into_iter()
                .for_each(|inner| self.redirect_accesses(builder, inner));

            let mut position = steps.len();
            if let Step::Write {
                group: Some(group), ..
            }
            | Step::Assign {
                group: Some(group), ..
            } = step
            {
                position = *group_starts.entry(group).or_insert(position);
            }
            steps.splice(position..position, self.redirect(builder, &step));
            steps.push(step);
        }
    }

    /// Adds the substitutes for one access, and returns the steps that must precede it.
    fn redirect(&self, builder: &mut Builder<'_>, access: &Step) -> Vec<Step> {
        let mut steps = Vec::new();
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
        }) = access
        else {
            return steps;
        };
        let read = if let Step::Read { bound, .. } = access {
            Some(*bound)
        } else {
            None
        };

        let with_table = |resource: Resource| {
            (
                resource,
                self.tables.get(&resource.id(builder.model)).copied(),
            )
        };
        let resources: Vec<_> = self
            .resources
            .mapped(*parameter)
            .into_iter()
            .map(with_table)
            .collect();
        let is_added =
            read.is_some_and(|bound| builder.model.environment.hold_reads.contains(&bound));
        if is_added || resources.iter().all(|(_, table)| table.is_none()) {
            return steps;
        }

        builder.span = *span;
        let indices = bind_indices(builder, indices, &mut steps);
        let bound = read.unwrap_or_else(|| push_read(builder, *parameter, &indices, &mut steps));

        for (resource, table) in resources {
            let slot = table.map(|table| Slot {
                table,
                resource,
                indices: &indices,
            });
            if read.is_none() {
                let mut body = Vec::from_iter(slot.map(|slot| slot.clear(builder)));
                body.push(Step::Yield(builder.expr(ExprKind::Bool(true))));
                substitute(builder, bound, resource, Purpose::Discard, body);
            } else if let Some(slot) = slot {
                let body = slot.read(builder);
                substitute(builder, bound, resource, Purpose::Read, body);
            }
        }
        steps
    }
}

/// Binds each index to a name, which a substitute can use although it cannot see the process's variables.
pub(super) fn bind_indices(
    builder: &mut Builder<'_>,
    indices: &[Expr],
    steps: &mut Vec<Step>,
) -> Vec<BoundId> {
    let bind = |index: &Expr| {
        let bound = builder.model.new_bound("index", index.span, 0);
        let mut value = index.clone();
        builder.model.renumber(&mut value);
        steps.push(Step::Let {
            bound,
            value,
            author: false,
        });
        bound
    };
    indices.iter().map(bind).collect()
}

fn push_read(
    builder: &mut Builder<'_>,
    parameter: VariableId,
    indices: &[BoundId],
    steps: &mut Vec<Step>,
) -> BoundId {
    let bound = builder.bound("keys");
    let name = |index: &BoundId| {
        builder
            .model
            .expr(ExprKind::Bound(*index), builder.model.bound(*index).span)
    };
    let indices = indices.iter().map(name).collect();

    steps.push(Step::Read {
        bound,
        parameter,
        indices,
        span: builder.span,
    });
    bound
}

/// Makes the read that binds `bound` run `body` if it reaches `resource`.
fn substitute(
    builder: &mut Builder<'_>,
    bound: BoundId,
    resource: Resource,
    purpose: Purpose,
    body: Vec<Step>,
) {
    let mapping = derive_macro(builder, resource.mapping, body);
    let key = (
        bound,
        Some((
            builder.model.variable(resource.variable).span,
            resource.mapping,
        )),
    );
    builder
        .model
        .environment
        .substitutes
        .insert(key, Substitute { mapping, purpose });
}

/// Adds a mapping macro that has the name of `original` and the block `read`.
fn derive_macro(
    builder: &mut Builder<'_>,
    original: MappingMacroId,
    read: Vec<Step>,
) -> MappingMacroId {
    let id = MappingMacroId(builder.macros.len() as u32);
    let original = builder.model.mapping_macros[original.index()].clone();

    builder.model.mapping_macros.push(MappingMacro {
        read: Vec::new(),
        write: Vec::new(),
        ..original
    });
    builder.macros.push(MappingBody {
        read,
        write: Vec::new(),
    });
    id
}
