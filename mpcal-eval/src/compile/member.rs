//! Membership tests that follow the syntax of the set, so that a union or a filter need not be built.
//!
//! As in TLC, every operand of the set is evaluated before the element is searched for. Only the work of combining the
//! operands is skipped, so a test fails wherever building the set would.

use super::bounds::Bounds;
use super::builtins::{binary, push_forced};
use super::scope::{MAX_UNFOLDED_CELLS, emptying};
use super::{Compiler, Scoped};
use crate::machine::{Code, Eval, Machine};
use crate::spec::{Builtin, Dialect, Term, TermKind};
use crate::value::{Kind, ValueId};

/// The largest set literal that is searched without building it.
const MAX_SCANNED_ELEMENTS: usize = 4;

/// The number of terms that are inspected to decide whether TLC builds a set.
pub(super) const MAX_INSPECTED: u32 = 200;

/// The compiled operands of a union.
enum Operands {
    /// `a \cup b \cup …`, each with `true` if TLC certainly lists it.
    List(Vec<(Code, bool)>),
    /// `UNION {e : x \in S}`.
    Family(Bounds, Code),
}

impl Operands {
    /// Evaluates all operands, and runs `work` with the range of the stack that holds them.
    #[inline(always)]
    fn with<T>(
        &self,
        m: &mut Machine,
        work: impl FnOnce(&mut Machine, [usize; 2]) -> Eval<T>,
    ) -> Eval<T> {
        let start = m.stack.len();
        let push = |m: &mut Machine, code: &Code| {
            let set = code.run(m)?;
            m.resolve(set).map(|set| m.stack.push(set))
        };
        match self {
            Self::List(codes) => {
                codes.iter().try_for_each(|(code, _)| push(m, code))?;
                for (at, _) in codes
                    .iter()
                    .enumerate()
                    .filter(|(_, (_, is_listed))| *is_listed)
                {
                    m.promote_listed(start, start + at)?;
                }
            }
            Self::Family(bounds, code) => _ = bounds.any(m, |m| push(m, code).map(|()| false))?,
        }

        let result = work(m, [start, m.stack.len()]);
        m.stack.truncate(start);
        result
    }
}

impl<'s> Compiler<'s> {
    /// Compiles `element \in set`, or `element \notin set` if `expected` is `false`.
    pub(super) fn membership(
        &mut self,
        t: Scoped<'s>,
        element: Scoped<'s>,
        set: Scoped<'s>,
        expected: bool,
    ) -> Code {
        let location = t.term.location;
        let element = self.value(element);
        if self.defers_filter(set) {
            return self.deferred_membership(t, element, set, expected);
        }

        let mut is_cheap = !self.summary(set).has_loop;

        let code = self.scoped(|compiler| {
            let budget = &mut { MAX_UNFOLDED_CELLS };
            let head = compiler.head_of_set(set, budget);
            if let Some(operands) = head.and_then(|head| compiler.union_operands(head, budget)) {
                return Code::at(location, move |m| {
                    let element = element.run(m)?;
                    let is_member = operands.with(m, |m, sets| m.union_contains(sets, element))?;
                    Ok(ValueId::boolean(is_member == expected))
                });
            }

            match head.map(|head| (&head.term.kind, head)) {
                Some((TermKind::Builtin(Builtin::Interval, bounds), head)) => {
                    let bounds = [0, 1].map(|at| compiler.value(head.with(&bounds[at])));
                    Code::at(location, move |m| {
                        Ok(ValueId::boolean(
                            is_between(m, &element, &bounds)? == expected,
                        ))
                    })
                }
                Some((TermKind::Builtin(Builtin::Set, members), head))
                    if members.len() <= MAX_SCANNED_ELEMENTS
                        && compiler.machine.store.dialect == Dialect::Tlc =>
                {
                    let members = compiler.values(members, head.scope);
                    Code::at(location, move |m| {
                        Ok(ValueId::boolean(
                            is_among(m, &element, &members)? == expected,
                        ))
                    })
                }
                _ => {
                    let set = head
                        .and_then(|head| compiler.unbuilt_set(head, budget))
                        .unwrap_or_else(|| {
                            let set = compiler.value(set);
                            is_cheap =
                                !matches!(set, Code::Constant(set) if !compiler.is_simple_set(set));
                            set
                        });
                    Code::at(location, move |m| {
                        let element = element.run(m)?;
                        let set = set.run(m)?;
                        Ok(ValueId::boolean(m.contains(set, element)? == expected))
                    })
                }
            }
        });

        if is_cheap {
            code
        } else {
            self.memoized(t, code)
        }
    }

