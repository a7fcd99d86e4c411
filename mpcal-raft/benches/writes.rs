//! Durable writes to a replicated map, beside etcd: `cargo bench -p mpcal-raft`. It needs `etcd` on the `PATH`.
//!
//! Each system runs as three processes on loopback, and fsyncs before it answers. The same clients send the same gRPC
//! `Put` to both, spread evenly over the servers. The two are measured in turns, and the table has the medians.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bytes::Bytes;
use h2::RecvStream;
use h2::client::SendRequest;
use h2::server::SendResponse;
use http::{HeaderMap, Request, Response};
use mpcal_raft::{Config, Replica, StateMachine};
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const ROUNDS: usize = 3;
const ROUND_TIME: Duration = Duration::from_secs(2);
const KEY_COUNT: usize = 10_000;

#[derive(Default, Serialize, Deserialize)]
struct Map(BTreeMap<String, String>);

impl StateMachine for Map {
    type Command = (String, String);
    type Output = ();

    fn apply(&mut self, (key, value): Self::Command) {
        self.0.insert(key, value);
    }
}

/// A process that is killed when this value is dropped.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match &arguments[..] {
        [id, directory, clients, peers @ ..] => serve(id.parse()?, directory, clients, peers).await,
        // `cargo test --all-targets` runs this program without `--bench`.
        [] => Ok(()),
        _ => compare().await,
    }
}

async fn compare() -> Result<()> {
    let data = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let (_etcd_servers, etcd) = start(&data.path().join("etcd"), etcd_command).await?;
    let (_raft_servers, raft) = start(&data.path().join("raft"), raft_command).await?;

    println!(
        "| clients | etcd, writes/s | mpcal-raft, writes/s | ratio |\n| --- | --- | --- | --- |"
    );
    for client_count in [1, 10, 100] {
        let mut rates = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            rates[0].push(measure(&etcd, client_count).await?);
            rates[1].push(measure(&raft, client_count).await?);
        }

        let [theirs, ours] = rates.map(|mut rates| {
            rates.sort_by(f64::total_cmp);
            rates[ROUNDS / 2]
        });
        println!(
            "| {client_count} | {theirs:.0} | {ours:.0} | {:.1} |",
            ours / theirs
        );
    }
    Ok(())
}

fn raft_command(id: usize, directory: &Path, clients: &str, peers: &[String]) -> Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .arg(id.to_string())
        .arg(directory)
        .arg(clients)
        .args(peers);
    Ok(command)
}

fn etcd_command(id: usize, directory: &Path, clients: &str, peers: &[String]) -> Result<Command> {
    let members: Vec<_> = (1..)
        .zip(peers)
        .map(|(id, peer)| format!("{id}=http://{peer}"))
        .collect();
    let mut command = Command::new("etcd");
    command
        .arg("--data-dir")
        .arg(directory)
        .stderr(Stdio::null());
    command.args([
        format!("--name={id}"),
        format!("--initial-cluster={}", members.join(",")),
        format!("--listen-peer-urls=http://{}", peers[id - 1]),
        format!("--initial-advertise-peer-urls=http://{}", peers[id - 1]),
        format!("--listen-client-urls=http://{clients}"),
        format!("--advertise-client-urls=http://{clients}"),
    ]);
    Ok(command)
}

/// Starts three servers, and returns them with a working connection to each.
async fn start(
    data: &Path,
    command: fn(usize, &Path, &str, &[String]) -> Result<Command>,
) -> Result<(Vec<Server>, Vec<SendRequest<Bytes>>)> {
    let mut addresses = Vec::new();
    for port in [(); 6].map(|()| TcpListener::bind("127.0.0.1:0")) {
        addresses.push(port?.local_addr()?.to_string());
    }
    let (clients, peers) = addresses.split_at(3);

    let mut servers = Vec::new();
    for (id, address) in (1..).zip(clients) {
        let mut command = command(id, &data.join(id.to_string()), address, peers)?;
        let child = command
            .spawn()
            .map_err(|error| format!("cannot start {command:?}: {error}"))?;
        servers.push(Server(child));
    }

    let mut connections = Vec::new();
    for address in clients {
        let retry = async {
            loop {
                match connect(address).await {
                    Ok(connection) => return connection,
                    Err(_) => tokio::time::sleep(Duration::from_millis(200)).await,
                }
            }
        };
        connections.push(tokio::time::timeout(Duration::from_secs(30), retry).await?);
    }
    Ok((servers, connections))
}

