//! Changes of a cluster's secret and certificates, and the reports of a mismatch or of their problems.

use std::fs;
use std::time::UNIX_EPOCH;

use mpcal_runtime::health::ProblemKind;
use mpcal_runtime::{ConfigError, NodeConfig};
use rcgen::date_time_ymd;
use tempfile::TempDir;

use super::tls::Authority;
use super::*;
use crate::warnings::{LIMIT, Warnings};

const OLD: &str = "secret_file = 'old'";
const NEW: &str = "secret_file = 'new'";
const NEW_EPOCH: &str = "secret_file = 'new'\nsecret_epoch = 1";
const TLS: &str =
    "tls = { authority = 'ca.pem', certificate = 'node.pem', key = 'node.key', name = 'cluster' }";
const NO_SECRET: &str = "no_secret = true";
const NO_TLS: &str = "no_tls = true";

/// A node's directory, with two secrets and a certificate.
pub(crate) struct Files(TempDir);

impl Files {
    pub(crate) fn new() -> Self {
        let directory = TempDir::new().unwrap();
        Authority::new().issue(&directory, |_| {});
        for name in ["old", "new"] {
            fs::write(directory.path().join(name), name.repeat(8)).unwrap();
        }
        Self(directory)
    }

    /// Parses the keys `own` of `[mailboxes]`, and the keys `other` of its table `also_accept`.
    fn parse(&self, own: &[&str], other: &[&str]) -> Result<MailboxConfig, ConfigError> {
        let mut text = format!("mailbox = []\n[mailboxes]\n{}\n", own.join("\n"));
        if !other.is_empty() {
            text += &format!("[mailboxes.also_accept]\n{}\n", other.join("\n"));
        }
        let file = self.0.path().join("node.toml");
        Ok(NodeConfig::<i64>::parse(&text, file)?.mailboxes)
    }

    fn config(&self, own: &[&str], other: &[&str]) -> MailboxConfig {
        self.parse(own, other).unwrap()
    }

    /// Returns the four stages of each kind of change.
    pub(crate) fn changes(&self) -> [[MailboxConfig; 4]; 6] {
        // The keys before the change, those accepted in the first pass, and likewise afterwards.
        let change = |old: &[&str], accepts_new: &[&str], new: &[&str], accepts_old: &[&str]| {
            [
                self.config(old, &[]),
                self.config(old, accepts_new),
                self.config(new, accepts_old),
                self.config(new, &[]),
            ]
        };
        [
            change(&[], &[NEW], &[NEW], &[NO_SECRET]),
            change(&[OLD], &[NEW], &[NEW], &[OLD]),
            change(
                &[OLD, TLS],
                &[NEW_EPOCH],
                &[NEW_EPOCH, TLS],
                &[OLD, "secret_epoch = 0"],
            ),
            change(&[OLD], &[TLS], &[OLD, TLS], &[NO_TLS]),
            change(&[OLD], &[TLS, NO_SECRET], &[TLS], &[OLD, NO_TLS]),
            change(&[], &[TLS], &[TLS], &[NO_TLS]),
        ]
    }
}

/// Returns the receiver of the mailbox 2 on a real socket, and a sender that has one message for it.
async fn connect(from: &MailboxConfig, to: &MailboxConfig) -> (Network, Network) {
    let two = receiver(2, "127.0.0.1:0", to).await;
    let at = two.address().unwrap().to_string();
    let mut one = sender(&book(&[(2, &at)]), from);
    send(&mut one, 2, 7).await.unwrap();
    (one, two)
}

async fn assert_admitted(from: &MailboxConfig, to: &MailboxConfig) {
    let (one, mut two) = connect(from, to).await;
    assert_eq!(receive(&mut two, 2, LIMIT).await, Some(7));
    host::timeout(LIMIT, one.flushed()).await.unwrap();
}

/// Checks that no message arrives, and that the connecting and the accepting node log their `causes`.
async fn assert_refused(from: &MailboxConfig, to: &MailboxConfig, causes: [&str; 2]) {
    let warnings = Warnings::capture();
    let (_one, mut two) = connect(from, to).await;

    let peers = [two.address().unwrap().to_string(), "127.0.0.1".to_owned()];
    for (peer, cause) in peers.iter().zip(causes) {
        let start = format!("connection with {peer} failed");
        let is_logged = || {
            let text = warnings.text();
            text.lines()
                .any(|line| line.contains(&start) && line.contains(cause))
        };
        let logged = until(10 * SECOND, is_logged).await;
        assert!(logged.is_ok(), "{start}: {cause}\n{}", warnings.text());
    }
    assert_eq!(receive(&mut two, 2, TICK).await, None);
}

#[tokio::test]
async fn adjacent_stages_of_a_change_talk_in_both_directions() {
    let warnings = Warnings::capture();
    let files = Files::new();
    for stages in files.changes() {
        for pair in stages.windows(2) {
            assert_admitted(&pair[0], &pair[1]).await;
            assert_admitted(&pair[1], &pair[0]).await;
            assert_admitted(&pair[1], &pair[1]).await;
        }
    }
    assert_eq!(warnings.text(), "");
}

