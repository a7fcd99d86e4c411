//! The choice of the copy of a dependency that Cargo links. Any other copy would make a verdict worthless.
//!
//! In: a crate's manifest and the name of a dependency. Out: that dependency's manifest. Cargo's answers are cached.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::metadata::{Dependency, Metadata};
use crate::overrides::PathOverrides;
use crate::{downloads, identifier};

/// The known part of the dependency graph of a model's crate.
pub(crate) struct Resolver {
    root: PathBuf,
    lock_file: PathBuf,
    overrides: PathOverrides,
    /// The members of the workspaces that have been visited.
    workspaces: Vec<Metadata>,
    /// The resolved graph with the default features, and with all. The latter needs more downloads.
    graphs: [OnceCell<Result<Metadata, String>>; 2],
    /// The files on which the answers depend, each with its modification time if it exists.
    inputs: BTreeMap<PathBuf, Option<SystemTime>>,
}

impl Resolver {
    /// Creates the resolver for the crate whose manifest is `root`.
    pub(crate) fn new(root: &Path) -> Result<Self, String> {
        let workspace = Metadata::declared(root)?;
        let overrides = PathOverrides::of(root);
        let manifest = workspace.root().join("Cargo.toml");
        let files = overrides.files.iter().chain([&manifest]);

        Ok(Self {
            root: root.to_owned(),
            lock_file: workspace.root().join("Cargo.lock"),
            inputs: files.map(|file| (file.clone(), modified(file))).collect(),
            overrides,
            workspaces: vec![workspace],
            graphs: Default::default(),
        })
    }

    /// Returns `true` if no input has changed.
    pub(crate) fn is_current(&self) -> bool {
        self.inputs
            .iter()
            .all(|(file, time)| modified(file) == *time)
    }

    /// Returns the inputs that exist.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = PathBuf> + '_ {
        self.inputs.keys().filter(|file| file.exists()).cloned()
    }

    fn watch(&mut self, file: PathBuf) {
        self.inputs
            .entry(file)
            .or_insert_with_key(|file| modified(file));
    }

    /// Returns the manifest of the dependency that the crate at `user` calls `name`.
    pub(crate) fn dependency(&mut self, user: &Path, name: &str) -> Result<PathBuf, String> {
        self.watch(user.to_owned());
        let dependency = self.declaration(user, name)?;
        let is_itself = dependency.path.as_deref() == user.parent();
        let is_overridden = !is_itself && self.overrides.may_replace(&dependency.package);

        // A build script learns the directory from a dependency with a `links` key. That is exact even if the
        // importer is itself a dependency, and is not built with its own lock file.
        let variable = format!(
            "DEP_{}_MODELS",
            identifier(&dependency.package).to_uppercase()
        );
        let announced = std::env::var_os(variable).map(PathBuf::from);
        let declared = dependency.path.clone().filter(|_| !is_overridden);
        if let Some(directory) = declared.or(announced) {
            return Ok(directory.join("Cargo.toml"));
        }

        self.watch(self.lock_file.clone());
        let (problem, is_lock_current) = match self.resolve(user, &dependency) {
            Ok(Some(manifest)) => return Ok(manifest),
            Ok(None) => (
                "it is optional, or only for another platform".to_owned(),
                true,
            ),
            Err(error) => {
                // Cargo checks the lock file before it downloads a package, and updates it before it runs a script.
                let is_current = error.contains("failed to download") || is_build_script();
                let remedy =
                    "run `cargo fetch` to update the lock file and download the dependencies";
                (format!("{error}; {remedy}"), is_current)
            }
        };

        if is_overridden {
            return Err(format!(
                "`paths` in Cargo's configuration overrides `{name}`, and {problem}"
            ));
        }
        if !is_lock_current {
            return Err(problem);
        }
        downloads::find(&self.lock_file, &dependency.package).ok_or(problem)
    }

    fn declaration(&mut self, user: &Path, name: &str) -> Result<Dependency, String> {
        // Cargo cannot run inside a vendored package, but the graph that led there describes it.
        let graphs = self.graphs.iter().filter_map(OnceCell::get).flatten();
        let mut known = self.workspaces.iter().chain(graphs);
        if let Some(metadata) = known.find(|metadata| metadata.has_package(user)) {
            return metadata.dependency(user, name);
        }

        let workspace = Metadata::declared(user)?;
        let dependency = workspace.dependency(user, name);
        self.workspaces.push(workspace);
        dependency
    }

    /// Looks `dependency` up in the resolved graph. Returns `None` if no feature enables it on this platform.
    fn resolve(&self, user: &Path, dependency: &Dependency) -> Result<Option<PathBuf>, String> {
        for (graph, has_all_features) in self.graphs.iter().zip([false, true]) {
            let graph = graph.get_or_init(|| Metadata::resolved(&self.root, has_all_features));
            if let Some(manifest) = graph.as_ref()?.manifest_of(user, dependency) {
                return Ok(Some(manifest));
            }
        }
        Ok(None)
    }
}

fn is_build_script() -> bool {
    std::env::var_os("CARGO_CFG_TARGET_ARCH").is_some()
}

fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().and_then(|file| file.modified()).ok()
}
