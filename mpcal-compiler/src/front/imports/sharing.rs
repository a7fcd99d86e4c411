//! The sharing of libraries that a model reaches along many paths.
//!
//! Each such library is read and linked once, so all copies of a part have the same span. Two copies are equal if they
//! also contain the same names. Each importer merges its equal copies, or their number would double with every layer.

use std::collections::{HashMap, HashSet};

use super::importer::Importer;
use super::library::Library;
use super::occurrences::{Renaming, Role, Tree, items};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{Block, Unit};

/// The maximum number of definitions and items of a library. Imports with different arguments can still multiply.
const MAX_PARTS: usize = 4096;

/// The linked libraries, each with the name in its header. A key is the file's path, with `true` if the library's own
/// imports are sought beside the model and not in a crate.
pub(super) type LinkedLibraries = HashMap<(String, bool), (Span, Library)>;

pub(super) fn is_too_large(library: &mut Library) -> bool {
    library.units.len() + items(&mut library.block).len() > MAX_PARTS
}

/// Removes the repeated assumptions, parameters, macros and procedures of `importer`.
pub(super) fn merge_copies(importer: &mut Importer<'_>) {
    let mut assumptions = HashSet::new();
    importer.copies.retain_mut(|(_, unit)| {
        !matches!(unit, Unit::Assume(_))
            || assumptions.insert((unit.span(), names(unit, &Renaming::new())))
    });

    let block = &mut *importer.block;
    let mut parameters = HashSet::new();
    block
        .linkage
        .parameters
        .retain(|parameter| parameters.insert(*parameter));

    // An item that an `import` names must keep that name.
    let mut merged = representatives(block);
    merged.retain(|name, first| name != first && !is_imported(block, *name));
    block
        .macros
        .retain(|item| !merged.contains_key(&item.name.text));
    block
        .procedures
        .retain(|item| !merged.contains_key(&item.name.text));
    block.rename_items(&merged);
}

fn is_imported(block: &Block, name: Symbol) -> bool {
    let mut imported = block.imports.iter().flat_map(|import| &import.items);
    imported.any(|item| item.local.text == name)
}

/// Maps each macro and procedure of `block` to the first one that equals it.
///
/// Procedures can call each other in a cycle, so this is partition refinement: all copies of an item start in one
/// class, which is split until its members call the same classes.
fn representatives(block: &mut Block) -> Renaming {
    let macros = block.macros.iter().map(|item| &item.name);
    let mut declared: Vec<_> = macros
        .chain(block.procedures.iter().map(|item| &item.name))
        .cloned()
        .collect();
    declared.sort_by_key(|name| !is_imported(block, name.text));

    // A later pass reports a name that is declared twice.
    let mut seen = HashSet::new();
    if !items(block).iter().all(|(name, _)| seen.insert(name.text)) {
        return Renaming::new();
    }

    let mut classes = Renaming::new();
    let mut contents = HashMap::new();
    loop {
        let mut firsts = HashMap::new();
        let mut refined = Renaming::new();
        for name in &declared {
            let key = (name.span, contents.remove(&name.text));
            refined.insert(name.text, *firsts.entry(key).or_insert(name.text));
        }
        if refined == classes {
            return classes;
        }

        classes = refined;
        for (name, item) in items(block) {
            contents.insert(name.text, names(item, &classes));
        }
    }
}

/// Returns all names in `tree` in order, with each item replaced by its class.
fn names(tree: &mut dyn Tree, classes: &Renaming) -> Vec<Symbol> {
    let mut found = Vec::new();
    tree.visit(&mut |role, name, _| {
        let class = classes.get(name).filter(|_| role == Role::Item);
        found.push(*class.unwrap_or(name));
    });
    found
}
