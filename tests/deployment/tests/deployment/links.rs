//! The links of generated nodes in every layout, their durable messages, and the status of blocked processes.

use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::deploy::{Activity, Cluster, RunningCluster};
use mpcal_runtime::value::{Data, Str, Value};
use tempfile::TempDir;
use tokio::time::timeout;

use self::post::{Constants, ReaderHandle, WriterHandle};
use crate::warnings::LIMIT;

pub(crate) mod post {
    mpcal_runtime::include_model!("post");
}

#[derive(Clone, Copy)]
enum Layout {
    Separate,
    WritersTogether,
    OneNode,
}

const LAYOUTS: [Layout; 3] = [Layout::Separate, Layout::WritersTogether, Layout::OneNode];

/// Describes a cluster whose queues hold three messages. The writer `ann` is always on the node `writer-ann`.
fn cluster(layout: Layout, data: &TempDir) -> Result<Cluster<Constants>> {
    let ids = [
        Str::from("ann").to_value(),
        Str::from("bob").to_value(),
        Value::Int(0),
    ];
    let together = ids.into_iter().take(layout as usize + 1);

    let mut cluster = post::deployment()
        .loopback(0)?
        .data(data.path())
        .colocate("writer-ann", together);
    cluster.settings.mailboxes.inbox_capacity = 3;
    cluster.settings.mailboxes.outbox_capacity = 3;
    cluster.settings.drain = Duration::from_millis(10);
    Ok(cluster)
}

struct Post(RunningCluster<Constants>);

impl Post {
    async fn start(layout: Layout, data: &TempDir) -> Result<Self> {
        Ok(Self(
            post::deployment()
                .start_all(&cluster(layout, data)?)
                .await?,
        ))
    }

    /// Starts the nodes in a `layout` that moves a process, and accepts the changes and the loss for which they refuse it.
    async fn start_after_move(layout: Layout, data: &TempDir) -> Result<Self> {
        let mut cluster = cluster(layout, data)?;
        loop {
            let error = match post::deployment().start_all(&cluster).await {
                Ok(running) => return Ok(Self(running)),
                Err(error) => error.to_string(),
            };

            // A node that has failed to start closes its log in the background.
            if error.contains("it is in use") {
                tokio::task::yield_now().await;
                continue;
            }

            let settings = &mut cluster.settings;
            let (accepted, flag) = if error.contains("--accept-change ") {
                (&mut settings.accept_change, "--accept-change ")
            } else {
                (&mut settings.accept_loss, "--accept-loss ")
            };
            let (_, advice) = error.split_once(flag).with_context(|| error.clone())?;
            let id = advice[..16].to_owned();
            assert!(!accepted.contains(&id), "{error}");
            accepted.push(id);
        }
    }

    /// Waits until the status of a process contains `part`, and returns that status.
    async fn status(&self, part: &str) -> Result<String> {
        let mut last = String::new();
        let found = timeout(LIMIT, async {
            loop {
                let mut all = Vec::new();
                for node in self.0.nodes() {
                    all.extend(node.status().await.iter().map(ToString::to_string));
                }
                last = all.join("\n");
                if let Some(status) = all.into_iter().find(|status| status.contains(part)) {
                    return status;
                }
                tokio::task::yield_now().await;
            }
        });
        found
            .await
            .with_context(|| format!("`{part}` is missing from:\n{last}"))
    }

    async fn order(&self, writer: &'static str, messages: &[i64]) -> Result<()> {
        for message in messages {
            self.0
                .process::<WriterHandle>(writer)?
                .requests()?
                .send(*message)
                .await;
        }
        Ok(())
    }

    async fn send(&self, writer: &'static str, messages: &[i64]) -> Result<()> {
        self.order(writer, messages).await?;
        self.status(&format!(
            "writer({writer:?}) is blocked at send\n  waits to read `requests`"
        ))
        .await
        .map(drop)
    }

    async fn ask_for(&self, message: i64) -> Result<()> {
        self.0
            .process::<ReaderHandle>(0)?
            .requests()?
            .send(message)
            .await;
        Ok(())
    }

