//! `mpcal-build lsp`: runs the language server of `mpcal-lsp` with the options from the command line.

use mpcal_lsp::Settings;

use super::{Exit, MessageFormat, report};
use crate::Config;

/// Run the language server on standard input and output.
///
/// Editors start this command and talk to it in the Language Server Protocol. The `editors/` directory of the mpcal
/// repository has setup instructions.
#[derive(clap::Args)]
pub(super) struct Lsp {
    /// Accepted because editors pass it. Standard input and output is the only transport.
    #[arg(long, hide = true)]
    stdio: bool,
}

impl Lsp {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        let Config {
            include,
            configuration,
            deny,
            ..
        } = config.clone();
        match mpcal_lsp::run(Settings {
            include,
            configuration,
            rules: config.rules(),
            deny,
        }) {
            Ok(()) => Exit::Success,
            Err(error) => {
                report::error(format, None, &error.to_string(), None);
                // The protocol prescribes exit code 1.
                Exit::Failure
            }
        }
    }
}
