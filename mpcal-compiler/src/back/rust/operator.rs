//! Code generation for operators and `LET`.
//!
//! A user-defined operator becomes a method of `Constants`, and a built-in operator becomes a call into the runtime or
//! a Rust operator. TLA+ evaluates arguments and `LET` definitions lazily. An argument or definition is therefore
//! wrapped in `rt::lazy` if it can fail and may go unused.

use std::cell::OnceCell;
use std::rc::Rc;

use proc_macro2::Ident;
use quote::quote;

use super::Emitter;
use super::analysis::last_use::mutates_argument;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Precedence, Rust, TemplatePart, rust};
use super::names::ident;
use super::output::{EmittedOperator, Report};
use super::signature::instantiate;
use crate::base::operators::{Op, Operator, Runtime};
use crate::ir::patterns::mentions;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition, Literal, OperatorId};
use crate::ir::types::{MAX_TUPLE, Type};

/// An operator with parameters that a `LET` defines.
pub(super) struct LetOperator {
    definition: LetDefinition,
    /// The name of its [deferring closure](Emitter::deferring_closure), once a call has needed one.
    deferring_name: OnceCell<Ident>,
}

impl Emitter<'_> {
    /// Generates a call of a user-defined operator, inlining the operator if an argument must be evaluated lazily.
    pub(super) fn call(&self, id: OperatorId, arguments: &[Expr], s: &Scope) -> Code {
        let definition = &self.model.operators[id.index()];
        let ty = self.type_of(&definition.body);
        let constants = &s.constants;
        let argument = |(a, p): (&Expr, &BoundId)| {
            let t = &self.types.bounds[p.index()];
            if self.takes_by_value(*p, &definition.body) {
                self.owned(a, t, s)
            } else {
                self.argument(a, t, s)
            }
        };
        let args: Vec<_> = arguments
            .iter()
            .zip(&definition.parameters)
            .map(argument)
            .collect();
        if !definition.recursive && self.has_lazy_argument(&definition.parameters, &args) {
            let inner = s.for_inlining();
            return self.inline_call(
                &definition.parameters,
                &definition.body,
                arguments,
                ty,
                inner,
                s,
            );
        }
        let emitted = self.operator(id);
        let name = self.operator_name(&definition.name);
        let call = rust!(#constants.#name(#(#args),*));
        match emitted {
            EmittedOperator::Const(name, _) => Code::new(rust!(#name), ValueCategory::Place, ty),
            EmittedOperator::InProgress | EmittedOperator::Method(_, true) => {
                Code::owned(call.tried(), ty)
            }
            EmittedOperator::Method(_, false) => Code::owned(call, ty),
        }
    }

    /// Returns `true` if a call must evaluate one of `args` lazily. That is necessary if the argument can fail and the
    /// operator may never use it. Evaluating it before the call could then fail where TLC does not.
    fn has_lazy_argument(&self, parameters: &[BoundId], args: &[Rust]) -> bool {
        args.iter()
            .zip(parameters)
            .any(|(a, p)| a.fails() && !self.strictness.is_strict(*p))
    }

    /// Generates a call by inlining the operator's `body`, which lets the arguments be evaluated lazily. `s` is the
    /// caller's scope, used for the arguments. `inner` is the operator's scope, used for the body.
    fn inline_call(
        &self,
        parameters: &[BoundId],
        body: &Expr,
        args: &[Expr],
        ty: Type,
        mut inner: Scope,
        s: &Scope,
    ) -> Code {
        let mut lets = Vec::new();
        let mut taken = s.clone();
        for (a, p) in args.iter().zip(parameters) {
            let t = self.types.bounds[p.index()].clone();
            let name = self.fresh_name(&self.name(&self.model.bound(*p).name), &taken);
            let value = self.argument(a, &t, s);
            let form = if value.fails() && !self.strictness.is_strict(*p) {
                let value = self.owned(a, &t, s).closure(&rust!(), &self.rust_type(&t));
                lets.push(rust!(let #name = rt::lazy(#value);));
                ValueCategory::Deferred
            } else {
                lets.push(rust!(let #name = #value;));
                if t.is_copy() {
                    ValueCategory::Place
                } else {
                    ValueCategory::Ref
                }
            };
            taken.bind(*p, &name, form, t.clone());
            inner.bind(*p, &name, form, t);
        }
        let body = self.owned(body, &ty, &inner);
        Code::owned(Rust::block(&lets, body), ty)
    }

    /// Returns the Rust item for an operator, generating it on first use.
    pub(super) fn operator(&self, id: OperatorId) -> EmittedOperator {
        let known = self.output.borrow().operators.get(&id).cloned();
        if let Some(emitted) = known {
            let reused_failure = self.output.borrow().failures.get(&id).cloned();
            self.keep(Report {
                reused_failure,
                ..Report::default()
            });
            return emitted;
        }

        let record = |emitted| self.output.borrow_mut().operators.insert(id, emitted);
        record(EmittedOperator::InProgress);
        let (emitted, report) = self.attempt(|| self.operator_item(id));
        record(emitted.clone());

        if let Some(failure) = report.unsupported().or(report.reused_failure.as_ref()) {
            self.output
                .borrow_mut()
                .failures
                .insert(id, failure.clone());
        }
        self.keep(report);
        emitted
    }

    /// Generates an operator as a `const` if it is a literal, and otherwise as a method.
    fn operator_item(&self, id: OperatorId) -> EmittedOperator {
        let definition = &self.model.operators[id.index()];
        let ty = self.type_of(&definition.body);
        let rust = self.rust_type(&ty);
        let doc = self.operator_doc(definition);

        let literal = match (&definition.body.kind, &ty) {
            (ExprKind::Bool(b), Type::Bool) => Some(Literal::Bool(*b)),
            (ExprKind::Int(n), Type::Int) => Some(Literal::Int(*n)),
            (ExprKind::Str(text), Type::Str) => Some(Literal::Str(*text)),
            _ => None,
        };
        if let Some(literal) = literal.filter(|_| definition.parameters.is_empty()) {
            let name = self.const_name(&definition.name);
            let value = self.literal(&literal, &ty);
            return EmittedOperator::Const(
                name.clone(),
                quote!(#doc pub const #name: #rust = #value;),
            );
        }

        let mut scope = Scope::of_constants(rust!(self));
        let mut parameters = Vec::new();
        for p in &definition.parameters {
            let bound = self.model.bound(*p);
            if bound.arity > 0 {
                self.unsupported(
                    bound.span,
                    "an operator that takes an operator",
                    "this use of a higher-order operator is not supported",
                );
            }
            let name = self.name(&bound.name);
            let t = self.types.bounds[p.index()].clone();
            let by_value = self.takes_by_value(*p, &definition.body);
            let rust = if by_value {
                self.rust_type(&t)
            } else {
                self.parameter_type(&t)
            };
            parameters.push(quote!(#name: #rust));
            let form = if by_value || t.is_copy() {
                ValueCategory::Place
            } else {
                ValueCategory::Ref
            };
            scope.bind(*p, &name, form, t);
            if by_value {
                self.allow_moves(*p, &[], &definition.body, &mut scope);
            }
        }
        let body = match definition.recursive {
            true => self.recursive_body(id, &ty, &scope),
            false => self.owned(&definition.body, &ty, &scope),
        };
        let can_fail = definition.recursive || body.fails();
        let fails = self
            .interface
            .operators
            .get(&id)
            .copied()
            .unwrap_or(can_fail);

        let (result, body) = match (fails, can_fail) {
            (true, _) if definition.recursive => (quote!(rt::Eval<#rust>), body.in_braces()),
            (true, _) => (quote!(rt::Eval<#rust>), body.into_result().in_braces()),
            // The plan may have a failure that the written operator, and thus the signature, rules out.
            (false, true) => {
                let plan = body.into_result();
                (rust, rust!(rt::infallible(|| #plan)))
            }
            (false, false) => (rust, body.in_braces()),
        };

        let name = self.operator_name(&definition.name);
        let tokens = quote!(#doc pub fn #name(&self #(, #parameters)*) -> #result { #body });
        EmittedOperator::Method(tokens, fails)
    }

    /// Generates a call of an operator that is defined in a `LET`.
    pub(super) fn call_bound(&self, id: BoundId, args: &[Expr], ty: Type, s: &Scope) -> Code {
        let Some(code) = s.bounds.get(&id) else {
            let span = self.model.bound(id).span;
            self.unsupported(
                span,
                "this operator",
                "an operator that takes an operator, or is recursive in a `LET`, is not supported",
            );
            return Code::owned(rust!(rt::Value::DEFAULT_INIT), Type::Value);
        };
        let name = &code.rust;
        let operator = s.let_operators.get(&id);
        let argument = |(at, a): (usize, &Expr)| {
            let parameter = operator.and_then(|o| o.definition.parameters.get(at));
            self.by_ref(
                a,
                parameter.map_or(self.types.of(a.id), |p| &self.types.bounds[p.index()]),
                s,
            )
        };
        let values: Vec<_> = args.iter().enumerate().map(argument).collect();
        // Inline only one level deep, because operators that call each other would multiply the code size.
        match operator.filter(|o| self.has_lazy_argument(&o.definition.parameters, &values)) {
            Some(operator) if s.is_in_let_operator => {
                Code::owned(self.deferring_call(operator, args, s), ty)
            }
            Some(operator) => {
                let LetDefinition {
                    parameters, body, ..
                } = &operator.definition;
                let mut inside = s.clone();
                inside.is_in_let_operator = true;
                self.inline_call(parameters, body, args, ty, inside.clone(), &inside)
            }
            None => Code::owned(rust!(#name(#(#values),*)).tried(), ty),
        }
    }

    /// Generates a call of the [deferring closure](Self::deferring_closure) of a `LET` operator.
    fn deferring_call(&self, operator: &LetOperator, args: &[Expr], s: &Scope) -> Rust {
        let definition = &operator.definition;
        let written = self.model.bound(definition.bound).name;
        let fresh = self.fresh_name(&self.name(&format!("{written}Deferring").into()), s);
        let name = operator.deferring_name.get_or_init(|| fresh);

        let mut results = Vec::new();
        for (argument, parameter) in args.iter().zip(&definition.parameters) {
            let ty = &self.types.bounds[parameter.index()];
            let value = self
                .owned(argument, ty, s)
                .closure(&rust!(), &self.rust_type(ty));
            results.push(rust!(rt::deferred(#value)));
        }
        rust!(#name(#(#results),*)).tried()
    }

    /// Generates a second closure for a `LET` operator, if a call needs one. It takes the result of each argument, and
    /// raises an error only where the parameter is used.
    fn deferring_closure(&self, definition: &LetDefinition, s: &Scope) -> Option<Rust> {
        let name = s
            .let_operators
            .get(&definition.bound)?
            .deferring_name
            .get()?;

        let mut scope = s.clone();
        scope.is_in_let_operator = true;
        Some(self.let_closure(name, definition, ValueCategory::Deferred, scope))
    }

    /// Generates the statement that binds `name` to a closure for a `LET` operator, whose parameters have this `form`.
    fn let_closure(
        &self,
        name: &Ident,
        definition: &LetDefinition,
        form: ValueCategory,
        mut scope: Scope,
    ) -> Rust {
        let mut parameters = Vec::new();
        for parameter in &definition.parameters {
            let name = self.name(&self.model.bound(*parameter).name);
            let ty = self.types.bounds[parameter.index()].clone();
            let rust = self.rust_type(&ty);
            parameters.push(match form == ValueCategory::Deferred {
                true => rust!(#name: rt::Eval<#rust>),
                false => rust!(#name: &#rust),
            });
            scope.bind(*parameter, &name, form, ty);
        }

        let ty = self.type_of(&definition.body);
        let rust = self.rust_type(&ty);
        let body = self.owned(&definition.body, &ty, &scope);
        let body = body.into_result().in_braces();
        rust!(let #name = |#(#parameters),*| -> rt::Eval<#rust> { #body };)
    }

    /// Generates `LET definitions IN body` as a block. Definitions with parameters become closures.
    pub(super) fn let_in(
        &self,
        definitions: &[LetDefinition],
        body: &Expr,
        ty: Type,
        s: &Scope,
    ) -> Code {
        let mut inner = s.clone();
        let mut lets = Vec::new();
        for (n, d) in definitions.iter().enumerate() {
            let name = self.name(&self.model.bound(d.bound).name);
            let t = self.type_of(&d.body);
            let rust = self.rust_type(&t);
            if d.parameters.is_empty() {
                let value = self.owned(&d.body, &t, &inner);
                let is_strict = self.strictness.is_strict(d.bound);
                let mut users = definitions[n + 1..].iter().map(|later| &later.body);
                let is_used = mentions(body, d.bound) || users.any(|user| mentions(user, d.bound));

                if value.fails() && !is_strict {
                    let value = value.closure(&rust!(), &rust);
                    lets.push(Some(rust!(let #name = rt::lazy(#value);)));
                    inner.bind(d.bound, &name, ValueCategory::Deferred, t);
                } else if is_strict && !is_used {
                    // The plan wants only the failure. A copy that stayed alive would prevent updates in place.
                    lets.push(value.fails().then(|| rust!(let _ = #value;)));
                } else {
                    lets.push(Some(rust!(let #name = #value;)));
                    inner.bind(d.bound, &name, ValueCategory::Place, t);
                    self.allow_moves(d.bound, &definitions[n + 1..], body, &mut inner);
                }
            } else {
                lets.push(Some(self.let_closure(
                    &name,
                    d,
                    ValueCategory::Ref,
                    inner.clone(),
                )));
                inner.bind(d.bound, &name, ValueCategory::Owned, t);

                let operator = LetOperator {
                    definition: d.clone(),
                    deferring_name: OnceCell::new(),
                };
                inner.let_operators.insert(d.bound, Rc::new(operator));
            }
        }
        let body = self.owned(body, &ty, &inner);

        // A closure may call that of an earlier definition, so the last one is generated first.
        for (at, definition) in definitions.iter().enumerate().rev() {
            if let Some(closure) = self.deferring_closure(definition, &inner) {
                lets.insert(at + 1, Some(closure));
            }
        }

        let lets: Vec<_> = lets.into_iter().flatten().collect();
        if lets.is_empty() {
            return Code::owned(body, ty);
        }
        Code::owned(Rust::block(&lets, body), ty)
    }

    /// Generates an application of a built-in operator, as its entry in the operator table specifies.
    pub(super) fn builtin(
        &self,
        op: &'static Operator,
        args: &[Expr],
        e: &Expr,
        s: &Scope,
    ) -> Code {
        let subset = self.opaque_subset(op, args, s);
        if let Some(code) = subset.or_else(|| self.open_subset(op, args, s)) {
            return code;
        }
        match op.runtime {
            Runtime::Form => self.special_form(op, args, e, s),
            Runtime::None(why) => self.unsupported_expr(e, &format!("`{}`", op.name), why),
            Runtime::Function(function) => {
                let name = function.name;
                if let Some(code) = self
                    .on_strings(op, name, args, s)
                    .or_else(|| self.function_length(op.id, args, s))
                {
                    return code;
                }
                if let Some(size) = (op.id == Op::Cardinality)
                    .then(|| self.cardinality(&args[0], s))
                    .flatten()
                {
                    return Code::owned(size, Type::Int);
                }
                let f = ident(name);
                let types = instantiate(
                    op.signature,
                    &args.iter().map(|a| self.type_of(a)).collect::<Vec<_>>(),
                );
                if let Some(code) = (op.id == Op::Merge)
                    .then(|| self.with_entry(&args[0], &args[1], &types.1, s))
                    .flatten()
                    .or_else(|| self.without_element(op.id, args, &types.1, s))
                {
                    return code;
                }
                let argument =
                    |(at, (a, (t, by_value))): (usize, (&Expr, &(Type, bool)))| match by_value {
                        true => self.owned(a, t, s),
                        false if mutates_argument(op.id, at) => self.move_or_borrow(a, t, s),
                        false => self.by_ref(a, t, s),
                    };
                let args: Vec<_> = args
                    .iter()
                    .zip(&types.0)
                    .enumerate()
                    .map(argument)
                    .collect();
                let call = rust!(rt::#f(#(#args),*));
                Code::owned(if function.fails { call.tried() } else { call }, types.1)
            }
        }
    }

    /// Generates a sequence operator whose first argument is a string, or a dynamic `Value` that may be a string.
    /// Returns `None` in all other cases.
    fn on_strings(
        &self,
        op: &'static Operator,
        name: &str,
        args: &[Expr],
        s: &Scope,
    ) -> Option<Code> {
        let kinds = super::unions::members(self.types.of(args.first().filter(|_| op.strings)?.id));
        let has_strings = kinds.iter().any(|t| matches!(t, Type::Str | Type::Enum(_)));
        let (prefix, t) = if has_strings && Self::indexable_kind(kinds, false).is_none() {
            ("string", Type::Str)
        } else if has_strings && op.id == Op::Len {
            return self.union_length(&args[0], s);
        } else if has_strings || kinds == [Type::Value] {
            ("value", Type::Value)
        } else {
            return None;
        };
        let f = ident(&format!("{prefix}_{name}"));
        let (parameters, result) = instantiate(op.signature, &[]);
        let args: Vec<_> = args
            .iter()
            .zip(&parameters)
            .map(|(a, (p, _))| {
                if *p == Type::Int {
                    self.owned(a, p, s)
                } else {
                    self.by_ref(a, &t, s)
                }
            })
            .collect();
        let total = t == Type::Str && matches!(op.runtime, Runtime::Function(f) if !f.fails);
        let call = rust!(rt::#f(#(#args),*));
        Some(Code::owned(
            if total { call } else { call.tried() },
            if result == Type::Int { result } else { t },
        ))
    }

    /// Generates a built-in operator that needs custom code instead of a plain call of a runtime function.
    fn special_form(&self, op: &'static Operator, args: &[Expr], e: &Expr, s: &Scope) -> Code {
        let bool_of = |rust| Code::owned(rust, Type::Bool);
        let test = |n: usize| self.condition(&args[n], s);
        let compared = |operator: &str| {
            let a = self.owned(&args[0], &Type::Int, s);
            let b = self.owned(&args[1], &Type::Int, s);
            bool_of(a.compared(operator, b))
        };
        match op.id {
            Op::Implies => bool_of(Rust::joined(
                vec![test(0).negated(), test(1)],
                Precedence::Or,
            )),
            Op::Equivalent => bool_of(test(0).compared("==", test(1))),
            Op::Not => bool_of(test(0).negated()),
            Op::Less => compared("<"),
            Op::Greater => compared(">"),
            Op::LessEqual => compared("<="),
            Op::GreaterEqual => compared(">="),
            Op::Equal => bool_of(self.equality(&args[0], &args[1], false, s)),
            Op::NotEqual => bool_of(self.equality(&args[0], &args[1], true, s)),
            Op::In => bool_of(self.membership(&args[0], &args[1], s)),
            Op::NotIn => bool_of(self.membership(&args[0], &args[1], s).negated()),
            Op::True => bool_of(rust!(true)),
            Op::False => bool_of(rust!(false)),
            Op::Domain => {
                let f = self.unwrap_optional(self.code(&args[0], None, s));
                match f.ty.clone() {
                    Type::Function(k, _) => {
                        let f = f.into_ref();
                        Code::owned(rust!(rt::domain(#f)), Type::Set(k))
                    }
                    Type::Seq(_) => {
                        let f = f.into_ref();
                        Code::owned(rust!(rt::seq_domain(#f)), Type::Set(Box::new(Type::Int)))
                    }
                    _ => {
                        let f = self.coerce(f, &Type::Value).into_ref();
                        Code::owned(
                            rust!(rt::value_domain(#f)).tried(),
                            Type::Set(Box::new(Type::Value)),
                        )
                    }
                }
            }
            Op::Product => {
                let items = match self.type_of(e) {
                    Type::Set(t) => match super::unions::members(&t) {
                        [Type::Tuple(items)] if items.len() == args.len() => items.clone(),
                        _ => vec![Type::Value; args.len()],
                    },
                    _ => vec![Type::Value; args.len()],
                };
                if args.len() > MAX_TUPLE {
                    return self.unsupported_expr(e, "this product", "it has more than eight sets");
                }
                let set =
                    |(arg, t): (&Expr, &Type)| self.by_ref(arg, &Type::Set(Box::new(t.clone())), s);
                let sets: Vec<_> = args.iter().zip(&items).map(set).collect();
                let product = rust!(rt::product((#(#sets),*)));
                Code::owned(product, Type::Set(Box::new(Type::Tuple(items))))
            }
            Op::SelectSeq => self.seq_with(&ident("select_seq"), 1, args, s),
            Op::SortSeq => self.seq_with(&ident("sort_seq"), 2, args, s),
            Op::BagOfAll => self.bag_of_all(args, s),
            Op::EmptyBag => {
                let t = self.type_of(e);
                let rust = self.rust_type(&t);
                match t {
                    Type::Function(..) => Code::owned(rust!(<#rust>::new()), t),
                    _ => Code::owned(rust!(rt::Value::Seq(rt::Seq::new())), Type::Value),
                }
            }
            _ => self.unsupported_expr(
                e,
                &format!("`{}`", op.name),
                "the set is infinite: test membership in it with `\\in`",
            ),
        }
    }

    /// Generates a call of the runtime function `f`, which implements `SelectSeq` or `SortSeq`. The second argument in
    /// `args` becomes a Rust closure with `arity` parameters: one for the test of `SelectSeq`, and two for the
    /// comparison of `SortSeq`.
    pub(super) fn seq_with(&self, f: &Ident, arity: usize, args: &[Expr], s: &Scope) -> Code {
        let seq = self.code(&args[0], None, s);
        let element = if let Type::Seq(t) | Type::Function(_, t) = &seq.ty {
            t.clone()
        } else {
            Box::new(Type::Value)
        };
        let ty = Type::Seq(element.clone());
        let seq = self.coerce(seq, &ty);
        let seq = seq.into_ref();
        match self.closure(&args[1], &vec![*element; arity], Some(&Type::Bool), s) {
            Some((test, _)) => Code::owned(rust!(rt::#f(#seq, #test)).tried(), ty),
            None => self.unsupported_expr(
                &args[1],
                "this operator argument",
                "give a `LAMBDA` or a defined operator",
            ),
        }
    }

    fn bag_of_all(&self, args: &[Expr], s: &Scope) -> Code {
        let bag = self.code(&args[1], None, s);
        let element = match bag.ty.clone() {
            Type::Function(element, _) => element,
            _ => Box::new(Type::Value),
        };
        let count = Box::new(Type::Int);
        let bag = self.coerce(bag, &Type::Function(element.clone(), count.clone()));
        let bag = bag.into_ref();
        match self.closure(&args[0], &[*element], None, s) {
            Some((value, t)) => Code::owned(
                rust!(rt::bag_of_all(#bag, #value)).tried(),
                Type::Function(Box::new(t), count),
            ),
            None => self.unsupported_expr(
                &args[0],
                "this operator argument",
                "give a `LAMBDA` or a defined operator",
            ),
        }
    }

    /// Generates a Rust closure for `f`, an operator that is passed as an argument, such as the test of `SelectSeq`.
    /// The closure takes one reference for each type in `elements`.
    ///
    /// Returns the closure and its result type, which is `want` if given and otherwise the inferred type. Returns
    /// `None` unless `f` is a `LAMBDA` or a user-defined operator of matching arity.
    fn closure(
        &self,
        f: &Expr,
        elements: &[Type],
        want: Option<&Type>,
        s: &Scope,
    ) -> Option<(Rust, Type)> {
        let mut inner = s.clone();
        match &f.kind {
            ExprKind::Lambda(names, body) if names.len() == elements.len() => {
                let mut patterns = Vec::new();
                for (n, t) in names.iter().zip(elements) {
                    let name = self.name(&self.model.bound(*n).name);
                    inner.bind(*n, &name, ValueCategory::Ref, t.clone());
                    patterns.push(name);
                }
                let t = want.cloned().unwrap_or_else(|| self.type_of(body));
                let body = self.owned(body, &t, &inner);
                Some((body.closure(&rust!(#(#patterns),*), &self.rust_type(&t)), t))
            }
            ExprKind::OperatorRef(id) => {
                let emitted = self.operator(*id);
                let definition = &self.model.operators[id.index()];
                if definition.parameters.len() != elements.len() {
                    return None;
                }
                let name = self.operator_name(&definition.name);
                let mut patterns = Vec::new();
                let mut args = Vec::new();
                for (n, (p, t)) in definition.parameters.iter().zip(elements).enumerate() {
                    let pattern = self.temporaries.item(n + 1);
                    let parameter = self.types.bounds[p.index()].clone();
                    let item = self.coerce(
                        Code::new(rust!(#pattern), ValueCategory::Ref, t.clone()),
                        &parameter,
                    );
                    let by_value = parameter.is_copy() || self.takes_by_value(*p, &definition.body);
                    args.push(if by_value {
                        item.into_owned()
                    } else {
                        item.into_ref()
                    });
                    patterns.push(pattern);
                }
                let t = self.type_of(&definition.body);
                let constants = &s.constants;
                let call = rust!(#constants.#name(#(#args),*));
                let call = if matches!(emitted, EmittedOperator::Method(_, false)) {
                    call
                } else {
                    call.tried()
                };
                let result = self
                    .coerce(Code::owned(call, t.clone()), want.unwrap_or(&t))
                    .into_owned();
                let t = want.cloned().unwrap_or(t);
                Some((
                    result.closure(&rust!(#(#patterns),*), &self.rust_type(&t)),
                    t,
                ))
            }
            _ => None,
        }
    }
}
