//! The from-scratch tasks of specula-org/tlaps-bench that have the form `Spec => []P`.
//!
//! A generated module extends each task and names both sides of its theorem. `tlaps_bench.txt` has the sample constants.
//! `MPCAL_TASKS` selects the tasks whose path contains it, and `MPCAL_TASK_SECONDS` is the time for each.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use mpcal_prove::{Options, Report, Verdict};

use crate::harness::options;

const SAMPLES: &str = include_str!("tlaps_bench.txt");

/// The specifications on which `--suggest` is not tried.
const TOO_LARGE: [&str; 3] = ["ZooKeeper", "etcd", "Flash"];

/// A task, with the texts of its generated inputs.
struct Task {
    /// The task's path in the benchmark, without an extension.
    name: String,
    module: String,
    configuration: String,
}

fn benchmark() -> PathBuf {
    Path::new(&env::var_os("TLAPS_BENCH_CHECKOUT").unwrap()).join("benchmark/proof-from-scratch")
}

fn time_limit(default_seconds: u64) -> Duration {
    Duration::from_secs(
        env::var("MPCAL_TASK_SECONDS").map_or(default_seconds, |text| text.parse().unwrap()),
    )
}

/// Returns the selected tasks.
fn tasks() -> Vec<Task> {
    let manifest = fs::read_to_string(benchmark().join("manifest.json")).unwrap();
    let manifest: serde_json::Value = serde_json::from_str(&manifest).unwrap();

    let entries = manifest.as_object().unwrap().iter();
    let mut tasks: Vec<_> = entries
        .filter_map(|(path, entry)| Task::read(path, entry["spec_id"].as_str().unwrap()))
        .collect();
    assert_eq!(tasks.len(), 149, "the checkout must be at d58b9ea");

    let filter = env::var("MPCAL_TASKS").unwrap_or_default();
    tasks.retain(|task| task.name.contains(&filter));
    tasks
}

impl Task {
    /// Returns `None` if the theorem in `path` has another form.
    fn read(path: &str, specification: &str) -> Option<Self> {
        let text = fs::read_to_string(benchmark().join(path)).unwrap();
        let (_, rest) = text.split_once("END AGENT HELPERS")?;
        let (theorem, _) = rest.split_once("\\* BEGIN AGENT PROOF")?;
        let words: Vec<_> = theorem.split_whitespace().skip(1).collect();
        let named = words.join(" ");
        let statement = named
            .split_once("==")
            .map_or(named.as_str(), |(_, body)| body);
        let (behaviour, goal) = statement.split_once(" => []")?;

        let (_, samples) = SAMPLES
            .lines()
            .filter_map(|line| line.split_once(':'))
            .find(|(prefix, _)| specification.starts_with(*prefix))
            .expect("each specification has samples");
        let (constants, definitions) = samples.split_once("; ").unwrap_or((samples, ""));
        let definitions = definitions.replace("; ", "\n");
        let keyword = if constants.is_empty() {
            ""
        } else {
            "CONSTANTS"
        };

        let name = path.strip_suffix(".tla")?;
        let (_, base) = name.split_once('/')?;
        Some(Self {
            name: name.to_owned(),
            module: format!(
                "---- MODULE Task ----\nEXTENDS {base}\n{definitions}\n\
                 TaskSpec == {behaviour}\nTaskGoal == {goal}\n====\n"
            ),
            configuration: format!(
                "SPECIFICATION TaskSpec INVARIANT TaskGoal {keyword}{constants}"
            ),
        })
    }

    /// Runs the prover until the time limit, and prints the result.
    fn prove(&self, mut options: Options, limit: Duration) -> Report {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("Task.tla");
        fs::write(&path, &self.module).unwrap();
        fs::write(path.with_extension("cfg"), &self.configuration).unwrap();

        // Some tasks have a directory with further modules.
        let context = benchmark().join(&self.name);
        options.include = vec![context.parent().unwrap().to_owned(), context];
        options
            .include
            .extend(env::split_paths(&env::var_os("TLA_LIBRARY").unwrap()));
        options
            .include
            .extend(env::var_os("COMMUNITY_MODULES").map(PathBuf::from));
        options.include.retain(|included| included.is_dir());

        // The channel closes when this function returns, which ends the timer.
        let interrupt: &'static AtomicBool = Box::leak(Box::new(AtomicBool::new(false)));
        let (_running, ended) = mpsc::channel::<()>();
        options.interrupt = Some(interrupt);
        thread::spawn(move || {
            ended.recv_timeout(limit).ok();
            interrupt.store(true, Ordering::Relaxed);
        });

        let start = Instant::now();
        let report = mpcal_prove::prove(path, &options).unwrap();
        println!(
            "{}: {:?} in {:.1?}: {}",
            self.name,
            report.verdict,
            start.elapsed(),
            report.summary
        );
        report
    }
}

/// Asserts that at least `tenths` in ten of `tasks` pass.
fn assert_share(tasks: &[Task], tenths: usize, passes: impl Fn(&Task) -> bool) {
    assert!(!tasks.is_empty(), "`MPCAL_TASKS` selects no task");

    let count = tasks.iter().filter(|task| passes(task)).count();
    println!("{count} of {} tasks pass", tasks.len());
    assert!(10 * count >= tenths * tasks.len());
}

#[test]
#[ignore = "needs TLAPS_BENCH_CHECKOUT, TLA_LIBRARY, COMMUNITY_MODULES and z3: cargo xtask corpus"]
fn most_of_tlaps_bench_reaches_induction() {
    // The invariant and all steps are encoded, but no obligation is selected.
    let mut options = options();
    options.only_steps = vec!["NoSuchStep".to_owned()];

    assert_share(&tasks(), 9, |task| {
        let summary = task.prove(options.clone(), time_limit(120)).summary;
        !summary.contains("unsupported") && !summary.contains("interrupted")
    });
}

#[test]
#[ignore = "needs TLAPS_BENCH_CHECKOUT, TLA_LIBRARY, COMMUNITY_MODULES and z3: cargo xtask corpus"]
fn suggested_lemmas_settle_part_of_tlaps_bench() {
    let mut tasks = tasks();
    tasks.retain(|task| !TOO_LARGE.iter().any(|name| task.name.contains(*name)));

    // The rest of the time is for the proof, or for a search: some of the invariants are false.
    let limit = time_limit(6);
    let mut options = options();
    options.suggest_time = Some(limit * 3 / 4);
    options.search_time = Options::default().search_time;

    let tenths = if limit < Duration::from_secs(120) {
        5
    } else {
        6
    };
    assert_share(&tasks, tenths, |task| {
        // A failed evaluation does not refute a theorem of TLA+.
        let report = task.prove(options.clone(), limit);
        let is_refuted =
            report.verdict == Verdict::False && report.summary.contains("TaskGoal is violated");
        is_refuted || report.verdict == Verdict::Proved
    });
}
