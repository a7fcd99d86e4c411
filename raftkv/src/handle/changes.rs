//! Changes of the membership and of the leader, on behalf of an operator.
//!
//! The model drops a request that it cannot carry out, and the network may lose one. Each request is therefore repeated
//! until its effect shows. It names the configuration that it was checked against, so it takes effect at most once.

use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::value::Str;

use super::Handle;
use crate::consensus::members::{self, peer_address, Details};
use crate::raft::{
    Configuration, Order, ADD_LEARNER, ADD_VOTER, DESCRIBE, MOVE_LEADER, PROMOTE, REMOVE,
};
use crate::topology;

/// The interval at which a request is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The time after which a request counts as refused, if the cluster has a working leader.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for a leadership transfer.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);

/// The reason why a change of the membership or of the leader has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// The cluster has no member with the given id.
    #[error("the cluster has no such member")]
    NotFound,
    /// The list of peer URLs is empty, or one is not of the form `http://host:port`.
    #[error("a peer URL must have the form `http://host:port`")]
    InvalidUrl,
    /// Another member has one of the peer URLs.
    #[error("another member has this peer URL")]
    UrlInUse,
    /// The member to be promoted is not a learner.
    #[error("the member is not a learner")]
    NotLearner,
    /// The learner has not caught up with the leader.
    #[error("the learner has not caught up; try again later")]
    NotCaughtUp,
    /// The voters that would remain and respond are not a quorum.
    #[error("too few of the remaining voters respond; start them, or remove them first")]
    TooFewVoters,
    /// The target of a leadership transfer is not a voter.
    #[error("only a voter can become the leader")]
    NotVoter,
    /// The request timed out. It may still take effect.
    #[error("the request timed out; it may still take effect")]
    TimedOut,
}

/// An operation, the member that it concerns, and that member's new details.
type Request = (Str, i64, Details);

impl Handle {
    /// Adds a member, and returns its id. The member starts as a learner. Unless `is_learner` is `true`, it becomes a
    /// voter as soon as it has caught up.
    ///
    /// # Errors
    /// Fails if a URL is invalid or in use, or if the request times out.
    pub async fn add_member(
        &self,
        peer_urls: &[String],
        is_learner: bool,
    ) -> Result<i64, ChangeError> {
        let details = Details {
            peer_urls: peer_urls.to_vec(),
            ..Details::default()
        };
        let random = members::random_id().map_err(|_| ChangeError::TimedOut)?;
        let mut added = None;
        let plan = |configuration: &Configuration| {
            let member = added.and_then(|id| configuration.members.get(&id));
            if member.is_some_and(|member| Details::of(member).peer_urls == peer_urls) {
                return Ok(None);
            }
            check_urls(configuration, None, peer_urls)?;
            let id = *added.insert(self.position_for(configuration, &details).unwrap_or(random));
            Ok(Some((
                if is_learner { ADD_LEARNER } else { ADD_VOTER },
                id,
                details.clone(),
            )))
        };
        self.reconfigure(ChangeError::TimedOut, plan).await?;
        Ok(added.expect("the first plan names the member"))
    }

    /// Returns the position that a new member has or will have in the cluster file, if there is such a file.
    fn position_for(&self, configuration: &Configuration, details: &Details) -> Option<i64> {
        let last = *self.port.file.keys().last()?;
        let is_free = |id: &i64| configuration.members.get(id).is_none();
        let known = self
            .port
            .peers
            .to_map()
            .into_iter()
            .filter(|(_, address)| Some(address) == details.peers().as_ref());
        known
            .map(|(id, _)| id)
            .filter(|id| topology::is_position(*id))
            .chain(last + 1..)
            .find(is_free)
    }

    /// Makes a learner a voter.
    ///
    /// # Errors
    /// Fails if `id` is not a learner that has caught up, or if the request times out.
    pub async fn promote_member(&self, id: i64) -> Result<(), ChangeError> {
        let mut was_learner = false;
        let plan = |configuration: &Configuration| {
            configuration
                .members
                .get(&id)
                .ok_or(ChangeError::NotFound)?;
            match (
                configuration.voters.contains(&id),
                std::mem::replace(&mut was_learner, true),
            ) {
                (true, true) => Ok(None),
                (true, false) => Err(ChangeError::NotLearner),
                (false, _) => Ok(Some((PROMOTE, id, Details::default()))),
            }
        };
        self.reconfigure(ChangeError::NotCaughtUp, plan).await
    }

    /// Removes a member, which may be the leader or this server. The member then shuts down.
    ///
    /// # Errors
    /// Fails if there is no such member, if the cluster would have no quorum without it, or if the request times out.
    pub async fn remove_member(&self, id: i64) -> Result<(), ChangeError> {
        let mut was_member = false;
        let plan = |configuration: &Configuration| match (
            configuration.members.get(&id),
            std::mem::replace(&mut was_member, true),
        ) {
            (None, true) => Ok(None),
            (None, false) => Err(ChangeError::NotFound),
            (Some(_), _) => Ok(Some((REMOVE, id, Details::default()))),
        };
        // A follower is told of its own removal without applying it.
        let mut is_removed = self.parts.is_removed.clone();
        let own_removal = async { is_removed.wait_for(|is_removed| *is_removed).await.is_ok() };
        tokio::select! {
            biased;
            true = own_removal, if id == self.id => Ok(()),
            result = self.reconfigure(ChangeError::TooFewVoters, plan) => result,
        }
    }

