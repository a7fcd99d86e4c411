//! A replica's user interface on standard input and output.

use anyhow::Result;
use loopback::read_commands;

use crate::model::RequestKind;
use crate::replica::Store;

/// Submits the commands from standard input and prints their results.
pub async fn serve(store: &Store) -> Result<()> {
    let mut commands = read_commands("`put KEY VALUE` or `get KEY`", |words| match *words {
        ["put", key, value] => Some((RequestKind::Put, key.into(), value.into())),
        ["get", key] => Some((RequestKind::Get, key.into(), "".into())),
        _ => None,
    });
    while let Some((kind, key, value)) = commands.recv().await {
        match store.call(kind, key, value).await {
            Ok(answer) => println!("{}", answer.as_str()),
            Err(error) => eprintln!("error: {error}"),
        }
    }
    std::future::pending().await
}
