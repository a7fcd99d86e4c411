//! The conversion of a solver's model to TLA+ values.

use foldhash::{HashMap, HashSet};
use mpcal_values::Value;

use crate::smt::{Formula, Sort};
use crate::symbolic::{Context, Part, Symbolic};

/// A bounded value, in which each term is replaced by its index among the observed terms.
pub(super) enum Layout {
    /// The guard and the value of each case.
    Cases(Vec<(usize, Layout)>),
    Scalar(usize),
    Unset,
    /// The condition and the value of each element.
    Set(Vec<(usize, Layout)>),
    /// The condition, the key and the result of each entry.
    Function(Vec<(usize, Layout, Layout)>),
}

/// The terms whose values a query asks for.
#[derive(Default)]
pub(super) struct Observer {
    pub(super) terms: Vec<Formula>,
    indices: HashMap<Formula, usize>,
    /// The conditions under which the layouts have a slot for every element.
    pub(super) fits: Vec<Formula>,
}

impl Observer {
    pub(super) fn observe(&mut self, term: Formula) -> usize {
        *self.indices.entry(term).or_insert_with(|| {
            self.terms.push(term);
            self.terms.len() - 1
        })
    }

    /// Observes the strings and model values in `formulas`, so that the model's elements get their names.
    pub(super) fn observe_literals(&mut self, formulas: &[Formula]) {
        let mut seen = HashSet::default();
        for formula in [formulas, &self.terms].concat() {
            formula.walk(&mut seen, &mut |term| {
                if term.as_text().is_some() {
                    self.observe(term);
                } else if let Some(crate::smt::Range::Strings(strings)) =
                    term.symbol().as_ref().map(|symbol| &symbol.range)
                {
                    for text in strings {
                        self.observe(Formula::text(text, Sort::Str));
                    }
                }
            });
        }
    }

    pub(super) fn layout(&mut self, cx: &Context, value: &Symbolic) -> Layout {
        if value.as_opaque().is_some() {
            return Layout::Unset;
        }
        Layout::Cases(
            cx.cases(value)
                .iter()
                .map(|case| (self.observe(case.guard), self.part(cx, &case.part)))
                .collect(),
        )
    }

    fn part(&mut self, cx: &Context, part: &Part) -> Layout {
        match part {
            Part::Scalar(term) => Layout::Scalar(self.observe(*term)),
            Part::Unset | Part::Opaque(_) => Layout::Unset,
            Part::Set(set) => Layout::Set(
                set.open()
                    .map(|generator| {
                        (
                            self.observe(generator.condition),
                            self.layout(cx, &generator.element),
                        )
                    })
                    .collect(),
            ),
            Part::Tuple(_) | Part::Record(_) | Part::Sequence(_) | Part::Function(_) => {
                let domain = cx.domain(part);
                if let Some((low, high)) = domain.bounds {
                    self.fits
                        .push((high - low).less_than(Formula::count(domain.generators.len())));
                }

                let entries = domain.open().map(|generator| {
                    let result = cx.apply(part, &generator.element);
                    (
                        self.observe(generator.condition),
                        self.layout(cx, &generator.element),
                        self.layout(cx, &result),
                    )
                });
                Layout::Function(entries.collect())
            }
        }
    }
}

/// The values of the observed terms.
pub(super) struct Assignment<'o> {
    terms: &'o [Formula],
    texts: Vec<String>,
    /// The name of each element of an uninterpreted sort, by the solver's text for it.
    names: HashMap<String, String>,
}

impl<'o> Assignment<'o> {
    /// Parses the output of `get-value`, in which each value follows a name such as `o7`.
    pub(super) fn parse(observer: &'o Observer, output: &str) -> Option<Self> {
        let mut texts: Vec<String> = Vec::new();
        for token in output
            .split(|c: char| c.is_whitespace() || c == '(' || c == ')')
            .filter(|token| !token.is_empty())
        {
            if token
                .strip_prefix('o')
                .is_some_and(|index| index.parse::<usize>().is_ok())
            {
                texts.push(String::new());
            } else {
                texts.last_mut()?.push_str(token);
            }
        }

        let terms = &observer.terms;
        let literals = terms
            .iter()
            .zip(&texts)
            .filter_map(|(term, text)| Some((text.clone(), term.as_text()?.to_string())));
        let names = literals.collect();
        (texts.len() == terms.len()).then_some(Self {
            terms,
            texts,
            names,
        })
    }

    pub(super) fn holds(&self, index: usize) -> bool {
        self.texts[index] == "true"
    }

    /// Returns the value of `layout`. Elements without a name get one that starts with `stem`.
    pub(super) fn value(&mut self, layout: &Layout, stem: &str) -> Option<Value> {
        match layout {
            Layout::Cases(cases) => {
                let (_, case) = cases.iter().find(|(guard, _)| self.holds(*guard))?;
                self.value(case, stem)
            }
            Layout::Unset => Some(Value::Model("defaultInitValue".into())),
            Layout::Scalar(index) => match self.terms[*index].sort() {
                Sort::Bool => Some(Value::Bool(self.holds(*index))),
                Sort::Int => self.texts[*index].parse().ok().map(Value::Int),
                Sort::Str => Some(Value::Str(self.name(*index, stem).into())),
                Sort::Model | Sort::Handle(_) => Some(Value::Model(self.name(*index, stem).into())),
            },
            Layout::Set(slots) => {
                let used: Vec<_> = slots
                    .iter()
                    .filter(|(condition, _)| self.holds(*condition))
                    .collect();
                used.iter()
                    .map(|(_, element)| self.value(element, stem))
                    .collect::<Option<_>>()
                    .map(Value::Set)
            }
            Layout::Function(slots) => {
                let used: Vec<_> = slots
                    .iter()
                    .filter(|(condition, ..)| self.holds(*condition))
                    .collect();
                let entries = used
                    .iter()
                    .map(|(_, key, result)| self.value(key, stem).zip(self.value(result, stem)));
                entries.collect::<Option<_>>().map(Value::function)
            }
        }
    }

    fn name(&mut self, index: usize, stem: &str) -> &str {
        let text = &self.texts[index];
        if !self.names.contains_key(text) {
            // A chosen sentinel may be named by its text, or through an instance.
            let stem = stem.split([' ', '!']).next().unwrap_or(stem);
            let mut candidates = (1..).map(|number| format!("{stem}{number}"));
            let unused =
                candidates.find(|candidate| self.names.values().all(|known| known != candidate));
            self.names.insert(
                text.clone(),
                unused.expect("there are infinitely many names"),
            );
        }
        &self.names[text]
    }
}
