//! The supervisor of a search under `ulimit -v` or `ulimit -d`, where a failed allocation aborts the process.
//!
//! The supervisor runs its own command line in a child process, which keeps its counts in an anonymous file. It forwards
//! interrupts and exits as the child does, and the child does not outlive it.

use std::env;
use std::fs::File;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{self, Command, ExitStatus};
use std::sync::atomic::Ordering;

use nix::sys::prctl::set_pdeathsig;
use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::memory::Counts;
use super::{INTERRUPTED, SUPERVISOR, is_supervised};
use crate::cli::Exit;

/// Returns `true` if the address space or the data of this process is limited.
pub(super) fn is_needed() -> bool {
    let is_limited = |resource| getrlimit(resource).is_ok_and(|(soft, _)| soft != RLIM_INFINITY);
    is_limited(Resource::RLIMIT_AS) || is_limited(Resource::RLIMIT_DATA)
}

/// Runs the command in a child process, and returns the child's counts if it aborts. After any other ending, exits.
///
/// Returns `None` if this process must do the work, because it is that child or cannot start one.
pub(super) fn supervise() -> Option<Counts> {
    if is_supervised() {
        // This fails only for an invalid signal.
        let _ = set_pdeathsig(Signal::SIGKILL);
        return None;
    }

    let file = tempfile::tempfile().ok()?;
    let mut arguments = env::args_os();
    let mut command = Command::new(env::current_exe().ok()?);
    command.arg0(arguments.next()?).args(arguments);
    command.env(
        SUPERVISOR,
        format!("/proc/{}/fd/{}", process::id(), file.as_raw_fd()),
    );

    let mut child = command.spawn().ok()?;
    forward_interrupts(Pid::from_raw(child.id() as i32));
    let Ok(status) = child.wait() else {
        process::exit(Exit::Usage as i32)
    };

    if !is_abort(status) {
        process::exit(status.code().unwrap_or(128 + status.signal().unwrap_or(0)));
    }

    // The file is empty if the child had no counts yet.
    let mut words = [[0; 8]; 3];
    let _ = file.read_exact_at(words.as_flattened_mut(), 0);
    Some(words.map(u64::from_le_bytes))
}

pub(super) fn is_abort(status: ExitStatus) -> bool {
    status.signal() == Some(Signal::SIGABRT as i32)
}

/// Passes the first interrupt to `child`, and exits at the second.
fn forward_interrupts(child: Pid) {
    // Without a handler, the first interrupt ends both processes.
    let _ = ctrlc::set_handler(move || {
        if INTERRUPTED.swap(true, Ordering::Relaxed) {
            process::exit(Exit::Interrupted as i32);
        }
        let _ = kill(child, Signal::SIGINT);
    });
}

/// Passes `counts` to the supervisor, if there is one. After a failure, the supervisor has older counts.
pub(super) fn publish(counts: Counts) {
    let Some(path) = env::var_os(SUPERVISOR) else {
        return;
    };
    let words = counts.map(u64::to_le_bytes);
    let _ = File::options()
        .write(true)
        .open(path)
        .and_then(|file| file.write_all_at(words.as_flattened(), 0));
}
