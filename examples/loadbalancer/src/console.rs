//! A client's user interface on standard input and output.

use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;

use crate::model::ClientHandle;
use crate::nodes::fetch;

/// Downloads and prints each file that is named on standard input.
pub async fn serve(client: ClientHandle) -> Result<(), BoxError> {
    let mut commands = read_commands("the name of a file, without spaces", |words| {
        <[&str; 1]>::try_from(words)
            .ok()
            .map(|[name]| name.to_owned())
    });
    while let Some(name) = commands.recv().await {
        match fetch(&client, &name).await {
            Ok(content) => println!("{}", String::from_utf8_lossy(&content)),
            Err(error) => eprintln!("{error}"),
        }
    }
    Ok(())
}
