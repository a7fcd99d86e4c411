//! *Outlines*: hashes of values that ignore the identities of [actors](crate::sampling::ACTOR_COUNT).
//!
//! A store whose values stay on its thread needs no shared ids, so the link of each collection caches its outline. The
//! link also has the collection's depth, and its presence shows that the collection can be part of a state.

use super::shared::check_elements;
use super::{Kind, MAX_DEPTH, Store, Symbolic, Unstorable, ValueId};
use crate::sampling::combine;

/// The low bits of a link, which hold the depth.
const DEPTH_MASK: u32 = (1 << 15) - 1;

impl Store {
    /// Returns the outline of a forced value, or the reason why the value cannot be part of a state.
    #[inline]
    pub(crate) fn outline(
        &mut self,
        value: ValueId,
        actors: &[ValueId],
    ) -> Result<u32, Unstorable> {
        self.outline_within(value, actors, MAX_DEPTH)
    }

    #[inline]
    fn outline_within(
        &mut self,
        value: ValueId,
        actors: &[ValueId],
        room: usize,
    ) -> Result<u32, Unstorable> {
        match value.kind() {
            Kind::Model | Kind::String if actors.contains(&value) => Ok(0),
            _ if value.is_immediate() => {
                Ok(value.0.wrapping_add(1).wrapping_mul(0x9e37_79b1) & !DEPTH_MASK)
            }
            Kind::Set | Kind::Function if self.heap.link(value) != ValueId::NONE => {
                Ok(self.heap.link(value).0)
            }
            _ => self.new_outline(value, actors, room),
        }
    }

    fn new_outline(
        &mut self,
        value: ValueId,
        actors: &[ValueId],
        room: usize,
    ) -> Result<u32, Unstorable> {
        let room = room.checked_sub(1).ok_or(Unstorable::TooDeep)?;
        if self.form(value) == Some(Symbolic::Unsplit) {
            return self.outline_within(self.item(value, 1), actors, room);
        }
        if value.is_lazy() {
            return Err(Unstorable::Symbolic(value));
        }
        if !value.is_collection() {
            return Ok(0);
        }
        check_elements(self, value)?;

        // A sum does not depend on the order of the entries, which renaming the actors would change.
        let mut sum = 0_u64;
        let mut depth = 0;
        for at in 0..self.len(value) {
            let item = self.outline_within(self.item(value, at), actors, room)?;
            let key = match value.is_function() {
                true => self.outline_within(self.key(self.shape(value), at), actors, room)?,
                false => 0,
            };
            sum = sum.wrapping_add(combine(key.into(), item.into()));
            depth = depth.max(item & DEPTH_MASK).max(key & DEPTH_MASK);
        }
        if depth as usize >= MAX_DEPTH {
            return Err(Unstorable::TooDeep);
        }

        let outline = sum as u32 & !DEPTH_MASK | (depth + 1);
        self.heap.set_link(value, ValueId(outline));
        Ok(outline)
    }
}
