//! A thread-local limit on how much [`Data::to_value`](crate::Data::to_value) converts.
//!
//! A second method on `Data` would be compiled for every type of every model. Instead, typed collections convert
//! through a [`Collector`], which stops early inside a [`Scope`] and then yields an encoded [`Excerpt`].

use std::cell::Cell;

use crate::{Function, Seq, Set, Str, Value};

/// The minimum length of a printed element with its separator.
const MIN_ELEMENT_LENGTH: usize = 3;

#[derive(Clone, Copy)]
struct Budget {
    /// The length of the description, in bytes.
    length: usize,
    /// The number of elements that may still be converted, in all collections together.
    element_count: usize,
}

thread_local! {
    static BUDGET: Cell<Option<Budget>> = const { Cell::new(None) };
}

/// A guard that restores the thread's previous budget when it is dropped.
pub(crate) struct Scope(Option<Budget>);

impl Scope {
    /// Limits conversions to what a description of `length` bytes needs.
    pub(super) fn enter(length: usize) -> Self {
        // This is enough for each field of a record to be a large collection.
        let element_count = 5 * length;
        Self(BUDGET.replace(Some(Budget {
            length,
            element_count,
        })))
    }

    /// Lifts the limit, for code that needs true conversions. Also returns the length of the description. Returns
    /// `None` if there is no limit.
    pub(crate) fn suspend() -> Option<(Self, usize)> {
        let budget = BUDGET.take()?;
        Some((Self(Some(budget)), budget.length))
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        BUDGET.set(self.0);
    }
}

/// The kind of a collection.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    Set,
    Seq,
    Function,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Set, Self::Seq, Self::Function];

    /// Returns the first item of an encoded excerpt. No model can spell such a name.
    fn marker(self) -> Value {
        Value::Model(Str::literal(match self {
            Self::Set => "\0set",
            Self::Seq => "\0sequence",
            Self::Function => "\0function",
        }))
    }
}

/// The first elements of a collection.
pub(crate) struct Excerpt {
    pub(super) kind: Kind,
    /// The size of the whole collection.
    pub(super) len: usize,
    /// The key of each item, if the collection is a function.
    pub(super) keys: Vec<Value>,
    pub(super) items: Vec<Value>,
}

impl Excerpt {
    fn new(kind: Kind, len: usize) -> Self {
        Self {
            kind,
            len,
            keys: Vec::new(),
            items: Vec::new(),
        }
    }

    /// Returns at least those elements of a collection, or of an encoded excerpt, that fit into `length` bytes.
    pub(super) fn of(collection: &Value, length: usize) -> Self {
        let count = length / MIN_ELEMENT_LENGTH + 1;
        match collection {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => {
                unreachable!("only a collection has an excerpt")
            }
            Value::Set(set) => Self {
                items: set.iter().take(count).cloned().collect(),
                ..Self::new(Kind::Set, set.len())
            },
            Value::Seq(seq) => Self::decode(seq).unwrap_or_else(|| Self {
                items: seq.iter().take(count).cloned().collect(),
                ..Self::new(Kind::Seq, seq.len())
            }),
            Value::Function(function) => Self {
                keys: function.keys().take(count).collect(),
                items: function.values().take(count).cloned().collect(),
                ..Self::new(Kind::Function, function.len())
            },
        }
    }

    /// Encodes the excerpt as a tuple. A set or function would reorder or merge its shortened elements.
    fn encode(self) -> Value {
        Value::Seq(Seq::from([
            self.kind.marker(),
            Value::Int(self.len as i64),
            Value::Seq(self.keys.into_iter().collect()),
            Value::Seq(self.items.into_iter().collect()),
        ]))
    }

    fn decode(tuple: &Seq<Value>) -> Option<Self> {
        let parts: Vec<_> = tuple.iter().take(4).collect();
        let [marker, Value::Int(len), Value::Seq(keys), Value::Seq(items)] = parts[..] else {
            return None;
        };
        Some(Self {
            kind: Kind::ALL
                .into_iter()
                .find(|kind| kind.marker() == *marker)?,
            len: *len as usize,
            keys: keys.iter().cloned().collect(),
            items: items.iter().cloned().collect(),
        })
    }
}

/// The dynamic form of a typed collection, while its elements are converted.
///
/// The budget applies only from [`admits_next`](Self::admits_next) until the element is added. Iteration may compare
/// elements by converting them, and must see their true values.
pub(crate) struct Collector(Target);

enum Target {
    Set(Set<Value>),
    Seq(Seq<Value>),
    Function(Function<Value, Value>),
    Excerpt(Excerpt, Budget),
}

impl Collector {
    /// Starts to convert a collection of `len` elements.
    pub(crate) fn new(kind: Kind, len: usize) -> Self {
        Self(match (BUDGET.take(), kind) {
            (Some(budget), _) => Target::Excerpt(Excerpt::new(kind, len), budget),
            (None, Kind::Set) => Target::Set(Set::new()),
            (None, Kind::Seq) => Target::Seq(Seq::new()),
            (None, Kind::Function) => Target::Function(Function::new()),
        })
    }

    /// Returns `true` if the caller should convert and add another element.
    pub(crate) fn admits_next(&mut self) -> bool {
        let Target::Excerpt(excerpt, budget) = &mut self.0 else {
            return true;
        };
        if budget.element_count == 0 || excerpt.items.len() * MIN_ELEMENT_LENGTH > budget.length {
            return false;
        }
        budget.element_count -= 1;
        BUDGET.set(Some(*budget));
        true
    }

    /// Adds an element of a set or sequence.
    pub(crate) fn push(&mut self, item: Value) {
        match &mut self.0 {
            Target::Set(set) => {
                set.insert(item);
            }
            Target::Seq(seq) => seq.push(item),
            Target::Function(_) => unreachable!("an entry of a function has a key"),
            Target::Excerpt(excerpt, budget) => {
                excerpt.items.push(item);
                *budget = BUDGET.take().unwrap_or(*budget);
            }
        }
    }

    /// Adds an entry of a function.
    pub(crate) fn insert(&mut self, key: Value, item: Value) {
        match &mut self.0 {
            Target::Set(_) | Target::Seq(_) => unreachable!("only a function has keys"),
            Target::Function(function) => {
                function.insert(key, item);
            }
            Target::Excerpt(excerpt, _) => {
                excerpt.keys.push(key);
                self.push(item);
            }
        }
    }

    /// Returns the converted collection.
    pub(crate) fn finish(self) -> Value {
        match self.0 {
            Target::Set(set) => Value::Set(set),
            Target::Seq(seq) => Value::Seq(seq),
            Target::Function(function) => Value::function(function),
            Target::Excerpt(excerpt, budget) => {
                BUDGET.set(Some(budget));
                excerpt.encode()
            }
        }
    }
}
