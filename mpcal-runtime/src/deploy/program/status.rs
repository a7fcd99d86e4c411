//! The status report that a node prints on `SIGUSR1`.

use std::convert::Infallible;
use std::io::{self, Write};
use std::sync::Arc;

use crate::deploy::node::NodeCore;
use crate::exec::node::process::Signals;

/// The environment variable with a line for the node to print whenever it is ready for a request.
///
/// `mpcal-build run` sets it to find the end of a report, and to recognize programs that the signal would kill.
const PROMPT: &str = "MPCAL_STATUS_PROMPT";

/// Installs the signal handler.
pub(super) fn listen() -> Signals {
    let requests = Signals::status_requests();
    print(String::new());
    requests
}

/// Prints the status of the processes of `nodes` after each signal.
pub(super) async fn serve(mut requests: Signals, nodes: Vec<Arc<NodeCore>>) -> Infallible {
    loop {
        requests.next().await;

        let mut report = String::new();
        for node in &nodes {
            report.extend(
                node.status()
                    .await
                    .iter()
                    .map(|process| format!("{process}\n")),
            );
        }
        print(report);
    }
}

fn print(mut report: String) {
    report.extend(std::env::var(PROMPT).map(|prompt| prompt + "\n"));

    // The node keeps running if nothing reads its output.
    let _ = io::stderr().write_all(report.as_bytes());
}
