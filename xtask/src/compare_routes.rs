//! `cargo xtask compare-routes`: compares TLC's speed on the two routes from MPCal to TLA+. One route is
//! `mpcal-build tla`; the other is `mpcal-build pluscal` followed by `pcal.trans`.
//!
//! On both routes, TLC explores the same number of states with the model's own configuration. The metric is the CPU
//! time of TLC's single worker thread, which `java/Profile.java` measures and breaks down by activity.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{ensure, Context, Result};
use clap::Args;

use crate::repository::{built, cargo, command, copy_libraries, entries, root, run};
use crate::tools;

/// The model from this repository, and the number of distinct states to explore.
const RAFTKV: (&str, u32) = ("raftkv", 20_000);
/// The models from PGo, each with the number of distinct states to explore.
const PGO_MODELS: [(&str, u32); 3] = [("raftkvs", 80_000), ("pbkvs", 160_000), ("locksvc", 12_000)];

/// The arguments of `cargo xtask compare-routes`.
#[derive(Args)]
pub(crate) struct Arguments {
    /// Measure only these models
    #[arg(value_name = "MODEL", value_parser = [RAFTKV.0, PGO_MODELS[0].0, PGO_MODELS[1].0, PGO_MODELS[2].0])]
    only: Vec<String>,
    /// The number of runs for each route; the fastest run is reported
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Measure this mpcal-build instead of building one
    #[arg(long, value_name = "PATH")]
    compiler: Option<PathBuf>,
}

/// TLC's CPU time per distinct state, in microseconds, for each of: actions, liveness, safety and storage.
struct Profile([f64; 4]);

impl Profile {
    fn total(&self) -> f64 {
        self.0.iter().sum()
    }
}

/// Runs the benchmarks and prints the results as a Markdown table.
pub(crate) fn compare(arguments: &Arguments) -> Result<()> {
    let compiler = match &arguments.compiler {
        Some(path) => path.canonicalize()?,
        None => run(&mut cargo("build --quiet --package mpcal-build"))
            .map(|()| built("mpcal-build".as_ref()))?,
    };
    let tools = Tools {
        compiler,
        jar: tools::jar()?.canonicalize()?,
    };
    let mut models = vec![(root().to_owned(), RAFTKV)];
    match env::var_os("PGO_CHECKOUT") {
        Some(checkout) => {
            models.extend(PGO_MODELS.map(|model| (Path::new(&checkout).join("systems"), model)))
        }
        None => eprintln!("PGO_CHECKOUT is not set, so PGo's models are skipped"),
    }
    models.retain(|(_, (name, _))| {
        arguments.only.is_empty() || arguments.only.iter().any(|only| only == name)
    });
    println!(
        "| model | route | states per second | ratio | actions | liveness | safety | storage |"
    );
    println!("{}|", "| --- ".repeat(8));
    for (parent, (name, state_count)) in models {
        let [pluscal, tla] =
            tools.fastest(&parent.join(name), name, state_count, arguments.rounds)?;
        for (route, profile) in [("pluscal", &pluscal), ("tla", &tla)] {
            let speed = 1e6 / profile.total();
            let ratio = pluscal.total() / profile.total();
            let parts = profile.0.map(|part| format!("{part:.0} µs")).join(" | ");
            println!("| {name} | `{route}` | {speed:.0} | {ratio:.2} | {parts} |");
        }
    }
    Ok(())
}

struct Tools {
    compiler: PathBuf,
    jar: PathBuf,
}

impl Tools {
    /// Runs the PlusCal route and the direct route alternately, and returns the fastest profile of each, in that order.
    fn fastest(
        &self,
        source: &Path,
        name: &str,
        state_count: u32,
        rounds: u32,
    ) -> Result<[Profile; 2]> {
        let directories = [
            self.translate(source, name, "pluscal")?,
            self.translate(source, name, "tla")?,
        ];
        let mut best = [const { Profile([f64::INFINITY; 4]) }; 2];
        for _ in 0..rounds {
            for (directory, best) in directories.iter().zip(&mut best) {
                let profile = self.profile(directory, name, state_count)?;
                if profile.total() < best.total() {
                    *best = profile;
                }
            }
        }
        Ok(best)
    }

    /// Translates a copy of a model, and returns the directory of the copy.
    fn translate(&self, source: &Path, name: &str, route: &str) -> Result<PathBuf> {
        let directory = root().join("target/routes").join(name).join(route);
        fs::create_dir_all(&directory)?;
        for module in entries(source)?
            .iter()
            .filter(|path| path.extension().is_some_and(|e| e == "tla"))
        {
            fs::copy(
                module,
                directory.join(module.strip_prefix(root().join(source))?),
            )?;
        }
        copy_libraries(&directory.join(format!("{name}.tla")))?;
        // Older versions of TLC reject the `CHECK_DEADLOCK` keyword.
        let configuration = fs::read_to_string(root().join(source).join(format!("{name}.cfg")))?;
        fs::write(
            directory.join(format!("{name}.cfg")),
            configuration.replace("CHECK_DEADLOCK FALSE", ""),
        )?;
        output(command(&self.compiler, &format!("{route} {name}.tla")).current_dir(&directory))?;
        if route == "pluscal" {
            output(self.java(&directory).args(["pcal.trans", "-nocfg", name]))?;
        }
        Ok(directory)
    }

    fn profile(&self, directory: &Path, name: &str, state_count: u32) -> Result<Profile> {
        let mut tlc = self.java(directory);
        // With `-Xbatch` the worker waits for the JIT compiler, so it is equally warm on a busy machine and an idle one.
        tlc.args(["-Xbatch", "-XX:MaxJavaStackTraceDepth=0"])
            .arg(root().join("xtask/java/Profile.java"));
        tlc.arg(state_count.to_string()).args([
            "-deadlock",
            "-workers",
            "1",
            "-lncheck",
            "final",
            name,
        ]);
        let printed = output(&mut tlc)?;
        let line = printed
            .lines()
            .find_map(|line| line.strip_prefix("profile:"));
        let line = line.with_context(|| format!("TLC stopped early:\n{printed}"))?;
        fs::remove_dir_all(directory.join("states"))?;
        let parts = line
            .split_whitespace()
            .map(str::parse)
            .collect::<Result<Vec<f64>, _>>()?;
        Ok(Profile(parts[..].try_into()?))
    }

    fn java(&self, directory: &Path) -> Command {
        let mut java = command(
            "java",
            "-XX:+UseParallelGC -Xmx1g -Xms1g -Djava.io.tmpdir=. -cp",
        );
        java.arg(&self.jar).current_dir(directory);
        java
    }
}

/// Runs a command and returns its standard output followed by its standard error. Returns `Err` if the command fails.
fn output(command: &mut Command) -> Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot run {command:?}"))?;
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    ensure!(output.status.success(), "{command:?} failed:\n{printed}");
    Ok(printed)
}
