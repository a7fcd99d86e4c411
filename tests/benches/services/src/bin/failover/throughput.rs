//! The puts a second of the generated store and of a baseline.
//!
//! In each round the systems take turns, so that a change in the machine's speed affects all. Each turn has a new cluster.

use std::net::SocketAddr;
use std::time::Duration;

use crate::Result;
use crate::arguments::Arguments;
use crate::client::HttpClient;
use crate::cluster::{Cluster, Layout, REPLICA_COUNT, System};
use crate::etcd::EtcdClient;
use crate::load::{Load, Outcome};
use crate::samples::summarize;

const WARM_UP_TIME: Duration = Duration::from_millis(300);

/// The way from the callers to the store.
#[derive(Clone, Copy)]
pub enum Route {
    /// The callers are tasks of a server.
    InProcess,
    /// The callers are clients in this process.
    Network,
}

/// The servers that take the calls.
#[derive(Clone, Copy)]
enum Placement {
    Leader,
    Follower,
    Spread,
}

impl Route {
    fn caller_count(self) -> usize {
        match self {
            Self::InProcess => 256,
            Self::Network => 100,
        }
    }

    fn baseline(self, arguments: &Arguments) -> Option<System> {
        match self {
            Self::InProcess => Some(System::ByHand),
            Self::Network => arguments.etcd.clone().map(System::Etcd),
        }
    }

    /// Returns the placements that are measured on `system`. A single front has no choice, so it is compared with the
    /// baseline's leader.
    fn placements(self, system: &System) -> &'static [Placement] {
        match self {
            _ if has_single_front(system) => &[Placement::Leader],
            Self::InProcess => &[Placement::Leader, Placement::Follower],
            Self::Network => &[Placement::Leader, Placement::Spread],
        }
    }
}

impl Placement {
    fn name(self, system: &System) -> &'static str {
        match self {
            _ if has_single_front(system) => "front",
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Spread => "spread",
        }
    }

    fn replicas(self, leader: usize) -> Vec<usize> {
        match self {
            Self::Leader => vec![leader],
            Self::Follower => vec![(leader + 1) % REPLICA_COUNT],
            Self::Spread => (0..REPLICA_COUNT).collect(),
        }
    }
}

fn has_single_front(system: &System) -> bool {
    *system == System::Generated(Layout::TwoNodes)
}

/// A system, and its puts a second in each round, for each of its placements.
struct Side {
    system: System,
    rates: [Vec<f64>; 2],
}

/// Runs all rounds, and prints a table.
pub async fn compare(route: Route, arguments: &Arguments) -> Result<()> {
    let baseline = route.baseline(arguments);
    let has_baseline = baseline.is_some();
    let generated = arguments.layouts.iter().copied().map(System::Generated);
    let mut sides = Vec::from_iter(baseline.into_iter().chain(generated).map(|system| Side {
        system,
        rates: Default::default(),
    }));

    for round in 1..=arguments.round_count {
        for side in &mut sides {
            eprintln!(
                "round {round} of {}: {}",
                arguments.round_count, side.system
            );
            let mut cluster = Cluster::start(side.system.clone())?;
            let outcome = take_turn(&mut cluster, route, arguments.duration, side).await;
            outcome.map_err(|error| cluster.explain(error))?;
        }
    }

    print_table(route, &sides, sides.first().filter(|_| has_baseline));
    Ok(())
}

/// Adds one rate to each placement of `side`.
async fn take_turn(
    cluster: &mut Cluster,
    route: Route,
    duration: Duration,
    side: &mut Side,
) -> Result<()> {
    let mut load = Load {
        caller_count: route.caller_count(),
        numbers: 0..u64::MAX,
        duration,
    };

    for (placement, rates) in route.placements(&side.system).iter().zip(&mut side.rates) {
        let leader = cluster.leader().await?;
        let replicas = placement.replicas(leader).into_iter();
        let endpoints = Vec::from_iter(replicas.map(|replica| cluster.endpoint(replica)));

        load.duration = WARM_UP_TIME;
        load.numbers.start += run(&side.system, route, &endpoints, &load).await?.put_count;

        load.duration = duration;
        let outcome = run(&side.system, route, &endpoints, &load).await?;
        load.numbers.start += outcome.put_count;
        rates.push(outcome.put_count as f64 / outcome.elapsed.as_secs_f64());

        if outcome.retry_count > 0 {
            eprintln!(
                "warning: the callers have made {} retries",
                outcome.retry_count
            );
        }
        if cluster.leader().await? != leader {
            eprintln!("warning: the leader has changed under the load");
        }
    }
    Ok(())
}

/// Runs `load`, with equally many callers for each of `endpoints`.
async fn run(
    system: &System,
    route: Route,
    endpoints: &[SocketAddr],
    load: &Load,
) -> Result<Outcome> {
    match (route, system) {
        (Route::InProcess, _) => HttpClient::connect(endpoints[0]).await?.run(load).await,
        (Route::Network, System::Generated(_) | System::ByHand) => {
            let mut clients = Vec::new();
            for endpoint in endpoints.iter().cycle().take(load.caller_count) {
                clients.push(HttpClient::connect(*endpoint).await?);
            }
            load.run(clients).await
        }
        (Route::Network, System::Etcd(_)) => {
            let mut connections = Vec::new();
            for endpoint in endpoints {
                connections.push(EtcdClient::connect(*endpoint).await?);
            }
            let clients = connections.into_iter().cycle().take(load.caller_count);
            load.run(Vec::from_iter(clients)).await
        }
    }
}

fn print_table(route: Route, sides: &[Side], baseline: Option<&Side>) {
    let callers = match route {
        Route::InProcess => "callers in a server",
        Route::Network => "network clients",
    };
    println!("\nputs a second, at {} {callers}", route.caller_count());
    println!(
        "{:<32}{:>10}{:>10}{:>14}{:>14}",
        "", "median", "worst", "median ratio", "worst ratio"
    );

    for side in sides {
        for (column, placement) in route.placements(&side.system).iter().enumerate() {
            let rates = &side.rates[column];
            let [worst, median, _] = summarize(rates);
            let name = placement.name(&side.system);
            print!("{:<22}{name:<10}{median:>10.0}{worst:>10.0}", side.system);

            // Each ratio compares two measurements of one round.
            if let Some(baseline) = baseline.filter(|it| it.system != side.system) {
                let pairs = rates.iter().zip(&baseline.rates[column]);
                let ratios = Vec::from_iter(pairs.map(|(rate, base)| rate / base));
                let [worst, median, _] = summarize(&ratios);
                print!("{median:>14.2}{worst:>14.2}");
            }
            println!();
        }
    }
}
