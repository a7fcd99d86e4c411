//! Generated deployments in the simulator: invariants over the standard macros, and rolling upgrades.

use std::future::pending;
use std::io;
use std::panic::catch_unwind;
use std::time::Duration;

use mpcal_check::Interpreted;
use mpcal_check::simulation::{
    self, Failure, Fault, Faults, Run, SimulatedCluster, Simulation, Trigger, World,
};
use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::standard::ClientHandle;
use mpcal_runtime::value::{Data, Value};
use tokio::time::sleep;

pub(crate) mod branches {
    mpcal_runtime::include_model!("branches");
}

mod branches_next {
    mpcal_runtime::include_model!("branches_next");
}

pub(crate) mod patrol {
    mpcal_runtime::include_model!("patrol");
}

const SECOND: Duration = Duration::from_secs(1);

pub(crate) fn interpreted(text: &str, configuration: &str) -> Interpreted {
    let options = Options {
        configuration: Some(Source::new("model.cfg", configuration)),
        ..Options::default()
    };
    Interpreted::new(&Compilation::new(
        Source::new("model.tla", text),
        &|_| None,
        options,
    ))
    .unwrap()
}

fn bank_model(max_orders: u32, invariants: &str) -> Interpreted {
    let configuration =
        format!("CONSTANTS MaxOrders = {max_orders} Unlucky = 13 INVARIANTS {invariants}");
    interpreted(include_str!("../../models/branches.tla"), &configuration)
}

/// Returns rates with which ten seconds see many crashes, some of them next to an `fsync`.
pub(crate) fn crashes() -> Faults {
    Faults::default()
        .with_during(10 * SECOND)
        .with_power_losses(20.0)
        .with_kills(10.0)
        .with_partitions(10.0)
        .with_ambushes(6.0)
}

/// Orders a payment from a branch of either version. Returns the branch's new balance, or `None` if it does not answer.
pub(crate) async fn pay(
    cluster: &SimulatedCluster,
    from: i64,
    to: i64,
    amount: i64,
) -> Option<i64> {
    async fn call<Order: Data>(client: ClientHandle<Order, i64>, order: Value) -> Option<i64> {
        client
            .call(Order::from_value(&order).unwrap(), SECOND / 4)
            .await
            .ok()
    }
    let order = Value::record([("amount", Value::Int(amount)), ("to", Value::Int(to))]);
    match cluster.try_process::<branches::BranchHandle>(from) {
        Some(branch) => call(branch.orders().ok()?, order).await,
        None => {
            call(
                cluster
                    .try_process::<branches_next::BranchHandle>(from)?
                    .orders()
                    .ok()?,
                order,
            )
            .await
        }
    }
}

/// Orders random payments for ten seconds, and returns the sum of the balances once all payments have arrived.
async fn pay_around(world: World, cluster: SimulatedCluster) -> Result<i64, &'static str> {
    let draw = |limit| 1 + world.random_below(limit) as i64;
    while world.elapsed() < 10 * SECOND {
        pay(&cluster, draw(3), draw(3), draw(2)).await;
        world.wait(SECOND / 5).await;
    }
    world.healed().await;
    sleep(10 * SECOND).await;
    let mut total = 0;
    for id in 1..=3 {
        total += pay(&cluster, id, id, 0)
            .await
            .ok_or("a branch does not answer")?;
    }
    Ok(total)
}

#[test]
fn money_is_conserved_on_a_durable_link() {
    let model = bank_model(1000, "Conserved NoOverdraft");
    simulation::check(2, |mut simulation| {
        let cluster = simulation.deploy(&branches::deployment());
        let run = simulation
            .faults(crashes())
            .invariants_of(&model)
            .run(|world| pay_around(world, cluster));
        assert!(
            run.outcome.as_ref().map_or(true, |total| *total == 300),
            "{:?}",
            run.outcome
        );
        run
    });
}

/// Runs the bank without faults, and returns the reason why the run fails.
fn bank_failure(model: &Interpreted, unlucky: i64) -> Failure {
    let mut simulation = Simulation::new(1);
    let cluster = simulation
        .deploy(&branches::deployment().constants(branches::Constants::for_production(unlucky)));
    simulation
        .faults(Faults::none())
        .invariants_of(model)
        .run(|world| pay_around(world, cluster))
        .outcome
        .unwrap_err()
}

