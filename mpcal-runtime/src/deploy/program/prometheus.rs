//! The endpoint from which Prometheus scrapes a node's metrics. Every HTTP request gets the same response.

mod registry;

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::task::JoinSet;

use self::registry::Registry;
use crate::deploy::error::{Error, Result};
use crate::host::{self, Listener, Stream};

/// The time that a client has to send its request and take the response.
const TIMEOUT: Duration = Duration::from_secs(5);

const MAX_CONNECTIONS: usize = 16;

const MAX_REQUEST: u64 = 16 << 10;

/// Installs the process's metrics recorder, and serves its metrics on `address` until the runtime stops.
pub(super) async fn serve(address: SocketAddr) -> Result<()> {
    let failed =
        |reason: String| Error::new(format!("cannot serve metrics on {address}: {reason}"));
    let listener = Listener::bind(address)
        .await
        .map_err(|error| failed(error.to_string()))?;
    let metrics = Registry::default();
    metrics::set_global_recorder(metrics.clone()).map_err(|error| failed(error.to_string()))?;

    host::spawn(async move {
        let mut connections = JoinSet::new();
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    let metrics = metrics.clone();
                    connections.spawn(host::boxed_task(async move {
                        _ = host::timeout(TIMEOUT, respond(stream, metrics)).await;
                    }));
                }
                Err(_) => host::sleep(Duration::from_millis(100)).await,
            }
            while connections.len() >= MAX_CONNECTIONS {
                connections.join_next().await;
            }
        }
    });
    Ok(())
}

async fn respond(mut stream: Stream, metrics: Registry) -> io::Result<()> {
    let mut request = BufReader::new((&mut stream).take(MAX_REQUEST)).lines();
    while request
        .next_line()
        .await?
        .is_some_and(|line| !line.is_empty())
    {}
    let body = metrics.render();
    let head = "HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\nConnection: close";
    stream
        .write_all(format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes())
        .await?;
    stream.shutdown().await
}
