//! Eager instantiation of the quantifiers over constant sets, such as the nodes.
//!
//! Most proofs need a lemma only for the nodes that the step and the goal name. A solver often misses those instances,
//! because node ids and the indices of sequences are all integers to it.

use foldhash::{HashMap, HashSet};

use super::{Formula, Op, Sort};

/// The largest number of instances of a subformula.
const MAX_INSTANCES: usize = 130;

/// A rewrite that weakens formulas, so it preserves their satisfiability.
pub(crate) struct Grounder {
    witnesses: Vec<Formula>,
    results: HashMap<(Formula, bool), Formula>,
}

/// Returns the free variables of `formula`, without those that are bounded by the length of a sequence.
pub(super) fn witnesses(formula: Formula) -> Vec<Formula> {
    let mut indices = HashSet::default();
    formula.walk(&mut HashSet::default(), &mut |term| {
        let node = term.node();
        if node.op == Op::AtMost && !node.is_rigid && node.operands[1].node().is_natural {
            indices.insert(node.operands[0]);
        }
    });

    let mut variables = formula.node().variables.clone();
    variables.retain(|variable| variable.sort() != Sort::Bool && !indices.contains(variable));
    variables
}

/// Returns `true` if a premise of `body` confines `variable` to a constant set.
fn has_constant_range(body: Formula, variable: Formula) -> bool {
    (!body).conjuncts().into_iter().any(|premise| {
        let node = premise.node();
        let is_lower_bound = node.op == Op::AtMost && node.operands[1] == variable;
        node.is_rigid && node.variables == [variable] && node.height == 0 && !is_lower_bound
    })
}

impl Grounder {
    /// Returns a rewrite that instantiates quantifiers with the variables of `goal`.
    pub(crate) fn new(goal: Formula) -> Self {
        Self {
            witnesses: witnesses(goal),
            results: HashMap::default(),
        }
    }

    pub(crate) fn apply(&mut self, formula: Formula) -> Formula {
        self.rewrite(formula, true, 1)
    }

    /// Returns a weaker formula if `is_positive` is `true`, and otherwise a stronger one.
    fn rewrite(&mut self, formula: Formula, is_positive: bool, copy_count: usize) -> Formula {
        let node = formula.node();
        if node.height == 0 {
            return formula;
        }
        if let Some(known) = self.results.get(&(formula, is_positive)) {
            return *known;
        }

        let result = if let Some(inner) = formula.negated() {
            !self.rewrite(inner, !is_positive, copy_count)
        } else if node.op == Op::And {
            formula.map_operands(|operand| self.rewrite(operand, is_positive, copy_count))
        } else if node.op == Op::ForAll && is_positive {
            self.instantiate(formula, copy_count)
        } else {
            formula
        };
        self.results.insert((formula, is_positive), result);
        result
    }

    fn instantiate(&mut self, formula: Formula, copy_count: usize) -> Formula {
        let (body, variables) = formula.open_all();

        // Only the witnesses of an inner quantifier cause ever more instances.
        if body.node().height == 0 {
            return formula;
        }

        let mut instances = vec![body];
        for &variable in variables.iter().filter(|variable| {
            !matches!(variable.sort(), Sort::Handle(_)) && has_constant_range(body, **variable)
        }) {
            let values: Vec<_> = self
                .witnesses
                .iter()
                .filter(|witness| witness.sort() == variable.sort())
                .collect();
            if (1..=MAX_INSTANCES).contains(&(copy_count * instances.len() * values.len())) {
                instances = instances
                    .iter()
                    .flat_map(|instance| {
                        values
                            .iter()
                            .map(move |value| instance.replace(&[variable], &[**value]))
                    })
                    .collect();
            }
        }

        let copy_count = copy_count * instances.len();
        let instances = instances
            .into_iter()
            .map(|instance| self.rewrite(instance, true, copy_count).for_all(&variables));
        Formula::all(instances)
    }
}
