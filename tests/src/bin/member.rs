//! A node with replicated variables as a separate process, so that crash tests can kill it.
//!
//! Usage: `member ID FILE ADDRESS…`. The node increments a replicated counter and a local durable counter in one
//! critical section, as fast as it can, and prints each value once it is durable. The first line of output is the
//! recovered value of the durable counter. The node exits with an error if the counters are inconsistent.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{Durable, Replicated, ReplicatedConfig, ReplicatedSet, output};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Abort, MappingMacro, Section, StepResult};
use tokio::net::TcpListener;

/// The replicated counters: one per member, and their sum.
struct Counts {
    each: Vec<Replicated<i64, i64>>,
    sum: Replicated<i64, i64>,
}

impl Counts {
    /// Increments the counter of member `id` and the sum. Returns the member's previous count.
    fn add(&mut self, section: &mut Section, id: usize) -> StepResult<i64> {
        let mut counts = Vec::new();
        for count in &mut self.each {
            counts.push(count.read(section, &())?);
        }
        let sum = self.sum.read(section, &())?;
        section.assert(
            counts.iter().sum::<i64>() == sum,
            "the counts add up",
            "here",
        )?;
        self.each[id].write(section, &(), counts[id] + 1)?;
        self.sum.write(section, &(), sum + 1)?;
        Ok(counts[id])
    }
}

async fn run(
    id: usize,
    file: &str,
    addresses: &BTreeMap<i64, SocketAddr>,
) -> Result<(), Box<dyn Error>> {
    let me = id as i64;
    let address = addresses
        .get(&me)
        .ok_or("no ADDRESS argument for this ID")?;
    let listener = TcpListener::bind(address).await?;
    let wal = Wal::open(file, &WalConfig::default())?;
    let set = ReplicatedSet::durable(
        me,
        listener,
        addresses,
        &ReplicatedConfig::default(),
        &wal,
        "counts",
    )
    .await?;
    let each = addresses
        .keys()
        .map(|k| set.variable(&format!("count {k}"), 0))
        .collect();
    let mut counts = Counts {
        each,
        sum: set.variable("sum", 0),
    };
    let mut total = Durable::new(&wal, "total", 0)?;
    let (mut printer, answers) = output(1);
    println!("{}", total.load());
    loop {
        let added = commit(|section| {
            let count = counts.add(section, id)?;
            let durable_count = total.read(section, &())?;
            section.assert(
                count == durable_count,
                "the replicated and the durable counter commit atomically",
                "here",
            )?;
            total.write(section, &(), durable_count + 1)?;
            printer.write(section, &(), durable_count + 1)
        });
        match added.await {
            Ok(()) => println!("{}", answers.receive().await),
            Err(Abort::Retry | Abort::Conflict) => {
                tokio::time::sleep(Duration::from_millis(1)).await
            }
            Err(Abort::Fatal(error)) => return Err(error.into()),
        }
    }
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let addresses = arguments
        .iter()
        .skip(2)
        .map(|a| a.parse::<SocketAddr>())
        .collect::<Result<Vec<_>, _>>();
    let (Some(Ok(id)), Some(file), Ok(addresses)) = (
        arguments.first().map(|a| a.parse()),
        arguments.get(1),
        addresses,
    ) else {
        eprintln!("usage: member ID FILE ADDRESS…");
        return ExitCode::from(2);
    };
    match run(id, file, &(0..).zip(addresses).collect()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
