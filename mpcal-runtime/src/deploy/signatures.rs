//! Bindings for signed statements and quorum certificates, and the keys that they need.
//!
//! A *signer* is a process that has a key. Its node signs with that key for all of its processes, which share one
//! resource for each variable.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;

use super::error::{BoxError, Error, Result, list};
use super::node::{BindContext, NodeCore};
use crate::resource::{Certificates, Signed, Signers, SigningKey, VerifyingKey};
use crate::value::{Data, Value};

/// The Ed25519 keys of a cluster's signers, by process id. Requires the Cargo feature `signatures`.
///
/// A node needs the public key of every signer, and the signing key of its own signer only. Use new keys for each
/// execution of the system, because a statement can be replayed wherever its key is valid.
///
/// # Examples
/// ```
/// use mpcal_runtime::deploy::Keyring;
/// use mpcal_runtime::host::random_bytes;
/// use mpcal_runtime::resource::SigningKey;
///
/// # let peer = SigningKey::from_bytes(&random_bytes()?).verifying_key();
/// let own = SigningKey::from_bytes(&random_bytes()?);
/// let keys = Keyring::<i64>::new([(1, own)], [(2, peer)]);
/// assert!(keys.signing_key(&2).is_none());
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Clone)]
pub struct Keyring<K> {
    signing: BTreeMap<K, SigningKey>,
    public: BTreeMap<K, VerifyingKey>,
}

impl<K: Data> Keyring<K> {
    /// Creates a keyring from the `signing` keys of the signers in this program, and the `public` keys of the others.
    pub fn new(
        signing: impl IntoIterator<Item = (K, SigningKey)>,
        public: impl IntoIterator<Item = (K, VerifyingKey)>,
    ) -> Self {
        let signing: BTreeMap<_, _> = signing.into_iter().collect();
        let derived = signing
            .iter()
            .map(|(signer, key)| (signer.clone(), key.verifying_key()));
        Self {
            public: derived.chain(public).collect(),
            signing,
        }
    }

    /// Returns the signing key of `signer`, or `None` if the keyring has at most its public key.
    #[must_use]
    pub fn signing_key(&self, signer: &K) -> Option<&SigningKey> {
        self.signing.get(signer)
    }
}

impl<K: fmt::Debug> fmt::Debug for Keyring<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keyring")
            .field("signers", &self.public.keys())
            .finish_non_exhaustive()
    }
}

impl NodeCore {
    /// Records that `variable` has certificates. Fails if it and an earlier one look like the halves of one pair.
    fn check_certified(&self, variable: &'static str) -> Result<()> {
        let first = self.shared("the first certified variable", || Ok::<_, Error>(variable))?;

        // Two variables on which processes sign are two resources in the model too.
        let is_unwritten = |variable: &&str| {
            let mut aliases = self.plan.aliases.get(variable).into_iter().flatten();
            aliases.all(|alias| !alias.is_written)
        };
        let unwritten = [variable, first].into_iter().find(is_unwritten);
        if let Some(unwritten) = unwritten.filter(|_| first != variable && self.shard == 0) {
            return Err(Error::new(format!(
                "`certified` gives `{first}` and `{variable}` separate resources, and no process signs on \
                 `{unwritten}`: pass one variable for both parameters, or call `certified` once and pass the \
                 certificates on with `node().shared`"
            )));
        }
        Ok(())
    }

    /// Returns the position in `signers` of the one that runs on this node.
    fn own_signer(&self, signers: &[Value]) -> Result<usize> {
        let placed = self.plan.processes.iter().zip(&self.placement);
        let nodes: BTreeMap<_, _> = placed
            .filter_map(|(process, node)| Some((&process.id, (*node)?)))
            .collect();
        if let Some(absent) = signers.iter().find(|signer| !nodes.contains_key(signer)) {
            let help = "add it to the cluster, or remove its key";
            return Err(Error::new(format!(
                "the keyring has a key for process {absent}, which no node runs: {help}"
            )));
        }
        let local: Vec<_> = (0..signers.len())
            .filter(|signer| nodes[&signers[*signer]] == self.index)
            .collect();
        let [signer] = local[..] else {
            let name = &self.spec().name;
            let local = list(local.iter().map(|signer| &signers[*signer]));
            return Err(Error::new(format!(
                "exactly one process of the node `{name}` must have a key in the keyring; those that do are {local}"
            )));
        };
        Ok(signer)
    }
}

