//! The action `NodeCrash(node)`, in which a node crashes and restarts. A node is the set of its processes' ids.
//!
//! In: a lowered algorithm and its [storage](crate::ir::storage). Out: TLA+ definitions. `layout` defines the nodes,
//! `initial` the values with which a node starts, and `processes`, `resources` and `links` the state after the crash.
//! `disks` prints the same effects for a node that keeps nothing, as `NodeLosesDisk(node)`.
//! `wrapper` adds the same definitions to the output of `pcal.trans`.
//!
//! The crash and the restart are one step. The other processes cannot tell a node that is down from a slow one.

mod disks;
mod initial;
mod layout;
mod links;
mod processes;
mod resources;
mod wrapper;

use std::collections::{HashMap, HashSet};

pub(crate) use self::wrapper::wrapper;
use super::formula::TlaFormula;
use super::{AddedActions, Translator, definition, tuple};
use crate::back::pluscal::expr::{ATOM, ExprPrinter};
use crate::back::pluscal::lower::{LoweredAlgorithm, LoweredProcess};
use crate::back::pluscal::pretty::{Doc, FILL, doc, group, hang};
use crate::back::pluscal::scope::FileScope;
use crate::base::diagnostic::Diagnostics;
use crate::base::fresh_name::fresh_name;
use crate::base::source::MappedText;
use crate::base::symbol::Symbol;
use crate::ir::normal::Normal;
use crate::ir::resolved::{Argument, Initial, VariableId};
use crate::ir::scenario::CrashVariables;
use crate::ir::storage::ProcessStorage;

/// The name of the crash action. It gets a number if the model has taken it.
pub const CRASH_ACTION: &str = "NodeCrash";

/// The name of the crash action that loses the node's disk. It gets a number in the same way.
pub const DISK_LOSS_ACTION: &str = "NodeLosesDisk";

/// The input of the crash action.
pub struct Crashes<'m> {
    pub count: u8,
    /// The number of those crashes that may lose a disk.
    pub(crate) lost_disk_count: u8,
    /// `true` for a proof, which covers any number of crashes and every layout.
    pub(crate) is_unbounded: bool,
    pub variables: CrashVariables,
    pub(crate) storage: Vec<ProcessStorage<'m>>,
    /// The same storage as a lost disk leaves it. It is empty if no disk is lost.
    pub(crate) storage_without_disks: Vec<ProcessStorage<'m>>,
    /// The normal form that `storage` describes.
    pub(crate) normal: &'m Normal,
    /// The printed ids of each node's processes, or `None` for the default layout.
    pub(crate) nodes: Option<&'m [Vec<String>]>,
}

/// A process declaration that runs on nodes.
struct Instance<'a> {
    storage: &'a ProcessStorage<'a>,
    lowered: &'a LoweredProcess,
    /// The text of the set of its ids.
    ids: Doc,
    /// Each variable of the archetype with its copy in the lowered process, in the order of initialization.
    copies: Vec<(VariableId, VariableId)>,
}

/// The state for printing the crash action.
struct CrashPrinter<'a> {
    translator: &'a Translator<'a>,
    scope: &'a FileScope,
    crashes: &'a Crashes<'a>,
    /// The storage of the current action, which is that of `instances`.
    storage: &'a [ProcessStorage<'a>],
    instances: &'a [Instance<'a>],
    /// The variables that some step assigns.
    assigned: HashSet<VariableId>,
    /// The use of the operator for each initial value, or `None` if the value is not constant.
    initial_values: HashMap<VariableId, Option<Symbol>>,
    definitions: MappedText,
    /// The conjuncts of the current action, each with the variable that it assigns.
    updates: Vec<(Symbol, TlaFormula)>,
    /// The variables that a conjunct of `updates` assigns beside its own, because both depend on one choice.
    also_updated: Vec<Symbol>,
    out: &'a mut Diagnostics,
}

