//! The last phase of inference: converts solved type variables to [`Type`]s, and names the generated records and enums.
//!
//! The names are taken from the model: from type aliases, from variables that hold the type, and from tags.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::generate::{Generator, RecordLiteral, RefTypeVars};
use super::kinds::KindMap;
use super::naming::{
    MAX_NAMES, NameCandidates, enum_in, kind_enum, optional_name, payload_enum, singular,
};
use super::solve::{Term, TypeId};
use super::{MappingUse, OperatorType, RefType, Types};
use crate::base::symbol::Symbol;
use crate::ir::resolved::{
    ConstantId, ExprId, ExprKind, MappingMacroId, OperatorId, VariableId, VariableKind,
};
use crate::ir::standard::Kind;
use crate::ir::types::{KindEnum, MAX_TUPLE, Record, Shape, Tag, TagEnum, Type};

impl Generator<'_> {
    /// Converts all type variables to their final types.
    pub(super) fn finalize(self) -> Types {
        let mut finalizer = Finalizer::new(&self);
        let count = self.input.model.expr_count as usize;
        let exprs = (0..count)
            .map(|n| {
                self.exprs
                    .get(&ExprId(n as u32))
                    .map_or(Type::Value, |t| finalizer.of(*t, 0))
            })
            .collect();
        let all = |list: &[TypeId], f: &mut Finalizer<'_, '_>| {
            list.iter().map(|t| f.of(*t, 0)).collect::<Vec<_>>()
        };
        let variables = all(&self.variables, &mut finalizer);
        let bounds = all(&self.bounds, &mut finalizer);
        let constants = all(&self.constants, &mut finalizer);
        let constant_operators = (0..)
            .zip(&self.constants)
            .filter_map(|(n, t)| match self.solver.get(*t) {
                Term::Operator(parameters, result) => {
                    let parameters = all(parameters, &mut finalizer);
                    let result = finalizer.of(*result, 0);
                    Some((ConstantId(n), OperatorType { parameters, result }))
                }
                _ => None,
            })
            .collect();
        let selves = all(&self.selves, &mut finalizer);
        let refs = self
            .refs
            .iter()
            .map(|(v, r)| (*v, finalizer.ref_type(r)))
            .collect();
        let mappings = self
            .uses
            .iter()
            .map(|u| MappingUse {
                mapping: u.mapping,
                variable: u.variable,
                global: u.global,
                stored: finalizer.of(u.stored, 0),
                self_type: finalizer.of(u.self_type, 0),
                types: finalizer.ref_type(&u.types),
                read: u.read.clone(),
                write: u.write.clone(),
            })
            .collect();
        let (records, enums, kinds) = finalizer.into_definitions();
        Types {
            opaque: self.input.model.annotations.opaque.clone(),
            exprs,
            variables,
            bounds,
            constants,
            constant_operators,
            selves,
            refs,
            records,
            enums,
            kinds,
            mappings,
        }
    }
}

/// The state of the conversion from solved type variables to final types. The conversion also collects the definitions
/// of the records and enums that the generated Rust code needs.
struct Finalizer<'c, 'm> {
    cx: &'c Generator<'m>,
    records: Vec<Record>,
    /// The record types converted so far. The key is the index of the solver's `RecordRow`, and the value is an index
    /// into `records`.
    rows: HashMap<usize, usize>,
    /// The indices in `records` of the types that each alias names.
    aliased: HashMap<Symbol, Vec<usize>>,
    enums: Vec<TagEnum>,
    /// The sets of strings and model values converted so far. The key is the index of the solver's `TagRow`, and the
    /// value is its final type.
    tags: HashMap<usize, Type>,
    kinds: Vec<Vec<Type>>,
    /// The union types that are currently being converted to their final types. If the conversion reaches one of them
    /// again, that union contains itself.
    in_progress: HashSet<TypeId>,
}

impl<'c, 'm> Finalizer<'c, 'm> {
    fn new(cx: &'c Generator<'m>) -> Self {
        Self {
            cx,
            records: Vec::new(),
            rows: HashMap::new(),
            aliased: HashMap::new(),
            enums: Vec::new(),
            tags: HashMap::new(),
            kinds: Vec::new(),
            in_progress: HashSet::new(),
        }
    }

