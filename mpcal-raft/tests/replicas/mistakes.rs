//! An operator's mistakes with directories and addresses. All nodes share one simulated machine.

use std::path::Path;

use mpcal_raft::{Config, Error, Node, Replica, Result};
use mpcal_runtime::host::{self, Access};

use crate::cluster::{Journal, append, assert_fails, length, stop};
use crate::machine::simulate;
use crate::operation::{ELECTION_TIMEOUT, address};

/// The ports of the nodes 1, 2 and 3.
type Ports = [u64; 3];
const PRODUCTION: Ports = [1, 2, 3];
const STAGING: Ports = [4, 5, 6];

async fn start(id: u64, directory: &str, ports: Ports) -> Result<Replica<Journal>> {
    Replica::start(config(id, directory, ports)).await
}

/// Starts a founder that does not wait for the others.
async fn start_new(id: u64, directory: &str, ports: Ports) -> Result<Replica<Journal>> {
    Replica::start(config(id, directory, ports).assume_new()).await
}

fn config(id: u64, directory: &str, ports: Ports) -> Config {
    Config::member(id, directory, (1..).zip(ports.map(address)))
        .election_timeout(ELECTION_TIMEOUT)
        .request_timeout(10 * ELECTION_TIMEOUT)
}

async fn restart(id: u64) -> Result<Replica<Journal>> {
    start(id, &id.to_string(), PRODUCTION).await
}

/// Returns three voters with one line, of which the first leads.
async fn found() -> Result<[Replica<Journal>; 3]> {
    let replicas = [restart(1).await?, restart(2).await?, restart(3).await?];
    for id in [3, 2, 1] {
        replicas[0].transfer_leadership(id).await?;
    }
    append(&replicas[0], 1).await;
    pause(1).await;
    Ok(replicas)
}

async fn pause(timeouts: u32) {
    host::sleep(timeouts * ELECTION_TIMEOUT).await;
}

/// Copies a directory without snapshots.
pub(crate) fn copy(from: &str, to: &str) {
    let disk = host::disk();
    let [from, to] = [from, to].map(Path::new);
    disk.create_directory(to).unwrap();

    for name in disk.names(from).unwrap() {
        if let Ok(mut file) = disk.open(&from.join(&name), Access::Read) {
            let mut copy = disk.open(&to.join(&name), Access::Create).unwrap();
            std::io::copy(&mut file, &mut copy).unwrap();
        }
    }
}

async fn refusal(replica: &Replica<Journal>) -> Result<()> {
    let reason = host::timeout(20 * ELECTION_TIMEOUT, replica.stopped()).await;
    Err(reason.expect("the replica must stop"))
}

