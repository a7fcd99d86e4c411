//! The translation between the graph and the terms that constraint generation writes and finalization reads.
//!
//! A node has the index of its term, and a record's member has the index of its row.

use std::collections::BTreeSet;

use super::{Form, Graph, Kind, Member, MemberId, Node, Part, Pin};
use crate::base::symbol::Symbol;
use crate::ir::types::Tag;
use crate::middle::infer::kinds::{KindMap, ValueKind};
use crate::middle::infer::solve::{RecordRow, Solver, Term, TypeId};
use crate::middle::infer::tags::TagRow;

impl Graph {
    pub(super) fn import(solver: &Solver, placeholders: &BTreeSet<Symbol>) -> Self {
        let record = |row: &RecordRow| Member {
            parts: row
                .fields
                .iter()
                .map(|(name, id)| (Part::Field(*name), *id))
                .collect(),
            shapes: row.shapes.clone(),
            is_open: row.foreign,
            alias: row.name,
            ..Member::default()
        };
        let node = |id: TypeId| Node {
            parent: Some(solver.find(id)).filter(|root| *root != id),
            pin: if solver.is_pinned(id) {
                Pin::Exact
            } else {
                Pin::None
            },
            ..Node::default()
        };
        let mut graph = Self {
            nodes: (0..solver.terms.len()).map(TypeId).map(node).collect(),
            members: solver.rows.iter().map(record).collect(),
            ..Self::default()
        };

        for (id, term) in (0..).map(TypeId).zip(&solver.terms) {
            match term {
                Term::Free | Term::Link(_) => {}
                Term::Dynamic | Term::Kinds(_) => graph.make_dynamic(id),
                Term::Bool => _ = graph.ensure(id, Kind::Bool),
                Term::Int => _ = graph.ensure(id, Kind::Int),
                Term::Opaque(name) => _ = graph.ensure(id, Kind::Opaque(*name)),
                Term::Tags(row) => graph.import_tags(id, &solver.tags[*row], placeholders),
                Term::Record(row) => graph.add(id, Kind::Record, *row),
                Term::Set(element) => {
                    _ = graph.import_parts(id, Kind::Set, vec![(Part::Element, *element)])
                }
                Term::Operator(..) => {
                    _ = graph.import_parts(id, Kind::Operator, items(&solver.children(term)))
                }
                Term::Seq(value) => {
                    graph.import_function(id, Form::Seq, vec![(Part::Value, *value)])
                }
                Term::Range(value) => {
                    graph.import_function(id, Form::Range, vec![(Part::Value, *value)])
                }
                Term::Tuple(list) => {
                    graph.import_function(id, Form::of_tuple(list.len()), items(list))
                }
                Term::Function(key, value) => graph.import_function(
                    id,
                    Form::Map,
                    vec![(Part::Key, *key), (Part::Value, *value)],
                ),
            }
        }
        graph
    }

    fn import_tags(&mut self, id: TypeId, row: &TagRow, placeholders: &BTreeSet<Symbol>) {
        if let Some(name) = placeholders
            .iter()
            .find(|name| row.names.contains(&Tag::Model(**name)))
        {
            self.ensure(id, Kind::Nil(*name));
            return;
        }

        let member = self.ensure(
            id,
            if row.has_strings() {
                Kind::Str
            } else {
                Kind::Model
            },
        );
        self.members[member] = Member {
            names: row.names.clone(),
            compared: row.names.iter().filter(|_| row.compared).cloned().collect(),
            is_open: row.any_string || row.any_model,
            ..Member::default()
        };
    }

    fn import_parts(&mut self, id: TypeId, kind: Kind, parts: Vec<(Part, TypeId)>) -> MemberId {
        if kind != Kind::Operator {
            let components: Vec<_> = parts
                .iter()
                .map(|(_, component)| self.find(*component))
                .collect();
            let is_annotated = self.nodes[id.0].pin != Pin::None;
            for component in components.iter().filter(|_| is_annotated) {
                let pin = &mut self.nodes[component.0].pin;
                *pin = Pin::Static.min(*pin);
            }
            self.patterns.push((id, components));
        }

        let member = self.ensure(id, kind);
        self.members[member].parts.extend(parts);
        member
    }

    fn import_function(&mut self, id: TypeId, form: Form, parts: Vec<(Part, TypeId)>) {
        let function = self.import_parts(id, Kind::Function, parts);
        self.members[function].form = form;
        self.part(function, Part::Value);

        let key = self.part(function, Part::Key);
        if !matches!(form, Form::Empty | Form::Map) {
            self.ensure(key, Kind::Int);
        }
    }

