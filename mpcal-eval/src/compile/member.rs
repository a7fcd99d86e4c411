//! Membership tests that follow the syntax of the set, so that the set is never built.

use super::scope::MAX_UNFOLDED_CELLS;
use super::{Compiler, Scoped};
use crate::machine::Code;
use crate::spec::{Builtin, Dialect, TermKind};
use crate::value::{Kind, Symbolic, ValueId};

impl<'s> Compiler<'s> {
    /// Compiles `element \in set`, or `element \notin set` if `expected` is `false`.
    pub(super) fn membership(&mut self, t: Scoped<'s>, element: Scoped<'s>, set: Scoped<'s>, expected: bool) -> Code {
        let (element, location) = (self.value(element), t.term.location);
        let (code, is_cheap) = match self.member_or_value(set) {
            Ok((local, test)) => {
                let code = Code::at(location, move |m| {
                    m.locals[local as usize] = element.run(m)?;
                    Ok(ValueId::boolean(test.truth(m)? == expected))
                });
                (code, !self.summary(set).has_loop)
            }
            Err(set) => {
                let is_cheap = !matches!(set, Code::Constant(set) if !self.is_simple_set(set));
                let code = Code::at(location, move |m| {
                    let (element, set) = (element.run(m)?, set.run(m)?);
                    Ok(ValueId::boolean(m.contains(set, element)? == expected))
                });
                (code, is_cheap)
            }
        };
        if is_cheap {
            code
        } else {
            self.memoized(t, code)
        }
    }

    /// Compiles `subset \subseteq set`.
    pub(super) fn inclusion(&mut self, t: Scoped<'s>, subset: Scoped<'s>, set: Scoped<'s>) -> Code {
        let (subset, location) = (self.value(subset), t.term.location);
        let is_built = self.machine.is_strict && matches!(set.term.kind, TermKind::Builtin(Builtin::Interval, _));
        match if is_built { Err(self.value(set)) } else { self.member_or_value(set) } {
            Ok((local, test)) => {
                let code = Code::at(location, move |m| {
                    let subset = subset.run(m)?;
                    let is_outside = m.any(subset, |m, element| {
                        m.locals[local as usize] = element;
                        Ok(!test.truth(m)?)
                    });
                    Ok(ValueId::boolean(!is_outside?))
                });
                self.memoized(t, code)
            }
            Err(set) => Code::at(location, move |m| {
                let (subset, set) = (subset.run(m)?, set.run(m)?);
                m.is_subset(subset, set).map(ValueId::boolean)
            }),
        }
    }

    /// Returns a new local and the test of whether its value is in `set`. Returns `Err` with the code of the set if its
    /// syntax gives no better test than building it.
    fn member_or_value(&mut self, set: Scoped<'s>) -> Result<(u32, Code), Code> {
        let local = self.new_local();
        self.structural_member(set, local, &mut { MAX_UNFOLDED_CELLS }).map(|test| (local, test))
    }

    /// Compiles the test of whether the value of the local `element` is in `set`.
    fn member(&mut self, set: Scoped<'s>, element: u32, budget: &mut u32) -> Code {
        self.structural_member(set, element, budget).unwrap_or_else(|code| {
            Code::at(set.term.location, move |m| {
                let set = code.run(m)?;
                m.contains(set, m.locals[element as usize]).map(ValueId::boolean)
            })
        })
    }

    fn structural_member(&mut self, set: Scoped<'s>, element: u32, budget: &mut u32) -> Result<Code, Code> {
        let mut value = None;
        if self.summary(set).is_constant() {
            match self.value(set) {
                folded @ Code::Constant(_) => return Err(folded),
                expensive => value = Some(expensive),
            }
        }
        let (test, cells) = self.with_cells(|own| {
            let head = own.head_within(set, budget);
            own.count_term(head).ok().and_then(|()| own.member_of_form(head, element, budget))
        });
        test.map(|test| super::scope::emptying(cells, test)).ok_or_else(|| value.unwrap_or_else(|| self.value(set)))
    }

    /// Compiles the operands of a chain `a \cup b \cup …`.
    fn union_operands(&mut self, set: Scoped<'s>) -> Vec<Code> {
        match &set.term.kind {
            TermKind::Builtin(Builtin::Union, sets) => {
                sets.iter().flat_map(|s| self.union_operands(set.with(s))).collect()
            }
            _ => vec![self.value(set)],
        }
    }

