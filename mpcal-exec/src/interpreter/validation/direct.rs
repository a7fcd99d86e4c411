//! A shortcut for trace validation, which evaluates common expressions directly on the persistent [`Value`]s of a state.
//!
//! `mpcal-eval` interns each collection as a flat array, so `Append(log, entry)` takes time linear in the length of the
//! log. That suits the small states of a search, but makes a long recorded run quadratic. This module applies the
//! operators that generated code uses instead, which share storage between the versions of a collection.
//!
//! The shortcut reports no errors. It *declines* an expression that fails or that it does not support, and the caller
//! then evaluates that expression with `mpcal-eval`.

mod builtins;
mod index;
mod invariants;
mod memo;
mod reads;
mod sets;
mod updates;
mod witnesses;

use std::cell::RefCell;
use std::sync::OnceLock;

use mpcal_values::operators as rt;
use mpcal_values::{EvalError, Function, Seq, Set, Value};

pub(crate) use self::index::Indexes;
pub use self::invariants::InvariantMonitor;
pub(crate) use self::memo::Memo;
use self::reads::{Read, is_place};
pub(crate) use self::sets::Elements;
pub(crate) use self::updates::{is_name, mentions};
pub(crate) use self::witnesses::witnesses;
use mpcal_compiler::base::operators::Op;
use mpcal_compiler::ir::resolved::{
    Binding, BoundId, Expr, ExprKind, LetDefinition, Model, OperatorId, PathStep, Update,
};
use mpcal_compiler::syntax::ast::Quantifier;

use crate::constants::SymbolExt;
use crate::interpreter::context::EvalContext;
use crate::interpreter::inputs::{Input, Inputs};
use crate::interpreter::program::Program;

/// The number of nested operator calls at which the shortcut declines, so that `mpcal-eval` reports a runaway recursion.
const MAX_CALL_DEPTH: usize = 500;

/// The marker for an expression that the shortcut leaves to `mpcal-eval`.
pub(crate) struct Declined;

impl From<EvalError> for Declined {
    fn from(_: EvalError) -> Self {
        Self
    }
}

type Outcome<T> = Result<T, Declined>;

/// The cached values of the operators that have no parameters and no inputs. Other operators have no entry.
#[derive(Debug)]
pub(crate) struct ConstantOperators(Vec<Option<OnceLock<Option<Value>>>>);

impl ConstantOperators {
    pub(crate) fn new(model: &Model, inputs: &Inputs<'_>) -> Self {
        let is_constant = |id: OperatorId| {
            model.operators[id.index()].parameters.is_empty() && inputs.of_operator(id).is_empty()
        };
        Self(
            (0..model.operators.len() as u32)
                .map(|id| is_constant(OperatorId(id)).then(OnceLock::new))
                .collect(),
        )
    }
}

/// The meaning of a name that an expression binds.
enum Meaning<'e> {
    Value(Value),
    /// A `LET` definition, which is evaluated when it is first used.
    Definition(&'e LetDefinition),
    /// An argument or a definition that was declined. An expression succeeds if it does not use the name.
    Declined,
}

/// The values that an outermost expression takes from its critical section.
trait Scope {
    fn input_value(&self, input: Input) -> Option<&Value>;

    fn name_value(&self, id: BoundId) -> Option<&Value>;
}

impl Scope for EvalContext<'_> {
    fn input_value(&self, input: Input) -> Option<&Value> {
        self.input(input).ok()
    }

    fn name_value(&self, id: BoundId) -> Option<&Value> {
        self.bound_value(id)
    }
}

