//! Tests of the kinds of certificates, the versions of TLS and the cipher suites, with `openssl` as issuer and client.

use std::fs;
use std::process::Command;

use mpcal_runtime::resource::Tls;

use crate::cluster::{Cluster, raftkv, text};
use crate::operating::{configure, wait_for_log};

const P256: &str = "ec -pkeyopt ec_paramgen_curve:P-256";
const P384: &str = "ec -pkeyopt ec_paramgen_curve:P-384";
const P521: &str = "ec -pkeyopt ec_paramgen_curve:P-521";

fn shell(cluster: &Cluster, line: &str) -> String {
    text(
        &Command::new("sh")
            .args(["-c", line])
            .current_dir(cluster.path(""))
            .output()
            .unwrap(),
    )
}

/// Creates `NAME.key` and `NAME.crt`. Without `extensions`, OpenSSL before 3.2 issues a certificate of version 1.
fn issue(cluster: &Cluster, name: &str, key: &str, issuer: &str, extensions: &str, flags: &str) {
    fs::write(cluster.path("extensions"), extensions).unwrap();
    let extensions = if extensions.is_empty() {
        ""
    } else {
        "-extfile extensions"
    };
    let signer = match issuer {
        "" => format!("-signkey {name}.key"),
        _ => format!("-CA {issuer}.crt -CAkey {issuer}.key -set_serial 1"),
    };

    // The part of a name after a dash is not in the subject.
    let subject = name.split('-').next().unwrap();
    let request = format!(
        "openssl req -newkey {key} -nodes -keyout {name}.key -subj /CN={subject} -out request"
    );
    let output = shell(
        cluster,
        &format!(
            "{request} && openssl x509 -req -in request {signer} {extensions} {flags} -out {name}.crt"
        ),
    );
    assert!(
        cluster.path(&format!("{name}.crt")).exists(),
        "this test needs `openssl` on the PATH: {output}"
    );
}

fn is_served(cluster: &Cluster, flags: &str) -> bool {
    let client = format!(
        "openssl s_client -quiet -connect 127.0.0.1:{} {flags}",
        cluster.etcd[0]
    );
    shell(
        cluster,
        &format!(r"printf 'GET /version HTTP/1.0\r\n\r\n' | {client}"),
    )
    .contains("200 OK")
}

#[tokio::test]
#[ignore = "needs openssl: cargo xtask test --all"]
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
        (
            "any",
            P256,
            "trusted",
            "extendedKeyUsage=anyExtendedKeyUsage",
            "",
            true,
        ),
        (
            "policy",
            P256,
            "trusted",
            "certificatePolicies=critical,1.2.3",
            "",
            true,
        ),
        ("unknown", P256, "", authority, "", false),
        ("pinned", P256, "unknown", "", "", true),
        ("pinned-expired", P256, "unknown", "", "-days -1", false),
        ("pinned-server", P256, "unknown", server_only, "", false),
        ("trusted-namesake", P256, "", authority, "", false),
        ("bynamesake", P256, "trusted-namesake", "", "-sha512", false),
        ("byleaf", P256, "version1", "", "", false),
        ("expired", P256, "trusted", "", "-days -1", false),
        ("server", P256, "trusted", server_only, "", false),
        (
            "critical",
            P256,
            "trusted",
            "1.2.3=critical,ASN1:NULL",
            "",
            false,
        ),
    ];
    for (name, key, issuer, extensions, flags, _) in cases {
        issue(&cluster, name, key, issuer, extensions, flags);
    }
    shell(
        &cluster,
        "cat trusted.crt trusted???.crt pinned*.crt > roots",
    );
    configure(
        &cluster,
        0,
        "cert-file = 'version1.crt'\nkey-file = 'version1.key'\ntrusted-ca-file = 'roots'",
    );
    cluster.run(0);

    for (name, _, issuer, _, _, is_accepted) in cases {
        let chain = if issuer.is_empty() {
            String::new()
        } else {
            format!("-cert_chain {issuer}.crt")
        };
        for version in ["-tls1_2", "-tls1_3"] {
            let flags = format!("-cert {name}.crt -key {name}.key {chain} {version}");
            assert_eq!(is_served(&cluster, &flags), is_accepted, "{flags}");
        }
    }
    wait_for_log(
        &cluster,
        0,
        "the client at 127.0.0.1 has failed: its certificate has expired",
    )
    .await;
}

