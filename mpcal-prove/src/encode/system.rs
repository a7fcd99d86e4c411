//! [`System`], a specification as formulas over one symbolic state.
//!
//! The variables' shapes are a fixed point of symbolic evaluation: they cover the initial states, and every step
//! preserves them. They therefore need no proof. Only the types of constants are assumed.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use foldhash::HashMap;
use mpcal_eval::spec::{Behaviour, Builtin, Location, Term, TermKind};

use super::Encoder;
use super::actions::{Executor, Failure, Path};
use super::scope::Scope;
use crate::problem::{Problem, Property};
use crate::smt::{Formula, clauses};
use crate::symbolic::{Context, Kind, Origin, Shape, Symbolic, Unsupported};
use crate::terms::reachable;

/// The largest number of kinds in the shape of a variable, and their largest nesting depth.
const MAX_KINDS: usize = 4_000;
const MAX_NESTING: usize = 20;

/// The paths and checks of the initial predicate or of the next-state relation.
#[derive(Default)]
pub(crate) struct Relation {
    /// Each path, with the state that it leads to.
    pub(crate) paths: Vec<(Path, Vec<Symbolic>)>,
    pub(crate) failures: Vec<Failure>,
    pub(crate) steps: Vec<(Arc<str>, Location)>,
}

/// The claim that a state predicate or an action evaluates to `TRUE`.
pub(crate) struct Claim {
    /// The closed conjuncts, each with the term that it comes from.
    pub(crate) clauses: Vec<(Formula, Location)>,
    /// The variables that the claim depends on.
    pub(crate) reads: BTreeSet<usize>,
}

/// An encoded specification.
pub(crate) struct System<'p> {
    encoder: Encoder<'p>,
    pub(crate) cx: Rc<Context>,
    /// The clauses of the `ASSUME` statements.
    pub(crate) assumptions: Vec<Formula>,
    /// An arbitrary state whose variables have their inferred shapes.
    pub(crate) state: Vec<Symbolic>,
    pub(crate) initial: Relation,
    pub(crate) next: Relation,
    /// The clauses of each formula in the claims so far. Most recur after many paths.
    clauses: HashMap<Formula, Vec<Formula>>,
}

fn unsupported(location: Location, message: impl Into<String>, help: &'static str) -> Unsupported {
    Unsupported {
        location,
        message: message.into(),
        help,
    }
}

impl<'p> System<'p> {
    /// Encodes `problem`: exactly, or with `bound` slots for each collection.
    pub(crate) fn new(problem: &'p Problem, bound: Option<usize>) -> Result<Self, Unsupported> {
        let mut system = Self::initial(problem, bound)?;
        if !system.initial.paths.is_empty() {
            system.infer_shapes()?;
        }
        Ok(system)
    }

    /// Encodes only the assumptions and the initial predicate.
    pub(crate) fn initial(problem: &'p Problem, bound: Option<usize>) -> Result<Self, Unsupported> {
        let cx = Rc::new(Context {
            bound,
            ..Context::default()
        });
        let mut system = Self {
            encoder: Encoder::new(problem, Rc::clone(&cx)),
            cx,
            assumptions: Vec::new(),
            state: Vec::new(),
            initial: Relation::default(),
            next: Relation::default(),
            clauses: HashMap::default(),
        };

        // An assumption that cannot be encoded is left out, which only makes a proof harder.
        system.encoder.reset(None);
        for assumption in &problem.spec.assumptions {
            for (term, scope) in system
                .encoder
                .conjuncts(&assumption.term, &Scope::default())
            {
                let truth = system
                    .encoder
                    .attempt(term.location, |this| this.truth(term, &scope));
                system
                    .assumptions
                    .extend(truth.into_iter().flat_map(clauses::split));
            }
        }
        system.encoder.gaps.clear();

        system.initial = system.encoder.relation(None)?;
        Ok(system)
    }

    /// Widens the shapes of the initial states until the next-state relation preserves them.
    fn infer_shapes(&mut self) -> Result<(), Unsupported> {
        let names = &self.encoder.problem.spec.variables;
        let gap_count = self.encoder.gaps.len();
        let contract_count = self.encoder.recursions.obligations.len();
        let mut shapes = self.widen(vec![Shape::default(); names.len()], &self.initial);

        self.encoder.has_provisional_shapes = true;
        loop {
            let variable = |(name, shape): (&Arc<str>, _)| {
                self.cx.unknown(
                    shape,
                    &Origin {
                        name: name.to_string(),
                        arguments: Vec::new(),
                        is_rigid: false,
                    },
                )
            };
            self.state = names.iter().zip(&shapes).map(variable).collect();

            // Only the last round is part of the proof, so the gaps of earlier rounds do not count.
            self.encoder.gaps.truncate(gap_count);
            self.encoder.recursions.obligations.truncate(contract_count);
            self.next = self.encoder.relation(Some(&self.state))?;

            let wider = self.widen(shapes.clone(), &self.next);
            if wider == shapes {
                // A body that is still undefined really fails, and another round must keep its domain.
                self.encoder.has_provisional_shapes = false;
                if !self.encoder.has_dropped_domain {
                    return Ok(());
                }
            }
            shapes = wider;
        }
    }

