//! The `ref` parameters through which the operators of one archetype or procedure read global variables.

use std::collections::{HashMap, HashSet};

use crate::base::symbol::Symbol;
use crate::ir::normal::Step;
use crate::ir::resolved::referents::{Referent, Referents};
use crate::ir::resolved::{MappingMacroId, Model, VariableId, VariableKind};

/// A parameter that stands for the same global variable in every process, without a mapping macro or with a view.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) parameter: VariableId,
    pub(super) index_count: usize,
    pub(super) is_view: bool,
    /// `true` for a parameter that the compiler has added to a plain process or its procedure.
    pub(super) is_hidden: bool,
}

/// The reason why a parameter that is given a global variable is no [`Route`] to it.
#[derive(Clone, Copy)]
pub(super) enum Obstacle {
    /// The mapping macro with this name is in between.
    Mapped(Symbol),
    /// Another instance or call passes something else to the parameter with this name.
    Ambiguous(Symbol),
}

/// The routes of one archetype or procedure.
#[derive(Default)]
pub(crate) struct Routes {
    routes: Vec<(VariableId, Route)>,
    obstacles: HashMap<VariableId, Obstacle>,
    /// Each parameter, with a global variable that a write of it may change.
    changed_by_write: HashSet<(VariableId, VariableId)>,
    /// Each parameter, with a global variable that the mapping macro of a read may change.
    changed_by_read: HashSet<(VariableId, VariableId)>,
}

impl Routes {
    pub(crate) fn new(model: &Model, referents: &Referents, parameters: &[VariableId]) -> Self {
        let mut routes = Self::default();
        for &parameter in parameters {
            let hidden = model.hidden.get(&parameter).copied().flatten();
            let referents: Vec<_> = match hidden {
                Some(global) => vec![Referent::Global(global, None)],
                None => referents.of(parameter).collect(),
            };
            for referent in &referents {
                routes.add_changes(model, parameter, *referent);
            }
            routes.add_route(model, parameter, &referents);
        }

        // If several parameters lead to one variable, the first in this order is used.
        routes
            .routes
            .sort_by_key(|(_, route)| (!route.is_view, !route.is_hidden, route.index_count));
        routes
    }

    fn add_changes(&mut self, model: &Model, parameter: VariableId, referent: Referent) {
        let target = referent.global().map(|global| (parameter, global));
        self.changed_by_write.extend(target);

        if let Some(mapping) = referent.mapping() {
            let arguments = &model.mapping_macros[mapping.index()].refs;
            let arguments = arguments.iter().map(|global| (parameter, *global));
            self.changed_by_write.extend(arguments.clone());
            self.changed_by_read.extend(arguments);
            self.changed_by_read
                .extend(target.filter(|_| !is_view(model, mapping)));
        }
    }

    fn add_route(&mut self, model: &Model, parameter: VariableId, referents: &[Referent]) {
        let declaration = model.variable(parameter);
        let VariableKind::Ref(index_count) = declaration.kind else {
            return;
        };
        let mappings = || referents.iter().filter_map(|referent| referent.mapping());
        let resource = mappings().find(|mapping| !is_view(model, *mapping));

        for global in referents.iter().filter_map(|referent| referent.global()) {
            if let Some(mapping) = resource {
                let name = model.mapping_macros[mapping.index()].name;
                self.obstacles.insert(global, Obstacle::Mapped(name));
            } else if referents.iter().any(|other| other.global() != Some(global)) {
                self.obstacles
                    .insert(global, Obstacle::Ambiguous(declaration.name));
            } else {
                let route = Route {
                    parameter,
                    index_count,
                    is_view: mappings().next().is_some(),
                    is_hidden: model.hidden.contains_key(&parameter),
                };
                self.routes.push((global, route));
            }
        }
    }

    pub(super) fn to(&self, global: VariableId) -> Option<Route> {
        let found = self.routes.iter().find(|(known, _)| *known == global);
        found.map(|(_, route)| *route)
    }

    pub(super) fn obstacle(&self, global: VariableId) -> Option<Obstacle> {
        self.obstacles.get(&global).copied()
    }

    pub(super) fn global_behind(&self, parameter: VariableId) -> Option<VariableId> {
        let mut routes = self.routes.iter();
        let found = routes.find(|(_, route)| route.parameter == parameter);
        found.map(|(global, _)| *global)
    }

    /// Returns the parameter that holds all of `global` as a plain variable.
    pub(crate) fn whole(&self, global: VariableId) -> Option<VariableId> {
        let route = self.to(global)?;
        (route.index_count == 0 && !route.is_view).then_some(route.parameter)
    }

    /// Returns `true` if `step`, without its nested steps, may change `global`.
    pub(crate) fn may_change(&self, step: &Step, global: VariableId) -> bool {
        let is_among = |changes: &HashSet<_>, parameter| changes.contains(&(parameter, global));
        matches!(step, Step::Write { parameter, .. } if is_among(&self.changed_by_write, *parameter))
            || matches!(step, Step::Read { parameter, .. } if is_among(&self.changed_by_read, *parameter))
    }
}

fn is_view(model: &Model, mapping: MappingMacroId) -> bool {
    let standard = model.mapping_macros[mapping.index()].standard;
    standard.is_some_and(|standard| standard.row().is_view)
}
