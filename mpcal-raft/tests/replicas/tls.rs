//! Mutual TLS between nodes, and the move to it.

use std::time::Duration;

use mpcal_raft::{AcceptedCredentials, Config, Error, Replica, Secret, Tls};

use crate::cluster::{Cluster, Journal, append, length};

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
    let trusted = |id| cluster.config(id).tls(tls.clone());
    let found = |id| Replica::<Journal>::start(trusted(id).assume_new());
    let one = found(1).await.unwrap();
    let _two = found(2).await.unwrap();
    append(&one, 20).await;

    let config = cluster
        .config(3)
        .tls(self_signed())
        .request_timeout(Duration::from_secs(1));
    let untrusted = Replica::<Journal>::start(config).await.unwrap();
    assert_eq!(untrusted.read(|_| ()).await, Err(Error::TimedOut));
    untrusted.node().shutdown().await.unwrap();

    let three = Replica::<Journal>::start(trusted(3)).await.unwrap();
    assert_eq!(length(&three).await, 20);
}

#[tokio::test]
async fn a_cluster_moves_from_a_secret_to_tls_node_by_node() {
    let secret = Secret::new("known to every node of the test");
    let tls = self_signed();
    let at_stage = |config: Config, stage| match stage {
        0 => config.secret(secret.clone()),
        1 => config
            .also_accept(AcceptedCredentials::new().no_secret().tls(tls.clone()))
            .secret(secret.clone()),
        2 => config
            .tls(tls.clone())
            .also_accept(AcceptedCredentials::new().secret(secret.clone()).no_tls()),
        _ => config.tls(tls.clone()),
    };

    // With two nodes, every commit needs both.
    let cluster = Cluster::new(2);
    let start = async |id, stage| {
        let config = cluster
            .config(id)
            .election_timeout(Duration::from_millis(50));
        let started = Replica::<Journal>::start(at_stage(config, stage)).await;
        started.unwrap()
    };
    let mut replicas = vec![start(1, 0).await, start(2, 0).await];
    append(&replicas[0], 1).await;
    for stage in 1..=3 {
        for id in 1..=2 {
            replicas.remove(0).node().shutdown().await.unwrap();
            replicas.push(start(id, stage).await);
            append(&replicas[1], 1).await;
        }
    }
    assert_eq!(length(&replicas[0]).await, 7);
}
