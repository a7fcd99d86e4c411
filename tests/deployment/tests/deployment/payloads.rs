//! Large requests, the larger messages that a model builds from them, and requests that are not submitted.

use std::net::TcpListener;

use anyhow::Result;
use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{AnswerError, MailboxConfig, Mailboxes, Peers};
use mpcal_runtime::standard::RequestError;
use mpcal_runtime::value::Str;
use tempfile::tempdir;
use tokio::time::timeout;

use self::parcels::{EchoHandle, ReceiverHandle, Request, SenderHandle};
use crate::warnings::{LIMIT, Warnings};

mod parcels {
    mpcal_runtime::include_model!("parcels");
}

fn request(size: usize, share: i64) -> Request {
    Request {
        text: Str::from("x".repeat(size)),
        share,
    }
}

#[tokio::test]
async fn a_message_may_repeat_and_combine_the_largest_requests() -> Result<()> {
    for max_message in [None, Some(1_200_000)] {
        let data = tempdir()?;
        let mut cluster = parcels::deployment().loopback(0)?.data(data.path());
        for link in ["durable", "lossy"] {
            cluster = cluster.resource(link, |link| link.max_message = max_message);
        }

        let running = parcels::deployment().start_all(&cluster).await?;
        let requests = running.process::<SenderHandle>(1)?.requests()?;
        let delivered = running.process::<ReceiverHandle>(2)?.delivered()?;

        let limit = max_message.unwrap_or(64 << 20);
        let refused = requests.call(request(limit, 1), LIMIT).await;
        assert!(
            matches!(refused, Err(RequestError::TooLarge { limit: stated, .. }) if stated == limit)
        );

        let large = request(1_100_000, 1);
        for count in 1..=2 {
            assert_eq!(requests.call(large.clone(), LIMIT).await?, count as i64);
            for _link in 0..2 {
                let texts = timeout(LIMIT, delivered.receive()).await?;
                assert!(texts.iter().eq(vec![&large.text; 2 * count]));
            }
        }
        running.shut_down().await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_request_that_is_not_submitted_gets_its_reason() -> Result<()> {
    let data = tempdir()?;
    let cluster = parcels::deployment().loopback(0)?.data(data.path());
    let cluster = cluster.resource("requests", |requests| requests.max_message = Some(100));
    let running = parcels::deployment().start_all(&cluster).await?;
    let requests = running.process::<SenderHandle>(1)?.requests()?;

    let large = requests.send(request(99, 1)).await;
    assert!(matches!(
        large,
        Err(RequestError::TooLarge { size: 101, .. })
    ));
    let outside = requests.send(request(1, 5)).await;
    assert!(matches!(outside, Err(RequestError::Refused { .. })));
    let undefined = requests.send(request(1, 0)).await;
    assert!(matches!(undefined, Err(RequestError::Evaluation { .. })));

    assert_eq!(requests.call(request(98, 1), LIMIT).await?, 1);
    Ok(())
}

#[tokio::test]
async fn a_client_without_an_accepted_set_refuses_a_large_request() -> Result<()> {
    let warnings = Warnings::capture();
    let data = tempdir()?;
    let cluster = parcels::deployment().loopback(0)?.data(data.path());
    let cluster = cluster.resource("questions", |questions| questions.max_message = Some(6));
    let running = parcels::deployment().start_all(&cluster).await?;
    let questions = running.process::<EchoHandle>(3)?.questions()?;

    let large = Str::from("larger");
    let refused = questions.call(large.clone(), LIMIT).await;
    assert_eq!(refused.err(), Some(AnswerError::KeyInUse));
    questions.send(large.clone()).await;
    warnings.expect(2, "7 bytes is refused").await;

    let refused = questions.checked().call(large, LIMIT).await;
    assert!(matches!(refused, Err(RequestError::TooLarge { .. })));
    assert_eq!(&*questions.call("small".into(), LIMIT).await?, "small");
    Ok(())
}

#[tokio::test]
async fn the_default_limit_applies_only_to_a_checked_handle() -> Result<()> {
    let data = tempdir()?;
    let cluster = parcels::deployment().loopback(0)?.data(data.path());
    let running = parcels::deployment().start_all(&cluster).await?;
    let questions = running.process::<EchoHandle>(3)?.questions()?;

    let large = Str::from("x".repeat(64 << 20));
    assert!(questions.call(large.clone(), LIMIT).await? == large);
    let refused = questions.checked().call(large, LIMIT).await;
    assert!(matches!(refused, Err(RequestError::TooLarge { .. })));
    Ok(())
}

#[tokio::test]
async fn no_step_reads_a_large_request_from_a_plain_sender() -> Result<()> {
    let unpaired = || parcels::deployment().unpair_questions();
    for deployment in [unpaired(), unpaired().bind_questions(BindContext::input)] {
        let data = tempdir()?;
        let cluster = deployment.loopback(0)?.data(data.path());
        let cluster = cluster.resource("questions", |questions| questions.max_message = Some(6));
        let running = deployment.start_all(&cluster).await?;
        let echo = running.process::<EchoHandle>(3)?;
        let questions = echo.questions_sender()?;
        let answers = echo.answers()?;

        questions.send("larger".into()).await;
        assert!(questions.try_send("larger".into()).is_err());
        let refused = questions.checked().send("larger".into()).await;
        assert!(matches!(
            refused,
            Err(RequestError::TooLarge { size: 7, .. })
        ));

        questions.send("small".into()).await;
        assert_eq!(&*timeout(LIMIT, answers.receive()).await?, "small");
        running.shut_down().await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_message_that_is_dropped_outside_a_step_is_logged_once() -> Result<()> {
    let warnings = Warnings::capture();
    let port = TcpListener::bind("127.0.0.1:0")?;
    let peers = Peers::from_iter([(1, port.local_addr()?.into())]);
    let builder = Mailboxes::<i64, Str>::builder(&MailboxConfig::default());
    let sender = builder.max_message(1_100_000).peers(&peers).open()?;

    let large = Str::from("x".repeat(1_100_000));
    assert!(!sender.try_send(&1, &large) && !sender.try_send(&1, &large));
    assert_eq!(
        warnings
            .text()
            .matches("dropped a message of 1100003 bytes")
            .count(),
        1
    );
    Ok(())
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_node_raises_its_limit_on_open_files() -> Result<()> {
    use std::process::{Command, Stdio};

    let data = tempdir()?;
    let mut node = Command::new("sh")
        .args([
            "-c",
            r#"ulimit -Sn 100 && ulimit -Hn 321 && exec "$0" "$@""#,
        ])
        .args([env!("CARGO_BIN_EXE_locks"), "--data"])
        .arg(data.path())
        .stdin(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;

    let limits = format!("/proc/{}/limits", node.id());
    let is_raised = |line: &str| {
        line.split_whitespace()
            .eq("Max open files 321 321 files".split(' '))
    };
    let raised = async {
        while !std::fs::read_to_string(&limits)?.lines().any(is_raised) {
            tokio::time::sleep(LIMIT / 1000).await;
        }
        Ok(())
    };
    let outcome = timeout(LIMIT, raised).await;

    node.kill()?;
    node.wait()?;
    outcome?
}
