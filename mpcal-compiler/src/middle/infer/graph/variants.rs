//! The strings that name cases and become enums, as opposed to those that are data.
//!
//! `[type : {"add"}, key : {"a", "b"}]` lists samples for the model checker. A real request may have any key, but its
//! `type` selects a variant.

use std::collections::BTreeSet;

use super::{Boundary, Graph, Kind, MemberId, Part};
use crate::base::symbol::Symbol;
use crate::ir::types::Tag;
use crate::middle::infer::generate::RecordLiteral;
use crate::middle::infer::solve::Constraint;

/// The customary names of a field that tells variants apart.
const DISCRIMINANT_NAMES: [&str; 7] = ["cmd", "command", "kind", "mtype", "op", "status", "type"];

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

    /// Returns `None` if `field` does not name the variants of `record`. Otherwise returns whether its name is
    /// customary, the number of its values that the model tests for, and the member with those values.
    fn rank_discriminant(
        &self,
        record: MemberId,
        field: Symbol,
        literals: &[&RecordLiteral],
    ) -> Option<(bool, usize, MemberId)> {
        let record = self.member(record);
        let node = record.parts[&Part::Field(field)];
        let tags = self.get(node, Kind::Str).or(self.get(node, Kind::Model))?;
        let values: Vec<BTreeSet<&Tag>> = literals
            .iter()
            .map(|literal| literal.values_of(field))
            .collect::<Option<_>>()?;

        let is_customary = DISCRIMINANT_NAMES.contains(&&*field);
        let tested_count = self.member(tags).compared.len();
        let names_variants = if record.shapes.len() > 1 {
            let all = || literals.iter().zip(&values);
            let decides_shape = all().all(|(a, of_a)| {
                all().all(|(b, of_b)| a.shape == b.shape || of_a.is_disjoint(of_b))
            });
            is_customary || (decides_shape && tested_count > 0)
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
        (names_variants && record.map.is_none()).then_some((is_customary, tested_count, tags))
    }

    /// Returns the strings of each field such as `op` that the model tests. An `else` usually stands for the last case.
    fn tested_cases(&self) -> BTreeSet<MemberId> {
        let mut cases = BTreeSet::new();
        for (part, id) in self.members.iter().flat_map(|member| &member.parts) {
            if matches!(part, Part::Field(name) if DISCRIMINANT_NAMES.contains(&&**name)) {
                let strings = self.get(*id, Kind::Str);
                cases.extend(strings.filter(|strings| !self.member(*strings).compared.is_empty()));
            }
        }
        cases
    }

    /// Lets constants and sampled inputs hold strings and model values that the model does not name.
    pub(super) fn open_inputs(&mut self, boundary: &Boundary) {
        let cases = self.tested_cases();
        let constants = self.reachable(&boundary.constants);
        for &id in constants.union(&self.reachable(&boundary.sampled)) {
            // Model values next to other values are placeholders, not samples.
            let models = self
                .get(id, Kind::Model)
                .filter(|_| self.holds_only_placeholders(id));

            for tags in self.get(id, Kind::Str).into_iter().chain(models) {
                let names_cases = cases.contains(&tags);
                let tags = self.member_mut(tags);
                let is_enumeration =
                    tags.names.len() > 1 && (names_cases || tags.names == tags.compared);
                tags.is_open |= constants.contains(&id) || !is_enumeration;
            }
        }
    }
}
