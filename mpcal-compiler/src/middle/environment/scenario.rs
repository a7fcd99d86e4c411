//! The part of a [`Scenario`] that the processes' own steps see: ended calls, lasting suspicions, and full links.
//!
//! In: a model with its environment steps. Out: the model for the translations, with the variables of the crash action,
//! which `back::tla` prints.

use std::collections::{BTreeMap, BTreeSet};

use super::builder::Builder;
use crate::base::operators::Op;
use crate::ir::environment::Purpose;
use crate::ir::normal::Step;
use crate::ir::resolved::{Binding, Expr, ExprKind, Initial, MappingMacroId, VariableId};
use crate::ir::scenario::{ACCESS_KEY, CrashVariables, Scenario};
use crate::ir::standard::Kind;
use crate::ir::storage::crash::CrashEffect;
use crate::ir::storage::{Delivery, ProcessStorage};
use crate::ir::trees::Trees;
use crate::syntax::ast::Quantifier;

/// Adapts `trees` to `scenario`, and returns the added variables if nodes can crash.
pub(crate) fn apply_scenario(
    trees: &mut Trees,
    storage: &[ProcessStorage<'_>],
    scenario: &Scenario,
    is_free: &dyn Fn(&str) -> bool,
) -> Option<CrashVariables> {
    let span = storage.first()?.process.span;
    let labels = trees
        .normal
        .sections()
        .map(|section| section.label)
        .collect();
    let mut builder = Builder {
        model: &mut trees.model,
        macros: &mut trees.normal.mapping_macros,
        span,
        labels,
        is_free,
    };

    limit_links(&mut builder, storage, &scenario.capacities);
    let count = scenario.crashes.filter(|count| *count > 0)?;

    // A behaviour may start with fewer crashes. Every state is thus also reached with none left, where no crash can
    // hide a deadlock and no fairness condition can force one.
    let left = builder.global("crashesLeft", ExprKind::Int(0));
    let counts = (0..=count)
        .map(|count| builder.expr(ExprKind::Int(count.into())))
        .collect();
    builder.model.variables[left.index()].initial =
        Initial::Element(builder.expr(ExprKind::Set(counts)));

    // A second counter would only multiply the states if it allowed as much as the first.
    let lost_disks_left = (1..count)
        .contains(&scenario.lost_disks)
        .then(|| builder.global("lostDisksLeft", ExprKind::Int(scenario.lost_disks.into())));

    Some(CrashVariables {
        left,
        lost_disks_left,
        ended_calls: add_ended_calls(&mut builder, storage),
        rejoining: add_rejoining(&mut builder, storage),
        forgotten_exits: add_forgotten_exits(&mut builder, storage),
        unacknowledged: super::unacknowledged::add_tables(&mut builder, storage, scenario, left),
        late: add_late_messages(&mut builder, storage, scenario),
    })
}

/// Declares the set of the late messages of each durable link, if disks are lost. Returns the sets by link.
fn add_late_messages(
    builder: &mut Builder<'_>,
    storage: &[ProcessStorage<'_>],
    scenario: &Scenario,
) -> BTreeMap<VariableId, VariableId> {
    let mut sets = BTreeMap::new();
    for link in builder.model.globals.clone() {
        let is_durable = ProcessStorage::delivery_of(storage, link) == Some(Delivery::Durable);
        if is_durable && scenario.lost_disks > 0 {
            let name = format!("{}Late", builder.model.variable(link).name);
            sets.insert(link, builder.global(&name, ExprKind::Set(Vec::new())));
        }
    }
    sets
}

/// Returns the expansions of the macros of `kind` that `processes` use.
fn expansions<'s, 'm: 's>(
    processes: impl Iterator<Item = &'s ProcessStorage<'m>>,
    kind: Kind,
) -> BTreeSet<MappingMacroId> {
    let parameters = processes.flat_map(|process| &process.parameters);
    parameters
        .filter(|parameter| parameter.backing.kind() == Some(kind))
        .filter_map(|parameter| parameter.mapping)
        .collect()
}

/// Returns the macros whose `read` block runs for one of `mappings`, each with its purpose.
fn readers(
    builder: &Builder<'_>,
    mappings: &BTreeSet<MappingMacroId>,
) -> BTreeMap<MappingMacroId, Purpose> {
    let mut readers: BTreeMap<_, _> = mappings.iter().map(|id| (*id, Purpose::Read)).collect();
    for ((_, resource), substitute) in &builder.model.environment.substitutes {
        if resource.is_some_and(|(_, mapping)| mappings.contains(&mapping)) {
            readers.insert(substitute.mapping, substitute.purpose);
        }
    }
    readers
}

/// Makes a logged call yield `"failed"` after a crash, whatever its budget.
fn add_ended_calls(
    builder: &mut Builder<'_>,
    storage: &[ProcessStorage<'_>],
) -> Option<VariableId> {
    let calls = expansions(
        storage.iter().filter(|process| process.recovers()),
        Kind::Call,
    );
    if calls.is_empty() {
        return None;
    }
    let ended = builder.global("endedCalls", ExprKind::Set(Vec::new()));
    let key = || ExprKind::Opaque("key".into(), ACCESS_KEY);

    for (id, purpose) in readers(builder, &calls) {
        let mut read = std::mem::take(&mut builder.macros[id.index()].read);
        let operands = vec![builder.expr(key()), builder.expr(ExprKind::Variable(ended))];
        match purpose {
            Purpose::Read => {
                let failure = vec![
                    remove(builder, ended, key()),
                    forget_call(builder),
                    yield_failed(builder),
                ];
                read = vec![Step::If(builder.apply(Op::In, operands), failure, read)];
            }
            Purpose::Hold => read.insert(0, Step::Await(builder.apply(Op::NotIn, operands))),
            Purpose::Discard => {}
        }
        builder.macros[id.index()].read = read;
    }

    for id in calls {
        let discard = remove(builder, ended, key());
        builder.macros[id.index()].write.insert(0, discard);
    }
    Some(ended)
}

/// Returns the step that removes `self` from the domain of `$variable`.
fn forget_call(builder: &mut Builder<'_>) -> Step {
    let calls = builder.expr(ExprKind::MappedVariable);
    let callers = builder.apply(Op::Domain, vec![calls.clone()]);
    let others = without(builder, callers, ExprKind::SelfId);

    let caller = builder.bound("caller");
    let key = builder.expr(ExprKind::Bound(caller));
    let argument = builder.index(calls, key);
    let binding = Binding {
        names: vec![caller],
        tuple: false,
        set: Box::new(others),
    };
    Step::AssignMapped {
        path: Vec::new(),
        value: builder.expr(ExprKind::Function(vec![binding], Box::new(argument))),
    }
}

fn yield_failed(builder: &mut Builder<'_>) -> Step {
    let status = builder.expr(ExprKind::Str("failed".into()));
    Step::Yield(builder.expr(ExprKind::Record(vec![("status".into(), status)])))
}

/// Declares the set of processes that failure detectors have yet to trust again, if the model has a detector.
fn add_rejoining(builder: &mut Builder<'_>, storage: &[ProcessStorage<'_>]) -> Option<VariableId> {
    if expansions(storage.iter(), Kind::FailureDetector).is_empty() {
        return None;
    }
    let rejoining = builder.global("rejoining", ExprKind::Set(Vec::new()));

    // A process that takes its own crash branch decides by itself whether it comes back.
    for id in expansions(storage.iter(), Kind::Crash) {
        let leave = remove(builder, rejoining, ExprKind::SelfId);
        for arm in builder.macros[id.index()]
            .read
            .iter_mut()
            .flat_map(Step::inner_mut)
        {
            if let Some(position) = arm
                .iter()
                .position(|step| matches!(step, Step::AssignMapped { .. }))
            {
                arm.insert(position, leave.clone());
            }
        }
    }
    Some(rejoining)
}

/// Lets a restarted failure detector suspect a process that has exited, whatever its budget. The mapped variable cannot
/// hold that suspicion, because the other detectors read it too, and they know that the process has finished.
fn add_forgotten_exits(
    builder: &mut Builder<'_>,
    storage: &[ProcessStorage<'_>],
) -> Option<VariableId> {
    fn add_suspicion(builder: &mut Builder<'_>, e: &mut Expr, forgotten: VariableId) {
        if matches!(e.kind, ExprKind::MappedVariable) {
            let key = builder.expr(ExprKind::Opaque("key".into(), ACCESS_KEY));
            let keys = builder.expr(ExprKind::Variable(forgotten));
            let is_forgotten = builder.apply(Op::In, vec![key, keys]);
            *e = builder.expr(ExprKind::Or(vec![e.clone(), is_forgotten]));
        } else {
            e.each_child_mut(&mut |child| add_suspicion(builder, child, forgotten));
        }
    }

    let is_watched =
        |global: &VariableId| CrashEffect::of(storage, *global) == Some(CrashEffect::Suspect);
    let watched = builder.model.globals.iter().copied().filter(is_watched);
    let detectors: BTreeSet<_> = watched
        .flat_map(|global| ProcessStorage::parameters_over(storage, global))
        .filter(|user| user.backing.kind() == Some(Kind::FailureDetector))
        .filter_map(|user| user.mapping)
        .collect();
    if detectors.is_empty() {
        return None;
    }

    let forgotten = builder.global("forgottenExits", ExprKind::Set(Vec::new()));
    for id in readers(builder, &detectors).into_keys() {
        let mut read = std::mem::take(&mut builder.macros[id.index()].read);
        for step in &mut read {
            step.each_mut(&mut |step| {
                step.each_expr_mut(&mut |e| add_suspicion(builder, e, forgotten));
            });
        }
        builder.macros[id.index()].read = read;
    }
    Some(forgotten)
}

/// Makes a write to a full link block, or lose its message without a fault if the link is lossy.
fn limit_links(
    builder: &mut Builder<'_>,
    storage: &[ProcessStorage<'_>],
    capacities: &BTreeMap<String, usize>,
) {
    let mut limited = BTreeSet::new();
    for parameter in storage.iter().flat_map(|process| &process.parameters) {
        let capacity = parameter
            .global
            .and_then(|global| capacities.get(&*builder.model.variable(global).name));
        let Some((&capacity, id)) = capacity
            .zip(parameter.mapping)
            .filter(|(_, id)| limited.insert(*id))
        else {
            continue;
        };

        let mut write = std::mem::take(&mut builder.macros[id.index()].write);
        let variable = builder.expr(ExprKind::MappedVariable);
        if parameter.delivery() == Some(Delivery::Relaxed) {
            let overflow = vec![
                Step::Await(is_full(builder, variable.clone(), capacity)),
                Step::Yield(variable),
            ];
            write = vec![Step::Either(vec![write, overflow])];
        } else if parameter.delivery().is_some() {
            let full = is_full(builder, variable, capacity);
            write.insert(0, Step::Await(builder.apply(Op::Not, vec![full])));
        } else if parameter.backing.kind() == Some(Kind::Broadcast(Delivery::Reliable)) {
            let (receivers, full) = full_receivers(builder, capacity);
            let any = builder.expr(ExprKind::Quantified(
                Quantifier::Exists,
                vec![receivers],
                Box::new(full),
            ));
            write.insert(0, Step::Await(builder.apply(Op::Not, vec![any])));
        } else if parameter.backing.kind() == Some(Kind::Broadcast(Delivery::Relaxed)) {
            drop_overflow(builder, &mut write, capacity);
        }
        builder.macros[id.index()].write = write;
    }
}

/// Lets a lossy broadcast leave out any of the receivers whose inboxes are full.
fn drop_overflow(builder: &mut Builder<'_>, write: &mut Vec<Step>, capacity: usize) {
    fn replace_value(e: &mut Expr, by: &Expr) {
        if matches!(e.kind, ExprKind::MappedValue) {
            e.clone_from(by);
        } else {
            e.each_child_mut(&mut |child| replace_value(child, by));
        }
    }

    let (receivers, full) = full_receivers(builder, capacity);
    let all = (*receivers.set).clone();
    let full = builder.expr(ExprKind::Filter(receivers, Box::new(full)));
    let dropped = builder.bound("dropped");
    let choice = Step::Pick {
        bound: dropped,
        set: builder.apply(Op::PowerSet, vec![full]),
    };

    let operands = vec![all, builder.expr(ExprKind::Bound(dropped))];
    let target = builder.bound("target");
    let binding = Binding {
        names: vec![target],
        tuple: false,
        set: Box::new(builder.apply(Op::Difference, operands)),
    };
    let messages = builder.expr(ExprKind::MappedValue);
    let key = builder.expr(ExprKind::Bound(target));
    let message = builder.index(messages, key);
    let value = builder.expr(ExprKind::Function(vec![binding], Box::new(message)));

    let sent = builder.bound("sent");
    let name = builder.expr(ExprKind::Bound(sent));
    for step in write.iter_mut() {
        step.each_mut(&mut |step| step.each_expr_mut(&mut |e| replace_value(e, &name)));
    }
    write.splice(
        ..0,
        [
            choice,
            Step::Let {
                bound: sent,
                value,
                author: true,
            },
        ],
    );
}

/// Returns a binding of the receivers of a broadcast, and the condition that the bound receiver's inbox is full.
fn full_receivers(builder: &mut Builder<'_>, capacity: usize) -> (Binding, Expr) {
    let receiver = builder.bound("receiver");
    let messages = builder.expr(ExprKind::MappedValue);
    let receivers = builder.apply(Op::Domain, vec![messages]);

    let link = builder.expr(ExprKind::MappedVariable);
    let key = builder.expr(ExprKind::Bound(receiver));
    let inbox = builder.index(link, key);
    (
        Binding {
            names: vec![receiver],
            tuple: false,
            set: Box::new(receivers),
        },
        is_full(builder, inbox, capacity),
    )
}

/// Returns `self \in DOMAIN inbox /\ capacity \in DOMAIN inbox[self]`.
fn is_full(builder: &mut Builder<'_>, inbox: Expr, capacity: usize) -> Expr {
    let sender = builder.expr(ExprKind::SelfId);
    let queue = builder.index(inbox.clone(), sender.clone());
    let last = builder.expr(ExprKind::Int(i64::try_from(capacity).unwrap_or(i64::MAX)));

    let tests = [(sender, inbox), (last, queue)].map(|(key, function)| {
        let domain = builder.apply(Op::Domain, vec![function]);
        builder.apply(Op::In, vec![key, domain])
    });
    builder.expr(ExprKind::And(tests.into()))
}

/// Returns the step `set := set \ {element}`.
fn remove(builder: &mut Builder<'_>, set: VariableId, element: ExprKind) -> Step {
    let old = builder.expr(ExprKind::Variable(set));
    let new = without(builder, old, element);
    builder.assign(set, new)
}

fn without(builder: &mut Builder<'_>, set: Expr, element: ExprKind) -> Expr {
    let element = builder.expr(element);
    let singleton = builder.expr(ExprKind::Set(vec![element]));
    builder.apply(Op::Difference, vec![set, singleton])
}
