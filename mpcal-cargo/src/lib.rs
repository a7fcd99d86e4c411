//! The lookup of model libraries in Cargo dependencies, for `mpcal-build` and the language server.
//!
//! In: a model's directory, and a path such as `mpcal_raft::Raft`. Out: the module's file. Cargo runs offline, and
//! resolves the dependency graph only if a crate on the path is not a path dependency, or is overridden.

mod downloads;
mod metadata;
mod overrides;
mod resolver;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use resolver::Resolver;

/// The location of a module in a dependency.
#[derive(Debug)]
#[non_exhaustive]
pub struct Location {
    /// The path of the module's file, which may not exist. It is `Err` if the model is in no crate, or if a
    /// dependency is not declared or not downloaded, or if the lock file is outdated.
    pub file: Result<PathBuf, String>,
    /// The manifests, the lock file and Cargo's configuration files on which `file` depends.
    pub manifests: Vec<PathBuf>,
}

/// The resolver for each model's manifest. The language server repeats its lookups after every edit.
static RESOLVERS: Mutex<BTreeMap<PathBuf, Resolver>> = Mutex::new(BTreeMap::new());

/// Finds the module `path` for a model in `directory`.
///
/// In `a::b::Module`, `a` is the model's crate or a dependency of it, and `b` is a dependency of `a`.
#[must_use]
pub fn locate(directory: &Path, path: &str) -> Location {
    let (crates, module) = path.rsplit_once("::").unwrap_or(("", path));

    let mut manifests = Vec::new();
    let found =
        enclosing_manifest(directory).and_then(|root| look_up(root, crates, &mut manifests));
    let file = found.map(|directory| directory.join(format!("{module}.tla")));
    Location { file, manifests }
}

/// Returns the directory of the last of `crates`, and adds the files that determine it to `inputs`.
fn look_up(root: PathBuf, crates: &str, inputs: &mut Vec<PathBuf>) -> Result<PathBuf, String> {
    let mut resolvers = RESOLVERS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut resolver = match resolvers.remove(&root).filter(Resolver::is_current) {
        Some(known) => known,
        None => Resolver::new(&root)?,
    };

    let manifest = crates
        .split("::")
        .try_fold(root.clone(), |user, name| resolver.dependency(&user, name));
    inputs.extend(resolver.inputs());

    // A resolver that has failed is dropped, because `cargo fetch` can cure it without changing any input.
    let directory = manifest?.with_file_name("");
    resolvers.insert(root, resolver);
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

fn cargo_home() -> Option<PathBuf> {
    let configured = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    configured.or_else(|| Some(std::env::home_dir()?.join(".cargo")))
}

/// Returns the name of a package as Rust code and models spell it.
fn identifier(package: &str) -> String {
    package.replace('-', "_")
}
