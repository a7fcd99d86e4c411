//! Execution of a test case: runs each process against the real resource in the simulator, and records the history that
//! the processes observe.

use std::fmt::Display;
use std::future::{Future, pending};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::resource::{Output, output};
use mpcal_runtime::value::{Data, Seq, Value};
use mpcal_runtime::{
    Abort, Access, AccessRecorder, Archetype, MappingMacro, Node, Section, StepResult,
};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::AuxiliaryNode;
use super::case::{Case, PlannedSection};
use crate::engine::compiled::environment::{EventOutcome, History, ResourceEvent};
use mpcal_sim::simulation::{Fault, Faults, Run, Simulation};

/// An upper bound on the duration of any random fault.
const MAX_FAULT_DURATION: Duration = Duration::from_secs(10);

/// The time, in simulated seconds, that a test waits for progress after fault injection has ended. If no critical
/// section begins or ends for this long, the unfinished sections count as blocked forever.
const QUIESCENCE_SECONDS: u32 = 60;

/// The time at which all processes crash in a case that [has such a crash](Case::follows_crash), and its duration.
const CRASH_TIME: Duration = Duration::from_secs(60);
const DOWNTIME: Duration = Duration::from_secs(2);

/// A log of the critical sections that each process runs on the resource under test, with the values that it read. The
/// log is later checked against the mapping macro. Processes are identified by their indices.
struct HistoryRecorder<T: MappingMacro> {
    /// A logical clock, which advances whenever a critical section begins or ends.
    clock: usize,
    history: History<T>,
    /// For each process, the number of critical sections that it has begun.
    begun: Vec<usize>,
}

impl<T: MappingMacro> HistoryRecorder<T> {
    fn new(process_count: usize) -> Self {
        Self {
            clock: 0,
            history: (0..process_count).map(|_| Vec::new()).collect(),
            begun: vec![0; process_count],
        }
    }

    fn begin(&mut self, process: usize, section: &PlannedSection<T>) {
        self.clock += 1;
        self.begun[process] += 1;
        let accesses = section.accesses.clone();
        self.history[process].push(ResourceEvent {
            accesses,
            guard: section.guard,
            started: self.clock,
            ended: EventOutcome::BlockedForever,
        });
    }

    /// Records the end of the critical section that `process` is running.
    ///
    /// If the section committed, `reads` holds the values that it read. If it was abandoned, `reads` is `None`, and the
    /// section is removed from the history.
    fn end(&mut self, process: usize, reads: Option<Vec<T::Read>>) {
        self.clock += 1;
        match (reads, self.history[process].last_mut()) {
            (Some(reads), Some(event)) => event.ended = EventOutcome::Committed(reads, self.clock),
            _ => drop(self.history[process].pop()),
        }
    }

    /// Returns `true` if the test case has finished: all of its `total` critical sections have begun, and none is still
    /// running.
    fn is_over(&self, total: usize) -> bool {
        let is_open = |events: &Vec<ResourceEvent<T>>| {
            events
                .last()
                .is_some_and(|event| matches!(event.ended, EventOutcome::BlockedForever))
        };
        self.begun.iter().sum::<usize>() == total && !self.history.iter().any(is_open)
    }

    /// Records that `process` has started or restarted. If a crash interrupted one of its critical sections, that
    /// section may or may not have committed.
    fn restart(&mut self, process: usize) {
        if let Some(event) = self.history[process]
            .last_mut()
            .filter(|event| matches!(event.ended, EventOutcome::BlockedForever))
        {
            event.ended = EventOutcome::Crashed;
        }
    }
}

