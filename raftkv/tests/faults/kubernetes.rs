//! kube-apiserver on three servers with mutual TLS, under faults. `cargo xtask kubernetes` runs this test.
//!
//! Clients write and watch two resources. The API server serves one from its watch cache, and the other directly from
//! the store.

mod check;
mod workload;

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use self::workload::Workload;
use crate::certificates;
use crate::cluster::free_port;
use crate::http::HttpClient;
use crate::injector::Injector;
use crate::process::{Process, in_directory};
use crate::servers::{Profile, SERVERS, Servers, System, TIMEOUT};

/// The resource that the API server does not cache.
const UNCACHED: &str = "secrets";
/// The resource that the API server caches.
const CACHED: &str = "configmaps";
/// The secrets of the namespace that holds the large ones.
const LARGE_SECRETS: &str = "/api/v1/namespaces/default/secrets";

#[test]
#[ignore = "needs kube-apiserver: cargo xtask kubernetes"]
fn on_raftkv() {
    in_directory(async |directory| run(System::Raftkv, directory).await);
}

#[test]
#[ignore = "needs kube-apiserver and etcd: cargo xtask kubernetes --etcd"]
fn on_etcd() {
    in_directory(async |directory| run(System::Etcd, directory).await);
}

async fn run(system: System, directory: &Path) -> Result<()> {
    certificates::create(directory, &["server", "apiserver", "accounts"])?;
    let mut servers = Servers::start(system, Profile::MutualTls, directory).await?;
    let (mut apiserver, api) = start_apiserver(&mut servers, directory).await?;
    let namespace = json!({"metadata": {"name": workload::NAMESPACE}});
    create(&mut servers, &api, "/api/v1/namespaces", &namespace).await?;
    let before = create_large_secret(&mut servers, &api, "before").await?;

    let mut injector = Injector::from_environment(100, &servers)?;
    let stop = Arc::new(AtomicBool::new(false));
    let workloads =
        [CACHED, UNCACHED].map(|resource| Workload::start(&api, resource, injector.seed, &stop));
    loop {
        for workload in &workloads {
            workload
                .wait_for_progress(&mut servers)
                .await
                .with_context(|| injector.progress())?;
        }
        if injector.is_done() {
            break;
        }
        injector.inject_next(&mut servers).await?;
        apiserver.ensure_running()?;
    }
    servers.wait_until_healthy().await?;
    stop.store(true, Ordering::Relaxed);
    for workload in workloads {
        let resource = workload.resource;
        let history = workload.finish(&mut servers).await?;
        println!("{resource}: {history}");
        history
            .check()
            .with_context(|| format!("{}: {resource}", injector.progress()))?;
        // Only a watch cache that has been reset may ask its watchers to list again.
        ensure!(
            resource == CACHED || history.watches.len() == 1,
            "the watch of {resource} could not be resumed"
        );
    }

    for secret in [
        before,
        create_large_secret(&mut servers, &api, "after").await?,
    ] {
        let path = format!("{LARGE_SECRETS}/{}", check::name(&secret));
        let stored = servers
            .until("a large secret is read", async || {
                api.json("GET", &path, &Value::Null).await
            })
            .await?;
        ensure!(stored["data"] == secret["data"], "{path} has changed");
    }
    println!("secrets of 400 KiB: intact");
    report_features(&mut servers, &api).await?;
    println!("{}: passed", injector.progress());
    Ok(())
}

