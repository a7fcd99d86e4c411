//! Code generation for a model's deployment: the wiring of its archetype instances to resources on the nodes of a
//! cluster.
//!
//! In: the instances, their mapping macros and the `@durable` marks. Out: `deployment()`, a handle type for each
//! process declaration, and an `impl` of the runtime's `Wiring` that describes each parameter of each process. The
//! runtime opens the resources. Plain processes model the environment, and are left out.
//!
//! The types that this module defines get their names after all others, so a deployment renames nothing.

mod api;
mod choices;
mod constants;
mod custom_inboxes;
mod initial;
mod links;
mod logs;
mod queries;
mod records;
mod requests;
pub(super) mod summary;

use std::collections::{BTreeSet, HashMap, HashSet};

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;

pub(super) use self::initial::domains;
use super::Emitter;
use super::code::{Code, GlobalAccess, Scope, ValueCategory};
use super::constants::ProductionMethods;
use super::expression::{Rust, TemplatePart, rust};
use super::name_allocator::NameSet;
use super::names::{escape_gen, ident, pascal, snake};
use crate::base::source::Sources;
use crate::ir::normal::Step;
use crate::ir::resolved::{
    Argument, ExprKind, Initial, MappingMacroId, Model, Process, Standard, VariableId,
};
use crate::ir::standard::Kind;
use crate::ir::storage::uses::{self, Access};
use crate::ir::storage::{Backing, Delivery, ParameterStorage, ProcessStorage};
use crate::ir::types::Type;
use crate::middle::annotations::resource;
use crate::middle::infer::{MappingUse, RefType};

/// Returns `true` if `model` has a mapping macro with a resource, or marks something as durable.
pub(crate) fn is_implied(sources: &Sources, model: &Model) -> bool {
    model
        .mapping_macros
        .iter()
        .any(|mapping| mapping.standard.is_some() || resource::find(sources, mapping).is_some())
        || model.variables.iter().any(|variable| variable.is_durable)
        || model
            .archetypes
            .iter()
            .any(|archetype| archetype.is_durable)
}

/// Generates the runtime's name for `delivery`.
fn delivery_path(delivery: Delivery) -> TokenStream {
    match delivery {
        Delivery::Reliable => quote!(rt::wiring::Delivery::Reliable),
        Delivery::Relaxed => quote!(rt::wiring::Delivery::Relaxed),
        Delivery::Durable => quote!(rt::wiring::Delivery::Durable),
    }
}

/// A process declaration that instantiates an archetype.
struct Instance<'m> {
    /// The position of the declaration in the model.
    position: usize,
    process: &'m Process,
    storage: ProcessStorage<'m>,
    id_type: &'m Type,
    /// The scope of the process's arguments and fixed indices.
    scope: Scope,
    slots: Vec<Slot<'m>>,
    values: Vec<ValueParameter>,
    /// The name of the handle type.
    handle: Ident,
    /// The name of the `serve_` method.
    serve: String,
}

/// A value parameter of an instance, whose argument the program can replace.
struct ValueParameter {
    parameter: VariableId,
    /// The name of the `set_` method.
    method: String,
    /// The Rust variable that holds the argument.
    local: Ident,
    /// The model's argument.
    default: Rust,
}

/// A `ref` parameter of an instance.
struct Slot<'m> {
    parameter: VariableId,
    argument: &'m Argument,
    /// The global variable that the process passes, or `None` if it passes an expression.
    global: Option<VariableId>,
    mapping: Option<MappingMacroId>,
    standard: Option<Standard>,
    /// The type in the mapping macro's `@resource`.
    resource: Option<TokenStream>,
    types: &'m RefType,
    usage: &'m MappingUse,
    accesses: Vec<Access<'m>>,
    /// The calls that declare the distinct entries that the process uses, or `None` if an index is not fixed.
    keys: Option<Vec<TokenStream>>,
    /// The `NAME` of the `bind_NAME` method.
    binding: String,
}

impl Instance<'_> {
    /// Returns the parameters that a client handle pairs: the only `Requests` and the only `Replies`.
    fn client(&self) -> Option<(&Slot<'_>, &Slot<'_>)> {
        let only = |kind| {
            let mut all = self
                .slots
                .iter()
                .filter(move |slot| slot.kind() == Some(kind));
            all.next().filter(|_| all.next().is_none())
        };
        only(Kind::Requests).zip(only(Kind::Replies))
    }
}

