//! SMT-LIB text. Shared subterms are named, and no text of the user's reaches the solver except as letters and digits.

mod series;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use foldhash::{HashMap, HashSet};

pub(crate) use self::series::Series;
use super::{Formula, Op, Range, Sort, Symbol};

/// The definition of [`Op::Natural`].
pub(crate) const NATURAL: &str = "(define-fun natural ((n Int)) Int (ite (<= 0 n) n 0))";

/// The contents of one satisfiability query.
#[derive(Default)]
pub(crate) struct Script<'a> {
    pub(crate) assertions: &'a [Formula],
    /// Further assertions. The unsatisfiable core lists them as `h0`, `h1` and so on.
    pub(crate) tracked: &'a [Formula],
    /// The terms whose values are printed, as `o0`, `o1` and so on.
    pub(crate) observed: &'a [Formula],
}

impl Script<'_> {
    pub(crate) fn text(&self) -> String {
        let mut printer = Printer::default();
        printer.introduce(self, &mut HashSet::default());

        for (index, formula) in self.tracked.iter().enumerate() {
            let text = printer.term(*formula, &HashMap::default());
            printer
                .lines
                .push(format!("(assert (! {text} :named h{index}))"));
        }
        for formula in self.assertions.iter().filter(|formula| !formula.is_true()) {
            let text = printer.term(*formula, &HashMap::default());
            printer.lines.push(format!("(assert {text})"));
        }
        for (index, term) in self.observed.iter().enumerate() {
            let text = printer.term(*term, &HashMap::default());
            let sort = sort_name(term.sort());
            printer.lines.push(format!(
                "(declare-const o{index} {sort}) (assert (= o{index} {text}))"
            ));
        }
        self.wrap(printer)
    }

    /// Adds the options, the sorts and the final commands.
    fn wrap(&self, mut printer: Printer) -> String {
        let mut lines = Vec::new();
        let mut requests = vec!["(check-sat)".to_owned()];
        if !self.observed.is_empty() {
            let names: Vec<_> = (0..self.observed.len())
                .map(|index| format!("o{index}"))
                .collect();
            lines.push("(set-option :produce-models true)".to_owned());
            requests.push(format!("(get-value ({}))", names.join(" ")));
        } else if !self.tracked.is_empty() {
            lines.push("(set-option :produce-unsat-cores true)".to_owned());
            requests.push("(get-unsat-core)".to_owned());
        }

        lines.push("(set-logic ALL)".to_owned());
        lines.push(NATURAL.to_owned());
        for sort in printer.sorts.range(Sort::Str..) {
            lines.push(format!("(declare-sort {} 0)", sort_name(*sort)));
        }

        lines.append(&mut printer.lines);
        lines.extend(printer.distinctions());
        lines.extend(requests);
        lines.join("\n") + "\n"
    }
}

/// Returns the compound terms that occur more than once as operands of `terms`.
fn shared(terms: &[Formula]) -> HashSet<Formula> {
    let mut seen = HashSet::default();
    let operands = terms.iter().flat_map(|term| term.node().operands.clone());
    operands
        .filter(|operand| !seen.insert(*operand) && !operand.node().operands.is_empty())
        .collect()
}

/// Returns the closed conditions of `ite` terms that have a quantifier. E-matching in z3 gives up on those.
fn quantified_conditions(terms: &[Formula]) -> HashSet<Formula> {
    let conditionals = terms.iter().filter(|term| term.node().op == Op::If);
    conditionals
        .map(|term| term.node().operands[0])
        .filter(|condition| condition.node().height > 0 && condition.bound_variables().is_empty())
        .collect()
}

pub(super) fn sort_name(sort: Sort) -> String {
    match sort {
        Sort::Bool | Sort::Int | Sort::Str | Sort::Model => format!("{sort:?}"),
        Sort::Handle(id) => format!("H{id:x}"),
    }
}

fn number(value: i128) -> String {
    if value < 0 {
        format!("(- {})", value.unsigned_abs())
    } else {
        value.to_string()
    }
}

pub(super) fn call(function: &str, arguments: &[String]) -> String {
    if arguments.is_empty() {
        return function.to_owned();
    }
    format!("({function} {})", arguments.join(" "))
}

