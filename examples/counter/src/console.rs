//! A server's user interface on standard input and output.

use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::value::Data;

use crate::model::{Change, ChangeKind, ServerHandle};
use crate::server::Page;

/// Applies the commands from standard input, and prints the page whenever it changes.
pub async fn serve(server: ServerHandle) -> Result<(), BoxError> {
    let mut page = Page::new(&server)?;
    let mut commands = read_commands("`look`, `vote 1`, `vote -1` or `label KEY TEXT`", |words| {
        let (kind, by, key, text) = match *words {
            ["look"] => (ChangeKind::Look, 0, "", ""),
            ["vote", by @ ("1" | "-1")] => (ChangeKind::Vote, by.parse().ok()?, "", ""),
            ["label", key, text] => (ChangeKind::Label, 0, key, text),
            _ => return None,
        };
        Some(Change {
            kind,
            by,
            key: key.into(),
            text: text.into(),
        })
    });
    loop {
        tokio::select! {
            Some(change) = commands.recv() => page.changes.send(change).await,
            seen = page.next() => println!("{}", seen.to_value()),
        }
    }
}
