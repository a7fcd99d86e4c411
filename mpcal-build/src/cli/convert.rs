//! `mpcal-build convert`: rewrites the PlusCal algorithm of each file as an MPCal block.

use std::path::PathBuf;

use mpcal_compiler::convert;

use super::files::{for_each, rewrite_module, UpdateMode};
use super::{Exit, MessageFormat};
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
        let mode = if self.stdout {
            UpdateMode::Show
        } else {
            UpdateMode::Replace
        };
        for_each(&self.files, |file| {
            rewrite_module(file, config, convert, "converted", mode, format)
        })
    }
}
