//! Messages that exceed a frame: their chunks, their order and their limits.

use mpcal_runtime::resource::MailboxesBuilder;
use mpcal_runtime::value::Str;

use super::*;

type Texts = Mailboxes<i64, Str>;
type Builder = MailboxesBuilder<i64, Str>;

const MIB: usize = 1 << 20;

/// Opens a receiver with the mailboxes 1 and 2 at `at`, and a sender. Returns the sender first.
async fn pair(
    at: &str,
    delivery: Delivery,
    [from, to]: [fn(Builder) -> Builder; 2],
) -> (Texts, Texts) {
    let config = config(delivery).with_max_frame(1 << 14);
    let listener = listen(at).await;
    let at = Address::from(listener.local_addr().unwrap());
    let to = to(Texts::builder(&config))
        .listener(listener)
        .local([1, 2])
        .open()
        .unwrap();
    (
        from(Texts::builder(&config))
            .peers(&Peers::from_iter([(1, at.clone()), (2, at)]))
            .open()
            .unwrap(),
        to,
    )
}

fn chunked(builder: Builder) -> Builder {
    builder.max_message(8 * MIB)
}

/// Returns a text in which a misplaced chunk would show.
fn text(size: usize) -> Str {
    "abcdefg".repeat(size / 7 + 1)[..size].into()
}

async fn write(from: &mut Texts, to: i64, size: usize) -> Result<()> {
    let text = text(size);
    step(|section| from.write(section, &to, text.clone())).await
}

/// Returns the size of the next message, after checking its content.
async fn read(to: &mut Texts, at: i64) -> Result<usize> {
    let message = host::timeout(100 * SECOND, step(|section| to.read(section, &at))).await??;
    assert!(message == text(message.len()));
    Ok(message.len())
}

#[test]
fn messages_in_chunks_stay_in_order() {
    for delivery in [Delivery::Reliable, Delivery::Relaxed] {
        run(&mut calm(1), |_| async move {
            let (mut from, mut to) = pair("10.0.0.1:7000", delivery, [chunked; 2]).await;
            let sizes = [3, 5 * MIB, 4, 1 << 14, 100_000, 0];
            for size in sizes {
                write(&mut from, 1, size).await?;
            }
            for size in sizes {
                assert_eq!(read(&mut to, 1).await?, size);
            }
            Ok(host::timeout(SECOND, from.flushed()).await?)
        });
    }
}

#[test]
fn a_broken_transfer_is_repeated_and_delivered_once() {
    let mut simulation = calm(2);
    simulation.node("sender", || async {
        let config = MailboxConfig::default().with_max_frame(1 << 14);
        let mut from = chunked(Texts::builder(&config))
            .peers(&book(&[(1, "10.0.0.1:7001")]))
            .open()?;
        for size in [200_000, 5, 200_001] {
            write(&mut from, 1, size).await?;
        }
        pending::<Result<()>>().await
    });
    run(&mut simulation, |_| async move {
        let (_, mut to) = pair("10.0.0.1:7000", Delivery::Reliable, [chunked; 2]).await;
        // A proxy that closes its first three connections in the middle of a message.
        let proxy = listen("10.0.0.1:7001").await;
        let forward = async {
            for limit in [50_000, 150_000, 300_000, u64::MAX] {
                let (near_reader, mut near_writer) = proxy.accept().await?.0.into_split();
                let (mut far_reader, mut far_writer) =
                    address("10.0.0.1:7000").connect().await?.into_split();
                let mut limited = tokio::io::AsyncReadExt::take(near_reader, limit);
                tokio::select! {
                    _ = tokio::io::copy(&mut limited, &mut far_writer) => {}
                    _ = tokio::io::copy(&mut far_reader, &mut near_writer) => {}
                }
            }
            Err(anyhow!("the last connection broke"))
        };
        let receive = async {
            for size in [200_000, 5, 200_001] {
                assert_eq!(read(&mut to, 1).await?, size);
            }
            assert!(read(&mut to, 1).await.is_err());
            Ok(())
        };
        tokio::select! {
            result = forward => result,
            result = receive => result,
        }
    });
}

