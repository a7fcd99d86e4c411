//! [`Ground`], a growing quantifier-free query and its SMT-LIB commands.
//!
//! A quantifier is a Boolean constant here. That only weakens the query, as the solver may give it either value.

use foldhash::{HashMap, HashSet};

use super::circuit::{Circuit, GateId, HeadId, Heads, Operation, Value};
use super::library::Library;
use crate::smt::print::{call, interpreted, sort_name};
use crate::smt::{Formula, Op, Range, Sort};

/// The terms and assertions in one scope of a solver. Gate `n` has the name `tn`.
#[derive(Default)]
pub(super) struct Ground {
    pub(super) circuit: Circuit,
    /// For each quantifier that may be false, its body at a Skolem witness.
    pub(super) witnesses: HashMap<GateId, GateId>,
    /// The commands that have not been sent yet.
    pub(super) commands: String,
    /// The gates whose values determine all others.
    observed: Vec<GateId>,
    sorts: HashSet<Sort>,
    functions: HashSet<HeadId>,
    polarities: HashSet<(GateId, bool)>,
}

/// Returns the name of a gate. A negation has no definition, which keeps the commands short.
fn name(circuit: &Circuit, id: GateId) -> String {
    let gate = &circuit.gates[id];
    if gate.operation == Operation::Not {
        format!("(not t{})", gate.operands[0])
    } else {
        format!("t{id}")
    }
}

impl Ground {
    /// Returns the gate for the closed `term`, which is declared if it is new.
    pub(super) fn term(&mut self, term: Formula, heads: &mut Heads) -> GateId {
        let start = self.circuit.gates.len();
        let root = self.circuit.add(term, heads);
        let added = start..self.circuit.gates.len();

        added.clone().for_each(|id| self.declare(id));
        added.for_each(|id| self.restrict(id, heads));
        root
    }

    fn declare(&mut self, id: GateId) {
        let gate = &self.circuit.gates[id];
        if gate.operation == Operation::Not {
            return;
        }

        let sort = sort_name(gate.sort);
        if gate.sort >= Sort::Str && self.sorts.insert(gate.sort) {
            self.commands +=
                &format!("(declare-sort {sort} 0)(declare-fun code{sort} ({sort}) Int)");
        }

        let names = gate.operands.iter().map(|id| name(&self.circuit, *id));
        let operands: Vec<_> = names.collect();
        let body = match (
            &gate.operation,
            interpreted(&gate.formula.node().op, &operands),
        ) {
            (Operation::Lookup(head), _) => {
                if self.functions.insert(*head) {
                    let sorts = gate.operands.iter().map(|id| self.circuit.gates[*id].sort);
                    let sorts: Vec<_> = sorts.map(sort_name).collect();
                    self.commands += &format!("(declare-fun f{head} ({}) {sort})", sorts.join(" "));
                }
                self.observed.push(id);
                call(&format!("f{head}"), &operands)
            }
            (Operation::Constant(code), None) => {
                // Different codes make the literals distinct.
                self.commands += &format!(
                    "(declare-const l{code} {sort})(assert (= (code{sort} l{code}) {code}))"
                );
                self.observed.push(id);
                format!("l{code}")
            }
            (_, Some(body)) => body,
            (_, None) => unreachable!("a ground term has no variable"),
        };
        self.commands += &format!("(define-fun t{id} () {sort} {body})\n");
    }

    /// Asserts the range of a function at one call.
    fn restrict(&mut self, id: GateId, heads: &mut Heads) {
        let Some(symbol) = self.circuit.gates[id].formula.symbol() else {
            return;
        };
        let fact = match &symbol.range {
            Range::Any => return,
            Range::Natural => format!("(<= 0 t{id})"),
            Range::Strings(strings) => {
                let mut cases = vec!["false".to_owned()];
                for text in strings {
                    let literal = self.term(Formula::text(text, Sort::Str), heads);
                    cases.push(format!("(= t{id} t{literal})"));
                }
                call("or", &cases)
            }
        };
        self.commands += &format!("(assert {fact})");
    }

    /// Asserts `formula` under the assumption `an` for the number `n`, and returns its gate.
    pub(super) fn assert(
        &mut self,
        formula: Formula,
        number: usize,
        library: &mut Library,
    ) -> GateId {
        let root = self.term(formula, &mut library.heads);
        let body = name(&self.circuit, root);
        self.commands += &format!("(declare-const a{number} Bool)(assert (=> a{number} {body}))\n");
        self.add_witnesses(root, true, library);
        root
    }

    /// Gives a witness to each quantifier whose falsity can make the gate `id` have the value `is_positive`.
    fn add_witnesses(&mut self, id: GateId, is_positive: bool, library: &mut Library) {
        let formula = self.circuit.gates[id].formula;
        let node = formula.node();
        if node.height == 0 || !self.polarities.insert((id, is_positive)) {
            return;
        }

        if node.op == Op::ForAll && !is_positive {
            let body = self.term(library.at_witness(formula), &mut library.heads);
            self.commands += &format!("(assert (=> {} t{id}))", name(&self.circuit, body));
            self.witnesses.insert(id, body);
            self.add_witnesses(body, false, library);
        }
        for operand in self.circuit.gates[id].operands.clone() {
            if node.op != Op::Not {
                self.add_witnesses(operand, is_positive, library);
            }
            if node.op != Op::And {
                self.add_witnesses(operand, !is_positive, library);
            }
        }
    }

    /// Returns the command whose output [`values`](Self::values) reads.
    pub(super) fn model_request(&self) -> String {
        let names: String = self.observed.iter().map(|id| format!("t{id} ")).collect();
        format!("(get-value ({names}true))")
    }

    /// Returns the value of each gate, or `None` if the solver's `output` is incomplete.
    pub(super) fn values(&self, output: &str) -> Option<Vec<Value>> {
        let gates = &self.circuit.gates;
        let mut words = output
            .split(|c: char| matches!(c, '(' | ')') || c.is_ascii_whitespace())
            .filter(|word| !word.is_empty());

        let mut values = vec![0; gates.len()];
        let mut elements = Vec::new();
        let mut numbers = HashMap::default();
        for &id in &self.observed {
            match (gates[id].sort, words.nth(1)?) {
                (Sort::Bool, word) => values[id] = (word == "true").into(),
                (Sort::Int, "-") => values[id] = -words.next()?.parse::<Value>().ok()?,
                (Sort::Int, word) => values[id] = word.parse().ok()?,
                (Sort::Str | Sort::Model | Sort::Handle(_), word) => {
                    if let Operation::Constant(code) = gates[id].operation {
                        numbers.insert(word, code);
                    }
                    elements.push((id, word));
                }
            }
        }

        // An element that is no literal gets a negative number.
        for (id, word) in elements {
            values[id] = *numbers.entry(word).or_insert(-1 - id as Value);
        }

        let mut operands = Vec::new();
        for (id, gate) in gates.iter().enumerate() {
            operands.clear();
            operands.extend(gate.operands.iter().map(|operand| values[*operand]));
            values[id] = gate.operation.apply(&operands).unwrap_or(values[id]);
        }
        Some(values)
    }
}
