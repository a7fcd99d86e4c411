//! The step `kills`: kills a process of a running search, resumes the search, and compares its result.

use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::Session;
use super::network::Network;
use super::run::{Model, Outcome, Run};

/// The time in which the other processes must exit after a kill. A process that is killed before it has joined is only
/// missed after the 30 seconds for connecting.
const EXIT_LIMIT: Duration = Duration::from_secs(45);

/// Kills one process in each of `kill_count` searches.
pub(super) fn run(
    session: &Session,
    model: &Model,
    kill_count: usize,
    random: &mut fastrand::Rng,
) -> Result<()> {
    let checkpoint = session.directory.join("search.states");
    let network = Network::loopback();
    let start = |count: usize| {
        let flags = [
            "--threads",
            "1",
            "--checkpoint",
            "search.states",
            "--resume",
        ];
        Run::start(
            session,
            model,
            Some((&network, count)),
            &flags[..flags.len() - usize::from(!checkpoint.exists())],
        )
    };
    let results = |outcome: &Outcome| {
        let counts = outcome.report["error"]
            .is_null()
            .then(|| outcome.report["generated"].clone());
        (outcome.essence(), counts, outcome.report["vacuity"].clone())
    };
    let single = Run::start(session, model, None, &[])?.finish()?;
    ensure!(
        single.has_verdict(),
        "the model has no verdict on one process: {}",
        single.essence()
    );
    let mut longest_ms = (start(2)?.finish()?.seconds * 1000.0) as usize;
    let mut done = 0;
    while done < kill_count {
        // The file is missing if the last search has ended before its first checkpoint.
        let _ = fs::remove_file(&checkpoint);
        let count = random.usize(2..=4);
        let later_count = random.usize(1..=4);
        let moment = random.usize(..=longest_ms);
        let mut run = start(count)?;
        let victim = random.usize(..count);
        if run.wait_for(Duration::from_millis(moment as u64))? {
            ensure!(moment > 0, "the model is too small to be killed");
            longest_ms = moment;
            continue;
        }
        run.children[victim].kill()?;
        ensure!(
            run.wait_for(EXIT_LIMIT)?,
            "the other processes still run {EXIT_LIMIT:?} after the kill"
        );
        let killed = run.finish()?;
        if killed.has_verdict() {
            ensure!(
                results(&killed) == results(&single),
                "a false result after a kill: {}",
                killed.essence()
            );
            continue;
        }
        ensure!(
            victim == 0 || killed.codes[0] == Some(2),
            "process 0 has exited with {:?}",
            killed.codes[0]
        );
        let action = if checkpoint.exists() {
            "resumed"
        } else {
            "no checkpoint yet, restarted"
        };
        let resumed = start(later_count)?.finish()?;
        done += 1;
        let essence = resumed.essence();
        println!(
            "[{done}/{kill_count}] killed process {victim} of {count} after {moment} ms; {action} with {later_count}: {essence}"
        );
        ensure!(
            results(&resumed) == results(&single),
            "expected {:?}, found {:?}",
            results(&single),
            results(&resumed)
        );
    }
    Ok(())
}
