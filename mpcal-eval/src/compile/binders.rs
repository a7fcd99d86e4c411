//! The forms that bind names to the elements of sets: quantifiers, `CHOOSE`, set comprehensions and functions.
//!
//! A function or filter whose construction fails stays symbolic, but only a use for which TLC would not build it may
//! succeed. Any other use must raise the error, or the checker would accept a specification that TLC rejects.
//!
//! The prover's `encode/strictness.rs` relies on which elements these forms evaluate.

use std::sync::Arc;

use mpcal_values::Value;

use super::action::{Action, Mode};
use super::analysis::Level;
use super::bounds::Bounds;
use super::scope::Scope;
use super::searches::search;
use super::{Compiler, Scoped, builtins};
use crate::difference::Difference;
use crate::machine::{Closure, Code, Eval, Laziness, Machine, Pattern, Site, Size};
use crate::spec::{Binder, Builtin, ChoiceOrder, LocalId, Term, TermKind};
use crate::value::{Kind, Symbolic, ValueId};

impl<'s> Compiler<'s> {
    pub(super) fn pattern(&mut self, binder: &Binder, scope: &mut Scope) -> Pattern {
        let mut names = Vec::new();
        for id in &binder.names {
            let local;
            (local, *scope) = self.bind_local(*id, *scope);
            names.push(Pattern::Name(local));
        }
        if binder.is_tuple {
            Pattern::Tuple(names)
        } else {
            names.remove(0)
        }
    }

    /// Compiles the binders of the term `t`, and returns them with `body` in their scope.
    pub(super) fn bounds(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
    ) -> (Bounds, Scoped<'s>) {
        let mut scope = t.scope;
        let bounds = binders
            .iter()
            .map(|binder| {
                (
                    self.pattern(binder, &mut scope),
                    self.value(t.with(&binder.set)),
                )
            })
            .collect();
        (Bounds(bounds), Scoped { term: body, scope })
    }

    /// Compiles the body of a loop. An expensive body has a memo table, because it often reads less than the whole loop.
    pub(super) fn loop_body(&mut self, body: Scoped<'s>) -> Code {
        let is_call = matches!(body.term.kind, TermKind::Call(..));
        if self.summary(body).has_loop && !is_call {
            self.memoized_body(body)
        } else {
            self.value(body)
        }
    }

    pub(super) fn binding_form(&mut self, t: Scoped<'s>) -> Code {
        let location = t.term.location;
        match &t.term.kind {
            TermKind::ForAll(binders, body) | TermKind::Exists(binders, body)
                if self.machine.is_mpcal && binders.len() > 1
                    || binders.iter().any(|binder| self.is_unbuilt(binder)) =>
            {
                self.nested_search(t, binders, body)
            }
            TermKind::ForAll(binders, body) | TermKind::Exists(binders, body) => {
                let is_exists = matches!(t.term.kind, TermKind::Exists(..));
                let (bounds, body) = self.bounds(t, binders, body);
                let body = self.loop_body(body);
                Code::at(location, move |m| {
                    let decides = |m: &mut Machine| Ok(body.truth(m)? == is_exists);
                    let is_decided = match m.is_exhaustive(location) {
                        true => bounds.exhaust(m, location, &decides)?,
                        false => bounds.any_reclaiming(m, decides)?,
                    };
                    Ok(ValueId::boolean(is_decided == is_exists))
                })
            }
            TermKind::Map(binders, body) => {
                let (bounds, body) = self.bounds(t, binders, body);
                let body = self.loop_body(body);
                Code::at(location, move |m| {
                    let start = m.stack.len();
                    bounds.any_reclaiming(m, |m| {
                        let element = body.part(m)?;
                        m.stack.push(element);
                        m.check_size((m.stack.len() - start) as u64 / 16)
                            .map(|()| false)
                    })?;
                    Ok(m.finish_set(start))
                })
            }
            TermKind::Choose(binder, body, order) => self.choose(t, binder, body, *order),
            TermKind::Filter(binder, body) => {
                let set = self.value(t.with(&binder.set));
                self.filter(t, set, binder, body, false)
            }
            TermKind::Function(binders, body) => self.function(t, binders, body, false),
            _ => self.value(t),
        }
    }

