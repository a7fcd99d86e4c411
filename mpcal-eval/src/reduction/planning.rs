//! The order of the analyses, and the description of their results.

use std::collections::{BTreeMap, BTreeSet};

use super::budget::{self, Budget};
use super::classes::{Classifier, Obstacle};
use super::flow::Flow;
use super::fragments::lineage;
use super::inference::Inference;
use super::masks::{self, Mask, Owner, Process};
use super::mixtures::{compared_sorts, mixed_types, with_parts};
use super::reads::{Control, Key};
use super::sorts::{Child, SortId};
use super::symmetry::{Class, MAX_ATOMS, Symmetry};
use super::{Finding, FindingKind, Reduction, ReductionOptions};
use crate::graph::{Binding, Form, Graph};
use crate::machine::Layout;
use crate::spec::Location;
use crate::value::{Kind, Store, ValueId};

/// The largest numbers of processes and of variables that are dead at some label. A set of either is a `u64`.
const MAX_TRACKED: usize = 64;

/// The start of the name of the variable that the compiler adds for the end of the faults.
const FAULT_FLAG: &str = "faultsEnded";

/// The inputs of the analyses.
pub(crate) struct Planner<'p> {
    pub(crate) graph: &'p Graph,
    pub(crate) layout: &'p Layout,
    /// The variables of some initial states. There is at least one state.
    pub(crate) samples: &'p [Vec<ValueId>],
    /// `true` if there are no other initial states.
    pub(crate) has_all_samples: bool,
    /// The orbits of the declared `SYMMETRY`.
    pub(crate) orbits: &'p [Vec<ValueId>],
    /// The test of a [budget] on the initial states. It returns the labels of the harmless steps, or `None`.
    pub(crate) harmless_steps: &'p dyn Fn(usize) -> Option<Vec<u32>>,
    pub(crate) options: ReductionOptions,
    pub(crate) findings: Vec<Finding>,
}

