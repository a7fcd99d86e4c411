//! Conversions between interned values and the outside: TLA+ text, and the runtime's dynamic [`Value`].

use std::fmt::Write;

use foldhash::HashMap;
use mpcal_values::Value;

use super::{Kind, Store, Symbolic, ValueId};

/// The length in bytes after which a value in an error message is cut short.
const EXCERPT_BYTES: usize = 200;

/// The number of parts up to which a value is always displayed in full.
pub(super) const DISPLAYED_PARTS: u64 = 1 << 16;

/// The factor by which displaying a larger value may multiply its size, by repeating the parts that it shares.
pub(super) const DISPLAYED_EXPANSION: u64 = 1 << 11;

impl Store {
    /// Returns the TLA+ text of a forced value, with sets and fields in the order of the dialect.
    pub(crate) fn text(&self, value: ValueId) -> String {
        let mut text = String::new();
        self.write(&mut text, value, usize::MAX);
        text
    }

    /// Returns the [text](Self::text) of a value for a message, cut short if it is long.
    pub(crate) fn excerpt(&self, value: ValueId) -> String {
        let mut text = String::new();
        self.write(&mut text, value, EXCERPT_BYTES);
        if text.len() > EXCERPT_BYTES {
            text.truncate(text.floor_char_boundary(EXCERPT_BYTES));
            text.push('…');
        }
        text
    }

    /// Returns `true` if `value` is an explicit function whose keys are all strings, and there is at least one.
    pub(crate) fn is_record(&self, value: ValueId) -> bool {
        value.is_function() && self.is_record_shape(self.shape(value))
    }

    pub(crate) fn is_record_shape(&self, shape: ValueId) -> bool {
        shape != ValueId::SEQUENCE
            && self
                .items(shape)
                .iter()
                .all(|key| key.kind() == Kind::String)
    }

    fn write(&self, out: &mut String, value: ValueId, limit: usize) {
        if out.len() > limit {
            return;
        }
        match value.kind() {
            Kind::Model => out.push_str(self.name(value)),
            Kind::Boolean => out.push_str(if value == ValueId::TRUE {
                "TRUE"
            } else {
                "FALSE"
            }),
            Kind::Integer => _ = write!(out, "{}", self.as_integer(value).unwrap_or_default()),
            Kind::String => _ = write!(out, "{}", Value::Str((&**self.name(value)).into())),
            Kind::Set => self.write_list(out, ["{", ", ", "}"], self.items(value), limit),
            Kind::Function if self.is_sequence(value) => {
                self.write_list(out, ["<<", ", ", ">>"], self.items(value), limit);
            }
            Kind::Function => {
                self.write_entries(out, self.shape(value), self.items(value), " |-> ", limit)
            }
            Kind::Symbolic => self.write_symbolic(out, value, limit),
            Kind::Place => out.push_str("a variable"),
        }
    }

    fn write_list(
        &self,
        out: &mut String,
        [open, between, close]: [&str; 3],
        items: &[ValueId],
        limit: usize,
    ) {
        out.push_str(open);
        for (at, item) in items.iter().enumerate() {
            if out.len() > limit {
                return;
            }
            out.push_str(if at == 0 { "" } else { between });
            self.write(out, *item, limit);
        }
        out.push_str(close);
    }

    /// Writes a record with `arrow` after each field, or else a function as `(key :> value @@ …)`.
    fn write_entries(
        &self,
        out: &mut String,
        shape: ValueId,
        values: &[ValueId],
        arrow: &str,
        limit: usize,
    ) {
        let is_word = |key: &ValueId| {
            let name = self.name(*key);
            name.contains(|c: char| c.is_alphabetic())
                && name.chars().all(|c| c.is_alphanumeric() || c == '_')
        };
        let is_record = self.is_record_shape(shape) && self.items(shape).iter().all(is_word);
        let [open, between, close] = if is_record {
            ["[", ", ", "]"]
        } else {
            ["(", " @@ ", ")"]
        };
        for (at, (key, value)) in self.items(shape).iter().zip(values).enumerate() {
            if out.len() > limit {
                return;
            }
            out.push_str(if at == 0 { open } else { between });
            if is_record {
                out.push_str(self.name(*key));
            } else {
                self.write(out, *key, limit);
            }
            out.push_str(if is_record { arrow } else { " :> " });
            self.write(out, *value, limit);
        }
        out.push_str(close);
    }

