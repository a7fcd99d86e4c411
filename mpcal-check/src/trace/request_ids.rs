//! The search for a repeated `requestId`.
//!
//! A logged request keeps its real id in place of the model's counter. The counter never repeats, so neither may the ids.

use std::collections::HashMap;

use super::contradiction::Contradiction;
use super::logs::Logs;
use super::schedule::Event;
use crate::engine::interpreted::Interpreted;

/// Returns a step that reads the id of an earlier request.
pub(super) fn find_repeated(model: &Interpreted, logs: &Logs<'_>) -> Option<Contradiction> {
    let program = model.program();
    for n in (0..logs.steps.len()).filter(|n| program.numbers_requests(model.process(*n))) {
        let mut first_reads = HashMap::new();

        // A client may repeat a request whose step a crash has undone.
        for (at, step) in logs
            .of(n)
            .iter()
            .enumerate()
            .filter(|(at, _)| !logs.may_be_undone(n, *at))
        {
            for access in step.accesses() {
                let Some(id) = program.unique_request_id(model.process(n), &access) else {
                    continue;
                };
                if let Some(first) =
                    first_reads.insert((access.parameter.clone(), access.index.clone(), id), at + 1)
                {
                    let why = format!(
                        "{access} was recorded, but step {first} has read the same requestId, and the model's ids are \
                         distinct"
                    );
                    return Some(Contradiction {
                        step: Event::new(n, at),
                        why,
                        has_location: true,
                    });
                }
            }
        }
    }
    None
}
