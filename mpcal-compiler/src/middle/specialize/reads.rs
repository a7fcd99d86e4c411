//! Redundant read elimination: a critical section reads a variable once, unless a write intervenes.
//!
//! In: a model in normal form. Out: the same model without repeated reads of unmapped variables; the uses of a removed
//! read refer to the earlier value. Reads through a mapping macro stay, because each may return a different value.
//!
//! A value is shared only within one use of a macro, or outside all macros, because a macro becomes a Rust method. A
//! read in a macro's argument counts as the caller's, so that the macro's own code is the same for every use.

use std::collections::{HashMap, HashSet};

use crate::base::source::Span;
use crate::ir::normal::{Block, Normal, Step};
use crate::ir::regions::RegionId;
use crate::ir::resolved::{Argument, BoundId, Expr, ExprKind, Model, VariableId};

/// Removes repeated reads of a variable within each critical section. The code uses the value from the first read
/// instead, unless a write intervenes or the read goes through a mapping macro.
pub(crate) fn share_reads(model: &Model, normal: &mut Normal) {
    let cx = ReadEliminator {
        plain: plain_parameters(model),
        model,
    };
    let bodies = normal.archetypes.iter_mut().chain(&mut normal.procedures);
    bodies
        .flat_map(|b| &mut b.sections)
        .for_each(|s| cx.block(&mut s.block, AvailableReads::default()));
}

/// Returns the `ref` parameters that always access their variable directly, without a mapping macro.
///
/// These are the archetype parameters that no instance maps, and the implicit parameters that the compiler adds for
/// global variables.
pub(crate) fn plain_parameters(model: &Model) -> HashSet<VariableId> {
    let mut mapped = HashSet::new();
    for process in &model.processes {
        let parameters = &model.archetypes[process.archetype.index()].parameters;
        let of_process = parameters
            .iter()
            .zip(&process.mappings)
            .filter(|(_, m)| m.is_some());
        mapped.extend(of_process.map(|(p, _)| *p));
        // An access to another parameter may change such a variable.
        let is_shared = |a: &Argument| matches!(a, Argument::Ref(global, ..) if model.is_assigned_by_macro(*global));
        mapped.extend(
            parameters
                .iter()
                .zip(&process.arguments)
                .filter(|(_, a)| is_shared(a))
                .map(|(p, _)| *p),
        );
    }
    let used = model
        .processes
        .iter()
        .map(|p| &model.archetypes[p.archetype.index()]);
    let of_archetypes = used
        .flat_map(|a| a.parameters.iter().copied())
        .filter(|p| !mapped.contains(p));
    of_archetypes.chain(model.hidden.keys().copied()).collect()
}

/// The results of earlier reads that a later read of the same variable can reuse. They were read on the current
/// control-flow path, and no write has invalidated them.
#[derive(Clone, Default)]
struct AvailableReads {
    /// The earlier reads that can be reused. Each entry holds the `ref` parameter, the indices, the name bound to
    /// the value, and the site of the read.
    values: Vec<(VariableId, Vec<Expr>, BoundId, Site)>,
    /// The substitutions for reads that were removed as redundant. Each read binds its result to a name. This maps the
    /// name of a removed read to the name of the earlier read with the same value.
    renamed: HashMap<BoundId, BoundId>,
}

/// The position of a read among the macro calls.
#[derive(Clone)]
struct Site {
    /// The macro calls around the read, outermost first.
    calls: Vec<RegionId>,
    /// The number of `calls` around the read's text. The read is in an argument of the others.
    depth: usize,
}

impl Site {
    /// Returns `true` if a read at this site may use the value of an earlier read at `other`.
    fn may_reuse(&self, other: &Site) -> bool {
        self.depth == other.depth && self.calls.starts_with(&other.calls)
    }
}

impl AvailableReads {
    fn value(&self, parameter: VariableId, indices: &[Expr], site: &Site) -> Option<BoundId> {
        let equal = |others: &[Expr]| others.iter().zip(indices).all(|(a, b)| is_same(a, b));
        let found = self
            .values
            .iter()
            .find(|(p, others, _, at)| *p == parameter && site.may_reuse(at) && equal(others));
        found.map(|(_, _, bound, _)| *bound)
    }

