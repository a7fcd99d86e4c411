//! The effect of a node's crash on each global variable.
//!
//! `back::tla::crashes` prints these effects, and `eval::crashes` executes them. Both take the effect on a process's own
//! variables from [`ProcessStorage::loses`].

use super::claims::{Claim, Part};
use super::{Backing, Delivery, ParameterStorage, ProcessStorage};
use crate::ir::resolved::VariableId;
use crate::ir::standard::{Kind, OnCrash};

/// A change that a crash makes to a global variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashEffect {
    /// The part that the node stores gets its initial value.
    Reset { is_indexed: bool },
    /// The node's senders lose their newest messages. Its inboxes get their latest messages again if the link is
    /// reliable, and otherwise lose their oldest.
    CutQueues {
        index_count: usize,
        is_reliable: bool,
    },
    /// A durable link forgets what the lost disk has logged. The node's inboxes get their latest messages again. Its
    /// senders' messages are lost, or arrive at any later time.
    ForgetQueues { index_count: usize },
    /// The timers of the node's holders end, and those of its grantors start again.
    RestartLeases { index_count: usize },
    /// The alarms of the node's processes are no longer armed.
    DisarmAlarms { index_count: usize },
    /// The pending calls of the processes that start over are removed.
    ForgetCalls { index_count: usize },
    /// The entry of each process on the node is `TRUE` until the node rejoins.
    Suspect,
    /// The entry of each process on the node becomes `FALSE`, which ends any crash that the model spells out.
    Recover,
    /// The node's processes lose their views of a set of messages.
    ForgetViews,
}

impl CrashEffect {
    /// Returns the effect on `global`, or `None` if it keeps its value. `all` is the storage of all instances.
    pub fn of(all: &[ProcessStorage<'_>], global: VariableId) -> Option<Self> {
        let mut parameters = all.iter().flat_map(|storage| &storage.parameters);
        if parameters.any(|parameter| parameter.views == Some(global)) {
            return Some(Self::ForgetViews);
        }

        let has_lost_disk = all.iter().any(|storage| storage.has_lost_disk);
        let users = || ProcessStorage::parameters_over(all, global);
        let own_effects = users().filter_map(|user| {
            let index_count = user.index_count;
            let rule = user.backing.on_crash()?;

            // Only a variable with an entry for each process can say which of them are down.
            let effect = match rule {
                OnCrash::RestartLeases => Self::RestartLeases { index_count },
                OnCrash::DisarmAlarms if !has_lost_disk => return None,
                OnCrash::DisarmAlarms => Self::DisarmAlarms { index_count },
                OnCrash::ForgetCalls => Self::ForgetCalls { index_count },
                OnCrash::Suspect | OnCrash::Recover if index_count != 1 => return None,
                OnCrash::Suspect => Self::Suspect,
                OnCrash::Recover => Self::Recover,
            };
            Some((rule, effect))
        });

        if let Some((link, delivery)) = users().find_map(|user| Some((user, user.delivery()?))) {
            let index_count = link.index_count;
            if delivery != Delivery::Durable {
                Some(Self::CutQueues {
                    index_count,
                    is_reliable: delivery == Delivery::Reliable,
                })
            } else {
                has_lost_disk.then_some(Self::ForgetQueues { index_count })
            }
        } else if let Some((_, effect)) = own_effects.min_by_key(|(rule, _)| *rule) {
            Some(effect)
        } else if users().any(|user| user.is_volatile_resource) {
            let is_indexed = users().any(|user| user.index_count > 0);
            Some(Self::Reset { is_indexed })
        } else if users().any(|user| user.backing == Backing::Memory && user.is_written()) {
            let is_indexed = users().any(|user| user.is_written() && user.index_count > 0);
            Some(Self::Reset { is_indexed })
        } else {
            None
        }
    }
}

impl<'m> ProcessStorage<'m> {
    /// Returns the parts of global variables that the process's node holds and changes.
    pub fn stored_parts<'s>(&'s self, all: &[Self]) -> Vec<Claim<'s, 'm>> {
        let mut parts = self.claims(all);
        parts.retain(|claim| claim.is_written);

        // A resource of the program ties no processes together, so it is not among the claims.
        for parameter in &self.parameters {
            if let (Some(global), true) = (parameter.global, parameter.is_volatile_resource) {
                let part = parameter
                    .keys(&self.fixed)
                    .map_or(Part::Whole, Part::Entries);
                parts.push(Claim {
                    global,
                    part,
                    is_written: true,
                });
            }
        }
        parts
    }

    /// Returns `true` if the process maps `global` via a macro of `kind`.
    pub fn maps(&self, global: VariableId, kind: Kind) -> bool {
        self.parameters.iter().any(|parameter| {
            parameter.global == Some(global) && parameter.backing.kind() == Some(kind)
        })
    }

    /// Returns the parameters whose pending calls yield `"failed"` after a crash.
    pub fn logged_calls(&self) -> impl Iterator<Item = &ParameterStorage<'m>> {
        self.parameters
            .iter()
            .filter(|parameter| parameter.backing.kind() == Some(Kind::Call) && self.recovers())
    }
}
