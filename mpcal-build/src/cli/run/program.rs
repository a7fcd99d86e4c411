//! The node program of `run`: the binary of the crate that the model belongs to, or a generated one.

use std::fs;
use std::path::{Path, PathBuf};

use crate::Config;
use crate::cli::cargo::{self, GeneratedCrate};
use crate::cli::files::directory;
use crate::cli::origin::Origin;
use crate::cli::report::{self, PathError, path_error};
use crate::cli::{Exit, MessageFormat};

// The flags that select and build the program. A doc comment here would replace the help text of `run`.
#[derive(clap::Args)]
pub(super) struct Build {
    /// Run this binary of the crate that contains the model.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["standalone", "mpcal"])]
    bin: Option<String>,
    /// Run a generated program even if the model belongs to a crate.
    #[arg(long)]
    standalone: bool,
    /// Build with optimizations.
    #[arg(long)]
    release: bool,
    /// The source of the mpcal crates for a generated program, as for `init`.
    #[arg(long, value_name = "SOURCE")]
    mpcal: Option<PathBuf>,
}

impl Build {
    /// Builds the node program for `model`, and returns its path. A generated program contains Raft only if the cluster
    /// `has_replicas`.
    pub(super) fn program(
        &self,
        model: &Path,
        config: &Config,
        has_replicas: bool,
        format: MessageFormat,
    ) -> Result<PathBuf, Exit> {
        config
            .source(model)
            .map_err(|error| report::file_error(format, &error))?;
        let package = Package::around(model).filter(|_| !self.standalone);
        let built = match package.filter(|package| self.bin.is_some() || package.deploys(model)) {
            Some(package) if config.configuration.is_some() || self.mpcal.is_some() => {
                Err(path_error(&package.manifest(), "`--config` and `--mpcal` do not apply to the model's own crate")
                    .with_help("set the constants in a cluster file, or pass `--standalone` to ignore the crate"))
            }
            Some(package) => self.build_package(&package, format),
            None if self.bin.is_some() => Err(path_error(model, "`--bin` needs a crate, but the model is not in one")
                .with_help("name an executable with `--program FILE`")),
            None => self.build_generated(model, config, &generate_rust(model, config, format)?, has_replicas, format),
        };
        built.map_err(|error| error.report(format))
    }

    fn build_package(
        &self,
        package: &Package,
        format: MessageFormat,
    ) -> Result<PathBuf, PathError> {
        let manifest = package.manifest();
        let mut build = cargo::build_command(&manifest, format);
        // The crate's directory determines its toolchain and its cargo configuration.
        build
            .current_dir(&package.root)
            .args(self.release.then_some("--release"));
        build.args(
            self.bin
                .as_ref()
                .or(package.default_run.as_ref())
                .map(|name| format!("--bin={name}")),
        );
        match &cargo::executables(&mut build, "run")?[..] {
            [program] => Ok(program.clone()),
            [] => Err(
                path_error(&manifest, "cargo built no program from the model's crate").with_help(
                    "correct the crate, or pass `--standalone` to run the model without it",
                ),
            ),
            several => {
                let mut names: Vec<_> = several
                    .iter()
                    .filter_map(|path| path.file_stem()?.to_str())
                    .collect();
                names.sort_unstable();
                Err(path_error(
                    &manifest,
                    format!("the crate has several binaries: {}", names.join(", ")),
                )
                .with_help("choose one with `--bin NAME`"))
            }
        }
    }

    fn build_generated(
        &self,
        model: &Path,
        config: &Config,
        rust: &str,
        has_replicas: bool,
        format: MessageFormat,
    ) -> Result<PathBuf, PathError> {
        let origin = Origin::find(self.mpcal.as_deref())?;
        // The two programs of a model have separate crates, so that neither build replaces the other.
        let krate = GeneratedCrate::new(
            if has_replicas { "run-replicas" } else { "run" },
            [model, config.configuration.as_deref().unwrap_or(model)],
            &origin,
        )?;
        krate.write("Cargo.toml", &manifest(&krate.name, &origin, has_replicas))?;
        krate.write("src/main.rs", &main_source(has_replicas))?;
        krate.write("src/model.rs", rust)?;
        let mut build = krate.build_command(format);
        cargo::executables(build.args(self.release.then_some("--release")), "run")?.pop().ok_or_else(|| {
            path_error(&krate.directory, "cargo failed to build the generated node program")
                .with_help("a model that names Rust types or resources needs a crate; `mpcal-build init` creates one")
        })
    }
}

