//! z3 and cvc5 as child processes.

mod incremental;
mod stall;

use std::env;
use std::ffi::{OsStr, OsString};
use std::io::{self, Read, Seek, Write};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

pub(crate) use self::incremental::{IncrementalSolver, Workload};
use self::stall::StallTimer;

/// The interval at which a running solver is checked for an interrupt.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The ratio of elapsed time to the time limit at which a busy solver is killed. Unix limits its CPU time instead, so
/// that the machine's load does not change results.
pub(crate) const ELAPSED_FACTOR: u32 = if cfg!(unix) { 30 } else { 1 };

/// The number of instances after which E-matching is taken to loop, for each second of its time limit.
const INSTANCES_PER_SECOND: u64 = 10_000;

/// The start of the reason for an answer that a solver's crash has prevented.
pub(crate) const CRASH: &str = "the solver crashed";
pub(crate) const TIME_LIMIT: &str = "the solver reached its time limit";

/// A solver with its way of instantiating quantifiers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Tactic {
    /// z3 with E-matching and model-based instantiation.
    Default,
    /// z3 with E-matching alone, which gives up early.
    Matching,
    /// z3 with model-based instantiation alone, which has no matching loops.
    ModelBased,
    /// Like `Default`, but instances of instances wait, which suits deeply nested quantifiers.
    Shallow,
    /// cvc5 with enumerative instantiation.
    Enumerative,
}

/// The limits and options of one run of a solver.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Run {
    pub(crate) tactic: Tactic,
    pub(crate) seconds: u64,
    pub(crate) memory_mib: u64,
    pub(crate) seed: u64,
}

/// A solver's verdict.
#[derive(Clone, Debug)]
pub(crate) enum Answer {
    /// `unsat`, with the rest of the output.
    Unsatisfiable(String),
    /// `sat`, with the rest of the output.
    Satisfiable(String),
    /// Anything else, with the reason.
    Unknown(String),
}

/// A solver's executable and the first line of its version.
struct Program {
    path: OsString,
    version: String,
}

/// The installed solvers, of which there is at least one.
pub(crate) struct Solvers {
    z3: Option<Program>,
    cvc5: Option<Program>,
}

/// Finds the program that `variable` names, or else `name` on the `PATH`. An empty variable disables the solver.
fn locate(name: &str, variable: &str) -> Result<Option<Program>, String> {
    let configured = env::var_os(variable);
    let path = configured.clone().unwrap_or_else(|| name.into());
    let output = Command::new(&path)
        .arg("--version")
        .stdin(Stdio::null())
        .output();
    let text = output
        .map(|output| String::from_utf8_lossy(&output.stdout).into_owned())
        .unwrap_or_default();

    match text
        .lines()
        .next()
        .filter(|line| line.to_lowercase().contains(name))
    {
        Some(line) => {
            let number = line
                .split(' ')
                .find(|word| word.contains('.'))
                .unwrap_or_default();
            Ok(Some(Program {
                path,
                version: format!("{name} {number}"),
            }))
        }
        None if configured.is_some() && !path.is_empty() => Err(format!(
            "{variable} names `{}`, which does not run as {name}",
            path.display()
        )),
        None => Ok(None),
    }
}

/// Returns the command that runs `program` with limits on its CPU time and its memory.
fn limited(program: &OsStr, seconds: Option<u64>, memory_mib: u64) -> Command {
    let mut command = Command::new(program);
    if cfg!(unix) {
        // The limits also end a solver whose parent was killed. The address space includes the executable.
        let kib = memory_mib.saturating_add(256).saturating_mul(1024);
        let time = seconds.map_or(String::new(), |seconds| format!("ulimit -t {seconds}; "));
        command = Command::new("/bin/sh");
        command
            .arg("-c")
            .arg(format!(
                "ulimit -c 0; {time}ulimit -v {kib}; exec \"$0\" \"$@\""
            ))
            .arg(program);
    }

    // Page faults are half the cost of a small query.
    if env::var_os("GLIBC_TUNABLES").is_none() {
        command.env("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1");
    }
    command
}

/// Returns the reason why a solver has ended without an answer. `errors` is its standard error.
fn silence(status: ExitStatus, errors: &str) -> String {
    let status = status.to_string();
    let message = errors.lines().next().unwrap_or_default();

    // The kernel enforces the limit on CPU time with these signals.
    if status.contains("SIGKILL") || status.contains("SIGXCPU") {
        TIME_LIMIT.into()
    } else if errors.contains("memory") || errors.contains("bad_alloc") {
        "the solver reached its memory limit".into()
    } else {
        format!("{CRASH}: {status} {message}").trim_end().into()
    }
}