#[tokio::test]
#[ignore = "needs openssl: cargo xtask test --all"]
async fn a_trusted_certificate_issues_others_unless_it_is_marked_otherwise() {
    let mut cluster = Cluster::stopped();
    let long_serial = format!("-set_serial 0x{}", "11".repeat(30));
    let cases = [
        ("unmarked", "keyUsage=keyCertSign", "", true),
        ("malformed", "basicConstraints=DER:30:01:01", "", false),
        ("version1", "", "", true),
        ("client", "basicConstraints=CA:FALSE", "", false),
        (
            "oddclient",
            "basicConstraints=critical,CA:FALSE",
            long_serial.as_str(),
            false,
        ),
        (
            "oddauthority",
            "basicConstraints=CA:TRUE,pathlen:300",
            long_serial.as_str(),
            true,
        ),
    ];
    for (name, extensions, flags, _) in cases {
        issue(&cluster, name, P256, "", extensions, flags);
        issue(&cluster, &format!("root-{name}"), P256, name, "", "");
        shell(&cluster, &format!("cat {name}.crt >> roots"));
    }
    configure(
        &cluster,
        0,
        "cert-file = 'client.crt'\nkey-file = 'client.key'\ntrusted-ca-file = 'roots'",
    );
    cluster.run(0);

    assert!(is_served(&cluster, "-cert client.crt -key client.key"));
    for (name, _, _, may_issue) in cases {
        assert_eq!(
            is_served(
                &cluster,
                &format!("-cert root-{name}.crt -key root-{name}.key")
            ),
            may_issue,
            "{name}"
        );
    }

    let log = wait_for_log(&cluster, 0, "its issuer is trusted, but is marked CA:FALSE").await;
    assert!(!log.contains("is not in --trusted-ca-file"), "{log}");
    assert_eq!(
        log.matches("roots has no basic constraints").count(),
        2,
        "{log}"
    );
    assert_eq!(
        log.matches("roots has malformed extensions").count(),
        1,
        "{log}"
    );
}

#[test]
#[ignore = "needs openssl: cargo xtask test --all"]
fn an_import_accepts_the_certificates_that_a_server_accepts() {
    let mut cluster = Cluster::stopped();
    issue(
        &cluster,
        "own",
        P521,
        "",
        "basicConstraints=CA:TRUE\nsubjectAltName=IP:127.0.0.1",
        "",
    );
    issue(&cluster, "version1", P256, "own", "", "-sha512");
    configure(
        &cluster,
        0,
        "cert-file = 'own.crt'\nkey-file = 'own.key'\ntrusted-ca-file = 'own.crt'",
    );
    cluster.run_all();
    cluster.leader();

    for (host, authority, error) in [
        ("127.0.0.1", "version1.crt", Some("UnknownIssuer")),
        ("localhost", "own.crt", Some("not valid for name")),
        ("127.0.0.1", "own.crt", None),
    ] {
        let mut import = Command::new(raftkv());
        import.args([
            "snapshot",
            "import",
            "backup",
            "--from",
            &format!("https://{host}:{}", cluster.etcd[0]),
        ]);
        import.args([
            "--cacert",
            authority,
            "--cert",
            "version1.crt",
            "--key",
            "version1.key",
        ]);
        let output = text(&import.current_dir(cluster.path("")).output().unwrap());

        assert_eq!(cluster.path("backup").exists(), error.is_none(), "{output}");
        assert!(error.is_none_or(|error| output.contains(error)), "{output}");
    }
}

