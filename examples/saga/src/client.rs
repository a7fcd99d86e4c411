//! A client for JSON over HTTP.

use std::net::SocketAddr;

use axum::body::{Body, to_bytes};
use axum::http::Request;
use axum::http::header::CONTENT_TYPE;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use mpcal_runtime::deploy::BoxError;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The maximum length of an answer, in bytes.
const MAX_ANSWER: usize = 1 << 20;

/// A pool of connections to one server.
#[derive(Clone)]
pub struct JsonClient {
    server: SocketAddr,
    connections: Client<HttpConnector, Body>,
}

impl JsonClient {
    pub fn new(server: SocketAddr) -> Self {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        let connections = Client::builder(TokioExecutor::new()).build(connector);
        Self {
            server,
            connections,
        }
    }

    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, BoxError> {
        let answer = self.send("POST", path, serde_json::to_vec(body)?).await?;
        Ok(serde_json::from_slice(
            &to_bytes(answer, MAX_ANSWER).await?,
        )?)
    }

    /// Sends a request, and returns the body of the answer. Fails unless the answer's status is a success.
    pub async fn send(&self, method: &str, path: &str, json: Vec<u8>) -> Result<Body, BoxError> {
        let request = Request::builder()
            .method(method)
            .uri(format!("http://{}{path}", self.server))
            .header(CONTENT_TYPE, "application/json")
            .body(Body::from(json))?;

        let answer = self.connections.request(request).await?;
        if !answer.status().is_success() {
            return Err(format!("{method} {path}: {}", answer.status()).into());
        }
        Ok(Body::new(answer.into_body()))
    }
}
