//! The steps of a model and the questions of its configuration, in one thread.

use std::borrow::Cow;
use std::sync::Arc;

use foldhash::HashMap;
use mpcal_compiler::interpret::{Arm, Branch, Fairness, Process, Seen};
use mpcal_compiler::{Sources, Span};
use mpcal_values::{EvalError, Value};

use super::answers::Answers;
use super::engine::Engine;
use super::identity::Images;
use super::{place, Interpreted, Shared, Shown};
use crate::key::Key;
use crate::memories::Memories;
use crate::system::{steps_by_changes, Action, Change, Component, Failure, Held, Row, Standing, Worker};

/// The sections of a model, run in one thread.
pub struct Sections {
    judge: Judge,
    /// What the sections of each process led to.
    memories: Memories,
    shown: Shown,
    /// How often each branch was taken, by process and label.
    branches: HashMap<(usize, String, Branch), u64>,
    /// Room for the state that a step leads to.
    next: Vec<u32>,
}

/// Answers what the configuration asks of states and steps.
struct Judge {
    shared: Arc<Shared>,
    engine: Engine,
    answers: Answers,
    images: Images,
}

impl Judge {
    /// The name of the first of some tests that is false of a step, or of its first state.
    #[inline]
    fn first_false(
        &mut self,
        tests: impl Fn(&Shared) -> &[usize],
        states: [&Row; 2],
    ) -> Result<Option<Arc<str>>, Failure> {
        let tests = tests(&self.shared);
        if tests.is_empty() {
            return Ok(None);
        }
        let test = self.answers.first_false(&self.shared, &self.engine, tests, states)?;
        Ok(test.map(|test| self.shared.tests[test].name.clone()))
    }

    /// Whether the constraints admit a state.
    #[inline]
    fn admits(&mut self, state: &Row) -> Result<bool, Failure> {
        let is_beyond = self.shared.beyond().is_some_and(|beyond| state[beyond] == 1);
        Ok(!is_beyond && self.first_false(|shared| &shared.constraints, [state; 2])?.is_none())
    }

    #[inline]
    fn may_idle(&mut self, state: &Row) -> Result<bool, Failure> {
        Ok(self.shared.idle.is_some() && self.first_false(|shared| shared.idle.as_slice(), [state; 2])?.is_none())
    }

    fn check(&mut self, state: &Row) -> Result<(), Failure> {
        let violated = |name: Option<Arc<str>>| name.map_or(Ok(()), |name| Err(Failure::Invariant(name)));
        if !self.shared.initially.is_empty() && self.shared.initial.chunks(state.len()).any(|first| first == state) {
            violated(self.first_false(|shared| &shared.initially, [state; 2])?)?;
        }
        violated(self.first_false(|shared| &shared.invariants, [state; 2])?)?;
        if let Some(view) = &self.shared.identity.view {
            let evaluation = |fault| self.shared.evaluation(&"VIEW".into(), &fault);
            self.engine.see(state, |seen| self.shared.program.value(view, seen)).map_err(evaluation)?;
        }
        Ok(())
    }

    fn key(&mut self, state: &Row) -> Key {
        if self.shared.identity.is_plain() {
            return Key::of(state);
        }
        match self.admits(state) {
            Ok(true) => self.shared.identity(&self.engine.interpreted(state), &mut self.images),
            // What is not explored stands for nothing that is.
            _ => Key::of(state).changed(Key::change(u32::MAX, 0, 1)),
        }
    }

