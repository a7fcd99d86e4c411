//! The steps of an MPCal model, each repeated in the interpreter to find the path that leads to the next state.
//!
//! A step whose path is not found still has its process, label and changes, but no branches.

use std::collections::{BTreeMap, HashMap};

use mpcal_check::{Component, ComponentValue, State};
use mpcal_exec::{Channels, Path, PathFinder, Process, Program, State as ModelState, Transition};
use mpcal_values::Value;
use mpcal_view::{Access, LaneId, Run, Step, StepKind};

use super::channels::{node_of, protocol};
use super::listing::Listing;

/// The names of the labels and boolean parameters that stand for a crash by convention, in lower case.
const CRASH_NAMES: [&str; 4] = ["crash", "crashed", "fail", "faillabel"];

pub(super) struct Processes<'m> {
    pub(super) program: &'m Program,
    finder: PathFinder<'m>,
    /// The name, lane and interpreter state of each process, in the order of a state's components.
    processes: Vec<(String, LaneId, Process)>,
    /// The processes of an initial state.
    initial: Vec<Process>,
    /// The paths of the processes from the last state, as far as they have been needed.
    paths: HashMap<usize, Vec<Path>>,
    /// The process of the step that was described last, and its state after that step if its path was found.
    described: Option<(usize, Option<Process>)>,
}

impl<'m> Processes<'m> {
    pub(super) fn new(program: &'m Program) -> Self {
        let finder = PathFinder::new(program);
        Self {
            program,
            finder,
            processes: Vec::new(),
            initial: program.initial_processes().unwrap_or_default(),
            paths: HashMap::new(),
            described: None,
        }
    }

    pub(super) fn describe(
        &mut self,
        run: &mut Run,
        listing: &Listing<'_>,
        before: &[Component],
        next: &State,
        logged: Option<&[mpcal_values::steps::Access]>,
    ) -> Step {
        if self.processes.is_empty() {
            for process in self.initial.clone() {
                let name = name(self.program, &process);
                self.processes.push((
                    name.clone(),
                    run.lane(name, process.id().cloned(), None),
                    process,
                ));
            }
        }
        let actor = next
            .step
            .as_ref()
            .and_then(|step| self.position(actor_name(step)));
        let mut step = match &next.step {
            Some((name, label)) => self.untaken_step(run, listing, name, label),
            None => Step::default(),
        };
        step.values = self.values(run, before, &next.components);
        self.described = actor.map(|actor| (actor, None));
        step.lane = actor.map(|actor| self.processes[actor].1);
        let Some(actor) = actor else {
            step.node = self.affected(next).1;
            step.lane = step.node.first().copied();
            step.is_crash = is_node_crash(next);
            return step;
        };
        let program = self.program;
        let process = &self.processes[actor].2;
        let script: Option<Vec<_>> = logged.map(|accesses| {
            let mapped = accesses
                .iter()
                .filter(|access| program.mapped(process, access).is_some());
            mapped.filter_map(|access| access.value.clone()).collect()
        });
        let old = globals(before);
        let new = globals(&next.components);
        let paths = self
            .paths
            .entry(actor)
            .or_insert_with(|| self.finder.paths(&old, process, script.as_deref()));
        let target = next
            .components
            .get(new.len() + actor)
            .map(|component| &component.value);
        let fits = |path: &&Path, is_exact: bool| {
            let (Ok(transition), Some(ComponentValue::Process(label, variables))) =
                (&path.result, target)
            else {
                return false;
            };
            let locals = || program.variables(&transition.process);
            transition.process.label() == label
                && (logged.is_some() || leads_to(transition, &old, &new))
                && (!is_exact
                    || locals().eq(variables.iter().map(|(name, value)| (&**name, value))))
        };
        // Generated code may keep other values than the interpreter in variables that are no longer needed.
        let found = [true, false].into_iter().find_map(|is_exact| {
            let path = paths.iter().find(|path| fits(path, is_exact))?;
            Some((path, is_exact))
        });
        if let Some((path, is_exact)) = found {
            narrate(run, listing, program, path, &mut step);

            let transition = path.result.as_ref().ok();
            let mut after = transition.map(|transition| transition.process.clone());
            // Equal values compare quickly only if they share memory, so the next step starts from those of `next`.
            if let (true, Some(after), Some(ComponentValue::Process(label, variables))) =
                (is_exact, &mut after, target)
            {
                restore(program, after, label, variables);
            }
            self.described = Some((actor, after));
        }
        if let Some(logged) = logged {
            // The path has followed the logged accesses to mapped global variables, in their order.
            let mut accesses = self.logged_accesses(&self.processes[actor].0, logged);
            let followed = step.accesses.iter();
            let followed = followed.filter(|access| access.is_mapped && access.effect.is_some());
            let mapped = accesses.iter_mut().filter(|access| access.is_mapped);
            for (access, followed) in mapped.zip(followed) {
                access.span = followed.span;
            }
            step.accesses = accesses;
        }
        step.is_crash |= next
            .step
            .as_ref()
            .is_some_and(|(_, label)| is_crash_name(label));
        step
    }

