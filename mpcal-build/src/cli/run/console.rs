//! The output of `run`: the lines of each node behind the node's name, and the supervisor's own reports.
//!
//! A closed output is ignored, because the nodes must still be stopped.

use std::io::{self, IsTerminal, Write};

use serde_json::json;

use crate::cli::MessageFormat;

/// An output stream of a node. Its lines go to the same stream of this process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stream {
    Stdout,
    Stderr,
}

/// A writer of prefixed lines.
#[derive(Clone)]
pub(super) struct Console {
    name: String,
    width: usize,
    /// The ANSI code of the prefix's colour.
    colour: usize,
    format: MessageFormat,
}

impl Console {
    /// Returns the console of the supervisor, with room in the prefix for each of the `names`.
    pub(super) fn new(names: &[&str], format: MessageFormat) -> Self {
        let width = names
            .iter()
            .map(|name| name.chars().count())
            .fold("run".len(), usize::max);
        Self {
            name: "run".to_owned(),
            width,
            colour: 1,
            format,
        }
    }

    /// Returns the console of the node with the given name and position in the cluster.
    pub(super) fn of_node(&self, name: &str, index: usize) -> Self {
        Self {
            name: name.to_owned(),
            colour: 32 + index % 5,
            ..*self
        }
    }

    /// Prints a report of the supervisor.
    pub(super) fn report(&self, text: &str) {
        match self.format {
            MessageFormat::Human => text
                .lines()
                .for_each(|line| self.print(Stream::Stderr, line)),
            MessageFormat::Json => crate::cli::report::note(self.format, text),
        }
    }

    pub(super) fn print(&self, stream: Stream, line: &str) {
        let written = match stream {
            Stream::Stdout => self.write(io::stdout().lock(), line),
            Stream::Stderr => self.write(io::stderr().lock(), line),
        };
        crate::destinations::record("the output of the nodes", written);
    }

    fn write(&self, mut output: impl Write + IsTerminal, line: &str) -> io::Result<()> {
        let Self {
            name,
            width,
            colour,
            format,
        } = self;
        let text = match format {
            MessageFormat::Json => format!("{}\n", json!({ "node": name, "line": line })),
            MessageFormat::Human
                if output.is_terminal() && std::env::var_os("NO_COLOR").is_none() =>
            {
                format!("\x1b[{colour}m{name:width$} |\x1b[0m {line}\n")
            }
            MessageFormat::Human => format!("{name:width$} | {line}\n"),
        };
        // One write keeps the line whole if both streams go to the same place.
        output.write_all(text.as_bytes())
    }
}
