//! `mpcal-build init`: creates a crate from a template.
//!
//! The `mpcal-*` crates are not in a registry, so the new crate has path dependencies on a checkout of the mpcal
//! repository. `verify --compiled` uses this module to find that checkout, too.

mod template;

use std::fs;
use std::path::{Path, PathBuf};

use self::template::Template;
use super::files::print;
use super::{report, Exit, MessageFormat};

/// Create a crate with an example model that is ready to check and run.
///
/// The `mpcal-*` crates are not published in a registry. The new crate depends on a checkout of the mpcal repository,
/// which also provides the templates.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Create the default example and run it
  mpcal-build init counter && cd counter && cargo run

  # Start from a distributed work queue
  mpcal-build init work --template queue

  # Depend on a specific checkout of mpcal
  mpcal-build init counter --mpcal ~/src/mpcal")]
pub(super) struct Init {
    /// The directory to create. Its name becomes the name of the crate.
    directory: PathBuf,
    /// The example to start from.
    #[arg(long, value_enum, default_value_t = Template::Counter)]
    template: Template,
    /// The checkout of the mpcal repository to depend on. Defaults to the checkout that this tool was built from.
    #[arg(long, value_name = "DIR")]
    mpcal: Option<PathBuf>,
}

const MODEL: &str = include_str!("init/counter.tla");
const CONFIG: &str = include_str!("init/counter.cfg");
const MAIN: &str = include_str!("init/main.rs.txt");
const TEST: &str = include_str!("init/simulated.rs.txt");
const BUILD: &str = "fn main() {\n    mpcal_build::build(\"counter.tla\");\n}\n";

/// The mpcal crates that a newly created crate depends on. A directory must contain all of them to count as a checkout
/// of the mpcal repository.
const CRATES: [&str; 3] = ["mpcal-runtime", "mpcal-build", "mpcal-check"];

/// The path of the mpcal source tree from which this executable was built. Newly created crates depend on that tree by
/// default. It may have been moved or deleted since the build.
pub(super) const DEFAULT_CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// A failure to create or build a crate: the offending path, a message and an optional remedy.
pub(super) struct CrateError {
    path: PathBuf,
    message: String,
    help: Option<String>,
}

impl CrateError {
    pub(super) fn report(&self, format: MessageFormat) -> Exit {
        report::error(format, Some(&self.path), &self.message, self.help.as_deref())
    }
}

impl Init {
    pub(super) fn run(self, format: MessageFormat) -> Exit {
        match self.create() {
            Ok(()) => {
                let (directory, verify) = (self.directory.display(), self.template.verify_arguments());
                let next = format!(
                    "created {directory}; next: cd {directory} && mpcal-build verify {verify}, then cargo run\n"
                );
                print(&next, format).err().unwrap_or(Exit::Success)
            }
            Err(error) => error.report(format),
        }
    }

    fn create(&self) -> Result<(), CrateError> {
        let name = crate_name(&self.directory)?;
        let checkout = find_checkout(self.mpcal.as_deref(), Path::new(DEFAULT_CHECKOUT))?;
        if self.directory.symlink_metadata().is_ok() {
            return Err(crate_error(&self.directory, "the path already exists; choose another directory"));
        }
        if let Some(example) = self.template.example() {
            return template::create(&checkout, example, name, &self.directory);
        }
        let manifest = manifest(name, &checkout);
        for folder in ["src", "tests"].map(|folder| self.directory.join(folder)) {
            fs::create_dir_all(&folder).map_err(|e| crate_error(&folder, e.to_string()))?;
        }
        let files = [
            ("Cargo.toml", &manifest[..]),
            ("counter.tla", MODEL),
            ("counter.cfg", CONFIG),
            ("build.rs", BUILD),
            ("src/main.rs", MAIN),
            ("tests/simulated.rs", TEST),
            (".gitignore", "target\nstates\n"),
        ];
        for (file, text) in files {
            let path = self.directory.join(file);
            fs::write(&path, text).map_err(|e| crate_error(&path, e.to_string()))?;
        }
        Ok(())
    }
}

pub(super) fn crate_error(path: &Path, message: impl Into<String>) -> CrateError {
    CrateError { path: path.to_owned(), message: message.into(), help: None }
}

fn name_taken(directory: &Path, name: &str) -> CrateError {
    let message =
        format!("the crate cannot be called `{name}`: cargo or one of the crate's dependencies uses that name");
    CrateError { help: Some(format!("choose another name, such as `my-{name}`")), ..crate_error(directory, message) }
}