    /// Replaces the terms and rows of `solver` by the solution.
    pub(super) fn export(&self, solver: &mut Solver) {
        let field = |(part, id): (&Part, &TypeId)| {
            if let Part::Field(name) = part {
                Some((*name, *id))
            } else {
                None
            }
        };
        let row = |member: &Member| RecordRow {
            fields: member.parts.iter().filter_map(field).collect(),
            shapes: member.shapes.clone(),
            written: member.written.clone(),
            foreign: member.is_open,
            name: member.alias,
            discriminant: member.discriminant,
            link: member.parent,
        };
        solver.rows = self.members.iter().map(row).collect();

        // Many nodes share a member, which may have hundreds of names.
        let mut tag_rows = vec![None; self.members.len()];
        solver.terms = vec![Term::Free; self.nodes.len()];
        for (id, node) in self.nodes.iter().enumerate() {
            solver.terms[id] = match node.parent {
                Some(parent) => Term::Link(self.find(parent)),
                None if node.is_dynamic => Term::Dynamic,
                None => self.export_node(node, solver, &mut tag_rows),
            };
        }
    }

    /// Returns the term for `node`. `tag_rows` has the row of each member with names that has been exported.
    fn export_node(
        &self,
        node: &Node,
        solver: &mut Solver,
        tag_rows: &mut [Option<usize>],
    ) -> Term {
        let mut placeholders = TagRow::default();
        let mut kinds = KindMap::new();
        for (&kind, &member) in &node.members {
            if let Kind::Nil(name) = kind {
                placeholders.names.insert(Tag::Model(name));
            } else if self.is_placeholder(kind, member) {
                placeholders
                    .names
                    .extend(self.member(member).names.iter().cloned());
            } else if self.member(member).map.is_none() {
                let term = self.export_member(kind, member, solver, tag_rows);
                let position = term
                    .kind()
                    .filter(|_| kind != Kind::Model)
                    .unwrap_or(ValueKind::Model);
                kinds.insert(position, solver.term(term));
            }
        }

        // A type without values is `Int`, so a lone `Nil` is an `Option` too. As an `Atom`, it could end up in a `Some`.
        let payload = match kinds.len() {
            0 if node.members.contains_key(&Kind::Model) => {
                return Term::Link(solver.tag_row(placeholders));
            }
            0 | 1 => kinds
                .into_values()
                .next()
                .unwrap_or_else(|| solver.term(Term::Int)),
            _ => solver.term(Term::Kinds(kinds)),
        };
        if placeholders.is_empty() {
            return Term::Link(payload);
        }
        placeholders.payload = Some(payload);
        Term::Link(solver.tag_row(placeholders))
    }

    fn export_member(
        &self,
        kind: Kind,
        id: MemberId,
        solver: &mut Solver,
        tag_rows: &mut [Option<usize>],
    ) -> Term {
        let member = self.member(id);
        let mut part = |part| {
            member
                .parts
                .get(&part)
                .copied()
                .unwrap_or_else(|| solver.term(Term::Int))
        };
        match kind {
            Kind::Bool => Term::Bool,
            Kind::Int => Term::Int,
            Kind::Opaque(name) => Term::Opaque(name),
            Kind::Record => Term::Record(self.find_member(id)),
            Kind::Set => Term::Set(part(Part::Element)),
            Kind::Operator => {
                let arity = member.parts.len() - 1;
                Term::Operator(
                    (0..arity).map(Part::Item).map(&mut part).collect(),
                    part(Part::Item(arity)),
                )
            }
            Kind::Function => {
                let key = member.parts.get(&Part::Key).map(|key| self.node(*key));
                let has_integer_keys = key.is_none_or(|key| {
                    !key.is_dynamic && key.members.keys().all(|kind| *kind == Kind::Int)
                });
                match member.form {
                    Form::Tuple(length) => {
                        Term::Tuple((0..length).map(Part::Item).map(part).collect())
                    }
                    Form::Empty | Form::Seq if has_integer_keys => Term::Seq(part(Part::Value)),
                    Form::Empty | Form::Seq | Form::Range | Form::Map => {
                        Term::Function(part(Part::Key), part(Part::Value))
                    }
                }
            }
            Kind::Nil(_) | Kind::Model | Kind::Str => {
                let row = tag_rows[self.find_member(id)].get_or_insert_with(|| {
                    solver.tags.push(TagRow {
                        names: member.names.clone(),
                        any_string: member.is_open && kind == Kind::Str,
                        any_model: member.is_open && kind == Kind::Model,
                        compared: !member.compared.is_empty(),
                        ..TagRow::default()
                    });
                    solver.tags.len() - 1
                });
                Term::Tags(*row)
            }
        }
    }
}

fn items(list: &[TypeId]) -> Vec<(Part, TypeId)> {
    (0..).map(Part::Item).zip(list.iter().copied()).collect()
}
