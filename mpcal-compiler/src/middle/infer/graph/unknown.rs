//! The types that no value of the model determines: those of inputs, of unconfigured constants, and of the elements of
//! collections that stay empty.

use std::collections::BTreeSet;

use super::rules::Phase;
use super::{Boundary, Form, Graph, Kind, MemberId, Part, Pin};
use crate::base::symbol::Symbol;
use crate::ir::types::{MAX_DEPTH, Tag};
use crate::middle::infer::solve::{Constraint, TypeId};

impl Graph {
    pub(super) fn is_unknown(&self, id: TypeId) -> bool {
        let node = self.node(id);
        !node.is_dynamic && node.members.is_empty()
    }

    /// Returns `true` for `Nil` and for model values that the model names.
    pub(super) fn is_placeholder(&self, kind: Kind, member: MemberId) -> bool {
        matches!(kind, Kind::Nil(_)) || (kind == Kind::Model && !self.member(member).is_open)
    }

    pub(super) fn holds_only_placeholders(&self, id: TypeId) -> bool {
        let node = self.node(id);
        !node.is_dynamic
            && node
                .members
                .iter()
                .all(|(kind, member)| self.is_placeholder(*kind, *member))
    }

    /// Gives a node without ordinary values a new member of `kind`, if `phase` is running.
    pub(super) fn assume(&mut self, id: TypeId, kind: Kind, phase: Phase) -> Option<MemberId> {
        (self.phase == phase && self.holds_only_placeholders(id)).then(|| self.ensure(id, kind))
    }

    pub(super) fn assume_map(&mut self, id: TypeId) {
        if let Some(function) = self.assume(id, Kind::Function, Phase::Lookups) {
            self.generalize(function, Form::Map);
        }
    }

    /// Gives an unknown node the members of `neighbour`, except for its placeholders.
    pub(super) fn adopt(&mut self, id: TypeId, neighbour: TypeId) {
        if self.phase == Phase::Signatures && self.is_unknown(id) && self.is_unknown(neighbour) {
            let [a, b] = [id, neighbour].map(|id| self.first_peer(id));
            self.peers.extend((a != b).then_some((a.max(b), a.min(b))));
        }
        if self.phase != Phase::Neighbours || !self.is_unknown(id) {
            return;
        }

        let is_enum = self.holds_only_placeholders(neighbour);
        for (kind, member) in self.node(neighbour).members.clone() {
            let is_ordinary = !self.is_placeholder(kind, member)
                || (is_enum && self.member(member).names.len() > 1);
            if is_ordinary && !self.would_contain_itself(id, member) {
                self.add(id, kind, member);
            }
        }
    }

    fn first_peer(&self, id: TypeId) -> TypeId {
        let mut id = self.find(id);
        while let Some(earlier) = self.peers.get(&id) {
            id = *earlier;
        }
        id
    }

    /// Performs the occurs check. After `temp := self` and `temp := {self}`, `self` must not be taken for a set.
    fn would_contain_itself(&self, id: TypeId, member: MemberId) -> bool {
        let parts: Vec<_> = self.member(member).parts.values().copied().collect();
        self.reachable(&parts)
            .into_iter()
            .any(|inner| self.first_peer(inner) == self.first_peer(id))
    }

    /// Returns the placeholders that are only one case of an enumeration, as in `{None, Shared, Exclusive}`.
    pub(super) fn enumerated_placeholders(&self) -> BTreeSet<Symbol> {
        let mut enumerated = BTreeSet::new();
        let mut required = BTreeSet::from([*Tag::nil().text()]);
        for (id, node) in (0..).map(TypeId).zip(&self.nodes) {
            for kind in node.members.keys() {
                let Kind::Nil(name) = *kind else { continue };
                if node.pin == Pin::Exact {
                    // An annotated type admits no other model value.
                    required.insert(name);
                } else if self.has(id, Kind::Model) && self.holds_only_placeholders(id) {
                    enumerated.insert(name);
                }
            }
        }
        &enumerated - &required
    }

    fn is_only_nil(&self, id: TypeId) -> bool {
        let members = &self.node(id).members;
        !members.is_empty() && members.keys().all(|kind| matches!(kind, Kind::Nil(_)))
    }

    /// Makes an input optional if the model tests it for the placeholder `name`, although no sample has that value.
    pub(super) fn admit_tested_nil(
        &mut self,
        name: Symbol,
        constraints: &[Constraint],
        boundary: &Boundary,
    ) {
        let kind = Kind::Nil(name);
        self.tested_for_nil.clear();
        for constraint in constraints {
            let Constraint::Compared(a, b) = *constraint else {
                continue;
            };
            for (value, nil) in [(self.find(a), b), (self.find(b), a)] {
                if self.is_only_nil(nil) && self.has(nil, kind) && !self.has(value, kind) {
                    self.tested_for_nil.insert(value);
                }
            }
        }
        while !self.tested_for_nil.is_empty() && self.pass(constraints, Phase::NilTests(name)) {}

        let mut inputs = [&boundary.inputs[..], &boundary.sampled[..]].concat();
        inputs.extend(
            boundary
                .constants
                .iter()
                .filter(|id| self.has(**id, Kind::Operator)),
        );
        for id in self.reachable(&inputs) {
            if self.tested_for_nil.contains(&id) && !self.is_unknown(id) {
                self.ensure(id, kind);
            }
        }
    }

