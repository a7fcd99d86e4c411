//! The proofs that take too long for CI.

use crate::examples::{check, with_crashes};
use crate::harness::{options, root};
use crate::suggest::suggesting;

#[test]
#[ignore = "slow: cargo xtask nightly proofs"]
fn bracha_delivers_one_value() {
    check("examples/bracha/lemmas.tla", "Agreement", &options());
}

#[test]
#[ignore = "slow: cargo xtask nightly proofs"]
fn raft_template_decides_one_value_despite_crashes() {
    check(
        "mpcal-build/src/cli/init/raft_lemmas.tla",
        "Agreement",
        &with_crashes(),
    );
}

#[test]
#[ignore = "slow: cargo xtask nightly proofs"]
fn lemmas_are_found_for_the_lock_service() {
    let model = root().join("examples/locksvc/locksvc.tla");
    mpcal_prove::prove(model, &suggesting())
        .unwrap()
        .expect_proved();
}
