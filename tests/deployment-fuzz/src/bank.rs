//! The outside service behind the `Effect` of a generated model, whose calls may land after their callers gave up.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::host;
use parking_lot::Mutex;

/// An account that outlives every node. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Bank(Arc<Mutex<Account>>);

#[derive(Default)]
struct Account {
    balance: i64,
    /// The amounts of the failed calls that may still land.
    late: BTreeSet<i64>,
}

impl Bank {
    /// Adds `amount` and returns the balance, or fails before or after that.
    pub(crate) async fn deposit(self, amount: i64, mut rng: Rng) -> Result<i64, BoxError> {
        host::sleep(Duration::from_millis(rng.u64(..400))).await;
        if rng.u8(..5) == 0 {
            self.0.lock().late.insert(amount);
            return Err("the request is stuck in a proxy".into());
        }

        let balance = self.land(amount, &mut rng);
        host::sleep(Duration::from_millis(rng.u64(..400))).await;
        match rng.u8(..8) {
            0 => Err("the answer is lost".into()),
            1 => pending().await,
            _ => Ok(balance),
        }
    }

    /// Applies some of the late calls and then this one. Returns the balance.
    fn land(&self, amount: i64, rng: &mut Rng) -> i64 {
        let account = &mut *self.0.lock();
        let late: i64 = account.late.extract_if(.., |_| rng.bool()).sum();
        account.balance += late + amount;
        account.balance
    }
}
