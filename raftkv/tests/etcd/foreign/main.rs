//! A program written for etcd with the `etcd-client` crate. Its arguments are the endpoints of three servers with an
//! empty store.

use etcd_client::{
    Client, Compare, CompareOp, Error, GetOptions, PutOptions, Txn, TxnOp, WatchOptions,
};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let mut client = Client::connect(std::env::args().skip(1).collect::<Vec<_>>(), None).await?;
    client.put("greeting", "hello", None).await?;
    let is_new = Compare::version("greeting", CompareOp::Equal, 1);
    let swap = Txn::new()
        .when([is_new])
        .and_then([TxnOp::put("greeting", "good evening", None)]);
    assert!(client.txn(swap.clone()).await?.succeeded());
    assert!(!client.txn(swap).await?.succeeded());
    let found = client
        .get("gree", Some(GetOptions::new().with_prefix()))
        .await?;
    let found = &found.kvs()[0];
    assert_eq!(
        (
            found.value_str()?,
            found.create_revision(),
            found.mod_revision()
        ),
        ("good evening", 2, 3)
    );

    let mut watch = client
        .watch(
            "greeting",
            Some(WatchOptions::new().with_start_revision(3).with_prev_key()),
        )
        .await?;
    let event = loop {
        if let Some(event) = watch
            .message()
            .await?
            .expect("the watch stream is open")
            .events()
            .first()
        {
            break event.clone();
        }
    };
    assert_eq!(
        event
            .prev_kv()
            .expect("the previous value was requested")
            .value_str()?,
        "hello"
    );

    let lease = client.lease_grant(60, None).await?.id();
    client
        .put("worker", "alive", Some(PutOptions::new().with_lease(lease)))
        .await?;
    let (mut keeper, mut renewals) = client.lease_keep_alive(lease).await?;
    keeper.keep_alive().await?;
    assert_eq!(
        renewals
            .message()
            .await?
            .expect("the lease is renewed")
            .ttl(),
        60
    );
    client.lease_revoke(lease).await?;
    assert_eq!(client.get("worker", None).await?.count(), 0);

    assert_eq!(client.delete("greeting", None).await?.deleted(), 1);
    client.compact(4, None).await?;
    assert!(
        client
            .get("greeting", Some(GetOptions::new().with_revision(2)))
            .await
            .is_err()
    );
    assert_ne!(client.status().await?.leader(), 0);
    assert_eq!(client.member_list().await?.members().len(), 3);
    Ok(())
}
