//! The hand-written equivalent of `ledger.tla`, and the workload of both.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use mpcal_runtime::value::Value;

use self::model::{Bank, BankHandle, BankParameters, Constants};
use crate::comparison::{Comparison, Row, batches};
use crate::measurement::{Result, key, text};
use crate::server::{BATCH_SIZE, Generated, Message};

mod model {
    mpcal_runtime::include_model!("ledger");
}

#[derive(Clone)]
pub enum Request {
    Open(String),
    Close(String),
    Balance(String),
    Deposit(String, i64),
    Withdraw(String, i64),
    Transfer(String, String, i64),
}

/// A balance, or `None` if the request is refused.
#[derive(Clone)]
struct Reply(Option<i64>);

macro_rules! by_hand {
    ($map:ident) => {{
        let mut balances = $map::<String, i64>::new();
        let mut handle = move |request| match request {
            Request::Open(account) => {
                let count = balances.len();
                balances.entry(account).or_insert(0);
                (balances.len() > count).then_some(0)
            }
            Request::Close(account) => balances.remove(&account),
            Request::Balance(account) => balances.get(&account).copied(),
            Request::Deposit(account, amount) => {
                let balance = balances.get_mut(&account)?;
                *balance += amount;
                Some(*balance)
            }
            Request::Withdraw(account, amount) => withdraw(balances.get_mut(&account)?, amount),
            Request::Transfer(from, to, amount) => {
                balances.get(&to)?;
                let remaining = withdraw(balances.get_mut(&from)?, amount)?;
                *balances.get_mut(&to)? += amount;
                Some(if from == to {
                    remaining + amount
                } else {
                    remaining
                })
            }
        };
        Box::new(move |request| Reply(handle(request)))
    }};
}

fn withdraw(balance: &mut i64, amount: i64) -> Option<i64> {
    (*balance >= amount).then(|| {
        *balance -= amount;
        *balance
    })
}

impl Message for Request {
    fn in_model(&self) -> Option<Value> {
        let query = |tag, account| Value::record([("type", text(tag)), ("account", text(account))]);
        let change = |tag, account, amount| {
            Value::record([
                ("type", text(tag)),
                ("account", text(account)),
                ("amount", Value::Int(amount)),
            ])
        };

        Some(match self {
            Self::Open(account) => query("open", account),
            Self::Close(account) => query("close", account),
            Self::Balance(account) => query("balance", account),
            Self::Deposit(account, amount) => change("deposit", account, *amount),
            Self::Withdraw(account, amount) => change("withdraw", account, *amount),
            Self::Transfer(from, to, amount) => Value::record([
                ("type", text("transfer")),
                ("from", text(from)),
                ("to", text(to)),
                ("amount", Value::Int(*amount)),
            ]),
        })
    }
}

impl Message for Reply {
    fn in_model(&self) -> Option<Value> {
        Some(Value::record([
            ("ok", Value::Bool(self.0.is_some())),
            ("balance", Value::Int(self.0.unwrap_or(0))),
        ]))
    }
}

fn open(number: usize) -> Request {
    Request::Open(key(number))
}

pub async fn fill(count: usize) -> Result<Comparison<Request>> {
    let constants = Arc::new(Constants::checked());
    let generated = Generated::new(|requests, replies| {
        Bank::new(1, &constants, BankParameters { requests, replies })
    })?;
    Comparison::fill(
        "ledger",
        [Box::new(generated), by_hand!(BTreeMap), by_hand!(HashMap)],
        batches(0..count, open),
    )
    .await
}

pub async fn measure(mut ledger: Comparison<Request>, count: usize) -> Result<Vec<Row>> {
    let mut rng = fastrand::Rng::with_seed(1);
    let mut any = || key(rng.usize(..count));
    // Withdrawals and transfers use the accounts of the deposits, so that they succeed.
    let funded = |number| key(fastrand::Rng::with_seed(!(number as u64)).usize(..count));

    ledger
        .measure("deposit", BATCH_SIZE, |number| {
            Request::Deposit(funded(number), 100)
        })
        .await?;
    ledger
        .measure("open", BATCH_SIZE, |number| open(count + number))
        .await?;
    ledger
        .measure("withdraw", BATCH_SIZE, |number| {
            Request::Withdraw(funded(number), 10)
        })
        .await?;
    ledger
        .measure("balance", BATCH_SIZE, |_| Request::Balance(any()))
        .await?;
    ledger
        .measure("transfer", BATCH_SIZE, |number| {
            Request::Transfer(funded(number), any(), 10)
        })
        .await?;
    ledger
        .measure("close", BATCH_SIZE, |_| Request::Close(any()))
        .await?;
    Ok(ledger.rows)
}

pub async fn restart(count: usize) -> Result<()> {
    let deployment = model::deployment();
    crate::restart::measure(
        "ledger",
        (&deployment, deployment.loopback(0)?),
        |running| running.process::<BankHandle>(1)?.requests(),
        (0..count).map(open),
        Request::Balance(key(count - 1)),
    )
    .await
}
