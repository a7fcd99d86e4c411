//! The search for a locked package among Cargo's downloads.
//!
//! `cargo metadata --offline` fails if any package of the workspace is missing, and `cargo build` downloads only those
//! that it compiles. A build script therefore cannot always ask Cargo.

use std::fs;
use std::path::{Path, PathBuf};

/// The depth to which a Git checkout is searched for a package.
const MAX_DEPTH: usize = 5;

/// Returns the manifest of `package`, or `None` unless it has exactly one locked version and one download.
pub(crate) fn find(lock_file: &Path, package: &str) -> Option<PathBuf> {
    let locked = fs::read_to_string(lock_file).ok()?;
    let entries = locked.split("[[package]]");
    let entry = single(entries.filter(|entry| value(entry, "name") == Some(package)))?;
    let source = value(entry, "source")?;

    let home = crate::cargo_home()?;

    if source.starts_with("git+") {
        let (_, commit) = source.rsplit_once('#')?;
        let is_locked = |checkout: &PathBuf| {
            let name = checkout.file_name().and_then(|name| name.to_str());
            name.is_some_and(|prefix| commit.starts_with(prefix))
        };

        let checkouts = children(home.join("git/checkouts")).flat_map(children);
        return checkouts
            .filter(is_locked)
            .find_map(|checkout| search(checkout, package, MAX_DEPTH));
    }

    let manifest = format!("{package}-{}/Cargo.toml", value(entry, "version")?);
    let candidates = children(home.join("registry/src")).map(|registry| registry.join(&manifest));
    single(candidates.filter(|path| path.is_file()))
}

/// Returns the manifest of the workspace into which the package of `manifest` is vendored, or `None` if it is not.
pub(crate) fn vendoring_workspace(manifest: &Path) -> Option<PathBuf> {
    if !manifest.with_file_name(".cargo-checksum.json").is_file() {
        return None;
    }

    let package = package_name(manifest)?;
    let locks_package = |directory: &&Path| {
        let locked = fs::read_to_string(directory.join("Cargo.lock")).unwrap_or_default();
        let mut entries = locked.split("[[package]]");
        entries.any(|entry| value(entry, "name") == Some(&package))
    };
    let workspace = manifest.ancestors().skip(2).find(locks_package)?;
    Some(workspace.join("Cargo.toml"))
}

fn package_name(manifest: &Path) -> Option<String> {
    let text = fs::read_to_string(manifest).ok()?;
    value(text.split_once("[package]")?.1, "name").map(str::to_owned)
}

/// Returns `true` if `package` is in `directory` or below it.
pub(crate) fn contains(directory: &Path, package: &str) -> bool {
    search(directory.to_owned(), package, MAX_DEPTH).is_some()
}

fn search(directory: PathBuf, package: &str, depth: usize) -> Option<PathBuf> {
    let manifest = directory.join("Cargo.toml");
    if package_name(&manifest).as_deref() == Some(package) {
        return Some(manifest);
    }

    let depth = depth.checked_sub(1)?;
    children(directory).find_map(|child| search(child, package, depth))
}

/// Returns the string in the first line of the form `key = "…"`.
fn value<'t>(table: &'t str, key: &str) -> Option<&'t str> {
    let mut pairs = table.lines().filter_map(|line| line.split_once('='));
    let (_, quoted) = pairs.find(|(name, _)| name.trim() == key)?;
    quoted.split(['"', '\'']).nth(1)
}

fn children(directory: PathBuf) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

fn single<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
