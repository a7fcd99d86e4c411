//! The source from which a generated crate takes the `mpcal-*` crates: a checkout, a git revision or a registry.
//!
//! Generated code works only with the runtime of the compiler's own version, so the default is the source from which
//! this tool was installed.

mod installation;

use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use toml_writer::{ToTomlValue, TomlStringBuilder};

use self::installation::Installation;
use super::report::{PathError, path_error};

/// The variable that replaces the detected source. The flag `--mpcal` takes precedence.
const VARIABLE: &str = "MPCAL_SOURCE";

/// The crates that a directory must contain to count as a checkout of the mpcal repository.
const CRATES: [&str; 3] = ["mpcal-runtime", "mpcal-build", "mpcal-check"];

/// The source of the `mpcal-*` crates.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The root of a checkout, as a canonical path in UTF-8.
    Checkout(PathBuf),
    /// A commit of a git repository.
    Git { url: String, revision: String },
    /// A version in the default registry.
    Version(String),
}

impl Origin {
    /// Returns the source that the flag `--mpcal` or the variable `MPCAL_SOURCE` names, and otherwise the source from
    /// which this tool was installed.
    pub(super) fn find(flag: Option<&Path>) -> Result<Self, PathError> {
        match (flag, variable(VARIABLE)) {
            (Some(source), _) => Self::parse(source),
            (None, Some(source)) => Self::parse(Path::new(&source)).map_err(|error| PathError {
                message: format!("{} (from {VARIABLE})", error.message),
                ..error
            }),
            (None, None) => Installation::current().origin(),
        }
    }

    /// Parses a directory, a `URL#REV` or a version. An existing directory takes precedence.
    fn parse(source: &Path) -> Result<Self, PathError> {
        let text = source
            .to_str()
            .filter(|_| !source.is_dir())
            .unwrap_or_default();
        if text.contains("://") {
            return match text.trim_start_matches("git+").rsplit_once('#') {
                Some((url, revision)) if !revision.is_empty() => Ok(Self::Git {
                    url: url.to_owned(),
                    revision: revision.to_owned(),
                }),
                Some(_) | None => Err(path_error(source, "the git repository has no revision")
                    .with_help("append `#` and a commit or a tag to the URL")),
            };
        }
        let numbers: Vec<_> = text
            .split(['-', '+'])
            .next()
            .unwrap_or_default()
            .split('.')
            .collect();
        if numbers.len() == 3 && numbers.iter().all(|number| number.parse::<u64>().is_ok()) {
            return Ok(Self::Version(text.to_owned()));
        }
        Self::checkout(source)
    }

    fn checkout(root: &Path) -> Result<Self, PathError> {
        if let Some(missing) = CRATES
            .into_iter()
            .find(|name| !root.join(name).join("Cargo.toml").is_file())
        {
            return Err(path_error(root, format!("there is no crate `{missing}` in this directory")).with_help(
                "pass the root of an mpcal checkout, a git revision as `URL#REV`, or a version such as `0.1.3`",
            ));
        }
        let root = root
            .canonicalize()
            .map_err(|e| path_error(root, e.to_string()))?;
        match root.to_str() {
            Some(_) => Ok(Self::Checkout(root)),
            None => Err(path_error(
                &root,
                "Cargo.toml cannot contain a path that is not UTF-8; move the checkout",
            )),
        }
    }

    /// Returns the keys of a dependency on the crate `name`, for an inline table in `Cargo.toml`.
    pub(super) fn dependency(&self, name: &str) -> String {
        match self {
            Self::Checkout(root) => {
                format!("path = {}", toml_string(&root.join(name).to_string_lossy()))
            }
            Self::Git { url, revision } => format!(
                "git = {}, rev = {}",
                toml_string(url),
                toml_string(revision)
            ),
            Self::Version(version) => format!("version = {}", toml_string(version)),
        }
    }

    /// Returns the keys of a dependency like [`Self::dependency`], but rules out later versions.
    pub(super) fn exact_dependency(&self, name: &str) -> String {
        match self {
            Self::Version(version) => Self::Version(format!("={version}")).dependency(name),
            Self::Checkout(_) | Self::Git { .. } => self.dependency(name),
        }
    }

    /// Returns the text of the `Cargo.lock` that comes with these sources, if it is on this machine.
    pub(super) fn lock_file(&self) -> Option<String> {
        let directory = match self {
            Self::Checkout(root) => root.clone(),
            Self::Git { .. } | Self::Version(_) => {
                let installation = Installation::current();
                installation
                    .origin()
                    .ok()
                    .filter(|origin| origin == self)
                    .map(|_| installation.root())?
            }
        };
        fs::read_to_string(directory.join("Cargo.lock")).ok()
    }

    /// Returns the directory for generated crates and their builds. It is never inside cargo's cache.
    pub(super) fn target_directory(&self) -> Result<PathBuf, PathError> {
        if let Some(directory) = variable("CARGO_TARGET_DIR") {
            return Ok(directory.into());
        }
        if let Self::Checkout(root) = self {
            return Ok(root.join("target"));
        }
        cache_directory().ok_or_else(|| {
            path_error(Path::new("~/.cache"), "the home directory is unknown")
                .with_help("set CARGO_TARGET_DIR to a directory for the build")
        })
    }
}

/// Returns this tool's directory in the user's cache, or `None` if the home directory is unknown.
pub(super) fn cache_directory() -> Option<PathBuf> {
    let mut caches = ["XDG_CACHE_HOME", "LOCALAPPDATA"]
        .into_iter()
        .filter_map(variable)
        .map(PathBuf::from);
    let cache = caches
        .find(|path| path.is_absolute())
        .or_else(|| Some(env::home_dir()?.join(".cache")))?;
    Some(cache.join("mpcal"))
}

/// Returns the value of an environment variable, unless it is unset or empty.
fn variable(name: &str) -> Option<OsString> {
    env::var_os(name).filter(|value| !value.is_empty())
}

/// Formats a TOML string in double quotes, as cargo does.
fn toml_string(text: &str) -> String {
    TomlStringBuilder::new(text).as_basic().to_toml_value()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::Origin;

    fn dependency(source: &str) -> String {
        Origin::parse(Path::new(source)).map_or_else(
            |error| error.message,
            |origin| origin.dependency("mpcal-runtime"),
        )
    }

    #[test]
    fn a_source_is_a_version_a_revision_or_a_checkout() {
        assert_eq!(dependency("1.2.3-rc.1"), r#"version = "1.2.3-rc.1""#);
        assert_eq!(
            dependency("git+https://example.org/m#v1"),
            r#"git = "https://example.org/m", rev = "v1""#
        );
        assert_eq!(
            dependency("file:///a\"b#c"),
            r#"git = "file:///a\"b", rev = "c""#
        );
        assert!(dependency(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).starts_with("path = "));
    }

    #[test]
    fn an_incomplete_source_is_an_error() {
        for url in ["https://example.org/m", "https://example.org/m#"] {
            assert_eq!(dependency(url), "the git repository has no revision");
        }
        assert_eq!(
            dependency("1.2"),
            "there is no crate `mpcal-runtime` in this directory"
        );
    }

    #[test]
    fn generated_crates_pin_the_version() {
        assert_eq!(
            Origin::Version("1.2.3".to_owned()).exact_dependency("mpcal-runtime"),
            r#"version = "=1.2.3""#
        );
    }
}
