//! z3 as a long-lived child process, for series of small queries.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Instant;

use super::{limited, Solvers, POLL_INTERVAL};
use crate::smt::print::NATURAL;

/// The line that ends each reply.
const MARKER: &str = "end-of-reply";

/// The resource limit of one check, which is a few seconds of work. It also ends a solver whose parent was killed.
const RESOURCE_LIMIT: u64 = 20_000_000;

/// The kind of queries for which a solver is configured.
#[derive(Clone, Copy)]
pub(crate) enum Workload {
    /// Instances of quantified formulas, which are satisfiable until the last round.
    Instances,
    /// Whole steps in a bounded encoding.
    BoundedSteps,
}

impl Workload {
    fn options(self) -> &'static [&'static str] {
        match self {
            // The simplex solver, with case splits on relevant atoms only, finds these models several times faster.
            Self::Instances => &["smt.arith.solver=2", "smt.case_split=3"],
            // Here the refutations take most of the time, and tracking relevance slows them down.
            Self::BoundedSteps => &["smt.arith.solver=2", "smt.relevancy=0"],
        }
    }
}

/// A running solver with one open scope.
pub(crate) struct IncrementalSolver {
    child: Child,
    input: ChildStdin,
    replies: Receiver<String>,
}

impl Solvers {
    /// Starts z3, or returns `None` if it is missing or does not run.
    pub(crate) fn start(
        &self,
        workload: Workload,
        memory_mib: u64,
        seed: u64,
    ) -> Option<IncrementalSolver> {
        let mut child = limited(&self.z3.as_ref()?.path, None, memory_mib)
            .args(["-in", "model.compact=false", "auto_config=false"])
            .args(workload.options())
            .arg(format!("-memory:{memory_mib}"))
            .arg(format!("smt.random_seed={}", seed % (1 << 31)))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .ok()?;

        let output = BufReader::new(child.stdout.take().expect("standard output is piped"));
        let (sender, replies) = mpsc::channel();
        thread::spawn(move || {
            let mut reply = String::new();
            for line in output.lines().map_while(Result::ok) {
                if line.trim_matches('"') == MARKER {
                    sender.send(std::mem::take(&mut reply)).ok();
                } else {
                    reply.extend([&line, "\n"]);
                }
            }
        });

        let input = child.stdin.take().expect("standard input is piped");
        let mut solver = IncrementalSolver {
            child,
            input,
            replies,
        };
        let preamble =
            format!("(set-option :produce-unsat-cores true)(set-logic ALL){NATURAL}(push)");
        solver.input.write_all(preamble.as_bytes()).ok()?;
        Some(solver)
    }
}

impl IncrementalSolver {
    /// Sends `commands`, whose output [`receive`](Self::receive) returns. A new scope drops all earlier ones.
    pub(crate) fn send(&mut self, commands: &str, is_new_scope: bool) -> Option<()> {
        // z3 would count all earlier work against a limit that is set during `push`.
        let prefix = if is_new_scope {
            format!("(set-option :rlimit 0)(pop)(push)(set-option :rlimit {RESOURCE_LIMIT})")
        } else {
            String::new()
        };
        let text = format!("{prefix}{commands}(echo \"{MARKER}\")\n");
        self.input.write_all(text.as_bytes()).ok()
    }

    /// Waits for a reply. After `None`, the solver must be dropped, because it may have skipped a command.
    pub(crate) fn receive(&self, deadline: Instant, stop: &AtomicBool) -> Option<String> {
        while !stop.load(Ordering::Relaxed) {
            match self.replies.recv_timeout(POLL_INTERVAL) {
                Ok(reply) => return (!reply.contains("(error")).then_some(reply),
                Err(RecvTimeoutError::Timeout) if Instant::now() < deadline => {}
                Err(_) => break,
            }
        }
        None
    }
}

impl Drop for IncrementalSolver {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}
