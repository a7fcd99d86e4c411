//! The conjuncts of a temporal formula, each as a closed term.
//!
//! The walk enters definitions, and quantifiers and conditionals over constants, all of which commute with `[]`. Each
//! conjunct gets a copy of those around it, so `\A n \in S : I(n) /\ []P(n)` yields `\A n \in S : I(n)` for the initial
//! states and the invariant `\A n \in S : P(n)`.

use mpcal_eval::spec::{Binder, Builtin, Definition, LocalId, Parameter, Term, TermKind};
use mpcal_values::Value;

use super::is_liveness;
use crate::terms::{MAX_EXPANSIONS, apply, is_temporal, literal, reachable};

/// The meaning of a conjunct's term.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// A predicate that holds in each initial state.
    Initial,
    Invariant,
    /// An action that holds on each step.
    Step,
    Liveness,
    /// Any other temporal formula.
    Unsupported,
}

pub(super) fn split(definitions: &[Definition], formula: &Term) -> Vec<(Role, Term)> {
    let scope = Scope {
        definitions,
        frames: Vec::new(),
        depth: 0,
    };
    scope.split(formula)
}

/// A construct around a conjunct.
#[derive(Clone)]
enum Frame {
    /// The definitions of a `LET`, or the arguments of a call.
    Names(Vec<(LocalId, Definition)>),
    ForAll(Vec<Binder>),
    Condition(Term),
}

impl Frame {
    fn ids(&self) -> Vec<LocalId> {
        match self {
            Self::Names(names) => names.iter().map(|(id, _)| *id).collect(),
            Self::ForAll(binders) => binders
                .iter()
                .flat_map(|binder| binder.names.clone())
                .collect(),
            Self::Condition(_) => Vec::new(),
        }
    }

    fn wrap(&self, body: Term) -> Term {
        let location = body.location;
        let kind = match self {
            Self::Names(names) => {
                // An unused temporal definition would make a state predicate look temporal.
                let used = used_names(names, &body);
                if used.is_empty() {
                    return body;
                }
                TermKind::Let(used, Box::new(body))
            }
            Self::ForAll(binders) => TermKind::ForAll(binders.clone(), Box::new(body)),
            Self::Condition(condition) => {
                let operands = vec![condition.clone(), body, literal(Value::Bool(true))];
                TermKind::Builtin(Builtin::If, operands)
            }
        };
        Term { kind, location }
    }
}

/// The frames around a formula, outermost first.
#[derive(Clone)]
struct Scope<'s> {
    definitions: &'s [Definition],
    frames: Vec<Frame>,
    depth: usize,
}

