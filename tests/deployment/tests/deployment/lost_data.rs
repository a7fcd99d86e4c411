//! The losses that [the operator](crate::operator) does not cause: those with `lost_data = "continue"`, those that only
//! some peers can see, those in shared directories, and those of a log that only a service opens.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::MappingMacro;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::{self, Cluster, LostData, NodeSpec, RunningNode};
use mpcal_runtime::host::{self, sleep, timeout};
use mpcal_runtime::resource::Durable;

use crate::durable_replication::warnings_of;
use crate::operator::site::{NODES, Notes, Site};
use crate::warnings::Warnings;

mod overdue {
    mpcal_runtime::include_model!("overdue");
}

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
fn the_stricter_cluster_file_decides() {
    warnings_of(async {
        let mut site = site("").await?;
        site.volumes[2] = site.empty_volume();

        site.settings = "lost_data = 'continue'".to_owned();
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
        let mut site = Site::new(Path::new("site"), "lost_data = 'continue'");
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

/// Two nodes of a model without durable state. A service on each counts the node's starts in the log, which it opens
/// late unless the log exists.
struct StartCounters {
    cluster: Cluster<overdue::Constants>,
    /// The count that the service of the last started node has stored, or 0 if the service has not run.
    count: Arc<AtomicI64>,
}

impl StartCounters {
    fn new(lost_data: Option<LostData>) -> Result<Self> {
        let mut cluster = overdue::deployment().loopback(7000)?;
        cluster = cluster.timer("tick", 3600 * SECOND).timer("leases", SECOND);
        cluster.settings.lost_data = lost_data;

        let mut witness: NodeSpec = cluster.nodes[0].clone();
        witness.name = "witness".to_owned();
        witness.address = "127.0.0.1:7100".parse()?;
        witness.processes.clear();
        witness.data = Some("witness".into());
        cluster.nodes.push(witness);
        Ok(Self {
            cluster,
            count: Arc::default(),
        })
    }

    /// Starts the node at `index` a second after its last run, and gives its service and its peer time to act.
    async fn start(&self, index: usize) -> deploy::Result<RunningNode<overdue::Constants>> {
        let count = self.count.clone();
        let deployment = overdue::deployment().serve(move |node| {
            let count = count.clone();
            let log = node.data().join(format!("{}.wal", node.name()));
            let open = move || {
                let wal = node.wal()?;
                anyhow::Ok((Durable::new(&wal, "starts", 0_i64)?, wal))
            };
            let opened = host::disk().exists(&log).unwrap().then(&open);
            async move {
                count.store(-1, Ordering::Relaxed);
                let (mut starts, wal) = opened.unwrap_or_else(open)?;
                let next = starts.load() + 1;
                commit(|section| starts.write(section, &(), next))
                    .await
                    .unwrap();
                wal.sync().await?;
                count.store(next, Ordering::Relaxed);
                Ok(())
            }
        });

        sleep(SECOND).await;
        self.count.store(0, Ordering::Relaxed);
        let started = deployment
            .start(&self.cluster, &self.cluster.nodes[index].name)
            .await;
        sleep(SECOND).await;
        started
    }

    fn count(&self) -> i64 {
        self.count.load(Ordering::Relaxed)
    }

    fn mount(&mut self, volume: &str) {
        self.cluster.nodes[0].data = Some(volume.into());
    }

    /// Returns the error with which the first node refuses to start.
    async fn refusal(&self) -> String {
        let error = self.start(0).await.err().expect("the node does not start");
        assert_eq!(self.count(), 0, "the service has run");
        error.to_string()
    }
}

#[test]
fn a_wiped_node_stops_although_only_a_service_opens_its_log() {
    warnings_of(async {
        let mut nodes = StartCounters::new(None)?;
        let witness = nodes.start(1).await?;
        nodes.mount("latest");
        drop(nodes.start(0).await?);

        // The evidence outlasts a restart of the peer, and then needs no peer.
        drop(witness);
        let witness = nodes.start(1).await?;
        nodes.mount("empty");
        let error = nodes.refusal().await;
        assert!(error.contains("has lost its durable state"), "{error}");
        drop(witness);
        assert_eq!(nodes.refusal().await, error);

        let _witness = nodes.start(1).await?;
        nodes.mount("latest");
        drop(nodes.start(0).await?);
        assert_eq!(nodes.count(), 2);

        nodes.mount("empty");
        let id = error[error.len() - 17..][..16].to_owned();
        nodes.cluster.settings.accept_loss.push(id);
        let _accepted = nodes.start(0).await?;
        assert_eq!(nodes.count(), 1);
        Ok(())
    });
}

#[test]
fn a_node_that_has_opened_its_log_late_stops_when_it_meets_a_witness() {
    warnings_of(async {
        let mut nodes = StartCounters::new(None)?;
        drop((nodes.start(0).await?, nodes.start(1).await?));

        nodes.mount("empty");
        let mut wiped = nodes.start(0).await?;
        let _witness = nodes.start(1).await?;
        let error = timeout(SECOND, wiped.join())
            .await?
            .unwrap_err()
            .to_string();
        assert!(error.contains("--accept-loss"), "{error}");
        Ok(())
    });
}

#[test]
fn with_continue_a_log_that_only_a_service_opens_can_be_reset() {
    let warnings = warnings_of(async {
        let mut nodes = StartCounters::new(Some(LostData::Continue))?;
        let _witness = nodes.start(1).await?;
        for (volume, count) in [("first", 1), ("first", 2), ("empty", 1), ("empty", 2)] {
            nodes.mount(volume);
            nodes.start(0).await?.shut_down().await?;
            assert_eq!(nodes.count(), count);
        }
        Ok(())
    });
    assert_eq!(
        warnings.matches("has lost its durable").count(),
        1,
        "{warnings}"
    );
}
