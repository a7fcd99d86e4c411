//! Cargo as a subprocess: writes the small crates that `verify --compiled` and `run` generate, and builds executables.

use std::env;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::MessageFormat;
use super::origin::Origin;
use super::report::{PathError, path_error};

/// A crate that this tool generates for one model.
///
/// These crates share one target directory, so after the first build cargo compiles only the model, and compiles
/// nothing if the generated Rust is unchanged.
pub(super) struct GeneratedCrate {
    pub(super) name: String,
    pub(super) directory: PathBuf,
    target: PathBuf,
}

impl GeneratedCrate {
    /// Creates or reuses the crate in which `command` builds a model. `files` holds the paths of the model and of its
    /// TLC configuration. Each combination of these has a crate of its own.
    pub(super) fn new(
        command: &str,
        files: [&Path; 2],
        origin: &Origin,
    ) -> Result<Self, PathError> {
        let target = origin.target_directory()?;
        let hash = BuildHasherDefault::<DefaultHasher>::default()
            .hash_one(files.map(|file| file.canonicalize().ok()));
        let name = format!("{command}-{hash:016x}");
        let krate = Self {
            directory: target.join(command).join(&name),
            name,
            target,
        };
        // The lock file pins versions that cargo has usually downloaded already, so it needs no network.
        if let Some(lock) = origin.lock_file() {
            krate.write("Cargo.lock", &lock)?;
        }
        Ok(krate)
    }

    /// Writes a file of the crate only if its contents have changed, because cargo rebuilds by modification time.
    pub(super) fn write(&self, file: &str, text: &str) -> Result<(), PathError> {
        let file = self.directory.join(file);
        if fs::read_to_string(&file).is_ok_and(|old| old == text) {
            return Ok(());
        }
        let written = file
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| fs::write(&file, text));
        written.map_err(|error| path_error(&file, error.to_string()))
    }

    /// Returns the `cargo build` command for this crate.
    pub(super) fn build_command(&self, format: MessageFormat) -> Command {
        let mut cargo = build_command(&self.directory.join("Cargo.toml"), format);
        cargo.arg("--target-dir").arg(&self.target);
        cargo
    }
}

/// Returns a `cargo build` command whose output [`executables`] can read.
pub(super) fn build_command(manifest: &Path, format: MessageFormat) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["build", "--message-format", "json-render-diagnostics"]);
    cargo.args((format == MessageFormat::Json).then_some("--quiet"));
    cargo
        .arg("--manifest-path")
        .arg(manifest)
        .stdin(Stdio::null())
        .stderr(Stdio::inherit());
    cargo
}

/// Runs a build command and returns the executables that it has built, or none if the build has failed.
///
/// `feature` names the command or flag that needs cargo, for the error message.
pub(super) fn executables(cargo: &mut Command, feature: &str) -> Result<Vec<PathBuf>, PathError> {
    let built = cargo.output();
    let built = built.map_err(|error| {
        path_error(
            Path::new(cargo.get_program()),
            format!("`{feature}` needs cargo: {error}"),
        )
    })?;
    if !built.status.success() {
        return Ok(Vec::new());
    }
    // A procedural macro may print other lines.
    let lines = built.stdout.split(|byte| *byte == b'\n');
    let messages = lines.filter_map(|line| serde_json::from_slice::<serde_json::Value>(line).ok());
    Ok(messages
        .filter_map(|message| message["executable"].as_str().map(PathBuf::from))
        .collect())
}
