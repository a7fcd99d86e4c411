//! [`InvariantMonitor`], the incremental evaluation of an invariant on the states of a long run.
//!
//! An invariant such as `\A reply \in replies : stored[reply.id] = reply.order` has an *instance* for each element of a
//! growing set. A [`Table`] remembers [what each instance has read](super::reads), so the next state needs only the new
//! instances and those whose reads have changed. Any state may follow any other, because the table compares values.
//!
//! The monitor only ever establishes that an invariant is true. `mpcal-eval` decides and reports everything else.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::{mem, slice};

use mpcal_compiler::base::operators::Op;
use mpcal_compiler::ir::resolved::{
    BoundId, Clause, ClauseBinding, Expr, ExprKind, Observation, VariableId,
};
use mpcal_compiler::syntax::ast::Quantifier;
use mpcal_values::{Function, Value};

use super::reads::Readers;
use super::{Declined, Direct, Elements, Group, Meaning, Outcome, Scope};
use crate::interpreter::inputs::{Input, Inputs};
use crate::interpreter::predicate::{Predicate, StateView};
use crate::interpreter::program::{Program, VariableLocation};

/// The number of instances from which a quantifier gets a table.
const MIN_TABLE_LEN: usize = 32;

/// The number of states after which the monitor decides whether it saves time.
const TRIAL_LEN: usize = 16;

/// The number of instances that the evaluator checks in the time that the shortcut needs for one.
const EVALUATOR_SPEEDUP: usize = 4;

/// The knowledge about one invariant that carries over from state to state.
#[derive(Default)]
pub struct InvariantMonitor {
    /// The variables that the invariant mentions, once they are needed.
    variables: Option<Vec<VariableId>>,
    tables: VecDeque<Table>,
    trial: Trial,
    /// The number of states that are still left to the evaluator, and the length of that pause.
    paused_count: usize,
    pause_len: usize,
}

/// The work that the monitor has done and saved in the latest states.
#[derive(Default)]
struct Trial {
    state_count: usize,
    work: usize,
    skipped_count: usize,
}

/// One evaluation of a quantifier, with everything besides the variables on which its instances depend.
#[derive(PartialEq)]
struct Site {
    address: usize,
    names: Vec<Option<Value>>,
    /// The ranges of the quantifier's later names.
    ranges: Vec<Elements>,
}

/// The instances of a quantifier, all of which were true in the last state that it has seen.
struct Table {
    site: Site,
    elements: Elements,
    /// The value in that state and the readers of each variable that an instance has read.
    inputs: BTreeMap<Input, (Value, Readers)>,
}

/// The tables during the evaluation of one state.
struct Pass {
    old: VecDeque<Table>,
    new: VecDeque<Table>,
    skipped_count: usize,
}

/// The rest of a formula, which succeeds if it is true.
type Claim<'c, 'e> = &'c dyn Fn(&mut Direct<'e>, &mut Pass) -> Outcome<()>;

/// The values of the variables in one state.
struct StateScope(Vec<(VariableId, Value)>);

impl Scope for StateScope {
    fn input_value(&self, input: Input) -> Option<&Value> {
        let found = self.0.iter().find(|(id, _)| Input::Variable(*id) == input);
        found.map(|(_, value)| value)
    }

    fn name_value(&self, _: BoundId) -> Option<&Value> {
        None
    }
}

impl InvariantMonitor {
    /// Returns `true` if `invariant` is true in `state`, and `false` if the caller must evaluate it. Every call must
    /// pass the same program and invariant.
    pub fn establishes(
        &mut self,
        program: &Program,
        invariant: &Predicate,
        state: &StateView<'_>,
    ) -> bool {
        // The shortcut would take an observed set for a constant.
        let is_supported = program.observed_sets.is_empty() && state.stale.is_empty();
        let Some(clause) = invariant.clause.as_deref().filter(|_| is_supported) else {
            return false;
        };
        if self.paused_count > 0 {
            self.paused_count -= 1;
            return false;
        }

        let variables = self
            .variables
            .get_or_insert_with(|| mentioned_variables(program, clause));
        let value = |id: &VariableId| Some((*id, variable_value(program, *id, state)?));
        let scope = StateScope(variables.iter().filter_map(value).collect());

        let mut direct = Direct::in_scope(program, &scope);
        let mut pass = Pass {
            old: mem::take(&mut self.tables),
            new: VecDeque::new(),
            skipped_count: 0,
        };
        let outcome = direct.prove_clause(&clause.given, clause.formula.head(), &mut pass);
        let is_true = outcome.is_ok() && !direct.has_overflowed;

        self.tables = pass.new;
        self.trial.state_count += 1;
        self.trial.work += direct.work;
        self.trial.skipped_count += pass.skipped_count;
        if !is_true || self.tables.is_empty() {
            self.pause();
            return false;
        }

        if self.trial.state_count == TRIAL_LEN {
            let trial = mem::take(&mut self.trial);
            if trial.work * EVALUATOR_SPEEDUP > trial.skipped_count {
                self.pause();
            } else {
                self.pause_len = 0;
            }
        }
        true
    }

