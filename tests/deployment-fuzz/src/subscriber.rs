//! The subscriber to the `Events` of a generated model, and the comparison of its events with a history.

use std::sync::Arc;

use mpcal_runtime::deploy::wiring::{Snapshot, VariableReader};
use mpcal_runtime::deploy::{self, BoxError};
use mpcal_runtime::value::Value;
use parking_lot::Mutex;

use crate::erased::FirstProcess;
use crate::history::Event;
use crate::judge::Difference;
use crate::model::TOLD;

/// The key of the subscription.
pub(crate) const KEY: i64 = 1;

/// The events of each subscription so far. A node subscribes whenever it starts, and clones share the list.
#[derive(Clone, Default)]
pub(crate) struct Subscriber(Arc<Mutex<Vec<Vec<i64>>>>);

struct NoVariables;

impl Snapshot for NoVariables {
    const VARIABLES: &'static [&'static str] = &[];

    fn read(_: VariableReader<'_>) -> deploy::Result<Self> {
        Ok(Self)
    }
}

impl Subscriber {
    /// Records the events of `process` until its node stops.
    pub(crate) async fn follow(self, FirstProcess(process): FirstProcess) -> Result<(), BoxError> {
        let source = process.event_source::<NoVariables, i64, i64>("events")?;

        // This fails if the node is stopping already.
        let Ok(((), mut subscription)) = source.subscribe(KEY, |_| ()).await else {
            return Ok(());
        };

        self.0.lock().push(Vec::new());
        while let Ok(event) = subscription.receive().await {
            let mut subscriptions = self.0.lock();
            subscriptions
                .last_mut()
                .expect("this one is the latest")
                .push(event);
        }
        Ok(())
    }

    /// Returns a difference unless the subscriptions got successive runs of the events that `history` publishes.
    pub(crate) fn difference(&self, history: &[Event]) -> Option<Difference> {
        let published = published(history);
        let subscriptions = self.0.lock();

        let mut rest = &published[..];
        for received in subscriptions.iter().filter(|events| !events.is_empty()) {
            let Some(start) = rest.windows(received.len()).position(|run| run == received) else {
                return Some(Difference {
                    kind: "wrong events",
                    detail: format!(
                        "{subscriptions:?} were received, but {published:?} were published"
                    ),
                });
            };
            rest = &rest[start + received.len()..];
        }
        None
    }
}

/// Returns the events of the steps in `history`. A step publishes the counter whenever it changes it.
fn published(history: &[Event]) -> Vec<i64> {
    let mut published = Vec::new();
    let mut previous = None;
    for event in history {
        let (Event::Start(state) | Event::Step(state)) = event else {
            continue;
        };
        let counter = state
            .variables
            .iter()
            .find(|(name, _)| name.starts_with(TOLD));
        let Some(&(_, Value::Int(count))) = counter else {
            continue;
        };

        if previous.replace(count) != Some(count) && matches!(event, Event::Step(_)) {
            published.push(count);
        }
    }
    published
}