    fn ref_type(&mut self, r: &RefTypeVars) -> RefType {
        RefType {
            indices: r.indices.iter().map(|t| self.of(*t, 0)).collect(),
            read: self.of(r.read, 0),
            write: self.of(r.write, 0),
        }
    }

    /// Returns the final type of `t`. A type that is still unknown, or too deeply nested, is the dynamic type.
    fn of(&mut self, t: TypeId, depth: usize) -> Type {
        if depth > 32 {
            return Type::Value;
        }
        let boxed = |cx: &mut Self, t: TypeId| Box::new(cx.of(t, depth + 1));
        match self.cx.solver.get(t).clone() {
            Term::Free | Term::Dynamic | Term::Link(_) | Term::Operator(..) => Type::Value,
            Term::Bool => Type::Bool,
            Term::Int => Type::Int,
            Term::Opaque(name) => Type::Opaque(name),
            Term::Tags(row) => self.tags(row, depth),
            Term::Kinds(kinds) => self.of_kinds(t, &kinds, depth),
            Term::Set(a) => Type::Set(boxed(self, a)),
            Term::Seq(a) => Type::Seq(boxed(self, a)),
            Term::Tuple(items) if items.is_empty() => Type::Seq(Box::new(Type::Value)),
            Term::Tuple(items) if items.len() > MAX_TUPLE => Type::Value,
            Term::Tuple(items) => {
                Type::Tuple(items.into_iter().map(|t| self.of(t, depth + 1)).collect())
            }
            Term::Function(k, v) => Type::Function(boxed(self, k), boxed(self, v)),
            Term::Range(v) => Type::Function(Box::new(Type::Int), boxed(self, v)),
            Term::Record(row) => {
                let row = self.cx.solver.find_row(row);
                if let Some(known) = self.rows.get(&row) {
                    return Type::Record(*known);
                }
                if self.cx.solver.rows[row].shapes.is_empty() {
                    // The model reads fields of this record type but never constructs it.
                    return Type::Value;
                }
                let id = self.records.len();
                self.rows.insert(row, id);
                self.records.push(Record {
                    name: String::new(),
                    fields: BTreeMap::new(),
                    shapes: Vec::new(),
                    tag: None,
                });
                let source = self.cx.solver.rows[row].clone();
                let fields = source
                    .fields
                    .iter()
                    .map(|(n, t)| (*n, self.of(*t, depth + 1)))
                    .collect();
                self.records[id].fields = fields;
                let shapes: Vec<_> = source.shapes.iter().cloned().collect();
                match self.find_discriminant(row, &self.records[id].fields) {
                    Some((tag, shapes)) => {
                        (self.records[id].tag, self.records[id].shapes) = (Some(tag), shapes)
                    }
                    None => self.records[id].shapes = self.shapes(row, &shapes),
                }
                Type::Record(self.share_alias(row, id))
            }
        }
    }

    /// Returns the record that stands for `row`: an earlier struct with its alias and fields, or else the new `id`.
    ///
    /// Each mention of an alias has its own row, and rows merge only if a value flows between them.
    fn share_alias(&mut self, row: usize, id: usize) -> usize {
        let Some(alias) = self.cx.solver.rows[row].name else {
            return id;
        };
        let new = &self.records[id];
        let is_equal = |other: &&usize| {
            let other = &self.records[**other];
            let structs = (&other.shapes[..], &new.shapes[..]);
            other.fields == new.fields && matches!(structs, ([a], [b]) if a.fields == b.fields)
        };
        let known = self.aliased.entry(alias).or_default();

        // Only the last record can be removed. A duplicate is the last, because its fields have known types.
        let is_last = id + 1 == self.records.len();
        let Some(&equal) = known.iter().find(is_equal).filter(|_| is_last) else {
            known.push(id);
            return id;
        };

        self.records.pop();
        self.rows.insert(row, equal);
        equal
    }

