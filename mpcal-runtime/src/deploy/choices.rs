//! The initial values that a deployment chooses for the variables that are declared as `x \in S`.
//!
//! A survey makes each choice: from the cluster's description, or else from the program, or else the least element. The
//! plan keeps the results, and a starting node reads them from there.

#[cfg(feature = "deploy")]
pub(super) mod file;
mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::membership::ConstantValues;
use super::plan::{Fault, Plan, PlannedProcess, Site};
use crate::base::identity::Identity;
use crate::value::opaque::readable;
use crate::value::{Data, Set, Value};

/// The number of a set's elements that messages list.
const SHOWN_COUNT: usize = 8;

/// The prefix of a global variable's name among the constants that a joining member receives.
const SHARED_PREFIX: &str = "initial ";

/// The closure of a `set_` method. It takes the id of the process, or `None` for a global variable.
type Setter = Arc<dyn Fn(Option<&Value>) -> Value + Send + Sync>;

/// The `set_` methods that the program has called, by process declaration and variable.
#[derive(Clone, Default)]
pub(super) struct Setters(BTreeMap<(Option<&'static str>, &'static str), Setter>);

impl Setters {
    pub(super) fn insert(
        &mut self,
        process: Option<&'static str>,
        variable: &'static str,
        setter: Setter,
    ) {
        self.0.insert((process, variable), setter);
    }
}

/// The initial values in the description of a cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct GivenValues {
    /// The table `[initial]` of the cluster file.
    #[cfg(feature = "deploy")]
    pub(super) table: serde_json::Map<String, serde_json::Value>,
    /// The global variables of the running cluster that this node joins.
    inherited: BTreeMap<String, Value>,
}

impl GivenValues {
    /// Takes over the global variables that [`Choices::share`] has added to `constants`.
    pub(super) fn inherit(&mut self, constants: &ConstantValues) {
        for (name, value) in constants {
            if let Some(variable) = name.strip_prefix(SHARED_PREFIX) {
                self.inherited.insert(variable.to_owned(), value.clone());
            }
        }
    }
}

/// The set of a variable, without the type of its elements.
pub(super) trait Elements {
    fn count(&self) -> usize;

    /// Returns the elements in ascending order.
    fn values(&self) -> Box<dyn Iterator<Item = Value> + '_>;

    /// Returns the element that equals `value`, in its [`readable`] form.
    fn find(&self, value: &Value) -> Option<Value>;

    /// Returns the element that is written as `json`.
    #[cfg(feature = "deploy")]
    fn read(&self, json: &serde_json::Value) -> Option<Value>;
}

impl<T: Data> Elements for Set<T> {
    fn count(&self) -> usize {
        self.len()
    }

    fn values(&self) -> Box<dyn Iterator<Item = Value> + '_> {
        Box::new(self.iter().map(Data::to_value))
    }

    fn find(&self, value: &Value) -> Option<Value> {
        let element = T::from_value(value).ok().filter(|it| self.contains(it))?;
        Some(readable::with(|| element.to_value()))
    }

    #[cfg(feature = "deploy")]
    fn read(&self, json: &serde_json::Value) -> Option<Value> {
        if let Some(element) = super::json::read(json).ok().filter(|it| self.contains(it)) {
            return Some(T::to_value(&element));
        }

        // A file need not mark a set or a model value, because the elements show which was meant.
        let unmarked = |element: &T| super::json::write(&readable::with(|| element.to_value()));
        let written = self.iter().find(|element| unmarked(element) == *json);
        written.map(Data::to_value)
    }
}

