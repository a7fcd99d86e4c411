//! The faults, and what the cluster must do while each of them lasts.
//!
//! One fault is injected at a time, but it may begin before the cluster has recovered from the previous one.

use std::env;
use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use fastrand::Rng;
use futures_util::future::select_ok;
use futures_util::{StreamExt, stream};
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::watch_client::WatchClient;
use raftkv::etcd::api::watch_request::RequestUnion;
use raftkv::etcd::api::{PutRequest, RangeRequest, WatchCreateRequest, WatchRequest};
use tokio::time::{sleep, timeout};
use tonic::Request;
use tonic::metadata::MetadataValue;

use crate::damaged_file;
use crate::servers::{OnExit, SERVERS, SPARE, Servers, System, TIMEOUT, name, others};

/// The number of faults between two calm periods. Each election restarts the time of all leases, so that none would
/// expire without those periods.
const FAULTS_PER_BURST: u64 = 4;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Kill,
    KillAll,
    Pause,
    Isolate,
    OneWayPartition,
    PartialPartition,
    FailWrites,
    ClockJump,
    MoveLeader,
    WipeDisk,
    DamageFile,
    ReplaceMember,
    AddMember,
}

impl Fault {
    const ALL: [Self; 13] = [
        Self::Kill,
        Self::KillAll,
        Self::Pause,
        Self::Isolate,
        Self::OneWayPartition,
        Self::PartialPartition,
        Self::FailWrites,
        Self::ClockJump,
        Self::MoveLeader,
        Self::WipeDisk,
        Self::DamageFile,
        Self::ReplaceMember,
        Self::AddMember,
    ];

    /// Returns `true` if the fault can be injected into `servers`.
    fn applies_to(self, servers: &Servers) -> bool {
        match self {
            Self::Kill | Self::KillAll | Self::Pause | Self::FailWrites => true,
            Self::Isolate | Self::OneWayPartition | Self::PartialPartition => true,
            Self::DamageFile => servers.system == System::Raftkv,
            Self::ClockJump => servers.clock.is_some(),
            Self::MoveLeader | Self::WipeDisk | Self::ReplaceMember | Self::AddMember => {
                servers.system != System::ClusterFile
            }
        }
    }
}

/// The source of a run's faults.
pub struct Injector {
    pub seed: u64,
    /// The number of faults injected so far.
    pub count: u64,
    goal: u64,
    start: Instant,
    limit: Duration,
    kinds: Vec<Fault>,
    /// The remaining faults of a shuffled list, so that every kind occurs once before any kind repeats.
    deck: Vec<Fault>,
    rng: Rng,
}

/// Returns the number in an environment variable, if that is set.
fn variable(name: &str) -> Result<Option<u64>> {
    let parse = |text: String| {
        text.parse()
            .with_context(|| format!("{name} must be a number, but is `{text}`"))
    };
    env::var(name).ok().map(parse).transpose()
}

impl Injector {
    /// Creates an injector from the variables `SEED`, `FAULTS`, `FAULT_KINDS` and `MINUTES`.
    pub fn from_environment(default_faults: u64, servers: &Servers) -> Result<Self> {
        let seed = variable("SEED")?.unwrap_or(1);
        let goal = variable("FAULTS")?.unwrap_or(default_faults);
        let limit = variable("MINUTES")?.map_or(Duration::MAX, |minutes| {
            Duration::from_secs(minutes.saturating_mul(60))
        });
        let mut kinds = Vec::from_iter(
            Fault::ALL
                .into_iter()
                .filter(|fault| fault.applies_to(servers)),
        );
        if let Ok(names) = env::var("FAULT_KINDS") {
            let find = |name| {
                kinds
                    .iter()
                    .copied()
                    .find(|kind| format!("{kind:?}") == name)
            };
            let found: Option<_> = names.split(',').map(find).collect();
            kinds = found.with_context(|| {
                format!("FAULT_KINDS is `{names}`, but this test has only {kinds:?}")
            })?;
        }
        Ok(Self {
            seed,
            count: 0,
            goal,
            start: Instant::now(),
            limit,
            kinds,
            deck: Vec::new(),
            rng: Rng::with_seed(seed),
        })
    }

    /// Returns `true` if all faults have been injected, or the time limit has expired.
    pub fn is_done(&self) -> bool {
        self.count >= self.goal || self.start.elapsed() >= self.limit
    }

    /// Describes how far the run has come.
    pub fn progress(&self) -> String {
        let Self {
            seed, count, goal, ..
        } = self;
        let note = if self.is_done() && count < goal {
            ", stopped by the time limit"
        } else {
            ""
        };
        format!(
            "seed {seed}, {count} of {goal} faults, {:.1} s{note}",
            self.start.elapsed().as_secs_f64()
        )
    }

