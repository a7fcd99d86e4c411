//! A sweep over damaged files, and the rescue of a cluster that has lost its quorum.
//!
//! The last write of each history enables authentication, so a server with any older state admits anonymous clients.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use mpcal_runtime::host::{self, Address};
use raftkv::settings::{ClientListener, Settings};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::oneshot;

use super::SECOND;
use super::operator::{self, Operator, has, peer_url, put, scenario};
use crate::damage::{self, Damage, Files};

const DATA: &str = "data";
const NO_LOGIN: &str = "user name is empty";

fn client_address(node: usize) -> Address {
    format!("10.0.0.{node}:2379")
        .parse()
        .expect("the address is valid")
}

pub(super) fn settings(node: usize, count: usize) -> Settings {
    let mut settings = operator::settings(node, count, DATA);
    settings.api.listeners = vec![ClientListener::new(client_address(node))];
    settings
}

fn forced(node: usize) -> Settings {
    let mut settings = settings(node, 3);
    settings.consensus.forces_new_cluster = true;
    settings
}

/// Sends an HTTP request without credentials, and returns the whole response.
pub(super) async fn request(node: usize, line: &str, body: &str) -> Result<String> {
    let mut stream = client_address(node).connect().await?;
    stream
        .write_all(
            format!(
                "{line} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            )
            .as_bytes(),
        )
        .await?;

    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}

pub(super) async fn post(node: usize, route: &str, body: &str) -> Result<()> {
    let response = request(node, &format!("POST /v3/{route}"), body).await?;
    ensure!(response.contains("200 OK"), "{route}: {response}");
    Ok(())
}

/// Returns the server's reason for serving nothing, or `None` if it is healthy and has all writes.
async fn refusal(operator: &Operator, node: usize) -> Result<Option<String>> {
    if !operator.is_running(node) {
        return operator
            .exit(node)
            .await
            .err()
            .context("the server has exited without an error")
            .map(Some);
    }

    let liveness = request(node, "GET /livez", "").await?;
    ensure!(liveness.contains("200 OK"), "{liveness}");

    let calls = [
        request(node, "GET /health?serializable=true", ""),
        request(node, "GET /readyz/serializable_read", ""),
        request(
            node,
            "POST /v3/kv/range",
            r#"{"key": "b2xk", "serializable": true}"#,
        ),
        request(node, "POST /v3/maintenance/snapshot", "{}"),
        request(node, "POST /v3/maintenance/status", "{}"),
    ];
    let responses = try_join_all(calls).await?;

    // A backup gets a status that clients do not retry.
    let statuses = responses
        .iter()
        .filter_map(|response| response.split(' ').nth(1));
    if statuses.eq(["503", "503", "503", "400", "503"]) {
        return Ok(responses.last().cloned());
    }

    let (health, guarded) = responses.split_at(2);
    ensure!(
        health.iter().all(|response| response.contains("200 OK")),
        "{responses:?}"
    );
    ensure!(
        guarded.iter().all(|response| response.contains(NO_LOGIN)),
        "{responses:?}"
    );
    ensure!(
        has(&operator.handle(node), "old") && has(&operator.handle(node), "new"),
        "a key is lost"
    );
    Ok(None)
}

/// Stops the server on `node`, and returns its files.
pub(super) async fn read_files(operator: &Operator, node: usize) -> Result<Files> {
    let (sender, files) = oneshot::channel();
    let read = async move {
        let _ = sender.send(damage::read(Path::new(DATA))?);
        Ok(())
    };
    operator.execute(node, read).await;
    Ok(files.await?)
}

pub(super) async fn write_files(operator: &Operator, node: usize, files: Files) {
    operator
        .execute(
            node,
            async move { Ok(damage::write(Path::new(DATA), &files)?) },
        )
        .await;
}

/// The files of a stopped server, which is a follower if it has peers.
struct History {
    node: usize,
    older: Files,
    intact: Files,
}

impl History {
    async fn record(operator: &Operator, count: usize, is_compacted: bool) -> Result<Self> {
        let node = if count == 1 {
            1
        } else {
            operator.found().await.1
        };
        operator.start(node, settings(node, count)).await;
        operator.handle(node).run(put("old")).await?;
        if is_compacted {
            post(node, "maintenance/defragment", "{}").await?;
        }
        let older = read_files(operator, node).await?;

        operator.start(node, settings(node, count)).await;
        operator.handle(node).run(put("new")).await?;
        post(
            node,
            "auth/user/add",
            r#"{"name": "root", "options": {"no_password": true}}"#,
        )
        .await?;
        post(
            node,
            "auth/user/grant",
            r#"{"user": "root", "role": "root"}"#,
        )
        .await?;
        post(node, "auth/enable", "{}").await?;
        Ok(Self {
            node,
            older,
            intact: read_files(operator, node).await?,
        })
    }
}

async fn stop_all(operator: &Operator) {
    for node in 1..=3 {
        operator.stop(node).await;
    }
}

/// Damages each file of one among `count` members, with and without a compacted log.
fn sweep(count: usize, has_quorum: bool) {
    for is_compacted in [false, true] {
        scenario(|operator| async move {
            let History {
                node,
                older,
                intact,
            } = History::record(&operator, count, is_compacted).await?;
            assert_eq!(intact.contains_key("log.segment1"), is_compacted);
            if !has_quorum {
                stop_all(&operator).await;
            }

            for name in intact.keys() {
                for damage in Damage::ALL {
                    write_files(&operator, node, damage.apply(&intact, name, &older)).await;
                    operator.start(node, settings(node, count)).await;

                    let case = format!("{name} {damage:?}");
                    let Some(reason) = refusal(&operator, node).await.context(case.clone())? else {
                        continue;
                    };
                    let must_recover = name == "log.flushed" || (name == "applied" && has_quorum);
                    let is_explained = reason.contains(&format!("{DATA}/{name}"))
                        && reason.contains("--force-new-cluster");
                    ensure!(is_explained && !must_recover, "{case}: {reason}");
                }
            }
            Ok(())
        });
    }
}

#[test]
fn a_damaged_single_server_recovers_or_refuses() {
    sweep(1, true);
}

#[test]
fn a_damaged_lone_survivor_recovers_or_refuses() {
    sweep(3, false);
}

#[test]
fn a_damaged_member_with_peers_recovers_or_refuses() {
    sweep(3, true);
}

/// The directory of an earlier release has no watermark.
#[test]
fn the_applied_index_reveals_a_shortened_log() {
    scenario(|operator| async move {
        let History {
            node,
            older,
            mut intact,
        } = History::record(&operator, 1, false).await?;
        intact.remove("log.flushed");

        for damage in [Damage::Deleted, Damage::Halved, Damage::Outdated] {
            write_files(&operator, node, damage.apply(&intact, "log", &older)).await;
            operator.start(node, settings(node, 1)).await;
            let reason = refusal(&operator, node).await?.unwrap_or_default();
            assert!(reason.contains("data/log"), "{damage:?}: {reason}");
        }
        Ok(())
    });
}

#[test]
fn an_old_or_empty_directory_serves_nothing() {
    scenario(|operator| async move {
        let History { node, older, .. } = History::record(&operator, 3, false).await?;
        write_files(&operator, node, older).await;
        operator.start(node, settings(node, 3)).await;
        assert!(
            post(node, "kv/range", r#"{"key": "b2xk", "serializable": true}"#)
                .await
                .is_err()
        );

        stop_all(&operator).await;
        write_files(&operator, node, Files::new()).await;
        operator.start(node, settings(node, 3)).await;
        assert!(
            refusal(&operator, node)
                .await?
                .is_some_and(|reason| reason.contains("has no data"))
        );

        operator.start(node, forced(node)).await;
        assert!(
            refusal(&operator, node)
                .await?
                .is_some_and(|reason| reason.contains("needs a member's data"))
        );
        Ok(())
    });
}

#[test]
fn a_forced_cluster_keeps_the_whole_log_and_refuses_its_old_members() {
    scenario(|operator| async move {
        let History { node, .. } = History::record(&operator, 3, false).await?;
        let [first, second] = [node % 3 + 1, (node + 1) % 3 + 1];
        for member in 1..=3 {
            let mut files = read_files(&operator, member).await?;
            files.remove("applied");
            write_files(&operator, member, files).await;
        }

        operator.start(node, settings(node, 3)).await;
        assert!(
            refusal(&operator, node)
                .await?
                .is_some_and(|reason| reason.contains("Its log ends in term"))
        );

        // A second forced cluster must not forget the disk that the old members know.
        let mut forced = forced(node);
        for _ in 0..2 {
            operator.start(node, forced.clone()).await;
            assert_eq!(refusal(&operator, node).await?, None);
            forced.consensus.replaces_cluster = Some(operator.handle(node).cluster_id());
        }
        operator.start(node, settings(node, 3)).await;
        let survivor = operator.handle(node);
        survivor.run(put("forced")).await?;
        let term = survivor.term();

        for old in [first, second] {
            operator.start(old, settings(old, 3)).await;
            host::sleep(SECOND).await;
        }
        operator.handle(first).run(put("stray")).await?;
        host::sleep(SECOND).await;
        assert!(!has(&survivor, "stray") && !has(&operator.handle(first), "forced"));
        assert_eq!((survivor.term(), survivor.members().len()), (term, 1));

        operator.stop(second).await;
        write_files(&operator, first, Files::new()).await;
        survivor.add_member(&peer_url(first), false).await?;
        let mut joining = settings(first, 3);
        joining.consensus.joins = true;
        operator.start(first, joining).await;
        assert_eq!(refusal(&operator, first).await?, None);
        Ok(())
    });
}

#[test]
fn a_flag_that_is_left_on_does_not_split_a_forced_cluster() {
    scenario(|operator| async move {
        operator.found().await;
        stop_all(&operator).await;
        operator.start(1, forced(1)).await;
        for node in [2, 3] {
            operator
                .handle(1)
                .add_member(&peer_url(node), false)
                .await?;
            let mut joining = operator::settings(node, 3, "empty");
            joining.consensus.joins = true;
            operator.start(node, joining).await;
            operator.handle(node).ready().await;
        }

        let mut confirmed = forced(1);
        confirmed.consensus.replaces_cluster = Some(operator.handle(1).cluster_id());
        operator.start(1, confirmed.clone()).await;
        assert!(
            refusal(&operator, 1)
                .await?
                .is_some_and(|reason| reason.contains("remove the flag"))
        );

        // After a power cut, the server with the flag starts first.
        stop_all(&operator).await;
        operator.start(1, forced(1)).await;
        for node in [2, 3] {
            operator
                .start(node, operator::settings(node, 3, "empty"))
                .await;
        }
        operator.handle(1).run(put("kept")).await?;
        assert_eq!(operator.handle(1).members().len(), 3);

        stop_all(&operator).await;
        operator.start(1, confirmed.clone()).await;
        let survivor = operator.handle(1);
        survivor.ready().await;
        assert!(has(&survivor, "kept"));
        assert_eq!(survivor.members().len(), 1);

        let cluster_id = survivor.cluster_id();
        operator.start(1, confirmed).await;
        operator.handle(1).ready().await;
        assert_eq!(operator.handle(1).cluster_id(), cluster_id);
        Ok(())
    });
}

/// A program may wait for each server to recover before it starts the next.
#[test]
fn a_founder_recovers_without_its_peers_but_is_not_ready() {
    scenario(|operator| async move {
        operator.start(1, settings(1, 3)).await;
        let founder = operator.handle(1);
        host::timeout(SECOND, founder.recovered()).await?;
        assert!(host::timeout(2 * SECOND, founder.ready()).await.is_err());

        for node in 2..=3 {
            operator.start(node, settings(node, 3)).await;
        }
        founder.ready().await;
        Ok(())
    });
}

#[test]
fn a_wiped_majority_waits_for_the_member_with_data_and_names_it() {
    scenario(|operator| async move {
        operator.found().await;
        operator.stop(3).await;
        for node in 1..=2 {
            write_files(&operator, node, Files::new()).await;
        }
        for node in 1..=2 {
            operator.start(node, settings(node, 3)).await;
        }

        host::sleep(10 * SECOND).await;
        assert_eq!(operator.handle(1).leader(), None);
        for line in ["GET /health", "GET /readyz", "POST /v3/maintenance/status"] {
            let response = request(1, line, "{}").await?;
            assert!(
                response.contains("at 10.0.0.3:2380 to confirm"),
                "{response}"
            );
        }
        Ok(())
    });
}

#[test]
fn a_late_founder_joins_a_cluster_that_was_founded_without_it() {
    scenario(|operator| async move {
        for node in 1..=2 {
            let mut new = settings(node, 3);
            new.consensus.assumes_new = true;
            operator.start(node, new).await;
        }
        operator.handle(1).run(put("key")).await?;

        operator.start(3, settings(3, 3)).await;
        operator.handle(3).ready().await;
        assert!(has(&operator.handle(3), "key"));

        let mut repeated = settings(1, 3);
        repeated.consensus.assumes_new = true;
        operator.start(1, repeated).await;
        let refusal = operator.exit(1).await.unwrap_err();
        assert!(refusal.contains("remove the flag"), "{refusal}");
        Ok(())
    });
}
