//! The macro and the runtime as cargo built them for this test, for tests that run rustc.

use mpcal_test_support::{dependencies_argument, library_builds};

/// Returns the flags with which rustc finds `mpcal_macros`, `mpcal_runtime` and their dependencies.
pub(crate) fn flags() -> Vec<String> {
    vec![
        dependencies_argument(),
        extern_flag("mpcal-macros"),
        extern_flag("mpcal-runtime"),
    ]
}

/// Returns the flag that links the most recent build of the library in `package`.
fn extern_flag(package: &str) -> String {
    let name = package.replace('-', "_");
    format!("--extern={name}={}", library_builds(package)[0].display())
}
