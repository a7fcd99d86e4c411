//! Code generation for the model's environment. The environment runs all processes of the model inside one node, as the
//! same system that TLC checks.
//!
//! The environment consists of the global variables in memory, a resource for each mapping macro over each variable,
//! and `Variables::spawn`, which starts all processes.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::code::{Code, GlobalAccess, MappingScope, Scope, ValueCategory};
use super::expression::{rust, Rust, TemplatePart};
use super::macro_globals::globals_of;
use super::name_allocator::TemporaryNames;
use super::names::ident;
use super::steps::{yielded_name, StepContext, YieldMode};
use super::Emitter;
use crate::ir::normal::Step;
use crate::ir::resolved::{Argument, Expr, Initial, MappingMacroId, Process, VariableId};
use crate::ir::types::Type;
use crate::middle::infer::MappingUse;
use crate::syntax::ast::Fairness;

/// The kind of ready-made runtime resource through which a process accesses a variable that has no mapping macro. Using
/// one saves generating a resource type for the variable.
enum PlainResource {
    /// A resource that reads and writes the variable as one value, as in `v := e`, and never one entry at a time.
    Whole,
    /// The runtime's `rt::Indexed`, for a variable that holds a function and is accessed one entry at a time, as in
    /// `v[i]`.
    Indexed,
}

/// A global or per-process variable, which becomes a field of the generated `Variables` struct.
pub(super) struct VariableField {
    pub(super) name: Ident,
    doc: String,
    /// The type of the field: an `rt::Shared` or an `rt::OwnVariable`.
    pub(super) field_type: TokenStream,
    /// The Rust type of the variable's value. The generated `VariablesSnapshot` struct stores a copy of the value in a
    /// field of this type.
    value: TokenStream,
    /// The Rust expression that initializes the variable. It evaluates to the initial value. If `is_per_instance` is
    /// `true`, it evaluates to a complete `rt::OwnVariable` instead.
    pub(super) initial: Rust,
    /// `true` if each instance in a set of processes has its own copy of the variable.
    is_per_instance: bool,
}