    /// Injects the next fault into the leader or a random server, waits for its end, and prints it.
    pub async fn inject_next(&mut self, servers: &mut Servers) -> Result<()> {
        if self.deck.is_empty() {
            self.deck = self.kinds.clone();
            self.rng.shuffle(&mut self.deck);
        }
        let fault = self.deck.pop().expect("the deck was just refilled");
        let mut rng = self.rng.fork();
        sleep(Duration::from_millis(rng.u64(..300))).await;
        if self.count > 0 && self.count.is_multiple_of(FAULTS_PER_BURST) {
            servers.wait_until_healthy().await?;
            sleep(Duration::from_millis(rng.u64(500..3000))).await;
        }
        servers.supervise()?;
        let random = rng.usize(..SERVERS);
        let leader = servers.leader().await;
        let server = if rng.bool() {
            leader.unwrap_or(random)
        } else {
            random
        };
        self.count += 1;
        let role = if leader == Some(server) {
            " (the leader)"
        } else {
            ""
        };
        let result = inject(fault, server, servers, &mut rng).await;
        let event = result
            .with_context(|| format!("{}: {fault:?} of {}{role}", self.progress(), name(server)))?;
        println!("{}: {}{role} {event}", self.progress(), name(server));
        Ok(())
    }
}

/// Injects `fault` into `server` and ends it. Returns a description of what happened to the server.
async fn inject(
    fault: Fault,
    server: usize,
    servers: &mut Servers,
    rng: &mut Rng,
) -> Result<String> {
    let peers = others(server);
    Ok(match fault {
        Fault::Kill => {
            servers.kill(server);
            let time = hold(servers, rng).await?;
            servers.spawn(server)?;
            format!("was killed, and restarted after {time:.1?}")
        }
        Fault::KillAll => {
            (0..SERVERS).for_each(|server| servers.kill(server));
            (0..SERVERS).try_for_each(|server| servers.spawn(server))?;
            "and all others were killed and restarted".to_owned()
        }
        Fault::Pause => {
            servers.process(server).signal("STOP");
            let time = hold(servers, rng).await?;
            servers.process(server).signal("CONT");
            format!("was paused for {time:.1?}")
        }
        Fault::Isolate => format!(
            "was isolated for {:.1?}",
            isolate(server, servers, rng).await?
        ),
        Fault::OneWayPartition => {
            let is_inbound = rng.bool();
            servers.links.block(peers.iter().map(|&peer| {
                if is_inbound {
                    (peer, server)
                } else {
                    (server, peer)
                }
            }));
            let time = hold(servers, rng).await?;
            servers.links.block([]);
            format!(
                "could not {} for {time:.1?}",
                if is_inbound { "receive" } else { "send" }
            )
        }
        Fault::PartialPartition => {
            let both_ways = peers
                .iter()
                .flat_map(|&peer| [(peer, server), (server, peer)]);
            let blocked = rng.choose_multiple(both_ways, 3).split_off(rng.usize(..3));
            servers.links.block(blocked.iter().copied());
            let time = hold(servers, rng).await?;
            servers.links.block([]);
            let links: Vec<_> = blocked
                .iter()
                .map(|(from, to)| format!("{} to {}", from + 1, to + 1))
                .collect();
            format!("lost the links {} for {time:.1?}", links.join(", "))
        }
        Fault::FailWrites => {
            if !servers.process(server).set_writable(false) {
                return Ok("was spared, because `prlimit` has failed".to_owned());
            }
            servers.all[server].on_exit = OnExit::Restart;
            let time = hold(servers, rng).await?;
            servers.process(server).set_writable(true);
            format!("could not write files for {time:.1?}")
        }
        Fault::ClockJump => {
            let seconds = rng.i64(-100_000..100_000);
            fs::write(
                servers.clock.as_ref().expect("the fault applies"),
                format!("{seconds:+}"),
            )?;
            format!("and all others have clocks that are wrong by {seconds} s")
        }
        Fault::MoveLeader if servers.move_leader(server).await => "was made the leader".to_owned(),
        Fault::MoveLeader => "was asked for as the leader, without success".to_owned(),
        Fault::WipeDisk => {
            restart_without_data(server, servers).await?;
            format!(
                "lost its disk, refused to run, and {}",
                replace(server, servers, rng).await?
            )
        }
        Fault::DamageFile => {
            let damage = damaged_file::restart_with_damage(server, servers, rng).await?;
            match servers.process(server).status() {
                None => format!("recovered from {damage}"),
                Some(_) => format!(
                    "refused to run after {damage}, and {}",
                    replace(server, servers, rng).await?
                ),
            }
        }
        Fault::ReplaceMember => replace(server, servers, rng).await?,
        Fault::AddMember => {
            servers.wait_until_healthy().await?;
            let joined = join(SPARE, servers, rng).await?;
            let led = if rng.bool() && servers.move_leader(SPARE).await {
                ", led the cluster"
            } else {
                ""
            };
            hold(servers, rng).await?;
            servers.remove(SPARE).await?;
            servers.wipe(SPARE)?;
            format!(
                "and the others were joined by {}, which {joined}{led} and was removed",
                name(SPARE)
            )
        }
    })
}

