//! The state of `explore`: the model, the steps that the user has taken, and the operations that the page calls.
//!
//! The page posts JSON to `/api`. The document's field `live` has a `revision`, the enabled steps as `choices`, and the
//! number of unlisted ones as `moreChoices`. After a save, it has `diagnostics` or a `notice`.
//!
//! | `op` | other fields | answer |
//! | --- | --- | --- |
//! | `take` | `revision`, `choice` | the new document |
//! | `back` | `revision`, and the last `step` to keep, or -1 for none | the new document |
//! | `poll` | `revision` | the document if its revision differs, and otherwise `{"unchanged": true}` |
//! | `evaluate` | `step`, `expression` | `{"value": …}` or `{"error": …}` |
//!
//! A refusal has a status of 400 or above and `{"error": …}`; 409 means an outdated revision.
//! The files are checked for changes whenever the page polls.

use mpcal_check::State;
use mpcal_view::{Document, Json, Live};
use serde_json::{Value, json};

use super::model::{Loader, Model};
use super::server::{Reply, Request};
use crate::cli::walk::Stepper;
use crate::cli::watch::{self, Stamps};
use crate::cli::{Exit, report};

/// A step that the user has taken, in a form that another version of the model can repeat.
struct Taken {
    state: State,
    /// The position of the step among the choices with the same process and label.
    rank: usize,
}

pub(super) struct Session<'s> {
    loader: Loader<'s>,
    stamps: Stamps,
    model: Model,
    walk: Stepper,
    /// The steps that the user has taken. The walk lacks the last ones if a reload has made them impossible; they are
    /// kept for the next reload, until the user takes another step.
    path: Vec<Taken>,
    live: Live,
}

impl<'s> Session<'s> {
    /// Loads the model, and takes the initial state if there is only one.
    pub(super) fn new(loader: Loader<'s>) -> Result<Self, Exit> {
        let stamps = stamps(&loader);
        let model = loader.load().map_err(|(exit, _)| exit)?;
        let walk = model
            .walk()
            .map_err(|error| report::model_error(loader.format, loader.file, &error))?;
        let mut session = Self {
            loader,
            stamps,
            model,
            walk,
            path: Vec::new(),
            live: Live::default(),
        };
        if session.walk.choices().len() == 1 {
            session.take(0);
        }
        Ok(session)
    }

    pub(super) fn answer(&mut self, request: Request) -> Reply {
        match request {
            Request::Page => {
                self.reload_if_saved();
                Reply::Page(self.document().html())
            }
            Request::Call(body) => match serde_json::from_slice(&body) {
                Ok(call) => self.call(&call).unwrap_or_else(|refusal| refusal),
                Err(error) => Reply::Refused(400, format!("the request is not JSON: {error}")),
            },
        }
    }

    fn call(&mut self, call: &Value) -> Result<Reply, Reply> {
        let invalid = |message: &str| Reply::Refused(400, message.to_owned());
        let number = |name: &str| {
            call[name]
                .as_i64()
                .ok_or_else(|| invalid(&format!("`{name}` must be an integer")))
        };
        let index = |name: &str| {
            usize::try_from(number(name)?).map_err(|_| invalid(&format!("`{name}` is negative")))
        };
        let revision = || Ok::<_, Reply>(index("revision")? as u64);
        match call["op"].as_str() {
            Some("poll") => {
                self.reload_if_saved();
                if revision()? == self.live.revision {
                    return Ok(Reply::Json(json!({ "unchanged": true }).to_string()));
                }
            }
            Some("take" | "back") if revision()? != self.live.revision => {
                return Err(Reply::Refused(
                    409,
                    "the run has changed since this page was loaded".to_owned(),
                ));
            }
            Some("take") if self.take(index("choice")?) => {}
            Some("take") => return Err(invalid("there is no such choice")),
            Some("back") => {
                // The page may also have a failed step, which has no state.
                let count = usize::try_from(number("step")?.saturating_add(1)).ok();
                let count = count.filter(|count| *count <= self.walk.behaviour().len() + 1);
                self.go_back(count.ok_or_else(|| invalid("there is no such step"))?)
                    .map_err(|error| invalid(&error))?;
            }
            Some("evaluate") => {
                let expression = call["expression"]
                    .as_str()
                    .ok_or_else(|| invalid("`expression` must be a string"))?;
                let behaviour = self.walk.behaviour();
                let step = index("step")?;
                // A failed step is on the page, but has no state of its own.
                let states = &behaviour[..behaviour.len().min(step.saturating_add(1))];
                if states.is_empty() || step > behaviour.len() {
                    return Err(invalid("there is no such step"));
                }
                return Ok(Reply::Json(
                    match self.model.evaluate(self.loader.file, states, expression) {
                        Ok(value) => json!({ "value": Json(value) }).to_string(),
                        Err(error) => json!({ "error": error }).to_string(),
                    },
                ));
            }
            _ => return Err(invalid("`op` must be `take`, `back`, `poll` or `evaluate`")),
        }
        Ok(Reply::Json(self.document().json()))
    }

