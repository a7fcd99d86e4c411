//! Scenarios whose nodes share one simulated machine, so that they can assert on time and on elections.

use std::fmt::Display;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use mpcal_sim::simulation::{Faults, Simulation};
use tokio::sync::Notify;

/// Runs `scenario` on the machine `10.0.0.1`.
pub(crate) fn simulate<E: Display + 'static, F>(scenario: fn() -> F)
where
    F: Future<Output = Result<(), E>> + Send + 'static,
{
    simulate_seeds(1..=size("MPCAL_SIMULATIONS", 1, 20), move |_| scenario());
}

/// Runs `scenario` like [`simulate`], once with each of the `seeds`.
pub(crate) fn simulate_seeds<E: Display + 'static, F>(
    seeds: impl Iterator<Item = u64>,
    scenario: impl Fn(u64) -> F + Copy + Send + Sync + 'static,
) where
    F: Future<Output = Result<(), E>> + Send + 'static,
{
    for seed in seeds {
        let finished = Arc::new(Notify::new());
        let finish = finished.clone();
        let mut simulation = Simulation::new(seed);
        simulation.node("machine", move || {
            let finish = finish.clone();
            async move {
                Box::pin(scenario(seed))
                    .await
                    .map_err(|error| error.to_string())?;
                finish.notify_one();
                std::future::pending::<Result<(), String>>().await
            }
        });

        simulation
            .faults(Faults::none())
            .recovery_timeout(Duration::from_secs(120));
        let run = simulation.run(|_| async move {
            finished.notified().await;
            Ok::<_, String>(())
        });
        run.outcome
            .unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
    }
}

/// Returns the number in the environment variable `name`, or else the size for CI or for the nightly tests.
pub(crate) fn size(name: &str, ci: u64, nightly: u64) -> u64 {
    let default = std::env::var_os("MPCAL_NIGHTLY").map_or(ci, |_| nightly);
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}
