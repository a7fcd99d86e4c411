//! A mock payment service, whose ledger is in memory: `payments [ADDRESS [FAILURE_PERCENT]]`.
//!
//! It shares no code with the engine or its model, so its ledger can judge them. A failed order takes effect at once, much
//! later or never, and the caller cannot tell which.

use std::collections::{BTreeMap, HashSet};
use std::error::Error;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};

/// The largest amount that a charge may have.
const CREDIT_LIMIT: i64 = 1000;

const LATE_DELAY: Duration = Duration::from_millis(500);
const PAGE_SIZE: usize = 1000;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Order {
    id: i64,
    key: String,
    action: String,
    amount: i64,
    is_undo: bool,
    idempotency_key: Vec<i64>,
}

/// The actions of one workflow. `done` has an entry for each time that an action took effect.
#[derive(Clone, Default, Serialize)]
struct Account {
    id: i64,
    key: String,
    done: Vec<String>,
    undone: Vec<String>,
}

#[derive(Default)]
struct Ledger {
    accounts: BTreeMap<i64, Account>,
    idempotency_keys: HashSet<Vec<i64>>,
}

#[derive(Clone)]
struct Service {
    ledger: Arc<Mutex<Ledger>>,
    failure_percent: u8,
}

impl Service {
    /// Applies `order`, and returns `true` if it is accepted.
    fn apply(&self, order: Order) -> bool {
        let ledger = &mut *self.ledger.lock().expect("no handler panics");
        let account = ledger.accounts.entry(order.id).or_insert(Account {
            id: order.id,
            key: order.key,
            ..Account::default()
        });

        let is_undone = account.undone.contains(&order.action);
        if order.is_undo {
            account.undone.extend((!is_undone).then_some(order.action));
            return true;
        }

        // A late order must not take effect after its own compensation.
        if is_undone || order.action == "charge" && order.amount > CREDIT_LIMIT {
            return false;
        }
        if ledger.idempotency_keys.insert(order.idempotency_key) {
            account.done.push(order.action);
        }
        true
    }
}

async fn take_order(
    State(service): State<Service>,
    Json(order): Json<Order>,
) -> Result<Json<bool>, StatusCode> {
    if fastrand::u8(0..100) >= service.failure_percent {
        return Ok(Json(service.apply(order)));
    }

    let delay = fastrand::choice([None, Some(Duration::ZERO), Some(LATE_DELAY)]);
    if let Some(delay) = delay.flatten() {
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            service.apply(order);
        });
    }
    Err(StatusCode::INTERNAL_SERVER_ERROR)
}

/// Returns the next page of the accounts, in the order of their ids.
async fn list_accounts(
    State(service): State<Service>,
    Path(after): Path<i64>,
) -> Json<Vec<Account>> {
    let ledger = service.ledger.lock().expect("no handler panics");
    let page = ledger
        .accounts
        .range(after.saturating_add(1)..)
        .take(PAGE_SIZE);
    Json(page.map(|(_, account)| account.clone()).collect())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or("127.0.0.1:8081".to_owned());
    let service = Service {
        ledger: Arc::default(),
        failure_percent: arguments.next().map_or(Ok(10), |percent| percent.parse())?,
    };

    let routes = Router::new()
        .route("/orders", post(take_order))
        .route("/accounts/after/{id}", get(list_accounts))
        .with_state(service);
    let listener = tokio::net::TcpListener::bind(address).await?;
    Ok(axum::serve(listener, routes).await?)
}
