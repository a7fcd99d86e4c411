//! The engine and the payment service as operating-system processes. The service's ledger judges the engine.
//!
//! `SAGA_WORKFLOWS` and `SAGA_KILLS` set the size of the run, whose costs `--nocapture` shows.

#[path = "../src/client.rs"]
mod client;

use std::collections::BTreeMap;
use std::fs;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::body::to_bytes;
use futures_util::{StreamExt, stream};
use mpcal_runtime::deploy::BoxError;
use mpcal_test_support::{Cluster, command, env_number};
use serde_json::{Value, json};
use tokio::time::sleep;

use self::client::JsonClient;

const HOUR: u64 = 3_600_000;
const PATIENCE: Duration = Duration::from_secs(120);
const CLIENT_COUNT: usize = 8;

/// The slots of the cluster. The engine has two ports.
const ENGINE: usize = 0;
const PAYMENTS: usize = 1;
const API: usize = 2;

struct System {
    cluster: Cluster,
    api: JsonClient,
    payments: JsonClient,
}

impl System {
    fn start(retention: u64, failure_percent: u8) -> Self {
        let cluster = Cluster::new(3);
        let [engine, payments, api] = [ENGINE, PAYMENTS, API].map(|slot| cluster.addresses[slot]);
        let file = include_str!("../cluster.toml")
            .replace("127.0.0.1:7001", &engine.to_string())
            .replace("127.0.0.1:8080", &api.to_string())
            .replace("127.0.0.1:8081", &payments.to_string())
            .replace("3_600_000", &retention.to_string());
        fs::write(cluster.path("cluster.toml"), file).unwrap();

        let mut system = Self {
            cluster,
            api: JsonClient::new(api),
            payments: JsonClient::new(payments),
        };
        let arguments = format!("{payments} {failure_percent}");
        let mut service = command(env!("CARGO_BIN_EXE_payments"), &arguments);
        system.cluster.start(PAYMENTS, &mut service);
        system.restart_engine();
        system
    }

    /// Kills the engine if it runs, and starts it.
    fn restart_engine(&mut self) {
        if let Some(engine) = &mut self.cluster.nodes[ENGINE] {
            assert_eq!(engine.try_wait().unwrap(), None, "the engine has failed");
        }

        let mut engine = command(
            env!("CARGO_BIN_EXE_saga"),
            "--cluster cluster.toml --node engine",
        );
        engine
            .current_dir(self.cluster.path(""))
            .env("RUST_LOG", "error");
        self.cluster.start(ENGINE, engine.stdin(Stdio::null()));
    }

    /// Returns the engine's CPU time and its peak memory in MiB, or zeros on a system without `/proc`.
    fn engine_costs(&mut self) -> (Duration, u64) {
        let id = self.cluster.node(ENGINE).id();
        let read = |name| fs::read_to_string(format!("/proc/{id}/{name}")).unwrap_or_default();
        let numbers = |word: &str| word.parse::<u64>().ok();

        let ticks: u64 = read("stat")
            .split(' ')
            .skip(13)
            .take(2)
            .filter_map(numbers)
            .sum();
        let status = read("status");
        let peak = status
            .split_whitespace()
            .skip_while(|word| *word != "VmHWM:")
            .find_map(numbers);
        (Duration::from_millis(10 * ticks), peak.unwrap_or(0) >> 10)
    }
}

/// Repeats `attempt` until it succeeds, as a client does while the engine is down.
async fn retry<T>(attempt: impl AsyncFn() -> Result<T, BoxError>) -> T {
    let start = Instant::now();
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(error) => assert!(start.elapsed() < PATIENCE, "{error}"),
        }
        sleep(Duration::from_millis(20)).await;
    }
}

async fn get(client: &JsonClient, path: &str) -> Result<Value, BoxError> {
    let body = client.send("GET", path, Vec::new()).await?;
    Ok(serde_json::from_slice(&to_bytes(body, usize::MAX).await?)?)
}

/// Returns the entries of all pages below `path`, by their ids.
async fn all_pages(client: &JsonClient, path: &str) -> BTreeMap<i64, Value> {
    let mut entries = BTreeMap::new();
    loop {
        let after = entries.last_key_value().map_or(0, |(id, _)| *id);
        let page = retry(async || get(client, &format!("{path}/after/{after}")).await).await;
        let page = page.as_array().unwrap();
        if page.is_empty() {
            return entries;
        }
        entries.extend(
            page.iter()
                .map(|entry| (entry["id"].as_i64().unwrap(), entry.clone())),
        );
    }
}

/// Starts the workflow `number`, and returns its id. Some are declined, some miss their deadline, and some are cancelled.
async fn submit(api: &JsonClient, number: u64) -> i64 {
    let path = format!("/workflows/w{number}");
    let body = json!({
        "amount": if number % 10 == 1 { 5000 } else { 20 },
        "timeLimit": if number % 10 == 2 { 1 } else { HOUR },
    });
    let accepted: Value = retry(async || api.post(&path, &body).await).await;

    if number % 10 == 3 {
        let _: Value = retry(async || api.post(&format!("{path}/cancel"), &()).await).await;
    }
    accepted["id"].as_i64().unwrap()
}

