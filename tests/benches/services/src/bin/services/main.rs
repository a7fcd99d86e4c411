//! A benchmark of three naively written models against hand-written Rust. It needs Linux.
//!
//! Usage: `services [steps|restart] [ENTRIES]`. The default is both parts, with a million entries.
//!
//! The models are the workload, so never tune them: change the compiler or the runtime instead.

mod comparison;
mod jobs;
mod ledger;
#[path = "../../measurement.rs"]
mod measurement;
mod restart;
mod server;
mod sessions;

use tokio::runtime::Builder;

use self::measurement::Result;

fn main() -> Result<()> {
    let mut parts = vec!["steps", "restart"];
    let mut entry_count = 1_000_000;
    for argument in std::env::args().skip(1) {
        if parts.contains(&argument.as_str()) {
            parts.retain(|part| *part == argument);
        } else {
            entry_count = argument
                .parse()
                .map_err(|_| "usage: services [steps|restart] [ENTRIES]")?;
        }
    }

    if parts.contains(&"steps") {
        // With a paused clock, the workload decides when a timer fires.
        let runtime = Builder::new_current_thread()
            .enable_all()
            .start_paused(true)
            .build()?;
        runtime.block_on(steps(entry_count))?;
    }
    if parts.contains(&"restart") {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(ledger::restart(entry_count))?;
        runtime.block_on(jobs::restart(entry_count))?;
        runtime.block_on(sessions::restart(entry_count))?;
    }
    Ok(())
}

async fn steps(entry_count: usize) -> Result<()> {
    // All are filled before any is dropped, because reused memory would not count as growth.
    comparison::print_heading("resident MB");
    let ledger = ledger::fill(entry_count).await?;
    let jobs = jobs::fill(entry_count).await?;
    let sessions = sessions::fill(entry_count).await?;

    comparison::print_heading("CPU ns per step");
    let mut rows = ledger::measure(ledger, entry_count).await?;
    rows.extend(jobs::measure(jobs).await?);
    rows.extend(sessions::measure(sessions, entry_count).await?);

    comparison::print_summary(&rows);
    Ok(())
}
