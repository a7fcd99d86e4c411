//! The built-in operators, compiled for their values.

use super::analysis::address;
use super::strict::after_captures;
use super::{Compiler, Scoped};
use crate::library::{self, Effect, MAX_PARAMETERS, Native, Passing};
use crate::machine::{Code, ErrorKind, Eval, Machine, Operator, ReadSet};
use crate::probe::ProbeKind;
use crate::spec::{Builtin, Location, Term, TermKind};
use crate::value::{Kind, Symbolic, ValueId};

/// Pushes the forced values of `codes` onto the stack, and returns the position of the first.
#[inline(always)]
pub(super) fn push_forced(m: &mut Machine, codes: &[Code]) -> Eval<usize> {
    let start = m.stack.len();
    for code in codes {
        let value = code.part(m)?;
        m.stack.push(value);
    }
    Ok(start)
}

/// Returns the code for the symbolic set of the functions with this shape, whose values come from `sets`.
pub(super) fn product(location: Location, shape: ValueId, sets: Vec<Code>) -> Code {
    symbolic(location, Symbolic::Product, Some(shape), sets)
}

pub(super) fn symbolic(
    location: Location,
    form: Symbolic,
    first: Option<ValueId>,
    sets: Vec<Code>,
) -> Code {
    Code::at(location, move |m| {
        let start = m.stack.len();
        m.stack.extend(first);
        for set in &sets {
            let set = set.run(m).and_then(|set| m.as_unchecked_set(set))?;
            m.stack.push(set);
        }
        m.work += 3;
        let set = m.store.symbolic(form, &m.stack[start..]);
        m.stack.truncate(start);
        Ok(set)
    })
}

fn unary(
    location: Location,
    a: Code,
    f: impl Fn(&mut Machine, ValueId) -> Eval + Send + Sync + 'static,
) -> Code {
    Code::at(location, move |m| a.run(m).and_then(|a| f(m, a)))
}

pub(super) fn binary(
    location: Location,
    [a, b]: [Code; 2],
    f: impl Fn(&mut Machine, ValueId, ValueId) -> Eval + Send + Sync + Copy + 'static,
) -> Code {
    match b {
        Code::Constant(b) => Code::at(location, move |m| a.run(m).and_then(|a| f(m, a, b))),
        b => Code::at(location, move |m| {
            let a = a.run(m)?;
            let b = b.run(m)?;
            f(m, a, b)
        }),
    }
}

fn comparison(
    location: Location,
    operands: [Code; 2],
    f: impl Fn(&i64, &i64) -> bool + Send + Sync + Copy + 'static,
) -> Code {
    binary(location, operands, move |m, a, b| {
        Ok(ValueId::boolean(f(&m.as_integer(a)?, &m.as_integer(b)?)))
    })
}

const OVERFLOW: &str = "integer overflow";

fn arithmetic(
    location: Location,
    operands: [Code; 2],
    symbol: &'static str,
    f: impl Fn(i64, i64) -> Result<i64, &'static str> + Send + Sync + Copy + 'static,
) -> Code {
    binary(location, operands, move |m, a, b| {
        let a = m.as_integer(a)?;
        let b = m.as_integer(b)?;
        match f(a, b) {
            Ok(number) => m.integer(number),
            Err(problem) => Err(m.fail(format!("{problem} in {a} {symbol} {b}"))),
        }
    })
}

fn divide(a: i64, b: i64) -> Result<i64, &'static str> {
    let quotient = a
        .checked_div(b)
        .ok_or(if b == 0 { "division by zero" } else { OVERFLOW })?;
    Ok(quotient - i64::from(a % b != 0 && (a < 0) != (b < 0)))
}

fn power(a: i64, b: i64) -> Result<i64, &'static str> {
    match (a, b) {
        (_, ..0) => Err("negative exponent"),
        (0, 0) => Err("undefined power"),
        (-1..=1, _) => Ok(a.pow(if b == 0 { 0 } else { 2 - (b % 2) as u32 })),
        _ => u32::try_from(b)
            .ok()
            .and_then(|b| a.checked_pow(b))
            .ok_or(OVERFLOW),
    }
}

fn length(m: &mut Machine, value: ValueId) -> Eval {
    if m.store.is_sequence(value) {
        return Ok(ValueId::index(m.store.len(value)));
    }
    if let Some((ValueId::SEQUENCE, len)) = m.split_shape(value) {
        return Ok(ValueId::index(len));
    }
    Ok(ValueId::index(match m.force(value)? {
        text if text.kind() == Kind::String => library::units(m, text).len(),
        other => m
            .explicit_sequence(other)
            .map(|sequence| m.store.len(sequence))?,
    }))
}

