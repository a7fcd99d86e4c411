//! The workload: clients put and get, and check that each put is applied exactly once.

use std::time::Instant;

use anyhow::{Result, ensure};
use mpcal_runtime::host::unique;
use mpcal_runtime::value::Str;
use tokio::task::JoinSet;

use crate::node::Clients;
use crate::session::Session;
use crate::store::{Entry, GET, PUT};

/// The workload's settings: the number of clients per replica, and of rounds per client.
pub struct Writers {
    clients: i64,
    rounds: i64,
    /// The lowest client ID that has not been used yet. The next run of the workload numbers its clients from here.
    first: i64,
}

impl Writers {
    pub fn new(clients: i64, rounds: i64) -> Result<Self> {
        let first = (unique()? >> 2) as i64;
        Ok(Self {
            clients,
            rounds,
            first,
        })
    }

    /// Runs the workload and prints its throughput.
    ///
    /// Each replica gets the same number of clients. Each client repeatedly puts a value under its own key and reads it
    /// back.
    pub async fn put_and_get(&mut self, replicas: &[Clients]) -> Result<()> {
        let started = Instant::now();
        let mut tasks = JoinSet::new();
        let count = self.clients * replicas.len() as i64;
        for index in 0..count {
            let id = self.first + index;
            let key = Str::from(format!("key of {id}"));
            let session = Session::new(id, replicas.to_vec(), index as usize);
            tasks.spawn(work(session, key, self.rounds));
        }
        while let Some(done) = tasks.join_next().await {
            done??;
        }
        self.first += count;
        let commands = 2 * self.rounds * count;
        let seconds = started.elapsed().as_secs_f64();
        println!(
            "{commands} commands in {seconds:.2} s, {:.0} a second",
            commands as f64 / seconds
        );
        Ok(())
    }
}

/// Puts a value under `key` and reads it back, `rounds` times.
async fn work(mut session: Session, key: Str, rounds: i64) -> Result<()> {
    for version in 1..=rounds {
        let value = Str::from(format!("value {version}"));
        let put = session.call(PUT, &key, value.clone()).await?;
        let got = session.call(GET, &key, Str::from("")).await?;
        let expected = Entry { value, version };
        ensure!(
            put == expected && got == expected,
            "{key}: expected {expected}, but put returned {put} and get returned {got}"
        );
    }
    Ok(())
}