impl Solvers {
    /// Finds the solvers. The error says how to install one.
    pub(crate) fn find() -> Result<Self, String> {
        let solvers = Self {
            z3: locate("z3", "MPCAL_Z3")?,
            cvc5: locate("cvc5", "MPCAL_CVC5")?,
        };
        if solvers.names().is_empty() {
            return Err("no SMT solver was found: run `pip install z3-solver` in a virtual environment, and set MPCAL_Z3 to its `bin/z3`".into());
        }
        Ok(solvers)
    }

    /// Returns the name and version of each solver.
    pub(crate) fn names(&self) -> Vec<String> {
        self.z3
            .iter()
            .chain(&self.cvc5)
            .map(|solver| solver.version.clone())
            .collect()
    }

    /// Returns the command for `run`. If its solver is missing, the other one stands in.
    fn command(&self, run: Run) -> Command {
        let seed = run.seed % (1 << 31);
        let (program, options) = match (&self.z3, &self.cvc5, run.tactic) {
            (None, Some(cvc5), _) | (_, Some(cvc5), Tactic::Enumerative) => {
                (cvc5, format!("--lang=smt2 --enum-inst --seed={seed}"))
            }
            (Some(z3), _, tactic) => {
                let options = match tactic {
                    Tactic::Default => "",
                    Tactic::Shallow => "smt.qi.eager_threshold=2",
                    Tactic::Matching => "auto_config=false smt.mbqi=false",
                    Tactic::ModelBased => "smt.ematching=false",
                    Tactic::Enumerative => {
                        "auto_config=false smt.relevancy=0 smt.qi.eager_threshold=4"
                    }
                };
                (
                    z3,
                    format!(
                        "-in -memory:{} smt.random_seed={seed} {options}",
                        run.memory_mib
                    ),
                )
            }
            (None, None, _) => unreachable!("`find` requires a solver"),
        };

        let mut command = limited(&program.path, Some(run.seconds), run.memory_mib);
        if run.tactic == Tactic::Matching && self.z3.is_some() {
            command.arg(format!(
                "smt.qi.max_instances={}",
                run.seconds.min(1_000) * INSTANCES_PER_SECOND
            ));
        }
        command.args(options.split_whitespace());
        command
    }

    /// Runs a solver on `script` until it answers, reaches a limit, or `stop` is set.
    pub(crate) fn solve(&self, script: &str, run: Run, stop: &AtomicBool) -> Answer {
        self.answer(script, run, stop)
            .unwrap_or_else(|error| Answer::Unknown(format!("cannot run the solver: {error}")))
    }

    fn answer(&self, script: &str, run: Run, stop: &AtomicBool) -> io::Result<Answer> {
        let mut input = tempfile::tempfile()?;
        input.write_all(script.as_bytes())?;
        input.rewind()?;

        let mut errors = tempfile::tempfile()?;
        let mut child = self
            .command(run)
            .stdin(input)
            .stdout(Stdio::piped())
            .stderr(errors.try_clone()?)
            .spawn()?;
        let mut pipe = child.stdout.take().expect("standard output is piped");
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || {
            let mut text = String::new();
            sender
                .send(pipe.read_to_string(&mut text).map(|_| text))
                .ok();
        });

        let start = Instant::now();
        let limit = Duration::from_secs(run.seconds).saturating_mul(ELAPSED_FACTOR);
        let mut stall = StallTimer::new(&child, run.seconds);
        let output = loop {
            match receiver.recv_timeout(POLL_INTERVAL) {
                Ok(output) => break Some(output),
                Err(RecvTimeoutError::Timeout)
                    if start.elapsed() < limit
                        && !stall.has_expired()
                        && !stop.load(Ordering::Relaxed) => {}
                Err(_) => break None,
            }
        };

        child.kill().ok();
        let status = child.wait()?;
        let Some(output) = output.transpose()? else {
            return Ok(Answer::Unknown(TIME_LIMIT.into()));
        };

        // Only the first line counts: after an error message, a solver has skipped part of the query.
        let (verdict, rest) = output.split_once('\n').unwrap_or((&output, ""));
        Ok(match verdict.trim() {
            "unsat" => Answer::Unsatisfiable(rest.to_owned()),
            "sat" => Answer::Satisfiable(rest.to_owned()),
            "unknown" => Answer::Unknown("the solver gave up".into()),
            "" => {
                errors.rewind()?;
                Answer::Unknown(silence(
                    status,
                    &io::read_to_string(errors).unwrap_or_default(),
                ))
            }
            other => Answer::Unknown(format!("the solver failed: {other}")),
        })
    }
}