#[test]
fn a_copy_of_the_cluster_leaves_the_original_alone() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        copy("1", "copy1");
        copy("2", "copy2");
        append(&one, 2).await;

        // The copy knows the third node's address in production, and must not even reach that node while it is alone.
        stop([one, two]).await;
        let first = start(1, "copy1", STAGING).await?;
        let _second = start(2, "copy2", STAGING).await?;
        append(&first, 20).await;
        pause(10).await;
        assert_eq!(three.status().leader, None);

        let _one = restart(1).await?;
        assert_eq!(length(&three).await, 3);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_copy_of_the_cluster_with_one_address_of_the_original_is_ignored() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        copy("1", "copy1");
        copy("2", "copy2");

        // The copies first settle at their own addresses, so that they do not take themselves for copies.
        let first = start(1, "copy1", STAGING).await?;
        let second = start(2, "copy2", STAGING).await?;
        append(&first, 20).await;
        pause(5).await;
        stop([first, second]).await;

        let first = start(1, "copy1", [4, 5, 3]).await?;
        let _second = start(2, "copy2", [4, 5, 3]).await?;
        for id in [2, 1, 2, 1, 2, 1, 2, 1] {
            first.transfer_leadership(id).await?;
        }
        append(&first, 1).await;
        pause(5).await;

        // A copy does not step in for an original that goes down, even if it leads a later term.
        stop([one]).await;
        pause(10).await;
        append(&three, 1).await;
        assert_eq!(length(&two).await, 2);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_copy_replaces_a_member_only_after_that_has_stopped() {
    simulate(|| async {
        let [one, _two, three] = found().await?;
        copy("3", "copy");

        let copy = start(3, "copy", [1, 2, 4]).await?;
        assert_fails(refusal(&copy).await, "still answers at 10.0.0.1:7003");
        stop([copy]).await;
        append(&three, 1).await;
        assert_eq!(one.status().members[&3].address, address(3));

        stop([three]).await;
        let moved = start(3, "3", [1, 2, 4]).await?;
        assert_eq!(length(&moved).await, 2);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_copy_with_the_address_of_a_running_member_does_not_start() {
    simulate(|| async {
        let _replicas = found().await?;
        copy("3", "copy");

        let elsewhere: host::Address = address(4).parse().unwrap();
        let config = config(3, "copy", PRODUCTION).listener(elsewhere.listen().await.unwrap());
        assert_fails(Replica::<Journal>::start(config).await, "still answers");
        Ok::<_, Error>(())
    });
}

#[test]
fn strangers_neither_halt_nor_lead_a_member() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        let first = start_new(1, "other1", STAGING).await?;
        let second = start_new(2, "other2", STAGING).await?;
        for id in [1, 2, 1, 2, 1, 2] {
            first.transfer_leadership(id).await?;
        }
        append(&first, 5).await;
        pause(1).await;
        stop([first, second]).await;

        // After its restart, the member has no leader and has applied nothing.
        stop([three, two, one]).await;
        let three = restart(3).await?;
        let _first = start(1, "other1", [4, 5, 3]).await?;
        let _second = start(2, "other2", [4, 5, 3]).await?;
        pause(10).await;
        assert_eq!(three.status().leader, None);

        let _two = restart(2).await?;
        assert_eq!(length(&three).await, 1);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_stranger_does_not_halt_a_single_node() {
    simulate(|| async {
        let single = Config::member(3, "single", [(3, address(7))]);
        let single = Replica::<Journal>::start(single).await?;
        append(&single, 1).await;

        let [one, two, three] = found().await?;
        stop([three, two, one]).await;
        let _one = start(1, "1", [1, 2, 7]).await?;
        let _two = start(2, "2", [1, 2, 7]).await?;
        pause(10).await;
        assert_eq!(length(&single).await, 1);
        Ok::<_, Error>(())
    });
}

#[test]
fn the_directory_of_another_cluster_is_refused_but_stays_usable() {
    simulate(|| async {
        let [_one, _two, three] = found().await?;
        let other = start_new(3, "other3", STAGING).await?;
        let _peer = start_new(2, "other2", STAGING).await?;
        append(&other, 5).await;
        pause(1).await;
        stop([three, other]).await;

        let misplaced = start(3, "other3", PRODUCTION).await?;
        assert_fails(refusal(&misplaced).await, "belongs to another cluster");
        stop([misplaced]).await;
        assert_eq!(length(&start(3, "other3", STAGING).await?).await, 5);
        Ok::<_, Error>(())
    });
}

#[test]
fn an_old_copy_stays_refused_after_its_witnesses_have_stopped() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        copy("3", "old");
        append(&one, 1).await;
        pause(1).await;
        stop([three]).await;

        let old = start(3, "old", PRODUCTION).await?;
        assert_fails(refusal(&old).await, "is an old copy");
        stop([old, two, one]).await;
        assert_fails(start(3, "old", PRODUCTION).await, "is an old copy");

        Node::recover::<Journal>(config(3, "old", PRODUCTION), "default").await?;
        assert_eq!(length(&start(3, "old", PRODUCTION).await?).await, 1);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_member_keeps_the_committed_entries_that_a_new_leader_lacks() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        copy("2", "old");
        stop([three]).await;
        append(&one, 2).await;
        pause(1).await;
        stop([two, one]).await;

        // No running node knows of the two lines. The new log is longer, so it does not look like an old copy.
        let two = start(2, "old", PRODUCTION).await?;
        let _three = restart(3).await?;
        append(&two, 10).await;

        let one = restart(1).await?;
        assert_fails(
            refusal(&one).await,
            "committed entries that the leader lacks",
        );
        stop([one]).await;
        assert_fails(restart(1).await, "may be their only copy");
        assert_eq!(length(&two).await, 11);

        Node::recover::<Journal>(config(1, "1", STAGING), "default").await?;
        assert_eq!(length(&start(1, "1", STAGING).await?).await, 3);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_member_keeps_an_entry_that_it_has_committed_just_before_it_stopped() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        stop([three]).await;
        for id in [2, 1] {
            one.transfer_leadership(id).await?;
        }
        append(&one, 1).await;
        pause(1).await;
        copy("2", "old");

        // No heartbeat has recorded this line yet.
        append(&one, 1).await;
        copy("1", "killed");
        stop([two, one]).await;

        let two = start(2, "old", PRODUCTION).await?;
        let _three = restart(3).await?;
        append(&two, 10).await;

        let one = start(1, "killed", PRODUCTION).await?;
        assert_fails(refusal(&one).await, "entries that the leader lacks");
        Ok::<_, Error>(())
    });
}

