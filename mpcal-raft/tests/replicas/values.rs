//! Commands, outputs and states that MessagePack, or any format, would change.

use mpcal_raft::{Replica, StateMachine};
use serde::{Deserialize, Serialize};

use crate::cluster::{Cluster, assert_fails, stop};

/// A limit, of which a small number of `Grams` reads back as `Pieces`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Amount {
    Pieces(u32),
    Grams(u64),
}

type Limit = Option<Option<Amount>>;

#[derive(Default, Serialize, Deserialize)]
struct Shelf(Limit);

#[derive(Serialize, Deserialize)]
enum Command {
    Set(Limit),
    SetGrams(u64),
}

impl StateMachine for Shelf {
    type Command = Command;
    type Output = Limit;

    fn apply(&mut self, command: Command) -> Limit {
        self.0 = match command {
            Command::Set(limit) => limit,
            Command::SetGrams(grams) => Some(Some(Amount::Grams(grams))),
        };
        self.0
    }
}

async fn start(cluster: &Cluster, id: u64) -> Replica<Shelf> {
    Replica::start(cluster.config(id)).await.unwrap()
}

#[tokio::test]
async fn some_none_survives_as_a_command_an_output_and_a_state() {
    let cluster = Cluster::new(1);
    let replica = start(&cluster, 1).await;
    assert_eq!(
        replica.propose(Command::Set(Some(None))).await,
        Ok(Some(None))
    );
    replica.snapshot().await.unwrap();

    stop([replica]).await;
    let replica = start(&cluster, 1).await;
    assert_eq!(replica.read(|shelf| shelf.0).await, Ok(Some(None)));
}

#[tokio::test]
async fn a_value_that_would_change_is_reported_and_stops_no_replica() {
    let cluster = Cluster::new(1);
    let replica = start(&cluster, 1).await;
    let grams = Some(Some(Amount::Grams(500)));
    assert_fails(
        replica.propose(Command::Set(grams)).await,
        "the command would be read back as another",
    );
    assert_eq!(replica.read(|shelf| shelf.0).await, Ok(None));

    assert_fails(
        replica.propose(Command::SetGrams(500)).await,
        "has taken effect, but its output would be read back as another",
    );
    assert_fails(replica.snapshot().await, "would be read back as another");

    stop([replica]).await;
    let replica = start(&cluster, 1).await;
    assert_eq!(replica.read(|shelf| shelf.0).await, Ok(grams));
}

#[tokio::test]
async fn a_default_state_that_would_change_starts_and_keeps_its_data() {
    #[derive(Serialize, Deserialize)]
    struct Scale(Amount);

    impl Default for Scale {
        fn default() -> Self {
            Self(Amount::Grams(0))
        }
    }

    impl StateMachine for Scale {
        type Command = u64;
        type Output = ();

        fn apply(&mut self, grams: u64) {
            self.0 = Amount::Grams(grams);
        }
    }

    let cluster = Cluster::new(1);
    let replica = Replica::<Scale>::start(cluster.config(1)).await.unwrap();
    replica.propose(500).await.unwrap();
    assert_fails(replica.snapshot().await, "would be read back as another");

    stop([replica]).await;
    let replica = Replica::<Scale>::start(cluster.config(1)).await.unwrap();
    assert_eq!(replica.read(|scale| scale.0).await, Ok(Amount::Grams(500)));
}

#[test]
fn snapshot_warnings_are_printed_without_a_subscriber() {
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .arg("a_default_state_that_would_change_starts_and_keeps_its_data")
        .output()
        .unwrap();

    let printed = String::from_utf8(output.stderr).unwrap();
    for warning in ["because the default state", "a snapshot has failed"] {
        assert!(printed.contains(warning), "{printed}");
    }
}

#[tokio::test]
async fn a_state_that_cannot_be_decoded_is_refused() {
    #[derive(Default, Serialize, Deserialize)]
    struct Tally {
        #[serde(skip_serializing)]
        count: u64,
    }

    impl StateMachine for Tally {
        type Command = ();
        type Output = ();

        fn apply(&mut self, (): ()) {
            self.count += 1;
        }
    }

    let cluster = Cluster::new(1);
    let started = Replica::<Tally>::start(cluster.config(1)).await;
    assert_fails(started.map(drop), "missing field `count`");
}
