//! The data flow of the next-state relation: the reads of each variable, and the control-flow graph between labels.
//!
//! The analysis follows the paths through an action in the order of evaluation. Any form that it does not know counts
//! as a read of everything that the form mentions, and as an arbitrary write of each variable with a prime.

mod updates;

use std::collections::{BTreeMap, BTreeSet};

use super::reads::{Control, Guard, Key, Label, Read, ReadSets};
use crate::graph::{Binding, Form, Graph, NodeId, Part};
use crate::spec::Builtin;
use crate::value::Store;

/// The largest number of visits of a path to a node.
const MAX_VISITS: usize = 1_000_000;

pub(super) struct Flow {
    pub(super) variables: Vec<Usage>,
    pub(super) edges: BTreeSet<Edge>,
}

/// The reads and writes of one variable.
#[derive(Clone, Default)]
pub(super) struct Usage {
    /// The reads of the value that the variable has before a step.
    pub(super) reads: BTreeSet<Read>,
    /// `true` if a read is anything but a conjunct `~variable` of a step.
    pub(super) is_observed: bool,
    /// The sign of each constant that a step adds, and `None` for any other change.
    pub(super) changes: BTreeSet<Option<i64>>,
    /// `true` if an addition to the variable, or to a part of it, is assumed not to overflow.
    pub(super) is_incremented: bool,
    /// `true` if the variable's old value may decide whether a step changes the state or stutters.
    pub(super) decides_stuttering: bool,
}

/// An assignment to the program counter. `None` stands for any process or label.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Jump {
    pub(super) key: Option<Key>,
    pub(super) target: Option<Label>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edge {
    /// The labels at which the step can start, or `None` for any.
    pub(super) sources: Option<Vec<Label>>,
    pub(super) jump: Jump,
    /// The variables and entries that the step certainly overwrites.
    pub(super) killed: BTreeSet<(usize, Key)>,
}

/// The merged knowledge about all paths to a point that have the same guards and jumps.
#[derive(Clone, Default)]
struct Path {
    guards: BTreeSet<Guard>,
    jumps: BTreeSet<Jump>,
    killed: BTreeSet<(usize, Key)>,
    /// The variables that may be assigned, each with `true` if it certainly is.
    assigned: BTreeMap<usize, bool>,
    /// `true` if the step certainly changes the state.
    is_moving: bool,
    /// The variables that a path writes without certainly changing the state.
    still_writes: BTreeSet<usize>,
}

impl Path {
    fn note_write(&mut self, variable: usize) {
        self.still_writes
            .extend((!self.is_moving).then_some(variable));
    }
}

struct Walker<'g> {
    graph: &'g Graph,
    control: Option<Control>,
    read_sets: ReadSets<'g>,
    flow: Flow,
    visit_count: usize,
}

impl Flow {
    /// Analyses the choice between the actions `steps`, and the `observers`. Returns `None` if there are too many paths,
    /// or if `graph` has hidden writes.
    pub(super) fn of(
        graph: &Graph,
        steps: &[NodeId],
        observers: &[NodeId],
        store: &Store,
        variable_count: usize,
        control: Option<Control>,
    ) -> Option<Self> {
        if graph.has_hidden_writes {
            return None;
        }
        let mut walker = Walker {
            graph,
            control,
            read_sets: ReadSets::new(graph, store, control),
            flow: Self {
                variables: vec![Usage::default(); variable_count],
                edges: BTreeSet::new(),
            },
            visit_count: 0,
        };

        for step in steps {
            for mut path in walker.action(*step, vec![Path::default()])? {
                walker.add_edges(&mut path, |_| true);
                for variable in path.still_writes {
                    walker.flow.variables[variable].decides_stuttering = true;
                }
            }
        }
        for observer in observers {
            walker.read(*observer, &Path::default());
        }
        Some(walker.flow)
    }

