//! A `with` skips its blocked elements, stays fair, and misses no wake-up.

use std::sync::Arc;
use std::time::Duration;

use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::resource::{Family, Input, InputSender, Output, OutputReceiver, input, output};
use mpcal_runtime::standard::{CallConfig, Countdown, Service};
use mpcal_runtime::{Archetype, Driver, Progress};
use tokio::time::{sleep, timeout};

use self::watchers::{
    Constants, Dispatcher, DispatcherParameters, Poller, PollerParameters, Sleeper,
    SleeperParameters,
};

mod watchers {
    mpcal_runtime::include_model!("watchers");
}

impl watchers::Reports for Output<i64> {}

/// A process of the model, with the other ends of its channels.
struct Process<A: Archetype> {
    driver: Driver<A>,
    orders: InputSender<i64>,
    ended: OutputReceiver<i64>,
}

impl<A: Archetype> Process<A> {
    fn new(make: impl FnOnce(&Arc<Constants>, Input<i64>, Output<i64>) -> A) -> Self {
        let (orders, requests) = input(1);
        let (replies, ended) = output(1000);
        let driver = Driver::new(make(&Arc::new(Constants::checked()), requests, replies));
        Self {
            driver,
            orders,
            ended,
        }
    }

    /// Submits the orders, and runs the process until it blocks after each.
    async fn order(&mut self, orders: impl IntoIterator<Item = i64>) {
        for order in orders {
            self.orders.send(order).await;
            while self.driver.step().await.unwrap() == Progress::Committed {}
        }
    }

    /// Runs the process for some time, and returns its replies. Only its resources wake it meanwhile.
    async fn run_for(&mut self, duration: Duration) -> Vec<i64> {
        // A paused clock advances only when the process sleeps.
        let outcome = timeout(duration + Duration::from_millis(100), self.driver.run()).await;
        assert!(outcome.is_err(), "{outcome:?}");
        std::iter::from_fn(|| self.ended.try_receive()).collect()
    }

    #[track_caller]
    fn assert_few_retries(&self) {
        let counters = self.driver.counters();
        assert!(counters.retries < 6 * counters.commits, "{counters:?}");
    }
}

fn seconds(count: i64) -> Duration {
    Duration::from_secs(count.unsigned_abs())
}

fn timers(duration: impl Fn(i64) -> i64) -> Family<i64, Countdown> {
    (1..1100)
        .map(|job| (job, Countdown::new(seconds(duration(job)))))
        .collect()
}

fn sleeper(due: Family<i64, Countdown>) -> Process<Sleeper> {
    Process::new(|constants, orders, ended| {
        Sleeper::new(1, constants, SleeperParameters { orders, ended, due }).unwrap()
    })
}

#[tokio::test(start_paused = true)]
async fn adding_cancelling_and_firing_a_timer_tries_no_other() {
    let mut process = sleeper(timers(|job| 301 - job));
    process.order(1..=300).await;
    process.order(-200..=-101).await;
    process.order([150]).await;

    let expected: Vec<_> = (1..=100).chain([150]).chain(201..=300).rev().collect();
    assert_eq!(process.run_for(seconds(300)).await, expected);
    process.assert_few_retries();
}

#[tokio::test(start_paused = true)]
async fn a_restarted_timer_is_awaited_again() {
    let mut process = sleeper(timers(|job| if job == 7 { 10 } else { 100 }));
    process.order(1..=20).await;
    assert!(process.run_for(seconds(6)).await.is_empty());

    process.order([7]).await;
    assert!(process.run_for(seconds(6)).await.is_empty());
    assert_eq!(process.run_for(seconds(6)).await, [7]);
}

#[tokio::test(start_paused = true)]
async fn one_statement_waits_for_the_sets_of_all_its_paths() {
    for first in [7, 1007] {
        let mut process = sleeper(timers(|job| if job == first { 1 } else { 100 }));
        process.order((1..=20).chain(1001..=1020)).await;
        assert_eq!(process.run_for(seconds(2)).await, [first]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_is_woken_by_its_call_its_timer_or_its_entry() {
    let mut config = CallConfig::default();
    config.concurrency = 1000;
    config.timeout = seconds(1000);
    let service = Service::new(&config, |job: i64| async move {
        sleep(seconds(2 * job)).await;
        std::io::Result::Ok(job)
    });
    let mut process = Process::new(|constants, orders, ended| {
        let due = timers(|job| if job == 99 { 3 } else { 1000 });
        let work = service.caller();
        Dispatcher::new(
            2,
            constants,
            DispatcherParameters {
                orders,
                ended,
                due,
                work,
            },
        )
        .unwrap()
    });

    process.order((1..=300).chain([-3])).await;
    assert_eq!(process.run_for(seconds(8)).await, [1, -99, 2, 4]);

    process.order([-3]).await;
    assert_eq!(process.run_for(seconds(2)).await, [3, 5]);
    process.assert_few_retries();
}

fn poller() -> Process<Poller> {
    Process::new(|constants, orders, ended| {
        Poller::new(3, constants, PollerParameters { orders, ended }).unwrap()
    })
}

#[tokio::test(start_paused = true)]
async fn enabled_elements_take_turns_while_the_range_changes() {
    let mut process = poller();

    // The range gains 300 during a turn, so that element waits for the next.
    process
        .order([250, 250, 250, 250, 150, 150, 350, 350, 350, 350, 350, 350])
        .await;

    assert_eq!(
        process.run_for(seconds(1)).await,
        [2, 100, 200, 2, 100, 2, 100, 200, 2, 100, 200, 300]
    );
    process.assert_few_retries();
}

#[tokio::test(start_paused = true)]
async fn a_range_is_not_built() {
    let mut process = poller();
    process.order([4_000_000_000]).await;
    assert_eq!(process.run_for(seconds(1)).await, [2]);
}

#[test]
fn a_choice_is_stated_as_a_scan_unless_it_skips() {
    let cases = [
        (r"with (x \in s) await due[x]", true),
        (r"with (x \in DOMAIN f) await f[x] > 5 /\ due[f[x]]", true),
        (r"with (x \in DOMAIN q) await q[x] > 5", false),
        (r"with (x \in DOMAIN f) await f[x] \notin DOMAIN f", false),
        (r"with (x \in s) await \E d \in {2, 3} : x % d = 0", false),
        (r"with (x \in s) await due[f[x]]", false),
        (r"with (x \in s) await ~due[x]", false),
        (r"with (x \in s) { assert x > 0; await due[x] }", false),
        (r"with (x \in s) if (f[x] > 0) await due[x]", false),
    ];

    for (statement, skips) in cases {
        let text = format!(
            "---- MODULE M ----
            EXTENDS Integers, Sequences, TLC
            (* --mpcal M {{
              import Timer;
              archetype A(ref due[_]) variables q = Append(<<>>, 1), f = 0 :> 0, s = {{1}}; {{ wait: {statement}; }}
              variables due = [x \\in 0..1 |-> FALSE];
              process (a = 1) == instance A(ref due[_]) mapping due[_] via Timer;
            }} *)
            ===="
        );
        let compilation =
            Compilation::new(Source::new("M.tla", text), &|_| None, Options::default());

        assert_eq!(
            compilation.rust().unwrap().contains("pick_ready"),
            skips,
            "{statement}"
        );
        assert_eq!(
            compilation.label_costs()[0].2 == "O(1)",
            skips,
            "{statement}"
        );
    }
}
