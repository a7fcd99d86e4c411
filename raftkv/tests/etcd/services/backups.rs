//! Backups that are downloaded, imported, damaged and restored, with real processes.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use futures_util::{StreamExt, TryStreamExt, stream};
use mpcal_test_support::{CommandExt, Process};
use raftkv::etcd::api::maintenance_client::MaintenanceClient;
use raftkv::etcd::api::watch_client::WatchClient;
use raftkv::etcd::api::watch_request::RequestUnion;
use raftkv::etcd::api::{SnapshotRequest, WatchCreateRequest, WatchRequest, WatchResponse};
use raftkv::store;
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use super::*;
use crate::cluster::{TIMEOUT, free_port, raftkv, text};
use crate::node::{Gateway, Node, base64, channel};

/// A backup in format 1, which every later release must be able to restore.
const FORMAT_1: &[u8] = include_bytes!("format-1.backup");

/// A cluster of one server. Dropping it kills the server.
struct Single {
    _process: Process,
    url: String,
    client: Client,
}

impl Single {
    async fn start(program: PathBuf, directory: &Path, data: &str, peers: &str) -> Result<Self> {
        let port = free_port();
        let mut command = Command::new(&program);
        let url = format!("http://127.0.0.1:{port}");
        command
            .args((program == raftkv()).then_some("server"))
            .args(["--data-dir", data])
            .current_dir(directory);
        command.args([
            "--listen-client-urls",
            &url,
            "--advertise-client-urls",
            &url,
            "--listen-peer-urls",
            peers,
        ]);
        command.args([
            "--initial-advertise-peer-urls",
            peers,
            "--initial-cluster",
            &format!("default={peers}"),
        ]);
        let process = command
            .stdin(Stdio::null())
            .stderr(File::create(directory.join(format!("{data}.log")))?)
            .start();
        let server = Self {
            _process: process,
            url,
            client: Client::at(format!("127.0.0.1:{port}").parse()?),
        };
        let ready = async {
            while server.client.all().await.is_err() {
                host::sleep(TICK / 5).await;
            }
        };
        host::timeout(TIMEOUT, ready).await?;
        Ok(server)
    }

    /// Restores `backup.db` into `data` with further `options`, and starts the server.
    async fn restore(directory: &Path, data: &str, options: &str) -> Result<Self> {
        let peers = peer_url();
        snapshot(
            directory,
            &format!(
                "restore backup.db --data-dir {data} --initial-cluster default={peers} {options}"
            ),
        )?;
        Self::start(raftkv(), directory, data, &peers).await
    }

    /// Writes keys with several versions, a lease, an empty value and a value that spans chunks.
    async fn fill(&self, extra_keys: u8) -> Result<()> {
        self.client.grant(7, 600).await?;
        self.client.grant(8, 700).await?;
        for number in 0..extra_keys {
            self.client.put(&[b'k', number], &[number], 0).await?;
        }
        for (key, value, lease) in [
            (&b"a"[..], &b"1"[..], 0),
            (b"\0\xff", &[7; 100_000], 7),
            (b"b", b"", 0),
            (b"a", b"2", 0),
        ] {
            self.client.put(key, value, lease).await?;
        }
        Ok(())
    }

    /// Returns the first response with events, or the cancellation, of a watch on the key `a`.
    async fn watch(&self, start_revision: i64) -> Result<WatchResponse> {
        let create = RequestUnion::CreateRequest(WatchCreateRequest {
            key: "a".into(),
            start_revision,
            ..Default::default()
        });
        let requests = stream::iter([WatchRequest {
            request_union: Some(create),
        }])
        .chain(stream::pending());
        let mut responses = WatchClient::new(self.client.0.clone())
            .watch(requests)
            .await?
            .into_inner();
        while let Some(response) = host::timeout(TIMEOUT, responses.message()).await?? {
            if response.canceled || !response.events.is_empty() {
                return Ok(response);
            }
        }
        bail!("the watch has ended")
    }

