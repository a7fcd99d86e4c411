//! PGo's systems run unchanged, with the bindings of `docs/pgo.md`, and their traces are behaviours of their models.
//!
//! `PGO_CHECKOUT` names a checkout of PGo. In each run, the node that the others need first starts last.

use std::path::Path;
use std::time::Duration;
use std::{env, fs, thread};

use crate::run::Run;

/// The time for which the other nodes run without the last one.
const DELAY: Duration = Duration::from_secs(1);

/// A model with a perfect failure detector allows no suspicion of a node that starts late.
const PATIENT_DETECTOR: &str = "[failure_detector]\ntimeout = \"60s\"";

/// Adds the model at `path` in PGo's `systems` to `run`, and returns its name.
fn add_model<'p>(run: &Run, path: &'p str, entries: &str) -> &'p str {
    let checkout = env::var_os("PGO_CHECKOUT").expect("PGO_CHECKOUT names a checkout of PGo");
    let file = Path::new(&checkout).join(format!("systems/{path}.tla"));
    let text = fs::read_to_string(file).expect("the checkout has the model");

    let (_, name) = path.rsplit_once('/').expect("a system has a directory");
    run.add_model(name, &text, entries);
    name
}

/// Builds the program of the model at `path`, whose configuration has the given `entries`.
fn build(path: &str, entries: &str) -> Run {
    let run = Run::new();
    let name = add_model(&run, path, entries);
    run.build(&name.to_lowercase());
    run
}

/// Starts `nodes`, the first of them late.
fn start(run: &mut Run, tables: &str, nodes: &[(&str, &str)]) {
    run.write_cluster("cluster.toml", tables, nodes);
    for (name, _) in &nodes[1..] {
        run.start(name);
    }
    thread::sleep(DELAY);
    run.start(nodes[0].0);
}

