//! The versions that may communicate: of the wire protocol, and of the model.
//!
//! The input is this node's settings and a peer's authenticated description of itself. The output is the reason for
//! refusing the peer, if there is one.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::MailboxConfig;
use super::schema::{Fingerprint, MessageSchema};
use super::types::MailboxTypes;
use super::wire::{self, PeerInfo, decode, encode};
use crate::base::encoding::{decode_prefix, encode_into};
use crate::host::{Fence, Gate};
use crate::wal::Outline;

/// The builder's settings for the handshake: those for rolling upgrades of the model, and the node's gate and fence.
#[derive(Clone, Default)]
pub(super) struct UpgradeOptions {
    pub(super) model_name: Option<String>,
    pub(super) accepts_other_versions: bool,
    pub(super) gate: Option<Arc<dyn Gate>>,
    pub(super) fence: Option<Arc<dyn Fence>>,
    /// The function that traces the type of the messages, if that may be hand-written.
    pub(super) outline: Option<fn() -> Outline>,
}

/// The part of a node's description that follows its [`PeerInfo`]. [`PeerInfo::process`],
/// the node's credentials and the outline may follow it, and receivers ignore any further bytes.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct VersionInfo {
    /// The fingerprint of the message schema, or `None` if the message type has no schema.
    pub(super) fingerprint: Option<Fingerprint>,
    /// `true` if the node has a secret but no TLS. Frames are authenticated if either node asks for it.
    pub(super) wants_macs: bool,
    model_name: Option<String>,
    accepts_other_versions: bool,
    /// The hashes of the other models that the node lists as compatible.
    compatible: Vec<u64>,
    /// The size in bytes of the largest message that the node accepts in chunks, or 0 if it accepts no chunks.
    pub(super) max_message: u64,
    /// The peer's [credentials](Gate::credentials).
    #[serde(skip)]
    pub(super) credentials: Option<Vec<u8>>,
    /// The outline of a message type that has no schema.
    #[serde(skip)]
    outline: Option<Outline>,
}

/// This node's side of version negotiation.
pub(super) struct Versions {
    pub(super) own: VersionInfo,
    pub(super) schema: Option<MessageSchema>,
    pub(super) gate: Option<Arc<dyn Gate>>,
    pub(super) fence: Option<Arc<dyn Fence>>,
    /// The size in bytes of the largest description that fits in a frame of the handshake.
    max_info: usize,
    types: MailboxTypes,
}

impl Versions {
    pub(super) fn new(
        types: MailboxTypes,
        config: &MailboxConfig,
        options: UpgradeOptions,
    ) -> Self {
        // The probe makes a `Deserialize` implementation fail, and a hand-written one may answer that with a panic.
        let schema = std::panic::catch_unwind(types.schema)
            .ok()
            .flatten()
            .map(MessageSchema::new);
        let credentials = config.own_credentials();
        Self {
            own: VersionInfo {
                fingerprint: schema.as_ref().map(|schema| schema.fingerprint),
                wants_macs: credentials.secret.is_some() && !credentials.uses_tls,
                model_name: options.model_name,
                accepts_other_versions: options.accepts_other_versions,
                compatible: config.compatible.clone(),
                max_message: 0,
                credentials: None,
                outline: options
                    .outline
                    .filter(|_| schema.is_none())
                    .map(|trace| trace()),
            },
            gate: options.gate,
            fence: options.fence,
            max_info: config
                .max_frame
                .min(wire::MAX_HANDSHAKE_FRAME)
                .saturating_sub(wire::OVERHEAD),
            schema,
            types,
        }
    }

    /// Converts a mailbox's index from its typed encoding to that of a `Value`. Nodes send the latter, which stays
    /// the same when the type of the indices gains a variant.
    fn index_to_wire(&self, typed: &[u8]) -> Option<Vec<u8>> {
        Some(encode(&(self.types.decode_index)(typed)?.as_value()))
    }

    fn index_from_wire(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        Some((self.types.index_from_value)(&decode(bytes)?)?.encode())
    }

