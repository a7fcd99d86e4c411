//! A client's user interface on standard input and output.

use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;

use crate::client::{Client, starting_number};
use crate::model::{ClientHandle, RequestKind};

/// Submits the commands from standard input and prints their results.
pub async fn serve(process: ClientHandle) -> Result<(), BoxError> {
    let mut client = Client::new(&process, starting_number()?)?;

    let mut commands = read_commands("`put KEY VALUE` or `get KEY`", |words| match *words {
        ["put", key, value] => Some((RequestKind::Put, key.into(), value.into())),
        ["get", key] => Some((RequestKind::Get, key.into(), "".into())),
        _ => None,
    });
    while let Some((kind, key, value)) = commands.recv().await {
        let answer = client.call(kind, &key, value).await;
        println!("{}", answer.value.as_str());
    }
    Ok(())
}
