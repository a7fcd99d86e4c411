//! The versions of generated code that the runtime accepts.

use std::panic::catch_unwind;

use mpcal_runtime::generated::assert_version;

#[test]
fn code_of_earlier_releases_is_accepted_and_of_later_ones_refused() {
    let accepts = |version| catch_unwind(|| assert_version(version)).is_ok();

    for version in ["0.1.0", "0.1.2-rc.9", mpcal_runtime::VERSION] {
        assert!(accepts(version), "{version}");
    }
    for version in ["0.1.1000", "0.2.0", "1.1.0", ""] {
        assert!(!accepts(version), "{version}");
    }
}
