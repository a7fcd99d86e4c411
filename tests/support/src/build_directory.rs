//! The files that cargo has built for the running executable, for tests that call rustc or start a program.
//!
//! Cargo writes the outputs of each compilation to `PROFILE/build/PACKAGE/HASH/out`, and links programs into `PROFILE`.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, fs, process};

/// Returns the directory of the profile that the running executable was built in, such as `target/debug`.
pub fn profile_directory() -> PathBuf {
    let executable = env::current_exe().expect("the executable has a path");
    let mut ancestors = executable.ancestors();
    let profile = ancestors.find(|directory| directory.join(".cargo-build-lock").is_file());
    profile.expect("cargo built the executable").to_owned()
}

/// Returns every build of the library in `package`, from the newest to the oldest.
pub fn library_builds(package: &str) -> Vec<PathBuf> {
    let mut builds = libraries_in(&profile_directory().join("build").join(package));
    builds.sort_by_cached_key(|path| fs::metadata(path).and_then(|file| file.modified()).ok());
    builds.reverse();
    builds
}

/// Returns an argument with which rustc finds the dependencies of any library that cargo has built.
///
/// Each library has its own directory, so the flags are in a file: they could exceed the limit of a command line.
pub fn dependencies_argument() -> String {
    static CALL_COUNT: AtomicUsize = AtomicUsize::new(0);

    let profile = profile_directory();
    let packages = entries(&profile.join("build"));
    let libraries = packages.flat_map(|package| libraries_in(&package));
    let flags: String = libraries
        .map(|library| format!("-Ldependency={}\n", library.with_file_name("").display()))
        .collect();

    // Another test's rustc may be reading the file, so it is replaced atomically.
    let path = profile.join("dependencies.args");
    let call = CALL_COUNT.fetch_add(1, Ordering::Relaxed);
    let draft = path.with_extension(format!("{}-{call}", process::id()));
    fs::write(&draft, flags).expect("the build directory is writable");
    fs::rename(draft, &path).expect("the build directory is writable");
    format!("@{}", path.display())
}

/// Returns the libraries and procedural macros in the build directory of one package.
fn libraries_in(package: &Path) -> Vec<PathBuf> {
    let extensions = ["rlib", env::consts::DLL_EXTENSION].map(OsStr::new);
    let outputs = entries(package).flat_map(|unit| entries(&unit.join("out")));
    outputs
        .filter(|path| {
            path.extension()
                .is_some_and(|found| extensions.contains(&found))
        })
        .collect()
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}
