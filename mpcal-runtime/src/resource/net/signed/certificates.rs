//! Quorum certificates: values that a quorum of processes has signed, with the signatures as evidence.
//!
//! Certificates are lost in a crash. In a model, the resource stands for a mapping macro over the variable of a
//! [`Signed`] resource. For each kind of topic, a read returns a function from topics to the values that are certified
//! so far.
//!
//! Guarantees: a certified value was signed by a quorum and never changes. Each process forwards the certificates that
//! it obtains, so a certificate at one honest process reaches all others, even if Byzantine processes sent their
//! signatures to that process only. Memory use is bounded by the number of topics.
//!
//! Assumes quorum intersection: any two quorums share an honest process, so two different values cannot both be
//! certified.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use super::{Signed, Signers, SigningKey, Statement, StatementReceiver, Statements, VerifyingKey};
use crate::base::error::{Error, StepResult};
use crate::host::Listener;
use crate::resource::local::shared::Shared;
use crate::resource::net::mailbox::MailboxConfig;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::{Data, Function};
use crate::wal::FlushBarrier;

/// A read-only resource that holds the values signed by a quorum of processes. Created by [`Signed::certified`].
///
/// Processes sign values on topics. Here a topic is a pair `(G, T)`, such as a protocol phase and a round number.
/// Reading the resource at a phase then returns a function from rounds to the values `V` that a quorum has signed.
/// Clones share the same certificates.
pub struct Certificates<G: Data, T: Data, V: Data>(Arc<BTreeMap<G, Shared<Function<T, V>>>>);

impl<G: Data, T: Data, V: Data> Clone for Certificates<G, T, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: Data, G: Data, T: Data, V: Data> Signed<K, (G, T), V> {
    /// Opens the resource like [`open`](Self::open), and also returns a second resource for quorum certificates.
    /// Reading the second resource yields the values that at least `quorum` processes have signed.
    ///
    /// # Errors
    /// Fails if the listener's address cannot be read.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn certified(
        own: K,
        key: SigningKey,
        listener: impl Into<Listener>,
        processes: &BTreeMap<K, (SocketAddr, VerifyingKey)>,
        topics: impl IntoIterator<Item = (G, T)>,
        quorum: usize,
        config: &MailboxConfig,
    ) -> io::Result<(Self, Certificates<G, T, V>)> {
        Self::certified_among(
            Signers::new(own, key, processes),
            listener.into(),
            topics,
            quorum,
            config,
        )
    }

    /// Opens the resources like [`certified`](Self::certified), with addresses that may change later.
    pub(crate) fn certified_among(
        signers: Signers<K>,
        listener: Listener,
        topics: impl IntoIterator<Item = (G, T)>,
        quorum: usize,
        config: &MailboxConfig,
    ) -> io::Result<(Self, Certificates<G, T, V>)> {
        let receiver = StatementReceiver::open(&signers, listener, topics, config)?;
        let kinds = receiver
            .table
            .keys()
            .map(|(kind, _)| (kind.clone(), Shared::new(Function::new())));
        let certificates = Certificates(Arc::new(kinds.collect()));
        let all_processes: Arc<[K]> = signers.keys.keys().cloned().collect();
        let collector = CertificateCollector {
            receiver: receiver.clone(),
            quorum,
            certificates: certificates.clone(),
            partial: BTreeMap::new(),
            others: signers.others().collect(),
        };
        // Send statements to this process too, because its own signature counts towards a quorum.
        Ok((
            Self::start(
                signers.own,
                signers.key,
                all_processes,
                &receiver,
                collector.run(),
            ),
            certificates,
        ))
    }
}

/// The signed statements that have been collected towards quorum certificates, by topic and then by signing process.
/// All of their signatures have been verified.
type PartialCertificates<K, T, V> = BTreeMap<T, BTreeMap<K, Statement<K, T, V>>>;

/// The task that collects matching statements until they form a quorum certificate.
struct CertificateCollector<K: Data, G: Data, T: Data, V: Data> {
    receiver: StatementReceiver<K, (G, T), V>,
    quorum: usize,
    certificates: Certificates<G, T, V>,
    /// The signed statements collected so far for each topic that has no quorum certificate yet.
    partial: PartialCertificates<K, (G, T), V>,
    others: Vec<K>,
}

impl<K: Data, G: Data, T: Data, V: Data> CertificateCollector<K, G, T, V> {
    async fn run(mut self) {
        loop {
            let statements = self.receiver.inbox.take().await;
            let Some(certificate) = self.collect_statements(&statements) else {
                continue;
            };
            for other in &self.others {
                // The outbox has space for one certificate per topic, so this cannot overflow it.
                self.receiver
                    .network
                    .post(other, &certificate, &FlushBarrier::default());
            }
        }
    }

    /// Verifies and records the signed statements in one network message, which holds either a single statement or a
    /// whole certificate.
    ///
    /// If these statements complete a quorum for a value, returns the quorum's statements as a new certificate.
    fn collect_statements(
        &mut self,
        statements: &Statements<K, (G, T), V>,
    ) -> Option<Statements<K, (G, T), V>> {
        let Statement { topic, value, .. } = statements.iter().next()?;
        let certificates = self.certificates.0.get(&topic.0)?;
        if certificates.load().get(&topic.1).is_some() {
            statements
                .iter()
                .for_each(|statement| self.receiver.verify_and_record(statement));
            return None;
        }
        let known = self.partial.get(topic);
        let is_known = |statement: &Statement<_, _, _>| {
            known.and_then(|known| known.get(&statement.from)) == Some(statement)
        };
        let matching = statements
            .iter()
            .filter(|statement| (&statement.topic, &statement.value) == (topic, value));
        let signed =
            matching.filter(|statement| is_known(statement) || self.receiver.is_signed(statement));
        let signed: BTreeMap<_, _> = signed
            .map(|statement| (statement.from.clone(), statement.clone()))
            .collect();
        if signed.is_empty() {
            return None;
        }
        signed
            .values()
            .for_each(|statement| self.receiver.record(statement));
        let mut all = signed.clone();
        let others = known
            .into_iter()
            .flatten()
            .filter(|(_, statement)| statement.value == *value);
        all.extend(others.map(|(from, statement)| (from.clone(), statement.clone())));
        if all.len() < self.quorum {
            let partial = self.partial.entry(topic.clone()).or_default();
            for (from, statement) in signed {
                partial.entry(from).or_insert(statement);
            }
            return None;
        }
        let subject = topic.1.clone();
        let certified = value.clone();
        certificates.update(move |certificates| {
            let mut certificates = certificates.clone();
            certificates.insert(subject.clone(), certified.clone());
            Some(certificates)
        });
        self.partial.remove(topic);
        Some(all.into_values().collect())
    }
}

impl<G: Data, T: Data, V: Data> MappingMacro for Certificates<G, T, V> {
    type Index = G;
    type Read = Function<T, V>;
    type Write = Function<T, V>;

    fn read(&mut self, section: &mut Section, kind: &G) -> StepResult<Function<T, V>> {
        let missing = || {
            Error::Resource(format!(
                "no topic has the kind {}: list one in `Signed::certified`",
                crate::value::abridged(kind)
            ))
        };
        Ok(self.0.get(kind).ok_or_else(missing)?.get(section).clone())
    }

    fn write(&mut self, _: &mut Section, kind: &G, _: Function<T, V>) -> StepResult<()> {
        let message = format!(
            "cannot write certificates of kind {}: they are read-only",
            crate::value::abridged(kind)
        );
        Err(Error::Resource(message).into())
    }
}
