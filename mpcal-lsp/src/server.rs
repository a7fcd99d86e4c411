//! The main loop of the server: the LSP lifecycle, request cancellation, and the dispatch of requests and
//! notifications.

use std::collections::VecDeque;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use gen_lsp_types::{
    DidChangeTextDocumentParams, DidChangeWatchedFilesParams, DidCloseTextDocumentParams,
    DidOpenTextDocumentParams, InitializeParams, InitializeResult, LspNotificationMethod,
    ServerInfo,
};
use lsp_server::{ErrorCode, Message, Notification, Request, RequestId, Response};
use serde_json::Value;

use crate::diagnostics_worker::DiagnosticsWorker;
use crate::documents::Documents;
use crate::features;
use crate::settings::Settings;
use crate::snapshot::Snapshot;
use crate::transport::Outgoing;
use crate::watchers;

/// The maximum number of queued messages that the server scans for a cancellation. Before the server handles a request,
/// it looks ahead in the queue for a `$/cancelRequest` that cancels that request.
const MAX_LOOKAHEAD: usize = 1000;

/// A language server session with one editor.
pub struct Server {
    documents: Documents,
    worker: DiagnosticsWorker,
    outgoing: Outgoing,
    /// `true` if the server should offer code lenses (clickable actions such as "check" above a model). The lenses work
    /// only in an editor that implements their commands.
    has_lenses: bool,
    /// The request that registers file watchers, held until the editor sends `initialized`.
    registration: Option<Request>,
    state: Lifecycle,
}

/// A phase of the LSP lifecycle, which advances with the `initialize` and `shutdown` requests.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lifecycle {
    New,
    Running,
    ShutDown,
}

impl Server {
    /// Creates a server with no open documents, and starts its diagnostics thread. The server calls `outgoing`, from
    /// either thread, with each message for the editor.
    #[must_use]
    pub fn new(mut settings: Settings, outgoing: Outgoing) -> Self {
        // The editor identifies files by absolute paths, so the configured paths must be absolute to match.
        for path in settings
            .include
            .iter_mut()
            .chain(&mut settings.configuration)
        {
            *path = std::path::absolute(&path).unwrap_or_else(|_| path.clone());
        }
        let documents = Documents::new(settings);
        let worker = DiagnosticsWorker::start(outgoing.clone());
        Self {
            documents,
            worker,
            outgoing,
            has_lenses: false,
            registration: None,
            state: Lifecycle::New,
        }
    }

    /// Handles messages until the editor sends `exit` or the `incoming` channel is closed.
    ///
    /// # Errors
    /// Returns `Err` if the editor exits or closes the connection without a `shutdown` request.
    pub fn serve(mut self, incoming: &Receiver<Message>) -> io::Result<()> {
        let mut queue = VecDeque::new();
        loop {
            if queue.is_empty() {
                let Ok(message) = incoming.recv() else {
                    return self.exit_result("closed the connection");
                };
                queue.push_back(message);
            }
            let capacity = MAX_LOOKAHEAD.saturating_sub(queue.len());
            queue.extend(incoming.try_iter().take(capacity));
            match queue.pop_front() {
                Some(Message::Notification(n)) if n.method == "exit" => {
                    return self.exit_result("sent `exit`");
                }
                Some(Message::Notification(n)) => self.handle_notification(n),
                Some(Message::Request(request)) => {
                    let response = match is_cancelled(&request.id, &queue) {
                        true => error_response(
                            request.id,
                            ErrorCode::RequestCanceled,
                            "the editor cancelled the request",
                        ),
                        false => self.handle_request(request),
                    };
                    (self.outgoing)(response.into());
                }
                // The only request that the server sends registers file watchers. They are optional, so the response is
                // ignored.
                Some(Message::Response(_)) | None => {}
            }
        }
    }

    fn exit_result(&self, event: &str) -> io::Result<()> {
        match self.state {
            Lifecycle::ShutDown => Ok(()),
            Lifecycle::New | Lifecycle::Running => Err(io::Error::other(format!(
                "the editor {event} without `shutdown`"
            ))),
        }
    }

