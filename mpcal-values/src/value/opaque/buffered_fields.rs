//! The search for a stored field that a type with `flatten`, `tag` or `untagged` has dropped.
//!
//! Serde reads such a type through a buffer, and drops unknown fields without telling the deserializer. The search
//! therefore serializes the decoded value again, and suspects each field that is now missing. A field with `alias` or
//! `skip_serializing` is missing too, but a type refuses a second copy of any field that it declares. So a suspect was
//! dropped if the stored value decodes alike with two copies of it and with none.

use std::collections::{HashMap, HashSet};
use std::io::{self, Write};

use super::tree::Tree;

/// The number of distinct suspects that are tested. Each test decodes the whole value.
const MAX_SUSPECTS: usize = 256;
/// The distance among the changed entries of a map within which the new name of an entry is sought.
const MAX_SHIFT: usize = 4;

type Entries = [(Tree, Tree)];

/// The number of occurrences of each byte in an encoding, which does not depend on the order of a hash table.
#[derive(PartialEq)]
pub struct Histogram([u32; 256]);

impl Default for Histogram {
    fn default() -> Self {
        Self([0; 256])
    }
}

impl Write for Histogram {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for byte in bytes {
            let count = &mut self.0[usize::from(*byte)];
            *count = count.wrapping_add(1);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the name of a field of `stored` that its type has dropped. `rewritten` is the decoded value, and
/// `decodes_alike` returns `true` if a tree decodes as that value.
pub fn find_dropped(
    mut stored: Tree,
    rewritten: Tree,
    decodes_alike: &dyn Fn(&Tree) -> bool,
) -> Option<String> {
    let mut search = Search::default();
    search.compare(&stored, &rewritten);
    let suspects = search.suspects;
    drop(rewritten);

    for Suspect {
        path,
        position,
        name,
    } in suspects.into_iter().take(MAX_SUSPECTS)
    {
        let entries = entries_at(&mut stored, &path);
        entries.push(entries[position].clone());
        let accepts_two = decodes_alike(&stored);
        entries_at(&mut stored, &path).pop();

        // A real map also accepts a repeated key, but it changes if the key is absent.
        let field = entries_at(&mut stored, &path).remove(position);
        if accepts_two && decodes_alike(&stored) {
            return Some(name);
        }
        entries_at(&mut stored, &path).insert(position, field);
    }
    None
}

/// A step from a sequence or a map to its element at some position.
#[derive(Clone, Copy)]
enum Step {
    Item(usize),
    Key(usize),
    Value(usize),
}

fn entries_at<'t>(tree: &'t mut Tree, path: &[Step]) -> &'t mut Vec<(Tree, Tree)> {
    match (tree, path) {
        (Tree::Map(entries), []) => entries,
        (Tree::Map(entries), [Step::Key(at), rest @ ..]) => entries_at(&mut entries[*at].0, rest),
        (Tree::Map(entries), [Step::Value(at), rest @ ..]) => entries_at(&mut entries[*at].1, rest),
        (Tree::Seq(items), [Step::Item(at), rest @ ..]) => entries_at(&mut items[*at], rest),
        (_, _) => unreachable!("a suspect's path leads to a map"),
    }
}

struct Suspect {
    /// The path to the map that holds the field.
    path: Vec<Step>,
    position: usize,
    name: String,
}

#[derive(Default)]
struct Search<'t> {
    path: Vec<Step>,
    /// The stored and rewritten names in each changed map. Maps that agree in both count as one struct.
    shapes: HashSet<[Vec<&'t str>; 2]>,
    suspects: Vec<Suspect>,
}

impl<'t> Search<'t> {
    fn compare(&mut self, stored: &'t Tree, rewritten: &'t Tree) {
        if let (Tree::Map(stored), Tree::Map(rewritten)) = (stored, rewritten) {
            self.compare_maps(stored, rewritten);
        } else if let (Tree::Seq(stored), Tree::Seq(rewritten)) = (stored, rewritten) {
            for (position, (stored, rewritten)) in stored.iter().zip(rewritten).enumerate() {
                self.descend(Step::Item(position), stored, rewritten);
            }
        }
    }

    fn descend(&mut self, step: Step, stored: &'t Tree, rewritten: &'t Tree) {
        self.path.push(step);
        self.compare(stored, rewritten);
        self.path.pop();
    }

    fn compare_maps(&mut self, stored: &'t Entries, rewritten: &'t Entries) {
        let mut unmatched: HashMap<_, _> =
            rewritten.iter().map(|entry| (&entry.0, &entry.1)).collect();
        let mut missing = Vec::new();
        for (position, (key, value)) in stored.iter().enumerate() {
            match unmatched.remove(key) {
                Some(counterpart) => self.descend(Step::Value(position), value, counterpart),
                None => missing.push(position),
            }
        }
        if missing.is_empty() {
            return;
        }

        let is_new_shape = self.shapes.insert([names(stored), names(rewritten)]);
        let added: Vec<_> = rewritten
            .iter()
            .filter(|(key, _)| unmatched.contains_key(key))
            .collect();
        for (rank, position) in missing.into_iter().enumerate() {
            let (key, value) = &stored[position];
            if let (Tree::Str(name), true) = (key, is_new_shape) {
                self.suspects.push(Suspect {
                    path: self.path.clone(),
                    position,
                    name: name.to_string(),
                });
            }

            // The entry may have been renamed to one of the added ones. A wrong guess only adds suspects.
            for (new_key, new_value) in added
                .iter()
                .skip(rank.saturating_sub(MAX_SHIFT))
                .take(2 * MAX_SHIFT)
            {
                self.descend(Step::Key(position), key, new_key);
                self.descend(Step::Value(position), value, new_value);
            }
        }
    }
}

fn names(entries: &Entries) -> Vec<&str> {
    let mut names = Vec::new();
    for (key, _) in entries {
        if let Tree::Str(name) = key {
            names.push(&**name);
        }
    }
    names
}