impl<'s> Compiler<'s> {
    fn pair(&mut self, t: Scoped<'s>, operands: &'s [Term]) -> [Code; 2] {
        [0, 1].map(|at| self.value(t.with(&operands[at])))
    }

    pub(super) fn builtin(
        &mut self,
        t: Scoped<'s>,
        builtin: Builtin,
        operands: &'s [Term],
    ) -> Code {
        let location = t.term.location;
        let operand = |at: usize| t.with(&operands[at]);
        let constant =
            |compiler: &mut Self, form| Code::Constant(compiler.machine.store.symbolic(form, &[]));
        match builtin {
            Builtin::And | Builtin::Or => junction(
                location,
                builtin == Builtin::Or,
                self.values(operands, t.scope),
            ),
            Builtin::Not => unary(location, self.value(operand(0)), |m, a| {
                Ok(ValueId::boolean(!m.as_boolean(a)?))
            }),
            Builtin::Implies => {
                let [a, b] = self.pair(t, operands);
                let Some(flag) = self.probes.get(ProbeKind::Antecedent, operands[0].location)
                else {
                    return Code::at(location, move |m| {
                        Ok(ValueId::boolean(!a.truth(m)? || b.truth(m)?))
                    });
                };
                Code::at(location, move |m| {
                    if !a.truth(m)? {
                        return Ok(ValueId::TRUE);
                    }
                    flag.set();
                    b.truth(m).map(ValueId::boolean)
                })
            }
            Builtin::Equivalent => binary(location, self.pair(t, operands), |m, a, b| {
                Ok(ValueId::boolean(m.as_boolean(a)? == m.as_boolean(b)?))
            }),
            Builtin::If => self.conditional(t, operands, &mut Self::value),
            Builtin::Equal
                if self.machine.is_mpcal
                    && matches!(operands[0].kind, TermKind::Builtin(Builtin::Prime, _)) =>
            {
                binary(location, self.pair(t, operands), |m, a, b| {
                    m.equal_in_step(a, b).map(ValueId::boolean)
                })
            }
            Builtin::Equal => binary(location, self.pair(t, operands), |m, a, b| {
                m.equal(a, b).map(ValueId::boolean)
            }),
            Builtin::NotEqual => binary(location, self.pair(t, operands), |m, a, b| {
                Ok(ValueId::boolean(!m.equal(a, b)?))
            }),
            Builtin::In | Builtin::NotIn => {
                self.membership(t, operand(0), operand(1), builtin == Builtin::In)
            }
            Builtin::SubsetOrEqual => self.inclusion(t, operand(0), operand(1)),
            Builtin::Set => {
                let elements = self.values(operands, t.scope);
                Code::at(location, move |m| {
                    push_forced(m, &elements).map(|start| m.finish_set(start))
                })
            }
            Builtin::Tuple => {
                let elements = self.values(operands, t.scope);
                Code::at(location, move |m| {
                    push_forced(m, &elements).map(|start| m.finish_sequence(start))
                })
            }
            Builtin::Apply => self.application(t, operand(0), operand(1)),
            Builtin::Domain => self.domain_of(t, operand(0)),
            Builtin::Union => {
                let codes = self.pair(t, operands);
                self.union(t, operands, codes)
            }
            Builtin::Intersection => {
                binary(location, self.pair(t, operands), Machine::intersection)
            }
            Builtin::Difference => binary(location, self.pair(t, operands), Machine::difference),
            Builtin::BigUnion => {
                let code = self.big_union(t, operand(0));
                self.memoized(t, code)
            }
            Builtin::PowerSet => symbolic(
                location,
                Symbolic::PowerSet,
                None,
                self.values(operands, t.scope),
            ),
            Builtin::FunctionSet => symbolic(
                location,
                Symbolic::FunctionSet,
                None,
                self.values(operands, t.scope),
            ),
            Builtin::Sequences => symbolic(
                location,
                Symbolic::Sequences,
                None,
                self.values(operands, t.scope),
            ),
            Builtin::Product => {
                product(location, ValueId::SEQUENCE, self.values(operands, t.scope))
            }
            Builtin::Booleans => Code::Constant(
                self.machine
                    .store
                    .sorted_set(&[ValueId::FALSE, ValueId::TRUE]),
            ),
            Builtin::Strings => constant(self, Symbolic::Strings),
            Builtin::Naturals => constant(self, Symbolic::Naturals),
            Builtin::Integers => constant(self, Symbolic::Integers),
            Builtin::Prime => self.primed(operand(0)),
            Builtin::Unchanged => self.unchanged(operand(0)),
            Builtin::Enabled => {
                let code = self.enabled(t, operand(0), None);
                self.memoized(t, code)
            }
            Builtin::Compose => self.composition_holds(t),
            Builtin::ActionOrStutter | Builtin::ActionAndChange => {
                self.subscripted(operand(0), operand(1), builtin == Builtin::ActionOrStutter)
            }
            Builtin::WeakFairness
            | Builtin::StrongFairness
            | Builtin::Always
            | Builtin::Eventually
            | Builtin::LeadsTo => Code::failing(
                location,
                "a temporal formula has no value in a state or a step",
            ),
            Builtin::Add => arithmetic(location, self.pair(t, operands), "+", |a, b| {
                a.checked_add(b).ok_or(OVERFLOW)
            }),
            Builtin::Subtract => arithmetic(location, self.pair(t, operands), "-", |a, b| {
                a.checked_sub(b).ok_or(OVERFLOW)
            }),
            Builtin::Multiply => arithmetic(location, self.pair(t, operands), "*", |a, b| {
                a.checked_mul(b).ok_or(OVERFLOW)
            }),
            Builtin::Divide => arithmetic(location, self.pair(t, operands), "\\div", divide),
            Builtin::Modulo => arithmetic(location, self.pair(t, operands), "%", |a, b| {
                (b > 0)
                    .then(|| a.rem_euclid(b))
                    .ok_or("the divisor is not positive")
            }),
            Builtin::Power => arithmetic(location, self.pair(t, operands), "^", power),
            Builtin::Negate => {
                let operands = [Code::Constant(ValueId::index(0)), self.value(operand(0))];
                arithmetic(location, operands, "-", |a, b| {
                    a.checked_sub(b).ok_or(OVERFLOW)
                })
            }
            Builtin::Less => comparison(location, self.pair(t, operands), i64::lt),
            Builtin::LessOrEqual => comparison(location, self.pair(t, operands), i64::le),
            Builtin::Greater => comparison(location, self.pair(t, operands), i64::gt),
            Builtin::GreaterOrEqual => comparison(location, self.pair(t, operands), i64::ge),
            Builtin::Interval => binary(location, self.pair(t, operands), |m, low, high| {
                let low = m.as_integer(low)?;
                let high = m.as_integer(high)?;
                Ok(m.interval(low, high))
            }),
            Builtin::Length => unary(location, self.value(operand(0)), length),
            Builtin::Cardinality => unary(location, self.value(operand(0)), Machine::cardinality),
            Builtin::Assert => {
                let [condition, message] = self.pair(t, operands);
                Code::at(location, move |m| {
                    let holds = condition.truth(m)?;
                    let message = message.run(m)?;
                    if holds {
                        return Ok(ValueId::TRUE);
                    }
                    let message = m.force(message)?;
                    Err(m.fail_as(
                        ErrorKind::Assertion,
                        format!("assertion failed: {}", m.store.text(message)),
                    ))
                })
            }
            Builtin::WithCounter(counter) => self.counted(counter as usize, operand(0)),
            Builtin::WithDifference(difference) => self.differing(t, difference, operands),
            Builtin::LibraryCall => self.library_call(t, operands),
            Builtin::Native(id) => self.native(t, library::native(id), operands),
        }
    }

