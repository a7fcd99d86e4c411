//! The writers and the watcher of one Kubernetes resource.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::AsyncBufReadExt;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::check::{Change, Event, History, List, Watch, name, version};
use crate::http::HttpClient;
use crate::servers::Servers;

/// The namespace of the objects that the writers create.
pub const NAMESPACE: &str = "faults";
const WRITERS: u64 = 2;
/// The delay between two requests of one client.
const THINK_TIME: Duration = Duration::from_millis(100);
/// The time after which the outcome of a request is unknown.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The HTTP status with which the API server asks a watcher to list again.
const GONE: u16 = 410;

/// The running clients of one resource.
pub struct Workload {
    pub resource: &'static str,
    client: Client,
    writers: Vec<JoinHandle<()>>,
    watcher: JoinHandle<()>,
}

/// A client of one resource. Clones record into the same history.
#[derive(Clone)]
struct Client {
    api: HttpClient,
    collection: String,
    history: Arc<Mutex<History>>,
}

impl Workload {
    /// Starts the clients. The writers run until `stop` is set.
    pub fn start(
        api: &HttpClient,
        resource: &'static str,
        seed: u64,
        stop: &Arc<AtomicBool>,
    ) -> Self {
        let collection = format!("/api/v1/namespaces/{NAMESPACE}/{resource}");
        let client = Client {
            api: api.clone(),
            collection,
            history: Arc::default(),
        };
        let writer = |id| {
            tokio::spawn(
                client
                    .clone()
                    .write(id, Rng::with_seed(seed ^ id << 32), stop.clone()),
            )
        };
        Self {
            resource,
            writers: (0..WRITERS).map(writer).collect(),
            watcher: tokio::spawn(client.clone().watch()),
            client,
        }
    }

    /// Waits until another write has been acknowledged.
    pub async fn wait_for_progress(&self, servers: &mut Servers) -> Result<()> {
        let count = || self.client.history.lock().writes.len();
        let before = count();
        let goal = format!("a write of {} succeeds", self.resource);
        servers
            .until(&goal, async || {
                (count() > before).then_some(()).context("none has")
            })
            .await
    }

    /// Waits until the stopped writers have finished and the watcher has seen all writes. Returns the history.
    pub async fn finish(self, servers: &mut Servers) -> Result<History> {
        let Self {
            resource,
            client,
            writers,
            watcher,
        } = self;
        try_join_all(writers).await?;
        let marker = json!({"metadata": {"name": "last"}});
        let last =
            version(&super::create(servers, &client.api, &client.collection, &marker).await?);
        let position = || client.history.lock().position();
        let has_arrived = async || {
            (position() >= last)
                .then_some(())
                .with_context(|| format!("it is at {}", position()))
        };
        servers
            .until(
                &format!("the watch of {resource} reaches version {last}"),
                has_arrived,
            )
            .await?;
        watcher.abort();
        let _ = watcher.await;
        let query = format!("resourceVersion={}&resourceVersionMatch=Exact", position());
        let list = servers
            .until(&format!("the {resource} are listed"), async || {
                client.list(&query).await
            })
            .await?;
        let history = std::mem::take(&mut *client.history.lock());
        Ok(History {
            last: list,
            ..history
        })
    }
}

impl Client {
    async fn request(&self, method: &str, suffix: &str, body: &Value) -> Result<Value> {
        timeout(
            REQUEST_TIMEOUT,
            self.api
                .json(method, &format!("{}{suffix}", self.collection), body),
        )
        .await?
    }

    async fn list(&self, query: &str) -> Result<List> {
        let list = self
            .api
            .json("GET", &format!("{}?{query}", self.collection), &Value::Null)
            .await?;
        let items = list["items"].as_array().context("the list has no items")?;
        Ok(List {
            version: version(&list),
            objects: items
                .iter()
                .map(|item| (name(item), version(item)))
                .collect(),
        })
    }

    async fn write(self, id: u64, mut rng: Rng, stop: Arc<AtomicBool>) {
        for number in (0..).take_while(|_| !stop.load(Ordering::Relaxed)) {
            // After an error, the object's state is unknown, so the writer leaves it alone.
            let _ = self
                .write_object(format!("object-{id}-{number}"), &mut rng)
                .await;
        }
    }

    /// Creates an object, updates it, and possibly deletes it. After each write, the object must be in a consistent list.
    async fn write_object(&self, name: String, rng: &mut Rng) -> Result<()> {
        let mut object = json!({"metadata": {"name": name}});
        let path = format!("/{name}");
        for step in 0..rng.u32(1..4) {
            sleep(THINK_TIME).await;
            object["metadata"]["labels"] = json!({"step": step.to_string()});
            let (method, suffix) = if step == 0 {
                ("POST", "")
            } else {
                ("PUT", path.as_str())
            };
            object = self.request(method, suffix, &object).await?;
            self.history
                .lock()
                .writes
                .push((name.clone(), version(&object)));
            let list = timeout(
                REQUEST_TIMEOUT,
                self.list(&format!("fieldSelector=metadata.name%3D{name}")),
            )
            .await??;
            if list.objects.get(&name) != Some(&version(&object)) {
                self.history
                    .lock()
                    .stale_lists
                    .push((name.clone(), version(&object)));
            }
        }
        if rng.bool() {
            self.history.lock().deletions.insert(name.clone(), false);
            self.request("DELETE", &path, &Value::Null).await?;
            self.history.lock().deletions.insert(name, true);
        }
        Ok(())
    }

    /// Lists and watches as an informer does: resumes after an error, and lists again only if told to.
    async fn watch(self) {
        loop {
            if let Ok(list) = self.list("").await {
                self.history.lock().watches.push(Watch {
                    list,
                    events: Vec::new(),
                });
                while !matches!(self.follow().await, Ok(GONE)) {
                    sleep(THINK_TIME).await;
                }
            }
            sleep(THINK_TIME).await;
        }
    }

    /// Records the events of one watch request. Returns the status with which it has ended.
    async fn follow(&self) -> Result<u16> {
        let position = self.history.lock().position();
        let path = format!(
            "{}?watch=1&allowWatchBookmarks=true&resourceVersion={position}",
            self.collection
        );
        let response = self.api.send("GET", &path, &Value::Null).await?;
        let mut lines = response.body.lines();
        while let Some(line) = lines.next_line().await?.filter(|_| response.status == 200) {
            let event: Value = serde_json::from_str(&line)?;
            let kind = event["type"].as_str().unwrap_or_default();
            let object = &event["object"];
            let change = match kind {
                "ADDED" => Change::Added,
                "MODIFIED" => Change::Modified,
                "DELETED" => Change::Deleted,
                "BOOKMARK" => Change::Bookmark,
                _ => {
                    ensure!(object["code"] == GONE, "the watch has failed: {line}");
                    return Ok(GONE);
                }
            };
            let event = Event {
                change,
                name: name(object),
                version: version(object),
            };
            self.history
                .lock()
                .watches
                .last_mut()
                .expect("a list precedes each watch")
                .events
                .push(event);
        }
        Ok(response.status)
    }
}