    fn document(&self) -> Document {
        self.model
            .document(self.loader.file, &self.walk, self.live.clone())
    }

    /// Takes the step with the index `choice`. Returns `false` if there is none.
    fn take(&mut self, choice: usize) -> bool {
        let mut choices = self.walk.choices();
        let length = self.walk.behaviour().len();
        if !self.walk.take(choice) {
            return false;
        }
        let rank = choices[..choice]
            .iter()
            .filter(|other| other.step == choices[choice].step)
            .count();
        self.path.truncate(length);
        self.path.push(Taken {
            state: choices.swap_remove(choice),
            rank,
        });
        self.touch();
        true
    }

    /// Keeps the first `count` states.
    fn go_back(&mut self, count: usize) -> Result<(), String> {
        let length = self.walk.behaviour().len();
        if count == 0 {
            self.walk = self.model.walk()?;
        }
        (count..length).for_each(|_| _ = self.walk.back());
        self.path.truncate(count.min(length));
        self.touch();
        Ok(())
    }

    fn touch(&mut self) {
        self.live.revision += 1;
        self.live.notice = None;
    }

    /// Loads the model again if a file has changed, and repeats the user's steps. A model with errors changes nothing.
    fn reload_if_saved(&mut self) {
        let stamps = stamps(&self.loader);
        if stamps == self.stamps {
            return;
        }
        self.stamps = stamps;
        self.touch();
        let loaded = self
            .loader
            .load()
            .map_err(|(_, text)| text)
            .and_then(|model| Ok((model.walk()?, model)));
        match loaded {
            Ok((walk, model)) => {
                (self.walk, self.model, self.live.diagnostics) = (walk, model, None)
            }
            Err(diagnostics) => {
                self.live.diagnostics = Some(diagnostics);
                return;
            }
        }
        let repeated = self
            .path
            .iter()
            .take_while(|taken| repeat(&mut self.walk, taken))
            .count();
        self.live.notice = Some(
            match self
                .path
                .get(repeated)
                .map(|taken| taken.state.step.as_ref())
            {
                None => "reloaded".to_owned(),
                Some(None) => "reloaded; the model has no initial state".to_owned(),
                Some(Some(step)) => {
                    format!(
                        "reloaded; step {}, {}, is no longer possible",
                        repeated + 1,
                        report::step(step)
                    )
                }
            },
        );
    }
}

/// Takes the choice with the same process and label as `taken` that is most like it. Returns `false` if there is none.
fn repeat(walk: &mut Stepper, taken: &Taken) -> bool {
    let choices = walk.choices();
    let candidates = choices
        .iter()
        .enumerate()
        .filter(|(_, choice)| choice.step == taken.state.step);
    let likeness = |choice: &State| {
        choice
            .components
            .iter()
            .filter(|component| taken.state.components.contains(component))
            .count()
    };
    let best = candidates
        .enumerate()
        .max_by_key(|(rank, (_, choice))| (likeness(choice), *rank == taken.rank));
    best.is_some_and(|(_, (choice, _))| walk.take(choice))
}

fn stamps(loader: &Loader<'_>) -> Stamps {
    watch::file_stamps(&watch::directories(
        &[loader.file.to_owned()],
        loader.config,
    ))
}
