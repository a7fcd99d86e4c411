//! The versions of generated code that the runtime accepts.

use std::panic::catch_unwind;

use mpcal_runtime::generated::assert_version;

#[test]
fn only_code_of_this_or_an_earlier_patch_release_is_accepted() {
    let accepts = |version| catch_unwind(|| assert_version(version)).is_ok();

    for version in ["0.2.0", "0.2.0-rc.9", mpcal_runtime::VERSION] {
        assert!(accepts(version), "{version}");
    }
    for version in ["0.1.5", "0.2.1000", "0.3.0", "1.2.0", ""] {
        assert!(!accepts(version), "{version}");
    }
}
