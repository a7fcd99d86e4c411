//! Allocation of the identifiers in the generated module.
//!
//! A name from the model must not shadow a name from Rust's prelude, the runtime's traits or the generated code, nor
//! collide with another name from the model after case conversion. This module lists the reserved names and resolves
//! collisions with suffixes.
//!
//! Types (records, enums, archetypes and their modules, marker traits, mapping macro resources) share one namespace
//! with the items inside each archetype's module, because those modules import everything from their parent. Fields,
//! getters and methods have a namespace each. Variables and bound names are made unique across the whole model, so that
//! two different names never shadow each other.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use proc_macro2::Ident;
use std::rc::Rc;

use super::names::{ident, pascal, snake};
use super::variant_names::VariantNames;
use crate::base::fresh_name::{fresh_name, fresh_snake_name};
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Argument, Model, VariableId, VariableKind};
use crate::ir::types::{Record, TagEnum};
use crate::middle::infer::Types;

/// The types, traits, variants and primitive types that are in scope in every Rust module.
const PRELUDE: &[&str] = &[
    "AsMut",
    "AsRef",
    "AsyncFn",
    "AsyncFnMut",
    "AsyncFnOnce",
    "Box",
    "Clone",
    "Copy",
    "Debug",
    "Default",
    "DoubleEndedIterator",
    "Drop",
    "Eq",
    "Err",
    "ExactSizeIterator",
    "Extend",
    "Fn",
    "FnMut",
    "FnOnce",
    "From",
    "FromIterator",
    "Future",
    "Hash",
    "Into",
    "IntoFuture",
    "IntoIterator",
    "Iterator",
    "None",
    "Ok",
    "Option",
    "Ord",
    "PartialEq",
    "PartialOrd",
    "Result",
    "Self",
    "Send",
    "Sized",
    "Some",
    "String",
    "Sync",
    "ToOwned",
    "ToString",
    "TryFrom",
    "TryInto",
    "Unpin",
    "Vec",
    "bool",
    "char",
    "f32",
    "f64",
    "i128",
    "i16",
    "i32",
    "i64",
    "i8",
    "isize",
    "str",
    "u128",
    "u16",
    "u32",
    "u64",
    "u8",
    "usize",
];

/// The type and module names that the generated code itself defines or refers to.
const GENERATED_TYPES: &[&str] = &[
    "Constants",
    "Frame",
    "Label",
    "State",
    "T",
    "Variables",
    "VariablesSnapshot",
    "alloc",
    "clippy",
    "core",
    "diagnostic",
    "model",
    "rt",
    "std",
];

/// The method names that a model's operator must not get in Rust. Generated code calls operators on an
/// `Arc<Constants>`. The `Arc` has these methods through the prelude, and they would shadow an operator of the same
/// name.
const ARC_METHODS: &[&str] = &[
    "as_ref",
    "clone",
    "clone_from",
    "clone_into",
    "drop",
    "eq",
    "into",
    "ne",
    "to_owned",
    "try_into",
];

/// The methods that generated types get from traits. A field getter must not use any of these names.
const VALUE_METHODS: &[&str] = &[
    "clamp",
    "clone",
    "cmp",
    "eq",
    "into",
    "max",
    "min",
    "ne",
    "partial_cmp",
    "to_owned",
    "to_string",
    "to_value",
    "try_into",
];

/// The method names that every generated archetype struct already has, either directly or from the `Archetype` trait.
/// The method for a critical section must not use any of them.
const ARCHETYPE_METHODS: &[&str] = &[
    "builder",
    "is_done",
    "is_local",
    "label",
    "name",
    "new",
    "process",
    "state",
    "state_mut",
    "step",
];

/// A set of identifiers that are in use in one namespace.
#[derive(Clone, Debug, Default)]
pub(super) struct NameSet {
    /// The names of the enclosing module, which clones share.
    outer: Rc<HashSet<String>>,
    own: HashSet<String>,
}

impl NameSet {
    /// Creates a set that contains every name in `lists`.
    pub(super) fn of(lists: &[&[&str]]) -> Self {
        let names = lists.iter().copied().flatten();
        Self {
            outer: Rc::default(),
            own: names.map(|name| (*name).to_owned()).collect(),
        }
    }

