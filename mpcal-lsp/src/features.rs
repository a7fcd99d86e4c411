//! The request handlers, one file per LSP feature, with the table that dispatches requests to them and the capabilities
//! that the server advertises.

mod code_actions;
mod code_lenses;
mod completion;
pub(crate) mod diagnostics;
mod folding;
mod formatting;
mod hover;
mod inlay_hints;
mod navigation;
mod output;
mod rename;
mod semantic_tokens;
mod symbols;

use gen_lsp_types::{
    CodeActionRequest, CodeLensOptions, CodeLensRequest, CompletionOptions, CompletionRequest,
    DefinitionRequest, DocumentFormattingRequest, DocumentHighlightRequest, DocumentSymbolRequest,
    FoldingRangeRequest, HoverRequest, InlayHintRequest, LspRequestMethod, Position,
    PrepareRenameRequest, ReferencesRequest, RenameOptions, RenameRequest, Request as TypedRequest,
    SemanticTokensRequest, ServerCapabilities, TextDocumentPositionParams, TextDocumentSyncKind,
    Uri, WorkspaceSymbolRequest,
};
use lsp_server::{ErrorCode, Request};
use serde_json::Value;

use crate::documents::Documents;
use crate::position;
use crate::snapshot::Snapshot;

/// The server state that request handlers can read.
pub(crate) struct RequestContext<'a> {
    pub documents: &'a Documents,
    pub has_lenses: bool,
}

/// The result of a request as JSON, or an LSP error code and message.
pub(crate) type HandlerResult = Result<Value, (ErrorCode, String)>;

/// Dispatches a request to the handler for its method. Returns a `MethodNotFound` error if there is no such handler.
pub(crate) fn dispatch(cx: &RequestContext<'_>, request: &Request) -> HandlerResult {
    let mut dispatcher = Dispatcher {
        cx,
        request,
        result: None,
    };
    dispatcher
        .on::<HoverRequest>(hover::hover)
        .on::<DefinitionRequest>(navigation::definition)
        .on::<ReferencesRequest>(navigation::references)
        .on::<DocumentHighlightRequest>(navigation::highlights)
        .on::<PrepareRenameRequest>(rename::prepare)
        .try_on::<RenameRequest>(rename::rename)
        .on::<DocumentSymbolRequest>(symbols::document_symbols)
        .on::<WorkspaceSymbolRequest>(symbols::workspace_symbols)
        .on::<FoldingRangeRequest>(folding::ranges)
        .on::<SemanticTokensRequest>(semantic_tokens::tokens)
        .on::<CompletionRequest>(completion::complete)
        .on::<DocumentFormattingRequest>(formatting::format)
        .on::<InlayHintRequest>(inlay_hints::hints)
        .on::<CodeLensRequest>(code_lenses::lenses)
        .on::<CodeActionRequest>(code_actions::code_actions)
        .on::<output::OutputRequest>(output::output);
    let unknown = || {
        Err((
            ErrorCode::MethodNotFound,
            format!("unknown request method `{}`", request.method),
        ))
    };
    dispatcher.result.unwrap_or_else(unknown)
}

/// Returns the capabilities that the server advertises in its `initialize` response.
pub(crate) fn capabilities(has_lenses: bool) -> ServerCapabilities {
    let triggers = ["!", ":", "$"].map(str::to_owned).to_vec();
    ServerCapabilities {
        text_document_sync: Some(TextDocumentSyncKind::Incremental.into()),
        hover_provider: Some(true.into()),
        definition_provider: Some(true.into()),
        references_provider: Some(true.into()),
        document_highlight_provider: Some(true.into()),
        rename_provider: Some(
            RenameOptions {
                prepare_provider: Some(true),
                ..RenameOptions::default()
            }
            .into(),
        ),
        document_symbol_provider: Some(true.into()),
        workspace_symbol_provider: Some(true.into()),
        folding_range_provider: Some(true.into()),
        semantic_tokens_provider: Some(semantic_tokens::options().into()),
        completion_provider: Some(CompletionOptions {
            trigger_characters: Some(triggers),
            ..CompletionOptions::default()
        }),
        document_formatting_provider: Some(true.into()),
        inlay_hint_provider: Some(true.into()),
        code_lens_provider: has_lenses.then(CodeLensOptions::default),
        code_action_provider: Some(true.into()),
        ..ServerCapabilities::default()
    }
}

/// A helper that routes an LSP request to the handler for its method. Handlers are offered one by one, and the result
/// of the first that matches is stored.
struct Dispatcher<'a> {
    cx: &'a RequestContext<'a>,
    request: &'a Request,
    result: Option<HandlerResult>,
}

impl Dispatcher<'_> {
    /// Offers the request being dispatched to `handler`, which handles LSP requests of type `R`. If the request has
    /// that type and has not been handled yet, calls `handler` and stores its result. Returns `self` for chaining.
    fn on<R: TypedRequest>(
        &mut self,
        handler: fn(&RequestContext<'_>, R::Params) -> R::Result,
    ) -> &mut Self {
        self.try_on::<R>(|cx, params| Ok(handler(cx, params)))
    }

    /// Offers the request like [`on`](Self::on), to a handler that can fail with a message for the user.
    fn try_on<R: TypedRequest>(
        &mut self,
        handler: impl FnOnce(&RequestContext<'_>, R::Params) -> Result<R::Result, String>,
    ) -> &mut Self {
        if self.result.is_none() && R::METHOD == LspRequestMethod::from(&*self.request.method) {
            let invalid = |error: serde_json::Error| (ErrorCode::InvalidParams, error.to_string());
            let result = serde_json::from_value(self.request.params.clone())
                .map_err(invalid)
                .and_then(|params| {
                    handler(self.cx, params).map_err(|message| (ErrorCode::RequestFailed, message))
                })
                .and_then(|result| serde_json::to_value(result).map_err(invalid));
            self.result = Some(result);
        }
        self
    }
}

impl<'a> RequestContext<'a> {
    fn snapshot(&self, uri: &Uri) -> Option<&'a Snapshot> {
        self.documents.get(uri).map(|s| &**s)
    }

    /// Returns the snapshot and the byte offset that a request refers to, or `None` if the document is not open.
    fn at(&self, params: &TextDocumentPositionParams) -> Option<(&'a Snapshot, u32)> {
        let snapshot = self.snapshot(&params.text_document.uri)?;
        Some((
            snapshot,
            position::offset(&snapshot.source, params.position),
        ))
    }
}

/// The position of the first character of a document.
const START: Position = Position {
    line: 0,
    character: 0,
};
