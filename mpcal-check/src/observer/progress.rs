//! [`ProgressCheck`], the check that a simulated process is stuck only where its model can be stuck.
//!
//! The observer supplies the model's state, apart from the environment's choices. The check resolves those against the
//! process: clients are silent, lossy links have lost everything, and the environment takes any of its steps. A process
//! that is still enabled throughout a period must take a step in it, as under weak fairness.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use mpcal_compiler::ir::resolved::Standard;
use mpcal_exec::{Program, State, Transition};
use mpcal_runtime::{Inspection, LogPosition, StepEffects};
use mpcal_sim::simulation::{Failure, Observe, Simulation, World};
use mpcal_values::Value;
use mpcal_values::operators::value_index_mut;
use parking_lot::Mutex;
use tokio::time::sleep;

use super::ghost::edit;
use super::{ObservedVariable, Observer, shortened};
use crate::engine::context::{ModelContext, describe_fault, file_and_line};
use crate::engine::interpreted::Interpreted;

/// The most combinations of the environment's choices that are tried for one process in one state.
const MAX_CHOICES: usize = 10_000;

/// A check that the processes of a simulation are stuck only where the checked model can be stuck.
///
/// It finds the hangs that model checking cannot: those of resources, bindings and settings. It observes the same
/// variables as [`Simulation::invariants_of`], and the model's configuration must assign the constants of the run.
///
/// # Examples
///
/// ```
/// use std::time::Duration;
/// use mpcal_check::simulation::{Run, Simulation};
/// use mpcal_check::{Interpreted, ProgressCheck};
///
/// fn run(mut simulation: Simulation, model: &Interpreted) -> Run<()> {
///     let progress = ProgressCheck::new(&mut simulation, model);
///     simulation.run(|world| async move {
///         // Submit the requests here.
///         progress.check(&world, Duration::from_secs(15)).await
///     })
/// }
/// ```
pub struct ProgressCheck(Arc<Mutex<Monitor>>);

/// The simulator's handle to a [`Monitor`].
struct MonitorHandle(Arc<Mutex<Monitor>>);

struct Monitor {
    observer: Observer,
    /// The model with its environment steps. Its global variables are the observer's, followed by `added_globals`.
    checked: Arc<ModelContext>,
    /// The variant of that model in which opaque sets have the values of the run, if it has such sets.
    with_opaque_values: Option<Program>,
    /// The initial values of the environment's own variables.
    added_globals: Vec<Value>,
    /// The processes whose node is up.
    running: BTreeSet<usize>,
    /// The processes whose node has crashed at least once.
    crashed: BTreeSet<usize>,
    /// The processes that have had to move since the watch began, and have not. Each has its report.
    suspects: BTreeMap<usize, Failure>,
    has_watched: bool,
}

impl ProgressCheck {
    /// Starts to follow the processes of `model` in `simulation`. The workload must call [`check`](Self::check).
    ///
    /// # Panics
    /// If the model needs state of procedures that generated code does not expose.
    pub fn new(simulation: &mut Simulation, model: &Interpreted) -> Self {
        let monitor = Monitor::new(model).unwrap_or_else(|why| panic!("{why}"));
        let monitor = Arc::new(Mutex::new(monitor));

        simulation.observe(MonitorHandle(monitor.clone()));
        Self(monitor)
    }

    /// Waits until all faults have ended, lets the nodes settle for `period`, and watches them for another `period`.
    ///
    /// `period` must exceed the longest timer, alarm and call of the nodes, and both periods count towards the
    /// [recovery timeout](Simulation::recovery_timeout). The check does not apply to the permanent faults of
    /// [liveness mode](Simulation::liveness).
    ///
    /// # Errors
    /// Returns [`Failure::Node`] if a process takes no step although the model lets it take one all the time, whatever
    /// the environment does. Returns [`Failure::Unchecked`] if that depends on a variable that cannot be observed, or if
    /// no process of the model runs.
    pub async fn check(&self, world: &World, period: Duration) -> Result<(), Failure> {
        world.healed().await;
        sleep(period).await;

        self.0.lock().begin_watch()?;
        sleep(period).await;

        let suspects = std::mem::take(&mut self.0.lock().suspects);
        suspects
            .into_values()
            .min_by_key(|failure| matches!(failure, Failure::Unchecked(_)))
            .map_or(Ok(()), Err)
    }
}