    /// Converts the accesses of a logged step of the process `name`.
    pub(super) fn logged_accesses(
        &self,
        name: &str,
        logged: &[mpcal_values::steps::Access],
    ) -> Vec<Access> {
        let process = self.position(name).map(|actor| &self.processes[actor].2);
        let convert = |logged| {
            let mut access = Access::logged(logged)?;
            if let Some(process) = process {
                access.is_mapped = self.program.mapped(process, logged).is_some();
                access.protocol = protocol(self.program.standard_macro(process, &access.parameter));
            }
            Some(access)
        };
        logged.iter().filter_map(convert).collect()
    }

    /// Tells `run` which process reads each inbox of a standard link. `first` is the first state.
    pub(super) fn declare_inboxes(&self, run: &mut Run, channels: &Channels, first: &State) {
        if channels.links.is_empty() {
            return;
        }
        for (process, name, indices) in self.program.held_parts(&self.state(&first.components)) {
            if channels.links.iter().any(|(link, _)| link == name) {
                let link = run.variable(name, None);
                run.inbox(link, indices, self.processes[process].1);
            }
        }
    }

    /// Moves from `before` to `next`, the state that was described last. Returns `true` if the process of that step has
    /// terminated.
    pub(super) fn advance(&mut self, before: &[Component], next: &State) -> bool {
        self.paths.clear();
        let (actor, after) = self.described.take().unzip();
        let found = actor.zip(after.flatten()).map(|(actor, after)| {
            self.processes[actor].2 = after;
            actor
        });
        let offset = self.program.globals().count();
        for (n, (component, (.., process))) in next
            .components
            .iter()
            .skip(offset)
            .zip(&mut self.processes)
            .enumerate()
        {
            let is_current = found == Some(n) || before.get(offset + n) == Some(component);
            if let (false, ComponentValue::Process(label, variables)) =
                (is_current, &component.value)
            {
                // A state does not show the call stack, which a process loses if it starts over.
                if is_node_crash(next) && label == self.initial[n].label() {
                    process.clone_from(&self.initial[n]);
                }
                restore(self.program, process, label, variables);
            }
        }
        actor.is_some_and(|actor| self.processes[actor].2.has_ended())
    }

    /// Returns the names and the lanes of the processes whose step leads to `next`. A step of a node, such as
    /// `NodeCrash({1, 3})`, belongs to all its processes.
    pub(super) fn affected(&self, next: &State) -> (Vec<&str>, Vec<LaneId>) {
        let Some(step @ (_, action)) = &next.step else {
            return (Vec::new(), Vec::new());
        };
        let actor = actor_name(step);
        let node = node_of(action);

        let is_on_node = |process: &Process| matches!((&node, process.id()), (Some(ids), Some(id)) if ids.contains(id));
        self.processes
            .iter()
            .filter(|(name, _, process)| name == actor || is_on_node(process))
            .map(|(name, lane, _)| (name.as_str(), *lane))
            .unzip()
    }

