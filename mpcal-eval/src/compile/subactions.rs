//! The subactions of the next-state relation: the alternatives that the search enumerates in every state.
//!
//! TLC evaluates the action of a fairness condition in every state and on every step. If that action is a choice between
//! subactions, the search meets its errors anyway. Any other action needs an evaluation of its own, even if the relation
//! has the same text behind a guard or with other arguments.

use foldhash::HashSet;

use super::analysis::{Level, address};
use super::scope::Binding;
use super::{Compiler, Scoped};
use crate::machine::Code;
use crate::spec::{Binder, Builtin, DefinitionId, Term, TermKind};
use crate::value::ValueId;

/// The number of terms that are inspected to split one action.
const MAX_INSPECTED: u32 = 20_000;

/// The largest constant set for which a `\E` is split into one alternative for each element.
const MAX_INSTANCES: u64 = 128;

/// A part of the signature of an alternative. Alternatives with equal signatures evaluate alike.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Token {
    Value(ValueId),
    Variable(usize),
    /// The name with this index in [`Splitter::bound`].
    Bound(usize),
    /// A binder with this number of names, followed by its set.
    Binder(usize),
    /// An operator, followed by this number of operands.
    Builtin(Builtin, usize),
    /// A definition, followed by its arguments.
    Call(DefinitionId),
    /// The term at this address, followed by the meanings of its free names.
    Term(usize),
}

/// The next-state relation, with the signatures of its alternatives once they have been needed.
#[derive(Default)]
pub(super) struct Subactions<'s> {
    pub(super) relation: Option<Scoped<'s>>,
    /// The signatures with and without the first conjuncts of the alternatives.
    signatures: [Option<HashSet<Vec<Token>>>; 2],
}

/// A traversal of the choices at the top of an action.
struct Splitter<'c, 's> {
    compiler: &'c mut Compiler<'s>,
    budget: u32,
    /// The bindings of the enclosing quantifiers that are not split.
    bound: Vec<usize>,
    /// The signature of those quantifiers.
    tokens: Vec<Token>,
    /// The signatures of the relation's choices and alternatives.
    known: &'c mut HashSet<Vec<Token>>,
    /// `true` while the relation is traversed, and `false` while an action is looked up.
    is_recording: bool,
    /// `true` if the first conjunct of an alternative counts as one too.
    splits_conjunctions: bool,
}

impl<'s> Compiler<'s> {
    /// Returns `true` if `action` is a choice between subactions.
    pub(super) fn is_explored(&mut self, action: Scoped<'s>) -> bool {
        self.look_up(action, false)
    }

    /// Returns `true` if `action` is a choice between whole alternatives, so that the relation allows each of its steps.
    pub(super) fn implies_relation(&mut self, action: Scoped<'s>) -> bool {
        self.look_up(action, true)
    }

    fn look_up(&mut self, action: Scoped<'s>, is_whole: bool) -> bool {
        let Some(relation) = self.subactions.relation else {
            return false;
        };
        let cached = self.subactions.signatures[usize::from(is_whole)].take();
        let mut known = cached.unwrap_or_else(|| {
            let mut known = HashSet::default();
            self.traverse(relation, &mut known, true, !is_whole);
            known
        });

        let is_found = self.traverse(action, &mut known, false, false);
        self.subactions.signatures[usize::from(is_whole)] = Some(known);
        is_found
    }

    /// Returns the state predicate `guard` if `action` is `guard /\ rest` and `rest` is explored.
    pub(super) fn guard_of_explored(&mut self, action: Scoped<'s>) -> Option<Scoped<'s>> {
        let [guard, rest] = self.split_guard(action)?;
        self.is_explored(rest).then_some(guard)
    }

    /// Splits `guard /\ rest`, where `guard` is a state predicate. PlusCal exempts a label from fairness in this way.
    pub(super) fn split_guard(&mut self, action: Scoped<'s>) -> Option<[Scoped<'s>; 2]> {
        let TermKind::Builtin(Builtin::And, parts) = &action.term.kind else {
            return None;
        };
        let [guard, rest] = &parts[..] else {
            return None;
        };

        let guard = action.with(guard);
        (self.level(guard) < Level::Action).then(|| [guard, action.with(rest)])
    }

    fn traverse(
        &mut self,
        action: Scoped<'s>,
        known: &mut HashSet<Vec<Token>>,
        is_recording: bool,
        splits_conjunctions: bool,
    ) -> bool {
        // The traversal keeps no code, so it does not count towards the size of the specification.
        let term_count = self.term_count;
        let found = self.in_new_epoch(false, |compiler| {
            Splitter {
                compiler,
                budget: MAX_INSPECTED,
                bound: Vec::new(),
                tokens: Vec::new(),
                known,
                is_recording,
                splits_conjunctions,
            }
            .split(action)
        });
        self.term_count = term_count;
        found.is_some()
    }
}

impl<'s> Splitter<'_, 's> {
    /// Records or looks up the alternatives of `action`. A lookup returns `None` at the first unknown one.
    fn split(&mut self, action: Scoped<'s>) -> Option<()> {
        let bound_count = self.bound.len();
        let token_count = self.tokens.len();
        let found = self.try_split(action);

        self.bound.truncate(bound_count);
        self.tokens.truncate(token_count);
        found.or(self.is_recording.then_some(()))
    }