impl Planner<'_> {
    /// Returns the reduction, unless there is none. `store` holds the constants and the samples.
    pub(crate) fn plan(&mut self, store: &mut Store) -> Option<Reduction> {
        let variable_count = self.layout.state_count;
        let (control, processes) = self.processes(store).unzip();
        let processes = processes.unwrap_or_default();

        let mut masks = vec![None; variable_count];
        let mut directions = vec![None; variable_count];
        let mut fault_flag = None;
        let mut budget = None;
        let Graph {
            next, observers, ..
        } = self.graph;
        if let Some(mut flow) = Flow::of(
            self.graph,
            &[*next],
            observers,
            store,
            variable_count,
            control,
        ) {
            flow.add_enabled_changes(self.graph, store);
            masks = self.masks(&flow, store, control, &processes);
            directions = self.directions(&flow, &masks);
            fault_flag = self.fault_flag(&flow);
            budget = self.budget(store);
        }
        let has_dead = masks
            .iter()
            .any(|mask| matches!(mask, Some(Mask::Dead(..))));
        let control = control.filter(|_| has_dead).map(|control| control.variable);

        let mut inference = Inference::of(self.graph, store, &directions);
        if let Some(control) = control {
            tie_to_processes(&mut inference, store, control, &processes, &masks);
        }

        // The graph lacks the initial predicate, which may choose any element of a tested set.
        let tested_sets = match self.has_all_samples {
            true => self.graph.tested_sets(),
            false => Vec::new(),
        };
        let mut classifier = Classifier::new(store, inference, self.samples, &tested_sets);
        if !self.establishes_declared(&mut classifier) {
            return None;
        }
        let classes = self.classes(&mut classifier, &masks);
        let symmetry = Symmetry::new(self.graph, &classifier.inference, classes);
        if !self.check_types(&classifier, &symmetry, &masks) {
            return None;
        }

        // The search only notices a partial sum that is large in the order that it evaluates.
        self.findings.extend(symmetry.sum.map(|sum| Finding {
            kind: FindingKind::Caution,
            message: "if this sum has huge terms that cancel, the search may miss an overflow in another order".to_owned(),
            location: Some(sum),
        }));

        self.findings.sort_by_key(|finding| finding.kind);
        self.findings
            .iter()
            .any(Finding::is_reduction)
            .then(|| Reduction {
                symmetry,
                depths: (0..variable_count)
                    .map(|variable| self.depth(variable, &masks))
                    .collect(),
                counters: (0..variable_count)
                    .filter(|variable| directions[*variable].is_some())
                    .collect(),
                masks,
                control,
                processes,
                fault_flag,
                budget,
            })
    }

    fn report(&mut self, kind: FindingKind, message: String) {
        self.findings.push(Finding {
            kind,
            message,
            location: None,
        });
    }

    fn report_obstacle(
        &mut self,
        kind: FindingKind,
        subject: &str,
        (restriction, location): Obstacle,
    ) {
        let location = Some(location).filter(|location| location.start < location.end);
        let culprit = if location.is_some() {
            "this expression"
        } else {
            "the model"
        };
        let message = format!("{subject}, because {culprit} {}", restriction.describe());
        self.findings.push(Finding {
            kind,
            message,
            location,
        });
    }

    /// Returns the program counter and the processes of the first sample, if the specification has labels.
    fn processes(&self, store: &Store) -> Option<(Control, Vec<Process>)> {
        let layout = self.layout;
        let variable = layout.variables[..layout.state_count]
            .iter()
            .position(|name| &**name == "pc")?;
        let counter = self.samples[0][variable];
        let control = Control {
            variable,
            is_indexed: counter.is_function(),
        };
        if !control.is_indexed {
            let is_single_slot = layout.nodes[variable].child_count == 0;
            return is_single_slot.then(|| {
                (
                    control,
                    vec![Process {
                        key: Key::Whole,
                        label: counter.0,
                    }],
                )
            });
        }

        let mut processes = Vec::new();
        for (at, label) in store.items(counter).iter().enumerate() {
            let id = Some(store.key(store.shape(counter), at)).filter(|id| id.is_immediate())?;
            processes.push(Process {
                key: Key::Constant(id.0),
                label: label.0,
            });
        }
        (processes.len() <= MAX_TRACKED && layout.nodes[variable].is_flat)
            .then_some((control, processes))
    }

    fn masks(
        &mut self,
        flow: &Flow,
        store: &Store,
        control: Option<Control>,
        processes: &[Process],
    ) -> Vec<Option<Mask>> {
        let mut found = vec![None; flow.variables.len()];
        let mut dead_count = 0;
        for (variable, usage) in flow.variables.iter().enumerate() {
            if usage.changes.is_empty()
                || self.options.checks_liveness && usage.decides_stuttering
                || control.is_some_and(|control| control.variable == variable)
            {
                continue;
            }

            let name = &self.layout.variables[variable];
            if let Some(mask) = masks::history(flow, variable) {
                self.report(
                    FindingKind::History,
                    format!("ignoring `{name}`, which no later step and no property reads"),
                );
                if usage.is_incremented {
                    self.report(
                        FindingKind::Caution,
                        format!("if `{name}` counts without a bound, the search misses its eventual overflow"),
                    );
                }
                found[variable] = Some(mask);
            } else if dead_count < MAX_TRACKED {
                let Some((mask, labels)) =
                    masks::dead(flow, store, processes, variable, self.samples[0][variable])
                else {
                    continue;
                };
                let labels: BTreeSet<_> = labels
                    .into_iter()
                    .map(|label| store.text(ValueId(label)))
                    .collect();
                let labels = Vec::from_iter(labels).join(", ").replace('"', "");
                self.report(
                    FindingKind::Dead,
                    format!("ignoring `{name}` where it is dead, at {labels}"),
                );
                found[variable] = Some(mask);
                dead_count += 1;
            }
        }
        found
    }

    /// Returns the direction of each variable that only grows or only shrinks.
    fn directions(&self, flow: &Flow, masks: &[Option<Mask>]) -> Vec<Option<i64>> {
        let direction = |variable: usize| {
            let changes = &flow.variables[variable].changes;
            let is_counter = changes.len() == 1 && masks[variable].is_none();
            changes.first()?.filter(|sign| *sign != 0 && is_counter)
        };
        (0..masks.len()).map(direction).collect()
    }

    /// Returns the flag for the end of the faults, if setting it only disables steps and that cannot change the verdict.
    fn fault_flag(&mut self, flow: &Flow) -> Option<usize> {
        let names = &self.layout.variables;
        let flag = names
            .iter()
            .zip(&flow.variables)
            .position(|(name, usage)| name.starts_with(FAULT_FLAG) && !usage.is_observed)?;

        let name = &names[flag];
        if self.options.checks_liveness {
            return None;
        }
        if self.options.checks_deadlock {
            self.report(
                FindingKind::Obstacle,
                format!("`{name}` is kept, because faults could hide a deadlock (see `--allow-deadlock`)"),
            );
            return None;
        }
        self.report(
            FindingKind::Faults,
            format!("never setting `{name}`, which matters only for liveness and deadlock"),
        );
        Some(flag)
    }

    /// Returns a budget whose steps are harmless.
    fn budget(&mut self, store: &Store) -> Option<Budget> {
        let variables = budget::candidates(self.graph, store, self.layout.state_count);
        let budget = variables.into_iter().find_map(|variable| {
            let labels = (self.harmless_steps)(variable)?;
            Some(Budget { variable, labels })
        })?;

        let name = &self.layout.variables[budget.variable];
        self.report(
            FindingKind::Faults,
            format!("starting only with `{name} = 0`, because the steps that it counts change nothing else"),
        );
        Some(budget)
    }

    /// Returns the number of levels of functions that the facts of a variable must keep apart.
    fn depth(&self, variable: usize, masks: &[Option<Mask>]) -> usize {
        let layout = self.layout;
        let depths = layout.nodes[variable]
            .slots
            .clone()
            .map(|slot| lineage(layout, layout.leaves[slot as usize] as usize).len() - 1);
        depths.fold(
            usize::from(matches!(masks[variable], Some(Mask::Dead(Owner::Each, _)))),
            usize::max,
        )
    }

    /// Returns `true` if the inferred symmetry can replace the declared one. Otherwise that is the only finding.
    fn establishes_declared(&mut self, classifier: &mut Classifier<'_>) -> bool {
        for orbit in self.orbits {
            let mut sorts = Vec::new();
            for (sort, scalars) in &mut classifier.scalars {
                if orbit.iter().any(|value| scalars.contains_key(&value.0)) {
                    for value in orbit {
                        scalars.entry(value.0).or_default();
                        classifier.storable.insert((*sort, *value));
                    }
                    sorts.push(*sort);
                }
            }

            if let Some(obstacle) = sorts
                .into_iter()
                .find_map(|sort| first_obstacle(classifier, sort, orbit))
            {
                let subject = format!(
                    "the search trusts the declared SYMMETRY of {}, which is not established",
                    listed(classifier.store, orbit)
                );
                self.findings.clear();
                self.report_obstacle(FindingKind::Declared, &subject, obstacle);
                return false;
            }
        }

        let keeps_declared = !self.orbits.is_empty() && self.options.omits_symmetry;
        self.findings.retain(|_| !keeps_declared);
        !keeps_declared
    }

    /// Returns the classes that occur in the state, and reports the sets that a step chooses from but that are not one.
    fn classes(&mut self, classifier: &mut Classifier<'_>, masks: &[Option<Mask>]) -> Vec<Class> {
        let mut classes = Vec::new();
        if self.options.omits_symmetry {
            return classes;
        }

        let stored = stored_sorts(&classifier.inference, masks);
        for &sort in stored.keys() {
            for mut members in classifier.classes(sort) {
                let counters = classifier
                    .counters
                    .get(&sort)
                    .filter(|_| members[0].kind() == Kind::Integer);
                let counters = counters.cloned().unwrap_or_default();
                if let Some(least) = self.options.least_refill {
                    members.retain(|id| {
                        !counters
                            .iter()
                            .any(|counter| counter.may_reissue(least, *id))
                    });
                }
                classes.push(Class {
                    sort,
                    members,
                    counters,
                });
            }
        }

        // Any subset of a class is a class. A huge set of values must not crowd out the processes.
        classes.sort_by_key(|class| class.members.len());
        let mut free_count = MAX_ATOMS;
        classes.retain_mut(|class| {
            if class.members.len() < 2 {
                return false;
            }
            class.members.truncate(free_count);
            free_count -= class.members.len();
            class.members.len() > 1
        });

        for Class {
            sort,
            members,
            counters,
        } in classes.iter().rev()
        {
            let names = &self.layout.variables;
            let values = match counters.first() {
                Some(counter) => format!("the ids that `{}` has issued", names[counter.variable]),
                None => listed(classifier.store, members),
            };
            self.report(
                FindingKind::Symmetry,
                format!("the symmetry of {values}, as in `{}`", names[stored[sort]]),
            );
        }

        // One counter can issue ids of several sorts.
        self.findings
            .dedup_by(|one, other| one.message == other.message);
        self.report_broken_sets(classifier, &stored);
        classes
    }

    /// Reports reduced values of mixed types. Returns `false` if they rule the reduction out.
    fn check_types(
        &mut self,
        classifier: &Classifier<'_>,
        symmetry: &Symmetry,
        masks: &[Option<Mask>],
    ) -> bool {
        let Inference {
            sorts, variables, ..
        } = &classifier.inference;
        let is_reordered = |sort: &SortId| {
            let mut parts = [Child::Element, Child::Key]
                .into_iter()
                .filter_map(|child| sorts.existing(*sort, child));
            parts.any(|part| symmetry.moved.binary_search(&part).is_ok())
        };
        let accumulates = |mask: &Option<Mask>| matches!(mask, Some(Mask::History(skeleton)) if skeleton.has_kinds);
        let histories = variables
            .iter()
            .zip(masks)
            .filter_map(|(sort, mask)| accumulates(mask).then_some(*sort));

        let mut reduced = with_parts(sorts, histories);
        reduced.extend(symmetry.moved.iter().copied().filter(is_reordered));

        let compared = &reduced & &compared_sorts(self.graph, classifier);
        if let Some([one, other]) = mixed_types(self.graph, classifier, compared.into_iter()) {
            self.findings.clear();
            let message = format!(
                "the model compares values that mix {one} and {other}, which may fail only in a skipped state"
            );
            self.report(FindingKind::Obstacle, message);
            return false;
        }

        if let Some([one, other]) = mixed_types(self.graph, classifier, reduced.into_iter()) {
            let message = format!(
                "a reduced value can mix {one} and {other}, so the search may miss an error from comparing them"
            );
            self.report(FindingKind::Caution, message);
        }
        true
    }

    fn report_broken_sets(
        &mut self,
        classifier: &mut Classifier<'_>,
        stored: &BTreeMap<SortId, usize>,
    ) {
        let graph = self.graph;
        let choices = graph.nodes.iter().filter(|node| {
            node.is_action && matches!(node.form, Form::Pick | Form::Binding(Binding::Exists))
        });
        let mut reported = BTreeSet::new();

        for bound in choices.flat_map(|node| node.operands.as_chunks::<2>().0) {
            let sort = classifier.inference.sorts.root(bound[0]);
            let Some(set) = graph
                .constant(bound[1])
                .filter(|set| set.is_set() && stored.contains_key(&sort))
            else {
                continue;
            };
            let members = classifier.store.items(set).to_vec();
            if let Some(obstacle) =
                first_obstacle(classifier, sort, &members).filter(|_| reported.insert(set.0))
            {
                let subject = format!(
                    "the values {} are not all permuted",
                    listed(classifier.store, &members)
                );
                self.report_obstacle(FindingKind::Obstacle, &subject, obstacle);
            }
        }
    }
}

