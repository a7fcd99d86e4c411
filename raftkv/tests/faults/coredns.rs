//! CoreDNS with its `etcd` plugin on three servers. `cargo xtask etcd-clients` runs this test.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::{DeleteRangeRequest, PutRequest};
use tokio::net::UdpSocket;

use crate::cluster::free_port;
use crate::process::{Process, in_directory};
use crate::servers::{Profile, SERVERS, Servers, System, name, others};

/// The key of the record for `www.example.test`.
const KEY: &str = "/skydns/test/example/www";
/// A DNS message that asks for the IPv4 address of `www.example.test`.
const QUERY: &[u8] = b"\x12\x34\0\0\0\x01\0\0\0\0\0\0\x03www\x07example\x04test\0\0\x01\0\x01";
/// The response code for a name that does not exist.
const NXDOMAIN: u8 = 3;

#[test]
#[ignore = "needs CoreDNS: cargo xtask etcd-clients"]
fn on_raftkv() {
    in_directory(async |directory| run(System::Raftkv, directory).await);
}

#[test]
#[ignore = "needs CoreDNS and etcd: cargo xtask etcd-clients --etcd"]
fn on_etcd() {
    in_directory(async |directory| run(System::Etcd, directory).await);
}

async fn run(system: System, directory: &Path) -> Result<()> {
    let mut servers = Servers::start(system, Profile::Quick, directory).await?;
    let port = free_port();
    let endpoints = Vec::from_iter((0..SERVERS).map(|server| servers.client_url(server))).join(" ");
    let zone = format!(
        "example.test:{port} {{\n bind 127.0.0.1\n errors\n etcd {{\n  endpoint {endpoints}\n }}\n}}\n"
    );
    fs::write(directory.join("Corefile"), zone)?;
    let _coredns = Process::spawn(
        Command::new("coredns").current_dir(directory),
        directory.join("coredns.log"),
    )?;

    // These addresses are reserved for documentation. They are only stored and served.
    publish(&mut servers, 0, port, Some(Ipv4Addr::new(192, 0, 2, 1))).await?;
    println!("CoreDNS serves a record");
    let leader = servers.leader().await.unwrap_or(0);
    servers.kill(leader);
    publish(
        &mut servers,
        others(leader)[0],
        port,
        Some(Ipv4Addr::new(192, 0, 2, 2)),
    )
    .await?;
    println!(
        "CoreDNS serves the changed record after {} was killed",
        name(leader)
    );
    publish(&mut servers, others(leader)[1], port, None).await?;
    println!("CoreDNS no longer serves the deleted record");
    Ok(())
}

/// Sets or deletes the record through `server`, and waits until CoreDNS on `port` answers accordingly.
async fn publish(
    servers: &mut Servers,
    server: usize,
    port: u16,
    address: Option<Ipv4Addr>,
) -> Result<()> {
    let mut client = KvClient::new(servers.endpoints.channels[server].clone());
    let write = async || {
        let Some(address) = address else {
            return Ok(client
                .delete_range(DeleteRangeRequest {
                    key: KEY.into(),
                    ..Default::default()
                })
                .await
                .map(drop)?);
        };
        let value = format!(r#"{{"host": "{address}"}}"#).into();
        Ok(client
            .put(PutRequest {
                key: KEY.into(),
                value,
                ..PutRequest::default()
            })
            .await
            .map(drop)?)
    };
    servers.until("the record is written", write).await?;
    let served = servers
        .until("CoreDNS answers", async || resolve(port).await)
        .await?;
    ensure!(
        served == address,
        "CoreDNS serves {served:?} instead of {address:?}"
    );
    Ok(())
}

/// Asks the DNS server on a loopback port for the record. Returns `None` if the name does not exist.
async fn resolve(port: u16) -> Result<Option<Ipv4Addr>> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let mut buffer = [0; 512];
    socket.connect((Ipv4Addr::LOCALHOST, port)).await?;
    socket.send(QUERY).await?;
    let length = socket.recv(&mut buffer).await?;
    let code = buffer[3] & 0xf;
    let answers = buffer[7];
    if code == NXDOMAIN {
        return Ok(None);
    }
    ensure!(
        code == 0 && answers == 1,
        "the response has the code {code} and {answers} answers"
    );
    // The only record ends with its address.
    Ok(Some(Ipv4Addr::from(
        *buffer[..length]
            .last_chunk::<4>()
            .context("the response is too short")?,
    )))
}
