//! `mpcal-build tla`: translates each model directly to TLA+, in place or into a separate module.

use std::path::{Path, PathBuf};

use mpcal_compiler::{Compilation, Source};

use super::crashes::CrashFlag;
use super::files::{FileUpdate, Rewrite, apply_update, translate_in_place};
use super::{Exit, MessageFormat, report};
use crate::Config;
use crate::build_script::{inputs, separate_path};

/// Translate models directly to TLA+, without `pcal.trans`.
///
/// Writes the translation between the lines `\* BEGIN TRANSLATION` and `\* END TRANSLATION` of each file. It has the
/// same names and states as the result of running `mpcal-build pluscal` and then `pcal.trans`.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Update the translation in the file
  mpcal-build tla lock.tla

  # In CI, fail with a diff if the translation is outdated
  mpcal-build tla --check lock.tla

  # Update the translation after every save
  mpcal-build tla --watch lock.tla

  # Write the translation to LockSystem.tla, which extends the module lock. First move the
  # properties that read variables into the block's `define` section
  mpcal-build tla --separate LockSystem lock.tla")]
pub(super) struct Tla {
    /// The models to translate.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Leave the model unchanged, and write the translation next to it as `MODULE.tla`, which extends the model.
    #[arg(long, value_name = "MODULE")]
    separate: Option<String>,
    #[command(flatten)]
    crashes: CrashFlag,
    #[command(flatten)]
    rewrite: Rewrite,
}

impl Tla {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        if self.separate.is_some() && self.files.len() > 1 {
            return report::error(
                format,
                None,
                "`--separate` takes a single model",
                Some("pass only one file"),
            );
        }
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
        let mode = self.rewrite.mode();
        if let Some(module) = &self.separate {
            let compilation =
                report::compile(config, path, format, |c| c.separate_tla(module).is_some())?;
            let new = &compilation.separate_tla(module).ok_or(Exit::Failure)?;
            let path = separate_path(path, module).map_err(|e| report::file_error(format, &e))?;
            let old = inputs::read_if_present(&path)
                .map_err(|e| report::error(format, Some(&path), &e.to_string(), None))?;
            let old = old.unwrap_or_else(|| Source::new("", ""));
            return apply_update(
                &FileUpdate {
                    path: &path,
                    old: &old,
                    new,
                    diff_label: "translated",
                },
                mode,
                format,
            );
        }
        translate_in_place(path, config, Compilation::rewritten_tla, mode, format)
    }
}