/// Returns the definitions and steps for `crashes`.
pub(super) fn actions(
    translator: &Translator<'_>,
    scope: &FileScope,
    crashes: &Crashes<'_>,
    out: &mut Diagnostics,
) -> AddedActions {
    let instances = Instance::all(translator.lowered, &crashes.storage);
    let without_disks = Instance::all(translator.lowered, &crashes.storage_without_disks);
    let mut printer = CrashPrinter {
        translator,
        scope,
        crashes,
        storage: &crashes.storage,
        instances: &instances,
        assigned: initial::assigned_variables(translator.lowered),
        initial_values: HashMap::new(),
        definitions: MappedText::default(),
        updates: Vec::new(),
        also_updated: Vec::new(),
        out,
    };
    printer.define_layout();

    let guard = printer.count_crash();
    printer.restart_processes();
    printer.restart_resources();
    let comment = "A node crashes, and restarts with only its durable state.";
    let mut steps = vec![TlaFormula::plain(printer.finish_action(
        comment,
        CRASH_ACTION,
        guard,
    ))];

    let mut fairness = Vec::new();
    if let Some(rejoin) = printer.define_rejoin() {
        fairness.push(TlaFormula::plain(format!("WF_vars({rejoin})")));
        steps.push(TlaFormula::plain(rejoin));
    }

    if crashes.lost_disk_count > 0 {
        printer.storage = &crashes.storage_without_disks;
        printer.instances = &without_disks;
        let losses = printer.define_disk_loss();
        steps.extend(losses.into_iter().map(TlaFormula::plain));
    }
    AddedActions {
        definitions: printer.definitions,
        steps,
        fairness,
    }
}

impl<'a> Instance<'a> {
    fn all(algorithm: &'a LoweredAlgorithm, storage: &'a [ProcessStorage<'a>]) -> Vec<Self> {
        storage
            .iter()
            .map(|storage| Self::new(algorithm, storage))
            .collect()
    }

    fn new(algorithm: &'a LoweredAlgorithm, storage: &'a ProcessStorage<'a>) -> Self {
        let process = storage.process;
        let lowered = algorithm
            .processes
            .iter()
            .find(|lowered| lowered.span == process.span);
        let lowered = lowered.expect("every process is lowered");

        let printer = ExprPrinter {
            model: &algorithm.model,
            names: &algorithm.names,
        };
        let ids = match &lowered.selves {
            Initial::Element(set) => printer.text(set).as_operand(ATOM),
            Initial::Value(id) => doc!["{", printer.print(id), "}"],
            Initial::None => "{}".into(),
        };

        let archetype = &algorithm.model.archetypes[process.archetype.index()];
        let arguments = archetype.parameters.iter().zip(&process.arguments);
        let values = arguments
            .filter(|(_, argument)| matches!(argument, Argument::Value(_)))
            .map(|(id, _)| id);
        let copies = values
            .chain(&archetype.locals)
            .copied()
            .zip(lowered.variables.iter().copied())
            .collect();
        Self {
            storage,
            lowered,
            ids,
            copies,
        }
    }

    /// Returns the lowered form of `variable`.
    fn copy_of(&self, variable: VariableId) -> VariableId {
        self.copies
            .iter()
            .find(|(original, _)| *original == variable)
            .map_or(variable, |(_, copy)| *copy)
    }
}

impl CrashPrinter<'_> {
    fn name(&self, wanted: &str) -> String {
        free_name(self.translator.lowered, self.scope, wanted)
    }

    fn variable(&self, id: VariableId) -> Symbol {
        self.translator.variables[&id].0
    }

    fn define(&mut self, comment: &str, head: &str, body: impl Into<Doc>) {
        self.definitions.append(definition(
            &format!("\\* {comment}\n{head}"),
            &TlaFormula::plain(body),
        ));
    }

    fn assign(&mut self, variable: Symbol, value: impl Into<Doc>) {
        self.updates.push((
            variable,
            TlaFormula::plain(hang(format!("{variable}' ="), value)),
        ));
    }

