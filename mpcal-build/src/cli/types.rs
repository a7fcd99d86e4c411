//! `mpcal-build types`: prints the inferred types of each model, and the costs of its labels.

use std::path::PathBuf;

use mpcal_compiler::Compilation;

use super::files::{for_each, print};
use super::{Exit, MessageFormat, report};
use crate::Config;

/// Print the types that the compiler infers for each model, and the cost of each label.
///
/// Types are written in Apalache's notation. `Value` is the dynamic type, which is used where no single static type
/// fits; `check` shows where. A cost is in the sizes of the variables, without logarithmic
/// factors. Below it stand the indexes that the label searches, and what it writes to the disk.
#[derive(clap::Args)]
#[command(after_help = "\
Example:
  mpcal-build types lock.tla")]
pub(super) struct Types {
    /// The models whose types to print.
    #[arg(required = true)]
    files: Vec<PathBuf>,
}

/// Returns the section of the listing that has the cost of each label.
fn costs(compilation: &Compilation) -> String {
    let labels = compilation.label_costs();
    let mut text = String::from(if labels.is_empty() { "" } else { "\n" });
    for (name, span, cost) in labels {
        text += &format!("{name} costs {cost}\n");
        for note in compilation.label_notes(span) {
            text += &format!("  {note}\n");
        }
    }
    text
}

impl Types {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        for_each(&self.files, |file| {
            let compilation = report::compile(config, file, format, |c| c.typed().is_some())?;
            let listing = compilation.types().unwrap_or_default() + &costs(&compilation);
            print(&listing, format)
        })
    }
}
