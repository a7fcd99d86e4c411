//! The built-in workload and its command line.
//!
//! By default, the program runs all desks in one process, with visitors who often sign more than once. `nested ID` runs
//! one desk and reads names from standard input.

pub mod visitors;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::{Parser, value_parser};
use loopback::read_commands;
use mpcal_runtime::value::Str;

use self::visitors::Visitors;
use crate::desk::{DESKS, describe, sign};
use crate::petition::DeskHandle;

/// Run a petition that can be signed at three desks, over TCP on loopback
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
struct Arguments {
    /// Run only this desk, and sign with each name read from standard input
    #[arg(value_parser = value_parser!(i64).range(1..=DESKS))]
    desk: Option<i64>,

    /// Number of visits
    #[arg(long, value_name = "N", default_value_t = 600, value_parser = value_parser!(u32).range(1..=1_000_000))]
    visits: u32,

    /// Number of distinct names; by default a third of the visits
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=1_000_000))]
    names: Option<u64>,

    /// Directory for the desks' signatures; by default a temporary directory
    #[arg(long, value_name = "DIRECTORY")]
    data: Option<PathBuf>,

    /// Desk 1's port on 127.0.0.1; the other desks use the following ports
    #[arg(long, value_name = "PORT", default_value_t = 8800, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        desk,
        visits,
        names,
        data,
        base_port,
    } = Arguments::parse();
    let temporary = tempfile::tempdir()?;
    let data = data.unwrap_or_else(|| temporary.path().to_owned());
    let (deployment, cluster) = describe(base_port)?;
    let mut nodes = loopback::launch(&deployment, cluster.data(data), desk).await?;
    if let Some(id) = desk {
        return nodes
            .run_during(serve_stdin(nodes.process(id)?))
            .await
            .map(drop);
    }
    let names = names.unwrap_or(u64::from(visits) / 3 + 1);
    let started = Instant::now();
    let visitors = Visitors::new(visits as usize, names, 3);
    let visit = |id| {
        nodes
            .process(id)
            .map(|desk| visitors.visit(desk, Duration::ZERO))
    };
    let first = visit(1)?;
    let second = visit(2)?;
    let third = visit(3)?;
    nodes
        .watch(async { tokio::try_join!(first, second, third) })
        .await?;
    let seconds = started.elapsed().as_secs_f64();
    let count = visitors
        .agreed_count()
        .context("the desks report different counts")?;
    println!(
        "{visits} visits in {seconds:.2} s, {:.0} a second",
        f64::from(visits) / seconds
    );
    println!("every desk has the same {count} signatures: nobody was counted twice");
    Ok(())
}

/// Signs the petition with each name read from standard input.
async fn serve_stdin(desk: DeskHandle) -> Result<()> {
    let mut commands = read_commands("a name without spaces", |words| {
        <[&str; 1]>::try_from(words)
            .ok()
            .map(|[name]| Str::from(name))
    });
    while let Some(name) = commands.recv().await {
        println!("{} have signed", sign(&desk, name).await?);
    }
    std::future::pending().await
}