    /// Chooses the Rust representation of the union type `t`, such as "an integer or a record". The result is an enum
    /// with one variant per member type. If a value could belong to several members, it is the dynamic type `Value`.
    fn of_kinds(&mut self, t: TypeId, kinds: &KindMap, depth: usize) -> Type {
        let root = self.cx.solver.find(t);
        // A recursive union has the dynamic type.
        if !self.in_progress.insert(root) {
            return Type::Value;
        }
        let types: Vec<Type> = kinds.values().map(|t| self.of(*t, depth + 1)).collect();
        self.in_progress.remove(&root);
        let has_models = |t: &Type| match t {
            Type::Enum(id) => self.enums[*id]
                .tags
                .iter()
                .any(|(tag, _)| matches!(tag, Tag::Model(_))),
            _ => false,
        };
        if !types.iter().all(Type::is_of_one_kind) || types.iter().any(has_models) {
            return Type::Value;
        }
        // Structurally equal unions share one enum.
        let known = self.kinds.iter().position(|k| *k == types);
        let id = known.unwrap_or_else(|| {
            self.kinds.push(types.clone());
            self.kinds.len() - 1
        });
        Type::Kinds(id, types)
    }

    /// Chooses the Rust type for a value that is drawn from a set of strings and model values, such as
    /// `{"get", "put"}`. `row` is the index of the set (a `TagRow`) in the solver. The set may also have a payload
    /// type, like the integer in "`Nil` or an integer".
    ///
    /// The type is normally an enum with one variant per value. A general type (string, model value or dynamic) is used
    /// instead in these cases:
    ///
    /// * The set may include values that the model does not name.
    /// * The set has only one element and no payload type.
    /// * The set holds only strings, and the model never compares them with a fixed string.
    /// * The payload type is dynamic.
    fn tags(&mut self, row: usize, depth: usize) -> Type {
        if let Some(known) = self.tags.get(&row) {
            return known.clone();
        }
        let tags = self.cx.solver.tags[row].clone();
        let models = tags.any_model || tags.names.iter().any(|t| matches!(t, Tag::Model(_)));
        // This provisional entry gives a recursive occurrence the dynamic type.
        self.tags.insert(row, Type::Value);
        let payload = match tags.payload {
            Some(t) if !matches!(self.cx.solver.get(t), Term::Free) => Some(self.of(t, depth + 1)),
            _ => None,
        };
        let found = match (models, tags.has_strings(), payload) {
            (false, true, _) if tags.any_string || !tags.compared || tags.names.len() < 2 => {
                Type::Str
            }
            (true, false, None) if tags.any_model || tags.names.len() < 2 => Type::Atom,
            (_, _, Some(Type::Value)) => Type::Value,
            _ if tags.any_string || tags.any_model => Type::Value,
            (.., payload) => {
                let names: Vec<_> = tags.names.into_iter().map(|t| (t, String::new())).collect();
                // Equal sets of tags share one enum.
                let known = self
                    .enums
                    .iter()
                    .position(|e| e.tags == names && e.payload == payload);
                let id = known.unwrap_or(self.enums.len());
                if known.is_none() {
                    self.enums.push(TagEnum {
                        name: String::new(),
                        tags: names,
                        payload: payload.clone(),
                    });
                }
                match payload {
                    None => Type::Enum(id),
                    Some(t) => Type::Optional(id, Box::new(t)),
                }
            }
        };
        self.tags.insert(row, found.clone());
        found
    }

