//! Iteration over a range of a tree's items, from either end.

use std::ops::Range;
use std::slice;

use super::chunk::Item;
use super::patches::Cursor;
use super::tree::Tree;

/// An iterator over consecutive items of a collection.
#[derive(Clone)]
pub struct Iter<'c, T> {
    tree: &'c Tree,
    front: slice::Iter<'c, T>,
    /// The positions of the items between `front` and `back`.
    middle: Range<usize>,
    back: slice::Iter<'c, T>,
}

impl<'c, T: Item> Iter<'c, T> {
    #[inline]
    pub(super) fn new(tree: &'c Tree, range: Range<usize>) -> Self {
        Self {
            tree,
            front: [].iter(),
            middle: range,
            back: [].iter(),
        }
    }

    fn next_leaf(&mut self) -> Option<&'c T> {
        let Cursor {
            leaf,
            offset,
            valid,
        } = self.tree.cursor(self.middle.start);
        let count = self.middle.len().min(valid.end - offset);

        super::visits::record(count);
        self.middle.start += count;
        self.front = leaf.items()[offset..offset + count].iter();
        self.front.next()
    }

    fn previous_leaf(&mut self) -> Option<&'c T> {
        let Cursor {
            leaf,
            offset,
            valid,
        } = self.tree.cursor(self.middle.end - 1);
        let count = self.middle.len().min(offset + 1 - valid.start);

        super::visits::record(count);
        self.middle.end -= count;
        self.back = leaf.items()[offset + 1 - count..=offset].iter();
        self.back.next_back()
    }
}

impl<'c, T: Item> Iterator for Iter<'c, T> {
    type Item = &'c T;

    #[inline]
    fn next(&mut self) -> Option<&'c T> {
        match self.front.next() {
            Some(item) => Some(item),
            None if self.middle.is_empty() => self.back.next(),
            None => self.next_leaf(),
        }
    }

    /// Takes logarithmic time, because `with (x \in S)` calls this once for each element that it tries.
    fn nth(&mut self, skipped: usize) -> Option<&'c T> {
        let Some(skipped) = skipped.checked_sub(self.front.len()) else {
            return self.front.nth(skipped);
        };
        self.front = [].iter();

        let Some(skipped) = skipped.checked_sub(self.middle.len()) else {
            self.middle.start += skipped;
            return self.next_leaf();
        };
        self.middle = 0..0;
        self.back.nth(skipped)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let len = self.front.len() + self.middle.len() + self.back.len();
        (len, Some(len))
    }

    fn count(self) -> usize {
        self.len()
    }

    fn last(mut self) -> Option<&'c T> {
        self.next_back()
    }
}

impl<T: Item> DoubleEndedIterator for Iter<'_, T> {
    fn next_back(&mut self) -> Option<Self::Item> {
        match self.back.next_back() {
            Some(item) => Some(item),
            None if self.middle.is_empty() => self.front.next_back(),
            None => self.previous_leaf(),
        }
    }
}

impl<T: Item> ExactSizeIterator for Iter<'_, T> {}
