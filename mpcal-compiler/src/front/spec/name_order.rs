//! TLC's order of strings, field names and model values.
//!
//! TLC interns every name and compares two names by the time at which each was first interned. It reads the strings and
//! model values of the configuration first, and then every word and string of each module, in the order in which SANY
//! parses the files.

use std::collections::HashSet;
use std::sync::Arc;

use super::load::Files;
use crate::front::configuration::Configuration;
use crate::syntax::ast::Name;

/// The words of the modules that TLC ships, which differ from those of the built-in modules.
///
/// Each line has four fields, separated by `|`: a module, the modules that it extends, the modules that it
/// instantiates, and its words. The lines `<start>` and `<parser>` have the words that TLC interns before it reads the
/// configuration and the root module.
const LIBRARY: &str = include_str!("library_words.txt");

/// Returns the names in the order in which TLC interns them, with duplicates.
pub(super) fn names(files: &Files, configuration: &Configuration) -> Vec<Arc<str>> {
    let mut order = ParseOrder {
        files,
        names: Vec::new(),
        parsed: HashSet::new(),
        extended: HashSet::new(),
        instantiated: HashSet::new(),
    };
    order.parse("<start>");
    order.names.extend(configuration.words.iter().map(|word| Arc::from(&**word)));
    order.parse("<parser>");
    if let Some(root) = &files.list[0].module.name {
        order.parse(&root.text);
        order.extend(&root.text);
        order.instantiate(&root.text);
    }
    order.names
}

/// A simulation of SANY's loader, which reads all extended modules before the next instantiated one.
struct ParseOrder<'f> {
    files: &'f Files,
    names: Vec<Arc<str>>,
    parsed: HashSet<&'f str>,
    /// The modules whose `EXTENDS` have been followed.
    extended: HashSet<&'f str>,
    /// The modules whose `INSTANCE` statements have been followed.
    instantiated: HashSet<&'f str>,
}

impl<'f> ParseOrder<'f> {
    /// Returns the field with the index `at` of the module's line in [`LIBRARY`], unless the user has such a module.
    fn library(&self, module: &str, at: usize) -> Option<std::str::SplitWhitespace<'static>> {
        if self.files.index.get(module).is_some_and(|at| !self.files.list[*at].is_built_in) {
            return None;
        }
        let line = LIBRARY.lines().find(|line| line.strip_prefix(module).is_some_and(|rest| rest.starts_with('|')))?;
        line.split('|').nth(at).map(str::split_whitespace)
    }

    /// Returns the modules that `module` instantiates if `are_instances` is `true`, and otherwise those that it extends.
    fn dependencies(&self, module: &str, are_instances: bool) -> Vec<&'f str> {
        if let Some(names) = self.library(module, 1 + usize::from(are_instances)) {
            return names.collect();
        }
        let Some(file) = self.files.index.get(module).map(|at| &self.files.list[*at]) else { return Vec::new() };
        let names: &[Name] = if are_instances { &file.instantiates } else { &file.extends };
        names.iter().map(|name| &*name.text).collect()
    }

    fn parse(&mut self, module: &'f str) {
        if !self.parsed.insert(module) {
            return;
        }
        if let Some(words) = self.library(module, 3) {
            self.names.extend(words.map(Arc::from));
        } else if let Some(at) = self.files.index.get(module) {
            self.names.extend(self.files.list[*at].words.iter().cloned());
        }
    }

    fn extend(&mut self, module: &'f str) {
        if self.extended.insert(module) {
            let extended = self.dependencies(module, false);
            extended.iter().for_each(|next| self.parse(next));
            extended.iter().for_each(|next| self.extend(next));
        }
    }

    fn instantiate(&mut self, module: &'f str) {
        if self.instantiated.insert(module) {
            let instances = self.dependencies(module, true);
            for next in &instances {
                self.parse(next);
                self.extend(next);
            }
            self.dependencies(module, false).into_iter().chain(instances).for_each(|next| self.instantiate(next));
        }
    }
}