    fn member_of_form(&mut self, set: Scoped<'s>, element: u32, budget: &mut u32) -> Option<Code> {
        let (location, value) = (set.term.location, Code::Local(element));
        Some(match &set.term.kind {
            // The generated Rust evaluates every operand of a set operator, but does not build a union.
            TermKind::Builtin(Builtin::Union, _) if self.machine.is_strict => {
                let union = super::builtins::symbolic(location, Symbolic::Union, None, self.union_operands(set));
                Code::at(location, move |m| {
                    let union = union.run(m)?;
                    m.contains(union, m.locals[element as usize]).map(ValueId::boolean)
                })
            }
            TermKind::Builtin(operator, _) if self.machine.is_strict && *operator != Builtin::Interval => return None,
            TermKind::Filter(binder, body) => {
                let mut scope = set.scope;
                let (is_member, pattern) =
                    (self.member(set.with(&binder.set), element, budget), self.pattern(binder, &mut scope));
                let body = self.value(Scoped { term: body, scope });
                Code::at(location, move |m| {
                    if !is_member.truth(m)? {
                        return Ok(ValueId::FALSE);
                    }
                    value.forced(m).and_then(|value| pattern.bind(m, value))?;
                    body.truth(m).map(ValueId::boolean)
                })
            }
            TermKind::Builtin(Builtin::Interval, bounds) => {
                let [low, high] = [0, 1].map(|at| self.value(set.with(&bounds[at])));
                Code::at(location, move |m| {
                    let (range, value) = (low.integer(m)?..=high.integer(m)?, value.forced(m)?);
                    match m.store.as_integer(value) {
                        Some(number) => Ok(ValueId::boolean(range.contains(&number))),
                        None if range.is_empty() => Ok(ValueId::FALSE),
                        None if value.kind() == Kind::Model => Ok(ValueId::boolean(m.reject_model_value(value))),
                        None => Err(m.mismatch("an integer", value)),
                    }
                })
            }
            TermKind::Builtin(Builtin::Union, sets) => {
                let [one, other] = [0, 1].map(|at| self.member(set.with(&sets[at]), element, budget));
                // TLC may test the operands in the other order, so an error counts only if neither has the element.
                Code::at(location, move |m| match m.catch(|m| one.truth(m))? {
                    Ok(true) => Ok(ValueId::TRUE),
                    Ok(false) => other.run(m),
                    Err(_) if other.truth(m)? => Ok(ValueId::TRUE),
                    Err(error) => Err(m.raise(error)),
                })
            }
            TermKind::Builtin(operator @ (Builtin::Intersection | Builtin::Difference), sets) => {
                let [one, other] = [0, 1].map(|at| self.member(set.with(&sets[at]), element, budget));
                let expected = *operator == Builtin::Intersection;
                Code::at(location, move |m| Ok(ValueId::boolean(one.truth(m)? && other.truth(m)? == expected)))
            }
            TermKind::Builtin(Builtin::Set, elements)
                if elements.len() <= 4 && self.machine.store.dialect == Dialect::Tlc =>
            {
                let elements = self.values(elements, set.scope);
                Code::at(location, move |m| {
                    let (start, value) = (super::builtins::push_forced(m, &elements)?, value.forced(m)?);
                    let (is_member, last) = (m.stack[start..].contains(&value), m.stack[start..].last().copied());
                    m.stack.truncate(start);
                    match last.filter(|_| !is_member) {
                        Some(last) => m.reject_beside(last, value).map(ValueId::boolean),
                        None => Ok(ValueId::boolean(is_member)),
                    }
                })
            }
            TermKind::Builtin(Builtin::BigUnion, sets) => {
                let sets = self.head_within(set.with(&sets[0]), budget);
                let TermKind::Map(binders, body) = &sets.term.kind else { return None };
                let (bounds, body) = self.bounds(sets, binders, body);
                let is_member = self.member(body, element, budget);
                Code::at(location, move |m| bounds.any(m, |m| is_member.truth(m)).map(ValueId::boolean))
            }
            _ => return None,
        })
    }
}
