//! The steps `memory` and `speed`. A different result fails a step, and a missed target is only reported.

use anyhow::{ensure, Result};

use super::network::Network;
use super::run::{Model, Outcome, Run};
use super::Session;

/// A memory budget that no search reaches, which turns spilling off.
const NO_SPILLING: &str = "1000TB";

/// Runs an ordinary search with `threads` threads, and one on `count` processes with one thread each.
fn both(session: &Session, model: &Model, threads: &str, count: usize) -> Result<[Outcome; 2]> {
    let single = Run::start(
        session,
        model,
        None,
        &["--memory", NO_SPILLING, "--threads", threads],
    )?
    .finish()?;
    let network = Network::loopback();
    let cluster = Some((&network, count));
    let several = Run::start(
        session,
        model,
        cluster,
        &["--memory", NO_SPILLING, "--threads", "1"],
    )?
    .finish()?;
    let [expected, found] = [&single, &several].map(Outcome::essence);
    ensure!(
        single.has_verdict() && found == expected,
        "one process: {expected}; {count} processes: {found}"
    );
    println!(
        "{expected}: {:.1} s on one process, {:.1} s on {count}",
        single.seconds, several.seconds
    );
    Ok([single, several])
}

fn print_traffic(outcome: &Outcome) {
    let per_state = |pointer| outcome.number(pointer) / outcome.number("/distinct");
    println!(
        "per distinct state: {:.2} generated, {:.2} sent, {:.1} bytes sent, {:.1} bytes in the visited set; {} rounds",
        per_state("/generated"),
        per_state("/cluster/sent_states"),
        per_state("/cluster/sent_bytes"),
        per_state("/cluster/visited_bytes"),
        outcome.number("/cluster/rounds"),
    );
}

pub(super) fn memory(session: &Session, model: &Model, count: usize) -> Result<()> {
    let [single, several] = both(session, model, "1", count)?;
    print_traffic(&several);
    let one = single.peaks[0];
    let largest = several.peaks.iter().copied().max().unwrap_or(0);
    ensure!(
        one > 0,
        "cannot measure memory: the search is too short, or there is no /proc"
    );
    let mebibytes: Vec<_> = several.peaks.iter().map(|bytes| bytes >> 20).collect();
    println!(
        "peak resident memory: {} MiB for one process, {mebibytes:?} MiB for {count}",
        one >> 20
    );
    let share = 100.0 * largest as f64 / one as f64;
    println!("the largest needs {share:.1} % of one's memory (target for 4 processes and 10^8 states: at most 35 %)");
    Ok(())
}

pub(super) fn speed(session: &Session, model: &Model, repetitions: usize) -> Result<()> {
    let mut shares = Vec::new();
    for repetition in 1..=repetitions.max(1) {
        let [single, several] = both(session, model, "2", 2)?;
        shares.push(100.0 * single.seconds / several.seconds);
        if repetition == 1 {
            print_traffic(&several);
        }
    }
    shares.sort_by(f64::total_cmp);
    let worst = shares[0];
    let median = shares[shares.len() / 2];
    let best = shares[shares.len() - 1];
    println!("two processes have {median:.0} % of the speed of two threads ({worst:.0} to {best:.0} %; target: 60 %)");
    Ok(())
}