impl fmt::Debug for ProgressCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProgressCheck").finish_non_exhaustive()
    }
}

impl Monitor {
    fn new(model: &Interpreted) -> Result<Self, String> {
        let observer = Observer::new(model.simulated()?)?;
        let ModelContext {
            program, sources, ..
        } = &*model.shared;
        let initial = program
            .initial()
            .map_err(|fault| describe_fault(sources, &fault))?;

        Ok(Self {
            added_globals: initial[0].globals[observer.state.globals.len()..].to_vec(),
            observer,
            checked: model.shared.clone(),
            with_opaque_values: program
                .has_opaque_sets()
                .then(|| program.with_observed_opaque_values()),
            running: BTreeSet::new(),
            crashed: BTreeSet::new(),
            suspects: BTreeMap::new(),
            has_watched: false,
        })
    }

    fn begin_watch(&mut self) -> Result<(), Failure> {
        self.has_watched = true;
        if self.observer.nodes.is_empty() {
            return Err(Failure::Unchecked(format!(
                "no node runs a process of {}",
                self.checked.program.name()
            )));
        }

        for node in self.observer.nodes.clone().values() {
            self.observer.apply_starts(node);
        }
        self.suspects = self.unable_to_wait(self.running.iter().copied());
        Ok(())
    }

    fn unable_to_wait(&self, processes: impl Iterator<Item = usize>) -> BTreeMap<usize, Failure> {
        processes
            .filter_map(|process| Some((process, self.may_wait(process).err()?)))
            .collect()
    }

    /// Succeeds if the process can be blocked in some state of the model that agrees with the run.
    fn may_wait(&self, process: usize) -> Result<(), Failure> {
        let down = &self.crashed - &self.running;

        // A process that has never started is suspected, unless it exists only in the model.
        let absent: BTreeSet<_> = (0..self.observer.state.processes.len())
            .filter(|peer| !self.running.contains(peer))
            .collect();
        let verdict = self
            .may_wait_while_down(process, &down)
            .or_else(|_| self.may_wait_while_down(process, &absent));
        if verdict.is_ok() || !self.crashed.contains(&process) {
            return verdict;
        }

        // A restarted failure detector also suspects the nodes that have finished and exited.
        let finished = self
            .running
            .iter()
            .filter(|peer| self.observer.state.processes[**peer].has_ended());
        self.may_wait_while_down(process, &finished.copied().chain(down).collect())
    }

    fn may_wait_while_down(&self, process: usize, down: &BTreeSet<usize>) -> Result<(), Failure> {
        let mut verdict = self.find_blocked_state(process, down, self.observer.state.clone());
        for (link, contents) in self.observer.ghosts.alternatives() {
            let mut state = self.observer.state.clone();
            link.set(&mut state, contents);
            verdict = verdict.or_else(|_| self.find_blocked_state(process, down, state));
        }
        verdict
    }

    /// Searches the environment's steps from `state` for a state in which the process has no step.
    fn find_blocked_state(
        &self,
        process: usize,
        down: &BTreeSet<usize>,
        mut state: State,
    ) -> Result<(), Failure> {
        let program = self
            .with_opaque_values
            .as_ref()
            .unwrap_or(&self.checked.program);
        let budgets = self.budgets(process);
        let mut assumed = self.assume_worst(process, down, &mut state);
        let worlds = program.world_globals();
        for budget in &budgets {
            // The results of an effect on its initial world serve as samples, like those of a `Call`.
            if !matches!(budget, ObservedVariable::Global(at) if worlds.contains(at)) {
                budget.set(&mut state, Value::Int(1));
            }
            assumed.insert(*budget);
        }

        // Every message of a set arrives in the end, so a stale view is no reason to wait.
        program.complete_views(&mut state.globals, &state.processes[process]);
        state.globals.extend_from_slice(&self.added_globals);

        // A node does not take the stuttering steps of a process that uses a set of messages.
        let skips_stuttering = self
            .observer
            .standard_parameters(process)
            .any(|(_, standard)| standard == Standard::MessageSet);

        let mut accessed = BTreeSet::new();
        let mut visited = BTreeSet::from([state.globals.clone()]);
        let mut pending = vec![state.globals];
        while let Some(globals) = pending.pop() {
            let successors = program.run_as_node(&globals, &state.processes[process]);
            accessed.extend(
                successors
                    .touched
                    .iter()
                    .map(|at| ObservedVariable::Global(usize::from(*at))),
            );
            self.require_observed(process, &accessed, &assumed)?;

            if let Some(fault) = successors.fault {
                return Err(self.unchecked(process, &describe_fault(&self.checked.sources, &fault)));
            }
            let is_skipped = |step: &Transition| {
                let keeps = |(at, value): &(u16, Value)| {
                    let at = usize::from(*at);
                    globals[at] == *value || budgets.contains(&ObservedVariable::Global(at))
                };
                skips_stuttering
                    && step.process == state.processes[process]
                    && step.globals.iter().all(keeps)
            };
            if successors.ways.iter().all(is_skipped) {
                return Ok(());
            }
            if visited.len() > MAX_CHOICES {
                return Err(self.unchecked(
                    process,
                    "its environment has too many choices: use smaller constants",
                ));
            }

            let staying = successors
                .ways
                .into_iter()
                .filter(|step| step.process == state.processes[process]);
            let reached = staying
                .filter_map(|step| self.after_environment_step(process, &globals, step, &budgets));
            pending.extend(reached.filter(|next| visited.insert(next.clone())));
        }
        Err(self.hang(process, accessed.difference(&assumed).copied()))
    }

