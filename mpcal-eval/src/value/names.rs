//! The table of strings and model values, which all threads share.
//!
//! A name's index is its payload in a value id. The specification's own names get their indices in the order of the
//! dialect, so comparing two of them is comparing two integers.

use std::cmp::Ordering;
use std::sync::Arc;
use std::sync::atomic::{self, AtomicBool};

use foldhash::HashMap;
use parking_lot::RwLock;

use crate::spec::Dialect;

/// An append-only interner for the text of strings and model values.
pub(crate) struct Names {
    texts: boxcar::Vec<Arc<str>>,
    indices: RwLock<HashMap<Arc<str>, u32>>,
    /// The number of names whose indices are in the dialect's order. TLC puts a computed name last, so in its dialect
    /// this holds for all names.
    ordered_count: u32,
    has_typed_model_values: AtomicBool,
    /// `true` if hashes must use the text of a name, because other processes may give it another index.
    are_portable: AtomicBool,
}

/// Returns the type of a model value with this name: the `T` in `T_name`.
pub(super) fn model_type(name: &str) -> Option<u8> {
    match name.as_bytes() {
        [letter, b'_', _, ..] => Some(*letter),
        _ => None,
    }
}

impl Names {
    pub(crate) fn new(names: &[Arc<str>], dialect: Dialect) -> Self {
        let mut table = Self {
            texts: boxcar::Vec::new(),
            indices: RwLock::default(),
            ordered_count: u32::MAX,
            has_typed_model_values: AtomicBool::new(false),
            are_portable: AtomicBool::new(false),
        };
        let mut names: Vec<_> = names.iter().collect();
        if dialect == Dialect::Rust {
            names.sort_unstable();
        }
        for name in names {
            table.intern(name);
        }
        if dialect == Dialect::Rust {
            table.ordered_count = table.texts.count() as u32;
        }
        table
    }

    pub(crate) fn intern(&self, text: &str) -> u32 {
        if let Some(index) = self.indices.read().get(text) {
            return *index;
        }
        *self
            .indices
            .write()
            .entry(text.into())
            .or_insert_with_key(|text| self.texts.push(text.clone()) as u32)
    }

    pub(super) fn intern_model_value(&self, name: &str) -> u32 {
        self.has_typed_model_values
            .fetch_or(model_type(name).is_some(), atomic::Ordering::Relaxed);
        self.intern(name)
    }

    #[inline]
    pub(crate) fn has_typed_model_values(&self) -> bool {
        self.has_typed_model_values.load(atomic::Ordering::Relaxed)
    }

    pub(crate) fn make_portable(&self) {
        self.are_portable.store(true, atomic::Ordering::Relaxed);
    }

    #[inline]
    pub(crate) fn are_portable(&self) -> bool {
        self.are_portable.load(atomic::Ordering::Relaxed)
    }

    pub(crate) fn text(&self, index: u32) -> &Arc<str> {
        &self.texts[index as usize]
    }

    /// Returns all names in the order of their indices.
    pub(crate) fn all(&self) -> impl Iterator<Item = &str> {
        self.texts.iter().map(|(_, text)| &**text)
    }

    #[inline]
    pub(super) fn compare(&self, one: u32, other: u32) -> Ordering {
        if one.max(other) < self.ordered_count {
            one.cmp(&other)
        } else {
            self.text(one).cmp(self.text(other))
        }
    }
}
