//! The files of the generated modules.
//!
//! A module is named after its model's file stem. If a build script compiles several models with one stem, each also
//! gets a file that is named after its whole path, such as `v1/lock.rs`. The ambiguous file holds the last of them,
//! because existing programs may include it, unless its name is the whole path of another.
//!
//! Releases up to 0.1.4 dropped the last part of a stem with a dot. `grid.v1.tla` is therefore also written to
//! `grid.rs`, unless the script compiles a `grid.tla`.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{env, fs};

use super::Error;

/// The last line of a module that is named after its model's path.
const QUALIFIED: &str =
    "// This file is named after its model's path, because the file stem is ambiguous.\n";

/// The modules that this process has generated, by the file that their stem names.
static MODULES: Mutex<BTreeMap<PathBuf, Vec<Module>>> = Mutex::new(BTreeMap::new());

struct Module {
    /// The canonical path of the model.
    model: PathBuf,
    /// The unambiguous argument of `include_model!`.
    name: String,
    rust: String,
    /// `true` if the file has the shortened stem of the model.
    is_alias: bool,
}

/// Writes the module of `model` to `target`. Returns a message if another model has the same target.
pub(super) fn write_module(
    target: &Path,
    model: &Path,
    rust: &str,
) -> Result<Option<String>, Error> {
    let alias = target.with_extension("").with_extension("rs");
    if alias != target {
        write_file(&alias, model, rust, true)?;
    }
    write_file(target, model, rust, false)
}

fn write_file(
    target: &Path,
    model: &Path,
    rust: &str,
    is_alias: bool,
) -> Result<Option<String>, Error> {
    let mut all = MODULES.lock().unwrap_or_else(PoisonError::into_inner);
    let modules = all.entry(target.to_owned()).or_default();

    // The script may have moved the previous module out of the way.
    let is_occupied = target.exists();
    let canonical = model.canonicalize().unwrap_or_else(|_| model.to_owned());
    modules.retain(|module| is_occupied && module.model != canonical);
    modules.push(Module {
        model: canonical,
        name: qualified_name(model),
        rust: rust.to_owned(),
        is_alias,
    });
    let last_owner = modules.iter().rfind(|module| !module.is_alias);
    write_if_changed(target, last_owner.map_or(rust, |module| &module.rust))?;

    let is_ambiguous = modules.len() > 1;
    for module in modules.iter() {
        // A file from an earlier build must not go stale when the other model is removed.
        let file = target.with_file_name(format!("{}.rs", module.name));
        if is_ambiguous || fs::read_to_string(&file).is_ok_and(|old| old.ends_with(QUALIFIED)) {
            file.parent()
                .map_or(Ok(()), fs::create_dir_all)
                .map_err(|e| Error::file(&file, &e))?;
            write_if_changed(&file, format!("{}{QUALIFIED}", module.rust))?;
        }
    }

    let owners: Vec<_> = modules.iter().filter(|module| !module.is_alias).collect();
    Ok((owners.len() > 1).then(|| describe_ambiguity(target, &owners)))
}

fn describe_ambiguity(target: &Path, modules: &[&Module]) -> String {
    let stem = target.file_stem().unwrap_or_default().to_string_lossy();
    let includes: Vec<_> = modules
        .iter()
        .map(|module| format!("`include_model!({:?})`", module.name))
        .collect();
    format!(
        "several models have the file stem `{stem}`; their modules are {}\n  \
         = help: rename a model, or give each its own `Config::out_dir`\n",
        includes.join(" and ")
    )
}

/// Returns the path of `model` relative to the crate and without its extension, with `__` in place of `..`.
fn qualified_name(model: &Path) -> String {
    let relative = env::current_dir()
        .ok()
        .and_then(|directory| model.strip_prefix(directory).ok());
    let path = relative.unwrap_or(model).with_extension("");

    let parts = path.components().filter_map(|component| match component {
        Component::Normal(name) => Some(name.to_string_lossy()),
        Component::ParentDir => Some("__".into()),
        Component::Prefix(_) | Component::RootDir | Component::CurDir => None,
    });
    parts.collect::<Vec<_>>().join("/")
}

pub(super) fn write_if_changed(path: &Path, contents: impl AsRef<[u8]>) -> Result<(), Error> {
    if fs::read(path).is_ok_and(|old| old == contents.as_ref()) {
        return Ok(());
    }
    fs::write(path, contents).map_err(|e| Error::file(path, &e))
}
