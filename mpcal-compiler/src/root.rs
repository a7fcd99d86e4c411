//! A module that is checked in place of the model, because it extends it: `MC.tla`, with values for constants and more questions.
//!
//! In: a file without a block. Out: the file that has one, and the modules on the way there.

use std::collections::HashMap;

use crate::ast::{Module, Unit};
use crate::compilation::Compilation;
use crate::diagnostic::{Diagnostic, Diagnostics};
use crate::load::{Loader, MAX_CHAIN};
use crate::pluscal::{has_markers, TLA};
use crate::source::{Source, Sources};
use crate::symbol::Symbol;
use crate::syntax;

/// The model that a file is or extends, and the files that extend the model, each after those that it extends.
pub fn find_model(root: Source, loader: &Loader<'_>) -> (Source, Vec<Source>) {
    let mut cx = Search { loader, reaches: HashMap::new(), model: None, extensions: Vec::new() };
    if !syntax::has_block(&root) {
        cx.visit(root.clone(), 0);
    }
    (cx.model.unwrap_or(root), cx.extensions)
}

struct Search<'l> {
    loader: &'l Loader<'l>,
    /// Whether each module that was visited leads to the model.
    reaches: HashMap<Symbol, bool>,
    model: Option<Source>,
    extensions: Vec<Source>,
}

impl Search<'_> {
    fn visit(&mut self, source: Source, depth: usize) -> bool {
        if syntax::has_block(&source) && self.model.is_none() {
            self.model = Some(source);
            return true;
        }
        // Its `Spec` is that of another algorithm.
        if has_markers(&source, TLA) {
            return false;
        }
        let mut reaches = false;
        for name in syntax::parse_module(&source, &mut Diagnostics::default()).extends {
            if !self.reaches.contains_key(&name.text) {
                self.reaches.insert(name.text, false);
                let file = (self.loader)(&name.text).filter(|_| depth < MAX_CHAIN);
                let found = file.is_some_and(|(path, text)| self.visit(Source::new(path, text), depth + 1));
                self.reaches.insert(name.text, found);
            }
            reaches |= self.reaches[&name.text];
        }
        self.extensions.extend(reaches.then_some(source));
        reaches
    }
}

/// Appends modules to the one that they extend, which is what `EXTENDS` means.
pub fn append(own: &mut Module, extensions: Vec<Source>, sources: &mut Sources, out: &mut Diagnostics) {
    let mut merged: Vec<_> = own.name.iter().map(|name| name.text).collect();
    for source in extensions {
        let Some(source) = sources.add(source) else { continue };
        let module = syntax::parse_module(source, out);
        merged.extend(module.name.map(|name| name.text));
        own.extends.extend(module.extends.into_iter().filter(|name| !merged.contains(&name.text)));
        // A translation is not read, wherever it appears.
        if translation_mark(source).is_none() {
            module.units.iter().for_each(|unit| refuse_variables(unit, out));
            own.units.extend(module.units);
            own.instantiates.extend(module.instantiates);
        }
    }
}

/// The line that marks a file as a separate translation.
pub fn translation_mark(source: &Source) -> Option<&str> {
    source.text.lines().find(|line| line.starts_with(Compilation::GENERATED))
}

fn refuse_variables(unit: &Unit, out: &mut Diagnostics) {
    let Unit::Variables(names) = unit else { return };
    for name in names {
        let message = format!("`{}` is not a variable of the model", name.text);
        out.push(
            Diagnostic::error("configuration", name.span, message)
                .help("declare it in the block, or check it with `mpcal-build tlc`"),
        );
    }
}
