//! Replicated nodes with TLS, open sets, terminating processes and unpaired queues, and the starts that they refuse.
//!
//! The nodes run on the simulator's clock, network and disk. `mpcal-raft` has the tests of random faults and of fencing.

use std::any::Any;
use std::future::pending;
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::future::{join, join_all};
use mpcal_runtime::deploy::{Cluster, Member, RunningCluster, RunningNode};
use mpcal_runtime::host::{Address, sleep, timeout};
use mpcal_runtime::resource::Tls;
use mpcal_runtime::value::Value;
use rcgen::CertificateParams;
use tempfile::TempDir;

use crate::durable_replication::warnings_of;
use crate::initial_values::{lobby, rally};
use crate::lost_disks::stamps::{self, Constants, IssuerHandle, KeeperHandle};
use crate::network::tls::Authority;
use crate::open_sets::tenure;

const TICK: Duration = Duration::from_millis(20);
const SECOND: Duration = Duration::from_secs(1);

/// The limit of each test, in simulated time.
const LIMIT: Duration = Duration::from_secs(30);

/// The name of the node that runs both processes of `stamps`.
const OFFICE: &str = "office";

fn simulate(test: impl Future<Output = Result<()>>) {
    warnings_of(async {
        let outcome = timeout(LIMIT, Box::pin(test)).await;
        outcome.context("the test has exceeded its time limit")?
    });
}

fn deployment() -> stamps::Deployment {
    stamps::deployment().replicate(mpcal_raft::replication())
}

/// Returns a cluster of `stamps` whose only node is `name`.
fn plain(name: &str) -> Cluster<Constants> {
    let cluster = deployment().loopback(7000).unwrap();
    cluster.colocate(name, [1_i64, 2])
}

fn replicated(name: &str) -> Cluster<Constants> {
    plain(name).replicate(name, 3)
}

/// Takes the replicas of the node `name` out of `running`.
fn take_replicas<C: Any + Send + Sync>(
    running: &mut RunningCluster<C>,
    name: &str,
) -> Result<Vec<RunningNode<C>>> {
    let node = running.cluster().nodes.iter().find(|it| it.name == name);
    let names = node.context("no such node")?.replica_names();
    names.iter().map(|name| Ok(running.take(name)?)).collect()
}

/// Waits until one of the `replicas` leads, and returns its position.
async fn leader<C: Any + Send + Sync>(replicas: &[RunningNode<C>]) -> usize {
    loop {
        if let Some(position) = replicas.iter().position(|it| it.is_leader()) {
            return position;
        }
        sleep(TICK).await;
    }
}

async fn kill_leader<C: Any + Send + Sync>(replicas: &mut Vec<RunningNode<C>>) {
    let position = leader(replicas).await;
    drop(replicas.remove(position));
}

/// Starts `cluster`, issues one number, and stops it. Returns that number.
async fn issue_once(cluster: &Cluster<Constants>) -> Result<i64> {
    let running = deployment().start_all(cluster).await?;
    let requests = running.process::<IssuerHandle>(1)?.requests()?;
    let number = requests.call(1, LIMIT).await?;

    running.shut_down().await?;
    sleep(SECOND).await;
    Ok(number)
}

/// Returns the first error of a node of `cluster`. A replica examines its data only after it has started.
async fn refusal(cluster: &Cluster<Constants>) -> Result<String> {
    let outcome = async { deployment().start_all(cluster).await?.join().await }.await;
    sleep(SECOND).await;
    Ok(outcome.err().context("no node has failed")?.to_string())
}

/// Returns credentials that are valid only for the IP address `host`, and the directory of their files.
fn credentials(authority: &Authority, host: &str) -> Result<(Tls, TempDir)> {
    let directory = TempDir::new()?;
    let names = CertificateParams::new([host.to_owned()])?.subject_alt_names;
    authority.issue(&directory, |parameters| {
        parameters.subject_alt_names = names;
    });

    // All nodes share one simulated machine, so their connections do not come from their own hosts.
    let [authority, certificate, key] =
        ["ca.pem", "node.pem", "node.key"].map(|file| directory.path().join(file));
    let tls = Tls::per_host(authority, certificate, key)?.any_client_address();
    Ok((tls, directory))
}

