//! A node that takes the benchmark's requests on its standard input.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mpcal_raft::{Config, OnDisk, Replica, Replicated, StateMachine};
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio::task::JoinSet;

use crate::notes::Notes;

pub const ROWS_PER_MEGABYTE: u64 = 1000;
const ROW_BYTES: usize = 1000;
/// The pause between two calls of the measured caller.
const THINK_TIME: Duration = Duration::from_millis(2);

/// The table of the SQLite example, in memory.
#[derive(Default, Serialize, Deserialize)]
struct Table(BTreeMap<i64, String>);

impl StateMachine for Table {
    type Command = String;
    type Output = i64;

    fn apply(&mut self, body: String) -> i64 {
        let id = self.0.len() as i64 + 1;
        self.0.insert(id, body);
        id
    }
}

#[tokio::main]
pub async fn run(kind: &str, id: u64, address: &str, directory: &str) {
    let config = match id {
        1 => Config::member(id, directory, [(id, address)]),
        _ => Config::joining(id, directory, address),
    };
    let config = config.request_timeout(Duration::from_secs(900));

    if kind == "sqlite" {
        let replica = Replica::<OnDisk<Notes>>::start_on_disk(config, directory.into()).await;
        let row_count = |notes: &OnDisk<Notes>| {
            let sql = "SELECT max(id) FROM notes";
            notes
                .db
                .lock()
                .query_row(sql, (), |row| row.get(0))
                .unwrap()
        };
        serve(replica.unwrap(), row_count).await;
    } else {
        let replica = Replica::<Table>::start(config).await;
        serve(replica.unwrap(), |table| table.0.len() as i64).await;
    }
}

async fn serve<S: Replicated<Command = String>>(replica: Replica<S>, row_count: fn(&S) -> i64) {
    let latencies = Arc::new(Mutex::new(Vec::new()));
    for line in std::io::stdin().lines() {
        match line.unwrap().split(' ').collect::<Vec<_>>()[..] {
            ["fill", megabytes] => fill(&replica, megabytes.parse().unwrap()).await,
            ["load"] => drop(tokio::spawn(call_forever(
                replica.clone(),
                latencies.clone(),
            ))),
            ["add", id, address] => replica
                .add_voter(id.parse().unwrap(), address)
                .await
                .unwrap(),
            ["snapshot"] => print!("{}", replica.snapshot().await.unwrap()),
            ["read"] => print!("{}", replica.read(row_count).await.unwrap()),
            ["latencies"] => {
                let mut times = std::mem::take(&mut *latencies.lock().await);
                times.sort();
                if let Some(longest) = times.last() {
                    let median = times[times.len() / 2];
                    print!(
                        "{} calls, median {median:.1?}, longest {longest:.1?}",
                        times.len()
                    );
                }
            }
            _ => panic!("unknown request"),
        }
        println!();
    }
}

async fn fill<S: Replicated<Command = String>>(replica: &Replica<S>, megabytes: u64) {
    let mut writers = JoinSet::new();
    for _ in 0..ROWS_PER_MEGABYTE {
        let replica = replica.clone();
        writers.spawn(async move {
            for _ in 0..megabytes {
                replica.propose("x".repeat(ROW_BYTES)).await.unwrap();
            }
        });
    }
    writers.join_all().await;
}

async fn call_forever<S: Replicated<Command = String>>(
    replica: Replica<S>,
    latencies: Arc<Mutex<Vec<Duration>>>,
) {
    loop {
        // Holding the lock makes a phase's report wait for the call in flight.
        let mut latencies = latencies.lock().await;
        let start = Instant::now();
        replica.propose("x".repeat(ROW_BYTES)).await.unwrap();
        latencies.push(start.elapsed());
        drop(latencies);

        tokio::time::sleep(THINK_TIME).await;
    }
}
