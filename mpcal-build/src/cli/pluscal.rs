//! `mpcal-build pluscal`: translates each model to plain PlusCal, in place.

use std::path::PathBuf;

use mpcal_compiler::Compilation;

use super::crashes::CrashFlag;
use super::files::{Rewrite, translate_in_place};
use super::{Exit, MessageFormat, report};
use crate::Config;

/// Translate models to plain PlusCal, in place.
///
/// Writes the translation between the lines `\* BEGIN PLUSCAL TRANSLATION` and `\* END PLUSCAL TRANSLATION` of each
/// file. The PlusCal translator, `pcal.trans`, can then turn it into TLA+ for TLC. Use `tla` to get TLA+ in one step.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Update the translation in the file
  mpcal-build pluscal lock.tla

  # In CI, fail with a diff if the translation is outdated
  mpcal-build pluscal --check lock.tla

  # Update the translation after every save
  mpcal-build pluscal --watch lock.tla

  # Print the translated file without changing it
  mpcal-build pluscal --stdout lock.tla")]
pub(super) struct Pluscal {
    /// The models to translate.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    crashes: CrashFlag,
    #[command(flatten)]
    rewrite: Rewrite,
}

impl Pluscal {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        let config = &self.crashes.apply(config);
        let mode = self.rewrite.mode();
        self.rewrite
            .for_each_file(&self.files, config, format, |file| {
                translate_in_place(file, config, Compilation::rewritten, mode, format)?;
                if let Ok(compilation) = config.compilation(file) {
                    note_lost_fairness(&compilation, format);
                }
                Ok(())
            })
    }
}

/// Tells the user if the PlusCal translation assumes less fairness than the model.
pub(super) fn note_lost_fairness(compilation: &Compilation, format: MessageFormat) {
    if compilation.has_fair_branches() {
        let note = "PlusCal cannot express `@fair`, so TLC may find a starved branch; translate with `mpcal-build tla`";
        report::note(format, note);
    }
}
