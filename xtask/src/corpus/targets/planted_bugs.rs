//! The step `planted-bugs`: simulates raftkv's model without constraints, with bugs from `raftkv/docs/model.md`.

use std::fs;

use anyhow::{Result, ensure};

use super::model::{Model, read_lossy};
use super::session::{Row, Session, print_list};
use super::simulation::Simulation;
use crate::compare_tlc::median;
use crate::repository::{copy_libraries, root};

const TARGET_SECONDS: u64 = 60;
const FIVE_SERVERS: &str = "servers5";
const CONFIGURATIONS: [&str; 2] = ["servers3", FIVE_SERVERS];

/// A replacement in `Raft.tla`.
struct Bug {
    name: &'static str,
    from: &'static str,
    to: &'static str,
}

const BUGS: [Bug; 3] = [
    Bug {
        name: "vote-forgotten",
        from: "await crash;",
        to: "await crash; vote := Nobody;",
    },
    Bug {
        name: "old-term-committed",
        from: r"index > commit /\ TermAt(snapshot, all, index) = term",
        to: "index > commit",
    },
    Bug {
        name: "unconfirmed-read",
        from: ">= read.round",
        to: ">= 0",
    },
];

impl Bug {
    /// Writes a copy of the model with this bug into the scratch directory.
    fn plant(&self, session: &Session<'_>, configuration: &str) -> Result<Model> {
        let name = format!("{}-{configuration}", self.name);
        let model = copy_raftkv(session, configuration, &name)?;
        let path = model.directory.join("Raft.tla");

        let text = read_lossy(&path)?;
        ensure!(
            text.contains(self.from),
            "cannot plant {name}: Raft.tla does not contain `{}`",
            self.from
        );

        fs::write(path, text.replacen(self.from, self.to, 1))?;
        Ok(model)
    }
}

fn copy_raftkv(session: &Session<'_>, configuration: &str, name: &str) -> Result<Model> {
    let model = Model {
        directory: root().join("raftkv"),
        module: "raftkv.tla".into(),
        configuration: format!("simulation/{configuration}.cfg").into(),
        ..Model::default()
    };
    let copy = session.copy_model(&model, name)?;
    copy_libraries(&copy.directory.join(&copy.module))?;
    Ok(copy)
}

pub(super) fn run(session: &Session<'_>) -> Result<Vec<Row>> {
    let limit = session.limit(TARGET_SECONDS);
    let mut mutants = Vec::new();
    for configuration in CONFIGURATIONS {
        for bug in &BUGS {
            mutants.push(bug.plant(session, configuration)?);
        }
    }
    session.select(&mut mutants, |model| &model.name)?;

    let mut failures = Vec::new();
    let mut rate_row = None;
    for configuration in CONFIGURATIONS {
        if !mutants
            .iter()
            .any(|model| model.name.ends_with(configuration))
        {
            continue;
        }

        let original = copy_raftkv(session, configuration, configuration)?;
        let control = Simulation::ours(&session.checkers, &original, session.options.seed, limit)?;
        println!("{configuration}, unmodified: {control}");
        if !control.is_clean() {
            failures.push(format!("{configuration}, unmodified: {control}"));
        } else if configuration == FIVE_SERVERS {
            rate_row = Some(Row {
                subject: "steps a second on raftkv with five servers",
                target: "50,000",
                measured: format!("{:.0}", control.steps_per_second()),
                is_correct: true,
                is_fast: control.steps_per_second() >= 50_000.0,
            });
        }
    }

    let mut times = Vec::new();
    for model in &mutants {
        for seed in session.seeds() {
            let name = format!("{}, seed {seed}", model.name);
            let run = Simulation::ours(&session.checkers, model, seed, limit)?;
            println!("{name}: {run}");
            if run.failure.is_some() {
                failures.push(format!("{name}: {run}"));
            }
            times.push((run.seconds_to_find(), name));
        }
    }

    print_list("Failures", &failures);
    let mut rows = vec![detection_row(&times, failures.is_empty())];
    rows.extend(rate_row);
    Ok(rows)
}

/// Summarizes the named runs. The time of a run that missed its bug is infinite.
fn detection_row(times: &[(f64, String)], is_correct: bool) -> Row {
    let found_count = times
        .iter()
        .filter(|(seconds, _)| seconds.is_finite())
        .count();
    let (typical, _) = median(times.iter().collect(), |(seconds, _)| *seconds);
    let (worst, worst_name) = times
        .iter()
        .max_by(|left, right| left.0.total_cmp(&right.0))
        .expect("at least one bug and one seed are selected");

    let describe = |seconds: f64| {
        if seconds.is_finite() {
            format!("{seconds:.1} s")
        } else {
            "not found".to_owned()
        }
    };
    Row {
        subject: "raftkv's planted bugs",
        target: "each within 60 s",
        measured: format!(
            "found in {found_count} of {} runs: median {}, worst {} ({worst_name})",
            times.len(),
            describe(*typical),
            describe(*worst)
        ),
        is_correct,
        is_fast: *worst <= TARGET_SECONDS as f64,
    }
}
