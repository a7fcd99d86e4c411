//! The output of `cargo metadata`. No other module uses tinyjson, which is small enough for build scripts.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use tinyjson::JsonValue;

use crate::identifier;

/// Cargo's description of a workspace.
pub(crate) struct Metadata(JsonValue);

/// A dependency as a manifest declares it.
pub(crate) struct Dependency {
    pub(crate) package: String,
    /// The directory of a path dependency.
    pub(crate) path: Option<PathBuf>,
    /// The key in the manifest, if it is not the name of the package.
    rename: Option<String>,
    /// `"build"` or `"dev"`, or `None` for a dependency that the program links.
    kind: Option<String>,
}

impl Metadata {
    /// Describes only the members of the workspace around `manifest`.
    pub(crate) fn declared(manifest: &Path) -> Result<Self, String> {
        Self::run(manifest, &["--no-deps"])
    }

    /// Describes the whole dependency graph, all of which must have been downloaded.
    pub(crate) fn resolved(manifest: &Path, has_all_features: bool) -> Result<Self, String> {
        let target = std::env::var("TARGET").unwrap_or_else(|_| "host-tuple".to_owned());
        let mut flags = vec!["--locked", "--filter-platform", &target];
        flags.extend(has_all_features.then_some("--all-features"));
        Self::run(manifest, &flags)
    }

    fn run(manifest: &Path, flags: &[&str]) -> Result<Self, String> {
        let output = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
            .args([
                "metadata",
                "--format-version=1",
                "--offline",
                "--quiet",
                "--color=never",
            ])
            .args(flags)
            .current_dir(manifest.with_file_name(""))
            .output()
            .map_err(|error| format!("cannot run cargo: {error}"))?;

        if !output.status.success() {
            let report = String::from_utf8_lossy(&output.stderr);
            let causes = report.trim_start_matches("error: ").split("Caused by:");
            let summaries: Vec<_> = causes.filter_map(|it| it.trim().lines().next()).collect();
            let cause = summaries.join(": ");
            return Err(format!("`cargo metadata` failed: {cause}"));
        }

        let json = String::from_utf8_lossy(&output.stdout).parse();
        json.map(Self)
            .map_err(|error| format!("invalid output of `cargo metadata`: {error}"))
    }

    pub(crate) fn root(&self) -> &Path {
        Path::new(text(&self.0, "workspace_root").unwrap_or_default())
    }

    pub(crate) fn has_package(&self, manifest: &Path) -> bool {
        self.package(manifest).is_ok()
    }

    fn package(&self, manifest: &Path) -> Result<&JsonValue, String> {
        let wanted = manifest.canonicalize().ok();
        list(&self.0, "packages")
            .find(|package| {
                manifest_path(package).and_then(|path| path.canonicalize().ok()) == wanted
            })
            .ok_or_else(|| format!("{} declares no package", manifest.display()))
    }

    /// Returns the dependency that the package of `manifest` calls `name`. A package may also name itself.
    pub(crate) fn dependency(&self, manifest: &Path, name: &str) -> Result<Dependency, String> {
        let package = self.package(manifest)?;
        let is_named = |entry: &JsonValue| {
            let key = text(entry, "rename").or(text(entry, "name"));
            key.is_some_and(|key| identifier(key) == name)
        };

        // The program's own dependency comes before one of its build script, and that before one of its tests.
        let entries = list(package, "dependencies").filter(|entry| is_named(entry));
        let (entry, path) = match entries.min_by_key(|entry| text(entry, "kind")) {
            Some(entry) => (entry, text(entry, "path").map(PathBuf::from)),
            None if is_named(package) => (package, manifest.parent().map(Path::to_owned)),
            None => {
                return Err(format!(
                    "`{name}` is not a dependency in {}",
                    manifest.display()
                ));
            }
        };
        let package = text(entry, "name").unwrap_or_default().to_owned();
        Ok(Dependency {
            package,
            path,
            rename: text(entry, "rename").map(identifier),
            kind: text(entry, "kind").map(str::to_owned),
        })
    }

    /// Returns the manifest to which Cargo resolves `dependency` of the crate at `user`, or `None` if the graph lacks it.
    pub(crate) fn manifest_of(&self, user: &Path, dependency: &Dependency) -> Option<PathBuf> {
        let id = text(self.package(user).ok()?, "id");
        let node = list(field(&self.0, "resolve")?, "nodes").find(|node| text(node, "id") == id)?;

        list(node, "deps").find_map(|edge| {
            let package = list(&self.0, "packages")
                .find(|package| text(package, "id") == text(edge, "pkg"))?;
            manifest_path(package).filter(|_| dependency.is_edge(edge, package))
        })
    }
}

impl Dependency {
    /// Returns `true` if `edge`, which leads to `package`, stands for this dependency and not for another version.
    fn is_edge(&self, edge: &JsonValue, package: &JsonValue) -> bool {
        // An edge has the name of the library target, unless the manifest renames the dependency.
        let name = text(edge, "name").map(identifier);
        let has_name = match self.rename {
            Some(_) => name == self.rename,
            None => {
                list(package, "targets").any(|target| text(target, "name").map(identifier) == name)
            }
        };

        let has_kind =
            list(edge, "dep_kinds").any(|kind| text(kind, "kind") == self.kind.as_deref());
        has_name && has_kind && text(package, "name") == Some(self.package.as_str())
    }
}

fn manifest_path(package: &JsonValue) -> Option<PathBuf> {
    text(package, "manifest_path").map(PathBuf::from)
}

fn field<'j>(object: &'j JsonValue, key: &str) -> Option<&'j JsonValue> {
    object.get::<HashMap<_, _>>()?.get(key)
}

fn text<'j>(object: &'j JsonValue, key: &str) -> Option<&'j str> {
    field(object, key)?.get::<String>().map(String::as_str)
}

fn list<'j>(object: &'j JsonValue, key: &str) -> impl Iterator<Item = &'j JsonValue> + use<'j> {
    let items = field(object, key).and_then(JsonValue::get::<Vec<_>>);
    items.into_iter().flatten()
}