    /// Adds the changes inside each `ENABLED`. It can give a variable a value that no step gives it, and that variable is
    /// then no counter.
    pub(super) fn add_enabled_changes(&mut self, graph: &Graph, store: &Store) {
        use Builtin::{ActionAndChange, ActionOrStutter, Enabled, Prime, Unchanged};

        let mut read_sets = ReadSets::new(graph, store, None);
        let mut visit = |node: NodeId| {
            if let Some((variable, step)) = addition(graph, node) {
                let sign = (step != 0).then_some(Some(step.signum()));
                self.variables[variable].changes.extend(sign);
                return false;
            }

            let has_prime = matches!(
                graph[node].form,
                Form::Builtin(Prime | Unchanged | ActionOrStutter | ActionAndChange)
            );
            if has_prime {
                for read in read_sets.of(node).iter().filter(|read| read.is_primed) {
                    self.variables[read.variable].changes.insert(None);
                }
            }
            !has_prime
        };

        for node in &graph.nodes {
            if node.form == Form::Builtin(Enabled) {
                graph.walk_without_frames(node.operands[0], &mut visit);
            }
        }
    }
}

/// Splits `x' = x + number` or `x' = x` into the variable and the number.
fn addition(graph: &Graph, node: NodeId) -> Option<(usize, i64)> {
    let (Form::Builtin(Builtin::Equal), &[left, right]) = graph.view(node) else {
        return None;
    };
    let target = graph
        .part(left)
        .filter(|part| part.is_primed && part.keys.is_empty())?;
    let (old, step) = graph.increment(right).unwrap_or((right, 0));
    (graph[old].form == Form::Variable(target.variable)).then_some((target.variable, step))
}

fn merge(paths: impl IntoIterator<Item = Path>) -> Vec<Path> {
    let mut paths: Vec<_> = paths.into_iter().collect();
    paths.sort_by(|one, other| (&one.guards, &one.jumps).cmp(&(&other.guards, &other.jumps)));
    paths.dedup_by(|path, merged| {
        if (&path.guards, &path.jumps) != (&merged.guards, &merged.jumps) {
            return false;
        }
        merged.is_moving &= path.is_moving;
        merged.still_writes.append(&mut path.still_writes);
        merged.killed.retain(|entry| path.killed.contains(entry));
        for (variable, is_certain) in &mut merged.assigned {
            *is_certain &= path.assigned.remove(variable) == Some(true);
        }
        merged
            .assigned
            .extend(path.assigned.keys().map(|variable| (*variable, false)));
        true
    });
    paths
}

