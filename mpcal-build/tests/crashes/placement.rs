//! Tests of `verify --cluster`.

use super::pairs::PAIRS;
use super::{MEMORY, MESSAGES, PASSED, STORED, project};
use crate::project::Project;

const VERIFY: &str = "verify --cluster cluster.toml m.tla";
const WITHOUT_CRASHES: &str = "verify --cluster cluster.toml --crashes 0 m.tla";

/// Peers that each broadcast twice before they receive.
const EXCHANGE: &str = r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
CONSTANTS Peers, MaxLosses
(* --mpcal M {
  import DurableLink, Broadcast, LossyLink, LossyBroadcast;
  \* @durable
  archetype Peer(ref net[_], ref all) {
    first: all := [peer \in Peers \ {self} |-> 1];
    second: all := [peer \in Peers \ {self} |-> 2];
    third: await net[self] = 1;
    fourth: await net[self] > 0;
  }
  variables net = [peer \in Peers |-> <<>>]; losses = MaxLosses;
  process (p \in Peers) == instance Peer(ref net[_], ref net) mapping @1[_] via DurableLink mapping @2 via Broadcast;
} *)
====";

/// Adds a cluster file with the given `settings`, and a node for each list of processes.
fn deployed(project: Project, nodes: &[&str], settings: &str) -> Project {
    let node = |(n, processes)| {
        format!("{{ name = 'n{n}', address = '127.0.0.1:0', processes = [{processes}] }}")
    };
    let nodes: Vec<_> = nodes.iter().enumerate().map(node).collect();

    std::fs::write(
        project.path("cluster.toml"),
        format!("node = [{}]\n{settings}", nodes.join(", ")),
    )
    .unwrap();
    project
}

fn exchange(model: &str) -> Project {
    Project::new(&[
        ("m.tla", model),
        ("m.cfg", "CONSTANTS Peers = {a, b} MaxLosses = 0"),
    ])
}

#[test]
fn the_processes_of_a_node_crash_together() {
    let verify = format!("{VERIFY} --crashes 1");
    let together = |configuration| deployed(project(MEMORY, configuration), &["'counter', 3"], "");

    together("INVARIANT RunsTwice").expect(&verify, 1, "NodeCrash({1, 2, 3})");
    together("PROPERTY Lockstep").expect(&verify, 0, PASSED);
}

#[test]
fn a_replicated_node_is_one_node_that_may_crash() {
    let replicated = |configuration| {
        let project = project(MEMORY, configuration);
        let file = "election_timeout = '200ms'
            [[node]]
            name = 'n'
            replicas = ['127.0.0.1:7001', '127.0.0.1:7002', { address = '127.0.0.1:7003', data = 'third' }]
            processes = ['counter', 3]";
        std::fs::write(project.path("cluster.toml"), file).unwrap();
        project
    };

    let verify = format!("{VERIFY} --crashes 1");
    replicated("INVARIANT RunsTwice").expect(&verify, 1, "NodeCrash({1, 2, 3})");
    replicated("PROPERTY Lockstep").expect(WITHOUT_CRASHES, 0, PASSED);

    let (code, text) = replicated("\\* @crashes: 0;").run(VERIFY);
    assert!(
        code != Some(0) && text.contains("each failover is a crash"),
        "{text}"
    );
}

#[test]
fn processes_share_a_node_only_if_their_patterns_match_one_inbox() {
    let separate = |model: &str| deployed(project(model, ""), &["1", "2", "3", "9"], "");

    separate(PAIRS).expect(VERIFY, 0, PASSED);
    let (code, text) = separate(&PAIRS.replace("Desk == 4", "Desk == 3")).run(VERIFY);
    assert!(
        code != Some(0) && text.contains("`w(3)` and `c(9)` share the variable `net`"),
        "{text}"
    );
}

#[test]
fn the_processes_of_a_node_lose_their_disk_together() {
    let project = deployed(project(STORED, "PROPERTY OneAtATime"), &["1, 2"], "");
    project.expect(
        &format!("{VERIFY} --lost-disks 1"),
        1,
        "NodeLosesDisk({1, 2})",
    );
}

