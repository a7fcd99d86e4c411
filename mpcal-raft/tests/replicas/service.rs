//! A node of a replicated journal that keeps appending to it, and takes an operator's commands on standard input.
//!
//! `cargo xtask nightly upgrades` also compiles this file as a program of the last release, so it uses only that API.

use std::net::IpAddr;
use std::time::Duration;
use std::{env, io, process};

use mpcal_raft::{Config, Error, Replica, Result, StateMachine};
use mpcal_runtime::resource::Secret;
use serde::{Deserialize, Serialize};

/// An entry whose id determines its other fields, so that a node notices if it misreads another release's encoding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Entry {
    id: u128,
    client: Option<IpAddr>,
    outcome: Result<(f64, Vec<u8>), String>,
}

impl Entry {
    fn new(id: u128) -> Self {
        Self {
            id,
            client: id.is_multiple_of(2).then(|| [127, 0, 0, id as u8].into()),
            outcome: match id % 3 {
                0 => Err(id.to_string()),
                _ => Ok((id as f64, vec![id as u8; 3])),
            },
        }
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Journal(Vec<Entry>);

impl StateMachine for Journal {
    type Command = Entry;
    type Output = (usize, Entry);

    fn apply(&mut self, entry: Entry) -> Self::Output {
        self.0.push(entry.clone());
        (self.0.len() - 1, entry)
    }
}

/// Appends entries, and prints the position and id of each acknowledged one.
async fn append(replica: Replica<Journal>) {
    let mut id = u128::from(process::id()) << 32;
    loop {
        match replica.propose_once(id, Entry::new(id)).await {
            Ok((position, _)) => {
                println!("appended {position} {id}");
                id += 1;
            }
            Err(Error::TimedOut) => {}
            Err(Error::Removed) => return,
            Err(error) => return println!("failed to append: {error}"),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Runs an operator's command, and returns its output.
async fn execute(replica: &Replica<Journal>, command: &str) -> Result<String> {
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["add", id, address] => replica.add_voter(id.parse().unwrap(), address).await?,
        ["remove", id] => replica.remove(id.parse().unwrap()).await?,
        ["lead", id] => replica.transfer_leadership(id.parse().unwrap()).await?,
        ["read"] => {
            let entries = replica.read(|journal| journal.0.clone()).await?;
            assert_eq!(replica.status().divergence, None);

            let ids = entries.iter().map(|entry| {
                assert_eq!(*entry, Entry::new(entry.id));
                entry.id.to_string()
            });
            return Ok(Vec::from_iter(ids).join(" "));
        }
        _ => panic!("unknown command `{command}`"),
    }
    Ok(String::new())
}

/// Runs the node `RAFT_TEST_ID` until its input ends. The first three of `RAFT_TEST_ADDRESSES` are the founders.
#[tokio::main(worker_threads = 2)]
pub async fn main() {
    let id: u64 = env::var("RAFT_TEST_ID").unwrap().parse().unwrap();
    let addresses = env::var("RAFT_TEST_ADDRESSES").unwrap();
    let addresses = Vec::from_iter(addresses.split(','));
    let config = match id {
        1..=3 => Config::member(id, id.to_string(), (1..=3).zip(addresses)),
        _ => Config::joining(id, id.to_string(), addresses[id as usize - 1]),
    };

    // With a short log, snapshots pass between the releases too.
    let config = config
        .snapshot_after(1000)
        .request_timeout(Duration::from_secs(60))
        .secret(Secret::new("known to every node of the test"));
    let replica = Replica::start(config).await.unwrap();
    tokio::spawn(append(replica.clone()));

    for command in io::stdin().lines().map(Result::unwrap) {
        match execute(&replica, &command).await {
            Ok(output) => println!("done {output}"),
            Err(error) => println!("failed to {command}: {error}"),
        }
    }
}
