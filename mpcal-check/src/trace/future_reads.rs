//! An index of the values that recorded steps read. Trace validation uses it to guess which messages were lost.
//!
//! A mapping macro may lose a message that is written to it. Trying every subset of lost messages would be too slow, so
//! the search looks ahead in the logs. Its first guess is that a message was delivered if a later step reads it, and
//! lost otherwise.

use std::collections::{BTreeMap, HashMap};

use mpcal_compiler::eval::Effects;
use mpcal_values::{Seq, Value};

use super::incarnations::CrashAnalysis;
use super::Step;
use crate::engine::interpreted::trace_state::TraceState;
use crate::engine::interpreted::Interpreted;
use crate::model::fingerprint::Fingerprint;

/// An index of all recorded reads through mapping macros.
///
/// A key identifies a read such as "`network[2]` returned `m`": it is one fingerprint of the variable, the indices and
/// the value. The entry lists the steps that made such a read, each as a process index and a step index.
#[derive(Default)]
pub(super) struct FutureReads(HashMap<Fingerprint, Vec<(usize, u32)>>);

impl FutureReads {
    /// Builds an index from each value that was read in the recording to the steps that read it. The search uses the
    /// index to guess whether a message was delivered. Steps that a crash is known to have undone are left out.
    pub(super) fn new(model: &Interpreted, steps: &[Option<&[Step]>], crashes: &CrashAnalysis<'_>) -> Self {
        let mut reads = Self::default();
        for (n, log) in steps.iter().enumerate() {
            let mut is_lost = false;
            for (at, step) in (0..).zip(log.iter().copied().flatten()) {
                is_lost = crashes.is_first_undone(n, at as usize) || is_lost && !step.starts_again;
                if !is_lost {
                    for_each_read(model, n, step, &mut |key| reads.0.entry(key).or_default().push((n, at)));
                }
            }
        }
        reads
    }

    /// Removes the reads of `step` from this index, because a crash has undone the step. `n` is the index of its
    /// process, and `at` is its index in that process's log.
    pub(super) fn forget(&mut self, model: &Interpreted, (n, at): (usize, u32), step: &Step) {
        for_each_read(model, n, step, &mut |key| {
            if let Some(readers) = self.0.get_mut(&key) {
                readers.retain(|reader| *reader != (n, at));
            }
        });
    }

    /// Rates a guess about which of a step's messages were delivered. `effects` holds the guessed changes to the
    /// model's variables. A higher score means a more likely guess.
    ///
    /// Each item that the guess appends to a sequence scores +1 if a recorded step reads it later, and -1 otherwise.
    /// `cut` holds the number of steps that each process has already taken.
    pub(super) fn score(&self, state: &TraceState, effects: &Effects, cut: &[u32]) -> i32 {
        let mut score = 0;
        for (variable, after) in effects.last() {
            let readers = |path: &[Value], item: &Value| -> Vec<_> {
                let keys = (0..=path.len()).map(|n| Fingerprint::of_value(&(variable, &path[..n], item)));
                keys.filter_map(|key| self.0.get(&key)).flatten().collect()
            };
            let rate = |path: &[Value], item: &Value, queued: usize| {
                let remaining = readers(path, item).into_iter().filter(|(n, at)| cut[*n] <= *at).count();
                // Equal items that are already queued will satisfy the earliest of these reads.
                if remaining > queued {
                    1
                } else {
                    -1
                }
            };
            let before = &state.globals[usize::from(variable)];
            for_each_appended(before, after, &mut Vec::new(), &mut |path, item, queue| {
                score += match item {
                    // A function from the senders `1..n` to their queues is a sequence, so the item may be a new queue.
                    Value::Seq(items) if !items.is_empty() && readers(path, item).is_empty() => {
                        items.iter().map(|inner| rate(path, inner, 0)).sum()
                    }
                    _ => rate(path, item, queue.iter().filter(|other| *other == item).count()),
                };
            });
        }
        score
    }
}

/// Calls `visit` for each value that `step`, a recorded step of process `n`, reads through a mapping macro. The
/// argument is the read's key in `FutureReads`: a fingerprint of the variable, the indices and the value.
fn for_each_read(model: &Interpreted, n: usize, step: &Step, visit: &mut dyn FnMut(Fingerprint)) {
    for access in step.accesses().iter().filter(|access| !access.is_write) {
        let (Some(value), Some((variable, indices))) = (&access.value, model.mapped(n, access)) else { continue };
        visit(Fingerprint::of_value(&(variable, &indices[..], value)));
        // A step may read a whole queue at once, so index each item too.
        if let Value::Seq(items) = value {
            items.iter().for_each(|item| visit(Fingerprint::of_value(&(variable, &indices[..], item))));
        }
    }
}

/// A callback that is told about each item appended to a sequence, such as a message added to a queue. The sequence may
/// be nested inside a larger value. The arguments are the indices that lead to the sequence, the new item, and the
/// sequence's previous contents.
type AppendVisitor<'f> = &'f mut dyn FnMut(&[Value], &Value, &Seq<Value>);

/// Calls `visit` for each item that was appended to a sequence anywhere inside a value, by comparing `before` and
/// `after`. `path` holds the indices that lead to the current part of the value.
fn for_each_appended(before: &Value, after: &Value, path: &mut Vec<Value>, visit: AppendVisitor<'_>) {
    let mut inside = |at: Value, before: &Value, after: &Value| {
        if before != after {
            path.push(at);
            for_each_appended(before, after, path, visit);
            path.pop();
        }
    };
    match (before, after) {
        (Value::Seq(a), Value::Seq(b)) if a.len() == b.len() => {
            (1..).zip(a.iter().zip(b.iter())).for_each(|(at, (a, b))| inside(Value::Int(at), a, b));
        }
        (Value::Seq(a), Value::Seq(b)) => b.iter().skip(a.len()).for_each(|item| visit(path, item, a)),
        (Value::Function(a), Value::Function(b)) if a.len() == b.len() => {
            a.iter()
                .zip(b.iter())
                .filter(|((k, _), (l, _))| k == l)
                .for_each(|((k, a), (_, b))| inside(k.clone(), a, b));
        }
        // The inbox of a standard link gains an entry with the first message of a sender.
        (Value::Seq(_) | Value::Function(_), Value::Seq(_) | Value::Function(_)) => {
            let (known, empty) = (entries(before), Value::Seq(Seq::new()));
            for (key, entry) in entries(after) {
                let old = known.get(&key).copied().unwrap_or(&empty);
                inside(key, old, entry);
            }
        }
        _ => {}
    }
}

/// Returns the entries of a function or sequence.
fn entries(value: &Value) -> BTreeMap<Value, &Value> {
    match value {
        Value::Seq(items) => (1..).map(Value::Int).zip(items.iter()).collect(),
        Value::Function(function) => function.iter().collect(),
        _ => BTreeMap::new(),
    }
}
