//! Frame conditions: the variables that every step of an action leaves unchanged.
//!
//! A fairness condition tests whether a given step satisfies `\E x \in S : A(x)`. Most steps change a
//! variable that `A` keeps, so testing its frame condition first usually saves the whole loop.
//!
//! That would hide an error in the loop, so it is done only for actions that the search evaluates in every state anyway.

use super::analysis::Level;
use super::{Compiler, Scoped};
use crate::machine::{Code, Machine, NOW};
use crate::spec::{Builtin, TermKind};
use crate::value::ValueId;

/// The number of terms that are inspected for one frame condition.
const MAX_INSPECTED: u32 = 2_000;

impl<'s> Compiler<'s> {
    /// Returns the code that `compile` makes for `t`, preceded by the frame condition if `t` is an action `\E x : A`.
    pub(super) fn with_frame_condition(
        &mut self,
        t: Scoped<'s>,
        compile: impl FnOnce(&mut Self) -> Code,
    ) -> Code {
        let summary = self.summary(t);
        let is_choice = matches!(t.term.kind, TermKind::Exists(..));
        if !self.is_in_fairness || !is_choice || summary.level != Level::Action || summary.is_impure
        {
            return compile(self);
        }
        let mut kept = self.in_new_epoch(false, |compiler| {
            compiler.kept_variables(t, &mut { MAX_INSPECTED })
        });
        kept.retain(|variable| !self.unchanged.contains(variable));
        let known = self.unchanged.len();
        self.unchanged.extend(&kept);
        let code = compile(self);
        self.unchanged.truncate(known);
        if kept.is_empty() {
            return code;
        }
        let has_changed = move |m: &mut Machine| {
            m.state.side == NOW
                && kept
                    .iter()
                    .any(|at| m.state.is_assigned(*at) && m.state.has_changed(*at))
        };
        Code::new(move |m| {
            if has_changed(m) {
                Ok(ValueId::FALSE)
            } else {
                code.run(m)
            }
        })
    }

    /// Returns variables that are unchanged in every step that satisfies `t`.
    fn kept_variables(&mut self, t: Scoped<'s>, budget: &mut u32) -> Vec<usize> {
        if *budget == 0 || self.level(t) < Level::Action {
            return Vec::new();
        }
        *budget -= 1;
        let (t, _) = self.with_cells(|compiler| compiler.head(t));
        let alternatives = match &t.term.kind {
            TermKind::Builtin(Builtin::And, parts) => {
                return parts
                    .iter()
                    .flat_map(|part| self.kept_variables(t.with(part), budget))
                    .collect();
            }
            TermKind::Builtin(Builtin::Unchanged, subscript) => {
                return self.listed_variables(t.with(&subscript[0]), budget);
            }
            TermKind::Exists(binders, body) => {
                let mut scope = t.scope;
                binders
                    .iter()
                    .for_each(|binder| _ = self.pattern(binder, &mut scope));
                return self.kept_variables(Scoped { term: body, scope }, budget);
            }
            TermKind::Builtin(Builtin::Or, parts) => &parts[..],
            TermKind::Builtin(Builtin::If, parts) => &parts[1..],
            _ => &[],
        };
        let all = alternatives
            .iter()
            .map(|part| self.kept_variables(t.with(part), budget));
        all.reduce(|common, kept| common.into_iter().filter(|at| kept.contains(at)).collect())
            .unwrap_or_default()
    }

    /// Returns the variables that the subscript `t` lists.
    fn listed_variables(&mut self, t: Scoped<'s>, budget: &mut u32) -> Vec<usize> {
        *budget = budget.saturating_sub(1);
        let (t, _) = self.in_new_epoch(true, |compiler| {
            compiler.with_cells(|compiler| compiler.head(t))
        });
        match &t.term.kind {
            TermKind::Variable(variable) => vec![*variable],
            TermKind::Builtin(Builtin::Tuple, parts) if *budget > 0 => parts
                .iter()
                .flat_map(|part| self.listed_variables(t.with(part), budget))
                .collect(),
            _ => Vec::new(),
        }
    }
}
