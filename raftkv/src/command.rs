//! The client subcommands, such as `get`, `put`, `watch`, `status` and `members`. Each prints text or JSON.

use std::io::Write;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use raftkv::client::{Client, Entry, Error};
use raftkv::config;
use raftkv::model::Wish;
use raftkv::wire::{ClientRequest, Status};
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::NO_SUCH_KEY;
use crate::client_arguments::Connection;

/// Connects to the cluster that the command-line options describe.
pub(crate) async fn client(connection: &Connection) -> Result<Client> {
    let endpoints: Vec<_> = connection
        .endpoints
        .iter()
        .map(|text| text.parse())
        .collect::<Result<_, _>>()?;
    let secret = connection
        .secret_file
        .as_deref()
        .map(config::secret)
        .transpose()?;
    Ok(Client::discover(&endpoints, secret, connection.timeout).await?)
}

/// Prints the value of `key`. Returns the exit code `NO_SUCH_KEY` if the key does not exist.
pub(crate) async fn get(connection: &Connection, key: &str) -> Result<ExitCode> {
    let found = client(connection).await?.get(key).await?;
    Ok(print_entry(connection, key, found.as_ref()))
}

/// Writes `value` to `key` and prints the key's new version.
pub(crate) async fn put(connection: &Connection, key: &str, value: &str) -> Result<()> {
    let version = client(connection).await?.put(key, value).await?;
    if connection.json {
        say!("{}", json!({ "key": key, "version": version }));
    } else {
        say!("version {version}");
    }
    Ok(())
}

/// Deletes `key` and prints its previous value. Returns the exit code `NO_SUCH_KEY` if the key did not exist.
pub(crate) async fn delete(connection: &Connection, key: &str) -> Result<ExitCode> {
    let previous = client(connection).await?.delete(key).await?;
    Ok(print_entry(connection, key, previous.as_ref()))
}

/// Prints the changes to a key or key prefix as they happen. Returns only on an error.
pub(crate) async fn watch(
    connection: &Connection,
    key: &str,
    prefix: bool,
    since: i64,
) -> Result<()> {
    let client = client(connection).await?;
    let mut watcher = if prefix {
        client.watch_prefix(key, since)
    } else {
        client.watch(key, since)
    };
    loop {
        for event in watcher.next().await? {
            if connection.json {
                say!("{}", json!(event));
                continue;
            }
            match event.after {
                Some(entry) => say!("{} put {} {}", event.revision, event.key, entry.value),
                None => say!("{} delete {}", event.revision, event.key),
            }
        }
    }
}

fn print_entry(connection: &Connection, key: &str, entry: Option<&Entry>) -> ExitCode {
    match entry {
        Some(entry) if connection.json => {
            say!(
                "{}",
                json!({ "key": key, "value": entry.value, "version": entry.version })
            );
        }
        Some(entry) => say!("{}", entry.value),
        None => {
            eprintln!("the key {key:?} does not exist");
            return ExitCode::from(NO_SUCH_KEY);
        }
    }
    ExitCode::SUCCESS
}

/// Prints the status of each server.
pub(crate) async fn status(connection: &Connection) -> Result<()> {
    let client = client(connection).await?;
    let all = client.status().await;
    if connection.json {
        let shown = all.iter().map(|(id, status)| match status {
            Ok(status) => json!(status),
            Err(error) => json!({ "server": id, "error": error.to_string() }),
        });
        say!("{}", json!(shown.collect::<Vec<_>>()));
        return Ok(());
    }
    for (id, status) in all {
        let address = address(&client, id);
        match status {
            Ok(Status {
                server,
                leader,
                term,
                last,
                snapshot,
                ..
            }) => {
                let role = match leader {
                    // A server without a cluster file presents itself as server 1, whatever its member id.
                    Some(leader) if leader == server => "leads".to_owned(),
                    Some(leader) if server != id => format!("follows member {leader:x}"),
                    Some(leader) => format!("follows {leader}"),
                    None => "knows no leader".to_owned(),
                };
                say!(
                    "server {id} on {address} {role} in term {term}: entry {last}, snapshot at {snapshot}"
                );
            }
            Err(error) => say!("server {id} on {address} does not answer: {error}"),
        }
    }
    Ok(())
}