    /// Returns the last state, whose components are `state`, as the interpreter represents it.
    pub(super) fn state(&self, state: &[Component]) -> ModelState {
        let processes = self
            .processes
            .iter()
            .map(|(.., process)| process.clone())
            .collect();
        ModelState {
            globals: globals(state),
            processes,
        }
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.processes
            .iter()
            .position(|(process_name, ..)| process_name == name)
    }

    pub(super) fn untaken_step(
        &self,
        run: &mut Run,
        listing: &Listing<'_>,
        name: &str,
        label: &str,
    ) -> Step {
        let mut step = Step::default();
        let actor = self.position(name).map(|actor| &self.processes[actor]);
        let span = actor.and_then(|(.., process)| match process.label() == label {
            true => self.finder.current_section(process),
            false => self
                .finder
                .sections(process)
                .find(|(candidate, _)| *candidate == label)
                .map(|(_, span)| span),
        });
        let span = span.map(|span| listing.span(run, span));
        (step.lane, step.label) = (
            actor.map(|(_, lane, _)| *lane),
            Some(run.label(label, span)),
        );
        step
    }

    /// Returns the step from `state` that fails with `message`, which names its process.
    pub(super) fn failed_step(
        &self,
        run: &mut Run,
        listing: &Listing<'_>,
        state: &[Component],
        message: &str,
    ) -> Option<Step> {
        let is_named =
            |(name, ..): &&(String, LaneId, Process)| message.starts_with(&format!("{name} at "));
        let globals = globals(state);
        self.processes
            .iter()
            .filter(is_named)
            .chain(&self.processes)
            .find_map(|(name, _, process)| {
                let path = self
                    .finder
                    .paths(&globals, process, None)
                    .into_iter()
                    .find(|path| path.result.is_err())?;
                let mut step = self.untaken_step(run, listing, name, process.label());
                narrate(run, listing, self.program, &path, &mut step);
                // The step does not commit, so its accesses send and receive nothing.
                step.accesses.retain(|access| access.is_mapped);
                step.accesses
                    .iter_mut()
                    .for_each(|access| (access.is_mapped, access.effect) = (false, None));
                step.chosen.clear();
                step.span = path.result.err()?.at.map(|span| listing.span(run, span));
                (step.kind, step.text) = (Some(StepKind::Failed), Some(message.to_owned()));
                Some(step)
            })
    }

    /// Returns the values of the components that differ between `before` and `after`.
    fn values(
        &self,
        run: &mut Run,
        before: &[Component],
        after: &[Component],
    ) -> Vec<(mpcal_view::VariableId, Value)> {
        let mut values = BTreeMap::new();
        for (at, component) in after
            .iter()
            .enumerate()
            .filter(|(at, component)| before.get(*at) != Some(component))
        {
            match &component.value {
                ComponentValue::Value(value) => {
                    _ = values.insert(run.variable(&component.name, None), value.clone())
                }
                ComponentValue::Process(label, variables) => {
                    let lane = self
                        .position(&component.name)
                        .map(|actor| self.processes[actor].1);
                    values.insert(run.variable("pc", lane), Value::Str(label.as_str().into()));
                    // The variables of a procedure that has returned look as they do in the translation.
                    if let Some(ComponentValue::Process(_, earlier)) =
                        before.get(at).map(|earlier| &earlier.value)
                    {
                        values.extend(
                            earlier
                                .iter()
                                .map(|(name, _)| (run.variable(name, lane), Value::DEFAULT_INIT)),
                        );
                    }
                    values.extend(
                        variables
                            .iter()
                            .map(|(name, value)| (run.variable(name, lane), value.clone())),
                    );
                }
            }
        }
        values.into_iter().collect()
    }
}

