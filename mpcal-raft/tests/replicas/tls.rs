//! Mutual TLS between nodes.

use std::time::Duration;

use mpcal_raft::{Error, Replica, Tls};

use crate::cluster::{append, length, Cluster, Journal};

fn self_signed() -> Tls {
    let signed = rcgen::generate_simple_self_signed(["cluster".to_owned()]).unwrap();
    let certificate = signed.cert.pem().into_bytes();
    let key = signed.signing_key.serialize_pem().into_bytes();
    Tls::from_pem(&certificate, &certificate, &key, "cluster").unwrap()
}

#[tokio::test]
async fn only_a_node_with_a_trusted_certificate_catches_up() {
    let cluster = Cluster::new(3);
    let tls = self_signed();
    let start = |id| Replica::<Journal>::start(cluster.config(id).tls(tls.clone()));
    let one = start(1).await.unwrap();
    let _two = start(2).await.unwrap();
    append(&one, 20).await;

    let config = cluster
        .config(3)
        .tls(self_signed())
        .request_timeout(Duration::from_secs(1));
    let untrusted = Replica::<Journal>::start(config).await.unwrap();
    assert_eq!(untrusted.read(|_| ()).await, Err(Error::TimedOut));
    untrusted.node().shutdown().await.unwrap();

    assert_eq!(length(&start(3).await.unwrap()).await, 20);
}