/// A variable: its process's position in the plan, or `None` if it is global, and its name.
pub(super) type ChoiceId = (Option<usize>, &'static str);

/// The choices of one model.
#[derive(Default)]
pub(super) struct Choices {
    pub(super) given: GivenValues,
    /// The choices in the order of the model.
    made: Vec<Choice>,
    /// The position of each variable's choice in `made`.
    positions: BTreeMap<ChoiceId, usize>,
    /// The processes that have a durable label or a durable local variable.
    pub(super) durable_processes: BTreeSet<usize>,
    /// The reason why a choice has ended the survey.
    pub(super) rejection: Option<Fault>,
}

/// The initial value of one variable.
struct Choice {
    /// The position of the process in the plan, or `None` for a global variable.
    process: Option<usize>,
    /// The parts of the variable's key in `[initial]`.
    path: Vec<String>,
    value: Value,
    /// The value in its [`readable`] form.
    shown: Value,
    /// The description of the set.
    set: String,
    is_least: bool,
    /// `true` if the set has several elements, and nothing has selected one.
    is_left_open: bool,
}

impl Choices {
    /// Returns `identity` with the global variables. The defaults leave it as it is in earlier releases.
    pub(super) fn identify(&self, identity: Identity) -> Identity {
        let chosen: Vec<_> = self
            .globals()
            .filter(|(_, choice)| !choice.is_least)
            .map(|(name, choice)| (name, &choice.value))
            .collect();
        if chosen.is_empty() {
            return identity;
        }
        Identity::new(identity.model, &(identity.constants, chosen))
    }

    /// Adds the global variables to the `constants` that a joining member receives.
    pub(super) fn share(&self, constants: &mut ConstantValues) {
        for (name, choice) in self.globals() {
            constants.insert(format!("{SHARED_PREFIX}{name}"), choice.value.clone());
        }
    }

    /// Returns the global variables by name, so that a version of the model may reorder them.
    fn globals(&self) -> impl Iterator<Item = (&'static str, &Choice)> {
        let globals = self
            .positions
            .iter()
            .filter(|((process, _), _)| process.is_none());
        globals.map(|((_, name), position)| (*name, &self.made[*position]))
    }

    /// Returns the value that the survey has chosen. With `is_logged`, logs a default.
    pub(super) fn recall(&self, id: ChoiceId, is_logged: bool) -> Option<Value> {
        let choice = &self.made[*self.positions.get(&id)?];
        if is_logged && choice.is_left_open {
            tracing::info!(
                "the initial value of `{}` defaults to {}, the least of {}: to choose another, set it in `[initial]` in \
                 the cluster file",
                choice.path.join("."),
                choice.shown,
                choice.set
            );
        }
        Some(choice.value.clone())
    }
}

impl Plan {
    /// Chooses the initial value of a variable from `set`, and records it.
    pub(super) fn choose(
        &mut self,
        id: ChoiceId,
        set: &dyn Elements,
        setters: &Setters,
    ) -> Result<Value, Fault> {
        let (position, variable) = id;
        let process = position.map(|position| &self.processes[position]);
        let path = match process {
            Some(PlannedProcess { name, id }) => {
                vec![(*name).to_owned(), variable.to_owned(), id_key(id)]
            }
            None => vec![variable.to_owned()],
        };
        let description = describe(set);
        let refuse = |problem: String| Fault {
            message: format!("the initial value of `{}` {problem}", path.join(".")),
            site: Site::Initial(path.clone()),
        };

        let given = &self.choices.given;
        let inherited = given.inherited.get(variable).filter(|_| process.is_none());
        let mut selected = inherited.cloned();
        #[cfg(feature = "deploy")]
        if let (None, Some(json)) = (&selected, given.entry(&path)) {
            let problem = || format!("is {json}, but must be in {description}");
            selected = Some(set.read(json).ok_or_else(|| refuse(problem()))?);
        }
        if let (None, Some(setter)) = (
            &selected,
            setters.0.get(&(process.map(|it| it.name), variable)),
        ) {
            selected = Some(setter(process.map(|it| &it.id)));
        }

        let least = set.values().next();
        let is_left_open = selected.is_none() && set.count() > 1;
        let value = selected.or_else(|| least.clone()).ok_or_else(|| {
            let help = "change the constants or the earlier initial values that it depends on";
            refuse(format!("must be in an empty set: {help}"))
        })?;
        let shown = set
            .find(&value)
            .ok_or_else(|| refuse(format!("is {value}, but must be in {description}")))?;

        let choice = Choice {
            process: position,
            path,
            is_least: least.as_ref() == Some(&value),
            value: value.clone(),
            shown,
            set: description,
            is_left_open,
        };
        self.choices.positions.insert(id, self.choices.made.len());
        self.choices.made.push(choice);
        Ok(value)
    }
}

/// Returns the key that stands for a process id: a name, or else the text that TLC prints.
fn id_key(id: &Value) -> String {
    match id {
        Value::Str(text) => text.as_str().to_owned(),
        Value::Bool(_)
        | Value::Int(_)
        | Value::Model(_)
        | Value::Set(_)
        | Value::Seq(_)
        | Value::Function(_) => id.to_string(),
    }
}

/// Formats `set` in TLA+. A large set is cut short.
fn describe(set: &dyn Elements) -> String {
    let mut shown: Vec<_> = set
        .values()
        .take(SHOWN_COUNT)
        .map(|value| value.to_string())
        .collect();
    if set.count() > SHOWN_COUNT {
        shown.push(format!("… {} more", set.count() - SHOWN_COUNT));
    }
    format!("{{{}}}", shown.join(", "))
}
