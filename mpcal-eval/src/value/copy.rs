//! The copying of values from one [`Store`] to another.

use foldhash::HashMap;

use super::{BOXED, Store, ValueId};

impl Store {
    /// Returns this store's id for a value of a state in `source`. `copies` has the values that are copied already.
    pub(crate) fn copy_from(
        &mut self,
        source: &Self,
        value: ValueId,
        copies: &mut HashMap<ValueId, ValueId>,
    ) -> ValueId {
        if value.is_immediate() || value == ValueId::SEQUENCE {
            return value;
        }
        if let Some(copy) = copies.get(&value) {
            return *copy;
        }

        let mut shape = source.shape(value);
        if value.is_function() {
            shape = self.copy_from(source, shape, copies);
        }
        let mut items = source.items(value).to_vec();
        if value.tag() != BOXED {
            for item in &mut items {
                *item = self.copy_from(source, *item, copies);
            }
        }

        let copy = self.heap.intern(value.tag(), shape, &items);
        copies.insert(value, copy);
        copy
    }
}
