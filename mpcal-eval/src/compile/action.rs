//! Actions and initial predicates, compiled to enumerate the states that satisfy them.
//!
//! The code runs as TLC evaluates an action: conjuncts from left to right, the first `x' = e` as an assignment, and
//! disjunctions and `\E` as choices with backtracking. It calls a continuation for each solution.
//!
//! Each alternative of the next-state relation has a memo table, which maps the slots that it reads to the lists of
//! writes that it makes.

use std::cell::Cell;
use std::sync::Arc;

use super::analysis::{Level, address};
use super::builtins::junction;
use super::scope::emptying;
use super::{Compiler, NO_CASE, Scoped, solutions};
use crate::difference::Difference;
use crate::machine::{Code, Eval, Machine, choice_site};
use crate::probe::Flag;
use crate::spec::{Binder, Builtin, Definition, Location, Term, TermKind};
use crate::value::ValueId;

/// The rest of an action. It returns `true` to end the enumeration.
pub(crate) type Continuation<'c> = &'c dyn Fn(&mut Machine) -> Eval<bool>;

type Enumerator = dyn Fn(&mut Machine, Continuation<'_>) -> Eval<bool> + Send + Sync;

/// A compiled action.
pub(crate) enum Action {
    /// An action with at most one solution. The code makes its assignments, which the caller must undo, and returns
    /// `TRUE` if it has a solution.
    Test(Code),
    /// Any other action. It leaves the next state as it found it.
    Branch(Box<Enumerator>),
}

/// The purpose for which a formula is enumerated.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Goal {
    /// All initial states. The formula assigns unprimed variables.
    Initial,
    /// All successors.
    Successors,
    /// The existence of one successor.
    Enabled,
}

/// The goal of an action, and the position of the term that is being compiled.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Mode {
    pub(super) goal: Goal,
    /// `true` if no earlier conjunct writes to the next state, so that the term's solutions can be memoized.
    is_unwritten: bool,
    /// `true` if only choices and calls enclose the term, so that a call here names the action.
    is_outermost: bool,
    /// `true` if TLC splits every enclosing term into separate actions.
    is_split: bool,
    /// `true` if a later conjunct has an output.
    pub(super) precedes_output: bool,
}

/// The name of an action in reports.
#[derive(Clone, Debug)]
pub(crate) struct Label {
    pub(crate) name: Arc<str>,
    pub(crate) location: Location,
    /// `true` if the action calls no other named action as one of its alternatives.
    pub(crate) is_innermost: bool,
}

impl Goal {
    /// Returns `true` if the choices of an action with this goal must go through the sampler.
    #[inline(always)]
    pub(super) fn is_sampled(self, m: &Machine) -> bool {
        m.sampler.is_active && self == Self::Successors
    }

    /// Returns `true` if a choice of an action with this goal must go on after an alternative has failed.
    #[inline(always)]
    fn skips_failures(self, m: &Machine) -> bool {
        m.skips_failures && self == Self::Successors
    }

    /// Returns the lowest level of a formula that can assign a variable.
    pub(super) fn level(self) -> Level {
        match self {
            Self::Initial => Level::State,
            Self::Successors | Self::Enabled => Level::Action,
        }
    }
}

impl Mode {
    pub(super) fn new(goal: Goal) -> Self {
        Self {
            goal,
            is_unwritten: goal == Goal::Successors,
            is_outermost: goal == Goal::Successors,
            is_split: goal == Goal::Successors,
            precedes_output: false,
        }
    }

    /// Returns the mode for a term that may run after any other.
    pub(super) fn inner(self) -> Self {
        Self {
            is_unwritten: false,
            is_outermost: false,
            is_split: false,
            ..self
        }
    }
}