fn generate_rust(model: &Path, config: &Config, format: MessageFormat) -> Result<String, Exit> {
    let mut config = config.clone();
    config.deployment(true);
    let compilation = report::compile(&config, model, format, |compilation| {
        compilation
            .rust_for_nodes(mpcal_exec::check_contracts)
            .is_some()
    })?;
    Ok(compilation
        .rust()
        .expect("`compile` has checked the result")
        .to_owned())
}

fn main_source(has_replicas: bool) -> String {
    let replicate = if has_replicas {
        ".replicate(mpcal_raft::replication())"
    } else {
        ""
    };
    format!(
        r#"//! A node with no Rust code of its own. `mpcal-build run` writes and builds this file.

mod model {{
    include!("model.rs");
}}

fn main() -> std::process::ExitCode {{
    model::deployment().in_memory(){replicate}.main()
}}
"#
    )
}

fn manifest(name: &str, origin: &Origin, has_replicas: bool) -> String {
    let runtime = origin.exact_dependency("mpcal-runtime");
    let raft = if has_replicas {
        let source = origin.exact_dependency("mpcal-raft");
        format!("mpcal-raft = {{ {source}, features = [\"replicas\"] }}\n")
    } else {
        String::new()
    };

    format!(
        r#"[package]
name = "{name}"
edition = "2024"

[dependencies]
{raft}mpcal-runtime = {{ {runtime}, features = ["deploy"] }}

[profile.dev]
debug = "line-tables-only"

[profile.dev.package."*"]
debug = false
incremental = false

[workspace]
"#
    )
}

/// The cargo package in whose directory a model lies.
struct Package {
    root: PathBuf,
    /// The binary that `cargo run` chooses among several.
    default_run: Option<String>,
}

impl Package {
    fn around(model: &Path) -> Option<Self> {
        let directory = directory(model).canonicalize().ok()?;
        let root = directory
            .ancestors()
            .find(|root| root.join("Cargo.toml").is_file())?
            .to_owned();
        // Cargo reports a manifest that does not parse.
        let Ok(manifest) = fs::read_to_string(root.join("Cargo.toml"))
            .ok()?
            .parse::<toml::Table>()
        else {
            return Some(Self {
                root,
                default_run: None,
            });
        };
        let default_run = manifest
            .get("package")?
            .get("default-run")
            .and_then(toml::Value::as_str)
            .map(str::to_owned);
        Some(Self { root, default_run })
    }

    fn manifest(&self) -> PathBuf {
        self.root.join("Cargo.toml")
    }

    /// Returns `true` if the package's sources both include `model` and call `deployment()`.
    fn deploys(&self, model: &Path) -> bool {
        let mut sources = String::new();
        read_sources(&self.root.join("src"), &mut sources);
        let [stem, name] =
            [model.file_stem(), model.file_name()].map(|s| s.unwrap_or_default().to_string_lossy());
        let mentions = [
            format!("\"{stem}\""),
            format!("\"{name}\""),
            format!("/{name}\""),
        ];
        sources.contains("deployment()") && mentions.iter().any(|mention| sources.contains(mention))
    }
}

/// Appends the text of each Rust file below `directory`. Links to directories are not followed.
fn read_sources(directory: &Path, sources: &mut String) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            read_sources(&path, sources);
        } else if path.extension().is_some_and(|extension| extension == "rs") && path.is_file() {
            sources.push_str(&fs::read_to_string(path).unwrap_or_default());
        }
    }
}
