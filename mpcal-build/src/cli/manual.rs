//! `mpcal-build completions` and `mpcal-build man`: generate shell completions and man pages from the clap definitions.

use std::fs;
use std::path::PathBuf;

use clap::CommandFactory;
use clap_complete::Shell;

use super::files::print;
use super::{Cli, Exit, MessageFormat, report};

/// Print a shell completion script.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  mkdir -p ~/.local/share/bash-completion/completions
  mpcal-build completions bash > ~/.local/share/bash-completion/completions/mpcal-build

  mkdir -p ~/.config/fish/completions
  mpcal-build completions fish > ~/.config/fish/completions/mpcal-build.fish")]
pub(super) struct Completions {
    /// The shell to generate the script for.
    shell: Shell,
}

/// Write a man page for each command.
#[derive(clap::Args)]
#[command(
    after_help = "Example:\n  mpcal-build man ~/.local/share/man/man1 && man mpcal-build-verify"
)]
pub(super) struct Man {
    /// The directory to write the pages to. It is created if it does not exist.
    directory: PathBuf,
}

impl Completions {
    pub(super) fn run(self, format: MessageFormat) -> Exit {
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut Cli::command(), "mpcal-build", &mut script);
        print(&String::from_utf8_lossy(&script), format)
            .err()
            .unwrap_or(Exit::Success)
    }
}

impl Man {
    pub(super) fn run(self, format: MessageFormat) -> Exit {
        let created = fs::create_dir_all(&self.directory);
        match created.and_then(|()| clap_mangen::generate_to(Cli::command(), &self.directory)) {
            Ok(()) => Exit::Success,
            Err(e) => report::error(format, Some(&self.directory), &e.to_string(), None),
        }
    }
}