    /// Finds a field that tells the variants of a record type apart, such as `type` in `[type |-> "ack"]`. Returns this
    /// discriminant field and the variants.
    ///
    /// A field qualifies only if it has an enum type and the model never updates it separately from its record. In
    /// addition, all records of the type must come from record literals.
    ///
    /// If the literals of a variant fix the field's value, the variant implies that value. Otherwise it stores the
    /// field.
    fn find_discriminant(
        &self,
        row: usize,
        fields: &BTreeMap<Symbol, Type>,
    ) -> Option<(Symbol, Vec<Shape>)> {
        let source = &self.cx.solver.rows[row];
        let literals: Vec<_> = self
            .cx
            .literals
            .iter()
            .filter(|l| self.cx.solver.find_row(l.row) == row)
            .collect();
        if source.foreign || (source.shapes.len() < 2 && source.discriminant.is_none()) {
            return None;
        }
        fields
            .iter()
            .filter(|(f, t)| matches!(t, Type::Enum(_)) && !source.written.contains(*f))
            .filter(|(f, _)| source.discriminant.is_none_or(|chosen| chosen == **f))
            .find_map(|(field, _)| {
                let mut shapes = Vec::new();
                for fields in &source.shapes {
                    let of_shape: Vec<_> = literals
                        .iter()
                        .filter(|l| l.shape == *fields)
                        .copied()
                        .collect();
                    shapes.extend(tagged_shapes(
                        *field,
                        fields,
                        &of_shape,
                        source.discriminant.is_some(),
                    )?);
                }
                shapes.sort_by(|a, b| {
                    (a.fields.len(), &a.fields, &a.tag).cmp(&(b.fields.len(), &b.fields, &b.tag))
                });
                (shapes.len() > 1 && shapes.iter().any(|s| s.tag.is_some()))
                    .then_some((*field, shapes))
            })
    }

    /// Names the variants of a record type that has no discriminant field. Each element of `shapes` lists the fields of
    /// one variant.
    ///
    /// If all variants have a field in common and its values differ between them, each variant is named after its
    /// values of that field. Otherwise a variant is named after the fields that no other variant has.
    fn shapes(&self, row: usize, shapes: &[Vec<Symbol>]) -> Vec<Shape> {
        let common = shapes
            .first()
            .into_iter()
            .flatten()
            .filter(|f| shapes.iter().all(|s| s.contains(f)));
        let named =
            |tags: &[BTreeSet<Symbol>]| tags.iter().filter(|names| !names.is_empty()).count();
        // Choose the common field whose values distinguish the most shapes. The first such field wins a tie.
        let mut tags: Vec<BTreeSet<Symbol>> = vec![BTreeSet::new(); shapes.len()];
        for field in common {
            let found: Vec<_> = shapes
                .iter()
                .map(|s| self.field_value_names(row, s, field))
                .collect();
            let distinct = found
                .iter()
                .enumerate()
                .all(|(n, names)| found[..n].iter().all(|o| o.is_disjoint(names)));
            if distinct && named(&found) > named(&tags) {
                tags = found;
            }
        }
        let name = |(n, fields): (usize, &Vec<Symbol>)| {
            let distinctive: Vec<_> = match &tags[n] {
                names if (1..=MAX_NAMES).contains(&names.len()) => {
                    return names
                        .iter()
                        .map(|t| t.to_string())
                        .collect::<Vec<_>>()
                        .join("_or_");
                }
                _ => fields
                    .iter()
                    .filter(|f| shapes.iter().filter(|s| s.contains(f)).count() == 1)
                    .collect(),
            };
            let fields = if distinctive.is_empty() {
                fields.iter().collect()
            } else {
                distinctive
            };
            fields
                .iter()
                .map(|f| f.to_string())
                .collect::<Vec<_>>()
                .join("_")
        };
        let names: Vec<String> = shapes.iter().enumerate().map(name).collect();
        shapes
            .iter()
            .zip(names)
            .map(|(s, name)| Shape {
                name,
                fields: s.clone(),
                tag: None,
                possible: Vec::new(),
            })
            .collect()
    }

    /// Returns the values of `field` from which a record variant can be named, such as `ack` for `[type |-> "ack"]`.
    /// `row` identifies the record type, and `shape` lists the fields of the variant.
    ///
    /// The values come from the variant's record literals. The result is empty if any literal's value is unknown.
    fn field_value_names(&self, row: usize, shape: &[Symbol], field: &Symbol) -> BTreeSet<Symbol> {
        let literals = self
            .cx
            .literals
            .iter()
            .filter(|l| l.shape == *shape && self.cx.solver.find_row(l.row) == row);
        let names = literals.map(|l| {
            l.tags
                .iter()
                .find(|(f, _)| f == field)
                .map(|(_, possible)| possible)
        });
        let names: Option<Vec<_>> = names.collect();
        names
            .into_iter()
            .flatten()
            .flatten()
            .map(|(name, _)| *name)
            .collect()
    }