    async fn cluster_id(&self) -> Result<u64> {
        let response = self
            .client
            .leases()
            .lease_grant(LeaseGrantRequest { id: 0, ttl: 600 })
            .await?;
        Ok(response.into_inner().header.unwrap_or_default().cluster_id)
    }
}

fn peer_url() -> String {
    format!("http://127.0.0.1:{}", free_port())
}

/// Runs a subcommand of `raftkv snapshot`, and returns its output as the value or as the error.
fn snapshot(directory: &Path, arguments: &str) -> Result<String> {
    let mut command = Command::new(raftkv());
    let output = command
        .arg("snapshot")
        .args(arguments.split_whitespace())
        .current_dir(directory)
        .output()?;
    anyhow::ensure!(output.status.success(), text(&output));
    Ok(text(&output))
}

#[tokio::test]
async fn a_backup_restores_keys_revisions_and_leases_into_a_new_cluster() -> Result<()> {
    let directory = TempDir::new()?;
    let directory = directory.path();
    let mut file = Vec::new();
    let old = Single::start(raftkv(), directory, "old", &peer_url()).await?;
    old.fill(0).await?;
    let responses = MaintenanceClient::new(old.client.0.clone())
        .snapshot(SnapshotRequest {})
        .await?
        .into_inner();
    let responses: Vec<_> = responses.try_collect().await?;
    responses
        .iter()
        .for_each(|response| file.extend(&response.blob));
    assert!(
        responses.len() > 3 && file.len() % 512 == 32,
        "etcdctl requires this size"
    );
    assert_eq!(
        responses[0].remaining_bytes as usize + responses[0].blob.len(),
        file.len() - 32
    );
    assert_eq!(
        Sha256::digest(&file[..file.len() - 32])[..],
        file[file.len() - 32..]
    );
    fs::write(directory.join("backup.db"), file)?;
    let (keys, revision) = old.client.all().await?;

    let new = Single::restore(directory, "new", "").await?;
    assert_eq!(new.client.all().await?, (keys.clone(), revision));
    assert!((690..=700).contains(&new.client.ttl(8).await?));
    assert_eq!(
        new.watch(revision).await?.events[0].kv.as_ref(),
        keys.get(1)
    );
    assert_ne!(new.cluster_id().await?, old.cluster_id().await?);
    new.client.revoke(7).await?;
    assert_eq!(new.client.all().await?, (keys[1..].to_vec(), revision + 1));

    let bumped =
        Single::restore(directory, "bumped", "--bump-revision 1000 --mark-compacted").await?;
    assert_eq!(bumped.client.all().await?, (keys, revision + 1000));
    assert!(bumped.watch(revision + 1).await?.compact_revision >= revision + 1000);
    Ok(())
}

async fn import_from(program: PathBuf) -> Result<()> {
    let directory = TempDir::new()?;
    let source = Single::start(program, directory.path(), "source", &peer_url()).await?;
    source.fill(50).await?;
    let import = format!("import backup.db --from {}", source.url);
    assert_eq!(
        snapshot(directory.path(), &import)?,
        "imported 53 keys and 2 leases at revision 55 into backup.db\n"
    );
    assert!(
        snapshot(directory.path(), &import)
            .unwrap_err()
            .to_string()
            .contains("already exists")
    );
    let new = Single::restore(directory.path(), "new", "").await?;
    assert_eq!(new.client.all().await?, source.client.all().await?);
    assert!(
        (590..=600).contains(&new.client.ttl(7).await?)
            && (690..=700).contains(&new.client.ttl(8).await?)
    );
    assert_eq!(new.client.put(b"a", b"3", 0).await?, 56);
    Ok(())
}

#[tokio::test]
async fn an_import_keeps_revisions_versions_and_leases() -> Result<()> {
    import_from(raftkv()).await
}

