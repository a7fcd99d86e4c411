//! raftkv beside etcd: the same load on three servers of each, in turn, on the same disk.
//!
//! Both flush before they answer, as they do by default. `raftkv bench` measures both over the API of etcd, and raftkv over its
//! own protocol, too; all of it goes into one table, with what bounds it: processor time, and for a lone client the
//! bare messages and flushes.

use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;

use crate::cluster::{Cluster, System};
use crate::floor;
use crate::repository::{cargo, run};

/// In the order of the table.
const SYSTEMS: [System; 3] = [System::Etcd, System::RaftkvAsEtcd, System::Raftkv];
/// How much at once.
const CLIENTS: [u32; 4] = [1, 10, 50, 100];
/// Clients while the leader is killed, and while many puts fill the memory.
const SOME: u32 = 10;
const MANY: u32 = 100;

/// How much to measure.
#[derive(Args)]
pub struct Arguments {
    /// How often everything is measured; the table has the medians
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// How long each measurement takes
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// After how many puts to look at the memory of the servers; 0 leaves that out
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    puts: u64,
}

/// One measured value, and the row of the table it belongs to.
struct Figure {
    row: String,
    value: f64,
}

/// Measures, and prints the table.
pub fn compare(arguments: &Arguments) -> Result<()> {
    run(&mut cargo("build --profile dist --package raftkv"))?;
    let mut rounds = [Vec::new(), Vec::new(), Vec::new()];
    for round in 1..=arguments.rounds {
        for (system, rounds) in SYSTEMS.into_iter().zip(&mut rounds) {
            eprintln!("round {round} of {}: {}", arguments.rounds, system.name());
            rounds.push(measure(system, arguments).with_context(|| system.name())?);
        }
    }
    let [etcd, as_etcd, own] = rounds.map(|rounds| medians(&rounds));
    println!("| | {} | {} | ratio | {} | ratio |", SYSTEMS[0].name(), SYSTEMS[1].name(), SYSTEMS[2].name());
    println!("| --- | --- | --- | --- | --- | --- |");
    for ((etcd, as_etcd), own) in etcd.iter().zip(&as_etcd).zip(&own) {
        let beside = |figure: &Figure| format!("{:.1} | {:.2}", figure.value, figure.value / etcd.value);
        println!("| {} | {:.1} | {} | {} |", etcd.row, etcd.value, beside(as_etcd), beside(own));
    }
    let time = Duration::from_secs(arguments.seconds.into());
    let (puts, gets) = (floor::measure(true, time)?, floor::measure(false, time)?);
    println!(
        "\nWith nothing but the messages and flushes, a lone client makes {puts:.0} puts or {gets:.0} gets a second."
    );
    Ok(())
}

/// What is found of one system in one round.
fn measure(system: System, arguments: &Arguments) -> Result<Vec<Figure>> {
    let (mut cluster, mut figures) = (Cluster::start(system)?, Vec::new());
    let mut note = |row: String, value: f64| figures.push(Figure { row, value });
    for mix in ["put", "get"] {
        for clients in CLIENTS {
            let before = cluster.processor_time()?;
            let report = cluster.bench(mix, clients, &format!("--duration {}", arguments.seconds))?;
            let clients = if clients == 1 { "1 client".to_owned() } else { format!("{clients} clients") };
            note(format!("{mix}, {clients}: a second"), report.commands_per_second);
            note(format!("{mix}, {clients}: p99 in ms"), report.p99 / 1e3);
            // The time of gets would include the puts that make their keys.
            if mix == "put" {
                let (servers, load) = cluster.processor_time()?;
                note(format!("{mix}, {clients}: CPU of all servers in µs"), (servers - before.0) / report.commands);
                note(format!("{mix}, {clients}: CPU of the client in µs"), (load - before.1) / report.commands);
            }
        }
    }
    if arguments.puts > 0 {
        cluster.bench("put", MANY, &format!("--duration 3600 --commands {}", arguments.puts))?;
        note(format!("memory of a server after {} puts, in MiB", arguments.puts), cluster.memory()?);
    }
    note("time without a leader after kill -9, in ms".to_owned(), cluster.kill_leader(SOME)?);
    Ok(figures)
}

/// Row by row, the value in the middle.
fn medians(rounds: &[Vec<Figure>]) -> Vec<Figure> {
    let row = |(at, figure): (usize, &Figure)| {
        let mut values: Vec<f64> = rounds.iter().map(|round| round[at].value).collect();
        values.sort_by(f64::total_cmp);
        Figure { row: figure.row.clone(), value: values[values.len() / 2] }
    };
    rounds[0].iter().enumerate().map(row).collect()
}