    /// Encodes this node's description of itself.
    pub(super) fn write_info(&self, info: &PeerInfo) -> Vec<u8> {
        let mut info = info.clone();
        info.mailboxes
            .iter_mut()
            .for_each(|index| *index = self.index_to_wire(index).unwrap_or_default());
        let mut bytes = encode(&info);
        encode_into(&mut bytes, &self.own);

        // The extension is optional, so a small `max_frame` does not prevent the handshake.
        let credentials = self.gate.as_ref().map(|gate| gate.credentials());
        let extension = match &self.own.outline {
            Some(outline) => Some(encode(&(
                info.process,
                credentials.unwrap_or_default(),
                outline,
            ))),
            None => credentials.map(|credentials| encode(&(info.process, credentials))),
        };
        match extension.filter(|extension| bytes.len() + extension.len() <= self.max_info) {
            Some(extension) => bytes.extend(extension),
            None if info.process.is_some() => encode_into(&mut bytes, &info.process),
            None => {}
        }
        bytes
    }

    /// Decodes a peer's description of itself. `Err` holds the reason for refusing the peer.
    pub(super) fn read_info(&self, bytes: &[u8]) -> Result<(PeerInfo, VersionInfo), String> {
        let malformed = "handshake failed: malformed PeerInfo frame";
        let (theirs, _) = decode_prefix::<u16>(bytes).ok_or(malformed)?;
        if theirs != wire::VERSION {
            return Err(format!(
                "one node uses mailbox protocol version {theirs}, the other {}: build both with the same mpcal-runtime",
                wire::VERSION
            ));
        }
        let ((mut info, mut versions), rest) =
            decode_prefix::<(PeerInfo, VersionInfo)>(bytes).ok_or(malformed)?;
        if let Some((process, rest)) = decode_prefix::<Option<u64>>(rest) {
            info.process = process;
            if let Some((credentials, rest)) = decode_prefix::<Vec<u8>>(rest) {
                versions.outline = decode_prefix(rest).map(|(outline, _)| outline);

                // A node without a gate writes empty credentials only to reach the place of its outline.
                let is_padding = credentials.is_empty() && versions.outline.is_some();
                versions.credentials = (!is_padding).then_some(credentials);
            }
        }

        // An index that this node's type lacks keeps its position in the list, as an overlong varint that equals none.
        let unknown = || vec![u8::MAX; 11];
        info.mailboxes
            .iter_mut()
            .for_each(|index| *index = self.index_from_wire(index).unwrap_or_else(unknown));
        Ok((info, versions))
    }

    /// Checks that a peer runs an acceptable model with the same constants. `Err` names the difference and its remedy.
    pub(super) fn check_model(
        &self,
        config: &MailboxConfig,
        info: &PeerInfo,
        peer: &VersionInfo,
    ) -> Result<(), String> {
        let ours = config.model;
        let theirs = info.model;
        let own = &self.own;
        if let (Some(ours), Some(theirs)) = (&own.outline, &peer.outline)
            && let Some(conflict) = ours.conflict(theirs)
        {
            return Err(format!(
                "the nodes' message types differ, and have no schema: stop all nodes for this upgrade ({conflict})"
            ));
        }

        if theirs.model != ours.model {
            if own.compatible.contains(&theirs.model) || peer.compatible.contains(&ours.model) {
                return Ok(());
            }
            let remedy = match (&own.model_name, &peer.model_name) {
                (Some(name), Some(other)) if name == other => {
                    if !own.accepts_other_versions && !peer.accepts_other_versions {
                        Some(
                            "to upgrade node by node, set `accept_other_versions` on the newer node",
                        )
                    } else if own.fingerprint.is_none() || peer.fingerprint.is_none() {
                        Some("their messages have no schema to compare, so list one as compatible")
                    } else {
                        None
                    }
                }
                _ => Some("build both from the same model, or list one as compatible"),
            };
            if let Some(remedy) = remedy {
                return Err(format!(
                    "one node runs model {:016x}, the other {:016x}: {remedy}",
                    theirs.model, ours.model
                ));
            }
        }
        if theirs.constants != ours.constants {
            return Err(format!(
                "the nodes have different constants: start all with the same values, also for the initial values of global variables (hashes {:016x} and {:016x})",
                theirs.constants, ours.constants
            ));
        }
        Ok(())
    }
}
