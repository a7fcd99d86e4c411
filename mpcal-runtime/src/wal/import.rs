//! The copying of stored values from one log to another, without knowing their types.

use std::io;

use super::catalog::CatalogEntry;
use super::{Entry, Wal};

impl Wal {
    /// Stores the value `source_name` of the log `source` in this log, as `name`.
    ///
    /// # Errors
    /// Fails if the value is missing, open or unreadable, or if this log already uses `name`.
    #[doc(hidden)]
    pub fn import(&self, name: &str, source: &Self, source_name: &str) -> io::Result<()> {
        let catalog = &source.0.catalog;
        catalog.load(source_name)?;
        let content = catalog.with_entry(source_name, |entry| match entry {
            CatalogEntry::Unclaimed(content) if content.is_intact() => Ok(content),
            CatalogEntry::Unclaimed(_) | CatalogEntry::Live(..) | CatalogEntry::Absent => Err(
                io::Error::other(format!("`{source_name}` is missing, open or unreadable")),
            ),
        })?;

        let mut entries = Vec::new();
        if let Some(descriptor) = &content.descriptor {
            entries.push(Entry::descriptor(name, descriptor));
        }
        let emit = content.clone().into_emitter();
        emit(&mut |change| entries.push(Entry::of(name, change)));

        self.0.catalog.insert(name, content, || {
            self.append(&entries);
        })
    }
}
