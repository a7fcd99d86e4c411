//! The names of generated records and enums, which are taken from declarations and from their contents.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::fresh_name::capitalized;
use crate::base::symbol::Symbol;
use crate::ir::types::{KindEnum, Record, Tag, TagEnum, Type};

/// The maximum number of alternatives that a generated Rust name spells out, as `IntOrMessage` spells out two. The
/// limit applies to the names of record variants and of union enums.
pub(super) const MAX_NAMES: usize = 3;

/// The maximum number of model values that the name of a generated `Option`-like enum spells out. For example,
/// `IntOrNil` spells out one model value, `Nil`.
const MAX_MODEL_VALUES_IN_NAME: usize = 2;

/// Builds the enum for a union of `types`.
///
/// A union with few members is named after them, like `IntOrMessage`. A larger union takes the name `holder`, which is
/// the name of a variable or operator that has the union type.
pub(super) fn kind_enum(
    types: &[Type],
    holder: Option<&String>,
    records: &[Record],
    enums: &[TagEnum],
) -> KindEnum {
    let variants: Vec<String> = types.iter().map(|t| variant_name(t, records)).collect();
    let holder = holder.filter(|_| variants.len() > MAX_NAMES);
    // If the holder can also hold a model value, its name is taken by the enclosing optional enum.
    let taken = |name: &String| enums.iter().any(|e| e.name == *name);
    let holder = holder.map(|name| {
        if taken(name) {
            format!("{name}_value")
        } else {
            name.clone()
        }
    });
    let name = holder.unwrap_or_else(|| variants.join("Or"));
    KindEnum {
        name,
        kinds: types.iter().cloned().zip(variants).collect(),
    }
}

/// Returns the name of the Rust enum variant that represents `t` as one alternative of a union type. For example, the
/// integer alternative is named `Int`.
fn variant_name(t: &Type, records: &[Record]) -> String {
    match t {
        Type::Bool => "Bool".to_owned(),
        Type::Int => "Int".to_owned(),
        Type::Atom => "Atom".to_owned(),
        // An enum here has only strings, because named model values are kept outside the union.
        Type::Str | Type::Enum(_) => "Str".to_owned(),
        Type::Opaque(name) => capitalized(name),
        Type::Set(_) => "Set".to_owned(),
        Type::Seq(_) => "Seq".to_owned(),
        Type::Tuple(_) => "Tuple".to_owned(),
        Type::Function(..) => "Function".to_owned(),
        Type::Record(id) => capitalized(&records[*id].name),
        Type::Optional(..) | Type::Kinds(..) | Type::Value => "Value".to_owned(),
    }
}

/// Names an `Option`-like enum, which holds either a value of type `t` or one of the model values in `tags`. An example
/// is `IntOrNil`. Returns `None` if `t` has no short name, or if there are too many model values to list.
pub(super) fn optional_name(
    t: &Type,
    tags: &[(Tag, String)],
    records: &[Record],
) -> Option<String> {
    let others: Vec<_> = tags
        .iter()
        .map(|(tag, _)| capitalized(tag.text()))
        .collect();
    let value = short_name(t, records).or_else(|| (*t == Type::Atom).then(|| "Atom".to_owned()))?;
    (others.len() <= MAX_MODEL_VALUES_IN_NAME).then(|| format!("{value}Or{}", others.join("Or")))
}

/// Returns a name for `t` to use inside the name of a generated enum, such as `SetOfInt` in `SetOfIntOrNil`. Only
/// booleans, integers, strings, opaque values, records, and sets and sequences of these have such a name.
fn short_name(t: &Type, records: &[Record]) -> Option<String> {
    match t {
        Type::Bool => Some("Bool".to_owned()),
        Type::Int => Some("Int".to_owned()),
        Type::Str => Some("Str".to_owned()),
        Type::Opaque(name) => Some(capitalized(name)),
        Type::Record(id) => Some(capitalized(&records[*id].name)),
        Type::Set(t) => short_name(t, records).map(|t| format!("SetOf{t}")),
        Type::Seq(t) => short_name(t, records).map(|t| format!("SeqOf{t}")),
        Type::Atom | Type::Enum(_) | Type::Optional(..) => None,
        Type::Tuple(_) | Type::Function(..) | Type::Kinds(..) | Type::Value => None,
    }
}

/// Returns the name of an element of the set `name`, such as `Entry` for `Entries`.
pub(super) fn singular(name: &str) -> String {
    if let Some(stem) = name.strip_suffix("ies") {
        return format!("{stem}y");
    }
    let is_word = |stem: &&str| stem.len() > 1 && !stem.ends_with(['s', 'u']);
    name.strip_suffix('s')
        .filter(is_word)
        .unwrap_or(name)
        .to_owned()
}

/// The possible Rust names for the generated records and enums. They come from the model: for example, a record type
/// may be named after a variable that holds it.
#[derive(Default)]
pub(super) struct NameCandidates {
    /// The Rust names that the user chose for record types with `@typeAlias`, keyed by the index of the record type.
    /// They take precedence over all other candidates.
    pub(super) pinned: BTreeMap<usize, String>,
    /// Candidate Rust names for record types, keyed by the index of the record type. Each is the name of a local
    /// variable or bound name whose value is one such record, rather than a collection of them.
    direct: BTreeMap<usize, String>,
    /// Fallback Rust names for record types, keyed by the index of the record type. Each is the name of some
    /// declaration whose value is such a record or a collection of them.
    records: BTreeMap<usize, String>,
    /// A candidate name for each enum of strings and model values, keyed by the enum's index.
    ///
    /// The flag is `true` for a preferred name. The name of a variable that holds a set, sequence or union is not
    /// preferred, because it describes the enum's values poorly.
    pub(super) enums: BTreeMap<usize, (String, bool)>,
    /// A candidate Rust name for each enum that represents a union type, such as "an integer or a record". The key is
    /// the index of the enum.
    pub(super) kinds: BTreeMap<usize, String>,
}

