//! The strings that name cases and become enums, as opposed to those that are data.
//!
//! `[type : {"add"}, key : {"a", "b"}]` lists samples for the model checker. A real request may have any key, but its
//! `type` selects a variant.

use std::collections::BTreeSet;

use super::{Boundary, Graph, Kind, MemberId, Part};
use crate::base::symbol::Symbol;
use crate::ir::types::Tag;
use crate::middle::infer::generate::RecordLiteral;
use crate::middle::infer::solve::{Constraint, TypeId};

/// The customary names of a field that tells variants apart.
const DISCRIMINANT_NAMES: [&str; 8] = [
    "action", "cmd", "command", "kind", "mtype", "op", "status", "type",
];

/// The number of literals of one type beyond which the tags that `@@` produces are no longer tracked.
const MAX_MERGED_LITERALS: usize = 256;

impl Graph {
    fn literals_of<'l>(
        &self,
        record: MemberId,
        literals: &'l [RecordLiteral],
    ) -> Vec<&'l RecordLiteral> {
        literals
            .iter()
            .filter(|literal| self.find_member(literal.row) == record)
            .collect()
    }

    /// Adds a literal for each pair of literals that `@@` can combine, so that the list shows all variants.
    pub(super) fn add_merged_literals(
        &mut self,
        constraints: &[Constraint],
        literals: &mut Vec<RecordLiteral>,
    ) {
        self.has_changed = true;
        while std::mem::take(&mut self.has_changed) {
            for constraint in constraints {
                let Constraint::Merged { left, right, out } = *constraint else {
                    continue;
                };
                if let [Some(left), Some(right), Some(out)] =
                    [left, right, out].map(|id| self.get(id, Kind::Record))
                {
                    self.merge_literals([left, right], out, literals);
                }
            }
        }
    }

    fn merge_literals(
        &mut self,
        operands: [MemberId; 2],
        out: MemberId,
        literals: &mut Vec<RecordLiteral>,
    ) {
        let [lefts, rights] = operands.map(|record| self.literals_of(record, literals));
        if operands.iter().any(|record| self.member(*record).is_open)
            || lefts.len() * rights.len() > MAX_MERGED_LITERALS
        {
            self.has_changed |= !std::mem::replace(&mut self.member_mut(out).is_open, true);
            return;
        }

        // After an update in place, a field may have a value that no literal shows.
        let is_fixed = |field: &Symbol| {
            operands
                .iter()
                .all(|record| !self.member(*record).written.contains(field))
        };
        let mut merged = Vec::new();
        for (left, right) in lefts
            .iter()
            .flat_map(|left| rights.iter().map(move |right| (left, right)))
        {
            let shape: BTreeSet<_> = left.shape.iter().chain(&right.shape).copied().collect();
            let inherited = right
                .tags
                .iter()
                .filter(|(field, _)| !left.shape.contains(field));
            let mut tags: Vec<_> = left
                .tags
                .iter()
                .chain(inherited)
                .filter(|(field, _)| is_fixed(field))
                .cloned()
                .collect();
            tags.sort();
            merged.push(RecordLiteral {
                row: out,
                shape: shape.into_iter().collect(),
                tags,
                is_set: left.is_set || right.is_set,
            });
        }

        for literal in merged {
            if !literals.contains(&literal) {
                literals.push(literal);
                self.has_changed = true;
            }
        }
    }

    /// Chooses the field that names the variants of each record type, and makes its strings an enum.
    pub(super) fn find_discriminants(&mut self, literals: &[RecordLiteral]) {
        for record in 0..self.members.len() {
            let Some(fields) = self.members[record].shapes.first() else {
                continue;
            };
            let literals = self.literals_of(record, literals);
            let ranked = fields.iter().filter_map(|field| {
                Some((self.rank_discriminant(record, *field, &literals)?, *field))
            });

            if let Some(((.., tags), field)) = ranked.max() {
                self.members[record].discriminant = Some(field);
                self.members[tags].compared = self.members[tags].names.clone();
            }
        }
    }

    /// Returns `None` if `field` does not name the variants of `record`. Otherwise returns whether it decides the
    /// other fields, whether its name is customary, the number of its tested values, and the member with those values.
    fn rank_discriminant(
        &self,
        record: MemberId,
        field: Symbol,
        literals: &[&RecordLiteral],
    ) -> Option<(bool, bool, usize, MemberId)> {
        let record = self.member(record);
        let node = record.parts[&Part::Field(field)];
        let tags = self.tags_of(node)?;
        let values: Vec<BTreeSet<&Tag>> = literals
            .iter()
            .map(|literal| literal.values_of(field))
            .collect::<Option<_>>()?;

        let is_customary = DISCRIMINANT_NAMES.contains(&&*field);
        let tested_count = self.member(tags).compared.len();
        let all = || literals.iter().zip(&values);
        let decides_shape = all()
            .all(|(a, of_a)| all().all(|(b, of_b)| a.shape == b.shape || of_a.is_disjoint(of_b)));
        let names_variants = if record.shapes.len() > 1 {
            let varies = values.windows(2).any(|pair| pair[0] != pair[1]);
            (is_customary && varies) || (decides_shape && tested_count > 0)
        } else {
            // Only a union of record sets shows that records with the same fields are meant as variants.
            let sets: BTreeSet<_> = literals
                .iter()
                .zip(&values)
                .filter(|(literal, _)| literal.is_set)
                .map(|(_, set)| set)
                .collect();
            is_customary && sets.len() > 1
        };
        (names_variants && record.map.is_none()).then_some((
            decides_shape,
            is_customary,
            tested_count,
            tags,
        ))
    }

    /// Returns `true` if the model has a test for each name of `tags`, and no branch for other values.
    fn is_exhausted(&self, tags: MemberId, boundary: &Boundary) -> bool {
        let member = self.member(tags);
        let handles_others = |refuted: &Vec<(TypeId, Tag)>| {
            let is_refuted = |name| {
                refuted
                    .iter()
                    .any(|(subject, tag)| tag == name && self.tags_of(*subject) == Some(tags))
            };
            member.names.iter().all(is_refuted)
        };
        member.names == member.compared && !boundary.fallbacks.iter().any(handles_others)
    }

    fn tags_of(&self, id: TypeId) -> Option<MemberId> {
        self.get(id, Kind::Str).or(self.get(id, Kind::Model))
    }

    /// Returns the sets of names that are cases: a discriminant, and a whole request or a field such as `op` whose
    /// values the model's tests exhaust.
    fn cases(&self, boundary: &Boundary) -> BTreeSet<MemberId> {
        // Where `Get` and `Put` are declared one by one, an `else` stands for those that have no test.
        let is_declared = |tags: &MemberId| {
            let member = self.member(*tags);
            let has_name = |tag| matches!(tag, &Tag::Model(_)) || boundary.declared.contains(tag);
            !member.compared.is_empty() && member.names.iter().all(has_name)
        };

        let mut cases = BTreeSet::new();
        let mut candidates = boundary.sampled.clone();
        for record in &self.members {
            for (part, id) in &record.parts {
                let Part::Field(name) = part else { continue };
                if record.discriminant == Some(*name) {
                    cases.extend(self.tags_of(*id));
                } else if DISCRIMINANT_NAMES.contains(&&**name) {
                    candidates.push(*id);
                    cases.extend(self.tags_of(*id).filter(is_declared));
                }
            }
        }

        let candidates = candidates.into_iter().filter_map(|id| self.tags_of(id));
        cases.extend(candidates.filter(|tags| self.is_exhausted(*tags, boundary)));
        cases
    }

    /// Makes a record inside a sample a map if the model reads it at a computed key, because its keys are samples too.
    pub(super) fn open_sampled_keys(&mut self, constraints: &[Constraint], sampled: &[TypeId]) {
        let parts: Vec<_> = sampled.iter().flat_map(|id| self.components(*id)).collect();
        let records: BTreeSet<_> = self
            .reachable(&parts)
            .into_iter()
            .filter_map(|id| self.get(id, Kind::Record))
            .collect();

        for constraint in constraints {
            let Constraint::Index {
                f, i, text: None, ..
            } = *constraint
            else {
                continue;
            };
            if let Some(record) = self
                .get(f, Kind::Record)
                .filter(|record| records.contains(record) && self.has(i, Kind::Str))
            {
                let function = self.ensure(f, Kind::Function);
                self.use_as_map(record, function);
            }
        }
    }

    /// Lets constants and sampled inputs hold strings and model values that the model does not name.
    pub(super) fn open_inputs(&mut self, boundary: &Boundary) {
        let cases = self.cases(boundary);
        let constants = self.reachable(&boundary.constants);
        for &id in constants.union(&self.reachable(&boundary.sampled)) {
            // Model values next to other values are placeholders, not samples.
            let models = self
                .get(id, Kind::Model)
                .filter(|_| self.holds_only_placeholders(id));

            for tags in self.get(id, Kind::Str).into_iter().chain(models) {
                let names_cases = cases.contains(&tags);
                let tags = self.member_mut(tags);
                let is_enumeration = tags.names.len() > 1 && names_cases;
                tags.is_open |= constants.contains(&id) || !is_enumeration;
            }
        }
    }
}
