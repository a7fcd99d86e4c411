//! The solver: subtyping at the outermost level of a type, and unification below it.
//!
//! In: the terms and constraints that [`Solver`] has recorded. Out: the same terms, solved.
//!
//! A type variable is a *node*, which has one *member* for each kind of value that it can hold. A flow adds the members
//! of its source to its target, and unifies those that both have, as in Das's one-level flow analysis. For example,
//! `x := Nil; x := s` makes `x` optional but not `s`, and both then have the same element type. A value may therefore
//! be wrapped on its way, but a collection is never converted.
//!
//! Every rule only adds information, so the order of the model's text does not affect a type that its values determine.

mod cycles;
mod rules;
mod terms;
mod unknown;
mod variants;

use std::collections::{BTreeMap, BTreeSet};

use super::generate::RecordLiteral;
use super::solve::{Solver, TypeId};
use crate::base::symbol::Symbol;
use crate::ir::types::{MAX_TUPLE, Tag};

/// The types of the values that enter a model from outside.
#[derive(Default)]
pub(super) struct Boundary {
    /// The constants that the model uses. The program may give them other strings and model values.
    pub(super) constants: Vec<TypeId>,
    /// The values that archetypes read from their parameters.
    pub(super) inputs: Vec<TypeId>,
    /// The inputs for which the model lists only samples.
    pub(super) sampled: Vec<TypeId>,
    /// The types with which each `ref` parameter is read and written.
    pub(super) parameters: Vec<[TypeId; 2]>,
    /// The process ids.
    pub(super) selves: Vec<TypeId>,
    /// The model values that mean "no value".
    pub(super) placeholders: BTreeSet<Symbol>,
    /// The strings that have a definition of their own, as in `Get == "get"`.
    pub(super) declared: BTreeSet<Tag>,
    /// For each `else` or similar branch, the tested values with the tags that they cannot have there.
    pub(super) fallbacks: Vec<Vec<(TypeId, Tag)>>,
}

/// Solves the constraints of `solver`, and adds the records that `@@` builds to `literals`.
pub(super) fn solve(solver: &mut Solver, literals: &mut Vec<RecordLiteral>, boundary: &Boundary) {
    let constraints = std::mem::take(&mut solver.constraints);
    let mut graph = Graph::import(solver, &boundary.placeholders);
    graph.infer(&constraints);

    let placeholders = &boundary.placeholders - &graph.enumerated_placeholders();
    if placeholders != boundary.placeholders {
        graph = Graph::import(solver, &placeholders);
        graph.infer(&constraints);
    }

    graph.open_sampled_keys(&constraints, &boundary.sampled);
    for name in placeholders {
        graph.admit_tested_nil(name, &constraints, boundary);
    }
    graph.propagate(&constraints);
    graph.pair_directions(&boundary.parameters);
    graph.infer(&constraints);
    graph.complete_records();
    graph.default_constants(&boundary.constants);
    graph.infer(&constraints);
    graph.default_ids(&boundary.selves);
    graph.infer(&constraints);

    graph.add_merged_literals(&constraints, literals);
    graph.find_discriminants(literals);
    graph.open_inputs(boundary);
    graph.widen_unknown_inputs(boundary);
    graph.propagate(&constraints);
    while graph.break_cycles() {
        graph.propagate(&constraints);
    }

    graph.complete_placeholders(&constraints);
    graph.export(solver);
}

/// A category of values. Values of different kinds are never equal, except for a record and a function.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// `Nil`, or another of the [`Boundary::placeholders`].
    Nil(Symbol),
    Model,
    Bool,
    Int,
    Str,
    Set,
    Function,
    Record,
    Opaque(Symbol),
    Operator,
}

/// The name of a component of a [`Member`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Element,
    Key,
    Value,
    /// An item of a tuple, or a parameter or the result of an operator, counted from 0.
    Item(usize),
    Field(Symbol),
}

/// The representation of a function, in ascending order of generality.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Form {
    /// `<<>>`, which has every key type and every value type.
    #[default]
    Empty,
    Tuple(usize),
    /// A function over `1..n` that is never used as a sequence.
    Range,
    Seq,
    Map,
}

