//! [`Explanation`], the reason why an invariant is false in a state, with the source text of each formula.

use std::fmt;

use mpcal_compiler::Sources;
use mpcal_eval::{Operand, Reason, ReasonKind};
use mpcal_values::Value;

use super::excerpt::{Excerpt, shortened};
use crate::model::changes::part_name;

/// The number of characters after which the value of a bound name, or of an operand of a condition, is cut short in the text.
const MAX_BINDING_LEN: usize = 120;

/// The number of characters after which the value of an operand is cut short in the text.
const MAX_OPERAND_LEN: usize = 400;

/// The reason why an invariant is false in a state. `Display` prints one indented line for each formula and value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// The formulas that decide the result, from the invariant down to the innermost one, which is last.
    pub steps: Vec<ExplanationStep>,
    /// The source text and the value of each operand of the innermost formula, or of the part that makes it false.
    pub values: Vec<(String, Value)>,
}

/// One formula of an [`Explanation`]. `Display` describes it without its position.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExplanationStep {
    /// The role of the formula: `definition`, `conjunct`, `disjunct`, `quantifier`, `condition`, or `formula` for the
    /// innermost one.
    pub kind: &'static str,
    /// The number of a conjunct or a disjunct, counted from 1.
    pub number: Option<usize>,
    /// The formula.
    pub excerpt: Excerpt,
    /// The value of the formula.
    pub holds: bool,
    /// The values of a quantifier's names or of a definition's parameters.
    pub bindings: Vec<(String, Value)>,
    /// The source text and the value of each operand of a condition that depends on the state.
    pub values: Vec<(String, Value)>,
}

impl Explanation {
    /// Adds the text from `sources` to the evaluator's explanation.
    #[must_use]
    pub fn new(explanation: mpcal_eval::Explanation, sources: &Sources) -> Self {
        let mut steps = Vec::new();
        for Reason {
            kind,
            location,
            holds,
            bindings,
            operands,
            ..
        } in explanation.reasons
        {
            let (kind, number) = match kind {
                ReasonKind::Definition => ("definition", None),
                ReasonKind::Conjunct(number) => ("conjunct", Some(number)),
                ReasonKind::Disjunct(number) => ("disjunct", Some(number)),
                ReasonKind::Quantifier => ("quantifier", None),
                ReasonKind::Condition => ("condition", None),
                _ => ("formula", None),
            };
            let bindings = bindings
                .into_iter()
                .map(|(name, value)| (name.to_string(), value))
                .collect();
            let excerpt = Excerpt::at(sources, location);
            let mut values = named(operands, &steps, sources);
            // A true condition such as `pc[w] = "add"` already shows its operand.
            values.retain(|(name, value)| excerpt.text != format!("{name} = {value}"));
            steps.push(ExplanationStep {
                kind,
                number,
                excerpt,
                holds,
                bindings,
                values,
            });
        }
        Self {
            values: named(explanation.operands, &steps, sources),
            steps,
        }
    }
}

/// Returns the source text and the value of each operand that is neither a literal nor a name that `steps` bind.
fn named(
    operands: Vec<Operand>,
    steps: &[ExplanationStep],
    sources: &Sources,
) -> Vec<(String, Value)> {
    let mut values = Vec::new();
    for Operand {
        location,
        path,
        is_element,
        value,
        ..
    } in operands
    {
        let part = path
            .iter()
            .fold(Excerpt::at(sources, location).text, |whole, key| {
                part_name(&whole, key)
            });
        let entry = (
            if is_element {
                format!("an element of {part}")
            } else {
                part
            },
            value,
        );
        let is_bound = steps.iter().any(|step| step.bindings.contains(&entry));
        if !is_bound && entry.0 != entry.1.to_string() && !values.contains(&entry) {
            values.push(entry);
        }
    }
    values
}

impl fmt::Display for ExplanationStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let binding = |(name, value): &(String, Value)| {
            format!("{name} = {}", shortened(value.to_string(), MAX_BINDING_LEN))
        };
        let bindings = self
            .bindings
            .iter()
            .map(binding)
            .collect::<Vec<_>>()
            .join(", ");
        let text = &self.excerpt.text;
        match (self.kind, self.number) {
            (kind, Some(number)) => write!(f, "in {kind} {number}"),
            ("quantifier", _) if !bindings.is_empty() => write!(f, "for {bindings}"),
            ("definition", _) if !bindings.is_empty() => write!(f, "in {text}, with {bindings}"),
            ("definition" | "quantifier", _) => write!(f, "in {text}"),
            ("condition", _) => write!(f, "where {text} is {}", Value::Bool(self.holds)),
            _ => write!(f, "{text} is {}", Value::Bool(self.holds)),
        }
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut earlier: Option<&ExplanationStep> = None;
        for step in &self.steps {
            // A conjunct shares its line with the formula that it consists of.
            match earlier.replace(step) {
                Some(conjunct)
                    if conjunct.number.is_some() && conjunct.excerpt.span == step.excerpt.span =>
                {
                    write!(f, ", {step}")?;
                }
                Some(_) => write!(f, "\n    {}: {step}", step.excerpt)?,
                None => write!(f, "    {}: {step}", step.excerpt)?,
            }
            for (name, value) in &step.values {
                write!(
                    f,
                    "\n        {name} = {}",
                    shortened(value.to_string(), MAX_BINDING_LEN)
                )?;
            }
        }
        writeln!(f)?;
        let text = |value: &Value| shortened(value.to_string(), MAX_OPERAND_LEN);
        self.values
            .iter()
            .try_for_each(|(name, value)| writeln!(f, "        {name} = {}", text(value)))
    }
}
