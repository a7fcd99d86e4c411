//! A node of `mpcal-raft` with two groups. The release could not read the snapshots of the group `keys`.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use mpcal_raft::{Config, Node, Result, StateMachine};
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize)]
struct Inventory {
    stock: BTreeMap<String, Vec<Option<u128>>>,
    barcodes: BTreeMap<Vec<u8>, u8>,
    shelves: BTreeMap<(u8, i64), u8>,
    lots: BTreeMap<Lot, u8>,
    command_count: u64,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Lot {
    year: u16,
    number: u8,
}

#[derive(Serialize, Deserialize)]
enum Command {
    Add { item: String, amount: Option<u128> },
    Label(u8),
}

impl StateMachine for Inventory {
    type Command = Command;
    type Output = u64;

    const VERSION: u32 = 2;

    fn apply(&mut self, command: Command) -> u64 {
        match command {
            Command::Add { item, amount } => self.stock.entry(item).or_default().push(amount),
            Command::Label(number) => {
                self.barcodes.insert(vec![number, 255], number);
                self.shelves.insert((number, -1), number);
                self.lots.insert(Lot { year: 2026, number }, number);
            }
        }
        self.command_count += 1;
        self.command_count
    }
}

/// Proposes `rounds` to the node in `data`, and returns the states as text. A repeated round has no effect.
pub async fn run(data: &Path, rounds: RangeInclusive<u8>) -> Result<String> {
    let node = Node::start(Config::single(data).snapshot_after(2048)).await?;
    let plain = node.replica::<Inventory>("plain").await?;
    let keys = node.replica::<Inventory>("keys").await?;

    for round in rounds {
        let key = u128::from(round);
        let add = Command::Add {
            item: format!("item {}", round % 3),
            amount: (round % 4 > 0).then_some(key << 70),
        };
        assert_eq!(plain.propose_once(key, add).await?, u64::from(round));
        assert_eq!(
            keys.propose_once(key, Command::Label(round)).await?,
            u64::from(round)
        );
    }

    let mut states = String::new();
    for replica in [plain, keys] {
        states += &replica.read(|state| format!("{state:?}\n")).await?;
    }
    node.shutdown().await?;
    Ok(states)
}