#[test]
fn an_invariant_over_a_link_finds_lost_money() {
    let Failure::Invariant(name, report) = bank_failure(&bank_model(1000, "Conserved"), 2) else {
        panic!("not found")
    };
    assert_eq!(name, "Conserved");
    assert!(
        report.contains("\n    net = ") && report.contains("\n    account = "),
        "{report}"
    );
}

#[test]
fn requests_are_counted_and_replies_are_collected() {
    for invariant in ["FewOrders", "NoReceipt"] {
        let failure = bank_failure(&bank_model(1000, invariant), 13);
        assert!(
            matches!(&failure, Failure::Invariant(name, _) if name == invariant),
            "{failure}"
        );
    }
    let failure = bank_failure(&bank_model(2, "FewOrders"), 13).to_string();
    assert!(
        failure.starts_with("FewOrders reads orders, which counts the requests that remain"),
        "{failure}"
    );
}

#[test]
fn a_message_leaves_the_link_when_a_crash_undoes_its_step() {
    let model = bank_model(1000, "Conserved");
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy(&branches::deployment());
    simulation.faults(Faults::none()).invariants_of(&model);
    simulation.fault(
        SECOND,
        Fault::SlowDisk("branch-1".to_owned(), 2 * SECOND, 2 * SECOND),
    );
    simulation.fault(
        5 * SECOND / 2,
        Fault::PowerLoss("branch-1".to_owned(), SECOND),
    );
    let run = simulation.run(|world| async move {
        sleep(2 * SECOND).await;
        let order = |branch: branches::BranchHandle| {
            let cluster = &cluster;
            async move {
                assert_eq!(
                    pay(cluster, 1, 2, 7).await,
                    None,
                    "the receipt waits for the disk"
                );
                assert_eq!(branch.account().unwrap().load().balance, 100);
                pending::<()>().await;
            }
        };
        assert_eq!(
            cluster.with_process(1, order).await,
            None,
            "the crash cancels the work"
        );
        world.healed().await;
        cluster.process::<branches::BranchHandle>(1).await;
        pay(&cluster, 1, 1, 0)
            .await
            .ok_or("the branch does not answer")
    });
    assert_eq!(run.outcome, Ok(100));
}

#[test]
fn a_rolling_upgrade_adds_fields_without_losing_money() {
    let model = bank_model(1000, "Conserved");
    simulation::check(2, |mut simulation| {
        let cluster = simulation.deploy(&branches::deployment());
        simulation.upgrade_deployment(&cluster, &branches_next::deployment());
        let run = simulation
            .faults(crashes())
            .invariants_of(&model)
            .run(|world| async move {
                assert_eq!(pay_around(world, cluster.clone()).await?, 300);
                pay(&cluster, 3, 1, 0).await;
                let branch: branches_next::BranchHandle = cluster.process(1).await;
                branch
                    .account()
                    .unwrap()
                    .wait_for(|account| account.payer == 3)
                    .await;
                Ok::<_, &str>(())
            });
        let is_apart = |pair: &[simulation::Upgrade]| pair[0].at + pair[0].downtime <= pair[1].at;
        assert!(
            run.outcome.is_err()
                || run.upgrades.len() == 3 && run.upgrades.windows(2).all(is_apart)
        );
        run
    });
}

#[test]
fn an_upgrade_keeps_the_clusters_data_and_must_take_place() {
    let run = |waits: bool| {
        let mut simulation = Simulation::new(1);
        let layout = branches::deployment()
            .loopback(7000)
            .unwrap()
            .data("elsewhere");
        let cluster = simulation.deploy_cluster(&branches::deployment(), &layout);
        simulation.upgrade_deployment(&cluster, &branches::deployment());
        let workload = |world: World| async move {
            if waits {
                let paid = pay(&cluster, 1, 2, 1).await;
                world.healed().await;
                cluster.process::<branches::BranchHandle>(1).await;
                assert_eq!((paid, pay(&cluster, 1, 1, 0).await), (Some(99), Some(99)));
            }
            io::Result::Ok(())
        };
        simulation.faults(Faults::none()).run(workload).outcome
    };
    assert_eq!(run(true), Ok(()));
    assert!(
        matches!(run(false), Err(Failure::Unchecked(message)) if message.contains("before branch-"))
    );
}

