//! Fingerprints that depend on the values in a state instead of on their ids, and so are the same in every process.

use crate::model::fingerprint::Fingerprint;
use crate::model::system::StateVector;

/// One thread's cache of the hash of each value in each component. The ids of a component must be consecutive.
#[derive(Default)]
pub(crate) struct ComponentHashes(Vec<Vec<Fingerprint>>);

impl ComponentHashes {
    /// Returns the hash of the value `id` in `component`, which `hash` computes on first use.
    #[inline]
    pub(crate) fn get(
        &mut self,
        component: usize,
        id: u32,
        hash: impl Fn(usize, u32) -> Fingerprint,
    ) -> Fingerprint {
        match self
            .0
            .get(component)
            .and_then(|known| known.get(id as usize))
        {
            Some(known) if *known != Fingerprint::default() => *known,
            _ => self.insert(component, id as usize, hash(component, id)),
        }
    }

    #[cold]
    fn insert(&mut self, component: usize, id: usize, hash: Fingerprint) -> Fingerprint {
        self.0
            .resize_with(self.0.len().max(component + 1), Vec::new);
        let known = &mut self.0[component];
        known.resize(known.len().max(id + 1), Fingerprint::default());
        known[id] = hash;
        hash
    }

    /// Returns the sum of the hashes of the components of `state`.
    #[inline]
    pub(crate) fn fingerprint(
        &mut self,
        state: &StateVector,
        hash: impl Fn(usize, u32) -> Fingerprint,
    ) -> Fingerprint {
        state
            .iter()
            .enumerate()
            .fold(Fingerprint::default(), |sum, (at, id)| {
                sum.changed(self.get(at, *id, &hash))
            })
    }
}
