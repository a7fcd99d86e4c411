//! Conversion of a model's values inside the runtime's own structures, such as the state of a CRDT or a Paxos acceptor.
//!
//! The input is the encoded structure and its [`Layout`]. The output is the same bytes, with each embedded value
//! re-encoded.

use std::collections::BTreeSet;
use std::io;

use super::{Converter, KEY, PAYLOAD};
use crate::base::encoding::{decode_prefix, encode_into};
use crate::wal::entry::{frame, take_framed};

/// A description of how one of the runtime's own structures, such as a CRDT's state, is encoded. Such a structure
/// embeds values whose types come from the MPCal model. If those types change, the layout is used to find the values
/// and convert them.
#[derive(Clone, Copy, Debug)]
#[allow(unnameable_types, reason = "only hidden methods mention it")]
pub enum Layout {
    /// An embedded value of the resource's main data type (its payload), such as a variable's value or a set's element.
    Payload,
    /// An embedded value of the type by which the resource indexes its data.
    Key,
    /// An unsigned integer or a boolean that belongs to the runtime's structure. It is copied without conversion.
    Number,
    /// A string or a byte string.
    Bytes,
    /// A struct or tuple. The slice gives the layout of each field, in encoding order.
    Fields(&'static [Layout]),
    /// An `Option` whose content has the given layout.
    Optional(&'static Layout),
    /// A map with the given key and value layouts. A set is described as a map whose values have no fields.
    Map(&'static Layout, &'static Layout),
    /// All remaining bytes of the structure. They contain no value with a type from the MPCal model, so they need no
    /// conversion.
    Rest,
}

impl Converter<'_> {
    /// Converts one of the runtime's stored structures, such as a CRDT's state, to the model's current types. `layout`
    /// says where values of those types are embedded in `bytes`. These values are re-encoded, and the rest is copied.
    pub(crate) fn structure(&self, layout: Layout, mut bytes: &[u8]) -> io::Result<Vec<u8>> {
        let mut out = Vec::new();
        self.copy(layout, &mut bytes, &mut out)?;
        bytes
            .is_empty()
            .then_some(out)
            .ok_or_else(|| self.corrupt(PAYLOAD))
    }

    fn copy(&self, layout: Layout, bytes: &mut &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        match layout {
            Layout::Payload => out.extend(self.take(PAYLOAD, bytes, None)?),
            Layout::Key => out.extend(self.take(KEY, bytes, None)?),
            Layout::Number => _ = self.copy_number(bytes, out)?,
            Layout::Bytes => frame(
                out,
                take_framed(bytes).ok_or_else(|| self.corrupt(PAYLOAD))?,
            ),
            Layout::Fields(fields) => fields
                .iter()
                .try_for_each(|field| self.copy(*field, bytes, out))?,
            Layout::Optional(inner) => {
                if self.copy_number(bytes, out)? != 0 {
                    self.copy(*inner, bytes, out)?;
                }
            }
            Layout::Map(key, value) => {
                let mut keys = BTreeSet::new();
                for _ in 0..self.copy_number(bytes, out)? {
                    let start = out.len();
                    self.copy(*key, bytes, out)?;
                    if !keys.insert(out[start..].to_vec()) {
                        return Err(self.describe(
                            PAYLOAD,
                            "two elements or keys become equal",
                            "keep them distinct",
                        ));
                    }
                    self.copy(*value, bytes, out)?;
                }
            }
            Layout::Rest => out.extend(std::mem::take(bytes)),
        }
        Ok(())
    }

    fn copy_number(&self, bytes: &mut &[u8], out: &mut Vec<u8>) -> io::Result<u64> {
        let (number, rest) = decode_prefix::<u64>(bytes).ok_or_else(|| self.corrupt(PAYLOAD))?;
        *bytes = rest;
        encode_into(out, &number);
        Ok(number)
    }
}