    /// Returns the globals after `step` with their budgets refilled, or `None` if the environment cannot take it.
    fn after_environment_step(
        &self,
        process: usize,
        globals: &[Value],
        step: Transition,
        budgets: &[ObservedVariable],
    ) -> Option<Vec<Value>> {
        let mut next = globals.to_vec();
        for (at, value) in step.globals {
            let at = usize::from(at);
            let variable = ObservedVariable::Global(at);
            let is_lease =
                self.observer
                    .standard_parameters(process)
                    .any(|(parameter, standard)| {
                        standard == Standard::Lease
                            && ObservedVariable::behind(&parameter, process) == variable
                    });

            if is_lease || self.is_added(variable) {
                next[at] = value;
            } else if value != next[at] && !budgets.contains(&variable) {
                return None;
            }
        }
        Some(next)
    }

    fn is_added(&self, variable: ObservedVariable) -> bool {
        matches!(variable, ObservedVariable::Global(at) if at >= self.observer.state.globals.len())
    }

    fn budgets(&self, process: usize) -> Vec<ObservedVariable> {
        let is_standard = |name: &str| {
            self.observer
                .standard_parameters(process)
                .any(|(_, standard)| standard.name() == name)
        };
        let ModelContext { program, first, .. } = &*self.observer.shared;

        let arguments = program.macro_arguments(&first[process]).into_iter();
        arguments
            .filter(|(_, name)| is_standard(name))
            .map(|(at, _)| ObservedVariable::Global(at.into()))
            .collect()
    }

    /// Overwrites the variables of the process's resources that its steps do not determine, and returns them.
    fn assume_worst(
        &self,
        process: usize,
        down: &BTreeSet<usize>,
        state: &mut State,
    ) -> BTreeSet<ObservedVariable> {
        let ModelContext { program, first, .. } = &*self.observer.shared;
        let mut assumed = BTreeSet::new();
        for (parameter, standard) in self.observer.standard_parameters(process) {
            let variable = ObservedVariable::behind(&parameter, process);
            let Some(mut value) = variable.value(state) else {
                continue;
            };

            if standard == Standard::Requests {
                fill(&mut value, parameter.index_count, &Value::Int(0));
            } else if program.is_lossy(&first[process], parameter.name) {
                // No message is in transit at first.
                value = variable
                    .value(&self.observer.ghosts.initial)
                    .unwrap_or(value);
            } else if standard == Standard::FailureDetector {
                for peer in 0..state.processes.len() {
                    if let Ok(is_down) =
                        value_index_mut(&mut value, &self.observer.process_id(peer))
                    {
                        *is_down = Value::Bool(down.contains(&peer));
                    }
                }
            } else {
                continue;
            }

            variable.set(state, value);
            assumed.insert(variable);
        }
        assumed
    }

