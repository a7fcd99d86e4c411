//! The operator's permission to talk to nodes of wire version 5, which do not authenticate their frames.

use std::sync::atomic::{AtomicBool, Ordering};

/// The environment variable that gives the permission if it is set to `1`.
const VARIABLE: &str = "MPCAL_ALLOW_WIRE_5";

static IS_ALLOWED: AtomicBool = AtomicBool::new(false);

/// Lets every resource that this process opens from now on talk to nodes of wire version 5, such as those of release
/// 0.1.1. Setting the environment variable `MPCAL_ALLOW_WIRE_5=1` has the same effect.
///
/// Frames to and from such a node are not authenticated, so allow it only during a rolling upgrade.
/// [`MailboxConfig::allow_wire_5`](crate::resource::MailboxConfig::allow_wire_5) allows it for one resource.
pub fn allow_wire_5() {
    IS_ALLOWED.store(true, Ordering::Relaxed);
}

/// Returns `true` if [`allow_wire_5`] was called or `MPCAL_ALLOW_WIRE_5=1` is set.
#[must_use]
pub fn is_wire_5_allowed() -> bool {
    IS_ALLOWED.load(Ordering::Relaxed)
        || std::env::var_os(VARIABLE).is_some_and(|value| value == "1")
}
