//! The compiler's description of a process that uses a replicated log, and the digest of the state that it derives.

use std::hash::Hasher;
use std::sync::{Arc, Weak};

use fnv::FnvHasher;

use super::Variable;
use crate::base::identity::Identity;
use crate::deploy::node::NodeCore;
use crate::value::{Data, Value};

/// A variable's value at one moment, which is converted only when it is hashed.
type Snapshot = Box<dyn FnOnce() -> Value + Send>;

/// A function that takes the snapshot of a named variable of a process. It returns `None` for a variable that the
/// program has bound to another resource.
type Load = fn(&NodeCore, usize, &str) -> Option<Snapshot>;

/// The facts by which the replicas of a log tell whether they apply its entries alike.
#[derive(Clone, Default)]
pub struct LogReader {
    code: u64,
    is_reading: bool,
    /// The derived variables, each with the text of its type.
    variables: Vec<(&'static str, String, Load)>,
    /// The node, and the process's position in its plan and the name of its declaration.
    process: (Weak<NodeCore>, usize, &'static str),
}

impl LogReader {
    /// Describes a process of a model whose readers have the hash `code`.
    #[must_use]
    pub fn new(code: u64, is_reading: bool) -> Self {
        Self {
            code,
            is_reading,
            ..Self::default()
        }
    }

    /// Adds the value of a constant that the readers use.
    #[must_use]
    pub fn constant(mut self, value: &impl Data) -> Self {
        self.code = Identity::new(0, &(self.code, hash(&value.to_value()))).constants;
        self
    }

    /// Adds a durable variable that is a function of the entries that the process has read.
    #[must_use]
    pub fn derives<T: Data>(mut self, name: &'static str) -> Self {
        let load: Load = |core, process, name| {
            let value = core
                .provided::<Variable<T>>(process, name)?
                .last_committed();
            Some(Box::new(move || value.to_value()))
        };
        let schema = T::schema().map(|schema| schema.to_string());
        self.variables
            .push((name, schema.unwrap_or_default(), load));
        self
    }

    pub(super) fn on(self, core: &Arc<NodeCore>, position: usize, name: &'static str) -> Self {
        Self {
            process: (Arc::downgrade(core), position, name),
            ..self
        }
    }

    /// Returns the hash of the code that applies entries, and of the constants that it uses.
    #[must_use]
    pub fn code(&self) -> u64 {
        self.code
    }

    /// Returns `false` if the process only appends.
    #[must_use]
    pub fn is_reading(&self) -> bool {
        self.is_reading
    }

    /// Returns the committed values of the derived variables, or `None` if there are none. The node must have started.
    #[must_use]
    pub fn derived_state(&self) -> Option<DerivedState> {
        let (core, position, declaration) = &self.process;
        let core = core.upgrade()?;

        let mut names = Vec::new();
        let mut types = Vec::new();
        let mut values = Vec::new();
        for (name, schema, load) in &self.variables {
            if let Some(value) = load(&core, *position, name) {
                names.push(*name);
                types.push(schema);
                values.push(value);
            }
        }

        // A migration can change a value without changing its type.
        let migrations = (
            core.wal().ok()?.migration_count(),
            core.cluster.settings.log.schema,
        );
        let kind = Identity::new(0, &(self.code, declaration, &names, types, migrations)).constants;
        (!values.is_empty()).then_some(DerivedState {
            kind,
            names,
            values,
        })
    }
}

/// A snapshot of the variables that a process derives from a log.
pub struct DerivedState {
    /// A hash of the code, the migrations, and the variables' names and types. Only digests of one kind are comparable.
    pub kind: u64,
    /// The names of the variables.
    pub names: Vec<&'static str>,
    values: Vec<Snapshot>,
}

impl DerivedState {
    /// Hashes the values, which takes time in proportion to their size.
    #[must_use]
    pub fn digest(self) -> u64 {
        let hashes = self.values.into_iter().map(|value| hash(&value()));
        hashes.fold(0, combine)
    }
}

/// Hashes `value` without the contents of its opaque values, whose encoding may differ between two versions of a
/// program. Their order may differ too, so the hash of a set or a function is a sum.
fn hash(value: &Value) -> u64 {
    let text = |text: &str| {
        let mut hasher = FnvHasher::default();
        hasher.write(text.as_bytes());
        hasher.finish()
    };
    match value {
        Value::Bool(flag) => combine(1, u64::from(*flag)),
        Value::Int(number) => combine(2, number.cast_unsigned()),
        Value::Str(string) => combine(3, text(string.as_str())),
        Value::Model(name) if is_identifier(name.as_str()) => combine(4, text(name.as_str())),
        Value::Model(_) => combine(5, 0),
        Value::Set(set) => combine(6, set.iter().map(hash).fold(0, u64::wrapping_add)),
        Value::Seq(items) => items.iter().map(hash).fold(7, combine),
        Value::Function(function) => {
            let entries = function.iter();
            let hashes = entries.map(|(key, value)| combine(hash(&key), hash(value)));
            combine(8, hashes.fold(0, u64::wrapping_add))
        }
    }
}

/// Returns `true` for the name of a model value, and `false` for the encoding of an opaque value.
fn is_identifier(name: &str) -> bool {
    name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Mixes two hashes with the finalizer of SplitMix64.
fn combine(first: u64, second: u64) -> u64 {
    let mut mixed = first.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ second;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
