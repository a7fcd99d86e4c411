//! The engine's HTTP API. Changes are requests to the model, and reads are queries, which take no step.

use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::sse::{Event, Sse};
use axum::routing::{get, post};
use futures_util::{Stream, StreamExt, stream};
use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::deploy::json::Json;
use mpcal_runtime::value::{Data, Value};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

use crate::model::{
    CoordinatorHandle, CoordinatorSnapshot, Keys, Request, Workflow, WorkflowState,
};

const PAGE_SIZE: usize = 100;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

type Failure = (StatusCode, String);
type Answer<T> = Result<axum::Json<T>, Failure>;

/// The body of a request that starts a workflow. The narrow types keep the model's arithmetic from overflowing.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Start {
    amount: u32,
    /// The milliseconds after which the workflow is aborted.
    time_limit: u32,
}

#[derive(Serialize)]
struct Accepted {
    id: i64,
}

#[derive(Serialize)]
struct Listed {
    id: i64,
    key: String,
}

pub async fn serve(coordinator: CoordinatorHandle) -> Result<(), BoxError> {
    let address: String = coordinator.node().setting("http")?;
    let routes = Router::new()
        .route("/workflows/{key}", post(start).get(show))
        .route("/workflows/{key}/cancel", post(cancel))
        .route("/workflows/{key}/events", get(follow))
        .route("/states/{state}/after/{id}", get(list))
        .with_state(coordinator);
    Ok(axum::serve(TcpListener::bind(address).await?, routes).await?)
}

/// Starts a workflow, unless one with that key exists. A client can therefore repeat the request.
async fn start(
    State(coordinator): State<CoordinatorHandle>,
    Path(key): Path<String>,
    axum::Json(start): axum::Json<Start>,
) -> Answer<Accepted> {
    let request = Request::Start {
        request_id: 0,
        key: Keys::new(key),
        amount: start.amount.into(),
        time_limit: start.time_limit.into(),
    };
    submit(&coordinator, request).await
}

async fn cancel(
    State(coordinator): State<CoordinatorHandle>,
    Path(key): Path<String>,
) -> Answer<Accepted> {
    let request = Request::Cancel {
        request_id: 0,
        key: Keys::new(key),
    };
    submit(&coordinator, request).await
}

async fn submit(coordinator: &CoordinatorHandle, request: Request) -> Answer<Accepted> {
    let requests = coordinator.requests().map_err(unavailable)?;
    let reply = requests.call(request, REQUEST_TIMEOUT).await;
    match reply.map_err(unavailable)?.id {
        0 => Err(not_found()),
        id => Ok(axum::Json(Accepted { id })),
    }
}

async fn show(
    State(coordinator): State<CoordinatorHandle>,
    Path(key): Path<String>,
) -> Answer<Json<Workflow>> {
    let key = Keys::new(key);
    let found = coordinator.query(|state| state.workflows.get(&key).cloned());
    let workflow = found.await.map_err(unavailable)?.ok_or_else(not_found)?;
    Ok(axum::Json(Json(workflow)))
}

/// Returns the next page of the workflows in one state, in the order of their ids.
async fn list(
    State(coordinator): State<CoordinatorHandle>,
    Path((wanted, after)): Path<(String, i64)>,
) -> Answer<Vec<Listed>> {
    let wanted = WorkflowState::from_value(&Value::Str(wanted.as_str().into()))
        .map_err(|_| (StatusCode::NOT_FOUND, format!("`{wanted}` is not a state")))?;
    let first = (wanted, after.saturating_add(1), Keys::new(String::new()));
    let page = |state: &CoordinatorSnapshot| {
        let entries = state.by_state.range(&first, None);
        entries
            .take_while(|(state, ..)| *state == wanted)
            .take(PAGE_SIZE)
            .map(|(_, id, key)| Listed {
                id: *id,
                key: String::clone(key),
            })
            .collect()
    };
    Ok(axum::Json(
        coordinator.query(page).await.map_err(unavailable)?,
    ))
}

/// Streams the workflow and each later version of it, until it is purged. A subscriber that lags gets the event `end`.
async fn follow(
    State(coordinator): State<CoordinatorHandle>,
    Path(key): Path<String>,
) -> Result<Sse<impl Stream<Item = Result<Event, axum::Error>>>, Failure> {
    let key = Keys::new(key);
    let progress = coordinator.progress().map_err(unavailable)?;
    let subscribed = progress.subscribe(key.clone(), |state| state.workflows.get(&key).cloned());
    let (current, subscription) = subscribed.await.map_err(unavailable)?;

    let event = |workflow: Workflow| Event::default().json_data(Json(workflow));
    let current = event(current.ok_or_else(not_found)?);
    let later = stream::unfold(Some(subscription), move |subscription| async move {
        let mut subscription = subscription?;
        Some(match subscription.receive().await {
            Ok(workflow) if workflow.state == WorkflowState::Purged => (event(workflow), None),
            Ok(workflow) => (event(workflow), Some(subscription)),
            Err(end) => (
                Ok(Event::default().event("end").data(end.to_string())),
                None,
            ),
        })
    });
    Ok(Sse::new(stream::iter([current]).chain(later)))
}

fn not_found() -> Failure {
    (StatusCode::NOT_FOUND, "no workflow has this key".to_owned())
}

fn unavailable(error: impl ToString) -> Failure {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
}
