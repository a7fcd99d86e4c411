//! Trace validation of the step logs that the replicas of a node write.

use std::fs;
use std::time::Duration;

use mpcal_check::trace::{self, Recording, ValidationOptions, Verdict};
use mpcal_runtime::StepLog;

use crate::lost_disks::stamps;
use crate::simulation::interpreted;

const MODEL: &str = include_str!("../../models/stamps.tla");
const CONFIGURATION: &str = "\\* @crashes: 1;\nCONSTANT MaxRequests = 100";
const RUN_COUNT: usize = 3;

/// Calls until a reply arrives. The outcome of a call that has reached a killed leader is unknown.
async fn issue(issuer: &stamps::IssuerHandle) {
    let requests = issuer.requests().unwrap();
    for _ in 0..10 {
        if requests.call(1, Duration::from_secs(10)).await.is_ok() {
            return;
        }
    }
    panic!("no replica has taken over");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_logs_of_all_replicas_are_one_valid_trace() {
    let (data, logs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = logs.path().to_owned();
    let deployment = stamps::deployment().replicate(mpcal_raft::replication());
    let mut cluster = deployment.loopback(0).unwrap().data(data.path());
    cluster.settings.mailboxes.no_secret = true;
    let issuer_node = cluster.node_of(1_i64).unwrap().to_owned();
    let cluster = cluster
        .replicate(&issuer_node, 3)
        .record_steps(move |name| StepLog::create(directory.join(name)));

    let mut running = deployment.start_all(&cluster).await.unwrap();
    issue(&running.process::<stamps::IssuerHandle>(1).unwrap()).await;
    for _ in 1..RUN_COUNT {
        running.kill(1_i64).unwrap();
        issue(&running.process::<stamps::IssuerHandle>(1).unwrap()).await;
        deployment.restart(&mut running, 1_i64).await.unwrap();
    }
    running.shut_down().await.unwrap();

    let mut files = Vec::new();
    for entry in fs::read_dir(logs.path()).unwrap() {
        let path = entry.unwrap().path();
        files.push((path.display().to_string(), fs::read(path).unwrap()));
    }
    let runs = files.iter().filter(|(name, _)| name.contains("-epoch-"));
    assert!(runs.count() >= RUN_COUNT);

    let recording = Recording::read(&files).unwrap();
    let is_explained = |text: &str| {
        let model = interpreted(text, CONFIGURATION);
        let options = ValidationOptions::default().with_most(10_000);
        let verdict = trace::validate(&model, &recording, &options, &mut |_| {}).unwrap();
        matches!(verdict, Verdict::Explained { .. })
    };
    assert!(is_explained(MODEL));

    let forgetful = MODEL.replace("\\* @durable\n    last", "last");
    assert!(!is_explained(&forgetful));
}