impl Form {
    fn join(self, other: Self) -> Self {
        let has_tuple = matches!(self, Self::Tuple(_)) || matches!(other, Self::Tuple(_));
        if has_tuple && self != other {
            return self.max(other).max(Self::Seq);
        }
        self.max(other)
    }

    fn of_tuple(length: usize) -> Self {
        match length {
            0 => Self::Empty,
            1..=MAX_TUPLE => Self::Tuple(length),
            _ => Self::Seq,
        }
    }
}

/// The degree to which an annotation fixes a node.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Pin {
    #[default]
    None,
    /// The node is never dynamic. It may gain kinds, because other collections share it.
    Static,
    /// The node gains no kind but `Nil`.
    Exact,
}

#[derive(Default)]
struct Node {
    /// The union-find parent.
    parent: Option<TypeId>,
    members: BTreeMap<Kind, MemberId>,
    is_dynamic: bool,
    pin: Pin,
}

/// An index into [`Graph::members`].
type MemberId = usize;

/// The type of a node's values of one kind. Each kind uses only some of the fields.
#[derive(Default)]
struct Member {
    /// The union-find parent.
    parent: Option<MemberId>,
    parts: BTreeMap<Part, TypeId>,
    form: Form,

    /// The strings or model values that the model names.
    names: BTreeSet<Tag>,
    /// The names with which the model compares a value.
    compared: BTreeSet<Tag>,
    /// `true` if there may be strings, model values or records that the model's text does not show.
    is_open: bool,

    /// The sorted field names of each of a record's variants.
    shapes: BTreeSet<Vec<Symbol>>,
    /// The fields that are updated in place.
    written: BTreeSet<Symbol>,
    alias: Option<Symbol>,
    /// The field that names a record's variants.
    discriminant: Option<Symbol>,
    /// The function that represents a record, if the model uses the record as a map.
    map: Option<MemberId>,
}

#[derive(Default)]
struct Graph {
    nodes: Vec<Node>,
    members: Vec<Member>,
    /// Each collection that a constraint spells out, such as `Set(x)` for `x \in S`, with its components.
    patterns: Vec<(TypeId, Vec<TypeId>)>,
    /// A union-find forest over the unknown nodes between which values flow, so that they will get one type.
    peers: BTreeMap<TypeId, TypeId>,
    /// The nodes whose values reach a test for `Nil` that no value of the model passes.
    tested_for_nil: BTreeSet<TypeId>,
    phase: rules::Phase,
    has_changed: bool,
}

impl Graph {
    fn find(&self, mut id: TypeId) -> TypeId {
        while let Some(parent) = self.nodes[id.0].parent {
            id = parent;
        }
        id
    }

    fn find_member(&self, mut id: MemberId) -> MemberId {
        while let Some(parent) = self.members[id].parent {
            id = parent;
        }
        id
    }

    fn node(&self, id: TypeId) -> &Node {
        &self.nodes[self.find(id).0]
    }

    fn member(&self, id: MemberId) -> &Member {
        &self.members[self.find_member(id)]
    }

    fn member_mut(&mut self, id: MemberId) -> &mut Member {
        let root = self.find_member(id);
        &mut self.members[root]
    }

    fn get(&self, id: TypeId, kind: Kind) -> Option<MemberId> {
        Some(self.find_member(*self.node(id).members.get(&kind)?))
    }

    fn has(&self, id: TypeId, kind: Kind) -> bool {
        self.node(id).members.contains_key(&kind)
    }

    /// Returns the member of `kind`, which is added if the node lacks it.
    fn ensure(&mut self, id: TypeId, kind: Kind) -> MemberId {
        self.get(id, kind).unwrap_or_else(|| {
            let member = self.members.len();
            self.members.push(Member::default());
            self.add(id, kind, member);
            member
        })
    }

    /// Returns a component of `member`, which is added if the member lacks it.
    fn part(&mut self, member: MemberId, part: Part) -> TypeId {
        let fresh = TypeId(self.nodes.len());
        let found = *self.member_mut(member).parts.entry(part).or_insert(fresh);
        if found == fresh {
            self.nodes.push(Node::default());
            self.has_changed = true;
        }
        found
    }

