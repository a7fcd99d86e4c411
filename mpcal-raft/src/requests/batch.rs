//! A proposal in flight, and the record of which caller gets which output of each attempt.

use std::collections::BTreeMap;

use tokio::sync::oneshot;

use crate::admission::Call;
use crate::codec::EncodedOutput;
use crate::error::Result;
use crate::ledger::{Proposal, Receipt};

pub(super) struct Batch {
    pub proposal: Proposal,
    /// The caller of each of the proposal's commands, with its position in the original batch.
    callers: Vec<(usize, oneshot::Sender<Result<EncodedOutput>>)>,
    /// The original positions of the commands in each attempt, in ascending order, by token.
    attempts: BTreeMap<i64, Vec<usize>>,
}

impl Batch {
    pub(super) fn new(empty: Proposal, calls: Vec<Call>) -> Self {
        let (commands, callers) = calls
            .into_iter()
            .enumerate()
            .map(|(position, call)| (call.command, (position, call.reply)))
            .unzip();
        Self {
            proposal: Proposal { commands, ..empty },
            callers,
            attempts: BTreeMap::new(),
        }
    }

    /// Gives the proposal a new token, and removes the commands whose callers have given up.
    pub(super) fn begin_attempt(&mut self, token: i64) {
        let commands = std::mem::take(&mut self.proposal.commands);
        let callers = std::mem::take(&mut self.callers);
        (self.proposal.commands, self.callers) = std::iter::zip(commands, callers)
            .filter(|(_, (_, reply))| !reply.is_closed())
            .unzip();

        let positions = self.callers.iter().map(|(position, _)| *position);
        self.attempts.insert(token, positions.collect());
        self.proposal.token = token;
    }

    /// Moves the commands to the proposal `empty`. No earlier attempt may be able to take effect.
    pub(super) fn rebase(&mut self, empty: Proposal) {
        let commands = std::mem::take(&mut self.proposal.commands);
        self.proposal = Proposal { commands, ..empty };
        self.attempts.clear();
    }

    /// Sends the callers their outputs. Returns `false` if `receipt` belongs to no attempt of this batch.
    pub(super) fn answer(&mut self, receipt: &Receipt) -> bool {
        let Some(positions) = self.attempts.get(&receipt.token) else {
            return false;
        };

        let mut outputs = positions.iter().zip(&receipt.outputs);
        for (position, reply) in self.callers.drain(..) {
            if let Some((_, output)) = outputs.find(|(other, _)| **other == position) {
                let _ = reply.send(Ok(output.clone()));
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tokio::time::Instant;

    use super::*;
    use crate::audit::Report;

    #[test]
    fn a_caller_gets_its_output_whichever_attempt_takes_effect() {
        for winner in 0..3 {
            let call = |byte: u8| {
                let (reply, output) = oneshot::channel();
                let command = (None, vec![byte].into());
                (
                    Call {
                        command,
                        reply,
                        started: Instant::now(),
                    },
                    output,
                )
            };
            let (calls, mut callers): (_, Vec<_>) = (0..4).map(call).unzip();
            let empty = Proposal {
                token: 0,
                base: 0,
                report: Report::default(),
                disputed: BTreeSet::new(),
                notices: BTreeSet::new(),
                commands: Vec::new(),
            };
            let mut batch = Batch::new(empty, calls);

            // Each command is its own output, and one caller leaves after each attempt.
            let receipts = [1, 2, 3].map(|token| {
                batch.begin_attempt(token);
                callers.remove(0);
                let commands = batch.proposal.commands.iter();
                let outputs = commands
                    .map(|(_, command)| command.to_vec().into())
                    .collect();
                Receipt {
                    token,
                    outputs,
                    ..Receipt::default()
                }
            });

            assert!(!batch.answer(&Receipt::default()));
            assert!(batch.answer(&receipts[winner]));
            assert_eq!(callers[0].try_recv(), Ok(Ok(vec![3].into())));
        }
    }
}
