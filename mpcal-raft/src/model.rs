//! The code that is generated from `replica.tla`, and the values of its constants in a deployment.

#[allow(unnameable_types, unreachable_pub, reason = "generated code")]
#[rustfmt::skip]
mod generated;

pub(crate) use self::generated::*;

/// Returns the constants of a server that retains `keep_bytes` bytes of applied entries.
pub(crate) fn constants(keep_bytes: i64) -> Constants {
    Constants {
        pre_vote: true,
        lease_reads: false,
        window: 256,
        window_bytes: 4 << 20,
        batch: 64,
        batch_bytes: 1 << 20,
        // Only the size limits the retained entries.
        keep: i64::from(i32::MAX / 2),
        keep_bytes,
        ..Constants::checked()
    }
}