/// Returns the last component of `directory`, or an error if cargo would not accept it as a crate name.
fn crate_name(directory: &Path) -> Result<&str, CrateError> {
    /// Directories that cargo creates next to executables. No executable may have one of these names.
    const RESERVED_BY_CARGO: [&str; 4] = ["build", "deps", "examples", "incremental"];
    /// The names of mpcal's own crates, which the new crate must not use: `Cargo.lock` cannot distinguish two local
    /// packages with the same name and version.
    const OWN_CRATES: [&str; 9] = [
        "mpcal-build",
        "mpcal-check",
        "mpcal-compiler",
        "mpcal-eval",
        "mpcal-lsp",
        "mpcal-macros",
        "mpcal-runtime",
        "mpcal-sim",
        "mpcal-values",
    ];
    let name = directory.file_name().and_then(|n| n.to_str()).unwrap_or_default();
    let is_valid = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if !is_valid {
        let message = "the name of a crate must start with a letter and contain only letters, digits, `-` and `_`";
        return Err(crate_error(directory, message));
    }
    if RESERVED_BY_CARGO.contains(&name) || OWN_CRATES.contains(&name) {
        return Err(name_taken(directory, name));
    }
    Ok(name)
}

/// Locates the checkout of the mpcal repository that a generated crate depends on, and returns its canonical path.
///
/// `named` is the directory that the user passed with `--mpcal`. If it is `None`, the directory `default` is used.
/// Fails if the directory lacks a required mpcal crate.
pub(super) fn find_checkout(named: Option<&Path>, default: &Path) -> Result<PathBuf, CrateError> {
    let missing_crate = |root: &Path| CRATES.into_iter().find(|c| !root.join(c).join("Cargo.toml").is_file());
    match (named, missing_crate(named.unwrap_or(default))) {
        (Some(root), Some(missing)) => Err(CrateError {
            help: Some(
                "pass the root of an mpcal checkout, which is the directory that contains the crates".to_owned(),
            ),
            ..crate_error(root, format!("there is no crate `{missing}` in this directory"))
        }),
        (None, Some(_)) => Err(CrateError {
            help: Some("clone the mpcal repository and pass its path with `--mpcal DIR`".to_owned()),
            ..crate_error(
                default,
                "the checkout that this tool was built from is missing, and its crates are not in a registry",
            )
        }),
        (_, None) => {
            let root = named.unwrap_or(default);
            let root = root.canonicalize().map_err(|e| crate_error(root, e.to_string()))?;
            match root.to_str() {
                Some(_) => Ok(root),
                None => {
                    Err(crate_error(&root, "Cargo.toml cannot contain a path that is not UTF-8; move the checkout"))
                }
            }
        }
    }
}

/// Formats a path as a TOML string. Rust's `{:?}` will not do: TOML has no `\u{…}` escape.
pub(super) fn toml_path(path: &Path) -> String {
    let escape = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        _ if c.is_control() => format!("\\u{:04X}", u32::from(c)),
        _ => c.to_string(),
    };
    format!("\"{}\"", path.to_string_lossy().chars().map(escape).collect::<String>())
}

fn manifest(name: &str, checkout: &Path) -> String {
    let [runtime, build, check] = CRATES.map(|name| toml_path(&checkout.join(name)));
    format!(
        r#"[package]
name = "{name}"
version = "0.1.0"
edition = "2021"

[dependencies]
mpcal-runtime = {{ path = {runtime} }}
tokio = {{ version = "1", features = ["macros", "rt-multi-thread", "time"] }}

[dev-dependencies]
mpcal-check = {{ path = {check} }}

[build-dependencies]
mpcal-build = {{ path = {build}, default-features = false }}

[workspace]
"#
    )
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{crate_name, find_checkout, DEFAULT_CHECKOUT};

    #[test]
    fn a_missing_checkout_is_an_error() {
        let empty = tempfile::tempdir().expect("a temporary directory can be created");
        let error = find_checkout(None, empty.path()).expect_err("the directory has no crates");
        assert!(error.help.is_some_and(|h| h.contains("--mpcal DIR")), "{}", error.message);
        let error =
            find_checkout(Some(empty.path()), Path::new(DEFAULT_CHECKOUT)).expect_err("the directory has no crates");
        assert_eq!(
            (error.path.as_path(), &error.message[..]),
            (empty.path(), "there is no crate `mpcal-runtime` in this directory")
        );
        assert!(find_checkout(None, Path::new(DEFAULT_CHECKOUT))
            .is_ok_and(|root| root.join("mpcal-runtime/Cargo.toml").is_file()));
    }

    #[test]
    fn only_valid_crate_names_are_accepted() {
        assert!(crate_name(Path::new("some/counter-2")).is_ok());
        for bad in ["", ".", "..", "2nd", "a b", "build", "x/deps", "mpcal-build"] {
            assert!(crate_name(Path::new(bad)).is_err(), "{bad}");
        }
    }
}
