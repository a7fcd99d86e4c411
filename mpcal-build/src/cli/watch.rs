//! `mpcal-build watch`, and the polling loop that also implements `--watch`.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use super::files::{directory, print};
use super::{Exit, MessageFormat, check::Check};
use crate::Config;

/// Run `check` again whenever a file is saved.
///
/// Watches the `.tla` and `.cfg` files in the directories of the models, of the configuration and of `--include`. Press
/// Ctrl-C to stop.
#[derive(clap::Args)]
#[command(after_help = "\
Example:
  mpcal-build watch lock.tla")]
pub(super) struct Watch {
    /// The models to check.
    #[arg(required = true)]
    files: Vec<PathBuf>,
}

/// The interval at which the watched directories are polled for changes.
const INTERVAL: Duration = Duration::from_millis(200);

impl Watch {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Exit {
        on_each_save(&self.files, config, format, || {
            Check::all_back_ends(self.files.clone()).run(config, format)
        })
    }
}

/// Calls `run` now, and again whenever a `.tla` or `.cfg` file is saved in a watched directory. The watched directories
/// are those of `files` and their libraries, that of the TLC configuration, and the include directories.
pub(super) fn on_each_save(
    files: &[PathBuf],
    config: &Config,
    format: MessageFormat,
    run: impl Fn() -> Exit,
) -> Exit {
    let mut directories = Vec::new();
    loop {
        // A save can add an import. Earlier directories stay, because a library may be missing only for a moment.
        directories.extend(self::directories(files, config));
        directories.sort();
        directories.dedup();

        let before = file_stamps(&directories);
        let outcome = if run() == Exit::Success {
            "no errors"
        } else {
            "there are errors"
        };
        // A file was saved during the run, perhaps by the command itself, so the outcome may be stale.
        if file_stamps(&directories) != before {
            std::thread::sleep(INTERVAL);
            continue;
        }
        if let (MessageFormat::Human, Err(exit)) = (
            format,
            print(&format!("{outcome}; waiting for changes\n"), format),
        ) {
            return exit;
        }
        while file_stamps(&directories) == before {
            std::thread::sleep(INTERVAL);
        }
    }
}

/// Returns the directories of `files`, of their libraries and of the TLC configuration, and the include directories.
pub(super) fn directories(files: &[PathBuf], config: &Config) -> Vec<PathBuf> {
    let beside = files
        .iter()
        .chain(&config.configuration)
        .map(|file| directory(file).to_owned());
    let mut all: Vec<_> = beside.chain(config.include.iter().cloned()).collect();

    for model in files.iter().flat_map(|file| config.compilation(file)) {
        for module in model.sources().modules() {
            let library = directory(module.as_ref()).to_owned();
            if !all.contains(&library) {
                all.push(library);
            }
        }
    }
    all
}

/// The modification time and length of each watched file.
pub(super) type Stamps = BTreeMap<PathBuf, (Option<SystemTime>, u64)>;

/// Returns the stamps of the `.tla` and `.cfg` files in `directories`.
pub(super) fn file_stamps(directories: &[PathBuf]) -> Stamps {
    let entries = directories
        .iter()
        .flat_map(|d| fs::read_dir(d).into_iter().flatten().flatten());
    let sources = entries.filter(|e| {
        e.path()
            .extension()
            .is_some_and(|x| x == "tla" || x == "cfg")
    });
    sources
        .filter_map(|e| {
            e.metadata()
                .ok()
                .map(|m| (e.path(), (m.modified().ok(), m.len())))
        })
        .collect()
}
