//! `cargo xtask kubernetes` and `cargo xtask etcd-clients`: real clients of etcd, on raftkv or on etcd itself.
//!
//! The scenarios are ignored tests in `raftkv/tests/faults`, where they share the fault test's cluster. This module
//! finds the programs that they need, and runs them.

use std::env;
use std::path::{self, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use clap::{Args, ValueEnum};

use crate::repository::{cargo, entries, run};

/// The directory in which Debian installs each version of PostgreSQL, outside the `PATH`.
const DEBIAN_POSTGRESQL: &str = "/usr/lib/postgresql";

/// The name of a program, and a way to install it.
type Program = (&'static str, &'static str);

const ETCD: Program = ("etcd", "apt-get install etcd-server");
const APISERVER: Program = (
    "kube-apiserver",
    "micromamba create -p DIR -c conda-forge kubernetes-server",
);
const COREDNS: Program = ("coredns", "micromamba create -p DIR -c conda-forge coredns");
const PATRONI: Program = (
    "patroni",
    "/usr/bin/python3 -m venv DIR && DIR/bin/pip install 'patroni[etcd3,psycopg2-binary]'",
);
const POSTGRESQL: Program = ("pg_ctl", "apt-get install postgresql");

/// The arguments that both commands have.
#[derive(Args)]
struct Setup {
    /// A directory in which to look for programs before the PATH; may be repeated
    #[arg(long, value_name = "DIR")]
    programs: Vec<PathBuf>,
    /// Run on etcd instead of raftkv, for comparison
    #[arg(long)]
    etcd: bool,
    /// Build raftkv with optimizations
    #[arg(long, conflicts_with = "etcd")]
    release: bool,
}

/// The arguments of `cargo xtask kubernetes`.
#[derive(Args)]
pub(crate) struct Kubernetes {
    /// The seed that selects the faults
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The number of faults
    #[arg(long, value_name = "N", default_value_t = 100)]
    faults: u64,
    /// The time after which no further fault is injected
    #[arg(long, default_value_t = 60)]
    minutes: u32,
    #[command(flatten)]
    setup: Setup,
}

/// The arguments of `cargo xtask etcd-clients`.
#[derive(Args)]
pub(crate) struct EtcdClients {
    /// The clients to run [default: both]
    #[arg(value_enum, value_name = "CLIENT")]
    clients: Vec<Client>,
    #[command(flatten)]
    setup: Setup,
}

#[derive(Clone, Copy, ValueEnum)]
enum Client {
    Coredns,
    Patroni,
}

impl Kubernetes {
    pub(crate) fn run(&self) -> Result<()> {
        let numbers = [
            ("SEED", self.seed),
            ("FAULTS", self.faults),
            ("MINUTES", self.minutes.into()),
        ];
        run(self
            .setup
            .tests(&["kubernetes"], &[APISERVER])?
            .envs(numbers.map(|(name, n)| (name, n.to_string()))))
    }
}

impl EtcdClients {
    pub(crate) fn run(&self) -> Result<()> {
        let clients = if self.clients.is_empty() {
            Client::value_variants()
        } else {
            &self.clients
        };
        let scenario = |client: &Client| match client {
            Client::Coredns => ("coredns", vec![COREDNS]),
            Client::Patroni => ("patroni", vec![PATRONI, POSTGRESQL]),
        };
        let (modules, programs): (Vec<_>, Vec<_>) = clients.iter().map(scenario).unzip();
        run(&mut self.setup.tests(&modules, &programs.concat())?)
    }
}

impl Setup {
    /// Returns the command that runs the scenarios in `modules`, or an error that lists the missing `programs`.
    fn tests(&self, modules: &[&str], programs: &[Program]) -> Result<Command> {
        ensure!(cfg!(target_os = "linux"), "this command needs Linux");
        let mut directories = self
            .programs
            .iter()
            .map(path::absolute)
            .collect::<Result<Vec<_>, _>>()?;
        directories.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
        let versions = entries(DEBIAN_POSTGRESQL).unwrap_or_default();
        directories.extend(versions.iter().rev().map(|version| version.join("bin")));

        let needed = programs.iter().chain(self.etcd.then_some(&ETCD));
        let missing = needed.filter(|(name, _)| {
            !directories
                .iter()
                .any(|directory| directory.join(name).is_file())
        });
        let lines: Vec<_> = missing
            .map(|(name, install)| format!("  {name}: {install}\n"))
            .collect();
        ensure!(
            lines.is_empty(),
            "these programs are not on the PATH:\n{}Install them, and pass `--programs DIR/bin` for each new directory.",
            lines.concat()
        );

        let profile = if self.release { "--release" } else { "" };
        let system = if self.etcd { "etcd" } else { "raftkv" };
        let mut tests = cargo(&format!(
            "test {profile} -p raftkv --test faults -- --ignored --nocapture --exact"
        ));
        tests.arg("--test-threads=1").args(
            modules
                .iter()
                .map(|module| format!("{module}::on_{system}")),
        );
        tests.env("PATH", env::join_paths(directories)?);
        Ok(tests)
    }
}