    fn rename(&self, e: &mut Expr) {
        if let ExprKind::Bound(b) = &mut e.kind {
            *b = self.renamed.get(b).copied().unwrap_or(*b);
        }
        e.each_child_mut(&mut |child| self.rename(child));
    }
}

struct ReadEliminator<'m> {
    model: &'m Model,
    plain: HashSet<VariableId>,
}

impl ReadEliminator<'_> {
    fn block(&self, block: &mut Block, mut available: AvailableReads) {
        self.steps(&mut block.steps, &mut available);
        block.end.each_expr_mut(&mut |e| available.rename(e));
        block
            .end
            .blocks_mut()
            .into_iter()
            .for_each(|b| self.block(b, available.clone()));
    }

    fn steps(&self, list: &mut Vec<Step>, available: &mut AvailableReads) {
        list.retain_mut(|step| {
            step.each_expr_mut(&mut |e| available.rename(e));
            for inner in step.inner_mut() {
                self.steps(inner, &mut available.clone());
            }
            if let Step::Read {
                bound,
                parameter,
                indices,
                span,
            } = &*step
                && self.plain.contains(parameter)
            {
                let site = self.site(step, *span);
                if let Some(earlier) = available.value(*parameter, indices, &site) {
                    available.renamed.insert(*bound, earlier);
                    return false;
                }
                available
                    .values
                    .push((*parameter, indices.clone(), *bound, site));
            }
            step.each(&mut |s| self.invalidate(s, available));
            true
        });
    }

    /// Returns the site of `read`, whose text is at `span`.
    fn site(&self, read: &Step, span: Span) -> Site {
        let regions = &self.model.regions;
        let calls = regions
            .of_step(read)
            .map(|id| regions.calls(id))
            .unwrap_or_default();
        let contains_read =
            |argument: &Span| argument.start <= span.start && span.end <= argument.end;
        let depth = calls
            .iter()
            .position(|(_, call)| call.arguments.iter().any(|(_, at)| contains_read(at)));
        Site {
            depth: depth.unwrap_or(calls.len()),
            calls: calls.into_iter().map(|(id, _)| id).collect(),
        }
    }

    /// Forgets the earlier reads whose values may be stale after the statement `step`. `available` holds the reads
    /// whose values can still be reused.
    fn invalidate(&self, step: &Step, available: &mut AvailableReads) {
        match step {
            Step::Write { parameter, .. } => {
                // Two declared parameters of an archetype may alias the same variable, or the same resource.
                let is_hidden = |p: &VariableId| self.model.hidden.contains_key(p);
                available
                    .values
                    .retain(|(p, ..)| p != parameter && (is_hidden(p) || is_hidden(parameter)));
            }
            Step::Assign { variable, .. } => {
                let mentions = |e: &Expr| {
                    e.any(&mut |e| matches!(e.kind, ExprKind::Variable(v) if v == *variable))
                };
                available
                    .values
                    .retain(|(_, indices, ..)| !indices.iter().any(mentions));
            }
            _ => {}
        }
    }
}

/// Returns `true` if the index expressions `a` and `b` certainly have the same value, so that `x[a]` and `x[b]` read
/// the same element. Only identical literals and identical names are recognized.
fn is_same(a: &Expr, b: &Expr) -> bool {
    match (&a.kind, &b.kind) {
        (ExprKind::SelfId, ExprKind::SelfId) => true,
        (ExprKind::Int(a), ExprKind::Int(b)) => a == b,
        (ExprKind::Str(a), ExprKind::Str(b)) => a == b,
        (ExprKind::Bound(a), ExprKind::Bound(b)) => a == b,
        (ExprKind::Variable(a), ExprKind::Variable(b)) => a == b,
        (ExprKind::Constant(a), ExprKind::Constant(b)) => a == b,
        _ => false,
    }
}
