//! A hash of the names of a value's variants and structs, as its `Debug` form has them.
//!
//! Two `untagged` variants with the same contents make the same calls to a serializer, so only `Debug` tells them apart.
//! The hash ignores other text, which a field with `skip` may change, and the order, which a hash table may change.

use std::fmt::{self, Debug, Write};

use xxhash_rust::xxh3::xxh3_64;

/// Returns the hash of the names in `value`.
pub(super) fn hash(value: &dyn Debug) -> u64 {
    let mut names = Names::default();
    let _ = write!(names, "{value:?}");
    names.sum
}

/// A sink for the pieces of a `Debug` form. A derived implementation writes each name as one piece.
#[derive(Default)]
struct Names {
    sum: u64,
    is_after_quote: bool,
}

impl Write for Names {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        let is_name = piece.starts_with(char::is_uppercase) && !self.is_after_quote;
        if is_name && !matches!(piece, "Some" | "None") {
            self.sum = self.sum.wrapping_add(xxh3_64(piece.as_bytes()));
        }
        self.is_after_quote = matches!(piece, "\"" | "'");
        Ok(())
    }
}
