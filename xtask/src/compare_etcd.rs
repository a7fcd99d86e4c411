//! `cargo xtask compare-etcd`: benchmarks raftkv against etcd, with three servers of each on the same disk.
//!
//! Both systems fsync before they respond, which is their default. `raftkv bench` measures both through etcd's API.
//! Each workload runs on one system directly after the other, so that a change in the machine's speed affects both.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;

use crate::baseline;
use crate::cluster::{Cluster, Placement, System};
use crate::repository::{cargo, run, target_directory};

/// The workloads, each with its options for `raftkv bench`.
const WORKLOADS: [(&str, &str); 9] = [
    ("put, 1 client", "--clients 1"),
    ("put, 10 clients", "--clients 10"),
    ("put, 100 clients", "--clients 100"),
    ("get, 1 client", "--mix get --keys 1000 --clients 1"),
    ("get, 10 clients", "--mix get --keys 1000 --clients 10"),
    ("get, 100 clients", "--mix get --keys 1000 --clients 100"),
    (
        "4 KiB put, 100 clients",
        "--keys 1000 --value-size 4096 --clients 100",
    ),
    (
        "watched put, 100 clients",
        "--keys 1000 --watchers 1000 --clients 100",
    ),
    ("10,000-key range, 10 clients", "--mix range --clients 10"),
];
/// The number of clients in the failover benchmark.
const FAILOVER_CLIENTS: u32 = 10;

/// The arguments of `cargo xtask compare-etcd`.
#[derive(Args)]
pub(crate) struct Arguments {
    /// The number of times that each measurement is repeated; the table shows the medians
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// The duration of each measurement, in seconds
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// The number of puts after which the servers' memory use is measured; 0 skips this measurement
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    puts: u64,
    /// The cargo profile with which raftkv is built
    #[arg(long, default_value = "release", value_parser = ["release", "dist"])]
    profile: String,
    /// Measure this raftkv binary instead of building one
    #[arg(long, value_name = "PATH", conflicts_with = "profile")]
    raftkv: Option<PathBuf>,
    /// Run only the workloads whose names start with one of these words, such as `put,get`
    #[arg(long, value_name = "WORDS", value_delimiter = ',')]
    only: Vec<String>,
}

/// A row of the table. It has etcd's value and raftkv's, for each placement of the clients.
struct Row {
    name: String,
    values: [Option<[f64; 2]>; 2],
}

/// Runs the benchmarks and prints the results as a Markdown table.
pub(crate) fn compare(arguments: &Arguments) -> Result<()> {
    let program = match &arguments.raftkv {
        Some(path) => path
            .canonicalize()
            .with_context(|| format!("cannot find {}", path.display()))?,
        None => {
            run(&mut cargo(&format!(
                "build --profile {} --package raftkv",
                arguments.profile
            )))?;
            target_directory().join(&arguments.profile).join("raftkv")
        }
    };
    let mut rounds = Vec::new();
    for round in 1..=arguments.rounds {
        eprintln!("round {round} of {}", arguments.rounds);
        rounds.push(measure(arguments, &program)?);
    }
    println!("| | etcd, leader | raftkv, leader | ratio | etcd, spread | raftkv, spread | ratio |");
    println!("| --- | --- | --- | --- | --- | --- | --- |");
    for (at, row) in rounds[0].iter().enumerate() {
        let cells = |placement: usize| {
            let of = |system: usize| {
                median(
                    rounds
                        .iter()
                        .filter_map(|rows| Some(rows[at].values[placement]?[system])),
                )
            };
            let both = of(0).zip(of(1));
            both.map_or("| |".to_owned(), |(etcd, raftkv)| {
                format!("{etcd:.1} | {raftkv:.1} | {:.2}", raftkv / etcd)
            })
        };
        println!("| {} | {} | {} |", row.name, cells(0), cells(1));
    }
    let time = Duration::from_secs(arguments.seconds.into());
    let puts = baseline::measure(true, time)?;
    let gets = baseline::measure(false, time)?;
    println!(
        "\nBaseline for one client, with only the messages and fsyncs: {puts:.0} puts or {gets:.0} gets per second."
    );
    Ok(())
}

/// Runs one round of all measurements on new clusters.
fn measure(arguments: &Arguments, program: &Path) -> Result<Vec<Row>> {
    let start = || {
        anyhow::Ok([
            Cluster::start(System::Etcd, program)?,
            Cluster::start(System::RaftkvAsEtcd, program)?,
        ])
    };
    let is_selected = |name: &str| {
        arguments.only.is_empty() || arguments.only.iter().any(|word| name.starts_with(word))
    };
    let mut clusters = start()?;
    let mut rows = Vec::new();
    for (name, options) in WORKLOADS.into_iter().filter(|(name, _)| is_selected(name)) {
        let options = format!("{options} --duration {}", arguments.seconds);
        let mut figures = Vec::new();
        for placement in [Placement::Leader, Placement::Spread] {
            figures.push(on_both(&mut clusters, |cluster| {
                let before = cluster.cpu_time()?;
                let report = cluster.bench(placement, &options).context(name)?;
                Ok([
                    report.commands_per_second,
                    report.p99 / 1e3,
                    (cluster.cpu_time()? - before) / report.commands,
                ])
            })?);
        }
        // The CPU time of reads would include the puts that create their keys.
        let count = if name.starts_with("put") { 3 } else { 2 };
        for (at, unit) in ["per second", "p99 in ms", "servers' CPU in µs"]
            .into_iter()
            .enumerate()
            .take(count)
        {
            let values =
                [0, 1].map(|placement| Some(figures[placement].map(|of_system| of_system[at])));
            rows.push(Row {
                name: format!("{name}: {unit}"),
                values,
            });
        }
    }
    let pauses = on_both(&mut clusters, |cluster| {
        cluster.kill_leader(FAILOVER_CLIENTS)
    })?;
    rows.push(Row {
        name: "pause after `kill -9` of the leader, in ms".to_owned(),
        values: [None, Some(pauses)],
    });
    drop(clusters);
    if arguments.puts > 0 {
        let memory = on_both(&mut start()?, |cluster| {
            cluster.bench(
                Placement::Spread,
                &format!(
                    "--clients 100 --duration 3600 --commands {}",
                    arguments.puts
                ),
            )?;
            cluster.memory()
        })?;
        let name = format!("a server's memory after {} puts, in MiB", arguments.puts);
        rows.push(Row {
            name,
            values: [None, Some(memory)],
        });
    }
    Ok(rows)
}

/// Measures etcd's cluster and then raftkv's.
fn on_both<T>(
    [etcd, raftkv]: &mut [Cluster; 2],
    measure: impl Fn(&mut Cluster) -> Result<T>,
) -> Result<[T; 2]> {
    Ok([
        measure(etcd).context("etcd")?,
        measure(raftkv).context("raftkv")?,
    ])
}

fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}
