//! Commands, changed types, faulty state machines and invalid settings.

use std::collections::HashSet;
use std::time::Duration;

use mpcal_raft::{Config, Error, Replica, Secret, StateMachine};
use mpcal_runtime::host;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use crate::cluster::{Cluster, Journal, append, assert_fails, length, stop};

/// The need behind <https://github.com/tikv/raft-rs/issues/402> and <https://github.com/databendlabs/openraft/issues/153>:
/// writing to and reading from several servers, without implementing a transport or a store.
#[tokio::test]
async fn concurrent_commands_share_entries_and_get_their_own_outputs() {
    let cluster = Cluster::new(3);
    let replicas = cluster.found::<3>().await;

    let mut calls = JoinSet::new();
    for line in 0..600 {
        let replica = replicas[line % 3].clone();
        calls.spawn(async move { (line, replica.propose(line.to_string()).await.unwrap()) });
    }
    let complete =
        replicas[2].wait_for(|journal| (journal.0.len() >= 600).then(|| journal.0.clone()));
    let lines = complete.await.unwrap();

    for (line, position) in calls.join_all().await {
        assert_eq!(lines[position - 1], line.to_string());
    }
    assert_eq!(length(&replicas[1]).await, 600);
    assert!(replicas[1].status().applied_index < 300);
}

#[tokio::test]
async fn a_key_deduplicates_across_members_and_snapshots() {
    let cluster = Cluster::new(2);
    let [one, two] = cluster.found().await;
    assert_eq!(one.propose_once(7, "once".into()).await, Ok(1));
    append(&two, 20).await;

    stop([two]).await;
    let two = cluster.start(2).await;
    assert_eq!(two.propose_once(7, "once".into()).await, Ok(1));
    assert_eq!(length(&one).await, 21);
}

/// A counter whose commands are the sizes of their outputs.
#[derive(Default, Serialize, Deserialize)]
struct Exports(u64);

impl StateMachine for Exports {
    type Command = usize;
    type Output = String;

    fn apply(&mut self, size: usize) -> String {
        self.0 += 1;
        " ".repeat(size)
    }
}

#[tokio::test]
async fn a_key_outlasts_its_output_and_belongs_to_one_command() {
    let data = tempfile::tempdir().unwrap();
    let start = || Replica::<Exports>::start(Config::single(data.path()));
    let mut replica = start().await.unwrap();
    replica.propose_once(1, 1).await.unwrap();
    assert_eq!(replica.propose_once(1, 2).await, Err(Error::KeyReused));
    replica.propose_once(2, 64 << 20).await.unwrap();
    replica.propose_once(3, 1).await.unwrap();

    // The keys come from memory, then from the log, and then from a snapshot.
    for round in 0..3 {
        assert_eq!(
            replica.propose_once(1, 1).await,
            Err(Error::OutputDiscarded)
        );
        assert_eq!(replica.propose_once(1, 2).await, Err(Error::KeyReused));
        assert_eq!(replica.read(|exports| exports.0).await, Ok(3));

        if round == 1 {
            replica.snapshot().await.unwrap();
        }
        stop([replica]).await;
        replica = start().await.unwrap();
    }
}

#[test]
fn a_key_lasts_for_a_minute_however_many_follow() {
    crate::machine::simulate(|| async {
        let replica = Replica::<Exports>::start(Config::single("data")).await?;
        replica.propose_once(0, 0).await?;

        let mut callers = JoinSet::new();
        for caller in 0..1000 {
            let replica = replica.clone();
            callers.spawn(host::task(async move {
                for key in 100 * caller + 1..=100 * (caller + 1) {
                    replica.propose_once(key, 0).await.unwrap();
                }
            }));
        }
        callers.join_all().await;

        assert_eq!(replica.propose_once(0, 1).await, Err(Error::KeyReused));
        host::sleep(Duration::from_secs(80)).await;
        assert_eq!(replica.propose_once(1, 1).await, Err(Error::KeyReused));
        replica.propose_once(0, 1).await.map(drop)
    });
}

/// The number of ids that all commands have named.
#[derive(Default, Serialize, Deserialize)]
struct IdCount(usize);

