//! The fallback for formulas that only a check of the translation evaluates, such as `ENABLED A`.
//!
//! Name resolution keeps only their text. Such a formula is accepted if no word of it, or of a definition that it
//! names, is the name of something that holds an instant. Scopes are ignored, which can only add errors.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::analysis::Analysis;
use super::misuse::Misuse;
use super::taint::Taint;
use crate::base::source::{Sources, Span};
use crate::syntax::File;
use crate::syntax::ast::{Module, Unit};

/// The texts that each name of a definition or an instance stands for, in any module.
pub(crate) struct Definitions<'s>(HashMap<String, Vec<&'s str>>);

impl<'s> Definitions<'s> {
    pub(crate) fn new(sources: &'s Sources, file: &File, modules: &[Module]) -> Self {
        let modules = modules.iter().chain([&file.module]);
        let units = modules.flat_map(|module| module.units.iter().chain(&module.translation));
        let mut pending: Vec<_> = units.chain(&file.block.definitions).collect();

        let mut texts = HashMap::<_, Vec<_>>::new();
        let mut define = |name: &str, span| {
            let known = texts.entry(name.to_owned()).or_default();
            known.push(sources.slice(span));
        };
        while let Some(unit) = pending.pop() {
            match unit {
                Unit::Definition(definition) => define(&definition.name.text, definition.span),
                Unit::Instance(instance) => {
                    for (parameter, argument) in &instance.with {
                        define(&parameter.text, argument.span);
                    }
                }
                Unit::Module(nested) => pending.extend(&nested.units),
                Unit::Constants(_)
                | Unit::Variables(_)
                | Unit::Recursive(_)
                | Unit::Assume(_)
                | Unit::Statement(_)
                | Unit::Opaque => {}
            }
        }
        Self(texts)
    }

    /// Returns the value in `names` of the first name that `text` mentions, directly or through definitions.
    fn find(&self, text: &str, names: &BTreeMap<&str, Span>) -> Option<Span> {
        let mut pending = vec![text];
        let mut seen = HashSet::new();
        while let Some(text) = pending.pop() {
            for word in words(text).filter(|word| seen.insert(*word)) {
                if let Some(origin) = names.get(word) {
                    return Some(*origin);
                }
                pending.extend(self.0.get(word).into_iter().flatten());
            }
        }
        None
    }
}

/// Returns the identifiers in `text`. The subscript of `[A]_v` or `WF_v(A)` counts as one.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let tokens = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    tokens.flat_map(|token| {
        let prefixes = ["_", "WF_", "SF_"].into_iter();
        let subscripts = prefixes.filter_map(|prefix| token.strip_prefix(prefix));
        subscripts.chain([token])
    })
}

impl Analysis<'_> {
    /// Reports each opaque expression, and each of the `unresolved` formulas, that may mention an instant.
    pub(super) fn check_unresolved(&mut self, definitions: &Definitions<'_>, unresolved: &[Span]) {
        let model = self.model;
        let origin = |taint: &Taint| taint.instants().next().map(|(_, origin)| origin);

        let bound = std::mem::take(&mut self.tainted_names);
        let mut names: BTreeMap<&str, Span> = bound.iter().map(|(it, at)| (&**it, *at)).collect();
        for (variable, taint) in model.variables.iter().zip(&self.variables) {
            names.extend(origin(taint).map(|origin| (&*variable.name, origin)));
        }

        // The translation copies the values that pass through a resource into variables that are named after it.
        let of_world = model
            .worlds()
            .find_map(|world| origin(&self.variables[world.index()]));
        let mut added = Vec::new();
        for (variable, taint) in model.variables.iter().zip(&self.variables) {
            for suffix in ["Held", "Pending", "Results", "Orphans", "Unacked", "Late"] {
                let name = || format!("{}{suffix}", variable.name);
                added.extend(origin(taint).or(of_world).map(|origin| (name(), origin)));
            }
        }
        names.extend(added.iter().map(|(name, origin)| (&**name, *origin)));

        // The translation saves the variables of procedures in `stack`.
        for procedure in &model.procedures {
            for id in procedure.parameters.iter().chain(&procedure.locals) {
                names.extend(origin(&self.variables[id.index()]).map(|origin| ("stack", origin)));
            }
        }

        let sources = self.sources;
        let opaque = std::mem::take(&mut self.opaque);
        let opaque = opaque.iter().map(|(span, text)| (*span, &**text));
        let unresolved = unresolved.iter().map(|span| (*span, sources.slice(*span)));
        for (span, text) in opaque.chain(unresolved) {
            if let Some(origin) = definitions.find(text, &names) {
                self.forbid(&Taint::instant(origin), Misuse::Unresolved, span);
            }
        }
    }
}
