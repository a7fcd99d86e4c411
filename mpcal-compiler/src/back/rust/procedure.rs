//! Code generation for procedures.
//!
//! Procedures are monomorphized: each archetype gets one instance of a procedure for each distinct binding of its `ref`
//! parameters. An instance's critical sections become methods of the archetype, and each call pushes a frame onto the
//! stack in the archetype's `State`.

use std::collections::HashMap;
use std::rc::Rc;

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::analysis::definite_assignment::assigned_at_entry;
use super::code::{Code, Scope, ValueCategory};
use super::expression::rust;
use super::name_allocator::{LabelNames, NameSet};
use super::names::{ident, pascal};
use super::steps::jump_label;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, End, Jump};
use crate::ir::resolved::{Argument, ProcedureId, VariableId, VariableKind};

/// The resource or variable that a procedure's `ref` parameter is bound to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RefTarget {
    /// A `ref` parameter of the archetype, which holds a resource.
    Resource(VariableId),
    /// A local variable or value parameter of the archetype.
    Local(VariableId),
    /// A variable in the procedure's own stack frame. This is the case when the caller passes an expression, whose
    /// value initializes the variable.
    Own(VariableId),
}

/// A procedure specialized for one binding of its `ref` parameters.
#[derive(Clone, Debug)]
pub(super) struct ProcedureInstance {
    pub(super) procedure: ProcedureId,
    targets: Vec<RefTarget>,
    /// The name of this specialized procedure's variant in `Frame`, the generated enum of call stack entries.
    pub(super) name: Ident,
    /// The name of the generated struct that holds one stack frame of this specialized procedure.
    pub(super) frame: Ident,
    /// A map from each label of the procedure to the name of its variant in the generated `Label` enum.
    pub(super) labels: HashMap<Symbol, Ident>,
}

/// The Rust names already in use within one archetype. Each specialized procedure that the archetype calls needs fresh
/// names for its labels, its `Frame` variant and its frame struct.
struct InstanceNames<'l> {
    labels: &'l mut LabelNames,
    /// The variant names already taken in `Frame`, the generated enum of call stack entries.
    variants: NameSet,
    structs: NameSet,
}

impl ProcedureInstance {
    /// Returns a map from each `ref` parameter of this specialized procedure to the resource or variable that the
    /// parameter refers to.
    pub(super) fn refs(&self, cx: &Emitter<'_>) -> HashMap<VariableId, RefTarget> {
        let parameters = &cx.model.procedures[self.procedure.index()].parameters;
        parameters
            .iter()
            .copied()
            .zip(self.targets.iter().copied())
            .filter(|(p, _)| cx.types.refs.contains_key(p))
            .collect()
    }
}

