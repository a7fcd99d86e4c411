//! [`Probes`], which record whether a search has ever exercised a branch of an action or an implication of an invariant.
//!
//! A probe is one flag that all threads share, and that is only ever set. A memoized result was first computed by code
//! that has set its flags, so memo tables hide nothing. All compiled copies of one piece of source text share a flag.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::spec::Location;

/// The event for which a probe waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ProbeKind {
    /// A disjunct of an action, or an arm of its `IF` or `CASE`, is satisfied.
    Branch,
    /// The left side of an implication in an invariant is true.
    Antecedent,
}

/// A probe whose event has not occurred.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unreached {
    /// The event that has not occurred.
    pub kind: ProbeKind,
    /// The branch, or the left side of the implication.
    pub location: Location,
    /// The name of the enclosing action or invariant.
    pub owner: Arc<str>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Flag(Arc<AtomicBool>);

impl Flag {
    #[inline(always)]
    pub(crate) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Sets the flag. Only the first call writes, so that threads do not contend for the cache line.
    #[inline(always)]
    pub(crate) fn set(&self) {
        if !self.is_set() {
            self.0.store(true, Ordering::Relaxed);
        }
    }
}

/// The flags of which one must be set for a probe to be worth reporting, or `None` if it always is.
pub(crate) type Context = Option<Arc<[Flag]>>;

#[derive(Clone, Debug, Default)]
struct Probe {
    flag: Flag,
    /// The places where the probe may be reported, each with the name of its owner.
    uses: Vec<(Arc<str>, Context)>,
}

/// The probes of compiled code. A clone shares its flags with the original.
#[derive(Clone, Debug, Default)]
pub struct Probes(BTreeMap<(ProbeKind, Location), Probe>);

impl Probes {
    /// Returns the flag of a probe, which is added if it is new.
    pub(crate) fn add(&mut self, kind: ProbeKind, location: Location) -> Flag {
        self.0.entry((kind, location)).or_default().flag.clone()
    }

    pub(crate) fn get(&self, kind: ProbeKind, location: Location) -> Option<Flag> {
        self.0
            .get(&(kind, location))
            .map(|probe| probe.flag.clone())
    }

    /// Makes [`unreached`](Self::unreached) list a probe, provided that one of the flags in `context` is set.
    pub(crate) fn report(
        &mut self,
        kind: ProbeKind,
        at: Location,
        owner: &Arc<str>,
        context: Context,
    ) {
        self.0
            .entry((kind, at))
            .or_default()
            .uses
            .push((owner.clone(), context));
    }

    /// Returns the probes whose events have not occurred, except those inside other code that was never exercised.
    #[must_use]
    pub fn unreached(&self) -> Vec<Unreached> {
        let unreached = |((kind, location), probe): (&(ProbeKind, Location), &Probe)| {
            let is_live = |flags: &Arc<[Flag]>| flags.iter().any(Flag::is_set);
            let (owner, _) = probe
                .uses
                .iter()
                .find(|(_, context)| context.as_ref().is_none_or(is_live))?;
            Some(Unreached {
                kind: *kind,
                location: *location,
                owner: owner.clone(),
            })
        };
        self.0
            .iter()
            .filter(|(_, probe)| !probe.flag.is_set())
            .filter_map(unreached)
            .collect()
    }

    /// Returns the locations of the branches that have been taken.
    pub fn taken_branches(&self) -> impl Iterator<Item = Location> + '_ {
        self.0
            .iter()
            .filter(|((kind, _), probe)| *kind == ProbeKind::Branch && probe.flag.is_set())
            .map(|((_, location), _)| *location)
    }

    /// Returns the flags, for a checkpoint.
    #[must_use]
    pub fn save(&self) -> Vec<bool> {
        self.0.values().map(|probe| probe.flag.is_set()).collect()
    }

    /// Sets the flags that are set in `saved`. Returns `false` if `saved` belongs to other probes.
    #[must_use]
    pub fn restore(&self, saved: &[bool]) -> bool {
        let fits = saved.len() == self.0.len();
        self.0
            .values()
            .zip(saved)
            .filter(|(_, is_set)| fits && **is_set)
            .for_each(|(probe, _)| probe.flag.set());
        fits
    }
}
