//! The limits on types: one that contains itself, as after `t := {t}`, or that is huge gets a dynamic part.

use std::collections::HashMap;

use super::{Graph, Kind, Pin};
use crate::middle::infer::solve::TypeId;

const MAX_DEPTH: usize = 24;

/// The maximum number of names in a Rust type. Each nesting of `<<x, x>>` doubles that number.
const MAX_SIZE: usize = 2_000;

#[derive(Clone, Copy, Default)]
struct Extent {
    depth: usize,
    size: usize,
}

impl Graph {
    /// Makes a node of each cycle dynamic. Returns `true` if there was any.
    pub(super) fn break_cycles(&mut self) -> bool {
        self.has_changed = false;
        let mut extents = HashMap::new();
        for id in (0..self.nodes.len()).map(TypeId) {
            self.measure(self.find(id), &mut extents);
        }
        self.has_changed
    }

    /// Measures a node by depth-first search. `extents` has `None` for the nodes on the current path.
    fn measure(&mut self, id: TypeId, extents: &mut HashMap<TypeId, Option<Extent>>) -> Extent {
        if let Some(known) = extents.get(&id) {
            return known.unwrap_or_else(|| self.cut(id));
        }

        extents.insert(id, None);
        let mut extent = Extent { depth: 1, size: 1 };
        for component in self.components(id) {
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
        }
        extents.insert(id, Some(extent));
        extent
    }

    fn cut(&mut self, id: TypeId) -> Extent {
        self.nodes[id.0].pin = Pin::None;
        self.make_dynamic(id);
        Extent::default()
    }
}