    /// Returns a set with the same names for a nested module. Cloning it does not copy those names.
    fn nested(&self) -> Self {
        Self {
            outer: Rc::new(self.outer.union(&self.own).cloned().collect()),
            own: HashSet::new(),
        }
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.own.contains(name) || self.outer.contains(name)
    }

    /// Reserves and returns the first free name among `name`, `name` with `suffix`, and `name` with `suffix` and a
    /// number.
    pub(super) fn take(&mut self, name: &str, suffix: &str) -> String {
        if !self.contains(name) {
            return self.reserve(name.to_owned());
        }
        self.reserve(fresh_name(&format!("{name}{suffix}"), |n| {
            !self.contains(n)
        }))
    }

    /// Reserves and returns the snake-case `name`, with a number appended if it is already in use.
    fn take_snake(&mut self, name: &str) -> String {
        self.reserve(fresh_snake_name(name, |n| !self.contains(n)))
    }

    fn reserve(&mut self, name: String) -> String {
        self.own.insert(name.clone());
        name
    }
}

/// The Rust names of an archetype's struct and related items.
pub(super) struct ArchetypeNames {
    pub(super) name: String,
    pub(super) module: String,
    /// The name of the struct that holds the archetype's parameters.
    pub(super) parameters: String,
    /// The type names that are already used in the Rust module generated for the archetype. Further types in that
    /// module must avoid them.
    pub(super) taken: NameSet,
}

/// The Rust names for an opaque set.
pub(super) struct OpaqueNames {
    /// The name of the alias for the set's elements.
    pub(super) alias: String,
    pub(super) marker: String,
}

/// The Rust names for one parameter of an archetype.
pub(super) struct ParameterNames {
    /// The name of the field that holds the parameter.
    pub(super) field: String,
    /// The name of the type parameter that stands for the field's type, such as `Network` in `network: Network`.
    pub(super) generic: String,
}

/// The Rust names of the model's types, variables, fields and operators.
pub(super) struct RustNames {
    /// A map from the model's name of each variable and bound name to its Rust identifier.
    values: HashMap<Symbol, String>,
    /// A map from the model's name of each record field to its Rust identifier, for records that are emitted as
    /// structs.
    fields: HashMap<Symbol, String>,
    /// A map from the model's name of each record field to its Rust identifier, for records that are emitted as enums.
    /// The identifier also names the field's getter.
    getters: HashMap<Symbol, String>,
    /// A map from the model's name of each constant and operator to its Rust identifier.
    operators: HashMap<Symbol, String>,
    /// The names for each opaque set, keyed by the name of its constant.
    pub(super) opaque: HashMap<Symbol, OpaqueNames>,
    /// The name of the module that declares the opaque types, if there are any.
    pub(super) opaque_module: Option<String>,
    pub(super) records: Vec<String>,
    pub(super) record_variants: Vec<VariantNames>,
    pub(super) enums: Vec<String>,
    pub(super) enum_variants: Vec<VariantNames>,
    pub(super) kinds: Vec<String>,
    pub(super) kind_variants: Vec<VariantNames>,
    pub(super) markers: Vec<String>,
    pub(super) archetypes: Vec<ArchetypeNames>,
    pub(super) parameters: HashMap<VariableId, ParameterNames>,
    /// The struct name of each mapping macro resource, in the order of `Types::mappings`.
    pub(super) mappings: Vec<String>,
    /// The Rust names of the implicit variables that hold `ref` arguments. If a process passes an expression rather
    /// than a variable for a `ref` parameter, it gets an implicit variable to hold the value. The key is the index of
    /// the process and the parameter.
    pub(super) own_variables: HashMap<(usize, VariableId), String>,
    /// The name of the module with the in-memory environment.
    pub(super) environment: String,
}

