//! [Critical sections](crate::processes), compiled to a graph of instructions.
//!
//! The instructions assign the next state in place, and backtrack at choices. Each section and each alternative of a
//! choice has a memo table for the solutions from there to the section's end. The table is keyed by the names that are
//! live there, so statements are compiled from last to first.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use foldhash::HashMap;

use super::assign::CompiledUpdate;
use super::{COLLECT, Compiler, Scoped, solutions};
use crate::machine::{Code, Eval, Machine, NEXT, NOW, Site, choice_site};
use crate::processes::{Event, Part, Processes, Statement};
use crate::sampling::combine;
use crate::spec::{LocalId, Location, Term, Update};
use crate::value::ValueId;

/// The largest number of memo tables for one point in the code. Processes read different slots, so a table that they
/// shared would come to predict the reads of all of them.
const MAX_TABLES: usize = 32;

/// The compiled form of [`Processes`].
pub(crate) struct ProcessCode {
    /// Each instruction, with the index of the one that follows it.
    instructions: Vec<(Instruction, usize)>,
    /// The identifier of each process, and the index of its body.
    instances: Vec<(ValueId, usize)>,
    /// The sequence of those identifiers.
    ids: ValueId,
    /// For each body and label, the index of the section and that of its first instruction.
    bodies: Vec<HashMap<ValueId, (usize, usize)>>,
    self_local: u32,
    counter: Code,
    /// The number of global variables, which precede the program counter.
    global_count: usize,
    /// The location of a liveness property, if there is one and differences from TLC are detected.
    pub(crate) watched_property: Option<Location>,
    /// The index of the predicate for [`Processes::idle`].
    pub(crate) idle: Option<usize>,
}

enum Instruction {
    /// Binds a local, and defers an error to its use.
    Let(u32, Code),
    Evaluate(u32, Code),
    /// Blocks the path unless the code returns `TRUE`.
    Test(Code, Option<Event>),
    /// Jumps to this instruction if the code returns `TRUE`.
    JumpIf(Code, usize),
    /// Binds a local to each element of a set. The last field is the site of the choice point.
    Pick(u32, Code, Option<Event>, u32),
    Either(Vec<usize>),
    Mark(Event),
    /// Looks up the solutions in the site at the running process's index, modulo the number of sites.
    Memoize(Vec<Site>),
    End,
}

/// The code from some point of a section to its end.
#[derive(Clone)]
struct Tail {
    start: usize,
    /// The locals that the code may read before it binds them.
    live: BTreeSet<u32>,
}

struct StatementCompiler<'c, 's> {
    compiler: &'c mut Compiler<'s>,
    /// The machine's local for each name, by the name's id.
    locals: Vec<Option<u32>>,
    /// The number of memo tables for each point in the body that is being compiled.
    table_count: usize,
    instructions: Vec<(Instruction, usize)>,
}

impl<'s> Compiler<'s> {
    /// Compiles the critical sections of `processes`. They must share no definition with the properties, because the
    /// code of a definition depends on whether evaluation is strict.
    pub(crate) fn processes(&mut self, processes: &'s Processes) -> ProcessCode {
        let idle = processes
            .idle
            .as_ref()
            .map(|idle| self.predicate(Scoped::closed(idle)));
        let intern = |(id, body): &(_, usize)| (self.machine.store.intern_value(id), *body);
        let instances: Vec<_> = processes.instances.iter().map(intern).collect();
        let ids: Vec<_> = instances.iter().map(|(id, _)| *id).collect();
        let ids = self.machine.store.sequence(&ids);

        self.machine.is_strict = true;
        let mut emitter = StatementCompiler {
            compiler: self,
            locals: Vec::new(),
            table_count: 1,
            instructions: vec![(Instruction::End, 0)],
        };
        let end = Tail {
            start: 0,
            live: BTreeSet::new(),
        };
        let mut bodies = Vec::new();
        for (at, sections) in processes.bodies.iter().enumerate() {
            let instances = processes.instances.iter().filter(|(_, body)| *body == at);
            emitter.table_count = instances.count().clamp(1, MAX_TABLES);

            let mut body = HashMap::default();
            for (index, (label, statements)) in sections.iter().enumerate() {
                let code = emitter.list(statements, end.clone());
                let label = emitter.compiler.machine.store.intern_value(label);
                body.insert(label, (index, emitter.memoized(code).start));
            }
            bodies.push(body);
        }

        let counter = emitter.load(&processes.counter, NOW, &mut end.clone());
        let self_local = emitter.local(processes.self_name);
        let instructions = emitter.instructions;
        self.machine.is_strict = false;
        ProcessCode {
            instructions,
            instances,
            ids,
            bodies,
            self_local,
            counter,
            global_count: processes.counter.variable,
            watched_property: None,
            idle,
        }
    }
}

