//! Support code shared by the examples: starting nodes on 127.0.0.1, and a reader for commands on standard input.

#[cfg(feature = "signatures")]
pub mod keys;
mod launch;
#[cfg(feature = "signatures")]
pub mod liar;

use tokio::sync::mpsc::{Receiver, channel};

pub use crate::launch::launch;

/// The last paragraph of each workload's `--help`.
pub const CLUSTER_HELP: &str =
    "To run one node of a cluster file instead: --cluster FILE --node NAME [--data DIR]";

/// Returns `true` if the command line is for the example's built-in workload, and `false` if it has a flag that selects
/// the `main` of its deployment.
pub fn is_workload() -> bool {
    !std::env::args_os().skip(1).any(|argument| {
        let argument = argument.to_string_lossy();
        let flag = argument.split('=').next();
        matches!(
            flag,
            Some("--cluster" | "--node" | "--print-cluster" | "--verify-backup")
        )
    })
}

/// Reads commands from standard input, one per line, and returns a channel that yields them.
///
/// `parse` receives the words of a line. If it returns `None`, the line is skipped and an error that includes `usage`
/// is printed.
pub fn read_commands<T: Send + 'static>(
    usage: &'static str,
    parse: fn(&[&str]) -> Option<T>,
) -> Receiver<T> {
    let (sender, receiver) = channel(1);
    // Use a dedicated thread: with tokio's `stdin`, the program could not exit until the next line arrives.
    std::thread::spawn(move || {
        for line in std::io::stdin().lines().map_while(Result::ok) {
            let Some(parsed) = parse(&line.split_whitespace().collect::<Vec<_>>()) else {
                eprintln!("expected {usage}, got `{line}`");
                continue;
            };
            if sender.blocking_send(parsed).is_err() {
                return;
            }
        }
    });
    receiver
}
