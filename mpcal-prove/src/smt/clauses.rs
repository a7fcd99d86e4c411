//! Rewrites that help a solver to instantiate quantifiers: splitting, Skolemization and shifted copies.

use foldhash::{HashMap, HashSet};

use super::{Formula, Op, Sort};

/// The number of clauses after which the rest of a formula stays in one piece.
const MAX_CLAUSES: usize = 400;
/// The largest number of shifted copies of one quantifier.
const MAX_SHIFTS: usize = 3;
/// The largest nesting depth of the quantifiers that get shifted copies.
const MAX_SHIFTED_HEIGHT: usize = 3;

/// Splits `formula` into clauses whose conjunction is equivalent to it. Each has its universal quantifiers in front.
pub(crate) fn split(formula: Formula) -> Vec<Formula> {
    let mut clauses = Vec::new();
    split_under(true.into(), formula, &mut clauses);

    let close = |clause: Formula| {
        let clause = !open_premises(!clause);
        let mut opened = clause.node().variables.clone();
        opened.retain(|variable| !formula.mentions(*variable));
        clause.for_all(&opened)
    };
    clauses
        .into_iter()
        .map(close)
        .filter(|clause| !clause.is_true())
        .collect()
}

fn split_under(premise: Formula, conclusion: Formula, clauses: &mut Vec<Formula>) {
    let node = conclusion.node();
    if clauses.len() >= MAX_CLAUSES {
        clauses.push(premise.implies(conclusion));
    } else if let Some((body, _)) = conclusion.open() {
        split_under(premise, body, clauses);
    } else if node.op == Op::And {
        for conjunct in &node.operands {
            split_under(premise, *conjunct, clauses);
        }
    } else if node.op == Op::Equal && node.height > 0 && node.operands[0].sort() == Sort::Bool {
        split_under(premise & node.operands[0], node.operands[1], clauses);
        split_under(premise & node.operands[1], node.operands[0], clauses);
    } else if let [others @ .., previous, last] = &(!conclusion).conjuncts()[..] {
        let premise = premise & Formula::all(others.iter().copied()) & *previous;
        split_under(premise, !*last, clauses);
    } else {
        clauses.push(premise.implies(conclusion));
    }
}

/// Opens the existential quantifiers among the conjuncts of `violation`.
///
/// One inside a disjunction stays, or a solver would need a term for its variable even to use the other cases.
fn open_premises(violation: Formula) -> Formula {
    Formula::all(
        violation
            .conjuncts()
            .into_iter()
            .map(|premise| match (!premise).open() {
                Some((body, _)) => open_premises(!body),
                None => premise,
            }),
    )
}

/// Removes the leading quantifiers of `clause`. Their variables come from `pool`, which grows as needed.
///
/// Clauses that are denied together then share their witnesses, and a solver splits cases on them only once.
pub(crate) fn open_with(clause: Formula, pool: &mut Vec<Formula>) -> Formula {
    let mut bound = Vec::new();
    let mut values = Vec::new();
    let mut body = clause;

    while body.node().op == Op::ForAll {
        let variable = body.node().operands[0];
        let unused = pool
            .iter()
            .find(|candidate| candidate.sort() == variable.sort() && !values.contains(*candidate));
        let value = unused
            .copied()
            .unwrap_or_else(|| Formula::fresh(variable.sort()));
        if !pool.contains(&value) {
            pool.push(value);
        }

        bound.push(variable);
        values.push(value);
        body = body.node().operands[1];
    }
    body.replace(&bound, &values)
}

/// Replaces the existential quantifiers outside all universal ones by fresh variables, which preserves satisfiability.
pub(crate) fn skolemize(formula: Formula) -> Formula {
    skolemize_at(formula, true, &mut HashMap::default())
}

fn skolemize_at(
    formula: Formula,
    is_positive: bool,
    memo: &mut HashMap<(Formula, bool), Formula>,
) -> Formula {
    let node = formula.node();
    if node.height == 0 {
        return formula;
    }
    if let Some(known) = memo.get(&(formula, is_positive)) {
        return *known;
    }

    let result = if let Some(inner) = formula.negated() {
        !skolemize_at(inner, !is_positive, memo)
    } else if node.op == Op::And {
        formula.map_operands(|conjunct| skolemize_at(conjunct, is_positive, memo))
    } else if let Some((body, _)) = (!is_positive).then(|| formula.open()).flatten() {
        skolemize_at(body, is_positive, memo)
    } else {
        formula
    };
    memo.insert((formula, is_positive), result);
    result
}

/// Returns an equivalent formula in which `\A i : P(f(i + c))` also appears as `\A j : P(f(j))`.
///
/// Solvers instantiate quantifiers by matching terms, and cannot match `i + c`. Such indices come from `Tail`, `SubSeq`
/// and concatenation.
pub(crate) fn with_shifts(formula: Formula) -> Formula {
    shift_at(formula, true, &mut HashMap::default())
}

fn shift_at(
    formula: Formula,
    is_positive: bool,
    memo: &mut HashMap<(Formula, bool), Formula>,
) -> Formula {
    let node = formula.node();
    if node.height == 0 {
        return formula;
    }
    if let Some(known) = memo.get(&(formula, is_positive)) {
        return *known;
    }

    let (body, variables) = formula.open_all();

    let result = if let Some(inner) = formula.negated() {
        !shift_at(inner, !is_positive, memo)
    } else if variables.is_empty() {
        formula.map_operands(|operand| shift_at(operand, is_positive || node.op != Op::And, memo))
    } else {
        let mut copies = vec![shift_at(body, is_positive, memo)];
        if is_positive && body.node().height < MAX_SHIFTED_HEIGHT {
            add_shifted_copies(&mut copies, &variables);
        }
        Formula::all(copies.into_iter().map(|copy| copy.for_all(&variables)))
    };
    memo.insert((formula, is_positive), result);
    result
}

fn add_shifted_copies(copies: &mut Vec<Formula>, variables: &[Formula]) {
    for &variable in variables
        .iter()
        .filter(|variable| variable.sort() == Sort::Int)
    {
        for copy in copies.clone().into_iter().take(MAX_SHIFTS) {
            let shifts = offsets(copy, variable).into_iter().take(MAX_SHIFTS);
            copies.extend(shifts.map(|offset| copy.replace(&[variable], &[variable - offset])));
        }
    }
}

/// Returns each `c` for which `variable + c` is an argument of a function in `body`.
pub(super) fn offsets(body: Formula, variable: Formula) -> Vec<Formula> {
    let mut offsets = Vec::new();
    body.walk(&mut HashSet::default(), &mut |term| {
        if term.symbol().is_none() || !term.mentions(variable) {
            return;
        }

        for &argument in &term.node().operands {
            if matches!(argument.node().op, Op::Sum(..)) {
                let offset = argument - variable;
                if !offset.mentions(variable)
                    && offset.bound_variables().is_empty()
                    && !offsets.contains(&offset)
                {
                    offsets.push(offset);
                }
            }
        }
    });
    offsets
}
