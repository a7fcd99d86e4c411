//! The storage of a deployed model: where each variable lives, which processes share a node, and what a crash loses.
//!
//! In: the normal form. Out: a [`ProcessStorage`] for each archetype instance. The generated node, the crash action of
//! the translations and the crash warnings all read this description. Plain processes model the environment, so they
//! have no node and never crash.

pub mod claims;
pub mod crash;
pub(crate) mod disk;
pub mod inboxes;
mod separation;
pub(crate) mod termination;
pub(crate) mod uses;

use self::inboxes::InboxPattern;
use self::separation::separate_patterns;
use self::uses::Access;
use super::contract::CrashRule;
use super::history::HistorySlice;
use super::normal::Normal;
use super::resolved::{
    Argument, Expr, ExprKind, MappingMacroId, Model, Process, Standard, VariableId, VariableKind,
};
pub(crate) use super::standard::Delivery;
use super::standard::{Kind, OnCrash};

/// The storage of the processes of one declaration.
pub struct ProcessStorage<'m> {
    pub process: &'m Process,
    /// `true` if the label, the call stack, the value parameters and all local variables survive a crash.
    pub is_durable: bool,
    /// The local variables that survive a crash even if the process is not durable.
    pub durable_locals: Vec<VariableId>,
    /// The value parameters and local variables that keep their initial values.
    pub fixed: Vec<VariableId>,
    pub parameters: Vec<ParameterStorage<'m>>,
    /// The `ref` parameters that serve only history variables. A node lacks them, so they are not among `parameters`.
    erased: Vec<VariableId>,
    /// `true` in the description of a crash that [loses the disk](Self::without_disk) too.
    pub(crate) has_lost_disk: bool,
}

/// The storage behind one `ref` parameter.
pub struct ParameterStorage<'m> {
    pub parameter: VariableId,
    /// The global variable that the process passes, or `None` if it passes an expression.
    pub global: Option<VariableId>,
    /// The number of `[_]` of the parameter.
    pub index_count: usize,
    pub mapping: Option<MappingMacroId>,
    pub backing: Backing,
    /// The variable in which a `MessageSet` keeps the views, which are in the memory of their nodes.
    views: Option<VariableId>,
    /// `true` for a resource that a crash resets, and whose macro has no [other effect](OnCrash).
    is_volatile_resource: bool,
    pub accesses: Vec<Access<'m>>,
    /// The patterns of the reads of a link, if one is [computed](Self::computed_inbox) and they keep its readers apart.
    inbox_patterns: Vec<InboxPattern<'m>>,
}

/// The kind of resource that holds a parameter's state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Backing {
    /// A plain variable in the node's memory, which a crash resets.
    Memory,
    /// A plain variable in the node's write-ahead log.
    Log,
    /// The resource of a standard mapping macro.
    Standard(Standard),
    /// A resource that the program binds. Only its mapping macro says how it behaves.
    Custom,
}

impl Backing {
    pub fn standard(self) -> Option<Standard> {
        match self {
            Self::Standard(standard) => Some(standard),
            Self::Memory | Self::Log | Self::Custom => None,
        }
    }

    pub fn kind(self) -> Option<Kind> {
        self.standard().map(Standard::kind)
    }

    fn on_crash(self) -> Option<OnCrash> {
        self.standard()?.row().crash
    }
}

impl<'m> ProcessStorage<'m> {
    pub fn new(model: &'m Model, normal: &'m Normal, process: &'m Process) -> Self {
        let archetype = &model.archetypes[process.archetype.index()];
        let is_durable = |id: VariableId| model.variable(id).is_durable;

        let fixed = uses::fixed_variables(model, normal, process.archetype);
        let history = HistorySlice::new(model, normal);
        let mut erased = archetype.parameters.clone();
        erased.retain(|parameter| history.has_parameter(*parameter));

        let mut parameters = Vec::new();
        for ((&parameter, argument), mapping) in archetype
            .parameters
            .iter()
            .zip(&process.arguments)
            .zip(&process.mappings)
        {
            let VariableKind::Ref(index_count) = model.variable(parameter).kind else {
                continue;
            };
            if erased.contains(&parameter) {
                continue;
            }

            let global = match argument {
                Argument::Ref(global, ..) => Some(*global),
                Argument::Value(_) => None,
            };
            let backing = match mapping {
                Some(id) => model.mapping_macros[id.index()]
                    .standard
                    .map_or(Backing::Custom, Backing::Standard),
                None if global.is_some_and(is_durable) => Backing::Log,
                None => Backing::Memory,
            };

            let is_volatile_resource = backing.on_crash().is_none()
                && mapping.is_some_and(|id| model.contract_of(id).crash == Some(CrashRule::Resets));

            let accesses = uses::accesses(model, normal, process.archetype, parameter);
            let mut storage = ParameterStorage {
                parameter,
                global,
                index_count,
                mapping: *mapping,
                backing,
                views: mapping.and_then(|id| model.views_of(id)),
                is_volatile_resource,
                accesses,
                inbox_patterns: Vec::new(),
            };
            if index_count == 1 && storage.computed_inbox(&fixed).is_some() {
                let patterns = global
                    .and_then(|link| separate_patterns(model, normal, link, process, parameter));
                storage.inbox_patterns = patterns.unwrap_or_default();
            }
            parameters.push(storage);
        }

        Self {
            process,
            is_durable: archetype.is_durable,
            durable_locals: archetype
                .locals
                .iter()
                .copied()
                .filter(|local| is_durable(*local))
                .collect(),
            fixed,
            parameters,
            erased,
            has_lost_disk: false,
        }
    }