/// Starts kube-apiserver on loopback, and waits until it is ready.
async fn start_apiserver(servers: &mut Servers, directory: &Path) -> Result<(Process, HttpClient)> {
    let port = free_port();
    let token = format!("{:032x}", fastrand::u128(..));
    fs::write(
        directory.join("tokens.csv"),
        format!("{token},admin,1,system:masters\n"),
    )?;
    let endpoints =
        Vec::from_iter((0..SERVERS).map(|server| servers.tls_client_url(server))).join(",");
    // The endpoint reconciler rejects a loopback address, and by default the server advertises an external one.
    let flags = format!(
        "--bind-address=127.0.0.1 --advertise-address=127.0.0.1 --external-hostname=127.0.0.1 --secure-port={port} \
         --endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/24 --cert-dir=. \
         --tls-cert-file=apiserver.pem --tls-private-key-file=apiserver.key \
         --token-auth-file=tokens.csv --authorization-mode=RBAC --service-account-issuer=https://127.0.0.1:{port} \
         --service-account-key-file=accounts.pub --service-account-signing-key-file=accounts.key \
         --etcd-servers={endpoints} --etcd-cafile=ca.pem --etcd-certfile=apiserver.pem --etcd-keyfile=apiserver.key \
         --etcd-compaction-interval=2m --watch-cache-sizes={UNCACHED}#0"
    );
    let mut command = Command::new("kube-apiserver");
    let mut process = Process::spawn(
        command.args(flags.split(' ')).current_dir(directory),
        directory.join("apiserver.log"),
    )?;
    let api = HttpClient::secure(port, &directory.join("ca.pem"), token)?;
    let is_ready = async || match process.ensure_running() {
        Ok(()) => api
            .text("GET", "/readyz", &Value::Null)
            .await
            .map(|_| Ok(())),
        Err(exit) => Ok(Err(exit)),
    };
    // The API server first creates hundreds of objects, one after the other.
    servers
        .until_within(5 * TIMEOUT, "kube-apiserver is ready", is_ready)
        .await??;
    let version = api.json("GET", "/version", &Value::Null).await?;
    println!(
        "kube-apiserver {} is ready on {endpoints}",
        version["gitVersion"].as_str().unwrap_or_default()
    );
    Ok((process, api))
}

/// Creates `object` in `collection` unless an earlier attempt has done so, and returns the stored object.
async fn create(
    servers: &mut Servers,
    api: &HttpClient,
    collection: &str,
    object: &Value,
) -> Result<Value> {
    let path = format!("{collection}/{}", check::name(object));
    let attempt = async || match api.json("POST", collection, object).await {
        Ok(created) => Ok(created),
        Err(error) => api
            .json("GET", &path, &Value::Null)
            .await
            .map_err(|_| error),
    };
    servers.until(&format!("{path} is created"), attempt).await
}

/// Creates a secret with 400 KiB of random bytes, and returns it as it was sent.
async fn create_large_secret(servers: &mut Servers, api: &HttpClient, name: &str) -> Result<Value> {
    let bytes = Vec::from_iter(std::iter::repeat_with(|| fastrand::u8(..)).take(400 << 10));
    let secret =
        json!({"metadata": {"name": name}, "data": {"bytes": BASE64_STANDARD.encode(bytes)}});
    create(servers, api, LARGE_SECRETS, &secret).await?;
    Ok(secret)
}

/// Prints the state of the features that the API server enables only if the store's version has reliable progress
/// notifications.
async fn report_features(servers: &mut Servers, api: &HttpClient) -> Result<()> {
    let metrics = servers
        .until("the metrics are read", async || {
            api.text("GET", "/metrics", &Value::Null).await
        })
        .await?;
    let reads = |label: &str| -> u64 {
        let series = metrics
            .lines()
            .filter(|line| line.starts_with("apiserver_watch_cache_consistent_read_total{"));
        series
            .filter(|line| line.contains(label))
            .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok())
            .sum::<f64>() as u64
    };
    match (reads("fallback=\"false\""), reads("fallback=\"true\"")) {
        (0, _) => println!("consistent reads from cache: not active"),
        (cached, fallbacks) => {
            println!("consistent reads from cache: active ({cached} reads, {fallbacks} fallbacks)")
        }
    }
    let path = "/api/v1/namespaces?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan\
                &allowWatchBookmarks=true&timeoutSeconds=5";
    let events = api
        .text("GET", path, &Value::Null)
        .await
        .unwrap_or_else(|error| error.to_string());
    match events.contains("k8s.io/initial-events-end") {
        true => println!("streaming lists: active"),
        false => println!(
            "streaming lists: not active ({:.300})",
            events.lines().last().unwrap_or_default()
        ),
    }
    Ok(())
}
