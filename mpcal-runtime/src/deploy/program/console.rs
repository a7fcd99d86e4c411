//! Requests and replies as JSON lines on standard input and output, for a model that no Rust code serves.
//!
//! An input line is a request, which goes to the first process that reads requests. A word before the request selects
//! another queue by process id, by parameter, or by both, as in `2.requests`. If several processes write replies, each
//! output line starts with the process's id.

use std::convert::Infallible;
use std::future::pending;
use std::io::{self, BufRead, Write};
use std::time::Duration;

use futures_util::future::{BoxFuture, LocalBoxFuture, join_all};
use tokio::sync::mpsc::{Receiver, channel};

use crate::deploy::error::{Error, Result, list};
use crate::deploy::json;
use crate::deploy::wiring::{Console, Port};
use crate::host::{self, Boxed};
use crate::value::Value;

/// The time for which replies are still awaited after the nodes have stopped.
const LAST_REPLIES: Duration = Duration::from_millis(20);

/// Serves the console until `running` completes, and returns its result.
pub(super) async fn attach<T>(console: Console, running: BoxFuture<'_, T>) -> T {
    let ports = console.0.into_inner();
    let result = tokio::select! {
        result = running => result,
        never = serve(&ports) => match never {},
    };

    print_last_replies(&ports).await;
    result
}

/// Submits requests and prints replies.
fn serve(ports: &[Port]) -> LocalBoxFuture<'_, Infallible> {
    let replies = ports.iter().filter_map(Port::replies);
    let print = join_all(replies.map(move |(id, queue)| async move {
        loop {
            print_reply(ports, id, &queue.receive().await);
        }
    }));

    Box::pin(async move {
        tokio::join!(print, submit_lines(ports));
        pending().await
    })
}

/// Prints the replies that were released when the nodes closed their logs.
fn print_last_replies(ports: &[Port]) -> LocalBoxFuture<'_, ()> {
    let replies = ports.iter().filter_map(Port::replies);
    let print = join_all(replies.map(move |(id, queue)| async move {
        while let Ok(reply) = host::timeout(LAST_REPLIES, queue.receive()).await {
            print_reply(ports, id, &reply);
        }
    }));
    Box::pin(async move { _ = print.await })
}

fn print_reply(ports: &[Port], id: &Value, reply: &str) {
    let has_several_writers = ports.iter().filter_map(Port::replies).nth(1).is_some();
    let prefix = if has_several_writers {
        format!("{} ", json::key_text(id))
    } else {
        String::new()
    };

    // The node keeps running if nothing reads its output.
    let _ = writeln!(io::stdout(), "{prefix}{reply}");
}

/// Submits each line of standard input as a request. A malformed line is logged and skipped.
async fn submit_lines(ports: &[Port]) {
    if ports.iter().all(|port| port.replies().is_some()) {
        return;
    }
    let mut lines = read_lines();
    while let Some(line) = lines.recv().await {
        match parse(ports, line.trim()) {
            Ok(submit) => submit.await,
            Err(error) => {
                let error = abbreviate(&error.to_string());
                tracing::warn!("ignoring the request {:?}: {error}", abbreviate(&line));
            }
        }
    }
}

/// Omits the middle of a long text, so that a large request does not flood the log.
fn abbreviate(text: &str) -> String {
    const END_BYTES: usize = 500;
    if text.len() <= 2 * END_BYTES {
        return text.to_owned();
    }

    let head = &text[..text.floor_char_boundary(END_BYTES)];
    let tail = &text[text.ceil_char_boundary(text.len() - END_BYTES)..];
    format!("{head}…{tail}")
}

/// Returns the lines of standard input that are not blank.
fn read_lines() -> Receiver<String> {
    let (sender, receiver) = channel(1);
    // With tokio's `stdin`, the program could not exit until the next line arrives.
    std::thread::spawn(move || {
        let lines = io::stdin().lock().split(b'\n').map_while(Result::ok);
        let mut lines = lines.map(|line| String::from_utf8_lossy(&line).into_owned());
        lines.all(|line| line.trim().is_empty() || sender.blocking_send(line).is_ok());
    });
    receiver
}

/// Parses a line, and returns the future that submits its request.
fn parse(ports: &[Port], line: &str) -> Result<Boxed<()>> {
    let (target, request) = match (
        serde_json::from_str(line),
        line.split_once(char::is_whitespace),
    ) {
        (Err(_), Some((target, rest))) if !line.starts_with(['{', '[', '"']) => {
            (Some(target), serde_json::from_str(rest))
        }
        (whole, _) => (None, whole),
    };
    let request = request.map_err(|error| Error::new(format!("it is not JSON: {error}")))?;
    let mut known = Vec::new();
    for port in ports {
        let Port::Requests {
            id,
            parameter,
            queue,
        } = port
        else {
            continue;
        };
        let id = json::key_text(id);
        let both = format!("{id}.{parameter}");
        if target.is_none_or(|target| [id.as_str(), *parameter, both.as_str()].contains(&target)) {
            return queue.submit(&request);
        }
        known.push(both);
    }
    Err(Error::new(format!(
        "there is no such process or parameter here; the queues are {}",
        list(known)
    )))
}
