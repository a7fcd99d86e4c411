//! Symbolic execution of an action, from left to right as in TLC, into paths.
//!
//! A path's choices are free variables. Every step of the action is an instance of some path.

use std::rc::Rc;
use std::sync::Arc;

use mpcal_eval::spec::{Binder, Builtin, Location, Term, TermKind};

use super::binders::{HAS_CANDIDATE, only_element};
use super::scope::Scope;
use super::{Check, Encoder, Strictness};
use crate::smt::{Formula, Sort};
use crate::symbolic::{Part, Symbolic, Unsupported};

/// The largest number of paths that stay apart when a later conjunct branches too.
const MAX_SEPARATE: usize = 4;

/// One way through an action.
#[derive(Clone)]
pub(crate) struct Path {
    /// The name of the disjunct of the next-state relation.
    pub(crate) step: Arc<str>,
    /// The last branch that the path has taken.
    pub(crate) location: Location,
    pub(crate) guards: Vec<Formula>,
    /// The checks that the path has passed.
    pub(crate) passed: Vec<Formula>,
    /// The facts that other obligations establish for the path: its action properties, and that its choices exist.
    pub(crate) properties: Vec<Formula>,
    pub(super) next: Vec<Option<Symbolic>>,
    /// `true` while the path has passed only disjunctions, existential quantifiers and calls.
    is_naming: bool,
}

/// A check that must be proved, with the path that reaches it.
pub(crate) struct Failure {
    pub(crate) step: Arc<str>,
    pub(crate) location: Location,
    pub(crate) guard: Formula,
    /// The earlier checks of the path, if they are assumed.
    pub(crate) passed: Rc<[Formula]>,
    pub(crate) check: Check,
}

impl Path {
    pub(super) fn new(
        step: Arc<str>,
        location: Location,
        variable_count: usize,
        is_naming: bool,
    ) -> Self {
        Self {
            step,
            location,
            guards: Vec::new(),
            passed: Vec::new(),
            properties: Vec::new(),
            next: vec![None; variable_count],
            is_naming,
        }
    }

    pub(crate) fn guard(&self) -> Formula {
        Formula::all(self.guards.iter().copied())
    }

    /// Adds a guard. Returns `None` if that evidently disables the path.
    fn with(mut self, guard: Formula) -> Option<Self> {
        self.guards.push(guard);
        (!self.guard().is_false()).then_some(self)
    }

    fn assigns_like(&self, other: &Self) -> bool {
        self.next
            .iter()
            .zip(&other.next)
            .all(|(one, other)| one.is_some() == other.is_some())
    }
}

/// The state of the execution of one action.
pub(super) struct Executor<'e, 'p> {
    pub(super) encoder: &'e mut Encoder<'p>,
    pub(super) failures: Vec<Failure>,
    /// The named steps, including those without a path.
    pub(super) steps: Vec<(Arc<str>, Location)>,
    /// The variables that the lemmas mention.
    pub(super) observed: Vec<usize>,
    /// `true` while the new value of a ghost variable is evaluated.
    pub(super) is_in_ghost_update: bool,
    /// `true` for the operand of `ENABLED`, which passes all of its checks on to the enclosing formula.
    pub(super) is_in_enabled: bool,
}