impl Emitter<'_> {
    /// Returns the specialized procedures that an archetype can call, directly or transitively. A procedure gets one
    /// specialized copy for each distinct binding of its `ref` parameters.
    pub(super) fn instances(
        &self,
        archetype: usize,
        labels: &mut LabelNames,
    ) -> Vec<ProcedureInstance> {
        let mut instances: Vec<ProcedureInstance> = Vec::new();
        let mut taken = InstanceNames {
            labels,
            variants: NameSet::default(),
            structs: self.names.archetypes[archetype].taken.clone(),
        };
        let taken = &mut taken;
        for section in &self.normal.archetypes[archetype].sections {
            section
                .block
                .each(&mut |b| self.find_call(b, &HashMap::new(), &mut instances, taken));
        }
        let mut done = 0;
        while done < instances.len() {
            let instance = instances[done].clone();
            let refs = instance.refs(self);
            for section in &self.normal.procedures[instance.procedure.index()].sections {
                section
                    .block
                    .each(&mut |b| self.find_call(b, &refs, &mut instances, taken));
            }
            done += 1;
        }
        instances
    }

    /// Records the specialization of a procedure that `block` needs, if `block` ends in a call. A procedure is
    /// specialized once for each combination of `ref` arguments. Only a new combination is added to `instances`.
    fn find_call(
        &self,
        block: &Block,
        refs: &HashMap<VariableId, RefTarget>,
        instances: &mut Vec<ProcedureInstance>,
        taken: &mut InstanceNames<'_>,
    ) {
        if let End::Call(procedure, arguments, _) = &block.end {
            let targets = self.targets(*procedure, arguments, refs);
            if !instances
                .iter()
                .any(|c| c.procedure == *procedure && c.targets == targets)
            {
                let name = taken
                    .variants
                    .take(&pascal(&self.model.procedures[procedure.index()].name), "");
                let frame = ident(&taken.structs.take(&format!("{name}Frame"), ""));
                let sections = &self.normal.procedures[procedure.index()].sections;
                let labels = taken.labels.take(sections.iter().map(|s| &s.label));
                instances.push(ProcedureInstance {
                    procedure: *procedure,
                    targets,
                    name: ident(&name),
                    frame,
                    labels,
                });
            }
        }
    }

    /// Returns the resource or variable that each parameter of `procedure` refers to in a call with `arguments`. The
    /// caller may pass on its own `ref` parameters, so `refs` gives the resources or variables that those refer to.
    fn targets(
        &self,
        procedure: ProcedureId,
        arguments: &[Argument],
        refs: &HashMap<VariableId, RefTarget>,
    ) -> Vec<RefTarget> {
        let parameters = &self.model.procedures[procedure.index()].parameters;
        let target = |(parameter, argument): (&VariableId, &Argument)| {
            let Argument::Ref(passed, _, span) = argument else {
                return RefTarget::Own(*parameter);
            };
            let is_outer = !self.is_frame_variable(*passed);
            match (refs.get(passed), self.model.variable(*passed).kind) {
                (Some(target @ (RefTarget::Resource(_) | RefTarget::Local(_))), _) => *target,
                (None, VariableKind::Ref(_)) if is_outer => RefTarget::Resource(*passed),
                (None, VariableKind::Local | VariableKind::Value) if is_outer => {
                    RefTarget::Local(*passed)
                }
                (Some(RefTarget::Own(_)) | None, _) => {
                    let why = "a procedure cannot pass one of its own variables as a `ref`";
                    self.unsupported(*span, "this `ref`", why);
                    RefTarget::Own(*parameter)
                }
            }
        };
        parameters.iter().zip(arguments).map(target).collect()
    }

    fn is_frame_variable(&self, variable: VariableId) -> bool {
        self.model
            .procedures
            .iter()
            .any(|p| p.parameters.contains(&variable) || p.locals.contains(&variable))
    }

    /// Returns the variables in the stack frame of a procedure instance. These are its value parameters, its local
    /// variables, and each `ref` parameter whose argument is an expression rather than a variable.
    pub(super) fn frame_variables(&self, instance: &ProcedureInstance) -> Vec<VariableId> {
        let procedure = &self.model.procedures[instance.procedure.index()];
        let by_value = procedure
            .parameters
            .iter()
            .zip(&instance.targets)
            .filter(|(_, t)| matches!(t, RefTarget::Own(_)))
            .map(|(p, _)| *p);
        by_value.chain(procedure.locals.iter().copied()).collect()
    }

    /// Returns the name that identifies a specialized procedure in the write-ahead log. It consists of the procedure's
    /// name and its `ref` arguments, as in `Send(out = network)`.
    pub(super) fn stored_name(&self, instance: &ProcedureInstance) -> String {
        let procedure = &self.model.procedures[instance.procedure.index()];
        let name = |variable: &VariableId| self.model.variable(*variable).name;
        let bindings = procedure
            .parameters
            .iter()
            .zip(&instance.targets)
            .filter_map(|(parameter, target)| match target {
                RefTarget::Resource(bound) | RefTarget::Local(bound) => {
                    Some(format!("{} = {}", name(parameter), name(bound)))
                }
                RefTarget::Own(_) => None,
            });
        let mut bindings: Vec<String> = bindings.collect();
        bindings.sort();
        if bindings.is_empty() {
            return procedure.name.to_string();
        }
        format!("{}({})", procedure.name, bindings.join(", "))
    }

    /// Returns the code that reads `name`, a Rust local that holds `variable` or a copy of it.
    pub(super) fn local_binding(&self, variable: VariableId, name: &Ident) -> Code {
        let ty = self.types.variables[variable.index()].clone();
        match self.is_slot(variable) {
            true => Code::in_slot(rust!(#name), ty),
            false => Code::new(rust!(#name), ValueCategory::Place, ty),
        }
    }

    /// Generates the struct for one stack frame of a specialized procedure. The struct holds the return label and the
    /// procedure's variables.
    pub(super) fn frame(&self, instance: &ProcedureInstance) -> TokenStream {
        let name = &instance.frame;
        let procedure = &self.model.procedures[instance.procedure.index()];
        let doc = self.origin(
            &format!("The stack frame of procedure `{}`", procedure.name),
            procedure.span,
        );
        let fields = self.frame_variables(instance).into_iter().map(|v| {
            let name = self.name(&self.model.variable(v).name);
            let t = self.stored_type(v);
            quote!(pub #name: #t)
        });
        quote! {
            #[doc = #doc]
            #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
            #[serde(crate = "rt::serde")]
            pub struct #name {
                /// The label at which the caller resumes.
                pub return_to: Label,
                #(#fields,)*
            }
        }
    }

    /// Returns the scope in which to generate the body of a specialized procedure. In that scope, the procedure's
    /// variable `x` translates to `frame.x`.
    pub(super) fn instance_scope(&self, instance: &ProcedureInstance, outer: &Scope) -> Scope {
        let mut scope = outer.clone();
        scope.refs = instance.refs(self);
        scope.labels = Rc::new(instance.labels.clone());
        for v in self.frame_variables(instance) {
            scope.frame.insert(v, rust!(frame));
        }
        scope.in_procedure = true;
        scope.open_frame = Self::open_frame(instance);
        let body = &self.normal.procedures[instance.procedure.index()];
        scope.assigned = Rc::new(assigned_at_entry(body, &self.slots));
        scope
    }

    /// Generates the statement that begins a critical section of a procedure. It binds the Rust local `frame` to the
    /// top frame of the call stack, which holds the procedure's variables.
    fn open_frame(instance: &ProcedureInstance) -> TokenStream {
        let name = &instance.name;
        quote! {
            let Some(Frame::#name(frame)) = self.state.stack.last_mut() else { return Err(rt::no_frame()) };
        }
    }

    /// Generates a procedure call, which pushes a frame and jumps to the callee's first label. `to` is the return
    /// address, or `None` for a tail call.
    pub(super) fn call_procedure(
        &self,
        procedure: ProcedureId,
        arguments: &[Argument],
        to: Option<&Jump>,
        scope: &Scope,
    ) -> TokenStream {
        let targets = self.targets(procedure, arguments, &scope.refs);
        let Some(instance) = scope
            .instances
            .iter()
            .find(|c| c.procedure == procedure && c.targets == targets)
        else {
            return quote!();
        };
        let definition = &self.model.procedures[procedure.index()];
        let mut lets = TokenStream::new();
        let mut inner = Scope {
            frame: HashMap::new(),
            ..scope.clone()
        };
        let mut fields = Vec::new();
        let mut values = Vec::new();
        for (parameter, argument) in definition.parameters.iter().zip(arguments) {
            if let Argument::Value(e) = argument {
                let name = self.name(&self.model.variable(*parameter).name);
                let value = self.stored(*parameter, e, scope);
                // Evaluate into temporaries first, so that a parameter does not shadow a name that a later argument
                // uses.
                let temporary = self.temporaries.argument(values.len());
                lets.extend(quote!(let #temporary = #value;));
                values.push(quote!(let #name = #temporary;));
                fields.push(quote!(#name));
                inner
                    .names
                    .insert(*parameter, self.local_binding(*parameter, &name));
            }
        }
        for local in &definition.locals {
            let name = self.name(&self.model.variable(*local).name);
            let value = self.first_value(*local, &inner);
            values.push(quote!(let #name = #value;));
            fields.push(quote!(#name));
            inner
                .names
                .insert(*local, self.local_binding(*local, &name));
        }
        let return_to = match to {
            Some(jump) => {
                let label = jump_label(jump, scope);
                quote!(return_to: #label)
            }
            // A tail call pops the caller's frame and inherits its return address.
            None => quote!(return_to),
        };
        let tail = if to.is_none() {
            quote!(let return_to = frame.return_to; self.state.stack.pop();)
        } else {
            quote!()
        };
        let variant = &instance.name;
        let frame = &instance.frame;
        let first = self.normal.procedures[procedure.index()]
            .sections
            .first()
            .and_then(|s| instance.labels.get(&s.label));
        quote! {
            #lets
            #(#values)*
            #tail
            self.state.stack.push(Frame::#variant(#frame { #return_to, #(#fields),* }));
            Ok(Label::#first)
        }
    }
}