#[derive(Default)]
struct Printer {
    lines: Vec<String>,
    sorts: BTreeSet<Sort>,
    literals: BTreeMap<Sort, Vec<String>>,
    names: HashMap<Formula, String>,
    functions: HashMap<(Rc<Symbol>, Vec<Sort>), String>,
}

/// Returns the sorts of the operands of `term`, followed by its own.
pub(super) fn signature(term: Formula) -> Vec<Sort> {
    term.node()
        .operands
        .iter()
        .chain([&term])
        .map(|part| part.sort())
        .collect()
}

impl Printer {
    /// Declares the symbols of `script` and names its shared terms, except for those in `seen`.
    fn introduce(&mut self, script: &Script<'_>, seen: &mut HashSet<Formula>) {
        let mut order = Vec::new();
        for root in [script.tracked, script.assertions, script.observed].concat() {
            root.walk(seen, &mut |term| order.push(term));
        }

        let shared = shared(&order);
        let conditions = quantified_conditions(&order);
        for term in order {
            self.declare(term);
            if conditions.contains(&term) {
                self.name(term);
            } else if shared.contains(&term) && term.bound_variables().is_empty() {
                self.define(term);
            }
        }
    }

    /// Returns the assertions that the literals of each sort differ.
    fn distinctions(&self) -> impl Iterator<Item = String> + '_ {
        let groups = self.literals.values().filter(|names| names.len() > 1);
        groups.map(|names| format!("(assert (distinct {}))", names.join(" ")))
    }

    /// Returns a new identifier, which resembles `hint`.
    fn identifier(&self, hint: &str) -> String {
        let words = hint
            .split(|c: char| !c.is_ascii_alphanumeric())
            .filter(|word| !word.is_empty());
        let mut hint = words.collect::<Vec<_>>().join("_");
        hint.truncate(60);
        format!("x{}_{hint}", self.names.len() + self.functions.len())
    }

    fn declare(&mut self, term: Formula) {
        let node = term.node();
        self.sorts.insert(node.sort);
        if let Some(symbol) = term.symbol() {
            return self.declare_function(symbol, signature(term));
        }

        let is_atom = matches!(
            node.op,
            Op::Text(_) | Op::Free(_) | Op::Parameter(_) | Op::Bound(_)
        );
        if !is_atom || self.names.contains_key(&term) {
            return;
        }

        let name = self.identifier(&term.as_text().unwrap_or_default());
        if !matches!(node.op, Op::Bound(_)) {
            self.lines
                .push(format!("(declare-const {name} {})", sort_name(node.sort)));
        }
        if term.as_text().is_some() {
            self.literals
                .entry(node.sort)
                .or_default()
                .push(name.clone());
        }
        self.names.insert(term, name);
    }

    /// Declares a function and asserts its range.
    fn declare_function(&mut self, symbol: Rc<Symbol>, signature: Vec<Sort>) {
        let key = (Rc::clone(&symbol), signature);
        if self.functions.contains_key(&key) {
            return;
        }

        let name = self.identifier(&symbol.name);
        let mut sorts: Vec<_> = key.1.iter().copied().map(sort_name).collect();
        let result = sorts.pop().expect("a signature ends with the result");
        self.lines.push(format!(
            "(declare-fun {name} ({}) {result})",
            sorts.join(" ")
        ));

        let arguments: Vec<_> = (0..sorts.len()).map(|index| format!("a{index}")).collect();
        let application = call(&name, &arguments);
        self.functions.insert(key, name);

        let mut fact = match &symbol.range {
            Range::Any => return,
            Range::Natural => format!("(<= 0 {application})"),
            Range::Strings(strings) => {
                let mut cases = vec!["false".to_owned()];
                for literal in strings.iter().map(|text| Formula::text(text, Sort::Str)) {
                    self.declare(literal);
                    cases.push(format!("(= {application} {})", self.names[&literal]));
                }
                call("or", &cases)
            }
        };
        if !arguments.is_empty() {
            let binders: Vec<_> = arguments
                .iter()
                .zip(&sorts)
                .map(|(name, sort)| format!("({name} {sort})"))
                .collect();
            fact = format!("(forall ({}) {fact})", binders.join(" "));
        }
        self.lines.push(format!("(assert {fact})"));
    }

    /// Declares a constant that equals `condition`. Unlike a definition, it is not expanded.
    fn name(&mut self, condition: Formula) {
        let name = self.identifier("");
        let text = self.term(condition, &HashMap::default());
        self.lines.push(format!(
            "(declare-const {name} Bool) (assert (= {name} {text}))"
        ));
        self.names.insert(condition, name);
    }

    fn define(&mut self, term: Formula) {
        let name = self.identifier("");
        let text = self.term(term, &HashMap::default());
        self.lines.push(format!(
            "(define-fun {name} () {} {text})",
            sort_name(term.sort())
        ));
        self.names.insert(term, name);
    }

    /// Prints `term`. `locals` has the `let` bindings of the innermost quantifier.
    fn term(&self, term: Formula, locals: &HashMap<Formula, String>) -> String {
        if let Some(name) = self.names.get(&term).or_else(|| locals.get(&term)) {
            return name.clone();
        }

        let node = term.node();
        if node.op == Op::ForAll {
            return self.quantifier(term);
        }

        let operands = node
            .operands
            .iter()
            .map(|operand| self.term(*operand, locals));
        let operands: Vec<_> = operands.collect();
        match term.symbol() {
            Some(symbol) => call(&self.functions[&(symbol, signature(term))], &operands),
            None => interpreted(&node.op, &operands).expect("atoms are declared"),
        }
    }

    fn quantifier(&self, mut body: Formula) -> String {
        let mut binders = Vec::new();
        while body.node().op == Op::ForAll {
            let variable = body.node().operands[0];
            binders.push(format!(
                "({} {})",
                self.names[&variable],
                sort_name(variable.sort())
            ));
            body = body.node().operands[1];
        }

        let mut scope = Vec::new();
        self.collect_scope(body, &mut HashSet::default(), &mut scope);
        let shared = shared(&scope);

        let mut text = format!("(forall ({}) ", binders.join(" "));
        let mut locals = HashMap::default();
        for term in scope.into_iter().filter(|term| shared.contains(term)) {
            let name = format!("l{}", locals.len());
            text += &format!("(let (({name} {})) ", self.term(term, &locals));
            locals.insert(term, name);
        }
        text + &self.term(body, &locals) + &")".repeat(locals.len() + 1)
    }

    /// Lists the unnamed subterms outside inner quantifiers, operands first.
    fn collect_scope(&self, term: Formula, seen: &mut HashSet<Formula>, scope: &mut Vec<Formula>) {
        if self.names.contains_key(&term) || !seen.insert(term) {
            return;
        }

        let node = term.node();
        for operand in node.operands.iter().filter(|_| node.op != Op::ForAll) {
            self.collect_scope(*operand, seen, scope);
        }
        scope.push(term);
    }
}