impl NameCandidates {
    pub(super) fn add(&mut self, name: &Symbol, t: &Type, local: bool) {
        if let (Type::Record(id), true) = (record_member(t), local) {
            let known = self.direct.entry(*id).or_insert_with(|| name.to_string());
            // Many variables hold messages, and one called `message` gives the best name.
            if &**name == "message" {
                *known = name.to_string();
            }
        }
        if let Type::Kinds(id, _) = payload_of(element_type(t)) {
            self.kinds.entry(*id).or_insert_with(|| name.to_string());
        }
        if let Type::Record(id) = record_member(element_type(t)) {
            self.records.entry(*id).or_insert_with(|| name.to_string());
        }
        if let Some(id) = enum_in(t) {
            // The name of a collection is a poor name for its elements.
            let best = !matches!(t, Type::Set(_) | Type::Seq(_) | Type::Kinds(..));
            let known = self
                .enums
                .entry(id)
                .or_insert_with(|| (name.to_string(), best));
            if best && !known.1 {
                *known = (name.to_string(), true);
            }
        }
    }

    /// Proposes a bound name as the Rust name of its type `t`. In `\E msg \in queue`, for example, `msg` describes the
    /// element type better than `queue` does.
    pub(super) fn add_bound(&mut self, name: &Symbol, t: &Type) {
        if let (Type::Record(id), true) = (t, name.len() > 1) {
            self.direct.entry(*id).or_insert_with(|| name.to_string());
        }
        if let Some(id) = enum_in(t) {
            self.enums
                .entry(id)
                .or_insert_with(|| (name.to_string(), false));
        }
    }

    /// Proposes a Rust name for a record type that the model writes to the `ref` parameter `name`. For a parameter
    /// `net`, the proposal is `netWrite`. It is used only if no variable gives the record type a name.
    pub(super) fn add_written(&mut self, name: &Symbol, t: &Type) {
        if let Type::Record(id) = record_member(element_type(t)) {
            self.records
                .entry(*id)
                .or_insert_with(|| format!("{name}Write"));
        }
    }

    /// Proposes the field `name` for the record type that it holds, if nothing but a `poor` candidate names that type.
    pub(super) fn add_field(&mut self, name: &Symbol, t: &Type, poor: &BTreeSet<String>) {
        let element = element_type(t);
        let Type::Record(id) = record_member(element) else {
            return;
        };

        if self
            .records
            .get(id)
            .is_none_or(|known| poor.contains(known))
        {
            let is_collection = payload_of(element) != payload_of(t);
            let name = if is_collection {
                singular(name)
            } else {
                name.to_string()
            };
            self.records.insert(*id, name);
        }
    }

    pub(super) fn of_record(&self, id: usize) -> String {
        let name = self
            .pinned
            .get(&id)
            .or_else(|| self.direct.get(&id))
            .or_else(|| self.records.get(&id));
        name.cloned().unwrap_or_else(|| format!("record{id}"))
    }
}

/// Returns `T` if `t` is an optional type such as "`Nil` or a `T`". Otherwise returns `t` itself.
pub(super) fn payload_of(t: &Type) -> &Type {
    match t {
        Type::Optional(_, t) => t,
        _ => t,
    }
}

/// Returns the record type among the alternatives of the optional or union type `t`, such as `Message` for "`Nil` or
/// `Message`". If there is none, returns `t` without its optional wrapper.
fn record_member(t: &Type) -> &Type {
    match t {
        Type::Optional(_, t) => record_member(t),
        Type::Kinds(_, kinds) => kinds
            .iter()
            .find(|t| matches!(t, Type::Record(_)))
            .unwrap_or(t),
        _ => t,
    }
}

/// Returns the innermost element type of a collection type, and any other type unchanged.
fn element_type(t: &Type) -> &Type {
    match t {
        Type::Set(e) | Type::Seq(e) | Type::Function(_, e) => element_type(e),
        Type::Optional(_, e) => match element_type(e) {
            record @ Type::Record(_) => record,
            _ => t,
        },
        other => other,
    }
}

/// Returns the enum that the optional type `t`, or its elements, wrap.
pub(super) fn payload_enum(t: &Type) -> Option<usize> {
    enum_in(payload_of(element_type(t)))
}

/// Finds the first enum of strings and model values inside the type `t`, and returns its index in `enums`. The search
/// enters sets, sequences, functions and unions, but not record fields.
pub(super) fn enum_in(t: &Type) -> Option<usize> {
    match t {
        Type::Enum(id) | Type::Optional(id, _) => Some(*id),
        Type::Kinds(_, kinds) => kinds.iter().find_map(enum_in),
        Type::Set(e) | Type::Seq(e) => enum_in(e),
        Type::Function(k, e) => enum_in(e).or_else(|| enum_in(k)),
        _ => None,
    }
}