impl Walker<'_> {
    /// Returns the paths that leave `node`, given those that enter it.
    fn action(&mut self, node: NodeId, mut paths: Vec<Path>) -> Option<Vec<Path>> {
        self.visit_count += paths.len() + 1;
        if self.visit_count > MAX_VISITS {
            return None;
        }

        let is_action = self.graph[node].is_action;
        match self.graph.view(node) {
            (Form::Failure, _) => Some(Vec::new()),
            (Form::Builtin(Builtin::And), conjuncts) => conjuncts
                .iter()
                .try_fold(paths, |paths, conjunct| self.action(*conjunct, paths)),
            (Form::Builtin(Builtin::Or), arms) if is_action => {
                let mut ends = Vec::new();
                for arm in arms {
                    ends.extend(self.action(*arm, paths.clone())?);
                }
                Some(merge(ends))
            }
            (Form::Builtin(Builtin::If), &[condition, then, otherwise]) if is_action => {
                let mut taken = paths.clone();
                for path in &mut taken {
                    self.read(condition, path);
                    path.guards.extend(self.read_sets.guards(condition));
                }
                let ends = self.action(then, taken)?;
                Some(merge(
                    ends.into_iter().chain(self.action(otherwise, paths)?),
                ))
            }
            (Form::Binding(Binding::Exists), [bounds @ .., body]) if is_action => {
                self.choice(bounds, *body, paths)
            }
            _ => {
                paths.iter_mut().for_each(|path| self.conjunct(node, path));
                Some(paths)
            }
        }
    }

    fn choice(&mut self, bounds: &[NodeId], body: NodeId, paths: Vec<Path>) -> Option<Vec<Path>> {
        let mut names = Vec::new();
        for bound in bounds.chunks(2) {
            names.extend(
                self.graph[bound[0]]
                    .operands
                    .iter()
                    .chain(&bound[..1])
                    .copied()
                    .map(Key::Name),
            );
            paths.iter().for_each(|path| self.read(bound[1], path));
        }

        // A later conjunct may share these nodes, and bind the names to other elements.
        let mut paths = self.action(body, paths)?;
        for path in &mut paths {
            self.add_edges(path, |jump| {
                jump.key.is_some_and(|key| names.contains(&key))
            });
            path.guards.retain(|guard| !names.contains(&guard.key));
            path.killed.retain(|(_, key)| !names.contains(key));
        }
        Some(merge(paths))
    }

    /// Moves the selected jumps of `path` to the control-flow graph.
    fn add_edges(&mut self, path: &mut Path, is_selected: impl Fn(&Jump) -> bool) {
        for jump in path.jumps.iter().copied().filter(&is_selected) {
            let guard = path.guards.iter().find(|guard| Some(guard.key) == jump.key);
            self.flow.edges.insert(Edge {
                sources: guard.map(|guard| guard.labels.clone()),
                jump,
                killed: path.killed.clone(),
            });
        }
        path.jumps.retain(|jump| !is_selected(jump));
    }

    fn conjunct(&mut self, node: NodeId, path: &mut Path) {
        let graph = self.graph;
        let (form, operands) = graph.view(node);
        let part = operands.first().and_then(|first| graph.part(*first));

        // Only the first `x' = e` is an assignment. A second one compares, and so reads.
        let is_target = |part: &Part| {
            part.is_primed && part.keys.is_empty() && !path.assigned.contains_key(&part.variable)
        };
        // Once every variable is assigned, a true alternative hides the errors of the others.
        let is_incomplete = path.assigned.len() < self.flow.variables.len();

        match (form, part) {
            (Form::Assign, Some(part)) => self.assign(part, operands[1], path),
            (Form::Builtin(Builtin::Equal), Some(part)) if is_target(&part) => {
                self.assign(part, operands[1], path)
            }
            (Form::Builtin(Builtin::In), Some(part)) if is_target(&part) => {
                self.read(operands[1], path);
                self.write_anything(part.variable, path);
                path.killed.insert((part.variable, Key::Whole));
                path.assigned.insert(part.variable, true);
            }
            (Form::Builtin(Builtin::Not), Some(part))
                if part.keys.is_empty() && !part.is_primed && is_incomplete =>
            {
                self.add_read(Read::of(graph, &part, None), path);
            }
            (Form::Builtin(Builtin::Unchanged), _) => self.keep(operands[0], path),
            (Form::Bind | Form::Pick, _) => self.read(operands[1], path),
            (Form::Evaluate, _) => self.evaluate(operands[0], path),
            _ => {
                self.read(node, path);
                for read in self.read_sets.of(node).iter().filter(|read| read.is_primed) {
                    self.write_anything(read.variable, path);
                }
                path.guards.extend(self.read_sets.guards(node));
            }
        }
    }

    /// Analyses `UNCHANGED subscript`.
    fn keep(&mut self, subscript: NodeId, path: &mut Path) {
        match self.graph.view(subscript) {
            (Form::Record(_), items) => items.iter().for_each(|item| self.keep(*item, path)),
            (Form::Variable(variable), _) => {
                if path.assigned.insert(*variable, true).is_some() {
                    self.read(subscript, path);
                }
            }
            _ => {
                for read in self.read_sets.of(subscript).iter() {
                    self.observe(
                        Read {
                            guards: BTreeSet::new(),
                            ..*read
                        },
                        path,
                    );
                    self.write_anything(read.variable, path);
                }
            }
        }
    }

    /// Records that `variable` may get any value, unless the path has certainly assigned it.
    fn write_anything(&mut self, variable: usize, path: &mut Path) {
        if !*path.assigned.entry(variable).or_default() {
            self.flow.variables[variable].changes.insert(None);
            path.note_write(variable);
            path.jumps
                .extend(self.is_control(variable).then(Jump::default));
        }
    }

    fn is_control(&self, variable: usize) -> bool {
        self.control
            .is_some_and(|control| control.variable == variable)
    }

    fn read(&mut self, term: NodeId, path: &Path) {
        for read in self.read_sets.of(term).iter() {
            self.observe(read.clone(), path);
        }
    }

    fn observe(&mut self, read: Read, path: &Path) {
        let is_killed = |key| path.killed.contains(&(read.variable, key));
        let sees_new_value =
            read.is_primed && (is_killed(Key::Whole) || read.key.is_some_and(is_killed));
        if !sees_new_value {
            self.flow.variables[read.variable].is_observed = true;
            self.add_read(read, path);
        }
    }

    fn add_read(&mut self, mut read: Read, path: &Path) {
        read.guards.extend(path.guards.iter().cloned());
        self.flow.variables[read.variable].reads.insert(read);
    }
}
