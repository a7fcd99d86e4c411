//! Code generation for quantifiers, `CHOOSE`, comprehensions and function constructors.
//!
//! A loop over a stored set calls the runtime's function for that loop. A loop over a domain, a range or a part of a
//! collection calls the method of the same name on a *scan*, and builds no set.

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expr::element_of;
use super::expression::{Precedence, Rust, TemplatePart, rust};
use super::macro_arguments::replace;
use super::names::ident;
use crate::base::operators::Op;
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind};
use crate::ir::types::{MAX_TUPLE, Type};
use crate::middle::plan::Intrinsic;
use crate::middle::plan::terms::{
    IndexSearch, Ranking, builtin, conjuncts, is_name, is_path, is_same,
};
use crate::syntax::ast::Quantifier;

/// The loops that can stop before the end of their set.
const SEARCHES: [&str; 3] = ["exists", "for_all", "choose"];

/// The loops that only a scan has.
const SCANS_ONLY: [&str; 3] = ["count", "least", "unique_least"];

/// A set that can be searched in place.
pub(super) struct Keyed {
    /// The set, function, sequence or interval whose keys are the elements.
    pub(super) collection: Code,
    pub(super) element: Type,
}

/// Generates the closure of a loop from the loop's body, its scope and the closure's parameters.
type ClosureBuilder<'b> = &'b dyn Fn(&Expr, &Scope, &Rust) -> Rust;

