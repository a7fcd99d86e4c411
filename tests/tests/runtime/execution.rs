//! Tests of the driver loop that runs archetypes: stopping, failures, panics and shared variables.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use mpcal_runtime::resource::{MailboxConfig, Placeholder, Shared};
use mpcal_runtime::{Error, MappingMacro, Node, PlainVariable, Section, StepResult};
use mpcal_tests::pair::{LIMIT, constants, model, receiver};
use tokio::time::timeout;

#[tokio::test]
async fn stopping_a_node_is_idempotent() {
    let mut receiver = receiver(&MailboxConfig::default()).await;
    let stop = receiver.node.stop_handle();
    stop.stop();
    stop.stop();
    timeout(LIMIT, receiver.node.join()).await.unwrap().unwrap();
    stop.stop();
    timeout(LIMIT, receiver.node.join()).await.unwrap().unwrap();
}

/// Two loops that never block both make progress on one thread, and both obey a stop request.
#[tokio::test]
async fn a_loop_that_never_blocks_causes_no_starvation() {
    let a = Shared::new(0);
    let b = Shared::new(0);
    let mut node = Node::new();
    node.spawn(
        model::Spinner::new(
            2,
            &constants(),
            model::SpinnerParameters { counter: a.clone() },
        )
        .unwrap(),
    );
    node.spawn(
        model::Spinner::new(
            3,
            &constants(),
            model::SpinnerParameters { counter: b.clone() },
        )
        .unwrap(),
    );
    timeout(LIMIT, async {
        while a.load() < 1000 || b.load() < 1000 {
            tokio::task::yield_now().await;
        }
    })
    .await
    .expect("both make progress");
    node.stop_handle().stop();
    timeout(LIMIT, node.join())
        .await
        .expect("both archetypes stop")
        .unwrap();
}

/// A failed assertion reports its process and label, and stops the node's other archetypes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_assertion_surfaces_and_stops_the_node() {
    let counter = Shared::new(0);
    let mut node = Node::new();
    node.spawn(
        model::Spinner::new(
            2,
            &constants(),
            model::SpinnerParameters {
                counter: counter.clone(),
            },
        )
        .unwrap(),
    );
    node.spawn(
        model::Failing::new(
            4,
            &constants(),
            model::FailingParameters {
                counter: counter.clone(),
            },
        )
        .unwrap(),
    );
    let error = timeout(LIMIT, node.join())
        .await
        .expect("the node ends")
        .expect_err("the assertion fails");
    let message = error.to_string();
    assert!(
        message.contains("Failing(4) at fail: assertion failed: counter < 0"),
        "{message}"
    );
}

mod commits {
    mpcal_runtime::include_model!("commits");
}

/// A process fails instead of violating an asserted invariant. An invariant over several processes is a compile error.
#[tokio::test]
async fn an_invariant_of_the_model_is_asserted() {
    let constants = Arc::new(commits::Constants {
        servers: [1, 2, 3, 4].into(),
    });
    for (id, limit, holds) in [(1, 3, true), (2, 4, false)] {
        let mut node = Node::new();
        node.spawn(
            commits::Server::new(id, &constants, commits::ServerParameters { limit }).unwrap(),
        );
        let ended = timeout(LIMIT, node.join()).await.expect("the node ends");
        let message = ended.map_or_else(|error| error.to_string(), |_| String::new());
        let expected = "Server(2) at decide: assertion failed: n <= Len(log[s]) (commits.tla:";
        assert!(
            if holds {
                message.is_empty()
            } else {
                message.contains(expected)
            },
            "{message}"
        );
    }
    let compiled = mpcal_build::Config::new()
        .invariant("SameLogs")
        .compile_file("fixtures/asserted/commits.tla");
    let message = compiled
        .expect_err("the invariant involves several processes")
        .to_string();
    assert!(
        message.contains("no single process can check the invariant `SameLogs`"),
        "{message}"
    );
}

