//! The right-hand sides of assignments.
//!
//! `log' = Append(log, e)` passes the old value only to its own place, so it is no read of `log`. It still fails unless
//! `log` is a sequence, so it reads a [`Skeleton`]. `Tail` can fail on a sequence, and is therefore an ordinary read.

use std::collections::BTreeSet;

use super::{Jump, Path, Walker};
use crate::graph::{Binding, Form, NodeId, Part};
use crate::reduction::reads::{Guard, Key, Read, Skeleton, first_key};
use crate::spec::Builtin;

/// The largest increment that counts as total. No search is deep enough for such steps to overflow a small integer.
const MAX_INCREMENT: i64 = 16;

/// The part of a variable that a term replaces.
struct Target {
    part: Part,
    /// `true` if the step has not yet changed the part, so that writing its old value back has no effect.
    is_pristine: bool,
}

impl Target {
    fn extended(&self, keys: &[NodeId], is_pristine: bool) -> Self {
        Self {
            part: Part {
                keys: [&self.part.keys, keys].concat(),
                ..self.part
            },
            is_pristine,
        }
    }
}

impl Walker<'_> {
    pub(super) fn assign(&mut self, part: Part, value: NodeId, path: &mut Path) {
        let variable = part.variable;
        let target = Target {
            part: Part {
                is_primed: false,
                ..part
            },
            is_pristine: !path.assigned.contains_key(&variable),
        };
        self.locate(&target.part, path);

        let killed = self.update(&target, value, path);
        if !target.is_pristine {
            // This assignment may undo the change of an earlier one.
            path.is_moving = false;
            path.still_writes.extend(path.assigned.keys());
        } else if self.is_change(&target, value, &killed, path) {
            path.is_moving = true;
            path.still_writes.clear();
        } else if !self.is_current(&target, value) {
            path.note_write(variable);
        }

        path.killed
            .extend(killed.into_iter().map(|key| (variable, key)));
        path.assigned.insert(variable, true);
    }

    /// Returns `true` if `value`, which overwrites the entries `killed`, certainly differs from the old value of `target`.
    fn is_change(
        &self,
        target: &Target,
        value: NodeId,
        killed: &BTreeSet<Key>,
        path: &Path,
    ) -> bool {
        let graph = self.graph;
        if self.is_control(target.part.variable) {
            let leaves = |guard: &Guard| {
                let is_elsewhere = |label| !guard.labels.contains(&label);
                let mut targets = path.jumps.iter().map(|jump| jump.target);
                killed.contains(&guard.key) && targets.all(|label| label.is_some_and(is_elsewhere))
            };
            return path.guards.iter().any(leaves);
        }

        let grown = match graph.increment(value) {
            Some((old, step)) => (step != 0).then_some(old),
            None => (graph.native_name(value) == Some("Append")).then(|| graph[value].operands[0]),
        };
        grown.is_some_and(|old| self.is_current(target, old))
    }

    /// Records the reads that decide whether `term` fails.
    pub(super) fn evaluate(&mut self, term: NodeId, path: &Path) {
        let graph = self.graph;
        if let Some(part) = graph.part(term) {
            return self.locate(&part, path);
        }

        let operands = &graph[term].operands;
        let accumulator = self
            .is_accumulation(term)
            .then(|| graph.part(operands[0]))
            .flatten();
        let Some(part) = accumulator else {
            return self.read(term, path);
        };
        self.locate(&part, path);
        self.accumulate(&part, term, path);
        self.read(operands[1], path);
    }

    /// Records the reads that decide whether `part` exists.
    fn locate(&mut self, part: &Part, path: &Path) {
        part.keys.iter().for_each(|key| self.read(*key, path));
        if !part.keys.is_empty() {
            self.read_skeleton(part, 0, false, path);
        }
    }

    /// Records that the accumulation `term` depends only on the kind of `part`.
    fn accumulate(&mut self, part: &Part, term: NodeId, path: &Path) {
        self.flow.variables[part.variable].is_incremented |= self.graph.increment(term).is_some();
        self.read_skeleton(part, 0, true, path);
    }

    /// Records a read of the skeleton that reaches `levels` below `part`.
    fn read_skeleton(&mut self, part: &Part, levels: usize, has_kinds: bool, path: &Path) {
        let skeleton = Skeleton {
            depth: part.keys.len() + levels,
            has_kinds,
        };
        self.observe(Read::of(self.graph, part, Some(skeleton)), path);
    }

    /// Returns `true` for a binary operation that keeps the kind of its first operand, and accepts any value of that kind.
    fn is_accumulation(&self, term: NodeId) -> bool {
        let graph = self.graph;
        matches!(graph[term].form, Form::Builtin(Builtin::Union))
            || matches!(graph.native_name(term), Some("Append" | "\\o"))
            || graph
                .increment(term)
                .is_some_and(|(_, step)| step.abs() <= MAX_INCREMENT)
    }

    /// Returns `true` if `term` is the value that `target` already has.
    fn is_current(&self, target: &Target, term: NodeId) -> bool {
        let Some(part) = self.graph.part(term) else {
            return false;
        };
        let is_same = |(one, other): (&NodeId, &NodeId)| {
            one == other
                || self
                    .graph
                    .constant(*one)
                    .is_some_and(|key| self.graph.constant(*other) == Some(key))
        };
        target.is_pristine
            && !part.is_primed
            && (part.variable, part.keys.len()) == (target.part.variable, target.part.keys.len())
            && part.keys.iter().zip(&target.part.keys).all(is_same)
    }

    /// Analyses `value` as the new value of `target`. Returns the entries that it certainly overwrites.
    fn update(&mut self, target: &Target, value: NodeId, path: &mut Path) -> BTreeSet<Key> {
        if self.is_current(target, value) {
            return BTreeSet::new();
        }

        // A shared term is visited once for each use.
        self.visit_count += 1;
        let variable = target.part.variable;
        let is_control = self.is_control(variable);
        let uses_old_value = self
            .read_sets
            .of(value)
            .iter()
            .any(|read| read.variable == variable);
        if !uses_old_value && !is_control || self.visit_count > super::MAX_VISITS {
            return self.overwrite(target, value, path);
        }

        let graph = self.graph;
        match graph.view(value) {
            (Form::Builtin(Builtin::If), &[condition, then, otherwise]) => {
                self.read(condition, path);
                &self.update(target, then, path) & &self.update(target, otherwise, path)
            }
            (Form::Except, &[function, mut old, new]) => {
                let mut keys = Vec::new();
                while old != function {
                    keys.insert(0, graph[old].operands[1]);
                    old = graph[old].operands[0];
                }
                let inner = target.extended(&keys, self.is_current(target, function));
                self.locate(&inner.part, path);
                &self.update(target, function, path) | &self.update(&inner, new, path)
            }
            (Form::Binding(Binding::Function), &[key, domain, body]) if matches!(graph.view(domain), (Form::Builtin(Builtin::Domain), &[old]) if self.is_current(target, old)) =>
            {
                let inner = target.extended(&[key], true);
                self.locate(&inner.part, path);
                self.update(&inner, body, path);
                BTreeSet::new()
            }
            (_, &[old, addition]) if !is_control && self.is_accumulation(value) => {
                let step = graph
                    .increment(value)
                    .filter(|_| target.part.keys.is_empty());
                self.flow.variables[variable]
                    .changes
                    .insert(step.map(|(_, step)| step.signum()));
                self.accumulate(&target.part, value, path);
                self.read(addition, path);
                self.update(target, old, path);
                BTreeSet::new()
            }
            (_, &[addition, old])
                if !is_control
                    && graph.native_name(value) == Some("@@")
                    && self.is_current(target, old) =>
            {
                self.flow.variables[variable].changes.insert(None);
                self.read_skeleton(&target.part, 1, false, path);
                self.read(addition, path);
                BTreeSet::new()
            }
            _ => self.overwrite(target, value, path),
        }
    }

    fn overwrite(&mut self, target: &Target, value: NodeId, path: &mut Path) -> BTreeSet<Key> {
        let Part { variable, keys, .. } = &target.part;
        self.read(value, path);
        self.flow.variables[*variable].changes.insert(None);

        let key = first_key(self.graph, keys);
        if let Some(control) = self.control.filter(|control| control.variable == *variable) {
            path.jumps
                .insert(match keys.len() == usize::from(control.is_indexed) {
                    true => Jump {
                        key,
                        target: self.graph.scalar(value).map(|label| label.0),
                    },
                    false => Jump::default(),
                });
        }
        key.filter(|_| keys.len() <= 1).into_iter().collect()
    }
}
