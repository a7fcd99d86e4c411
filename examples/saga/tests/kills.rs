//! The engine and the payment service as operating-system processes. The service's ledger judges the engine.
//!
//! `SAGA_WORKFLOWS` and `SAGA_KILLS` set the size of the run, whose costs `--nocapture` shows.

#[path = "../src/client.rs"]
mod client;

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::body::to_bytes;
use futures_util::{StreamExt, stream};
use mpcal_runtime::deploy::BoxError;
use mpcal_test_support::{Cluster, command, env_number, free_address, text};
use serde_json::{Value, json};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use self::client::JsonClient;

const HOUR: u64 = 3_600_000;
const PATIENCE: Duration = Duration::from_secs(120);
const CLIENT_COUNT: usize = 8;

/// The time within which the service applies a late order.
const LATE_ORDER_TIME: Duration = Duration::from_secs(1);

/// The time for which a killed leader stays down, unless another replica takes over earlier.
const MAX_DOWNTIME: Duration = Duration::from_secs(5);

/// The slot of the payment service in the cluster. The engine's processes follow it.
const PAYMENTS: usize = 0;
const FIRST_ENGINE: usize = 1;

/// One of the example's cluster files.
struct Layout {
    file: &'static str,
    /// The name, the address and the HTTP address of each of the engine's processes.
    engines: &'static [[&'static str; 3]],
}

const SINGLE: Layout = Layout {
    file: include_str!("../cluster.toml"),
    engines: &[["engine", "127.0.0.1:7001", "127.0.0.1:8080"]],
};

const REPLICATED: Layout = Layout {
    file: include_str!("../replicated.toml"),
    engines: &[
        ["engine.1", "127.0.0.1:7001", "127.0.0.1:8091"],
        ["engine.2", "127.0.0.1:7002", "127.0.0.1:8092"],
        ["engine.3", "127.0.0.1:7003", "127.0.0.1:8093"],
    ],
};

/// The clients of all servers of one API.
#[derive(Clone)]
struct Api(Vec<JsonClient>);

impl Api {
    /// Returns a random client, because a caller need not know which replica leads.
    fn any(&self) -> &JsonClient {
        fastrand::choice(&self.0).unwrap()
    }
}

struct System {
    layout: Layout,
    cluster: Cluster,
    api: Api,
    payments: Api,
}

impl System {
    fn start(layout: Layout, retention: u64, failure_percent: u8) -> Self {
        let cluster = Cluster::new(FIRST_ENGINE + layout.engines.len());
        let payments = cluster.addresses[PAYMENTS];
        let mut file = layout
            .file
            .replace("127.0.0.1:8081", &payments.to_string())
            .replace("3_600_000", &retention.to_string());

        let mut clients = Vec::new();
        for (slot, [_, address, http]) in (FIRST_ENGINE..).zip(layout.engines) {
            let api = free_address();
            clients.push(JsonClient::new(api));
            file = file
                .replace(address, &cluster.addresses[slot].to_string())
                .replace(http, &api.to_string());
        }
        fs::write(cluster.path("cluster.toml"), file).unwrap();
        fs::write(cluster.path("secret"), "0123456789abcdef".repeat(4)).unwrap();

        let mut system = Self {
            layout,
            cluster,
            api: Api(clients),
            payments: Api(vec![JsonClient::new(payments)]),
        };
        let arguments = format!("{payments} {failure_percent}");
        let mut service = command(env!("CARGO_BIN_EXE_payments"), &arguments);
        system.cluster.start(PAYMENTS, &mut service);
        for slot in system.engine_slots() {
            system.restart_engine(slot);
        }
        system
    }

    fn engine_slots(&self) -> Range<usize> {
        FIRST_ENGINE..self.cluster.nodes.len()
    }

