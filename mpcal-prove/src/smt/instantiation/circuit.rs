//! [`Circuit`], formulas as a flat list of gates, which is quick to evaluate.
//!
//! Values only guide the choice of instances, so arithmetic may wrap around.

use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use crate::smt::print::signature;
use crate::smt::{Formula, Op, Sort, Symbol};

/// An integer, a truth value as 0 or 1, or the number of an element of another sort.
pub(super) type Value = i64;

/// The position of a gate in its circuit.
pub(super) type GateId = usize;

/// The number of a function, or of a term that is treated as a constant.
pub(super) type HeadId = usize;

#[derive(PartialEq, Eq, Hash)]
enum Head {
    Function(Rc<Symbol>, Vec<Sort>),
    Atom(Formula),
    Nonlinear(Op),
}

/// Returns `true` for a product or quotient of unknowns. It stays uninterpreted, or a solver would often find no model.
fn is_nonlinear(term: Formula) -> bool {
    let node = term.node();
    let is_division = matches!(node.op, Op::Divide | Op::Modulo);
    node.op == Op::Multiply
        || (is_division && node.operands[1].as_int().is_none_or(|divisor| divisor == 0))
}

/// The numbering of heads, which all circuits share.
#[derive(Default)]
pub(super) struct Heads(HashMap<Head, HeadId>);

impl Heads {
    fn id(&mut self, term: Formula) -> HeadId {
        let head = match term.symbol() {
            Some(symbol) => Head::Function(symbol, signature(term)),
            None if is_nonlinear(term) => Head::Nonlinear(term.node().op.clone()),
            None => Head::Atom(term),
        };
        let next = self.0.len();
        *self.0.entry(head).or_insert(next)
    }
}

#[derive(PartialEq, Eq)]
pub(super) enum Operation {
    Constant(Value),
    /// The circuit's variable with this index.
    Variable(usize),
    /// A function call, a free constant or a closed quantifier, whose value comes from a model.
    Lookup(HeadId),
    /// A quantifier that depends on a variable. An innermost one may have a function and an argument position at which
    /// to look for a counterexample.
    Quantifier(Option<(HeadId, usize)>),
    /// The variable of a quantifier.
    Bound,
    Not,
    And,
    If,
    Equal,
    AtMost,
    Sum(Vec<Value>, Value),
    Divide,
    Modulo,
    Natural,
}

impl Operation {
    /// Returns the result for known operands, or `None` if they do not determine it.
    pub(super) fn apply(&self, operands: &[Value]) -> Option<Value> {
        Some(match self {
            Self::Variable(_) | Self::Lookup(_) | Self::Quantifier(_) | Self::Bound => return None,
            Self::Constant(value) => *value,
            Self::Not => (operands[0] == 0).into(),
            Self::And => (!operands.contains(&0)).into(),
            Self::If => operands[if operands[0] == 0 { 2 } else { 1 }],
            Self::Equal => (operands[0] == operands[1]).into(),
            Self::AtMost => (operands[0] <= operands[1]).into(),
            Self::Sum(factors, constant) => {
                let summands = factors.iter().zip(operands);
                summands.fold(*constant, |sum, (factor, operand)| {
                    sum.wrapping_add(factor.wrapping_mul(*operand))
                })
            }
            Self::Divide => operands[0].checked_div_euclid(operands[1])?,
            Self::Modulo => operands[0].checked_rem_euclid(operands[1])?,
            Self::Natural => operands[0].max(0),
        })
    }
}

/// Returns the first function that takes the variable of an innermost quantifier, and the position of that argument.
fn first_use(quantifier: Formula, heads: &mut Heads) -> Option<(HeadId, usize)> {
    let [variable, body] = quantifier.node().operands[..] else {
        return None;
    };

    let mut found = None;
    if body.node().height == 0 {
        body.walk(&mut HashSet::default(), &mut |term| {
            let position = term
                .node()
                .operands
                .iter()
                .position(|operand| *operand == variable);
            found = found.or_else(|| {
                term.symbol()
                    .and(position)
                    .map(|position| (heads.id(term), position))
            });
        });
    }
    found
}

pub(super) struct Gate {
    pub(super) formula: Formula,
    pub(super) operation: Operation,
    pub(super) operands: Vec<GateId>,
    pub(super) sort: Sort,
    /// The number of leading variables that the gate needs. It exceeds their count inside a quantifier.
    pub(super) level: usize,
}

/// A list of gates, each after its operands.
#[derive(Default)]
pub(super) struct Circuit {
    pub(super) gates: Vec<Gate>,
    pub(super) variables: Vec<Formula>,
    positions: HashMap<Formula, GateId>,
}

impl Circuit {
    pub(super) fn new(variables: Vec<Formula>) -> Self {
        Self {
            variables,
            ..Self::default()
        }
    }

    fn level(&self, variable: Formula) -> usize {
        match self.variables.iter().position(|known| *known == variable) {
            Some(index) => index + 1,
            None if matches!(variable.node().op, Op::Bound(_)) => self.variables.len() + 1,
            None => 0,
        }
    }

    /// Returns the gate for `formula`, after adding it and its subterms if they are new.
    pub(super) fn add(&mut self, formula: Formula, heads: &mut Heads) -> GateId {
        if let Some(known) = self.positions.get(&formula) {
            return *known;
        }

        let node = formula.node();
        let levels = node.variables.iter().map(|variable| self.level(*variable));
        let level = levels.max().unwrap_or(0);
        let operation = match &node.op {
            Op::Bool(truth) => Operation::Constant((*truth).into()),
            Op::Text(_) => Operation::Constant(heads.id(formula) as Value),
            Op::Free(_) if level > 0 => Operation::Variable(level - 1),
            Op::ForAll if level > 0 => Operation::Quantifier(first_use(formula, heads)),
            Op::Bound(_) => Operation::Bound,
            Op::Free(_) | Op::Parameter(_) | Op::Apply(_) | Op::ForAll | Op::Multiply => {
                Operation::Lookup(heads.id(formula))
            }
            Op::Not => Operation::Not,
            Op::And => Operation::And,
            Op::If => Operation::If,
            Op::Equal => Operation::Equal,
            Op::AtMost => Operation::AtMost,
            Op::Sum(factors, constant) => Operation::Sum(
                factors.iter().map(|factor| *factor as Value).collect(),
                *constant as Value,
            ),
            Op::Divide | Op::Modulo if is_nonlinear(formula) => {
                Operation::Lookup(heads.id(formula))
            }
            Op::Divide => Operation::Divide,
            Op::Modulo => Operation::Modulo,
            Op::Natural => Operation::Natural,
        };

        let is_closed_quantifier = node.op == Op::ForAll && level == 0;
        let subterms = node.operands.iter().filter(|_| !is_closed_quantifier);
        let operands = subterms.map(|term| self.add(*term, heads)).collect();

        let id = self.gates.len();
        self.positions.insert(formula, id);
        self.gates.push(Gate {
            formula,
            operation,
            operands,
            sort: node.sort,
            level,
        });
        id
    }
}
