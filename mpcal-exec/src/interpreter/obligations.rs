//! Decomposition of a configuration's properties into obligations for the checker.
//!
//! The input is the resolved clauses of each property. The evaluator expands their quantifiers and operators. The output
//! is a list of [`Obligation`]s whose [`Predicate`]s contain no temporal operators.

use std::sync::Arc;

use mpcal_compiler::base::source::Span;
use mpcal_compiler::base::stack::with_stack;
use mpcal_compiler::base::symbol::Symbol;
use mpcal_compiler::ir::resolved::{Clause, ClauseBinding, Formula, Role};
use mpcal_eval::embedded::Builder;
use mpcal_eval::spec::{Builtin, LocalId, Term, TermKind};
use mpcal_values::Value;

use super::fault::{Eval, Fault};
use super::predicate::Predicate;
use super::program::{Process, Program};
use super::property_code::{Variables, mentioned_variables};
use crate::interpreter::lowering::lower::Lowering;
use crate::terms::{Lower, term};

/// One formula that a TLC configuration asks the checker to evaluate. Each operator that the configuration lists, such
/// as an invariant, temporal property or constraint, is split into one such formula per conjunct.
#[derive(Clone, Debug)]
pub struct ConfiguredProperty {
    /// The name of the operator that the configuration lists.
    pub name: Symbol,
    /// The configuration keyword under which the operator is listed, such as `INVARIANT`.
    pub role: Role,
    /// The formula to check. A conjunction produces several properties with the same name.
    pub claim: Obligation,
}

/// A formula that every behaviour must satisfy, classified by how the checker can verify it.
#[derive(Clone, Debug)]
pub enum Obligation {
    /// The formula `P`: a state predicate that must hold in the initial state.
    Initially(Predicate),
    /// The invariant `[]P`: a state predicate that must hold in every state.
    Always(Predicate),
    /// The action property `[][A]_v`: every step that changes `v` must satisfy `A`. A subscript of `None` means all
    /// variables.
    Steps(Predicate, Option<Predicate>),
    /// Any other temporal formula, such as a liveness property.
    Temporal(Temporal),
}

/// A temporal formula, reduced to negation, conjunction and `[]`. For example, `<>F` is represented as `~[]~F`.
#[derive(Clone, Debug)]
pub enum Temporal {
    /// The state predicate `P`.
    Holds(Predicate),
    /// The negation `~F`.
    Not(Box<Self>),
    /// The conjunction `F /\ G /\ …`. An empty conjunction is `TRUE`.
    All(Vec<Self>),
    /// The formula `[]F`: `F` holds now and at every later point.
    Always(Box<Self>),
}

/// A compiled clause, with its predicates as indices.
enum CompiledClause {
    /// An invariant, a constraint or a state function.
    State(usize),
    /// The actions and subscripts of formulas `[][A]_v`.
    Steps(Vec<(usize, Option<usize>)>),
    Temporal(mpcal_eval::Temporal),
}

impl Program {
    /// Returns the properties of the TLC configuration, decomposed into obligations.
    ///
    /// `processes` can come from any state. The predicates apply to the states that list the same processes.
    ///
    /// # Errors
    /// Fails if a temporal formula quantifies over a set that is not constant or cannot be evaluated, if it is too
    /// large, or if it appears where a value is expected.
    pub fn properties(&self, processes: &[Process]) -> Result<Vec<ConfiguredProperty>, Fault> {
        with_stack(|| self.compile_properties(&processes.iter().collect::<Vec<_>>()))
    }