impl RustNames {
    pub(super) fn new(model: &Model, types: &Types) -> Self {
        let mut taken = NameSet::of(&[PRELUDE, GENERATED_TYPES]);
        let values = values(model);
        let archetypes: Vec<_> = model
            .archetypes
            .iter()
            .map(|a| taken.take(&pascal(&a.name), "Archetype"))
            .collect();
        let modules: Vec<_> = archetypes
            .iter()
            .map(|name| taken.take(&snake(name), "_archetype"))
            .collect();
        let parameters: Vec<_> = archetypes
            .iter()
            .map(|name| taken.take(&format!("{name}Parameters"), ""))
            .collect();
        let declared = model
            .mapping_macros
            .iter()
            .enumerate()
            .filter(|(n, m)| m.declaration.index() == *n);
        let markers = declared
            .map(|(_, m)| taken.take(&pascal(&m.name), "Mapping"))
            .collect();
        let opaque_module = types.opaque.first().map(|_| taken.take("opaque_types", ""));
        let opaque = types.opaque.iter().map(|opaque| {
            let alias = taken.take(&pascal(&opaque.name), "Element");
            (
                opaque.name,
                OpaqueNames {
                    marker: taken.take(&format!("{alias}Set"), ""),
                    alias,
                },
            )
        });
        let opaque = opaque.collect();
        let records: Vec<_> = types
            .records
            .iter()
            .map(|r| taken.take(&pascal(&r.name), "Record"))
            .collect();
        let enums: Vec<_> = types
            .enums
            .iter()
            .map(|e| taken.take(&pascal(&e.name), &suffix(e)))
            .collect();
        let kinds: Vec<_> = types
            .kinds
            .iter()
            .map(|k| taken.take(&pascal(&k.name), "Value"))
            .collect();
        let mappings = mappings(model, types, &mut taken);
        let mut names = Self {
            fields: fields(types),
            getters: getters(types),
            operators: operators(model),
            record_variants: types.records.iter().map(VariantNames::of_record).collect(),
            enum_variants: types.enums.iter().map(VariantNames::of_tags).collect(),
            kind_variants: types.kinds.iter().map(VariantNames::of_kinds).collect(),
            opaque,
            opaque_module,
            kinds,
            values,
            records,
            enums,
            markers,
            archetypes: Vec::new(),
            parameters: HashMap::new(),
            mappings,
            own_variables: HashMap::new(),
            environment: taken.take("in_memory", "_environment"),
        };

        let nested = taken.nested();
        for (n, ((name, module), parameters)) in archetypes
            .into_iter()
            .zip(modules)
            .zip(parameters)
            .enumerate()
        {
            let taken = names.parameters(model, n, nested.clone());
            names.archetypes.push(ArchetypeNames {
                name,
                module,
                parameters,
                taken,
            });
        }
        names.own_variables = own_variables(model, &names);
        names.rename_messages(model, types, taken);
        names
    }

    /// Chooses a field name and a type parameter name for each parameter of the archetype with index `n`. `taken` holds
    /// the type names already in use, and is returned with the new type parameter names added.
    fn parameters(&mut self, model: &Model, n: usize, mut taken: NameSet) -> NameSet {
        let mut fields = NameSet::of(&[&["constants", "id", "section", "state"]]);
        for p in &model.archetypes[n].parameters {
            let text = &model.variable(*p).name;
            let field = fields.take(&self.value(text), "_resource");
            let generic = taken.take(&pascal(text), "Resource");
            self.parameters
                .insert(*p, ParameterNames { field, generic });
        }
        taken
    }

    /// Returns `true` if the module declares a deprecated variant.
    pub(super) fn has_unstable_variants(&self) -> bool {
        // A record type with one shape is a struct.
        let records = self.record_variants.iter();
        let record_enums = records.filter(|variants| variants.names.len() > 1);
        record_enums
            .chain(&self.enum_variants)
            .any(VariantNames::has_unstable)
    }

    /// Names the bound names that a later pass has added to `model`. All other names stay.
    pub(super) fn add_bound_names(&mut self, model: &Model) {
        for bound in &model.bounds {
            if !self.values.contains_key(&bound.name) {
                let name = fresh_snake_name(&snake(&bound.name), |name| !self.is_value(name));
                self.values.insert(bound.name, name);
            }
        }
    }

    /// Returns the Rust name of a variable or bound name.
    pub(super) fn value(&self, text: &Symbol) -> String {
        self.values
            .get(text)
            .cloned()
            .unwrap_or_else(|| snake(text))
    }