impl Slot<'_> {
    /// Returns `true` if the process uses only the index `self`, so that its resource needs no index.
    fn accepts_unindexed(&self, instance: &Instance<'_>) -> bool {
        let is_own = |access: &Access<'_>| {
            access
                .indices
                .iter()
                .all(|index| matches!(index.kind, ExprKind::SelfId))
        };
        // The runtime's `OwnIndex` is implemented for these types.
        matches!(
            instance.id_type,
            Type::Int | Type::Str | Type::Atom | Type::Value
        ) && self.types.indices == [instance.id_type.clone()]
            && self.accesses.iter().all(is_own)
    }

    /// Returns the delivery of the link that the parameter is mapped via, or `None` if it is not a link.
    fn delivery(&self) -> Option<TokenStream> {
        self.standard?.delivery().map(delivery_path)
    }

    fn kind(&self) -> Option<Kind> {
        self.standard.map(Standard::kind)
    }

    /// Returns `true` if the process changes the variable, by a write or by a mapping macro's read.
    fn is_written(&self) -> bool {
        self.accesses.iter().any(|access| access.is_write) || self.consumes()
    }

    /// Returns `true` if the mapping macro's read changes the variable.
    fn consumes(&self) -> bool {
        let mut assigns = false;
        for step in &self.usage.read {
            step.each(&mut |step| assigns |= matches!(step, Step::AssignMapped { .. }));
        }
        assigns
    }
}

/// The generated items of a model's nodes.
#[derive(Default)]
pub(super) struct DeploymentItems {
    /// The function `deployment` and the types that a program calls.
    pub(super) interface: TokenStream,
    /// The implementations that only the runtime calls.
    pub(super) wiring: TokenStream,
}

