//! The patterns that test contracts: a macro from a library, and two computed indices in one step.

use super::{Generator, remember};
use crate::model::LOG;

/// Makes all processes replicas of a log, to which two of them append. Some models violate the log's contract.
pub(super) fn replicated_log(generator: &mut Generator) {
    let ids = generator.ids();
    let initial = if generator.one_in(6) {
        format!("[EmptyLog({ids}) EXCEPT ![1].unread = <<9>>]")
    } else {
        format!("EmptyLog({ids})")
    };
    let log = generator.declare("log", None, &initial, Some(LOG));
    let read = format!("with (v = log) {{ {} }};", remember("v"));

    let (first, second) = generator.pair();
    for process in 0..generator.model.processes.len() {
        generator.pass_as(process, &log, "log");
        let is_writer = [first, second].contains(&process);

        if is_writer && generator.one_in(6) {
            generator.step(process, format!("log := self; {read}"));
        } else {
            if is_writer {
                generator.step(process, "log := self;".to_owned());
            }
            generator.step(process, read.clone());
        }
        generator.maybe_pause(process);
        generator.step(process, read.clone());
    }
}

/// Keeps most replicas from terminating, which the contract of the log requires.
pub(super) fn keep_replicas_running(generator: &mut Generator) {
    if generator.model.macros().contains(LOG) && !generator.one_in(6) {
        for process in 0..generator.model.processes.len() {
            generator.step(process, "await FALSE;".to_owned());
        }
    }
}

/// Makes a step restart one timer and wait for another, which may be the same.
pub(super) fn two_indices(generator: &mut Generator) {
    let (process, _) = generator.pair();
    let due = generator.declare("due", Some("1..2"), "FALSE", Some("Timer"));

    let restarted = generator.pass(process, &due);
    let awaited = generator.pass(process, &due);
    let offset = generator.rng.u8(..2);
    generator.step(
        process,
        format!(
            "{restarted}[1 + ($seen % 2)] := TRUE; await {awaited}[1 + (($seen + {offset}) % 2)];"
        ),
    );
}