    /// Compiles an `IF`, whose branches `result` compiles.
    pub(super) fn conditional(
        &mut self,
        t: Scoped<'s>,
        operands: &'s [Term],
        result: &mut dyn FnMut(&mut Self, Scoped<'s>) -> Code,
    ) -> Code {
        let condition = self.value(t.with(&operands[0]));
        let mut branch = |at: usize| result(self, t.with(&operands[at]));
        match condition {
            Code::Constant(ValueId::TRUE) => branch(1),
            Code::Constant(ValueId::FALSE) => branch(2),
            condition => {
                let then = branch(1);
                let otherwise = branch(2);
                Code::at(t.term.location, move |m| {
                    if condition.truth(m)? {
                        then.run(m)
                    } else {
                        otherwise.run(m)
                    }
                })
            }
        }
    }

    /// Compiles `UNION sets`. The parts of `UNION {e : x \in S}` and `UNION {a, b}` stay symbolic.
    fn big_union(&mut self, t: Scoped<'s>, sets: Scoped<'s>) -> Code {
        let location = t.term.location;
        match &sets.term.kind {
            TermKind::Map(binders, body) => {
                let (bounds, body) = self.bounds(sets, binders, body);
                let body = self.value(body);
                Code::at(location, move |m| {
                    let start = m.stack.len();
                    bounds.any_reclaiming(m, |m| {
                        body.run(m).map(|set| m.stack.push(set)).map(|()| false)
                    })?;
                    m.finish_union(start)
                })
            }
            TermKind::Builtin(Builtin::Set, parts) => {
                let parts = self.values(parts, sets.scope);
                Code::at(location, move |m| {
                    let start = m.stack.len();
                    parts
                        .iter()
                        .try_for_each(|part| part.run(m).map(|set| m.stack.push(set)))?;
                    m.finish_union(start)
                })
            }
            _ => unary(location, self.value(sets), Machine::big_union),
        }
    }

    /// Compiles `TLCCache(value, key)`. Only a value that has effects and reads no variable needs this cache, because
    /// any other is memoized anyway or changes with the state.
    fn cached(&mut self, value: Scoped<'s>, key: Scoped<'s>) -> Code {
        let code = self.value(value);
        let site = address(value.term);
        if !self.summary(value).is_impure {
            return code;
        }
        let key = self.value(key);
        Code::new(move |m| {
            let key = (site, key.forced(m).map(|key| m.store.to_value(key))?);
            if let Some(known) = m.run.cached.lock().get(&key) {
                return Ok(m.store.intern_value(known));
            }
            let outer = std::mem::replace(&mut m.state.reads, ReadSet::EMPTY);
            let result = code.forced(m);
            let reads = m.state.reads;
            m.state.reads = reads.union(outer);
            let result = result?;
            if reads != ReadSet::EMPTY || result.kind() == Kind::Symbolic {
                return Ok(result);
            }
            // Another thread may have stored its result first.
            let stored = m
                .run
                .cached
                .lock()
                .entry(key)
                .or_insert(m.store.to_value(result))
                .clone();
            Ok(m.store.intern_value(&stored))
        })
    }

    fn native(&mut self, t: Scoped<'s>, native: &'static Native, operands: &'s [Term]) -> Code {
        if native.name == library::CACHE {
            return self.cached(t.with(&operands[0]), t.with(&operands[1]));
        }
        self.uses_host |= native.uses_host();
        self.has_commands |= native.runs_command();
        self.is_stateful |= native.effect == Effect::Stateful;
        self.is_impure |= matches!(native.effect, Effect::Stateful | Effect::Impure);
        let mut values = Vec::new();
        let mut operators = Vec::new();
        let mut captured = Vec::new();
        for operand in operands {
            let (names, term) = match &operand.kind {
                TermKind::Lambda(names, body) => (&names[..], &**body),
                _ if native.passing == Passing::ByName => (&[][..], operand),
                _ => {
                    values.push(self.value(t.with(operand)));
                    continue;
                }
            };
            if library::is_recursive_fold(native.name) && self.machine.is_on_node() {
                captured.extend(self.captures(t.with(operand), &[], None));
            }

            let mut scope = t.scope;
            let mut parameters = Vec::new();
            for id in names {
                let local;
                (local, scope) = self.bind_local(*id, scope);
                parameters.push(local);
            }
            operators.push(Operator {
                parameters,
                body: self.value(Scoped { term, scope }),
            });
        }
        let run = native.run;
        let is_forced = native.passing == Passing::Forced;
        let code = Code::at(t.term.location, move |m| {
            let mut arguments = [ValueId::NONE; MAX_PARAMETERS];
            for (argument, code) in arguments.iter_mut().zip(&values) {
                let value = code.run(m)?;
                *argument = if is_forced {
                    m.force(value)?
                } else {
                    m.resolve(value)?
                };
            }
            m.work += 1;
            run(m, &arguments[..values.len()], &operators)
        });
        let code = after_captures(captured, code);
        if native.effect == Effect::Pure {
            self.memoized(t, code)
        } else {
            code
        }
    }
}

/// Returns the code for a disjunction if `stop` is `true`, and for a conjunction otherwise.
pub(super) fn junction(location: Location, stop: bool, mut operands: Vec<Code>) -> Code {
    operands.retain(
        |operand| !matches!(operand, Code::Constant(value) if *value == ValueId::boolean(!stop)),
    );
    if operands.is_empty() {
        return Code::Constant(ValueId::boolean(!stop));
    }
    Code::at(location, move |m| {
        for operand in &operands {
            m.work += 1;
            if operand.truth(m)? == stop {
                return Ok(ValueId::boolean(stop));
            }
        }
        Ok(ValueId::boolean(!stop))
    })
}
