//! The `VIEW`, and its combination with a `SYMMETRY`.
//!
//! Two states count as one only if permutations of them have the same view. Most views commute with the permutations, so it
//! is enough to permute the view's value. For a view such as `<<f[a], f[b], owner>>`, that would identify unrelated
//! states, so it is evaluated on each permutation of the state.

use std::collections::BTreeSet;

use super::digests::Permutations;
use crate::library;
use crate::machine::{Code, Layout};
use crate::spec::{Builtin, Spec, TermKind};
use crate::value::Store;

/// A compiled `VIEW`.
pub(super) struct View {
    pub(super) components: Vec<Code>,
    /// The variables that the view reads, if it may not commute with the permutations.
    pub(super) permuted_variables: Option<Vec<usize>>,
}

impl View {
    /// Returns the slots that the view consists of, if it is a tuple of variables. Its digests are then incremental.
    pub(super) fn slots(&self, layout: &Layout) -> Option<Vec<u32>> {
        let mut slots = BTreeSet::new();
        for component in &self.components {
            let Code::Variable(variable) = component else {
                return None;
            };
            slots.extend(layout.nodes[*variable as usize].slots.clone());
        }
        Some(slots.into_iter().collect())
    }

    /// Creates the view of `spec` from its compiled `components`.
    pub(super) fn new(
        components: Vec<Code>,
        spec: &Spec,
        group: &Permutations,
        store: &mut Store,
    ) -> Self {
        let has_symmetry = group.len() > 1;
        let root = spec.view.iter().filter(|_| has_symmetry);
        let mut pending: Vec<_> = root.map(|view| &view.term).collect();
        let mut visited = BTreeSet::new();
        let mut variables = BTreeSet::new();
        let mut commutes = true;

        while let Some(term) = pending.pop() {
            match &term.kind {
                TermKind::Variable(at) => {
                    variables.insert(*at);
                }
                TermKind::Call(id, _) if visited.insert(*id) => {
                    pending.push(&spec.definitions[id.0 as usize].body);
                }
                TermKind::Literal(value) => {
                    let value = store.intern_value(value);
                    commutes &= group.fix(store, value);
                }
                // `CHOOSE` and library operators such as `SetToSeq` depend on the order of model values.
                TermKind::Choose(..) => commutes = false,
                TermKind::Builtin(native @ Builtin::Native(_), _) => {
                    commutes &= library::operators().any(|operator| {
                        operator.builtin == *native && operator.module == "Sequences"
                    });
                }
                _ => {}
            }
            term.each_child(|child| pending.push(child));
        }

        Self {
            components,
            permuted_variables: (!commutes).then(|| variables.into_iter().collect()),
        }
    }
}
