//! The default resource of `Events`. The processes of a node that write one variable share its subscribers.

use super::adapters::adapt;
use super::{Erased, Parameter, Start, Usage};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::CAPACITY;
use crate::deploy::plan::Plan;
use crate::standard::EventPublisher;
use crate::value::Data;

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds an `Events`.
    pub fn events(mut self) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;

        let survey = |usage: &Usage, plan: &mut Plan| usage.configurable(plan, &["capacity"]);
        self.outward().bind(survey, |usage, Start { core, .. }| {
            let target = &usage.target;
            let capacity = target.settings(core).capacity.unwrap_or(CAPACITY);
            let name = format!("the events {}", usage.storage_name());
            let publisher = core.shared(&name, || {
                Ok::<_, Error>(EventPublisher::<I, W>::new(capacity))
            })?;

            #[cfg(feature = "replicas")]
            crate::deploy::replica::relay_events::<I, W>(core, target);
            core.provide(target.process, target.parameter, publisher.clone());
            Ok(adapt(publisher))
        })
    }
}
