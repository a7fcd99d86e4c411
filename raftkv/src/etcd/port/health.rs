//! Health checks and the version: `/health`, `/livez`, `/readyz`, `/version` and gRPC's Health service.
//!
//! None of them needs credentials.

use std::fmt::Write;

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use hyper::{Response, StatusCode};
use serde_json::json;
use tonic::body::Body;
use tonic::codegen::BoxStream;
use tonic::{Request, Status};

use super::{JSON, TEXT, methods, page};
use crate::consensus::founding;
use crate::etcd::api::AlarmType;
use crate::etcd::api::health::health_check_response::ServingStatus;
use crate::etcd::api::health::{HealthCheckRequest, HealthCheckResponse, health_server};
use crate::etcd::{CLUSTER_VERSION, EtcdService, VERSION};

/// A check of `/livez` or `/readyz`.
#[derive(Clone, Copy)]
enum Check {
    /// The check of `/livez`. It passes while the server waits to recover, because a restart would not help.
    Responsive,
    DataCorruption,
    SerializableRead,
    LinearizableRead,
    NonLearner,
}

const LIVENESS: &[Check] = &[Check::Responsive];
const READINESS: &[Check] = &[
    Check::DataCorruption,
    Check::SerializableRead,
    Check::LinearizableRead,
    Check::NonLearner,
];

impl Check {
    fn name(self) -> &'static str {
        match self {
            Self::DataCorruption => "data_corruption",
            Self::Responsive | Self::SerializableRead => "serializable_read",
            Self::LinearizableRead => "linearizable_read",
            Self::NonLearner => "non_learner",
        }
    }

    async fn run(self, service: &EtcdService) -> Result<(), String> {
        if !matches!(self, Self::Responsive) {
            service.handle.parts.gate.pass().await?;
        }

        let is_corrupt = || {
            service
                .alarms()
                .iter()
                .any(|alarm| alarm.alarm() == AlarmType::Corrupt)
        };
        let read = match self {
            Self::DataCorruption if is_corrupt() => {
                return Err("alarm activated: CORRUPT".to_owned());
            }
            Self::NonLearner if service.handle.is_learner() => {
                return Err("not supported for learner".to_owned());
            }
            Self::DataCorruption | Self::NonLearner => return Ok(()),
            Self::Responsive => Ok(service.state.now()),
            Self::SerializableRead => service.serializable_store().await,
            Self::LinearizableRead => service.linearizable_store().await,
        };
        read.map(drop).map_err(|status| status.message().to_owned())
    }
}

/// Returns `true` if the query has the parameter `name` with the given value.
fn has_parameter(query: &str, name: &str, value: &str) -> bool {
    query
        .split('&')
        .any(|pair| pair.split_once('=') == Some((name, value)))
}

/// Answers `/version`.
pub(super) fn version() -> Response<Body> {
    page(
        StatusCode::OK,
        JSON,
        format!(r#"{{"etcdserver":"{VERSION}","etcdcluster":"{CLUSTER_VERSION}"}}"#),
    )
}

/// Answers `/health`, which takes the parameters `exclude=ALARM` and `serializable=true`.
pub(super) async fn legacy(service: &EtcdService, query: &str) -> Response<Body> {
    let is_serializable = has_parameter(query, "serializable", "true");
    let mut alarms = service
        .alarms()
        .into_iter()
        .map(|alarm| alarm.alarm().as_str_name());
    let verdict = match alarms.find(|alarm| !has_parameter(query, "exclude", alarm)) {
        Some(alarm) => Err(format!("ALARM {alarm}")),
        None if !is_serializable && service.handle.leader().is_none() => {
            match founding::explain(&service.handle.parts.gate.awaited_founders) {
                Some(wait) => Err(format!("RAFT NO LEADER: {wait}")),
                None => Err("RAFT NO LEADER".to_owned()),
            }
        }
        None => {
            let check = if is_serializable {
                Check::SerializableRead
            } else {
                Check::LinearizableRead
            };
            check
                .run(service)
                .await
                .map_err(|why| format!("RANGE ERROR:{why}"))
        }
    };
    let body = json!({ "health": verdict.is_ok().to_string(), "reason": verdict.as_ref().err().map_or("", |why| why) });
    page(
        if verdict.is_ok() {
            StatusCode::OK
        } else {
            StatusCode::SERVICE_UNAVAILABLE
        },
        JSON,
        body.to_string(),
    )
}

/// Answers `/livez`, `/readyz` or one of their checks, such as `/readyz/non_learner`. They take the parameters
/// `exclude=CHECK` and `verbose`. Returns `None` for any other path.
pub(super) async fn probe(
    service: &EtcdService,
    path: &str,
    query: &str,
) -> Option<Response<Body>> {
    let (checks, rest) = match path.strip_prefix("/livez") {
        Some(rest) => (LIVENESS, rest),
        None => (READINESS, path.strip_prefix("/readyz")?),
    };
    let checks = match rest {
        "" => checks,
        _ => std::slice::from_ref(
            checks
                .iter()
                .find(|check| rest.strip_prefix('/') == Some(check.name()))?,
        ),
    };
    let mut report = String::new();
    let mut has_failed = false;
    let checks = checks
        .iter()
        .filter(|check| !has_parameter(query, "exclude", check.name()));
    let verdicts = join_all(checks.clone().map(|check| check.run(service))).await;
    for (check, verdict) in checks.zip(verdicts) {
        has_failed |= verdict.is_err();
        let _ = match verdict {
            Ok(()) => writeln!(report, "[+]{} ok", check.name()),
            Err(why) => writeln!(report, "[-]{} failed: {why}", check.name()),
        };
    }
    let is_verbose = query
        .split('&')
        .any(|pair| pair.split('=').next() == Some("verbose"));
    Some(match has_failed {
        true => page(StatusCode::SERVICE_UNAVAILABLE, TEXT, report),
        false if is_verbose => page(StatusCode::OK, TEXT, report + "ok\n"),
        false => page(StatusCode::OK, TEXT, "ok\n"),
    })
}

/// Returns the status of the server, or of the service that `request` names. As in etcd, that does not depend on a leader.
/// Like any call, a check fails until the server has recovered.
fn serving_status(request: &HealthCheckRequest) -> ServingStatus {
    let mut services = methods::METHODS
        .iter()
        .filter_map(|method| method.name.split('/').next());
    match request.service.is_empty() || services.any(|service| service == request.service) {
        true => ServingStatus::Serving,
        false => ServingStatus::ServiceUnknown,
    }
}

#[tonic::async_trait]
impl health_server::Health for EtcdService {
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<tonic::Response<HealthCheckResponse>, Status> {
        match serving_status(request.get_ref()) {
            ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
            status => Ok(HealthCheckResponse {
                status: status.into(),
            }
            .into()),
        }
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<tonic::Response<BoxStream<HealthCheckResponse>>, Status> {
        let response = HealthCheckResponse {
            status: serving_status(request.get_ref()).into(),
        };
        Ok(tonic::Response::new(Box::pin(
            stream::iter([Ok(response)]).chain(stream::pending()),
        )))
    }
}