    /// Lets the node `id` hold the values of `member`.
    fn add(&mut self, id: TypeId, kind: Kind, member: MemberId) {
        if let Some(known) = self.get(id, kind) {
            return self.merge(known, member);
        }

        let root = self.find(id);
        self.nodes[root.0].members.insert(kind, member);
        self.has_changed = true;
    }

    fn make_dynamic(&mut self, id: TypeId) {
        let root = self.find(id);
        let node = &mut self.nodes[root.0];
        if !node.is_dynamic && node.pin == Pin::None {
            node.is_dynamic = true;
            self.has_changed = true;
        }
    }

    fn generalize(&mut self, function: MemberId, form: Form) {
        let joined = self.member(function).form.join(form);
        self.has_changed |=
            std::mem::replace(&mut self.member_mut(function).form, joined) != joined;
    }

    fn unify(&mut self, a: TypeId, b: TypeId) {
        let [a, b] = [a, b].map(|id| self.find(id));
        if a == b {
            return;
        }

        // The older node stays the root. Declarations come first, so their many uses form no long chains.
        let root = a.min(b);
        let absorbed = std::mem::take(&mut self.nodes[a.max(b).0]);
        self.nodes[a.max(b).0].parent = Some(root);
        self.has_changed = true;

        let node = &mut self.nodes[root.0];
        node.pin = node.pin.max(absorbed.pin);
        node.is_dynamic = (node.is_dynamic || absorbed.is_dynamic) && node.pin == Pin::None;
        for (kind, member) in absorbed.members {
            self.add(root, kind, member);
        }
    }

    /// Unifies two members of the same kind.
    fn merge(&mut self, a: MemberId, b: MemberId) {
        let [a, b] = [a, b].map(|id| self.find_member(id));
        if a == b {
            return;
        }

        let root = a.min(b);
        let absorbed = std::mem::take(&mut self.members[a.max(b)]);
        self.members[a.max(b)].parent = Some(root);
        self.has_changed = true;

        let member = &mut self.members[root];
        member.form = member.form.join(absorbed.form);
        member.names.extend(absorbed.names);
        member.compared.extend(absorbed.compared);
        member.is_open |= absorbed.is_open;
        member.shapes.extend(absorbed.shapes);
        member.written.extend(absorbed.written);
        member.alias = member.alias.or(absorbed.alias);

        // Unifying a part can merge this member again, so its root is looked up each time.
        for (part, id) in absorbed.parts {
            let known = *self.member_mut(root).parts.entry(part).or_insert(id);
            self.unify(known, id);
        }
        if let Some(function) = absorbed.map {
            self.use_as_map(root, function);
        }
    }

    /// Represents the records of `record` as functions of the type `function`.
    fn use_as_map(&mut self, record: MemberId, function: MemberId) {
        self.has_changed |= self.member(record).map.is_none();
        let known = *self.member_mut(record).map.get_or_insert(function);
        self.merge(known, function);
    }

    /// Returns the components of a node that appear in its Rust type.
    fn components(&self, id: TypeId) -> Vec<TypeId> {
        let node = self.node(id);
        let members = node.members.values().map(|member| self.member(*member));

        let mut found = Vec::new();
        for member in members.filter(|member| !node.is_dynamic && member.map.is_none()) {
            let is_visible = |part: &Part| match member.form {
                Form::Empty => *part != Part::Key || !self.is_unknown(member.parts[part]),
                Form::Tuple(_) => matches!(part, Part::Item(_)),
                Form::Range | Form::Seq | Form::Map => !matches!(part, Part::Item(_)),
            };
            found.extend(
                member
                    .parts
                    .iter()
                    .filter(|(part, _)| is_visible(part))
                    .map(|(_, id)| self.find(*id)),
            );
        }
        found
    }

    /// Returns `roots` and all nodes inside them.
    fn reachable(&self, roots: &[TypeId]) -> BTreeSet<TypeId> {
        let mut found = BTreeSet::new();
        let mut pending = roots.to_vec();
        while let Some(id) = pending.pop() {
            if found.insert(self.find(id)) {
                pending.extend(self.components(id));
            }
        }
        found
    }
}