    async fn receive(&self, messages: &[i64]) -> Result<()> {
        for message in messages {
            self.ask_for(*message).await?;
        }
        self.status("reader(0) is blocked at idle").await.map(drop)
    }
}

#[tokio::test]
async fn a_full_queue_of_rejected_messages_holds_back_no_other_sender() -> Result<()> {
    for layout in LAYOUTS {
        let data = tempfile::tempdir()?;
        let post = Post::start(layout, &data).await?;

        for (rejected, wanted) in [
            (&[1, 2][..], 9),
            (&[101, 102, 103], 109),
            (&[201, 202, 203], 209),
        ] {
            post.send("ann", rejected).await?;
            post.ask_for(wanted).await?;
            post.status(&format!("[0] = {}", rejected[0])).await?;

            post.send("bob", &[wanted]).await?;
            post.receive(rejected).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_bounded_link_blocks_at_the_capacity_of_the_model() -> Result<()> {
    for layout in LAYOUTS {
        let data = tempfile::tempdir()?;
        let post = Post::start(layout, &data).await?;

        post.order("ann", &[1, 2, 3]).await?;
        let status = post.status("writer(\"ann\") is blocked").await?;
        assert!(
            status.ends_with("waits to write `bounded[0]` after reading requests = 3"),
            "{status}"
        );
        post.receive(&[1, 2, 3]).await?;
    }
    Ok(())
}

#[tokio::test]
async fn computed_and_unread_inboxes_accept_messages() -> Result<()> {
    let data = tempfile::tempdir()?;
    let post = Post::start(Layout::Separate, &data).await?;

    post.send("ann", &[151, 1, 51]).await?;
    post.receive(&[51, 1]).await
}

#[tokio::test]
async fn a_blocked_process_gives_its_label_its_guard_and_the_rejected_values() -> Result<()> {
    let data = tempfile::tempdir()?;
    let post = Post::start(Layout::OneNode, &data).await?;
    post.send("ann", &[1]).await?;
    post.order("bob", &[2, 0]).await?;
    post.status("writer(\"bob\") has terminated").await?;
    post.ask_for(3).await?;

    let expected = "reader(0) is blocked at receive
  `await message = wanted` is false (post.tla:33:13) after reading bounded[0] = 1
  `await message = wanted` is false (post.tla:33:13) after reading bounded[0] = 2";
    assert_eq!(post.status("blocked at receive").await?, expected);

    let node = post.0.nodes()[0].handle();
    post.0.shut_down().await?;
    assert_eq!(node.status().await[0].activity, Activity::Stopped);
    Ok(())
}

#[tokio::test]
async fn durable_queues_stay_separate_across_restarts() -> Result<()> {
    for layout in LAYOUTS {
        let data = tempfile::tempdir()?;
        let post = Post::start(layout, &data).await?;
        post.send("ann", &[201, 202]).await?;
        post.send("bob", &[211, 212]).await?;
        post.receive(&[211]).await?;
        post.0.shut_down().await?;

        let post = Post::start(layout, &data).await?;
        post.send("bob", &[213]).await?;
        post.receive(&[212, 201, 213, 202]).await?;
    }
    Ok(())
}

#[tokio::test]
async fn durable_messages_keep_their_order_when_the_layout_changes() -> Result<()> {
    for (before, after) in [
        (Layout::Separate, Layout::WritersTogether),
        (Layout::WritersTogether, Layout::Separate),
    ] {
        let data = tempfile::tempdir()?;
        let post = Post::start(before, &data).await?;
        post.send("ann", &[201]).await?;
        post.0.shut_down().await?;

        // The new messages share a queue with the old one, so the last of them does not fit.
        let post = Post::start_after_move(after, &data).await?;
        post.order("ann", &[202, 203, 204]).await?;
        post.status("waits to write `durable[0]` after reading requests = 204")
            .await?;
        post.receive(&[201, 202, 203, 204]).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_node_succeeds_only_after_its_durable_messages_are_delivered() -> Result<()> {
    let data = tempfile::tempdir()?;
    let deployment = post::deployment();
    let mut impatient = cluster(Layout::Separate, &data)?;
    impatient.settings.peer_wait = Duration::from_millis(10);

    let mut post = Post(deployment.start_all(&impatient).await?);
    post.order("ann", &[201, 0]).await?;
    let error = post
        .0
        .take("writer-ann")?
        .run_until(std::future::pending())
        .await
        .unwrap_err();
    assert!(
        error
            .to_string()
            .contains("holds undelivered durable messages (1 to `durable[0]`)"),
        "{error}"
    );
    post.0.shut_down().await?;

    // The writer outlasts a restart of the reader.
    let mut post = Post::start(Layout::Separate, &data).await?;
    post.order("ann", &[202, 0]).await?;
    post.receive(&[201]).await?;
    let mut writer = post.0.take("writer-ann")?;
    let reader = async {
        post.0.take("reader")?.shut_down().await?;
        deployment.restart(&mut post.0, 0).await?;
        post.receive(&[202]).await
    };
    let (written, read) = tokio::join!(writer.run_until(std::future::pending()), reader);
    written?;
    read?;
    drop(writer);
    post.0.shut_down().await?;

    // It remembers the delivery, even if no reader runs.
    impatient.nodes.retain(|node| node.name != "reader");
    let mut post = Post(deployment.start_all(&impatient).await?);
    post.order("ann", &[0]).await?;
    post.0
        .take("writer-ann")?
        .run_until(std::future::pending())
        .await?;
    Ok(())
}

#[tokio::test]
async fn messages_wait_for_a_process_that_no_node_runs_yet() -> Result<()> {
    let data = tempfile::tempdir()?;
    let mut partial = cluster(Layout::Separate, &data)?;
    partial.nodes.retain(|node| node.name != "reader");

    let post = Post(post::deployment().start_all(&partial).await?);
    post.send("ann", &[1, 101, 201]).await?;
    post.0.shut_down().await?;
    Post::start(Layout::Separate, &data)
        .await?
        .receive(&[201])
        .await
}

#[tokio::test]
async fn a_durable_message_that_fails_a_step_can_be_set_aside() -> Result<()> {
    for (layout, node) in [
        (Layout::Separate, "reader"),
        (Layout::OneNode, "writer-ann"),
    ] {
        let data = tempfile::tempdir()?;
        let mut post = Post::start(layout, &data).await?;
        post.send("ann", &[666, 201, 202]).await?;
        post.ask_for(201).await?;

        let error = timeout(LIMIT, post.0.join())
            .await?
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("`reader(0)` read the durable message 666 from `durable[0]`"),
            "{error}"
        );
        let id = error
            .split_once("--set-aside ")
            .context("the error has no remedy")?
            .1
            .trim_end_matches('`');
        post.0.shut_down().await?;

        let mut repaired = cluster(layout, &data)?;
        repaired.settings.set_aside.push(id.to_owned());
        let post = Post(post::deployment().start_all(&repaired).await?);
        post.receive(&[201]).await?;
        post.0.shut_down().await?;

        let saved =
            std::fs::read_to_string(data.path().join(format!("{node}.set-aside/{id}.txt")))?;
        assert_eq!(saved, "durable[0] := 666\n");
        Post::start(layout, &data).await?.receive(&[202]).await?;
    }
    Ok(())
}

mod trays {
    mpcal_runtime::include_model!("trays");
}

#[tokio::test]
async fn readers_that_compute_their_inboxes_share_a_node_with_all_of_them() -> Result<()> {
    let cluster = trays::deployment().loopback(0)?;
    assert_eq!(cluster.nodes.len(), 1);

    let running = trays::deployment().start_all(&cluster).await?;
    for (clerk, tray) in [(1, 7), (2, 7), (2, 8)] {
        let clerk = running.process::<trays::ClerkHandle>(clerk)?;
        assert_eq!(clerk.requests()?.call(tray, LIMIT).await?, tray);
    }
    Ok(())
}