    fn choose(
        &mut self,
        t: Scoped<'s>,
        binder: &'s Binder,
        body: &'s Term,
        order: ChoiceOrder,
    ) -> Code {
        let mut scope = t.scope;
        let location = t.term.location;
        let pattern = self.pattern(binder, &mut scope);
        let set = self.value(t.with(&binder.set));
        let is_unbuilt = self.is_unbuilt(binder);
        let may_warn = self.machine.is_watching && !self.summary(t).is_impure;
        let body = self.loop_body(Scoped { term: body, scope });
        Code::at(location, move |m| {
            let set = set.run(m)?;
            let mut chosen = ValueId::NONE;
            let holds =
                |m: &mut Machine, element| pattern.bind(m, element).and_then(|()| body.truth(m));
            let is_found = search(m, set, is_unbuilt, |m, element| {
                chosen = element;
                holds(m, element)
            })?;
            if !is_found {
                let set = m.excerpt(set);
                return Err(m.fail(format!(
                    "no element of {set} satisfies the condition of this CHOOSE"
                )));
            }

            if may_warn {
                m.watch_choice(order, [set, chosen], &holds)?;
            }
            Ok(chosen)
        })
    }

    /// Compiles the body of a filter, a function or a thunk, and returns it with its index in [`Machine::closures`].
    pub(super) fn closure(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
        is_eager: bool,
    ) -> (Arc<Closure>, usize) {
        let ((pattern, code, mut facts), frame) = self.framed(|compiler| {
            let (pattern, scope) = compiler.argument_pattern(binders, t.scope);
            let body = Scoped { term: body, scope };
            (pattern, compiler.loop_body(body), compiler.facts(body))
        });
        facts
            .locals
            .retain(|local| !frame.locals.contains(&(*local as usize)));
        let closure = Arc::new(Closure {
            pattern,
            body: code,
            captured: facts.locals,
            cells: facts.cells,
            frame,
            is_eager,
        });
        self.machine.closures.push(closure.clone());
        (closure, self.machine.closures.len() - 1)
    }

    /// Returns the pattern for the argument of a function with these binders, and the scope of its body.
    fn argument_pattern(&mut self, binders: &[Binder], mut scope: Scope) -> (Pattern, Scope) {
        let mut patterns: Vec<_> = binders
            .iter()
            .map(|binder| self.pattern(binder, &mut scope))
            .collect();
        (
            if patterns.len() == 1 {
                patterns.remove(0)
            } else {
                Pattern::Tuple(patterns)
            },
            scope,
        )
    }

    fn domain(&mut self, t: Scoped<'s>, binders: &'s [Binder]) -> Code {
        let mut sets: Vec<_> = binders
            .iter()
            .map(|binder| self.value(t.with(&binder.set)))
            .collect();
        if sets.len() == 1 {
            return sets.remove(0);
        }
        builtins::product(t.term.location, ValueId::SEQUENCE, sets)
    }

    /// Compiles `{x \in set : body}`. `is_tested` is `true` if the result is only tested for membership.
    ///
    /// If TLC holds `set` symbolically, it evaluates `body` only for the elements that it needs. The result is then
    /// symbolic if it is only tested, if `set` is large, or if `body` has no value for some element.
    pub(super) fn filter(
        &mut self,
        t: Scoped<'s>,
        set: Code,
        binder: &'s Binder,
        body: &'s Term,
        is_tested: bool,
    ) -> Code {
        let summary = self.summary(t);
        let has_symbolic_form = self.is_symbolic_in_tlc(t.with(&binder.set));
        let (closure, index) = self.closure(t, std::slice::from_ref(binder), body, false);

        let build = move |m: &mut Machine, set| {
            let start = m.stack.len();
            m.any_reclaiming(set, |m, element| {
                closure.pattern.bind(m, element)?;
                if closure.body.truth(m)? {
                    m.stack.push(element);
                }
                Ok(false)
            })?;
            Ok(m.finish_sorted_set(start))
        };

        Code::at(t.term.location, move |m| {
            let set = set.run(m).and_then(|set| m.as_set(set))?;
            let is_listed = !has_symbolic_form && (set.is_set() || m.is_listed_in_tlc(set));

            if is_tested && m.is_strict {
                // The generated Rust evaluates the condition only for the tested element.
                if is_listed
                    && m.is_watching
                    && !summary.is_impure
                    && m.catch(|m| build(m, set))?.is_err()
                {
                    m.notice(Difference::SkippedElement);
                }
            } else if is_listed {
                return build(m, set);
            } else if !is_tested
                && (!m.defers_elements(set) || summary.is_impure && m.size(set) != Size::Infinite)
            {
                match m.catch(|m| build(m, set))? {
                    Ok(filtered) => return Ok(filtered),
                    Err(error) if summary.is_impure || m.is_strict => {
                        return Err(m.raise_lazy(error, Laziness::IfUnused));
                    }
                    Err(_) => {}
                }
            }

            let items = m.capture(set, index);
            Ok(m.store.closure(
                Symbolic::Filter,
                &items,
                summary.level > Level::Constant || summary.is_impure,
            ))
        })
    }