/// Lets the current fault last for a random time, and returns that time. Half of the faults also last until a write has
/// succeeded, which must happen because a majority of the servers is connected.
async fn hold(servers: &mut Servers, rng: &mut Rng) -> Result<Duration> {
    let start = Instant::now();
    let time = Duration::from_millis(rng.u64(50..800));
    sleep(time).await;
    if rng.bool() {
        let channels = servers.endpoints.channels[..SERVERS].to_vec();
        let write = async || {
            let puts = channels.iter().cloned().map(|channel| {
                let put = PutRequest {
                    key: "progress".into(),
                    ..PutRequest::default()
                };
                Box::pin(async move { KvClient::new(channel).put(put).await })
            });
            Ok(select_ok(puts).await.map(drop)?)
        };
        servers
            .until("the connected majority accepts a write", write)
            .await?;
    }
    Ok(start.elapsed())
}

/// Cuts `server` off from its peers until it has ended a watch that requires a leader, and has answered a
/// serializable read. Returns the duration.
async fn isolate(server: usize, servers: &mut Servers, rng: &mut Rng) -> Result<Duration> {
    let mut client = WatchClient::new(servers.endpoints.channels[server].clone());
    let open = async || {
        let create = WatchCreateRequest {
            key: "never written".into(),
            ..WatchCreateRequest::default()
        };
        let create = WatchRequest {
            request_union: Some(RequestUnion::CreateRequest(create)),
        };
        let mut request = Request::new(stream::iter([create]).chain(stream::pending()));
        request
            .metadata_mut()
            .insert("hasleader", MetadataValue::from_static("true"));
        let mut responses = client.watch(request).await?.into_inner();
        ensure!(
            responses
                .message()
                .await?
                .is_some_and(|response| response.created),
            "the watch was not created"
        );
        Ok(responses)
    };
    let mut responses = servers
        .until("a watch that requires a leader is created", open)
        .await?;
    let start = Instant::now();
    servers.links.block(
        others(server)
            .into_iter()
            .flat_map(|peer| [(peer, server), (server, peer)]),
    );
    match timeout(TIMEOUT, responses.message()).await {
        Ok(Err(status)) if status.message() == "etcdserver: no leader" => {}
        // The server may exit because of an earlier fault.
        Ok(Err(_)) if servers.all[server].on_exit == OnExit::Restart => {}
        Ok(other) => {
            bail!("a watch that requires a leader got {other:?} instead of the error `no leader`")
        }
        Err(_) => {
            bail!("a watch that requires a leader is still open after {TIMEOUT:?} without a quorum")
        }
    }
    if servers.all[server].on_exit != OnExit::Restart {
        let mut client = KvClient::new(servers.endpoints.channels[server].clone());
        let range = RangeRequest {
            key: "progress".into(),
            serializable: true,
            ..RangeRequest::default()
        };
        let read = async || Ok(client.range(range.clone()).await?);
        servers
            .until("the isolated server answers a serializable read", read)
            .await?;
    }
    hold(servers, rng).await?;
    servers.links.block([]);
    Ok(start.elapsed())
}

/// Restarts `server` with an empty data directory. It must exit with an error instead of taking part in the cluster.
async fn restart_without_data(server: usize, servers: &mut Servers) -> Result<()> {
    servers.wait_until_healthy().await?;
    servers.wipe(server)?;
    if servers.system == System::Etcd {
        // etcd notices the loss only if it is configured to form a new cluster.
        servers.all[server].joins = None;
    }
    servers.spawn(server)?;
    servers.all[server].on_exit = OnExit::Ignore;
    let start = Instant::now();
    while servers.process(server).status().is_none() {
        ensure!(
            start.elapsed() < TIMEOUT,
            "the server still runs {TIMEOUT:?} after it has lost its disk"
        );
        servers.supervise()?;
        sleep(Duration::from_millis(25)).await;
    }
    // etcd may take itself for a member that has been removed, which is no error.
    let has_failed = servers
        .process(server)
        .status()
        .is_some_and(|status| !status.success());
    ensure!(
        has_failed || servers.system == System::Etcd,
        "the server has lost its disk, but exited with 0"
    );
    Ok(())
}

/// Removes `server` from the cluster, and adds it again with an empty data directory. Returns a description.
async fn replace(server: usize, servers: &mut Servers, rng: &mut Rng) -> Result<String> {
    for peer in others(server) {
        servers.wait_until_serving(peer).await?;
    }
    servers.remove(server).await?;
    sleep(Duration::from_millis(rng.u64(..300))).await;
    servers.wipe(server)?;
    Ok(format!(
        "was removed and {}",
        join(server, servers, rng).await?
    ))
}

/// Makes `server` a voting member. Another server may crash in the meantime. Returns a description.
async fn join(server: usize, servers: &mut Servers, rng: &mut Rng) -> Result<String> {
    let is_learner = rng.bool();
    servers.add(server, is_learner).await?;
    let mut event = format!(
        "was added as a {}",
        if is_learner { "learner" } else { "voter" }
    );
    if let Some(peer) = rng.choice(others(server)).filter(|_| rng.bool()) {
        sleep(Duration::from_millis(rng.u64(..200))).await;
        servers.spawn(peer)?;
        event += &format!(" while {} crashed", name(peer));
    }
    servers.promote(server).await?;
    Ok(event)
}