/// Runs a test case in the simulator. Returns the history that the processes observed, and the result of the run.
pub(super) fn execute<T, R, E, F, O>(
    case: &Case<T>,
    ids: &[Value],
    faults: &Faults,
    auxiliary_nodes: &[AuxiliaryNode],
    make: &impl Fn() -> O,
) -> (History<T>, Run<()>)
where
    T: MappingMacro,
    R: MappingMacro<Index = T::Index, Read = T::Read, Write = T::Write>,
    E: Display + Send + 'static,
    F: Future<Output = Result<R, E>> + Send + 'static,
    O: Fn(Value) -> F + Clone + Send + 'static,
{
    let recorder = Arc::new(Mutex::new(HistoryRecorder::<T>::new(ids.len())));
    let open = Arc::new(Mutex::new(make()));

    // The crash of all processes also loses a resource in their shared memory.
    let reopen = case.follows_crash.then(make);

    let mut simulation = Simulation::new(case.seed);
    simulation.only(case.faults.clone());
    simulation.faults(faults.clone());
    simulation.recovery_timeout(Duration::from_secs(3600));
    for (n, id) in ids.iter().enumerate() {
        let sections: Vec<_> = case
            .sections
            .iter()
            .filter(|(of, _)| *of == n)
            .map(|(_, s)| s.clone())
            .collect();
        let sections = Arc::new(sections);
        let recorder = recorder.clone();
        let open = open.clone();
        let id = id.clone();
        let name = format!("process {id}");
        if case.follows_crash {
            simulation.fault(CRASH_TIME, Fault::Kill(name.clone(), DOWNTIME));
        }
        simulation.node(name, move || {
            let sections = sections.clone();
            let recorder = recorder.clone();
            let id = id.clone();
            let open = open.lock().clone();
            async move {
                recorder.lock().restart(n);
                let resource = open(id.clone())
                    .await
                    .map_err(|error| format!("{error:#}"))?;
                run_process(n, &id, &AccessRecorder::new(resource), &sections, &recorder).await
            }
        });
    }
    for (name, run) in auxiliary_nodes.iter().cloned() {
        simulation.node(name, move || run());
    }
    let observed = recorder.clone();
    let during = faults.during;
    let total = case.sections.len();
    let run = simulation.run(|_| async move {
        if let Some(reopen) = reopen {
            sleep(CRASH_TIME + DOWNTIME / 2).await;
            *observed.lock() = HistoryRecorder::new(ids.len());
            *open.lock() = reopen;
        }

        sleep(during + MAX_FAULT_DURATION).await;
        let mut quiet = 0;
        let mut clock = 0;
        while quiet < QUIESCENCE_SECONDS && !observed.lock().is_over(total) {
            sleep(Duration::from_secs(1)).await;
            let now = observed.lock().clock;
            quiet = if now == clock { quiet + 1 } else { 0 };
            clock = now;
        }
        Ok::<_, String>(())
    });
    let history = std::mem::take(&mut recorder.lock().history);
    (history, run)
}

/// Runs the critical sections that the process with index `n` has not begun yet, and then waits forever. After a crash,
/// the restarted process calls this again.
async fn run_process<T, R>(
    n: usize,
    id: &Value,
    resource: &AccessRecorder<R>,
    sections: &[PlannedSection<T>],
    recorder: &Mutex<HistoryRecorder<T>>,
) -> Result<(), String>
where
    T: MappingMacro,
    R: MappingMacro<Index = T::Index, Read = T::Read, Write = T::Write>,
{
    loop {
        let Some(section) = sections.get(recorder.lock().begun[n]) else {
            return pending().await;
        };
        sleep(section.pause).await;
        recorder.lock().begin(n, section);
        let (outcome, result) = output(1);
        let mut node = Node::new();
        let id = id.clone();
        let resource = resource.clone();
        node.spawn(SectionArchetype {
            id,
            resource,
            section: section.clone(),
            outcome,
            is_done: false,
        });
        node.join().await.map_err(|error| error.to_string())?;
        let (is_done, reads) = result.receive().await;
        recorder
            .lock()
            .end(n, is_done.then(|| reads.iter().cloned().collect()));
    }
}

/// An adapter that presents one critical section of a test case as an archetype. The runtime can then execute the
/// section in the same way as generated code.
///
/// The values that the section reads are sent to an `Output` channel, which delivers them only after the section has
/// committed.
struct SectionArchetype<T: MappingMacro, R: MappingMacro> {
    id: Value,
    resource: AccessRecorder<R>,
    section: PlannedSection<T>,
    /// The channel on which the critical section reports its result. It sends `true` with the values that were read, or
    /// `false` if it gave up instead of blocking.
    outcome: Output<(bool, Seq<R::Read>)>,
    is_done: bool,
}