impl Action {
    pub(super) fn branch(
        location: Location,
        enumerate: impl Fn(&mut Machine, Continuation<'_>) -> Eval<bool> + Send + Sync + 'static,
    ) -> Self {
        Self::Branch(Box::new(move |m, next| {
            enumerate(m, next).map_err(|failed| m.locate(failed, location))
        }))
    }

    /// Calls `next` for each solution until it returns `true`, and returns `true` if it did.
    #[inline(always)]
    pub(crate) fn run(&self, m: &mut Machine, next: Continuation<'_>) -> Eval<bool> {
        match self {
            Self::Branch(enumerate) => enumerate(m, next),
            Self::Test(_) => run_all(std::slice::from_ref(self), m, next),
        }
    }

    /// Runs the action like [`run`](Self::run), but ends without an error where it fails.
    #[cold]
    fn run_unless_failing(&self, m: &mut Machine, next: Continuation<'_>) -> Eval<bool> {
        Ok(m.catch(|m| self.run(m, next))?.unwrap_or(false))
    }
}

/// Enumerates the conjunction of `actions`.
fn run_all(actions: &[Action], m: &mut Machine, next: Continuation<'_>) -> Eval<bool> {
    let mark = m.state.mark();
    let mut run = || {
        for (at, action) in actions.iter().enumerate() {
            m.work += 1;
            match (action, &actions[at + 1..]) {
                (Action::Test(test), _) if test.truth(m)? => {}
                (Action::Test(_), _) => return Ok(false),
                (Action::Branch(enumerate), []) => return enumerate(m, next),
                (Action::Branch(enumerate), rest) => {
                    return enumerate(m, &|m| run_all(rest, m, next));
                }
            }
        }
        next(m)
    };
    let is_done = run();
    m.state.undo(mark);
    is_done
}

fn conjunction(location: Location, actions: Vec<Action>) -> Action {
    if actions
        .iter()
        .any(|action| matches!(action, Action::Branch(_)))
    {
        return Action::branch(location, move |m, next| run_all(&actions, m, next));
    }
    let tests = actions.into_iter().filter_map(|action| {
        if let Action::Test(test) = action {
            Some(test)
        } else {
            None
        }
    });
    Action::Test(junction(location, false, tests.collect()))
}

/// Returns the action for a choice between the solutions that `enumerate` finds. Once every variable is assigned, the
/// choice is only a test, and has at most one solution. A test may skip true alternatives, so it sets all their `flags`.
fn choice(
    location: Location,
    goal: Goal,
    flags: Arc<[Flag]>,
    enumerate: impl Fn(&mut Machine, Continuation<'_>) -> Eval<bool> + Send + Sync + 'static,
) -> Action {
    Action::branch(location, move |m, next| {
        if goal != Goal::Enabled && m.state.is_complete() {
            flags.iter().for_each(Flag::set);

            let was_sampling = std::mem::replace(&mut m.sampler.is_active, false);

            // A node may take any alternative, so a true one must not hide the failure of a later one.
            let stops_early = !m.is_strict;
            let holds = Cell::new(false);
            let result = enumerate(m, &|_| {
                holds.set(true);
                Ok(stops_early)
            });
            m.sampler.is_active = was_sampling;
            result?;
            return Ok(holds.get() && next(m)?);
        }
        enumerate(m, next)
    })
}

/// Returns the action that runs the first of `arms` whose guard is true.
fn selection(location: Location, arms: Vec<(Code, Action)>) -> Action {
    if arms
        .iter()
        .any(|(_, action)| matches!(action, Action::Branch(_)))
    {
        return Action::branch(location, move |m, next| select(m, &arms)?.run(m, next));
    }
    let test = |(guard, action)| {
        if let Action::Test(test) = action {
            Some((guard, test))
        } else {
            None
        }
    };
    let arms: Vec<_> = arms.into_iter().filter_map(test).collect();
    Action::Test(Code::at(location, move |m| select(m, &arms)?.run(m)))
}

#[inline(always)]
fn select<'a, T>(m: &mut Machine, arms: &'a [(Code, T)]) -> Eval<&'a T> {
    for (guard, result) in arms {
        if guard.truth(m)? {
            return Ok(result);
        }
    }
    Err(m.fail(NO_CASE))
}

