//! The comparison of a model with a version in a later edition.
//!
//! It has two steps. The switch alone changes types but no value, so a narrower type loses nothing that the model
//! produces. Any other edit is then compared within the new edition.

use std::collections::BTreeSet;

use super::{Area, Comparison, Finding, Impact, Rename, Scope, Version, compare_types};
use crate::back::rust::{type_printer, variant_names};
use crate::base::source::Sources;
use crate::compilation::Compilation;
use crate::ir::resolved::{ConstantId, VariableId};
use crate::ir::types::Type;
use crate::middle::infer::TypedModel;

pub(super) fn compare_across(
    old: &Compilation,
    new: (&Sources, &TypedModel),
    scope: &Scope,
) -> Option<Comparison> {
    let sources = old.sources();
    let before = old.typed()?;
    let after = old.typed_in(new.1.model.edition)?;
    let mut comparison = compare_types((sources, &after), new, scope);

    // The program may have put any value into a dynamic constant, so then every difference counts.
    let mut constants = before.model.constants.iter().zip(&before.types.constants);
    let has_foreign_values = constants.any(|(constant, t)| {
        constant.arity == 0 && constant.given.is_none() && t.has_value(&before.types.records)
    });

    // The log converts values, but a handshake compares types and constants, and so can refuse even the same model.
    let of_switch = compare_types((sources, before), (sources, &after), scope).findings;
    let refusals = of_switch.into_iter().filter(|finding| {
        has_foreign_values || (finding.area, finding.impact) == (Area::Wire, Impact::Breaking)
    });
    comparison.findings.splice(
        0..0,
        refusals.map(|finding| Finding {
            version: Version::Old,
            ..finding
        }),
    );

    comparison.renames = renames(sources, [before, &after]);
    Some(comparison)
}

/// Lists the differences between the Rust types that two editions give to one model.
fn renames(sources: &Sources, versions: [&TypedModel; 2]) -> Vec<Rename> {
    let printers =
        versions.map(|typed| type_printer(sources, &typed.model, &typed.normal, &typed.types));
    let mut finder = RenameFinder {
        versions,
        printers: [&printers[0], &printers[1]],
        variants: versions.map(|typed| variant_names(&typed.model, &typed.types)),
        visited: BTreeSet::new(),
        found: Vec::new(),
    };

    let [old, new] = versions;
    for (id, constant) in (0..).map(ConstantId).zip(&old.model.constants) {
        if old.model.constant_tag(id).is_none() {
            finder.compare(
                &constant.name,
                versions.map(|typed| &typed.types.constants[id.index()]),
            );
        }
    }
    for (at, archetype) in old.model.archetypes.iter().enumerate() {
        finder.compare(
            &format!("{}.self", archetype.name),
            versions.map(|typed| &typed.types.selves[at]),
        );
    }

    let types = old.types.variables.iter().zip(&new.types.variables);
    for ((id, variable), pair) in (0..).map(VariableId).zip(&old.model.variables).zip(types) {
        finder.compare(&variable.name, pair.into());
        if let [Some(old), Some(new)] = versions.map(|typed| typed.types.refs.get(&id)) {
            for pair in old
                .indices
                .iter()
                .zip(&new.indices)
                .chain([(&old.write, &new.write)])
            {
                finder.compare(&variable.name, pair.into());
            }
        }
    }

    for before in &old.model.operators {
        if let Some(after) = new
            .model
            .operators
            .iter()
            .find(|after| (after.name, after.span) == (before.name, before.span))
        {
            let results = [old.types.of(before.body.id), new.types.of(after.body.id)];
            if results.iter().all(|t| matches!(t, Type::Record(_))) {
                finder.compare(&before.name, results);
            }
        }
    }
    finder.found
}

/// A walk over corresponding types. Each array has the old version first.
struct RenameFinder<'m> {
    versions: [&'m TypedModel; 2],
    printers: [&'m dyn Fn(&Type) -> String; 2],
    /// The names of the variants of each record type.
    variants: [Vec<Vec<String>>; 2],
    visited: BTreeSet<[usize; 2]>,
    found: Vec<Rename>,
}

impl RenameFinder<'_> {
    fn add(&mut self, subject: &str, [old, new]: [String; 2]) {
        if old != new
            && !self
                .found
                .iter()
                .any(|known| known.old == old && known.new == new)
        {
            self.found.push(Rename {
                old,
                new,
                subject: subject.to_owned(),
            });
        }
    }

    fn compare(&mut self, subject: &str, types: [&Type; 2]) {
        match types {
            [Type::Set(old), Type::Set(new)] | [Type::Seq(old), Type::Seq(new)] => {
                self.compare(subject, [old, new])
            }
            [Type::Function(old_key, old), Type::Function(new_key, new)] => {
                self.compare(subject, [old_key, new_key]);
                self.compare(subject, [old, new]);
            }
            [_, _] => {
                self.add(subject, [0, 1].map(|side| self.printers[side](types[side])));
                self.compare_contents(subject, types);
            }
        }
    }

    fn compare_contents(&mut self, subject: &str, types: [&Type; 2]) {
        match types {
            [Type::Optional(_, old), Type::Optional(_, new)] => self.compare(subject, [old, new]),
            [Type::Tuple(old), Type::Tuple(new)] | [Type::Kinds(_, old), Type::Kinds(_, new)]
                if old.len() == new.len() =>
            {
                old.iter()
                    .zip(new)
                    .for_each(|pair| self.compare(subject, pair.into()));
            }
            [Type::Record(old), Type::Record(new)] => self.compare_records(subject, [*old, *new]),
            [_, _] => {}
        }
    }

    fn compare_records(&mut self, subject: &str, ids: [usize; 2]) {
        if !self.visited.insert(ids) {
            return;
        }

        let [old, new] = [0, 1].map(|side| &self.versions[side].types.records[ids[side]]);
        for (old_at, before) in old.shapes.iter().enumerate() {
            for (new_at, after) in new.shapes.iter().enumerate() {
                let has_other_tag = old.tag == new.tag
                    && before.tag.is_some()
                    && after.tag.is_some()
                    && before.tag != after.tag;
                if before.fields == after.fields && !has_other_tag {
                    self.add(
                        subject,
                        [
                            self.variant(0, ids[0], old_at),
                            self.variant(1, ids[1], new_at),
                        ],
                    );
                }
            }
        }

        for (name, before) in &old.fields {
            if let Some(after) = new.fields.get(name) {
                self.compare(&format!("{subject}.{name}"), [before, after]);
            }
        }
    }

    /// Spells a variant with its stored fields, as in `Request::Add { amount }`, or a struct by its name.
    fn variant(&self, side: usize, id: usize, at: usize) -> String {
        let record = &self.versions[side].types.records[id];
        let name = self.printers[side](&Type::Record(id));
        if record.shapes.len() == 1 {
            return name;
        }

        let path = format!("{name}::{}", self.variants[side][id][at]);
        let fields: Vec<&str> = record
            .stored_fields(&record.shapes[at])
            .map(|field| &**field)
            .collect();
        if fields.is_empty() {
            path
        } else {
            format!("{path} {{ {} }}", fields.join(", "))
        }
    }
}
