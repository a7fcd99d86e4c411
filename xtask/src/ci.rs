//! What must hold before a change lands.

use anyhow::{Context, Result};
use clap::ValueEnum;

use crate::repository::{self, cargo, command, run};
use crate::tools;

/// A part of it.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Step {
    /// Everything is laid out as rustfmt does
    Format,
    /// Clippy has nothing to say
    Lints,
    /// The documentation can be built, and its links lead somewhere
    Docs,
    /// The book can be built; its code and its links are among the tests
    Book,
    /// All tests pass, and the models are as TLC says
    Tests,
    /// The command compiles as users install it, and what a build script needs without it; the crates can be packaged
    Light,
}

/// Takes the steps, or all if there are none; ends with the first that fails.
pub fn check(steps: &[Step]) -> Result<()> {
    let steps = if steps.is_empty() { Step::value_variants() } else { steps };
    for step in steps {
        let value = step.to_possible_value().expect("no step is hidden");
        let name = value.get_name();
        println!("\n== {name}");
        step.take().with_context(|| format!("step `{name}` has failed"))?;
    }
    Ok(())
}

impl Step {
    fn take(self) -> Result<()> {
        match self {
            Self::Format => run(&mut cargo("fmt --all --check")),
            Self::Lints => lints(),
            Self::Docs => docs(),
            Self::Book => run(command(tools::mdbook()?, "build docs").env("RUST_LOG", "warn")),
            Self::Tests => tests(),
            Self::Light => light(),
        }
    }
}

fn lints() -> Result<()> {
    let mut clippy = cargo("clippy --workspace --all-targets --locked");
    // Here the compiler runs in build scripts only: to optimize it takes longer than they do.
    for krate in ["mpcal-compiler", "mpcal-check", "mpcal-values"] {
        clippy.arg("--config").arg(format!("profile.dev.package.{krate}.opt-level=0"));
    }
    run(clippy.args(["--", "-D", "warnings"]))
}

fn docs() -> Result<()> {
    // Nobody reads those of programs, nor of generated code that is only there for its lints.
    let mut doc =
        cargo("doc --workspace --no-deps --locked --quiet --exclude mpcal-edition2021 --exclude mpcal-edition2024");
    for example in repository::examples()?.iter().filter(|example| !example.join("src/lib.rs").is_file()) {
        doc.arg("--exclude").arg(example.file_name().context("an example has a name")?);
    }
    run(doc.env("RUSTDOCFLAGS", "-D warnings"))
}

fn tests() -> Result<()> {
    let jar = tools::jar()?;
    run(&mut command("java", "-version"))?;
    let corpus = tools::standard_modules(&jar)?;
    // Whoever reads it wants to know all that has failed.
    let mut test = cargo("test --workspace --locked --no-fail-fast");
    match tools::path_with_etcdctl() {
        Ok(path) => _ = test.env("PATH", path),
        Err(error) => println!("skipped: the session with `etcdctl`, which cannot be fetched: {error:#}"),
    }
    run(test.env("TLA2TOOLS_JAR", jar).env("TLA_CORPUS", corpus))
}

fn light() -> Result<()> {
    for krate in ["mpcal-build", "mpcal-build --no-default-features", "mpcal-values", "mpcal-macros"] {
        run(&mut cargo(&format!("check --locked --package {krate}")))?;
    }
    // All at once, because they depend on each other.
    let mut package = cargo("package --quiet --no-verify --allow-dirty");
    for krate in repository::published()? {
        package.arg("--package").arg(krate);
    }
    run(&mut package)
}