#[test]
fn a_member_tells_two_leaders_of_one_term_apart() {
    // The second run hides the reused term behind later terms and a snapshot.
    crate::machine::simulate_seeds(0..2, |seed| async move {
        let [one, two, three] = found().await?;
        stop([three, two, one]).await;
        copy("2", "old");

        // The first node stops before a heartbeat has recorded any progress in the new term.
        let [one, two] = [restart(1).await?, restart(2).await?];
        append(&one, 1).await;
        let reused_term = one.status().term;
        copy("1", "killed");
        stop([two, one]).await;

        let compacting =
            |id, directory| Replica::start(config(id, directory, PRODUCTION).snapshot_after(256));
        let two: Replica<Journal> = compacting(2, "old").await?;
        let three = compacting(3, "3").await?;
        append(&two, 3).await;
        assert_eq!(two.status().term, reused_term);
        if seed > 0 {
            for leader in [2, 3, 2] {
                two.transfer_leadership(leader).await?;
                append(&two, 40).await;
            }
            for replica in [&two, &three] {
                replica.snapshot().await?;
            }
            pause(10).await;
        }

        let one = start(1, "killed", PRODUCTION).await?;
        assert_fails(refusal(&one).await, "entries that the leader lacks");
        Ok::<_, Error>(())
    });
}

#[test]
fn a_snapshot_does_not_replace_the_committed_entries_that_a_leader_lacks() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        copy("2", "old");
        stop([three]).await;
        append(&one, 2).await;
        pause(1).await;
        stop([two, one]).await;

        let compacting =
            |id, directory| Replica::start(config(id, directory, PRODUCTION).snapshot_after(256));
        let two: Replica<Journal> = compacting(2, "old").await?;
        let three = compacting(3, "3").await?;
        for leader in [2, 3, 2] {
            two.transfer_leadership(leader).await?;
            append(&two, 40).await;
        }
        for replica in [&two, &three] {
            replica.snapshot().await?;
        }
        pause(10).await;

        let one = restart(1).await?;
        assert_fails(refusal(&one).await, "entries that the leader lacks");
        Ok::<_, Error>(())
    });
}

#[test]
fn a_member_that_lags_recognizes_an_old_copy() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        copy("2", "old2");
        stop([three]).await;
        append(&one, 600).await;
        pause(5).await;

        // The third node hears how far the others have come, and stops before it has caught up.
        let three = restart(3).await?;
        three.leader_changed(None).await?;
        stop([three, two, one]).await;

        let two = start(2, "old2", PRODUCTION).await?;
        let _three = restart(3).await?;
        assert_fails(refusal(&two).await, "is an old copy");
        Ok::<_, Error>(())
    });
}