impl<C: Any + Send + Sync, I: Data> BindContext<C, I> {
    /// Returns the node's resource for signed statements on `topics`. Requires the Cargo feature `signatures`.
    ///
    /// The statements go to the nodes of all signers in `keys`, on the channel that is named after the parameter's
    /// variable. All processes of the node share the resource, and the arguments of the first call apply. At shutdown,
    /// the node waits for its statements to be delivered.
    ///
    /// # Errors
    /// Fails unless every signer has a node, exactly one is on this node, and `keys` has the signing key of that one.
    pub fn signed<K: Data, T: Data, V: Data>(
        &self,
        keys: &Keyring<K>,
        topics: impl IntoIterator<Item = T>,
    ) -> Result<Signed<K, T, V>, BoxError> {
        self.node()
            .core
            .shared(&format!("the statements {}", self.target.channel()), || {
                let signed = Signed::open_among(
                    self.signers(keys)?,
                    self.listener()?,
                    topics,
                    &self.mailbox_config(),
                )?;
                self.node().drain(signed.mailboxes());
                Ok(signed)
            })
    }

    /// Returns the node's resource for [signed](Self::signed) statements, together with the certificates of the values
    /// that `quorum` signers have signed. Call this method in the bindings of both, for parameters over one variable.
    ///
    /// # Errors
    /// Fails like [`signed`](Self::signed), or if `quorum` is 0 or exceeds the number of signers.
    #[allow(
        clippy::type_complexity,
        reason = "an alias would hide the two resources"
    )]
    pub fn certified<K: Data, G: Data, T: Data, V: Data>(
        &self,
        keys: &Keyring<K>,
        topics: impl IntoIterator<Item = (G, T)>,
        quorum: usize,
    ) -> Result<(Signed<K, (G, T), V>, Certificates<G, T, V>), BoxError> {
        self.node()
            .core
            .shared(&format!("the statements {}", self.target.channel()), || {
                let count = keys.public.len();
                if !(1..=count).contains(&quorum) {
                    return Err(format!(
                        "the quorum is {quorum}, but must be from 1 to the {count} signers"
                    )
                    .into());
                }
                let signers = self.signers(keys)?;
                let config = self.mailbox_config();
                let (signed, certificates) =
                    Signed::certified_among(signers, self.listener()?, topics, quorum, &config)?;
                self.node().drain(signed.mailboxes());
                self.node().core.check_certified(self.target.channel())?;
                Ok((signed, certificates))
            })
    }

    fn signers<K: Data>(&self, keys: &Keyring<K>) -> Result<Signers<K>> {
        let ids: Vec<_> = keys.public.keys().map(Data::to_value).collect();
        let position = self.node().core.own_signer(&ids)?;
        let (signer, public) = keys
            .public
            .iter()
            .nth(position)
            .expect("each id comes from a key");
        let key = keys.signing.get(signer).filter(|key| key.verifying_key() == *public).ok_or_else(|| {
            let id = &ids[position];
            Error::new(format!("the keyring has no signing key that matches the public key of process {id}: add it"))
        })?;

        // A statement can be replayed wherever its key is valid.
        let core = &self.node().core;
        let name = format!("the shard of the key {:?}", public.as_bytes());
        let owner = core.root().shared(&name, || Ok::<_, Error>(core.shard))?;
        if owner != core.shard {
            return Err(Error::new(format!(
                "shard {owner} has the same signing key: give each shard its own keyring"
            )));
        }

        let peers = self.peers(keys.public.keys().cloned());
        Ok(Signers {
            own: signer.clone(),
            key: key.clone(),
            keys: keys.public.clone(),
            peers,
        })
    }
}