impl VariableField {
    /// Generates the initializer of this field for the struct literal `Variables { … }`. The surrounding code must
    /// already have stored the initial value in a Rust local with the same name as the field.
    pub(super) fn initializer(&self) -> TokenStream {
        let name = &self.name;
        if self.is_per_instance {
            quote!(#name)
        } else {
            quote!(#name: rt::Shared::new(#name))
        }
    }
}

impl Emitter<'_> {
    /// Generates `Variables`, `VariablesSnapshot` and the mapping macro resources, or nothing if the model has no
    /// processes.
    pub(super) fn environment(&self) -> TokenStream {
        let mappings: Vec<_> =
            self.types.mappings.iter().filter(|m| self.plain_resource(m).is_none()).map(|m| self.mapping(m)).collect();
        if self.model.processes.is_empty() {
            return quote!();
        }
        let (globals, own) = (self.globals(), self.own_variables());
        let (names, types): (Vec<_>, Vec<_>) = globals.iter().map(|v| (&v.name, &v.value)).unzip();
        let (own_names, own_types): (Vec<_>, Vec<_>) = own.iter().map(|v| (&v.name, &v.value)).unzip();
        let all = || globals.iter().chain(&own);
        let fields =
            all().map(|VariableField { name, doc, field_type, .. }| quote!(#[doc = #doc] pub #name: #field_type));
        let initials = all().map(|VariableField { name, initial, .. }| quote!(let #name = #initial;));
        let field_inits = all().map(|v| v.initializer());
        let own_fields = if own.is_empty() { quote!() } else { quote!(; #(#own_names),*) };
        let fair = self.model.is_fair.then(|| quote!(node.fair_algorithm();));
        let deadlock = self.model.end_is_deadlock.then(|| quote!(node.end_is_deadlock();));
        let spawns: Vec<_> = self.model.processes.iter().enumerate().map(|(n, p)| self.spawn(n, p)).collect();
        quote! {
            #(#mappings)*

            /// The model's global variables, held in memory.
            #[derive(Clone)]
            pub struct Variables {
                #(#fields,)*
            }
            impl Variables {
                /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
                pub fn new(constants: &Constants) -> rt::Eval<Self> {
                    #(#initials)*
                    Ok(Self { #(#field_inits),* })
                }

                /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
                pub fn spawn(&self, node: &mut impl rt::Spawn, constants: &::std::sync::Arc<Constants>) -> rt::Eval<()> {
                    constants.check()?;
                    #fair
                    #deadlock
                    #(#spawns)*
                    Ok(())
                }
            }

            /// A snapshot of the values of all fields of `Variables`.
            #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
            #[derive(rt::Serialize, rt::Deserialize)]
            #[serde(crate = "rt::serde")]
            pub struct VariablesSnapshot {
                #(pub #names: #types,)*
                #(pub #own_names: #own_types,)*
            }
            rt::variables!(Variables, VariablesSnapshot { #(#names),* #own_fields });
        }
    }

    /// Returns the fields of `Variables` for the model's global variables.
    pub(super) fn globals(&self) -> Vec<VariableField> {
        let scope = Scope { globals: GlobalAccess::Names, ..Scope::of_constants(rust!(constants)) };
        let field = |id: VariableId| {
            let variable = self.model.variable(id);
            let value = self.stored_type(id);
            VariableField {
                name: self.name(&variable.name),
                doc: self.variable_doc(id),
                field_type: quote!(rt::Shared<#value>),
                initial: match &variable.initial {
                    Initial::Value(e) => self.stored(id, e, &scope),
                    Initial::Element(e) => {
                        let t = self.types.variables[id.index()].clone();
                        let set = self.by_ref(e, &Type::Set(Box::new(t)), &scope);
                        rust!(rt::initial(#set)).tried()
                    }
                    Initial::None => self.unassigned_value(id),
                },
                value,
                is_per_instance: false,
            }
        };
        self.model.globals.iter().map(|id| field(*id)).collect()
    }

    /// Returns the fields of `Variables` for per-process variables. Such a variable is created when a process passes an
    /// expression for a `ref` parameter, and holds the parameter's value.
    fn own_variables(&self) -> Vec<VariableField> {
        let mut fields = Vec::new();
        for (n, process) in self.model.processes.iter().enumerate() {
            let archetype = &self.model.archetypes[process.archetype.index()];
            let arguments = archetype.parameters.iter().zip(&process.arguments).zip(&process.mappings);
            for ((parameter, argument), mapping) in arguments {
                if let Argument::Value(e) = argument {
                    fields.extend(self.own_variable(n, process, *parameter, *mapping, e));
                }
            }
        }
        fields
    }

    pub(super) fn own_variable(
        &self,
        n: usize,
        process: &Process,
        parameter: VariableId,
        mapping: Option<MappingMacroId>,
        e: &Expr,
    ) -> Option<VariableField> {
        let name = ident(self.names.own_variables.get(&(n, parameter))?);
        let t = self.whole_type(self.find_mapping_use(mapping, parameter, parameter, false)?);
        let value = self.rust_type(&t);
        let value = if self.is_slot(parameter) { quote!(rt::Slot<#value>) } else { value };
        let id = &self.temporaries.id;
        let self_type = self.types.selves[process.archetype.index()].clone();
        let constants = Scope::of_constants(rust!(constants));
        let scope =
            Scope { self_id: Some((rust!(#id), self_type.clone())), globals: GlobalAccess::Names, ..constants.clone() };
        let initial = self.stored_as(parameter, &t, e, &scope);
        let doc = self.own_variable_doc(process, parameter);
        let self_rust = self.rust_type(&self_type);
        Some(match &process.selves {
            Initial::Element(e) => {
                let set = self.by_ref(e, &Type::Set(Box::new(self_type)), &constants);
                let initial = initial.closure(&rust!(#id: #self_rust), &value);
                let initial = rust!(rt::OwnVariable::new(#set, #initial));
                let field_type = quote!(rt::OwnVariable<#self_rust, #value>);
                VariableField {
                    name,
                    doc,
                    field_type,
                    value: quote!(rt::Function<#self_rust, #value>),
                    initial: initial.tried(),
                    is_per_instance: true,
                }
            }
            Initial::Value(e) => {
                let own = self.owned(e, &self_type, &constants);
                let initial = rust!({ let #id = #own; #initial });
                VariableField {
                    name,
                    doc,
                    field_type: quote!(rt::Shared<#value>),
                    value,
                    initial,
                    is_per_instance: false,
                }
            }
            Initial::None => VariableField {
                name,
                doc,
                field_type: quote!(rt::Shared<#value>),
                value,
                initial,
                is_per_instance: false,
            },
        })
    }

    /// Returns the name of the generated resource struct through which processes access the variable `m.variable`.
    fn mapping_name(&self, m: &MappingUse) -> Ident {
        let at = self
            .types
            .mappings
            .iter()
            .position(|x| std::ptr::eq(x, m))
            .expect("every mapping use is in `Types::mappings`");
        ident(&self.names.mappings[at])
    }

    /// Generates a resource struct through which processes access the variable `m.variable`. Its `read` and `write` run
    /// the variable's mapping macro. If there is no mapping macro, they only convert between the variable's type and
    /// the parameter's type.
    fn mapping(&self, m: &MappingUse) -> TokenStream {
        let name = self.mapping_name(m);
        let of = &self.model.variable(m.variable).name;
        let value = &self.temporaries.value;
        let whole = self.whole_type(m);
        let whole_rust = self.rust_type(&whole);
        let whole_rust = if self.is_slot(m.variable) { quote!(rt::Slot<#whole_rust>) } else { whole_rust };
        // With indices, the slot wraps the whole variable, not the entry that `$variable` stands for.
        let is_slot = self.is_slot(m.variable) && m.types.indices.is_empty();
        let index = self.index_type(&m.types.indices);
        let (read_type, write_type) = (self.rust_type(&m.types.read), self.rust_type(&m.types.write));
        let index_name = if m.types.indices.is_empty() { quote!((): ) } else { quote!(index:) };
        let marker = match m.mapping {
            Some(id) => self.marker_name(id),
            None => ident("PlainVariable"),
        };
        let marker = if m.mapping.is_some() { quote!(#marker) } else { quote!(rt::#marker) };
        let doc = match m.mapping {
            Some(id) => format!(
                " An in-memory resource that runs the mapping macro `{}` over the variable `{of}`.",
                self.model.mapping_macros[id.index()].name
            ),
            None => format!(" An in-memory resource for the unmapped variable `{of}`."),
        };
        let (read, write) = match m.mapping {
            None => self.plain_access(m, &whole, is_slot),
            Some(_) => self.mapped_access(m, &whole, is_slot),
        };
        let globals = globals_of(m).into_iter().map(|global| (self.global_field(global), self.stored_type(global)));
        let globals = globals.map(|(field, t)| quote!(#field: rt::Shared<#t>));
        let constructor = self.resource_constructor(m, &name, &marker, &whole_rust);
        quote! {
            #[doc = #doc]
            pub struct #name {
                variable: rt::Shared<#whole_rust>,
                constants: ::std::sync::Arc<Constants>,
                #(#globals,)*
            }
            impl rt::MappingMacro for #name {
                type Index = #index;
                type Read = #read_type;
                type Write = #write_type;

                fn read(&mut self, section: &mut rt::Section, #index_name &#index) -> rt::Step<#read_type> { #read }

                fn write(&mut self, section: &mut rt::Section, #index_name &#index, #value: #write_type) -> rt::Step<()> { #write }
            }
            #constructor
        }
    }

    /// Generates the bodies of a resource's `read` and `write` methods for a variable without a mapping macro. The
    /// methods convert between the type that the variable stores and the types that the archetype reads and writes.
    fn plain_access(&self, m: &MappingUse, whole: &Type, is_slot: bool) -> (TokenStream, TokenStream) {
        let value = &self.temporaries.value;
        let (get, get_mut) = self.entry(m, whole);
        let written = Code::owned(rust!(#value), m.types.write.clone());
        let stored = self.coerce(written, &m.stored).into_owned();
        let found = match is_slot {
            true => Code::in_slot(get, m.stored.clone()),
            false => Code::new(get, ValueCategory::Ref, m.stored.clone()),
        };
        let found = self.coerce(found, &m.types.read).into_owned();
        let new = if is_slot { quote!(rt::Slot::Value(#value)) } else { quote!(#value) };
        (quote!(Ok(#found)), quote!(let #value = #stored; *#get_mut = #new; Ok(())))
    }

    /// Generates the bodies of a resource's `read` and `write` methods for a variable with a mapping macro. Each method
    /// runs the macro's block of the same name.
    fn mapped_access(&self, m: &MappingUse, whole: &Type, is_slot: bool) -> (TokenStream, TokenStream) {
        let TemporaryNames { variable, value, process, .. } = &self.temporaries;
        let (get, get_mut) = self.entry(m, whole);
        let mapped = MappingScope {
            variable: variable.clone(),
            stored: m.stored.clone(),
            is_slot,
            value: value.clone(),
            written: m.types.write.clone(),
        };
        let mut scope = Scope {
            self_id: Some((rust!(#process), m.self_type.clone())),
            state: rust!(self),
            mapped: Some(mapped),
            ..Scope::of_constants(rust!(self.constants))
        };
        let self_rust = self.rust_type(&m.self_type);
        let process = (mentions_self(&m.read) || mentions_self(&m.write))
            .then(|| quote!(let #process = <#self_rust as rt::Data>::from_value(section.process())?;));
        let changes = m.read.iter().any(has_assignment);
        let (mutable, store) = if changes { (quote!(mut), quote!(*#get_mut = #variable;)) } else { Default::default() };
        let is_straight =
            matches!(m.read.split_last(), Some((Step::Yield(_), before)) if !before.iter().any(has_yield));
        let yields = if is_straight { YieldMode::Last } else { YieldMode::Result };
        let context = StepContext { yields, yielded: &m.types.read, end: None };
        let mut inner = scope.clone();
        let globals = self.load_globals(&m.read, &mut inner);
        let steps = self.steps(&m.read, &context, &mut inner);
        let (start, result) = match (is_straight, m.read.last().and_then(yielded_name)) {
            (true, Some(name)) => {
                let name = self.owned(name, &m.types.read, &inner);
                (quote!(), quote!(Ok(#name)))
            }
            (true, None) => (quote!(), quote!(Ok(result))),
            (false, _) => (quote!(let mut result = None;), quote!(result.ok_or(rt::Abort::Retry))),
        };
        let read = quote!(#process #globals let #mutable #variable = #get.clone(); #start #steps #store #result);
        let context = StepContext { yields: YieldMode::Store, yielded: &m.stored, end: None };
        let globals = self.load_globals(&m.write, &mut scope);
        let steps = self.steps(&m.write, &context, &mut scope);
        (read, quote!(#process #globals let mut #variable = #get.clone(); #steps *#get_mut = #variable; Ok(())))
    }

    /// Returns the type of the entire variable `m.variable`. For an access such as `network[i]`, this is the type of
    /// `network`, not of one entry.
    pub(super) fn whole_type(&self, m: &MappingUse) -> Type {
        if m.global || m.types.indices.is_empty() && m.mapping.is_none() {
            return self.types.variables[m.variable.index()].clone();
        }
        if m.types.indices.is_empty() {
            m.stored.clone()
        } else {
            self.types.variables[m.variable.index()].clone()
        }
    }

    /// Generates the expressions with which a resource's `read` and `write` methods reach their data: a shared and a
    /// mutable reference. The data is the variable's entry at the methods' `index` argument, or the whole variable if
    /// there are no indices.
    fn entry(&self, m: &MappingUse, whole: &Type) -> (Rust, Rust) {
        let mut get = rust!(self.variable.view(section)).tried();
        let mut get_mut = rust!(self.variable.get_mut(section));
        let mut t = whole.clone();
        let count = m.types.indices.len();
        if count > 0 && self.is_slot(m.variable) {
            (get, get_mut) = (rust!(#get.get()).tried(), rust!(#get_mut.get_mut()).tried());
        }
        for (n, index_type) in m.types.indices.iter().enumerate() {
            let at = proc_macro2::Literal::usize_unsuffixed(n);
            let index = if count == 1 { rust!(index) } else { rust!((&index.#at)) };
            (get, get_mut, t) = match t {
                Type::Function(k, v) => {
                    let key = if *k == *index_type {
                        index
                    } else {
                        let (from, to) = (self.rust_type(index_type), self.rust_type(&k));
                        rust!(&rt::convert::<#from, #to>(#index)?)
                    };
                    (rust!(#get.at(#key)).tried(), rust!(#get_mut.at_mut(#key)).tried(), *v)
                }
                Type::Seq(v) => {
                    let key = if *index_type == Type::Int {
                        index.dereferenced()
                    } else {
                        let from = self.rust_type(index_type);
                        rust!(rt::convert::<#from, i64>(#index)).tried()
                    };
                    (rust!(#get.at(#key)).tried(), rust!(#get_mut.at_mut(#key)).tried(), *v)
                }
                _ => (
                    rust!(rt::value_at(#get, &rt::Data::to_value(#index))).tried(),
                    rust!(rt::value_index_mut(#get_mut, &rt::Data::to_value(#index))).tried(),
                    Type::Value,
                ),
            };
        }
        (get, get_mut)
    }

    /// Generates the code that spawns process `n`: one instance, or one for each element of its identifier set.
    fn spawn(&self, n: usize, p: &Process) -> TokenStream {
        let id = &self.temporaries.id;
        let self_type = self.types.selves[p.archetype.index()].clone();
        let named = rust!(#id);
        match &p.selves {
            Initial::Element(e) => {
                let set = self.by_ref(e, &Type::Set(Box::new(self_type)), &Scope::of_constants(rust!(constants)));
                let start = self.start(n, p, named);
                quote!(for #id in (#set).iter().cloned() { #start })
            }
            Initial::Value(e) => {
                let own = self.owned(e, &self_type, &Scope::of_constants(rust!(constants)));
                if self_type.is_copy() && !own.fails() {
                    return self.start(n, p, own);
                }
                let start = self.start(n, p, named);
                quote!({ let #id = #own; #start })
            }
            Initial::None => {
                let start = self.start(n, p, named);
                quote!({ let #id = rt::Value::DEFAULT_INIT; #start })
            }
        }
    }

    /// Generates the code that constructs and spawns the instance of process `n` whose identifier is `id`.
    fn start(&self, n: usize, p: &Process, id: Rust) -> TokenStream {
        let name = ident(&self.names.archetypes[p.archetype.index()].name);
        let archetype = &self.model.archetypes[p.archetype.index()];
        let self_type = self.types.selves[p.archetype.index()].clone();
        let own_id = if self_type.is_copy() { quote!(#id) } else { quote!(#id.clone()) };
        let scope = Scope {
            self_id: Some((id, self_type)),
            globals: GlobalAccess::Fields,
            ..Scope::of_constants(rust!(constants))
        };
        let arguments = archetype.parameters.iter().zip(&p.arguments).zip(&p.mappings);
        let fields: Vec<_> = arguments
            .filter_map(|((parameter, argument), mapping)| {
                let field = self.resource_name(*parameter);
                let value = self.process_argument((n, p), *parameter, argument, *mapping, &scope)?;
                Some(quote!(#field: #value))
            })
            .collect();
        let parameters = ident(&self.names.archetypes[p.archetype.index()].parameters);
        let (bind_parameters, instance) = match fields.is_empty() {
            true => (quote!(), quote!(#name::new(#own_id, constants)?)),
            false => (
                quote!(let parameters = #parameters { #(#fields),* };),
                quote!(#name::new(#own_id, constants, parameters)?),
            ),
        };
        // The body of an algorithm without processes has no fairness of its own: the algorithm's fairness applies.
        let fairness = if matches!(p.selves, Initial::None) { Fairness::Unfair } else { p.fairness };
        match fairness {
            Fairness::Unfair => quote!(#bind_parameters node.spawn(#instance);),
            Fairness::Weak => quote!(#bind_parameters node.spawn_fair(#instance);),
            Fairness::Strong => quote!(#bind_parameters node.spawn_strongly_fair(#instance);),
        }
    }

    /// Generates the argument that `process` passes for one parameter of its archetype: a resource for a `ref`
    /// parameter, and otherwise a value. Returns `None` if the parameter is a `ref` for which no type was inferred.
    pub(super) fn process_argument(
        &self,
        (n, process): (usize, &Process),
        parameter: VariableId,
        argument: &Argument,
        mapping: Option<MappingMacroId>,
        scope: &Scope,
    ) -> Option<Rust> {
        match argument {
            Argument::Value(e) if !self.is_ref(parameter) => {
                let value = self.stored(parameter, e, scope);
                let t = self.stored_type(parameter);
                // The parameter accepts any `impl Into<_>`, so the type of the slot must be spelled out.
                Some(if self.is_slot(parameter) { rust!(<#t>::from(#value)) } else { value })
            }
            Argument::Value(_) => {
                let m = self.find_mapping_use(mapping, parameter, parameter, false)?;
                let (name, id) = (ident(self.names.own_variables.get(&(n, parameter))?), &self.temporaries.id);
                Some(match (&process.selves, self.plain_resource(m)) {
                    (Initial::Element(_), Some(PlainResource::Whole)) => rust!(self.#name.of(&#id)).tried(),
                    (Initial::Element(_), _) => self.view(m, &rust!(self.#name.of(&#id)).tried()),
                    (_, Some(PlainResource::Whole)) => rust!(self.#name.clone()),
                    _ => self.view(m, &rust!(self.#name)),
                })
            }
            Argument::Ref(g, ..) => {
                let m = self.find_mapping_use(mapping, *g, parameter, true)?;
                let variable = self.name(&self.model.variable(*g).name);
                Some(match self.plain_resource(m) {
                    Some(PlainResource::Whole) => rust!(self.#variable.clone()),
                    _ => self.view(m, &rust!(self.#variable)),
                })
            }
        }
    }

    /// Generates the expression that creates the resource through which a process accesses `variable`. The resource is
    /// the runtime's `rt::Indexed` if that suffices, and otherwise the struct that was generated for `m`.
    fn view(&self, m: &MappingUse, variable: &Rust) -> Rust {
        match self.plain_resource(m) {
            Some(_) => rust!(rt::Indexed::new(&#variable)),
            None => {
                let (mapping, globals) = (self.mapping_name(m), self.global_arguments(m));
                rust!(#mapping::new(&#variable, constants #globals))
            }
        }
    }

    /// Chooses a ready-made runtime resource for accessing the variable `m.variable` through a `ref` parameter.
    ///
    /// Returns `None` if a resource type has to be generated instead: the variable has a mapping macro, its values need
    /// a conversion, or it may be unassigned.
    fn plain_resource(&self, m: &MappingUse) -> Option<PlainResource> {
        let is_same = m.types.read == m.stored && m.types.write == m.stored;
        if m.mapping.is_some() || !is_same || self.is_slot(m.variable) {
            return None;
        }
        match (&m.types.indices[..], self.whole_type(m)) {
            ([], whole) => (whole == m.stored).then_some(PlainResource::Whole),
            ([index], Type::Function(k, v)) => (*k == *index && *v == m.stored).then_some(PlainResource::Indexed),
            _ => None,
        }
    }

    /// Looks up the types that were inferred for passing `variable` to the `ref` parameter `parameter`. `mapping` is
    /// the mapping macro that applies to the variable, if any.
    pub(super) fn find_mapping_use(
        &self,
        mapping: Option<MappingMacroId>,
        variable: VariableId,
        parameter: VariableId,
        global: bool,
    ) -> Option<&MappingUse> {
        let count = self.types.refs.get(&parameter)?.indices.len();
        self.types.mappings.iter().find(|m| {
            m.mapping == mapping && m.variable == variable && m.global == global && m.types.indices.len() == count
        })
    }
}

fn has_assignment(s: &Step) -> bool {
    let mut found = false;
    s.each(&mut |s| found |= matches!(s, Step::AssignMapped { .. }));
    found
}

fn has_yield(s: &Step) -> bool {
    let mut found = false;
    s.each(&mut |s| found |= matches!(s, Step::Yield(_)));
    found
}

fn mentions_self(steps: &[Step]) -> bool {
    let mut found = false;
    for s in steps {
        s.each(&mut |s| {
            s.each_expr(&mut |e| found |= e.any(&mut |e| matches!(e.kind, crate::ir::resolved::ExprKind::SelfId)));
        });
    }
    found
}
