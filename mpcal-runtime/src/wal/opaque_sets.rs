//! Reading stored values after an opaque set has been renamed.
//!
//! An element inside a dynamic `Value` names its set. If the program no longer has that set, the element moves to the
//! only set that accepts its contents and has never existed together with it. To know which sets have, the log stores
//! for each set its *siblings*: all sets of the first program that had it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::sync::Arc;

use super::catalog::CatalogEntry;
use super::{Entry, ResourceTypes, Wal};
use crate::base::encoding::{decode, encode};
use crate::value::opaque::Format;
use crate::value::opaque::renaming::{SetDescription, with_renamer};
use crate::value::opaque::revision::with_sets;

/// The prefix of the name under which the siblings of a set are stored.
const PREFIX: &str = "opaque set/";

/// The opaque sets of the running program and of its earlier versions.
pub(super) struct SetHistory {
    current: Arc<[SetDescription]>,
    siblings: BTreeMap<String, Vec<String>>,
}

impl Wal {
    /// Declares all opaque sets of the program. Call it before a resource is opened.
    pub(crate) fn declare_opaque_sets(&self, current: Vec<SetDescription>) {
        if current.is_empty() {
            return;
        }

        let mut siblings = BTreeMap::new();
        for name in self.0.catalog.all_names() {
            let Some(set) = name.strip_prefix(PREFIX) else {
                continue;
            };
            let stored = self.0.catalog.with_entry(&name, |entry| match entry {
                CatalogEntry::Unclaimed(content) => decode(content.descriptor.as_ref()?),
                CatalogEntry::Live(..) | CatalogEntry::Absent => None,
            });
            siblings.extend(stored.map(|stored| (set.to_owned(), stored)));
        }
        let current = current.into();
        self.0
            .opaque_sets
            .get_or_init(|| Arc::new(SetHistory { current, siblings }));
    }

    /// Runs `decode` for a value of the resource `name` that the log does not rewrite, and converts the opaque elements of
    /// its dynamic parts.
    pub(crate) fn with_opaque_sets<T>(
        &self,
        name: &str,
        types: &ResourceTypes,
        decode: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<T> {
        let Some(history) = self.opaque_sets_for(types) else {
            return decode();
        };

        let (decoded, renamings) = history.convert(decode);
        check(name, &renamings).and(decoded)
    }

    /// Returns the history of the opaque sets if a resource with these types depends on it, and logs the new sets.
    pub(super) fn opaque_sets_for(&self, types: &ResourceTypes) -> Option<&Arc<SetHistory>> {
        let history = self
            .0
            .opaque_sets
            .get()
            .filter(|_| types.has_dynamic_part())?;

        let siblings: Vec<_> = history.current.iter().map(|set| set.name).collect();
        for set in &siblings {
            let name = format!("{PREFIX}{set}");
            self.0.catalog.descriptor_or_insert(&name, || {
                let descriptor = encode(&siblings);
                self.0
                    .deferred
                    .push(vec![Entry::descriptor(&name, &descriptor)], true);
                descriptor.into()
            });
        }
        Some(history)
    }
}

/// For each set that the program lacks, the sets to which its stored elements could belong.
pub(super) type Renamings = BTreeMap<String, BTreeSet<&'static str>>;

impl SetHistory {
    /// Runs `open`, and moves the elements that it decodes to their renamed sets if there is no doubt about these.
    pub(super) fn convert<R>(self: &Arc<Self>, open: impl FnOnce() -> R) -> (R, Renamings) {
        let renamings = Rc::new(RefCell::new(Renamings::new()));
        let history = Arc::clone(self);
        let found = Rc::clone(&renamings);
        let renamer = move |old: &str, format: Format, contents: &[u8]| {
            let successors = history.successors(old, format, contents);
            let first = *successors.first()?;
            found
                .borrow_mut()
                .entry(old.to_owned())
                .or_default()
                .extend(&successors);
            (successors.len() == 1).then_some(first)
        };

        let result = with_renamer(Box::new(renamer), || with_sets(&self.current, open));
        (result, renamings.take())
    }

    /// Returns the sets that may be `old` under a new name, given one of its elements.
    fn successors(&self, old: &str, format: Format, contents: &[u8]) -> Vec<&'static str> {
        if self.current.iter().any(|set| set.name == old) {
            return Vec::new();
        }

        let lists = |set: &str, other: &str| {
            self.siblings
                .get(set)
                .into_iter()
                .flatten()
                .any(|name| name == other)
        };
        let new = self
            .current
            .iter()
            .filter(|set| !lists(set.name, old) && !lists(old, set.name));
        new.filter(|set| (set.accepts)(format, contents))
            .map(|set| set.name)
            .collect()
    }
}

/// Fails unless the old and the new sets of `resource` correspond one to one.
pub(super) fn check(resource: &str, renamings: &Renamings) -> io::Result<()> {
    let mut taken = BTreeSet::new();
    for (old, successors) in renamings {
        let new = successors
            .iter()
            .copied()
            .collect::<Vec<_>>()
            .join("` or `");
        if successors.len() > 1 || !taken.insert(successors) {
            let reason = format!(
                "cannot open `{resource}`: it holds elements of the opaque set `{old}`, and the log does not show \
                 whether that set was renamed to `{new}`\n  help: run the node once with the old names, and then \
                 rename one set in each upgrade"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        tracing::warn!(
            "`{resource}` holds elements of the opaque set `{old}`, which are now read as `{new}`"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::{Schema, Value};
    use crate::wal::WalConfig;

    #[tokio::test]
    async fn a_value_that_is_converted_on_each_read_follows_a_renamed_set() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default())?;
        wal.declare_opaque_sets(vec![SetDescription {
            name: "Ids",
            accepts: |_, _| true,
            revise: |_, _| Ok(None),
        }]);

        let types = ResourceTypes::new("seen", vec![Some(Schema::Value)]);
        let stored = encode(&Value::Model("~Keys:x61".into()));
        let read = wal.with_opaque_sets("seen", &types, || Ok(decode::<Value>(&stored)))?;
        assert_eq!(read, Some(Value::Model("~Ids:x61".into())));
        wal.close().await
    }

    #[tokio::test]
    async fn a_set_is_never_taken_for_a_former_sibling() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let versions: [(&[&'static str], &[&str]); 3] = [
            (&["Keys", "Tokens"], &[]),
            (&["Tokens"], &[]),
            (&["Ids", "Tokens"], &["Ids"]),
        ];

        for (sets, successors) in versions {
            let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default())?;
            wal.declare_opaque_sets(
                sets.iter()
                    .map(|&name| SetDescription {
                        name,
                        accepts: |_, _| true,
                        revise: |_, _| Ok(None),
                    })
                    .collect(),
            );

            let history = wal
                .opaque_sets_for(&ResourceTypes::new("seen", vec![Some(Schema::Value)]))
                .unwrap();
            assert_eq!(history.successors("Keys", Format::Raw, b""), successors);
            wal.close().await?;
        }
        Ok(())
    }
}