    fn widen(&self, mut shapes: Vec<Shape>, relation: &Relation) -> Vec<Shape> {
        for (path, values) in &relation.paths {
            for (index, (shape, value)) in shapes.iter_mut().zip(values).enumerate() {
                if self.state.get(index).is_some_and(|old| old.is_same(value)) {
                    continue;
                }

                *shape = shape.join(&self.cx.shape(value));
                let (count, depth) = shape.measure();
                if count > MAX_KINDS || depth > MAX_NESTING {
                    let message = format!(
                        "the values of `{}` are nested without a limit",
                        self.encoder.problem.spec.variables[index]
                    );
                    *shape = Kind::Opaque(Rc::new(unsupported(
                        path.location,
                        message,
                        "use a sequence or a table of ids instead",
                    )))
                    .into();
                }
            }
        }
        shapes
    }

    /// Returns the values of the symbolic constants.
    pub(crate) fn constants(&self) -> Vec<Symbolic> {
        self.encoder
            .problem
            .constants
            .iter()
            .map(|constant| self.encoder.constant_value(constant))
            .collect()
    }

    /// Returns the checks on which the postconditions in the formulas so far rest. They must hold without the invariants.
    pub(crate) fn contracts(&self) -> impl Iterator<Item = &Failure> + use<'_> {
        let mut seen = foldhash::HashSet::default();
        let failures = self.encoder.recursions.obligations.iter();
        failures.filter(move |failure| {
            seen.insert(failure.guard.implies(failure.check.condition).canonical())
        })
    }

    /// Returns the terms whose evaluation may fail for all that the checks say.
    pub(crate) fn gaps(&self) -> Vec<Unsupported> {
        self.encoder
            .gaps
            .iter()
            .map(|gap| (**gap).clone())
            .collect()
    }

    /// Returns the claim that `predicate` holds in `state`.
    pub(crate) fn claim(
        &mut self,
        predicate: &'p Term,
        state: &[Symbolic],
    ) -> Result<Claim, Unsupported> {
        self.encoder.reset(Some(state));
        self.claim_of(predicate)
    }

    pub(crate) fn properties(&self) -> Vec<Property<'p>> {
        self.encoder.problem.properties()
    }

    /// Returns the paths that must satisfy `property`, each with the state that it leads to.
    pub(crate) fn paths_for(&self, property: Property<'_>) -> Vec<(Path, Vec<Symbolic>)> {
        if property.is_initial {
            self.initial.paths.clone()
        } else {
            self.next.paths.clone()
        }
    }

    /// Returns the claim that the path to the state `after` satisfies `property`.
    pub(crate) fn property_claim(
        &mut self,
        property: Property<'p>,
        after: &[Symbolic],
    ) -> Result<Claim, Unsupported> {
        if property.is_initial {
            return self.claim(property.formula, after);
        }

        self.encoder.reset(Some(&self.state));
        self.encoder.next = after.iter().cloned().map(Some).collect();
        self.claim_of(property.formula)
    }

    /// Returns the claim that `predicate` holds for the encoder's values of the variables.
    fn claim_of(&mut self, predicate: &'p Term) -> Result<Claim, Unsupported> {
        if !self.encoder.problem.assumes_no_failures || self.cx.bound.is_some() {
            return self.claim_with_gaps(predicate);
        }

        // This proof ignores the encoder's gaps, but only the steps are assumed not to fail.
        let step_gaps = std::mem::take(&mut self.encoder.gaps);
        let claim = self.claim_with_gaps(predicate);
        let mut gaps = std::mem::replace(&mut self.encoder.gaps, step_gaps).into_iter();
        match (claim?, gaps.next()) {
            (claim, None) => Ok(claim),
            (_, Some(gap)) => Err(Rc::unwrap_or_clone(gap)),
        }
    }

    /// Returns the claim of `predicate`, and leaves a gap for each unsupported term whose value it does not need.
    fn claim_with_gaps(&mut self, predicate: &'p Term) -> Result<Claim, Unsupported> {
        let encoder = &mut self.encoder;
        let mut result = Vec::new();
        for (term, scope) in encoder.conjuncts(predicate, &Scope::default()) {
            encoder
                .attempt(term.location, |this| this.demand(term, &scope))
                .map_err(Rc::unwrap_or_clone)?;

            for check in encoder.take_checks(0) {
                let known = self.clauses.entry(check.condition);
                let parts = known.or_insert_with(|| clauses::split(check.condition));
                result.extend(parts.iter().map(|clause| (*clause, check.location)));
            }
        }
        Ok(Claim {
            clauses: result,
            reads: std::mem::take(&mut encoder.reads),
        })
    }
}

type Scoped<'p> = (&'p Term, Scope<'p>);

