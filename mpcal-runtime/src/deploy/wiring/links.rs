//! The default resources of the standard links and broadcasts.

use super::adapters::adapt;
use super::{Erased, Parameter, Start, Usage};
use crate::deploy::error::Result;
use crate::deploy::plan::{Claim, Plan};
use crate::resource::{Delivery, Each};
use crate::value::{Data, Value};

impl Usage {
    /// Records that the process uses a link, on which it receives at the indices `inboxes`.
    fn join_link(&self, plan: &mut Plan, inboxes: Vec<Value>) {
        let (channel, process) = (self.target.channel(), self.target.process);
        self.configurable(plan, &["capacity", "max_frame", "max_message"]);
        plan.members.entry(channel).or_default().insert(process);
        for key in inboxes {
            plan.inboxes.entry(channel).or_default().entry(key.clone()).or_insert(process);
            plan.claims.entry(channel).or_default().push(Claim { process, key: Some(key), is_written: true });
        }
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds a link whose indices have the type `K` and whose messages have the type `M`.
    ///
    /// A process whose read indices are not fixed receives at its id, and at each tuple that starts with its id.
    pub fn link<K: Data, M: Data>(mut self, delivery: Delivery) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;
        let survey = |usage: &Usage, plan: &mut Plan| {
            let is_own = |key: &Value| match key {
                Value::Seq(parts) if parts.iter().next() == Some(&usage.id) => true,
                key => *key == usage.id,
            };
            let own = || usage.domain.iter().filter(|key| is_own(key)).cloned().collect();
            plan.durable.extend((delivery == Delivery::Durable).then(|| usage.target.channel().to_owned()));
            usage.join_link(plan, usage.keys.clone().unwrap_or_else(own));
        };
        self.bind(survey, |Usage { target, .. }, Start { core, .. }| {
            Ok(adapt(core.mailboxes::<K, M>(target.channel(), delivery, &target.settings(core))?.selective()))
        })
    }

    /// Binds a write to several receivers of a link.
    pub fn broadcast<K: Data, M: Data>(mut self, delivery: Delivery) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;
        let survey = |usage: &Usage, plan: &mut Plan| usage.join_link(plan, Vec::new());
        self.bind(survey, |Usage { target, .. }, Start { core, .. }| {
            Ok(adapt(Each(core.mailboxes::<K, M>(target.channel(), delivery, &target.settings(core))?)))
        })
    }
}
