//! `mpcal-build fmt`: formats the MPCal block of each file.

use std::path::{Path, PathBuf};

use super::files::{apply_update, FileUpdate, Rewrite};
use super::{report, Exit, MessageFormat};
use crate::Config;
use mpcal_compiler::Sources;

/// Format the MPCal block of each file in place.
///
/// Comments are preserved, and text outside the `--mpcal` block is not changed. A PlusCal algorithm in C-syntax is
/// formatted too.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Format one model
  mpcal-build fmt lock.tla

  # In CI, fail with a diff if any model is not formatted
  mpcal-build fmt --check *.tla

  # Print the formatted file without changing it
  mpcal-build fmt --stdout lock.tla")]
pub(super) struct Fmt {
    /// The models to format.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    rewrite: Rewrite,
}

impl Fmt {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        self.rewrite
            .for_each_file(&self.files, config, format, |file| {
                self.format_file(file, config, format)
            })
    }

    fn format_file(&self, path: &Path, config: &Config, format: MessageFormat) -> Result<(), Exit> {
        let sources = Sources::new(
            config
                .source(path)
                .map_err(|e| report::file_error(format, &e))?,
        );
        let new = mpcal_compiler::format(sources.model()).map_err(|problems| {
            report::show(&sources, &problems, format);
            Exit::Failure
        })?;
        let text = FileUpdate {
            path,
            old: sources.model(),
            new: &new,
            diff_label: "formatted",
        };
        apply_update(&text, self.rewrite.mode(), format)
    }
}
