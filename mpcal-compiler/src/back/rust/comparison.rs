//! Code generation for equality and set membership.
//!
//! Values of the same comparable type use Rust's `==` and `contains`. Other values are converted to the dynamic `Value`
//! and compared by the runtime, which fails where TLC does.

use std::collections::HashSet;

use quote::ToTokens;

use super::Emitter;
use super::analysis::opaque_sets::testable;
use super::analysis::uses::is_pure;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Precedence, Rust, TemplatePart, mentions_local, rust};
use super::loops::Keyed;
use super::names::ident;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::free::FreeName;
use crate::ir::evaluation::MAX_COMPARED_ITEMS;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;
use crate::middle::plan::terms::builtin;

impl Emitter<'_> {
    /// Generates `a = b`, or `a # b` if `negated` is `true`.
    pub(super) fn equality(&self, a: &Expr, b: &Expr, negated: bool, s: &Scope) -> Rust {
        for (x, empty) in [(a, b), (b, a)] {
            let is_empty =
                matches!(&empty.kind, ExprKind::Tuple(l) | ExprKind::Set(l) if l.is_empty());
            let code = self.code(x, None, s);
            let same = matches!(
                (&empty.kind, &code.ty),
                (ExprKind::Tuple(_), Type::Seq(_)) | (ExprKind::Set(_), Type::Set(_))
            );
            if is_empty && same {
                if let Some(slot) = &code.slot {
                    return rust!(matches!(&#slot, rt::Slot::Value(value) if value.is_empty()))
                        .negated_if(negated);
                }

                let x = match builtin(x) {
                    Some((Op::Domain, _)) => self.keyed(x, s).collection,
                    _ => code,
                };
                let x = x.into_receiver();
                return rust!(#x.is_empty()).negated_if(negated);
            }
        }
        let ca = self.code(a, None, s);
        let cb = self.code(b, None, s);
        let (ca, cb) = (
            self.adapted(a, &ca, &cb.ty, s),
            self.adapted(b, &cb, &ca.ty, s),
        );
        let operator = if negated { "!=" } else { "==" };
        if let Some(test) = self.union_equality(&ca, &cb) {
            return test.negated_if(negated);
        }
        if ca.slot.is_some() || cb.slot.is_some() {
            return self.slot_equality(ca, cb, negated);
        }
        if ca.ty == cb.ty && ca.ty.is_comparable(&self.types.records) {
            return ca.into_operand().compared(operator, cb.into_operand());
        }
        // To compare a `T` with an optional `T`, convert the `T` to the optional type.
        let optional = |a: &Type, b: &Type| matches!(a, Type::Optional(_, t) if **t == *b);
        let common = if optional(&ca.ty, &cb.ty) {
            Some(ca.ty.clone())
        } else if optional(&cb.ty, &ca.ty) {
            Some(cb.ty.clone())
        } else {
            None
        };
        if let Some(t) = common.filter(|t| t.is_comparable(&self.types.records)) {
            return self
                .coerce(ca, &t)
                .into_operand()
                .compared(operator, self.coerce(cb, &t).into_operand());
        }
        let a = self.coerce(ca, &Type::Value).into_ref();
        let b = self.coerce(cb, &Type::Value).into_ref();
        rust!(rt::equal(#a, #b)).tried().negated_if(negated)
    }

    /// Generates the operand `e` of a comparison in the type of the other operand, if that type holds its value.
    /// Otherwise returns `natural`, its code in its own type: `(IF c THEN 1 ELSE Nil) = 1` must not convert `Nil`.
    fn adapted(&self, e: &Expr, natural: &Code, other: &Type, s: &Scope) -> Code {
        let adapted = self.code(e, Some(other), s);
        let is_wrapped = matches!(other, Type::Optional(_, payload) if **payload == natural.ty);
        let may_narrow =
            adapted.rust.fails() && !is_wrapped && conversion_may_fail(&natural.ty, &adapted.ty);
        if may_narrow && !self.is_for_signatures {
            natural.clone()
        } else {
            adapted
        }
    }

    /// Generates an equality test in which an operand may be an unassigned variable. An unassigned variable equals only
    /// another unassigned variable.
    fn slot_equality(&self, a: Code, b: Code, negated: bool) -> Rust {
        let typed = a.ty == b.ty && a.ty.is_comparable(&self.types.records);
        let equal = match (&a.slot, &b.slot) {
            (Some(x), Some(y)) if typed => x.clone().compared("==", y.clone()),
            (Some(x), None) if typed => {
                let b = b.into_ref();
                rust!(#x.holds(#b))
            }
            (None, Some(y)) if typed => {
                let a = a.into_ref();
                rust!(#y.holds(#a))
            }
            _ => {
                let a = self.coerce(a, &Type::Value).into_ref();
                let b = self.coerce(b, &Type::Value).into_ref();
                rust!(rt::equal(#a, #b)).tried()
            }
        };
        equal.negated_if(negated)
    }

    /// Generates `x \in set`, without enumerating the set where its syntax allows a direct test.
    pub(super) fn membership(&self, x: &Expr, set: &Expr, s: &Scope) -> Rust {
        let code = self.code(x, None, s);
        if code.slot.is_none()
            && !self.is_for_signatures
            && self.is_tested_by_parts(set)
            && self.may_have_effect(x)
        {
            return self.evaluated_membership(x, code, set, s);
        }

        let Some(slot) = code.slot.filter(|_| !self.may_contain_unassigned(set, s)) else {
            return self.value_membership(x, set, s);
        };
        let mut inner = s.clone();
        let tested = &self.temporaries.tested;
        let present = Code::new(rust!(#tested), ValueCategory::Ref, code.ty);
        // A membership test inside `set` may shadow `tested`, so `x` is read from its slot if `set` mentions it.
        let is_mentioned = set.any(&mut |e| FreeName::of(e) == FreeName::of(x));
        let mut pattern = rust!(#tested);
        match x.kind {
            ExprKind::Bound(b) if !is_mentioned => drop(inner.bounds.insert(b, present)),
            ExprKind::Variable(v) if !is_mentioned => drop(inner.names.insert(v, present)),
            _ => pattern = rust!(_),
        }
        let test = self.value_membership(x, set, &inner);
        let unassigned = self.unassigned_membership(set, s);
        rust!(match &#slot { rt::Slot::Value(#pattern) => #test, rt::Slot::Uninit => #unassigned })
            .at(Precedence::Block)
    }

    /// Returns `true` if the test of `set` may use its left side more than once.
    fn is_tested_by_parts(&self, set: &Expr) -> bool {
        matches!(set.kind, ExprKind::Filter(..) | ExprKind::Set(_))
            || matches!(builtin(set), Some((Op::Union, _)))
            || testable(self.model, set).is_some()
    }

    /// Returns `true` if `e` has an effect, or calls a local operator or an operator parameter, which may have one.
    fn may_have_effect(&self, e: &Expr) -> bool {
        e.any(&mut |e| matches!(e.kind, ExprKind::CallBound(..)))
            || !is_pure(self.model, e, &mut HashSet::new())
    }

    /// Generates `x \in set` with `code`, the code of `x`, evaluated first, so that its effects happen once.
    fn evaluated_membership(&self, x: &Expr, code: Code, set: &Expr, s: &Scope) -> Rust {
        let name = self.fresh_temporary("operand", s);
        let mut inner = s.clone();
        let bound = inner.new_bound();
        inner.bind(bound, &name, ValueCategory::Ref, code.ty.clone());

        let operand = Expr {
            id: x.id,
            kind: ExprKind::Bound(bound),
            span: x.span,
        };
        let test = self.value_membership(&operand, set, &inner);

        // A test that ignores its operand cannot fail, and the public signatures of operators depend on that.
        if !mentions_local(&test.to_token_stream(), &name) {
            return test;
        }
        let value = code.into_ref();
        let evaluated = rust!({ let #name = #value; #test }).at(Precedence::Block);
        if !self.flags.unoptimized {
            return evaluated;
        }

        // In an unoptimized module, an operator returns a `Result` if its code can fail. A bound operand may need other
        // conversions than one that is built in the type of the elements, which must not change a released signature.
        let repeated = self.value_membership(x, set, s);
        if repeated.fails() == evaluated.fails() {
            evaluated
        } else {
            repeated
        }
    }

    /// Generates `defaultInitValue \in set`, which is false unless the set's type allows any model value.
    fn unassigned_membership(&self, set: &Expr, s: &Scope) -> Rust {
        let allows_any = match self.type_of(set) {
            Type::Set(element) => {
                *element == Type::Atom
                    || matches!(&*element, Type::Kinds(_, kinds) if kinds.contains(&Type::Atom))
            }
            other => other == Type::Value,
        };
        if !allows_any || self.is_for_signatures || set.any(&mut is_lazy) {
            return rust!(false);
        }
        self.value_in(rust!(&rt::Value::DEFAULT_INIT), set, s)
    }

    /// Returns `true` if `set` may contain `defaultInitValue`, the value of an unassigned variable.
    fn may_contain_unassigned(&self, set: &Expr, s: &Scope) -> bool {
        match &set.kind {
            ExprKind::Set(items)
                if items
                    .iter()
                    .any(|item| self.code(item, None, s).slot.is_some()) =>
            {
                true
            }
            ExprKind::Builtin(op, args) if op.id == Op::Union => {
                args.iter().any(|a| self.may_contain_unassigned(a, s))
            }
            _ => {
                !is_lazy(set)
                    && matches!(self.type_of(set), Type::Set(element) if *element == Type::Value)
            }
        }
    }

    /// Generates `x \in set` without first checking that `x` is assigned.
    fn value_membership(&self, x: &Expr, set: &Expr, s: &Scope) -> Rust {
        if let Some(test) = self
            .opaque_membership(x, set, s)
            .or_else(|| self.named_range_membership(x, set, s))
        {
            return test;
        }
        let ty = self.type_of(x);
        match &set.kind {
            ExprKind::Builtin(op, args) => match (op.id, &ty) {
                (Op::Range, Type::Int) => {
                    let low = self.owned(&args[0], &Type::Int, s);
                    let high = self.owned(&args[1], &Type::Int, s);
                    let x = self.by_ref(x, &Type::Int, s);
                    return rust!((#low..=#high).contains(#x));
                }
                (Op::Nat, Type::Int) => {
                    let x = self.owned(x, &Type::Int, s);
                    return x.compared(">=", rust!(0));
                }
                (Op::Int, Type::Int) | (Op::Boolean, Type::Bool) | (Op::String, Type::Str) => {
                    return rust!(true);
                }
                (Op::Domain, _) => {
                    let f = self.code(&args[0], None, s);
                    if matches!(&f.ty, Type::Function(k, _) if **k == ty && !matches!(ty, Type::Value | Type::Kinds(..)))
                    {
                        let f = f.into_receiver();
                        let x = self.by_ref(x, &ty, s);
                        return rust!(#f.get(#x)).present();
                    }
                    if f.ty == Type::Value {
                        let f = f.into_ref();
                        let x = self.by_ref(x, &Type::Value, s);
                        return rust!(rt::in_domain(#x, #f)).tried();
                    }
                }
                (Op::Union, _) => {
                    return membership_in_either(
                        self.membership(x, &args[0], s),
                        self.membership(x, &args[1], s),
                    );
                }
                _ => {}
            },
            ExprKind::Filter(b, p) if !b.tuple && b.names.len() == 1 => {
                let inside = self.membership(x, &b.set, s);
                let name = self.name(&self.model.bound(b.names[0]).name);
                let t = self.types.bounds[b.names[0].index()].clone();
                let value = self.by_ref(x, &t, s);
                let mut inner = s.clone();
                inner
                    .bounds
                    .insert(b.names[0], Code::new(rust!(#name), ValueCategory::Ref, t));
                let p = self.condition(p, &inner);
                let test = rust!({ let #name = #value; #p }).at(Precedence::Block);
                return Rust::joined(vec![inside, test], Precedence::And);
            }
            ExprKind::Set(items) if items.len() <= MAX_COMPARED_ITEMS => {
                let tests: Vec<_> = items
                    .iter()
                    .map(|i| self.equality(x, i, false, s))
                    .collect();

                // A match must not hide the failure of a later item.
                let can_fail = |item: &Expr| {
                    let code = self.code(item, None, s);
                    code.slot.is_none() && code.into_ref().fails()
                };
                if !self.is_for_signatures
                    && tests.iter().skip(1).any(TemplatePart::fails)
                    && items.iter().skip(1).any(can_fail)
                    && !self.may_contain_unassigned(set, s)
                {
                    return self.keyed_membership(x, set, s);
                }
                return if tests.is_empty() {
                    rust!(false)
                } else {
                    Rust::joined(tests, Precedence::Or)
                };
            }
            _ => {}
        }
        let is_product = matches!(builtin(set), Some((Op::Product, _)))
            && !self.is_for_signatures
            && !self.flags.unoptimized;
        if is_lazy(set) || is_product {
            let x = self.by_ref(x, &Type::Value, s);
            let tested = &self.temporaries.tested;
            let test = self.value_in(rust!(#tested), set, s);
            return rust!({ let #tested = #x; #test }).at(Precedence::Block);
        }
        self.keyed_membership(x, set, s)
    }

    /// Generates `x \in set` as a search. It converts `x` to the element type, and never the set.
    fn keyed_membership(&self, x: &Expr, set: &Expr, s: &Scope) -> Rust {
        let ty = self.type_of(x);
        let keyed = self.keyed(set, s);
        let is_optional = matches!(&ty, Type::Optional(_, payload) if **payload == keyed.element);
        let may_be_incomparable = matches!(keyed.element, Type::Value | Type::Kinds(..))
            || matches!(builtin(set), Some((Op::Range, _)))
            || (!is_optional && conversion_may_fail(&ty, &keyed.element));
        if may_be_incomparable {
            return self.lookup("find_key", x, keyed, s).tried();
        }

        let is_stored = matches!(keyed.collection.ty, Type::Set(_));
        match (is_optional, is_stored) {
            // This form skips the set for `Nil`, so it suits only a set that cannot fail.
            (true, true) if !keyed.collection.clone().into_receiver().fails() => {
                self.optional_membership(x, &keyed.collection.into_receiver(), s)
            }
            (true, _) => self.lookup("has_key", x, keyed, s),
            (false, true) => {
                let set = keyed.collection.into_receiver();
                let x = self.by_ref(x, &keyed.element, s);
                rust!(#set.contains(#x))
            }
            (false, false) => {
                let collection = keyed.collection.into_ref();
                let x = self.by_ref(x, &keyed.element, s);
                rust!(rt::has_key(#collection, #x))
            }
        }
    }

    /// Generates a call of the runtime's `function`, which searches `keyed` for an `x` of any type.
    pub(super) fn lookup(&self, function: &str, x: &Expr, keyed: Keyed, s: &Scope) -> Rust {
        let code = self.code(x, None, s);
        let is_variant = match &keyed.element {
            Type::Optional(_, payload) => **payload == code.ty,
            Type::Kinds(_, kinds) => kinds.contains(&code.ty),
            _ => false,
        };
        let x = match &code.slot {
            Some(slot) => slot.clone().borrowed(),
            None if is_variant => self.coerce(code, &keyed.element).into_ref(),
            None => code.into_ref(),
        };

        let function = ident(function);
        let collection = keyed.collection.into_ref();
        rust!(rt::#function(#collection, #x))
    }
}

/// Returns `true` if some value of type `from` may have no representation in type `to`.
fn conversion_may_fail(from: &Type, to: &Type) -> bool {
    match (from, to) {
        (a, b) if a == b => false,
        (Type::Value | Type::Kinds(..) | Type::Str | Type::Atom | Type::Enum(_), _) => true,
        (Type::Optional(..) | Type::Record(_) | Type::Opaque(_), _) | (_, Type::Opaque(_)) => true,
        (Type::Set(a), Type::Set(b)) | (Type::Seq(a), Type::Seq(b)) => conversion_may_fail(a, b),
        (Type::Function(k, v), Type::Function(l, w)) => {
            conversion_may_fail(k, l) || conversion_may_fail(v, w)
        }
        (Type::Tuple(xs), Type::Tuple(ys)) => {
            xs.iter().zip(ys).any(|(x, y)| conversion_may_fail(x, y))
        }
        _ => false,
    }
}

/// Returns `true` if `set` is infinite or may be too large to build, such as `Nat` or `SUBSET S`. The generated code
/// tests `x \in set` for such a set by inspecting `x`, without enumerating the set.
fn is_lazy(set: &Expr) -> bool {
    match &set.kind {
        ExprKind::RecordSet(_) | ExprKind::FunctionSet(..) => true,
        ExprKind::Builtin(op, args) => match op.id {
            Op::Nat | Op::Int | Op::String | Op::Seq | Op::PowerSet => true,
            Op::Product => args.iter().any(is_lazy),
            _ => false,
        },
        _ => false,
    }
}

impl Emitter<'_> {
    /// Generates a test that `x`, a reference to a dynamic `Value`, is an element of `set`.
    pub(super) fn value_in(&self, x: Rust, set: &Expr, s: &Scope) -> Rust {
        if let Some(test) = self.opaque_value_in(&x, set, s) {
            return test;
        }
        let test = |set: &Expr| {
            let tested = &self.temporaries.tested;
            let test = self.value_in(rust!(#tested), set, s).into_result();
            rust!(&|#tested: &rt::Value| -> rt::Eval<bool> { #test })
        };
        match &set.kind {
            ExprKind::RecordSet(fields) => {
                let field = |(name, set): &(Symbol, Expr)| {
                    let name = &**name;
                    let test = test(set);
                    rust!((#name, #test))
                };
                let fields: Vec<_> = fields.iter().map(field).collect();
                rust!(rt::in_record_set(#x, &[#(#fields),*])).tried()
            }
            ExprKind::FunctionSet(domain, range) => {
                let domain = self.by_ref(domain, &Type::Set(Box::new(Type::Value)), s);
                let test = test(range);
                rust!(rt::in_function_set(#x, #domain, #test)).tried()
            }
            ExprKind::Builtin(op, args) => match op.id {
                Op::Nat => rust!(rt::is_nat(#x)).tried(),
                Op::Int => rust!(rt::is_int(#x)).tried(),
                Op::String => rust!(rt::is_string(#x)).tried(),
                Op::Boolean => rust!(rt::is_bool(#x)).tried(),
                Op::Seq => {
                    let test = test(&args[0]);
                    rust!(rt::in_seq(#x, #test)).tried()
                }
                Op::PowerSet => {
                    let test = test(&args[0]);
                    rust!(rt::in_power_set(#x, #test)).tried()
                }
                Op::Product => {
                    let tests: Vec<_> = args.iter().map(test).collect();
                    rust!(rt::in_product(#x, &[#(#tests),*])).tried()
                }
                Op::Union => membership_in_either(
                    self.value_in(x.clone(), &args[0], s),
                    self.value_in(x, &args[1], s),
                ),
                Op::Difference | Op::Intersection if set.any(&mut is_lazy) => {
                    let [left, right] =
                        [0, 1].map(|position| self.value_in(x.clone(), &args[position], s));
                    Rust::joined(
                        vec![left, right.negated_if(op.id == Op::Difference)],
                        Precedence::And,
                    )
                }
                _ => self.value_in_enumerated(&x, set, s),
            },
            _ => self.value_in_enumerated(&x, set, s),
        }
    }

    fn value_in_enumerated(&self, x: &Rust, set: &Expr, s: &Scope) -> Rust {
        let collection = self.keyed(set, s).collection.into_ref();
        rust!(rt::find_key(#collection, #x)).tried()
    }
}

/// Generates the disjunction of two membership tests. The result is true if either test is true, even if the other
/// fails to evaluate.
pub(super) fn membership_in_either(a: Rust, b: Rust) -> Rust {
    if a.fails() || b.fails() {
        let a = a.into_result();
        let b = b.into_result();
        rust!(rt::in_either(|| -> rt::Eval<bool> { #a }, || -> rt::Eval<bool> { #b })).tried()
    } else {
        Rust::joined(vec![a, b], Precedence::Or)
    }
}