/// The paused clock keeps the connections on the test's thread, so the transfer cannot end between two reads.
#[tokio::test(start_paused = true)]
async fn a_transfer_does_not_delay_another_mailbox() -> Result<()> {
    let (mut from, mut to) = pair("127.0.0.1:0", Delivery::Reliable, [chunked; 2]).await;
    write(&mut from, 1, 3 * MIB).await?;
    write(&mut from, 2, 1).await?;
    while commit(|section| to.read(section, &2)).await.is_err() {
        tokio::task::yield_now().await;
    }
    assert!(matches!(
        commit(|section| to.read(section, &1)).await,
        Err(Abort::Retry)
    ));

    tokio::time::resume();
    assert_eq!(read(&mut to, 1).await?, 3 * MIB);
    Ok(())
}

#[test]
fn later_messages_overtake_a_bulk_message() {
    let bulk = |builder| chunked(builder).bulk(|message| message.len() > 1000);
    run(&mut calm(1), |_| async move {
        let (mut from, mut to) = pair("10.0.0.1:7000", Delivery::Relaxed, [bulk, chunked]).await;
        for size in [1, 5 * MIB, 2, 2000, 3] {
            write(&mut from, 1, size).await?;
        }
        for size in [1, 2, 3, 5 * MIB] {
            assert_eq!(
                read(&mut to, 1).await?,
                size,
                "the second bulk message is dropped"
            );
        }
        write(&mut from, 1, 3000).await?;
        assert_eq!(read(&mut to, 1).await?, 3000);
        let error = bulk(Texts::builder(&config(Delivery::Reliable)))
            .open()
            .err()
            .unwrap();
        assert!(
            error.to_string().contains("use relaxed delivery"),
            "{error}"
        );

        let (mut from, mut to) = pair(
            "10.0.0.1:7001",
            Delivery::Relaxed,
            [bulk, |builder| builder],
        )
        .await;
        for size in [2000, 1] {
            write(&mut from, 1, size).await?;
        }
        assert_eq!(
            [read(&mut to, 1).await?, read(&mut to, 1).await?],
            [2000, 1],
            "this receiver accepts no chunks"
        );
        Ok(())
    });
}

#[test]
fn the_receiver_limits_the_size_of_a_message() {
    let small = |builder: Builder| builder.max_message(50_000);
    run(&mut calm(1), |_| async move {
        let (mut from, mut to) = pair("10.0.0.1:7000", Delivery::Reliable, [chunked, small]).await;
        write(&mut from, 1, 49_000).await?;
        assert_eq!(read(&mut to, 1).await?, 49_000);
        let error = write(&mut from, 1, 51_000).await.unwrap_err().to_string();
        assert!(
            error.contains("at most 50000 bytes") && error.contains("max_message"),
            "{error}"
        );

        let (mut from, mut to) = pair("10.0.0.1:7001", Delivery::Relaxed, [chunked, small]).await;
        write(&mut from, 1, 51_000).await?;
        write(&mut from, 1, 1).await?;
        assert_eq!(read(&mut to, 1).await?, 1);
        Ok(())
    });
}

#[test]
fn an_outbox_can_be_limited_in_bytes() {
    let limited = |builder: Builder| builder.max_queued_bytes(2500);
    run(&mut calm(1), |_| async move {
        let (mut from, mut to) = pair("10.0.0.1:7000", Delivery::Reliable, [limited; 2]).await;
        for _ in 0..3 {
            write(&mut from, 1, 1000).await?;
        }
        assert!(host::timeout(SECOND, write(&mut from, 1, 1)).await.is_err());
        read(&mut to, 1).await?;
        host::timeout(SECOND, write(&mut from, 1, 1)).await?
    });
}

/// The first message is decoded in the background, so the others wait behind it. The later ones wait in the inbox.
#[test]
fn a_relaxed_receiver_limits_its_unread_bytes() {
    let limited = |builder| chunked(builder).max_unread_bytes(50_000);
    run(&mut calm(1), |_| async move {
        let (mut from, mut to) = pair("10.0.0.1:7000", Delivery::Relaxed, [chunked, limited]).await;
        let rounds: [(&[usize], &[usize]); 2] = [
            (&[5 * MIB, 20_000, 1], &[5 * MIB, 1]),
            (&[30_000, 30_001, 30_002, 2], &[30_000, 30_001, 2]),
        ];
        for (sent, received) in rounds {
            for size in sent {
                write(&mut from, 1, *size).await?;
            }
            host::sleep(10 * SECOND).await;
            for size in received {
                assert_eq!(read(&mut to, 1).await?, *size);
            }
        }
        Ok(())
    });
}
