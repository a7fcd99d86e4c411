//! z3 as a long-lived child process, for series of small queries.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::Instant;

use super::{POLL_INTERVAL, Solvers, StallTimer, limited};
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
    requests: Sender<String>,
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

        // A write to a solver that has stopped reading would block beyond any deadline.
        let mut input = child.stdin.take().expect("standard input is piped");
        let (requests, pending) = mpsc::channel::<String>();
        thread::spawn(move || {
            pending
                .iter()
                .try_for_each(|request| input.write_all(request.as_bytes()))
        });

        let preamble =
            format!("(set-option :produce-unsat-cores true)(set-logic ALL){NATURAL}(push)");
        requests.send(preamble).ok();
        Some(IncrementalSolver {
            child,
            requests,
            replies,
        })
    }
}

impl IncrementalSolver {
    /// Sends `commands`, whose output [`receive`](Self::receive) returns. A new scope drops all earlier ones.
    pub(crate) fn send(&self, commands: &str, is_new_scope: bool) -> Option<()> {
        // z3 would count all earlier work against a limit that is set during `push`.
        let prefix = if is_new_scope {
            format!("(set-option :rlimit 0)(pop)(push)(set-option :rlimit {RESOURCE_LIMIT})")
        } else {
            String::new()
        };
        let text = format!("{prefix}{commands}(echo \"{MARKER}\")\n");
        self.requests.send(text).ok()
    }

    /// Waits for a reply until `deadline`, or until the solver has slept for `seconds`.
    ///
    /// After `None`, the solver must be dropped, because it may have skipped a command.
    pub(crate) fn receive(
        &self,
        deadline: Instant,
        seconds: u64,
        stop: &AtomicBool,
    ) -> Option<String> {
        let mut stall = StallTimer::new(&self.child, seconds);
        while !stop.load(Ordering::Relaxed) {
            match self.replies.recv_timeout(POLL_INTERVAL) {
                Ok(reply) => return (!reply.contains("(error")).then_some(reply),
                Err(RecvTimeoutError::Timeout)
                    if Instant::now() < deadline && !stall.has_expired() => {}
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