    fn write_symbolic(&self, out: &mut String, value: ValueId, limit: usize) {
        let Some(form) = self.form(value) else { return };
        let items = self.items(value);
        let (marks, items) = match form {
            Symbolic::Interval => (["", "..", ""], items),
            Symbolic::Naturals => (["Nat", "", ""], items),
            Symbolic::Integers => (["Int", "", ""], items),
            Symbolic::Strings => (["STRING", "", ""], items),
            Symbolic::Universe => (["ANY", "", ""], items),
            Symbolic::PowerSet => (["SUBSET ", "", ""], items),
            Symbolic::FunctionSet => (["[", " -> ", "]"], items),
            Symbolic::Product if items[0] == ValueId::SEQUENCE => {
                (["(", " \\X ", ")"], &items[1..])
            }
            Symbolic::Product => {
                return self.write_entries(out, items[0], &items[1..], ": ", limit);
            }
            Symbolic::Sequences => (["Seq(", "", ")"], items),
            Symbolic::Union => (["(", " \\cup ", ")"], items),
            Symbolic::Intersection => (["(", " \\cap ", ")"], items),
            Symbolic::Difference => (["(", " \\ ", ")"], items),
            Symbolic::Filter => (["{x \\in ", "", " : …}"], &items[..1]),
            Symbolic::Function => (["[x \\in ", "", " |-> …]"], &items[..1]),
            Symbolic::Thunk => (["…", "", ""], &items[..0]),
            Symbolic::Unsplit => (["", "", ""], &items[1..]),
        };
        self.write_list(out, marks, items, limit);
    }

    /// Converts a forced value. A symbolic part becomes a model value with the part's text as its name.
    pub(crate) fn to_value(&self, value: ValueId) -> Value {
        let items = || self.items(value).iter().map(|item| self.to_value(*item));
        match value.kind() {
            Kind::Model => Value::Model((&**self.name(value)).into()),
            Kind::Boolean => Value::Bool(value == ValueId::TRUE),
            Kind::Integer => Value::Int(self.as_integer(value).unwrap_or_default()),
            Kind::String => Value::Str((&**self.name(value)).into()),
            Kind::Set => Value::Set(items().collect()),
            Kind::Function if self.is_sequence(value) => Value::Seq(items().collect()),
            Kind::Function => {
                let keys = self
                    .items(self.shape(value))
                    .iter()
                    .map(|key| self.to_value(*key));
                Value::function(keys.zip(items()).collect())
            }
            Kind::Symbolic | Kind::Place => Value::Model(self.excerpt(value).into()),
        }
    }

    /// Converts a forced value for display. Shared parts can make a value exponentially larger than its storage, and such
    /// a value becomes a model value with an excerpt as its name.
    pub(crate) fn to_displayed(&self, value: ValueId) -> Value {
        let mut part_counts = HashMap::default();
        let expanded = self.part_count(value, &mut part_counts);
        let stored: u64 = part_counts
            .keys()
            .map(|collection| self.len(*collection) as u64)
            .sum();

        if expanded > DISPLAYED_PARTS.max(stored * DISPLAYED_EXPANSION) {
            return Value::Model(self.excerpt(value).into());
        }
        self.to_value(value)
    }

    /// Returns the number of parts of `value`, counting each occurrence. `known` caches it for each collection.
    fn part_count(&self, value: ValueId, known: &mut HashMap<ValueId, u64>) -> u64 {
        if !matches!(value.kind(), Kind::Set | Kind::Function) {
            return 1;
        }
        if let Some(count) = known.get(&value) {
            return *count;
        }

        let domain = (value.is_function() && !self.is_sequence(value)).then(|| self.shape(value));
        let parts = self.items(value).iter().chain(&domain);
        let count = parts
            .map(|part| self.part_count(*part, known))
            .fold(1, u64::saturating_add);
        known.insert(value, count);
        count
    }

    /// Interns a dynamic value.
    pub(crate) fn intern_value(&mut self, value: &Value) -> ValueId {
        match value {
            Value::Bool(value) => ValueId::boolean(*value),
            Value::Int(number) => self.integer(*number),
            Value::Str(text) => self.string(text.as_str()),
            Value::Model(name) => self.model_value(name.as_str()),
            Value::Set(set) => {
                let mut elements: Vec<_> = set
                    .iter()
                    .map(|element| self.intern_value(element))
                    .collect();
                elements.sort_by(|a, b| self.compare(*a, *b));
                self.sorted_set(&elements)
            }
            Value::Seq(sequence) => {
                let elements: Vec<_> = sequence
                    .iter()
                    .map(|element| self.intern_value(element))
                    .collect();
                self.sequence(&elements)
            }
            Value::Function(function) => {
                let entry = |(key, value): (Value, &Value)| {
                    (self.intern_value(&key), self.intern_value(value))
                };
                let entries = function.iter().map(entry).collect();
                self.function_of_entries(entries)
            }
        }
    }

    /// Returns the function with these forced keys and values, in any order. The first entry for a key takes precedence.
    pub(crate) fn function_of_entries(&mut self, mut entries: Vec<(ValueId, ValueId)>) -> ValueId {
        entries.sort_by(|(a, _), (b, _)| self.compare(*a, *b));
        entries.dedup_by_key(|(key, _)| *key);
        let (keys, values): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
        let domain = self.sorted_set(&keys);
        self.function(self.shape_of(domain), &values)
    }
}
