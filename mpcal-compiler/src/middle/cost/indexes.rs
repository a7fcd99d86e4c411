//! The cost of searching an index, and the note that names the index.

use super::size::{ITEM, KEY};
use super::{Analysis, Cost, Size};
use crate::ir::resolved::Expr;
use crate::ir::types::Type;
use crate::middle::plan::Intrinsic;
use crate::middle::plan::terms::{IndexSearch, conjuncts};

impl<'p> Analysis<'p> {
    /// Adds the cost of starting `search`, and returns the size of the elements that it selects.
    pub(super) fn index_search(&mut self, search: &IndexSearch<'p>, cost: &mut Cost) -> Size {
        let whole = self.expr(search.collection, cost);
        for value in &search.wanted {
            let size = self.expr(value, cost);
            cost.add(&self.comparison(&size, self.type_of(value)));
        }
        for path in &whole.paths {
            let note = self.index_note(path, search);
            self.indexes.insert(note);
        }

        let mut selected = match self.type_of(search.collection) {
            Type::Function(..) => whole.length().with_part(ITEM, whole.part(KEY)),
            _ => whole,
        };
        let has_many_values =
            |key: &&Expr| !matches!(self.type_of(key), Type::Bool | Type::Enum(_));
        if !search.groups.iter().any(has_many_values) {
            selected.count = selected.count.share();
        } else if !selected.count.is_constant() {
            selected.count = Cost::count("matches".to_owned());
        }
        selected
    }

    fn index_note(&self, path: &str, search: &IndexSearch<'_>) -> String {
        let keys = [&search.groups[..], &search.ranks].concat();
        let filters = conjuncts(search.filter);

        let mut note = format!("searches an index of `{path}`");
        for (word, parts, separator) in [("by", keys, ", "), ("where", filters, " and ")] {
            let texts: Vec<_> = parts.into_iter().map(|part| self.quoted(part)).collect();
            if !texts.is_empty() {
                note += &format!(" {word} {}", texts.join(separator));
            }
        }
        note + &format!(", which takes O(|{path}|) to build and to keep, and a lookup per change")
    }

    /// Returns the written text of a part of a key, on one line.
    fn quoted(&self, e: &Expr) -> String {
        if let Some((Intrinsic::Cast | Intrinsic::Descending, [operand])) = Intrinsic::of(e) {
            return self.quoted(operand);
        }
        let words: Vec<_> = self.sources.slice(e.span).split_whitespace().collect();
        format!("`{}`", words.join(" "))
    }
}
