//! The default resource of `MessageSet`.

use super::adapters::adapt;
use super::{Erased, Parameter, Start, Usage};
use crate::deploy::error::{Error, Result};
use crate::deploy::plan::Plan;
use crate::host;
use crate::resource::{Delivery, Shared};
use crate::standard::{SetMember, SetView};
use crate::value::{Data, Eval, Set};

/// The default number of sends that a process queues for one reader. It keeps every message anyway, so a small queue
/// would save little, and would soon block the process while one reader is down.
const DEFAULT_CAPACITY: usize = 1 << 20;

impl Usage {
    fn survey_set(&self, plan: &mut Plan, is_read: bool) {
        let link = plan.links.entry(self.target.channel()).or_default();
        link.readers.extend(is_read.then_some(self.target.process));
        self.join_link(plan, vec![self.id.clone()]);
    }

    fn open_set<M: Data>(&self, Start { core, .. }: &Start<'_>) -> Result<SetView<M>> {
        let channel = self.target.channel();
        let mut settings = self.target.settings(core);
        settings.capacity.get_or_insert(DEFAULT_CAPACITY);
        let mailboxes = core.mailboxes(channel, Delivery::Reliable, false, &settings)?;
        let finished = core.shared(&format!("the finished processes of {channel}"), || {
            Ok::<_, Error>(Shared::new(Set::new()))
        })?;

        let plan = &core.plan;
        let member = |process: usize| SetMember {
            id: plan.processes[process].id.clone(),
            is_reader: plan.links[channel].readers.contains(&process),
        };
        let members = plan.members[channel].iter().copied();
        let deployed = members.filter(|process| core.placement[*process].is_some());
        let initial: Eval<Set<M>> = self.domain.iter().map(M::from_value).collect();
        let view = SetView::new(
            member(self.target.process),
            deployed.map(member).collect(),
            mailboxes,
            finished,
            initial?,
        );

        let mut resources = core.resources.lock();
        let receiving = host::task(host::beside_steps(view.clone().receive()));
        resources.background.spawn(receiving);
        let finishing = view.clone();
        let finish = move || Box::pin(finishing.clone().finish()) as host::Boxed<()>;
        resources.connection_waits.push(Box::new(finish));
        Ok(view)
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds a set of messages of the type `M`, whose initial elements are the [domain](Self::domain). `is_read` is
    /// `false` if the process only sends.
    pub fn message_set<M: Data>(mut self, is_read: bool) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;
        let survey = |usage: &Usage, plan: &mut Plan| usage.survey_set(plan, is_read);
        self.bind(survey, |usage, start| {
            Ok(adapt(usage.open_set::<M>(start)?))
        })
    }
}
