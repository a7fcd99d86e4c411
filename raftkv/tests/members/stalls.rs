//! Long work on real threads, which the simulator cannot show because its steps take no time.

use std::net::TcpListener;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::host::Address;
use raftkv::cluster::Server;
use raftkv::settings::{ConsensusSettings, InitialMember, Settings};
use tokio::runtime::Builder;

use super::operator::put;

const ELECTION_TIMEOUT: Duration = Duration::from_millis(400);

/// Each of two servers has one thread, and one of them does not return from a task for three election timeouts.
#[test]
fn a_busy_leader_keeps_its_term() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let ports = [
        TcpListener::bind("127.0.0.1:0")?,
        TcpListener::bind("127.0.0.1:0")?,
    ];
    let addresses = ports.map(|port| Address::from(port.local_addr().expect("the port is bound")));
    let members = addresses.map(|address| InitialMember::new(address.port().to_string(), address));
    let mut servers = Vec::new();
    for InitialMember { name, peers, .. } in members.clone() {
        let mut settings =
            ConsensusSettings::single(name.clone(), directory.path().join(name), peers);
        (settings.initial_cluster, settings.election_timeout) =
            (members.to_vec(), ELECTION_TIMEOUT);
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?;
        servers.push((
            runtime.block_on(Server::start(&Settings::new(settings)))?,
            runtime,
        ));
    }
    let write = |(server, runtime): &(Server, tokio::runtime::Runtime)| {
        runtime.block_on(server.handle.run(put("key")))
    };
    write(&servers[0])?;
    let leader = usize::from(servers[0].0.handle.leader() != Some(servers[0].0.handle.id));
    let term = servers[leader].0.handle.term();
    let runtime = &servers[leader].1;
    runtime.block_on(runtime.spawn(async { std::thread::sleep(3 * ELECTION_TIMEOUT) }))?;
    let follower = &servers[1 - leader];
    assert_eq!(
        follower.0.handle.leader(),
        Some(servers[leader].0.handle.id)
    );
    write(follower)?;
    assert_eq!(follower.0.handle.term(), term);
    Ok(())
}