#[tokio::test]
async fn a_mismatch_is_named_on_both_sides() {
    let files = Files::new();
    let config = |own| files.config(own, &[]);
    for (from, to, cause) in [
        (&[][..], &[OLD][..], "connecting node has no secret"),
        (&[], &[NEW_EPOCH], "connecting node has no secret"),
        (&[NEW_EPOCH], &[], "accepting node has none"),
        (&[OLD], &[NEW], "different secrets"),
        (&[OLD, TLS], &[NEW, TLS], "different secrets"),
        (&[NEW], &[NEW_EPOCH], "different epochs"),
        (&[OLD], &[OLD, TLS], "connecting node does not use TLS"),
    ] {
        assert_refused(&config(from), &config(to), [cause; 2]).await;
    }

    let causes = [
        "this node uses TLS, but the peer does not",
        "connecting node uses TLS, but the accepting node does not",
    ];
    assert_refused(&config(&[TLS]), &config(&[]), causes).await;

    let stranger = Files::new();
    let causes = [
        "is not signed by the authority",
        "does not trust the authority",
    ];
    assert_refused(&stranger.config(&[TLS], &[]), &config(&[TLS]), causes).await;
}

#[tokio::test]
async fn a_change_admits_only_the_configured_combinations() {
    let files = Files::new();
    let config = |own| files.config(own, &[]);

    // Neither half of these credentials may be left out.
    let moving = files.config(&[TLS], &[OLD, NO_TLS]);
    assert_refused(&config(&[]), &moving, ["has no secret"; 2]).await;
    let rotating = files.config(&[OLD, TLS], &[NEW]);
    assert_refused(&config(&[NEW]), &rotating, ["does not use TLS"; 2]).await;

    // A node does not connect with the credentials that it only accepts.
    let lenient = files.config(&[NEW], &[NO_SECRET]);
    assert_refused(&lenient, &config(&[]), ["accepting node has none"; 2]).await;
}

#[test]
fn contradictory_keys_are_refused() {
    let files = Files::new();
    for (own, other, expected) in [
        (&[OLD][..], &[NEW, NO_SECRET][..], "both `secret_file` and"),
        (&[OLD], &[TLS, NO_TLS], "both `tls` and"),
        (&[NEW_EPOCH], &[OLD], "add its `secret_epoch`"),
        (&[TLS], &[TLS], "only one certificate"),
        (&[OLD], &["secret_epoch = 1"], "requires a secret"),
    ] {
        let error = files.parse(own, other).unwrap_err();
        assert!(error.message.contains(expected), "{error}");
    }
}

/// Returns the kinds of the problems of a node that would listen on `at`. The address is not bound.
fn problems(config: &MailboxConfig, at: &str) -> Vec<ProblemKind> {
    let problems = config.problems(at.parse().unwrap());
    problems.iter().map(|problem| problem.kind).collect()
}

#[test]
fn a_public_port_is_a_problem_until_credentials_are_required() {
    let files = Files::new();
    let [adding, rotating, ..] = files.changes();
    let is_open = |config: &MailboxConfig| problems(config, "0.0.0.0:1") == [ProblemKind::NoSecret];
    assert_eq!(adding.each_ref().map(is_open), [true, true, true, false]);
    assert_eq!(rotating.each_ref().map(is_open), [false; 4]);
    assert_eq!(problems(&adding[0], "127.0.0.1:1"), []);
}

#[tokio::test]
async fn an_expired_certificate_resumes_no_session() {
    let authority = Authority::new();
    let (_files, lasting) = authority.node();
    let files = Files::new();
    let since_1970 = || UNIX_EPOCH.elapsed().unwrap();

    // A certificate is valid throughout its last second.
    let last_second = Duration::from_secs(since_1970().as_secs() + 1);
    authority.issue(&files.0, |parameters| {
        parameters.not_after = date_time_ymd(1970, 1, 1) + last_second;
    });
    let ending = files.config(&[TLS], &[]);
    assert_admitted(&ending, &lasting).await;
    assert_admitted(&lasting, &ending).await;
    let expiring = [ProblemKind::ExpiringCertificate];
    assert_eq!(problems(&ending, "0.0.0.0:1"), expiring);

    host::sleep((last_second + SECOND + TICK).saturating_sub(since_1970())).await;
    assert_refused(&ending, &lasting, ["has expired"; 2]).await;
    assert_refused(&lasting, &ending, ["has expired"; 2]).await;

    authority.issue(&files.0, |_| {});
    ending.tls.as_ref().unwrap().reload().unwrap();
    assert_eq!(problems(&ending, "0.0.0.0:1"), []);
    assert_admitted(&ending, &lasting).await;
}
