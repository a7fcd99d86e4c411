//! Calls through a [`ClientHandle`] of a front.
//!
//! A request is repeated only if it certainly has not reached a queue. After a failover its outcome is unknown, as after a
//! crash, and only the caller knows whether a retry is safe.

use std::future::pending;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use super::connection::Response;
use super::session::{Request, unknown_port};
use super::wire::{Action, Encoding, Status};
use super::{Lane, Port, Registry, Route, port_name};
use crate::deploy::node::{NodeCore, Target};
use crate::deploy::replica::Replica;
use crate::host::{self, Boxed, SyncFuture, Warnings};
use crate::resource::{AnswerError, SizeLimit};
use crate::standard::{AcceptedSet, CallOutcome, CallRelay, ClientHandle, RequestFilter};
use crate::value::{Data, Value};

const UNKNOWN_OUTCOME: (AnswerError, bool) = (AnswerError::TimedOut, false);

/// Connects the `client` of a front to that of the leader's run. `accepted` is the declared set of requests.
pub(in crate::deploy) fn relay_calls<R: Data, A: Data>(
    core: &NodeCore,
    target: &Target,
    client: &ClientHandle<R, A>,
    accepted: Option<&AcceptedSet<R>>,
) {
    let name = || port_name(core, target.process, target.parameter);
    if let Some(replica) = &core.replica {
        client.relay_through(Box::new(Forwarder {
            submitter: Submitter::new(replica, name()),
            types: PhantomData,
        }));
    } else if let Some(registry) = Registry::of(core) {
        let port = CallPort {
            client: client.clone(),
            screen: Screen::new(accepted),
        };
        registry.add_port(name(), Arc::new(port));
    }
}

/// The leader's test of requests from a front with another version, which has checked them against its own model.
pub(super) struct Screen<R>(RequestFilter<R>);

impl<R: Data> Screen<R> {
    pub(super) fn new(accepted: Option<&AcceptedSet<R>>) -> Self {
        Self(RequestFilter {
            limit: SizeLimit::NONE,
            accepted: accepted.cloned(),
        })
    }

    pub(super) fn check(&self, request: &R, encoding: Encoding) -> Result<(), String> {
        match encoding {
            Encoding::Typed => Ok(()),
            Encoding::Dynamic => self.0.check(request).map_err(|error| error.to_string()),
        }
    }

    /// Decodes and checks the payload of a [`Action::Submit`].
    pub(super) fn read(&self, request: &Request) -> Result<R, String> {
        let encoding = request.session.encoding;
        let value = encoding.read(&request.payload)?;
        self.check(&value, encoding).map(|()| value)
    }
}

struct CallPort<R: Data, A: Data> {
    client: ClientHandle<R, A>,
    screen: Screen<R>,
}

impl<R: Data, A: Data> CallPort<R, A> {
    /// Returns the status of `request`, and the reply to a call.
    async fn execute(&self, request: &Request) -> Result<(Status, Option<A>), String> {
        let limit = match request.action {
            Action::Call(limit) => limit,
            Action::Submit => {
                self.client.submit(self.screen.read(request)?).await;
                return Ok((Status::Done, None));
            }
            Action::Cancel | Action::Read(_) => return Ok((unknown_port(), None)),
        };

        let encoding = request.session.encoding;
        let (key, value): (Value, R) = encoding.read(&request.payload)?;
        self.screen.check(&value, encoding)?;
        Ok(match self.client.exchange_here(key, value, limit).await {
            Ok(reply) => (Status::Done, Some(reply)),
            Err((AnswerError::KeyInUse, _)) => (Status::KeyInUse, None),
            Err((_, is_ambiguous)) => (Status::TimedOut(is_ambiguous), None),
        })
    }
}

impl<R: Data, A: Data> Port for CallPort<R, A> {
    fn serve(self: Arc<Self>, request: Request) -> Boxed<()> {
        Box::pin(async move {
            let Some(_call) = request.run.begin_call() else {
                return request.respond(Status::Closing).await;
            };
            let executed = self.execute(&request).await;
            let (status, reply) = executed.unwrap_or_else(|reason| (Status::Refused(reason), None));

            let encoding = request.session.encoding;
            request
                .respond_with(status, |out| {
                    reply.iter().for_each(|reply| encoding.write(out, reply))
                })
                .await;
        })
    }
}

/// A front's way to a port that takes requests.
pub(super) struct Submitter {
    replica: Arc<Replica>,
    port: String,
    warnings: Warnings,
}

