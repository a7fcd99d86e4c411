//! A server's log, as etcd's logging options describe it.
//!
//! Each output has a bounded queue and a thread, so an unread pipe or a stalled disk never blocks the server.

mod json;
mod rotation;

use std::env;
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::logging::{self, NonBlocking};
use raftkv::config::Options;
use tracing::Level;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;

use self::json::JsonFormat;
use self::rotation::Rotation;

/// The target of the messages that are logged at any level: that the server is ready, has shut down or has failed.
const STATUS: &str = "raftkv::status";
/// The outputs that mean standard error, which systemd connects to the journal.
const STDERR: [&str; 3] = ["default", "stderr", "systemd/journal"];

/// The time for which the program waits for each output when it exits.
const FLUSH_TIME: Duration = Duration::from_secs(1);

/// The outputs of a server's log, once it is set up.
static OUTPUTS: OnceLock<Outputs> = OnceLock::new();

struct Outputs {
    /// The queue of standard error, which the log shares with the plain status lines.
    stderr: NonBlocking,
    /// The queues of the log's other outputs.
    others: Vec<NonBlocking>,
    status_route: StatusRoute,
}

/// The destinations of the status messages.
#[derive(Clone, Copy, PartialEq)]
enum StatusRoute {
    /// A plain line on standard error.
    Stderr,
    Log,
    Both,
}

/// A guard that writes the queued lines when the program ends, also by a panic.
pub(crate) struct FlushOnExit;

impl Drop for FlushOnExit {
    fn drop(&mut self) {
        let Some(outputs) = OUTPUTS.get() else {
            return logging::flush();
        };
        for queue in outputs.others.iter().chain([&outputs.stderr]) {
            queue.flush_within(FLUSH_TIME);
        }
    }
}

/// Installs the global subscriber. The options must have been validated by their conversion to settings.
pub(crate) fn init(options: &Options) -> Result<()> {
    let is_json = options.text("log-format") == Some("json");
    let outputs = options
        .text("log-outputs")
        .or(options.text("log-output"))
        .unwrap_or("default");
    let outputs: Vec<_> = outputs.split(',').map(str::trim).collect();
    let rotation = Rotation::from_options(options)?;

    let start_queue = |writer: Box<dyn Write + Send>| {
        if is_json {
            logging::non_blocking_with(writer, json::warning)
        } else {
            logging::non_blocking(writer)
        }
    };
    let stderr = start_queue(Box::new(io::stderr()));
    let mut others = Vec::new();
    let mut layers = Vec::new();
    for output in &outputs {
        let queue = if STDERR.contains(output) {
            stderr.clone()
        } else {
            let writer = open(output, rotation.as_ref())
                .with_context(|| format!("cannot open `{output}` in --log-outputs"))?;
            let queue = start_queue(writer);
            others.push(queue.clone());
            queue
        };

        let layer = tracing_subscriber::fmt::layer().with_writer(queue);
        layers.push(if is_json {
            layer.event_format(JsonFormat).boxed()
        } else {
            layer.boxed()
        });
    }

    let filter = filter(options);
    let targets = filter
        .as_ref()
        .map_or_else(|_| Targets::new().with_default(Level::INFO), Clone::clone);
    let subscriber = tracing_subscriber::registry()
        .with(layers)
        .with(targets.with_target(STATUS, Level::INFO));
    tracing::subscriber::set_global_default(subscriber)?;
    if let Err(error) = filter {
        tracing::warn!("{error:#}; write a level, or `target=level` pairs with commas");
    }

    let status_route = match outputs.iter().any(|output| STDERR.contains(output)) {
        true if outputs.len() == 1 && !is_json => StatusRoute::Stderr,
        true => StatusRoute::Log,
        false => StatusRoute::Both,
    };
    OUTPUTS.get_or_init(|| Outputs {
        stderr,
        others,
        status_route,
    });
    Ok(())
}

fn filter(options: &Options) -> Result<Targets> {
    let setting = match options.text("log-level") {
        _ if options.is_on("debug")? => "debug".to_owned(),
        Some("dpanic" | "panic" | "fatal") => "off".to_owned(),
        Some(level) => level.to_owned(),
        None => env::var("RUST_LOG").unwrap_or_default(),
    };

    let directives: Vec<_> = setting
        .split(',')
        .map(str::trim)
        .filter(|directive| !directive.is_empty())
        .collect();
    let directives = if directives.is_empty() {
        "info".to_owned()
    } else {
        directives.join(",")
    };
    directives
        .parse()
        .with_context(|| format!("ignoring RUST_LOG={setting:?}"))
}

fn open(output: &str, rotation: Option<&Rotation>) -> io::Result<Box<dyn Write + Send>> {
    if output == "stdout" {
        return Ok(Box::new(io::stdout()));
    }

    let file = OpenOptions::new().create(true).append(true).open(output)?;
    Ok(match rotation {
        Some(rotation) if file.metadata()?.is_file() => Box::new(rotation.open(output)?),
        Some(_) | None => Box::new(file),
    })
}

/// Reports that the server is ready or has shut down.
pub(crate) fn status(message: &str) {
    report(message, || tracing::info!(target: STATUS, "{message}"));
}

/// Reports the error with which the program ends.
pub(crate) fn fatal(error: &anyhow::Error) {
    report(
        &format!("Error: {error:#}"),
        || tracing::error!(target: STATUS, "{error:#}"),
    );
}

fn report(line: &str, log: impl FnOnce()) {
    let line = format!("{line}\n");
    let Some(outputs) = OUTPUTS.get() else {
        // The line must follow the warnings that led to it.
        logging::flush();
        let _ = io::stderr().write_all(line.as_bytes());
        return;
    };

    if outputs.status_route != StatusRoute::Stderr {
        log();
    }
    if outputs.status_route != StatusRoute::Log {
        let _ = outputs.stderr.clone().write_all(line.as_bytes());
    }
}
