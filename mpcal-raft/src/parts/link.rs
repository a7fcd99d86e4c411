//! The model's `send`, and the inspection of messages that keeps [`Followers`] and the counters up to date.

use mpcal_runtime::health::DropCause;
use mpcal_runtime::resource::{Mailboxes, Peers};
use mpcal_runtime::value::{Data, Function, Str};
use mpcal_runtime::{Durability, MappingMacro, Section, StepResult};

use super::followers::Followers;
use super::forbidden;
use super::inspection::Responders;
use super::term_ids::Append;
use super::traffic::{Kind, Traffic};

/// The fields of an envelope that identify its sender and its recipient.
pub struct Claims {
    pub from: i64,
    pub disk: i64,
    pub cluster: i64,
    pub your_disk: i64,
    pub is_hello: bool,
    /// `true` for a vote, and for the vote request of a server without entries.
    pub may_found: bool,
}

/// An importer's generated type `Envelope`. The macro `impl_raft_envelope!` implements this trait.
pub trait RaftEnvelope: Data {
    /// Returns the kind of the message.
    fn kind(&self) -> Kind;

    /// Returns the term and the index of an `InstallSnapshot`, or `None` for another message.
    fn offered_snapshot(&self) -> Option<(i64, i64)>;

    /// Returns `true` if the sender is known to belong to another cluster than `cluster`.
    fn is_foreign_to(&self, cluster: i64) -> bool;

    /// Returns the sender's statements about itself and the recipient.
    fn claims(&self) -> Claims;

    /// Records the sender's term and progress.
    fn report_to(&self, followers: &Followers);

    /// Returns the fields of an `AppendEntries`, or `None` for another message.
    fn as_append(&mut self) -> Option<Append<'_>>;
}

/// Implements [`RaftEnvelope`] for the generated module `$model`.
#[doc(hidden)]
#[macro_export]
macro_rules! impl_raft_envelope {
    ($model:ident) => {
        impl $crate::parts::link::RaftEnvelope for $model::Envelope {
            fn kind(&self) -> $crate::parts::traffic::Kind {
                use $crate::parts::traffic::Kind;
                match self.message {
                    $model::Message::AppendEntries { .. } => Kind::AppendEntries,
                    $model::Message::Appended { .. } => Kind::Appended,
                    $model::Message::Committed { .. } => Kind::Committed,
                    $model::Message::Forward { .. } => Kind::Forward,
                    $model::Message::Hello { .. } => Kind::Hello,
                    $model::Message::InstallSnapshot { .. } => Kind::InstallSnapshot,
                    $model::Message::Propose { .. } => Kind::Propose,
                    $model::Message::RequestVote { .. } => Kind::RequestVote,
                    $model::Message::Standing { .. } => Kind::Standing,
                    $model::Message::TimeoutNow { .. } => Kind::TimeoutNow,
                    $model::Message::Vote { .. } => Kind::Vote,
                }
            }

            fn offered_snapshot(&self) -> Option<(i64, i64)> {
                let $model::Message::InstallSnapshot { term, snapshot, .. } = &self.message else {
                    return None;
                };
                Some((*term, snapshot.index))
            }

            fn is_foreign_to(&self, cluster: i64) -> bool {
                cluster != 0 && ![0, cluster].contains(&self.cluster)
            }

            fn claims(&self) -> $crate::parts::link::Claims {
                $crate::parts::link::Claims {
                    from: *self.message.from(),
                    disk: self.disk,
                    cluster: self.cluster,
                    your_disk: self.your_disk,
                    is_hello: matches!(self.message, $model::Message::Hello { .. }),
                    may_found: matches!(
                        self.message,
                        $model::Message::Vote { .. } | $model::Message::RequestVote { last: 0, .. }
                    ),
                }
            }

            fn report_to(&self, followers: &$crate::parts::followers::Followers) {
                let term = *self.message.term();
                if let $model::Message::Appended { fits, index, .. } = self.message {
                    followers.observe_response(*self.message.from(), term, fits.then_some(index));
                } else {
                    followers.observe_term(term);
                }
            }

            fn as_append(&mut self) -> Option<$crate::parts::term_ids::Append<'_>> {
                let $model::Message::AppendEntries {
                    term,
                    previous,
                    previous_term,
                    entries,
                    held,
                    ..
                } = &mut self.message
                else {
                    return None;
                };

                let term = *term;
                let entry_terms = entries.iter().map(|entry| entry.term);
                Some($crate::parts::term_ids::Append {
                    cluster: self.cluster,
                    term,
                    recipient: (self.your_disk, self.your_index),
                    previous,
                    previous_term,
                    earlier_terms: entry_terms.take_while(|earlier| *earlier < term).collect(),
                    held,
                })
            }
        }
    };
}

/// A server's connection to its peers.
#[derive(Clone)]
pub struct Link<E: Data> {
    pub mailboxes: Mailboxes<i64, (Str, Str, E)>,
    pub peers: Peers<i64>,
    /// The two fields that precede each envelope, such as the sender's address.
    pub header: (Str, Str),
    pub followers: Followers,
    pub responders: Responders,
    pub traffic: Traffic,
}

/// The sending end of a link, or `None` for a server without a port. Messages to an unreachable or unknown peer are
/// dropped.
pub struct Outbox<E: Data>(pub Option<Link<E>>);

impl<E: RaftEnvelope> Link<E> {
    /// Records what an admitted message from this cluster says about its sender.
    pub fn observe(&self, envelope: &E) {
        envelope.report_to(&self.followers);
        if matches!(envelope.kind(), Kind::Appended | Kind::Standing) {
            self.responders.insert(envelope.claims().from);
        }
    }

    /// Returns the reason why `envelope` is not to be sent to the member `to`, if there is one.
    fn drop_cause(&self, to: i64, envelope: &E) -> Option<DropCause> {
        if self.peers.get(&to).is_none() {
            return Some(DropCause::UnknownRecipient);
        }

        let (term, index) = envelope.offered_snapshot()?;
        let is_sending = self.mailboxes.is_sending_bulk(&to);
        let is_admitted = self.followers.admit_snapshot(to, term, index, is_sending);
        (!is_admitted).then_some(DropCause::UnusedSnapshot)
    }
}

impl<E: Data> Outbox<E> {
    /// Counts messages that were dropped on their way to this outbox.
    pub(crate) fn count_drops(&self, cause: DropCause, count: usize) {
        if let Some(link) = &self.0 {
            (0..count).for_each(|_| link.mailboxes.count_drop(cause));
        }
    }
}

impl<E: RaftEnvelope> MappingMacro for Outbox<E> {
    type Index = ();
    type Read = Function<i64, E>;
    type Write = Function<i64, E>;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Self::Read> {
        forbidden("read what it has sent")
    }

    fn write(&mut self, section: &mut Section, (): &(), envelopes: Self::Write) -> StepResult<()> {
        let Some(link) = &mut self.0 else {
            return Ok(());
        };

        for (to, envelope) in envelopes.iter() {
            if let Some(cause) = link.drop_cause(to, envelope) {
                link.mailboxes.count_drop(cause);
                continue;
            }

            let (first, second) = link.header.clone();
            link.mailboxes
                .write(section, &to, (first, second, envelope.clone()))?;
            link.traffic.count_sent(envelope.kind());
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