/// Formats the client address of `server` for display.
fn address(client: &Client, server: i64) -> String {
    client
        .addresses()
        .get(&server)
        .map_or_else(|| "an unknown address".to_owned(), ToString::to_string)
}

/// Polls the servers until one reports that it is the leader, and returns that server's status. If several servers
/// claim to be the leader, picks the one with the highest term.
async fn wait_for_leader(client: &Client) -> Result<Status> {
    loop {
        let all = client.status().await;
        let leads = |status: &Status| status.leader == Some(status.server);
        if let Some(leader) = all
            .into_values()
            .flatten()
            .filter(leads)
            .max_by_key(|status| status.term)
        {
            return Ok(leader);
        }
        sleep(Duration::from_millis(50)).await;
    }
}

/// Adds or removes a member if requested, then prints the voting members.
pub(crate) async fn members(
    connection: &Connection,
    add: Option<i64>,
    remove: Option<i64>,
) -> Result<()> {
    let client = client(connection).await?;
    let done = async {
        if let Some(server) = add.or(remove) {
            ensure!(
                client.addresses().contains_key(&server),
                "the configuration has no server {server}"
            );
            change_membership(&client, server, add.is_some()).await?;
        }
        wait_for_leader(&client).await
    };
    let leader = timeout(connection.timeout, done)
        .await
        .map_err(|_| Error::TimedOut)??;
    if connection.json {
        say!(
            "{}",
            json!({ "members": leader.members, "leader": leader.server })
        );
    } else {
        for id in leader.members {
            let leads = if id == leader.server {
                ", which leads"
            } else {
                ""
            };
            say!("server {id} on {}{leads}", address(&client, id));
        }
    }
    Ok(())
}

/// Adds `server` to the cluster if `joins` is `true`, and removes it otherwise. Returns once the change is committed.
///
/// The request is resent in a loop, because the leader accepts no membership change while an earlier one is
/// uncommitted.
async fn change_membership(client: &Client, server: i64, joins: bool) -> Result<()> {
    loop {
        let status = wait_for_leader(client).await?;
        if status.members.contains(&server) == joins {
            // The change is in the leader's log. It is committed once a later entry of the same leader is committed.
            commit_barrier(client).await?;
            let now = wait_for_leader(client).await?;
            if (now.server, now.term, &now.members) == (status.server, status.term, &status.members)
            {
                return Ok(());
            }
            continue;
        }
        if status.server == server {
            bail!(
                "cannot remove server {server} because it is the leader; run `raftkv transfer` first"
            );
        }
        client
            .send_request(
                status.server,
                ClientRequest::Change(Wish {
                    server,
                    decides: joins,
                }),
            )
            .await
            .with_context(|| format!("the leader, server {}, does not respond", status.server))?;
        sleep(Duration::from_millis(200)).await;
    }
}

/// Waits until the entries that are already in the leader's log have been committed.
///
/// It does so by committing one more entry that changes nothing: the deletion of a random key that does not exist.
async fn commit_barrier(client: &Client) -> Result<()> {
    let key = format!("raftkv/barrier/{:x}", mpcal_runtime::host::unique()?);
    client.delete(&key).await?;
    Ok(())
}

/// Transfers leadership to another server and prints the new leader.
pub(crate) async fn transfer(connection: &Connection) -> Result<()> {
    let client = client(connection).await?;
    let done = async {
        let before = wait_for_leader(&client).await?;
        loop {
            client
                .send_request(before.server, ClientRequest::Transfer)
                .await
                .with_context(|| {
                    format!("the leader, server {}, does not respond", before.server)
                })?;
            sleep(Duration::from_millis(50)).await;
            let now = wait_for_leader(&client).await?;
            if now.server != before.server {
                return anyhow::Ok(now.server);
            }
        }
    };
    let leader = timeout(connection.timeout, done)
        .await
        .map_err(|_| Error::TimedOut)??;
    if connection.json {
        say!("{}", json!({ "leader": leader }));
    } else {
        say!("server {leader} leads");
    }
    Ok(())
}