    /// Compiles `[x \in S |-> body]`. The function is symbolic if `is_lazy` is `true`, if its domain is large, or if it
    /// has no value at some point, because TLC evaluates a function only where it is applied.
    pub(super) fn function(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
        is_lazy: bool,
    ) -> Code {
        let domain = self.domain(t, binders);
        let summary = self.summary(t);
        let is_eager = !is_lazy
            && !binders
                .iter()
                .any(|binder| self.is_symbolic_in_tlc(t.with(&binder.set)));
        let (closure, index) = self.closure(t, binders, body, is_eager);
        let laziness = if is_eager {
            Laziness::IfApplied
        } else {
            Laziness::IfUnused
        };
        let tabulate = move |m: &mut Machine, domain| {
            let start = m.stack.len();
            let domain = m.explicit_set(domain)?;
            m.any_reclaiming(domain, |m, key| {
                closure.pattern.bind(m, key)?;
                let value = closure.body.part(m)?;
                m.stack.push(value);
                Ok(false)
            })?;
            Ok(m.finish_function(m.store.shape_of(domain), start))
        };
        Code::at(t.term.location, move |m| {
            let domain = domain.run(m).and_then(|domain| m.as_set(domain))?;
            if !is_lazy && (domain.is_set() || !m.defers_elements(domain)) {
                match m.catch(|m| tabulate(m, domain))? {
                    Ok(function) => return Ok(function),
                    Err(error) if summary.is_impure || m.is_strict => {
                        return Err(m.raise_lazy(error, laziness));
                    }
                    Err(_) => {}
                }
            }
            let items = m.capture(domain, index);
            Ok(m.store
                .closure(Symbolic::Function, &items, summary.level > Level::Constant))
        })
    }

    /// Compiles the term `t`, which is `function[key]` or `function.key`.
    pub(super) fn application(
        &mut self,
        t: Scoped<'s>,
        function: Scoped<'s>,
        key: Scoped<'s>,
    ) -> Code {
        let location = t.term.location;
        let is_recursive = self
            .callee(function)
            .is_some_and(|(callee, _)| callee.is_recursive);

        // TLC builds a whole function before it selects a field. That would not end inside a recursive one.
        if let Some(name) = field_name(t.term, key.term).filter(|_| !is_recursive) {
            let name = self.machine.store.intern_value(name);
            let record = self.value(function);
            return Code::at(location, move |m| {
                let record = record.run(m)?;
                let record = if record.kind() == Kind::Symbolic {
                    m.force(record)?
                } else {
                    record
                };
                m.apply(record, name)
            });
        }
        if let Some(code) = self.apply_definition(function, key) {
            return code;
        }

        let function = self.applied_function(function);
        let key = self.value(key);

        // `x[self]` is the commonest term of all. A closure of its own need not branch on the forms of its operands.
        match (function, key) {
            (Code::Variable(variable), Code::Local(local)) => Code::at(location, move |m| {
                apply(m, &Code::Variable(variable), &Code::Local(local))
            }),
            (function, key) => Code::at(location, move |m| apply(m, &function, &key)),
        }
    }

    /// Compiles the first operand of `function[key]`. As in TLC, a constructor that is written there or that has effects
    /// is evaluated only at that key.
    fn applied_function(&mut self, function: Scoped<'s>) -> Code {
        self.applied.extend(self.passed_binding(function));

        let summary = self.summary(function);
        let is_constructor = matches!(function.term.kind, TermKind::Function(..));
        if self.machine.is_strict || !summary.is_impure && !is_constructor {
            return self.value(function);
        }

        if let Some(table @ Code::Constant(_)) = summary.is_constant().then(|| self.value(function))
        {
            return table;
        }

        self.scoped(|compiler| {
            // A name that is used only once has no cell, so no other use shares its effects.
            let mut head = compiler.head_within(function, &mut 0);
            while let Some(body) = compiler.uncached_body(head) {
                head = compiler.head_within(body, &mut 0);
            }
            match &head.term.kind {
                TermKind::Function(binders, body) => compiler.function(head, binders, body, true),
                _ => compiler.value(function),
            }
        })
    }

    /// Compiles the term `t`, which is `DOMAIN function`.
    pub(super) fn domain_of(&mut self, t: Scoped<'s>, function: Scoped<'s>) -> Code {
        // TLC caches a local name, so the function stays unbuilt if its first use has only applied it.
        let is_built = self
            .passed_binding(function)
            .is_none_or(|binding| !self.applied.contains(&binding));
        let function = self.value(function);

        Code::at(t.term.location, move |m| {
            let function = function.run(m)?;
            if function.kind() == Kind::Symbolic && is_built {
                m.check_function(function)?;
            }
            m.domain(function)
        })
    }

