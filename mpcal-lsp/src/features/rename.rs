//! Renaming of a declaration and all its references, across modules.

use std::collections::HashMap;

use gen_lsp_types::{
    PrepareRenameParams, PrepareRenameResult, RenameParams, TextEdit, Uri, WorkspaceEdit,
};
use mpcal_compiler::names::{DeclarationId, Kind, Meaning};

use super::navigation::{declarations, in_dependents};
use super::RequestContext;
use crate::position;
use crate::snapshot::Snapshot;

/// Handles `textDocument/prepareRename`. Returns `None` if the name at the cursor cannot be renamed.
pub(super) fn prepare(
    cx: &RequestContext<'_>,
    params: PrepareRenameParams,
) -> Option<PrepareRenameResult> {
    let (snapshot, at) = cx.at(&params.text_document_position_params)?;
    related(snapshot, declarations(snapshot, at))?;
    let span = snapshot.compilation().names().at(at).first()?.span;
    Some(position::range(&snapshot.source, span).into())
}

/// Handles `textDocument/rename`. Returns `None` if the name cannot be renamed or the new name is not an identifier.
pub(super) fn rename(cx: &RequestContext<'_>, params: RenameParams) -> Option<WorkspaceEdit> {
    let (snapshot, at) = cx.at(&params.text_document_position_params)?;
    let is_name = params
        .new_name
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || c == '_')
        && params.new_name.contains(|c: char| c.is_ascii_alphabetic());
    let mut changes: HashMap<Uri, Vec<TextEdit>> = HashMap::new();
    let mut add_edits = |snapshot: &Snapshot, ids: &[DeclarationId]| {
        let names = snapshot.compilation().names();
        for span in ids.iter().flat_map(|id| names.mentions_of(*id)) {
            let location = position::location(snapshot, span)?;
            let edit = TextEdit {
                range: location.range,
                new_text: params.new_name.clone(),
            };
            let edits = changes.entry(location.uri).or_default();
            if !edits.contains(&edit) {
                edits.push(edit);
            }
        }
        Some(())
    };
    let ids = related(snapshot, declarations(snapshot, at)).filter(|_| is_name)?;
    add_edits(snapshot, &ids)?;
    for (other, other_ids) in in_dependents(cx, snapshot, &ids) {
        if !other_ids.is_empty() {
            add_edits(&other, &related(&other, other_ids)?)?;
        }
    }
    Some(WorkspaceEdit {
        changes: Some(changes),
        ..WorkspaceEdit::default()
    })
}

/// Extends `ids` with all other declarations that must be renamed at the same time. This is needed because one name in
/// a macro body can refer to a different variable at each call of the macro.
///
/// Returns `None` if `ids` is empty or if one of the declarations cannot be renamed. Declarations that are built into
/// the compiler cannot be renamed, and neither can modules, because a module's name is also its file name.
fn related(snapshot: &Snapshot, mut ids: Vec<DeclarationId>) -> Option<Vec<DeclarationId>> {
    let names = snapshot.compilation().names();
    let mut next = 0;
    while let Some(id) = ids.get(next).copied() {
        next += 1;
        for span in names.mentions_of(id) {
            for m in names.at(span.start).iter().filter(|m| m.span == span) {
                if let Meaning::Declared(other) = m.meaning {
                    if !ids.contains(&other) {
                        ids.push(other);
                    }
                }
            }
        }
    }
    let is_renamable = |id: &DeclarationId| {
        let d = &names.declarations[*id];
        d.kind != Kind::Module
            && names.imported(d).is_none()
            && position::location(snapshot, d.span).is_some()
    };
    (!ids.is_empty() && ids.iter().all(is_renamable)).then_some(ids)
}
