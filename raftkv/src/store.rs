//! Constructors for the commands of the state machine in `store.tla`, and the operators that it leaves to Rust.

use std::sync::LazyLock;

use mpcal_runtime::value::{Bytes, Data, Eval, Function, Seq, Str};

use crate::raft::{Action, Blob, Command, Condition, Content, Transaction};

/// The value of a limit that is not enforced, and of an expected version or grant that is not checked.
pub const UNCHECKED: i64 = -1;
/// The entry of `meta` that holds the remaining times of leases.
pub(crate) const LEASE_CHECKPOINT: Str = Str::literal("leases/checkpoint");
/// The entry of `meta` that exists while a member has the `CORRUPT` alarm.
pub(crate) const CORRUPT_ALARM: Str = Str::literal("alarm/corrupt");
/// The bytes that each version of a key, each action and each condition count in addition to their keys and values.
const OVERHEAD: usize = 64;

/// Returns the placeholder that is the value of an absent key, and the end of a range without an upper bound.
///
/// It differs from every byte string, including the empty one, and sorts before all of them.
#[must_use]
pub fn no_blob() -> &'static Blob {
    static NO_BLOB: LazyLock<Blob> = LazyLock::new(|| Blob::sample("none"));
    &NO_BLOB
}

/// Copies `bytes` into a key or value.
///
/// The bytes of a decoded request share a much larger buffer, which a stored slice of it would keep alive.
#[must_use]
pub fn blob(bytes: &[u8]) -> Blob {
    Blob::new(Bytes::copy_from_slice(bytes))
}

/// Returns the content of a key that does not exist.
#[must_use]
pub fn absent() -> Content {
    Content {
        value: no_blob().clone(),
        version: 0,
        created: 0,
        modified: 0,
        lease: 0,
        size: 0,
    }
}

/// Returns the bytes that one version of a key counts towards the quota.
#[must_use]
pub fn content_size(key: &[u8], value: &[u8]) -> i64 {
    (key.len() + value.len() + OVERHEAD) as i64
}

/// A range of keys, as the model represents it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct KeyRange {
    /// The first key.
    pub from: Blob,
    /// The exclusive end. It equals `from` for that single key, and is [`no_blob`] if there is no upper bound.
    pub to: Blob,
}

impl KeyRange {
    /// Returns the range of one key.
    #[must_use]
    pub fn single(key: Blob) -> Self {
        Self {
            from: key.clone(),
            to: key,
        }
    }

    /// Returns the half-open range `from..to`, which has no upper bound if `to` is `None`.
    #[must_use]
    pub fn new(from: Blob, to: Option<Blob>) -> Self {
        match to {
            Some(to) if to <= from => Self::empty(),
            Some(to) => Self { from, to },
            None => Self {
                from,
                to: no_blob().clone(),
            },
        }
    }

    /// Returns a range that no key can be in.
    pub(crate) fn empty() -> Self {
        Self {
            from: blob(&[1]),
            to: blob(&[0]),
        }
    }

    /// Returns the range of all keys.
    #[must_use]
    pub fn all() -> Self {
        Self::new(blob(&[]), None)
    }

    /// Returns `true` if the range was made from a single key.
    #[must_use]
    pub fn is_single(&self) -> bool {
        self.from == self.to
    }

    /// Returns `true` if no key can be in the range.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.end().is_some_and(|end| *end < self.from)
    }

    /// Returns `to`, or `None` if the range has no upper bound.
    #[must_use]
    pub fn end(&self) -> Option<&Blob> {
        Some(&self.to).filter(|to| *to != no_blob())
    }

    /// Returns `true` if `key` is in the range.
    #[must_use]
    pub fn contains(&self, key: &Blob) -> bool {
        match self.is_single() {
            true => *key == self.from,
            false => self.from <= *key && self.end().is_none_or(|end| key < end),
        }
    }

    /// Iterates in key order over the entries of `function` whose keys are in the range.
    pub fn select<'f, V: Data>(
        &'f self,
        function: &'f Function<Blob, V>,
    ) -> impl Iterator<Item = (Blob, &'f V)> {
        let one = self.is_single().then(|| function.get(&self.from)).flatten();
        let several = (!self.is_single()).then(|| function.range(&self.from, self.end()));
        one.map(|value| (self.from.clone(), value))
            .into_iter()
            .chain(several.into_iter().flatten())
    }

    /// Returns the number of keys of `function` that are in the range.
    #[must_use]
    pub fn count<V: Data>(&self, function: &Function<Blob, V>) -> usize {
        match self.is_single() {
            true => usize::from(function.get(&self.from).is_some()),
            false => function.count_in(&self.from, self.end()),
        }
    }
}