#[test]
fn each_replica_has_a_certificate_for_its_own_host() {
    simulate(async {
        let hosts = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];
        let addresses = hosts.map(|host| format!("{host}:7100").parse::<Address>().unwrap());
        let mut cluster = deployment().loopback(7000)?;
        cluster.nodes[1].address = Address::of_replicas(addresses);

        let authority = Authority::new();
        let mut directories = Vec::new();
        let mut start = async |name: &str, host: &str| -> Result<RunningNode<Constants>> {
            let (tls, directory) = credentials(&authority, host)?;
            directories.push(directory);

            let mut own = cluster.clone();
            own.settings.mailboxes.tls = Some(tls);
            Ok(deployment().start(&own, name).await?)
        };

        let mut keepers = Vec::new();
        for (name, host) in ["keeper.1", "keeper.2", "keeper.3"].into_iter().zip(hosts) {
            keepers.push(start(name, host).await?);
        }
        let issuer = start("issuer", "127.0.0.1").await?;
        let requests = issuer.process::<IssuerHandle>(1)?.requests()?;

        // The issuer's message and a follower's query both have to reach the leader.
        let file = async |keepers: &[RunningNode<Constants>], count: usize| -> Result<()> {
            let follower = &keepers[(leader(keepers).await + 1) % keepers.len()];
            let keeper = follower.process::<KeeperHandle>(2)?;

            requests.call(1, LIMIT).await?;
            while keeper.query(|state| state.filed.len()).await? != count {
                sleep(TICK).await;
            }
            Ok(())
        };

        file(&keepers, 1).await?;
        kill_leader(&mut keepers).await;
        file(&keepers, 2).await
    });
}

/// Waits until the members that the leader of the `hubs` knows are `ids`.
async fn has_members(hubs: &[RunningNode<tenure::Constants>], ids: &[i64]) {
    let ids = Vec::from_iter(ids.iter().copied().map(Value::Int));
    while hubs[leader(hubs).await].members() != ids {
        sleep(TICK).await;
    }
}

#[test]
fn members_join_a_replicated_node_before_and_after_a_failover() {
    simulate(async {
        let deployment = tenure::deployment().replicate(mpcal_raft::replication());
        let mut cluster = deployment.loopback(7000)?.replicate("hub", 3);
        cluster.nodes.truncate(1);
        let mut running = deployment.start_all(&cluster).await?;
        let mut hubs = take_replicas(&mut running, "hub")?;

        let admit = async |id: i64, disk: &str| {
            let member = Member::new(cluster.nodes[0].address.clone(), id);
            let found = deployment.discover(&member).await?.data(disk);
            deployment.start(&found, &found.nodes[0].name).await
        };

        leader(&hubs).await;
        admit(4, "old").await?.shut_down().await?;
        let _early = admit(5, "early").await?;
        has_members(&hubs, &[5]).await;

        kill_leader(&mut hubs).await;
        has_members(&hubs, &[5]).await;
        let _late = admit(6, "late").await?;
        has_members(&hubs, &[5, 6]).await;

        // Member 4 left before the failover, so the successor knows its disk only from the replicated log.
        let wiped = async { admit(4, "new").await?.shut_down().await }.await;
        let error = wiped.unwrap_err().to_string();
        assert!(error.contains("4 has run with another log"), "{error}");

        // Each step of the hub receives a member's report.
        sleep(SECOND).await;
        let position = leader(&hubs).await;
        let counters = hubs.remove(position).shut_down().await?;
        assert!(counters.commits > 0, "{counters:?}");
        Ok(())
    });
}

#[test]
fn all_replicas_end_once_the_processes_have_terminated() {
    simulate(async {
        let deployment = rally::deployment().replicate(mpcal_raft::replication());
        let cluster = deployment.loopback(7000)?;
        let name = cluster.node_of(2_i64)?.to_owned();
        let mut running = deployment.start_all(&cluster.replicate(&name, 3)).await?;
        let mut replicas = take_replicas(&mut running, &name)?;

        let runs = replicas.iter_mut().map(|it| it.run_until(pending()));
        let (outcomes, others) = join(join_all(runs), running.join()).await;
        others?;

        // The runner's label is not durable, so a successor would take its step again.
        let mut commits = Vec::new();
        for outcome in outcomes {
            commits.push(outcome?.commits);
        }
        commits.sort_unstable();
        assert_eq!(commits, [0, 0, 1]);
        Ok(())
    });
}

#[test]
fn an_unpaired_reply_goes_to_the_replica_that_submitted_the_request() {
    simulate(async {
        let deployment = deployment().unpair_requests();
        let running = deployment.start_all(&replicated(OFFICE)).await?;

        // With two rounds, the leader submits a request after a follower, whichever replica leads.
        let replicas = running.nodes().iter().cycle();
        for (number, replica) in (1..=6).zip(replicas) {
            let issuer = replica.process::<IssuerHandle>(1)?;
            issuer.requests_sender()?.send(1).await;
            assert_eq!(issuer.issued()?.receive().await, number);
        }
        Ok(())
    });
}

