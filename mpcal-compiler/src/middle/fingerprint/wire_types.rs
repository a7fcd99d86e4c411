//! The encoding of the types that pass through `ref` parameters.
//!
//! Messages are serialized by position, so the hash covers fields, variants and tags in their wire order, under the
//! names that the model gives them. The names of the generated Rust types are left out.

use std::collections::HashMap;

use crate::base::stable_hash::{HashEncoder, Hasher};
use crate::ir::types::{Tag, Type};
use crate::middle::infer::{RefType, Types};

/// A hasher for the types that pass through `ref` parameters, such as message types. A hash depends on the type's
/// structure, not on its Rust name. The hashes of record types are cached.
pub(super) struct WireTypes<'t> {
    types: &'t Types,
    /// The hashes of the record types visited so far.
    ///
    /// While a record type is being visited, its entry is a provisional hash of only its field names and tags. A record
    /// type that contains itself finds this entry, so the recursion ends.
    records: HashMap<usize, u64>,
}

impl<'t> WireTypes<'t> {
    pub(super) fn new(types: &'t Types) -> Self {
        Self {
            types,
            records: HashMap::new(),
        }
    }

    /// Returns a hash of the types that pass through a `ref` parameter: its index types, the type that a read returns,
    /// and the type that a write accepts.
    pub(super) fn of_parameter(&mut self, parameter: &RefType) -> u64 {
        self.node(
            "parameter",
            parameter
                .indices
                .iter()
                .chain([&parameter.read, &parameter.write]),
        )
    }

    fn node<'p>(&mut self, kind: &str, parts: impl IntoIterator<Item = &'p Type>) -> u64 {
        let parts: Vec<u64> = parts.into_iter().map(|part| self.of(part)).collect();
        Hasher::new(kind)
            .list(&parts, |hasher, part| hasher.number(*part))
            .finish()
    }

    /// Returns the hash of a type.
    pub(super) fn of(&mut self, t: &Type) -> u64 {
        match t {
            Type::Bool => self.node("boolean", []),
            Type::Int => self.node("integer", []),
            Type::Str => self.node("string", []),
            Type::Atom => self.node("model value", []),
            // The contents are self-describing, so nodes may bind the set to different versions of a Rust type.
            Type::Opaque(_) => self.node("opaque value", []),
            Type::Value => self.node("dynamic", []),
            Type::Enum(id) => self.tags(*id).finish(),
            Type::Optional(id, payload) => self.tags(*id).number(self.of(payload)).finish(),
            Type::Kinds(_, kinds) => self.node("union", kinds),
            Type::Set(element) => self.node("set", [&**element]),
            Type::Seq(item) => self.node("sequence", [&**item]),
            Type::Tuple(items) => self.node("tuple", items),
            Type::Function(key, value) => self.node("function", [&**key, &**value]),
            Type::Record(id) => self.record(*id),
        }
    }

    fn tags(&self, id: usize) -> Hasher {
        let mut hasher = Hasher::new("enum");
        hasher.list(&self.types.enums[id].tags, |hasher, (value, _)| {
            tag(hasher, value)
        });
        hasher
    }

    fn record(&mut self, id: usize) -> u64 {
        if let Some(known) = self.records.get(&id) {
            return *known;
        }
        let record = &self.types.records[id];
        let mut hasher = Hasher::new("record");
        hasher.list(&record.shapes, |hasher, shape| {
            hasher
                .list(&shape.fields, |hasher, name| hasher.word(name))
                .list(shape.tag.as_slice(), tag)
        });
        self.records.insert(id, hasher.finish());
        for field in record
            .shapes
            .iter()
            .flat_map(|shape| record.stored_fields(shape))
        {
            hasher
                .word(field)
                .number(self.of(record.fields.get(field).unwrap_or(&Type::Value)));
        }
        self.records.insert(id, hasher.finish());
        hasher.finish()
    }
}

fn tag<'h>(hasher: &'h mut Hasher, tag: &Tag) -> &'h mut Hasher {
    match tag {
        Tag::Model(name) => hasher.word("model value").word(name),
        Tag::Str(text) => hasher.word("string").word(text),
    }
}
