//! The successors of one process in one state: the form in which an engine returns them, and the packed form in which
//! the memo table stores them.

use crate::collections::SharedList;
use crate::model::deltas::DeltaTable;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Failure, StateVector};

/// All transitions that one process can take from one state. They are found by running the process's next critical
/// section once for each combination of nondeterministic choices.
#[derive(Debug)]
pub(crate) struct Outcomes {
    pub(crate) transitions: Vec<StateDelta>,
    /// The error, such as a failed assertion, that occurred while the critical section's nondeterministic choices were
    /// tried. No further choices are tried after an error, so `transitions` holds only those found before it.
    pub(crate) failure: Option<Failure>,
    /// `true` if the process has terminated.
    pub(crate) is_done: bool,
}

/// One transition of a process, as a change to the state vector.
#[derive(Debug)]
pub(crate) struct StateDelta {
    /// The elements of the state vector that the transition changes, as pairs `[index, id of the new value]`. A change
    /// to the process's own local state is listed here too.
    pub(crate) changes: Vec<[u32; 2]>,
    /// The amount that this transition adds to the state's fingerprint.
    fingerprint_delta: Fingerprint,
}

impl StateDelta {
    /// Creates the delta for a step from `state`. Each element of `changes` is an index into `state` and the new value
    /// id at that index. An element is dropped if `state` already has that id there.
    pub(crate) fn new(state: &StateVector, mut changes: Vec<[u32; 2]>) -> Self {
        changes.retain(|[at, value]| state[*at as usize] != *value);
        Self {
            fingerprint_delta: Fingerprint::of_changes(state, &changes),
            changes,
        }
    }
}

/// A 32-bit handle to the cached result of running a critical section, its [`Outcomes`]. Each transition of the result
/// is stored in a separate table, under a *delta id*. The handle has one of two forms:
///
/// * Inline, the common form: the transitions have consecutive delta ids. The high bits hold the first id, and the low
///   [`COUNT_BITS`] bits hold the number of transitions plus 1.
/// * Overflow: the low bits are 0, and the high bits hold an index into the [`OverflowList`] plus 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SuccessorsId(pub(super) u32);

/// The width of the count field, which occupies the low bits of a [`SuccessorsId`].
///
/// The field holds the number of transitions plus 1, so five bits allow up to 30 transitions. A longer list goes to the
/// overflow list.
const COUNT_BITS: u32 = 5;
const COUNT: u32 = (1 << COUNT_BITS) - 1;

impl SuccessorsId {
    /// The value that a lookup returns if the successors are not cached. It is the smallest `SuccessorsId`, so taking
    /// the maximum of several lookups selects a hit if there is one.
    pub(super) const MISSING: Self = Self(0);
    /// The cached result for a process that is blocked: it cannot take a step, but has not terminated.
    const BLOCKED: Self = Self(1);
    /// The cached result for a process that has terminated and so has no transitions.
    ///
    /// A blocked process (`BLOCKED`) has no transitions either. The two are told apart by the high bits, which
    /// otherwise identify the first transition: they hold 1 here and 0 in `BLOCKED`.
    pub(super) const ENDED: Self = Self(1 << COUNT_BITS | 1);

    /// Decodes a handle that directly encodes a range of transitions. Returns the id of the first transition in the
    /// delta table, and the number of transitions.
    ///
    /// Returns `None` if the handle stands for a cache miss, or if it points into the overflow list.
    #[inline(always)]
    pub(super) fn inline_range(self) -> Option<(u32, u32)> {
        Some((self.0 >> COUNT_BITS, (self.0 & COUNT).checked_sub(1)?))
    }
}

/// The result of trying to run one process from a state, apart from the transitions that this produces.
///
/// It is `Ok(true)` if the process has terminated, `Ok(false)` if it has not, and `Err` if its critical section failed.
pub(crate) type ProcessStatus = Result<bool, Failure>;

/// Storage for the cached results of critical sections that cannot be encoded in a 32-bit [`SuccessorsId`], such as
/// failures. Each element holds the ids of the result's transitions, and says if the process has terminated or failed.
#[derive(Default)]
pub(super) struct OverflowList(SharedList<(Vec<u32>, ProcessStatus)>);

impl OverflowList {
    /// Stores the result of running a critical section, and returns a 32-bit handle to it for use in the cache.
    ///
    /// The result's transitions are stored in `deltas`, which gives each one an id. Usually the handle itself can
    /// encode these ids. Otherwise they are appended to this overflow list, and the handle holds their index in the
    /// list.
    pub(super) fn push(
        &self,
        Outcomes {
            transitions,
            failure,
            is_done,
        }: Outcomes,
        deltas: &mut DeltaTable,
    ) -> SuccessorsId {
        let numbers: Vec<_> = transitions
            .iter()
            .map(|way| deltas.push(&way.changes, way.fingerprint_delta))
            .collect();
        match (&numbers[..], failure.map_or(Ok(is_done), Err)) {
            ([], Ok(false)) => SuccessorsId::BLOCKED,
            ([], Ok(true)) => SuccessorsId::ENDED,
            ([first, ..], Ok(false)) if fits_inline(&numbers) => {
                SuccessorsId(first << COUNT_BITS | (numbers.len() as u32 + 1))
            }
            (_, end) => {
                let place = self.0.push((numbers, end)) + 1;
                SuccessorsId(
                    u32::try_from(place << COUNT_BITS)
                        .expect("the memo table is reset long before its ids run out"),
                )
            }
        }
    }

    /// Decodes the handle `successors` into the cached result of a critical section. Returns the ids of the transitions
    /// in the delta table, and whether the process has terminated or failed.
    ///
    /// `successors` must not be [`SuccessorsId::MISSING`].
    #[inline]
    pub(super) fn get(
        &self,
        successors: SuccessorsId,
    ) -> (impl Iterator<Item = u32> + '_, ProcessStatus) {
        let (usual, others, end) = match successors.inline_range() {
            Some((first, count)) => (
                first..first + count,
                &[][..],
                Ok(successors == SuccessorsId::ENDED),
            ),
            None => {
                let (numbers, end) = &self.0[(successors.0 >> COUNT_BITS) as usize - 1];
                (0..0, &numbers[..], end.clone())
            }
        };
        (usual.chain(others.iter().copied()), end)
    }
}

/// Returns `true` if a list of transition ids can be encoded directly in a 32-bit [`SuccessorsId`]. This requires 1 to
/// 30 consecutive ids, the first of which fits in 27 bits.
fn fits_inline(effects: &[u32]) -> bool {
    effects.len() < COUNT as usize
        && effects
            .first()
            .is_some_and(|first| first.leading_zeros() >= COUNT_BITS)
        && effects.windows(2).all(|pair| pair[0] + 1 == pair[1])
}
