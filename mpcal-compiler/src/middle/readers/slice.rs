//! The program slice that can affect the state of a log's readers.
//!
//! A *reading path* is a path through a critical section that reads the log, or any path of a section that can follow
//! before the next read. The *state* is the least set of variables that contains those which a reading path assigns,
//! those which a path that uses the state assigns, and those which the slice reads. The slice consists of the reading
//! paths and the paths that assign the state.
//!
//! A reader may forward entries to a companion process. A link on which a reading path sends therefore counts as a
//! further log, unless the entry alone determines the address.
//!
//! The slice leaves out replies, assertions, `print`, appends to the log, and the messages of other than reading paths.

use std::collections::{BTreeSet, HashSet};

use super::paths::{Access, Test, accesses, has, restrict};
use super::{location, mapping};
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, Body, End, Jump, Normal, Step};
use crate::ir::resolved::{Argument, BoundId, Expr, ExprKind, Initial, Model, Process, VariableId};
use crate::ir::standard::Kind;

/// The code that can affect the state of a log's readers.
pub(super) struct Slice {
    /// The state, sorted by name, each variable with the arguments that processes pass for it by value.
    pub(super) variables: Vec<(VariableId, Vec<Expr>)>,
    /// The remaining parts of the critical sections, each with its label.
    pub(super) sections: Vec<(Symbol, Block)>,
    /// The positions of the processes that read the log itself.
    pub(super) readers: BTreeSet<usize>,
}

impl Slice {
    pub(super) fn of(model: &Model, normal: &Normal, log: VariableId) -> Self {
        let mut instances: Vec<_> = model.processes.iter().enumerate().collect();
        instances.retain(|(_, process)| model.is_instance(process));
        instances.sort_by(|(_, a), (_, b)| str::cmp(&a.name, &b.name));
        let body = |process: &Process| &normal.archetypes[process.archetype.index()];

        let mut slicer = Slicer {
            model,
            log,
            sources: BTreeSet::from([log]),
            state: BTreeSet::new(),
        };
        let sections = loop {
            let before = (slicer.sources.len(), slicer.state.len());
            let mut sections = Vec::new();
            for (_, process) in &instances {
                sections.extend(slicer.slice(process, body(process)));
            }
            if before == (slicer.sources.len(), slicer.state.len()) {
                break sections;
            }
        };

        let reads_log = |process: &Process| {
            let test = |id, access| access == Access::Read && location(model, process, id) == log;
            let mut sections = body(process).sections.iter();
            sections.any(|section| has(&section.block, &test))
        };
        let readers = instances.iter().filter(|(_, process)| reads_log(process));
        let readers = readers.map(|(position, _)| *position).collect();

        let with_arguments = |id: &VariableId| {
            let arguments = instances
                .iter()
                .filter_map(|(_, process)| value_argument(model, process, *id));
            (*id, arguments.cloned().collect())
        };
        let mut variables: Vec<(_, Vec<_>)> = slicer.state.iter().map(with_arguments).collect();
        variables
            .sort_by(|(a, _), (b, _)| str::cmp(&model.variable(*a).name, &model.variable(*b).name));

        Self {
            variables,
            sections,
            readers,
        }
    }
}

/// The sets that grow to a fixed point. Their elements are [locations](location).
struct Slicer<'m> {
    model: &'m Model,
    log: VariableId,
    /// The log, and the links on which its readers may forward entries.
    sources: BTreeSet<VariableId>,
    state: BTreeSet<VariableId>,
}

