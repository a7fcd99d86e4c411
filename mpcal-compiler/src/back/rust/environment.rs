//! Code generation for the model's environment. The environment runs all processes of the model inside one node, as the
//! same system that TLC checks.
//!
//! The environment consists of the global variables in memory, a resource for each mapping macro over each variable,
//! and `Variables::spawn`, which starts all processes.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::code::{GlobalAccess, Scope};
use super::expression::{Rust, TemplatePart, rust};
use super::name_allocator::NameSet;
use super::names::{ident, snake};
use crate::ir::resolved::{Argument, Expr, Initial, MappingMacroId, Process, VariableId};
use crate::ir::types::Type;
use crate::middle::infer::MappingUse;
use crate::syntax::ast::Fairness;

/// The estimated number of lines above which `Variables::spawn` calls a method for each process.
const MAX_SPAWN_LINES: usize = 40;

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
    doc: TokenStream,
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
    /// Generates the module with `Variables`, `VariablesSnapshot` and the mapping macro resources, or nothing if the
    /// model has no processes.
    pub(super) fn environment(&self) -> TokenStream {
        let mappings: Vec<_> = self
            .types
            .mappings
            .iter()
            .filter(|m| self.plain_resource(m).is_none())
            .map(|m| self.mapping(m))
            .collect();
        if self.model.processes.is_empty() {
            return quote!();
        }
        let globals = self.globals();
        let own_variables = self.own_variables();
        let (names, types): (Vec<_>, Vec<_>) = globals.iter().map(|v| (&v.name, &v.value)).unzip();
        let (own_names, own_types): (Vec<_>, Vec<_>) =
            own_variables.iter().map(|v| (&v.name, &v.value)).unzip();
        let all = || globals.iter().chain(&own_variables);
        let fields = all().map(
            |VariableField {
                 name,
                 doc,
                 field_type,
                 ..
             }| quote!(#doc pub #name: #field_type),
        );
        let initials =
            all().map(|VariableField { name, initial, .. }| quote!(let #name = #initial;));
        let field_inits = all().map(|v| v.initializer());
        let own_fields = if own_variables.is_empty() {
            quote!()
        } else {
            quote!(; #(#own_names),*)
        };
        let fair = self.model.is_fair.then(|| quote!(node.fair_algorithm();));
        let deadlock = self
            .model
            .end_is_deadlock
            .then(|| quote!(node.end_is_deadlock();));
        let crashes = self
            .flags
            .has_crashes
            .then(|| quote!(node.expect_crashes();));
        let environment_steps = self
            .flags
            .has_environment_steps
            .then(|| quote!(node.expect_environment_steps();));
        let (spawns, spawn_methods) = self.spawns();
        let items = quote! {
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
                    #crashes
                    #environment_steps
                    #(#spawns)*
                    Ok(())
                }
                #(#spawn_methods)*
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
        };
        let module = ident(&self.names.environment);
        quote! {
            /// The model's environment in memory, for the model checker and for tests. It runs all processes in one
            /// node, with the mapping macros as their resources.
            pub mod #module {
                use super::*;
                #items
            }
            pub use #module::*;
        }
    }

    /// Generates the statements that spawn the processes. If they are long, each process gets a method, and those
    /// methods are returned too.
    fn spawns(&self) -> (Vec<TokenStream>, Vec<TokenStream>) {
        let processes = &self.model.processes;
        let spawns = processes.iter().enumerate().map(|(n, p)| self.spawn(n, p));
        if processes.len() == 1
            || processes
                .iter()
                .map(|p| 2 + p.arguments.len())
                .sum::<usize>()
                <= MAX_SPAWN_LINES
        {
            return (spawns.collect(), Vec::new());
        }
        let mut taken = NameSet::default();
        let method = |(process, spawn): (&Process, TokenStream)| {
            let name = ident(&taken.take(&format!("spawn_{}", snake(&process.name)), "_"));
            let doc = self.origin(
                &format!("Starts the process `{}`", process.name),
                process.span,
            );
            let method = quote! {
                #[doc = #doc]
                fn #name(&self, node: &mut impl rt::Spawn, constants: &::std::sync::Arc<Constants>) -> rt::Eval<()> {
                    #spawn
                    Ok(())
                }
            };
            (quote!(self.#name(node, constants)?;), method)
        };
        processes.iter().zip(spawns).map(method).unzip()
    }

    /// Generates the initial content of a variable, as its declaration gives it.
    pub(super) fn first_value(&self, id: VariableId, scope: &Scope) -> Rust {
        match &self.model.variable(id).initial {
            Initial::None => self.unassigned_value(id),
            Initial::Value(e) => self.stored(id, e, scope),
            Initial::Element(e) => {
                let element = self.types.variables[id.index()].clone();
                let set = self.by_ref(e, &Type::Set(Box::new(element)), scope);
                self.as_stored(id, rust!(rt::initial(#set)).tried())
            }
        }
    }

    /// Returns the fields of `Variables` for the model's global variables.
    pub(super) fn globals(&self) -> Vec<VariableField> {
        let scope = Scope {
            globals: GlobalAccess::Names,
            ..Scope::of_constants(rust!(constants))
        };
        let field = |id: VariableId| {
            let variable = self.model.variable(id);
            let value = self.stored_type(id);
            VariableField {
                name: self.name(&variable.name),
                doc: self.variable_doc(id),
                field_type: quote!(rt::Shared<#value>),
                initial: self.first_value(id, &scope),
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
            let arguments = archetype
                .parameters
                .iter()
                .zip(&process.arguments)
                .zip(&process.mappings);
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
        let value = if self.is_slot(parameter) {
            quote!(rt::Slot<#value>)
        } else {
            value
        };
        let id = &self.temporaries.id;
        let self_type = self.types.selves[process.archetype.index()].clone();
        let constants = Scope::of_constants(rust!(constants));
        let scope = Scope {
            self_id: Some((rust!(#id), self_type.clone())),
            globals: GlobalAccess::Names,
            ..constants.clone()
        };
        let initial = self.stored_as(parameter, &t, e, &scope);
        let doc = self.own_variable_doc(process, parameter);
        let self_rust = self.rust_type(&self_type);
        let shared = quote!(rt::Shared<#value>);
        let (field_type, value, initial) = match &process.selves {
            Initial::Element(e) => {
                let set = self.by_ref(e, &Type::Set(Box::new(self_type)), &constants);
                let initial = initial.closure(&rust!(#id: #self_rust), &value);
                (
                    quote!(rt::OwnVariable<#self_rust, #value>),
                    quote!(rt::Function<#self_rust, #value>),
                    rust!(rt::OwnVariable::new(#set, #initial)).tried(),
                )
            }
            Initial::Value(e) => {
                let self_id = self.owned(e, &self_type, &constants);
                (shared, value, rust!({ let #id = #self_id; #initial }))
            }
            Initial::None => (shared, value, initial),
        };
        Some(VariableField {
            name,
            doc,
            field_type,
            value,
            initial,
            is_per_instance: matches!(process.selves, Initial::Element(_)),
        })
    }

    /// Generates the code that spawns process `n`: one instance, or one for each element of its identifier set.
    fn spawn(&self, n: usize, p: &Process) -> TokenStream {
        let id = &self.temporaries.id;
        let self_type = self.types.selves[p.archetype.index()].clone();
        let named = rust!(#id);
        match &p.selves {
            Initial::Element(e) => {
                let set = self.by_ref(
                    e,
                    &Type::Set(Box::new(self_type)),
                    &Scope::of_constants(rust!(constants)),
                );
                let start = self.start(n, p, named);
                quote!(for #id in (#set).iter().cloned() { #start })
            }
            Initial::Value(e) => {
                let self_id = self.owned(e, &self_type, &Scope::of_constants(rust!(constants)));
                if self_type.is_copy() && !self_id.fails() {
                    return self.start(n, p, self_id);
                }
                let start = self.start(n, p, named);
                quote!({ let #id = #self_id; #start })
            }
            Initial::None => {
                let start = self.start(n, p, named);
                let unassigned = if self_type == Type::Atom {
                    quote!(rt::Atom::literal("defaultInitValue"))
                } else {
                    quote!(rt::Value::DEFAULT_INIT)
                };
                quote!({ let #id = #unassigned; #start })
            }
        }
    }

    /// Generates the code that constructs and spawns the instance of process `n` whose identifier is `id`.
    fn start(&self, n: usize, p: &Process, id: Rust) -> TokenStream {
        let name = ident(&self.names.archetypes[p.archetype.index()].name);
        let archetype = &self.model.archetypes[p.archetype.index()];
        let self_type = self.types.selves[p.archetype.index()].clone();
        let own_id = if self_type.is_copy() {
            quote!(#id)
        } else {
            quote!(#id.clone())
        };
        let scope = Scope {
            self_id: Some((id, self_type)),
            globals: GlobalAccess::Fields,
            ..Scope::of_constants(rust!(constants))
        };
        let arguments = archetype
            .parameters
            .iter()
            .zip(&p.arguments)
            .zip(&p.mappings);
        let fields: Vec<_> = arguments
            .filter_map(|((parameter, argument), mapping)| {
                let field = self.resource_name(*parameter);
                let value =
                    self.process_argument((n, p), *parameter, argument, *mapping, &scope)?;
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
        let instance = self.mirrored(n, instance);

        // The body of an algorithm without processes has no fairness of its own: the algorithm's fairness applies.
        let fairness = if matches!(p.selves, Initial::None) {
            Fairness::Unfair
        } else {
            p.fairness
        };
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
                Some(if self.is_slot(parameter) {
                    rust!(<#t>::from(#value))
                } else {
                    value
                })
            }
            Argument::Value(_) => {
                let m = self.find_mapping_use(mapping, parameter, parameter, false)?;
                let name = ident(self.names.own_variables.get(&(n, parameter))?);
                let id = &self.temporaries.id;
                Some(match (&process.selves, self.plain_resource(m)) {
                    (Initial::Element(_), Some(PlainResource::Whole)) => {
                        rust!(self.#name.of(&#id)).tried()
                    }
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
                let mapping = self.mapping_name(m);
                let globals = self.global_arguments(m);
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
            ([index], Type::Function(k, v)) => {
                (*k == *index && *v == m.stored).then_some(PlainResource::Indexed)
            }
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
            m.mapping == mapping
                && m.variable == variable
                && m.global == global
                && m.types.indices.len() == count
        })
    }
}