impl<'s> StatementCompiler<'_, 's> {
    fn local(&mut self, name: LocalId) -> u32 {
        self.compiler.parameter(name, &mut self.locals)
    }

    /// Returns the local for a name that is bound just before `tail`.
    fn bind(&mut self, name: LocalId, tail: &mut Tail) -> u32 {
        let local = self.local(name);
        tail.live.remove(&local);
        local
    }

    /// Returns a term that is evaluated just before `tail`, with its scope.
    fn scoped(&mut self, term: &'s Term, tail: &mut Tail) -> Scoped<'s> {
        let scoped = self.compiler.with_parameters(term, &mut self.locals);
        tail.live.extend(self.compiler.facts(scoped).locals);
        scoped
    }

    fn value(&mut self, term: &'s Term, tail: &mut Tail) -> Code {
        let scoped = self.scoped(term, tail);
        self.compiler.expression(scoped)
    }

    /// Compiles a term whose value must be small enough to build.
    fn built(&mut self, term: &'s Term, tail: &mut Tail) -> Code {
        let code = self.value(term, tail);
        Code::at(term.location, move |m| {
            // A part of the state is built already, and forcing it would read all of its slots.
            let value = code.run(m)?;
            if !value.is_lazy() || value.as_place().is_some() {
                return Ok(value);
            }

            let value = m.force(value)?;
            if value.is_lazy() {
                return Err(m.unstorable(value));
            }
            Ok(value)
        })
    }

    /// Compiles a read of `part` on one side of the step.
    fn load(&mut self, part: &'s Part, side: usize, tail: &mut Tail) -> Code {
        let variable = part.variable;
        let keys: Vec<_> = part.keys.iter().map(|key| self.value(key, tail)).collect();
        Code::new(move |m| {
            let mut value = m.on_side(side, |m| m.variable(variable))?;
            for key in &keys {
                let key = key.forced(m)?;
                value = m.apply(value, key)?;
            }
            // A place would change its meaning with the next assignment.
            m.resolve(value)
        })
    }

    fn assignment(
        &mut self,
        variable: usize,
        update: &'s Update,
        location: Location,
        tail: &mut Tail,
    ) -> Code {
        let depth = &mut self.compiler.update_depths[variable];
        *depth = update.path.len().max(*depth);

        let value = self.value(&update.value, tail);
        let old = self.bind(update.old, tail);
        let keys = update
            .path
            .iter()
            .map(|key| self.value(key, tail))
            .collect();
        let update = CompiledUpdate { keys, old, value };
        Code::at(location, move |m| {
            update.with_keys(m, |m, keys| {
                m.update_variable(variable, keys, &|m, old| update.new_value(m, old))
            })?;
            Ok(ValueId::TRUE)
        })
    }

    fn prepend(&mut self, instruction: Instruction, tail: Tail) -> Tail {
        self.instructions.push((instruction, tail.start));
        Tail {
            start: self.instructions.len() - 1,
            ..tail
        }
    }

    fn memoized(&mut self, tail: Tail) -> Tail {
        if tail.live.len() > Site::MAX_LOCALS {
            return tail;
        }
        let site = |_| Site {
            table: self.compiler.machine.memo.add_table(),
            locals: tail.live.iter().copied().collect(),
        };
        let sites = (0..self.table_count).map(site).collect();
        self.prepend(Instruction::Memoize(sites), tail)
    }

    fn list(&mut self, statements: &'s [Statement], tail: Tail) -> Tail {
        statements
            .iter()
            .rfold(tail, |tail, statement| self.statement(statement, tail))
    }

    fn statement(&mut self, statement: &'s Statement, mut tail: Tail) -> Tail {
        let instruction = match statement {
            Statement::Let(name, term) => {
                Instruction::Let(self.bind(*name, &mut tail), self.value(term, &mut tail))
            }
            Statement::Build(name, term) => {
                Instruction::Let(self.bind(*name, &mut tail), self.built(term, &mut tail))
            }
            Statement::Evaluate(name, term) => {
                Instruction::Evaluate(self.bind(*name, &mut tail), self.built(term, &mut tail))
            }
            Statement::Load(name, part) => {
                // An unused load would still make the step depend on every slot of the part.
                let local = self.local(*name);
                if !tail.live.remove(&local) {
                    return tail;
                }
                Instruction::Let(local, self.load(part, NEXT, &mut tail))
            }
            Statement::Compare(name, terms) => {
                let local = self.bind(*name, &mut tail);
                let [one, other] = terms.each_ref().map(|term| self.built(term, &mut tail));
                let is_same =
                    Code::new(move |m| Ok(ValueId::boolean(one.forced(m)? == other.forced(m)?)));
                Instruction::Evaluate(local, is_same)
            }
            Statement::Assign(variable, update, location) => Instruction::Test(
                self.assignment(*variable, update, *location, &mut tail),
                None,
            ),
            Statement::Pick(name, set, on_block) => {
                tail = self.memoized(tail);
                let local = self.bind(*name, &mut tail);
                Instruction::Pick(
                    local,
                    self.value(set, &mut tail),
                    on_block.clone(),
                    choice_site(set.location),
                )
            }
            Statement::Await(condition, on_block) => {
                let scoped = self.scoped(condition, &mut tail);
                self.compiler.analysis.count_root(condition);
                let guard = self
                    .compiler
                    .in_new_epoch(false, |compiler| compiler.watched_guard(scoped));
                Instruction::Test(guard, on_block.clone())
            }
            Statement::Fail(message, location) => {
                Instruction::Test(Code::failing(*location, *message), None)
            }
            Statement::If(condition, then, otherwise) => {
                let then = self.list(then, tail.clone());
                tail = self.list(otherwise, tail);
                tail.live.extend(then.live);
                Instruction::JumpIf(self.value(condition, &mut tail), then.start)
            }
            Statement::Either(arms) => {
                let mut starts = Vec::new();
                let mut live = BTreeSet::new();
                for arm in arms {
                    let arm = self.list(arm, tail.clone());
                    live.extend(&arm.live);
                    starts.push(self.memoized(arm).start);
                }
                tail.live = live;
                Instruction::Either(starts)
            }
            Statement::Mark(event) => Instruction::Mark(event.clone()),
        };
        self.prepend(instruction, tail)
    }
}