    /// Returns the set of the processes of `instances` that are on the node.
    fn on_node<'i, 'm: 'i>(&self, instances: impl IntoIterator<Item = &'i Instance<'m>>) -> Doc {
        let ids = union(instances.into_iter().map(|instance| instance.ids.clone()));
        doc!["(", self.name("node"), " \\cap ", ids, ")"]
    }

    /// Takes one crash from the budget, and returns the condition that one is left.
    fn count_crash(&mut self) -> String {
        self.count_down(self.crashes.variables.left)
    }

    /// Takes one from `budget`, which is at most the number of crashes. Returns the condition that one is left.
    fn count_down(&mut self, budget: VariableId) -> String {
        let left = self.variable(budget);
        if self.crashes.is_unbounded {
            let counts: Vec<_> = (0..=self.crashes.count)
                .map(|count| count.to_string())
                .collect();
            let update = format!("{left}' \\in {{{}}}", counts.join(", "));
            self.updates.push((left, TlaFormula::plain(update)));
        } else if self.scope.before.contains_key("Nat") {
            self.assign(left, format!("{left} - 1"));
        } else {
            // The module has no subtraction.
            let smaller: Vec<_> = (0..self.crashes.count)
                .map(|count| count.to_string().into())
                .collect();
            self.assign(left, doc![tuple(&smaller), "[", left, "]"]);
        }
        format!("{left} # 0")
    }

    /// Defines an action of one node from `guard` and the updates so far. Returns the step of any node.
    fn finish_action(&mut self, comment: &str, name: &str, guard: String) -> String {
        let [name, node, layout] = [name, "node", "NodeLayout"].map(|wanted| self.name(wanted));
        self.define_action(comment, &format!("{name}({node})"), guard);
        format!("\\E {node} \\in {layout} : {name}({node})")
    }

    /// Defines `head` as the action with `guard` and the updates so far.
    fn define_action(&mut self, comment: &str, head: &str, guard: String) {
        let mut unchanged = self.translator.variable_names.clone();
        let also_updated = std::mem::take(&mut self.also_updated);
        unchanged.retain(|variable| !also_updated.contains(variable));

        let mut conjuncts = vec![TlaFormula::plain(guard)];
        for (variable, update) in self.updates.drain(..) {
            unchanged.retain(|other| *other != variable);
            conjuncts.push(update);
        }
        if !unchanged.is_empty() {
            conjuncts.push(TlaFormula::plain(doc!["UNCHANGED ", tuple(&unchanged)]));
        }

        self.definitions.append(definition(
            &format!("\\* {comment}\n{head}"),
            &TlaFormula::And(conjuncts),
        ));
    }

    /// Returns the entries of the nested function `whole` at `depth` indices.
    fn entries(&self, whole: &str, depth: usize) -> Entries {
        let mut entries = Entries {
            indices: Vec::new(),
            bindings: Vec::new(),
            entry: whole.to_owned(),
        };
        for level in 0..depth {
            let index = self.name(&format!("{}key", "sub".repeat(level)));
            entries
                .bindings
                .push(format!("{index} \\in DOMAIN {}", entries.entry));
            entries.entry = format!("{}[{index}]", entries.entry);
            entries.indices.push(index);
        }
        entries
    }
}

/// The text with which a formula ranges over the entries of a nested function.
struct Entries {
    /// The bound name of each index.
    indices: Vec<String>,
    bindings: Vec<String>,
    /// The function applied to all indices.
    entry: String,
}

impl Entries {
    /// Returns the function that has `value` in place of each entry.
    fn map(&self, value: Doc) -> Doc {
        self.bindings
            .iter()
            .rfold(value, |inner, binding| function(binding, &inner))
    }

    /// Returns the union of `set` over all entries.
    fn union(&self, set: Doc) -> Doc {
        self.bindings
            .iter()
            .rfold(set, |inner, binding| union_over(&inner, binding))
    }

    /// Returns the formula that `condition` holds for some entry.
    fn any(&self, condition: Doc) -> Doc {
        self.bindings.iter().rfold(condition, |inner, binding| {
            hang(format!("\\E {binding} :"), &inner)
        })
    }

    /// Returns the tuple of `prefix` and the indices.
    fn key(&self, prefix: &str) -> String {
        let parts: Vec<_> = std::iter::once(prefix)
            .chain(self.indices.iter().map(String::as_str))
            .collect();
        format!("<<{}>>", parts.join(", "))
    }
}

/// Returns `wanted`, with a number if the module or the algorithm declares that name.
pub(super) fn free_name(lowered: &LoweredAlgorithm, scope: &FileScope, wanted: &str) -> String {
    fresh_name(wanted, |name| {
        let is_bound = lowered.model.bounds.iter().any(|bound| bound.name == name)
            || lowered
                .names
                .bounds
                .values()
                .any(|bound| bound.text == *name);
        !is_bound && !lowered.is_taken(name, usize::MAX) && scope.clash(name).is_none()
    })
}

fn function(binding: impl Into<Doc>, value: impl Into<Doc>) -> Doc {
    doc!["[", hang(doc![binding.into(), " |->"], value), "]"]
}

fn union_over(set: impl Into<Doc>, binding: impl Into<Doc>) -> Doc {
    doc![
        "(UNION {",
        group(doc![set.into(), " :", FILL, binding.into()]),
        "})"
    ]
}

/// Returns the union of `sets`, in a form that is safe as an operand.
fn union(sets: impl IntoIterator<Item = Doc>) -> Doc {
    match &sets.into_iter().collect::<Vec<_>>()[..] {
        [] => "{}".into(),
        [only] => only.clone(),
        sets => doc!["(", group(Doc::join(sets, doc![FILL, "\\cup "])), ")"],
    }
}
