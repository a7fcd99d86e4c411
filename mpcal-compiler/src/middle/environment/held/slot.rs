//! The code that suspends a `read` block at a `hold()`, and resumes it later.
//!
//! A held answer is a continuation. It is stored as a record: the number of its `hold()`, and the values of the
//! names that the rest of the block uses.

use std::collections::HashSet;

use super::super::builder::Builder;
use super::super::rejection::hold_points;
use super::super::resources::Resource;
use super::super::split::Split;
use crate::base::fresh_name::fresh_name;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::normal::Step;
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind, Model, VariableId};
use crate::ir::standard::Kind;

/// The field that has the number of the `hold()`, counted from 1 in source order.
const HOLD: &str = "hold";

/// The field that has the value of `$variable`, if the answer [is counted](Slot::is_counted).
const COUNT: &str = "count";

/// The entry `table[<<self, indices…>>]`, which stores one held answer of `resource`.
#[derive(Clone, Copy)]
pub(super) struct Slot<'i> {
    pub(super) table: VariableId,
    pub(super) resource: Resource,
    pub(super) indices: &'i [BoundId],
}

/// A `read` block that is cut at one `hold()`.
struct Continuation {
    before: Vec<Step>,
    /// The names that `before` binds and `after` uses, each with its field.
    live: Vec<(Symbol, BoundId)>,
    after: Vec<Step>,
}

impl Continuation {
    fn new(model: &Model, Split { before, after, .. }: Split<'_>) -> Self {
        let mut used = HashSet::new();
        let mut collect = |e: &Expr| {
            used.extend(if let ExprKind::Bound(bound) = e.kind {
                Some(bound)
            } else {
                None
            });
            false
        };
        for step in &after {
            step.each(&mut |step| step.each_expr(&mut |e| _ = e.any(&mut collect)));
        }

        let live_name = |step: &Step| {
            let (Step::Let { bound, .. } | Step::Pick { bound, .. } | Step::Read { bound, .. }) =
                step
            else {
                return None;
            };
            used.get(bound).copied()
        };

        let mut live: Vec<(Symbol, BoundId)> = Vec::new();
        for bound in before.iter().filter_map(live_name) {
            let is_free =
                |name: &str| name != HOLD && live.iter().all(|(field, _)| **field != *name);
            live.push((fresh_name(&model.bound(bound).name, is_free).into(), bound));
        }
        Self {
            before,
            live,
            after,
        }
    }
}

