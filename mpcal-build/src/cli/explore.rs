//! `mpcal-build explore`: serves the page of `--html` on loopback, where the user picks each step.
//!
//! `server` speaks HTTP on a thread of its own, and passes each authorized request to the `session`, which owns the model.

mod evaluate;
mod model;
mod server;
mod session;

use std::path::PathBuf;

use serde_json::json;

use self::model::Loader;
use self::server::Server;
use self::session::Session;
use super::files::print;
use super::route::Presentation;
use super::scenario::ScenarioFlags;
use super::{Exit, MessageFormat, report};
use crate::Config;

/// Step through a model in the browser.
///
/// Prints the address of a page that shows the behaviour so far as a sequence diagram. On that page you can pick an enabled
/// step, go back, and evaluate an expression in any state. When you save the model, the page repeats your steps with the
/// new version. Press Ctrl-C to stop.
///
/// The server listens only on 127.0.0.1, and answers only requests that have the secret token in the printed address.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Explore the model with the constants and invariants in lock.cfg
  mpcal-build explore lock.tla

  # Use a fixed port, for example to forward it with ssh
  mpcal-build explore --port 8080 lock.tla")]
pub(super) struct Explore {
    /// The TLA+ module: a specification, a model, or a module that extends or instantiates one.
    file: PathBuf,
    /// The TCP port to listen on. Defaults to any free port.
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Step through the TLA+ translation of an MPCal model, as a plain specification.
    #[arg(long)]
    as_tla: bool,
    #[command(flatten)]
    scenario: ScenarioFlags,
    /// The random seed for operators such as `RandomElement`.
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
}

impl Explore {
    pub(super) fn run(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        mpcal_compiler::with_stack(|| self.serve(config, format))
    }

    fn serve(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        let mut session = Session::new(Loader {
            file: &self.file,
            config,
            scenario: &self.scenario,
            presentation: Presentation::new(self.as_tla),
            seed: self.seed,
            format,
        })?;
        let port = self.port.unwrap_or(0);
        let server = Server::start(port).map_err(|error| {
            let help = self.port.map(|_| "omit `--port` to use any free port");
            report::error(
                format,
                None,
                &format!("cannot listen on 127.0.0.1:{port}: {error}"),
                help,
            )
        })?;
        match format {
            MessageFormat::Human => print(
                &format!("open {}\npress Ctrl-C to stop\n", server.url()),
                format,
            )?,
            MessageFormat::Json => print(&format!("{}\n", json!({ "url": server.url() })), format)?,
        }
        server.answer(|request| session.answer(request));
        Err(report::error(
            format,
            None,
            "internal error: the HTTP server has stopped",
            None,
        ))
    }
}
