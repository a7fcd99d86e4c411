//! The client of a server's [HTTP front](crate::server).

use std::net::SocketAddr;

use axum::body::{Body, Bytes, to_bytes};
use axum::http::header::{CONTENT_TYPE, HOST};
use axum::http::{Method, Request, Response, StatusCode};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use tokio::net::TcpStream;

use crate::load::{self, Caller, Load, Outcome};
use crate::order::key;
use crate::server::Role;
use crate::{Order, Result};

/// One HTTP/1.1 connection.
pub struct HttpClient(SendRequest<Body>);

pub async fn open_stream(address: SocketAddr) -> Result<TokioIo<TcpStream>> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(TokioIo::new(stream))
}

pub async fn read_body(response: Response<Incoming>) -> Result<Bytes> {
    Ok(to_bytes(Body::new(response.into_body()), usize::MAX).await?)
}

impl HttpClient {
    pub async fn connect(address: SocketAddr) -> Result<Self> {
        let (sender, connection) = http1::handshake(open_stream(address).await?).await?;
        tokio::spawn(connection);
        Ok(Self(sender))
    }

    pub async fn send(
        &mut self,
        method: Method,
        path: &str,
        json: Vec<u8>,
    ) -> Result<(StatusCode, Bytes)> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, "localhost")
            .header(CONTENT_TYPE, "application/json")
            .body(Body::from(json))?;

        self.0.ready().await?;
        let response = self.0.send_request(request).await?;
        Ok((response.status(), read_body(response).await?))
    }

    pub async fn get(&mut self, number: u64) -> Result<Option<Order>> {
        let path = format!("/orders/{}", key(number));
        parse(self.send(Method::GET, &path, Vec::new()).await?)
    }

    /// Runs `load` with callers inside the server.
    pub async fn run(&mut self, load: &Load) -> Result<Outcome> {
        let json = serde_json::to_vec(load)?;
        parse(self.send(Method::POST, "/load", json).await?)
    }

    pub async fn role(&mut self) -> Result<Role> {
        parse(self.send(Method::GET, "/role", Vec::new()).await?)
    }
}

impl Caller for HttpClient {
    async fn try_put(&mut self, number: u64) -> Result<bool> {
        let (key, order) = load::entry(number);
        let path = format!("/orders/{key}");
        let json = serde_json::to_vec(&order)?;

        let response = self.send(Method::PUT, &path, json).await?;
        if response.0 == StatusCode::SERVICE_UNAVAILABLE {
            return Ok(false);
        }
        let stored: Option<Order> = parse(response)?;
        load::check(number, stored.as_ref()).map(|()| true)
    }
}

fn parse<T: DeserializeOwned>((status, body): (StatusCode, Bytes)) -> Result<T> {
    if !status.is_success() {
        return Err(format!("{status}: {}", String::from_utf8_lossy(&body)).into());
    }
    Ok(serde_json::from_slice(&body)?)
}