    fn engine_name(&self, slot: usize) -> &'static str {
        self.layout.engines[slot - FIRST_ENGINE][0]
    }

    fn engine_command(&self, arguments: &str) -> Command {
        let mut engine = command(env!("CARGO_BIN_EXE_saga"), arguments);
        engine
            .args(["--cluster", "cluster.toml"])
            .current_dir(self.cluster.path(""))
            .env("RUST_LOG", "error")
            .stdin(Stdio::null());
        engine
    }

    fn assert_no_exits(&mut self) {
        for process in self.cluster.nodes.iter_mut().flatten() {
            assert_eq!(process.try_wait().unwrap(), None, "a process has failed");
        }
    }

    /// Kills the engine's process in `slot` if it runs, and starts it.
    fn restart_engine(&mut self, slot: usize) {
        self.assert_no_exits();
        let mut engine = self.engine_command(&format!("--node {}", self.engine_name(slot)));
        self.cluster.start(slot, &mut engine);
    }

    /// Returns the slot of the replica that leads, according to `--status`.
    async fn leader(&self) -> Result<usize, BoxError> {
        let mut status = self.engine_command("--status");
        let status = text(&spawn_blocking(move || status.output()).await??);

        let line = status.lines().find(|line| line.contains(": leads"));
        let is_named = |slot: &usize| line.is_some_and(|it| it.contains(self.engine_name(*slot)));
        Ok(self.engine_slots().find(is_named).ok_or(&*status)?)
    }

    /// Kills the leader, and later starts it again. Returns `true` if another replica has taken over meanwhile.
    ///
    /// The takeover is not certain, because a new group already serves while its third replica has no vote.
    async fn kill_leader(&mut self) -> bool {
        self.assert_no_exits();
        let leader = retry(async || self.leader().await).await;
        self.cluster.kill(leader);

        let takeover = retry(async || get(&self.api, "/states/failed/after/0").await);
        let has_taken_over = timeout(MAX_DOWNTIME, takeover).await.is_ok();
        self.restart_engine(leader);
        has_taken_over
    }

    /// Returns the engine's CPU time and its peak memory in MiB, or zeros on a system without `/proc`.
    fn engine_costs(&mut self) -> (Duration, u64) {
        let id = self.cluster.node(FIRST_ENGINE).id();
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

async fn get(api: &Api, path: &str) -> Result<Value, BoxError> {
    let body = api.any().send("GET", path, Vec::new()).await?;
    Ok(serde_json::from_slice(&to_bytes(body, usize::MAX).await?)?)
}

/// Returns the entries of all pages below `path`, by their ids.
async fn all_pages(api: &Api, path: &str) -> BTreeMap<i64, Value> {
    let mut entries = BTreeMap::new();
    loop {
        let after = entries.last_key_value().map_or(0, |(id, _)| *id);
        let page = retry(async || get(api, &format!("{path}/after/{after}")).await).await;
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
async fn submit(api: &Api, number: u64) -> i64 {
    let path = format!("/workflows/w{number}");
    let body = json!({
        "amount": if number % 10 == 1 { 5000 } else { 20 },
        "timeLimit": if number % 10 == 2 { 1 } else { HOUR },
    });
    let accepted: Value = retry(async || api.any().post(&path, &body).await).await;

    if number % 10 == 3 {
        let _: Value = retry(async || api.any().post(&format!("{path}/cancel"), &()).await).await;
    }
    accepted["id"].as_i64().unwrap()
}

async fn wait_until_finished(api: &Api) {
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

/// Runs `count` workflows to their end, and calls `kill` at even intervals meanwhile. Returns their numbers by their ids.
async fn run_workflows(
    api: &Api,
    count: u64,
    kill_count: u64,
    mut kill: impl AsyncFnMut(),
) -> BTreeMap<i64, u64> {
    let submitted = AtomicU64::new(0);
    let submissions = stream::iter(0..count).map(async |number| {
        let id = submit(api, number).await;
        submitted.fetch_add(1, Ordering::Relaxed);
        (id, number)
    });
    let kills = async {
        for round in 1..=kill_count {
            while submitted.load(Ordering::Relaxed) < round * count / (kill_count + 1) {
                sleep(Duration::from_millis(fastrand::u64(1..10))).await;
            }
            kill().await;
        }
    };
    let (numbers, ()) = tokio::join!(
        submissions
            .buffer_unordered(CLIENT_COUNT)
            .collect::<BTreeMap<_, _>>(),
        kills
    );
    assert_eq!(numbers.len() as u64, count, "two workflows have one id");

    wait_until_finished(api).await;
    numbers
}

/// Asserts that the service's ledger agrees with the engine on each of the finished workflows `numbers`.
async fn check_ledger(system: &System, numbers: BTreeMap<i64, u64>) {
    let count = numbers.len() as u64;
    let completed = all_pages(&system.api, "/states/completed").await;
    let failed = all_pages(&system.api, "/states/failed").await;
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
async fn the_ledger_finds_no_fault_after_kills() {
    let count = env_number("SAGA_WORKFLOWS").unwrap_or(600);
    let kill_count = env_number("SAGA_KILLS").unwrap_or(5);
    let mut system = System::start(SINGLE, 24 * HOUR, 3);
    let api = system.api.clone();
    let start = Instant::now();

    let kill = async || system.restart_engine(FIRST_ENGINE);
    let numbers = run_workflows(&api, count, kill_count, kill).await;
    let elapsed = start.elapsed();

    // The service applies its late orders meanwhile. Each workflow has an armed alarm for its retention.
    let (busy, peak) = system.engine_costs();
    sleep(Duration::from_secs(1)).await;
    let idle = system.engine_costs().0 - busy;

    let start = Instant::now();
    system.restart_engine(FIRST_ENGINE);
    retry(async || get(&api, "/workflows/w0").await).await;
    println!(
        "{count} workflows, {kill_count} kills: {elapsed:.1?}; since the last kill {busy:.1?} of CPU time and {peak} MiB; \
         {idle:?} in an idle second; restart {:.2?}",
        start.elapsed()
    );

    check_ledger(&system, numbers).await;
}

#[tokio::test]
async fn the_ledger_finds_no_fault_after_failovers() {
    let count = env_number("SAGA_WORKFLOWS").unwrap_or(200);
    let kill_count = env_number("SAGA_KILLS").unwrap_or(3);
    let mut system = System::start(REPLICATED, 24 * HOUR, 3);
    let api = system.api.clone();
    let start = Instant::now();

    let mut takeover_count = 0;
    let kill = async || takeover_count += u64::from(system.kill_leader().await);
    let numbers = run_workflows(&api, count, kill_count, kill).await;
    println!(
        "{count} workflows on three replicas, {kill_count} kills, {takeover_count} takeovers: {:.1?}",
        start.elapsed()
    );
    assert!(
        takeover_count > 0 || kill_count == 0,
        "no replica took over"
    );

    sleep(LATE_ORDER_TIME).await;
    check_ledger(&system, numbers).await;
    system.assert_no_exits();
}

#[tokio::test]
async fn a_subscriber_follows_a_workflow_from_its_deadline_to_its_purge() {
    let mut system = System::start(SINGLE, 200, 0);
    let api = system.api.clone();

    // The stopped service keeps the workflow from finishing, and the deadline must survive the restart.
    system.cluster.node(PAYMENTS).signal("STOP");
    let body = json!({ "amount": 20, "timeLimit": 300 });
    let _: Value = retry(async || api.any().post("/workflows/a", &body).await).await;
    system.restart_engine(FIRST_ENGINE);
    retry(async || {
        let workflow = get(&api, "/workflows/a").await?;
        (workflow["reason"] == "deadline")
            .then_some(())
            .ok_or(workflow.to_string().into())
    })
    .await;

    let events = api
        .any()
        .send("GET", "/workflows/a/events", Vec::new())
        .await
        .unwrap();
    system.cluster.node(PAYMENTS).signal("CONT");
    let events = timeout(PATIENCE, to_bytes(events, usize::MAX)).await;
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
