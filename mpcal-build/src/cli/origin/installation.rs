//! Detection of how this tool was installed, from the place where cargo compiled it and from cargo's records.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};

use super::Origin;
use crate::cli::report::{PathError, path_error};

/// The facts from which the source of an executable is deduced.
pub(super) struct Installation {
    /// The directory from which `mpcal-build` was compiled. It may have been moved or deleted since.
    sources: PathBuf,
    /// `true` if the sources came from `cargo package`, as those in a registry or a vendored directory do.
    is_packaged: bool,
    /// The path of the executable, if the operating system reports it.
    executable: Option<PathBuf>,
}

impl Installation {
    pub(super) fn current() -> Self {
        Self {
            sources: env!("CARGO_MANIFEST_DIR").into(),
            // `cargo package` replaces the keys that a manifest inherits from its workspace.
            is_packaged: !include_str!("../../../Cargo.toml").contains("version.workspace"),
            executable: env::current_exe().ok(),
        }
    }

    /// Returns the root of the package or of the repository, which contains `Cargo.lock`.
    pub(super) fn root(&self) -> PathBuf {
        self.sources
            .parent()
            .filter(|_| !self.is_packaged)
            .unwrap_or(&self.sources)
            .to_owned()
    }

    pub(super) fn origin(&self) -> Result<Origin, PathError> {
        if self.is_packaged {
            return Ok(Origin::Version(env!("CARGO_PKG_VERSION").to_owned()));
        }
        let root = self.root();
        let Some((database, abbreviated)) = git_database(&root) else {
            if root.join("mpcal-runtime").is_dir() {
                return Origin::checkout(&root);
            }
            return Err(path_error(&root, "the checkout that this tool was built from is missing")
                .with_help("clone the mpcal repository and pass its path with `--mpcal DIR` or in MPCAL_SOURCE"));
        };
        let found = self
            .installed_revision(abbreviated)
            .or_else(|| fetched_revision(&database, abbreviated));
        let (url, revision) = found.ok_or_else(|| {
            let executable = self
                .executable
                .as_deref()
                .unwrap_or(Path::new("mpcal-build"));
            path_error(
                executable,
                "this tool was installed from git, but cargo has no record of the repository's URL",
            )
            .with_help(format!(
                "pass `--mpcal URL#{abbreviated}`, or set MPCAL_SOURCE to that value"
            ))
        })?;
        Ok(Origin::Git {
            url: without_credentials(&url),
            revision,
        })
    }

    /// Returns the URL and the commit that `cargo install` has recorded next to the directory `bin`, in a key such as
    /// `mpcal-build 0.1.0 (git+URL?branch=main#COMMIT)`.
    fn installed_revision(&self, abbreviated: &str) -> Option<(String, String)> {
        let records = self
            .executable
            .as_ref()?
            .parent()?
            .with_file_name(".crates.toml");
        let records: toml::Table = fs::read_to_string(records).ok()?.parse().ok()?;
        records.get("v1")?.as_table()?.keys().find_map(|package| {
            let (_, source) = package
                .strip_prefix("mpcal-build ")?
                .strip_suffix(')')?
                .split_once("(git+")?;
            let (url, commit) = source
                .rsplit_once('#')
                .filter(|(_, commit)| commit.starts_with(abbreviated))?;
            Some((url.split('?').next()?.to_owned(), commit.to_owned()))
        })
    }
}

/// Returns cargo's bare clone and the abbreviated commit, if `root` is `git/checkouts/REPOSITORY/COMMIT` in its cache.
fn git_database(root: &Path) -> Option<(PathBuf, &str)> {
    let commit = root
        .file_name()?
        .to_str()
        .filter(|name| name.chars().all(|c| c.is_ascii_hexdigit()))?;
    let repository = root.parent()?;
    let checkouts = repository
        .parent()
        .filter(|path| path.ends_with("git/checkouts"))?;
    Some((
        checkouts.with_file_name("db").join(repository.file_name()?),
        commit,
    ))
}

/// Returns the URL and the commit from the last fetch into `database`, for an executable that has been moved. The commit
/// stays abbreviated if it was not the tip of a fetched branch.
fn fetched_revision(database: &Path, abbreviated: &str) -> Option<(String, String)> {
    // Each line has a commit, a flag, and `URL` or `branch 'main' of URL`.
    let fetched = fs::read_to_string(database.join("FETCH_HEAD")).ok()?;
    let url = fetched
        .split_whitespace()
        .find(|word| word.contains("://"))?;
    let commit = fetched
        .lines()
        .filter_map(|line| line.split('\t').next())
        .find(|c| c.starts_with(abbreviated));
    Some((url.to_owned(), commit.unwrap_or(abbreviated).to_owned()))
}