    /// Shows a step where it matters which state it leads to, and checks it. `next` is a copy of `state`, before and after.
    fn step(
        &mut self,
        (state, next): (&Row, &mut Row),
        action: Action,
        change: Change<'_>,
        show: &mut impl FnMut(Action, Change<'_>),
    ) -> Result<(), Failure> {
        let mut components = Cow::Borrowed(change.components);
        components.iter().for_each(|[at, value]| next[*at as usize] = *value);
        let is_beyond = self.first_false(|shared| &shared.action_constraints, [state, next])?.is_some();
        if let Some(beyond) = self.shared.beyond().filter(|_| is_beyond) {
            next[beyond] = 1;
            components.to_mut().push([beyond as u32, 1]);
        }
        let key = if is_beyond || !self.shared.identity.is_plain() { self.key(next) } else { change.key };
        show(action, Change { components: &components, key });
        if !change.components.is_empty() {
            if let Some(name) = self.first_false(|shared| &shared.steps, [state, next])? {
                return Err(Failure::Property(name, action));
            }
        }
        components.iter().for_each(|[at, _]| next[*at as usize] = state[*at as usize]);
        Ok(())
    }
}

impl Sections {
    pub(super) fn new(Interpreted { shared, exchange, shown, .. }: &Interpreted) -> Result<Self, EvalError> {
        let (engine, answers) = (Engine::new(shared)?, Answers::new(shared));
        Ok(Self {
            judge: Judge { shared: shared.clone(), engine, answers, images: Images::default() },
            memories: Memories::new(shared.component(0)..shared.component(shared.processes.len()), exchange),
            shown: *shown,
            branches: HashMap::default(),
            next: Vec::new(),
        })
    }

    /// Where the process is that takes a step.
    fn process(&self, state: &Row, action: Action) -> Cow<'_, Process> {
        let n = action.process as usize;
        self.judge.engine.control(n, state[self.judge.shared.component(n)])
    }

    fn count_branches(&mut self, state: &Row) {
        self.judge.engine.see(state, |seen| {
            let globals = globals(seen);
            for (n, process) in seen.processes.iter().enumerate() {
                for branch in self.judge.shared.program.branches_taken(&globals, process) {
                    *self.branches.entry((n, process.label().to_owned(), branch)).or_default() += 1;
                }
            }
        });
    }

    /// A state as the `ALIAS` has it, if that is a record there.
    fn alias(&self, state: &Seen<'_>) -> Option<Vec<Component>> {
        let Shared { program, alias, .. } = &*self.judge.shared;
        let alias = alias.as_ref().filter(|_| self.shown.alias)?;
        let Ok(Value::Function(record)) = program.value(alias, state) else { return None };
        let field = |(name, value): (Value, &Value)| match name {
            Value::Str(name) => Some(Component { name: name.to_string(), value: Held::Value(value.clone()) }),
            _ => None,
        };
        record.iter().map(field).collect()
    }
}

impl Worker for Sections {
    fn prepare(&mut self, states: &[&Row]) {
        self.memories.prepare(states);
    }

    fn key(&mut self, state: &Row) -> Key {
        match self.judge.shared.identity.is_plain() {
            true => self.memories.key(state),
            false => self.judge.key(state),
        }
    }

    fn steps(&mut self, state: &Row, show: &mut impl FnMut(Action, &Row)) -> Result<Standing, Failure> {
        steps_by_changes(self, state, show)
    }

