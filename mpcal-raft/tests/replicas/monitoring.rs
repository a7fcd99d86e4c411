//! The problems and the metrics that a node reports. All scenarios run on the simulator's clock.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use mpcal_raft::{Config, Error, Node, ProblemKind, Replica, Secret};
use mpcal_runtime::host;
use mpcal_sim::simulation::{Faults, Simulation};
use parking_lot::Mutex;

use crate::cluster::{Journal, append, stop};
use crate::machine::simulate;
use crate::operation::{address, config, found, start};

/// The time within which a problem is found, or is seen to have ended.
const DELAY: Duration = Duration::from_secs(9);

/// Returns the messages of the node's problems of one `kind`.
fn messages(node: &Node, kind: ProblemKind) -> Vec<String> {
    let problems = node.problems().into_iter();
    let of_kind = problems.filter(|problem| problem.kind == kind);
    of_kind.map(|problem| problem.message).collect()
}

#[track_caller]
fn assert_reports(node: &Node, kind: ProblemKind, expected: &str) {
    let messages = messages(node, kind);
    assert!(
        matches!(&messages[..], [message] if message.contains(expected)),
        "{messages:#?}"
    );
}

#[test]
fn a_node_beyond_loopback_needs_credentials_or_a_waiver() {
    let mut simulation = Simulation::new(1);
    simulation.faults(Faults::none()).assume_strangers();
    let run = simulation.run(|_| async {
        let config = |id, address| Config::joining(id, format!("data-{id}"), address);
        let refused = Node::start(config(1, "10.0.0.1:7001")).await;
        assert!(
            matches!(refused, Err(Error::Invalid(text)) if text.contains("`Config::no_secret`"))
        );

        let secret = Secret::new("known to all of the nodes");
        Node::start(config(2, "10.0.0.1:7002").secret(secret)).await?;
        Node::start(config(3, "10.0.0.1:7003").no_secret()).await?;
        Node::start(config(4, "localhost:7004")).await.map(drop)
    });
    run.outcome.unwrap();
}

#[test]
fn a_lost_quorum_names_the_silent_voters_until_they_return() {
    simulate(|| async {
        let [one, two, three] = found().await?;
        stop([three]).await;
        host::sleep(DELAY).await;
        assert_reports(
            one.node(),
            ProblemKind::UnreachablePeer,
            "cannot reach node 3 at 10.0.0.1:7003",
        );
        assert_eq!(messages(one.node(), ProblemKind::LostQuorum), [""; 0]);

        stop([two]).await;
        host::sleep(DELAY).await;
        let silent = "and node 2 at 10.0.0.1:7002 and node 3 at 10.0.0.1:7003 do not answer";
        assert_reports(one.node(), ProblemKind::LostQuorum, silent);

        let _returned = [start(2).await?, start(3).await?];
        host::sleep(DELAY).await;
        let kinds: Vec<_> = one.node().problems().iter().map(|it| it.kind).collect();
        assert_eq!(kinds, [ProblemKind::NoSecret]);

        one.node().shutdown().await?;
        assert_eq!(one.node().problems(), []);
        Ok::<_, Error>(())
    });
}

#[test]
fn both_sides_report_a_replica_that_does_not_run_on_its_node() {
    simulate(|| async {
        let [one, _two, three] = found().await?;
        three.node().stop_group("default").await?;
        host::sleep(DELAY).await;

        let silence = "node 3 at 10.0.0.1:7003 has not answered the leader of group `default`";
        assert_reports(one.node(), ProblemKind::UnreachablePeer, silence);
        assert_reports(
            three.node(),
            ProblemKind::DroppedMessages,
            "messages for group `default`",
        );

        let _three = three.node().replica::<Journal>("default").await?;
        host::sleep(DELAY).await;
        assert_eq!(messages(one.node(), ProblemKind::UnreachablePeer), [""; 0]);
        assert_eq!(
            messages(three.node(), ProblemKind::DroppedMessages),
            [""; 0]
        );
        Ok::<_, Error>(())
    });
}

#[test]
fn a_failed_replica_is_reported_until_it_is_released() {
    simulate(|| async {
        let [_one, _two, three] = found().await?;
        stop([three]).await;

        // The peers know the node by its former disk.
        let founders = (1..=3).map(|id| (id, address(id)));
        let wiped = Replica::<Journal>::start(Config::member(3, "empty", founders)).await?;
        let error = wiped.stopped().await;
        host::sleep(DELAY).await;
        assert_reports(wiped.node(), ProblemKind::FailedReplica, &error.to_string());

        wiped.node().stop_group("default").await?;
        host::sleep(DELAY).await;
        assert_eq!(messages(wiped.node(), ProblemKind::FailedReplica), [""; 0]);
        Ok::<_, Error>(())
    });
}

#[test]
fn many_groups_without_a_leader_share_one_problem() {
    simulate(|| async {
        let node = Node::start(config(1)).await?;
        let mut replicas = Vec::new();
        for shard in 0..20 {
            replicas.push(node.replica::<Journal>(&format!("shard-{shard}")).await?);
        }
        host::sleep(DELAY).await;

        let messages = messages(&node, ProblemKind::LostQuorum);
        assert_eq!(messages.len(), 6, "{messages:#?}");
        assert!(messages[5].contains("15 in all"), "{messages:#?}");
        Ok::<_, Error>(())
    });
}

/// A recorder of counters and gauges, by series such as `name,label=value`.
#[derive(Default)]
struct Registry(Mutex<BTreeMap<String, Arc<AtomicU64>>>);

impl Registry {
    fn register(&self, key: &Key) -> Arc<AtomicU64> {
        let mut series = key.name().to_owned();
        for label in key.labels() {
            series += &format!(",{}={}", label.key(), label.value());
        }
        self.0.lock().entry(series).or_default().clone()
    }

    fn count(&self, series: &str) -> u64 {
        let all = self.0.lock();
        let value = all.get(series);
        let value = value.unwrap_or_else(|| panic!("{series} is not among {:#?}", all.keys()));
        value.load(Ordering::Relaxed)
    }

    /// Returns the gauges `running`, `leader` and `term` of a node's default group.
    fn gauges(&self, node: u64) -> [u64; 3] {
        ["running", "leader", "term"].map(|name| {
            let bits = self.count(&format!("mpcal_raft_{name},group=default,node={node}"));
            f64::from_bits(bits) as u64
        })
    }
}

impl Recorder for Registry {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(self.register(key))
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(self.register(key))
    }

    fn register_histogram(&self, _: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::noop()
    }
}

#[test]
fn the_metrics_follow_a_replica_that_stops() {
    thread_local!(static REGISTRY: Arc<Registry> = Arc::default());

    let registry = REGISTRY.with(Arc::clone);
    let _guard = metrics::set_default_local_recorder(&*registry);
    simulate(|| async {
        let registry = REGISTRY.with(Arc::clone);
        let [one, two, _three] = found().await?;
        let term = one.status().term;
        assert_eq!(registry.gauges(2), [1, 1, term]);

        two.node().stop_group("default").await?;
        append(&one, 1).await;
        assert_eq!(registry.gauges(2), [0, 0, term]);

        for series in [
            "mpcal_raft_messages_total,direction=sent,kind=append-entries",
            "mpcal_raft_messages_total,direction=received,kind=timeout-now",
            "mpcal_dropped_messages_total,link=raft,cause=unknown-group",
        ] {
            assert!(registry.count(series) > 0, "{series}");
        }

        two.node().delete_group("default").await?;
        assert_eq!(registry.gauges(2), [0, 0, 0]);
        Ok::<_, Error>(())
    });
}