    /// Leaves the next states to the evaluator. Pauses grow, so that futile attempts take a vanishing share of a run.
    fn pause(&mut self) {
        self.tables.clear();
        self.trial = Trial::default();
        self.pause_len += self.pause_len / 2 + TRIAL_LEN;
        self.paused_count = self.pause_len;
    }
}

fn mentioned_variables(program: &Program, clause: &Clause) -> Vec<VariableId> {
    let inputs = Inputs::new(&program.model, Input::of);
    let mut variables = Vec::new();
    for input in clause.exprs().flat_map(|e| inputs.of(e)) {
        if let Input::Variable(id) = input
            && !variables.contains(&id)
        {
            variables.push(id);
        }
    }
    variables
}

/// Returns the value that a property sees of the variable `id`, or `None` if only the evaluator can tell.
fn variable_value(program: &Program, id: VariableId, state: &StateView<'_>) -> Option<Value> {
    let observation = match program.location(id) {
        VariableLocation::Global(at) => {
            return state.globals.get(usize::from(at)).copied().cloned();
        }
        VariableLocation::Observed(
            observation @ (Observation::OfProcess(..) | Observation::ProgramCounter),
        ) => observation,
        VariableLocation::Observed(_) | VariableLocation::Local => return None,
    };

    let mut entries = Function::new();
    for process in &state.processes {
        if observation.involves(process.declaration) {
            let value = program.observe_one(observation, process).ok()?;
            entries.insert(process.id.clone(), value.into_owned());
        }
    }

    if program.is_indexed(observation) {
        return Some(Value::function(entries));
    }
    entries.values().next().cloned()
}

fn address<T>(part: &T) -> usize {
    std::ptr::from_ref(part).addr()
}

fn require(is_true: bool) -> Outcome<()> {
    is_true.then_some(()).ok_or(Declined)
}

impl<'e> Direct<'e> {
    fn prove_clause(
        &mut self,
        given: &'e [ClauseBinding],
        formula: &'e Expr,
        pass: &mut Pass,
    ) -> Outcome<()> {
        let Some((first, rest)) = given.split_first() else {
            return self.prove(formula, pass);
        };

        let claim = |this: &mut Self, pass: &mut Pass| this.prove_clause(rest, formula, pass);
        match first {
            ClauseBinding::Each(binding) => {
                let groups = self.groups(slice::from_ref(binding))?;
                self.prove_groups(address(first), &groups, pass, &claim)
            }
            ClauseBinding::Is(name, e) => {
                self.with_arguments(&[*name], slice::from_ref(e), |this| claim(this, pass))
            }
        }
    }

    /// Succeeds if `e` is true. This enters no `LET`, whose cached definitions would hide reads from later instances.
    fn prove(&mut self, e: &'e Expr, pass: &mut Pass) -> Outcome<()> {
        match &e.kind {
            ExprKind::And(parts) => parts.iter().try_for_each(|part| self.prove(part, pass)),
            ExprKind::Call(id, arguments) => {
                let operator = &self.model().operators[id.index()];
                self.with_arguments(&operator.parameters, arguments, |this| {
                    this.prove(&operator.body, pass)
                })
            }
            ExprKind::Quantified(Quantifier::ForAll, bindings, body) => {
                let groups = self.groups(bindings)?;
                self.prove_groups(address(e), &groups, pass, &|this, pass| {
                    this.prove(body, pass)
                })
            }
            ExprKind::Builtin(op, operands) => match (op.id, &operands[..]) {
                (Op::And, parts) => parts.iter().try_for_each(|part| self.prove(part, pass)),
                (Op::Implies, [condition, then]) => match self.truth(condition)? {
                    true => self.prove(then, pass),
                    false => Ok(()),
                },
                (Op::SubsetEq, [subset, set]) => match self.elements(subset)? {
                    elements if elements.len() < MIN_TABLE_LEN => require(self.truth(e)?),
                    elements => {
                        let site = self.site(address(e), &[]);
                        self.prove_instances(site, &elements, pass, &|this, element, _| {
                            require(this.contains(set, element)?)
                        })
                    }
                },
                _ => require(self.truth(e)?),
            },
            _ => require(self.truth(e)?),
        }
    }