    fn compile_properties(&self, processes: &[&Process]) -> Eval<Vec<ConfiguredProperty>> {
        let all = self.configured_properties().iter();
        let clauses: Vec<_> = all
            .flat_map(|property| {
                property
                    .clauses
                    .iter()
                    .map(move |clause| (property, clause))
            })
            .collect();
        let expressions: Vec<_> = clauses
            .iter()
            .flat_map(|(_, clause)| clause.exprs())
            .collect();
        let variables = Variables::new(self, processes, &expressions);
        let mut lowering = variables.lowering(false);
        // A temporal formula is expanded for each value of its quantifiers. With real values, `[]P` and `[][A]_v` are
        // compiled as predicates instead, which contain the quantifiers.
        let is_temporal = |role, clause: &Clause| {
            role == Role::Property
                && (!self.has_real_values || matches!(clause.formula, Formula::Initially(_)))
        };
        let terms: Vec<_> = (clauses.iter())
            .map(|(property, clause)| {
                lower(
                    &mut lowering,
                    property.role,
                    is_temporal(property.role, clause),
                    clause,
                    0,
                )
            })
            .collect();
        let spec = variables.declare(lowering.finish());

        let mut builder = variables.builder(&spec);
        let mut compiled = Vec::new();
        for ((property, _), term) in clauses
            .iter()
            .zip(&terms)
            .filter(|((property, _), _)| property.role == Role::Invariant)
        {
            builder.probe_implications(&property.name, term);
        }
        let truth = term(TermKind::Literal(Value::Bool(true)), Span::default());
        let truth = builder.expression(&truth);
        for ((property, clause), term) in clauses.iter().zip(&terms) {
            let mentioned: Arc<[_]> = mentioned_variables(&spec, vec![term]).into();
            let clause = compile(
                &mut builder,
                is_temporal(property.role, clause),
                clause,
                term,
            );
            compiled.push((clause.map_err(Fault::of_evaluator)?, mentioned));
        }
        let code = variables.finish(builder);
        let mut properties = Vec::new();
        for ((property, clause), (compiled, variables)) in clauses.into_iter().zip(compiled) {
            let span = clause.formula.head().span;
            let predicate = |index| Predicate {
                code: code.clone(),
                index,
                variables: variables.clone(),
                span,
                clause: None,
            };
            let mut claims = match compiled {
                CompiledClause::State(index) => vec![Obligation::Always(Predicate {
                    clause: Some(Arc::new(clause.clone())),
                    ..predicate(index)
                })],
                CompiledClause::Steps(all) => all
                    .into_iter()
                    .map(|(a, v)| Obligation::Steps(predicate(a), v.map(predicate)))
                    .collect(),
                CompiledClause::Temporal(formula) => {
                    Temporal::of(&formula, &predicate).into_obligations()
                }
            };
            // A formula that simplifies to `TRUE` becomes `[]TRUE`, so that the property is still reported as checked.
            claims.extend(
                claims
                    .is_empty()
                    .then(|| Obligation::Always(predicate(truth))),
            );
            properties.extend(claims.into_iter().map(|claim| ConfiguredProperty {
                name: property.name,
                role: property.role,
                claim,
            }));
        }
        Ok(properties)
    }
}

/// Translates a clause. It becomes a temporal formula if `is_temporal` is `true`, and otherwise a predicate.
/// The subscript `vars` becomes the tuple of the first `variable_count` variables.
pub(crate) fn lower(
    lowering: &mut Lowering<'_>,
    role: Role,
    is_temporal: bool,
    clause: &Clause,
    variable_count: usize,
) -> Term {
    let head = lowering.expr(clause.formula.head());
    let span = clause.formula.head().span;
    let apply = |builtin, operands| term(TermKind::Builtin(builtin, operands), span);
    let formula = match &clause.formula {
        Formula::Steps(_, Some(subscript)) if role == Role::Property && !is_temporal => apply(
            Builtin::ActionOrStutter,
            vec![head, lowering.expr(subscript)],
        ),
        _ if !is_temporal => head,
        Formula::Initially(_) => head,
        Formula::Always(_) => apply(Builtin::Always, vec![head]),
        Formula::Steps(_, subscript) => {
            let variables = (0..variable_count).map(|at| term(TermKind::Variable(at), span));
            let subscript = subscript.as_ref().map_or_else(
                || apply(Builtin::Tuple, variables.collect()),
                |v| lowering.expr(v),
            );
            apply(
                Builtin::Always,
                vec![apply(Builtin::ActionOrStutter, vec![head, subscript])],
            )
        }
    };
    clause
        .given
        .iter()
        .rfold(formula, |body, given| match given {
            ClauseBinding::Each(binding) => {
                let binders = lowering.binders(std::slice::from_ref(binding));
                binders.into_iter().rfold(body, |body, binder| {
                    term(TermKind::ForAll(vec![binder], Box::new(body)), span)
                })
            }
            ClauseBinding::Is(name, e) => {
                let definition = lowering.definition(Symbol::default(), &[], e);
                term(
                    TermKind::Let(vec![(LocalId(name.0), definition)], Box::new(body)),
                    span,
                )
            }
        })
}

