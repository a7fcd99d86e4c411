//! The demotion of a voter, which consists of two changes that the model has: a removal, and the addition of a learner.
//!
//! The voter requests its removal itself, so it knows to keep running. It drops the message that announces the removal,
//! as the network could. The caller requests the addition. If that is the voter, which no longer gets the log, the
//! dropped message tells it the configuration.

use mpcal_runtime::host;
use mpcal_runtime::value::Str;
use tokio::time::Instant;

use crate::model::{Order, ADD_LEARNER};

/// The operation that asks a voter to demote itself. The order's `base` is negated, so that a server which does not
/// know the operation takes it for outdated.
pub(crate) const DEMOTE: &str = "demote";

/// A replica's progress in its own demotion.
pub(crate) struct Demotion {
    /// The index of the configuration from which the replica has asked to be removed.
    pub base: i64,
    pub address: Str,
    pub requested_at: Instant,
    /// The index of the last configuration that is known to lack the replica because of this demotion.
    pub absent_until: i64,
    /// `true` once a leader has added the replica again. Any later removal is meant to last.
    pub is_readmitted: bool,
}

impl Demotion {
    pub(crate) fn new(base: i64, address: Str) -> Self {
        Self {
            base,
            address,
            requested_at: host::now(),
            absent_until: base,
            is_readmitted: false,
        }
    }

    /// Returns the order that adds `server` to the configuration `index`, or `None` if its absence there has another
    /// cause than this demotion.
    pub(crate) fn readmission(&mut self, server: i64, index: i64) -> Option<Order> {
        if !self.is_readmitted {
            self.absent_until = self.absent_until.max(index);
        }

        (index <= self.absent_until).then(|| Order {
            operation: ADD_LEARNER,
            server,
            details: self.address.clone(),
            base: index,
        })
    }
}