    /// Compiles the value of the function `t` at the argument in the local `argument`.
    pub(super) fn function_at(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
        argument: u32,
    ) -> Code {
        let domain = self.domain(t, binders);
        let (pattern, scope) = self.argument_pattern(binders, t.scope);
        let inner = Scoped { term: body, scope };
        let facts = self.facts(t);
        let names: Vec<_> = binders
            .iter()
            .flat_map(|binder| binder.names.iter().copied())
            .collect();
        let body = match &body.kind {
            // In `f[i \in S] == [j \in T |-> … f[i][j - 1] …]`, building `f[i]` would need `f[i]`.
            TermKind::Function(binders, value) if applies_to(value, &names) => {
                self.function(inner, binders, value, true)
            }
            _ => self.value(inner),
        };
        let code = move |m: &mut Machine| {
            let key = Code::Local(argument).forced(m)?;
            let domain = domain.run(m)?;
            bind_argument(m, &pattern, domain, key)?;
            body.run(m)
        };
        if facts.summary.is_impure
            || !facts.summary.has_loop
            || facts.locals.len() >= Site::MAX_LOCALS
        {
            return Code::new(code);
        }
        let locals = facts.locals.into_iter().chain([argument]).collect();
        let site = Site {
            table: self.machine.memo.add_table(),
            locals,
        };
        Code::new(move |m| m.memoized(&site, &code))
    }

    /// Compiles the term `t`, which is `function[key]`, as an action. If the function is written as `[x \in S |-> A]`,
    /// its body `A` may assign variables.
    pub(super) fn applied_action(
        &mut self,
        t: Scoped<'s>,
        mut function: Scoped<'s>,
        key: Scoped<'s>,
        mode: Mode,
    ) -> Action {
        let (parts, cells) = self.with_cells(|compiler| {
            while compiler.level(function) >= mode.goal.level() {
                if let TermKind::Function(binders, body) = &function.term.kind {
                    let key = compiler.value(key);
                    let domain = compiler.domain(function, binders);
                    let (pattern, scope) = compiler.argument_pattern(binders, function.scope);
                    return Some((
                        key,
                        domain,
                        pattern,
                        compiler.action(Scoped { term: body, scope }, mode.inner()),
                    ));
                }
                function = compiler.unfold(function, mode.goal.level())?;
            }
            None
        });
        let Some((key, domain, pattern, body)) = parts else {
            return Action::Test(self.value(t));
        };
        Action::branch(t.term.location, move |m, next| {
            m.empty_cells(&cells);
            let key = key.forced(m)?;
            let domain = domain.run(m)?;
            bind_argument(m, &pattern, domain, key)?;
            body.run(m, next)
        })
    }
}

/// Returns the name if the `application` with this `key` is written `r.name`.
fn field_name<'t>(application: &Term, key: &'t Term) -> Option<&'t Value> {
    let TermKind::Literal(name @ Value::Str(_)) = &key.kind else {
        return None;
    };
    (key.location == application.location).then_some(name)
}

/// Binds the names of a function's `pattern` to the argument `key`, which must be in `domain`.
#[inline(always)]
fn bind_argument(m: &mut Machine, pattern: &Pattern, domain: ValueId, key: ValueId) -> Eval<()> {
    if !m.contains(domain, key)? {
        let key = m.excerpt(key);
        let domain = m.excerpt(domain);
        return Err(m.fail(format!(
            "{key} is not in the domain of the function, which is {domain}"
        )));
    }
    pattern.bind(m, key)
}

/// Returns `true` if `term` contains `f[names][j]`, where `f` is the name of a definition.
fn applies_to(term: &Term, names: &[LocalId]) -> bool {
    let is_name =
        |key: &Term, name: &LocalId| matches!(&key.kind, TermKind::Local(id, _) if id == name);
    let is_key = |key: &Term| match (&key.kind, names) {
        (TermKind::Builtin(Builtin::Tuple, keys), _) => {
            keys.len() == names.len()
                && keys.iter().zip(names).all(|(key, name)| is_name(key, name))
        }
        (_, [name]) => is_name(key, name),
        _ => false,
    };
    fn operands(term: &Term) -> Option<&[Term]> {
        if let TermKind::Builtin(Builtin::Apply, operands) = &term.kind {
            Some(operands)
        } else {
            None
        }
    }
    let mut is_found = operands(term)
        .and_then(|outer| operands(&outer[0]))
        .is_some_and(|inner| {
            matches!(inner[0].kind, TermKind::Call(..) | TermKind::Local(..)) && is_key(&inner[1])
        });
    term.each_child(|child| is_found = is_found || applies_to(child, names));
    is_found
}

#[inline(always)]
fn apply(m: &mut Machine, function: &Code, key: &Code) -> Eval {
    let function = function.run(m).map_err(|failed| m.mark_applied(failed))?;
    let key = key.forced(m)?;
    m.apply(function, key)
}