    /// Gives a parameter one type for reads and writes if it can read all that it writes, as most resources require.
    pub(super) fn pair_directions(&mut self, parameters: &[[TypeId; 2]]) {
        for &[read, write] in parameters {
            let includes = |wide, narrow| {
                let is_shared = |kind: &Kind| match kind {
                    Kind::Nil(_) | Kind::Bool | Kind::Int | Kind::Opaque(_) => {
                        self.has(wide, *kind)
                    }
                    Kind::Model
                    | Kind::Str
                    | Kind::Set
                    | Kind::Function
                    | Kind::Record
                    | Kind::Operator => self.get(wide, *kind) == self.get(narrow, *kind),
                };
                !self.node(narrow).is_dynamic && self.node(narrow).members.keys().all(is_shared)
            };
            let fits_annotation =
                self.node(read).pin == Pin::Exact && self.conforms(write, read, MAX_DEPTH);
            if fits_annotation || includes(read, write) || self.is_unknown(read) {
                self.unify(read, write);
            }
        }
    }

    /// Returns `true` if the type `annotated` describes all values of the node `id`.
    fn conforms(&self, id: TypeId, annotated: TypeId, depth: usize) -> bool {
        let member_conforms = |(kind, member): (&Kind, &MemberId)| {
            let Some(expected) = self.get(annotated, *kind) else {
                return matches!(kind, Kind::Nil(_));
            };
            let [member, expected] = [*member, expected].map(|id| self.member(id));

            // The items of a tuple are the values of an annotated sequence.
            let part_conforms = |(part, component): (&Part, &TypeId)| {
                let counterpart = expected
                    .parts
                    .get(part)
                    .or(expected.parts.get(&Part::Value));
                counterpart
                    .is_some_and(|counterpart| self.conforms(*component, *counterpart, depth - 1))
            };
            member.shapes.is_subset(&expected.shapes)
                && member.form.join(expected.form) == expected.form
                && member.parts.iter().all(part_conforms)
        };

        let node = self.node(id);
        depth > 0 && !node.is_dynamic && node.members.iter().all(member_conforms)
    }

    /// Gives a record that the model reads but never builds the fields that are read.
    pub(super) fn complete_records(&mut self) {
        for member in self
            .members
            .iter_mut()
            .filter(|member| member.shapes.is_empty())
        {
            let name = |part: &Part| {
                if let Part::Field(name) = part {
                    Some(*name)
                } else {
                    None
                }
            };
            let fields: Vec<_> = member.parts.keys().filter_map(name).collect();
            if !fields.is_empty() {
                member.shapes.insert(fields);
                member.is_open = true;
            }
        }
    }

    /// Makes the constants that the model only stores and compares model values, as a configuration would.
    pub(super) fn default_constants(&mut self, constants: &[TypeId]) {
        // The program's own operators may look into such values, and then need their contents.
        let operators: Vec<_> = constants
            .iter()
            .copied()
            .filter(|id| self.has(*id, Kind::Operator))
            .collect();
        if self
            .reachable(&operators)
            .into_iter()
            .any(|id| self.is_unknown(id))
        {
            return;
        }

        for id in self.reachable(constants) {
            if self.is_unknown(id) {
                let models = self.ensure(id, Kind::Model);
                self.members[models].is_open = true;
            }
        }
    }

    /// Gives integer ids to the archetypes that have no instance.
    pub(super) fn default_ids(&mut self, selves: &[TypeId]) {
        for id in selves {
            if self.is_unknown(*id) {
                self.ensure(*id, Kind::Int);
            }
        }
    }

    /// Makes the unknown parts of inputs dynamic. Any other unknown node never holds a value, so any type will do.
    pub(super) fn widen_unknown_inputs(&mut self, boundary: &Boundary) {
        for id in self.reachable(&boundary.sampled) {
            if self.is_only_nil(id) {
                self.make_dynamic(id);
            }
        }
        for id in self.reachable(&[&boundary.constants[..], &boundary.inputs[..]].concat()) {
            if self.is_unknown(id) {
                self.make_dynamic(id);
            }
        }
    }

    /// Gives an expression such as `Nil` the type of the location that receives it. This adds no value, so it must not
    /// be propagated.
    pub(super) fn complete_placeholders(&mut self, constraints: &[Constraint]) {
        // A component is left alone, because its new type could contain it.
        let components = self.members.iter().flat_map(|member| member.parts.values());
        let components: BTreeSet<_> = components.map(|id| self.find(*id)).collect();

        for constraint in constraints.iter().rev() {
            let Constraint::Flow { place, from } = *constraint else {
                continue;
            };
            if self.holds_only_placeholders(from)
                && !self.node(place).is_dynamic
                && !components.contains(&self.find(from))
            {
                for (kind, member) in self.node(place).members.clone() {
                    self.add(from, kind, member);
                }
            }
        }

        // The `Null` of `x = Null` would otherwise get an enum of its own.
        for constraint in constraints {
            let Constraint::Compared(a, b) = *constraint else {
                continue;
            };
            for (nil, value) in [(a, b), (b, a)] {
                let is_scalar =
                    self.components(value).is_empty() && !self.holds_only_placeholders(value);
                let fits = is_scalar
                    || self
                        .node(nil)
                        .members
                        .keys()
                        .all(|kind| self.has(value, *kind));
                if self.is_only_nil(nil)
                    && fits
                    && !self.node(value).is_dynamic
                    && !components.contains(&self.find(nil))
                {
                    for (kind, member) in self.node(value).members.clone() {
                        self.add(nil, kind, member);
                    }
                }
            }
        }
    }
}
