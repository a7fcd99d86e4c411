//! Tests of changing the cluster's secret and certificates while it runs.

use std::fs;
use std::sync::Arc;

use mpcal_runtime::resource::Secret;
use raftkv::client::{Client, Credentials, Error};
use raftkv::cluster::Server;
use raftkv::etcd::bootstrap_password;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::AlwaysResolvesServerRawPublicKeys;
use rustls::sign::CertifiedKey;
use rustls::{HandshakeKind, RootCertStore, ServerConfig};
use tempfile::TempDir;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tokio_util::io::InspectReader;

use crate::cluster::{TIMEOUT, free_port};
use crate::node::{Gateway, Node, connect, exchange, json_request, listen, settings};
use crate::tls::{Authority, client_builder};

const OLD: &str = "the secret of last year";
const NEW: &str = "the secret of this year";

/// Writes a file, and returns its path.
fn write(directory: &TempDir, name: &str, text: &str) -> String {
    let path = directory.path().join(name);
    fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Writes the files of an authority, a certificate and its key, and returns their paths.
fn write_certificate(directory: &TempDir, authority: &Authority) -> [String; 3] {
    let (certificate, key) = authority.issue("server");
    [
        write(directory, "authority.pem", &authority.0.pem()),
        write(directory, "server.pem", &certificate.pem()),
        write(directory, "server.key", &key.serialize_pem()),
    ]
}

/// Returns `true` if a client with `secret` is served.
async fn is_served(node: &Node, secret: Option<&str>) -> bool {
    match node.client(secret.map(Secret::new)).await {
        Ok(client) => client.get("key").await.is_ok(),
        Err(_) => false,
    }
}

#[tokio::test]
async fn clients_may_use_either_secret_during_a_change() {
    let directory = TempDir::new().unwrap();
    let old = write(&directory, "old", OLD);
    let new = write(&directory, "new", NEW);
    let own_new = ("secret-file", &*new);
    for (flags, expected) in [
        (
            &[("also-accept-secret-file", &*new)][..],
            [true, false, true],
        ),
        (
            &[own_new, ("also-accept-no-secret", "true")],
            [true, false, true],
        ),
        (
            &[own_new, ("also-accept-secret-file", &*old)],
            [false, true, true],
        ),
    ] {
        let node = Node::start(flags).await;
        for (secret, expected) in [None, Some(OLD), Some(NEW)].into_iter().zip(expected) {
            let served = is_served(&node, secret).await;
            assert_eq!(served, expected, "{secret:?} with {flags:?}");
        }
    }
}

#[tokio::test]
async fn users_keep_anonymous_clients_out_during_a_change() {
    let directory = TempDir::new().unwrap();
    let new = write(&directory, "new", NEW);
    let node = Node::start(&[("secret-file", &new), ("also-accept-no-secret", "true")]).await;
    Gateway::new(node.port).enable_auth().await;

    assert!(!is_served(&node, None).await);
    assert!(!is_served(&node, Some(NEW)).await);
}

#[tokio::test]
async fn members_in_adjacent_stages_elect_a_leader() {
    let directory = TempDir::new().unwrap();
    let old = write(&directory, "old", OLD);
    let new = write(&directory, "new", NEW);
    let [authority, certificate, key] = write_certificate(&directory, &Authority::new());
    let moving = |stage| {
        vec![
            ("secret-file", &*old),
            ("peer-trusted-ca-file", &*authority),
            ("peer-cert-file", &*certificate),
            ("peer-key-file", &*key),
            ("peer-tls", stage),
        ]
    };
    let rotating = |own, other| vec![("secret-file", own), ("also-accept-secret-file", other)];

    for pair in [
        [vec![("secret-file", &*old)], moving("accept")],
        [moving("accept"), moving("prefer")],
        [moving("prefer"), moving("require")],
        [rotating(&*old, &*new), rotating(&*new, &*old)],
    ] {
        let data = TempDir::new().unwrap();
        let url = || format!("http://127.0.0.1:{}", free_port());
        let peers = [url(), url()];
        let members = format!("a={},b={}", peers[0], peers[1]);

        let mut servers = Vec::new();
        for ((name, peer), credentials) in ["a", "b"].into_iter().zip(&peers).zip(&pair) {
            let path = data.path().join(name);
            let clients = url();
            let flags = [
                ("name", name),
                ("data-dir", path.to_str().unwrap()),
                ("listen-client-urls", &*clients),
                ("listen-peer-urls", &**peer),
                ("initial-cluster", &*members),
            ];
            let settings = settings(&[&flags[..], &credentials[..]].concat()).unwrap();
            servers.push(async move { Server::start(&settings).await.unwrap() });
        }

        let elected = async {
            for server in &futures_util::future::join_all(servers).await {
                let mut leadership = server.handle.leadership();
                leadership
                    .wait_for(|now| now.leader.is_some())
                    .await
                    .unwrap();
            }
        };
        let elected = tokio::time::timeout(TIMEOUT, elected).await;
        assert!(elected.is_ok(), "{pair:?}");
    }
}

#[tokio::test]
async fn every_connection_of_a_client_verifies_its_certificate() {
    let directory = TempDir::new().unwrap();
    let authority = Authority::new();
    let [trusted, certificate, key] = write_certificate(&directory, &authority);
    let flags = [
        ("trusted-ca-file", &*trusted),
        ("cert-file", &*certificate),
        ("key-file", &*key),
    ];
    let node = Node::launch("https", &flags).await;
    node.wait_for_leader().await;

    for version in rustls::ALL_VERSIONS {
        let mut roots = RootCertStore::empty();
        roots.add(authority.0.der().clone()).unwrap();
        let (certificate, key) = authority.issue("client");
        let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
        let config = client_builder(&[version])
            .with_root_certificates(roots)
            .with_client_auth_cert(vec![certificate.der().clone()], key);

        // The connector resumes the first session if the server allows that.
        let connector = TlsConnector::from(Arc::new(config.unwrap()));
        for _ in 0..2 {
            let name = "127.0.0.1".try_into().unwrap();
            let stream = connector
                .connect(name, connect(node.port).await)
                .await
                .unwrap();
            assert_eq!(
                stream.get_ref().1.handshake_kind(),
                Some(HandshakeKind::Full)
            );
            let request = json_request("kv/range", "", r#"{"key":"aw=="}"#);
            assert_eq!(exchange(stream, &request).await.0, 200);
        }
    }
}

#[tokio::test]
async fn the_client_uses_tls_and_a_login() {
    let directory = TempDir::new().unwrap();
    let [trusted, certificate, key] = write_certificate(&directory, &Authority::new());
    let flags = [
        ("trusted-ca-file", &*trusted),
        ("cert-file", &*certificate),
        ("key-file", &*key),
    ];
    let node = Node::launch("https", &flags).await;
    let tls = |identity| {
        Credentials::default()
            .tls(trusted.as_ref(), identity)
            .unwrap()
    };

    for credentials in [Credentials::default(), tls(None)] {
        let refused = node.client(credentials).await.err().unwrap();
        assert!(matches!(refused, Error::Unreachable(_)), "{refused}");
    }
    let identity = Some((certificate.as_ref(), key.as_ref()));
    let client = node.client(tls(identity)).await.unwrap();
    assert_eq!(client.put("key", "value").await.unwrap(), 1);

    let node = Node::start(&[]).await;
    let root = Gateway::new(node.port).enable_auth().await;
    root.add_user("app").await;
    root.grant("app", "READWRITE", "own", "").await;
    let login = |password| node.client(Credentials::default().user("app", password));

    assert!(matches!(login("wrong").await, Err(Error::Refused(_))));
    let client = login("app").await.unwrap();
    assert_eq!(client.put("own", "value").await.unwrap(), 1);
    assert!(matches!(
        client.put("other", "").await,
        Err(Error::Refused(_))
    ));
    assert!(matches!(
        client.watch("other", 0).next().await,
        Err(Error::Refused(_))
    ));

    // A new password invalidates the token, so the client logs in again.
    let change = serde_json::json!({ "name": "app", "password": "app" });
    root.call("auth/user/changepw", change).await.unwrap();
    client.watch("own", 0).next().await.unwrap();
    assert_eq!(client.put("own", "value").await.unwrap(), 2);
}

#[tokio::test]
async fn a_client_logs_in_once_authentication_is_enabled() {
    let node = Node::start(&[]).await;
    let credentials = Credentials::default().user("root", "root");
    let client = node.client(credentials).await.unwrap();
    assert_eq!(client.put("key", "value").await.unwrap(), 1);

    Gateway::new(node.port).enable_auth().await;
    assert_eq!(client.put("key", "value").await.unwrap(), 2);
}

#[tokio::test]
async fn a_client_with_the_secret_sends_nothing_in_plain_text() {
    let directory = TempDir::new().unwrap();
    let node = Node::start(&[("secret-file", &write(&directory, "new", NEW))]).await;
    let (listener, address) = listen().await;
    let secret = Secret::new(NEW);
    let client = Client::new([(1, address)].into(), Some(secret.clone()), TIMEOUT);

    let mut sent = Vec::new();
    let relay = async {
        let (requests, responses) = listener.accept().await.unwrap().0.into_split();
        let requests = InspectReader::new(requests, |bytes| sent.extend_from_slice(bytes));
        let mut recorded = tokio::io::join(requests, responses);
        tokio::io::copy_bidirectional(&mut recorded, &mut connect(node.port).await).await
    };
    tokio::select! {
        version = client.put("key", "a private value") => assert_eq!(version.unwrap(), 1),
        ended = relay => panic!("{ended:?}"),
    }

    let sent = String::from_utf8_lossy(&sent);
    assert!(!sent.contains(&bootstrap_password(&secret)));
    assert!(!sent.contains("a private value"));
}

#[tokio::test]
async fn a_client_with_the_secret_refuses_a_server_with_another_key() {
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
    let key = aws_lc_rs::sign::any_eddsa_type(&key.serialize_der().into()).unwrap();
    let public = key.public_key().unwrap().to_vec();
    let pair = Arc::new(CertifiedKey::new(vec![public.into()], key));
    let config = ServerConfig::builder_with_provider(aws_lc_rs::default_provider().into())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(AlwaysResolvesServerRawPublicKeys::new(pair)));

    let (listener, address) = listen().await;
    let handshake = async {
        let stream = listener.accept().await.unwrap().0;
        TlsAcceptor::from(Arc::new(config)).accept(stream).await
    };
    let endpoints = [address];
    let client = Client::connect(&endpoints, Some(Secret::new(NEW)), TIMEOUT);
    let (handshake, client) = tokio::join!(handshake, client);

    assert!(handshake.is_err());
    let error = client.err().unwrap().to_string();
    assert!(error.contains("invalid peer certificate"), "{error}");
}

#[tokio::test]
async fn a_certificate_does_not_replace_the_proof_of_the_secret() {
    let directory = TempDir::new().unwrap();
    let [trusted, certificate, key] = write_certificate(&directory, &Authority::new());
    let new = write(&directory, "new", NEW);
    let flags = [
        ("secret-file", &*new),
        ("cert-file", &*certificate),
        ("key-file", &*key),
    ];
    let node = Node::launch("https", &flags).await;
    node.wait_for_leader().await;
    let client = |secret: &str| {
        let credentials = Credentials::from(Some(Secret::new(secret)));
        node.client(credentials.tls(trusted.as_ref(), None).unwrap())
    };

    let error = client(OLD).await.err().unwrap().to_string();
    assert!(error.contains("check --secret-file"), "{error}");
    let client = client(NEW).await.unwrap();
    assert_eq!(client.put("key", "value").await.unwrap(), 1);
}
