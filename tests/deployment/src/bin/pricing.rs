//! A node inside an axum application, which has its own `main`, HTTP server, logging and shutdown.

use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::{get, post};
use model::{Constants, Reply, Request, TillHandle};
use mpcal_runtime::deploy::json::Json;
use mpcal_runtime::deploy::{BoxError, NodeOptions, NodeReport, SpawnedNode};
use mpcal_runtime::value::{Eval, EvalError};

mod model {
    mpcal_runtime::include_model!("pricing");
}

type Node = SpawnedNode<Constants>;
type Failure = (StatusCode, String);

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .init();

    let deployment = model::deployment().constants(Constants::for_production(price_of));
    let options = NodeOptions::parse(std::env::args_os().skip(1))?;
    let node = deployment.spawn(options).await?;

    let routes = Router::new()
        .route("/sales", post(sell))
        .route("/ready", get(ready))
        .route("/status", get(status))
        .route("/reload", post(reload))
        .route("/backup", post(back_up))
        .with_state(node.clone());
    let listener = tokio::net::TcpListener::bind(node.setting::<String>("http")?).await?;

    // The server stops first, so that the node still answers its last requests.
    let server = axum::serve(listener, routes).with_graceful_shutdown(async {
        let _ = tokio::signal::ctrl_c().await;
    });
    tokio::select! {
        served = server => served?,
        ended = node.finished() => ended?,
    }
    Ok(node.shut_down().await?)
}

/// Implements the model's `PriceOf`. Ten items or more cost less each.
fn price_of(quantity: i64) -> Eval<i64> {
    let each = if quantity < 10 { 3 } else { 2 };
    let price = quantity.checked_mul(each);
    price.ok_or_else(|| EvalError(format!("the price of {quantity} items overflows")))
}

async fn sell(
    State(node): State<Node>,
    axum::Json(Json(request)): axum::Json<Json<Request>>,
) -> Result<axum::Json<Json<Reply>>, Failure> {
    // An error in a step stops the node, so refuse bad input here.
    if !(1..=1000).contains(&request.quantity) {
        return Err((StatusCode::BAD_REQUEST, "sell 1 to 1000 items".to_owned()));
    }

    let till: TillHandle = node.process("till").map_err(unavailable)?;
    let requests = till.requests().map_err(unavailable)?;
    let reply = requests.call(request, Duration::from_secs(5)).await;
    Ok(axum::Json(Json(reply.map_err(unavailable)?)))
}

async fn ready(State(node): State<Node>) -> StatusCode {
    if node.is_ready() {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    }
}

async fn status(State(node): State<Node>) -> axum::Json<NodeReport> {
    axum::Json(node.report().await)
}

async fn reload(State(node): State<Node>) -> Result<(), Failure> {
    node.reload().map_err(unavailable)
}

async fn back_up(State(node): State<Node>) -> Result<String, Failure> {
    let directory: String = node.setting("backup").map_err(unavailable)?;
    let backup = node.backup(directory).await.map_err(unavailable)?;
    Ok(backup.to_string())
}

fn unavailable(error: impl ToString) -> Failure {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
}