/// The evaluation of one outermost expression.
pub(crate) struct Direct<'e> {
    program: &'e Program,
    scope: &'e dyn Scope,
    memo: Option<&'e Memo>,
    /// The inputs that have been read so far, with their values.
    read_inputs: RefCell<Vec<(Input, &'e Value)>>,
    /// The parts of the inputs that have been read, if they are tracked.
    reads: Option<RefCell<Vec<Read>>>,
    /// The number of elements visited and operators called so far.
    work: usize,
    /// The names that are in scope, innermost last.
    names: Vec<(BoundId, Meaning<'e>)>,
    depth: usize,
    /// `true` once the calls were nested too deeply. The whole expression is then declined.
    has_overflowed: bool,
}

impl<'e> Direct<'e> {
    pub(crate) fn new(context: &'e EvalContext<'_>) -> Self {
        Self {
            memo: context.replay.as_ref().map(|replay| &replay.memo),
            ..Self::in_scope(context.program, context)
        }
    }

    fn in_scope(program: &'e Program, scope: &'e dyn Scope) -> Self {
        Self {
            program,
            scope,
            memo: None,
            read_inputs: RefCell::default(),
            reads: None,
            work: 0,
            names: Vec::new(),
            depth: 0,
            has_overflowed: false,
        }
    }

    fn input(&self, e: &Expr) -> Option<&'e Value> {
        self.input_value(Input::of(e)?)
    }

    fn input_value(&self, input: Input) -> Option<&'e Value> {
        self.track_whole(input);

        let mut read = self.read_inputs.borrow_mut();
        if let Some(&(_, value)) = read.iter().find(|(other, _)| *other == input) {
            return Some(value);
        }

        let value = self.scope.input_value(input)?;
        read.push((input, value));
        Some(value)
    }

    /// Returns the value of a bound name, if it has one without further evaluation.
    fn name_value(&self, id: BoundId) -> Option<&Value> {
        match self.names.iter().rfind(|(bound, _)| *bound == id) {
            Some((_, Meaning::Value(value))) => Some(value),
            Some((_, Meaning::Definition(_) | Meaning::Declined)) => None,
            None => self.scope.name_value(id),
        }
    }

    fn model(&self) -> &'e Model {
        &self.program.model
    }

    // A `Value` is large, so each arm returns its `Result` unchanged. Unwrapping it would cost two copies.
    pub(crate) fn value(&mut self, e: &'e Expr) -> Outcome<Value> {
        match &e.kind {
            ExprKind::Bool(value) => Ok(Value::Bool(*value)),
            ExprKind::Int(number) => Ok(Value::Int(*number)),
            ExprKind::Str(text) => Ok(text.value()),
            ExprKind::ModelValue(name) => Ok(Value::Model((&**name).into())),
            ExprKind::DefaultInit => Ok(Value::DEFAULT_INIT),
            ExprKind::SelfId
            | ExprKind::MappedVariable
            | ExprKind::MappedValue
            | ExprKind::Variable(_) => self.input(e).cloned().ok_or(Declined),
            ExprKind::Bound(id) => self.name(*id),
            ExprKind::Constant(id) => match self.model().constants[id.index()].replaced {
                Some(by) => self.call(by, &[]),
                None => Ok(self.program.constants[id.index()].clone()),
            },
            ExprKind::Call(id, arguments) => self.memoized(e, |this| this.call(*id, arguments)),
            ExprKind::CallConstant(id, arguments) => self.call(
                self.model().constants[id.index()]
                    .replaced
                    .ok_or(Declined)?,
                arguments,
            ),
            ExprKind::CallBound(id, arguments) => {
                match self.names.iter().rfind(|(bound, _)| bound == id) {
                    Some(&(_, Meaning::Definition(definition)))
                        if definition.parameters.len() == arguments.len() =>
                    {
                        self.with_arguments(&definition.parameters, arguments, |this| {
                            this.value(&definition.body)
                        })
                    }
                    _ => Err(Declined),
                }
            }
            ExprKind::Builtin(op, operands) => self.builtin(op.id, operands),
            ExprKind::And(_) | ExprKind::Or(_) => self.truth(e).map(Value::Bool),
            ExprKind::Index(..) | ExprKind::Field(..) => self.inspect(e, |value| Ok(value.clone())),
            ExprKind::Tuple(list) => list
                .iter()
                .map(|e| self.value(e))
                .collect::<Outcome<_>>()
                .map(Value::Seq),
            ExprKind::Set(list) => list
                .iter()
                .map(|e| self.value(e))
                .collect::<Outcome<_>>()
                .map(Value::Set),
            ExprKind::Record(fields) => {
                let mut values = Vec::with_capacity(fields.len());
                for (_, e) in fields {
                    values.push(self.value(e)?);
                }
                Ok(Value::record_of(
                    &fields
                        .iter()
                        .map(|(name, _)| name.as_str())
                        .collect::<Vec<_>>(),
                    values,
                ))
            }
            ExprKind::Function(bindings, body) => self
                .single_update(bindings, body)
                .or_else(|_| self.memoized(e, |this| this.comprehension(e))),
            ExprKind::Filter(..)
            | ExprKind::Map(..)
            | ExprKind::Quantified(..)
            | ExprKind::Choose(..) => self.memoized(e, |this| this.comprehension(e)),
            ExprKind::Except(base, updates) => {
                let mut whole = self.value(base)?;
                updates
                    .iter()
                    .try_for_each(|update| self.update(&mut whole, update))?;
                Ok(whole)
            }
            ExprKind::If(condition, a, b) => {
                let branch = if self.truth(condition)? { a } else { b };
                self.value(branch)
            }
            ExprKind::Case(arms, other) => {
                for (guard, value) in arms {
                    if self.truth(guard)? {
                        return self.value(value);
                    }
                }
                self.value(other.as_deref().ok_or(Declined)?)
            }
            ExprKind::Let(definitions, body) => {
                self.memoized(e, |this| this.let_in(definitions, body))
            }
            ExprKind::RecordSet(fields) => self.record_set(fields),
            ExprKind::FunctionSet(from, to) => self.function_set(from, to),
            ExprKind::Read(..)
            | ExprKind::OperatorRef(_)
            | ExprKind::BuiltinRef(_)
            | ExprKind::Lambda(..)
            | ExprKind::Opaque(..) => Err(Declined),
        }
    }

    /// Calls `look` with the value of `e`. A stored value, or an entry of one, is not cloned.
    #[inline]
    fn inspect<T>(&mut self, e: &'e Expr, look: impl FnOnce(&Value) -> Outcome<T>) -> Outcome<T> {
        if self.reads.is_some() && is_place(e) {
            return look(self.tracked_value(e)?);
        }
        if let Some(value) = self.stored(e) {
            return look(value);
        }
        let (function, key) = match &e.kind {
            ExprKind::Index(function, key) => (function, self.value(key)?),
            ExprKind::Field(record, field) => (record, field.value()),
            _ => return look(&self.value(e)?),
        };
        match self.stored(function) {
            Some(function) => look(rt::value_at(function, &key)?),
            None => look(rt::value_at(&self.value(function)?, &key)?),
        }
    }

    /// Returns the value of `e` without cloning it, if `e` consists of names that have values, indices and fields.
    fn stored(&self, e: &Expr) -> Option<&Value> {
        match &e.kind {
            ExprKind::Bound(id) => self.name_value(*id),
            ExprKind::Field(record, field) => {
                rt::value_at(self.stored(record)?, &field.value()).ok()
            }
            ExprKind::Index(function, key) => {
                let key = self.stored(key)?;
                rt::value_at(self.stored(function)?, key).ok()
            }
            ExprKind::SelfId
            | ExprKind::MappedVariable
            | ExprKind::MappedValue
            | ExprKind::Variable(_) => self.input(e),
            _ => None,
        }
    }

    pub(crate) fn truth(&mut self, e: &'e Expr) -> Outcome<bool> {
        let known = match &e.kind {
            ExprKind::And(list) => Some(!self.has_operand(list, false)?),
            ExprKind::Or(list) => Some(self.has_operand(list, true)?),
            ExprKind::Builtin(op, operands) => self.predicate(op.id, operands)?,
            _ => None,
        };
        let as_truth = |value: &Value| {
            if let Value::Bool(holds) = value {
                Ok(*holds)
            } else {
                Err(Declined)
            }
        };
        known.map_or_else(|| self.inspect(e, as_truth), Ok)
    }

    fn integer(&mut self, e: &'e Expr) -> Outcome<i64> {
        let known = match &e.kind {
            ExprKind::Int(number) => Some(*number),
            ExprKind::Builtin(op, operands) => self.arithmetic(op.id, operands)?,
            _ => None,
        };
        let as_integer = |value: &Value| {
            if let Value::Int(number) = value {
                Ok(*number)
            } else {
                Err(Declined)
            }
        };
        known.map_or_else(|| self.inspect(e, as_integer), Ok)
    }

    fn set(&mut self, e: &'e Expr) -> Outcome<Set<Value>> {
        let Value::Set(set) = self.value(e)? else {
            return Err(Declined);
        };
        Ok(set)
    }

    fn sequence(&mut self, e: &'e Expr) -> Outcome<Seq<Value>> {
        let Value::Seq(sequence) = self.value(e)? else {
            return Err(Declined);
        };
        Ok(sequence)
    }

    /// Returns `true` if an operand has the value `wanted`. Later operands are not evaluated.
    fn has_operand(&mut self, operands: &'e [Expr], wanted: bool) -> Outcome<bool> {
        for operand in operands {
            if self.truth(operand)? == wanted {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs `work`, and then unbinds the names that it has bound.
    fn scoped<T>(&mut self, work: impl FnOnce(&mut Self) -> Outcome<T>) -> Outcome<T> {
        let len = self.names.len();
        let result = work(self);
        self.names.truncate(len);
        result
    }

    fn let_in(&mut self, definitions: &'e [LetDefinition], body: &'e Expr) -> Outcome<Value> {
        self.scoped(|this| {
            let meanings = definitions
                .iter()
                .map(|definition| (definition.bound, Meaning::Definition(definition)));
            this.names.extend(meanings);
            this.value(body)
        })
    }

    fn name(&mut self, id: BoundId) -> Outcome<Value> {
        let Some(at) = self.names.iter().rposition(|(bound, _)| *bound == id) else {
            return self.scope.name_value(id).cloned().ok_or(Declined);
        };
        match self.names[at].1 {
            Meaning::Value(ref value) => Ok(value.clone()),
            Meaning::Definition(definition) if definition.parameters.is_empty() => {
                let value = self.with_arguments(&[], &[], |this| this.value(&definition.body));
                self.names[at].1 = value
                    .as_ref()
                    .map_or(Meaning::Declined, |value| Meaning::Value(value.clone()));
                value
            }
            Meaning::Definition(_) | Meaning::Declined => Err(Declined),
        }
    }

    fn call(&mut self, id: OperatorId, arguments: &'e [Expr]) -> Outcome<Value> {
        let operator = &self.model().operators[id.index()];
        let program = self.program;
        let cache = program.code().constant_operators.0[id.index()].as_ref();
        if let Some(known) = cache.and_then(OnceLock::get) {
            return known.clone().ok_or(Declined);
        }
        let mut evaluate = || {
            self.with_arguments(&operator.parameters, arguments, |this| {
                this.value(&operator.body)
            })
        };
        let Some(cache) = cache else {
            return evaluate();
        };
        let value = evaluate();
        let _ = cache.set(value.as_ref().ok().cloned());
        value
    }

    /// Runs `body` with each parameter bound to the value of its argument.
    fn with_arguments<T>(
        &mut self,
        parameters: &[BoundId],
        arguments: &'e [Expr],
        body: impl FnOnce(&mut Self) -> Outcome<T>,
    ) -> Outcome<T> {
        /// The name of an argument while the later ones are evaluated, which may mention the caller's parameters.
        const ANONYMOUS: BoundId = BoundId(u32::MAX);
        self.has_overflowed |= self.depth == MAX_CALL_DEPTH;
        if self.has_overflowed {
            return Err(Declined);
        }
        self.depth += 1;
        self.work += 1;
        let result = self.scoped(|this| {
            let start = this.names.len();
            for argument in arguments {
                let meaning = this
                    .value(argument)
                    .map_or(Meaning::Declined, Meaning::Value);
                this.names.push((ANONYMOUS, meaning));
            }
            this.names[start..]
                .iter_mut()
                .zip(parameters)
                .for_each(|((name, _), parameter)| *name = *parameter);
            body(this)
        });
        self.depth -= 1;
        result
    }

    fn update(&mut self, whole: &mut Value, update: &'e Update) -> Outcome<()> {
        let mut part = whole;
        for step in &update.path {
            let key = match step {
                PathStep::Index(e) => self.value(e)?,
                PathStep::Field(name) => name.value(),
            };
            part = rt::value_index_mut(part, &key)?;
        }
        let old = std::mem::replace(part, Value::Bool(false));
        *part = self.scoped(|this| {
            this.names.push((update.at, Meaning::Value(old)));
            this.value(&update.value)
        })?;
        Ok(())
    }

    /// Evaluates an expression that ranges over the elements of sets.
    fn comprehension(&mut self, e: &'e Expr) -> Outcome<Value> {
        Ok(match &e.kind {
            ExprKind::Filter(binding, test) => {
                let mut kept = Set::new();
                self.any_passing(std::slice::from_ref(binding), test, &mut |this, chosen| {
                    if this.truth(test)? {
                        kept.insert(chosen[0].clone());
                    }
                    Ok(false)
                })?;
                Value::Set(kept)
            }
            ExprKind::Choose(binding, test) => {
                let mut found = None;
                self.any_passing(std::slice::from_ref(binding), test, &mut |this, chosen| {
                    found = this.truth(test)?.then(|| chosen[0].clone());
                    Ok(found.is_some())
                })?;
                found.ok_or(Declined)?
            }
            ExprKind::Map(element, bindings) => {
                let mut all = Set::new();
                self.any(bindings, &mut |this, _| {
                    all.insert(this.value(element)?);
                    Ok(false)
                })?;
                Value::Set(all)
            }
            ExprKind::Function(bindings, body) => {
                let mut function = Function::new();
                self.any(bindings, &mut |this, chosen| {
                    let key = if let [one] = chosen {
                        one.clone()
                    } else {
                        Value::Seq(chosen.iter().cloned().collect())
                    };
                    function.insert(key, this.value(body)?);
                    Ok(false)
                })?;
                Value::function(function)
            }
            ExprKind::Quantified(quantifier, bindings, body) => {
                let decisive = *quantifier == Quantifier::Exists;
                let visit: Visitor<'_, 'e> = &mut |this, _| Ok(this.truth(body)? == decisive);
                let is_decided = match &body.kind {
                    _ if decisive => self.any_passing(bindings, body, visit)?,
                    ExprKind::Builtin(op, sides) if op.id == Op::Implies => {
                        self.any_passing(bindings, &sides[0], visit)?
                    }
                    _ => self.any(bindings, visit)?,
                };
                Value::Bool(is_decided == decisive)
            }
            _ => return Err(Declined),
        })
    }

    /// Binds the names of `bindings` to each combination of elements, until `visit` returns `true`. Its argument holds
    /// one element for each name or tuple of names.
    fn any(&mut self, bindings: &'e [Binding], visit: Visitor<'_, 'e>) -> Outcome<bool> {
        let groups = self.groups(bindings)?;
        self.any_of(&groups, &mut Vec::new(), visit)
    }

    /// Enumerates like [`any`](Self::any), but may skip elements for which `test` is false.
    fn any_passing(
        &mut self,
        bindings: &'e [Binding],
        test: &'e Expr,
        visit: Visitor<'_, 'e>,
    ) -> Outcome<bool> {
        let mut groups = self.groups(bindings)?;
        if let [([name], false, Elements::Set(set))] = &mut groups[..] {
            self.narrow(set, *name, test);
        }
        self.any_of(&groups, &mut Vec::new(), visit)
    }

    fn groups(&mut self, bindings: &'e [Binding]) -> Outcome<Vec<Group<'e>>> {
        let mut groups = Vec::new();
        for binding in bindings {
            let elements = self.elements(&binding.set)?;
            let size = if binding.tuple {
                binding.names.len().max(1)
            } else {
                1
            };
            groups.extend(
                binding
                    .names
                    .chunks(size)
                    .map(|names| (names, binding.tuple, elements.clone())),
            );
        }
        Ok(groups)
    }

    fn any_of(
        &mut self,
        groups: &[Group<'e>],
        chosen: &mut Vec<Value>,
        visit: Visitor<'_, 'e>,
    ) -> Outcome<bool> {
        // The last name changes fastest, as on a node but not in TLC. The order decides whether an error is reached.
        let Some(((names, is_tuple, elements), rest)) = groups.split_first() else {
            self.work += 1;
            return visit(self, chosen);
        };
        elements.any(|element| {
            self.scoped(|this| {
                this.bind_element(names, *is_tuple, &element)?;
                chosen.push(element);
                let is_found = this.any_of(rest, chosen, visit);
                chosen.pop();
                is_found
            })
        })
    }

    /// Binds one name to `element`, or a tuple of names to its components.
    fn bind_element(&mut self, names: &[BoundId], is_tuple: bool, element: &Value) -> Outcome<()> {
        match (element, is_tuple) {
            (_, false) => self.names.push((names[0], Meaning::Value(element.clone()))),
            (Value::Seq(parts), true) if parts.len() == names.len() => {
                let meanings = parts.iter().cloned().map(Meaning::Value);
                self.names.extend(names.iter().copied().zip(meanings));
            }
            (_, true) => return Err(Declined),
        }
        Ok(())
    }
}

/// A name or a tuple of names, `true` if it is a tuple, and the elements that it ranges over.
type Group<'e> = (&'e [BoundId], bool, Elements);

type Visitor<'v, 'e> = &'v mut dyn FnMut(&mut Direct<'e>, &[Value]) -> Outcome<bool>;