/// Two loops that increment one variable lose no update.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sections_over_one_variable_are_serializable() {
    let counter = Shared::new(0);
    let mut node = Node::new();
    for id in 2..4 {
        node.spawn(
            model::Spinner::new(
                id,
                &constants(),
                model::SpinnerParameters {
                    counter: counter.clone(),
                },
            )
            .unwrap(),
        );
    }
    timeout(LIMIT, async {
        while counter.load() < 20_000 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    })
    .await
    .expect("the loops make progress");
    node.stop_handle().stop();
    let counters = timeout(LIMIT, node.join()).await.unwrap().unwrap();
    assert_eq!(counter.load() as u64, counters.commits);
}

/// Sections that access two variables in opposite orders never deadlock. A reader of both never acts on a torn
/// snapshot, although it holds no lock while it reads.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn readers_see_consistent_snapshots() {
    let a = Shared::new(0);
    let b = Shared::new(0);
    let mut movers = Node::new();
    movers.spawn(
        model::Transfer::new(
            6,
            &constants(),
            model::TransferParameters {
                from: a.clone(),
                into: b.clone(),
            },
        )
        .unwrap(),
    );
    movers.spawn(
        model::Transfer::new(
            6,
            &constants(),
            model::TransferParameters {
                from: b.clone(),
                into: a.clone(),
            },
        )
        .unwrap(),
    );
    let mut auditors = Node::new();
    auditors.spawn(
        model::Auditor::new(
            7,
            &constants(),
            model::AuditorParameters {
                rounds: 30_000,
                first: a.clone(),
                second: b.clone(),
            },
        )
        .unwrap(),
    );
    auditors.spawn(
        model::Auditor::new(
            7,
            &constants(),
            model::AuditorParameters {
                rounds: 30_000,
                first: b.clone(),
                second: a.clone(),
            },
        )
        .unwrap(),
    );
    timeout(LIMIT, auditors.join())
        .await
        .expect("the auditors are not starved")
        .expect("every snapshot is consistent");
    movers.stop_handle().stop();
    timeout(LIMIT, movers.join())
        .await
        .expect("the movers do not deadlock")
        .unwrap();
    assert_eq!(a.load() + b.load(), 0);
}

/// Steps that contend for a variable alternate with steps that touch nothing. An archetype that locked the variable
/// after a conflict must release it even if its next step does not touch it.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn contention_locks_are_released_by_unrelated_steps() {
    let counter = Shared::new(0);
    let mut node = Node::new();
    for _ in 0..4 {
        node.spawn(
            model::Sometimes::new(
                8,
                &constants(),
                model::SometimesParameters {
                    rounds: 30_000,
                    counter: counter.clone(),
                },
            )
            .unwrap(),
        );
    }
    let counters = timeout(LIMIT, node.join())
        .await
        .expect("no archetype deadlocks on its own lock")
        .unwrap();
    assert_eq!((counter.load(), counters.commits), (80_000, 120_004));
}

struct Panics;

impl MappingMacro for Panics {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<i64> {
        panic!("out of order")
    }

    fn write(&mut self, _: &mut Section, (): &(), _: i64) -> StepResult<()> {
        Ok(())
    }
}

impl PlainVariable for Panics {}

#[tokio::test]
async fn a_panic_in_a_resource_surfaces() {
    let mut node = Node::new();
    node.spawn(
        model::Spinner::new(
            2,
            &constants(),
            model::SpinnerParameters { counter: Panics },
        )
        .unwrap(),
    );
    let error = timeout(LIMIT, node.join())
        .await
        .unwrap()
        .expect_err("the resource panics");
    assert!(
        matches!(&error, Error::In { label: "spin", cause, .. } if cause.to_string() == "panic: out of order"),
        "{error}"
    );
    let mut node = Node::new();
    node.spawn(
        model::Spinner::new(
            2,
            &constants(),
            model::SpinnerParameters {
                counter: Placeholder::new("counter"),
            },
        )
        .unwrap(),
    );
    let error = timeout(LIMIT, node.join())
        .await
        .unwrap()
        .expect_err("the resource is a placeholder");
    assert!(
        error.to_string().contains("`counter` is a placeholder"),
        "{error}"
    );
}

