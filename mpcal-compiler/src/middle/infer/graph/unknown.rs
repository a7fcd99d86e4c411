//! The types that no value of the model determines: those of inputs, of unconfigured constants, and of the elements of
//! collections that stay empty.

use std::collections::BTreeSet;

use super::rules::Phase;
use super::{Boundary, Form, Graph, Kind, MemberId, Part};
use crate::middle::infer::solve::{Constraint, TypeId};

impl Graph {
    pub(super) fn is_unknown(&self, id: TypeId) -> bool {
        let node = self.node(id);
        !node.is_dynamic && node.members.is_empty()
    }

    /// Returns `true` for `Nil` and for model values that the model names.
    pub(super) fn is_placeholder(&self, kind: Kind, member: MemberId) -> bool {
        kind == Kind::Nil || (kind == Kind::Model && !self.member(member).is_open)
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

    fn is_only_nil(&self, id: TypeId) -> bool {
        self.has(id, Kind::Nil) && self.node(id).members.len() == 1
    }

    /// Makes an input optional if the model tests it for `Nil`, although no sample is `Nil`.
    pub(super) fn admit_tested_nil(&mut self, constraints: &[Constraint], boundary: &Boundary) {
        for constraint in constraints {
            let Constraint::Compared(a, b) = *constraint else {
                continue;
            };
            for (value, nil) in [(self.find(a), b), (self.find(b), a)] {
                if self.is_only_nil(nil) && !self.has(value, Kind::Nil) {
                    self.tested_for_nil.insert(value);
                }
            }
        }
        while !self.tested_for_nil.is_empty() && self.pass(constraints, Phase::NilTests) {}

        let mut inputs = [&boundary.inputs[..], &boundary.sampled[..]].concat();
        inputs.extend(
            boundary
                .constants
                .iter()
                .filter(|id| self.has(**id, Kind::Operator)),
        );
        for id in self.reachable(&inputs) {
            if self.tested_for_nil.contains(&id) && !self.is_unknown(id) {
                self.ensure(id, Kind::Nil);
            }
        }
    }

    /// Gives a parameter one type for reads and writes if it can read all that it writes, as most resources require.
    pub(super) fn pair_directions(&mut self, parameters: &[[TypeId; 2]]) {
        for &[read, write] in parameters {
            let includes = |wide, narrow| {
                let is_shared = |kind: &Kind| match kind {
                    Kind::Nil | Kind::Bool | Kind::Int | Kind::Opaque(_) => self.has(wide, *kind),
                    Kind::Model
                    | Kind::Str
                    | Kind::Set
                    | Kind::Function
                    | Kind::Record
                    | Kind::Operator => self.get(wide, *kind) == self.get(narrow, *kind),
                };
                !self.node(narrow).is_dynamic && self.node(narrow).members.keys().all(is_shared)
            };
            if includes(read, write) || self.is_unknown(read) {
                self.unify(read, write);
            }
        }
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
    }
}
