//! [`Store`], one thread's interned values, with their constructors and accessors.

use std::sync::Arc;

use super::heap::Heap;
use super::{BOXED, FUNCTION, Kind, MODEL, Names, SET, STRING, SYMBOLIC, ValueId};
use crate::spec::Dialect;

/// The values that one thread has built. A long loop [reclaims](Self::reclaim) its temporary values. Otherwise, the
/// owner replaces a store that has grown too large with a copy of the original one.
#[derive(Clone)]
pub(crate) struct Store {
    pub(super) heap: Heap,
    pub(crate) names: Arc<Names>,
    pub(crate) dialect: Dialect,
    /// `true` once a symbolic value that reads the state may have been put into an explicit collection.
    pub(crate) has_nested_closures: bool,
    /// `true` once any symbolic value may have been put into an explicit collection.
    pub(crate) has_huge_parts: bool,
    /// The symbolic values whose explicit forms have been recorded, oldest record first.
    pub(super) forced_log: Vec<ValueId>,
    /// The set `{}`.
    pub(crate) empty_set: ValueId,
    /// The sequence `<<>>`.
    pub(crate) empty_sequence: ValueId,
}

/// The form of a symbolic value. Each variant lists the items of the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symbolic {
    /// `a..b` with many elements: the two bounds.
    Interval,
    Naturals,
    Integers,
    Strings,
    /// TLC's `Any`, which contains every value.
    Universe,
    /// `SUBSET S`: the set.
    PowerSet,
    /// `[S -> T]`: the two sets.
    FunctionSet,
    /// `S \X T` or `[a : S, b : T]`: the domain of the elements, then one set for each key.
    Product,
    /// `Seq(S)`: the set.
    Sequences,
    /// `S \cup T \cup …`: the sets.
    Union,
    /// `S \cap T`: the two sets.
    Intersection,
    /// `S \ T`: the two sets.
    Difference,
    /// `{x \in S : p}`: the set, the index of the closure `p`, the side of the step, and the captured values.
    Filter,
    /// `[x \in S |-> e]`, with the same items as a filter.
    Function,
    /// An argument that has not been evaluated, with the items of a filter and a serial number in place of the set. Only
    /// a local holds one, and reading the local forces it.
    Thunk,
    /// The content of the slots of a split variable whose value does not fit the layout: the layout node, and the value.
    Unsplit,
}

const FORMS: [Symbolic; 16] = {
    use Symbolic::*;
    [
        Interval,
        Naturals,
        Integers,
        Strings,
        Universe,
        PowerSet,
        FunctionSet,
        Product,
        Sequences,
        Union,
        Intersection,
        Difference,
        Filter,
        Function,
        Thunk,
        Unsplit,
    ]
};

/// The bit in the shape of a symbolic value that is set if the value contains a closure that reads the state.
const READS_STATE: u32 = 1 << 8;

impl Store {
    /// The size in bytes beyond which the nodes of a store must not grow. It leaves room for the values that are built
    /// between two checks.
    pub(crate) const MAX_BYTES: u64 = Heap::MAX_BYTES / 4 * 3;

    pub(crate) fn new(names: Arc<Names>, dialect: Dialect) -> Self {
        let mut heap = Heap::new();
        let empty_set = heap.intern(SET, ValueId::NONE, &[]);
        let empty_sequence = heap.intern(FUNCTION, ValueId::SEQUENCE, &[]);
        Self {
            heap,
            names,
            dialect,
            has_nested_closures: false,
            has_huge_parts: false,
            forced_log: Vec::new(),
            empty_set,
            empty_sequence,
        }
    }

    /// Moves the values into the buffers of `old`.
    pub(crate) fn recycle(&mut self, old: Self) {
        self.heap.recycle(old.heap);
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.heap.bytes()
    }

    #[inline(always)]
    pub(crate) fn node_bytes(&self) -> u64 {
        self.heap.node_bytes()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.heap.node_bytes() > Self::MAX_BYTES
    }

    #[inline]
    pub(crate) fn integer(&mut self, number: i64) -> ValueId {
        ValueId::small(number).unwrap_or_else(|| {
            self.heap.intern(
                BOXED,
                ValueId::NONE,
                &[ValueId((number >> 32) as u32), ValueId(number as u32)],
            )
        })
    }

    #[inline]
    pub(crate) fn as_integer(&self, value: ValueId) -> Option<i64> {
        value.as_small().or_else(|| {
            let half = |at| i64::from(self.heap.item(value, at).0);
            (value.kind() == Kind::Integer).then(|| half(0) << 32 | half(1))
        })
    }

    pub(crate) fn string(&self, text: &str) -> ValueId {
        ValueId::new(STRING, self.names.intern(text))
    }

    pub(crate) fn model_value(&self, name: &str) -> ValueId {
        ValueId::new(MODEL, self.names.intern_model_value(name))
    }

    /// Returns the text of a string or the name of a model value.
    pub(crate) fn name(&self, value: ValueId) -> &Arc<str> {
        self.names.text(value.payload())
    }

    /// Returns the set of `elements`, which must be forced, distinct and in ascending order.
    pub(crate) fn sorted_set(&mut self, elements: &[ValueId]) -> ValueId {
        self.heap.intern(SET, ValueId::NONE, elements)
    }

