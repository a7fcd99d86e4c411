//! A web page's view count, vote total and labels, replicated across servers as CRDTs (conflict-free replicated data
//! types).
//!
//! By default, the program measures how quickly the servers converge. `counter ID` runs one server and reads commands
//! from standard input.

mod measure;
mod server;
#[cfg(test)]
mod simulated;

use anyhow::Result;
use clap::{value_parser, Parser};
use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::value::Data;

use crate::model::{Change, ChangeKind, ServerHandle};
use crate::server::Page;

/// The code generated from `counter.tla`.
mod model {
    mpcal_runtime::include_model!("counter");
}

/// Replicate two CRDT counters and a map over TCP on loopback, and measure how quickly the servers converge
#[derive(Parser)]
struct Arguments {
    /// Run only this server (IDs start at 1) and read commands from standard input: `look`, `vote 1`, `vote -1`,
    /// `label KEY TEXT`
    #[arg(value_parser = value_parser!(i64).range(1..=9))]
    server: Option<i64>,

    /// Number of servers
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(i64).range(1..=9))]
    servers: i64,

    /// Number of changes in the latency test, and per server in the throughput test
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = value_parser!(i64).range(1..=1_000_000))]
    changes: i64,

    /// Server 1's port on 127.0.0.1; the other servers use the following ports
    #[arg(long, value_name = "PORT", default_value_t = 8300, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

#[tokio::main]
async fn main() -> Result<()> {
    let Arguments {
        server,
        servers,
        changes,
        base_port,
    } = Arguments::parse();
    let deployment = server::deployment(servers, false);
    let cluster = server::cluster(&deployment, base_port)?;
    if let Some(id) = server {
        loopback::launch(&deployment.serve_server(serve_stdin), cluster, Some(id))
            .await?
            .run()
            .await?;
        return Ok(());
    }
    let mut running = loopback::launch(&deployment, cluster, None).await?;
    let pages = running
        .processes()
        .iter()
        .map(Page::new)
        .collect::<Result<_, _>>()?;
    running.watch(measure::run(pages, changes)).await
}

/// Applies the commands from standard input, and prints the page whenever it changes.
async fn serve_stdin(server: ServerHandle) -> Result<(), BoxError> {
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