impl<'p> Encoder<'p> {
    fn conjuncts(&mut self, term: &'p Term, scope: &Scope<'p>) -> Vec<Scoped<'p>> {
        self.work += 1;
        let (resolved, inner) = self.resolve(term, scope);
        let (TermKind::Builtin(Builtin::And, operands), false) =
            (&resolved.kind, self.is_exhausted())
        else {
            return vec![(resolved, inner)];
        };
        operands
            .iter()
            .flat_map(|operand| self.conjuncts(operand, &inner))
            .collect()
    }

    fn is_temporal(&self, term: &Term) -> bool {
        use Builtin::{Always, Eventually, LeadsTo, StrongFairness, WeakFairness};

        reachable(&self.problem.spec.definitions, term).any(|part| {
            matches!(
                part.kind,
                TermKind::Builtin(
                    Always | Eventually | LeadsTo | WeakFairness | StrongFairness,
                    _
                )
            )
        })
    }

    /// Returns the conjuncts of the initial predicate, and the next-state relation. Fairness only removes behaviours.
    fn behaviour(&mut self) -> Result<[Vec<Scoped<'p>>; 2], Unsupported> {
        const HELP: &str = "name `INIT` and `NEXT` in the configuration";

        let whole = match &self.problem.spec.behaviour {
            None => {
                return Err(unsupported(
                    Location::default(),
                    "the configuration names no specification",
                    HELP,
                ));
            }
            Some(Behaviour::InitAndNext(init, next)) => {
                return Ok([init, next].map(|formula| vec![(&formula.term, Scope::default())]));
            }
            Some(Behaviour::Specification(whole)) => &whole.term,
        };

        let mut initial = Vec::new();
        let mut next = Vec::new();
        for (term, scope) in self.conjuncts(whole, &Scope::default()) {
            if let TermKind::Builtin(Builtin::Always, operands) = &term.kind {
                let (action, inner) = self.resolve(&operands[0], &scope);
                if let TermKind::Builtin(Builtin::ActionOrStutter, operands) = &action.kind {
                    next.push((&operands[0], inner));
                }
            } else if !self.is_temporal(term) {
                initial.push((term, scope));
            }
        }

        if initial.is_empty() || next.len() != 1 {
            return Err(unsupported(
                whole.location,
                "the specification does not have the form `Init /\\ [][Next]_vars`",
                HELP,
            ));
        }
        Ok([initial, next])
    }

    /// Returns the variables that the lemmas mention.
    fn observed_variables(&self) -> Vec<usize> {
        let spec = &self.problem.spec;
        let mut observed = BTreeSet::new();
        for lemma in &spec.invariants {
            for part in reachable(&spec.definitions, &lemma.term) {
                if let TermKind::Variable(index) = part.kind {
                    observed.insert(index);
                }
            }
        }
        observed.into_iter().collect()
    }

    /// Executes the next-state relation from `current`, or else the initial predicate.
    fn relation(&mut self, current: Option<&[Symbolic]>) -> Result<Relation, Unsupported> {
        self.reset(current);
        self.is_in_action = true;
        let [initial, next] = self.behaviour()?;
        let (name, conjuncts) = if current.is_some() {
            ("Next", next)
        } else {
            ("Init", initial)
        };

        let variables = &self.problem.spec.variables;
        let start = Path::new(
            name.into(),
            conjuncts[0].0.location,
            variables.len(),
            current.is_some(),
        );
        let mut executor = Executor {
            observed: self.observed_variables(),
            is_in_ghost_update: false,
            is_in_enabled: false,
            encoder: self,
            failures: Vec::new(),
            steps: Vec::new(),
        };
        let mut ends = executor.conjunction(conjuncts.into_iter(), start);

        // The evaluator fails on a branch that leaves a variable unassigned, so the lemmas must exclude it. That is
        // never assumed, because TLA+ allows any value there. A gap may hide an assignment.
        let encoder = &executor.encoder;
        if current.is_some() && !encoder.problem.assumes_no_failures && encoder.gaps.is_empty() {
            for path in ends.extract_if(.., |path| path.next.iter().any(Option::is_none)) {
                let location = path.location;
                executor.fail(path, location, "the step assigns every variable");
            }
        }
        let Executor {
            failures, steps, ..
        } = executor;

        if let Some(reason) = self.gaps.last().filter(|_| self.is_exhausted()) {
            return Err((**reason).clone());
        }

        let mut paths = Vec::new();
        for path in ends {
            if let Some(index) = path.next.iter().position(Option::is_none) {
                let message = format!(
                    "`{}` does not assign `{}` on this branch",
                    path.step, variables[index]
                );
                return Err(unsupported(
                    path.location,
                    message,
                    "assign it with `=`, `\\in` or `UNCHANGED`",
                ));
            }
            let values = path.next.iter().flatten().cloned().collect();
            paths.push((path, values));
        }
        Ok(Relation {
            paths,
            failures,
            steps,
        })
    }
}
