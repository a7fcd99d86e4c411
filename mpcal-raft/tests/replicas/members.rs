//! Members that join, leave and move.

use mpcal_raft::{Config, Error, Replica};

use crate::cluster::{Cluster, Journal, LIMIT, append, assert_fails, length, stop, stopped};

#[tokio::test]
async fn a_single_node_grows_and_hands_over_a_snapshot_of_many_chunks() {
    let cluster = Cluster::new(1);
    let single = || {
        Config::single(cluster.directory(1))
            .snapshot_after(0)
            .request_timeout(LIMIT)
    };
    let one = Replica::<Journal>::start(single()).await.unwrap();
    let long_line = "0123456".repeat(300_000);
    one.propose(long_line.clone()).await.unwrap();
    append(&one, 1).await;
    assert_fails(one.add_voter(2, cluster.address(2)).await, "has no address");
    one.snapshot().await.unwrap();
    stop([one]).await;

    let one = cluster.start(1).await;
    let two = cluster.start(2).await;
    one.add_voter(2, cluster.address(2)).await.unwrap();
    assert_eq!(
        two.read(|journal| journal.0[0] == long_line).await,
        Ok(true)
    );
    assert_eq!(two.propose(long_line).await, Ok(3));

    one.remove(1).await.unwrap();
    assert_eq!(stopped(&one).await, Err(Error::Removed));
    assert_eq!(length(&two).await, 3);
}

#[tokio::test]
async fn impossible_changes_are_refused() {
    let cluster = Cluster::new(1);
    let [one] = cluster.found().await;
    one.add_learner(2, cluster.address(2)).await.unwrap();

    assert_fails(one.remove(1).await, "the only voter");
    assert_fails(one.remove(3).await, "not a member");
    assert_fails(one.transfer_leadership(2).await, "is a learner");
    assert_fails(
        one.add_voter(2, cluster.address(3)).await,
        "already a member",
    );
    assert_fails(
        one.add_voter(3, cluster.address(2)).await,
        "already a member",
    );

    one.remove(2).await.unwrap();
    append(&one, 20).await;
    stop([one]).await;
    let one = cluster.start(1).await;
    assert_eq!(one.remove(2).await, Ok(()));
    assert_fails(one.demote(2).await, "not a member");
}

#[tokio::test]
async fn a_member_that_was_removed_while_down_learns_of_it() {
    let cluster = Cluster::new(3);
    let [_one, two, three] = cluster.found().await;
    stop([three]).await;

    two.remove(3).await.unwrap();
    assert_eq!(stopped(&cluster.start(3).await).await, Err(Error::Removed));
}

#[tokio::test]
async fn moved_members_find_each_other_without_the_leader() {
    let mut cluster = Cluster::new(1);
    let [one] = cluster.found().await;
    let mut moved = Vec::new();
    for id in [2, 3] {
        let replica = cluster.start(id).await;
        one.add_voter(id, cluster.address(id)).await.unwrap();
        stop([replica]).await;

        cluster.ports.swap(id as usize, id as usize + 4);
        moved.push(cluster.start(id).await);
        let start = std::time::Instant::now();
        while one.status().members[&id].address != cluster.address(id).to_string() {
            assert!(start.elapsed() < LIMIT);
            length(&one).await;
        }
    }
    append(&moved[1], 1).await;
    stop([one]).await;
    stop(moved).await;

    let _two = cluster.start(2).await;
    assert_eq!(length(&cluster.start(3).await).await, 1);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_node_that_has_shut_down_releases_its_port_despite_its_handles() {
    let address = mpcal_test_support::free_address();
    let data = tempfile::tempdir().unwrap();

    let mut handles = Vec::new();
    for count in 1..=3 {
        let config = Config::member(1, data.path(), [(1, address)]).request_timeout(LIMIT);
        let replica = Replica::<Journal>::start(config).await.unwrap();
        assert_eq!(replica.propose("line".into()).await, Ok(count));
        replica.node().shutdown().await.unwrap();
        handles.push(replica);
    }
}