    /// Names the requests and replies after their role, and other records after the record set that defines them.
    fn name_by_role(&mut self, names: &mut NameCandidates) {
        let model = &self.cx.input.model;
        for (kind, role) in [(Kind::Requests, "request"), (Kind::Replies, "reply")] {
            let has_role = |id: MappingMacroId| model.kind_of(id) == Some(kind);
            let mut records = BTreeMap::new();
            for usage in self
                .cx
                .uses
                .iter()
                .filter(|usage| usage.mapping.is_some_and(has_role))
            {
                let side = if kind == Kind::Requests {
                    usage.types.read
                } else {
                    usage.types.write
                };
                if let Type::Record(id) = self.of(side, 0) {
                    records
                        .entry(id)
                        .or_insert(model.variable(usage.variable).name);
                }
            }

            for (id, variable) in &records {
                let name = if records.len() == 1 {
                    role.to_owned()
                } else {
                    format!("{variable}_{role}")
                };
                names.pinned.entry(*id).or_insert(name);
            }
        }

        for (definition, result) in model.operators.iter().zip(&self.cx.results) {
            let is_record_set = definition.parameters.is_empty()
                && definition
                    .body
                    .any(&mut |e| matches!(e.kind, ExprKind::RecordSet(_)));
            if let (true, Type::Set(element)) = (is_record_set, self.of(*result, 0))
                && let Type::Record(id) = *element
            {
                names
                    .pinned
                    .entry(id)
                    .or_insert_with(|| singular(&definition.name));
            }
        }
    }

    /// Names the records that only other records hold. An operator that merely passes them on, such as `Without(f, S)`,
    /// says nothing about them.
    fn name_by_field(&self, names: &mut NameCandidates) {
        let operators = self.cx.input.model.operators.iter();
        let generic = operators.filter(|operator| {
            !operator.parameters.is_empty()
                && !operator
                    .body
                    .any(&mut |e| matches!(e.kind, ExprKind::Record(_) | ExprKind::RecordSet(_)))
        });
        let poor = generic.map(|operator| operator.name.to_string()).collect();

        for (field, t) in self.records.iter().flat_map(|record| &record.fields) {
            names.add_field(field, t, &poor);
        }
    }

    /// Chooses a Rust name for each generated record type and enum. Returns the definitions of the records, of the
    /// enums of strings and model values, and of the enums that represent union types.
    fn into_definitions(mut self) -> (Vec<Record>, Vec<TagEnum>, Vec<KindEnum>) {
        let mut names = NameCandidates::default();
        let model = &self.cx.input.model;
        for (n, v) in model.variables.iter().enumerate() {
            let t = self.of(self.cx.variables[n], 0);
            names.add(&v.name, &t, v.kind == VariableKind::Local);
            if let Some(id) = payload_enum(&t) {
                names.add(&v.name, &Type::Enum(id), false);
            }
        }
        for (n, o) in model.operators.iter().enumerate() {
            let t = self.of(self.cx.results[n], 0);
            names.add(&o.name, &t, false);
        }
        for (n, b) in model.bounds.iter().enumerate() {
            let t = self.of(self.cx.bounds[n], 0);
            names.add_bound(&b.name, &t);
        }
        for (n, v) in (0..).zip(&model.variables) {
            if let Some(r) = self.cx.refs.get(&VariableId(n)) {
                let t = self.of(r.write, 0);
                names.add_written(&v.name, &t);
            }
        }
        self.name_by_role(&mut names);
        self.name_by_field(&mut names);
        for (row, id) in &self.rows {
            if let Some(name) = &self.cx.solver.rows[*row].name {
                names.pinned.insert(*id, name.to_string());
            }
        }
        for (id, record) in self.records.iter_mut().enumerate() {
            record.name = names.of_record(id);
        }
        let mut fields = BTreeMap::new();
        for record in &self.records {
            for (field, t) in &record.fields {
                for id in enum_in(t).into_iter().chain(payload_enum(t)) {
                    fields
                        .entry(id)
                        .or_insert_with(|| format!("{}_{field}", record.name));
                }
            }
        }
        // A variant takes the name of the operator that defines its tag, as in `Get == "get"`.
        let operator_names: HashMap<Tag, Symbol> = (0..model.operators.len())
            .rev()
            .filter_map(|n| Some((model.tag_of(OperatorId(n as u32))?, model.operators[n].name)))
            .collect();
        for (id, e) in self.enums.iter_mut().enumerate() {
            let name = names.enums.get(&id).filter(|(_, best)| *best);
            let name = name
                .map(|(n, _)| n.clone())
                .or_else(|| fields.get(&id).cloned());
            let name = name.or_else(|| names.enums.get(&id).map(|(n, _)| n.clone()));
            // An optional enum is named after its contents, like `IntOrNil`, in preference to a variable.
            let either = e
                .payload
                .as_ref()
                .and_then(|t| optional_name(t, &e.tags, &self.records));
            // The payload takes the name of the variable that holds both.
            let wraps_enum = matches!(e.payload, Some(Type::Enum(_)));
            let name = name.map(|name| {
                if wraps_enum {
                    format!("{name}_or_{}", e.tags[0].0.text())
                } else {
                    name
                }
            });
            e.name = either.or(name).unwrap_or_else(|| format!("tag{id}"));
            for (tag, variant) in &mut e.tags {
                *variant = operator_names
                    .get(tag)
                    .unwrap_or_else(|| tag.text())
                    .to_string();
            }
        }
        let kinds = (self.kinds.iter().enumerate())
            .map(|(id, types)| kind_enum(types, names.kinds.get(&id), &self.records, &self.enums))
            .collect();
        (self.records, self.enums, kinds)
    }
}

