//! The transfer of a snapshot's file, which the follower pulls from the leader in chunks.
//!
//! The model's `InstallSnapshot` only names the file. The follower holds that message back until the file is on its
//! disk, which the model allows: later messages may overtake a snapshot.

use std::io::Cursor;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use mpcal_runtime::health::DropCause;
use mpcal_runtime::host;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::codec::Encoded;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::ledger::Membership;
use crate::model::{Envelope, Message};
use crate::probe;
use crate::snapshots::{CHUNK_BYTES, Kind};
use crate::transport::{Route, Transport};

/// The time limits of the attempts to fetch one chunk, in seconds.
const ATTEMPT_SECONDS: [u64; 4] = [1, 2, 4, 16];
/// The time for which a request waits for a store's export. It is below the first attempt's limit.
const EXPORT_WAIT: Duration = Duration::from_millis(500);
/// The answer after that time, upon which the follower asks again.
const NOT_READY: &str = "the checkpoint is being written";

/// Answers the peers' requests for chunks. Never returns.
pub(crate) async fn serve(transport: Arc<Transport>) {
    let mut answers = JoinSet::new();
    loop {
        let ((name, index, offset), responder) = transport.chunks.accept().await;
        while answers.try_join_next().is_some() {}

        if index == probe::INDEX {
            responder.respond(Ok(probe::answer(&transport, &name)));
        } else if let Some(route) = transport.route(&name) {
            answers.spawn(host::task(async move {
                let chunk = read_chunk(&route.group, index, offset).await;
                let is_last = chunk.as_ref().is_ok_and(|chunk| chunk.len() < CHUNK_BYTES);
                responder.respond(chunk.map_err(|error| error.to_string()));

                if is_last {
                    check_for_damage(&route.group, index).await;
                }
            }));
        }
    }
}

async fn read_chunk(group: &Group, index: i64, offset: u64) -> Result<Encoded> {
    // An opponent's removal counts before it commits, because the commit may need the member that is asking.
    let newest = group.configuration.load().members;
    let mut membership = Membership::clone(&group.progress.borrow().membership);
    membership
        .members
        .retain(|id, _| newest.get(&id.cast_signed()).is_some());

    // A copy of a wrong state would agree with it, and the two could outvote a correct replica.
    let header = group.snapshots.header();
    if membership.is_disputed(header.version, group.settings.id, &group.disputed.borrow()) {
        return Err(Error::failed(
            "its results differ from those of another member, so it sends no snapshot: remove and stop the faulty one",
        ));
    }
    if index != group.storage.snapshot.load().index {
        return Err(Error::failed("a later snapshot has replaced it"));
    }
    *group.snapshots.fetched_at.lock() = Some(host::now());

    if header.kind == Kind::Disk && offset == 0 {
        let export = host::timeout(EXPORT_WAIT, group.export()).await;
        export.map_err(|_| Error::failed(NOT_READY))??;
    }

    let read = group.with_files(move |files| {
        files
            .read_chunk(header.kind, index, offset)
            .map_err(Error::failed)
    });
    let (chunk, file_bytes) = read.await?;
    group
        .snapshots
        .sent_bytes
        .store(file_bytes, Ordering::Relaxed);
    Ok(chunk.into())
}

/// Stops the replica if its snapshot is damaged. The follower would reject it forever, so another member has to lead.
async fn check_for_damage(group: &Arc<Group>, index: i64) {
    let job_group = group.clone();
    let kind = group.snapshots.header().kind;
    let verify = move || job_group.files().verify_export(kind, index);

    if let Err(damage @ Error::DataLoss(_)) = group.pool.run_long(verify).await {
        group.stop(&damage);
    }
}

/// Downloads the file of each snapshot in `offers`, and then delivers the message.
pub(crate) async fn receive(
    transport: Arc<Transport>,
    route: Arc<Route>,
    mut offers: mpsc::Receiver<Envelope>,
) -> Result<()> {
    let group = &route.group;
    let count_drop = || transport.mailboxes.count_drop(DropCause::UnusedSnapshot);
    let mut downloaded = None;
    let mut declined = None;
    while let Some(envelope) = offers.recv().await {
        let Message::InstallSnapshot { from, snapshot, .. } = &envelope.message else {
            continue;
        };

        // Only `AppendEntries` lets the model check that the leader has this replica's committed entries.
        let followed = async {
            let mut version = 0;
            while group.leader.load() != *from {
                version = group.leader.changed(version).await;
            }
        };
        if host::timeout(group.settings.election_timeout, followed)
            .await
            .is_err()
        {
            count_drop();
            continue;
        }

        // The model acknowledges a snapshot that it has passed, without installing it.
        let offer = Some((envelope.cluster, snapshot.index));
        if snapshot.index > group.machine.load().index && offer != downloaded {
            if let Err(error) =
                download(&transport, group, *from, snapshot.index, &mut declined).await
            {
                let failure = format!("cannot download the snapshot of node {from}: {error}");
                group.report_snapshot(&Err(Error::Failed(failure)));
                count_drop();

                let _ = group.with_files(|files| files.discard_download()).await;
                host::sleep(group.settings.election_timeout).await;

                // Under heavy load, an offer that has waited this long names a snapshot that has been replaced.
                if offers.try_recv().is_ok() {
                    count_drop();
                }
                continue;
            }
            downloaded = offer;
        }
        route.inbox.send(envelope).await;
    }
    Ok(())
}

/// Downloads a snapshot. `declined` is the last leader and index whose header this program could not accept.
async fn download(
    transport: &Transport,
    group: &Group,
    leader: i64,
    index: i64,
    declined: &mut Option<(i64, i64)>,
) -> Result<()> {
    let mut header = Ok(());
    for offset in (0..).step_by(CHUNK_BYTES) {
        let chunk = loop {
            match fetch(transport, group, leader, index, offset).await {
                Err(Error::Failed(reason)) if reason == NOT_READY => {}
                result => break result?,
            }
        };

        // Once installed, a snapshot that this program cannot load would stop the replica. The first verdict waits
        // for the last chunk, because only then does the leader check whether the cause is damage.
        if offset == 0 {
            header = group
                .snapshots
                .header()
                .check(&mut Cursor::new(&chunk[..]))
                .map(drop);
        }
        match &header {
            Err(reason) if chunk.len() < CHUNK_BYTES || *declined == Some((leader, index)) => {
                *declined = Some((leader, index));
                return Err(Error::Failed(format!("it {reason}")));
            }
            Err(_) => continue,
            Ok(()) => {}
        }

        let is_complete = group.with_files(move |files| {
            files
                .write_chunk(index, offset, &chunk)
                .map_err(Error::failed)
        });
        if is_complete.await? {
            break;
        }
    }
    Ok(())
}

async fn fetch(
    transport: &Transport,
    group: &Group,
    leader: i64,
    index: i64,
    offset: u64,
) -> Result<Encoded> {
    for limit in ATTEMPT_SECONDS.map(Duration::from_secs) {
        let request = (group.name.clone(), index, offset);
        if let Ok(chunk) = transport.chunks.call(&leader, request, limit).await {
            return chunk.map_err(Error::Failed);
        }
        if group.leader.load() != leader {
            break;
        }
    }
    Err(Error::failed("that node does not respond"))
}
