//! The messages that a reliable link may deliver again after a crash of their receiver.
//!
//! A sender keeps a message until the receiver has acknowledged reading it. Each link gets a variable such as
//! `netUnacked`, a function from `<<sender, indices…>>` to the latest messages that were read from that queue. The crash
//! action chooses how many of them had been acknowledged, so acknowledgements need no steps.
//!
//! A durable link repeats messages in the same way, but only to a receiver that has lost its disk.

use std::collections::{BTreeMap, BTreeSet};

use super::builder::Builder;
use crate::base::operators::Op;
use crate::ir::normal::Step;
use crate::ir::resolved::{Binding, Expr, ExprKind, MappingMacroId, VariableId};
use crate::ir::scenario::Scenario;
use crate::ir::storage::{Delivery, ProcessStorage};

/// Declares the table of each link that can repeat messages, and makes the link's macros maintain it. Returns the tables
/// by link.
pub(super) fn add_tables(
    builder: &mut Builder<'_>,
    storage: &[ProcessStorage<'_>],
    scenario: &Scenario,
    crashes_left: VariableId,
) -> BTreeMap<VariableId, VariableId> {
    // Without a limit, processes that exchange messages forever would have infinitely many states.
    let is_proof = scenario.unbounded_except.is_some();
    let limit = scenario
        .crashes
        .filter(|_| !is_proof)
        .map(Scenario::max_repeated);

    let mut tables = BTreeMap::new();
    for link in builder.model.globals.clone() {
        let delivery = ProcessStorage::delivery_of(storage, link);
        let can_repeat = match delivery {
            Some(Delivery::Reliable) => true,
            Some(Delivery::Durable) => scenario.lost_disks > 0,
            Some(Delivery::Relaxed) | None => false,
        };
        if !can_repeat {
            continue;
        }

        let name = builder.model.variable(link).name;
        let table = builder.global(&format!("{name}Unacked"), ExprKind::Tuple(Vec::new()));
        tables.insert(link, table);

        let mappings: BTreeSet<_> = ProcessStorage::parameters_over(storage, link)
            .filter(|user| user.delivery() == delivery)
            .filter_map(|user| Some((user.mapping?, user.index_count)))
            .collect();
        for mapping in mappings {
            record_reads(builder, mapping, table, crashes_left, limit);
            if !is_proof {
                let configured = scenario.capacities.get(&*name).copied();
                acknowledge_when_full(builder, mapping, table, crashes_left, configured);
            }
        }
    }
    tables
}

/// Makes a read append its message to `table`, which keeps the last `limit` messages of each queue.
fn record_reads(
    builder: &mut Builder<'_>,
    (mapping, index_count): (MappingMacroId, usize),
    table: VariableId,
    crashes_left: VariableId,
    limit: Option<usize>,
) {
    let mut steps = builder.macros[mapping.index()].read.iter().enumerate();
    let choice = steps.find_map(|(position, step)| {
        let Step::Pick { bound, .. } = step else {
            return None;
        };
        Some((position, *bound))
    });
    let (position, sender) = choice.expect("a read of a link chooses a sender");

    let sender = builder.expr(ExprKind::Bound(sender));
    let key = builder.access_key(sender.clone(), index_count);
    let inbox = builder.expr(ExprKind::MappedVariable);
    let queue = builder.index(inbox, sender);
    let message = builder.apply(Op::Head, vec![queue]);

    let entries = builder.expr(ExprKind::Variable(table));
    let mut earlier = builder.index(entries.clone(), key.clone());
    if let Some(limit) = limit {
        let operands = vec![
            builder.apply(Op::Len, vec![earlier.clone()]),
            number(builder, limit),
        ];
        let has_room = builder.apply(Op::Less, operands);
        let newer = builder.apply(Op::Tail, vec![earlier.clone()]);
        earlier = conditional(builder, has_room, earlier, newer);
    }
    let earlier = or_empty(builder, &entries, &key, earlier);
    let appended = builder.apply(Op::Append, vec![earlier, message]);
    let record = set_entry(builder, table, key, appended);

    // After the last crash, the table would only multiply the states.
    let may_crash = is_nonzero(builder, crashes_left);
    let read = &mut builder.macros[mapping.index()].read;
    read.insert(position + 1, Step::If(may_crash, vec![record], Vec::new()));
}

/// Makes a write remove the oldest message from `table` if the sender has no other room for the new one. A capacity
/// counts unacknowledged messages too, so the real write waits for that acknowledgement.
fn acknowledge_when_full(
    builder: &mut Builder<'_>,
    (mapping, index_count): (MappingMacroId, usize),
    table: VariableId,
    crashes_left: VariableId,
    configured: Option<usize>,
) {
    let steps = builder.macros[mapping.index()].write.iter().enumerate();
    let mut capacities: Vec<_> = steps
        .filter_map(|(position, step)| Some((position, guarded_capacity(step)?.clone())))
        .collect();
    capacities.extend(configured.map(|capacity| (0, number(builder, capacity))));

    for (position, capacity) in capacities {
        let sender = builder.expr(ExprKind::SelfId);
        let key = builder.access_key(sender.clone(), index_count);
        let entries = builder.expr(ExprKind::Variable(table));
        let read = builder.index(entries.clone(), key.clone());

        let inbox = builder.expr(ExprKind::MappedVariable);
        let unread = builder.index(inbox.clone(), sender.clone());
        let unread = or_empty(builder, &inbox, &sender, unread);
        let lengths = [read.clone(), unread].map(|queue| builder.apply(Op::Len, vec![queue]));
        let total = builder.apply(Op::Plus, lengths.into());
        let has_room = builder.apply(Op::Less, vec![total, capacity]);

        // The second test implies the first. Vacuity checks skip a branch whose test names an added variable, and a
        // step's later writes see only a copy of the table.
        let tests = vec![
            is_nonzero(builder, crashes_left),
            has_key(builder, &entries, &key),
            builder.apply(Op::Not, vec![has_room]),
        ];
        let is_full = builder.expr(ExprKind::And(tests));

        // The step follows the guard of this capacity, which rules out an empty `read`.
        let newer = builder.apply(Op::Tail, vec![read]);
        let acknowledge = set_entry(builder, table, key, newer);
        let write = &mut builder.macros[mapping.index()].write;
        write.insert(
            position + 1,
            Step::If(is_full, vec![acknowledge], Vec::new()),
        );
    }
}

/// Returns `Capacity` if `step` is the guard `await … < Capacity` of `BoundedLink`.
fn guarded_capacity(step: &Step) -> Option<&Expr> {
    let Step::Await(Expr {
        kind: ExprKind::Builtin(operator, operands),
        ..
    }) = step
    else {
        return None;
    };
    operands.last().filter(|_| operator.id == Op::Less)
}

/// Returns the step that stores `value` at `key`, which may be new to `table`.
fn set_entry(builder: &mut Builder<'_>, table: VariableId, key: Expr, value: Expr) -> Step {
    let entries = builder.expr(ExprKind::Variable(table));
    let keys = vec![
        builder.apply(Op::Domain, vec![entries.clone()]),
        builder.expr(ExprKind::Set(vec![key.clone()])),
    ];
    let bound = builder.bound("route");
    let binding = Binding {
        names: vec![bound],
        tuple: false,
        set: Box::new(builder.apply(Op::Union, keys)),
    };

    let other = builder.expr(ExprKind::Bound(bound));
    let changed = builder.expr(ExprKind::Set(vec![key]));
    let is_changed = is_among(builder, &other, changed);
    let unchanged = builder.index(entries, other);
    let entry = conditional(builder, is_changed, value, unchanged);
    let updated = builder.expr(ExprKind::Function(vec![binding], Box::new(entry)));
    builder.assign(table, updated)
}

/// Returns `IF key \in DOMAIN function THEN value ELSE <<>>`.
fn or_empty(builder: &mut Builder<'_>, function: &Expr, key: &Expr, value: Expr) -> Expr {
    let is_known = has_key(builder, function, key);
    let empty = builder.expr(ExprKind::Tuple(Vec::new()));
    conditional(builder, is_known, value, empty)
}

fn is_nonzero(builder: &mut Builder<'_>, variable: VariableId) -> Expr {
    let operands = vec![
        builder.expr(ExprKind::Variable(variable)),
        number(builder, 0),
    ];
    builder.apply(Op::NotEqual, operands)
}

fn has_key(builder: &mut Builder<'_>, function: &Expr, key: &Expr) -> Expr {
    let keys = builder.apply(Op::Domain, vec![function.clone()]);
    is_among(builder, key, keys)
}

/// Returns `{key} \subseteq keys`. Unlike `\in` and `=`, it does not fail on senders whose ids have different kinds.
fn is_among(builder: &mut Builder<'_>, key: &Expr, keys: Expr) -> Expr {
    let singleton = builder.expr(ExprKind::Set(vec![key.clone()]));
    builder.apply(Op::SubsetEq, vec![singleton, keys])
}

fn conditional(builder: &mut Builder<'_>, test: Expr, then: Expr, otherwise: Expr) -> Expr {
    builder.expr(ExprKind::If(test.into(), then.into(), otherwise.into()))
}

fn number(builder: &mut Builder<'_>, count: usize) -> Expr {
    builder.expr(ExprKind::Int(i64::try_from(count).unwrap_or(i64::MAX)))
}
