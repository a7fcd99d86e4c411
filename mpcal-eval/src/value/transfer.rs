//! [`ValueCodec`], which moves the values of states between processes that check the same specification.
//!
//! A value is described one node at a time: its kind, and the ids of its parts. Names travel as text. Computed names are
//! ordered as each process meets them, so the receiver sorts the elements of sets and the keys of functions again.

use super::{Kind, SharedValues, Store, Symbolic, ValueId};

const MODEL: u8 = 0;
const STRING: u8 = 1;
const INTEGER: u8 = 2;
const SET: u8 = 3;
const SEQUENCE: u8 = 4;
/// A function, whose parts are its keys and then its values.
const FUNCTION: u8 = 5;
const UNSPLIT: u8 = 6;

/// The size of the scratch store at which it starts again.
const MAX_STORE_BYTES: u64 = 32 << 20;

/// A converter between the ids in this process's state vectors and descriptions that any process can read.
pub struct ValueCodec {
    /// The scratch space in which received values are built.
    store: Store,
    shared: SharedValues,
}

impl ValueCodec {
    pub(crate) fn new(store: &Store, shared: &SharedValues) -> Self {
        Self {
            store: Store::new(store.names.clone(), store.dialect),
            shared: SharedValues::new(shared.store.clone()),
        }
    }

    /// Returns `true` if `id` denotes the same value in every process, as those of Booleans and small integers do.
    #[must_use]
    #[inline]
    pub fn is_universal(id: u32) -> bool {
        let id = ValueId(id);
        id.as_small().is_some() || id == ValueId::FALSE || id == ValueId::TRUE
    }

    /// Describes the value `id`, which must be part of a state and not [universal](Self::is_universal). Appends the ids
    /// of the values that it contains to `parts`, and everything else to `bytes`.
    pub fn encode(&self, id: u32, parts: &mut Vec<u32>, bytes: &mut Vec<u8>) {
        let id = ValueId(id);
        if let kind @ (Kind::Model | Kind::String) = id.kind() {
            bytes.push(if kind == Kind::Model { MODEL } else { STRING });
            return bytes.extend(self.store.name(id).bytes());
        }
        let (shape, items) = self.shared.store.node(id);
        match id.kind() {
            Kind::Model | Kind::String | Kind::Boolean | Kind::Integer => {
                bytes.push(INTEGER);
                return bytes.extend(items.iter().flat_map(|half| half.0.to_be_bytes()));
            }
            Kind::Set => bytes.push(SET),
            Kind::Function if shape == ValueId::SEQUENCE => bytes.push(SEQUENCE),
            Kind::Function => {
                bytes.push(FUNCTION);
                parts.extend(self.shared.store.node(shape).1.iter().map(|key| key.0));
            }
            // No other lazy value can be part of a state.
            Kind::Symbolic | Kind::Place => bytes.push(UNSPLIT),
        }
        parts.extend(items.iter().map(|item| item.0));
    }

    /// Interns the value that [`encode`](Self::encode) has described, and returns its id. `parts` must hold ids of this
    /// process. Returns `None` if the description is invalid.
    pub fn decode(&mut self, parts: &[u32], bytes: &[u8]) -> Option<u32> {
        if self.store.bytes() > MAX_STORE_BYTES {
            *self = Self::new(&self.store, &self.shared);
        }
        let Self { store, shared } = self;
        let mut parts: Vec<_> = parts
            .iter()
            .map(|part| shared.import(store, *part))
            .collect();
        let value = match bytes.split_first()? {
            (&MODEL, text) => store.model_value(str::from_utf8(text).ok()?),
            (&STRING, text) => store.string(str::from_utf8(text).ok()?),
            (&INTEGER, number) => store.integer(i64::from_be_bytes(number.try_into().ok()?)),
            (&SET, []) => {
                parts.sort_by(|one, other| store.compare(*one, *other));
                store.sorted_set(&parts)
            }
            (&SEQUENCE, []) => store.sequence(&parts),
            (&FUNCTION, []) => {
                let (keys, values) = parts.split_at(parts.len() / 2);
                let mut entries: Vec<_> =
                    keys.iter().copied().zip(values.iter().copied()).collect();
                entries.sort_by(|(one, _), (other, _)| store.compare(*one, *other));
                let (keys, values): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
                let domain = store.sorted_set(&keys);
                store.function(store.shape_of(domain), &values)
            }
            (&UNSPLIT, []) if parts.len() == 2 => store.symbolic(Symbolic::Unsplit, &parts),
            _ => return None,
        };
        shared.export(store, value).ok()
    }
}