async fn wait_until_finished(api: &JsonClient) {
    // A running workflow can still start to compensate, but not the reverse.
    for state in ["running", "compensating"] {
        let mut oldest = (Value::Null, Instant::now());
        loop {
            let page = retry(async || get(api, &format!("/states/{state}/after/0")).await).await;
            let Some(first) = page.get(0) else { break };
            if *first != oldest.0 {
                oldest = (first.clone(), Instant::now());
            }
            assert!(oldest.1.elapsed() < PATIENCE, "{first} is stuck");
            sleep(Duration::from_millis(50)).await;
        }
    }
}

#[tokio::test]
async fn the_ledger_finds_no_fault_after_kills() {
    let count = env_number("SAGA_WORKFLOWS").unwrap_or(600);
    let kill_count = env_number("SAGA_KILLS").unwrap_or(5);
    let mut system = System::start(24 * HOUR, 3);
    let api = system.api.clone();
    let start = Instant::now();

    let submitted = Arc::new(AtomicU64::new(0));
    let submissions = stream::iter(0..count).map(async |number| {
        let id = submit(&api, number).await;
        submitted.fetch_add(1, Ordering::Relaxed);
        (id, number)
    });
    let kills = async {
        for kill in 1..=kill_count {
            while submitted.load(Ordering::Relaxed) < kill * count / (kill_count + 1) {
                sleep(Duration::from_millis(fastrand::u64(1..10))).await;
            }
            system.restart_engine();
        }
    };
    let (numbers, ()) = tokio::join!(
        submissions
            .buffer_unordered(CLIENT_COUNT)
            .collect::<BTreeMap<_, _>>(),
        kills
    );
    assert_eq!(numbers.len() as u64, count, "two workflows have one id");

    wait_until_finished(&api).await;
    let elapsed = start.elapsed();

    // The service applies its late orders meanwhile. Each workflow has an armed alarm for its retention.
    let (busy, peak) = system.engine_costs();
    sleep(Duration::from_secs(1)).await;
    let idle = system.engine_costs().0 - busy;

    let start = Instant::now();
    system.restart_engine();
    retry(async || get(&api, "/workflows/w0").await).await;
    println!(
        "{count} workflows, {kill_count} kills: {elapsed:.1?}; since the last kill {busy:.1?} of CPU time and {peak} MiB; \
         {idle:?} in an idle second; restart {:.2?}",
        start.elapsed()
    );

    let completed = all_pages(&api, "/states/completed").await;
    let failed = all_pages(&api, "/states/failed").await;
    let accounts = all_pages(&system.payments, "/accounts").await;
    assert!(
        accounts.keys().eq(numbers.keys()),
        "the service knows other workflows"
    );
    assert_eq!((completed.len() + failed.len()) as u64, count);
    assert!(completed.len() as u64 > count / 2);

    for (id, number) in numbers {
        let account = &accounts[&id];
        let [done, undone] = ["done", "undone"].map(|field| account[field].as_array().unwrap());
        assert_eq!(account["key"], format!("w{number}"));
        assert!(
            done.iter().filter(|action| *action == "charge").count() <= 1,
            "{account}"
        );

        if completed.contains_key(&id) {
            assert!(
                *done == ["reserve", "charge", "ship"] && undone.is_empty(),
                "{account}"
            );
            assert_ne!(number % 10, 1, "{account}");
        } else {
            assert!(failed.contains_key(&id), "{account}");
            assert!(
                done.iter().all(|action| undone.contains(action)),
                "{account}"
            );
        }
    }
}

#[tokio::test]
async fn a_subscriber_follows_a_workflow_from_its_deadline_to_its_purge() {
    let mut system = System::start(200, 0);
    let api = system.api.clone();

    // The stopped service keeps the workflow from finishing, and the deadline must survive the restart.
    system.cluster.node(PAYMENTS).signal("STOP");
    let body = json!({ "amount": 20, "timeLimit": 300 });
    let _: Value = retry(async || api.post("/workflows/a", &body).await).await;
    system.restart_engine();
    retry(async || {
        let workflow = get(&api, "/workflows/a").await?;
        (workflow["reason"] == "deadline")
            .then_some(())
            .ok_or(workflow.to_string().into())
    })
    .await;

    let events = api
        .send("GET", "/workflows/a/events", Vec::new())
        .await
        .unwrap();
    system.cluster.node(PAYMENTS).signal("CONT");
    let events = tokio::time::timeout(PATIENCE, to_bytes(events, usize::MAX)).await;
    let events = String::from_utf8(events.unwrap().unwrap().into()).unwrap();

    let parse = |data| serde_json::from_str::<Value>(data).unwrap()["state"].clone();
    let mut states: Vec<_> = events
        .lines()
        .filter_map(|line| line.strip_prefix("data: "))
        .map(parse)
        .collect();
    states.dedup();
    assert_eq!(states, ["compensating", "failed", "purged"]);

    let error = get(&api, "/workflows/a").await.unwrap_err();
    assert!(error.to_string().contains("404"), "{error}");
}
