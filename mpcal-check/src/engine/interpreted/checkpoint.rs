//! Saves and restores the interned values of an interpreted model. The states in a checkpoint hold only the ids of
//! values, so the checkpoint must also store the value for each id.

use mpcal_values::Value;

use super::ModelContext;
use crate::model::fingerprint::{checksum, Fingerprint};

/// The interned values as a checkpoint stores them. The elements are:
///
/// 1. A hash of the model.
/// 2. For each state component, the interpreter's values in the order of their ids.
/// 3. A hash of the generated code's text, and the generated code's interned values. This element is `None` if the
///    search uses only the interpreter.
type SavedInterners = (u128, Vec<Vec<Value>>, Option<(u64, Vec<Vec<u8>>)>);

/// Serializes the tables that map ids to values, for a checkpoint. The states in a checkpoint hold only ids, so they
/// cannot be decoded without these tables. Returns `None` if serialization fails.
pub(super) fn save(shared: &ModelContext) -> Option<Vec<u8>> {
    let globals = shared
        .globals
        .iter()
        .map(|values| values.all().cloned().collect());
    let processes = shared
        .processes
        .iter()
        .map(|states| states.all().map(|process| process.to_value()).collect());
    let typed = match &shared.code {
        Some(code) => Some((
            checksum(code.text.as_bytes()),
            (code.machine)().ok()?.save()?,
        )),
        None => None,
    };
    let saved: SavedInterners = (model(shared), globals.chain(processes).collect(), typed);
    postcard::to_allocvec(&saved).ok()
}

/// Reloads the tables that map ids to values from `saved`, so that the states in a checkpoint can be decoded.
/// Returns the bytes that follow the tables.
///
/// Fails if the tables belong to another model, or if a value does not get the same id as when it was saved.
///
/// Also fails if a saved state uses an id that the tables lack. For that check, `greatest[i]` is the largest id that
/// any unexplored state has at index `i` of its state vector.
pub(super) fn restore<'s>(
    shared: &ModelContext,
    saved: &'s [u8],
    greatest: &[u32],
) -> Result<&'s [u8], String> {
    let mismatch = || "the checkpoint belongs to another model or another configuration".to_owned();
    let ((model_hash, values, typed), rest): (SavedInterners, _) =
        postcard::take_from_bytes(saved).map_err(|_| mismatch())?;
    let globals = &shared.globals;
    let processes = &shared.processes;
    if model_hash != model(shared) || values.len() != globals.len() + processes.len() {
        return Err(mismatch());
    }
    for (at, values) in values.iter().enumerate() {
        for (expected, value) in (0..).zip(values) {
            let number = match at.checked_sub(globals.len()) {
                None => Some(globals[at].number(value)),
                Some(n) => shared.first[n]
                    .decode_state(value)
                    .map(|process| processes[n].number(&process)),
            };
            if number != Some(expected) {
                return Err(mismatch());
            }
        }
    }
    let counts = match (&shared.code, typed) {
        (None, None) => values.iter().map(Vec::len).collect(),
        (Some(code), Some((text, _))) if text != checksum(code.text.as_bytes()) => {
            return Err(
                "the checkpoint was written by different generated code: start a new search"
                    .to_owned(),
            )
        }
        (Some(code), Some((_, typed))) => (code.machine)()
            .ok()
            .and_then(|machine| machine.restore(&typed))
            .ok_or_else(mismatch)?,
        (None, Some(_)) => return Err(
            "the checkpoint was written by a search of the compiled code: resume with `--compiled`"
                .to_owned(),
        ),
        (Some(_), None) => {
            return Err(
                "the checkpoint was written by the interpreter: resume without `--compiled`"
                    .to_owned(),
            )
        }
    };
    match counts
        .iter()
        .zip(greatest)
        .all(|(count, number)| (*number as usize) < *count)
    {
        true => Ok(rest),
        false => Err(mismatch()),
    }
}

/// Returns a hash that identifies the model, so that a search cannot resume from the checkpoint of a different model.
/// The hash covers the source text of the model, of the modules that it extends and of its TLC configuration.
pub(super) fn model(shared: &ModelContext) -> u128 {
    Fingerprint::of_value(
        &shared
            .sources
            .files()
            .map(|file| &file.text[..])
            .collect::<Vec<_>>(),
    )
    .bits()
}