impl<'p> Executor<'_, 'p> {
    /// Runs `work` with the assignments of `path`, and records its checks.
    fn on<T>(
        &mut self,
        path: &mut Path,
        location: Location,
        work: impl FnOnce(&mut Encoder<'p>) -> T,
    ) -> Result<T, Rc<Unsupported>> {
        self.encoder.next.clone_from(&path.next);
        let result = self.encoder.attempt(location, work);

        let guard = path.guard();

        // A ghost update is no part of the model, so assuming its checks would remove real steps.
        let assumes_no_failures = self.encoder.problem.assumes_no_failures && !self.is_in_enabled;
        let is_assumed = assumes_no_failures && !self.is_in_ghost_update;
        let passed: Rc<[Formula]> = if assumes_no_failures && self.is_in_ghost_update {
            path.passed.as_slice().into()
        } else {
            Rc::default()
        };

        for check in self.encoder.take_checks(0) {
            let is_ignored = is_assumed && check.strictness == Strictness::Skippable;
            if is_ignored || path.passed.contains(&check.condition) {
                continue;
            }

            path.passed.push(check.condition);
            if !is_assumed {
                self.failures.push(Failure {
                    step: Arc::clone(&path.step),
                    location: path.location,
                    guard: guard & Formula::all(path.properties.iter().copied()),
                    passed: Rc::clone(&passed),
                    check,
                });

                // Every use of a chosen value needs this fact, whose proof may be long.
                if check.claim == HAS_CANDIDATE && check.condition.node().height > 0 {
                    path.properties.push(check.condition);
                }
            }
        }
        result
    }

    /// Evaluates a condition. One that cannot be encoded may be either true or false.
    fn truth(&mut self, term: &'p Term, scope: &Scope<'p>, path: &mut Path) -> Formula {
        self.on(path, term.location, |encoder| encoder.truth(term, scope))
            .unwrap_or_else(|_| Formula::fresh(Sort::Bool))
    }

    fn value(&mut self, term: &'p Term, scope: &Scope<'p>, path: &mut Path) -> Symbolic {
        self.on(path, term.location, |encoder| encoder.value(term, scope))
            .unwrap_or_else(|reason| Part::Opaque(reason).into())
    }

    /// Evaluates the new value of a ghost variable, which is never assumed to succeed.
    fn ghost_value(&mut self, term: &'p Term, scope: &Scope<'p>, path: &mut Path) -> Symbolic {
        self.is_in_ghost_update = true;
        let earlier_gaps = std::mem::take(&mut self.encoder.gaps);
        let value = self.value(term, scope, path);

        for gap in std::mem::replace(&mut self.encoder.gaps, earlier_gaps) {
            self.encoder.add_gap(&gap);

            // A proof that assumes no failures ignores gaps, so it needs a check instead.
            if self.encoder.problem.assumes_no_failures {
                let claim = "this unsupported term of a ghost update has a value";
                self.fail(path.clone(), gap.location, claim);
            }
        }
        self.is_in_ghost_update = false;
        value
    }

    /// Records that the evaluation fails at the end of `path`, because `claim` is false there.
    pub(super) fn fail(&mut self, mut path: Path, location: Location, claim: &'static str) {
        self.on(&mut path, location, |encoder| {
            encoder.check(false.into(), claim)
        })
        .ok();
    }

    /// Returns an arbitrary value that has the `relation` `\in` or `\subseteq` to `set`, and the path on which it does.
    fn pick(
        &mut self,
        relation: Builtin,
        set: &'p Term,
        scope: &Scope<'p>,
        mut path: Path,
    ) -> Option<(Symbolic, Path)> {
        let chosen = self.on(&mut path, set.location, |encoder| {
            let mut elements = encoder.set(set, scope);
            if relation == Builtin::SubsetOrEqual {
                elements = encoder.cx.power_set(&elements);
            }
            encoder.cx.any_element(elements)
        });
        match chosen {
            Ok(generator) => Some((generator.element, path.with(generator.condition)?)),
            Err(reason) => Some((Part::Opaque(reason).into(), path)),
        }
    }

    /// Binds each of `binders` to an arbitrary element of its set.
    fn bind(
        &mut self,
        binders: &'p [Binder],
        scope: &Scope<'p>,
        mut path: Path,
    ) -> Option<(Scope<'p>, Path)> {
        // The evaluator computes all of the sets, even if the first is empty.
        for binder in binders.iter().skip(1) {
            self.on(&mut path, binder.set.location, |encoder| {
                encoder.set(&binder.set, scope)
            })
            .ok();
        }

        let mut inner = scope.clone();
        for binder in binders {
            let element;
            (element, path) = match only_element(binder) {
                Some(term) => (self.value(term, scope, &mut path), path),
                None => self.pick(Builtin::In, &binder.set, scope, path)?,
            };

            inner = match self.on(&mut path, binder.set.location, |encoder| {
                encoder.bind(binder, &element, &inner)
            }) {
                Ok(bound) => bound,
                Err(reason) => {
                    let opaque = Part::Opaque(reason).into();
                    binder
                        .names
                        .iter()
                        .fold(inner, |scope, id| scope.with_value(*id, &opaque))
                }
            };
        }
        Some((inner, path))
    }

    /// Returns the continuations of `path` that satisfy `term`.
    pub(super) fn execute(&mut self, term: &'p Term, scope: &Scope<'p>, path: Path) -> Vec<Path> {
        if self.encoder.is_exhausted() {
            return self.guard(term, scope, path);
        }

        let start = path.clone();
        self.encoder.work += 1;
        self.encoder.depth += 1;
        let paths = self.dispatch(term, scope, path);
        self.encoder.depth -= 1;

        // Branches that assign nothing differ only in their conditions, so one path with their disjunction covers them.
        let is_guard = !start.is_naming && paths.iter().all(|path| path.assigns_like(&start));
        if !is_guard || paths.len() < 2 {
            return paths;
        }
        let added = paths
            .iter()
            .map(|path| Formula::all(path.guards[start.guards.len()..].iter().copied()));
        let guard = Formula::any(added);
        start.with(guard).into_iter().collect()
    }

    fn guard(&mut self, term: &'p Term, scope: &Scope<'p>, mut path: Path) -> Vec<Path> {
        let first_read = self.encoder.next_reads.len();
        let guard = self.truth(term, scope, &mut path);
        self.encoder.note_recursive_action(term, scope, first_read);
        path.with(guard).into_iter().collect()
    }

    fn dispatch(&mut self, term: &'p Term, scope: &Scope<'p>, mut path: Path) -> Vec<Path> {
        if let Some((body, inner)) = self.encoder.unfold(term, scope) {
            if let (TermKind::Call(id, _), true) = (&term.kind, path.is_naming) {
                path.step = Arc::clone(&self.encoder.problem.spec.definitions[id.0 as usize].name);
                path.location = body.location;
            }
            if self.encoder.is_eager_call(term, scope) {
                self.on(&mut path, term.location, |encoder| {
                    encoder.check_operands(term, scope)
                })
                .ok();
            }
            return self.execute(body, &inner, path);
        }

        if let TermKind::Builtin(Builtin::Or, operands) = &term.kind {
            return operands
                .iter()
                .flat_map(|operand| self.branch(operand, scope, Some(path.clone())))
                .collect();
        }
        if let TermKind::Exists(binders, body) = &term.kind {
            let Some((inner, path)) = self.bind(binders, scope, path.clone()) else {
                self.name_step(&mut path);
                return Vec::new();
            };
            return self.execute(body, &inner, path);
        }
        if let TermKind::Builtin(Builtin::And, operands) = &term.kind {
            if operands.len() > 1 {
                self.name_step(&mut path);
            }
            return self.conjunction(
                operands.iter().map(|operand| (operand, scope.clone())),
                path,
            );
        }

        self.name_step(&mut path);
        self.statement(term, scope, &path)
            .unwrap_or_else(|| self.guard(term, scope, path))
    }

    fn name_step(&mut self, path: &mut Path) {
        if std::mem::take(&mut path.is_naming)
            && !self.steps.iter().any(|(name, _)| *name == path.step)
        {
            self.encoder.deadline.renew();
            self.steps.push((Arc::clone(&path.step), path.location));
        }
    }

    fn branch(&mut self, term: &'p Term, scope: &Scope<'p>, path: Option<Path>) -> Vec<Path> {
        let Some(path) = path else {
            return Vec::new();
        };

        self.encoder.guard_depth += 1;
        let paths = self.execute(
            term,
            scope,
            Path {
                location: term.location,
                ..path
            },
        );
        self.encoder.guard_depth -= 1;
        paths
    }

    /// Executes a conditional or an assignment. Returns `None` for a term that is only a guard.
    fn statement(&mut self, term: &'p Term, scope: &Scope<'p>, path: &Path) -> Option<Vec<Path>> {
        let mut path = path.clone();
        if let TermKind::Case(arms, other) = &term.kind {
            let (mut paths, rest) =
                self.arms(arms.iter().map(|(guard, body)| (guard, body)), scope, path);
            match (other, rest) {
                (Some(body), rest) => paths.extend(self.branch(body, scope, rest)),
                (None, Some(rest)) => {
                    self.fail(rest, term.location, "an arm of the `CASE` applies")
                }
                (None, None) => {}
            }
            return Some(paths);
        }
        if let TermKind::ForAll(binders, body) = &term.kind {
            // The evaluator treats the body as an action, whose disjunctions evaluate all of their operands.
            let (inner, path) = self.bind(binders, scope, path)?;
            self.branch(body, &inner, Some(path));
            return None;
        }

        let TermKind::Builtin(operator, operands) = &term.kind else {
            return None;
        };
        if matches!(operator, Builtin::If | Builtin::Implies) {
            let (mut paths, rest) = self.arms([(&operands[0], &operands[1])], scope, path);
            match operands.get(2) {
                Some(otherwise) => paths.extend(self.branch(otherwise, scope, rest)),
                None => paths.extend(rest),
            }
            Some(paths)
        } else if matches!(
            operator,
            Builtin::Equal | Builtin::In | Builtin::SubsetOrEqual
        ) {
            let variable = self
                .target(&operands[0], scope)
                .filter(|index| path.next[*index].is_none())?;
            let assigned = if matches!(operator, Builtin::In | Builtin::SubsetOrEqual) {
                self.pick(*operator, &operands[1], scope, path)
            } else if self.encoder.problem.ghosts.contains(&variable) {
                Some((self.ghost_value(&operands[1], scope, &mut path), path))
            } else {
                Some((self.value(&operands[1], scope, &mut path), path))
            };

            // The evaluation of an undefined value always fails, so the path has no successor.
            let Some((value, mut path)) = assigned.filter(|(value, _)| !value.is_undefined())
            else {
                return Some(Vec::new());
            };
            path.next[variable] = Some(value);
            Some(vec![path])
        } else if *operator == Builtin::ActionAndChange {
            let mut paths = Vec::new();
            for mut end in self.execute(&operands[0], scope, path) {
                let has_changed = self.on(&mut end, term.location, |encoder| {
                    !encoder.is_unchanged(&operands[1], scope)
                });
                paths.extend(end.with(has_changed.unwrap_or(true.into())));
            }
            Some(paths)
        } else if *operator == Builtin::ActionOrStutter {
            let mut paths = self.branch(&operands[0], scope, Some(path.clone()));
            paths.extend(self.unchanged(&operands[1], scope, path));
            Some(paths)
        } else {
            (*operator == Builtin::Unchanged).then(|| {
                self.unchanged(&operands[0], scope, path)
                    .into_iter()
                    .collect()
            })
        }
    }

    /// Returns the paths through the first arm that applies, and the path on which none does.
    fn arms(
        &mut self,
        arms: impl IntoIterator<Item = (&'p Term, &'p Term)>,
        scope: &Scope<'p>,
        path: Path,
    ) -> (Vec<Path>, Option<Path>) {
        let mut paths = Vec::new();
        let rest = arms.into_iter().try_fold(path, |mut path, (guard, body)| {
            let condition = self.truth(guard, scope, &mut path);
            paths.extend(self.branch(body, scope, path.clone().with(condition)));
            path.with(!condition)
        });
        (paths, rest)
    }

    /// Returns the variable that `term` can assign: `x'` in an action, and `x` in the initial predicate.
    fn target(&self, term: &'p Term, scope: &Scope<'p>) -> Option<usize> {
        let (mut term, scope) = self.encoder.resolve(term, scope);
        if self.encoder.current.is_some() {
            let TermKind::Builtin(Builtin::Prime, operands) = &term.kind else {
                return None;
            };
            term = self.encoder.resolve(&operands[0], &scope).0;
        }

        let TermKind::Variable(index) = term.kind else {
            return None;
        };
        Some(index)
    }

    fn unchanged(&mut self, term: &'p Term, scope: &Scope<'p>, mut path: Path) -> Option<Path> {
        let (term, scope) = self.encoder.resolve(term, scope);
        if let TermKind::Builtin(Builtin::Tuple, items) = &term.kind {
            return items
                .iter()
                .try_fold(path, |path, item| self.unchanged(item, &scope, path));
        }

        if let (TermKind::Variable(index), Some(current)) = (&term.kind, &self.encoder.current)
            && path.next[*index].is_none()
        {
            path.next[*index] = Some(current[*index].clone());

            // A lemma with `ENABLED` may read this copy, and must then be proved for each step that changes it.
            self.encoder.reads.insert(*index);
            return Some(path);
        }

        let guard = self.on(&mut path, term.location, |encoder| {
            encoder.is_unchanged(term, &scope)
        });

        // Dropping a condition that cannot be encoded only adds steps.
        path.with(guard.unwrap_or(true.into()))
    }

    pub(super) fn conjunction(
        &mut self,
        conjuncts: impl Iterator<Item = (&'p Term, Scope<'p>)>,
        start: Path,
    ) -> Vec<Path> {
        let mut paths = vec![start.clone()];
        for (term, scope) in conjuncts {
            let mut results = Vec::new();
            let mut pending = paths.into_iter();
            while let Some(path) = pending.next() {
                let continuations = self.execute(term, &scope, path.clone());
                let continuations = self.merge(&path, continuations.into_iter(), &self.observed);
                if continuations.len() > 1 && pending.len() >= MAX_SEPARATE {
                    pending = self.merge(&start, pending, &[]).into_iter();
                }
                results.extend(continuations);
            }
            paths = results;
        }
        paths
    }

    /// Combines the continuations of `start` that assign the same variables, so that their number stays polynomial.
    /// Paths stay apart if they differ in one of the variables `distinct`.
    fn merge(
        &self,
        start: &Path,
        paths: impl Iterator<Item = Path>,
        distinct: &[usize],
    ) -> Vec<Path> {
        let mut merged: Vec<Path> = Vec::new();
        for mut path in paths {
            let is_like = |known: &&mut Path| {
                known.step == path.step
                    && known.assigns_like(&path)
                    && distinct
                        .iter()
                        .all(|index| known.next[*index] == path.next[*index])
            };
            let Some(known) = merged.iter_mut().find(is_like) else {
                merged.push(path);
                continue;
            };

            // Both paths may be enabled at once. Selecting by the guard of one would lose steps of the other.
            let selector = Formula::fresh(Sort::Bool);
            let [one, other] = [&mut path, &mut *known]
                .map(|branch| Formula::all(branch.guards.split_off(start.guards.len())));
            known.guards.push(selector.select(one, other));

            // A check that only one path has passed may be assumed only when that path is selected.
            let mut added = path.passed.clone();
            added.retain(|check| !known.passed.contains(check));
            for check in known
                .passed
                .iter_mut()
                .filter(|check| !path.passed.contains(check))
            {
                *check = selector | *check;
            }
            known
                .passed
                .extend(added.into_iter().map(|check| selector.implies(check)));
            known
                .properties
                .retain(|fact| path.properties.contains(fact));
            known.location = start.location;

            for (one, other) in path
                .next
                .iter()
                .flatten()
                .zip(known.next.iter_mut().flatten())
            {
                *other = self.encoder.cx.merge(selector, one, other);
            }
        }
        merged
    }
}
