//! The steps of a plain specification.
//!
//! A step is an action and belongs to no process, unless the specification has a function `pc` from processes to labels,
//! as the translation of a PlusCal algorithm has.

use mpcal_check::{Component, ComponentValue, Specification, State};
use mpcal_compiler::{Sources, Span};
use mpcal_eval::spec::{Location, Spec};
use mpcal_eval::{Decision, Path, PathFinder};
use mpcal_exec::Decision as ShownDecision;
use mpcal_values::Value;
use mpcal_view::{Branch, LaneId, Run, Step};

use super::channels::{is_node_action, node_of};
use super::listing::Listing;

pub(super) struct Actions<'m> {
    /// The system that has named the actions, or `None` if TLC has.
    system: Option<&'m Specification>,
    finder: Option<PathFinder>,
    /// The id and the lane of each process.
    lanes: Vec<(Value, LaneId)>,
}

impl<'m> Actions<'m> {
    pub(super) fn new(system: Option<&'m Specification>, spec: Option<&Spec>) -> Self {
        Self {
            system,
            finder: spec.and_then(PathFinder::new),
            lanes: Vec::new(),
        }
    }

    /// Returns the path of a step of `action`, such as `Send(1)`.
    fn path(&mut self, action: &str, before: &[Component], after: &[Component]) -> Option<Path> {
        let finder = self.finder.as_mut()?;
        let values = finder
            .variables()
            .iter()
            .map(|name| Some([value_of(before, name)?, value_of(after, name)?]));
        let values: Vec<_> = values.collect::<Option<_>>()?;
        finder.path(action.split('(').next()?, &values)
    }

    pub(super) fn describe(
        &mut self,
        run: &mut Run,
        listing: &Listing<'_>,
        before: &[Component],
        next: &State,
    ) -> Step {
        let mut step = Step::default();
        for Component { name, value } in &next.components {
            if let ComponentValue::Value(value) = value {
                step.values.push((run.variable(name, None), value.clone()));
            }
        }
        let counters = program_counters(&next.components);
        if self.lanes.is_empty() {
            let mut lane = |id: &Value| {
                (
                    id.clone(),
                    run.lane(format!("Process {id}"), Some(id.clone()), None),
                )
            };
            self.lanes = counters.iter().map(|(id, _)| lane(id)).collect();
        }
        let Some((_, action)) = &next.step else {
            return step;
        };
        let span = self.system.map_or_else(
            || locate(listing.sources, action),
            |system| system.action_span(action),
        );
        let span = span.map(|span| listing.span(run, span));
        // TLC's name for an action also has its location.
        let name = action
            .split_once(" line ")
            .filter(|_| action.contains(" of module "))
            .map_or(&**action, |halves| halves.0);
        step.label = Some(run.label(name, span));
        if let Some(path) = self.path(name, before, &next.components) {
            step.branches = path
                .decisions
                .into_iter()
                .filter_map(|(arm, decision)| branch(run, listing, arm, decision))
                .collect();
            step.chosen = path.witnesses;
        }
        if is_node_action(name) {
            // TLC may leave out the argument, and then any process may be on the node.
            let node = node_of(name);
            let is_member = |id| node.as_ref().is_none_or(|ids| ids.contains(id));
            let members = self.lanes.iter().filter(|(id, _)| is_member(id));
            step.node = members.map(|(_, lane)| *lane).collect();
        }
        let earlier = program_counters(before);
        let mut moved = counters
            .iter()
            .filter(|counter| !earlier.contains(counter))
            .map(|(id, _)| id);
        let only_moved = moved.next().filter(|_| moved.next().is_none());
        let is_actor = |id: &Value| {
            only_moved.map_or_else(|| name.ends_with(&format!("({id})")), |moved| moved == id)
        };
        // A process that stays at its label is the only one there, or is the action's argument.
        let mut at_label = earlier
            .iter()
            .filter(|(_, label)| *label == name)
            .map(|(id, _)| id);
        let only_there = at_label.next().filter(|_| at_label.next().is_none());
        let actor = self.lanes.iter().find(|(id, _)| is_actor(id));
        step.lane = actor
            .or_else(|| self.lanes.iter().find(|(id, _)| Some(id) == only_there))
            .map(|(_, lane)| *lane);
        step
    }
}

fn branch(
    run: &mut Run,
    listing: &Listing<'_>,
    arm: Location,
    decision: Decision,
) -> Option<Branch> {
    let span = |Location { start, end }| Span { start, end };
    let decision = match decision {
        Decision::Condition(at, holds) => ShownDecision::Condition(span(at), holds),
        Decision::Binding(name, value) => ShownDecision::With(name.to_string(), value),
        Decision::Disjunct(chosen, count) => {
            return Some(Branch::new(
                listing.span(run, span(arm)),
                format!("disjunct {} of {count}", chosen + 1),
                None,
            ));
        }
        _ => return None,
    };
    Some(listing.branch(run, span(arm), &decision))
}

/// Returns the value of the variable `name` in `state`.
pub(super) fn value_of<'s>(state: &'s [Component], name: &str) -> Option<&'s Value> {
    match &state.iter().find(|component| component.name == name)?.value {
        ComponentValue::Value(value) => Some(value),
        ComponentValue::Process(..) => None,
    }
}

/// Returns the id and the label of each process, or nothing if `pc` is not a function to strings.
fn program_counters(state: &[Component]) -> Vec<(Value, &str)> {
    let entries: Vec<_> = match value_of(state, "pc") {
        Some(Value::Seq(labels)) => (1..).map(Value::Int).zip(labels.iter()).collect(),
        Some(Value::Function(labels)) => labels.iter().collect(),
        _ => Vec::new(),
    };
    let counters = entries.into_iter().map(|(id, label)| match label {
        Value::Str(label) => Some((id, label.as_str())),
        _ => None,
    });
    counters.collect::<Option<_>>().unwrap_or_default()
}

/// Returns the span in an action such as `Send line 7, col 1 to line 9, col 20 of module M`.
fn locate(sources: &Sources, action: &str) -> Option<Span> {
    let (range, module) = action.rsplit_once(" of module ")?;
    let file = sources
        .files()
        .find(|file| file.file_name().strip_suffix(".tla") == Some(module))?;
    let numbers = range
        .rsplit([' ', ','])
        .filter_map(|word| word.parse::<usize>().ok());
    let [end_column, end_line, column, line] = numbers.take(4).collect::<Vec<_>>()[..] else {
        return None;
    };
    let start = file.from_utf16(line.checked_sub(1)?, column.checked_sub(1)?);
    Some(Span {
        start,
        end: file.from_utf16(end_line.checked_sub(1)?, end_column),
    })
}