fn listed(store: &mut Store, values: &[ValueId]) -> String {
    let mut values = values.to_vec();
    values.sort_by(|one, other| store.compare(*one, *other));
    let set = store.sorted_set(&values);
    store.excerpt(set)
}

/// Returns an obstacle to exchanging two of the scalars among `values`.
fn first_obstacle(
    classifier: &mut Classifier<'_>,
    sort: SortId,
    values: &[ValueId],
) -> Option<Obstacle> {
    values.windows(2).take(MAX_ATOMS).find_map(|pair| {
        let is_scalar = pair[0].is_immediate() && pair[0].kind() != Kind::Boolean;
        let are_alike = is_scalar && classifier.category(pair[0]) == classifier.category(pair[1]);
        are_alike.then(|| classifier.obstacle(sort, [pair[0], pair[1]]))?
    })
}

/// Makes every permutation move the dead entries of variables along with the labels of their owners.
fn tie_to_processes(
    inference: &mut Inference,
    store: &mut Store,
    control: usize,
    processes: &[Process],
    masks: &[Option<Mask>],
) {
    let Inference {
        sorts,
        variables,
        constants,
        ..
    } = inference;
    let ids: Vec<_> = processes
        .iter()
        .filter_map(|process| process.id())
        .collect();
    let set = sorts.fresh();
    let id = sorts.child(set, Child::Element);
    constants.push((set, store.sorted_set(&ids), Location::default()));

    for (variable, mask) in masks.iter().enumerate() {
        if variable == control || matches!(mask, Some(Mask::Dead(Owner::Each, _))) {
            let key = sorts.child(variables[variable], Child::Key);
            sorts.unify(key, id);
        }
    }
}

/// Returns the sorts that occur in a variable other than history, each with the first such variable.
fn stored_sorts(inference: &Inference, masks: &[Option<Mask>]) -> BTreeMap<SortId, usize> {
    let mut stored = BTreeMap::new();
    for (variable, mask) in masks.iter().enumerate() {
        let is_history = matches!(mask, Some(Mask::History(_)));
        let mut pending = Vec::from_iter(
            (!is_history).then(|| inference.sorts.root(inference.variables[variable])),
        );
        while let Some(sort) = pending.pop() {
            stored.entry(sort).or_insert_with(|| {
                pending.extend(inference.sorts.parts(sort));
                variable
            });
        }
    }
    stored
}
