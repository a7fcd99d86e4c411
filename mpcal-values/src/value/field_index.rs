//! The field names that all dynamic records of one type share.

use std::mem;

use crate::{Function, Seq, Set, Str, Value};

/// The domain of a record type, for building records from values in the order of their declaration.
#[derive(Clone)]
pub(crate) struct FieldIndex {
    names: Set<Value>,
    /// The declared position of each name, or `None` if the names were declared in ascending order.
    positions: Option<Box<[usize]>>,
}

impl FieldIndex {
    pub(crate) fn new(declared: impl Iterator<Item = Str>) -> Self {
        let mut fields: Vec<(Str, usize)> = declared.zip(0..).collect();
        let is_ascending = fields.is_sorted_by(|left, right| left.0 < right.0);
        fields.sort_unstable();
        fields.dedup_by(|later, first| later.0 == first.0);

        Self {
            positions: (!is_ascending).then(|| fields.iter().map(|(_, at)| *at).collect()),
            names: fields
                .into_iter()
                .map(|(name, _)| Value::Str(name))
                .collect(),
        }
    }

    /// Builds a record from one value for each declared name.
    pub(crate) fn record(&self, mut values: Vec<Value>) -> Value {
        // An empty record is the empty function, whose canonical form is `<<>>`.
        if values.is_empty() {
            return Value::Seq(Seq::new());
        }

        if let Some(positions) = &self.positions {
            let take = |at: &usize| mem::replace(&mut values[*at], Value::Bool(false));
            values = positions.iter().map(take).collect();
        }
        Value::Function(Function::from_domain(&self.names, values))
    }
}