impl Slicer<'_> {
    /// Returns the slice of one process under the current sets, and adds to those.
    fn slice(&mut self, process: &Process, body: &Body) -> Vec<(Symbol, Block)> {
        let model = self.model;
        let reading_paths = self.reading_paths(process, body);

        // A read through a mapping macro may consume or block, even if its result is not used.
        let is_mapped = |id| mapping(model, process, id).is_some();
        let is_output = |id| {
            let standard = mapping(model, process, id).and_then(|it| it.standard);
            standard.is_some_and(|standard| standard.is_output())
        };

        let mut slice = Vec::new();
        for (section, mut reading) in body.sections.iter().zip(reading_paths) {
            let is_state = |id| self.state.contains(&location(model, process, id));
            let using = restrict(&section.block, &|id, _| is_state(id));
            let mut assigning = restrict(&section.block, &|id, access| {
                access == Access::Write && is_state(id)
            });
            if let Some(block) = &mut assigning {
                prune(block, &|id, access| match access {
                    Access::Read => is_mapped(id),
                    Access::Write => is_state(id),
                });
            }

            if let Some(block) = &mut reading {
                prune(block, &|id, access| match access {
                    Access::Read => is_mapped(id),
                    Access::Write => !is_output(id) && location(model, process, id) != self.log,
                });
                self.add_links(process, block);
            }

            let used = using.iter().flat_map(accesses);
            let assigned = used.filter(|(_, access)| *access == Access::Write);
            let sliced = reading.iter().chain(&assigning).flat_map(accesses);
            for (id, _) in assigned.chain(sliced) {
                self.add_state(process, id);
            }

            let blocks = reading.into_iter().chain(assigning);
            slice.extend(blocks.map(|block| (section.label, block)));
        }
        slice
    }

    /// Returns the reading paths of each section of `body`.
    fn reading_paths(&self, process: &Process, body: &Body) -> Vec<Option<Block>> {
        let reads_source = |id, access| {
            access == Access::Read && self.sources.contains(&location(self.model, process, id))
        };
        let sections = body.sections.iter();
        let mut paths: Vec<_> = sections
            .map(|section| restrict(&section.block, &reads_source))
            .collect();

        // Any section may decide which of several reads takes an entry.
        let mut pending = Vec::new();
        if paths.iter().flatten().count() > 1 {
            pending.extend(body.sections.iter().map(|section| section.label));
        }
        pending.extend(paths.iter().flatten().flat_map(successors));

        while let Some(label) = pending.pop() {
            for (section, path) in body.sections.iter().zip(&mut paths) {
                if section.label == label && path.is_none() {
                    *path = Some(section.block.clone());
                    pending.extend(successors(&section.block));
                }
            }
        }
        paths
    }

    /// Adds the variable to the state, with those on which its initial value depends, unless it is a log or has a
    /// standard macro.
    fn add_state(&mut self, process: &Process, id: VariableId) {
        let model = self.model;
        let place = location(model, process, id);
        let is_standard = mapping(model, process, id).is_some_and(|it| it.standard.is_some());
        if is_standard || place == self.log || !self.state.insert(place) {
            return;
        }

        let initial = match &model.variable(place).initial {
            Initial::Value(e) | Initial::Element(e) => Some(e),
            Initial::None => value_argument(model, process, place),
        };
        for other in initial.into_iter().flat_map(Expr::variables) {
            self.add_state(process, other);
        }
    }

    /// Adds the links on which `block` may send to a process of its own replica.
    fn add_links(&mut self, process: &Process, block: &Block) {
        let mut written = accesses(block);
        written.retain(|(_, access)| *access == Access::Write);

        // An address that depends only on the entry is the same for all replicas, as that of a client is.
        let mut of_entry = HashSet::new();
        block.each_step(&mut |step| {
            if let Step::Read {
                bound, parameter, ..
            } = step
                && self
                    .sources
                    .contains(&location(self.model, process, *parameter))
            {
                of_entry.insert(*bound);
            } else if let Step::Let { bound, value, .. } = step
                && depends_only_on(value, &of_entry)
            {
                of_entry.insert(*bound);
            } else if let Step::Write {
                parameter, indices, ..
            } = step
                && !indices.is_empty()
                && indices
                    .iter()
                    .all(|index| depends_only_on(index, &of_entry))
                && let Some(at) = written.iter().position(|(id, _)| id == parameter)
            {
                written.remove(at);
            }
        });

        for (id, _) in written {
            let kind = mapping(self.model, process, id).and_then(|mapping| mapping.kind());
            if let Some(
                Kind::Link(_) | Kind::Broadcast(_) | Kind::Batch(_) | Kind::MessageSet | Kind::Call,
            ) = kind
            {
                self.sources.insert(location(self.model, process, id));
            }
        }
    }
}

