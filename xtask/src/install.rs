//! `cargo xtask install`: installs `mpcal-build` as a user without a checkout would, and tries the installed tool.
//!
//! The working tree is copied to a git repository in a temporary directory. One installation comes from that repository.
//! The other comes from its `cargo package` archives, through a vendored directory that stands in for the registry.
//! Cargo's home is a temporary directory too, and all other dependencies are vendored, so nothing is downloaded twice.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use crate::repository::{cargo, command, entries, published, root, run};

/// The version of the published crates.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A way of installing the tool.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Method {
    /// `cargo install --git`
    Git,
    /// `cargo install` from the archives of `cargo package`
    Archives,
}

/// Tests the given methods, or both if `methods` is empty. After a failure, the temporary directory is left in place.
pub(crate) fn check(methods: &[Method]) -> Result<()> {
    let sandbox = Sandbox(env::temp_dir().join(format!("mpcal-install-{}", std::process::id())));
    fs::create_dir(&sandbox.0)?;
    println!("== working in {}", sandbox.0.display());
    let revision = sandbox.copy_repository()?;
    sandbox.vendor()?;
    for method in if methods.is_empty() {
        Method::value_variants()
    } else {
        methods
    } {
        let mut install = sandbox.cargo("", "install --force --locked mpcal-build");
        let (directory, dependency) = match method {
            Method::Git => {
                let url = format!("file://{}", sandbox.0.join("repository").display());
                install.args(["--git", &url]);
                ("from-git", format!("git = \"{url}\", rev = \"{revision}\""))
            }
            Method::Archives => {
                sandbox.publish()?;
                ("from-archives", format!("version = \"{VERSION}\""))
            }
        };
        run(&mut install)?;
        sandbox.try_tool(directory, &dependency)?;
        sandbox.try_library(directory, &dependency)?;
    }
    Ok(fs::remove_dir_all(&sandbox.0)?)
}

/// The temporary directory.
struct Sandbox(PathBuf);

impl Sandbox {
    /// Commits the files of the working tree to a new repository, and returns the commit.
    fn copy_repository(&self) -> Result<String> {
        let repository = self.0.join("repository");
        let files = output(&mut command(
            "git",
            "ls-files -z --cached --others --exclude-standard",
        ))?;
        for file in files.split('\0').filter(|file| root().join(file).is_file()) {
            let copy = repository.join(file);
            fs::create_dir_all(copy.parent().context("a file has a directory")?)?;
            fs::copy(root().join(file), copy)?;
        }
        let identity = "-c user.name=xtask -c user.email=xtask@example.org -c commit.gpgsign=false";
        for step in [
            "init --quiet",
            "add --all",
            "commit --quiet --no-verify --message copy",
        ] {
            run(command("git", &format!("{identity} {step}")).current_dir(&repository))?;
        }
        Ok(
            output(command("git", "rev-parse HEAD").current_dir(&repository))?
                .trim()
                .to_owned(),
        )
    }

    /// Replaces the default registry by a directory with the dependencies of the workspace.
    fn vendor(&self) -> Result<()> {
        output(
            cargo("vendor --quiet --locked --respect-source-config").arg(self.0.join("vendor")),
        )?;
        fs::create_dir(self.0.join("home"))?;
        let sources = "[source.crates-io]\nreplace-with = 'vendor'\n\n[source.vendor]\ndirectory = 'vendor'\n";
        Ok(fs::write(self.0.join("home/config.toml"), sources)?)
    }

    /// Adds the archives of the published crates to the vendored directory.
    fn publish(&self) -> Result<()> {
        let mut package = cargo("package --quiet --no-verify --target-dir");
        package.arg(&self.0).current_dir(self.0.join("repository"));
        run(package.args(published()?.iter().flat_map(|name| ["--package", name])))?;
        for name in published()? {
            let archive = self.0.join(format!("package/{name}-{VERSION}.crate"));
            run(command("tar", "-xzf")
                .arg(&archive)
                .arg("-C")
                .arg(self.0.join("vendor")))?;
            let unpacked = self
                .0
                .join(format!("vendor/{name}-{VERSION}"))
                .canonicalize()?;
            check_includes(&unpacked, &unpacked)?;
            // The lock file in the archive of `mpcal-build` has the checksums of the other archives.
            let checksum = output(command("sha256sum", "").arg(&archive))?;
            let record = serde_json::json!({ "files": {}, "package": checksum.split(' ').next() });
            fs::write(unpacked.join(".cargo-checksum.json"), record.to_string())?;
        }
        Ok(())
    }

