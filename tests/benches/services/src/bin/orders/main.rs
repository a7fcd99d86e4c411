//! A benchmark of the tutorial's order store against the same service in hand-written tokio. It needs Linux.
//!
//! Usage: `orders [ENTRIES [RUNS]]`. The default is three runs with a million entries. The sides take turns, and each
//! runs as two copies of this program.
//!
//! The model and the load are the workload, so never tune them: change the compiler or the runtime instead.

mod by_hand;
mod generated;
mod load;
#[path = "../../order.rs"]
mod order;
mod pair;

use std::process::ExitCode;
use std::time::Duration;

// The model names this type.
use self::order::Order;
use self::pair::{Cost, Pair};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The named figures of one run.
type Figures = Vec<(String, f64)>;

/// The environment variable that makes this program a process of one side.
const SIDE_VARIABLE: &str = "ORDERS_SIDE";

const BY_HAND: &str = "by hand";
const RELIABLE: &str = "ReliableLink";
const DURABLE: &str = "DurableLink";
const SIDES: [&str; 3] = [BY_HAND, RELIABLE, DURABLE];

/// The number of puts before any figure is taken.
const WARM_UP: u64 = 1000;

/// The loads whose log bytes are counted. They come first, while no log is compacted.
const EARLY_LOADS: [(&str, u64, u64); 3] = [
    ("put", 256, 25_000),
    ("put-random", 256, 25_000),
    ("put-random", 1, 1000),
];

/// The time that a compaction gets to end, before memory is measured.
const SETTLING_TIME: Duration = Duration::from_secs(2);

/// The operation, the callers and the number of requests of each load that follows the filling.
const LOADS: [(&str, u64, u64); 5] = [
    ("get", 256, 200_000),
    ("get", 16, 50_000),
    ("get", 1, 10_000),
    ("put", 16, 20_000),
    ("put", 1, 4000),
];

fn main() -> Result<ExitCode> {
    match std::env::var(SIDE_VARIABLE).as_deref() {
        Ok(BY_HAND) => by_hand::main()?,
        Ok(RELIABLE) => return Ok(generated::reliable::main()),
        Ok(DURABLE) => return Ok(generated::durable::main()),
        _ => compare()?,
    }
    Ok(ExitCode::SUCCESS)
}

fn compare() -> Result<()> {
    let argument = |position: usize, default: u64, least: u64| {
        let text = std::env::args().nth(position);
        let number = text.map_or(Some(default), |text| text.parse().ok());
        let usage = "usage: orders [ENTRIES [RUNS]], with at least 200,000 entries";
        number.filter(|number| *number >= least).ok_or(usage)
    };
    let entry_count = argument(1, 1_000_000, 200_000)?;
    let run_count = argument(2, 3, 1)?;

    let mut runs: [Vec<Figures>; 3] = Default::default();
    for number in 1..=run_count {
        for (side, runs) in SIDES.into_iter().zip(&mut runs) {
            eprintln!("run {number} of {run_count}: {side}");
            runs.push(measure(&mut Pair::new(side)?, entry_count)?);
        }
    }

    println!(
        "{:<40}{BY_HAND:>12}{RELIABLE:>20}{DURABLE:>20}",
        "median (ratio)"
    );
    for (row, (name, _)) in runs[0][0].iter().enumerate() {
        let [by_hand, generated @ ..] = runs.each_ref().map(|runs| median(runs, row));
        let [reliable, durable] = generated.map(|it| format!("{it:.2} ({:.2})", it / by_hand));
        println!("{name:<40}{by_hand:>12.2}{reliable:>20}{durable:>20}");
    }
    Ok(())
}

fn median(runs: &[Figures], row: usize) -> f64 {
    let mut samples: Vec<f64> = runs.iter().map(|figures| figures[row].1).collect();
    samples.sort_by(f64::total_cmp);
    f64::midpoint(samples[(samples.len() - 1) / 2], samples[samples.len() / 2])
}

fn measure(pair: &mut Pair, entry_count: u64) -> Result<Figures> {
    pair.start()?;
    pair.load("put", 256, 0, WARM_UP)?;
    let resident_before = pair.resident_bytes()?;

    let mut stored = WARM_UP;
    let mut sizes = Figures::new();
    for (operation, callers, count) in EARLY_LOADS {
        let logged_before = pair.log_bytes()?;
        pair.load(operation, callers, stored, count)?;
        stored += count;

        let name = format!("log bytes per {operation}, {callers:>3} callers");
        sizes.push((name, (pair.log_bytes()? - logged_before) / count as f64));
    }

    let filling = pair.load("put", 256, stored, entry_count - stored)?;
    let mut figures = request_figures("put", 256, entry_count - stored, filling);
    std::thread::sleep(SETTLING_TIME);
    let resident = (pair.resident_bytes()? - resident_before) / entry_count as f64;

    stored = entry_count;
    for (operation, callers, count) in LOADS {
        let cost = pair.load(operation, callers, stored, count)?;
        figures.extend(request_figures(operation, callers, count, cost));
        if operation == "put" {
            stored += count;
        }
    }

    pair.kill();
    pair.start()?;
    pair.load("get", 1, stored, 1)?;
    let restart = pair.cpu_seconds()?;

    // The front checks each reply, so these gets test the recovery.
    pair.load("get", 256, stored, 5000)?;

    figures.sort_by(|(left, _), (right, _)| left.cmp(right));
    figures.extend(sizes);
    figures.push(("resident bytes per entry".to_owned(), resident));
    figures.push(("CPU s of a restart".to_owned(), restart));
    Ok(figures)
}

fn request_figures(operation: &str, callers: u64, count: u64, cost: Cost) -> Figures {
    let count = count as f64;
    vec![
        (
            format!("CPU µs per {operation}, {callers:>3} callers"),
            cost.cpu / count * 1e6,
        ),
        (
            format!("{operation}s a second, {callers:>3} callers"),
            count / cost.elapsed,
        ),
    ]
}