impl<'s> Compiler<'s> {
    /// Compiles the conjunction of `parts` as the initial predicate or the next-state relation with this name.
    pub(crate) fn relation(&mut self, name: &Arc<str>, parts: &[Scoped<'s>], goal: Goal) -> Action {
        let location = parts
            .first()
            .map(|part| part.term.location)
            .unwrap_or_default();
        if goal == Goal::Successors {
            self.action_name = name.clone();
            self.subactions.relation = parts.first().copied();
            self.labels.push(Label {
                name: name.clone(),
                location,
                is_innermost: true,
            });
        }
        let compile = |compiler: &mut Self| {
            parts
                .iter()
                .map(|part| compiler.alternative(*part, Mode::new(goal)))
                .collect()
        };
        conjunction(location, self.in_new_epoch(false, compile))
    }

    pub(super) fn action(&mut self, t: Scoped<'s>, mode: Mode) -> Action {
        if self.starts_strictness(t) {
            return self.strict_action(t, mode);
        }
        if mode.is_split && self.machine.run.options.is_simulation && !self.is_split_by_tlc(t) {
            let action = self.action(
                t,
                Mode {
                    is_split: false,
                    ..mode
                },
            );
            return Action::Branch(Box::new(move |m, next| match m.sampler.is_listing {
                true => m.list_action().map(|()| false),
                false => action.run(m, next),
            }));
        }
        if let Err(code) = self.count_term(t) {
            return Action::Test(code);
        }

        self.enumerated
            .extend((mode.goal == Goal::Successors).then(|| address(t.term)));
        let condition = self.await_condition(t);
        if condition.is_some()
            || self.level(t) < mode.goal.level() && !self.needs_backtracking(t, mode)
        {
            let t = condition.unwrap_or(t);
            return Action::Test(if mode.goal == Goal::Successors {
                self.guard(t)
            } else {
                self.value(t)
            });
        }
        let location = t.term.location;
        let always = || Code::Constant(ValueId::TRUE);
        match &t.term.kind {
            TermKind::Local(..) | TermKind::Call(..) | TermKind::Let(..) => {
                self.referenced_action(t, mode)
            }
            TermKind::Builtin(builtin, operands) => {
                self.builtin_action(t, *builtin, operands, mode)
            }
            TermKind::Exists(binders, body) => {
                let (bounds, scoped) = self.bounds(t, binders, body);
                let body = self.alternative(scoped, mode);
                let set = binders
                    .first()
                    .filter(|_| mode.goal == Goal::Successors)
                    .map(|first| t.with(&first.set));
                let selection = set.and_then(|set| self.selection(&bounds, set, scoped));

                let site = choice_site(location);
                choice(location, mode.goal, Arc::default(), move |m, next| {
                    // Only a test can end at its first solution.
                    if m.is_exhaustive(location)
                        && (mode.goal == Goal::Enabled || m.state.is_complete())
                    {
                        return bounds.exhaust(m, location, &|m| body.run(m, next));
                    }
                    if mode.goal.skips_failures(m) {
                        return bounds.any_reclaiming(m, |m| body.run_unless_failing(m, next));
                    }
                    if let Some(selection) = &selection {
                        return bounds.any_selected(m, selection, site, &|m| body.run(m, next));
                    }
                    if mode.goal.is_sampled(m) {
                        return bounds.sample(m, site, &|m| body.run(m, next));
                    }
                    bounds.any_reclaiming(m, |m| body.run(m, next))
                })
            }
            TermKind::ForAll(binders, body) => {
                self.universal_action(t, binders, body, mode.inner())
            }
            TermKind::Case(arms, other) => {
                let mode = Mode {
                    is_outermost: false,
                    ..mode
                };
                let mut compiled = Vec::new();
                let mut probes = Vec::new();
                let guarded = arms.iter().map(|(guard, result)| (Some(guard), result));
                for (guard, result) in guarded.chain(other.as_deref().map(|other| (None, other))) {
                    let guard = guard.map_or_else(always, |guard| self.value(t.with(guard)));
                    let action = self.action(t.with(result), mode);
                    compiled.push((
                        guard,
                        self.probe_branch(result, action, mode.goal, &mut probes),
                    ));
                }
                self.report_branches(probes, other.as_deref(), false);
                selection(location, compiled)
            }
            _ => Action::Test(self.value(t)),
        }
    }

    /// Returns `true` if TLC looks for separate actions inside `t`. Its simulation chooses evenly among those.
    fn is_split_by_tlc(&mut self, t: Scoped<'s>) -> bool {
        if self.level(t) < Level::Action {
            return false;
        }

        match (&t.term.kind, self.callee(t)) {
            (TermKind::Builtin(Builtin::Or, _) | TermKind::Let(..), _) => true,
            (TermKind::Exists(binders, _), _) => {
                self.are_fixed(binders.iter().map(|binder| t.with(&binder.set)))
            }
            (_, Some((callee, arguments))) => {
                !callee.is_recursive
                    && self.are_fixed(arguments.iter().map(|argument| t.with(argument)))
            }
            (kind, None) => matches!(kind, TermKind::Local(..)),
        }
    }

    /// Returns `true` if the bounds or arguments of an action have the same values at every step. Records a difference
    /// if only an impure operator can vary them, since TLC treats that as a constant.
    fn are_fixed(&mut self, terms: impl Iterator<Item = Scoped<'s>>) -> bool {
        let mut impure = None;
        for t in terms {
            let summary = self.summary(t);
            if summary.level != Level::Constant {
                return false;
            }
            if summary.is_impure {
                impure = Some(t.term.location);
            }
        }

        if let Some(location) = impure {
            self.machine.attribute(Difference::ImpureAction, location);
        }
        impure.is_none()
    }

    fn builtin_action(
        &mut self,
        t: Scoped<'s>,
        builtin: Builtin,
        operands: &'s [Term],
        mode: Mode,
    ) -> Action {
        let location = t.term.location;
        let operand = |at: usize| t.with(&operands[at]);
        let nested = Mode {
            is_outermost: false,
            ..mode
        };
        let always = || Code::Constant(ValueId::TRUE);
        let is_assignment = matches!(
            builtin,
            Builtin::Equal | Builtin::In | Builtin::SubsetOrEqual
        );
        if let Some(variable) = is_assignment
            .then(|| self.target(operand(0), mode.goal))
            .flatten()
        {
            return match builtin {
                Builtin::Equal => Action::Test(self.assignment(t, variable, operand(1), mode.goal)),
                _ => self.choice(
                    t,
                    variable,
                    operand(1),
                    builtin == Builtin::SubsetOrEqual,
                    mode.goal,
                ),
            };
        }
        match builtin {
            Builtin::And if operands.len() == 1 => self.action(operand(0), mode),
            Builtin::And => {
                let mut mode = nested;
                let mut actions = Vec::new();
                let last_output = operands
                    .iter()
                    .rposition(|part| self.summary(t.with(part)).has_output);
                for (at, part) in operands.iter().map(|part| t.with(part)).enumerate() {
                    mode.precedes_output = nested.precedes_output || Some(at) < last_output;
                    let action = self.action(part, mode);
                    let is_branch = matches!(action, Action::Branch(_));
                    actions.push(if is_branch {
                        self.memoized_action(part, action, mode)
                    } else {
                        action
                    });
                    let is_unchanged =
                        matches!(part.term.kind, TermKind::Builtin(Builtin::Unchanged, _));
                    mode.is_unwritten &= is_unchanged || self.level(part) < Level::Action;
                }
                conjunction(location, actions)
            }
            Builtin::Or => {
                let mut parts = Vec::new();
                let mut probes = Vec::new();
                let first_count = self.named_count;
                for part in operands {
                    let named_count = self.named_count;
                    let mut action = self.action(t.with(part), mode);
                    // The steps of named actions are counted. A probe inside the memo table runs only after a miss.
                    if self.named_count == named_count {
                        action = self.probe_branch(part, action, mode.goal, &mut probes);
                    } else {
                        self.exempt_branch(part);
                    }
                    parts.push(self.memoized_action(t.with(part), action, mode));
                }
                let flags = self.report_branches(probes, None, self.named_count > first_count);
                disjunction(location, mode.goal, flags, parts)
            }
            Builtin::If | Builtin::Implies => match self.value(operand(0)) {
                // Another use of the same text may have a variable condition, and report the arm that this one takes.
                Code::Constant(ValueId::TRUE) => {
                    let then = self.action(operand(1), nested);
                    self.probe_branch(&operands[1], then, mode.goal, &mut Vec::new())
                }
                condition => {
                    let otherwise = operands
                        .get(2)
                        .map_or(Action::Test(always()), |e| self.action(t.with(e), nested));
                    if matches!(condition, Code::Constant(ValueId::FALSE)) {
                        let Some(term) = operands.get(2) else {
                            return otherwise;
                        };
                        return self.probe_branch(term, otherwise, mode.goal, &mut Vec::new());
                    }
                    let mut arms = Vec::new();
                    let mut probes = Vec::new();
                    let then = self.action(operand(1), nested);
                    for (at, guard, action) in [(1, condition, then), (2, always(), otherwise)] {
                        arms.push(match builtin {
                            Builtin::If => (
                                guard,
                                self.probe_branch(&operands[at], action, mode.goal, &mut probes),
                            ),
                            _ => (guard, action),
                        });
                    }
                    self.report_branches(probes, operands.get(2), false);
                    selection(location, arms)
                }
            },
            Builtin::Apply => self.applied_action(t, operand(0), operand(1), nested),
            _ if mode.goal == Goal::Initial => Action::Test(self.value(t)),
            Builtin::Unchanged => Action::Test(self.keep_unchanged(operand(0))),
            Builtin::ActionOrStutter => disjunction(
                location,
                mode.goal,
                Arc::default(),
                vec![
                    self.alternative(operand(0), mode),
                    Action::Test(self.keep_unchanged(operand(1))),
                ],
            ),
            Builtin::ActionAndChange => conjunction(
                location,
                vec![
                    self.action(operand(0), nested),
                    Action::Test(self.changed(operand(1))),
                ],
            ),
            Builtin::Compose => self.composition(location, operand(0), operand(1), mode.goal),
            _ => Action::Test(self.value(t)),
        }
    }

    /// Compiles a local name, a call or a `LET` as an action.
    fn referenced_action(&mut self, t: Scoped<'s>, mode: Mode) -> Action {
        let call = self.callee(t);
        let named_count = self.named_count;
        if let Some((callee, arguments)) = call.clone().filter(|(callee, _)| callee.is_recursive) {
            return self.call_action(t, callee, arguments, mode);
        }
        let name = call
            .as_ref()
            .and_then(|(callee, _)| callee.definition)
            .map_or(&self.action_name, |definition| &definition.name);
        let name = name.clone();
        let outer_name = std::mem::replace(&mut self.action_name, name);
        let (action, cells) = self.with_cells(|compiler| match call.clone() {
            // A subroutine could not name its steps.
            Some((callee, arguments))
                if !mode.is_outermost
                    && compiler.has_too_many_copies(t, &callee, arguments, mode.goal) =>
            {
                compiler.call_action(t, callee, arguments, mode)
            }
            Some(_) | None => match compiler.unfold(t, mode.goal.level()) {
                Some(body) => compiler.action(body, mode),
                None => Action::Test(compiler.value(t)),
            },
        });
        self.action_name = outer_name;
        let action = match action {
            Action::Test(test) => Action::Test(emptying(cells, test)),
            action if cells.is_empty() => action,
            action => Action::branch(t.term.location, move |m, next| {
                m.empty_cells(&cells);
                action.run(m, next)
            }),
        };
        match call
            .and_then(|(callee, arguments)| Some((callee.definition?, arguments)))
            .filter(|_| mode.is_outermost)
        {
            Some((definition, arguments)) => self.labelled(
                t,
                definition,
                arguments,
                action,
                self.named_count == named_count,
            ),
            None => action,
        }
    }

    /// Makes `action` report its solutions under the name of `definition`, unless a call inside it names them.
    fn labelled(
        &mut self,
        t: Scoped<'s>,
        definition: &Definition,
        arguments: &'s [Term],
        action: Action,
        is_innermost: bool,
    ) -> Action {
        (self.named_count, self.labels[0].is_innermost) = (self.named_count + 1, false);
        let new_label = Label {
            name: definition.name.clone(),
            location: definition.body.location,
            is_innermost,
        };
        let known = self
            .labels
            .iter()
            .position(|label| label.location == new_label.location && label.name == new_label.name);
        let label = known.unwrap_or(self.labels.len()) as u32;
        self.labels.extend(known.is_none().then_some(new_label));
        let argument = |argument: &'s Term| {
            let summary = self.summary(t.with(argument));
            (summary.level < Level::Action && !summary.is_impure)
                .then(|| self.value(t.with(argument)))
        };
        let arguments: Vec<_> = arguments.iter().map(argument).collect();
        Action::Branch(Box::new(move |m, next| {
            let outer = std::mem::replace(&mut m.state.label, label);
            let is_done = if m.memo.is_tracing {
                trace(m, &arguments, &action, next)
            } else {
                action.run(m, next)
            };
            // After an error, the label stays as the name of the action that failed.
            m.state.label = if is_done.is_ok() {
                outer
            } else {
                m.state.label
            };
            is_done
        }))
    }

