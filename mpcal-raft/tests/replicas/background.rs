//! Snapshots, slow commands and long reads, none of which may hold up other work. Latches stand in for long work.

use std::fs;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use mpcal_raft::{Config, Node, Replica, StateMachine};
use serde::{Deserialize, Serialize, Serializer};
use tokio::task::{JoinSet, LocalSet};

use crate::cluster::{append, assert_fails, length, stop, stopped, Cluster, Journal, LIMIT};

/// The size of a state for whose snapshot commands do not wait.
const LARGE: usize = 300_000;

struct Latch {
    is_closed: AtomicBool,
    arrival_count: AtomicUsize,
}

/// One latch for each test, because state machines have no context.
static LATCHES: [Latch; 4] = [const {
    Latch {
        is_closed: AtomicBool::new(false),
        arrival_count: AtomicUsize::new(0),
    }
}; 4];

impl Latch {
    fn pass(&self) {
        let deadline = Instant::now() + LIMIT;
        self.arrival_count
            .fetch_add(self.is_closed.load(SeqCst).into(), SeqCst);
        while self.is_closed.load(SeqCst) {
            assert!(Instant::now() < deadline, "the other work is blocked");
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

async fn until(condition: impl Fn() -> bool) {
    let deadline = Instant::now() + LIMIT;
    while !condition() {
        assert!(Instant::now() < deadline);
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

fn single(cluster: &Cluster) -> Config {
    Config::single(cluster.directory(1)).request_timeout(LIMIT)
}

/// A text whose serialization ends at a latch. With the latch 1, the type makes copies.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Text<const LATCH: usize>(String, #[serde(serialize_with = "pass::<LATCH, _>")] ());

fn pass<const LATCH: usize, S: Serializer>((): &(), serializer: S) -> Result<S::Ok, S::Error> {
    LATCHES[LATCH].pass();
    serializer.serialize_unit()
}

impl<const LATCH: usize> StateMachine for Text<LATCH> {
    type Command = usize;
    type Output = ();

    fn apply(&mut self, count: usize) {
        self.0 += &"x".repeat(count);
    }

    fn snapshot_copy(&self) -> Option<Self> {
        (LATCH == 1).then(|| self.clone())
    }
}

async fn serve_during_snapshots<const LATCH: usize>() {
    let cluster = Cluster::new(1);
    let latch = &LATCHES[LATCH];
    let replica = Replica::<Text<LATCH>>::start(single(&cluster))
        .await
        .unwrap();
    replica.propose(LARGE).await.unwrap();

    // The second snapshot builds on the first.
    for round in 1..=2 {
        latch.is_closed.store(true, SeqCst);
        let (index, ()) = tokio::join!(replica.snapshot(), async {
            until(|| latch.arrival_count.load(SeqCst) == round).await;
            for _ in 0..10 {
                replica.propose(1).await.unwrap();
            }
            assert_eq!(
                replica.read(|text| text.0.len()).await,
                Ok(LARGE + 10 * round)
            );
            latch.is_closed.store(false, SeqCst);
        });
        assert!((1..=replica.status().applied_index - 10).contains(&index.unwrap()));
    }

    stop([replica]).await;
    let replica = Replica::<Text<LATCH>>::start(single(&cluster))
        .await
        .unwrap();
    assert_eq!(replica.read(|text| text.0.len()).await, Ok(LARGE + 20));
}

#[tokio::test]
async fn a_group_serves_during_a_snapshot_of_a_rebuilt_state() {
    serve_during_snapshots::<0>().await;
}

#[tokio::test]
async fn a_group_serves_during_a_snapshot_of_a_copy() {
    serve_during_snapshots::<1>().await;
}

/// A state machine whose command is the number of a latch to pass.
#[derive(Default, Serialize, Deserialize)]
struct Slow;

impl StateMachine for Slow {
    type Command = usize;
    type Output = ();

    fn apply(&mut self, latch: usize) {
        LATCHES[latch].pass();
    }
}

/// Blocks more shards than there are workers or shared threads, and uses another shard meanwhile.
async fn serve_beside_blocked_shards(number: usize, blocks_in_read: bool) {
    let cluster = Cluster::new(1);
    let node = Node::start(single(&cluster)).await.unwrap();
    let latch = &LATCHES[number];
    latch.is_closed.store(true, SeqCst);

    let mut calls = JoinSet::new();
    for shard in 1..=7 {
        let replica = node.replica::<Slow>(&shard.to_string()).await.unwrap();
        for is_read in [blocks_in_read, !blocks_in_read] {
            let replica = replica.clone();
            if is_read {
                calls.spawn(async move { replica.read(|_| latch.pass()).await });
            } else {
                calls.spawn(async move { replica.propose(number).await });
            }
            until(|| latch.arrival_count.load(SeqCst) == shard).await;
        }
    }

    let bystander = node.replica("bystander").await.unwrap();
    append(&bystander, 3).await;
    assert_eq!(length(&bystander).await, 3);

    latch.is_closed.store(false, SeqCst);
    calls.join_all().await.into_iter().for_each(Result::unwrap);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_commands_block_no_other_shard() {
    serve_beside_blocked_shards(2, false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_reads_block_no_other_shard() {
    serve_beside_blocked_shards(3, true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_read_works_in_a_local_set() {
    let cluster = Cluster::new(1);
    let replica = Replica::start(single(&cluster)).await.unwrap();

    let local = LocalSet::new();
    let read = local.spawn_local(async move { length(&replica).await });
    assert_eq!(local.run_until(read).await.unwrap(), 0);
}

#[tokio::test]
async fn a_failed_snapshot_is_reported_and_tried_again() {
    let cluster = Cluster::new(1);
    let replica = cluster.start(1).await;
    let obstacle = cluster.directory(1).join("snapshots/default/saving");
    fs::create_dir_all(&obstacle).unwrap();

    append(&replica, 20).await;
    assert_fails(replica.snapshot().await, "cannot write");
    assert!(replica.status().snapshot_error.is_some());
    append(&replica, 1).await;

    fs::remove_dir(&obstacle).unwrap();
    until(|| replica.status().snapshot_error.is_none()).await;
    assert!(replica.status().snapshot_index > 20);
}

#[tokio::test]
async fn a_damaged_snapshot_is_replaced_by_the_live_state() {
    let cluster = Cluster::new(1);
    let replica = Replica::<Journal>::start(single(&cluster)).await.unwrap();
    replica.propose("x".repeat(LARGE)).await.unwrap();
    let file = format!("snapshots/default/{}", replica.snapshot().await.unwrap());
    fs::write(cluster.directory(1).join(file), "damaged").unwrap();

    append(&replica, 1).await;
    replica.snapshot().await.unwrap();
    stop([replica]).await;
    assert_eq!(length(&cluster.start(1).await).await, 2);
}

/// A large state whose step depends on the program. With the step 0, outputs are random.
#[derive(Default, Serialize, Deserialize)]
struct Padded<const STEP: u64>(String, u64);

impl<const STEP: u64> StateMachine for Padded<STEP> {
    type Command = String;
    type Output = Option<u64>;

    fn apply(&mut self, padding: String) -> Option<u64> {
        self.0 += &padding;
        self.1 += STEP;
        (STEP == 0).then(|| fastrand::u64(..))
    }
}

#[tokio::test]
async fn a_rebuild_finds_random_outputs_on_a_single_node() {
    let cluster = Cluster::new(1);
    let replica = Replica::<Padded<0>>::start(single(&cluster)).await.unwrap();
    replica.propose("x".repeat(LARGE)).await.unwrap();

    replica.snapshot().await.unwrap();
    assert!(replica
        .status()
        .divergence
        .unwrap()
        .contains("applied them again"));
}

#[tokio::test]
async fn large_states_are_compared_at_their_snapshots() {
    let cluster = Cluster::new(1);
    let config = |id| cluster.config(id).snapshot_after(8 << 20);
    let one = Replica::<Padded<1>>::start(config(1)).await.unwrap();
    let odd = Replica::<Padded<7>>::start(config(2)).await.unwrap();
    one.add_learner(2, cluster.address(2)).await.unwrap();

    one.propose("x".repeat(LARGE)).await.unwrap();
    odd.read(|_| ()).await.unwrap();
    one.snapshot().await.unwrap();
    odd.snapshot().await.unwrap();

    for _ in 0..2 {
        one.propose(String::new()).await.unwrap();
    }
    assert_fails(stopped(&odd).await, "than the voters [1]");
    assert!(odd
        .status()
        .divergence
        .unwrap()
        .contains("different states"));
}

#[tokio::test]
async fn a_disputed_leader_sends_no_snapshot() {
    // With the third voter down, the dispute between the other two cannot be decided.
    let cluster = Cluster::new(3);
    let config = |id| cluster.config(id).snapshot_after(100_000);
    let one = Replica::<Padded<1>>::start(config(1)).await.unwrap();
    let two = Replica::<Padded<7>>::start(config(2)).await.unwrap();
    for _ in 0..10 {
        one.propose(String::new()).await.unwrap();
        two.propose(String::new()).await.unwrap();
    }

    one.propose("x".repeat(LARGE)).await.unwrap();
    two.read(|_| ()).await.unwrap();
    one.snapshot().await.unwrap();
    two.snapshot().await.unwrap();

    let learner = Replica::<Padded<1>>::start(config(4)).await.unwrap();
    one.add_learner(4, cluster.address(4)).await.unwrap();
    until(|| {
        learner
            .status()
            .snapshot_error
            .is_some_and(|error| error.contains("sends no snapshot"))
    })
    .await;
    assert_eq!(learner.status().applied_index, 0);
}