/// Returns `true` if `e` uses one of `bounds`, and apart from those only constants.
fn depends_only_on(e: &Expr, bounds: &HashSet<BoundId>) -> bool {
    let is_listed = |e: &Expr| matches!(&e.kind, ExprKind::Bound(bound) if bounds.contains(bound));
    let varies = |e: &Expr| {
        matches!(
            &e.kind,
            ExprKind::SelfId | ExprKind::Variable(_) | ExprKind::Bound(_) | ExprKind::CallBound(..)
        )
    };
    e.any(&mut |e| is_listed(e)) && !e.any(&mut |e| varies(e) && !is_listed(e))
}

/// Returns the expression that `process` passes for the parameter `id`, if it passes one.
fn value_argument<'m>(model: &Model, process: &'m Process, id: VariableId) -> Option<&'m Expr> {
    match &process.arguments[super::parameter_position(model, process, id)?] {
        Argument::Value(e) => Some(e),
        Argument::Ref(..) => None,
    }
}

/// Returns the labels at which a process can be after `block`, or after a call in it.
fn successors(block: &Block) -> Vec<Symbol> {
    let mut labels = Vec::new();
    block.each(&mut |block| {
        if let End::Goto(Jump::Label(label)) | End::Call(_, _, Some(Jump::Label(label))) =
            &block.end
        {
            labels.push(*label);
        }
    });
    labels
}

/// Removes assertions, `print`, the writes and unused reads that are not kept, and the code that only those need.
fn prune(block: &mut Block, is_kept: Test<'_>) {
    prune_block(block, is_kept, &mut HashSet::new());
}

/// Prunes backwards. `live` collects the bound names that the remaining code uses.
fn prune_block(block: &mut Block, is_kept: Test<'_>, live: &mut HashSet<BoundId>) {
    for branch in block.end.blocks_mut() {
        prune_block(branch, is_kept, live);
    }
    block.end.each_expr(&mut |e| add_bounds(e, live));
    prune_steps(&mut block.steps, is_kept, live);
}

fn prune_steps(steps: &mut Vec<Step>, is_kept: Test<'_>, live: &mut HashSet<BoundId>) {
    steps.reverse();
    steps.retain_mut(|step| {
        for branch in step.inner_mut() {
            prune_steps(branch, is_kept, live);
        }

        let is_needed = match &*step {
            Step::Let { bound, .. } => live.contains(bound),
            Step::Read {
                bound, parameter, ..
            } => live.contains(bound) || is_kept(*parameter, Access::Read),
            Step::Write { parameter: id, .. } | Step::Assign { variable: id, .. } => {
                is_kept(*id, Access::Write)
            }
            Step::Assert(_) | Step::Print(_) => false,
            Step::If(..) | Step::Either(_) => step.inner().iter().any(|list| !list.is_empty()),
            Step::Pick { .. } | Step::Await(_) | Step::AssignMapped { .. } | Step::Yield(_) => true,
        };
        if is_needed {
            step.each_expr(&mut |e| add_bounds(e, live));
        }
        is_needed
    });
    steps.reverse();
}

fn add_bounds(e: &Expr, live: &mut HashSet<BoundId>) {
    e.each(&mut |e| {
        if let ExprKind::Bound(bound) | ExprKind::CallBound(bound, _) = &e.kind {
            live.insert(*bound);
        }
    });
}