    /// Creates, checks and runs crates in `directory`. Their dependency on the runtime must start with `dependency`.
    fn try_tool(&self, directory: &str, dependency: &str) -> Result<()> {
        fs::create_dir(self.0.join(directory))?;
        let within = |template: &str| format!("{directory}/{template}");
        for (template, model) in [
            ("counter", "counter"),
            ("queue", "dqueue"),
            ("lock", "locksvc"),
            ("raft", "raft"),
        ] {
            run(&mut self.tool(directory, &format!("init {template} --template {template}")))?;
            let manifest = fs::read_to_string(self.0.join(within(template)).join("Cargo.toml"))?;
            ensure!(
                manifest.contains(&format!("mpcal-runtime = {{ {dependency}")),
                "wrong source in:\n{manifest}"
            );
            expect(
                &mut self.tool(&within(template), &format!("verify {model}.tla")),
                "no error was found",
            )?;
            run(&mut self.cargo(&within(template), "build --release"))?;
        }
        expect(
            &mut self.tool(&within("queue"), "verify --compiled dqueue.tla"),
            "no error was found",
        )?;
        expect(&mut self.cargo(&within("queue"), "run --release"), "done")?;
        expect(
            &mut self.tool(&within("queue"), "run --release dqueue.tla"),
            "done",
        )?;
        expect(
            &mut self.tool(&within("queue"), "run --release --standalone dqueue.tla"),
            "done",
        )
    }

    /// Builds and checks the scheduler, whose model imports from the installed `mpcal-raft`.
    fn try_library(&self, directory: &str, dependency: &str) -> Result<()> {
        let directory = format!("{directory}/scheduler");
        let copy = self.0.join(&directory);
        fs::create_dir_all(copy.join("src"))?;
        for file in ["build.rs", "scheduler.cfg", "scheduler.tla", "src/main.rs"] {
            fs::copy(
                root().join("examples/scheduler").join(file),
                copy.join(file),
            )?;
        }

        let manifest = format!(
            r#"package = {{ name = "scheduler", edition = "2024" }}
dependencies.mpcal-raft = {{ {dependency} }}
dependencies.mpcal-runtime = {{ {dependency}, features = ["deploy"] }}
build-dependencies.mpcal-build = {{ {dependency}, default-features = false }}
"#
        );
        fs::write(copy.join("Cargo.toml"), manifest)?;

        run(&mut self.cargo(&directory, "build --release"))?;
        expect(
            &mut self.tool(&directory, "verify scheduler.tla"),
            "no error was found",
        )
    }

    fn cargo(&self, directory: &str, arguments: &str) -> Command {
        self.isolate(cargo(arguments), directory)
    }

    fn tool(&self, directory: &str, arguments: &str) -> Command {
        self.isolate(
            command(self.0.join("home/bin/mpcal-build"), arguments),
            directory,
        )
    }

    /// Makes a command run in `directory`. All builds share one target directory, and use the profile `release` without
    /// optimization, because `verify --compiled` always selects that profile.
    fn isolate(&self, mut command: Command, directory: &str) -> Command {
        command
            .current_dir(self.0.join(directory))
            .stdin(Stdio::null())
            .env_remove("MPCAL_SOURCE");
        command
            .env("CARGO_HOME", self.0.join("home"))
            .env("CARGO_TARGET_DIR", self.0.join("target"));
        command
            .env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0")
            .env("CARGO_INCREMENTAL", "0")
            .env("TMPDIR", &self.0);
        command
    }
}

/// Checks that `package` has every file that the Rust files in `directory` include, whichever features need it.
fn check_includes(package: &Path, directory: &Path) -> Result<()> {
    for path in entries(directory)? {
        if path.is_dir() {
            check_includes(package, &path)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path)?;
            let openings = [
                "include!(\"",
                "include_str!(\"",
                "include_bytes!(\"",
                "#[path = \"",
            ];
            let rests = openings
                .iter()
                .flat_map(|opening| text.split(opening).skip(1));
            for file in rests.filter_map(|rest| rest.split('"').next()) {
                let is_packaged = directory
                    .join(file)
                    .canonicalize()
                    .is_ok_and(|file| file.starts_with(package));
                ensure!(
                    is_packaged,
                    "{} includes {file}, which is not in the archive",
                    path.display()
                );
            }
        }
    }
    Ok(())
}

/// Runs a command that must succeed, and returns its standard output.
fn output(command: &mut Command) -> Result<String> {
    let program = Path::new(command.get_program()).display().to_string();
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("cannot run `{program}`"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let arguments: Vec<_> = command.get_args().collect();
    ensure!(
        output.status.success(),
        "`{program}` with {arguments:?} failed with {}:\n{text}",
        output.status
    );
    Ok(text)
}

/// Runs a command that must succeed and print `part` on its standard output.
fn expect(command: &mut Command, part: &str) -> Result<()> {
    let text = output(command)?;
    print!("{text}");
    ensure!(text.contains(part), "expected {part:?} in the output above");
    Ok(())
}
