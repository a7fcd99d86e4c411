//! Subscriptions to the events that a model publishes through `Events`.
//!
//! A subscriber registers while it takes its [snapshot](super::query), and both are repeated if a commit overlaps with
//! them. Each step is therefore either in the snapshot or in the events, and never in both.

use std::any::Any;
use std::marker::PhantomData;
use std::sync::{Arc, Weak};

use super::error::Result;
use super::node::{NodeCore, Process};
use super::query::{Snapshot, VariableSet, is_flushed_before};
use crate::exec::node::StopHandle;
use crate::standard::{EventBuffer, EventCell, EventPublisher, NextEvent};
use crate::txn::cell::Cell;
use crate::value::Data;

/// A handle that subscribes to a parameter that is mapped via `Events`.
///
/// `S` is the generated snapshot type of the process, `K` the type of the index, or `()`, and `E` that of the events.
/// The events are those that any process of this node and shard writes to the parameter's variable.
pub struct EventSource<S, K, E> {
    core: Arc<NodeCore>,
    cell: Weak<EventCell<K, E>>,
    variables: Weak<VariableSet>,
    /// The parameter, if this is the handle of a replica's front.
    #[cfg(feature = "replicas")]
    relayed: Option<super::replica::Endpoint>,
    snapshot: PhantomData<fn() -> S>,
}

impl<S, K, E> Clone for EventSource<S, K, E> {
    fn clone(&self) -> Self {
        Self {
            core: self.core.clone(),
            cell: self.cell.clone(),
            variables: self.variables.clone(),
            #[cfg(feature = "replicas")]
            relayed: self.relayed.clone(),
            snapshot: PhantomData,
        }
    }
}

impl<S: Snapshot, K: Data, E: Data> EventSource<S, K, E> {
    /// Runs `read` on a consistent, durable snapshot of the process's variables, like the handle's `query`. Also
    /// returns a subscription to the events for `key` of exactly those steps that follow the snapshot.
    ///
    /// # Errors
    /// Fails if the node has ended, or if its log fails before the snapshot is durable.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn subscribe<T>(
        &self,
        key: K,
        read: impl FnOnce(&S) -> T,
    ) -> Result<(T, Subscription<E>)> {
        tokio::task::coop::consume_budget().await;
        #[cfg(feature = "replicas")]
        if let Some(endpoint) = &self.relayed {
            let capacity = self
                .cell
                .upgrade()
                .ok_or_else(|| self.core.ended())?
                .capacity;
            let (snapshot, subscription) = endpoint.subscribe::<S, K, E>(key, capacity).await?;
            return Ok((read(&snapshot), subscription));
        }

        let subscribed = self
            .core
            .subscribe(&self.cell, &self.variables, &key, VariableSet::read);
        let (snapshot, subscription) = subscribed.await?;
        Ok((read(&snapshot), subscription))
    }

    /// Returns the number of subscriptions that still get new events, for all keys. Steps that publish an event wait
    /// while they are counted. On a replicated node, only the leader has a count.
    #[must_use]
    pub fn subscriber_count(&self) -> usize {
        #[cfg(feature = "replicas")]
        if let Some(endpoint) = &self.relayed {
            return endpoint.subscriber_count::<K, E>();
        }
        let cell = self.cell.upgrade();
        cell.map_or(0, |cell| cell.subscriber_count())
    }
}

impl NodeCore {
    /// Subscribes to the events of `cell` for `key`, at the moment at which `read` takes its snapshot of `variables`.
    pub(super) async fn subscribe<K: Data, E: Data, T>(
        &self,
        cell: &Weak<EventCell<K, E>>,
        variables: &Weak<VariableSet>,
        key: &K,
        read: fn(&VariableSet) -> Result<T>,
    ) -> Result<(T, Subscription<E>)> {
        let register = |variables: &VariableSet| {
            let cell = cell.upgrade().ok_or_else(|| self.ended())?;
            let (registration, buffer) = cell.register(key);
            let subscription = Subscription {
                buffer,
                state: Ok(Box::new(registration)),
                stop: self.stop.clone(),
                ended: variables.ended.clone(),
            };
            Ok((read(variables)?, subscription))
        };
        self.read_durable(variables, register).await
    }
}

/// The events for one key, in the order of their steps, without a gap or a repetition. Dropping it unsubscribes.
pub struct Subscription<E> {
    pub(super) buffer: Arc<EventBuffer<E>>,
    /// The guard of the subscriber's entry, or the reason why the subscription has ended.
    pub(super) state: Result<Box<dyn Any + Send + Sync>, SubscriptionEnd>,
    pub(super) stop: StopHandle,
    pub(super) ended: StopHandle,
}

/// The reason why a [`Subscription`] yields no further event. Subscribe again to continue from a new snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubscriptionEnd {
    /// An event did not fit into the subscriber's buffer, which also holds the events that are not durable yet.
    #[error(
        "the subscriber has fallen behind: subscribe again, or raise the `capacity` of the events"
    )]
    Lagged,
    /// The node has stopped, its log has failed, or another replica has taken over.
    #[error("the node has stopped")]
    Stopped,
}

impl<E: Data> Subscription<E> {
    /// Waits for the next event, and returns it once its step is durable.
    ///
    /// # Errors
    /// Returns the end of the subscription after the last event, and again for every later call.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, no event was received.
    pub async fn receive(&mut self) -> Result<E, SubscriptionEnd> {
        tokio::task::coop::consume_budget().await;
        loop {
            self.state.as_ref().map_err(|end| *end)?;

            // The flag is read first, so that no event from before the stop is missed.
            let is_stopped = self.stop.is_stopped();
            match self.buffer.take() {
                NextEvent::Ready(event) => return Ok(event),
                NextEvent::Lost => self.state = Err(SubscriptionEnd::Lagged),
                NextEvent::Unflushed(watch) => {
                    if !is_flushed_before(&watch, &self.ended).await {
                        self.state = Err(SubscriptionEnd::Stopped);
                    }
                }
                NextEvent::Absent if is_stopped => self.state = Err(SubscriptionEnd::Stopped),
                NextEvent::Absent => tokio::select! {
                    biased;
                    () = self.buffer.released.notified() => {}
                    () = self.stop.stopped() => {}
                },
            }
        }
    }
}

impl<C: Any + Send + Sync, I: Data> Process<C, I> {
    /// Implements the generated handle's method for a `parameter` that is mapped via `Events`.
    #[doc(hidden)]
    pub fn event_source<S: Snapshot, K: Data, E: Data>(
        &self,
        parameter: &'static str,
    ) -> Result<EventSource<S, K, E>> {
        let core = &self.node().core;
        let EventPublisher(cell) = self.handle::<EventPublisher<K, E>>(parameter)?;
        let variables = match core.is_front() {
            true => Weak::new(),
            false => core.variable_set(self.position, Some(S::VARIABLES), Some(cell.core()))?,
        };
        Ok(EventSource {
            core: core.clone(),
            variables,
            #[cfg(feature = "replicas")]
            relayed: super::replica::Endpoint::of(core, self.position, parameter),
            cell: Arc::downgrade(&cell),
            snapshot: PhantomData,
        })
    }
}
