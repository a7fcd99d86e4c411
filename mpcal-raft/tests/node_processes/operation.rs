//! An operator's procedures on replicated nodes, with the program's own command line and signals.

use std::fs;

use mpcal_test_support::{OutputExt, text};

use crate::cluster::{Cluster, FRONT, Network, STORE, SeatId};
use crate::history::ABSENT;
use crate::order;

/// Creates a cluster with these numbers of seats. Its rare heartbeats save processor time.
fn create(front_count: usize, store_count: usize) -> Cluster {
    let mut cluster = Cluster::new(front_count, store_count, Network::Direct);
    cluster.settings += "election_timeout = '1s'\n";
    cluster
}

/// Starts a cluster with these numbers of seats, and stores the order 1.
fn start(front_count: usize, store_count: usize) -> Cluster {
    let mut cluster = create(front_count, store_count);
    cluster.start_all();
    put(&mut cluster, 1);
    cluster
}

fn put(cluster: &mut Cluster, id: u64) {
    let order = order::json(id, false);
    let front = cluster.seats(FRONT)[0];
    assert_eq!(cluster.answer(front, &format!("put {id} {order}")), order);
}

/// Asserts that each of `seats` has the orders from 1 to `last_id`, and not the next.
fn assert_orders(cluster: &mut Cluster, seats: &[SeatId], last_id: u64) {
    for &seat in seats {
        for id in 1..=last_id {
            let order = cluster.answer(seat, &format!("get {id}"));
            assert_eq!(order, order::json(id, false));
        }
        let next = cluster.answer(seat, &format!("get {}", last_id + 1));
        assert_eq!(next, ABSENT);
    }
}

fn assert_orders_everywhere(cluster: &mut Cluster, last_id: u64) {
    let seats = cluster.all_seats();
    assert_orders(cluster, &seats, last_id);
}

/// Kills the store's leader, and returns the other replicas.
fn kill_leader(cluster: &mut Cluster) -> Vec<SeatId> {
    let leader = cluster.leader(STORE);
    cluster.kill(leader);
    other_stores(cluster, leader)
}

fn other_stores(cluster: &Cluster, store: SeatId) -> Vec<SeatId> {
    let mut others = cluster.seats(STORE);
    others.retain(|seat| *seat != store);
    others
}

/// Waits until `--status` finds no fault, and returns its output.
fn healthy_status(cluster: &mut Cluster) -> String {
    cluster.wait_for("the status has no fault", |cluster| {
        let status = cluster.run("--status");
        status.status.success().then(|| text(&status))
    })
}

pub(crate) fn the_status_names_the_leader_and_a_stopped_replica() {
    let mut cluster = start(1, 3);

    // A busy machine may hold an election between the two questions.
    let leader = cluster.wait_for("the status has each replica's role", |cluster| {
        let status = text(&cluster.run("--status"));
        let leads = |seat: &SeatId| cluster.ask(*seat, "leads").as_deref() == Some("true");
        let leader = cluster.seats(STORE).into_iter().find(leads)?;

        let has_role = |seat: SeatId| {
            let name = cluster.name(seat);
            let address = cluster.address(seat);
            let role = if seat == leader { "leads" } else { "follows" };
            status.contains(&format!("node `{name}` at {address}: {role} in epoch "))
        };
        let has_roles = cluster.seats(STORE).into_iter().all(has_role);
        (has_roles && status.contains("No fault found")).then_some(leader)
    });

    let follower = other_stores(&cluster, leader)[0];
    cluster.stop(follower);
    let cause = format!(
        "Likely cause:\n  `{}` at {}: nothing listens there",
        cluster.name(follower),
        cluster.address(follower)
    );
    cluster.run("--status").assert_exit(1, &cause);

    cluster.start(follower);
    healthy_status(&mut cluster);
}

