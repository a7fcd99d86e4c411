//! A model as TLC's command line describes it, and the files on which its result depends.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::tokens::{imports, tokens};

/// A root module with its configuration and flags.
#[derive(Clone, Default)]
pub(super) struct Model {
    pub(super) name: String,
    /// The working directory of the checkers, against which the other paths are resolved.
    pub(super) directory: PathBuf,
    pub(super) module: PathBuf,
    pub(super) configuration: PathBuf,
    /// TLC's flags, other than `-config` and `-workers`.
    pub(super) flags: Vec<String>,
    /// The environment variables that name the files that the model reads.
    pub(super) files: Vec<(&'static str, PathBuf)>,
}

impl Model {
    /// Returns the text of the root module and of the modules next to it that it imports, directly or not. The keys
    /// are relative to the working directory.
    pub(super) fn modules(&self) -> Result<BTreeMap<PathBuf, String>> {
        let mut modules = BTreeMap::new();
        let mut pending = vec![self.module.clone()];
        while let Some(path) = pending.pop() {
            if !modules.contains_key(&path) && self.directory.join(&path).is_file() {
                let text = read_lossy(&self.directory.join(&path))?;
                pending.extend(
                    imports(&text)
                        .iter()
                        .map(|name| path.with_file_name(format!("{name}.tla"))),
                );
                modules.insert(path, text);
            }
        }
        Ok(modules)
    }

    /// Returns `true` if the model may run a shell command. Such a model is never given to TLC, which runs commands
    /// without asking: one of the public models uploads its trace to a web server.
    pub(super) fn runs_commands(&self) -> Result<bool> {
        self.mentions(&["IOExec", "IOEnvExec"])
    }

    /// Returns `true` if the model's states may depend on random numbers or on the clock.
    pub(super) fn is_random(&self) -> Result<bool> {
        self.mentions(&[
            "RandomElement",
            "RandomSubset",
            "RandomSetOfSubsets",
            "JavaTime",
            "\"duration\"",
        ])
    }

    fn mentions(&self, prefixes: &[&str]) -> Result<bool> {
        let is_match = |word: &str| prefixes.iter().any(|prefix| word.starts_with(prefix));
        Ok(self
            .modules()?
            .values()
            .any(|text| tokens(text).iter().any(|token| is_match(token.text))))
    }
}

/// Reads a text file, and replaces the bytes that are not UTF-8.
pub(super) fn read_lossy(path: &Path) -> Result<String> {
    let bytes = fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