/// Builds the Rust enum variants for a group of record literals that all have the same `fields`.
///
/// `field` is the discriminant, such as `type` in `[type |-> "ack"]`. If every literal fixes its value, there is one
/// variant per value. Otherwise there is a single variant, which stores the discriminant. Returns `None` if the records
/// have no such field. With `splits_sets`, a record set such as `[type : {"get", "put"}]` fixes each of its values.
fn tagged_shapes(
    field: Symbol,
    fields: &[Symbol],
    literals: &[&RecordLiteral],
    splits_sets: bool,
) -> Option<Vec<Shape>> {
    let named = |l: &RecordLiteral| {
        l.tags
            .iter()
            .find(|(f, _)| *f == field)
            .map(|(_, possible)| possible.clone())
    };
    let mut names: BTreeMap<Tag, Symbol> = BTreeMap::new();
    let mut fixed = true;
    let mut all_known = true;
    if !fields.contains(&field) {
        return None;
    }
    for literal in literals {
        let possible = named(literal);
        let known: Option<Vec<_>> = possible.and_then(|p| {
            p.into_iter()
                .map(|(name, tag)| Some((name, tag?)))
                .collect()
        });
        fixed &= known
            .as_ref()
            .is_some_and(|k| k.len() == 1 || (splits_sets && literal.is_set));
        all_known &= known.is_some();
        for (name, tag) in known.into_iter().flatten() {
            names.entry(tag).or_insert(name);
        }
    }
    let shape = |name: String, tag: Option<Tag>, possible: Vec<Tag>| Shape {
        name,
        fields: fields.to_vec(),
        tag,
        possible,
    };
    if fixed {
        return Some(
            names
                .iter()
                .map(|(t, name)| shape(name.to_string(), Some(t.clone()), vec![t.clone()]))
                .collect(),
        );
    }
    if all_known && names.len() <= MAX_NAMES {
        let name = names
            .values()
            .map(|n| n.to_string())
            .collect::<Vec<_>>()
            .join("_or_");
        return Some(vec![shape(name, None, names.into_keys().collect())]);
    }
    let others = fields
        .iter()
        .filter(|f| **f != field)
        .map(|f| f.to_string());
    let possible = names.into_keys().filter(|_| all_known).collect();
    Some(vec![shape(
        others.collect::<Vec<_>>().join("_"),
        None,
        possible,
    )])
}
