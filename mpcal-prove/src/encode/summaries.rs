//! Recursive calls whose value a proof does not need, or whose body cannot be encoded.
//!
//! The result is an unknown value of the right shape. Nothing shows that the call terminates, so it leaves a gap.

use std::rc::Rc;

use mpcal_eval::spec::DefinitionId;

use super::Encoder;
use super::scope::{Binding, Scope};
use crate::smt::{Formula, Sort, term_count};
use crate::symbolic::{Origin, Shape, Symbolic, Unsupported};

const HELP: &str = "state it with quantifiers, `CHOOSE` or `Cardinality`";
/// The number of evaluations of a body within which its shapes must become stable.
const MAX_ROUNDS: usize = 6;

/// The shapes of the arguments and the result of an operator that is being summarized.
#[derive(Clone, PartialEq)]
pub(super) struct Summary {
    id: DefinitionId,
    arguments: Vec<Shape>,
    result: Shape,
}

impl Encoder<'_> {
    pub(super) fn is_summarizing(&self, id: DefinitionId) -> bool {
        self.summaries.iter().any(|summary| summary.id == id)
    }

    pub(super) fn reject_recursion(&self, subject: &str) -> Symbolic {
        if self.cx.bound.is_some() {
            return Symbolic::default();
        }
        self.cx
            .reject(format!("cannot reason about {subject}"), HELP)
    }

    /// Returns a value of `shape` that is unrelated to all others, and may depend on the variables in `arguments`.
    pub(super) fn unrelated(&self, shape: &Shape, arguments: &[Symbolic]) -> Symbolic {
        let mut arguments: Vec<_> = arguments
            .iter()
            .flat_map(|argument| argument.dependencies().0)
            .collect();
        arguments.dedup();

        // A new term makes the count, and so the name, unique.
        Formula::fresh(Sort::Bool);
        let origin = Origin {
            name: format!("#call{}", term_count()),
            arguments,
            is_rigid: false,
        };
        self.cx.unknown(shape, &origin)
    }

    pub(super) fn summarize(&mut self, id: DefinitionId, arguments: &[Symbolic]) -> Symbolic {
        let subject = format!(
            "the recursion in `{}`",
            self.problem.spec.definitions[id.0 as usize].name
        );
        let shapes: Vec<_> = arguments
            .iter()
            .map(|argument| self.cx.shape(argument).plain())
            .collect();

        let mut definition = self.problem.spec.definitions[id.0 as usize]
            .parameters
            .iter();
        if self.cx.bound.is_some()
            || arguments.is_empty()
            || definition.any(|parameter| parameter.arity > 0)
        {
            return self.reject_recursion(&subject);
        }

        let result =
            if let Some(summary) = self.summaries.iter_mut().find(|summary| summary.id == id) {
                for (known, shape) in summary.arguments.iter_mut().zip(&shapes) {
                    *known = known.join(shape);
                }
                Some(summary.result.clone())
            } else {
                self.cached_result_shape(Summary {
                    id,
                    arguments: shapes,
                    result: Shape::default(),
                })
            };
        let Some(result) = result else {
            return self.reject_recursion(&subject);
        };

        let message = format!("cannot show that {subject} ends without an error");
        self.add_gap(&Rc::new(Unsupported {
            location: self.cx.location.get(),
            message,
            help: HELP,
        }));
        self.unrelated(&result, arguments)
    }

    fn cached_result_shape(&mut self, call: Summary) -> Option<Shape> {
        if !self.summaries.is_empty() || self.is_primed {
            return self.result_shape(call);
        }
        if let Some((_, result)) = self.result_shapes.iter().find(|(known, _)| *known == call) {
            return result.clone();
        }

        let read_count = self.next_reads.len();
        let result = self.result_shape(call.clone());
        if read_count == self.next_reads.len() {
            self.result_shapes.push((call, result.clone()));
        }
        result
    }

    /// Returns the least fixed point of the result's shape, or `None` if it keeps growing.
    ///
    /// A part of the result that depends on an opaque part of an argument is opaque too.
    fn result_shape(&mut self, mut summary: Summary) -> Option<Shape> {
        let definition = &self.problem.spec.definitions[summary.id.0 as usize];
        let is_caller_provisional = self.has_provisional_shapes;
        let mut is_provisional = true;

        for _ in 0..MAX_ROUNDS {
            let parameters = definition.parameters.iter().zip(&summary.arguments);
            let scope = Scope::default().with(parameters.map(|(parameter, shape)| {
                (parameter.id, Binding::Value(self.unrelated(shape, &[])))
            }));

            let had_dropped = std::mem::take(&mut self.has_dropped_domain);
            self.has_provisional_shapes = is_provisional;

            let start = self.checks.len();
            self.summaries.push(summary.clone());
            let value = self.value(&definition.body, &scope);
            let mut grown = self.summaries.pop()?;
            self.checks.truncate(start);

            self.has_provisional_shapes = is_caller_provisional;
            let has_dropped = std::mem::replace(&mut self.has_dropped_domain, had_dropped);

            grown.result = grown.result.join(&self.cx.shape(&value).plain());
            if grown == summary {
                // A provisional caller repeats this call once its own shapes have settled.
                if !has_dropped || is_caller_provisional {
                    self.has_dropped_domain |= has_dropped;
                    return Some(grown.result);
                }
                is_provisional = false;
            }
            summary = grown;
        }
        None
    }
}