/// Returns the text of a term whose operator SMT-LIB defines, or `None` for an atom, a call or a quantifier.
pub(super) fn interpreted(op: &Op, operands: &[String]) -> Option<String> {
    let function = match op {
        Op::Text(_) | Op::Free(_) | Op::Parameter(_) | Op::Bound(_) => return None,
        Op::Apply(_) | Op::ForAll => return None,
        Op::Bool(value) => return Some(value.to_string()),
        Op::Sum(factors, constant) => {
            return Some(sum(factors, operands.iter().cloned(), *constant));
        }
        Op::Not => "not",
        Op::And => "and",
        Op::If => "ite",
        Op::Equal => "=",
        Op::AtMost => "<=",
        Op::Multiply => "*",
        Op::Divide => "div",
        Op::Modulo => "mod",
        Op::Natural => "natural",
    };
    Some(call(function, operands))
}

fn sum(factors: &[i128], operands: impl Iterator<Item = String>, constant: i128) -> String {
    let scale = |(factor, operand): (&i128, String)| match factor {
        1 => operand,
        _ => format!("(* {} {operand})", number(*factor)),
    };
    let mut summands: Vec<_> = factors.iter().zip(operands).map(scale).collect();
    if constant != 0 || summands.is_empty() {
        summands.push(number(constant));
    }

    if summands.len() == 1 {
        return summands.remove(0);
    }
    call("+", &summands)
}