#[test]
fn an_allowed_loss_that_was_not_checked_is_an_assumption() {
    let volatile = STORED.replace("\\* @durable", "");
    for (model, settings, flags, is_assumed) in [
        (STORED, "", "", false),
        (STORED, "lost_data = 'continue'", "--crashes 1", true),
        (STORED, "lost_data = 'continue'", "--lost-disks 1", false),
        (STORED, "lost_data = 'stop'", "", false),
        (&volatile, "lost_data = 'continue'", "", false),
    ] {
        let project = deployed(project(model, ""), &["1", "2"], settings);
        let report = project.expect(&format!("{VERIFY} {flags}"), 0, PASSED);
        assert_eq!(
            report.contains("no node loses its disk"),
            is_assumed,
            "{settings} {flags}: {report}"
        );
    }
}

#[test]
fn a_file_that_a_node_refuses_is_refused() {
    for (nodes, settings, reason) in [
        (&["1, 2", "3"][..], "", "share the variable `entries`"),
        (&["1, 2, 3, 4"], "", "the model has no process 4"),
        (
            &["1, 2, 3"],
            "constants.N = 1",
            "`N` is not a constant that production uses",
        ),
        (
            &["1, 2, 3"],
            "constants.Nat = [1]",
            "declare it with `CONSTANT` instead",
        ),
        (
            &["1, 2, 3"],
            "resources.tick.capacity = 1",
            "`tick` is not a resource",
        ),
        (&["1, 2, 3"], "dta = 'logs'", "cluster.toml:2:1"),
    ] {
        deployed(project(MEMORY, ""), nodes, settings).expect(VERIFY, 2, reason);
    }
}

#[test]
fn the_constants_are_those_of_the_cluster() {
    let settings = "constants.Peers = ['east', 'west']\nmailboxes.secret_file = 'absent'";
    let project = deployed(
        exchange(&EXCHANGE.replace("\\* @durable", "")),
        &["'east', 'west'"],
        settings,
    );
    project.expect(WITHOUT_CRASHES, 0, "Peers = {east, west}");
    project.expect(
        &format!("{VERIFY} --crashes 1"),
        1,
        "NodeCrash({east, west})",
    );

    deployed(exchange(EXCHANGE), &["'p'"], "constants.Peers = 2").expect(
        VERIFY,
        2,
        "needs a value like {a, b}",
    );
}

#[test]
fn a_full_link_blocks_or_loses() {
    let single = EXCHANGE.replace(
        r"all := [peer \in Peers \ {self} |-> 2]",
        r"with (to \in Peers \ {self}) { net[to] := 2; }",
    );
    let lossy = EXCHANGE
        .replace("via DurableLink", "via LossyLink(ref losses)")
        .replace("via Broadcast", "via LossyBroadcast(ref losses)");

    for model in [EXCHANGE, &single, &lossy] {
        deployed(
            exchange(model),
            &["'a'", "'b'"],
            "resources.net.capacity = 1",
        )
        .expect(WITHOUT_CRASHES, 1, "deadlock");
        deployed(
            exchange(model),
            &["'a'", "'b'"],
            "resources.net.capacity = 2",
        )
        .expect(WITHOUT_CRASHES, 0, PASSED);
    }

    let overflowing = deployed(
        project(MESSAGES, "INVARIANT KeepsLast"),
        &["1", "2"],
        "mailboxes.inbox_capacity = 1",
    );
    overflowing.expect(WITHOUT_CRASHES, 1, "KeepsLast is violated");
}

#[test]
fn only_a_default_capacity_is_assumed() {
    let with = |settings| deployed(exchange(EXCHANGE), &["'a'", "'b'"], settings);
    with("").expect(WITHOUT_CRASHES, 0, "no queue");
    assert!(
        !with("resources.net.capacity = 2")
            .expect(WITHOUT_CRASHES, 0, PASSED)
            .contains("no queue")
    );
}
