//! Code generation for a quantifier or `CHOOSE` over a power set, a function set, a record set or a product.
//!
//! The search builds one element at a time. The checker accepts a huge set wherever [`is_streamed`] holds, so each further
//! condition for a stream is a difference between the checker and a node.

use super::Emitter;
use super::code::{Code, Scope};
use super::expr::element_of;
use super::expression::{Rust, rust};
use crate::base::operators::Op;
use crate::ir::evaluation::is_streamed;
use crate::ir::resolved::{Binding, Expr, ExprKind};
use crate::ir::types::{MAX_TUPLE, Type};
use crate::middle::plan::terms::{builtin, children};

/// The loops that a stream has.
const LOOPS: [&str; 5] = ["exists", "for_all", "choose", "least", "unique_least"];

impl Emitter<'_> {
    /// Generates the receiver of the loop `name` over `bindings`, or returns `None` if that loop has no stream.
    pub(super) fn stream(&self, name: &str, bindings: &[Binding], scope: &Scope) -> Option<Rust> {
        let [binding] = bindings else { return None };
        let set = &*binding.set;

        // The planner has turned a quantifier over such a product into nested loops. A `CHOOSE` does not compile.
        let is_too_wide =
            matches!(builtin(set), Some((Op::Product, factors)) if factors.len() > MAX_TUPLE);
        if self.is_for_signatures || !LOOPS.contains(&name) || is_too_wide {
            return None;
        }
        if !is_streamed(set) {
            return self.range_stream(binding, scope);
        }

        let mut types = Vec::new();
        let mut operands = Vec::new();
        for operand in children(set) {
            let element = element_of(&self.type_of(operand));
            operands.push(self.by_ref(operand, &Type::Set(element.clone().into()), scope));
            types.push(element);
        }

        let item = self.temporaries.item(1);
        let whole = |stream, ty| (stream, rust!(#item), Code::owned(rust!(#item), ty));
        let (stream, pattern, element) = if let ExprKind::FunctionSet(..) = set.kind {
            let ty = Type::Function(types[0].clone().into(), types[1].clone().into());
            whole(rust!(rt::stream_functions(#(#operands),*)), ty)
        } else if let Some((Op::PowerSet, _)) = builtin(set) {
            whole(
                rust!(rt::stream_subsets(#(#operands),*)),
                Type::Set(types[0].clone().into()),
            )
        } else {
            self.product_stream(set, &operands, types)
        };

        let wanted = self.element_type(binding);
        let converted = self.coerce(element, &wanted).into_owned();
        if converted.is_name(&item.to_string()) {
            return Some(rust!(#stream.search(Ok)));
        }
        let convert = converted.closure(&pattern, &self.rust_type(&wanted));
        Some(rust!(#stream.search(#convert)))
    }

    /// Generates the search of a range whose name is not an integer, as in untyped code. A scan cannot convert its keys.
    fn range_stream(&self, binding: &Binding, scope: &Scope) -> Option<Rust> {
        let wanted = self.element_type(binding);
        let (Op::Range, [low, high]) = builtin(&binding.set).filter(|_| wanted != Type::Int)?
        else {
            return None;
        };
        let [low, high] = [low, high].map(|limit| self.owned(limit, &Type::Int, scope));

        let item = self.temporaries.item(1);
        let converted = self
            .coerce(Code::owned(rust!(#item), Type::Int), &wanted)
            .into_owned();
        let convert = converted.closure(&rust!(#item), &self.rust_type(&wanted));
        Some(rust!(rt::stream_range(#low, #high).search(#convert)))
    }

    /// Generates the stream of a product or record set, the pattern for its nested pairs, and the element for them.
    fn product_stream(&self, set: &Expr, factors: &[Rust], types: Vec<Type>) -> (Rust, Rust, Code) {
        let items: Vec<_> = (1..=factors.len())
            .map(|n| self.temporaries.item(n))
            .collect();
        let mut order: Vec<_> = (0..factors.len()).collect();

        let is_record = matches!(set.kind, ExprKind::RecordSet(_));
        let element = if let ExprKind::RecordSet(fields) = &set.kind {
            // Records sort by their fields in alphabetical order, and `CHOOSE` must find the least one.
            order.sort_by_key(|at| &*fields[*at].0);
            self.record_in_set(fields, &types, &element_of(&self.type_of(set)), set)
        } else {
            Code::owned(rust!((#(#items),*)), Type::Tuple(types))
        };

        let mut stream = rust!(rt::stream_product());
        let mut pattern = rust!(());
        for at in order {
            let factor = &factors[at];
            let item = &items[at];
            stream = rust!(#stream.times(#factor));
            pattern = match is_record {
                true => rust!((#pattern, ref #item)),
                false => rust!((#pattern, #item)),
            };
        }
        (stream, pattern, element)
    }
}
