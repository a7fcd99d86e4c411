//! The macro and the runtime as cargo built them for this test, for tests that run rustc.

use std::env::consts::{DLL_PREFIX, DLL_SUFFIX};
use std::path::PathBuf;
use std::{env, fs};

/// Returns the directory of the compiled libraries.
fn directory() -> PathBuf {
    env::current_exe().unwrap().with_file_name("")
}

/// Returns the flags with which rustc finds `mpcal_macros`, `mpcal_runtime` and their dependencies.
pub(crate) fn flags() -> Vec<String> {
    vec![
        format!("-Ldependency={}", directory().display()),
        extern_flag("mpcal_macros", DLL_PREFIX, DLL_SUFFIX),
        extern_flag("mpcal_runtime", "lib", ".rlib"),
    ]
}

/// Returns the flag that links the most recent build of the crate `name`.
fn extern_flag(name: &str, prefix: &str, suffix: &str) -> String {
    let builds = fs::read_dir(directory())
        .unwrap()
        .map(Result::unwrap)
        .filter(|entry| {
            let file = entry.file_name().to_string_lossy().into_owned();
            file.starts_with(&format!("{prefix}{name}-")) && file.ends_with(suffix)
        });
    let newest = builds
        .max_by_key(|entry| entry.metadata().unwrap().modified().unwrap())
        .unwrap();
    format!("--extern={name}={}", newest.path().display())
}
