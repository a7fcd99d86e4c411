//! `mpcal-build pluscal`: translates each model to plain PlusCal, in place.

use std::path::{Path, PathBuf};

use super::crashes::CrashFlag;
use super::files::{apply_update, FileUpdate, Rewrite};
use super::{report, Exit, MessageFormat};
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
        self.rewrite
            .for_each_file(&self.files, config, format, |file| {
                self.translate_file(file, config, format)
            })
    }

    fn translate_file(
        &self,
        path: &Path,
        config: &Config,
        format: MessageFormat,
    ) -> Result<(), Exit> {
        let compilation = report::compile(config, path, format, |c| c.rewritten().is_some())?;
        let new = compilation.rewritten().ok_or(Exit::Failure)?;
        let text = FileUpdate {
            path,
            old: compilation.sources().model(),
            new,
            diff_label: "translated",
        };
        apply_update(&text, self.rewrite.mode(), format)
    }
}
