//! The copy of the sources, which is the only place where mutants are applied.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::list::Mutant;
use super::switches;
use crate::repository::{command, root};

/// The directory for the copy of the sources. It is preserved between runs, so that the next run compiles little.
const SOURCES: &str = "target/mutants/sources";
/// The cargo target directory for the copy of the sources. It is also preserved between runs.
pub(crate) const TARGET: &str = "target/mutants/target";
/// The file that a switched mutant creates when its function runs.
pub(super) const MARKER: &str = "target/mutants/reached";

/// Makes a cargo command work on the copy of the sources.
pub(crate) fn in_copy(cargo: &mut Command) -> &mut Command {
    cargo
        .current_dir(root().join(SOURCES))
        .env("CARGO_TARGET_DIR", root().join(TARGET))
}

/// Returns `true` if [`copy_with_switches`] includes `mutant`, which then needs no separate build.
pub(super) fn is_switched(mutant: &Mutant) -> bool {
    let is_rust = mutant
        .file
        .extension()
        .is_some_and(|extension| extension == "rs");
    is_rust && !mutant.rebuild && switches::enclosing_body(&mutant.source, mutant).is_some()
}

/// Copies the sources, and adds the switches and the test targets of `mutants`.
pub(super) fn copy_with_switches(mutants: &[Mutant]) -> Result<()> {
    let mut by_file: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for mutant in mutants.iter().filter(|mutant| is_switched(mutant)) {
        by_file.entry(&mutant.file).or_default().push(mutant);
    }

    let mut replacements = BTreeMap::new();
    for (file, mutants) in by_file {
        let switched = switches::insert(&mutants[0].source, &mutants, &root().join(MARKER));
        replacements.insert(file.clone(), switched);
    }

    // `--workspace --lib` would compile the unit tests of every library, but a named target can be selected alone.
    let libraries: BTreeSet<_> = mutants
        .iter()
        .flat_map(|mutant| &mutant.found_by.library)
        .collect();
    for package in libraries {
        let file = Path::new(package).join("Cargo.toml");
        let manifest = fs::read_to_string(root().join(&file))
            .with_context(|| format!("cannot read {}", file.display()))?;
        let target = format!("\n[[test]]\nname = {package:?}\npath = \"src/lib.rs\"\n");
        replacements.insert(file, manifest + &target);
    }

    copy(&replacements)
}

/// Applies `mutant` without a switch, calls `test`, and restores the file.
pub(super) fn with_applied<T>(mutant: &Mutant, test: impl FnOnce() -> Result<T>) -> Result<T> {
    let path = root().join(SOURCES).join(&mutant.file);
    let before = fs::read(&path)?;

    fs::write(&path, mutant.apply(&mutant.source))?;
    let outcome = test();
    fs::write(&path, before)?;
    outcome
}

/// Synchronizes the copy with the repository, which also undoes a mutation left by an interrupted run. The files in
/// `replacements` get the given text instead.
pub(super) fn copy(replacements: &BTreeMap<PathBuf, String>) -> Result<()> {
    let copy = root().join(SOURCES);
    for name in files(root(), "ls-files -z --cached --others --exclude-standard")? {
        let from = root().join(&name);
        let to = copy.join(&name);
        let content = match replacements.get(&name) {
            Some(text) => text.clone().into_bytes(),
            None if from.is_file() => fs::read(&from)?,
            None => continue,
        };

        // Writing an unchanged file would make cargo recompile it.
        if !fs::read(&to).is_ok_and(|copied| copied == content) {
            fs::create_dir_all(to.parent().context("a file is in a directory")?)?;
            fs::write(&to, content)?;
            fs::set_permissions(&to, from.metadata()?.permissions())?;
        }
    }

    let copied = files(&copy, "--work-tree=. ls-files -z --cached --others")?;
    for name in copied
        .iter()
        .filter(|name| !root().join(name).is_file() && copy.join(name).is_file())
    {
        fs::remove_file(copy.join(name))?;
    }
    Ok(())
}

/// Runs git with `arguments` in `directory`, and returns the NUL-separated paths that it prints.
fn files(directory: &Path, arguments: &str) -> Result<Vec<PathBuf>> {
    let listed = command("git", arguments)
        .current_dir(directory)
        .output()
        .context("cannot run git")?;
    ensure!(
        listed.status.success(),
        "git {arguments}: {}",
        String::from_utf8_lossy(&listed.stderr)
    );
    let names = String::from_utf8(listed.stdout)?;
    Ok(names.split_terminator('\0').map(PathBuf::from).collect())
}
