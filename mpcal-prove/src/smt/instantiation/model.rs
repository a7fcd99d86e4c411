//! [`Model`], the part of a solver's model that justifies the assertions.

use foldhash::{HashMap, HashSet};

use super::circuit::{GateId, HeadId, Operation, Value};
use super::ground::Ground;
use crate::smt::{Formula, Op, Range, Sort};

/// The number of instantiations that separate a term from the goal.
pub(super) type Generation = u32;

/// One point of a function.
pub(super) struct Entry {
    pub(super) arguments: Vec<Value>,
    pub(super) value: Value,
    /// The call of the lowest generation at this point.
    pub(super) gate: GateId,
    pub(super) generation: Generation,
}

/// A partial interpretation of the functions, at the calls that are relevant.
pub(super) struct Model {
    pub(super) values: Vec<Value>,
    /// The generation of each gate that is relevant.
    pub(super) generations: Vec<Option<Generation>>,
    /// The relevant lookups, one for each entry.
    pub(super) lookups: Vec<(GateId, Formula, Generation)>,
    /// The relevant choices of the step and Skolem witnesses.
    pub(super) constants: Vec<(GateId, Sort, Generation)>,
    /// The arguments of all entries.
    pub(super) points: HashSet<Vec<Value>>,
    tables: HashMap<HeadId, Vec<Entry>>,
}

impl Model {
    pub(super) fn new(values: Vec<Value>) -> Self {
        Self {
            generations: vec![None; values.len()],
            values,
            lookups: Vec::new(),
            constants: Vec::new(),
            points: HashSet::default(),
            tables: HashMap::default(),
        }
    }

    pub(super) fn table(&self, head: HeadId) -> &[Entry] {
        self.tables.get(&head).map_or(&[], Vec::as_slice)
    }

    /// Marks a gate as relevant, with as few of its operands as determine its value.
    pub(super) fn justify(&mut self, ground: &Ground, id: GateId, generation: Generation) {
        self.mark(ground, id, generation, false);
    }

    /// Justifies a gate, which is `is_nested` if it is part of an argument of a choice.
    fn mark(&mut self, ground: &Ground, id: GateId, inherited: Generation, is_nested: bool) {
        if self.generations[id].is_some() {
            return;
        }

        // The definitions inside a choice serve to show that it exists, which few goals are about.
        let gate = &ground.circuit.gates[id];
        let definition = gate
            .formula
            .symbol()
            .filter(|symbol| symbol.definition.is_some());
        let generation = inherited + 2 * Generation::from(is_nested && definition.is_some());
        let is_choice = definition.is_some_and(|symbol| symbol.range != Range::Natural);
        self.generations[id] = Some(generation);

        let is_false = |id: &GateId| self.values[*id] == 0;
        let mut reasons = gate.operands.clone();
        if gate.operation == Operation::And && is_false(&id) {
            let is_new = |id: &GateId| self.generations[*id].is_none();
            reasons = Vec::from_iter(reasons.into_iter().filter(is_false).min_by_key(is_new));
        } else if gate.operation == Operation::If {
            reasons.remove(if is_false(&reasons[0]) { 1 } else { 2 });
        } else if is_false(&id) {
            reasons.extend(ground.witnesses.get(&id));
        }
        for reason in reasons {
            self.mark(ground, reason, inherited, is_nested || is_choice);
        }

        let Operation::Lookup(head) = gate.operation else {
            return;
        };
        if matches!(gate.formula.node().op, Op::Free(_)) {
            self.constants.push((id, gate.sort, generation));
        }

        let arguments: Vec<_> = gate.operands.iter().map(|id| self.values[*id]).collect();
        let table = self.tables.entry(head).or_default();
        if table.iter().all(|entry| entry.arguments != arguments) {
            self.points.insert(arguments.clone());
            table.push(Entry {
                arguments,
                value: self.values[id],
                gate: id,
                generation,
            });
            self.lookups.push((id, gate.formula, generation));
        }
    }
}