impl Slot<'_> {
    /// Returns a block that runs the `read` block up to any `hold()` and fills the slot. It blocks if the slot is full.
    pub(super) fn hold(self, builder: &mut Builder<'_>) -> Vec<Step> {
        let mut arms = Vec::new();
        for (
            number,
            Continuation {
                before: mut arm,
                live,
                ..
            },
        ) in (1..).zip(self.continuations(builder))
        {
            let mut fields = vec![(HOLD.into(), builder.expr(ExprKind::Int(number)))];
            fields.extend(
                live.into_iter()
                    .map(|(field, bound)| (field, builder.expr(ExprKind::Bound(bound)))),
            );
            fields.extend(
                self.is_counted(builder)
                    .then(|| (COUNT.into(), builder.expr(ExprKind::MappedVariable))),
            );

            let answer = builder.expr(ExprKind::Record(fields));
            arm.push(self.update(builder, Some(answer)));
            builder.refresh(&mut arm);
            arms.push(arm);
        }

        let is_full = self.is_full(builder);
        let mut steps = vec![Step::Await(builder.apply(Op::Not, vec![is_full]))];
        steps.extend(if arms.len() == 1 {
            arms.remove(0)
        } else {
            vec![Step::Either(arms)]
        });
        steps.push(Step::Yield(builder.expr(ExprKind::Bool(true))));
        steps
    }

    /// Returns a block that resumes the held answer, or runs the whole `read` block if the slot is empty.
    pub(super) fn read(self, builder: &mut Builder<'_>) -> Vec<Step> {
        // A grantor's timer stays expired until it is restarted.
        let is_consumed = self.resource.kind(builder.model) != Some(Kind::LeaseGrant);

        let mut resumed = Vec::new();
        for (number, Continuation { live, after, .. }) in (1..).zip(self.continuations(builder)) {
            let restore = |(field, bound)| Step::Let {
                bound,
                value: self.field(builder, field),
                author: true,
            };
            let mut arm: Vec<_> = live.into_iter().map(restore).collect();
            arm.extend(is_consumed.then(|| self.clear(builder)));
            arm.extend(after);
            builder.refresh(&mut arm);

            if number > 1 {
                let operands = vec![
                    self.field(builder, HOLD.into()),
                    builder.expr(ExprKind::Int(number)),
                ];
                arm = vec![Step::If(builder.apply(Op::Equal, operands), arm, resumed)];
            }
            resumed = arm;
        }

        let mut fresh = Vec::from_iter(self.is_counted(builder).then(|| self.clear(builder)));
        fresh.extend_from_slice(&builder.macros[self.resource.mapping.index()].read);
        builder.refresh(&mut fresh);
        vec![Step::If(self.is_full(builder), resumed, fresh)]
    }

    /// Returns the assignment that empties the slot.
    pub(super) fn clear(self, builder: &mut Builder<'_>) -> Step {
        self.update(builder, None)
    }

    fn continuations(self, builder: &Builder<'_>) -> Vec<Continuation> {
        hold_points(builder.model, self.resource)
            .into_iter()
            .map(|point| Continuation::new(builder.model, point))
            .collect()
    }

    /// Returns `true` if an answer records the value of `$variable`, and lapses when another process changes that.
    ///
    /// Processes can share the counter of `Requests`, which both limits and numbers the requests.
    fn is_counted(self, builder: &Builder<'_>) -> bool {
        self.resource.kind(builder.model) == Some(Kind::Requests)
    }

    fn is_full(self, builder: &mut Builder<'_>) -> Expr {
        let operands = vec![self.key(builder), self.keys(builder)];
        let has_entry = builder.apply(Op::In, operands);
        if !self.is_counted(builder) {
            return has_entry;
        }

        let operands = vec![
            self.field(builder, COUNT.into()),
            builder.expr(ExprKind::MappedVariable),
        ];
        let is_current = builder.apply(Op::Equal, operands);
        builder.expr(ExprKind::And(vec![has_entry, is_current]))
    }

    /// Returns the assignment that stores `answer`, or that removes the entry if it is `None`. It avoids `@@`, because
    /// the module need not extend TLC.
    fn update(self, builder: &mut Builder<'_>, answer: Option<Expr>) -> Step {
        let own_key = vec![self.key(builder)];
        let operands = vec![self.keys(builder), builder.expr(ExprKind::Set(own_key))];
        let keys = builder.apply(
            if answer.is_some() {
                Op::Union
            } else {
                Op::Difference
            },
            operands,
        );

        let reader = builder.bound("reader");
        let table = builder.expr(ExprKind::Variable(self.table));
        let key = builder.expr(ExprKind::Bound(reader));
        let mut entry = builder.index(table, key);
        if let Some(answer) = answer {
            let operands = vec![builder.expr(ExprKind::Bound(reader)), self.key(builder)];
            let is_own = builder.apply(Op::Equal, operands);
            entry = builder.expr(ExprKind::If(
                Box::new(is_own),
                Box::new(answer),
                Box::new(entry),
            ));
        }

        let binding = Binding {
            names: vec![reader],
            tuple: false,
            set: Box::new(keys),
        };
        let value = builder.expr(ExprKind::Function(vec![binding], Box::new(entry)));
        builder.assign(self.table, value)
    }

    /// Returns a field of the held answer.
    fn field(self, builder: &mut Builder<'_>, name: Symbol) -> Expr {
        let table = builder.expr(ExprKind::Variable(self.table));
        let key = self.key(builder);
        let answer = builder.index(table, key);
        builder.expr(ExprKind::Field(Box::new(answer), name))
    }

    fn key(self, builder: &mut Builder<'_>) -> Expr {
        let mut parts = vec![builder.expr(ExprKind::SelfId)];
        parts.extend(builder.names(self.indices));
        builder.expr(ExprKind::Tuple(parts))
    }

    fn keys(self, builder: &mut Builder<'_>) -> Expr {
        let table = builder.expr(ExprKind::Variable(self.table));
        builder.apply(Op::Domain, vec![table])
    }
}