/// Evaluates the model's constant `Between`.
///
/// # Errors
/// Never fails.
pub fn between(
    keys: &Function<Blob, Content>,
    from: &Blob,
    to: &Blob,
) -> Eval<Function<Blob, Content>> {
    let end = Some(to).filter(|to| *to != no_blob());
    Ok(keys
        .range(from, end)
        .map(|(key, content)| (key, content.clone()))
        .collect())
}

/// Evaluates the model's constant `TotalSize`.
///
/// # Errors
/// Never fails.
pub fn total_size(keys: &Function<Blob, Content>) -> Eval<i64> {
    Ok(keys.values().map(|content| content.size).sum())
}

/// Returns an action that writes `value` to `key`, and does not report the key's previous content.
#[must_use]
pub fn put(key: Blob, value: Blob, lease: i64) -> Action {
    let size = content_size(&key, &value);
    Action::Put {
        key,
        value,
        lease,
        size,
        keeps_value: false,
        keeps_lease: false,
        reports: false,
    }
}

/// Returns a read-only command without actions, whose outcome has the store's current revision.
#[must_use]
pub fn empty_read() -> Command {
    command(Seq::new(), Seq::new(), Seq::new())
}

/// Returns a command that runs `action` unconditionally.
#[must_use]
pub fn single(action: Action) -> Command {
    command(Seq::new(), Seq::from([action]), Seq::new())
}

/// Returns a command that runs the actions in `then` if all `conditions` hold, and those in `otherwise` if not.
#[must_use]
pub fn command(conditions: Seq<Condition>, then: Seq<Action>, otherwise: Seq<Action>) -> Command {
    nested_command(
        Transaction {
            conditions,
            then,
            otherwise,
        },
        Seq::new(),
    )
}

/// Returns a command that runs `outer`. Its `Nest` actions refer to the transactions in `nested`, counting from 1, and
/// those may refer only to earlier ones.
pub(crate) fn nested_command(outer: Transaction, nested: Seq<Transaction>) -> Command {
    let mut reads = true;
    let mut size = 0;
    for transaction in nested.iter().chain([&outer]) {
        size += transaction
            .conditions
            .iter()
            .map(|c| c.from.len() + c.to.len() + c.value.len() + OVERHEAD)
            .sum::<usize>();
        for action in transaction.then.iter().chain(transaction.otherwise.iter()) {
            reads &= matches!(
                action,
                Action::Get { .. } | Action::Require { .. } | Action::Nest { .. }
            );
            size += payload_size(action) + OVERHEAD;
        }
    }
    let Transaction {
        conditions,
        then,
        otherwise,
    } = outer;
    Command {
        reads,
        conditions,
        then,
        otherwise,
        nested,
        guards: Seq::new(),
        size: size as i64,
        released: false,
    }
}

fn payload_size(action: &Action) -> usize {
    match action {
        Action::Put { key, value, .. } => key.len() + value.len(),
        Action::Get { from, to } | Action::Delete { from, to, .. } => from.len() + to.len(),
        Action::SetMeta { name, value, .. } => name.len() + value.len(),
        Action::DeleteMeta { name, .. } => name.len(),
        Action::Nest { .. }
        | Action::Require { .. }
        | Action::Grant { .. }
        | Action::Renew { .. }
        | Action::Revoke { .. }
        | Action::Expire { .. }
        | Action::Compact { .. }
        | Action::Configure { .. } => 0,
    }
}