/// Moves `process` to `label`, and gives its variables the values that a state shows.
fn restore(program: &Program, process: &mut Process, label: &str, variables: &[(String, Value)]) {
    let variables: Vec<_> = variables
        .iter()
        .map(|(name, value)| (&**name, value.clone()))
        .collect();
    program.restore(process, label, &variables);
}

/// Adds the branches and accesses of `path` to `step`.
fn narrate(run: &mut Run, listing: &Listing<'_>, program: &Program, path: &Path, step: &mut Step) {
    step.branches = path
        .decisions
        .iter()
        .map(|(arm, decision)| listing.branch(run, *arm, decision))
        .collect();
    step.chosen.clone_from(&path.witnesses);
    for recorded in &path.accesses {
        let mut access = Access::new(
            recorded.is_write,
            &recorded.parameter,
            recorded.indices.clone(),
            recorded.value.clone(),
        );
        let global = recorded
            .global
            .as_ref()
            .and_then(|(at, value)| Some((program.globals().nth(*at)?, value)));
        access.effect = global.map(|(name, value)| (run.variable(name, None), value.clone()));
        access.is_mapped = recorded.is_mapped;
        access.protocol = protocol(recorded.standard);
        access.span = Some(listing.span(run, recorded.span));
        step.accesses.push(access);
        step.is_crash |= !recorded.is_write
            && recorded.value == Value::Bool(true)
            && (recorded.is_crash || is_crash_name(&recorded.parameter));
    }
}

/// Returns the name of the process that takes `step`, or that leaves its open set in it.
fn actor_name((process, action): &(String, String)) -> &str {
    action.strip_suffix(" leaves").unwrap_or(process)
}

/// Returns `true` if the crash of a node leads to `state`, with or without its disk.
fn is_node_crash(state: &State) -> bool {
    is_node_step(state, "NodeCrash") || is_disk_loss(state)
}

/// Returns `true` if a crash that loses the node's disk leads to `state`.
pub(super) fn is_disk_loss(state: &State) -> bool {
    is_node_step(state, "NodeLosesDisk")
}

fn is_node_step(state: &State, name: &str) -> bool {
    let step = state.step.as_ref();
    step.is_some_and(|(process, action)| process.is_empty() && action.starts_with(name))
}

fn is_crash_name(name: &str) -> bool {
    CRASH_NAMES
        .iter()
        .any(|known| name.eq_ignore_ascii_case(known))
}

fn globals(state: &[Component]) -> Vec<Value> {
    let value = |component: &Component| match &component.value {
        ComponentValue::Value(value) => Some(value.clone()),
        ComponentValue::Process(..) => None,
    };
    state.iter().map_while(value).collect()
}

/// Returns `true` if `transition` changes the global variables from `old` to `new`.
fn leads_to(transition: &Transition, old: &[Value], new: &[Value]) -> bool {
    let written = |at: u16| {
        transition
            .globals
            .iter()
            .find(|(position, _)| *position == at)
            .map(|(_, value)| value)
    };
    (0..)
        .zip(old.iter().zip(new))
        .all(|(at, (old, new))| written(at).unwrap_or(old) == new)
}

/// Returns the name of a process as the checker shows it, such as `Client(1)`.
pub(super) fn name(program: &Program, process: &Process) -> String {
    let archetype = program.archetype(process);
    process
        .id()
        .map_or_else(|| archetype.to_owned(), |id| format!("{archetype}({id})"))
}

/// Converts a state of the interpreter to the components that the checker shows.
pub(super) fn components(program: &Program, state: &ModelState) -> Vec<Component> {
    let globals = program.globals().zip(&state.globals);
    let globals =
        globals.map(|(name, value)| (name.to_owned(), ComponentValue::Value(value.clone())));
    let processes = state.processes.iter().map(|process| {
        let variables = program
            .variables(process)
            .map(|(name, value)| (name.to_owned(), value.clone()))
            .collect();
        (
            name(program, process),
            ComponentValue::Process(process.label().to_owned(), variables),
        )
    });
    globals
        .chain(processes)
        .map(|(name, value)| Component { name, value })
        .collect()
}
