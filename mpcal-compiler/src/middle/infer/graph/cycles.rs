//! The limits on types: one that contains itself, as after `t := {t}`, or that is huge gets a dynamic part.

use std::collections::HashMap;

use super::{Graph, Kind, MemberId, Pin};
use crate::middle::infer::solve::TypeId;

const MAX_DEPTH: usize = 24;

/// The maximum number of names in a Rust type. Each nesting of `<<x, x>>` doubles that number.
const MAX_SIZE: usize = 2_000;

#[derive(Clone, Copy, Default)]
struct Extent {
    depth: usize,
    size: usize,
}

/// The results of a depth-first search so far.
#[derive(Default)]
struct Extents {
    /// The extent of each node, or `None` for the nodes on the current path.
    of_nodes: HashMap<TypeId, Option<Extent>>,
    /// The extent of the nodes that hold only one kind of record. Many nodes may share a record with many fields.
    of_records: HashMap<MemberId, Extent>,
}

impl Graph {
    /// Makes a node of each cycle dynamic. Returns `true` if there was any.
    pub(super) fn break_cycles(&mut self) -> bool {
        self.has_changed = false;
        let mut extents = Extents::default();
        for id in (0..self.nodes.len()).map(TypeId) {
            self.measure(self.find(id), &mut extents);
        }
        self.has_changed
    }

    /// Measures a node by depth-first search.
    fn measure(&mut self, id: TypeId, extents: &mut Extents) -> Extent {
        if let Some(known) = extents.of_nodes.get(&id) {
            return known.unwrap_or_else(|| self.cut(id));
        }

        let node = self.node(id);
        let is_plain = node.members.len() == 1 && !node.is_dynamic;
        let mut record = self.get(id, Kind::Record).filter(|_| is_plain);
        if let Some(&extent) = record.and_then(|record| extents.of_records.get(&record)) {
            extents.of_nodes.insert(id, Some(extent));
            return extent;
        }

        extents.of_nodes.insert(id, None);
        let mut extent = Extent { depth: 1, size: 1 };
        for component in self.components(id) {
            // A node on the current path will have another extent once it is measured.
            record.take_if(|_| matches!(extents.of_nodes.get(&component), Some(None)));

            let inner = self.measure(component, extents);
            extent.depth = extent.depth.max(inner.depth + 1);
            extent.size += inner.size;
        }

        // A record has a name, which hides its fields.
        if self.has(id, Kind::Record) && !self.has(id, Kind::Function) {
            extent.size = 1;
        }
        if extent.depth > MAX_DEPTH || extent.size > MAX_SIZE {
            extent = self.cut(id);
        } else if let Some(record) = record {
            extents.of_records.insert(record, extent);
        }
        extents.of_nodes.insert(id, Some(extent));
        extent
    }

    fn cut(&mut self, id: TypeId) -> Extent {
        self.nodes[id.0].pin = Pin::None;
        self.make_dynamic(id);
        Extent::default()
    }
}