/// Removes a password or an access token from an HTTP URL, because users publish their `Cargo.toml`.
fn without_credentials(url: &str) -> String {
    let Some((scheme, rest)) = url
        .split_once("://")
        .filter(|(scheme, _)| scheme.starts_with("http"))
    else {
        return url.to_owned();
    };
    let host = rest
        .split('/')
        .next()
        .and_then(|authority| authority.rfind('@'))
        .map_or(0, |at| at + 1);
    format!("{scheme}://{}", &rest[host..])
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::{Installation, Origin};

    const COMMIT: &str = "c7d97ebe1ca8923ae4a32b068d5d26d9dafb6313";

    /// Returns the origin of a tool that was installed from git, given one file in cargo's home directory.
    fn from_git(file: &str, text: &str) -> Result<String, String> {
        let home = tempfile::tempdir().unwrap();
        let sources = home
            .path()
            .join("git/checkouts/mpcal-b8e7/c7d97eb/mpcal-build");
        for name in super::super::CRATES {
            fs::create_dir_all(sources.with_file_name(name)).unwrap();
            fs::write(sources.with_file_name(name).join("Cargo.toml"), "").unwrap();
        }
        fs::create_dir_all(home.path().join("git/db/mpcal-b8e7")).unwrap();
        fs::write(home.path().join(file), text).unwrap();
        let executable = Some(home.path().join("bin/mpcal-build"));
        let origin = Installation {
            sources,
            is_packaged: false,
            executable,
        }
        .origin();
        origin
            .map(|origin| origin.dependency("mpcal-runtime"))
            .map_err(|error| error.help.unwrap())
    }

    fn record(source: &str) -> String {
        format!(
            "[v1]\n\"a 1.0.0 (git+file:///a#{COMMIT})\" = []\n\"mpcal-build 0.1.0 ({source})\" = []\n"
        )
    }

    #[test]
    fn a_git_installation_gives_its_url_and_commit() {
        for (recorded, url) in [
            ("https://example.org/m?branch=main", "https://example.org/m"),
            ("https://me:token@example.org/@m", "https://example.org/@m"),
            ("ssh://git@example.org/m.git", "ssh://git@example.org/m.git"),
        ] {
            let found = from_git(".crates.toml", &record(&format!("git+{recorded}#{COMMIT}")));
            assert_eq!(found, Ok(format!("git = \"{url}\", rev = \"{COMMIT}\"")));
        }
    }

    #[test]
    fn a_moved_executable_finds_the_url_in_cargos_clone() {
        for (fetched, revision) in [(COMMIT, COMMIT), ("0123456789", "c7d97eb")] {
            let found = from_git(
                "git/db/mpcal-b8e7/FETCH_HEAD",
                &format!("{fetched}\t\tbranch 'x' of file:///m\n"),
            );
            assert_eq!(
                found,
                Ok(format!("git = \"file:///m\", rev = \"{revision}\""))
            );
        }
    }

    #[test]
    fn cargos_cache_is_never_a_path_dependency() {
        for text in [
            record("git+file:///other#0123456789"),
            record("path+file:///m"),
            "not TOML".to_owned(),
        ] {
            assert!(
                from_git(".crates.toml", &text)
                    .is_err_and(|help| help.contains("--mpcal URL#c7d97eb"))
            );
        }
    }

    #[test]
    fn a_package_gives_its_version() {
        let installation = Installation {
            is_packaged: true,
            ..Installation::current()
        };
        assert_eq!(
            installation.origin().unwrap(),
            Origin::Version(env!("CARGO_PKG_VERSION").to_owned())
        );
    }

    #[test]
    fn a_checkout_gives_its_path_while_it_exists() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("..")
            .canonicalize()
            .unwrap();
        assert_eq!(
            Installation::current().origin().unwrap(),
            Origin::Checkout(root)
        );
        let moved = Installation {
            sources: "/no/such/mpcal-build".into(),
            ..Installation::current()
        };
        assert!(
            moved
                .origin()
                .unwrap_err()
                .help
                .is_some_and(|help| help.contains("--mpcal DIR"))
        );
    }
}
