//! `cargo xtask pgo`: builds raftkv with profile-guided optimization.
//!
//! An instrumented build serves a mix of workloads, and its branch counts guide a second build.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::cluster::{Cluster, Placement, System};
use crate::repository::{cargo, command, entries, root, run, target_directory};

/// The training workloads, as options of `raftkv bench`. Code that none of them runs is optimized for size.
const WORKLOADS: [(System, &str); 8] = [
    (System::RaftkvAsEtcd, "--mix put --clients 6"),
    (System::RaftkvAsEtcd, "--mix put --clients 150"),
    (
        System::RaftkvAsEtcd,
        "--mix put --clients 30 --keys 500 --value-size 8000",
    ),
    (
        System::RaftkvAsEtcd,
        "--mix a --clients 30 --keys 500 --watchers 500",
    ),
    (System::RaftkvAsEtcd, "--mix b --clients 30"),
    (System::RaftkvAsEtcd, "--mix f --clients 30"),
    (System::RaftkvAsEtcd, "--mix range --clients 3 --keys 500"),
    (System::Raftkv, "--mix a --clients 30"),
];
/// The duration of each workload, in seconds.
const SECONDS: u32 = 3;

/// Builds `target/pgo/raftkv`.
pub(crate) fn build() -> Result<()> {
    ensure!(
        env::var_os("LLVM_PROFILE_FILE").is_none(),
        "unset LLVM_PROFILE_FILE, which would redirect the profiles"
    );
    let host = rustc("--print host-tuple")?;
    let mut merge = command(llvm_profdata(&host)?, "merge --output");
    let directory = root().join("target/pgo");
    let profiles = directory.join("profiles");
    let merged = directory.join("raftkv.profdata");
    let _ = fs::remove_dir_all(&profiles);
    fs::create_dir_all(&profiles)?;

    let instrumented = build_with(&host, &format!("-Cprofile-generate={}", profiles.display()))?;
    for (system, options) in WORKLOADS {
        println!("training {}: {options}", system.name());
        let cluster = Cluster::start(system, &instrumented)?;
        cluster.bench(
            Placement::Spread,
            &format!("{options} --duration {SECONDS}"),
        )?;
        // A process writes its counts when it exits.
        cluster.shut_down()?;
    }
    run(merge.arg(&merged).args(entries(&profiles)?))?;

    let optimized = build_with(&host, &format!("-Cprofile-use={}", merged.display()))?;
    let program = directory.join("raftkv");
    // A running server may have the old file open.
    let _ = fs::remove_file(&program);
    fs::copy(optimized, &program).with_context(|| format!("cannot write {}", program.display()))?;
    println!("built {}", program.display());
    Ok(())
}

/// Builds raftkv with the `dist` profile and the rustc option `flag`, and returns the path of the binary.
fn build_with(host: &str, flag: &str) -> Result<PathBuf> {
    let inherited = env::var("RUSTFLAGS").unwrap_or_default();
    let flags: Vec<_> = inherited.split_whitespace().chain([flag]).collect();
    // With an explicit target, the flags do not apply to build scripts.
    let mut build = cargo(&format!(
        "build --locked --profile dist --target {host} --package raftkv --bin raftkv"
    ));
    run(build.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f")))?;
    Ok(target_directory().join(host).join("dist/raftkv"))
}

/// Returns an `llvm-profdata` that can read rustc's profiles: the toolchain's own, or else the one on the `PATH`.
fn llvm_profdata(host: &str) -> Result<PathBuf> {
    let description = rustc("--version --verbose")?;
    let version = description
        .lines()
        .find_map(|line| line.strip_prefix("LLVM version: ")?.split('.').next());
    let version = version.context("rustc does not report its LLVM version")?;
    let has_version = |program: &PathBuf| {
        let output = command(program, "--version").output();
        output.is_ok_and(|output| {
            String::from_utf8_lossy(&output.stdout).contains(&format!("LLVM version {version}."))
        })
    };
    let bundled = Path::new(&rustc("--print sysroot")?)
        .join("lib/rustlib")
        .join(host)
        .join("bin/llvm-profdata");
    [bundled, "llvm-profdata".into()].into_iter().find(has_version).with_context(|| {
        format!("cannot find an `llvm-profdata` for LLVM {version}: install it with `rustup component add llvm-tools`")
    })
}

/// Runs rustc, and returns its output.
fn rustc(arguments: &str) -> Result<String> {
    let output = command("rustc", arguments)
        .output()
        .context("cannot run rustc")?;
    ensure!(
        output.status.success(),
        "`rustc {arguments}` failed: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}