    /// Returns the storage of each process declaration that instantiates an archetype.
    pub fn of_instances(model: &'m Model, normal: &'m Normal) -> Vec<Self> {
        let instances = model
            .processes
            .iter()
            .filter(|process| model.is_instance(process));
        instances
            .map(|process| Self::new(model, normal, process))
            .collect()
    }

    /// Returns `true` if a crash resets `variable`, which is a local variable or a parameter with an expression as its
    /// argument.
    pub fn loses(&self, variable: VariableId) -> bool {
        let Some(parameter) = self.parameter(variable) else {
            let is_kept =
                self.durable_locals.contains(&variable) || self.erased.contains(&variable);
            return !self.is_durable && !is_kept;
        };
        if let Some(delivery) = parameter.delivery() {
            return delivery != Delivery::Durable || self.has_lost_disk;
        }

        match parameter.backing.on_crash() {
            Some(OnCrash::RestartLeases) => true,
            Some(OnCrash::DisarmAlarms) => self.has_lost_disk,
            Some(OnCrash::ForgetCalls) => !self.recovers(),
            Some(OnCrash::Suspect | OnCrash::Recover) => false,
            None => parameter.backing == Backing::Memory || parameter.is_volatile_resource,
        }
    }

    /// Returns the storage behind `parameter`, or `None` if that is not a `ref` parameter of the process.
    pub fn parameter(&self, parameter: VariableId) -> Option<&ParameterStorage<'m>> {
        self.parameters
            .iter()
            .find(|known| known.parameter == parameter)
    }

    /// Returns `true` if the process is written to recover from a crash: it has durable state, a durable link, an
    /// alarm or a `Crash`.
    ///
    /// Such a process logs its calls, because its state may say after a crash that it still has a result to read.
    pub(crate) fn recovers(&self) -> bool {
        let implies_recovery = |parameter: &ParameterStorage<'_>| {
            let standard = parameter.backing.standard();
            parameter.backing == Backing::Log
                || standard.is_some_and(|standard| standard.row().implies_recovery)
        };
        let has_log = self.is_durable
            || !self.durable_locals.is_empty()
            || self.parameters.iter().any(implies_recovery);
        has_log && !self.has_lost_disk
    }
}

impl<'m> ParameterStorage<'m> {
    /// Returns the delivery of the parameter's link, or `None` if the parameter is not a link.
    pub fn delivery(&self) -> Option<Delivery> {
        self.backing.standard()?.delivery()
    }

    /// Returns an index of a link that the process computes while it runs. Returns `None` if the indices of its reads
    /// are all fixed, or all start with `self`.
    pub(crate) fn computed_inbox(&self, fixed: &[VariableId]) -> Option<&'m Expr> {
        if self.delivery().is_none() || self.keys(fixed).is_some() {
            return None;
        }

        let is_self = |e: &Expr| matches!(e.kind, ExprKind::SelfId);
        let is_own = |e: &Expr| {
            is_self(e)
                || matches!(&e.kind, ExprKind::Tuple(parts) if parts.first().is_some_and(is_self))
        };
        let reads = self.accesses.iter().filter(|access| !access.is_write);
        let foreign = reads
            .filter_map(|access| access.indices.first().copied())
            .filter(|index| !is_own(index));
        foreign.min_by_key(|index| uses::is_fixed(index, fixed))
    }

    /// Returns the patterns that cover all reads of a link with a [computed](Self::computed_inbox) index. Returns `None`
    /// if there is no such index, or if patterns do not keep the link's readers apart.
    pub(crate) fn inbox_patterns(&self) -> Option<Vec<&InboxPattern<'m>>> {
        let patterns = &self.inbox_patterns;
        (!patterns.is_empty()).then(|| patterns.iter().collect())
    }

    /// Returns a computed index without [patterns](Self::inbox_patterns), so that the process may read any inbox.
    pub(crate) fn arbitrary_inbox(&self, fixed: &[VariableId]) -> Option<&'m Expr> {
        self.computed_inbox(fixed)
            .filter(|_| self.inbox_patterns.is_empty())
    }

    /// Returns the indices of each entry that lives on the process's node. Returns `None` if the parameter has no
    /// index, or if an index depends on more than constants, `self` and the `fixed` variables.
    ///
    /// A standard resource is identified by all its indices, and an entry of a variable by the first. Of a link, only
    /// the inboxes that the process reads are on its node.
    pub fn keys(&self, fixed: &[VariableId]) -> Option<Vec<&[&'m Expr]>> {
        if self.index_count == 0 {
            return None;
        }
        let length = if matches!(self.backing, Backing::Standard(_)) {
            self.index_count
        } else {
            1
        };

        let is_sent = matches!(self.backing.kind(), Some(Kind::Link(_) | Kind::Batch(_)));
        let local = self
            .accesses
            .iter()
            .filter(|access| !access.is_write || !is_sent);
        local
            .map(|access| access.indices.get(..length))
            .map(|key| key.filter(|key| key.iter().all(|index| uses::is_fixed(index, fixed))))
            .collect()
    }
}