#[test]
fn all_replicas_exit_if_their_program_refuses_the_log() {
    simulate(async {
        let cluster = replicated(OFFICE);
        assert_eq!(issue_once(&cluster).await?, 1);

        let mut unfit = cluster.clone();
        unfit.settings.log.schema = 1;
        let mut running = deployment().start_all(&unfit).await?;

        // Each replica is dropped as it fails, as its process would exit.
        let replicas = take_replicas(&mut running, OFFICE)?.into_iter();
        let runs = replicas.map(|mut it| async move { it.run_until(pending()).await });
        for outcome in join_all(runs).await {
            let error = outcome.unwrap_err().to_string();
            assert!(error.contains("has schema number 0, not 1"), "{error}");
        }

        sleep(SECOND).await;
        assert_eq!(issue_once(&cluster).await?, 2);
        Ok(())
    });
}

#[test]
fn a_model_without_durable_state_is_refused() {
    simulate(async {
        let deployment = lobby::deployment().replicate(mpcal_raft::replication());
        let cluster = deployment.loopback(7000)?.replicate("host", 3);

        let outcome = deployment.start_all(&cluster).await.map(drop);
        let error = outcome.unwrap_err().to_string();
        assert!(error.contains("the model has no durable state"), "{error}");
        Ok(())
    });
}

#[test]
fn a_renamed_node_is_refused_beside_its_old_log() {
    simulate(async {
        issue_once(&plain(OFFICE)).await?;

        let error = refusal(&replicated("bureau")).await?;
        assert!(error.contains("office.wal: a renamed node"), "{error}");
        assert_eq!(issue_once(&plain(OFFICE)).await?, 2);
        Ok(())
    });
}

#[test]
fn a_renamed_node_is_refused_beside_its_old_replicas() {
    simulate(async {
        issue_once(&replicated(OFFICE)).await?;

        // The plain node comes first, because the directories of refused replicas would give it another error.
        for renamed in [plain("bureau"), replicated("bureau")] {
            let error = refusal(&renamed).await?;
            assert!(error.contains("office@"), "{error}");
            assert!(error.contains("name it `office` again"), "{error}");
        }
        assert_eq!(issue_once(&replicated(OFFICE)).await?, 2);
        Ok(())
    });
}

#[test]
fn a_converted_node_does_not_start_without_its_replicas() {
    simulate(async {
        assert_eq!(issue_once(&plain(OFFICE)).await?, 1);
        assert_eq!(issue_once(&replicated(OFFICE)).await?, 2);

        let error = refusal(&plain(OFFICE)).await?;
        assert!(error.contains("the node `office` is replicated"), "{error}");
        assert_eq!(issue_once(&replicated(OFFICE)).await?, 3);
        Ok(())
    });
}

/// Checks the error of a cluster file that has `top` on line 1, and its only node's `keys` from line 5 on.
fn check_file(top: &str, keys: &str, line: usize, expected: &str) {
    let text = format!("{top}\n[[node]]\nname = 'office'\nprocesses = [1, 2]\n{keys}");
    let error = deployment().parse(&text, "c.toml").unwrap_err().to_string();
    assert!(error.contains(&format!("c.toml:{line}:")), "{error}");
    assert!(error.contains(expected), "{error}");
}

#[test]
fn a_wrong_list_of_replicas_is_an_error_with_its_line() {
    for (keys, expected) in [
        (
            "address = 'a:1'\nreplicas = ['a:1', 'b:1', 'c:1']",
            "a node with `replicas` has no `address`",
        ),
        ("replicas = []", "list 3 to 9 replicas"),
        ("replicas = ['a:1', 'b:1']", "3 to 9 replicas, and has 2"),
        ("replicas = ['a:1', 'b:1', 'c']", "invalid address `c`"),
        (
            "replicas = ['a:1', 'b:1', 7]",
            "expected an address or a table, found 7",
        ),
        ("replicas = ['a:1', 'b:1', {}]", "missing field `address`"),
        (
            "replicas = ['a:1', 'b:1', { address = 'c:1', port = 1 }]",
            "unknown field `port`",
        ),
        ("replicas = ['a:1', 'b:1', 'a:1']", "both have the address"),
    ] {
        check_file("", keys, 5, expected);
    }
}

#[test]
fn a_wrong_election_timeout_is_an_error_with_its_line() {
    for (value, expected) in [
        ("9ms", "must be from 10 ms to 60 s"),
        ("61s", "must be from 10 ms to 60 s"),
        ("soon", "expected a duration"),
    ] {
        let top = format!("election_timeout = '{value}'");
        check_file(&top, "replicas = ['a:1', 'b:1', 'c:1']", 1, expected);
    }
}
