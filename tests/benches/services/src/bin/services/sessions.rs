//! The hand-written equivalent of `sessions.tla`, and the workload of both.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use mpcal_runtime::standard::Countdown;
use mpcal_runtime::value::{Atom, Data, Value};

use self::model::{Constants, Store, StoreHandle, StoreParameters};
use crate::comparison::{Comparison, Row, batches};
use crate::measurement::{Result, key, text};
use crate::server::{BATCH_SIZE, Generated, Message, TICK};

mod model {
    mpcal_runtime::include_model!("sessions");
}

/// The number of ticks for which a session lasts. The logins are spread over that time.
const LIFETIME: usize = 25;

#[derive(Clone)]
pub enum Request {
    Login(String, String),
    Lookup(String),
    Renew(String),
    Logout(String),
    Tick,
}

#[derive(Clone)]
enum Reply {
    User(Option<String>),
    Ticked,
}

struct Session {
    user: String,
    expires: usize,
}

macro_rules! by_hand {
    ($map:ident) => {{
        let mut active = $map::<String, Session>::new();
        let mut now = 0;
        Box::new(move |request| match request {
            Request::Login(token, user) => {
                let session = Session {
                    user: user.clone(),
                    expires: now + LIFETIME,
                };
                active.insert(token, session);
                Reply::User(Some(user))
            }
            Request::Lookup(token) => {
                Reply::User(active.get(&token).map(|session| session.user.clone()))
            }
            Request::Renew(token) => Reply::User(active.get_mut(&token).map(|session| {
                session.expires = now + LIFETIME;
                session.user.clone()
            })),
            Request::Logout(token) => {
                Reply::User(active.remove(&token).map(|session| session.user))
            }
            Request::Tick => {
                now += 1;
                active.retain(|_, session| session.expires > now);
                Reply::Ticked
            }
        })
    }};
}

impl Message for Request {
    fn in_model(&self) -> Option<Value> {
        let with_token = |tag, token| Value::record([("type", text(tag)), ("token", text(token))]);
        Some(match self {
            Self::Login(token, user) => Value::record([
                ("type", text("login")),
                ("token", text(token)),
                ("user", text(user)),
            ]),
            Self::Lookup(token) => with_token("lookup", token),
            Self::Renew(token) => with_token("renew", token),
            Self::Logout(token) => with_token("logout", token),
            Self::Tick => return None,
        })
    }
}

impl Message for Reply {
    fn in_model(&self) -> Option<Value> {
        match self {
            Self::User(Some(user)) => Some(text(user)),
            Self::User(None) => Some(Atom::new("Nil").to_value()),
            Self::Ticked => None,
        }
    }
}

fn login(number: usize) -> Request {
    Request::Login(key(number), format!("user{number}"))
}

pub async fn fill(count: usize) -> Result<Comparison<Request>> {
    let constants = Arc::new(Constants {
        lifetime: LIFETIME as i64,
        ..Constants::checked()
    });
    let tick = Countdown::new(TICK);
    let generated = Generated::new(|requests, replies| {
        Store::new(
            1,
            &constants,
            StoreParameters {
                requests,
                replies,
                tick,
            },
        )
    })?;

    let periods = (0..LIFETIME).flat_map(|period| {
        let numbers = count * period / LIFETIME..count * (period + 1) / LIFETIME;
        std::iter::once(vec![Request::Tick]).chain(batches(numbers, login))
    });
    Comparison::fill(
        "sessions",
        [Box::new(generated), by_hand!(BTreeMap), by_hand!(HashMap)],
        periods,
    )
    .await
}

pub async fn measure(mut sessions: Comparison<Request>, count: usize) -> Result<Vec<Row>> {
    let mut rng = fastrand::Rng::with_seed(1);
    let mut any = || key(rng.usize(..count));

    sessions
        .measure("login", BATCH_SIZE, |number| login(count + number))
        .await?;
    sessions
        .measure("lookup", BATCH_SIZE, |_| Request::Lookup(any()))
        .await?;
    sessions
        .measure("renew", BATCH_SIZE, |_| Request::Renew(any()))
        .await?;
    sessions
        .measure("logout", BATCH_SIZE, |_| Request::Logout(any()))
        .await?;
    sessions.measure("tick", 1, |_| Request::Tick).await?;
    Ok(sessions.rows)
}

pub async fn restart(count: usize) -> Result<()> {
    let deployment = model::deployment();
    crate::restart::measure(
        "sessions",
        (&deployment, deployment.loopback(0)?.timer("tick", TICK)),
        |running| running.process::<StoreHandle>(1)?.requests(),
        (0..count).map(login),
        Request::Lookup(key(count - 1)),
    )
    .await
}
