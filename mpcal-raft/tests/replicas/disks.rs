//! Restarts, and data directories that were wiped, damaged or replaced.

use std::fs;
use std::path::Path;
use std::time::Duration;

use mpcal_raft::{Config, Error, Node, Replica};

use crate::cluster::{Cluster, Journal, append, assert_fails, length, stop, stopped};

/// Copies the files of a data directory that has no snapshot.
fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for file in fs::read_dir(from).unwrap().flatten() {
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

/// The situation of <https://github.com/sebadob/hiqlite/issues/236>.
#[tokio::test]
async fn the_leader_of_two_nodes_can_restart() {
    let cluster = Cluster::new(2);
    let [one, two] = cluster.found().await;
    append(&one, 20).await;

    stop([one.clone()]).await;
    assert_eq!(one.propose("late".into()).await, Err(Error::ShutDown));
    let one = cluster.start(1).await;
    append(&one, 1).await;
    assert_eq!(length(&two).await, 21);
}

/// The situation of <https://github.com/sebadob/hiqlite/issues/98>.
#[tokio::test]
async fn a_cold_start_does_not_need_the_last_leader() {
    let cluster = Cluster::new(3);
    let [one, two, three] = cluster.found().await;
    stop([three]).await;
    append(&one, 30).await;
    stop([one, two]).await;

    let _two = cluster.start(2).await;
    assert_eq!(length(&cluster.start(3).await).await, 30);
}

/// The situation of <https://github.com/lni/dragonboat/issues/256> and of its pull request 354.
#[tokio::test]
async fn a_wiped_node_is_refused_and_can_be_replaced_at_its_address() {
    let mut cluster = Cluster::new(3);
    let [one, _two, three] = cluster.found().await;
    append(&three, 3).await;
    stop([three]).await;
    fs::remove_dir_all(cluster.directory(3)).unwrap();

    let wiped = cluster.start(3).await;
    assert_fails(stopped(&wiped).await, "was wiped or replaced");
    stop([wiped]).await;

    cluster.ports.swap(3, 4);
    let four = cluster.start(4).await;
    one.remove(3).await.unwrap();
    one.add_voter(4, cluster.address(4)).await.unwrap();
    assert_eq!(length(&four).await, 3);
}

#[tokio::test]
async fn a_wiped_sole_founder_is_stopped_by_its_former_peers() {
    let cluster = Cluster::new(1);
    let [one] = cluster.found().await;
    let two = cluster.start(2).await;
    one.add_voter(2, cluster.address(2)).await.unwrap();
    append(&two, 1).await;

    stop([one]).await;
    fs::remove_dir_all(cluster.directory(1)).unwrap();
    assert!(matches!(
        stopped(&cluster.start(1).await).await,
        Err(Error::DataLoss(_))
    ));
}

#[tokio::test]
async fn peers_recognize_an_old_copy() {
    let cluster = Cluster::new(2);
    let [one, two] = cluster.found().await;
    stop([two]).await;
    copy(&cluster.directory(2), &cluster.directory(7));

    // A heartbeat records the follower's progress, which then outlasts a change of the leader.
    let two = cluster.start(2).await;
    for _ in 0..10 {
        append(&one, 1).await;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    stop([one, two]).await;

    fs::remove_dir_all(cluster.directory(2)).unwrap();
    copy(&cluster.directory(7), &cluster.directory(2));
    let _one = cluster.start(1).await;
    assert_fails(cluster.start(2).await.read(|_| ()).await, "is an old copy");
}

#[tokio::test]
async fn a_single_node_refuses_a_damaged_directory() {
    let cluster = Cluster::new(1);
    let data = cluster.directory(1);
    let log = data.join("log");
    stop(cluster.found::<1>().await).await;
    let old_log = fs::read(&log).unwrap();

    let one = cluster.start(1).await;
    append(&one, 30).await;
    one.snapshot().await.unwrap();
    stop([one.clone()]).await;
    let snapshots = data.join("snapshots/default");
    assert!(fs::read_dir(&snapshots).unwrap().count() <= 2);
    let snapshot = snapshots.join(one.status().snapshot_index.to_string());

    for (file, contents) in [
        (&snapshot, Some(b"damaged".to_vec())),
        (&snapshot, None),
        (&log, Some(old_log)),
        (&log, None),
    ] {
        let intact = fs::read(file).unwrap();
        fs::remove_file(file).unwrap();
        if let Some(contents) = contents {
            fs::write(file, contents).unwrap();
        }

        let result = Replica::<Journal>::start(Config::single(&data)).await;
        assert!(
            matches!(result, Err(Error::DataLoss(_))),
            "{file:?}: {result:?}"
        );
        fs::write(file, intact).unwrap();
    }

    fs::rename(&data, cluster.directory(2)).unwrap();
    assert_fails(
        Replica::<Journal>::start(cluster.config(2)).await,
        "the data of node 1",
    );
    fs::rename(cluster.directory(2), &data).unwrap();
    assert_eq!(length(&cluster.start(1).await).await, 30);
}

/// The situation of <https://github.com/lni/dragonboat/issues/150>, if the disks are lost too.
#[tokio::test]
async fn a_survivor_recovers_from_the_loss_of_a_majority() {
    let cluster = Cluster::new(3);
    let replicas = cluster.found::<3>().await;
    append(&replicas[2], 20).await;
    stop(replicas).await;

    assert_fails(
        Node::recover::<Journal>(cluster.config(5), "default").await,
        "has no data",
    );
    Node::recover::<Journal>(cluster.config(3), "default")
        .await
        .unwrap();
    let _former = cluster.start(1).await;
    let three = cluster.start(3).await;
    append(&three, 20).await;

    let four = cluster.start(4).await;
    three.add_voter(4, cluster.address(4)).await.unwrap();
    assert_eq!(length(&four).await, 40);
    assert!(four.status().members.into_keys().eq([3, 4]));
}

#[tokio::test]
async fn a_recovered_node_reports_that_its_former_cluster_runs() {
    let cluster = Cluster::new(3);
    let [_one, _two, three] = cluster.found().await;
    append(&three, 20).await;
    stop([three]).await;
    Node::recover::<Journal>(cluster.config(3), "default")
        .await
        .unwrap();

    // With only one subscriber, another test's thread could cache the warning as disabled.
    let _other = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::default());
    let log = cluster.directory(3).with_extension("log");
    let subscriber = tracing_subscriber::fmt().with_writer(fs::File::create(&log).unwrap());
    let _logging = tracing::subscriber::set_default(subscriber.finish());
    let _three = cluster.start(3).await;

    let warned = async {
        while !fs::read_to_string(&log)
            .unwrap()
            .contains("still leads the former cluster of node 3")
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), warned)
        .await
        .unwrap();
}

