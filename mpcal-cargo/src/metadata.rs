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
}

impl Metadata {
    /// Describes only the members of the workspace around `manifest`.
    pub(crate) fn declared(manifest: &Path) -> Result<Self, String> {
        Self::run(manifest, &["--no-deps"])
    }

    /// Describes the whole dependency graph, all of which must have been downloaded.
    pub(crate) fn resolved(manifest: &Path) -> Result<Self, String> {
        let target = std::env::var("TARGET").unwrap_or_else(|_| "host-tuple".to_owned());
        Self::run(manifest, &["--locked", "--filter-platform", &target])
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

        let (entry, path) = match list(package, "dependencies").find(|entry| is_named(entry)) {
            Some(entry) => (entry, text(entry, "path").map(PathBuf::from)),
            None if is_named(package) => (package, manifest.parent().map(Path::to_owned)),
            None => {
                return Err(format!(
                    "`{name}` is not a dependency in {}",
                    manifest.display()
                ))
            }
        };
        let package = text(entry, "name").unwrap_or_default().to_owned();
        Ok(Dependency { package, path })
    }

    /// Returns the manifest of the version of `package` that the crate at `user` depends on as `name`.
    pub(crate) fn manifest_of(
        &self,
        user: &Path,
        name: &str,
        package: &str,
    ) -> Result<PathBuf, String> {
        let id = text(self.package(user)?, "id");
        let nodes = field(&self.0, "resolve")
            .into_iter()
            .flat_map(|graph| list(graph, "nodes"));
        let own = nodes.filter(|node| text(node, "id") == id);

        // An edge has the name of the library target, unless the manifest renames the dependency.
        let mut edges: Vec<_> = own.flat_map(|node| list(node, "deps")).collect();
        edges.sort_by_key(|edge| text(edge, "name") != Some(name));

        let target =
            |edge| list(&self.0, "packages").find(|it| text(it, "id") == text(edge, "pkg"));
        edges
            .into_iter()
            .filter_map(target)
            .find(|target| text(target, "name") == Some(package))
            .and_then(manifest_path)
            .ok_or_else(|| "it is optional, or only for another platform".to_owned())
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

fn list<'j>(object: &'j JsonValue, key: &str) -> impl Iterator<Item = &'j JsonValue> {
    let items = field(object, key).and_then(JsonValue::get::<Vec<_>>);
    items.into_iter().flatten()
}