/// Sets a flag. Only the first call writes, so that threads do not contend for the cache line.
#[inline]
fn signal(event: Option<&Event>) {
    if let Some(event) = event.filter(|event| !event.load(Ordering::Relaxed)) {
        event.store(true, Ordering::Relaxed);
    }
}

impl ProcessCode {
    /// Makes `process` the running process. Returns the index of its current section and that of the section's first
    /// instruction, or `None` if it has ended.
    #[inline]
    pub(crate) fn schedule(&self, m: &mut Machine, process: usize) -> Eval<Option<(usize, usize)>> {
        let (id, body) = self.instances[process];
        m.locals[self.self_local as usize] = id;
        let label = self.counter.run(m)?;
        Ok(self.bodies[body].get(&label).copied())
    }

    /// Returns the label of each section of `process`.
    pub(crate) fn labels(&self, process: usize) -> Vec<ValueId> {
        let (_, body) = self.instances[process];
        let mut sections: Vec<_> = self.bodies[body].iter().collect();
        sections.sort_unstable_by_key(|(_, (index, _))| *index);
        sections.into_iter().map(|(label, _)| *label).collect()
    }

    /// Samples a step of any process. Returns `true` to end the sampling.
    pub(crate) fn sample(&self, m: &mut Machine) -> Eval<bool> {
        m.sample_items(0, self.ids, &mut |m, process, _| {
            let Some((_, start)) = self.schedule(m, process)? else {
                return Ok(false);
            };
            // A choice point with one arm gives the section its own penalty.
            m.sample_arms(combine(start as u64, 0) as u32, 1, &mut |m, _, _| {
                self.sample_from(m, process, start)
            })
        })
    }