/// The situation of <https://github.com/lni/dragonboat/issues/150>, if the crashed nodes still have their disks.
#[tokio::test]
async fn a_crashed_majority_returns_at_new_addresses() {
    let mut cluster = Cluster::new(3);
    let [one, two, three] = cluster.found().await;
    append(&one, 3).await;
    stop([two, three]).await;

    cluster.ports.swap(2, 4);
    cluster.ports.swap(3, 5);
    let _two = cluster.start(2).await;
    let three = cluster.start(3).await;
    append(&one, 1).await;
    assert_eq!(length(&three).await, 4);
}

#[tokio::test]
async fn a_leader_stops_if_it_has_served_a_damaged_snapshot() {
    let cluster = Cluster::new(1);
    let [one] = cluster.found().await;
    one.propose("x".repeat(100_000)).await.unwrap();
    one.propose("x".repeat(200_000)).await.unwrap();
    append(&one, 1).await;
    let snapshot = format!("snapshots/default/{}", one.snapshot().await.unwrap());
    fs::write(cluster.directory(1).join(snapshot), "damaged").unwrap();

    let _two = cluster.start(2).await;
    assert_fails(
        one.add_voter(2, cluster.address(2)).await,
        "checksum does not match",
    );
}

#[tokio::test]
async fn a_node_stops_if_its_directory_vanishes() {
    let cluster = Cluster::new(1);
    let [replica] = cluster.found().await;

    fs::rename(cluster.directory(1), cluster.directory(2)).unwrap();
    assert_fails(stopped(&replica).await, "moved while this node ran");
}

#[tokio::test]
async fn a_node_stops_if_its_volume_is_emptied() {
    let cluster = Cluster::new(1);
    let [replica] = cluster.found().await;
    fs::remove_file(cluster.directory(1).join("log")).unwrap();

    let reason = stopped(&replica).await;
    assert!(matches!(reason, Err(Error::DataLoss(_))), "{reason:?}");
    assert_eq!(replica.propose("late".into()).await.map(drop), reason);
    assert_eq!(replica.node().shutdown().await, reason);
}