impl StateMachine for IdCount {
    type Command = HashSet<u32>;
    type Output = usize;

    fn apply(&mut self, ids: HashSet<u32>) -> usize {
        self.0 += ids.len();
        self.0
    }
}

#[tokio::test]
async fn a_retry_may_build_its_hash_set_again() {
    let data = tempfile::tempdir().unwrap();
    let replica = Replica::<IdCount>::start(Config::single(data.path()))
        .await
        .unwrap();
    for _ in 0..3 {
        assert_eq!(replica.propose_once(1, (0..50).collect()).await, Ok(50));
    }
}

#[tokio::test]
async fn a_node_with_another_secret_gets_no_answers() {
    let cluster = Cluster::new(3);
    let config = |id, word: &str| cluster.config(id).secret(Secret::new(word.repeat(4)));
    let found = |id| Replica::<Journal>::start(config(id, "right").assume_new());
    let one = found(1).await.unwrap();
    let _two = found(2).await.unwrap();
    let three = config(3, "wrong").request_timeout(Duration::from_secs(1));
    let three = Replica::<Journal>::start(three).await.unwrap();

    append(&one, 1).await;
    assert_eq!(three.read(|_| ()).await, Err(Error::TimedOut));
}

/// A state machine that keeps its last command.
#[derive(Default, Serialize, Deserialize)]
struct Last<C, const VERSION: u32 = 0>(C);

impl<C: Default + Serialize + DeserializeOwned + Send + Sync + 'static, const VERSION: u32>
    StateMachine for Last<C, VERSION>
{
    type Command = C;
    type Output = ();

    const VERSION: u32 = VERSION;

    fn apply(&mut self, command: C) {
        self.0 = command;
    }
}

#[tokio::test]
async fn stored_values_are_converted_by_name_or_refused() {
    #[derive(Default, Serialize, Deserialize)]
    struct Old {
        amount: u32,
    }
    #[derive(Default, Serialize, Deserialize)]
    struct New {
        #[serde(default)]
        note: String,
        amount: u64,
    }

    // The first directory has only a log, and the second also a snapshot.
    for command_count in [1, 20] {
        let cluster = Cluster::new(1);
        let old = Replica::<Last<Old>>::start(cluster.config(1))
            .await
            .unwrap();
        for _ in 0..command_count {
            old.propose(Old { amount: 5 }).await.unwrap();
        }
        if command_count > 1 {
            old.snapshot().await.unwrap();
        }
        stop([old]).await;

        let wrong = async {
            let wrong = Replica::<Last<bool>>::start(cluster.config(1)).await?;
            let result = wrong.read(|_| ()).await;
            stop([wrong]).await;
            result
        };
        assert!(matches!(wrong.await, Err(Error::Incompatible(_))));

        let new = Replica::<Last<New, 1>>::start(cluster.config(1))
            .await
            .unwrap();
        assert_eq!(new.read(|last| last.0.amount).await, Ok(5));
    }
}

#[tokio::test]
async fn a_stored_field_is_discarded_only_on_request() {
    #[derive(Default, Serialize, Deserialize)]
    struct Old {
        amount: u128,
        note: String,
    }
    #[derive(Default, Serialize, Deserialize)]
    struct Lacking {
        amount: u128,
    }
    #[derive(Default, Serialize, Deserialize)]
    struct Discarding {
        amount: u128,
        #[serde(default, skip_serializing, rename = "note")]
        _note: String,
    }

    for (command_count, place) in [(1, "log entry"), (20, "snapshots")] {
        let cluster = Cluster::new(1);
        let old = Replica::<Last<Old>>::start(cluster.config(1))
            .await
            .unwrap();
        for _ in 0..command_count {
            old.propose(Old {
                amount: 5,
                note: "paid".into(),
            })
            .await
            .unwrap();
        }
        if command_count > 1 {
            old.snapshot().await.unwrap();
        }
        stop([old]).await;

        let refused = async {
            let lacking = Replica::<Last<Lacking, 1>>::start(cluster.config(1)).await?;
            let result = lacking.read(|_| ()).await;
            stop([lacking]).await;
            result
        };
        let refused = refused.await;
        assert_fails(refused.clone(), place);
        assert_fails(refused, "the field `note` would be lost");

        let new = Replica::<Last<Discarding, 1>>::start(cluster.config(1))
            .await
            .unwrap();
        assert_eq!(new.read(|last| last.0.amount).await, Ok(5));
    }
}