impl<T, R> Archetype for SectionArchetype<T, R>
where
    T: MappingMacro,
    R: MappingMacro<Index = T::Index, Read = T::Read, Write = T::Write>,
{
    type State = bool;

    fn name(&self) -> &'static str {
        "process"
    }

    fn process(&self) -> Value {
        self.id.clone()
    }

    fn label_of(_: &bool) -> &'static str {
        "uses"
    }

    fn is_done(&self) -> bool {
        self.is_done
    }

    fn state(&self) -> &bool {
        &self.is_done
    }

    fn state_mut(&mut self) -> &mut bool {
        &mut self.is_done
    }

    fn is_local(&self) -> bool {
        false
    }

    fn step(&mut self, section: &mut Section) -> StepResult<()> {
        let Self {
            resource,
            section: planned,
            outcome,
            is_done,
            ..
        } = self;
        *is_done = true;
        if !planned.aborted.is_empty() && section.either(2) == 0 {
            perform_accesses(resource, section, &planned.aborted)?;
            return Err(Abort::Retry);
        }
        if planned.is_nonblocking && section.either(2) == 1 {
            return outcome.write(section, &(), (false, Seq::new()));
        }
        let reads = perform_accesses(resource, section, &planned.accesses)?;
        if let Some(guard) = planned.guard {
            reads.iter().try_for_each(|value| guard.admit(value))?;
        }
        outcome.write(section, &(), (true, reads))
    }
}

/// Performs `accesses` on the resource within one critical section, and returns the values that were read.
fn perform_accesses<R: MappingMacro>(
    resource: &mut AccessRecorder<R>,
    section: &mut Section,
    accesses: &[Access<R::Index, R::Write>],
) -> StepResult<Seq<R::Read>> {
    let mut reads = Seq::new();
    for access in accesses {
        match access {
            Access::Read(index) => reads.push(resource.read(section, index)?),
            Access::Write(index, value) => resource.write(section, index, value.clone())?,
        }
        section.check_consistent()?;
    }
    Ok(reads)
}

/// Formats a recorded history for a failure report, with one line for each critical section. The lines are sorted by
/// commit time. A section that a crash interrupted is sorted by its start time instead, and sections that blocked
/// forever come last.
pub(super) fn format_history<T: MappingMacro>(ids: &[Value], history: &History<T>) -> String {
    let mut lines = Vec::new();
    for (id, event) in ids
        .iter()
        .zip(history)
        .flat_map(|(id, events)| events.iter().map(move |event| (id, event)))
    {
        let (mut reads, at, end) = match &event.ended {
            EventOutcome::Committed(reads, at) => (reads.iter(), *at, ""),
            EventOutcome::Crashed => (
                [].iter(),
                event.started,
                "; the process crashed, so this may or may not have committed",
            ),
            EventOutcome::BlockedForever if event.guard.is_some() => (
                [].iter(),
                usize::MAX,
                ", with a guard that rejects some values; this is blocked forever",
            ),
            EventOutcome::BlockedForever => ([].iter(), usize::MAX, "; this is blocked forever"),
        };
        let accesses = event.accesses.iter().map(|access| match access {
            Access::Write(index, value) => {
                format!("writes {}{}", index_prefix(index), value.to_value())
            }
            Access::Read(index) => match reads.next() {
                Some(value) => format!("reads {}{}", index_prefix(index), value.to_value()),
                None => format!(
                    "tries to read {}",
                    index_prefix(index).trim_end_matches(" = ")
                ),
            },
        });
        let accesses = accesses.collect::<Vec<_>>().join(", ");
        lines.push((at, format!("  process {id} {}{end}\n", accesses.trim_end())));
    }
    lines.sort();
    lines.into_iter().map(|(_, line)| line).collect()
}

/// Formats the index of a read or write for a failure report, such as `[2] = ` in `reads [2] = 7`. Returns an empty
/// string if the resource takes no index.
fn index_prefix(index: &impl Data) -> String {
    match index.to_value().to_string().as_str() {
        "<<>>" => String::new(),
        index => format!(
            "[{}] = ",
            index.trim_start_matches("<<").trim_end_matches(">>")
        ),
    }
}
