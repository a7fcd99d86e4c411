//! The lookup of model libraries in Cargo dependencies, for `mpcal-build` and the language server.
//!
//! In: a model's directory, and a path such as `mpcal_raft::Raft`. Out: the module's file. Cargo runs offline, and
//! resolves the dependency graph only if a crate on the path is not a path dependency.

mod downloads;
mod metadata;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use metadata::Metadata;

/// The location of a module in a dependency.
#[derive(Debug)]
#[non_exhaustive]
pub struct Location {
    /// The path of the module's file, which may not exist. It is `Err` if the model is in no crate, or if a
    /// dependency is not declared or not downloaded.
    pub file: Result<PathBuf, String>,
    /// The manifests and the lock file on which `file` depends.
    pub manifests: Vec<PathBuf>,
}

/// The directory of a dependency, with the files that determine it and their modification times.
struct Lookup {
    directory: PathBuf,
    inputs: Vec<PathBuf>,
    times: Vec<Option<SystemTime>>,
}

/// The lookups so far, by manifest and crate path. The language server repeats them after every edit.
static LOOKUPS: Mutex<BTreeMap<(PathBuf, String), Lookup>> = Mutex::new(BTreeMap::new());

/// Finds the module `path` for a model in `directory`.
///
/// In `a::b::Module`, `a` is the model's crate or a dependency of it, and `b` is a dependency of `a`.
#[must_use]
pub fn locate(directory: &Path, path: &str) -> Location {
    let (crates, module) = path.rsplit_once("::").unwrap_or(("", path));

    let mut manifests = Vec::new();
    let found =
        enclosing_manifest(directory).and_then(|root| look_up_once(root, crates, &mut manifests));
    let file = found.map(|directory| directory.join(format!("{module}.tla")));
    Location { file, manifests }
}

/// Calls [`look_up`], unless the inputs of an earlier call are unchanged.
fn look_up_once(root: PathBuf, crates: &str, inputs: &mut Vec<PathBuf>) -> Result<PathBuf, String> {
    let key = (root, crates.to_owned());
    let mut lookups = LOOKUPS.lock().unwrap_or_else(PoisonError::into_inner);

    if let Some(known) = lookups
        .get(&key)
        .filter(|known| modified(&known.inputs) == known.times)
    {
        inputs.clone_from(&known.inputs);
        return Ok(known.directory.clone());
    }

    let directory = look_up(&key.0, crates, inputs)?;
    let lookup = Lookup {
        directory: directory.clone(),
        inputs: inputs.clone(),
        times: modified(inputs),
    };
    lookups.insert(key, lookup);
    Ok(directory)
}

/// Returns the manifest of the crate that contains `directory`, or else of the crate that Cargo is building.
fn enclosing_manifest(directory: &Path) -> Result<PathBuf, String> {
    let absolute = Path::new(".").join(directory).canonicalize();
    let absolute = absolute.map_err(|error| format!("{}: {error}", directory.display()))?;
    let building = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);

    let is_package =
        |path: &PathBuf| std::fs::read_to_string(path).is_ok_and(|text| declares_package(&text));
    let directories = absolute.ancestors().chain(building.as_deref());
    directories
        .map(|directory| directory.join("Cargo.toml"))
        .find(is_package)
        .ok_or_else(|| format!("{} is not inside a Cargo package", absolute.display()))
}

/// Returns `true` if `manifest` has the table `package`, whether with a header, with dotted keys or inline.
fn declares_package(manifest: &str) -> bool {
    let compact = manifest.replace([' ', '\t'], "");
    let mut top_level = compact.lines().take_while(|line| !line.starts_with('['));
    compact.contains("[package]") || top_level.any(|line| line.starts_with("package"))
}

/// Returns the directory of the last of `crates`, and adds the files that determine it to `inputs`.
fn look_up(root: &Path, crates: &str, inputs: &mut Vec<PathBuf>) -> Result<PathBuf, String> {
    let workspace = Metadata::declared(root)?;
    let lock_file = workspace.root().join("Cargo.lock");
    inputs.push(workspace.root().join("Cargo.toml"));

    let mut manifest = root.to_owned();
    for name in crates.split("::") {
        inputs.push(manifest.clone());
        let dependency = match workspace.has_package(&manifest) {
            true => workspace.dependency(&manifest, name)?,
            false => Metadata::declared(&manifest)?.dependency(&manifest, name)?,
        };

        // A build script learns the directory from a dependency with a `links` key. That is exact even if the
        // importer is itself a dependency, and is not built with its own lock file.
        let variable = format!(
            "DEP_{}_MODELS",
            identifier(&dependency.package).to_uppercase()
        );
        let announced = std::env::var_os(variable).map(PathBuf::from);

        manifest = if let Some(directory) = dependency.path.clone().or(announced) {
            directory.join("Cargo.toml")
        } else {
            inputs.push(lock_file.clone());
            Metadata::resolved(root)
                .map_err(|error| {
                    format!("{error}; if `{name}` is not downloaded, run `cargo fetch`")
                })
                .and_then(|graph| graph.manifest_of(&manifest, name, &dependency.package))
                .or_else(|error| downloads::find(&lock_file, &dependency.package).ok_or(error))?
        };
    }

    Ok(manifest.with_file_name(""))
}

fn modified(paths: &[PathBuf]) -> Vec<Option<SystemTime>> {
    let time = |path: &PathBuf| path.metadata().and_then(|file| file.modified()).ok();
    paths.iter().map(time).collect()
}

/// Returns the name of a package as Rust code and models spell it.
fn identifier(package: &str) -> String {
    package.replace('-', "_")
}
