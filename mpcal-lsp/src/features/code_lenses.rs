//! Code lenses above the MPCal block, which check or run the model or show the generated code. A module without such a
//! block has the lenses that check it above its header.

use gen_lsp_types::{CodeLens, CodeLensParams, Command};

use super::RequestContext;
use crate::position;

/// The code lenses (clickable actions) that the editor shows above a model. Each entry is a title and the id of the
/// command to run. The editor's MPCal extension implements the commands.
const COMMANDS: [(&str, &str); 6] = [
    ("check", "mpcal.verify"),
    ("check with TLC", "mpcal.tlc"),
    ("prove", "mpcal.prove"),
    (RUN, "mpcal.run"),
    ("show PlusCal", "mpcal.showPlusCal"),
    ("show Rust", "mpcal.showRust"),
];

/// The number of entries at the start of [`COMMANDS`] that check or prove, and so apply to any specification.
const CHECK_COUNT: usize = 3;

/// The title of the code lens that runs the model's program. This lens is shown only if the model's crate has a binary
/// target.
const RUN: &str = "run";

/// Handles `textDocument/codeLens`.
pub(super) fn lenses(cx: &RequestContext<'_>, params: CodeLensParams) -> Option<Vec<CodeLens>> {
    let snapshot = cx
        .snapshot(&params.text_document.uri)
        .filter(|_| cx.has_lenses)?;
    let (at, keyword, offered) = match snapshot.is_specification() {
        true => (
            snapshot.module_keyword()?,
            "MODULE",
            &COMMANDS[..CHECK_COUNT],
        ),
        false => (
            snapshot.source.text.find("--mpcal")?,
            "--mpcal",
            &COMMANDS[..],
        ),
    };
    let range = position::range(
        &snapshot.source,
        snapshot.source.span(at..at + keyword.len()),
    );
    let arguments = Some(vec![snapshot.uri.0.clone().into()]);
    let lens = |(title, command): (&str, &str)| {
        let command = Command {
            title: title.into(),
            tooltip: None,
            command: command.into(),
            arguments: arguments.clone(),
        };
        CodeLens {
            range,
            command: Some(command),
            data: None,
        }
    };
    Some(
        offered
            .iter()
            .copied()
            .filter(|(title, _)| *title != RUN || snapshot.has_binary_target())
            .map(lens)
            .collect(),
    )
}
