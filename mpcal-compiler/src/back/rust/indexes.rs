//! Code generation for the search of an index, [`Intrinsic::Indexed`].

use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, rust};
use super::names::ident;
use super::{Emitter, hex_literal};
use crate::base::stable_hash::{HashEncoder, Hasher};
use crate::ir::resolved::{BoundId, Expr, ExprKind};
use crate::middle::plan::Intrinsic;
use crate::middle::plan::terms::{IndexSearch, children, conjuncts, mentions};

impl Emitter<'_> {
    /// Generates the scan of an index.
    pub(super) fn index_scan(&self, search: &IndexSearch<'_>, scope: &Scope) -> Rust {
        let collection = self.by_ref(search.collection, &self.type_of(search.collection), scope);
        let wanted = self.group(&search.wanted, &search.groups, scope);

        // Searches with one key share one index. The runtime also compares the types.
        let key = self.index_key(search, scope);
        let mut hasher = Hasher::new("index");
        hasher.word(&quote::quote!(#key).to_string());
        let id = hex_literal(hasher.finish());

        let mut scan = rust!(rt::scan_index(#collection, #id, #key, #wanted)).tried();
        for bound in &search.bounds {
            let method = match Intrinsic::of(bound) {
                Some((Intrinsic::From, _)) => ident("from"),
                _ => ident("up_to"),
            };
            let ExprKind::Lambda(names, test) = &children(bound)[0].kind else {
                unreachable!("the test of a bound is a `LAMBDA`")
            };

            let mut inner = scope.clone();
            let rank = self.pattern(names[0], &mut inner);
            let test = self.condition(test, &inner).into_result();
            scan = rust!(#scan.#method(|#rank| #test)).tried();
        }
        scan
    }

    /// Generates the key function. It captures nothing, so its parameters can always have the same names.
    fn index_key(&self, search: &IndexSearch<'_>, scope: &Scope) -> Rust {
        let mut inner = scope.clone();
        inner.bounds.clear();
        inner.variants.clear();

        let parts = [&[search.filter][..], &search.groups, &search.ranks].concat();
        let mut parameter = |bound: BoundId, text: &str| {
            if !parts.iter().any(|part| mentions(part, bound)) {
                return rust!(_);
            }
            let name = ident(text);
            let ty = self.types.bounds[bound.index()].clone();
            let code = Code::new(rust!(#name), ValueCategory::Ref, ty);
            inner.bounds.insert(bound, code);
            rust!(#name)
        };
        let element = parameter(search.names[0], "element");
        let entry = parameter(search.names[1], "entry");

        let group = self.group(&search.groups, &search.groups, &inner);
        let ranks: Vec<_> = search
            .ranks
            .iter()
            .map(|rank| self.owned(rank, &self.type_of(rank), &inner))
            .collect();
        let mut key = rust!(Some((#group, [#(#ranks),*])));
        if !conjuncts(search.filter).is_empty() {
            key = Rust::branch(&self.condition(search.filter, &inner), &key, &rust!(None));
        }
        rust!(|#element, #entry| Ok(#key))
    }

    /// Generates `values` as one value, in the types of `keys`.
    fn group(&self, values: &[&Expr], keys: &[&Expr], scope: &Scope) -> Rust {
        let values: Vec<_> = std::iter::zip(values, keys)
            .map(|(value, key)| self.owned(value, &self.type_of(key), scope))
            .collect();
        match &values[..] {
            [only] => only.clone(),
            _ => rust!((#(#values),*)),
        }
    }
}