    /// Samples an arm of an `either`. A blocker covers only the state from before the step, so it needs an empty trail.
    #[inline(always)]
    fn sample_arm(&self, m: &mut Machine, process: usize, start: usize) -> Eval<bool> {
        let sample = |m: &mut Machine| self.sample_from(m, process, start);
        let (Instruction::Memoize(sites), _) = &self.instructions[start] else {
            return sample(m);
        };
        if !m.state.trail.is_empty() {
            return sample(m);
        }
        m.unless_blocked(&sites[process % sites.len()], sample)
    }

    fn sample_from(&self, m: &mut Machine, process: usize, start: usize) -> Eval<bool> {
        self.explore(m, process, start)?;
        Ok(!m.memo.pending.is_empty() && !m.sampler.request.is_exhaustive)
    }

    /// Collects the solutions of `process` from the instruction `start` on, and undoes its assignments.
    #[inline]
    pub(crate) fn explore(&self, m: &mut Machine, process: usize, start: usize) -> Eval<()> {
        // The trail only undoes the first write to a slot, so the values of the written slots are saved here.
        let saved = m.stack.len();
        for slot in &m.state.trail {
            m.stack.push(m.state.values[2 * *slot as usize + NEXT]);
        }

        let mark = m.state.mark();
        let result = self.run(m, process, start);
        m.state.undo(mark);
        result?;

        for at in 0..m.state.trail.len() {
            m.state
                .write(m.state.trail[at] as usize, m.stack[saved + at]);
        }
        m.stack.truncate(saved);
        Ok(())
    }

    fn run(&self, m: &mut Machine, process: usize, mut at: usize) -> Eval<()> {
        loop {
            let (instruction, next) = &self.instructions[at];
            at = *next;
            m.work += 1;
            match instruction {
                Instruction::Let(local, code) => {
                    m.locals[*local as usize] = m.argument(code, *local)?
                }
                Instruction::Evaluate(local, code) => m.locals[*local as usize] = code.run(m)?,
                Instruction::Test(code, on_block) => {
                    if !code.truth(m)? {
                        signal(on_block.as_ref());
                        return Ok(());
                    }
                }
                Instruction::JumpIf(condition, target) => {
                    if condition.truth(m)? {
                        at = *target;
                    }
                }
                Instruction::Pick(local, set, on_block, site) if m.sampler.is_active => {
                    let set = set.run(m)?;
                    let is_done = m.sample_elements(*site, set, &mut |m, _, element| {
                        m.locals[*local as usize] = element;
                        self.sample_from(m, process, at)
                    })?;
                    if !is_done && on_block.is_some() && m.is_empty(set)? {
                        signal(on_block.as_ref());
                    }
                    return Ok(());
                }
                Instruction::Pick(local, set, on_block, _) => {
                    let set = set.run(m)?;
                    let mut on_block = on_block.as_ref();
                    m.any_reclaiming(set, |m, element| {
                        on_block = None;
                        m.locals[*local as usize] = element;
                        self.explore(m, process, at).map(|()| false)
                    })?;
                    signal(on_block);
                    return Ok(());
                }
                Instruction::Either(arms) if m.sampler.is_active => {
                    let site = combine(arms.first().map_or(0, |start| *start as u64), 1) as u32;
                    m.sample_arms(site, arms.len(), &mut |m, arm, _| {
                        self.sample_arm(m, process, arms[arm])
                    })?;
                    return Ok(());
                }
                Instruction::Either(arms) => {
                    return arms
                        .iter()
                        .try_for_each(|arm| self.explore(m, process, *arm));
                }
                Instruction::Mark(event) => {
                    if !event.load(Ordering::Relaxed) {
                        let earlier = m.memo.pending.len();
                        self.run(m, process, at)?;
                        signal((m.memo.pending.len() > earlier).then_some(event));
                        return Ok(());
                    }
                }
                Instruction::Memoize(sites) => {
                    let site = &sites[process % sites.len()];
                    // A key covers only the state from before the step.
                    if m.state.trail.is_empty() && !m.skips(site) {
                        if m.sampler.is_active {
                            return m
                                .unless_disabled(site, false, |m| self.sample_from(m, process, at))
                                .map(drop);
                        }
                        return solutions::collect_memoized(m, site, |m| {
                            self.explore(m, process, at)
                        });
                    }
                }
                Instruction::End if m.sampler.is_active => return solutions::accept(m).map(drop),
                Instruction::End => {
                    if let Some(property) = self.watched_property {
                        m.watch_change(self.global_count, property);
                    }
                    return COLLECT(m).map(drop);
                }
            }
        }
    }
}
