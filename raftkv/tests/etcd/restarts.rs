//! The flags, the memory and the disk space of a server that restarts.

use std::path::Path;

use anyhow::Result;
use raftkv::cluster::Server;
use raftkv::store::{self, blob};
use serde_json::json;

use crate::cluster::free_port;
use crate::node::{Gateway, base64, settings};

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

/// Starts a server on new ports.
async fn start(data: &Path, flags: &[(&str, &str)]) -> Result<(Server, Gateway)> {
    let port = free_port();
    let peers = url(free_port());
    let base_flags = [
        ("data-dir", data.to_str().unwrap()),
        ("listen-client-urls", &url(port)),
        ("listen-peer-urls", &peers),
        ("initial-advertise-peer-urls", &peers),
    ];

    let server = Server::start(&settings(&[&base_flags, flags].concat())?).await?;
    server.handle.ready().await;
    Ok((server, Gateway::new(port)))
}

async fn stop(mut server: Server) -> Result<()> {
    server.node().run_until(async {}).await?;
    Ok(())
}

#[tokio::test]
async fn only_a_member_with_data_ignores_a_stale_initial_cluster() -> Result<()> {
    let data = tempfile::tempdir()?;
    let stale = ["default", "renamed"].map(|name| format!("{name}={}", url(free_port())));

    // A failed start leaves a log without a member.
    assert!(
        start(data.path(), &[("force-new-cluster", "true")])
            .await
            .is_err()
    );
    let unused = tempfile::tempdir()?;
    std::fs::copy(data.path().join("log"), unused.path().join("log"))?;
    let error = start(unused.path(), &[("initial-cluster", &stale[0])])
        .await
        .map(drop)
        .unwrap_err();
    assert!(error.to_string().contains("make them equal"), "{error}");

    let used = tempfile::tempdir()?;
    stop(start(used.path(), &[]).await?.0).await?;
    for members in &stale {
        let (server, _) = start(used.path(), &[("initial-cluster", members)]).await?;
        server.handle.read_barrier().await?;
        stop(server).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_recovered_value_shares_its_memory_with_the_history() -> Result<()> {
    let data = tempfile::tempdir()?;
    let key = blob(b"key");
    let (server, gateway) = start(data.path(), &[]).await?;
    server
        .handle
        .run(store::single(store::put(key.clone(), blob(b"value"), 0)))
        .await?;
    gateway
        .call("maintenance/defragment", json!({}))
        .await
        .unwrap();
    stop(server).await?;

    let (server, _) = start(data.path(), &[]).await?;
    let store = server.handle.entries().0.machine.store;
    let in_history = &store.history.at(1)?.steps.at(1)?.at(&key)?.after;
    assert_eq!(
        store.keys.at(&key)?.value.as_ptr(),
        in_history.value.as_ptr()
    );
    Ok(())
}

#[tokio::test]
async fn defragmenting_frees_the_space_of_compacted_values() -> Result<()> {
    let data = tempfile::tempdir()?;
    let (server, gateway) = start(data.path(), &[]).await?;
    for key in b'a'..=b'j' {
        server
            .handle
            .run(store::single(store::put(
                blob(&[key]),
                blob(&vec![key; 1 << 20]),
                0,
            )))
            .await?;
    }

    let deleted = gateway
        .call(
            "kv/deleterange",
            json!({ "key": base64("a"), "range_end": base64("z") }),
        )
        .await
        .unwrap();
    gateway
        .call(
            "kv/compaction",
            json!({ "revision": deleted["header"]["revision"] }),
        )
        .await
        .unwrap();
    gateway
        .call("maintenance/defragment", json!({}))
        .await
        .unwrap();

    let size: u64 = data
        .path()
        .read_dir()?
        .map(|file| file.unwrap().metadata().unwrap().len())
        .sum();
    assert!(size < 2 << 20, "{size} bytes");
    Ok(())
}