    /// Compiles `subset \subseteq set`.
    pub(super) fn inclusion(&mut self, t: Scoped<'s>, subset: Scoped<'s>, set: Scoped<'s>) -> Code {
        let location = t.term.location;
        let subset = self.value(subset);

        let (operands, cells) = self.with_cells(|compiler| {
            let budget = &mut { MAX_UNFOLDED_CELLS };
            let head = compiler.head_of_set(set, budget)?;
            compiler.union_operands(head, budget).or_else(|| {
                Some(Operands::List(vec![(
                    compiler.unbuilt_set(head, budget)?,
                    false,
                )]))
            })
        });
        let Some(operands) = operands else {
            let sets = [subset, self.value(set)];
            return binary(location, sets, |m, subset, set| {
                m.is_subset(subset, set).map(ValueId::boolean)
            });
        };

        let code = Code::at(location, move |m| {
            let subset = subset.run(m)?;
            let has_outsider = operands.with(m, |m, sets| {
                let has_filter = m.stack[sets[0]..sets[1]]
                    .iter()
                    .any(|set| m.may_hide_failure(*set));
                m.has_outsider(subset, has_filter, |m, element| {
                    m.union_contains(sets, element)
                })
            })?;
            Ok(ValueId::boolean(!has_outsider))
        });
        self.memoized(t, emptying(cells, code))
    }

