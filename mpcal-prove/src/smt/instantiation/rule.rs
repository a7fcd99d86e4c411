//! [`Rule`], a quantified clause with the places from which its variables take their values.

use std::cmp::Reverse;

use super::circuit::{Circuit, GateId, HeadId, Heads, Operation};
use crate::smt::{Formula, Op, Sort};

/// A call whose argument at `position` is a variable plus `offset`.
#[derive(PartialEq, Eq)]
pub(super) struct Trigger {
    pub(super) call: GateId,
    pub(super) head: HeadId,
    pub(super) position: usize,
    pub(super) offset: Option<GateId>,
}

/// A term that a variable is compared with.
#[derive(PartialEq, Eq)]
pub(super) struct Limit {
    pub(super) term: GateId,
    pub(super) is_equation: bool,
}

pub(super) struct Rule {
    /// The clause without its leading quantifiers, whose variables are those of `circuit`.
    pub(super) body: Formula,
    pub(super) circuit: Circuit,
    /// The conjuncts of the body's negation, by their level.
    pub(super) violations: Vec<Vec<GateId>>,
    /// The triggers of each variable. Those that determine the most variables come first.
    pub(super) triggers: Vec<Vec<Trigger>>,
    pub(super) limits: Vec<Vec<Limit>>,
}

/// Returns the terms that the conditionals in `term` select among.
fn branches(term: Formula, found: &mut Vec<Formula>) {
    if found.contains(&term) {
        return;
    }
    found.push(term);

    let node = term.node();
    if node.op == Op::If {
        branches(node.operands[1], found);
        branches(node.operands[2], found);
    }
}

/// Returns the value of `variable` at which two terms are equal, and `true` if `left` grows with it.
fn solve(left: Formula, right: Formula, variable: Formula) -> Option<(Formula, bool)> {
    let solutions = if left.sort() == Sort::Int && variable.sort() == Sort::Int {
        [Some(variable + right - left), Some(variable + left - right)]
    } else {
        [
            (left == variable).then_some(right),
            (right == variable).then_some(left),
        ]
    };
    solutions
        .into_iter()
        .zip([true, false])
        .find_map(|(solution, is_left)| {
            Some((solution.filter(|term| !term.mentions(variable))?, is_left))
        })
}

impl Rule {
    pub(super) fn new(clause: Formula, heads: &mut Heads) -> Self {
        let (body, variables) = clause.open_all();
        let count = variables.len();
        let mut rule = Self {
            body,
            circuit: Circuit::new(variables),
            violations: vec![Vec::new(); count + 1],
            triggers: Vec::new(),
            limits: Vec::new(),
        };
        for conjunct in (!body).conjuncts() {
            let id = rule.circuit.add(conjunct, heads);
            rule.violations[rule.circuit.gates[id].level].push(id);
        }

        let gate_count = rule.circuit.gates.len();
        for index in 0..count {
            rule.triggers.push(Vec::new());
            rule.limits.push(Vec::new());
            for id in 0..gate_count {
                if rule.circuit.gates[id]
                    .formula
                    .mentions(rule.circuit.variables[index])
                {
                    rule.add_triggers(index, id, heads);
                    rule.add_limit(index, id, heads);
                }
            }

            let gates = &rule.circuit.gates;
            rule.triggers[index].sort_by_key(|trigger| Reverse(gates[trigger.call].operands.len()));
            if rule.circuit.variables[index].sort() == Sort::Bool {
                for truth in [false, true] {
                    let term = rule.circuit.add(truth.into(), heads);
                    rule.limits[index].push(Limit {
                        term,
                        is_equation: true,
                    });
                }
            }
        }
        rule
    }

    /// Returns the gate for `term` if it needs only the variables before `index`.
    fn earlier(&mut self, term: Formula, index: usize, heads: &mut Heads) -> Option<GateId> {
        let id = self.circuit.add(term, heads);
        (self.circuit.gates[id].level <= index).then_some(id)
    }

    fn add_triggers(&mut self, index: usize, call: GateId, heads: &mut Heads) {
        let Operation::Lookup(head) = self.circuit.gates[call].operation else {
            return;
        };
        let variable = self.circuit.variables[index];
        let node = self.circuit.gates[call].formula.node();

        for (position, argument) in node.operands.iter().enumerate() {
            let mut terms = Vec::new();
            branches(*argument, &mut terms);
            for term in terms {
                let node = term.node();
                let is_shifted =
                    matches!(node.op, Op::Sum(..)) && node.operands.contains(&variable);
                let offset = is_shifted
                    .then(|| self.earlier(term - variable, index, heads))
                    .flatten();
                if term == variable || offset.is_some() {
                    self.triggers[index].push(Trigger {
                        call,
                        head,
                        position,
                        offset,
                    });
                }
            }
        }
    }

    fn add_limit(&mut self, index: usize, id: GateId, heads: &mut Heads) -> Option<()> {
        let comparison = self.circuit.gates[id].formula;
        let node = comparison.node();
        let (Op::Equal | Op::AtMost, &[left, right]) = (&node.op, &node.operands[..]) else {
            return None;
        };
        let (mut solution, is_left) = solve(left, right, self.circuit.variables[index])?;

        // A strict bound is the negation of `<=`, so its extreme value is the next integer.
        let is_equation = node.op == Op::Equal;
        if !is_equation && (!self.body).conjuncts().contains(&!comparison) {
            solution = solution.plus(if is_left { 1 } else { -1 });
        }

        let term = self.earlier(solution, index, heads)?;
        let limit = Limit { term, is_equation };
        if !self.limits[index].contains(&limit) {
            self.limits[index].push(limit);
        }
        Some(())
    }
}
