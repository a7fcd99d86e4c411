//! Tests of the kinds of certificates, the versions of TLS and the cipher suites, with `openssl` as issuer and client.

use std::fs;
use std::process::Command;

use crate::cluster::{text, Cluster};
use crate::operating::{configure, wait_for_log};

const P256: &str = "ec -pkeyopt ec_paramgen_curve:P-256";
const P384: &str = "ec -pkeyopt ec_paramgen_curve:P-384";
const P521: &str = "ec -pkeyopt ec_paramgen_curve:P-521";

fn shell(cluster: &Cluster, line: &str) -> String {
    text(&Command::new("sh").args(["-c", line]).current_dir(cluster.path("")).output().unwrap())
}

/// Creates `NAME.key` and `NAME.crt`. Without `extensions`, OpenSSL before 3.2 issues a certificate of version 1.
fn issue(cluster: &Cluster, name: &str, key: &str, issuer: &str, extensions: &str, flags: &str) {
    fs::write(cluster.path("extensions"), extensions).unwrap();
    let extensions = if extensions.is_empty() { "" } else { "-extfile extensions" };
    let signer = match issuer {
        "" => format!("-signkey {name}.key"),
        _ => format!("-CA {issuer}.crt -CAkey {issuer}.key -set_serial 1"),
    };

    // The part of a name after a dash is not in the subject.
    let subject = name.split('-').next().unwrap();
    let request = format!("openssl req -newkey {key} -nodes -keyout {name}.key -subj /CN={subject} -out request");
    let output = shell(
        cluster,
        &format!("{request} && openssl x509 -req -in request {signer} {extensions} {flags} -out {name}.crt"),
    );
    assert!(cluster.path(&format!("{name}.crt")).exists(), "this test needs `openssl` on the PATH: {output}");
}

fn is_served(cluster: &Cluster, flags: &str) -> bool {
    let client = format!("openssl s_client -quiet -connect 127.0.0.1:{} {flags}", cluster.etcd[0]);
    shell(cluster, &format!(r"printf 'GET /version HTTP/1.0\r\n\r\n' | {client}")).contains("200 OK")
}

#[tokio::test]
async fn clients_are_accepted_and_refused_as_in_etcd() {
    let mut cluster = Cluster::stopped();
    let authority = "basicConstraints=critical,CA:TRUE";
    let server_only = "extendedKeyUsage=serverAuth";
    let cases = [
        ("trusted", P256, "", authority, "", true),
        ("trusted384", P384, "", authority, "", true),
        ("trusted521", P521, "", authority, "", true),
        ("version1", P256, "trusted", "", "", true),
        ("sha512", P256, "trusted", "", "-sha512", true),
        ("by384", "ed25519", "trusted384", "", "-sha512", true),
        ("by521", P256, "trusted521", "", "-sha256", true),
        ("authority", P256, "trusted", authority, "", true),
        ("any", P256, "trusted", "extendedKeyUsage=anyExtendedKeyUsage", "", true),
        ("policy", P256, "trusted", "certificatePolicies=critical,1.2.3", "", true),
        ("unknown", P256, "", authority, "", false),
        ("pinned", P256, "unknown", "", "", true),
        ("pinned-expired", P256, "unknown", "", "-days -1", false),
        ("pinned-server", P256, "unknown", server_only, "", false),
        ("bypinned", P256, "pinned-server", "", "", false),
        ("trusted-namesake", P256, "", authority, "", false),
        ("bynamesake", P256, "trusted-namesake", "", "-sha512", false),
        ("byleaf", P256, "version1", "", "", false),
        ("expired", P256, "trusted", "", "-days -1", false),
        ("server", P256, "trusted", server_only, "", false),
        ("critical", P256, "trusted", "1.2.3=critical,ASN1:NULL", "", false),
    ];
    for (name, key, issuer, extensions, flags, _) in cases {
        issue(&cluster, name, key, issuer, extensions, flags);
    }
    shell(&cluster, "cat trusted.crt trusted???.crt pinned*.crt > roots");
    configure(&cluster, 0, "cert-file = 'version1.crt'\nkey-file = 'version1.key'\ntrusted-ca-file = 'roots'");
    cluster.run(0);

    for (name, _, issuer, _, _, is_accepted) in cases {
        let chain = if issuer.is_empty() { String::new() } else { format!("-cert_chain {issuer}.crt") };
        for version in ["-tls1_2", "-tls1_3"] {
            let flags = format!("-cert {name}.crt -key {name}.key {chain} {version}");
            assert_eq!(is_served(&cluster, &flags), is_accepted, "{flags}");
        }
    }
    wait_for_log(&cluster, 0, "the client at 127.0.0.1 has failed: its certificate has expired").await;
}

#[test]
fn versions_and_cipher_suites_can_be_restricted() {
    let mut cluster = Cluster::stopped();
    issue(&cluster, "own", P521, "", "", "");
    let clients = ["-tls1_3", "-tls1_2 -cipher AES128", "-tls1_2 -cipher CHACHA20"];

    for (option, expected) in [
        ("tls-min-version = 'TLS1.3'", [true, false, false]),
        ("tls-max-version = 'TLS1.2'", [false, true, true]),
        ("cipher-suites = 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_RSA_WITH_AES_128_CBC_SHA'", [true, false, true]),
    ] {
        configure(&cluster, 0, &format!("cert-file = 'own.crt'\nkey-file = 'own.key'\n{option}"));
        cluster.run(0);
        assert_eq!(clients.map(|flags| is_served(&cluster, flags)), expected, "{option}");
    }
}

#[tokio::test]
async fn members_follow_the_same_rules() {
    let mut cluster = Cluster::stopped();
    issue(&cluster, "own", P256, "", "basicConstraints=CA:TRUE\nsubjectAltName=DNS:kv", "");
    let tls = "[tls]\nauthority = 'own.crt'\ncertificate = 'own.crt'\nkey = 'own.key'\nname = 'kv'\n";
    let file = cluster.path("cluster.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap() + tls).unwrap();

    configure(&cluster, 0, "tls-min-version = 'TLS1.3'");
    configure(&cluster, 2, "tls-max-version = 'TLS1.2'");
    cluster.run_all();
    cluster.leader();
    wait_for_log(&cluster, 0, "peer is incompatible").await;
}