#[test]
fn an_empty_majority_founds_no_cluster_once_it_has_seen_a_member_with_data() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        stop([one, two]).await;

        // In the second round, the member is down. An empty node may wait, halt or refuse to start.
        for _ in 0..2 {
            let mut empty_nodes = Vec::new();
            for id in [1, 2] {
                empty_nodes.extend(start(id, &format!("empty{id}"), [4, 5, 3]).await);
            }
            for node in &empty_nodes {
                assert!(node.read(|_| ()).await.is_err());
            }
            stop(empty_nodes).await;
            three.node().shutdown().await?;
        }
        Ok::<_, Error>(())
    });
}

#[test]
fn a_wiped_majority_waits_for_the_member_with_data() {
    simulate(|| async {
        stop(found().await?).await;

        let one = start(1, "empty1", PRODUCTION).await?;
        let two = start(2, "empty2", PRODUCTION).await?;
        assert_eq!(one.propose("lost".into()).await, Err(Error::TimedOut));
        assert_eq!(two.status().awaited_founders, [3]);
        let wait = format!("waits for node 3 at {}", address(3));
        let problems = one.node().problems();
        assert!(
            problems
                .iter()
                .any(|problem| problem.message.contains(&wait)),
            "{problems:?}"
        );

        let _three = restart(3).await?;
        assert_fails(refusal(&one).await, "was wiped or replaced");
        Ok::<_, Error>(())
    });
}

#[test]
fn empty_founders_confirm_each_other_in_any_order() {
    simulate(|| async {
        let three = restart(3).await?;
        pause(5).await;
        assert_eq!(three.status().awaited_founders, [1, 2]);
        let one = restart(1).await?;
        pause(5).await;
        assert_eq!(three.status().leader, None);

        // A node that does not run the group may have its data.
        let node = Node::start(config(2, "2", PRODUCTION)).await?;
        pause(5).await;
        assert_eq!(one.status().awaited_founders, [2]);

        let two = node.replica::<Journal>("default").await?;
        append(&two, 1).await;
        assert!(two.status().awaited_founders.is_empty());
        Ok::<_, Error>(())
    });
}

#[test]
fn a_late_founder_joins_a_group_that_was_founded_without_it() {
    simulate(|| async {
        let one = start_new(1, "1", PRODUCTION).await?;
        let _two = start_new(2, "2", PRODUCTION).await?;
        append(&one, 1).await;

        assert_eq!(length(&restart(3).await?).await, 1);
        Ok::<_, Error>(())
    });
}

#[test]
fn a_node_is_new_for_one_start_only() {
    simulate(|| async {
        let start = || Replica::<Journal>::start(Config::single("data").assume_new());
        let replica = start().await?;
        append(&replica, 1).await;

        replica.node().stop_group("default").await?;
        let replica = replica.node().replica::<Journal>("default").await?;
        assert_eq!(length(&replica).await, 1);

        stop([replica]).await;
        assert_fails(start().await, "is for a node's first start");
        Ok::<_, Error>(())
    });
}

#[test]
fn an_old_cluster_does_not_halt_a_single_node_with_a_reused_id_and_address() {
    simulate(|| async {
        stop(found().await?).await;
        let single = || Replica::<Journal>::start(Config::member(1, "single", [(1, address(1))]));
        let service = single().await?;
        append(&service, 1).await;

        let _old = [restart(2).await?, restart(3).await?];
        pause(10).await;
        append(&service, 1).await;
        let problems = service.node().problems();
        let mut messages = problems.iter().map(|problem| &problem.message);
        assert!(
            messages.any(|message| message.contains("second cluster")),
            "{problems:?}"
        );

        stop([service]).await;
        let service = single().await?;
        pause(10).await;
        assert_eq!(length(&service).await, 2);
        Ok::<_, Error>(())
    });
}