impl Scope<'_> {
    fn split(&self, formula: &Term) -> Vec<(Role, Term)> {
        if let Some(predicate) = self.predicate(formula) {
            return vec![(Role::Initial, predicate)];
        }

        self.split_temporal(formula).unwrap_or_else(|| {
            let role = if self.is_liveness(formula) {
                Role::Liveness
            } else {
                Role::Unsupported
            };
            vec![(role, self.close(formula))]
        })
    }

    fn split_temporal(&self, formula: &Term) -> Option<Vec<(Role, Term)>> {
        if let Some((body, inner)) = self.unfold(formula) {
            return Some(inner.split(&body));
        }

        match &formula.kind {
            TermKind::Builtin(Builtin::And, operands) => {
                Some(operands.iter().flat_map(|part| self.split(part)).collect())
            }
            TermKind::Builtin(Builtin::Always, operands) => Some(vec![match operands[0].kind {
                TermKind::Builtin(Builtin::ActionOrStutter, _) => {
                    (Role::Step, self.close(&operands[0]))
                }
                _ => (Role::Invariant, self.predicate(&operands[0])?),
            }]),
            TermKind::Builtin(Builtin::Not, operands) => {
                let TermKind::Builtin(Builtin::Eventually, goal) = &operands[0].kind else {
                    return None;
                };
                let predicate = self.predicate(&apply(Builtin::Not, goal.clone()))?;
                Some(vec![(Role::Invariant, predicate)])
            }
            // Outside `[]`, a set or a condition that reads a variable has its value of the initial state.
            TermKind::ForAll(binders, body)
                if binders.iter().all(|binder| self.is_constant(&binder.set)) =>
            {
                Some(self.with(Frame::ForAll(binders.clone()))?.split(body))
            }
            TermKind::Builtin(Builtin::If, operands)
                if self.is_constant(&operands[0]) && !self.is_liveness(formula) =>
            {
                let negation = apply(Builtin::Not, vec![operands[0].clone()]);
                let then = self.with(Frame::Condition(operands[0].clone()))?;
                let otherwise = self.with(Frame::Condition(negation))?;
                Some([then.split(&operands[1]), otherwise.split(&operands[2])].concat())
            }
            _ => None,
        }
    }

    /// Returns the closed form of `formula`, unless it is temporal.
    fn predicate(&self, formula: &Term) -> Option<Term> {
        let closed = self.close(formula);
        (!is_temporal(self.definitions, &closed)).then_some(closed)
    }

    fn is_liveness(&self, formula: &Term) -> bool {
        is_liveness(self.definitions, &self.close(formula), &[], true, 0)
    }

    fn is_constant(&self, term: &Term) -> bool {
        let closed = self.close(term);
        let mut parts = reachable(self.definitions, &closed);
        !parts.any(|part| matches!(part.kind, TermKind::Variable(_)))
    }

    fn close(&self, term: &Term) -> Term {
        self.frames
            .iter()
            .rfold(term.clone(), |body, frame| frame.wrap(body))
    }

    /// Returns `None` if `frame` binds a name again. Callers and callees share one scope, so it would capture uses.
    fn with(&self, frame: Frame) -> Option<Self> {
        let added = frame.ids();
        let mut bound = self.frames.iter().flat_map(Frame::ids);
        if self.depth >= MAX_EXPANSIONS || bound.any(|id| added.contains(&id)) {
            return None;
        }

        let mut inner = self.clone();
        inner.frames.push(frame);
        inner.depth += 1;
        Some(inner)
    }

    /// Returns the term for which a call, a local name or a `LET` stands, with its scope.
    fn unfold(&self, formula: &Term) -> Option<(Term, Self)> {
        let (callee, arguments) = match &formula.kind {
            TermKind::Let(names, body) => {
                return Some(((**body).clone(), self.with(Frame::Names(names.clone()))?));
            }
            TermKind::Call(id, arguments) => (&self.definitions[id.0 as usize], arguments),
            TermKind::Local(id, arguments) => (self.local(*id)?, arguments),
            _ => return None,
        };

        let mut names = Vec::new();
        for (parameter, argument) in callee.parameters.iter().zip(arguments) {
            // The definitions of an instance pass its parameters on to each other.
            if !matches!(argument.kind, TermKind::Local(id, _) if id == parameter.id) {
                names.push((parameter.id, definition_of(argument)));
            }
        }
        Some((callee.body.clone(), self.with(Frame::Names(names))?))
    }

    fn local(&self, id: LocalId) -> Option<&Definition> {
        let (_, definition) = self.frames.iter().find_map(|frame| match frame {
            Frame::Names(names) => names.iter().find(|(name, _)| *name == id),
            Frame::ForAll(_) | Frame::Condition(_) => None,
        })?;
        Some(definition)
    }
}

/// Returns the `LET` definition that is equivalent to passing `argument` by name.
fn definition_of(argument: &Term) -> Definition {
    let (names, body) = match &argument.kind {
        TermKind::Lambda(names, body) => (names.clone(), &**body),
        _ => (Vec::new(), argument),
    };
    Definition {
        name: "an argument".into(),
        parameters: names
            .into_iter()
            .map(|id| Parameter { id, arity: 0 })
            .collect(),
        body: body.clone(),
    }
}

/// Returns those of `names` that `body` uses, directly or through each other.
fn used_names(names: &[(LocalId, Definition)], body: &Term) -> Vec<(LocalId, Definition)> {
    let mut used = Vec::new();
    let mut pending = vec![body];
    while let Some(next) = pending.pop() {
        next.each_child(|child| pending.push(child));
        for (name, definition) in names {
            if matches!(next.kind, TermKind::Local(id, _) if id == *name) && !used.contains(name) {
                used.push(*name);
                pending.push(&definition.body);
            }
        }
    }
    names
        .iter()
        .filter(|(name, _)| used.contains(name))
        .cloned()
        .collect()
}