    /// Changes the URLs at which the other members reach a member.
    ///
    /// # Errors
    /// Fails if there is no such member, if a URL is invalid or in use, or if the request times out.
    pub async fn update_member(&self, id: i64, peer_urls: &[String]) -> Result<(), ChangeError> {
        let plan = |configuration: &Configuration| {
            let old = Details::of(
                configuration
                    .members
                    .get(&id)
                    .ok_or(ChangeError::NotFound)?,
            );
            check_urls(configuration, Some(id), peer_urls)?;
            let new = Details {
                peer_urls: peer_urls.to_vec(),
                is_updated: true,
                ..old.clone()
            };
            Ok((new != old).then_some((DESCRIBE, id, new)))
        };
        self.reconfigure(ChangeError::TimedOut, plan).await
    }

    /// Makes the voter `id` the leader.
    ///
    /// # Errors
    /// Fails if `id` is not a voter, or has not become the leader within five seconds.
    pub async fn move_leader(&self, id: i64) -> Result<(), ChangeError> {
        self.read_barrier()
            .await
            .map_err(|_| ChangeError::TimedOut)?;
        let mut leadership = self.leadership();
        let mut settled = self.parts.published.configuration.subscribe();
        let moved = async {
            while self.leader() != Some(id) {
                let configuration = self.parts.configuration.load();
                if !configuration.voters.contains(&id) {
                    return Err(ChangeError::NotVoter);
                }
                self.order((MOVE_LEADER, id, Details::default()), &configuration);
                // The leader takes no writes during an attempt, so leave it time between attempts.
                tokio::select! {
                    biased;
                    _ = leadership.wait_for(|leadership| leadership.leader == Some(id)) => {}
                    // The leader drops a request that names an older configuration.
                    _ = settled.wait_for(|settled| settled.index > configuration.index) => {}
                    () = host::sleep(TRANSFER_TIMEOUT / 3) => {}
                }
            }
            Ok(())
        };
        host::timeout(TRANSFER_TIMEOUT, moved)
            .await
            .map_err(|_| ChangeError::TimedOut)?
    }

    /// Keeps this member's record in step with `configured`, the details in its settings. Never returns.
    pub(crate) async fn publish(self, configured: Details) {
        let mut settled = self.parts.published.configuration.subscribe();
        loop {
            let configuration = settled.borrow_and_update().clone();
            let outdated = configuration
                .members
                .get(&self.id)
                .map(Details::of)
                .and_then(|old| {
                    let follows_file = !old.is_updated && self.port.file.contains_key(&self.id);
                    let peer_urls = if follows_file {
                        &configured.peer_urls
                    } else {
                        &old.peer_urls
                    }
                    .clone();
                    let new = Details {
                        peer_urls,
                        is_updated: old.is_updated,
                        is_founder: old.is_founder,
                        ..configured.clone()
                    };
                    (new != old).then_some(new)
                });
            match outdated {
                Some(new) => {
                    self.order((DESCRIBE, self.id, new), &configuration);
                    let _ = host::timeout(RETRY_INTERVAL, settled.changed()).await;
                }
                None => _ = settled.changed().await,
            }
        }
    }

    /// Repeats the request that `plan` makes for the current configuration, until it makes none. Returns `refusal` if a
    /// working leader does not carry the request out.
    async fn reconfigure(
        &self,
        refusal: ChangeError,
        mut plan: impl FnMut(&Configuration) -> Result<Option<Request>, ChangeError>,
    ) -> Result<(), ChangeError> {
        let mut settled = self.parts.published.configuration.subscribe();
        self.read_barrier()
            .await
            .map_err(|_| ChangeError::TimedOut)?;
        let deadline = host::now() + REFUSAL_TIMEOUT;
        loop {
            let is_last = host::now() >= deadline;
            if is_last {
                self.read_barrier()
                    .await
                    .map_err(|_| ChangeError::TimedOut)?;
            }
            let configuration = settled.borrow_and_update().clone();
            let Some(request) = plan(&configuration)? else {
                return Ok(());
            };
            if is_last {
                let is_pending = self.parts.configuration.load().index != configuration.index;
                return Err(if is_pending {
                    ChangeError::TimedOut
                } else {
                    refusal
                });
            }
            self.order(request, &configuration);
            let _ = host::timeout(RETRY_INTERVAL, settled.changed()).await;
        }
    }

    fn order(&self, (operation, server, details): Request, base: &Configuration) {
        // An index of 0 would make the request unconditional. No leader keeps that configuration.
        if base.index != 0 {
            let _ = self.parts.orders.try_send(Order {
                operation,
                server,
                details: details.encode(),
                base: base.index,
            });
        }
    }
}

/// Checks that `urls` are valid, and that no member but `owner` has one of their addresses.
fn check_urls(
    configuration: &Configuration,
    owner: Option<i64>,
    urls: &[String],
) -> Result<(), ChangeError> {
    let addresses: Option<Vec<_>> = urls.iter().map(|url| peer_address(url)).collect();
    let addresses = addresses
        .filter(|all| !all.is_empty())
        .ok_or(ChangeError::InvalidUrl)?;
    let others = configuration
        .members
        .iter()
        .filter(|(id, _)| Some(*id) != owner);
    let mut taken = others
        .flat_map(|(_, member)| Details::of(member).peer_urls)
        .filter_map(|url| peer_address(&url));
    if taken.any(|address| addresses.contains(&address)) {
        return Err(ChangeError::UrlInUse);
    }
    Ok(())
}