    /// Compiles `\A x \in S : A`, which is the conjunction of the actions for all elements.
    fn universal_action(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
        mode: Mode,
    ) -> Action {
        let ((bounds, body), frame) = self.framed(|compiler| {
            let (bounds, body) = compiler.bounds(t, binders, body);
            (bounds, compiler.action(body, mode))
        });
        let location = t.term.location;
        let body = match body {
            Action::Test(test) => {
                let all = move |m: &mut Machine| {
                    if m.is_exhaustive(location) {
                        bounds.try_each(m, location, &|m| {
                            let mark = m.state.mark();
                            let holds = test.truth(m);
                            m.state.undo(mark);
                            holds
                        })?;
                    }
                    Ok(ValueId::boolean(
                        !bounds.any_conjunct::<false>(m, |m| Ok(!test.truth(m)?))?,
                    ))
                };
                return Action::Test(Code::at(t.term.location, all));
            }
            body => body,
        };
        // The body for one element is still running while the body for the next one starts, so each has its own frame.
        fn run(
            m: &mut Machine,
            frames: &[Vec<ValueId>],
            frame: &crate::machine::Frame,
            body: &Action,
            next: Continuation<'_>,
        ) -> Eval<bool> {
            let Some((first, rest)) = frames.split_first() else {
                return next(m);
            };
            m.descend()?;
            frame.preserve(m, |m| {
                m.locals[frame.locals.clone()].copy_from_slice(first);
                body.run(m, &|m| run(m, rest, frame, body, next))
            })
        }
        Action::branch(t.term.location, move |m, next| {
            if m.is_exhaustive(location) {
                bounds.try_each(m, location, &|m| body.run(m, &|_| Ok(false)))?;
            }

            let mut frames = Vec::new();
            bounds.any_conjunct::<false>(m, |m| {
                frames.push(m.locals[frame.locals.clone()].to_vec());
                Ok(false)
            })?;
            run(m, &frames, &frame, &body, next)
        })
    }

