//! Mailboxes whose address book changes while they run.

use mpcal_runtime::wal::{Wal, WalConfig};

use super::*;

const TWO: &str = "10.0.0.2:7000";

#[test]
fn reliable_messages_wait_for_a_removed_peer() {
    run(&mut calm(1), |_| async move {
        let peers = Peers::new();
        let config = config(Delivery::Reliable);
        let mut from = sender(&peers, &config);
        let mut two = receiver(2, TWO, &config).await;
        let error = send(&mut from, 2, 0).await.unwrap_err().to_string();
        assert!(error.contains("mailbox 2 has no address"), "{error}");
        peers.insert(2, address(TWO));
        send(&mut from, 2, 1).await?;
        assert_eq!(receive(&mut two, 2, SECOND).await, Some(1));
        peers.remove(&2);
        host::sleep(TICK).await;
        send(&mut from, 2, 2).await?;
        assert_eq!(receive(&mut two, 2, 5 * SECOND).await, None);
        host::timeout(TICK, from.flushed()).await?;
        peers.insert(2, address(TWO));
        assert_eq!(receive(&mut two, 2, SECOND).await, Some(2));
        Ok(())
    });
}

#[test]
fn relaxed_messages_to_a_removed_peer_are_dropped() {
    run(&mut calm(1), |_| async move {
        let peers = book(&[(2, TWO)]);
        let config = config(Delivery::Relaxed);
        let mut from = sender(&peers, &config);
        let mut two = receiver(2, TWO, &config).await;
        send(&mut from, 2, 1).await?;
        assert_eq!(receive(&mut two, 2, SECOND).await, Some(1));
        peers.remove(&2);
        host::sleep(TICK).await;
        send(&mut from, 2, 2).await?;
        peers.insert(2, address(TWO));
        send(&mut from, 2, 3).await?;
        assert_eq!(receive(&mut two, 2, SECOND).await, Some(3));
        Ok(())
    });
}

/// Two mailboxes of one node are listed under two names, which splits and merges their links.
#[test]
fn no_message_is_lost_or_repeated_while_the_address_book_keeps_changing() {
    for seed in 0..10 {
        run(
            calm(seed).bind_name("alias", [[10, 0, 0, 2]]),
            |world| async move {
                let peers = book(&[(2, TWO), (3, TWO)]);
                let config = config(Delivery::Reliable);
                let mut to = Network::builder(&config)
                    .listener(listen(TWO).await)
                    .local([2, 3])
                    .open()?;
                let mut from = sender(&peers, &config);
                for message in 0..100 {
                    let index = 2 + world.random_below(2) as i64;
                    match world.random_below(6) {
                        0 => peers.remove(&index),
                        1 => peers.insert(index, address("alias:7000")),
                        2 => peers.insert(index, address(TWO)),
                        _ => None,
                    };
                    send(&mut from, 2 + message % 2, message).await?;
                    world.wait(TICK).await;
                }
                peers.insert(2, address(TWO));
                peers.insert(3, address(TWO));
                for message in 0..100 {
                    assert_eq!(
                        receive(&mut to, 2 + message % 2, SECOND).await,
                        Some(message)
                    );
                }
                assert_eq!(receive(&mut to, 2, SECOND).await, None);
                Ok(())
            },
        );
    }
}

#[test]
fn durable_messages_survive_a_restart_without_their_peer() {
    run(&mut calm(1), |_| async move {
        let open = |wal: &Wal, peers: &Peers<i64>| {
            Network::builder(&MailboxConfig::default())
                .peers(peers)
                .durable(wal, "net")
                .open()
        };
        {
            let wal = Wal::open("from.wal", &WalConfig::default())?;
            send(&mut open(&wal, &book(&[(2, TWO)]))?, 2, 1).await?;
            host::sleep(SECOND).await;
        }
        host::sleep(SECOND).await;
        let wal = Wal::open("from.wal", &WalConfig::default())?;
        let peers = Peers::new();
        let mut from = open(&wal, &peers)?;
        let other = Wal::open("to.wal", &WalConfig::default())?;
        let builder = Network::builder(&MailboxConfig::default()).listener(listen(TWO).await);
        let mut two = builder.local([2]).durable(&other, "net").open()?;
        peers.insert(2, address(TWO));
        send(&mut from, 2, 2).await?;
        assert_eq!(
            [
                receive(&mut two, 2, SECOND).await,
                receive(&mut two, 2, SECOND).await
            ],
            [Some(1), Some(2)]
        );
        Ok(())
    });
}
