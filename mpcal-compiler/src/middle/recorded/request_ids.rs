//! Gives the choices of `Requests` the `requestId` of the recorded request, as the interpreter's trace validation does.

use std::collections::HashSet;

use super::TraceInstrumenter;
use crate::ir::normal::{Normal, Step};
use crate::ir::resolved::dependencies::referenced_operators;
use crate::ir::resolved::{Argument, ExprKind, Model};
use crate::ir::standard::Kind;

impl TraceInstrumenter<'_> {
    pub(super) fn renumber_requests(&mut self, normal: &mut Normal) {
        let mut seen = HashSet::new();
        for process in self.model.processes.clone() {
            for (argument, mapping) in process.arguments.iter().zip(process.mappings) {
                let (Argument::Ref(counter, ..), Some(mapping)) = (argument, mapping) else {
                    continue;
                };
                let is_requests = self.model.kind_of(mapping) == Some(Kind::Requests);
                let read = &mut normal.mapping_macros[mapping.index()].read;
                if !is_requests || !seen.insert(mapping) || !reaches(self.model, read, &has_id) {
                    continue;
                }

                let reads_counter = |step: &Step| matches!(step, Step::Read { parameter, .. } if parameter == counter);
                let is_counter =
                    |kind: &ExprKind| matches!(kind, ExprKind::Variable(id) if id == counter);
                let is_counted =
                    read.iter().any(reads_counter) || reaches(self.model, read, &is_counter);

                for step in read {
                    let Step::Pick { set, .. } = step else {
                        continue;
                    };
                    let context = [
                        ExprKind::Variable(self.taken),
                        ExprKind::SelfId,
                        ExprKind::Variable(self.rest),
                        ExprKind::Bool(is_counted),
                    ];
                    let mut arguments = Vec::from(context.map(|kind| self.expr(kind)));
                    arguments.push(set.clone());
                    *set = self.call("RecordedRequests", arguments);
                }
            }
        }
    }
}

fn has_id(kind: &ExprKind) -> bool {
    let (ExprKind::Record(fields) | ExprKind::RecordSet(fields)) = kind else {
        return false;
    };
    fields.iter().any(|(name, _)| &**name == "requestId")
}

/// Returns `true` if `steps`, or an operator that they use, have an expression that `is_wanted` accepts.
fn reaches(model: &Model, steps: &[Step], is_wanted: &dyn Fn(&ExprKind) -> bool) -> bool {
    let mut pending = Vec::new();
    steps
        .iter()
        .for_each(|step| step.each_expr(&mut |e| pending.push(e)));

    let mut seen = HashSet::new();
    while let Some(e) = pending.pop() {
        if e.any(&mut |e| is_wanted(&e.kind)) {
            return true;
        }
        let callees = referenced_operators(e)
            .into_iter()
            .filter(|id| seen.insert(*id));
        pending.extend(callees.map(|id| &model.operators[id.index()].body));
    }
    false
}