pub(crate) fn a_backup_of_running_replicas_is_restored_into_empty_directories() {
    let mut cluster = start(3, 3);
    cluster.run("--backup backup").assert_exit(0, "wrote");
    put(&mut cluster, 2);

    for seat in cluster.all_seats() {
        cluster.kill(seat);
    }
    fs::remove_dir_all(cluster.path("data")).unwrap();
    cluster.run("--restore backup").assert_exit(0, "restored");

    cluster.start_all();
    assert_orders_everywhere(&mut cluster, 1);
    put(&mut cluster, 2);
    assert_orders_everywhere(&mut cluster, 2);
}

pub(crate) fn a_stopped_node_becomes_replicated_through_its_cluster_file() {
    let mut cluster = start(1, 1);
    for seat in cluster.all_seats() {
        cluster.stop(seat);
    }

    cluster.add_seat(STORE);
    cluster.add_seat(STORE);
    cluster.start_all();

    assert_orders_everywhere(&mut cluster, 1);
    put(&mut cluster, 2);
    assert_orders_everywhere(&mut cluster, 2);
}

pub(crate) fn a_replica_without_credentials_does_not_start_on_loopback() {
    let mut cluster = create(1, 3);
    cluster.has_secret = false;
    cluster.write_file();

    let refusal = "the replica `store.1` cannot start without credentials";
    // With a separate `--node`, the test program would exit at the end of its input.
    cluster.run("--node=store.1").assert_exit(1, refusal);
}

pub(crate) fn replicas_with_a_secret_fail_over_and_refuse_another() {
    let mut cluster = create(1, 3);
    cluster.start_all();
    put(&mut cluster, 1);
    cluster.await_voters();
    healthy_status(&mut cluster);

    let survivors = kill_leader(&mut cluster);
    put(&mut cluster, 2);
    assert_orders(&mut cluster, &survivors, 2);

    // The running replicas keep the secret that they have read.
    fs::write(cluster.path("secret"), "fedcba9876543210".repeat(4)).unwrap();
    let status = cluster.run("--status").assert_exit(1, "secret");
    assert!(!status.contains(" in epoch "), "{status}");
}

pub(crate) fn replicas_are_added_and_removed_on_sighup() {
    let reload = |cluster: &mut Cluster, seats: &[SeatId]| {
        cluster.write_file();
        for &seat in seats {
            cluster.signal(seat, "HUP");
        }
    };
    let mut cluster = start(1, 3);
    assert_orders_everywhere(&mut cluster, 1);

    let running = cluster.all_seats();
    let fourth = cluster.add_seat(STORE);
    reload(&mut cluster, &running);
    cluster.start(fourth);
    put(&mut cluster, 2);
    assert_orders_everywhere(&mut cluster, 2);

    // The group removes a replica only while more than three vote, so its exit also shows that the fourth does.
    let running = cluster.all_seats();
    let leader = cluster.leader(STORE);
    let removed = if leader == fourth { running[1] } else { leader };
    cluster.delist(removed);
    reload(&mut cluster, &running);
    cluster.await_exit(removed);
    put(&mut cluster, 3);

    // Two of four would be no majority.
    let survivors = kill_leader(&mut cluster);
    put(&mut cluster, 4);
    assert_orders(&mut cluster, &survivors, 4);
}

pub(crate) fn one_disk_of_three_continues_once_the_loss_is_accepted() {
    let mut cluster = start(1, 3);
    cluster.await_voters();

    // Only the leader is certain to have every acknowledged write.
    let survivor = cluster.leader(STORE);
    let lost = other_stores(&cluster, survivor);
    for &seat in &lost {
        cluster.wipe(seat);
    }
    for &seat in &lost {
        cluster.start(seat);
    }

    let id = cluster.wait_for("the status offers `--accept-loss`", |cluster| {
        let status = text(&cluster.run("--status"));
        let (_, rest) = status.split_once("`--accept-loss ")?;
        rest.split_once('`').map(|(id, _)| id.to_owned())
    });
    assert_eq!(cluster.ask(lost[0], "get 1"), None);

    cluster.stop(survivor);
    cluster.start_with(survivor, &["--accept-loss", &id]);
    put(&mut cluster, 2);
    assert_orders_everywhere(&mut cluster, 2);
}