    /// Succeeds if `claim` does for each combination of the elements of `groups`.
    fn prove_groups(
        &mut self,
        address: usize,
        groups: &[Group<'e>],
        pass: &mut Pass,
        claim: Claim<'_, 'e>,
    ) -> Outcome<()> {
        let Some(((names, is_tuple, elements), rest)) = groups.split_first() else {
            return claim(self, pass);
        };

        let instance = |this: &mut Self, element: &Value, pass: &mut Pass| {
            this.scoped(|this| {
                this.bind_element(names, *is_tuple, element)?;
                this.prove_groups(address, rest, pass, claim)
            })
        };
        self.prove_instances(self.site(address, rest), elements, pass, &instance)
    }

    fn site(&self, address: usize, later_groups: &[Group<'e>]) -> Site {
        let value = |(_, meaning): &(BoundId, Meaning<'e>)| match meaning {
            Meaning::Value(value) => Some(value.clone()),
            Meaning::Definition(_) | Meaning::Declined => None,
        };
        Site {
            address,
            names: self.names.iter().map(value).collect(),
            ranges: later_groups.iter().map(|group| group.2.clone()).collect(),
        }
    }

    /// Succeeds if `instance` does for each of the `elements`.
    fn prove_instances(
        &mut self,
        site: Site,
        elements: &Elements,
        pass: &mut Pass,
        instance: &dyn Fn(&mut Self, &Value, &mut Pass) -> Outcome<()>,
    ) -> Outcome<()> {
        // Tables inside tables would take quadratic memory.
        if elements.len() < MIN_TABLE_LEN || self.reads.is_some() {
            self.work += elements.len();
            let refutes = |element| instance(self, &element, pass).map(|()| false);
            return elements.any(refutes).map(drop);
        }

        let known = pass.old.iter().position(|table| table.site == site);
        let mut table = known.and_then(|at| pass.old.remove(at)).unwrap_or(Table {
            site,
            elements: Elements::Range(0, 0),
            inputs: BTreeMap::new(),
        });
        let stale = table.advance(elements, self.scope)?;
        self.work += stale.len();
        pass.skipped_count += elements.len() - stale.len();

        for element in &stale {
            self.reads = Some(RefCell::default());
            let outcome = instance(self, element, pass);
            let reads = self.reads.take().unwrap_or_default();
            outcome?;

            for read in reads.into_inner() {
                let value = self.scope.input_value(read.input).ok_or(Declined)?;
                let (_, readers) = table
                    .inputs
                    .entry(read.input)
                    .or_insert_with(|| (value.clone(), Readers::default()));
                readers.add(read, value, element);
            }
        }
        pass.new.push_back(table);
        Ok(())
    }
}

impl Table {
    /// Moves the table to the state of `scope`, and returns the `elements` whose instances must be evaluated there.
    fn advance(&mut self, elements: &Elements, scope: &dyn Scope) -> Outcome<Vec<Value>> {
        let mut stale = Vec::new();
        for (input, (old, readers)) in &mut self.inputs {
            let new = scope.input_value(*input).ok_or(Declined)?;
            readers.invalidate(old, new, &mut stale);
            old.clone_from(new);
        }

        match (mem::replace(&mut self.elements, elements.clone()), elements) {
            (Elements::Set(old), Elements::Set(new)) => {
                new.changed_keys(&old, |element| stale.push(element.clone()));
            }
            (Elements::Range(old_first, old_len), Elements::Range(first, len))
                if old_first == *first =>
            {
                stale.extend((old_len..*len).map(|at| Value::Int(first + at as i64)));
            }
            (Elements::Set(_) | Elements::Range(..), _) => {
                elements.any(|element| {
                    stale.push(element);
                    Ok(false)
                })?;
            }
        }

        stale.sort_unstable();
        stale.dedup();
        stale.retain(|element| elements.contains(element));
        Ok(stale)
    }
}
