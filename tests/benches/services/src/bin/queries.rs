//! A benchmark of queries against hand-written reads under a lock, and of what readers cost a step. It needs Linux.
//!
//! Usage: `queries [ENTRIES]`. The default is 100,000 entries.

#[path = "../measurement.rs"]
#[allow(dead_code, reason = "other benchmarks use the rest")]
mod measurement;

mod workflows {
    mpcal_runtime::include_model!("workflows");
}

use std::collections::{BTreeMap, HashMap};
use std::hint::black_box;
use std::sync::Mutex;
use std::time::Duration;

use mpcal_runtime::value::Str;

use self::measurement::{Result, cpu_time, key, median};
use self::workflows::TableHandle;

/// The number of samples of each figure. The implementations take turns, so that noise affects them alike.
const ROUND_COUNT: usize = 9;

/// The number of reads or steps in a sample.
const SAMPLE_SIZE: usize = 50_000;

const PAGE_SIZE: usize = 50;

#[derive(Clone)]
#[allow(dead_code, reason = "a read only copies the fields")]
struct Workflow {
    version: i64,
    owner: Str,
}

/// Returns the CPU time of `read` in nanoseconds for each of `keys`.
async fn time<T>(keys: &[Str], read: impl AsyncFn(&Str) -> T) -> f64 {
    let start = cpu_time();
    for key in keys {
        black_box(read(key).await);
    }
    (cpu_time() - start).as_nanos() as f64 / keys.len() as f64
}

/// Has a step store each of `keys`, and returns the CPU time of the whole program in nanoseconds for each.
async fn store(table: &TableHandle, keys: &[Str]) -> Result<f64> {
    let expected = table.query(|state| state.writes).await? + keys.len() as i64;
    let requests = table.requests()?;

    let start = cpu_time();
    for key in keys {
        requests.send(key.clone()).await?;
    }
    while table.query(|state| state.writes).await? < expected {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    Ok((cpu_time() - start).as_nanos() as f64 / keys.len() as f64)
}

fn sample(keys: &[Str]) -> Vec<Str> {
    let pick = |_| keys[fastrand::usize(..keys.len())].clone();
    (0..SAMPLE_SIZE).map(pick).collect()
}

async fn compare_reads(table: &TableHandle, keys: &[Str]) -> Result<()> {
    let entries = keys.iter().zip(1..).map(|(key, version)| {
        let owner = key.clone();
        (key.clone(), Workflow { version, owner })
    });
    let ordered = Mutex::new(entries.clone().collect::<BTreeMap<_, _>>());
    let hashed = Mutex::new(entries.collect::<HashMap<_, _>>());
    let stored_count = table.query(|state| state.by_key.len()).await?;
    assert_eq!(stored_count, keys.len());

    let query_one = async |key: &Str| {
        let found = table.query(|state| state.by_key.get(key).cloned()).await;
        found.expect("the node runs")
    };
    let query_page = async |key: &Str| {
        let page = table.query(|state| {
            let page = state.keys.range(key, None).take(PAGE_SIZE);
            page.cloned().collect::<Vec<_>>()
        });
        page.await.expect("the node runs")
    };
    let ordered = || ordered.lock().expect("no reader panics");
    let hashed = || hashed.lock().expect("no reader panics");
    let ordered_page = async |key: &Str| {
        let entries = ordered();
        let page = entries.range::<Str, _>(key..).take(PAGE_SIZE);
        page.map(|(key, _)| key.clone()).collect::<Vec<_>>()
    };

    let mut samples: [Vec<f64>; 6] = Default::default();
    for _ in 0..ROUND_COUNT {
        let keys = &sample(keys);
        let times = [
            time(keys, async |_| table.query(|_| ()).await).await,
            time(keys, query_one).await,
            time(keys, async |key| ordered().get(key).cloned()).await,
            time(keys, async |key| hashed().get(key).cloned()).await,
            time(keys, query_page).await,
            time(keys, ordered_page).await,
        ];
        for (samples, time) in samples.iter_mut().zip(times) {
            samples.push(time);
        }
    }

    let [empty, one, ordered, hashed, page, ordered_page] = samples.map(median);
    println!("empty query: {empty:.0} ns");
    println!(
        "one entry: {one:.0} ns, {:.2} times a BTreeMap ({ordered:.0} ns), {:.2} times a HashMap ({hashed:.0} ns)",
        one / ordered,
        one / hashed
    );
    println!(
        "page of {PAGE_SIZE}: {page:.0} ns, {:.2} times a BTreeMap ({ordered_page:.0} ns)",
        page / ordered_page
    );
    Ok(())
}

async fn print_step_cost(case: &str, table: &TableHandle, keys: &[Str]) -> Result<()> {
    let mut times = Vec::new();
    for _ in 0..ROUND_COUNT {
        times.push(store(table, &sample(keys)).await?);
    }
    println!("step with {case}: {:.0} ns", median(times));
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let argument = std::env::args().nth(1);
    let entry_count = argument.map_or(Ok(100_000), |count| count.parse())?;
    let keys: Vec<Str> = (0..entry_count).map(|number| key(number).into()).collect();

    let data = tempfile::tempdir()?;
    let deployment = workflows::deployment();
    let cluster = deployment.loopback(0)?.data(data.path());
    let running = deployment.start_all(&cluster).await?;
    let table: TableHandle = running.process(1)?;
    store(&table, &keys).await?;

    compare_reads(&table, &keys).await?;
    print_step_cost("no reader", &table, &keys).await?;

    let progress = table.progress()?;
    let mut idle = Vec::new();
    for number in entry_count..2 * entry_count {
        idle.push(progress.subscribe(key(number).into(), |_| ()).await?);
    }
    print_step_cost(&format!("{entry_count} idle subscribers"), &table, &keys).await?;
    drop(idle);

    let _variable = table.by_key()?;
    print_step_cost("a `Variable` for the map", &table, &keys).await?;
    running.shut_down().await?;
    Ok(())
}
