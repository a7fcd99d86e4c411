//! Finite stand-ins for `Nat`, `Int` and `Seq` where the evaluator would have to enumerate them.
//!
//! A smaller set makes `\E` stronger and `\A` weaker. Stronger steps and weaker invariants have only real violations,
//! so the pass tracks the direction in which each formula may change, and records any other replacement.

use std::collections::{BTreeSet, HashMap};

use mpcal_eval::spec::{Builtin, Definition, DefinitionId, Term, TermKind};
use mpcal_values::Value;

use crate::terms::{apply, children_mut, is_infinite, literal};

/// The change to a term that keeps counterexamples real.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Slack {
    /// The term is part of the initial predicate, and may become stronger.
    Initial,
    Stronger,
    Weaker,
    None,
    /// The term is a set that is being replaced by a finite subset.
    Subset,
}

impl Slack {
    fn negated(self) -> Self {
        match self {
            Self::Initial | Self::Stronger => Self::Weaker,
            Self::Weaker => Self::Stronger,
            Self::None | Self::Subset => Self::None,
        }
    }
}

/// The pass, which adds a copy of each definition that it changes.
pub(super) struct Truncation<'s> {
    definitions: &'s mut Vec<Definition>,
    numbers: &'s BTreeSet<i64>,
    copies: HashMap<(DefinitionId, Slack), DefinitionId>,
    /// `false` once a replacement may have introduced a violation.
    pub(super) is_sound: bool,
}

impl<'s> Truncation<'s> {
    pub(super) fn new(definitions: &'s mut Vec<Definition>, numbers: &'s BTreeSet<i64>) -> Self {
        Self {
            definitions,
            numbers,
            copies: HashMap::new(),
            is_sound: true,
        }
    }

    /// Makes `term` enumerable, and returns `true` if it has changed.
    pub(super) fn visit(&mut self, term: &mut Term, slack: Slack) -> bool {
        let slacks = self.child_slacks(term, slack);
        let mut has_changed = false;
        for (child, child_slack) in children_mut(term).into_iter().zip(slacks) {
            has_changed |= self.visit(child, child_slack);
        }

        let finite = match &mut term.kind {
            TermKind::Call(id, _) => return self.call(id, slack) || has_changed,
            _ if slack != Slack::Subset => return has_changed,
            TermKind::Builtin(Builtin::Naturals, _) => integers(self.numbers.range(0..).copied()),
            TermKind::Builtin(Builtin::Integers, _) => integers(self.numbers.iter().copied()),
            TermKind::Builtin(Builtin::Sequences, items) => {
                let of_length = |length| {
                    apply(
                        Builtin::FunctionSet,
                        vec![integers(1..=length), items[0].clone()],
                    )
                };
                apply(
                    Builtin::BigUnion,
                    vec![apply(Builtin::Set, (0..=2).map(of_length).collect())],
                )
            }
            _ => return has_changed,
        };
        term.kind = finite.kind;
        true
    }

    fn call(&mut self, id: &mut DefinitionId, slack: Slack) -> bool {
        let original = *id;
        if let Some(known) = self.copies.get(&(original, slack)) {
            *id = *known;
            return *id != original;
        }

        // A recursive call keeps the original.
        self.copies.insert((original, slack), original);
        let mut copy = self.definitions[original.0 as usize].clone();
        if self.visit(&mut copy.body, slack) {
            *id = DefinitionId(self.definitions.len() as u32);
            self.definitions.push(copy);
            self.copies.insert((original, slack), *id);
        }
        *id != original
    }

    /// Returns the slack of each [child](children_mut) of `term`.
    fn child_slacks(&mut self, term: &Term, slack: Slack) -> Vec<Slack> {
        use Builtin as B;

        let mut count = 0;
        term.each_child(|_| count += 1);
        let may_strengthen = matches!(slack, Slack::Initial | Slack::Stronger);
        let is_subset = slack == Slack::Subset;

        let (binders, is_sound, body) = match &term.kind {
            TermKind::Exists(binders, _) => (&binders[..], may_strengthen, slack),
            TermKind::ForAll(binders, _) => (&binders[..], slack == Slack::Weaker, slack),
            TermKind::Map(binders, _) => (&binders[..], is_subset, Slack::None),
            TermKind::Function(binders, _) => (&binders[..], false, Slack::None),
            TermKind::Choose(binder, ..) => (std::slice::from_ref(&**binder), false, Slack::None),
            TermKind::Let(..) => return [vec![Slack::None; count - 1], vec![slack]].concat(),
            TermKind::Builtin(B::And | B::Or | B::Always, _) => return vec![slack; count],
            TermKind::Builtin(B::ActionOrStutter, _) => return vec![slack, Slack::None],
            TermKind::Builtin(B::Not, _) => return vec![slack.negated()],
            TermKind::Builtin(B::Implies, _) => return vec![slack.negated(), slack],
            TermKind::Builtin(B::If, _) => return vec![Slack::None, slack, slack],
            TermKind::Builtin(B::In | B::SubsetOrEqual, sides)
                if may_strengthen && is_target(&sides[0], slack) =>
            {
                return vec![Slack::None, self.enumerated(&sides[1], true)];
            }
            TermKind::Builtin(B::Union | B::Product | B::PowerSet | B::Sequences, _)
            | TermKind::RecordSet(_)
                if is_subset =>
            {
                return vec![slack; count];
            }
            TermKind::Builtin(B::Difference, _) | TermKind::Filter(..) if is_subset => {
                return vec![slack, Slack::None];
            }
            TermKind::Builtin(B::FunctionSet, sides) => {
                let entries = if is_subset { slack } else { Slack::None };
                return vec![self.enumerated(&sides[0], false), entries];
            }
            _ => return vec![Slack::None; count],
        };

        let sets = binders
            .iter()
            .map(|binder| self.enumerated(&binder.set, is_sound));
        sets.chain([body]).collect()
    }

    /// Returns the slack of a set that the evaluator enumerates.
    fn enumerated(&mut self, set: &Term, is_sound: bool) -> Slack {
        if !is_infinite(self.definitions, set) {
            return Slack::None;
        }
        self.is_sound &= is_sound;
        Slack::Subset
    }
}

/// Returns `true` if `term \in S` may assign a variable.
fn is_target(term: &Term, slack: Slack) -> bool {
    matches!(term.kind, TermKind::Builtin(Builtin::Prime, _))
        || (slack == Slack::Initial && matches!(term.kind, TermKind::Variable(_)))
}

fn integers(numbers: impl Iterator<Item = i64>) -> Term {
    literal(Value::Set(numbers.map(Value::Int).collect()))
}

/// Returns the integers that stand for all: the smallest ones, and those in `values` with their neighbours.
pub(super) fn relevant_numbers(mut values: Vec<Value>) -> BTreeSet<i64> {
    let mut numbers: BTreeSet<_> = (-1..=2).collect();
    while let Some(value) = values.pop() {
        match value {
            Value::Int(number) => {
                numbers.extend([number.saturating_sub(1), number, number.saturating_add(1)])
            }
            Value::Set(items) => values.extend(items.iter().cloned()),
            Value::Seq(items) => values.extend(items.iter().cloned()),
            Value::Function(pairs) => values.extend(pairs.keys().chain(pairs.values().cloned())),
            Value::Bool(_) | Value::Str(_) | Value::Model(_) => {}
        }
    }
    numbers
}
