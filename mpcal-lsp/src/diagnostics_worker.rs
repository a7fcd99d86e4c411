//! A background thread that computes diagnostics and publishes them to the editor.
//!
//! Diagnostics need every compiler pass, so they are computed outside the main loop, which stays free to answer
//! requests.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{self, Sender};

use gen_lsp_types::{
    Diagnostic, Notification as _, PublishDiagnosticsNotification, PublishDiagnosticsParams, Uri,
};
use lsp_server::Notification;

use crate::features::diagnostics;
use crate::snapshot::Snapshot;
use crate::transport::Outgoing;

/// A handle to the background thread that computes diagnostics. The thread takes document versions (snapshots) from a
/// queue, in order. It skips a snapshot if a newer one has replaced it.
pub(crate) struct DiagnosticsWorker {
    queue: Sender<DiagnosticsTask>,
}

enum DiagnosticsTask {
    Check(Arc<Snapshot>),
    Clear(Uri),
}

impl DiagnosticsWorker {
    /// Spawns the diagnostics thread, which sends its notifications to `outgoing`.
    pub(crate) fn start(outgoing: Outgoing) -> Self {
        let (queue, tasks) = mpsc::channel();
        std::thread::spawn(move || {
            let mut published = PublishedDiagnostics {
                outgoing,
                files: HashMap::new(),
            };
            for task in tasks {
                match task {
                    DiagnosticsTask::Clear(uri) => published.publish(&uri, None, BTreeMap::new()),
                    DiagnosticsTask::Check(snapshot) if snapshot.is_outdated() => {}
                    DiagnosticsTask::Check(snapshot) => {
                        // A compiler panic must not kill the thread, which also serves the other documents.
                        let result =
                            catch_unwind(AssertUnwindSafe(|| diagnostics::compute(&snapshot)));
                        if let Ok(Some(by_file)) = result {
                            published.publish(&snapshot.uri, Some(snapshot.version), by_file);
                        }
                    }
                }
            }
        });
        Self { queue }
    }

    /// Asks the background thread to compute and publish the diagnostics for `snapshot`, one version of an open
    /// document.
    pub(crate) fn check(&self, snapshot: Arc<Snapshot>) {
        self.send(DiagnosticsTask::Check(snapshot));
    }

    /// Clears the diagnostics that were published for a document that has been closed.
    pub(crate) fn clear(&self, uri: Uri) {
        self.send(DiagnosticsTask::Clear(uri));
    }

    fn send(&self, task: DiagnosticsTask) {
        // The thread runs until `queue` is dropped, so sending does not fail.
        let _ = self.queue.send(task);
    }
}

/// The diagnostics that the editor currently shows.
struct PublishedDiagnostics {
    outgoing: Outgoing,
    /// The published diagnostics, in a two-level map. The outer key is the URI of the model that was compiled, and the
    /// inner key is the URI of the file that the diagnostics point into.
    files: HashMap<String, BTreeMap<String, Vec<Diagnostic>>>,
}

impl PublishedDiagnostics {
    /// Stores the diagnostics from a new compilation of `model`, replacing those from the previous one. Then sends the
    /// editor the current diagnostics of each file that either compilation reported on.
    ///
    /// A module that several models extend shows the diagnostics from all of those models, without duplicates.
    fn publish(
        &mut self,
        model: &Uri,
        version: Option<i32>,
        by_file: BTreeMap<String, Vec<Diagnostic>>,
    ) {
        let old = self
            .files
            .insert(model.0.clone(), by_file)
            .unwrap_or_default();
        let affected: BTreeSet<String> = old
            .into_keys()
            .chain(self.files[&model.0].keys().cloned())
            .collect();
        for file in affected {
            let mut diagnostics: Vec<Diagnostic> = Vec::new();
            for d in self
                .files
                .values()
                .filter_map(|files| files.get(&file))
                .flatten()
            {
                if !diagnostics.contains(d) {
                    diagnostics.push(d.clone());
                }
            }
            let version = version.filter(|_| file == model.0);
            let params = PublishDiagnosticsParams {
                uri: Uri(file),
                version,
                diagnostics,
            };
            let method = PublishDiagnosticsNotification::METHOD.to_string();
            (self.outgoing)(Notification::new(method, params).into());
        }
        self.files.retain(|_, files| !files.is_empty());
    }
}