async fn connect(address: &str) -> Result<SendRequest<Bytes>> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let (sender, connection) = h2::client::handshake(stream).await?;
    tokio::spawn(connection);

    put(sender.clone(), 0).await?;
    Ok(sender)
}

/// Returns the writes per second of `client_count` clients, each with one request in flight.
async fn measure(connections: &[SendRequest<Bytes>], client_count: usize) -> Result<f64> {
    let start = Instant::now();
    let mut clients = JoinSet::<Result<usize>>::new();
    for client in 0..client_count {
        let connections = connections.to_vec();
        clients.spawn(async move {
            let mut count = 0;
            while start.elapsed() < ROUND_TIME {
                let connection = &connections[(client + count) % connections.len()];
                put(
                    connection.clone(),
                    (client + count * client_count) % KEY_COUNT,
                )
                .await?;
                count += 1;
            }
            Ok(count)
        });
    }

    let total: Result<usize> = clients.join_all().await.into_iter().sum();
    Ok(total? as f64 / start.elapsed().as_secs_f64())
}

async fn put(connection: SendRequest<Bytes>, key: usize) -> Result<()> {
    // A gRPC frame of 112 bytes, with a `PutRequest` whose key has 8 bytes and whose value has 100.
    let frame = format!("\0\0\0\0\x70\x0a\x08{key:08}\x12\x64{key:0100}");
    let request = Request::post("http://localhost/etcdserverpb.KV/Put")
        .header("content-type", "application/grpc")
        .header("te", "trailers");
    let (response, mut body) = connection
        .ready()
        .await?
        .send_request(request.body(())?, false)?;
    body.send_data(frame.into(), true)?;

    let mut response = response.await?.into_body();
    read_body(&mut response).await?;
    let trailers = response.trailers().await?.unwrap_or_default();
    if trailers
        .get("grpc-status")
        .is_none_or(|status| status != "0")
    {
        return Err(format!("a write has failed: {trailers:?}").into());
    }
    Ok(())
}

async fn read_body(body: &mut RecvStream) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while let Some(chunk) = body.data().await.transpose()? {
        body.flow_control().release_capacity(chunk.len())?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

async fn serve(id: u64, directory: &str, clients: &str, peers: &[String]) -> Result<()> {
    let replica = Replica::start(Config::member(id, directory, (1..).zip(peers))).await?;
    let listener = tokio::net::TcpListener::bind(clients).await?;
    let (stream, _) = listener.accept().await?;
    stream.set_nodelay(true)?;

    let mut connection = h2::server::handshake(stream).await?;
    let calls = tokio::spawn(async move {
        while let Some(Ok((request, response))) = connection.accept().await {
            tokio::spawn(answer(replica.clone(), request.into_body(), response));
        }
    });
    Ok(calls.await?)
}

async fn answer(
    replica: Replica<Map>,
    mut request: RecvStream,
    mut response: SendResponse<Bytes>,
) -> Result<()> {
    let frame = String::from_utf8(read_body(&mut request).await?)?;
    let key = frame[7..15].to_owned();
    let value = frame[17..].to_owned();
    replica.propose((key, value)).await?;

    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", 0.into());
    let mut body = response.send_response(Response::new(()), false)?;
    body.send_data(Bytes::from_static(&[0; 5]), false)?;
    Ok(body.send_trailers(trailers)?)
}