    /// Returns the Rust names of all variables and bound names.
    pub(super) fn all_values(&self) -> impl Iterator<Item = &String> {
        self.values.values()
    }

    /// Returns `true` if the Rust identifier `name` is taken, so that a new local must not use it. It may be taken by a
    /// variable or bound name of the model, or by a local that the generator itself declares, such as `section`.
    pub(super) fn is_value(&self, name: &str) -> bool {
        const RESERVED: &[&str] = &[
            "constants",
            "frame",
            "index",
            "label",
            "process",
            "result",
            "section",
            "value",
            "variable",
        ];
        RESERVED.contains(&name) || self.values.values().any(|known| known == name)
    }

    /// Returns the Rust name of a record field.
    pub(super) fn field(&self, record: &Record, text: &Symbol) -> String {
        let names = if record.shapes.len() == 1 {
            &self.fields
        } else {
            &self.getters
        };
        names.get(text).cloned().unwrap_or_else(|| snake(text))
    }

    /// Returns the Rust name of a constant or operator.
    pub(super) fn operator(&self, text: &Symbol) -> String {
        self.operators
            .get(text)
            .cloned()
            .unwrap_or_else(|| snake(text))
    }
}

/// Allocates unique snake-case names for variables and bound names. `Foo` and `foo` differ in TLA+, so one of them
/// becomes `foo_2`.
fn values(model: &Model) -> HashMap<Symbol, String> {
    // The generated names that share a scope or struct with each kind of variable.
    let reserved = |kind: VariableKind| -> &[&str] {
        match kind {
            VariableKind::Global => &["constants"],
            VariableKind::Local | VariableKind::Value => &[
                "constants",
                "frame",
                "label",
                "return_to",
                "section",
                "stack",
            ],
            VariableKind::Ref(_) => &[],
        }
    };
    let mut all: BTreeMap<Symbol, HashSet<&str>> = BTreeMap::new();
    for v in &model.variables {
        all.entry(v.name).or_default().extend(reserved(v.kind));
    }
    for b in &model.bounds {
        all.entry(b.name)
            .or_default()
            .extend(["constants", "frame", "return_to", "section"]);
    }
    let mut taken = NameSet::default();
    let mut names = HashMap::new();
    for (text, reserved) in all {
        let name = fresh_snake_name(&snake(&text), |n| {
            !reserved.contains(n) && !taken.contains(n)
        });
        names.insert(text, taken.reserve(name));
    }
    names
}

/// Allocates names for per-process variables. Such a variable is created when a process passes an expression for a
/// `ref` parameter. It gets the parameter's name, prefixed with the process name if the plain name is already in use.
fn own_variables(model: &Model, names: &RustNames) -> HashMap<(usize, VariableId), String> {
    let mut taken = NameSet::of(&[&["constants"]]);
    taken.own.extend(
        model
            .globals
            .iter()
            .map(|g| names.value(&model.variable(*g).name)),
    );
    let mut allocated = HashMap::new();
    for (n, process) in model.processes.iter().enumerate() {
        let arguments = model.archetypes[process.archetype.index()]
            .parameters
            .iter()
            .zip(&process.arguments);
        for (parameter, argument) in arguments {
            let variable = model.variable(*parameter);
            if matches!(
                (argument, variable.kind),
                (Argument::Value(_), VariableKind::Ref(_))
            ) {
                let name = names.value(&variable.name);
                let preferred = if taken.contains(&name) {
                    format!("{}_{name}", snake(&process.name))
                } else {
                    name
                };
                allocated.insert((n, *parameter), taken.take_snake(&preferred));
            }
        }
    }
    allocated
}

/// Allocates the field names of records that are emitted as structs.
fn fields(types: &Types) -> HashMap<Symbol, String> {
    let mut taken = NameSet::default();
    fields_of(types, |record| record.shapes.len() == 1)
        .map(|f| (f, taken.take_snake(&snake(&f))))
        .collect()
}