/// A blocked archetype makes one attempt and then sleeps.
#[tokio::test]
async fn blocked_archetype_does_not_poll() {
    let mut receiver = receiver(&MailboxConfig::default()).await;
    tokio::time::sleep(Duration::from_millis(200)).await;
    receiver.node.stop_handle().stop();
    let counters = receiver.node.join().await.unwrap();
    assert_eq!(
        (counters.commits, counters.retries, counters.sleeps),
        (0, 1, 1)
    );
}

/// A variable that detects torn snapshots. One instance records each value read, and a second compares its reads with
/// that value.
struct SnapshotProbe {
    variable: Shared<i64>,
    noted: Arc<AtomicI64>,
    /// The number of reads that differed from the recorded value, or `None` for the instance that records.
    torn: Option<Arc<AtomicU64>>,
}

impl MappingMacro for SnapshotProbe {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
        let value = *self.variable.view(section)?;
        match &self.torn {
            None => self.noted.store(value, SeqCst),
            Some(torn) => drop(torn.fetch_add(u64::from(self.noted.load(SeqCst) != value), SeqCst)),
        }
        Ok(value)
    }

    fn write(&mut self, section: &mut Section, (): &(), value: i64) -> StepResult<()> {
        self.variable.write(section, &(), value)
    }
}

impl PlainVariable for SnapshotProbe {}

/// Operators are evaluated only on consistent snapshots, even in an attempt that never commits (opacity).
///
/// Otherwise `Down(x - y)` could recurse forever, or a set could exhaust memory, in a model where `x = y` always holds.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn nothing_is_evaluated_on_a_torn_snapshot() {
    let constants = Arc::new(torn::Constants {});
    let x = Shared::new(0);
    let y = Shared::new(0);
    let mut movers = Node::new();
    for _ in 0..2 {
        let both = torn::MoverParameters {
            x: x.clone(),
            y: y.clone(),
        };
        movers.spawn(torn::Mover::new(1, &constants, both).unwrap());
    }
    let noted = Arc::default();
    let count = Arc::<AtomicU64>::default();
    let first = SnapshotProbe {
        variable: x.clone(),
        noted: Arc::clone(&noted),
        torn: None,
    };
    let second = SnapshotProbe {
        variable: y.clone(),
        noted,
        torn: Some(count.clone()),
    };
    let mut readers = Node::new();
    let parameters = torn::ReaderParameters {
        rounds: 100_000,
        x: first,
        y: second,
    };
    readers.spawn(torn::Reader::new(2, &constants, parameters).unwrap());
    timeout(LIMIT, readers.join())
        .await
        .expect("the reader is not starved")
        .expect("every snapshot is consistent");
    movers.stop_handle().stop();
    timeout(LIMIT, movers.join())
        .await
        .expect("the movers do not deadlock")
        .unwrap();
    assert!(x.load() > 0 && x.load() == y.load());
    assert_eq!(
        count.load(SeqCst),
        0,
        "an attempt saw one variable from before a section and one from after it"
    );
}

mod torn {
    mpcal_macros::mpcal! { r#"
        --mpcal Torn {
          archetype Mover(ref x, ref y)
          { move: while (TRUE) { x := x + 1; y := y + 1; }; }
          archetype Reader(ref x, ref y, rounds)
          { look: while (rounds > 0) { await x - y = 0; rounds := rounds - 1; }; }
          variables x = 0, y = 0;
          process (mover = 1) == instance Mover(ref x, ref y);
          process (reader = 2) == instance Reader(ref x, ref y, 10);
        }
    "# }
}