/// Compiles `term`, the translation of `clause`.
fn compile<'s>(
    builder: &mut Builder<'s>,
    is_temporal: bool,
    clause: &Clause,
    term: &'s Term,
) -> Result<CompiledClause, mpcal_eval::Error> {
    Ok(match (is_temporal, &clause.formula) {
        // The subscript `vars` was lowered to `<<>>`, which never changes. Keeping that `v` would excuse every step.
        (true, Formula::Steps(_, subscript)) => CompiledClause::Steps(
            builder
                .steps(term)?
                .into_iter()
                .map(|[a, v]| (a, subscript.as_ref().map(|_| v)))
                .collect(),
        ),
        (true, _) => CompiledClause::Temporal(builder.temporal(term)?),
        (_, Formula::Steps(..)) => CompiledClause::Steps(vec![(builder.expression(term), None)]),
        _ => CompiledClause::State(builder.expression(term)),
    })
}

impl Temporal {
    /// Converts the evaluator's formula, and simplifies its constant parts.
    fn of(formula: &mpcal_eval::Temporal, predicate: &dyn Fn(usize) -> Predicate) -> Self {
        match formula {
            mpcal_eval::Temporal::Predicate(index) => Self::Holds(predicate(*index)),
            mpcal_eval::Temporal::Not(inner) => Self::of(inner, predicate).negated(),
            mpcal_eval::Temporal::All(parts) => {
                Self::all(parts.iter().map(|part| Self::of(part, predicate)))
            }
            mpcal_eval::Temporal::Always(inner) => Self::of(inner, predicate).always(),
        }
    }

    fn negated(self) -> Self {
        match self {
            Self::Not(inner) => *inner,
            Self::Holds(_) | Self::All(_) | Self::Always(_) => Self::Not(Box::new(self)),
        }
    }

    fn always(self) -> Self {
        Self::Always(Box::new(self))
    }

    /// Returns the flattened conjunction of `parts`, which is `FALSE` if one of them is.
    fn all(parts: impl Iterator<Item = Self>) -> Self {
        let mut all = Vec::new();
        for part in parts {
            match part {
                Self::Not(ref inner) if matches!(&**inner, Self::All(none) if none.is_empty()) => {
                    return part;
                }
                Self::All(more) => all.extend(more),
                other => all.push(other),
            }
        }
        <[_; 1]>::try_from(all).map_or_else(Self::All, |[only]| only)
    }

    /// Splits this formula into conjuncts that the checker can verify separately. Where possible, a conjunct is
    /// classified as an initial condition or an invariant, which are simpler to check than a general temporal formula.
    /// For example, `[](P /\ Q)` becomes the two invariants `P` and `Q`.
    fn into_obligations(self) -> Vec<Obligation> {
        match self {
            Self::Holds(p) => vec![Obligation::Initially(p)],
            Self::All(parts) => parts.into_iter().flat_map(Self::into_obligations).collect(),
            Self::Not(_) => vec![Obligation::Temporal(self)],
            Self::Always(inner) => match *inner {
                Self::Holds(p) => vec![Obligation::Always(p)],
                Self::All(parts) => parts
                    .into_iter()
                    .flat_map(|part| part.always().into_obligations())
                    .collect(),
                Self::Always(_) => inner.into_obligations(),
                Self::Not(_) => vec![Obligation::Temporal(inner.always())],
            },
        }
    }
}
