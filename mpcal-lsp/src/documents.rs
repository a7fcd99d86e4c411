//! The documents that are open in the editor, and the invalidation of their snapshots when a file changes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use gen_lsp_types::{TextDocumentContentChangeEvent as Change, Uri};

use crate::settings::Settings;
use crate::snapshot::{self, Buffers, Snapshot};
use crate::uri;

/// A limit on the search for the modules that depend on a given file. The search examines at most this many entries of
/// that file's directory on disk.
const MAX_SCANNED_FILES: usize = 1000;

/// The documents that are open in the editor, keyed by URI. Each is stored as a snapshot of its latest version.
pub(crate) struct Documents {
    open: BTreeMap<String, Arc<Snapshot>>,
    settings: Arc<Settings>,
}

impl Documents {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            open: BTreeMap::new(),
            settings: Arc::new(settings),
        }
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) fn get(&self, uri: &Uri) -> Option<&Arc<Snapshot>> {
        self.open.get(&uri.0)
    }

    /// Returns the snapshots of all open documents, in URI order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Arc<Snapshot>> {
        self.open.values()
    }

    /// Stores the full text of a document that was opened or changed. Returns new snapshots of this document and of the
    /// open documents that depend on it, so that the caller can recompute their diagnostics.
    pub(crate) fn put(&mut self, uri: Uri, version: i32, text: String) -> Vec<Arc<Snapshot>> {
        let key = uri.0.clone();
        let new = Arc::new(Snapshot::new(
            uri,
            version,
            text,
            Arc::default(),
            self.settings.clone(),
        ));
        if let Some(old) = self.open.insert(key.clone(), new) {
            old.supersede();
        }
        self.invalidate(&Uri(key))
    }

    /// Applies the edits of a `didChange` notification. Returns the snapshots that need new diagnostics.
    ///
    /// Edits to a document that is not open are ignored, and invalid ranges are clamped.
    pub(crate) fn change(
        &mut self,
        uri: Uri,
        version: i32,
        changes: Vec<Change>,
    ) -> Vec<Arc<Snapshot>> {
        let Some(old) = self.get(&uri) else {
            return Vec::new();
        };
        let mut source = old.source.clone();
        for change in changes {
            source = match change {
                Change::TextDocumentContentChangeWholeDocument(whole) => {
                    mpcal_compiler::Source::new(source.path, whole.text)
                }
                Change::TextDocumentContentChangePartial(part) => {
                    let at = |p: gen_lsp_types::Position| {
                        source.from_utf16(p.line as usize, p.character as usize) as usize
                    };
                    let start = at(part.range.start);
                    let end = at(part.range.end);
                    let mut text = snapshot::buffer_text(&source);
                    text.replace_range(start..end.max(start), &part.text);
                    mpcal_compiler::Source::new(source.path, text)
                }
            };
        }
        self.put(uri, version, snapshot::buffer_text(&source))
    }

    /// Forgets the editor's text of a closed document, so that the server reads the file from disk again. Returns new
    /// snapshots of the open documents that depend on it, so that the caller can recompute their diagnostics.
    pub(crate) fn close(&mut self, uri: &Uri) -> Vec<Arc<Snapshot>> {
        if let Some(old) = self.open.remove(&uri.0) {
            old.supersede();
        }
        self.invalidate(uri)
    }

    /// Refreshes the open documents that are affected by a change to the file `changed`. These are the file itself, if
    /// it is open, and each open document that depends on it.
    ///
    /// Each affected document gets a new snapshot, which sees the current text of all open documents. Returns the new
    /// snapshots.
    pub(crate) fn invalidate(&mut self, changed: &Uri) -> Vec<Arc<Snapshot>> {
        let path = uri::to_path(changed);
        let is_affected = |s: &Arc<Snapshot>| {
            s.uri == *changed || path.as_ref().is_some_and(|path| s.depends_on(path))
        };
        let stale: Vec<_> = self
            .open
            .values()
            .filter(|s| is_affected(s))
            .cloned()
            .collect();
        // A document never reads its own buffer, so copying the buffers is unnecessary if only one is open.
        let buffers: Arc<Buffers> = Arc::new(match self.open.len() {
            0 | 1 => Buffers::new(),
            _ => self.buffers(),
        });
        let refreshed = stale.into_iter().map(|old| {
            let new = Arc::new(old.with_buffers(buffers.clone()));
            old.supersede();
            self.open.insert(old.uri.0.clone(), new.clone());
            new
        });
        refreshed.collect()
    }

    /// Returns snapshots of the modules that may depend on `file`: the `.tla` files in its directory, open or not,
    /// whose text contains its module name.
    pub(crate) fn dependents_of(&self, file: &Uri) -> Vec<Arc<Snapshot>> {
        let Some(path) = uri::to_path(file) else {
            return Vec::new();
        };
        let Some((directory, module)) = path
            .parent()
            .zip(path.file_stem().and_then(|stem| stem.to_str()))
        else {
            return Vec::new();
        };
        let buffers = Arc::new(self.buffers());
        let on_disk = std::fs::read_dir(directory)
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path());
        let open = buffers
            .keys()
            .filter(|path| path.parent() == Some(directory))
            .cloned();
        let files: BTreeSet<PathBuf> = on_disk.take(MAX_SCANNED_FILES).chain(open).collect();
        let modules = files
            .into_iter()
            .filter(|file| *file != path && file.extension().is_some_and(|e| e == "tla"));
        let dependents = modules.filter_map(|file| {
            let text = snapshot::read(&buffers, &file)
                .ok()?
                .map(|source| source.text)
                .filter(|text| text.contains(module))?;
            let uri = buffers
                .get(&file)
                .map_or_else(|| uri::from_path(&file), |(uri, _)| uri.clone());
            Some(Arc::new(Snapshot::new(
                uri,
                0,
                text,
                buffers.clone(),
                self.settings.clone(),
            )))
        });
        dependents.collect()
    }

    fn buffers(&self) -> Buffers {
        let buffer = |s: &Arc<Snapshot>| {
            Some((
                uri::to_path(&s.uri)?,
                (s.uri.clone(), Arc::from(s.source.text.as_str())),
            ))
        };
        self.open.values().filter_map(buffer).collect()
    }
}
