//! The pages of the behaviour graph, and their encoding as [columns](Column) of bit-packed numbers.
//!
//! | blob | contents |
//! | --- | --- |
//! | `keys` | the fingerprint of each state |
//! | `rows` | a column with the end of each group of states, then the groups, each delta-encoded like a frontier |
//! | `pending` | columns with the end of each state's edges and with each edge's label, then each target's fingerprint |
//! | `edges` | the same two columns, then one with each target's index |
//! | `successors` | columns with the end of each edge's changes, with their components and with their values |

use std::io;
use std::ops::Range;

use super::Storage;
use crate::collections::packed::Column;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::StateVector;
use crate::store::blob::Blob;
use crate::store::frontier::PackedStates;

/// The number of state indices that belong to a page.
pub(crate) const PAGE: usize = 256;
/// The number of states that are decoded together.
pub(super) const GROUP: usize = 16;

/// The flag of a state whose successors are known. A state that a constraint excludes lacks it.
pub(crate) const EXPANDED: u8 = 1;
/// The flag of an initial state.
pub(crate) const INITIAL: u8 = 2;
/// The flag of a state in which stuttering forever is known to be fair.
pub(crate) const MAY_STUTTER: u8 = 4;
/// The flag of a state in which stuttering forever is known to be unfair.
pub(crate) const MUST_MOVE: u8 = 8;

/// The 96 bits of a state's fingerprint, most significant first.
pub(crate) type Key = [u32; 3];

#[inline(always)]
pub(crate) fn key_of(fingerprint: Fingerprint) -> Key {
    let bits = fingerprint.bits();
    [
        (bits >> 96) as u32,
        (bits >> 64) as u32,
        (bits >> 32) as u32,
    ]
}

/// Decodes a list of fingerprints.
pub(super) fn keys(bytes: &[u8]) -> Vec<Key> {
    let mut keys = vec![Key::default(); bytes.len() / size_of::<Key>()];
    let out: &mut [u8] = bytemuck::cast_slice_mut(keys.as_flattened_mut());
    out.copy_from_slice(&bytes[..out.len()]);
    keys
}

pub(super) fn corrupt() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "a page of the graph for liveness checking is corrupt",
    )
}

/// Returns the first `N` columns in `bytes`.
#[inline(always)]
pub(super) fn columns<const N: usize>(bytes: &[u8]) -> io::Result<[Column; N]> {
    let mut all = [Column::at(bytes, 0).ok_or_else(corrupt)?; N];
    for at in 1..N {
        all[at] = Column::at(bytes, all[at - 1].end()).ok_or_else(corrupt)?;
    }
    Ok(all)
}

/// Decodes the `group` with this index from the blob `rows` of a page with `len` states.
pub(super) fn unpack_group(
    rows: &[u8],
    len: usize,
    group: usize,
    width: usize,
    out: &mut Vec<u32>,
) -> io::Result<()> {
    let [ends] = columns(rows)?;
    let Range { start, end } = (group < ends.len() as usize)
        .then(|| ends.range(rows, group as u32))
        .ok_or_else(corrupt)?;
    let bytes = rows[ends.end()..]
        .get(start as usize..end as usize)
        .ok_or_else(corrupt)?
        .to_vec();
    PackedStates {
        states: GROUP.min(len - group * GROUP),
        bytes,
    }
    .unpack(width, out)
    .ok_or_else(corrupt)
}

/// Up to [`PAGE`] states with their outgoing edges.
pub(crate) struct Page {
    pub(super) len: u32,
    pub(super) edge_count: u32,
    pub(super) keys: Blob,
    pub(super) rows: Blob,
    /// The exact successors, or an empty blob if the graph does not keep them.
    pub(super) successors: Blob,
    /// The edges with the fingerprints of their targets, until all targets have an index.
    pub(super) pending: Option<Blob>,
    /// The linked edges. They are provisional while there are `pending` ones.
    pub(super) edges: Option<Blob>,
}

/// An edge of an [`OpenPage`].
pub(crate) struct OpenEdge {
    pub(crate) target: Key,
    pub(crate) label: u32,
    /// The changes that lead to the exact successor, as a range of [`OpenPage::changes`].
    pub(crate) changes: Range<usize>,
}

/// A page that is being filled.
#[derive(Default)]
pub(crate) struct OpenPage {
    flags: Vec<u8>,
    keys: Vec<Key>,
    rows: Vec<u32>,
    /// For each state, the end of its outgoing edges in `edges`.
    ends: Vec<u32>,
    pub(crate) edges: Vec<OpenEdge>,
    pub(crate) changes: Vec<[u32; 2]>,
}

impl OpenPage {
    /// Returns the number of states.
    pub(crate) fn len(&self) -> usize {
        self.flags.len()
    }

    /// Returns the index of the first edge of the state that is added next.
    #[inline]
    pub(crate) fn next_edge(&self) -> usize {
        self.ends.last().map_or(0, |end| *end as usize)
    }

    /// Adds a state, whose edges are those from [`next_edge`](Self::next_edge) on.
    #[inline]
    pub(crate) fn push(&mut self, key: Key, row: &StateVector, flags: u8) {
        self.flags.push(flags);
        self.keys.push(key);
        self.rows.extend_from_slice(row);
        self.ends.push(self.edges.len() as u32);
    }

    /// Encodes the page and empties it. Returns the flags of its states, and the page.
    pub(crate) fn close(&mut self, storage: &Storage) -> io::Result<(Vec<u8>, Page)> {
        let mut pending = Vec::with_capacity(self.edges.len() * 14 + 1024);
        Column::write(self.ends.iter().copied(), &mut pending);
        Column::write(self.edges.iter().map(|edge| edge.label), &mut pending);
        self.edges
            .iter()
            .for_each(|edge| pending.extend_from_slice(bytemuck::cast_slice(&edge.target)));
        let page = Page {
            len: self.len() as u32,
            edge_count: self.edges.len() as u32,
            keys: storage
                .states
                .put(bytemuck::cast_slice(self.keys.as_flattened()))?,
            rows: storage.states.put(&self.packed_rows(storage.width))?,
            successors: storage.states.put(&if storage.keeps_successors {
                self.successors()
            } else {
                Vec::new()
            })?,
            pending: Some(storage.pending.put(&pending)?),
            edges: None,
        };
        self.keys.clear();
        self.rows.clear();
        self.ends.clear();
        self.edges.clear();
        self.changes.clear();
        Ok((std::mem::take(&mut self.flags), page))
    }

    fn packed_rows(&self, width: usize) -> Vec<u8> {
        let mut padded = vec![0; width];
        let mut groups = Vec::new();
        let mut ends = Vec::new();
        let mut out = Vec::new();
        for group in self.rows.chunks(GROUP * width) {
            padded.truncate(width);
            padded.extend_from_slice(group);
            groups.append(&mut PackedStates::new(&padded, width).bytes);
            ends.push(groups.len() as u32);
        }
        Column::write(ends.into_iter(), &mut out);
        out.append(&mut groups);
        out
    }

    fn successors(&self) -> Vec<u8> {
        let mut changes = Vec::new();
        let mut ends = Vec::new();
        let mut out = Vec::new();
        for edge in &self.edges {
            changes.extend_from_slice(&self.changes[edge.changes.clone()]);
            ends.push(changes.len() as u32);
        }
        Column::write(ends.into_iter(), &mut out);
        (0..2).for_each(|half| Column::write(changes.iter().map(|change| change[half]), &mut out));
        out
    }
}
