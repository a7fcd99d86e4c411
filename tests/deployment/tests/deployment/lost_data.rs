//! The values of `lost_data` other than `"stop"`, which [the operator](crate::operator) tests, and shared directories.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::host::{self, sleep};

use crate::durable_replication::warnings_of;
use crate::operator::site::{Notes, Site, NODES};
use crate::warnings::Warnings;

const SECOND: Duration = Duration::from_secs(1);

/// Starts a cluster in which each node has the note 1.
async fn site(settings: &str) -> Result<Site> {
    let mut site = Site::new(Path::new("site"), settings);
    site.start_rest().await?;
    site.ask(0, 1).await?;
    sleep(SECOND).await;
    Ok(site)
}

/// Restarts `nodes` together, and returns the warnings.
async fn restart(site: &mut Site, nodes: &[usize]) -> Result<String> {
    let warnings = Warnings::capture();
    for node in nodes {
        site.kill(*node).await;
    }
    for node in nodes {
        site.start(*node).await?;
    }

    sleep(10 * SECOND).await;
    Ok(warnings.text())
}

#[test]
fn without_the_key_all_nodes_warn_until_the_loss_is_accepted() {
    warnings_of(async {
        let mut site = site("").await?;
        site.volumes[2] = site.empty_volume();

        let mut warnings = String::new();
        for _ in 0..2 {
            warnings = restart(&mut site, &[2]).await?;
            assert_eq!(warnings.matches("`n3` has lost").count(), 3, "{warnings}");
        }
        site.ask(2, 2).await?;

        // A peer remembers the loss while the node is down.
        site.kill(2).await;
        let of_peer = restart(&mut site, &[0]).await?;
        assert_eq!(of_peer.matches("`n3` has lost").count(), 1, "{of_peer}");

        site.accept_loss(2, &warnings).await?;
        sleep(SECOND).await;
        assert_eq!(restart(&mut site, &NODES).await?, "");
        assert_eq!(site.ask(0, 0).await?, Notes::from([1, 2]));
        Ok(())
    });
}

#[test]
fn a_tolerated_loss_stops_the_node_once_the_key_says_so() {
    warnings_of(async {
        let mut site = site("").await?;
        site.volumes[2] = site.empty_volume();
        restart(&mut site, &[2]).await?;

        site.settings = "lost_data = 'stop'".to_owned();
        let error = restart(&mut site, &[2]).await.unwrap_err().to_string();
        assert!(error.contains("knows it with another log"), "{error}");
        Ok(())
    });
}

#[test]
fn with_continue_a_wiped_node_warns_once() {
    warnings_of(async {
        let mut site = site("lost_data = 'continue'").await?;
        site.volumes[2] = site.empty_volume();

        let warnings = restart(&mut site, &[2]).await?;
        assert!(warnings.contains("`n3` has lost its durable"), "{warnings}");
        assert_eq!(restart(&mut site, &NODES).await?, "");
        Ok(())
    });
}

#[test]
fn an_old_copy_stops_whatever_the_key_says() {
    for settings in ["", "lost_data = 'continue'"] {
        warnings_of(async {
            let mut site = site(settings).await?;
            let snapshot = site.snapshot(0)?;
            site.ask(0, 2).await?;
            sleep(SECOND).await;

            site.volumes[0] = snapshot;
            let error = restart(&mut site, &[0]).await.unwrap_err().to_string();
            assert!(error.contains("`n1` has an old copy"), "{error}");
            Ok(())
        });
    }
}

#[test]
fn the_id_of_one_loss_accepts_no_other() {
    warnings_of(async {
        let mut site = site("lost_data = 'stop'").await?;
        site.volumes[2] = site.empty_volume();
        let first = restart(&mut site, &[2]).await.unwrap_err().to_string();
        site.accept_loss(2, &first).await?;

        site.kill(2).await;
        site.volumes[2] = site.empty_volume();
        for _ in 0..2 {
            assert!(site.accept_loss(2, &first).await.is_err());
        }
        Ok(())
    });
}

#[test]
fn a_node_can_be_reset_in_a_directory_that_it_shares() {
    warnings_of(async {
        let mut site = Site::new(Path::new("site"), "");
        let shared = site.empty_volume();
        site.volumes.fill(shared.clone());
        site.start_rest().await?;
        site.ask(0, 1).await?;
        sleep(SECOND).await;

        for node in NODES {
            site.kill(node).await;
        }
        let disk = host::disk();
        for name in disk.names(&shared)? {
            if name.to_string_lossy().starts_with("n3.wal") {
                disk.remove(&shared.join(name))?;
            }
        }

        site.start_rest().await?;
        assert!(site.ask(2, 2).await?.contains(&2));
        Ok(())
    });
}

#[test]
fn a_peer_that_cannot_see_the_loss_takes_nothing_from_the_refused_volume() {
    for is_wipe in [false, true] {
        warnings_of(async {
            let mut site = Site::new(Path::new("site"), "lost_data = 'stop'");
            site.start(0).await?;
            site.start(1).await?;
            if !is_wipe {
                restart(&mut site, &[2]).await?;
                site.kill(2).await;
            }

            // Only n2 hears of the records that the wrong volume lacks.
            sleep(SECOND).await;
            let wrong = if is_wipe {
                site.empty_volume()
            } else {
                site.snapshot(0)?
            };
            site.ask(0, 1).await?;
            sleep(SECOND).await;
            site.kill(0).await;
            site.start(2).await?;
            site.ask(2, 2).await?;

            let latest = std::mem::replace(&mut site.volumes[0], wrong);
            assert!(site.start(0).await.is_err());
            sleep(10 * SECOND).await;

            site.volumes[0] = latest;
            restart(&mut site, &[0]).await?;
            for node in NODES {
                assert_eq!(site.ask(node, 0).await?, Notes::from([1, 2]));
            }
            Ok(())
        });
    }
}
