//! A vector whose older elements spill to disk. It serves as the stack or the queue of a search of a large graph.

use std::io;
use std::sync::Arc;

use crate::store::blob::{Blob, BlobStore};

/// The number of elements that are stored and loaded together.
const CHUNK: usize = 1 << 12;

/// A vector of records with `N` numbers each. Access is fast at the end, and in sequence.
pub(crate) struct SpillVec<const N: usize> {
    store: Arc<BlobStore>,
    chunks: Vec<Blob>,
    /// The elements after `chunks`. There can be two chunks of them, so that a stack whose height oscillates does not
    /// store and load the same chunk over and over.
    tail: Vec<[u32; N]>,
    /// The index and the elements of the chunk that [`get`](Self::get) has read last.
    window: Option<(usize, Vec<[u32; N]>)>,
}

fn load<const N: usize>(chunk: &Blob) -> io::Result<Vec<[u32; N]>> {
    let mut elements = vec![[0; N]; CHUNK];
    bytemuck::cast_slice_mut(elements.as_flattened_mut()).copy_from_slice(&chunk.read()?);
    Ok(elements)
}

impl<const N: usize> SpillVec<N> {
    pub(crate) fn new(store: &Arc<BlobStore>) -> Self {
        Self {
            store: store.clone(),
            chunks: Vec::new(),
            tail: Vec::new(),
            window: None,
        }
    }

    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.chunks.len() * CHUNK + self.tail.len()
    }

    #[inline]
    pub(crate) fn push(&mut self, element: [u32; N]) -> io::Result<()> {
        if self.tail.len() == 2 * CHUNK {
            self.chunks.push(
                self.store
                    .put(bytemuck::cast_slice(self.tail[..CHUNK].as_flattened()))?,
            );
            self.tail.drain(..CHUNK);
        }
        self.tail.push(element);
        Ok(())
    }

    #[inline]
    pub(crate) fn pop(&mut self) -> io::Result<Option<[u32; N]>> {
        if self.tail.is_empty() {
            let Some(last) = self.chunks.pop() else {
                return Ok(None);
            };
            (self.tail, self.window) = (load(&last)?, None);
        }
        Ok(self.tail.pop())
    }

    #[inline]
    pub(crate) fn get(&mut self, index: usize) -> io::Result<Option<[u32; N]>> {
        let wanted = index / CHUNK;
        let Some(chunk) = self.chunks.get(wanted) else {
            return Ok(self.tail.get(index - self.chunks.len() * CHUNK).copied());
        };
        match &mut self.window {
            Some((at, elements)) if *at == wanted => Ok(Some(elements[index % CHUNK])),
            window => Ok(Some(window.insert((wanted, load(chunk)?)).1[index % CHUNK])),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spilled_vector_behaves_like_a_vector() {
        let directory = tempfile::tempdir().unwrap();
        let store = BlobStore::new(8 * CHUNK as u64, directory.path());
        let mut spilled = SpillVec::new(&store);
        let mut plain = Vec::new();
        let mut random = fastrand::Rng::with_seed(1);
        for round in 0..20 {
            for n in 0..random.u32(..4 * CHUNK as u32) {
                spilled.push([round, n]).unwrap();
                plain.push([round, n]);
            }
            for index in [0, random.usize(..=plain.len()), plain.len()] {
                assert_eq!(spilled.get(index).unwrap(), plain.get(index).copied());
            }
            (0..random.usize(..3 * CHUNK))
                .for_each(|_| assert_eq!(spilled.pop().unwrap(), plain.pop()));
            assert!(spilled.len() == plain.len() && store.bytes() <= 8 * CHUNK as u64);
        }
        drop(spilled);
        assert_eq!(store.bytes(), 0);
    }
}
