//! The meaning of log entries: which of their commands take effect, and what the ledger and the audit keep of them.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_bytes::Bytes;

use crate::audit::Audit;
use crate::codec::{self, EncodedOutput};
use crate::digest::Digest;
use crate::error::{Error, Result};
use crate::ledger::{KeyedCommand, Ledger, Proposal, Receipt};
use crate::model::{Entry, Machine};

/// A function that executes a command, and returns the encoding and the digest of its output.
type Execute<'e> = dyn FnMut(&KeyedCommand<&Bytes>) -> Result<(EncodedOutput, Digest)> + 'e;

pub(crate) struct Interpreter {
    pub ledger: Ledger,
    pub audit: Audit,
    /// The index of the last applied entry, and the offset at which it ends.
    pub index: i64,
    pub end: i64,
    /// The wrapping sum of the digests of all outputs that this interpreter has seen.
    pub output_sum: u64,
    pub tally: Tally,
}

/// The observations that the applier has yet to report.
#[derive(Default)]
pub(crate) struct Tally {
    pub command_count: usize,
    pub elapsed: Duration,
    /// The nodes whose digests differ from the audit's, each with a description.
    pub differences: Vec<(i64, String)>,
}

impl Interpreter {
    pub(super) fn new(version: u32) -> Self {
        Self {
            ledger: Ledger::default(),
            audit: Audit::new(version, 0),
            index: 0,
            end: 0,
            output_sum: 0,
            tally: Tally::default(),
        }
    }

    /// Returns an interpreter for the entries after a snapshot.
    pub(super) fn resume(version: u32, ledger: Ledger, machine: &Machine) -> Self {
        Self {
            ledger,
            index: machine.index,
            end: machine.end,
            ..Self::new(version)
        }
    }

    /// Applies the next entry.
    pub(super) fn apply(&mut self, entry: &Entry, execute: &mut Execute<'_>) -> Result<()> {
        self.index += 1;
        self.end = entry.end;

        for configuration in entry.change.iter() {
            self.ledger.reconfigure(configuration);
        }
        for payload in entry.request.command.payloads.iter() {
            let proposal: Proposal<&Bytes> =
                codec::decode_own(payload).map_err(|reason| incompatible(self.index, &reason))?;
            if !self.ledger.admits(entry.origin, &proposal) {
                continue;
            }

            if let Some(difference) = self.audit.difference(&proposal.report) {
                self.tally.differences.push((entry.origin, difference));
            }
            self.ledger.record_disputes(entry.origin, &proposal);
            let receipt = self.apply_proposal(&proposal, execute)?;
            self.ledger.receipts.insert(entry.origin, Arc::new(receipt));
        }
        Ok(())
    }

    fn apply_proposal(
        &mut self,
        proposal: &Proposal<&Bytes>,
        execute: &mut Execute<'_>,
    ) -> Result<Receipt> {
        let started_at = host::now();
        let mut digest = Digest::default();
        let mut outputs = Vec::with_capacity(proposal.commands.len());

        for command @ (key, bytes) in &proposal.commands {
            let command_digest = key.and_then(|_| self.ledger.digest(bytes));
            if let Some(response) = key.and_then(|key| self.ledger.response_to(key, command_digest))
            {
                outputs.push(response);
                continue;
            }

            let (output, output_digest) = execute(command)?;
            digest.append(output_digest);
            if let Some(key) = key {
                self.ledger.remember(*key, command_digest, output.clone());
            }
            outputs.push(output);
        }

        self.audit.record_outputs(self.index, &digest);
        self.output_sum = self.output_sum.wrapping_add(digest.sum);
        self.tally.command_count += outputs.len();
        self.tally.elapsed += host::now() - started_at;
        Ok(Receipt {
            token: proposal.token,
            index: self.index,
            outputs,
        })
    }
}

/// Decodes a `command` of the entry `index` and calls `apply`. Returns the encoding and the digest of the output.
pub(super) fn execute<C: Serialize + DeserializeOwned, O: Serialize + DeserializeOwned>(
    index: i64,
    command: &[u8],
    is_ordered: bool,
    apply: impl FnOnce(C) -> Result<O>,
) -> Result<(EncodedOutput, Digest)> {
    catch_panic(index, || {
        let command = codec::decode(command).map_err(|reason| incompatible(index, &reason))?;
        let output = apply(command)?;
        Ok((
            EncodedOutput::new(&output),
            Digest::for_audit(&output, is_ordered),
        ))
    })
}

/// Turns a panic of `apply` at the entry `index` into an error.
pub(super) fn catch_panic<T>(index: i64, apply: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(apply)).map_err(|panic| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or(panic.downcast_ref::<&str>().copied());
        Error::Panicked {
            index: index.cast_unsigned(),
            message: message.unwrap_or("no message").to_owned(),
        }
    })?
}

fn incompatible(index: i64, reason: &str) -> Error {
    Error::Incompatible(format!("a command in log entry {index} {reason}"))
}
