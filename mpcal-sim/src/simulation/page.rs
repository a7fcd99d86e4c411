//! The page of a failed simulation: repeats the run with a recorder, and writes the HTML file.

use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::{env, fs, thread};

use mpcal_view::{Outcome, OutcomeKind};
use parking_lot::Mutex;

use super::recorder::Recorder;
use super::{Run, Simulation};

/// The default number of steps that a page shows.
pub(super) const DEFAULT_STEPS: u64 = 20_000;

/// The settings of the page, and the parts of the failure report that it repeats.
pub(super) struct PageOptions {
    /// The directory of the file, or `None` for the default.
    pub(super) directory: Option<PathBuf>,
    pub(super) max_steps: u64,
    pub(super) failure: String,
    pub(super) faults: String,
    pub(super) command: String,
}

/// Repeats the run `failed` by calling `run`, writes its page, and returns the path of the file.
pub(super) fn write<T>(
    run: &impl Fn(Simulation) -> Run<T>,
    failed: &Run<T>,
    options: PageOptions,
) -> io::Result<PathBuf> {
    let PageOptions {
        directory,
        max_steps,
        failure,
        faults,
        command,
    } = options;
    let test = thread::current()
        .name()
        .filter(|name| *name != "main")
        .unwrap_or("simulation")
        .to_owned();
    let step_count = failed.trace.step_count();
    let recorder = Arc::new(Mutex::new(Recorder::new(
        &test,
        step_count.saturating_sub(max_steps),
    )));
    let mut simulation = Simulation {
        only: Some(failed.fault_indices.clone()),
        ..Simulation::new(failed.seed)
    };
    simulation.checks.recorder = Some(recorder.clone());
    if run(simulation).outcome.is_ok() {
        return Err(io::Error::other(
            "the run did not fail again, so it is not deterministic",
        ));
    }
    let mut page = recorder.lock().take_run();
    page.fact("seed", failed.seed.to_string());
    page.fact(
        "simulated time",
        format!("{:.3}s", failed.simulated.as_secs_f64()),
    );
    if step_count > max_steps {
        page.fact(
            "steps",
            format!(
                "only the last {max_steps} of {step_count}; MPCAL_SIMULATION_STEPS sets this limit"
            ),
        );
    }
    page.fact("to reproduce", command);
    let mut outcome = Outcome::new(OutcomeKind::Simulation, &failure);
    outcome.details.push(faults);
    let html = page.finish(outcome).html();

    let directory = directory.unwrap_or_else(default_directory);
    fs::create_dir_all(&directory)?;
    let package = env::var("CARGO_PKG_NAME").map_or_else(|_| String::new(), |name| name + "-");
    let name = format!("{package}{test}")
        .replace("::", "-")
        .replace(|c: char| !c.is_alphanumeric() && c != '_', "-");
    let path = directory.join(format!(
        "{}-{}.html",
        mpcal_view::abbreviate(&name, 160),
        failed.seed
    ));
    // The directory may be shared with other users, so a link that has taken the file's place must not be followed.
    let _ = fs::remove_file(&path);
    fs::File::create_new(&path)?.write_all(html.as_bytes())?;
    Ok(path)
}

/// Returns `simulations` in cargo's target directory, or the temporary directory if the program is not in one.
fn default_directory() -> PathBuf {
    let program = env::current_exe().unwrap_or_default();
    let profile = program
        .ancestors()
        .find(|directory| directory.join(".cargo-build-lock").is_file());
    profile
        .and_then(|profile| profile.parent())
        .map_or_else(env::temp_dir, |target| target.join("simulations"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_go_to_the_target_directory() {
        let directory = default_directory();

        assert!(directory.ends_with("simulations"), "{directory:?}");
        assert!(
            env::current_exe()
                .unwrap()
                .starts_with(directory.with_file_name(""))
        );
    }
}
