//! The choice of the secret for an accepted connection, and the reasons why a peer's credentials do not fit.

use super::{MailboxConfig, Secret};

/// A difference between the credentials of two nodes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Mismatch {
    MissingTls,
    UnexpectedTls,
    MissingSecret,
    UnexpectedSecret,
    OtherEpoch,
    OtherSecret,
}

impl Mismatch {
    /// Returns the text that both nodes log. It has no values, because the peer is not authenticated.
    pub(super) fn reason(self) -> &'static str {
        match self {
            Self::MissingTls => {
                "the connecting node does not use TLS, but the accepting node requires it: use TLS on all nodes or on none"
            }
            Self::UnexpectedTls => {
                "the connecting node uses TLS, but the accepting node does not: use TLS on all nodes or on none"
            }
            Self::MissingSecret => {
                "the connecting node has no secret, but the accepting node requires one: give all nodes the same secret"
            }
            Self::UnexpectedSecret => {
                "the connecting node has a secret, but the accepting node has none: give all nodes the same secret"
            }
            Self::OtherEpoch => {
                "the nodes have secrets of different epochs: give all nodes the latest secret, with the same `secret_epoch`"
            }
            Self::OtherSecret => "the nodes have different secrets: give all nodes the same secret",
        }
    }
}

/// Returns the key of a handshake with `secret`. It is empty if there is no secret, so that any peer knows it.
pub(super) fn key_of(secret: Option<&Secret>) -> Secret {
    secret.cloned().unwrap_or_else(|| Secret::new([]))
}

/// Returns the key with which a node with `config` admits a peer. The peer has announced `epoch`, and `has_signed` tests
/// whether a key has produced its MAC.
pub(super) fn select_key(
    config: &MailboxConfig,
    uses_tls: bool,
    epoch: u64,
    has_signed: impl Fn(&Secret) -> bool,
) -> Result<Secret, Mismatch> {
    let requirements = config.requirements();
    let secrets = || {
        let fitting = requirements.iter().filter(|way| way.uses_tls == uses_tls);
        fitting.map(|way| way.secret)
    };
    let keys = || secrets().map(key_of).filter(|key| key.epoch() == epoch);
    if let Some(key) = keys().find(&has_signed) {
        return Ok(key);
    }

    Err(if secrets().all(|secret| secret.is_none()) {
        Mismatch::UnexpectedSecret
    } else if has_signed(&key_of(None)) {
        Mismatch::MissingSecret
    } else if keys().next().is_none() {
        Mismatch::OtherEpoch
    } else {
        Mismatch::OtherSecret
    })
}