impl Submitter {
    pub(super) fn new(replica: &Arc<Replica>, port: String) -> Self {
        Self {
            replica: replica.clone(),
            port,
            warnings: Warnings::default(),
        }
    }

    fn warn(&self, problem: &str) {
        self.warnings.local(&format!(
            "a request to `{}` has failed: {problem}",
            self.port
        ));
    }

    /// Submits `request` at most once. `here` submits it to the port `P` of this replica's own run.
    pub(super) async fn submit<R: Data, P: Port>(
        &self,
        request: R,
        here: for<'p> fn(&'p P, R) -> SyncFuture<'p, ()>,
    ) {
        while let Some(route) = self.replica.route(Lane::Calls).await {
            let connection = match route {
                Route::Remote(connection) => connection,
                Route::Here(run) => {
                    let Some(_call) = run.begin_call() else {
                        continue;
                    };
                    *run.reply_session.lock() = None;
                    run.unless_ended(here(run.port(&self.port), request)).await;
                    return;
                }
            };

            let write = |out: &mut Vec<u8>| connection.encoding.write(out, &request);
            match connection
                .ask(&self.port, &Action::Submit, write)
                .await
                .map(|it| it.status)
            {
                Some(Status::Closing) => {}
                Some(Status::Refused(reason)) => return self.warn(&reason),
                Some(_) | None => return,
            }
        }
    }
}

struct Forwarder<R, A> {
    submitter: Submitter,
    types: PhantomData<fn(R) -> A>,
}

impl<R: Data, A: Data> Forwarder<R, A> {
    async fn forward(&self, call: (Value, R), limit: Duration) -> CallOutcome<A> {
        let Submitter { replica, port, .. } = &self.submitter;
        let deadline = host::after(limit);
        loop {
            // A node that has ended lets its calls time out, so that a caller which retries does not spin.
            let route = async {
                match replica.route(Lane::Calls).await {
                    Some(route) => route,
                    None => pending().await,
                }
            };
            let route = host::timeout_at(deadline, route)
                .await
                .map_err(|_| UNKNOWN_OUTCOME)?;
            let left = deadline.saturating_duration_since(host::now());

            let connection = match route {
                Route::Remote(connection) => connection,
                Route::Here(run) => {
                    let Some(_call) = run.begin_call() else {
                        continue;
                    };
                    let CallPort::<R, A> { client, .. } = run.port(port);
                    let outcome = run
                        .unless_ended(client.exchange_here(call.0, call.1, left))
                        .await;
                    return outcome.unwrap_or(Err(UNKNOWN_OUTCOME));
                }
            };

            let action = Action::Call(left);
            let asked = connection.ask(port, &action, |out| connection.encoding.write(out, &call));
            let response = host::timeout_at(deadline, asked)
                .await
                .ok()
                .flatten()
                .ok_or(UNKNOWN_OUTCOME)?;
            if !matches!(response.status, Status::Closing) {
                return self.outcome(&response, connection.encoding);
            }
        }
    }

    fn outcome(&self, response: &Response, encoding: Encoding) -> CallOutcome<A> {
        match &response.status {
            Status::Done => encoding.read(&response.payload).map_err(|problem| {
                self.submitter.warn(&problem);
                UNKNOWN_OUTCOME
            }),
            Status::TimedOut(is_ambiguous) => Err((AnswerError::TimedOut, *is_ambiguous)),
            Status::KeyInUse => Err((AnswerError::KeyInUse, false)),
            // This is the error that means "not submitted".
            Status::Refused(reason) => {
                self.submitter.warn(reason);
                Err((AnswerError::KeyInUse, false))
            }
            Status::Closing
            | Status::Snapshot(_)
            | Status::Event
            | Status::Lagged
            | Status::Reply(_) => Err(UNKNOWN_OUTCOME),
        }
    }
}

impl<R: Data, A: Data> CallRelay<R, A> for Forwarder<R, A> {
    fn call(&self, key: Value, request: R, limit: Duration) -> SyncFuture<'_, CallOutcome<A>> {
        Box::pin(self.forward((key, request), limit))
    }

    fn submit(&self, request: R) -> SyncFuture<'_, ()> {
        Box::pin(
            self.submitter
                .submit(request, |port: &CallPort<R, A>, request| {
                    Box::pin(port.client.submit(request))
                }),
        )
    }
}