    /// Returns the sequence of `elements`, which must be forced.
    pub(crate) fn sequence(&mut self, elements: &[ValueId]) -> ValueId {
        self.heap.intern(FUNCTION, ValueId::SEQUENCE, elements)
    }

    /// Returns the function with the given [shape](Self::shape_of) and forced values, in the order of their keys.
    pub(crate) fn function(&mut self, shape: ValueId, values: &[ValueId]) -> ValueId {
        self.heap.intern(FUNCTION, shape, values)
    }

    /// Returns the shape of the functions over the explicit set `domain`: [`ValueId::SEQUENCE`] if the set is `1..n`,
    /// and otherwise the set itself.
    #[inline]
    pub(crate) fn shape_of(&self, domain: ValueId) -> ValueId {
        match self.items(domain) {
            [] => ValueId::SEQUENCE,
            keys if keys[0] == ValueId::index(1)
                && keys[keys.len() - 1] == ValueId::index(keys.len()) =>
            {
                ValueId::SEQUENCE
            }
            _ => domain,
        }
    }

    /// Returns the [shape](Self::shape_of) of an explicit function.
    #[inline(always)]
    pub(crate) fn shape(&self, function: ValueId) -> ValueId {
        self.heap.shape(function)
    }

    /// Returns `true` if `value` is an explicit function with the domain `1..n`.
    #[inline(always)]
    pub(crate) fn is_sequence(&self, value: ValueId) -> bool {
        value.is_function() && self.shape(value) == ValueId::SEQUENCE
    }

    /// Returns the key with the zero-based position `at` in a domain with this shape.
    #[inline]
    pub(crate) fn key(&self, shape: ValueId, at: usize) -> ValueId {
        if shape == ValueId::SEQUENCE {
            ValueId::index(at + 1)
        } else {
            self.item(shape, at)
        }
    }

    /// Returns the position of the forced value `key` in a domain with this shape and `len` keys.
    #[inline(always)]
    pub(crate) fn key_position(&self, shape: ValueId, len: usize, key: ValueId) -> Option<usize> {
        if shape == ValueId::SEQUENCE {
            Some(key.sequence_position()).filter(|at| *at < len)
        } else {
            self.position(shape, key)
        }
    }

    /// Returns the value of an explicit function at the forced value `key`.
    #[inline(always)]
    pub(crate) fn lookup(&self, function: ValueId, key: ValueId) -> Option<ValueId> {
        let at = self.key_position(self.shape(function), self.len(function), key)?;
        Some(self.item(function, at))
    }

    /// Returns the number of elements of an explicit set, or of keys of an explicit function.
    #[inline(always)]
    pub(crate) fn len(&self, value: ValueId) -> usize {
        self.heap.len(value)
    }

    /// Returns the elements of an explicit set, the values of an explicit function, or the items of a symbolic value.
    #[inline(always)]
    pub(crate) fn items(&self, value: ValueId) -> &[ValueId] {
        self.heap.items(value)
    }

    /// Returns the item at the position `at`, which must be less than the [length](Self::len).
    #[inline(always)]
    pub(crate) fn item(&self, value: ValueId, at: usize) -> ValueId {
        self.heap.item(value, at)
    }

    /// Returns a symbolic value. No item may be a place, unless a closure captures it.
    pub(crate) fn symbolic(&mut self, form: Symbolic, items: &[ValueId]) -> ValueId {
        self.closure(form, items, false)
    }

    /// Returns a symbolic value that depends on the state if `reads_state` is `true`, or if one of its items does.
    pub(crate) fn closure(
        &mut self,
        form: Symbolic,
        items: &[ValueId],
        reads_state: bool,
    ) -> ValueId {
        let reads_state = reads_state || items.iter().any(|item| self.reads_state(*item));
        self.heap.intern(
            SYMBOLIC,
            ValueId(form as u32 | if reads_state { READS_STATE } else { 0 }),
            items,
        )
    }

    /// Returns the form of a symbolic value, or `None` for any other value.
    #[inline]
    pub(crate) fn form(&self, value: ValueId) -> Option<Symbolic> {
        (value.tag() == SYMBOLIC).then(|| FORMS[(self.heap.shape(value).0 & !READS_STATE) as usize])
    }

    /// Returns `true` if the meaning of `value` depends on the state, so that no result about it may be cached by its id.
    #[inline]
    pub(crate) fn reads_state(&self, value: ValueId) -> bool {
        match value.tag() {
            SYMBOLIC => self.heap.shape(value).0 & READS_STATE != 0,
            SET | FUNCTION => self.has_nested_closures,
            _ => value.is_lazy() && value != ValueId::SEQUENCE,
        }
    }

    /// Returns the explicit value that was [recorded](Self::record_forced) for a symbolic one.
    pub(crate) fn forced(&self, symbolic: ValueId) -> Option<ValueId> {
        Some(self.heap.link(symbolic)).filter(|link| *link != ValueId::NONE)
    }

    pub(crate) fn record_forced(&mut self, symbolic: ValueId, explicit: ValueId) {
        if !self.reads_state(symbolic) {
            self.heap.set_link(symbolic, explicit);
            self.forced_log.push(symbolic);
        }
    }
}
