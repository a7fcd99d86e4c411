//! The order of a sender's messages across its restart.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use self::courier::{ReceiverHandle, SenderHandle};
use crate::wiring::LIMIT;

mod courier {
    mpcal_runtime::include_model!("courier");
}

/// The time that a message gets to cross the loopback interface, where its arrival cannot be observed.
const TRANSIT: Duration = Duration::from_millis(300);

/// Relays connections to `target`. While `is_delayed` is `true`, holds back the callers' bytes on those that began before.
async fn proxy(listener: TcpListener, target: SocketAddr, is_delayed: watch::Receiver<bool>) {
    while let Ok((caller, _)) = listener.accept().await {
        let Ok(callee) = TcpStream::connect(target).await else {
            continue;
        };
        let (mut from_caller, mut to_caller) = caller.into_split();
        let (mut from_callee, mut to_callee) = callee.into_split();
        tokio::spawn(async move { copy(&mut from_callee, &mut to_caller).await });

        let mut is_delayed = is_delayed.clone();
        let is_exempt = *is_delayed.borrow();
        tokio::spawn(async move {
            let mut bytes = [0; 4096];
            while let count @ 1.. = from_caller.read(&mut bytes).await? {
                is_delayed.wait_for(|it| is_exempt || !it).await?;
                to_callee.write_all(&bytes[..count]).await?;
            }
            anyhow::Ok(())
        });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_from_before_a_crash_does_not_follow_a_later_one() -> Result<()> {
    let deployment = courier::deployment();
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let hidden = mpcal_test_support::free_address();
    let mut cluster = deployment.loopback(0)?;
    cluster.nodes[0].address = listener.local_addr()?.into();
    cluster.nodes[0].listen = Some(hidden);
    let (is_delayed, delays) = watch::channel(false);
    tokio::spawn(proxy(listener, hidden, delays));

    let mut running = deployment.start_all(&cluster).await?;
    let received = running.process::<ReceiverHandle>(0)?.received()?;
    let last_is = |number| {
        let arrival = received.wait_for(move |all| all.iter().last() == Some(&number));
        timeout(LIMIT, arrival)
    };

    let requests = running.process::<SenderHandle>(1)?.requests()?;
    requests.send(1).await;
    last_is(1).await?;

    is_delayed.send(true)?;
    requests.send(2).await;
    sleep(TRANSIT).await;
    running.kill(1_i64)?;

    deployment.restart(&mut running, 1_i64).await?;
    let requests = running.process::<SenderHandle>(1)?.requests()?;
    requests.send(3).await;
    last_is(3).await?;

    is_delayed.send(false)?;
    sleep(TRANSIT).await;
    assert_eq!(Vec::from_iter(received.load().iter().copied()), [1, 3]);
    Ok(())
}