#[tokio::test]
async fn a_state_that_cannot_read_its_own_snapshot_is_refused_at_the_start() {
    #[derive(Default, Serialize, Deserialize)]
    struct WriteOnly {
        #[serde(skip_deserializing)]
        total: u64,
    }

    let cluster = Cluster::new(1);
    assert_fails(
        Replica::<Last<WriteOnly>>::start(cluster.config(1)).await,
        "the field `total` would be lost",
    );
}

#[tokio::test]
async fn a_panic_stops_the_replica_until_apply_is_fixed() {
    #[derive(Default, Serialize, Deserialize)]
    struct Faulty;
    impl StateMachine for Faulty {
        type Command = String;
        type Output = ();

        fn apply(&mut self, line: String) {
            panic!("cannot handle {line}");
        }
    }

    let cluster = Cluster::new(1);
    let faulty = Replica::<Faulty>::start(cluster.config(1)).await.unwrap();
    assert_fails(
        faulty.propose("this".into()).await,
        ": cannot handle this. The command is committed",
    );
    assert_fails(faulty.read_stale(|_| ()), "panicked");

    stop([faulty]).await;
    assert_eq!(length(&cluster.start(1).await).await, 1);
}

#[tokio::test]
async fn the_order_of_a_hash_table_is_no_divergence() {
    let cluster = Cluster::new(2);
    let one = Replica::<Last<HashSet<u8>>>::start(cluster.config(1))
        .await
        .unwrap();
    let two = Replica::<Last<HashSet<u8>>>::start(cluster.config(2))
        .await
        .unwrap();
    for _ in 0..20 {
        one.propose((0..20).collect()).await.unwrap();
    }

    two.read(|_| ()).await.unwrap();
    assert_eq!(two.status().divergence, None);
}

#[tokio::test]
async fn an_unreadable_or_huge_command_does_not_reach_the_log() {
    #[derive(Default, Serialize, Deserialize)]
    struct Lossy {
        #[serde(skip_serializing_if = "is_omitted")]
        text: String,
    }
    fn is_omitted(text: &str) -> bool {
        text == "xx"
    }

    let cluster = Cluster::new(1);
    let replica = Replica::<Last<Lossy>>::start(cluster.config(1))
        .await
        .unwrap();
    let propose = |length| {
        replica.propose(Lossy {
            text: "x".repeat(length),
        })
    };
    assert_fails(propose(2).await, "missing field `text`");
    assert_fails(propose(17 << 20).await, "the limit is");
    assert_eq!(propose(1).await, Ok(()));
}

#[tokio::test]
async fn invalid_settings_are_explained() {
    let cluster = Cluster::new(1);
    let data = cluster.directory(1);
    let here = cluster.address(1);
    for (config, expected) in [
        (Config::joining(0, &data, here), "the id 0"),
        (Config::joining(1, &data, "no port"), "no port"),
        (
            Config::joining(1, &data, "127.0.0.1:0"),
            "peers cannot connect",
        ),
        (
            Config::member(2, &data, [(1, here)]),
            "not among the founders",
        ),
        (
            Config::member(1, &data, [(1, here), (2, here)]),
            "two founders",
        ),
        (
            Config::single(&data).election_timeout(Duration::ZERO),
            "election timeout",
        ),
        (
            Config::single(&data).secret(Secret::new("short")),
            "at least 16 bytes, found 5",
        ),
    ] {
        assert_fails(Replica::<Journal>::start(config).await, expected);
    }

    let replica = cluster.start(1).await;
    assert_fails(
        replica.node().replica::<Journal>("a/b").await,
        "the group name",
    );
    assert_fails(
        replica.node().replica::<Journal>("default").await,
        "already started",
    );
    assert_fails(
        Replica::<Journal>::start(Config::single(&data)).await,
        "cannot open",
    );
}
