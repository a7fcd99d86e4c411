//! The interface of a model to its other versions: the values that its nodes send and store.

use mpcal_compiler::back::rust::{Layouts, ParameterUse};
use mpcal_compiler::base::source::{Sources, Span};
use mpcal_compiler::ir::layout::Layout;
use mpcal_compiler::ir::resolved::{
    ArchetypeId, Argument, Model, Standard, VariableId, VariableKind,
};
use mpcal_compiler::ir::standard::{Delivery, Kind};
use mpcal_compiler::ir::types::Type;
use mpcal_compiler::middle::infer::TypedModel;
use mpcal_compiler::middle::readers;

use super::{Area, Scope};

/// The values of one variable or archetype that are sent or stored.
pub(super) struct Item {
    pub(super) area: Area,
    /// The name of the variable or archetype, as findings show it.
    pub(super) name: String,
    /// The keys by which the item is matched with one of the other version, with the most specific one first.
    pub(super) keys: Vec<String>,
    pub(super) span: Span,
    pub(super) role: Role,
    /// `true` if the model declares that the values are sent or stored, and `false` if they only may be.
    pub(super) is_declared: bool,
    /// The layout of each `[_]` index.
    pub(super) indices: Vec<Layout>,
    /// The layouts of the values that are written and read. Behind a mapping macro, the two can differ, and one is `None`
    /// if no process accesses the variable in that way.
    pub(super) values: [Option<Layout>; 2],
    /// `true` if a generated deployment stores each entry of the variable under a name of its own.
    pub(super) is_divided: bool,
    /// The variable, if it is a replicated log.
    pub(super) log: Option<VariableId>,
}

/// The kind of resource that holds an [`Item`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// Messages, with their standard link if the model uses one.
    Messages(Option<Standard>),
    Variable,
    /// The deadlines of one parameter.
    Alarms,
    /// The label and the local variables of an archetype.
    Archetype,
}

/// Returns `true` if the model says which variables are durable, as it does if it is written for a generated deployment.
pub(super) fn declares_storage(model: &Model) -> bool {
    !model.imports.is_empty()
        || model.variables.iter().any(|variable| variable.is_durable)
        || model
            .archetypes
            .iter()
            .any(|archetype| archetype.is_durable)
}

/// Returns everything that the nodes of a model send or store, or may do so.
pub(super) fn items(
    sources: &Sources,
    typed: &TypedModel,
    layouts: &Layouts<'_>,
    scope: &Scope,
) -> Vec<Item> {
    let model = &typed.model;
    let mut all: Vec<Item> = Vec::new();
    for (n, archetype) in model.archetypes.iter().enumerate() {
        let stored_item = |name: String, span, role, layout| {
            let keys = vec![name.clone()];
            let values = [Some(layout), None];
            Item {
                area: Area::Storage,
                name,
                keys,
                span,
                role,
                is_declared: true,
                indices: Vec::new(),
                values,
                is_divided: false,
                log: None,
            }
        };
        if archetype.is_durable || scope.durable.iter().any(|name| **name == *archetype.name) {
            all.push(stored_item(
                archetype.name.to_string(),
                archetype.span,
                Role::Archetype,
                layouts.of_archetype(n),
            ));
        } else {
            for local in archetype
                .locals
                .iter()
                .filter(|local| model.variable(**local).is_durable)
            {
                let variable = model.variable(*local);
                let layout = layouts.of_variable(*local);
                all.push(stored_item(
                    format!("{}.{}", archetype.name, variable.name),
                    variable.span,
                    Role::Variable,
                    layout,
                ));
            }
        }
        for at in 0..archetype.parameters.len() {
            for item in parameter_items(sources, typed, layouts, n, at) {
                match all
                    .iter_mut()
                    .find(|known| known.area == item.area && known.keys[0] == item.keys[0])
                {
                    Some(known) => {
                        known.keys.extend(item.keys);
                        known.is_divided &= item.is_divided;
                        known
                            .values
                            .iter_mut()
                            .zip(item.values)
                            .for_each(|(slot, other)| *slot = slot.take().or(other));
                    }
                    None => all.push(item),
                }
            }
        }
    }
    all
}

