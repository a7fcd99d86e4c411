//! `mpcal-build convert`: rewrites the PlusCal algorithm of each file as an MPCal block.

use std::path::{Path, PathBuf};

use mpcal_compiler::Sources;

use super::files::{apply_update, FileUpdate, UpdateMode};
use super::{report, Exit, MessageFormat};
use crate::Config;

/// Rewrite a PlusCal algorithm as an MPCal block, in place.
///
/// This is the first step from an algorithm to archetypes. The algorithm may be in C-syntax or P-syntax. The block keeps
/// its comments, has the labels that `pcal.trans` would add, and is followed by the markers that `pluscal` needs. If the
/// block would differ from the algorithm, the file is not changed.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Convert the algorithm in the file
  mpcal-build convert Euclid.tla

  # Print the converted file without changing it
  mpcal-build convert --stdout Euclid.tla")]
pub(super) struct Convert {
    /// The modules to convert.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Print the whole new file to standard output instead of writing it.
    #[arg(long)]
    stdout: bool,
}

impl Convert {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        let failures = self
            .files
            .iter()
            .filter_map(|file| self.convert_file(file, config, format).err());
        failures.max().unwrap_or(Exit::Success)
    }

    fn convert_file(
        &self,
        path: &Path,
        config: &Config,
        format: MessageFormat,
    ) -> Result<(), Exit> {
        let sources = Sources::new(
            config
                .source(path)
                .map_err(|e| report::file_error(format, &e))?,
        );
        let new = mpcal_compiler::convert(sources.model()).map_err(|problems| {
            report::show(&sources, &problems, format);
            Exit::Failure
        })?;
        let mode = if self.stdout {
            UpdateMode::Show
        } else {
            UpdateMode::Replace
        };
        apply_update(
            &FileUpdate {
                path,
                old: sources.model(),
                new: &new,
                diff_label: "converted",
            },
            mode,
            format,
        )
    }
}