#[test]
fn an_upgrade_to_other_archetypes_cannot_be_checked() {
    let model = bank_model(1000, "Conserved");
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy(&branches::deployment());
    let other = patrol::deployment().call_archive(|_| async { Ok(true) });
    let mut layout = other.loopback(7100).unwrap().data("patrol");
    layout.settings.is_new = true;
    simulation.upgrade_at(SECOND, "branch-3", move || other.run_node(&layout, "guard"));
    let run = simulation
        .faults(Faults::none())
        .invariants_of(&model)
        .run(|_| async move {
            pay(&cluster, 1, 2, 1).await;
            sleep(2 * SECOND).await;
            io::Result::Ok(())
        });
    assert!(
        matches!(run.outcome, Err(Failure::Unchecked(message)) if message.contains("runs no archetype"))
    );
}

fn patrol(invariants: &str, seed: u64) -> Run<()> {
    let model = interpreted(
        include_str!("../../models/patrol.tla"),
        &format!("INVARIANTS {invariants}"),
    );
    let deployment = patrol::deployment().call_archive(|_| async { Ok(true) });
    let mut simulation = Simulation::new(seed);
    simulation.deploy_cluster(
        &deployment,
        &deployment
            .loopback(7000)
            .unwrap()
            .timer("timer", SECOND / 5),
    );
    simulation
        .faults(crashes())
        .fault(5 * SECOND, Fault::Kill("guard".to_owned(), SECOND));
    simulation.invariants_of(&model).run(|world| async move {
        world.healed().await;
        sleep(3 * SECOND).await;
        io::Result::Ok(())
    })
}

#[test]
fn a_lossy_link_and_a_call_are_followed_across_losses_and_crashes() {
    for seed in 1..=2 {
        assert_eq!(
            patrol("InTransitIsNew CallsWhileFiling TimerIsStateless", seed).outcome,
            Ok(()),
            "seed {seed}"
        );
    }
}

#[test]
fn each_standard_macro_changes_its_variable() {
    for invariant in [
        "NothingInTransit",
        "NeverCalls",
        "NeverGranted",
        "NeverDown",
    ] {
        let outcome = patrol(invariant, 1).outcome;
        assert!(
            matches!(&outcome, Err(Failure::Invariant(name, _)) if name == invariant),
            "{invariant}: {outcome:?}"
        );
    }
}

#[test]
fn an_invariant_over_a_budget_fails_the_run() {
    let Err(Failure::Unchecked(message)) = patrol("HasBudget", 1).outcome else {
        panic!("the budget has a value")
    };
    assert!(
        message.starts_with(
            "HasBudget reads faults, which only the mapping macro `LossyLink` changes"
        ),
        "{message}"
    );
}

#[test]
fn shrinking_keeps_only_the_upgrade_that_fails() {
    let panic = catch_unwind(|| {
        simulation::check(1, |mut simulation| {
            for name in ["a", "b", "c"] {
                simulation.node(name, pending::<Result<(), &str>>);
                simulation.upgrade(name, move || async move {
                    if name == "b" {
                        Err("bad release")
                    } else {
                        pending().await
                    }
                });
            }
            simulation.run(|world| async move {
                world.healed().await;
                sleep(SECOND).await;
                io::Result::Ok(())
            })
        })
    });
    let report = *panic.unwrap_err().downcast::<String>().unwrap();
    let plan: Vec<_> = report
        .lines()
        .skip_while(|line| *line != "fault plan after shrinking:")
        .collect();
    assert!(
        plan.len() == 3 && plan[1].contains("s  b is upgraded to version 2 and restarts after"),
        "{report}"
    );
}

#[test]
fn an_ambush_with_a_count_of_zero_hits_nothing() {
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy(&branches::deployment());
    simulation.faults(Faults::none()).fault(
        Duration::ZERO,
        Fault::Ambush(Trigger::AfterFlush, 0, 5 * SECOND),
    );
    let run = simulation.run(|_| async move {
        sleep(SECOND).await;
        pay(&cluster, 1, 2, 1)
            .await
            .ok_or("the branch does not answer")
    });
    assert_eq!(run.outcome, Ok(99));
}

#[test]
fn invariants_that_omit_shards_are_reported() {
    let scenario = || {
        let mut layout = branches::deployment().loopback(7000).unwrap();
        layout.settings.shards = 2;
        let mut simulation = Simulation::new(1);
        let cluster = simulation.deploy_cluster(&branches::deployment(), &layout);
        simulation
            .faults(Faults::none())
            .invariants_of(&bank_model(1000, "Conserved"));
        simulation
            .run(|world| pay_around(world, cluster))
            .outcome
            .unwrap();
    };
    crate::warnings::check_stderr(scenario, |text| {
        assert!(text.contains("only in shard 0"), "{text}");
    });
}