    /// Unfolds `set` until its form is visible. Returns `None` for a constant, which is better evaluated once.
    fn head_of_set(&mut self, set: Scoped<'s>, budget: &mut u32) -> Option<Scoped<'s>> {
        // The generated Rust can test membership in a constant that it could not build.
        if self.summary(set).is_constant()
            && (!self.machine.is_strict || matches!(self.value(set), Code::Constant(_)))
        {
            return None;
        }

        let head = self.unfold_until(set, budget, Self::is_opaque_set);
        self.count_term(head).is_ok().then_some(head)
    }

    /// Returns `true` if `set` is an opaque call that is no filter. Building a filter could fail where testing it does not.
    fn is_opaque_set(&mut self, set: Scoped<'s>) -> bool {
        self.is_opaque_call(set) && {
            let (head, _) = self.with_cells(|compiler| compiler.head(set));
            !matches!(head.term.kind, TermKind::Filter(..))
        }
    }

    /// Compiles the operands of `set`, or returns `None` if it is not written as a union.
    fn union_operands(&mut self, set: Scoped<'s>, budget: &mut u32) -> Option<Operands> {
        match &set.term.kind {
            TermKind::Builtin(Builtin::Union, _) => {
                Some(Operands::List(self.chained_operands(set, budget)))
            }
            TermKind::Builtin(Builtin::BigUnion, sets) if !self.machine.is_strict => {
                let sets = self.head_within(set.with(&sets[0]), budget);
                let TermKind::Map(binders, body) = &sets.term.kind else {
                    return None;
                };
                let (bounds, body) = self.bounds(sets, binders, body);
                Some(Operands::Family(bounds, self.tested_set(body, budget)))
            }
            _ => None,
        }
    }

    /// Compiles the operands of a chain `a \cup b \cup …`.
    fn chained_operands(&mut self, set: Scoped<'s>, budget: &mut u32) -> Vec<(Code, bool)> {
        match &set.term.kind {
            TermKind::Builtin(Builtin::Union, sets) => sets
                .iter()
                .flat_map(|operand| self.chained_operands(set.with(operand), budget))
                .collect(),
            _ if self.machine.is_strict => vec![(self.value(set), self.has_listed_form(set))],
            _ => vec![(self.tested_set(set, budget), self.has_listed_form(set))],
        }
    }

    /// Compiles the value of a set that is only tested for membership.
    fn tested_set(&mut self, set: Scoped<'s>, budget: &mut u32) -> Code {
        self.scoped(|compiler| {
            let unbuilt = compiler
                .head_of_set(set, budget)
                .and_then(|head| compiler.unbuilt_set(head, budget));
            unbuilt.unwrap_or_else(|| compiler.value(set))
        })
    }

    /// Compiles `set` so that its filters stay symbolic where TLC's do. Returns `None` if its form allows no such filter.
    fn unbuilt_set(&mut self, set: Scoped<'s>, budget: &mut u32) -> Option<Code> {
        let (operation, operands): (fn(&mut Machine, ValueId, ValueId) -> Eval, _) = match &set
            .term
            .kind
        {
            TermKind::Filter(binder, body) => {
                let base = self.tested_set(set.with(&binder.set), budget);
                let code = self.filter(set, base, binder, body, true);
                return Some(self.memoized(set, code));
            }
            // The generated Rust builds every operand of a set operator.
            _ if self.machine.is_strict => return None,
            TermKind::Builtin(Builtin::Union, operands) => {
                let codes = [0, 1].map(|at| self.tested_set(set.with(&operands[at]), budget));
                return Some(self.union(set, operands, codes));
            }
            TermKind::Builtin(Builtin::Intersection, operands) => (Machine::intersection, operands),
            TermKind::Builtin(Builtin::Difference, operands) => (Machine::difference, operands),
            _ => return None,
        };

        let operands = [0, 1].map(|at| self.tested_set(set.with(&operands[at]), budget));
        Some(binary(set.term.location, operands, operation))
    }

    /// Compiles the union `t` of `operands`, whose values `codes` compute.
    pub(super) fn union(&mut self, t: Scoped<'s>, operands: &'s [Term], codes: [Code; 2]) -> Code {
        let location = t.term.location;
        match [0, 1].map(|at| self.has_listed_form(t.with(&operands[at]))) {
            [false, false] => binary(location, codes, Machine::union),
            listed => binary(location, codes, move |m, one, other| {
                m.union_with_listed(one, other, listed)
            }),
        }
    }

    /// Returns `true` if the syntax of `set` shows that TLC lists its elements.
    fn has_listed_form(&mut self, set: Scoped<'s>) -> bool {
        let (head, _) = self.in_new_epoch(false, |compiler| {
            compiler.with_cells(|compiler| compiler.head(set))
        });
        matches!(
            head.term.kind,
            TermKind::Builtin(Builtin::Set, _) | TermKind::Map(..)
        )
    }

    /// Returns `true` if the syntax of `set` shows that TLC keeps it symbolic, however small it is. TLC evaluates a filter
    /// of such a set, or a function over it, only where it is used.
    pub(super) fn is_symbolic_in_tlc(&mut self, set: Scoped<'s>) -> bool {
        self.in_new_epoch(false, |compiler| {
            compiler.has_symbolic_form(set, &mut { MAX_INSPECTED })
        })
    }

    fn has_symbolic_form(&mut self, set: Scoped<'s>, budget: &mut u32) -> bool {
        let Some(left) = budget.checked_sub(1) else {
            return false;
        };
        *budget = left;

        let (set, _) = self.with_cells(|compiler| compiler.head(set));
        let mut is_symbolic = |operand| self.has_symbolic_form(set.with(operand), budget);
        match &set.term.kind {
            TermKind::RecordSet(_) => true,
            TermKind::Filter(binder, _) => is_symbolic(&binder.set),
            TermKind::Builtin(Builtin::PowerSet | Builtin::Product | Builtin::FunctionSet, _) => {
                true
            }
            TermKind::Builtin(Builtin::Union, operands) => operands.iter().any(is_symbolic),
            TermKind::Builtin(Builtin::Intersection, operands) => operands.iter().all(is_symbolic),
            TermKind::Builtin(Builtin::Difference, operands) => is_symbolic(&operands[0]),
            TermKind::Builtin(Builtin::BigUnion, operands) => match &operands[0].kind {
                TermKind::Builtin(Builtin::Set, members) => members.iter().any(is_symbolic),
                TermKind::Map(binders, term) => {
                    let mut scope = set.scope;
                    binders
                        .iter()
                        .for_each(|binder| _ = self.pattern(binder, &mut scope));
                    self.has_symbolic_form(Scoped { term, scope }, budget)
                }
                _ => is_symbolic(&operands[0]),
            },
            _ => false,
        }
    }
}

/// Evaluates `element \in low..high`.
#[inline(always)]
fn is_between(m: &mut Machine, element: &Code, [low, high]: &[Code; 2]) -> Eval<bool> {
    let element = element.forced(m)?;
    let range = low.integer(m)?..=high.integer(m)?;

    match m.store.as_integer(element) {
        Some(number) => Ok(range.contains(&number)),
        None if range.is_empty() => Ok(false),
        None if element.kind() == Kind::Model => Ok(m.reject_model_value(element)),
        None => Err(m.mismatch("an integer", element)),
    }
}

/// Evaluates `element \in {a, b, …}`. As in TLC, the members are compared in the order in which they are written.
#[inline(always)]
fn is_among(m: &mut Machine, element: &Code, members: &[Code]) -> Eval<bool> {
    let element = element.forced(m)?;
    let start = push_forced(m, members)?;

    let mut is_member = false;
    for at in start..m.stack.len() {
        is_member = is_member || m.equal(element, m.stack[at])?;
    }
    m.stack.truncate(start);
    Ok(is_member)
}
