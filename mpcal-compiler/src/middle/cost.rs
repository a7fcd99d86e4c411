//! Cost analysis: an upper bound on the work of each label, in the sizes of its variables.
//!
//! In: a [plan](super::plan), and the expressions whose values the back end converts. Out: each label's [`Cost`], and
//! the warning `costly-step`.
//!
//! The analysis is an abstract interpretation whose values are [sizes](Size). Logarithmic factors are left out. A first
//! round finds the parts of the state that steps extend, because only a cost in those is worth a warning.

mod calls;
mod expr;
mod polynomial;
mod size;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::operators::Op;
use crate::base::source::{Sources, Span};
use crate::front::community::built_in_name;
use crate::ir::normal::{End, Step};
use crate::ir::production;
use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind, LetDefinition, VariableId};
use crate::ir::types::Type;
use crate::middle::blockers::BlockerSearch;
use crate::middle::infer::TypedModel;
use crate::middle::plan::terms::{builtin, is_same};

pub(crate) use polynomial::Cost;
use polynomial::Excess;
use size::{Size, ITEM};

/// The number of rounds in which growth spreads from one variable to another.
const MAX_ROUNDS: usize = 4;

/// The cost of one critical section.
#[derive(Debug)]
pub(crate) struct LabelCost {
    /// The name of the archetype or procedure and that of the label, as in `Server.serve`.
    pub(crate) name: String,
    pub(crate) span: Span,
    pub(crate) cost: Cost,
}

/// Returns the cost of each label of `plan`, and warns about the excessive ones.
pub(crate) fn analyze(
    sources: &Sources,
    plan: &TypedModel,
    converted: &HashSet<ExprId>,
    out: &mut Diagnostics,
) -> Vec<LabelCost> {
    let mut analysis = Analysis {
        sources,
        plan,
        converted,
        unmapped: super::specialize::plain_parameters(&plan.model),
        small: small_variables(sources),
        names: HashMap::new(),
        local_operators: HashMap::new(),
        calls: calls::Calls::default(),
        growing: BTreeSet::new(),
        findings: BTreeMap::new(),
        location: Span::default(),
        is_reported: false,
        loop_depth: 0,
    };

    let mut costs = Vec::new();
    for _ in 0..MAX_ROUNDS {
        let known_count = analysis.growing.len();
        costs = analysis.labels();
        if analysis.growing.len() == known_count {
            break;
        }
    }

    for (span, (excess, cost)) in analysis.findings {
        let (message, remedy) = match excess {
            Excess::Nested => (
                "this scan repeats another scan of state that grows",
                "keep the answer in a variable, or look the inner element up: store a function from the compared value, \
                 or a set of tuples that start with it",
            ),
            Excess::Exponential => (
                "this set is exponential in state that grows",
                "construct the one subset or function that the step needs, or compare a `Cardinality`",
            ),
        };
        out.push(
            Diagnostic::warning("costly-step", span, message)
                .because(format!("each evaluation can cost {cost}"))
                .help(format!(
                    "{remedy}; if a variable stays small, write `\\* @small: NAME;`"
                )),
        );
    }
    costs
}

/// Returns the names that annotations such as `@small: votes, members;` list.
fn small_variables(sources: &Sources) -> HashSet<&str> {
    let annotations = sources
        .files()
        .flat_map(|file| file.text.split("@small:").skip(1));
    let lists = annotations.filter_map(|rest| rest.split([';', '\n', '*']).next());
    lists
        .flat_map(|list| list.split(','))
        .map(str::trim)
        .collect()
}

struct Analysis<'p> {
    sources: &'p Sources,
    plan: &'p TypedModel,
    converted: &'p HashSet<ExprId>,
    /// The `ref` parameters that are plain variables.
    unmapped: HashSet<VariableId>,
    /// The variables and bound names that the author declares to stay small.
    small: HashSet<&'p str>,
    names: HashMap<BoundId, Size>,
    local_operators: HashMap<BoundId, &'p LetDefinition>,
    calls: calls::Calls,
    /// The paths of the collections and counters that a step extends.
    growing: BTreeSet<String>,
    findings: BTreeMap<Span, (Excess, Cost)>,
    /// The innermost expression that is being evaluated and that the user wrote.
    location: Span,
    /// `true` in the code of a declared archetype. Plain processes describe an algorithm or its environment.
    is_reported: bool,
    loop_depth: usize,
}

impl<'p> Analysis<'p> {
    fn labels(&mut self) -> Vec<LabelCost> {
        let TypedModel { model, normal, .. } = self.plan;
        self.findings.clear();

        let plain = model
            .processes
            .iter()
            .filter(|process| production::is_plain(model, process));
        let plain: HashSet<_> = plain.map(|process| process.archetype.index()).collect();
        let archetypes = (0..)
            .zip(&model.archetypes)
            .map(|(index, archetype)| (archetype.name, !plain.contains(&index)));
        let procedures = model
            .procedures
            .iter()
            .map(|procedure| (procedure.name, plain.len() < model.archetypes.len()));

        let mut costs = Vec::new();
        for ((owner, is_reported), body) in archetypes
            .chain(procedures)
            .zip(normal.archetypes.iter().chain(&normal.procedures))
        {
            self.is_reported = is_reported;
            for section in &body.sections {
                self.calls = calls::Calls::default();
                costs.push(LabelCost {
                    name: format!("{owner}.{}", section.label),
                    span: section.span,
                    cost: self.steps(&section.block.steps, Some(&section.block.end)),
                });
            }
        }
        costs
    }

