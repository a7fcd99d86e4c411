//! The HTTP front of each server, which also takes the benchmark's commands.
//!
//! | request | effect |
//! | --- | --- |
//! | `PUT /orders/KEY`, `GET /orders/KEY` | stores or reads an order, and returns the stored one |
//! | `POST /load` | runs a [`Load`] with callers inside the server |
//! | `GET /role` | returns the server's [`Role`] |

use std::net::SocketAddr;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use axum::{Json, Router};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

use crate::load::{self, Caller, Load, Outcome};
use crate::{Order, Result};

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    Leader,
    Follower,
    NotReady,
}

/// One server's handle to the replicated map of orders.
pub trait Store: Clone + Send + Sync + 'static {
    /// Stores `order` unless `key` has one, and returns the stored order.
    fn put(&self, key: &str, order: Order) -> impl Future<Output = Result<Option<Order>>> + Send;

    fn get(&self, key: &str) -> impl Future<Output = Result<Option<Order>>> + Send;

    fn role(&self) -> Role;
}

impl<S: Store> Caller for S {
    async fn try_put(&mut self, number: u64) -> Result<bool> {
        let (key, order) = load::entry(number);
        let Ok(stored) = self.put(&key, order).await else {
            return Ok(false);
        };
        load::check(number, stored.as_ref()).map(|()| true)
    }
}

type Answer<T> = std::result::Result<Json<T>, (StatusCode, String)>;

pub async fn serve<S: Store>(address: SocketAddr, store: S) -> Result<()> {
    let routes = Router::new()
        .route("/orders/{key}", get(get_order::<S>).put(put_order::<S>))
        .route("/load", post(run_load::<S>))
        .route("/role", get(role::<S>))
        .with_state(store);

    let listener = TcpListener::bind(address).await?;
    let listener = listener.tap_io(|stream| drop(stream.set_nodelay(true)));
    Ok(axum::serve(listener, routes).await?)
}

async fn put_order<S: Store>(
    State(store): State<S>,
    Path(key): Path<String>,
    Json(order): Json<Order>,
) -> Answer<Option<Order>> {
    answer(store.put(&key, order).await)
}

async fn get_order<S: Store>(
    State(store): State<S>,
    Path(key): Path<String>,
) -> Answer<Option<Order>> {
    answer(store.get(&key).await)
}

async fn run_load<S: Store>(State(store): State<S>, Json(load): Json<Load>) -> Answer<Outcome> {
    answer(load.run(vec![store; load.caller_count]).await)
}

async fn role<S: Store>(State(store): State<S>) -> Json<Role> {
    Json(store.role())
}

fn answer<T>(outcome: Result<T>) -> Answer<T> {
    outcome
        .map(Json)
        .map_err(|error| (StatusCode::SERVICE_UNAVAILABLE, error.to_string()))
}