#[test]
#[ignore = "needs openssl: cargo xtask test --all"]
fn versions_and_cipher_suites_can_be_restricted() {
    let mut cluster = Cluster::stopped();
    issue(&cluster, "own", P521, "", "", "");
    let clients = [
        "-tls1_3",
        "-tls1_2 -cipher AES128",
        "-tls1_2 -cipher CHACHA20",
    ];

    for (option, expected) in [
        ("tls-min-version = 'TLS1.3'", [true, false, false]),
        ("tls-max-version = 'TLS1.2'", [false, true, true]),
        (
            "cipher-suites = 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_RSA_WITH_AES_128_CBC_SHA'",
            [true, false, true],
        ),
    ] {
        configure(
            &cluster,
            0,
            &format!("cert-file = 'own.crt'\nkey-file = 'own.key'\n{option}"),
        );
        cluster.run(0);
        assert_eq!(
            clients.map(|flags| is_served(&cluster, flags)),
            expected,
            "{option}"
        );
    }
}

#[tokio::test]
#[ignore = "needs openssl: cargo xtask test --all"]
async fn members_accept_a_self_signed_authority_and_restrict_versions() {
    let mut cluster = Cluster::stopped();
    issue(
        &cluster,
        "own",
        P256,
        "",
        "basicConstraints=CA:TRUE\nsubjectAltName=DNS:kv",
        "",
    );
    let tls =
        "[tls]\nauthority = 'own.crt'\ncertificate = 'own.crt'\nkey = 'own.key'\nname = 'kv'\n";
    let file = cluster.path("cluster.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap() + tls).unwrap();

    configure(&cluster, 0, "tls-min-version = 'TLS1.3'");
    configure(&cluster, 2, "tls-max-version = 'TLS1.2'");

    // The first and the last founder cannot confirm each other.
    (0..3).for_each(|server| cluster.run_new(server));
    cluster.leader();
    wait_for_log(&cluster, 0, "peer is incompatible").await;
}

/// A node checks its own certificate with the verifiers that it uses for its peers.
#[test]
#[ignore = "needs openssl: cargo xtask test --all"]
fn a_members_certificate_cannot_issue_others() {
    let cluster = Cluster::stopped();
    let extensions = "basicConstraints=CA:FALSE\nsubjectAltName=DNS:kv";
    issue(&cluster, "member", P256, "", extensions, "");
    issue(&cluster, "bymember", P256, "member", extensions, "");
    issue(&cluster, "ca", P256, "", "basicConstraints=CA:TRUE", "");
    issue(&cluster, "byca", P256, "ca", extensions, "");
    shell(&cluster, "cat member.crt ca.crt > both");

    for (trusted, name, is_accepted) in [
        ("member.crt", "member", true),
        ("member.crt", "bymember", false),
        ("both", "member", true),
        ("both", "bymember", false),
        ("both", "byca", true),
    ] {
        let trusted = cluster.path(trusted);
        let certificate = cluster.path(&format!("{name}.crt"));
        let key = cluster.path(&format!("{name}.key"));
        let in_raftkv = crate::node::settings(&[
            ("listen-peer-urls", "https://127.0.0.1:2380"),
            ("peer-trusted-ca-file", trusted.to_str().unwrap()),
            ("peer-cert-file", certificate.to_str().unwrap()),
            ("peer-key-file", key.to_str().unwrap()),
        ]);
        let in_runtime = Tls::from_files(trusted, certificate, key, "kv");

        for error in [in_raftkv.err(), in_runtime.err().map(anyhow::Error::from)] {
            assert_eq!(error.is_none(), is_accepted, "{name}: {error:?}");
            assert!(error.is_none_or(|error| format!("{error:#}").contains("CA:FALSE")));
        }
    }
}
