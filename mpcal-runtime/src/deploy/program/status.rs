//! The status report that a node prints on `SIGUSR1`.

use std::convert::Infallible;
use std::sync::Arc;

use crate::base::log_queue::STANDARD_ERROR;
use crate::deploy::node::NodeCore;
use crate::deploy::report::Disclosure;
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

/// Prints the processes and the problems of `nodes` after each signal. Only the operator of the machine can send one,
/// so the waits include the values that were read.
pub(super) async fn serve(mut requests: Signals, nodes: Vec<Arc<NodeCore>>) -> Infallible {
    loop {
        requests.next().await;

        let mut text = String::new();
        for node in &nodes {
            let report = node.report(Disclosure::Reads).await;
            text += &report.describe_processes();
            text.extend(report.problems.iter().map(|problem| format!("{problem}\n")));
        }
        print(text);
    }
}

fn print(mut report: String) {
    report.extend(std::env::var(PROMPT).map(|prompt| prompt + "\n"));
    STANDARD_ERROR.print(&report);
}
