//! A single server inside the test's process, configured with etcd's flags, and a minimal HTTP client for it.

use std::net::{Ipv4Addr, SocketAddr};

use base64::prelude::{BASE64_STANDARD, Engine};
use raftkv::client::{Client, Credentials, Error};
use raftkv::cluster::Server;
use raftkv::config::Options;
use raftkv::settings::Settings;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tonic::transport::Channel;

use crate::cluster::{TIMEOUT, free_port};

/// A running server. Dropping it stops the server.
pub struct Node {
    pub server: Server,
    pub port: u16,
    _directory: tempfile::TempDir,
}

impl Node {
    /// Starts a cluster of one with further `flags`, and waits until it leads.
    pub async fn start(flags: &[(&str, &str)]) -> Self {
        let node = Self::launch("http", flags).await;
        node.wait_for_leader().await;
        node
    }

    /// Starts a server whose client URL has the given scheme.
    pub async fn launch(scheme: &str, flags: &[(&str, &str)]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let port = free_port();
        let clients = format!("{scheme}://127.0.0.1:{port}");
        let peers = format!("http://127.0.0.1:{}", free_port());
        let data = directory.path().to_str().unwrap();
        let base_flags = [
            ("data-dir", data),
            ("listen-client-urls", &clients),
            ("listen-peer-urls", &peers),
            ("bcrypt-cost", "4"),
            ("new", "true"),
        ];
        let mut settings = settings(&[&base_flags, flags].concat()).unwrap();
        // A sole founder then starts without waiting for objections.
        settings.consensus.assumes_new = settings.consensus.data == directory.path();
        Self {
            server: Server::start(&settings).await.unwrap(),
            port,
            _directory: directory,
        }
    }

    pub async fn wait_for_leader(&self) {
        let mut leadership = self.server.handle.leadership();
        tokio::time::timeout(TIMEOUT, leadership.wait_for(|now| now.leader.is_some()))
            .await
            .unwrap()
            .unwrap();
    }

    /// Connects with `raftkv::client`.
    pub async fn client(&self, credentials: impl Into<Credentials>) -> Result<Client, Error> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, self.port));
        Client::connect(&[address], credentials, TIMEOUT).await
    }
}

/// Returns the settings that the given flags describe.
pub fn settings(flags: &[(&str, &str)]) -> anyhow::Result<Settings> {
    let mut options = Options::default();
    flags
        .iter()
        .try_for_each(|(name, value)| options.set_flag(name, value))?;
    options.settings()
}

pub fn channel(port: u16) -> Channel {
    Channel::from_shared(format!("http://127.0.0.1:{port}"))
        .unwrap()
        .connect_lazy()
}

pub async fn connect(port: u16) -> TcpStream {
    TcpStream::connect(("127.0.0.1", port)).await.unwrap()
}

/// Listens on a free port, for a proxy or a mock.
pub async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

pub fn base64(text: &str) -> String {
    BASE64_STANDARD.encode(text)
}

/// Returns a request to the JSON gateway. HTTP/1.0 spares the client the chunked encoding.
pub fn json_request(route: &str, token: &str, body: &str) -> String {
    format!(
        "POST /v3/{route} HTTP/1.0\r\nAuthorization: {token}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
}

/// Sends `request`, and returns the status and body of the response, or status 0 if there is none.
pub async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    request: &str,
) -> (u16, String) {
    let mut response = Vec::new();
    if stream.write_all(request.as_bytes()).await.is_ok() {
        let _ = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut response))
            .await
            .unwrap();
    }
    let response = String::from_utf8(response).unwrap();
    response
        .split_once("\r\n\r\n")
        .map_or((0, String::new()), |(head, body)| {
            (head[9..12].parse().unwrap(), body.into())
        })
}

pub async fn get(port: u16, path: &str) -> (u16, String) {
    exchange(connect(port).await, &format!("GET {path} HTTP/1.0\r\n\r\n")).await
}

/// A client of the JSON gateway.
#[derive(Clone)]
pub struct Gateway {
    pub port: u16,
    pub token: String,
}

impl Gateway {
    pub fn new(port: u16) -> Self {
        Self {
            port,
            token: String::new(),
        }
    }

    /// Returns the first response, or the error's message.
    pub async fn call(&self, route: &str, request: Value) -> Result<Value, String> {
        let (status, body) = exchange(
            connect(self.port).await,
            &json_request(route, &self.token, &request.to_string()),
        )
        .await;
        let body: Value = serde_json::from_str(body.lines().next().unwrap_or_default()).unwrap();
        match status {
            200 => Ok(body),
            _ => Err(body["message"]
                .as_str()
                .or(body["error"]["message"].as_str())
                .unwrap()
                .to_owned()),
        }
    }

    pub async fn login(&self, name: &str, password: &str) -> Result<Self, String> {
        let response = self
            .call(
                "auth/authenticate",
                json!({ "name": name, "password": password }),
            )
            .await?;
        Ok(Self {
            port: self.port,
            token: response["token"].as_str().unwrap().to_owned(),
        })
    }

    /// Adds a user whose password and only role have the user's name.
    pub async fn add_user(&self, name: &str) {
        self.call("auth/user/add", json!({ "name": name, "password": name }))
            .await
            .unwrap();
        self.call("auth/role/add", json!({ "name": name }))
            .await
            .unwrap();
        self.call("auth/user/grant", json!({ "user": name, "role": name }))
            .await
            .unwrap();
    }

    pub async fn grant(&self, role: &str, kind: &str, key: &str, end: &str) {
        let permission = json!({ "permType": kind, "key": base64(key), "range_end": base64(end) });
        self.call(
            "auth/role/grant",
            json!({ "name": role, "perm": permission }),
        )
        .await
        .unwrap();
    }

    /// Enables authentication, and returns a client that is logged in as root.
    pub async fn enable_auth(&self) -> Self {
        self.add_user("root").await;
        self.call("auth/enable", json!({})).await.unwrap();
        self.login("root", "root").await.unwrap()
    }
}
