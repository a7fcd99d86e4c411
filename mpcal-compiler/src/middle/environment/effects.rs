//! The blocks of `Effect` for a check, in which a call lands in a step of its own.
//!
//! In: the macro's text, which applies a call at its read. Out: blocks that leave the world alone, and only maintain the
//! [`EffectTables`]:
//!
//! ```text
//! write:         abandon the previous call; pending[key] := $value
//! read "ok":     await key \in DOMAIN results; yield and remove results[key]
//! other reads:   abandon the call, which is a fault unless the call has already failed and so is in neither table
//! ```
//!
//! To abandon a call is to make it an orphan if it is pending, and otherwise to forget its result.

use super::builder::Builder;
use crate::base::operators::Op;
use crate::ir::effects::EffectTables;
use crate::ir::environment::Marker;
use crate::ir::normal::Step;
use crate::ir::resolved::{Binding, Expr, ExprKind, VariableId};
use crate::ir::trees::Trees;

const SHAPE: &str = "`Effect` awaits a call, and then either binds a result and holds it, or fails";

/// Declares the tables of each variable that is mapped via `Effect`, and makes its macro use them. The other environment
/// steps copy the macros, so they must be added afterwards.
pub(crate) fn add_effect_tables(trees: &mut Trees, is_free: &dyn Fn(&str) -> bool) {
    let labels = trees
        .normal
        .sections()
        .map(|section| section.label)
        .collect();
    let builder = &mut Builder {
        model: &mut trees.model,
        macros: &mut trees.normal.mapping_macros,
        span: Default::default(),
        labels,
        is_free,
    };

    let uses = builder.model.effect_uses();
    let mut expansions: Vec<_> = uses
        .iter()
        .filter_map(|used| Some((used.mapping, used.global?, used.index_count)))
        .collect();
    expansions.sort_unstable();
    expansions.dedup();

    for (mapping, global, index_count) in expansions {
        builder.span = builder.model.mapping_macros[mapping.index()].span;
        let name = builder.model.variable(global).name;
        let [pending, results, orphans] = ["Pending", "Results", "Orphans"]
            .map(|suffix| builder.global(&format!("{name}{suffix}"), ExprKind::Tuple(Vec::new())));
        let tables = EffectTables {
            mapping,
            pending,
            results,
            orphans,
        };

        let mut marked = builder.model.environment.marked[&mapping].clone();
        let mut call = CallSteps {
            builder,
            tables,
            index_count,
        };
        call.rewrite_read(&mut marked.read);
        call.rewrite_write(&mut marked.write);

        let environment = &mut builder.model.environment;
        let body = &mut builder.macros[mapping.index()];
        body.clone_from(&marked);
        environment.strip(&mut body.read);
        environment.marked.insert(mapping, marked);
        environment.effects.push(tables);
    }
}

/// A builder of the steps on the tables' entries for the current access.
struct CallSteps<'b, 'm> {
    builder: &'b mut Builder<'m>,
    tables: EffectTables,
    index_count: usize,
}

impl CallSteps<'_, '_> {
    fn rewrite_read(&mut self, read: &mut Vec<Step>) {
        // The steps before the guard only bind the outcomes.
        let guard = read.iter().position(|step| matches!(step, Step::Await(_)));
        read.drain(..guard.expect(SHAPE));
        let Some(Step::Either(arms)) = read.last_mut() else {
            unreachable!("{SHAPE}");
        };
        let [success, failure] = &mut arms[..] else {
            unreachable!("{SHAPE}");
        };

        let environment = &self.builder.model.environment;
        let is_hold = |step: &Step| environment.marker(step) == Some(Marker::Hold);
        let hold = success.iter().position(is_hold).expect(SHAPE);
        let Step::Let { bound, .. } = success[hold - 1] else {
            unreachable!("{SHAPE}");
        };

        let results = self.tables.results;
        let has_landed = Step::Await(self.has_entry(results));
        let result = Step::Let {
            bound,
            value: self.entry(results),
            author: true,
        };
        success.splice(..hold, [has_landed, result, self.remove_entry(results)]);

        // A failure abandons the call even if a guard then rejects the answer.
        let mut fault: Vec<_> = failure.drain(..failure.len() - 1).collect();
        fault.push(self.abandon());
        let tests = vec![self.has_entry(self.tables.pending), self.has_entry(results)];
        let has_not_failed = self.builder.expr(ExprKind::Or(tests));
        failure.insert(0, Step::If(has_not_failed, fault, Vec::new()));
    }

    fn rewrite_write(&mut self, write: &mut Vec<Step>) {
        let key = self.key();
        let argument = self.builder.expr(ExprKind::MappedValue);
        let start = self.insert(self.tables.pending, key, argument);
        write.splice(..0, [self.abandon(), start]);
    }

    fn abandon(&mut self) -> Step {
        let EffectTables {
            pending,
            results,
            orphans,
            ..
        } = self.tables;

        let operands = vec![self.entry(pending), self.keys(orphans)];
        let is_repeated = self.builder.apply(Op::In, operands);
        let [one, two] = [1, 2].map(|count| Box::new(self.builder.expr(ExprKind::Int(count))));
        let count = self
            .builder
            .expr(ExprKind::If(is_repeated.into(), two, one));
        let argument = self.entry(pending);

        let orphan = vec![
            self.insert(orphans, argument, count),
            self.remove_entry(pending),
        ];
        let forget = vec![self.remove_entry(results)];
        Step::If(self.has_entry(pending), orphan, forget)
    }

    /// Returns the step `table := (key :> value) @@ table`.
    fn insert(&mut self, table: VariableId, key: Expr, value: Expr) -> Step {
        let operands = vec![
            self.builder.apply(Op::Single, vec![key, value]),
            self.builder.expr(ExprKind::Variable(table)),
        ];
        let merged = self.builder.apply(Op::Merge, operands);
        self.builder.assign(table, merged)
    }

    fn remove_entry(&mut self, table: VariableId) -> Step {
        let own_key = vec![self.key()];
        let operands = vec![self.keys(table), self.builder.expr(ExprKind::Set(own_key))];
        let builder = &mut *self.builder;
        let other = builder.bound("otherCall");
        let binding = Binding {
            names: vec![other],
            tuple: false,
            set: Box::new(builder.apply(Op::Difference, operands)),
        };

        let whole = builder.expr(ExprKind::Variable(table));
        let key = builder.expr(ExprKind::Bound(other));
        let entry = builder.index(whole, key);
        let rest = builder.expr(ExprKind::Function(vec![binding], Box::new(entry)));
        builder.assign(table, rest)
    }

    fn has_entry(&mut self, table: VariableId) -> Expr {
        let operands = vec![self.key(), self.keys(table)];
        self.builder.apply(Op::In, operands)
    }

    fn entry(&mut self, table: VariableId) -> Expr {
        let whole = self.builder.expr(ExprKind::Variable(table));
        let key = self.key();
        self.builder.index(whole, key)
    }

    fn keys(&mut self, table: VariableId) -> Expr {
        let whole = self.builder.expr(ExprKind::Variable(table));
        self.builder.apply(Op::Domain, vec![whole])
    }

    fn key(&mut self) -> Expr {
        let caller = self.builder.expr(ExprKind::SelfId);
        self.builder.access_key(caller, self.index_count)
    }
}
