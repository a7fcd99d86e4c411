//! The nodes of a cluster that run in one program, without the model's types.

use std::future::{Future, pending, ready};

use futures_util::future::{BoxFuture, join, join_all, try_join_all};

use super::Tasks;
use super::signal::Relay;
use crate::deploy::error::Result;
use crate::exec::driver::Counters;
use crate::exec::node::process;
use crate::host::Boxed;

/// The name of the process declaration whose nodes a call waits for, or `None` for all nodes.
type Declaration = Option<&'static str>;

/// The state that the nodes share. Each method takes the nodes, which belong to a typed handle.
#[derive(Default)]
pub(in crate::deploy) struct Group {
    /// `true` if other programs run some nodes of the cluster.
    pub(super) has_remote_peers: bool,
    /// The future that completes on a termination signal, between two calls that wait for it.
    pub(super) signal: Option<Boxed<()>>,
    pub(super) is_interrupted: bool,
}

impl Tasks {
    fn is_awaited(&self, awaited: Declaration) -> bool {
        awaited.is_none_or(|name| !self.core.instances(name).is_empty())
    }

    async fn join_named(&mut self) -> Result<Counters> {
        let joined = self.join().await;
        joined.map_err(|error| error.about(format!("node `{}`", self.core.title())))
    }
}

/// Waits until the archetypes of the `awaited` nodes have ended or any node has failed, and sums their statistics.
pub(super) fn join_nodes(
    nodes: Vec<&mut Tasks>,
    awaited: Declaration,
) -> BoxFuture<'_, Result<Counters>> {
    let (awaited, others): (Vec<_>, Vec<_>) =
        nodes.into_iter().partition(|node| node.is_awaited(awaited));

    Box::pin(async move {
        let failure = async {
            try_join_all(others.into_iter().map(Tasks::join_named)).await?;
            pending().await
        };
        tokio::select! {
            biased;
            failed = failure => failed,
            ended = try_join_all(awaited.into_iter().map(Tasks::join_named)) => ended.map(sum),
        }
    })
}

impl Group {
    /// Reports readiness, and runs the nodes until Ctrl-C or `SIGTERM`.
    pub(in crate::deploy) fn run<'a>(
        &'a mut self,
        mut nodes: Vec<&'a mut Tasks>,
        awaited: Declaration,
    ) -> BoxFuture<'a, Result<Counters>> {
        let signal = self.take_signal(&mut nodes);
        let awaited = awaited.filter(|_| nodes.iter().any(|node| node.is_awaited(awaited)));
        Box::pin(self.run_until(nodes, awaited, signal))
    }

    /// Runs the nodes until the `awaited` ones have ended, one fails or `signal` completes. Then closes their logs.
    pub(super) async fn run_until(
        &mut self,
        nodes: Vec<&mut Tasks>,
        awaited: Declaration,
        signal: impl Future<Output = ()>,
    ) -> Result<Counters> {
        let relay = Relay::default();
        relay
            .run(self.run_relayed(nodes, awaited, &relay), signal)
            .await
    }

    fn run_relayed<'a>(
        &'a mut self,
        mut nodes: Vec<&'a mut Tasks>,
        awaited: Declaration,
        signal: &'a Relay,
    ) -> BoxFuture<'a, Result<Counters>> {
        Box::pin(async move {
            let stops: Vec<_> = nodes.iter().map(|node| node.core.stop.clone()).collect();
            let finishing = nodes.iter().filter(|node| node.is_awaited(awaited));
            let announcements = join_all(finishing.map(|node| node.announce_finish()));

            let (outcome, is_interrupted) = {
                let mut joined =
                    join_nodes(nodes.iter_mut().map(|node| &mut **node).collect(), awaited);
                match signal.unless_fired(&mut joined).await {
                    Some(ended) => (ended, false),
                    None => {
                        stops.iter().for_each(|stop| stop.stop());
                        (joined.await, true)
                    }
                }
            };
            self.is_interrupted |= is_interrupted;
            let has_terminated =
                |node: &&mut Tasks| node.is_awaited(awaited) && !node.core.stop.is_stopped();
            let terminated = nodes.iter().map(has_terminated).collect();

            if outcome.is_ok() && !is_interrupted && self.has_remote_peers {
                let waits = join_all(nodes.iter().map(|node| node.wait_for_absent_peers()));
                signal.unless_fired(join(waits, announcements)).await;
            }
            let closed = self.close(nodes, outcome.is_ok(), terminated).await;
            outcome.and_then(|counters| closed.map(|()| counters))
        })
    }

    /// Stops the nodes and closes their logs. `is_graceful` is `false` after a failure. `terminated` is `true` at the
    /// position of each node whose processes have ended by themselves.
    pub(super) fn close<'a>(
        &self,
        mut nodes: Vec<&'a mut Tasks>,
        is_graceful: bool,
        terminated: Vec<bool>,
    ) -> BoxFuture<'a, Result<()>> {
        let drains = is_graceful && self.has_remote_peers;
        Box::pin(async move {
            nodes.iter().for_each(|node| node.core.stop.stop());
            let mut results = Vec::new();
            if drains {
                join_all(nodes.iter_mut().map(|node| node.drain())).await;
                for (position, node) in nodes.iter().enumerate() {
                    results.push(node.check_delivered(terminated.get(position) == Some(&true)));
                }
            }

            let closing = nodes
                .iter_mut()
                .map(|node| node.close(Ok(Counters::default())));
            let closed = join_all(closing).await.into_iter();
            closed
                .map(|closed| closed.map(drop))
                .chain(results)
                .collect()
        })
    }

    /// Returns the future that completes on Ctrl-C or `SIGTERM`, and reports readiness if it is new.
    pub(super) fn take_signal(&mut self, nodes: &mut [&mut Tasks]) -> Boxed<()> {
        if self.is_interrupted {
            return Box::pin(ready(()));
        }
        self.signal.take().unwrap_or_else(|| {
            let signal = Box::pin(process::shutdown_signal());
            process::notify_ready();
            nodes
                .iter_mut()
                .for_each(|node| node.node.call_ready_callbacks());
            signal
        })
    }
}

fn sum(all: Vec<Counters>) -> Counters {
    let mut total = Counters::default();
    all.into_iter().for_each(|counters| total += counters);
    total
}