    /// Compiles one alternative of a choice, with a memo table if it can have one.
    fn alternative(&mut self, t: Scoped<'s>, mode: Mode) -> Action {
        let action = self.action(t, mode);
        self.memoized_action(t, action, mode)
    }

    fn memoized_action(&mut self, t: Scoped<'s>, action: Action, mode: Mode) -> Action {
        let Some(site) = mode.is_unwritten.then(|| self.site(t)).flatten() else {
            return action;
        };
        Action::Branch(Box::new(move |m, next| {
            solutions::memoized(m, &site, &action, next)
        }))
    }
}

fn disjunction(location: Location, goal: Goal, flags: Arc<[Flag]>, parts: Vec<Action>) -> Action {
    let site = choice_site(location);
    choice(location, goal, flags, move |m, next| {
        if goal.is_sampled(m) {
            return m.sample_arms(site, parts.len(), &mut |m, at, _| parts[at].run(m, next));
        }

        for part in &parts {
            m.work += 1;
            let is_done = if goal.skips_failures(m) {
                part.run_unless_failing(m, next)?
            } else {
                part.run(m, next)?
            };
            if is_done {
                return Ok(true);
            }
        }
        Ok(false)
    })
}

/// Runs `action` with its arguments in [`Machine::traced_arguments`].
#[cold]
fn trace(
    m: &mut Machine,
    arguments: &[Option<Code>],
    action: &Action,
    next: Continuation<'_>,
) -> Eval<bool> {
    let mut traced = Vec::new();
    for argument in arguments {
        let value = argument
            .as_ref()
            .map(|code| m.catch(|m| code.forced(m)))
            .transpose()?;
        traced.push(match value.and_then(Result::ok) {
            Some(value) => (
                m.excerpt(value),
                m.keeps_arguments.then(|| m.store.to_value(value)),
            ),
            None => ("…".to_owned(), None),
        });
    }
    let outer = std::mem::replace(&mut m.traced_arguments, traced);
    let is_done = action.run(m, next);
    m.traced_arguments = outer;
    is_done
}
