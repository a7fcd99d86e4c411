//! An on-disk cache of TLC's output, keyed by a hash of its inputs.
//!
//! Several tests run TLC on the same models, and the result does not change between runs. The cache is in
//! `target/tests/tlc`.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use crate::{files, name, root};

/// The cache file for TLC's output on one model, configuration and list of options.
pub struct TlcCacheEntry(PathBuf);

impl TlcCacheEntry {
    /// Returns the entry for a TLC run.
    ///
    /// The key covers the path of the jar, the options, the configuration, the model, and every module in `directory`
    /// whose name the model mentions, directly or transitively.
    pub(crate) fn for_run(
        jar: &Path,
        directory: &Path,
        file: &str,
        config: &str,
        options: &[&str],
    ) -> Self {
        let read = |path: &Path| fs::read_to_string(path).unwrap_or_default();
        let mut others: Vec<_> = files(directory, "tla")
            .iter()
            .map(|path| (name(path).to_owned(), read(path)))
            .collect();
        let mut needed = BTreeMap::from([(file.to_owned(), read(&directory.join(file)))]);
        while let Some(index) = others
            .iter()
            .position(|(other, _)| needed.values().any(|text| text.contains(other)))
        {
            let (name, text) = others.swap_remove(index);
            needed.insert(name, text);
        }
        let mut hasher = DefaultHasher::new();
        (jar, options, needed, read(&directory.join(config))).hash(&mut hasher);
        Self(
            root()
                .join("target/tests/tlc")
                .join(format!("{:016x}.txt", hasher.finish())),
        )
    }

    /// Returns the cached output, or `None` on a cache miss.
    pub(crate) fn load(&self) -> Option<String> {
        fs::read_to_string(&self.0).ok()
    }

    /// Stores `output` with an atomic rename, so that concurrent tests never read a partial file.
    pub(crate) fn store(&self, output: &str) {
        let Some(directory) = self.0.parent() else {
            return;
        };
        let write = || {
            fs::create_dir_all(directory)?;
            let file = tempfile::NamedTempFile::new_in(directory)?;
            fs::write(&file, output)?;
            file.persist(&self.0)?;
            Ok::<_, std::io::Error>(())
        };
        // A failed write only means that the next test runs TLC again.
        let _ = write();
    }
}
