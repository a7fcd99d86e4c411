//! The methods of an [`Evaluator`] for a program of [processes](crate::processes).

use mpcal_values::Value;

use super::{Evaluator, export};
use crate::machine::{Error, Machine, NEXT, ReadSet};
use crate::value::Kind;

const HAS_PROCESSES: &str = "the program was compiled from processes";

#[doc(hidden)]
impl Evaluator {
    /// Empties the list of [`successors`](Self::successors).
    #[inline]
    pub fn clear_successors(&mut self) {
        self.found.list.clear();
        self.found.changes.clear();
        self.found.writes.clear();
    }

    /// Adds the steps of `process` to the successors. Returns the index of its section, or `None` if it has ended.
    ///
    /// # Errors
    /// Fails if the section does. The steps that were found before are added.
    #[inline]
    pub fn run_process(&mut self, process: usize) -> Result<Option<usize>, Error> {
        let code = self.program.processes.as_ref().expect(HAS_PROCESSES);
        let m = &mut self.machine;

        // A variable keeps its value unless a statement assigns it.
        if !m.state.is_complete() || !m.state.trail.is_empty() {
            m.state.rewind();
            m.state.complete();
        }
        m.state.reads = ReadSet::EMPTY;
        m.memo.pending.clear();

        m.is_strict = true;
        let section = m.enter(|m| {
            m.tick()?;
            let Some((section, start)) = code.schedule(m, process)? else {
                return Ok(None);
            };
            code.explore(m, process, start)?;
            Ok(Some(section))
        });
        m.is_strict = false;
        m.pause_at = u64::MAX;

        if !m.memo.pending.is_empty() {
            let words = std::mem::take(&mut m.memo.pending);
            m.enter(|m| self.found.decode(m, &words, &self.program.labels))?;
            m.memo.pending = words;
        }
        section
    }

    /// Returns the components on which the result of the latest [`run_process`](Self::run_process) may depend. They
    /// include those that it changes.
    pub fn accessed_components(&self) -> Vec<u16> {
        let state = &self.machine.state;
        let reads = state.reads.on_side(NEXT);
        let slots = state.layout.slots.iter().enumerate();
        let accessed = slots.filter(|(_, slot)| reads.contains(2 * **slot as usize + NEXT));
        accessed.map(|(component, _)| component as u16).collect()
    }

    /// Returns the index of the current section of `process`, or `None` if it has ended.
    pub fn section(&mut self, process: usize) -> Option<usize> {
        let code = self.program.processes.as_ref().expect(HAS_PROCESSES);
        let (section, _) = self.machine.enter(|m| code.schedule(m, process)).ok()??;
        Some(section)
    }

    /// Returns the component that holds the label of `process`, and its id in each section. Returns `None` if the label
    /// shares a component with others.
    pub fn counter(&mut self, process: usize) -> Option<(usize, Vec<u32>)> {
        self.machine.state.reads = ReadSet::EMPTY;
        self.section(process);
        let [component] = self.accessed_components()[..] else {
            return None;
        };

        let m = &mut self.machine;
        let slot = m.state.layout.slots[usize::from(component)] as usize;
        if m.state.values[2 * slot].kind() != Kind::String {
            return None;
        }

        let code = self.program.processes.as_ref().expect(HAS_PROCESSES);
        let ids = code
            .labels(process)
            .into_iter()
            .map(|label| export(m, label).ok());
        Some((component.into(), ids.collect::<Option<_>>()?))
    }

    /// Evaluates [`Processes::idle`](crate::processes::Processes::idle) in the current state.
    ///
    /// # Errors
    /// Fails if the predicate cannot be evaluated.
    #[inline]
    pub fn may_idle(&mut self) -> Result<bool, Error> {
        let code = self.program.processes.as_ref().expect(HAS_PROCESSES);
        code.idle.map_or(Ok(false), |idle| self.holds(idle))
    }

    /// Returns the vector of the state in which the variables have these values.
    ///
    /// # Errors
    /// Fails if a value cannot be part of a state.
    pub fn encode(&mut self, values: &[Value]) -> Result<Vec<u32>, Error> {
        self.machine.enter(|m| {
            m.write_variables(values)?;
            let layout = m.state.layout.clone();
            let id = |slot: &u32| export(m, m.state.values[2 * *slot as usize + NEXT]);
            layout.slots.iter().map(id).collect()
        })
    }

    /// Returns the current value of a variable or of one of its entries, as
    /// [`displayed_variables`](Self::displayed_variables) does. Returns `None` if there is no such entry.
    ///
    /// The outer `tuple_depth` levels of tuples are never shortened.
    pub fn displayed_entry(
        &mut self,
        variable: usize,
        key: Option<&Value>,
        tuple_depth: usize,
    ) -> Option<Value> {
        let read = |m: &mut Machine| {
            let mut value = m.variable(variable)?;
            if let Some(key) = key {
                let key = m.store.intern_value(key);
                value = m.apply(value, key)?;
            }
            m.resolve(value)
        };
        let value = self.machine.enter(read).ok()?;
        let store = &mut self.machine.store;
        Some(self.displayed.display_tuple(store, value, tuple_depth))
    }
}
