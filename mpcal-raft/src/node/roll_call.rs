//! The check that a group would still have a majority after a change of its members.
//!
//! A change takes effect as soon as it is in the leader's log. If the new voters have no running majority, the group
//! can neither commit it nor take it back. The model's own guard relies on responses that are up to two timeouts old.

use std::collections::BTreeSet;

use mpcal_runtime::host;
use tokio::time::Instant;

use crate::control::AnswerTimes;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::Message;

/// The number of election timeouts for which an answer counts. A call may wait long for a learner to catch up.
const ANSWER_LIFETIME: u32 = 2;
const GREETINGS_PER_TIMEOUT: u32 = 5;

pub(super) struct RollCall<'g> {
    group: &'g Group,
    started_at: Instant,
}

impl<'g> RollCall<'g> {
    pub(super) fn new(group: &'g Group) -> Self {
        Self {
            group,
            started_at: host::now(),
        }
    }

    /// Keeps asking the other members for an answer. Never returns.
    pub(super) async fn greet(&self) -> Result<()> {
        let group = self.group;
        let from = group.settings.id;
        loop {
            for to in group
                .configuration
                .load()
                .members
                .keys()
                .filter(|to| *to != from)
            {
                group.control.send(to, Message::Hello { from, term: 0 });
            }
            host::sleep(group.settings.election_timeout / GREETINGS_PER_TIMEOUT).await;
        }
    }

    /// Returns the nodes among `voters` that have answered, once they are a majority.
    pub(super) async fn majority(&self, voters: &BTreeSet<u64>) -> BTreeSet<u64> {
        let mut answers = self.group.control.answers.subscribe();
        let mut present = BTreeSet::new();
        let has_majority = |answers: &AnswerTimes| {
            present = self.present(answers, voters);
            2 * present.len() > voters.len()
        };

        answers
            .wait_for(has_majority)
            .await
            .expect("the group keeps the sender");
        present
    }

    /// Returns the reason to refuse a change, or `None` if a majority of the resulting `voters` has answered.
    pub(super) fn refusal(&self, voters: &BTreeSet<u64>) -> Option<Error> {
        let present = self.present(&self.group.control.answers.borrow(), voters);
        let silent = voters - &present;

        (!silent.is_empty() && silent.len() >= present.len()).then(|| {
            Error::Invalid(format!(
                "the change needs a majority of the resulting voters {voters:?}, but the nodes {silent:?} have not \
                 answered: start them, check that they belong to this cluster, or remove them first"
            ))
        })
    }

    /// Returns `true` if the node `id` has answered lately.
    pub(super) fn is_present(&self, id: u64) -> bool {
        let answers = self.group.control.answers.borrow();
        !self.present(&answers, &BTreeSet::from([id])).is_empty()
    }

    fn present(&self, answers: &AnswerTimes, voters: &BTreeSet<u64>) -> BTreeSet<u64> {
        let settings = &self.group.settings;
        let lifetime = ANSWER_LIFETIME * settings.election_timeout;
        let is_fresh = |at: &Instant| *at > self.started_at && host::now() - *at <= lifetime;
        let is_present = |id: i64| id == settings.id || answers.get(&id).is_some_and(is_fresh);

        voters
            .iter()
            .copied()
            .filter(|id| is_present(id.cast_signed()))
            .collect()
    }
}