    fn changes(
        &mut self,
        state: &Row,
        key: Key,
        show: &mut impl FnMut(Action, Change<'_>),
    ) -> Result<Standing, Failure> {
        self.judge.check(state)?;
        if !self.judge.admits(state)? {
            return Ok(Standing::Excluded);
        }
        if self.shown.branches {
            self.count_branches(state);
        }
        let shared = &self.judge.shared;
        let is_plain = shared.identity.is_plain() && shared.action_constraints.is_empty() && shared.steps.is_empty();
        if !is_plain {
            state.clone_into(&mut self.next);
        }
        let mut may_end = self.memories.begin(state);
        while let Some((process, known)) = self.memories.next(|n| self.judge.engine.run(n, state)) {
            for (way, (components, by)) in (0..).zip(known.ways) {
                let (action, change) = (Action { process, way }, Change { components, key: key.changed(by) });
                match is_plain {
                    true => show(action, change),
                    false => self.judge.step((state, &mut self.next), action, change, show)?,
                }
            }
            may_end &= known.has_ended.map_err(Failure::clone)?;
        }
        if self.judge.may_idle(state)? {
            return Ok(Standing::Idles);
        }
        Ok(if may_end { Standing::MayEnd } else { Standing::Goes })
    }

    fn holds(&mut self, state: &Row, predicate: usize) -> Result<bool, Failure> {
        Ok(self.judge.first_false(|shared| &shared.predicates[predicate..=predicate], [state; 2])?.is_none())
    }

    fn fair(&self, state: &Row, action: Action, to: &mut Vec<u16>) {
        let (Shared { program, processes, .. }, n) = (&*self.judge.shared, action.process as u16);
        match program.fairness(&self.process(state, action)) {
            Fairness::Unfair => {}
            Fairness::Weak => to.push(2 * n),
            Fairness::Strong => to.push(2 * n + 1),
        }
        if program.is_fair() {
            to.push(2 * processes.len() as u16);
        }
    }

    fn describe(&self, state: &Row, action: Action) -> (String, String) {
        let process = self.process(state, action);
        (self.judge.shared.name(&process), process.label().to_owned())
    }

    fn standstill(&self, state: &Row) -> Vec<String> {
        let shared @ Shared { program, sources, .. } = &*self.judge.shared;
        self.judge.engine.see(state, |seen| {
            let (globals, mut told) = (globals(seen), Vec::new());
            for process in &seen.processes {
                let name = shared.name(process);
                if program.run(&globals, process).ways.is_empty() {
                    let mut lines: Vec<_> =
                        program.waits(&globals, process).into_iter().map(|at| line(sources, at)).collect();
                    lines.dedup();
                    told.extend(lines.iter().map(|line| format!("{name} waits at {line}")));
                } else if !program.is_fair() && program.fairness(process) == Fairness::Unfair {
                    told.push(format!("{name} could take {}, and need not: it is not `fair`", process.label()));
                }
            }
            told
        })
    }

    fn components(&self, state: &Row) -> Vec<Component> {
        self.judge.engine.see(state, |seen| self.alias(seen).unwrap_or_else(|| self.judge.shared.components(seen)))
    }

    fn variables(&self, state: &Row) -> Vec<Component> {
        let Shared { program, code, .. } = &*self.judge.shared;
        let with_procedures = code.is_none() || program.hidden_procedure().is_none();
        let variables = self.judge.engine.see(state, |seen| program.translated(seen, with_procedures));
        variables
            .into_iter()
            .map(|(name, value)| Component { name: name.to_owned(), value: Held::Value(value) })
            .collect()
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        let (Shared { program, sources, first, .. }, mut found) = (&*self.judge.shared, Vec::new());
        for (n, (first, memory)) in first.iter().zip(self.memories.of_process()).enumerate() {
            let mut counts = HashMap::<&str, u64>::default();
            for (state, count) in memory.taken().filter(|(_, count)| *count > 0) {
                *counts.entry(self.judge.engine.label(n, state)).or_default() += count;
            }
            let mut add = |what: String, count| found.push((program.archetype(first).to_owned(), what, count));
            program.labels(first).for_each(|label| add(label.to_owned(), counts.remove(label).unwrap_or(0)));
            if self.shown.branches {
                program.branches(first).iter().for_each(|(label, at)| add(branch(sources, label, *at), 0));
                let own = self.branches.iter().filter(|((process, ..), _)| *process == n);
                own.for_each(|((_, label, at), count)| add(branch(sources, label, *at), *count));
            }
        }
        found
    }
}

fn globals(state: &Seen<'_>) -> Vec<Value> {
    state.globals.iter().copied().cloned().collect()
}

/// A branch, for people: `serve (lock.tla:31:9 is FALSE)`.
fn branch(sources: &Sources, label: &str, Branch { at, arm }: Branch) -> String {
    let place = format!("{}:{}", place(sources, at), sources.file(at).line_column(at.start).1);
    match arm {
        Arm::If(holds) => format!("{label} ({place} is {})", Value::Bool(holds)),
        Arm::Either(arm) => format!("{label} (arm {} at {place})", arm + 1),
    }
}

/// A line of a model, and where it is.
fn line(sources: &Sources, span: Span) -> String {
    let file = sources.file(span);
    let text = file.text.lines().nth(file.line(span.start) - 1).unwrap_or_default();
    format!("{}: {}", place(sources, span), text.trim())
}