/// Chooses a Rust name for each field of the record types that are emitted as enums. Such a field is accessed through
/// two methods, `name` and `name_mut`, so the name is chosen to make both unique.
fn getters(types: &Types) -> HashMap<Symbol, String> {
    let mut taken = NameSet::of(&[VALUE_METHODS]);
    let mut getter = |name: &str| {
        let free = fresh_snake_name(name, |n| {
            !taken.contains(n) && !taken.contains(&format!("{n}_mut"))
        });
        taken.own.extend([free.clone(), format!("{free}_mut")]);
        free
    };
    fields_of(types, |record| record.shapes.len() != 1)
        .map(|f| (f, getter(&snake(&f))))
        .collect()
}

/// Returns the field names of the model's record types, sorted and without duplicates. Only record types for which
/// `include` returns `true` are considered.
fn fields_of(types: &Types, include: impl Fn(&Record) -> bool) -> impl Iterator<Item = Symbol> {
    let records = types.records.iter().filter(|r| include(r));
    let all: BTreeSet<Symbol> = records.flat_map(|r| r.fields.keys().copied()).collect();
    all.into_iter()
}

/// Allocates names for constants and operators, which become fields and methods of `Constants` or upper-case `const`
/// items.
fn operators(model: &Model) -> HashMap<Symbol, String> {
    let mut all: Vec<Symbol> = model.constants.iter().map(|c| c.name).collect();
    all.extend(model.operators.iter().map(|o| o.name));
    all.sort();
    all.dedup();
    let mut taken = NameSet::of(&[ARC_METHODS, &["check", "checked", "identity", "model_hash"]]);
    all.into_iter()
        .map(|text| (text, taken.take_snake(&snake(&text))))
        .collect()
}

/// Names the generated structs through which processes access a variable. For example, `InboxOverNetwork` accesses
/// `network` through the mapping macro `Inbox`, and `PlainOverTotal` accesses `total` without a macro.
fn mappings(model: &Model, types: &Types, taken: &mut NameSet) -> Vec<String> {
    let is_plain = |m: &crate::ir::resolved::MappingMacro| pascal(&m.name) == "Plain";
    let plain = if model.mapping_macros.iter().any(is_plain) {
        "Unmapped"
    } else {
        "Plain"
    };
    let name = |m: &crate::middle::infer::MappingUse| {
        let variable = pascal(&model.variable(m.variable).name);
        let mapping = m.mapping.map_or(plain.to_owned(), |id| {
            pascal(&model.mapping_macros[id.index()].name)
        });
        format!("{mapping}Over{variable}")
    };
    types
        .mappings
        .iter()
        .map(|m| taken.take(&name(m), ""))
        .collect()
}

/// Returns the suffix to append to the name of enum `e` if another type already has that name. An optional type with
/// one tag gets a suffix such as `OrNil`, as in `VoteOrNil`. Any other enum gets `Kind`.
fn suffix(e: &TagEnum) -> String {
    match (&e.payload, &e.tags[..]) {
        (Some(_), [(tag, _)]) => format!("Or{}", pascal(tag.text())),
        _ => "Kind".to_owned(),
    }
}

/// An allocator for one archetype's `Label` variants and critical section methods.
pub(super) struct LabelNames {
    labels: NameSet,
    functions: NameSet,
}

impl LabelNames {
    pub(super) fn new() -> Self {
        Self {
            labels: NameSet::of(&[&["Done"]]),
            functions: NameSet::of(&[ARCHETYPE_METHODS]),
        }
    }

    /// Allocates a distinct `Label` variant for each label in `texts`.
    pub(super) fn take<'l>(
        &mut self,
        texts: impl IntoIterator<Item = &'l Symbol>,
    ) -> HashMap<Symbol, Ident> {
        texts
            .into_iter()
            .map(|text| (*text, ident(&self.labels.take(&pascal(text), ""))))
            .collect()
    }

    /// Allocates the name of the method that runs the critical section at `label`.
    pub(super) fn function(&mut self, label: &Ident) -> Ident {
        ident(&self.functions.take(&snake(&label.to_string()), "_section"))
    }

    /// Returns the names that no further method may have.
    pub(super) fn into_reserved(mut self) -> NameSet {
        self.functions
            .own
            .extend(NameSet::of(&[ARC_METHODS, &["parameters", "labels", "run"]]).own);
        self.functions
    }
}
