//! The *signature* of an invariant: a hash of the truth values of its subformulas, which guides random walks.
//!
//! A signature evaluates both sides of a connective, so it notices a false conclusion before the premise is true. A
//! comparison of numbers contributes their order, and a quantifier the set of its body's signatures.

use std::collections::BTreeSet;

use super::{Compiler, Scoped};
use crate::machine::{Code, Eval, Machine};
use crate::sampling::combine;
use crate::spec::{Builtin, Term, TermKind};
use crate::value::ValueId;

/// The number of subformulas of one invariant that a signature tells apart.
const MAX_SUBFORMULAS: u32 = 100;

/// The code that observes one invariant.
pub(crate) struct Observer {
    /// The variables that the invariant may read.
    pub(crate) variables: Vec<usize>,
    pub(crate) signature: Code,
}

fn hashed(hash: u64) -> Eval {
    Ok(ValueId::index((hash >> 37) as usize))
}

/// Runs the code of a signature. An error counts as one more value, since the invariant may guard against it.
#[inline]
fn observe(m: &mut Machine, code: &Code) -> Eval<u64> {
    Ok(m.catch(|m| code.run(m))?.map_or(0, |value| value.0.into()))
}

impl<'s> Compiler<'s> {
    /// Compiles the observer of an invariant, unless that has effects.
    pub(crate) fn observer(&mut self, invariant: &'s Term) -> Option<Observer> {
        let t = Scoped::closed(invariant);
        if self.summary(t).is_impure {
            return None;
        }

        let mut pending = vec![invariant];
        let mut definitions = BTreeSet::new();
        let mut variables = BTreeSet::new();
        while let Some(term) = pending.pop() {
            match &term.kind {
                TermKind::Variable(at) => _ = variables.insert(*at),
                TermKind::Call(id, _) if definitions.insert(*id) => {
                    pending.push(&self.spec.definitions[id.0 as usize].body);
                }
                _ => {}
            }
            term.each_child(|child| pending.push(child));
        }

        Some(Observer {
            variables: variables.into_iter().collect(),
            signature: self.in_new_epoch(false, |compiler| {
                compiler.signature(t, &mut { MAX_SUBFORMULAS })
            }),
        })
    }

    fn signature(&mut self, t: Scoped<'s>, budget: &mut u32) -> Code {
        if *budget == 0 || self.summary(t).is_constant() {
            return Code::Constant(ValueId::TRUE);
        }
        *budget -= 1;

        let code = self.scoped(|compiler| {
            let t = compiler.head(t);
            compiler.signature_of_form(t, budget)
        });

        // A call often depends on fewer names than the quantifier around it.
        if self.callee(t).is_some() && self.summary(t).has_loop {
            self.memoized(t, code)
        } else {
            code
        }
    }

    fn signature_of_form(&mut self, t: Scoped<'s>, budget: &mut u32) -> Code {
        use Builtin::{
            And, Equivalent, Greater, GreaterOrEqual, If, Implies, Less, LessOrEqual, Not, Or,
        };

        match &t.term.kind {
            TermKind::Builtin(And | Or | Not | Implies | Equivalent | If, operands) => {
                let parts: Vec<_> = operands
                    .iter()
                    .map(|part| self.signature(t.with(part), budget))
                    .collect();
                Code::new(move |m| {
                    let mut hash = 0;
                    for part in &parts {
                        hash = combine(hash, observe(m, part)?);
                    }
                    hashed(hash)
                })
            }
            TermKind::Builtin(Less | LessOrEqual | Greater | GreaterOrEqual, sides) => {
                let left = self.value(t.with(&sides[0]));
                let right = self.value(t.with(&sides[1]));
                Code::new(move |m| {
                    let distance = left.integer(m)?.saturating_sub(right.integer(m)?);
                    m.integer(distance.signum())
                })
            }
            TermKind::ForAll(binders, body) | TermKind::Exists(binders, body) => {
                let (bounds, body) = self.bounds(t, binders, body);
                let code = self.signature(body, budget);
                let body = self.memoized(body, code);

                let code = Code::new(move |m| {
                    // A Bloom filter stands for the set.
                    let mut filter = 0_u128;
                    bounds.any(m, |m| {
                        let hash = combine(observe(m, &body)?, 0);
                        filter |= 1 << (hash % 128) | 1 << (hash >> 57);
                        Ok(false)
                    })?;
                    hashed(combine(filter as u64, (filter >> 64) as u64))
                });
                self.memoized(t, code)
            }
            _ => {
                let code = self.value(t);
                Code::new(move |m| code.truth(m).map(ValueId::boolean))
            }
        }
    }
}