/// Runs `nodes` until each of the `results` has been printed by its node.
fn execute(run: &mut Run, tables: &str, nodes: &[(&str, &str)], results: &[(&str, &str)]) {
    start(run, tables, nodes);
    for (name, text) in results {
        run.expect(name, text);
    }
    run.stop();
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn locksvc_runs_over_tcp() {
    let mut run = build(
        "locksvc/locksvc",
        "CONSTANT NumClients = 3 INVARIANT Safety",
    );

    let nodes = [("server", "0"), ("a", "1"), ("b", "2"), ("c", "3")];
    let results = ["a", "b", "c"].map(|client| (client, "holds: true\nholds: false"));
    execute(&mut run, "", &nodes, &results);
    run.assert_valid_trace("locksvc.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn dqueue_runs_over_tcp() {
    let constants = "CONSTANTS BUFFER_SIZE = 100 NUM_CONSUMERS = 2 PRODUCER = 0";
    let mut run = build("dqueue/dqueue", constants);

    // The producer has an item for each request, until both consumers have stopped to take any.
    let nodes = [("producer", "0"), ("a", "1"), ("b", "2")];
    execute(
        &mut run,
        "",
        &nodes,
        &[("a", "consumed 20"), ("b", "consumed 20")],
    );
    run.assert_valid_trace("dqueue.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn load_balancer_runs_over_tcp() {
    let entries = "CONSTANTS BUFFER_SIZE = 2 LoadBalancerId = 0 NUM_SERVERS = 2 NUM_CLIENTS = 2
                   GET_PAGE = 200 WEB_PAGE = 42 INVARIANT BuffersOk";
    let mut run = build("loadbalancer/load_balancer", entries);

    let nodes = [
        ("balancer", "0"),
        ("s1", "1"),
        ("s2", "2"),
        ("a", "3"),
        ("b", "4"),
    ];
    execute(
        &mut run,
        "",
        &nodes,
        &[("a", "page 10: 42"), ("b", "page 10: 42")],
    );
    run.assert_valid_trace("load_balancer.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn proxy_runs_over_tcp() {
    let constants =
        "CONSTANTS NUM_SERVERS = 2 NUM_CLIENTS = 2 EXPLORE_FAIL = FALSE CLIENT_RUN = TRUE";
    let mut run = build("proxy/proxy", constants);

    // The first server starts late, so the proxy suspects it and asks the second.
    let nodes = [
        ("s1", "1"),
        ("s2", "2"),
        ("proxy", "5"),
        ("a", "3"),
        ("b", "4"),
    ];
    let results = ["a", "b"].map(|client| (client, "server 2 answers\nserver 1 answers"));
    execute(&mut run, "", &nodes, &results);
    run.assert_valid_trace("proxy.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn pbkvs_runs_over_tcp() {
    let entries = "CONSTANTS NUM_REPLICAS = 3 NUM_CLIENTS = 1 EXPLORE_FAIL = FALSE DEBUG = FALSE
                   INVARIANT ConsistencyOK";
    let mut run = build("pbkvs/pbkvs", entries);

    let nodes = [("primary", "1"), ("b2", "2"), ("b3", "3"), ("client", "4")];
    execute(
        &mut run,
        PATIENT_DETECTOR,
        &nodes,
        &[("client", "ack-body\nack-body\nVALUE2")],
    );
    run.assert_valid_trace("pbkvs.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn replicated_kv_runs_over_tcp() {
    let entries = r#"CONSTANTS BUFFER_SIZE = 1000 NUM_REPLICAS = 2 NUM_CLIENTS = 2
                     DISCONNECT_MSG = 1 GET_MSG = 2 PUT_MSG = 3 NULL_MSG = 4 GET_RESPONSE = 5 PUT_RESPONSE = 6
                     NULL = "none" GET_KEY = "key" PUT_KEY = "key" PUT_VALUE = "value""#;
    let mut run = build("replicatedkv/replicated_kv", entries);

    let nodes = [
        ("r0", "0"),
        ("r1", "1"),
        ("a", "2, 4, 6, 8"),
        ("b", "3, 5, 7, 9"),
    ];
    let results = ["a", "b"].map(|client| (client, "read the value"));
    execute(&mut run, "", &nodes, &results);
    run.assert_valid_trace("replicated_kv.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn raftkvs_runs_over_tcp() {
    let entries = r#"CONSTANTS ExploreFail = TRUE Debug = FALSE NumServers = 3 NumClients = 1 BufferSize = 10000
                     MaxTerm = 3 MaxCommitIndex = 2 MaxNodeFail = 0 LogConcat = 2 LogPop = 1
                     LeaderTimeoutReset = TRUE NumRequests = 1 AllStrings = {"key", "first", "second"}
                     INVARIANTS ElectionSafety LogMatching LeaderCompleteness StateMachineSafety"#;
    let mut run = build("raftkvs/raftkvs", entries);

    let nodes = [
        ("s1", "1, 4, 7, 10, 13"),
        ("s2", "2, 5, 8, 11, 14"),
        ("s3", "3, 6, 9, 12, 15"),
        ("client", "19"),
    ];
    execute(&mut run, "", &nodes, &[("client", "key = \"second\"")]);
    run.assert_valid_trace("raftkvs.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn gcounter_runs_over_tcp() {
    let entries = "CONSTANTS NUM_NODES = 3 BENCH_NUM_ROUNDS = 0";
    let mut run = build("gcounter/gcounter", entries);

    let nodes = [("a", "1"), ("b", "2"), ("c", "3")];
    start(&mut run, "", &nodes);
    nodes.iter().for_each(|(name, _)| run.join(name));
    run.stop();
    run.assert_valid_trace("gcounter.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn shopcart_runs_over_tcp() {
    let entries =
        "CONSTANTS NumNodes = 3 BenchNumRounds = 2 ElemSet = {0, 1, 2, 3, 4, 5} INVARIANT QueryOK";
    let mut run = build("shopcart/shopcart", entries);

    let nodes = [("a", "1"), ("b", "2"), ("c", "3")];
    execute(
        &mut run,
        "",
        &nodes,
        &nodes.map(|(name, _)| (name, "round 2 is complete")),
    );

    // The model's gossip also merges `c`, a history that only its properties need.
    run.assert_valid_trace("shopcart.tla --open c");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn shcounter_runs_over_tcp() {
    let mut run = build("shcounter/shcounter", "CONSTANT NUM_NODES = 3");

    let nodes = [("a", "1"), ("b", "2"), ("c", "3")];
    start(&mut run, "", &nodes);
    nodes.iter().for_each(|(name, _)| run.join(name));
    run.stop();
    run.assert_valid_trace("shcounter.tla");
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn raftres_runs_over_tcp() {
    let mut run = Run::new();
    let common = "CONSTANTS Debug = FALSE NumServers = 3 BufferSize = 10000";
    add_model(
        &run,
        "raftres/kv/kv",
        &format!("{common} NumClients = 1 NumRequests = 3"),
    );
    let raft = "ExploreFail = TRUE MaxTerm = 3 MaxCommitIndex = 2 MaxNodeFail = 0 LogConcat = 2 LogPop = 1
                LeaderTimeoutReset = TRUE INVARIANTS ElectionSafety LogMatching LeaderCompleteness StateMachineSafety";
    add_model(&run, "raftres/raft/raft", &format!("{common} {raft}"));
    run.build("raftres");

    let servers = [
        ("s1", "0, 1, 4, 7, 10, 13, 16, 19"),
        ("s2", "2, 5, 8, 11, 14, 17, 20"),
        ("s3", "3, 6, 9, 12, 15, 18, 21"),
    ];
    run.write_cluster("raft.toml", PATIENT_DETECTOR, &servers);
    let nodes = [
        ("s1", "22, 25"),
        ("s2", "23, 26"),
        ("s3", "24, 27"),
        ("client", "28"),
    ];
    let values = "value: \"value1\"\nvalue: 0\nvalue: \"value1\"";
    execute(&mut run, PATIENT_DETECTOR, &nodes, &[("client", values)]);

    let raft_archetypes =
        "AServerNetListener AServerPropChListener AServerRequestVote AServerAppendEntries
        AServerAdvanceCommitIndex AServerBecomeLeader AServerFollowerAdvanceCommitIndex AProposer";
    let flags = raft_archetypes
        .split_whitespace()
        .map(|name| format!(" --without {name}"));
    run.assert_valid_trace(&format!("kv.tla{}", String::from_iter(flags)));

    // The store writes `propCh`. PGo also adds heartbeats to `appendEntriesCh`, which the model's macro lacks.
    run.assert_valid_trace(
        "raft.tla --without AServerProp --without AServerAcct --without AClient --open propCh --open appendEntriesCh",
    );
}

/// The operators that `nestedcrdtimpl.rs` implements.
const SET_OF_WRITERS: &str = r"
LOCAL INSTANCE FiniteSets
Combine(one, other) == one \cup other
Update(replica, writers, amount) == writers \cup {replica}
View(writers) == Cardinality(writers)
====";

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn nested_crdt_runs_over_tcp() {
    let mut run = build("nestedcrdtimpl/NestedCRDTImpl", "");

    let nodes = [("a", "3"), ("b", "4")];
    execute(
        &mut run,
        "",
        &nodes,
        &nodes.map(|(name, _)| (name, "converged")),
    );

    // A configuration can only name operators of the model's module, so the check needs a copy that defines them.
    let model = run.read("NestedCRDTImpl.tla");
    let (body, _) = model.split_once("\n====").expect("a module ends");
    run.write("NestedCRDTImpl.tla", &format!("{body}{SET_OF_WRITERS}"));
    let entries = r#"CONSTANTS BUFFER_SIZE = 10 NUM_OPS = 1000 NODE_IDS = {1, 2} EMPTY_CELL = EMPTY_CELL
        ZERO_VALUE = {} COMBINE_FN <- Combine UPDATE_FN <- Update VIEW_FN <- View
        READ_REQ = "read" WRITE_REQ = "write" ABORT_REQ = "abort" PRECOMMIT_REQ = "precommit" COMMIT_REQ = "commit"
        READ_ACK = "read ack" WRITE_ACK = "write ack" ABORT_ACK = "abort ack" PRECOMMIT_ACK = "precommit ack"
        COMMIT_ACK = "commit ack""#;
    run.write_configuration("NestedCRDTImpl", entries);
    run.assert_valid_trace("NestedCRDTImpl.tla");
}