#[tokio::test]
#[ignore = "needs etcd: cargo xtask corpus"]
async fn an_import_from_etcd_keeps_revisions_versions_and_leases() -> Result<()> {
    crate::require("etcd");
    import_from("etcd".into()).await
}

/// Downloads the backup of `node` to `backup.db`.
async fn save(node: &Node, directory: &Path) -> Result<()> {
    let mut client = MaintenanceClient::new(channel(node.port));
    let responses = client.snapshot(SnapshotRequest {}).await?.into_inner();
    let blobs: Vec<_> = responses
        .map_ok(|response| response.blob)
        .try_collect()
        .await?;
    Ok(fs::write(directory.join("backup.db"), blobs.concat())?)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_empty_key_is_read_saved_and_imported() -> Result<()> {
    let directory = TempDir::new()?;
    let directory = directory.path();
    let source = Node::start(&[]).await;
    let client = source.client(None).await?;
    client.put("a", "next").await?;
    assert_eq!(client.get("").await?, None);

    // No client can write this key any more.
    let put = store::put(store::blob(b""), store::blob(b"old"), 0);
    source.server.handle.run(store::single(put)).await?;
    assert_eq!(client.get("").await?.unwrap().value, "old");

    save(&source, directory).await?;
    let url = format!("http://127.0.0.1:{}", source.port);
    snapshot(directory, &format!("import imported.db --from {url}"))?;
    for name in ["backup", "imported"] {
        snapshot(directory, &format!("restore {name}.db --data-dir {name}"))?;
        let data = directory.join(name);
        let restored = Node::start(&[("data-dir", data.to_str().unwrap())]).await;
        let client = Client::at(format!("127.0.0.1:{}", restored.port).parse()?);
        let (pairs, _) = client.all().await?;
        let pairs: Vec<_> = pairs.into_iter().map(|it| (it.key, it.value)).collect();
        assert_eq!(
            pairs,
            [("".into(), "old".into()), ("a".into(), "next".into())]
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_from_a_source_with_a_login_is_restored_with_a_login() -> Result<()> {
    let directory = TempDir::new()?;
    let directory = directory.path();
    let source = Node::start(&[]).await;
    let root = Gateway::new(source.port).enable_auth().await;
    let key = serde_json::json!({ "key": base64("secret") });
    root.call("kv/put", key.clone()).await.unwrap();
    let url = format!("http://127.0.0.1:{}", source.port);
    snapshot(
        directory,
        &format!("import backup.db --from {url} --user root:root"),
    )?;

    let refusal = snapshot(directory, "restore backup.db --data-dir open").unwrap_err();
    assert!(
        refusal.to_string().contains("--root-password-file"),
        "{refusal}"
    );
    snapshot(
        directory,
        "restore backup.db --data-dir open --without-authentication",
    )?;

    fs::write(directory.join("password"), "first\n")?;
    snapshot(
        directory,
        "restore backup.db --data-dir data --root-password-file password",
    )?;
    let data = directory.join("data");
    let restored = Node::start(&[("data-dir", data.to_str().unwrap())]).await;
    let anonymous = Gateway::new(restored.port);
    assert!(anonymous.call("kv/range", key.clone()).await.is_err());
    let root = anonymous.login("root", "first").await.unwrap();
    assert_eq!(
        root.call("kv/range", key.clone()).await.unwrap()["count"],
        "1"
    );

    // The key for tokens follows from the first password, so it must go with that.
    root.add_user("other").await;
    let other = anonymous.login("other", "other").await.unwrap();
    let change = serde_json::json!({ "name": "root", "password": "second" });
    root.call("auth/user/changepw", change).await.unwrap();
    let refusal = other.call("kv/range", key).await.unwrap_err();
    assert!(refusal.contains("invalid auth token"), "{refusal}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_without_a_quorum_is_restored_only_on_request() -> Result<()> {
    let directory = TempDir::new()?;
    let directory = directory.path();
    let urls = [peer_url(), peer_url()];
    let members = format!("0={},1={}", urls[0], urls[1]);
    let launch = async |name: &str, url: &str| {
        let flags = [
            ("name", name),
            ("listen-peer-urls", url),
            ("initial-advertise-peer-urls", url),
            ("initial-cluster", members.as_str()),
        ];
        Node::launch("http", &flags).await
    };
    let survivor = launch("0", &urls[0]).await;
    let lost = launch("1", &urls[1]).await;
    host::timeout(TIMEOUT, survivor.server.handle.ready()).await?;

    save(&survivor, directory).await?;
    assert!(snapshot(directory, "status backup.db")?.contains("mayBeStale: false"));

    drop(lost);
    let mut leadership = survivor.server.handle.leadership();
    host::timeout(TIMEOUT, leadership.wait_for(|now| now.leader.is_none()))
        .await?
        .unwrap();
    save(&survivor, directory).await?;
    assert!(snapshot(directory, "status backup.db")?.contains("mayBeStale: true"));

    let refusal = snapshot(directory, "restore backup.db --data-dir data").unwrap_err();
    assert!(refusal.to_string().contains("--allow-stale"), "{refusal}");
    snapshot(directory, "restore backup.db --data-dir data --allow-stale")?;
    Ok(())
}

#[test]
fn bad_files_and_options_are_refused_and_leave_nothing_behind() -> Result<()> {
    let directory = TempDir::new()?;
    let directory = directory.path();
    let edited = |from: &[u8], to: &[u8]| {
        let mut file = FORMAT_1.to_vec();
        let at = FORMAT_1
            .windows(from.len())
            .position(|bytes| bytes == from)
            .unwrap();
        file[at..at + to.len()].copy_from_slice(to);
        file
    };
    let bbolt = [&[0; 16][..], &0xED0C_DAED_u32.to_le_bytes(), &[0; 524]].concat();
    for (file, options, expected) in [
        (edited(b"hello", b"jello"), "", "checksum does not match"),
        (
            FORMAT_1[..300].to_vec(),
            "--skip-hash-check",
            "no complete backup has 300 bytes",
        ),
        (
            edited(b"}\n\0", b"}\n\xff"),
            "--skip-hash-check",
            "longer than the file",
        ),
        (
            edited(b"\"format\":1", b"\"format\":3"),
            "--skip-hash-check",
            "has format 3",
        ),
        (
            edited(b"\"revision\":4", b"\"revision\":2"),
            "--skip-hash-check",
            "in a backup of revision 2",
        ),
        (
            edited(b"\"source\":\"raftkv\"", b"\"source\":  \"etcd\""),
            "--skip-hash-check",
            "did not record whether etcd needed a login",
        ),
        (Vec::new(), "", "not a backup of raftkv"),
        (bbolt, "", "a snapshot of etcd"),
        (FORMAT_1.to_vec(), "--bump-revision 5", "--mark-compacted"),
        (
            FORMAT_1.to_vec(),
            "--bump-revision 9223372036854775807 --mark-compacted",
            "exceeds",
        ),
        (
            FORMAT_1.to_vec(),
            "--name x --initial-cluster y=http://127.0.0.1:1",
            "--initial-cluster",
        ),
    ] {
        fs::write(directory.join("backup.db"), file)?;
        let error = snapshot(
            directory,
            &format!("restore backup.db --data-dir data {options}"),
        )
        .unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
        assert_eq!(fs::read_dir(directory)?.count(), 1, "{error}");
    }
    let status: serde_json::Value =
        serde_json::from_str(&snapshot(directory, "status backup.db -w json")?)?;
    assert_eq!(
        [
            &status["revision"],
            &status["totalKey"],
            &status["totalLease"]
        ],
        [4, 2, 1]
    );
    snapshot(directory, "restore backup.db --data-dir data")?;
    assert!(
        snapshot(directory, "restore backup.db --data-dir data")
            .unwrap_err()
            .to_string()
            .contains("not empty")
    );
    Ok(())
}
