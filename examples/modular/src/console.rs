//! A replica's user interface on standard input and output.

use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::host::unique;

use crate::consensus::ServerHandle;
use crate::node::connect;
use crate::session::Session;
use crate::store::{GET, PUT};

/// Submits the commands from standard input and prints their results.
pub async fn serve(server: ServerHandle) -> Result<(), BoxError> {
    // Each start needs a new client ID, or the store would take its commands for duplicates.
    let client = (unique()? >> 1) as i64;
    let mut session = Session::new(client, vec![connect(&server)?], 0);

    let mut commands = read_commands("`put KEY VALUE` or `get KEY`", |words| match *words {
        ["put", key, value] => Some((PUT, key.into(), value.into())),
        ["get", key] => Some((GET, key.into(), "".into())),
        _ => None,
    });
    while let Some((op, key, value)) = commands.recv().await {
        match session.call(op, &key, value).await {
            Ok(entry) => println!("{}", entry.value.as_str()),
            Err(error) => eprintln!("error: {error}"),
        }
    }
    Ok(())
}
