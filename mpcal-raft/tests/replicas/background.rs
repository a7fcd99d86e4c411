//! Snapshots, slow commands and long reads, none of which may hold up other work. Latches stand in for long work.

use std::fs;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use mpcal_raft::{Config, Error, Node, Replica, StateMachine};
use mpcal_runtime::host;
use mpcal_sim::simulation::{Faults, Simulation};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tokio::task::{JoinSet, LocalSet};

use crate::cluster::{Cluster, Journal, LIMIT, append, assert_fails, length, stop, stopped};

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

/// Spawns a task, and blocks until it has run. On a tokio worker, the task would be queued behind this call.
fn runs_a_new_task() -> bool {
    let (sender, receiver) = std::sync::mpsc::channel();
    tokio::spawn(async move { sender.send(()) });
    receiver.recv_timeout(LIMIT).is_ok()
}

#[derive(Default, Serialize, Deserialize)]
struct Spawner;

impl StateMachine for Spawner {
    type Command = ();
    type Output = bool;

    fn apply(&mut self, (): ()) -> bool {
        runs_a_new_task()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn apply_and_read_hold_up_no_task_of_their_thread() {
    let cluster = Cluster::new(1);
    let replica = Replica::<Spawner>::start(single(&cluster)).await.unwrap();

    let calls = tokio::spawn(async move {
        for _ in 0..10 {
            assert_eq!(replica.propose(()).await, Ok(true));
            assert_eq!(replica.read(|_| runs_a_new_task()).await, Ok(true));
        }
    });
    calls.await.unwrap();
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
    assert!(
        replica
            .status()
            .divergence
            .unwrap()
            .contains("applied them again")
    );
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
    assert!(
        odd.status()
            .divergence
            .unwrap()
            .contains("different states")
    );
}

/// Runs one of three founders. Node 3 starts so late that it needs a snapshot, and cannot decide the others' dispute.
async fn dispute<const STEP: u64>(id: u64, stage: &AtomicUsize) -> Result<(), Error> {
    let pause = Duration::from_millis(50);
    while id == 3 && stage.load(SeqCst) < 2 {
        host::sleep(pause).await;
    }
    if id == 3 {
        // The leader drops the entries that it has queued for this node only at its next attempt to connect.
        host::sleep(Duration::from_secs(3)).await;
    }

    let founders = (1..=3).map(|id| (id, format!("10.0.0.{id}:7000")));
    let config = Config::member(id, "data", founders)
        .assume_new()
        .snapshot_after(20_000);
    let replica = Replica::<Padded<STEP>>::start(config).await?;

    if id == 3 {
        while replica.status().snapshot_error.is_none() {
            host::sleep(pause).await;
        }
        assert!(
            replica
                .status()
                .snapshot_error
                .unwrap()
                .contains("sends no snapshot")
        );
        stage.fetch_add(1, SeqCst);
        replica
            .wait_for(|state| (state.1 == 22).then_some(()))
            .await?;
    } else {
        replica.transfer_leadership(1).await?;
        for length in [0; 10].into_iter().chain([30_000]) {
            replica.propose("x".repeat(length)).await?;
        }
        replica.snapshot().await?;
    }
    stage.fetch_add(1, SeqCst);

    if id == 1 {
        while stage.load(SeqCst) < 3 {
            host::sleep(pause).await;
        }
        replica.remove(2).await?;
        stage.fetch_add(1, SeqCst);
    }
    std::future::pending().await
}

#[test]
fn a_disputed_leader_sends_no_snapshot_until_its_opponent_is_removed() {
    static STAGE: AtomicUsize = AtomicUsize::new(0);

    let mut simulation = Simulation::new(1);
    simulation.node("1", || dispute::<1>(1, &STAGE));
    simulation.node("2", || dispute::<7>(2, &STAGE));
    simulation.node("3", || dispute::<1>(3, &STAGE));

    // A restarted node would count its stage twice.
    let run = simulation.faults(Faults::none()).run(|_| async {
        while STAGE.load(SeqCst) < 5 {
            host::sleep(Duration::from_millis(50)).await;
        }
        Ok::<_, Error>(())
    });
    run.outcome.unwrap();
}

#[tokio::test]
async fn a_state_that_only_a_slice_can_supply_keeps_its_log() {
    #[derive(Serialize)]
    struct Word(String);
    impl<'de> Deserialize<'de> for Word {
        fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
            <&str>::deserialize(source).map(|word| Self(word.to_owned()))
        }
    }

    #[derive(Default, Serialize, Deserialize)]
    struct Words(Vec<Word>);
    impl StateMachine for Words {
        type Command = String;
        type Output = usize;

        fn apply(&mut self, word: String) -> usize {
            self.0.push(Word(word));
            self.0.len()
        }
    }

    let cluster = Cluster::new(1);
    for count in 1..=2 {
        let replica = Replica::<Words>::start(single(&cluster)).await.unwrap();
        assert_eq!(replica.propose("word".into()).await, Ok(count));
        assert_fails(replica.snapshot().await, "the state");
        stop([replica]).await;
    }
}