    /// Fails if the process's own state or an `accessed` variable has a value that is neither observed nor `assumed`.
    fn require_observed(
        &self,
        process: usize,
        accessed: &BTreeSet<ObservedVariable>,
        assumed: &BTreeSet<ObservedVariable>,
    ) -> Result<(), Failure> {
        if self.observer.state.processes[process].has_ended() {
            return Ok(());
        }

        for (variable, why) in &self.observer.hidden {
            let is_own = matches!(variable, ObservedVariable::Of(owner, _) if *owner == process);
            if (is_own || accessed.contains(variable)) && !assumed.contains(variable) {
                return Err(self.unchecked(
                    process,
                    &format!("it uses {}, which {why}", self.observer.name(*variable)),
                ));
            }
        }
        Ok(())
    }

    fn unchecked(&self, process: usize, why: &str) -> Failure {
        let process_state = &self.observer.state.processes[process];
        Failure::Unchecked(format!(
            "cannot tell if {} may wait at {}: {why}",
            self.checked.name(process_state),
            process_state.label()
        ))
    }

    fn hang(&self, process: usize, accessed: impl Iterator<Item = ObservedVariable>) -> Failure {
        let Observer {
            state,
            nodes,
            shared,
            ..
        } = &self.observer;
        let process_state = &state.processes[process];

        let mut text = format!(
            "{} is stuck at {}",
            shared.name(process_state),
            process_state.label()
        );
        if let Some(span) = shared
            .program
            .label_span(process_state, process_state.label())
        {
            text += &format!(" ({})", file_and_line(&shared.sources, span));
        }
        text += ", where the model can always take a step";

        for variable in accessed.filter(|variable| !self.is_added(*variable)) {
            let name = self.observer.name(variable);
            text.extend(
                variable
                    .value(state)
                    .map(|value| format!("\n    {name} = {}", shortened(&value))),
            );
        }
        Failure::Node(nodes[&process].clone(), text)
    }
}

/// Sets each entry of a function with `depth` indices to `entry`.
fn fill(value: &mut Value, depth: usize, entry: &Value) {
    let Some(depth) = depth.checked_sub(1) else {
        return value.clone_from(entry);
    };
    edit(value, |entries| {
        for key in entries.keys().collect::<Vec<_>>() {
            fill(
                entries.get_mut(&key).expect("the key is in the domain"),
                depth,
                entry,
            );
        }
    });
}

impl Observe for MonitorHandle {
    fn start(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure> {
        let monitor = &mut *self.0.lock();
        monitor.running.extend(monitor.observer.find(archetype)?);

        // This leaves `start` no loss after which it would check the invariants.
        monitor.observer.apply_disk_loss(node);
        monitor.observer.start(node, archetype)
    }

    fn step(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure> {
        let monitor = &mut *self.0.lock();
        let Some(process) = monitor.observer.find(archetype)? else {
            return Ok(());
        };
        monitor.observer.apply_starts(node);
        monitor.observer.apply_step(node, process, archetype);

        monitor.suspects.remove(&process);
        monitor.suspects = monitor.unable_to_wait(monitor.suspects.keys().copied());
        Ok(())
    }

    fn end(&self) -> Result<(), Failure> {
        if self.0.lock().has_watched {
            return Ok(());
        }
        Err(Failure::Unchecked(
            "progress was not checked: let the workload await `ProgressCheck::check`".to_owned(),
        ))
    }

    fn needs_effects(&self) -> bool {
        self.0.lock().observer.needs_effects()
    }

    fn effects(&mut self, node: &str, effects: &StepEffects) {
        self.0.lock().observer.effects(node, effects);
    }

    fn flush(&mut self, node: &str, last: LogPosition) {
        self.0.lock().observer.flush(node, last);
    }

    fn crash(&mut self, node: &str) {
        let Monitor {
            observer,
            running,
            crashed,
            ..
        } = &mut *self.0.lock();
        crashed.extend(
            observer
                .nodes
                .iter()
                .filter(|(_, host)| *host == node)
                .map(|(process, _)| process),
        );
        running.retain(|process| observer.nodes.get(process).is_some_and(|host| host != node));
        observer.crash(node);
    }

    fn lose_disk(&mut self, node: &str) {
        self.0.lock().observer.lose_disk(node);
    }

    fn recover(&mut self, node: &str, last: LogPosition) {
        self.0.lock().observer.recover(node, last);
    }

    fn upgrade(&mut self, node: &str) {
        self.0.lock().observer.upgrade(node);
    }
}
