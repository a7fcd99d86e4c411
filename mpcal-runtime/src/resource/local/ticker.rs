//! A periodic trigger.
//!
//! Unconsumed ticks are lost in a crash. In a model, a ticker stands for a mapping macro whose read awaits a recurring
//! event, such as `await ticks > 0; ticks := ticks - 1`.
//!
//! Guarantees: a read blocks until a tick is available, and then consumes it. Each tick is consumed by one reader only.
//! Up to `burst` unconsumed ticks accumulate, and further ticks are dropped. There is no timing guarantee: a tick may
//! be late on a busy machine, and missed ticks are skipped.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::AbortHandle;

use super::shared::Shared;
use crate::base::error::{Abort, Error, StepResult};
use crate::host;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;

/// A periodic trigger. A read blocks until a tick is available, consumes the tick and returns `TRUE`.
///
/// Clones share the same ticks.
#[derive(Clone)]
pub struct Ticker {
    ticks: Shared<i64>,
    _task: Arc<TickerTask>,
}

struct TickerTask(AbortHandle);

impl Drop for TickerTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Ticker {
    /// Creates a ticker that ticks every `period`, starting one period from now.
    ///
    /// At most `burst` unconsumed ticks accumulate. A burst of 0 is treated as 1.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime, or if `period` is zero.
    #[must_use]
    pub fn every(period: Duration, burst: u32) -> Self {
        let ticks = Shared::new(0);
        let gathered = ticks.clone();
        let most = i64::from(burst.max(1));
        assert!(
            !period.is_zero(),
            "the period of a ticker must be greater than zero"
        );
        let task = host::spawn_beside_steps(async move {
            let mut next = host::now();
            loop {
                // Skip missed ticks instead of catching up.
                while next <= host::now() {
                    next += period;
                }
                host::sleep_until(next).await;
                if gathered.load() < most {
                    gathered.update(|ticks| Some(ticks + 1));
                }
            }
        });
        Self {
            ticks,
            _task: Arc::new(TickerTask(task)),
        }
    }
}

impl MappingMacro for Ticker {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        if *self.ticks.get(section) == 0 {
            return Err(Abort::Retry);
        }
        *self.ticks.get_mut(section) -= 1;
        Ok(true)
    }

    fn write(&mut self, _: &mut Section, (): &(), _: bool) -> StepResult<()> {
        Err(
            Error::Resource("cannot write to a ticker: use a `Timer` to start and stop".to_owned())
                .into(),
        )
    }
}
