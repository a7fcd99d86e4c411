//! The steps of a plain specification.
//!
//! A step is an action and belongs to no process, unless the specification has a function `pc` from processes to labels,
//! as the translation of a PlusCal algorithm has.

use mpcal_check::{Component, ComponentValue, State};
use mpcal_compiler::Span;
use mpcal_values::Value;
use mpcal_view::{LaneId, Run, Step};

use super::listing::Listing;

pub(super) struct Actions<'m> {
    locate: &'m dyn Fn(&str) -> Option<Span>,
    /// The id and the lane of each process.
    lanes: Vec<(Value, LaneId)>,
}

impl<'m> Actions<'m> {
    pub(super) fn new(locate: &'m dyn Fn(&str) -> Option<Span>) -> Self {
        Self { locate, lanes: Vec::new() }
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
            let mut lane = |id: &Value| (id.clone(), run.lane(format!("Process {id}"), Some(id.clone()), None));
            self.lanes = counters.iter().map(|(id, _)| lane(id)).collect();
        }
        let Some((_, action)) = &next.step else { return step };
        let span = (self.locate)(action).map(|span| listing.span(run, span));
        // TLC's name for an action also has its location.
        let name =
            action.split_once(" line ").filter(|_| action.contains(" of module ")).map_or(&**action, |own| own.0);
        step.label = Some(run.label(name, span));
        let earlier = program_counters(before);
        let mut moved = counters.iter().filter(|counter| !earlier.contains(counter)).map(|(id, _)| id);
        let only_moved = moved.next().filter(|_| moved.next().is_none());
        let is_actor = |id: &Value| only_moved.map_or_else(|| name.ends_with(&format!("({id})")), |moved| moved == id);
        // A process that stays at its label is the only one there, or is the action's argument.
        let mut at_label = earlier.iter().filter(|(_, label)| *label == name).map(|(id, _)| id);
        let only_there = at_label.next().filter(|_| at_label.next().is_none());
        let actor = self.lanes.iter().find(|(id, _)| is_actor(id));
        step.lane = actor.or_else(|| self.lanes.iter().find(|(id, _)| Some(id) == only_there)).map(|(_, lane)| *lane);
        step
    }
}

/// Returns the id and the label of each process, or nothing if `pc` is not a function to strings.
fn program_counters(state: &[Component]) -> Vec<(Value, &str)> {
    let entries: Vec<_> = match state.iter().find(|component| component.name == "pc").map(|pc| &pc.value) {
        Some(ComponentValue::Value(Value::Seq(labels))) => (1..).map(Value::Int).zip(labels.iter()).collect(),
        Some(ComponentValue::Value(Value::Function(labels))) => labels.iter().collect(),
        _ => Vec::new(),
    };
    let counters = entries.into_iter().map(|(id, label)| match label {
        Value::Str(label) => Some((id, label.as_str())),
        _ => None,
    });
    counters.collect::<Option<_>>().unwrap_or_default()
}