/// Returns the items behind the parameter `at` of archetype `n`, for each process that runs the archetype.
fn parameter_items(
    sources: &Sources,
    typed: &TypedModel,
    layouts: &Layouts<'_>,
    n: usize,
    at: usize,
) -> Vec<Item> {
    let TypedModel {
        model,
        normal,
        types,
    } = typed;
    let archetype = &model.archetypes[n];
    let mut found = Vec::new();
    let parameter = archetype.parameters[at];
    let Some(sides) = types.refs.get(&parameter) else {
        return found;
    };
    let usage = ParameterUse::of(model, normal, ArchetypeId(n as u32), parameter);
    let qualified = format!("{}.{}", archetype.name, model.variable(parameter).name);
    let item = |area, role: Role, is_declared, variable: VariableId, via: &str| {
        let declaration = model.variable(variable);
        let name = if declaration.kind == VariableKind::Global {
            declaration.name.to_string()
        } else {
            qualified.clone()
        };
        let values = [
            (usage.is_written, &sides.write),
            (usage.is_read, &sides.read),
        ]
        .map(|(is_used, t)| (is_used || role != Role::Messages(None)).then(|| layouts.of(t)));
        let is_divided =
            role == Role::Variable && sides.indices.len() == 1 && usage.has_fixed_entries;
        // A generated deployment identifies a resource by its variable. A hand-written program may use any name.
        let keys = match is_declared {
            true => vec![name.clone()],
            false => vec![format!("{name} via {via}"), qualified.clone(), name.clone()],
        };
        let indices = sides
            .indices
            .iter()
            .map(|index| layouts.of(index))
            .collect();
        Item {
            area,
            name,
            keys,
            span: declaration.span,
            role,
            is_declared,
            indices,
            values,
            is_divided,
            log: None,
        }
    };
    let mut instances: Vec<_> = model
        .processes
        .iter()
        .filter(|process| process.archetype.index() == n)
        .collect();
    // A generated deployment does not run plain processes.
    instances.retain(|process| !declares_storage(model) || model.is_instance(process));
    if instances.is_empty() && !declares_storage(model) {
        // Without an instance, nothing says whether the parameter is mapped.
        found.push(item(Area::Wire, Role::Messages(None), false, parameter, ""));
        found.push(item(Area::Storage, Role::Variable, false, parameter, ""));
    }
    for process in instances {
        let variable = if let Argument::Ref(passed, ..) = process.arguments[at] {
            passed
        } else {
            parameter
        };
        let is_durable = model.variable(variable).is_durable;
        let Some(mapping) = process.mappings[at].map(|id| &model.mapping_macros[id.index()]) else {
            if is_durable || !declares_storage(model) {
                found.push(item(
                    Area::Storage,
                    Role::Variable,
                    is_durable,
                    variable,
                    "",
                ));
            }
            continue;
        };
        let role = Role::Messages(mapping.standard);
        match mapping.standard.map(Standard::delivery) {
            None if readers::is_log(sources, mapping) => {
                found.extend([Area::Wire, Area::Storage].map(|area| Item {
                    log: Some(variable),
                    ..item(area, role, true, variable, "")
                }));
            }
            None => {
                found.push(item(Area::Wire, role, false, variable, &mapping.name));
                found.extend(is_durable.then(|| item(Area::Storage, role, true, variable, "")));
            }
            Some(Some(delivery)) => {
                found.push(item(Area::Wire, role, true, variable, ""));
                let is_logged = delivery == Delivery::Durable;
                found.extend(is_logged.then(|| item(Area::Storage, role, true, variable, "")));
            }
            Some(None) if mapping.kind() == Some(Kind::MessageSet) => {
                found.push(item(Area::Wire, role, true, variable, ""));
            }
            Some(None) if mapping.kind() == Some(Kind::Alarm) => {
                // The log has each parameter's deadlines, as one function from its indices.
                let index = match &sides.indices[..] {
                    [index] => index.clone(),
                    indices => Type::Tuple(indices.to_vec()),
                };
                let deadlines = Type::Function(Box::new(index), Box::new(Type::Int));
                found.push(Item {
                    indices: Vec::new(),
                    values: [Some(layouts.of(&deadlines)), None],
                    ..item(Area::Storage, Role::Alarms, true, parameter, "")
                });
            }
            // No other macro carries the model's values between nodes. A broadcast sends the messages of its link.
            Some(None) => {}
        }
    }
    found
}