    fn try_split(&mut self, action: Scoped<'s>) -> Option<()> {
        self.budget = self.budget.checked_sub(1)?;
        if let Some(body) = self.compiler.unfold(action, Level::Constant) {
            return self.try_split(body);
        }

        let token_count = self.tokens.len();
        if self.add_opaque(action).is_some() {
            if self.is_recording {
                self.known.insert(self.tokens.clone());
            } else if self.known.contains(&self.tokens) {
                return Some(());
            }
        }
        self.tokens.truncate(token_count);

        match &action.term.kind {
            TermKind::Builtin(Builtin::Or, parts) => parts
                .iter()
                .try_for_each(|part| self.split(action.with(part))),
            // Nothing guards the first conjunct of a subaction.
            TermKind::Builtin(Builtin::And, parts)
                if self.splits_conjunctions || parts.len() == 1 =>
            {
                self.split(action.with(parts.first()?))
            }
            TermKind::Exists(binders, body) => self.split_quantifier(action, binders, body),
            _ => None,
        }
    }

    /// Splits `\E binders : body` in the scope of `outer`, one binder at a time.
    fn split_quantifier(
        &mut self,
        outer: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
    ) -> Option<()> {
        self.budget = self.budget.checked_sub(1)?;
        let Some((binder, rest)) = binders.split_first() else {
            return self.split(outer.with(body));
        };

        let set = outer.with(&binder.set);
        if self
            .constant(set)
            .is_some_and(|set| self.compiler.machine.size(set).is_at_most(MAX_INSTANCES))
        {
            let instances = self
                .compiler
                .expand(outer, std::slice::from_ref(binder), body)
                .ok()?;
            return instances
                .into_iter()
                .try_for_each(|instance| self.split_quantifier(instance, rest, body));
        }

        let bound_count = self.bound.len();
        let token_count = self.tokens.len();
        self.tokens.push(Token::Binder(binder.names.len()));
        self.add(set)?;

        let mut inner = outer;
        self.compiler.pattern(binder, &mut inner.scope);
        self.bound.extend(
            binder
                .names
                .iter()
                .map(|id| self.compiler.scopes.find(*id, inner.scope)),
        );
        self.split_quantifier(inner, rest, body)?;

        self.bound.truncate(bound_count);
        self.tokens.truncate(token_count);
        Some(())
    }

    fn constant(&mut self, t: Scoped<'s>) -> Option<ValueId> {
        let code = self
            .compiler
            .summary(t)
            .is_constant()
            .then(|| self.compiler.value(t));
        let Some(Code::Constant(value)) = code else {
            return None;
        };
        Some(value)
    }

    /// Appends the signature of an argument or of a binder's set.
    fn add(&mut self, t: Scoped<'s>) -> Option<()> {
        self.budget = self.budget.checked_sub(1)?;
        let (token, operands): (Token, &[Term]) = match (self.constant(t), &t.term.kind) {
            (Some(value), _) => (Token::Value(value), &[]),
            (None, TermKind::Variable(variable)) => (Token::Variable(*variable), &[]),
            (None, TermKind::Builtin(builtin, operands)) => {
                (Token::Builtin(*builtin, operands.len()), operands)
            }
            (None, TermKind::Call(id, arguments)) => (Token::Call(*id), arguments),
            (None, TermKind::Local(id, arguments)) if arguments.is_empty() => {
                return self.add_binding(self.compiler.scopes.find(*id, t.scope));
            }
            (None, _) => return self.add_opaque(t),
        };

        self.tokens.push(token);
        operands
            .iter()
            .try_for_each(|operand| self.add(t.with(operand)))
    }

    /// Appends a signature that matches only other uses of the same source text.
    fn add_opaque(&mut self, t: Scoped<'s>) -> Option<()> {
        self.tokens.push(Token::Term(address(t.term)));

        let facts = self.compiler.analysis.term(self.compiler.spec, t.term);
        facts
            .free
            .iter()
            .try_for_each(|id| self.add_binding(self.compiler.scopes.find(*id, t.scope)))
    }

    fn add_binding(&mut self, index: usize) -> Option<()> {
        self.budget = self.budget.checked_sub(1)?;
        match self.compiler.scopes.binding(index).clone() {
            Binding::Value(value) => self.tokens.push(Token::Value(value)),
            Binding::Local(..) => self.tokens.push(Token::Bound(
                self.bound.iter().position(|binding| *binding == index)?,
            )),
            Binding::Thunk(thunk) => self.add(thunk.body)?,
            Binding::Operator(callee) if callee.is_recursive => return None,
            Binding::Operator(callee) => {
                let mut body = callee.body;
                for id in callee.parameters.iter() {
                    body.scope =
                        self.compiler
                            .scopes
                            .bind(*id, Binding::Value(ValueId::NONE), body.scope);
                }
                self.add_opaque(body)?;
            }
        }
        Some(())
    }
}