impl Emitter<'_> {
    /// Generates `set` without building it, if it is a range or the domain of a function or sequence.
    pub(super) fn set_view(&self, set: &Expr, scope: &Scope) -> Option<Keyed> {
        match builtin(set)? {
            (Op::Range, [low, high]) => {
                let [low, high] = [low, high].map(|limit| self.owned(limit, &Type::Int, scope));
                Some(Keyed {
                    collection: Code::owned(rust!(rt::interval(#low, #high)), Type::Value),
                    element: Type::Int,
                })
            }
            (Op::Domain, [function]) => {
                // A record has a domain too.
                let collection = self.field_holder(function, scope);
                let element = match &collection.ty {
                    Type::Function(key, _) => (**key).clone(),
                    Type::Seq(_) => Type::Int,
                    _ => return None,
                };
                Some(Keyed {
                    collection,
                    element,
                })
            }
            _ => None,
        }
    }

    /// Generates `set` as a view, or else as a set in its own element type.
    pub(super) fn keyed(&self, set: &Expr, scope: &Scope) -> Keyed {
        self.set_view(set, scope).unwrap_or_else(|| {
            let code = self.unwrap_optional(self.code(set, None, scope));
            let element = match &code.ty {
                Type::Kinds(_, kinds) => kinds
                    .iter()
                    .find(|kind| matches!(kind, Type::Set(_)))
                    .map_or(Type::Value, element_of),
                other => element_of(other),
            };
            Keyed {
                collection: self.coerce(code, &Type::Set(element.clone().into())),
                element,
            }
        })
    }

    /// Generates a reference to a collection whose keys are the elements of `set`, as values of type `element`.
    fn scanned(&self, set: &Expr, element: &Type, is_exhaustive: bool, scope: &Scope) -> Rust {
        match self
            .set_view(set, scope)
            .filter(|view| view.element == *element)
        {
            Some(view) if is_exhaustive && matches!(builtin(set), Some((Op::Range, _))) => {
                let interval = view.collection.into_receiver();
                rust!(#interval.enumerable()).tried().borrowed()
            }
            Some(view) => view.collection.into_ref(),
            None => self.by_ref(set, &Type::Set(element.clone().into()), scope),
        }
    }

    /// Generates a scan of `set`. `is_exhaustive` is `true` if the loop visits every element.
    pub(super) fn scan(
        &self,
        set: &Expr,
        element: &Type,
        is_exhaustive: bool,
        scope: &Scope,
    ) -> Rust {
        if let Some(search) = IndexSearch::of(set) {
            return self.index_scan(&search, scope);
        }
        match Intrinsic::of(set) {
            Some((Intrinsic::Reversed, [ascending])) => {
                let scan = self.scan(ascending, element, is_exhaustive, scope);
                rust!(#scan.rev())
            }
            Some((Intrinsic::Within, [whole, prefix, low, high, _])) => {
                let collection = self.scanned(whole, element, false, scope);
                let (prefix, ty) = self.sort_prefix(prefix, scope);

                let [low, high] = [low, high].map(|limit| self.owned(limit, &ty, scope));
                let mut limits = rust!(Ok((#low, #high)));
                if limits.fails() {
                    limits = rust!(rt::deferred(|| #limits));
                }
                rust!(rt::scan_within(#collection, #prefix, #limits))
            }
            _ => self.common_scan(set, element, scope).unwrap_or_else(|| {
                let collection = self.scanned(set, element, is_exhaustive, scope);
                rust!(rt::scan(#collection))
            }),
        }
    }

    /// Generates the closure for the `LAMBDA` that selects a prefix of the sort order, with the type of that prefix.
    fn sort_prefix(&self, prefix: &Expr, scope: &Scope) -> (Rust, Type) {
        let ExprKind::Lambda(names, key) = &prefix.kind else {
            unreachable!("the key of a range is a `LAMBDA`")
        };
        let ty = self.type_of(key);

        let mut inner = scope.clone();
        let name = self.pattern(names[0], &mut inner);
        let key = self.owned(key, &ty, &inner);
        (rust!(|#name| #key), ty)
    }

    /// Generates an intersection, or a list of ranges, as a lazy scan, so that a search stops at its first match.
    fn common_scan(&self, set: &Expr, element: &Type, scope: &Scope) -> Option<Rust> {
        match Intrinsic::of(set)? {
            (Intrinsic::Try, [plan, _]) => self
                .common_scan(plan, element, scope)
                .filter(|scan| !scan.fails()),
            (Intrinsic::Common, [first, second]) => {
                let first = self.scanned(first, element, false, scope);
                let second = self.keyed(second, scope).collection.into_ref();
                Some(rust!(rt::scan_common(#first, #second)))
            }
            (Intrinsic::Among, [whole, prefix, wanted]) => {
                let collection = self.scanned(whole, element, false, scope);
                let (prefix, ty) = self.sort_prefix(prefix, scope);
                let wanted = self.scanned(wanted, &ty, false, scope);
                Some(rust!(rt::scan_among(#collection, #prefix, #wanted)))
            }
            _ => None,
        }
    }

    /// Generates the runtime's loop `name` over `bindings`.
    fn loop_call(
        &self,
        name: &str,
        bindings: &[Binding],
        body: &Expr,
        closure: ClosureBuilder<'_>,
        scope: &Scope,
    ) -> Rust {
        let function = ident(name);
        if let Some(stream) = self.stream(name, bindings, scope) {
            let mut inner = scope.clone();
            let pattern = self.patterns(&bindings[0], &mut inner).remove(0);
            let closure = closure(body, &inner, &pattern);
            return rust!(#stream.#function(#closure)).tried();
        }

        let needs_scan = |binding: &Binding| {
            let is_view = !self.flags.unoptimized
                && matches!(builtin(&binding.set), Some((Op::Domain | Op::Range, _)));
            let is_part = matches!(
                Intrinsic::of(&binding.set),
                Some((
                    Intrinsic::Within
                        | Intrinsic::Indexed
                        | Intrinsic::Reversed
                        | Intrinsic::Common
                        | Intrinsic::Try,
                    _
                ))
            );
            (binding.tuple || binding.names.len() == 1)
                && (is_view || is_part || SCANS_ONLY.contains(&name))
        };
        let Some(binding) = bindings
            .first()
            .filter(|first| bindings.len() == 1 && needs_scan(first))
        else {
            let (set, pattern, inner) = self.product(bindings, scope);
            let closure = closure(body, &inner, &pattern);
            return rust!(rt::#function(#set, #closure)).tried();
        };

        let mut inner = scope.clone();
        let pattern = self.patterns(binding, &mut inner).remove(0);
        let (scan, closure) = match self.entry_scan(binding, body, scope, &mut inner) {
            Some((scan, entry, body)) => (scan, closure(&body, &inner, &rust!(#pattern, #entry))),
            None => {
                let is_exhaustive = !SEARCHES.contains(&name);
                let scan = self.scan(
                    &binding.set,
                    &self.element_type(binding),
                    is_exhaustive,
                    scope,
                );
                (scan, closure(body, &inner, &pattern))
            }
        };
        rust!(#scan.#function(#closure)).tried()
    }

    /// Generates a scan of the entries of `f` for a loop over `x \in DOMAIN f` that uses `f[x]`. Also returns the name of
    /// the entry, which it adds to `inner`, and the body with that name.
    fn entry_scan(
        &self,
        binding: &Binding,
        body: &Expr,
        scope: &Scope,
        inner: &mut Scope,
    ) -> Option<(Rust, Rust, Expr)> {
        let ((Op::Domain, [function]), false) = (builtin(&binding.set)?, binding.tuple) else {
            return None;
        };
        let is_entry = |e: &Expr| matches!(&e.kind, ExprKind::Index(whole, key) if is_name(key, binding.names[0]) && is_same(whole, function));
        if !is_path(function) || !body.any(&mut |e| is_entry(e)) {
            return None;
        }

        let view = self
            .set_view(&binding.set, scope)
            .filter(|view| view.element == self.element_type(binding))?;
        let (constructor, value) = match view.collection.ty.clone() {
            Type::Function(_, value) => (ident("scan_entries"), *value),
            Type::Seq(item) => (ident("scan_items"), *item),
            _ => return None,
        };
        let collection = view.collection.into_ref();

        let entry = inner.new_bound();
        let name = self.fresh_temporary("entry", inner);
        inner.bind(entry, &name, ValueCategory::Ref, value);
        let mut body = body.clone();
        replace(&mut body, &is_entry, entry);
        Some((rust!(rt::#constructor(#collection)), rust!(#name), body))
    }

    /// Generates a loop whose body is a predicate.
    fn test_loop(&self, name: &str, binding: &Binding, predicate: &Expr, scope: &Scope) -> Rust {
        let closure = |predicate: &Expr, inner: &Scope, pattern: &Rust| {
            let test = self.condition(predicate, inner).into_result();
            rust!(|#pattern| #test)
        };
        self.loop_call(
            name,
            std::slice::from_ref(binding),
            predicate,
            &closure,
            scope,
        )
    }

    /// Generates a loop whose body is a value of type `ty`.
    pub(super) fn value_loop(
        &self,
        name: &str,
        bindings: &[Binding],
        body: &Expr,
        ty: &Type,
        scope: &Scope,
    ) -> Rust {
        let closure = |body: &Expr, inner: &Scope, pattern: &Rust| {
            self.owned(body, ty, inner)
                .closure(pattern, &self.rust_type(ty))
        };
        self.loop_call(name, bindings, body, &closure, scope)
    }

    pub(super) fn filter(&self, binding: &Binding, predicate: &Expr, scope: &Scope) -> Code {
        let ty = Type::Set(self.element_type(binding).into());
        Code::owned(self.test_loop("filter", binding, predicate, scope), ty)
    }

    /// Generates `Cardinality(set)`, or returns `None` if the set must be built.
    pub(super) fn cardinality(&self, set: &Expr, scope: &Scope) -> Option<Rust> {
        if let ExprKind::Filter(binding, predicate) = &set.kind {
            let search = IndexSearch::of(&binding.set);
            if let Some(search) = search.filter(|_| conjuncts(predicate).is_empty()) {
                let scan = self.index_scan(&search, scope);
                return Some(rust!(#scan.cardinality()));
            }
            return Some(self.test_loop("count", binding, predicate, scope));
        }
        let collection = self.set_view(set, scope)?.collection.into_receiver();
        Some(match builtin(set) {
            Some((Op::Range, _)) => rust!(#collection.cardinality()).tried(),
            _ => rust!((#collection.len() as i64)),
        })
    }

    pub(super) fn choose(&self, binding: &Binding, predicate: &Expr, scope: &Scope) -> Code {
        let ty = self.element_type(binding);
        let Some(Ranking { is_unique, .. }) = Ranking::of(predicate) else {
            return Code::owned(self.test_loop("choose", binding, predicate, scope), ty);
        };

        // An index has the ranks itself, so a ranking only says that a tie is a failure.
        if IndexSearch::of(&binding.set).is_some() {
            let mut guards: Vec<_> = conjuncts(predicate).into_iter().cloned().collect();
            guards.pop();
            let kind = match guards.is_empty() {
                true => ExprKind::Bool(true),
                false => ExprKind::And(guards),
            };
            let guard = Expr {
                kind,
                ..predicate.clone()
            };
            return Code::owned(self.test_loop("choose_unique", binding, &guard, scope), ty);
        }

        let closure = |predicate: &Expr, inner: &Scope, pattern: &Rust| {
            let Ranking { guards, keys, .. } =
                Ranking::of(predicate).expect("a scan of entries keeps the ranking");
            let key = |(key, is_descending): (&Expr, bool)| match self.owned(key, &Type::Int, inner)
            {
                key if is_descending => rust!(rt::Reverse(#key)),
                key => key,
            };
            let keys: Vec<_> = keys.into_iter().map(key).collect();
            let mut rank = match &keys[..] {
                [only] => rust!(Some(#only)),
                _ => rust!(Some((#(#keys),*))),
            };
            if !guards.is_empty() {
                let guards = guards.into_iter().map(|guard| self.condition(guard, inner));
                rank = Rust::branch(
                    &Rust::joined(guards.collect(), Precedence::And),
                    &rank,
                    &rust!(None),
                );
            }
            rust!(|#pattern| Ok(#rank))
        };
        let name = if is_unique { "unique_least" } else { "least" };
        Code::owned(
            self.loop_call(
                name,
                std::slice::from_ref(binding),
                predicate,
                &closure,
                scope,
            ),
            ty,
        )
    }

    /// Generates a quantifier such as `\A x \in S, y \in T : p` as nested loops.
    pub(super) fn quantifier(
        &self,
        quantifier: Quantifier,
        bindings: &[Binding],
        predicate: &Expr,
        scope: &Scope,
    ) -> Rust {
        let Some((first, later)) = bindings.split_first() else {
            return self.condition(predicate, scope);
        };
        if quantifier == Quantifier::ForAll
            && later.is_empty()
            && let Some(test) = self.literal_inclusion(first, predicate, scope)
        {
            return test;
        }

        let mut first = first.clone();
        let mut later = later.to_vec();
        if !first.tuple && first.names.len() > 1 {
            let names = first.names.split_off(1);
            later.insert(
                0,
                Binding {
                    names,
                    ..first.clone()
                },
            );
        }

        let closure = |predicate: &Expr, inner: &Scope, pattern: &Rust| {
            let test = self
                .quantifier(quantifier, &later, predicate, inner)
                .into_result();
            rust!(|#pattern| #test)
        };
        let name = match quantifier {
            Quantifier::ForAll => "for_all",
            Quantifier::Exists => "exists",
        };
        self.loop_call(name, &[first], predicate, &closure, scope)
    }

    /// Generates `\A x \in {a, b} : x \in S` as a loop over an array, if no failure can reveal the order of the tests.
    fn literal_inclusion(
        &self,
        binding: &Binding,
        predicate: &Expr,
        scope: &Scope,
    ) -> Option<Rust> {
        let (ExprKind::Set(items), [name], (Op::In, [element, set])) =
            (&binding.set.kind, &binding.names[..], builtin(predicate)?)
        else {
            return None;
        };
        let is_stored = is_path(set)
            || matches!(builtin(set), Some((Op::Domain, [function])) if is_path(function));
        if self.is_for_signatures
            || binding.tuple
            || items.is_empty()
            || !is_name(element, *name)
            || !is_stored
        {
            return None;
        }

        let mut inner = scope.clone();
        let name = self.pattern(*name, &mut inner);
        let test = Some(self.condition(predicate, &inner)).filter(|test| !test.fails())?;

        let ty = self.element_type(binding);
        let items: Vec<_> = items
            .iter()
            .map(|item| self.by_ref(item, &ty, scope))
            .collect();
        Some(rust!([#(#items),*].iter().all(|&#name| #test)))
    }

    /// Generates [`Intrinsic::Fold`].
    pub(super) fn fold(
        &self,
        set: &Expr,
        initial: &Expr,
        names: &[BoundId],
        next: &Expr,
        scope: &Scope,
    ) -> Code {
        let [element, ty] =
            [0, 1].map(|position| self.types.bounds[names[position].index()].clone());
        let scan = self.scan(set, &element, true, scope);
        let initial = self.owned(initial, &ty, scope);

        let mut inner = scope.clone();
        let element = self.pattern(names[0], &mut inner);
        let accumulator = self.pattern(names[1], &mut inner);
        inner.bounds.insert(
            names[1],
            Code::new(accumulator.clone(), ValueCategory::Place, ty.clone()),
        );
        self.allow_moves(names[1], &[], next, &mut inner);

        let rust_type = self.rust_type(&ty);
        let step = self
            .owned(next, &ty, &inner)
            .closure(&rust!(#element, #accumulator: #rust_type), &rust_type);
        Code::owned(rust!(#scan.fold(#initial, #step)).tried(), ty)
    }

    /// Prepares to iterate over bindings such as `x \in S, y \in T` with a single closure. Returns the set to iterate
    /// over (`S \X T`), the closure's parameter pattern (`(x, y)`), and the scope for the closure's body.
    fn product(&self, bindings: &[Binding], scope: &Scope) -> (Rust, Rust, Scope) {
        let mut inner = scope.clone();
        let mut sets = Vec::new();
        let mut patterns = Vec::new();
        for binding in bindings {
            let set = self.by_ref(
                &binding.set,
                &Type::Set(self.element_type(binding).into()),
                scope,
            );
            patterns.extend(self.patterns(binding, &mut inner));
            sets.resize(patterns.len(), set);
        }

        match (&sets[..], &patterns[..]) {
            ([set], [pattern]) => (set.clone(), pattern.clone(), inner),
            _ if sets.len() <= MAX_TUPLE => (
                rust!(&rt::product((#(#sets),*))),
                rust!((#(#patterns),*)),
                inner,
            ),
            _ => {
                let span = bindings
                    .first()
                    .map(|first| first.set.span)
                    .unwrap_or_default();
                self.unsupported(
                    span,
                    "more than eight bound names",
                    "split the bindings into nested expressions",
                );
                (rust!(&rt::Set::<i64>::new()), rust!(_), inner)
            }
        }
    }

    pub(super) fn element_type(&self, binding: &Binding) -> Type {
        let type_of = |name: &BoundId| self.types.bounds[name.index()].clone();
        if binding.tuple {
            Type::Tuple(binding.names.iter().map(type_of).collect())
        } else {
            binding.names.first().map_or(Type::Value, type_of)
        }
    }

    /// Generates the closure parameters that receive the elements of one binding's set. `x, y \in S` gives two
    /// patterns, and `<<x, y>> \in S` gives one tuple pattern.
    fn patterns(&self, binding: &Binding, inner: &mut Scope) -> Vec<Rust> {
        let names: Vec<_> = binding
            .names
            .iter()
            .map(|name| self.pattern(*name, inner))
            .collect();
        if binding.tuple {
            vec![rust!((#(#names,)*))]
        } else {
            names
        }
    }

    /// Generates the closure parameter for `bound`, and adds it to `inner` as a reference.
    pub(super) fn pattern(&self, bound: BoundId, inner: &mut Scope) -> Rust {
        let name = self.name(&self.model.bound(bound).name);
        let ty = self.types.bounds[bound.index()].clone();
        inner.bind(bound, &name, ValueCategory::Ref, ty);
        rust!(#name)
    }
}
