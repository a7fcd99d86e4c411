//! [`Series`], the text of successive queries to one solver, which share their declarations and assertions.

use foldhash::{HashMap, HashSet};

use super::{Printer, Script, sort_name};
use crate::smt::{Formula, Sort};

/// The formulas that a solver has received. Each is asserted under a switch, which a query assumes if it needs it.
#[derive(Default)]
pub(crate) struct Series {
    printer: Printer,
    seen: HashSet<Formula>,
    switches: HashMap<Formula, String>,
    observed: HashMap<Formula, String>,
}

impl Series {
    /// Returns the commands that send the new parts of `script`, and check it.
    pub(crate) fn check_request(&mut self, script: &Script<'_>) -> String {
        let known_sorts = self.printer.sorts.clone();
        let known_literals = self.printer.literals.clone();
        self.printer.introduce(script, &mut self.seen);

        let formulas = script.assertions.iter().chain(script.tracked);
        let switches: Vec<_> = formulas.map(|formula| self.switch(*formula)).collect();
        script.observed.iter().for_each(|term| self.observe(*term));

        let mut lines: Vec<_> = (&self.printer.sorts - &known_sorts)
            .range(Sort::Str..)
            .map(|sort| format!("(declare-sort {} 0)", sort_name(*sort)))
            .collect();
        lines.append(&mut self.printer.lines);
        if self.printer.literals != known_literals {
            lines.extend(self.printer.distinctions());
        }
        lines.push(format!("(check-sat-assuming ({}))", switches.join(" ")));
        lines.join("\n")
    }

    /// Returns the command that prints the observed terms of `script`, which must have been checked last.
    pub(crate) fn model_request(&self, script: &Script<'_>) -> String {
        let terms = script.observed.iter();
        let names: Vec<_> = terms.map(|term| self.observed[term].as_str()).collect();
        format!("(get-value ({}))", names.join(" "))
    }

    /// Returns the name of a checked formula in an unsatisfiable core.
    pub(crate) fn name(&self, formula: Formula) -> &str {
        &self.switches[&formula]
    }

    fn switch(&mut self, formula: Formula) -> String {
        let index = self.switches.len();
        let name = self.switches.entry(formula).or_insert_with(|| {
            let text = self.printer.term(formula, &HashMap::default());
            self.printer.lines.push(format!(
                "(declare-const h{index} Bool) (assert (=> h{index} {text}))"
            ));
            format!("h{index}")
        });
        name.clone()
    }

    fn observe(&mut self, term: Formula) {
        let index = self.observed.len();
        self.observed.entry(term).or_insert_with(|| {
            let text = self.printer.term(term, &HashMap::default());
            let sort = sort_name(term.sort());

            // A definition costs later queries nothing, but z3 cannot evaluate one that has a quantifier.
            self.printer.lines.push(if term.node().height == 0 {
                format!("(define-fun o{index} () {sort} {text})")
            } else {
                format!("(declare-const o{index} {sort}) (assert (= o{index} {text}))")
            });
            format!("o{index}")
        });
    }
}