impl Emitter<'_> {
    /// Generates the deployment, or nothing if the model has no processes.
    pub(super) fn deployment(&self) -> DeploymentItems {
        let Some(last) = self
            .names
            .archetypes
            .last()
            .filter(|_| !self.model.processes.is_empty())
        else {
            return DeploymentItems::default();
        };
        let mut types = last.taken.clone();
        let mut methods = NameSet::of(&[&["serve_process"]]);
        let name = ident(&types.take("Deployment", "Builder"));
        let processes = self
            .model
            .processes
            .iter()
            .enumerate()
            .filter(|(_, process)| self.model.is_instance(process));
        let mut instances: Vec<_> = processes
            .map(|(n, p)| self.instance(n, p, &mut types, &mut methods))
            .collect();
        self.name_bindings(&mut instances);

        let choices = self.choice_methods(&instances, &mut methods);
        let deployment = self.deployment_type(&name, &instances, &choices);
        let slots = instances.iter().flat_map(|instance| &instance.slots);
        let custom = slots
            .filter(|slot| slot.standard.is_none())
            .filter_map(|slot| slot.mapping);
        let markers: BTreeSet<_> = custom.map(|id| self.marker_name(id)).collect();
        let wires = instances
            .iter()
            .map(|instance| self.wire(instance, &instances))
            .collect();
        let (initial, wire) = self.with_initial_values(&mut types, &instances, &wires);
        let handles: TokenStream = instances
            .iter()
            .map(|instance| self.handle_type(instance, &mut types))
            .collect();
        let records = self.record_list();
        let never_restarts = self
            .flags
            .never_restarts
            .then(|| quote!(node.never_restarts();));
        let model = &*self.model.name;
        let constants = self.constant_sources(initial::may_run_macros(&instances));
        let ProductionMethods {
            check, identity, ..
        } = self.production_methods();
        let opaque_sets = self.opaque_set_list();
        let interface = quote!(#deployment #handles);
        let wiring = quote! {
            #(impl<I: rt::Data, R: rt::Data, W: rt::Data> self::#markers for rt::wiring::Erased<I, R, W> {})*
            #initial
            impl rt::wiring::Wiring for Variables {
                const NAME: &'static str = #model;
                #opaque_sets

                #constants

                fn identify(constants: &Constants) -> rt::Eval<rt::Identity> {
                    constants.#check().map(|()| constants.#identity())
                }

                fn wire(
                    constants: &::std::sync::Arc<Constants>,
                    node: &mut rt::wiring::NodeWiring<'_>,
                ) -> rt::deploy::Result<()> {
                    #never_restarts
                    #records
                    #wire
                }
            }
        };
        DeploymentItems { interface, wiring }
    }

    fn instance<'m>(
        &'m self,
        position: usize,
        process: &'m Process,
        types: &mut NameSet,
        methods: &mut NameSet,
    ) -> Instance<'m> {
        let id = &self.temporaries.id;
        let id_type = &self.types.selves[process.archetype.index()];
        let mut scope = Scope {
            self_id: Some((rust!(#id), id_type.clone())),
            globals: GlobalAccess::Fields,
            ..Scope::of_constants(rust!(constants))
        };
        let parameters = &self.model.archetypes[process.archetype.index()].parameters;
        let mut values = Vec::new();
        for (parameter, argument) in parameters.iter().copied().zip(&process.arguments) {
            if let (Argument::Value(e), true) = (
                argument,
                self.is_value(parameter) && !self.is_slot(parameter),
            ) {
                let name = format!(
                    "{}_{}",
                    snake(&process.name),
                    snake(&self.model.variable(parameter).name)
                );
                let method = methods.take(&format!("set_{name}"), "_argument");
                let local = ident(&format!("{name}_{}", values.len()));
                let t = &self.types.variables[parameter.index()];
                let default = self.owned(e, t, &scope);
                scope.names.insert(
                    parameter,
                    Code::new(rust!(#local), ValueCategory::Place, t.clone()),
                );
                values.push(ValueParameter {
                    parameter,
                    method,
                    local,
                    default,
                });
            }
        }
        let storage = ProcessStorage::new(self.written.0, self.written.1, process);
        let mut fixed = Vec::new();
        for &variable in &storage.fixed {
            if values.iter().any(|value| value.parameter == variable) {
                fixed.push(variable);
                continue;
            }
            let Initial::Value(value) = &self.model.variable(variable).initial else {
                continue;
            };
            if uses::is_fixed(value, &fixed)
                && !parameters.contains(&variable)
                && !self.is_slot(variable)
            {
                let t = &self.types.variables[variable.index()];
                let code = Code::owned(self.owned(value, t, &scope), t.clone());
                scope.names.insert(variable, code);
                fixed.push(variable);
            }
        }
        let slot = |((parameter, argument), mapping): (
            (&VariableId, &'m Argument),
            &Option<MappingMacroId>,
        )| {
            let stored = storage.parameter(*parameter)?;
            let global = stored.global;
            let mut slot = Slot {
                parameter: *parameter,
                argument,
                global,
                mapping: *mapping,
                standard: mapping.and_then(|id| self.model.mapping_macros[id.index()].standard),
                // A closed model is compiled without the crates of its libraries.
                resource: mapping.filter(|_| !self.model.is_closed).and_then(|id| {
                    let (path, _) =
                        resource::find(self.source, &self.model.mapping_macros[id.index()])?;
                    path.parse().ok().map(escape_gen)
                }),
                types: self.types.refs.get(parameter)?,
                usage: self.find_mapping_use(
                    *mapping,
                    global.unwrap_or(*parameter),
                    *parameter,
                    global.is_some(),
                )?,
                accesses: stored.accesses.clone(),
                keys: None,
                binding: String::new(),
            };
            slot.keys = self.keys(&slot, stored, &fixed, &scope);
            Some(slot)
        };
        let slots = parameters
            .iter()
            .zip(&process.arguments)
            .zip(&process.mappings)
            .filter_map(slot)
            .collect();
        let handle = ident(&types.take(&format!("{}Handle", pascal(&process.name)), ""));
        let serve = methods.take(&format!("serve_{}", snake(&process.name)), "_instance");
        Instance {
            position,
            process,
            storage,
            id_type,
            scope,
            slots,
            values,
            handle,
            serve,
        }
    }

    /// Generates a call for each distinct entry that a process uses. Returns `None` unless all indices are fixed.
    fn keys(
        &self,
        slot: &Slot<'_>,
        stored: &ParameterStorage<'_>,
        fixed: &[VariableId],
        scope: &Scope,
    ) -> Option<Vec<TokenStream>> {
        let mut keys = Vec::new();
        let mut seen = HashSet::new();
        for key in stored.keys(fixed)? {
            let indices: Vec<_> = key.iter().zip(&slot.types.indices).collect();
            let parts: Vec<_> = indices
                .iter()
                .map(|(index, t)| self.owned(index, t, scope))
                .collect();
            let (owned, borrowed) = match &indices[..] {
                [(index, t)] => (parts[0].clone(), self.by_ref(index, t, scope)),
                _ => (rust!((#(#parts),*)), rust!(&(#(#parts),*))),
            };
            let key = if owned.fails() {
                quote!(.try_at(|| Ok(#owned)))
            } else {
                quote!(.at(#borrowed))
            };
            if seen.insert(key.to_string()) {
                keys.push(key);
            }
        }
        Some(keys)
    }

    /// Names each binding after its parameter. If the parameters of one name differ in their variables or types, each
    /// gets the name of its process as a prefix.
    fn name_bindings(&self, instances: &mut [Instance<'_>]) {
        let name_of = |slot: &Slot<'_>| snake(&self.model.variable(slot.parameter).name);
        let mut signatures: HashMap<String, HashSet<_>> = HashMap::new();
        for instance in instances.iter() {
            for slot in &instance.slots {
                let spelling = self.model.variable(slot.parameter).name;
                let id = self.rust_type(instance.id_type);
                let signature = (
                    spelling,
                    slot.global,
                    id.to_string(),
                    self.resource_bounds(instance, slot).to_string(),
                );
                signatures
                    .entry(name_of(slot))
                    .or_default()
                    .insert(signature);
            }
        }
        let names: Vec<_> = signatures.keys().map(String::as_str).collect();
        let mut taken = NameSet::of(&[&names]);
        for instance in instances {
            for slot in &mut instance.slots {
                let name = name_of(slot);
                let prefixed = format!("{}_{name}", snake(&instance.process.name));
                slot.binding = if signatures[&name].len() == 1 {
                    name
                } else {
                    taken.take(&prefixed, "")
                };
            }
        }
    }

    /// Generates the wiring of all processes of one declaration.
    fn wire(&self, instance: &Instance<'_>, all: &[Instance<'_>]) -> TokenStream {
        let Instance {
            position,
            process,
            id_type,
            scope,
            ..
        } = instance;
        let id = &self.temporaries.id;
        let name = &*process.name;
        let declared = &self.model.archetypes[process.archetype.index()];
        let values = declared
            .parameters
            .iter()
            .zip(&process.arguments)
            .filter(|(p, _)| self.is_value(**p));
        let values = values.filter_map(|(parameter, argument)| {
            let value = match instance
                .values
                .iter()
                .find(|value| value.parameter == *parameter)
            {
                Some(ValueParameter { local, .. }) => rust!(#local),
                None => {
                    self.process_argument((*position, process), *parameter, argument, None, scope)?
                }
            };
            Some((*parameter, value))
        });
        let arguments = instance.values.iter().map(
            |ValueParameter {
                 parameter,
                 method,
                 local,
                 default,
             }| {
                let t = self.stored_type(*parameter);
                quote!(let #local: #t = process.argument(#method, &#id, || Ok(#default))?;)
            },
        );
        // Replies come last, because they use the client handle of the requests.
        let mut slots: Vec<_> = instance.slots.iter().collect();
        slots.sort_by_key(|slot| slot.kind() == Some(Kind::Replies));
        let resources = slots
            .into_iter()
            .map(|slot| (slot.parameter, self.resource(instance, slot, all)));
        let fields = resources
            .chain(values)
            .map(|(parameter, value)| (self.resource_name(parameter), value));
        let fields: Vec<_> = fields
            .map(|(field, value)| quote!(#field: #value))
            .collect();

        let names = &self.names.archetypes[process.archetype.index()];
        let archetype = ident(&names.name);
        let parameters = ident(&names.parameters);
        let own_id = if id_type.is_copy() {
            quote!(#id)
        } else {
            quote!(#id.clone())
        };
        let (mut bind, passed) = match fields.is_empty() {
            true => (quote!(), quote!(#own_id, constants)),
            false => (
                quote!(let parameters = #parameters { #(#fields),* };),
                quote!(#own_id, constants, parameters),
            ),
        };
        let new = if self.has_choices(process.archetype.index()) {
            let module = ident(&names.module);
            bind.extend(quote!(let archetype = #module::initialize(#passed, &mut process)?;));
            quote!(archetype)
        } else {
            quote!(#archetype::new(#passed)?)
        };
        let (mirrors, new) = self.with_mirrors(instance, all, new);
        let durable = instance
            .storage
            .durable_locals
            .iter()
            .map(|local| self.model.variable(*local));
        let durable = durable.map(|local| (&*local.name, self.name(&local.name)));
        let durable: Vec<_> = durable
            .map(|(text, field)| quote!(.local(&mut process, #text, |state| &mut state.#field)?))
            .collect();
        let spawn = match (instance.storage.is_durable, durable.is_empty()) {
            (true, _) => quote!(process.spawn_durable(#new)?;),
            (false, true) => quote!(process.spawn(#new);),
            (false, false) => quote! {
                let archetype = rt::wiring::DurableLocals::new(#new) #(#durable)*;
                process.spawn(archetype);
            },
        };
        let body = quote!(if let Some(mut process) = node.process(#name, &#id) { #(#arguments)* #bind #mirrors #spawn });
        let constants = Scope::of_constants(rust!(constants));
        match &process.selves {
            Initial::Element(e) => {
                let set = self.by_ref(e, &Type::Set(Box::new((*id_type).clone())), &constants);
                let open_set = self.model.open_set_of(process).map(|open| {
                    let constant = &*self.model.constants[open.index()].name;
                    quote!(node.open_set(#name, #constant);)
                });
                quote!(#open_set for #id in (#set).iter().cloned() { #body })
            }
            Initial::Value(e) => {
                let t = self.rust_type(id_type);
                let value = self.owned(e, id_type, &constants);
                quote!(let #id: #t = #value; #body)
            }
            Initial::None => quote!(),
        }
    }

    /// Generates the expression that describes a parameter to the runtime, and evaluates to its resource.
    fn resource(&self, instance: &Instance<'_>, slot: &Slot<'_>, all: &[Instance<'_>]) -> Rust {
        let name = &*self.model.variable(slot.parameter).name;
        let binding = &slot.binding;
        let bound_as = (binding != name).then(|| quote!(.bound_as(#binding)));
        let over = slot
            .global
            .map(|global| &*self.model.variable(global).name)
            .map(|global| quote!(.over(#global)));
        let keys = slot.keys.as_deref().map(|keys| {
            if keys.is_empty() {
                quote!(.nowhere())
            } else {
                quote!(#(#keys)*)
            }
        });
        let written = (slot.standard.is_none() && slot.is_written()).then(|| quote!(.written()));
        let domain = slot
            .needs_domain()
            .then(|| self.initial_variable(instance, slot));
        let domain = domain.map(|initial| quote!(.domain(#initial)));
        let requests = self.request_facts(instance, slot, all);
        let default = self.default_resource(instance, slot, all);
        Rust::new(
            quote!(process.parameter(#name) #bound_as #over #keys #domain #written #requests.#default?),
            true,
        )
    }

    /// Generates the method call that chooses the default resource of a parameter.
    fn default_resource(
        &self,
        instance: &Instance<'_>,
        slot: &Slot<'_>,
        all: &[Instance<'_>],
    ) -> TokenStream {
        let initial = self.initial_variable(instance, slot);
        let in_memory = || self.in_memory(instance, slot);
        let Some(standard) = slot.standard else {
            if let Some(resource) = &slot.resource {
                return match self.log_reader(instance, slot) {
                    Some(reader) => quote!(log::<#resource>(#reader)),
                    None => quote!(library::<#resource>()),
                };
            }
            if let Some(mapping) = slot.mapping {
                let mapping = &*self.model.mapping_macros[mapping.index()].name;
                let in_memory = in_memory();
                let inboxes = self.custom_inboxes(instance, slot);
                return quote!(#inboxes custom(#mapping, #in_memory));
            }
            let is_durable = instance
                .storage
                .parameter(slot.parameter)
                .is_some_and(|p| p.backing == Backing::Log);
            let entry = self.rust_type(&slot.usage.stored);
            let arity = Literal::usize_unsuffixed(slot.types.indices.len());
            if let Some(paths) = self.entry_paths(slot) {
                let method = if is_durable {
                    quote!(durable_nested_entries)
                } else {
                    quote!(nested_entries)
                };
                return quote!(#method::<#entry, _>(#initial, #paths));
            }
            return match (slot.types.indices.is_empty(), is_durable) {
                (true, false) => quote!(variable(#initial)),
                (true, true) => quote!(durable_variable(#initial)),
                (false, false) => quote!(entries::<#entry, _>(#initial, #arity)),
                (false, true) => quote!(durable_entries::<#entry, _>(#initial, #arity)),
            };
        };
        let method = ident(standard.row().resource);
        match (standard.kind(), instance.client()) {
            (Kind::Link(_), _) => self.link(&method, instance, slot, all),
            (Kind::Broadcast(_) | Kind::Batch(_), _) => {
                let (types, delivery) = self.link_of(slot, all);
                quote!(#method::<#types>(#delivery))
            }
            (
                Kind::Ordinary
                | Kind::Timer
                | Kind::Alarm
                | Kind::FailureDetector
                | Kind::LeaseGrant
                | Kind::Events
                | Kind::Crash,
                _,
            )
            | (Kind::Requests | Kind::Replies, None) => quote!(#method()),
            (Kind::Requests, Some((_, Slot { types, binding, .. }))) => {
                let reply = self.rust_type(&types.write);
                quote!(requests_with::<#reply>(#binding))
            }
            (
                Kind::Replies,
                Some((
                    Slot {
                        types,
                        binding,
                        parameter,
                        ..
                    },
                    _,
                )),
            ) => {
                let request = self.rust_type(&types.read);
                let name = &*self.model.variable(*parameter).name;
                quote!(replies_to::<#request>(#name, #binding))
            }
            (Kind::MessageSet, _) => {
                let message = if let Type::Set(message) = &slot.types.read {
                    self.rust_type(message)
                } else {
                    self.rust_type(&Type::Value)
                };
                let is_read = slot.accesses.iter().any(|access| !access.is_write);
                quote!(#method::<#message>(#is_read))
            }
            (Kind::Call, _) => {
                let is_durable = instance.storage.recovers();
                let in_memory = in_memory();
                quote!(#method(#is_durable, #in_memory))
            }
        }
    }

    /// Generates the closures that find an entry of a plain variable with several indices, for reading and for writing.
    /// Returns `None` if an index or the entry needs a conversion.
    fn entry_paths(&self, slot: &Slot<'_>) -> Option<TokenStream> {
        if slot.types.indices.len() < 2 || self.is_slot(slot.usage.variable) {
            return None;
        }
        let mut entry = self.whole_type(slot.usage);
        let mut get = quote!(whole);
        let mut get_mut = quote!(whole);
        for (n, index) in slot.types.indices.iter().enumerate() {
            let at = Literal::usize_unsuffixed(n);
            let key;
            (key, entry) = match entry {
                Type::Function(domain, range) if *domain == *index => (quote!(&index.#at), *range),
                Type::Seq(item) if *index == Type::Int => (quote!(index.#at), *item),
                _ => return None,
            };
            let tried = (n > 0).then(|| quote!(?));
            (get, get_mut) = (
                quote!(#get #tried.at(#key)),
                quote!(#get_mut #tried.at_mut(#key)),
            );
        }
        let index = self.index_type(&slot.types.indices);
        (entry == slot.usage.stored)
            .then(|| quote!(|whole, index: &#index| #get, |whole, index: &#index| #get_mut))
    }

    /// Returns the index and message types and the delivery of the link over the variable of `slot`. All parameters
    /// over one variable share the mailboxes, so the first link among them decides.
    fn link_of(&self, slot: &Slot<'_>, all: &[Instance<'_>]) -> (TokenStream, TokenStream) {
        let slots = all.iter().flat_map(|instance| &instance.slots);
        let mut links = slots.filter(|other| other.usage.variable == slot.usage.variable);
        if let Some((link, delivery)) = links.find_map(|link| Some((link, link.delivery()?))) {
            let index = self.index_type(&link.types.indices);
            let message = self.rust_type(&link.types.read);
            return (quote!(#index, #message), delivery);
        }
        let delivery = if let Some(Kind::Broadcast(delivery) | Kind::Batch(delivery)) = slot.kind()
        {
            delivery
        } else {
            Delivery::Relaxed
        };
        (quote!(rt::Value, rt::Value), delivery_path(delivery))
    }

    /// Generates a reference to the field that has the initial value of the parameter's variable.
    fn initial_variable(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> TokenStream {
        if let Some(global) = slot.global {
            let field = self.name(&self.model.variable(global).name);
            return quote!(&self.#field);
        }
        let field = ident(&self.names.own_variables[&(instance.position, slot.parameter)]);
        let id = &self.temporaries.id;
        match instance.process.selves {
            Initial::Element(_) => quote!(&self.#field.of(&#id)?),
            Initial::Value(_) | Initial::None => quote!(&self.#field),
        }
    }
}