    fn steps(&mut self, steps: &'p [Step], end: Option<&'p End>) -> Cost {
        let mut cost = Cost::default();
        for (position, step) in steps.iter().enumerate() {
            if let Step::Pick { bound, set } = step {
                let rest = &steps[position + 1..];
                let mut attempt = Cost::default();
                let choices = self.source(set, &mut attempt);
                self.names.insert(*bound, choices.part(ITEM));
                attempt.add(&self.steps(rest, end));

                // Each element that a guard rejects costs another attempt.
                self.enter(set);
                let tries_all = self.may_reject(*bound, set, rest, end);
                cost.add(&if tries_all {
                    self.repeated(&choices.count, &attempt)
                } else {
                    attempt
                });
                return cost;
            }

            let mut last = Size::default();
            step.each_expr(&mut |e| last = self.expr(e, &mut cost));
            self.bind(step, last);
            for branch in step.inner() {
                cost.add(&self.steps(branch, None));
            }
        }

        if let Some(end) = end {
            end.each_expr(&mut |e| drop(self.expr(e, &mut cost)));
            for block in end.blocks() {
                cost.add(&self.steps(&block.steps, Some(&block.end)));
            }
        }
        cost
    }

    /// Applies the effect of `step`, whose last expression has the size `value`.
    fn bind(&mut self, step: &Step, value: Size) {
        let TypedModel { model, types, .. } = self.plan;
        let indexed = |parameter: &VariableId, indices: &[Expr]| {
            format!(
                "{}{}",
                model.variable(*parameter).name,
                ITEM.repeat(indices.len())
            )
        };
        match step {
            Step::Let { bound, .. } => drop(self.names.insert(*bound, value)),
            Step::Read {
                bound,
                parameter,
                indices,
                ..
            } => {
                self.names
                    .insert(*bound, Size::at(indexed(parameter, indices)));
            }
            Step::Write {
                parameter,
                indices,
                value: written,
                ..
            } => {
                self.store(
                    indexed(parameter, indices),
                    &value,
                    Some(types.of(written.id)),
                );
            }
            Step::Assign {
                variable,
                path,
                value: written,
                ..
            } => {
                let parts = path.iter().map(size::part_name);
                let name = model.variable(*variable).name.to_string();
                self.store(
                    parts.fold(name, |path, part| path + &part),
                    &value,
                    Some(types.of(written.id)),
                );
            }
            _ => {}
        }
    }

    /// Records the growth of the state at `path`, which receives `value`.
    fn store(&mut self, path: String, value: &Size, ty: Option<&Type>) {
        for (name, part) in &value.parts {
            self.store(format!("{path}{name}"), part, None);
        }

        let is_finite = matches!(ty, Some(Type::Set(key) | Type::Function(key, _)) if matches!(**key, Type::Bool | Type::Enum(_)));
        let extends_itself = value.is_extended && value.count.mentions(&|name| name == path);
        let is_small = path
            .split(['.', '['])
            .next()
            .is_some_and(|variable| self.small.contains(variable));
        if !is_finite && !is_small && (extends_itself || self.grows(&value.count)) {
            self.growing.insert(path);
        }
    }

    fn grows(&self, count: &Cost) -> bool {
        count.mentions(&|name| self.growing.contains(name))
    }

    /// Returns `true` if the code after `with (element \in set)` may block an element that the runtime cannot skip.
    fn may_reject(&self, element: BoundId, set: &Expr, rest: &[Step], end: Option<&End>) -> bool {
        let function = match builtin(set) {
            Some((Op::Domain, [function])) => Some(function),
            _ => None,
        };
        let function = function
            .filter(|function| matches!(self.plan.types.of(function.id), Type::Function(..)));
        let resource_of = Some::<VariableId>;
        let search = BlockerSearch::new(&self.plan.model, element, function, &resource_of);
        if !search.is_complete(rest, end, &self.unmapped) {
            return true;
        }

        let mut steps = Vec::new();
        rest.iter()
            .for_each(|step| step.each(&mut |step| steps.push(step)));
        for block in end.into_iter().flat_map(End::blocks) {
            block.each_step(&mut |step| steps.push(step));
        }

        steps.iter().any(|step| match step {
            Step::Pick { set: inner, .. } => {
                !matches!(inner.kind, ExprKind::Set(_)) && !is_same(inner, set)
            }
            _ => false,
        })
    }

    /// Makes `e` the location of findings, unless it is in a built-in module. Returns the previous location.
    fn enter(&mut self, e: &Expr) -> Span {
        let outer = self.location;
        if built_in_name(self.sources.file(e.span)).is_none() {
            self.location = e.span;
        }
        outer
    }

    /// Returns the cost of `count` rounds of `body`, and reports it if the repetition makes it excessive.
    fn repeated(&mut self, count: &Cost, body: &Cost) -> Cost {
        let total = count.times(body);
        if count.excess(&self.growing).is_none() && body.excess(&self.growing).is_none() {
            self.report(&total);
        }
        total
    }

    fn report(&mut self, cost: &Cost) {
        if let Some(excess) = cost.excess(&self.growing).filter(|_| self.is_reported) {
            self.findings.insert(self.location, excess);
        }
    }
}