    fn handle_request(&mut self, request: Request) -> Response {
        let id = request.id.clone();
        match (&*request.method, self.state) {
            ("initialize", Lifecycle::New) => {
                match serde_json::from_value::<InitializeParams>(request.params.clone()) {
                    Ok(params) => {
                        self.registration =
                            watchers::registration(&request.params, self.documents.settings());
                        self.initialize(id, params)
                    }
                    Err(error) => error_response(id, ErrorCode::InvalidParams, &error.to_string()),
                }
            }
            (_, Lifecycle::New) => error_response(
                id,
                ErrorCode::ServerNotInitialized,
                &format!("received `{}` before `initialize`", request.method),
            ),
            ("shutdown", _) => {
                self.state = Lifecycle::ShutDown;
                Response::new_ok(id, Value::Null)
            }
            (_, Lifecycle::ShutDown) => error_response(
                id,
                ErrorCode::InvalidRequest,
                &format!("received `{}` after `shutdown`", request.method),
            ),
            ("initialize", Lifecycle::Running) => error_response(
                id,
                ErrorCode::InvalidRequest,
                "the server is already initialized",
            ),
            (_, Lifecycle::Running) => {
                let context = features::RequestContext {
                    documents: &self.documents,
                    has_lenses: self.has_lenses,
                };
                // A compiler panic fails only this request, not the whole server.
                match catch_unwind(AssertUnwindSafe(|| features::dispatch(&context, &request))) {
                    Ok(Ok(value)) => Response::new_ok(id, value),
                    Ok(Err((code, message))) => error_response(id, code, &message),
                    Err(_) => error_response(
                        id,
                        ErrorCode::InternalError,
                        &format!(
                            "internal error in `{}`: please report this bug in mpcal-build",
                            request.method
                        ),
                    ),
                }
            }
        }
    }

    fn initialize(&mut self, id: RequestId, params: InitializeParams) -> Response {
        self.has_lenses = params
            .initialization_options
            .is_some_and(|o| o["lenses"] == true);
        self.state = Lifecycle::Running;
        let info = ServerInfo {
            name: "mpcal-build".into(),
            version: Some(env!("CARGO_PKG_VERSION").into()),
        };
        let capabilities = features::capabilities(self.has_lenses);
        Response::new_ok(
            id,
            InitializeResult {
                capabilities,
                server_info: Some(info),
            },
        )
    }

    fn handle_notification(&mut self, notification: Notification) {
        if self.state != Lifecycle::Running {
            return;
        }
        let Notification { method, params } = notification;
        let changed = match LspNotificationMethod::from(&*method) {
            LspNotificationMethod::Initialized => {
                self.registration
                    .take()
                    .into_iter()
                    .for_each(|request| (self.outgoing)(request.into()));
                None
            }
            LspNotificationMethod::TextDocumentDidOpen => {
                parse_params(params).map(|p: DidOpenTextDocumentParams| {
                    let document = p.text_document;
                    self.documents
                        .put(document.uri, document.version, document.text)
                })
            }
            LspNotificationMethod::TextDocumentDidChange => {
                parse_params(params).map(|p: DidChangeTextDocumentParams| {
                    let document = p.text_document;
                    self.documents.change(
                        document.text_document_identifier.uri,
                        document.version,
                        p.content_changes,
                    )
                })
            }
            LspNotificationMethod::TextDocumentDidClose => {
                parse_params(params).map(|p: DidCloseTextDocumentParams| {
                    self.worker.clear(p.text_document.uri.clone());
                    self.documents.close(&p.text_document.uri)
                })
            }
            LspNotificationMethod::WorkspaceDidChangeWatchedFiles => {
                parse_params(params).map(|p: DidChangeWatchedFilesParams| {
                    p.changes
                        .iter()
                        .flat_map(|change| self.documents.invalidate(&change.uri))
                        .collect()
                })
            }
            _ => None,
        };
        changed
            .into_iter()
            .flatten()
            .for_each(|snapshot: Arc<Snapshot>| self.worker.check(snapshot));
    }
}

/// Deserializes the parameters of a notification. Logs an error and returns `None` if they are invalid.
fn parse_params<T: for<'de> serde::Deserialize<'de>>(params: Value) -> Option<T> {
    serde_json::from_value(params)
        .map_err(|error| {
            crate::transport::log(format_args!(
                "error: ignoring a notification with invalid parameters: {error}"
            ))
        })
        .ok()
}

/// Returns `true` if one of the `later` messages cancels the request `id`.
fn is_cancelled(id: &RequestId, later: &VecDeque<Message>) -> bool {
    later.iter().any(|m| match m {
        Message::Notification(n) if n.method == "$/cancelRequest" => {
            serde_json::from_value::<RequestId>(n.params["id"].clone())
                .is_ok_and(|cancelled| cancelled == *id)
        }
        _ => false,
    })
}

fn error_response(id: RequestId, code: ErrorCode, message: &str) -> Response {
    Response::new_err(id, code as i32, message.to_owned())
}
