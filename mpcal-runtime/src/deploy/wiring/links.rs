//! The default resources of the standard links, broadcasts and batches.

use super::adapters::adapt;
use super::{Erased, Mode, NodeWiring, Parameter, Start, Usage};
use crate::base::error::StepResult;
use crate::deploy::error::Result;
use crate::deploy::links::{LinkPlan, is_match};
use crate::deploy::plan::{Claim, Plan};
use crate::resource::{Delivery, Each, Mailboxes};
use crate::standard::BatchSender;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::{Data, Eval, Str, Value};

/// One process's end of a standard link.
struct LinkEnd<K: Data, M: Data> {
    mailboxes: Mailboxes<K, M>,
    /// The number of messages in transit to one inbox at which a write blocks.
    bound: usize,
}

impl<K: Data, M: Data> MappingMacro for LinkEnd<K, M> {
    type Index = K;
    type Read = M;
    type Write = M;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<M> {
        self.mailboxes.read_any(section, index)
    }

    fn write(&mut self, section: &mut Section, index: &K, message: M) -> StepResult<()> {
        self.mailboxes
            .write_own(section, index, message, self.bound)
    }

    fn class(&self) -> Durability {
        self.mailboxes.class()
    }
}

/// Returns the domain of a variable's `initial` value. A set stands for that domain.
pub(super) fn indices(initial: &Value) -> Vec<Value> {
    match initial {
        Value::Function(function) => function.keys().collect(),
        Value::Seq(sequence) => (1..).take(sequence.len()).map(Value::Int).collect(),
        Value::Set(domain) => domain.iter().cloned().collect(),
        _ => Vec::new(),
    }
}

impl Usage {
    /// Records that the process uses a link, on which it receives at the indices `inboxes`.
    pub(super) fn join_link(&self, plan: &mut Plan, inboxes: Vec<Value>) {
        let channel = self.target.channel();
        let process = self.target.process;
        self.configurable(plan, &["capacity", "max_frame", "max_message"]);
        plan.members.entry(channel).or_default().insert(process);
        for key in inboxes {
            plan.inboxes
                .entry(channel)
                .or_default()
                .entry(key.clone())
                .or_insert(process);
            plan.claims.entry(channel).or_default().push(Claim {
                process,
                key: Some(key),
                is_written: true,
            });
        }
    }

    fn survey_link(&self, plan: &mut Plan, delivery: Delivery) {
        let channel = self.target.channel();
        self.survey_state(plan, delivery == Delivery::Durable);
        plan.durable
            .extend((delivery == Delivery::Durable).then(|| channel.to_owned()));
        let inboxes = self
            .keys
            .clone()
            .unwrap_or_else(|| self.own_inboxes(&plan.links[channel]));
        self.join_link(plan, inboxes);
    }

    fn add_matching(&mut self, components: Option<&[Option<Value>]>) {
        let matches = |index: &&Value| components.is_some_and(|it| is_match(it, index));

        let keys = self.keys.get_or_insert_default();
        keys.extend(self.domain.iter().filter(matches).cloned());
        keys.sort();
        keys.dedup();
    }

    fn survey_sender(&self, plan: &mut Plan, delivery: Delivery) {
        self.survey_state(plan, delivery == Delivery::Durable);
        plan.links.entry(self.target.channel()).or_default();
        self.join_link(plan, Vec::new());
    }

    /// Returns the indices that are the process's id, or a tuple that starts with it.
    fn own_inboxes(&self, link: &LinkPlan) -> Vec<Value> {
        let is_own = |key: &&Value| match key {
            Value::Seq(parts) if parts.iter().next() == Some(&self.id) => true,
            key => **key == self.id,
        };
        link.indices
            .as_ref()
            .unwrap_or(&self.domain)
            .iter()
            .filter(is_own)
            .cloned()
            .collect()
    }

    fn open_link<K: Data, M: Data>(
        &self,
        start: &Start<'_>,
        delivery: Delivery,
        bound: Option<usize>,
    ) -> Result<LinkEnd<K, M>> {
        let mailboxes = start.core.mailboxes(
            self.target.channel(),
            delivery,
            false,
            &self.target.settings(start.core),
        )?;
        Ok(LinkEnd {
            mailboxes,
            bound: bound.unwrap_or(usize::MAX),
        })
    }
}

impl NodeWiring<'_> {
    /// Returns the plan of the link that `usage` refers to, or `None` if this is not a survey.
    fn link_plan(&mut self, usage: &Usage) -> Option<&mut LinkPlan> {
        match &mut self.mode {
            Mode::Survey(plan) => Some(plan.links.entry(usage.target.channel()).or_default()),
            Mode::Start(_) => None,
        }
    }

    fn declare_inboxes(&mut self, usage: &Usage, initial: &mut dyn FnMut() -> Option<Value>) {
        let Mode::Survey(plan) = &mut self.mode else {
            return;
        };

        let channel = usage.target.channel();
        let known = match usage.reads {
            Some(_) => &mut plan.custom_inboxes.entry(channel).or_default().indices,
            None => &mut plan.links.entry(channel).or_default().indices,
        };
        if known.is_none() {
            *known = initial().as_ref().map(indices);
        }
    }

    fn declare_named_inboxes(&mut self, usage: &Usage, names: &[&'static str]) {
        let domain = names.iter().map(|name| Value::Str(Str::literal(name)));
        self.declare_inboxes(usage, &mut || Some(Value::Set(domain.clone().collect())));
    }

    fn declare_computed_reader(&mut self, usage: &Usage) {
        if let Some(link) = self.link_plan(usage) {
            link.computed_readers.insert(usage.target.process);
            link.indices.get_or_insert_with(|| usage.domain.clone());
        }
    }

    fn declare_bound(&mut self, usage: &Usage, bound: Option<usize>) {
        if let Some(link) = self.link_plan(usage) {
            link.bounds.extend(bound);
        }
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Declares the inboxes of a link by its `initial` value or that value's domain. A survey evaluates it once.
    pub fn inboxes<T: Data>(self, initial: impl FnOnce() -> Eval<T>) -> Self {
        let mut initial = Some(initial);
        let mut evaluate = || Some(initial.take()?().ok()?.to_value());
        self.node.declare_inboxes(&self.usage, &mut evaluate);
        self
    }

    /// Declares the inboxes of a link whose initial value is a record with the fields `names`.
    pub fn named_inboxes(self, names: &[&'static str]) -> Self {
        self.node.declare_named_inboxes(&self.usage, names);
        self
    }

    /// Declares that the process may read any inbox in the [domain](Self::domain) of a link.
    pub fn anywhere(self) -> Self {
        self.node.declare_computed_reader(&self.usage);
        self
    }

    /// Declares that the process needs every inbox in the [domain](Self::domain), so that the link's other readers must
    /// share its node.
    pub fn all_inboxes(mut self) -> Self {
        self.usage.keys = Some(self.usage.domain.clone());
        self
    }

    /// Declares that the process reads the inboxes in the [domain](Self::domain) whose indices are tuples with the given
    /// `components`. `None` matches any value. The process cannot use a pattern that has no value without failing.
    pub fn matching(mut self, components: impl FnOnce() -> Eval<Vec<Option<Value>>>) -> Self {
        self.usage.add_matching(components().ok().as_deref());
        self
    }

    /// Binds a link whose indices have the type `K` and whose messages have the type `M`.
    ///
    /// A process whose read indices are not fixed receives at its id, and at each tuple that starts with its id.
    pub fn link<K: Data, M: Data>(self, delivery: Delivery) -> Result<Erased<I, R, W>> {
        self.bind_link::<K, M>(delivery, None)
    }

    /// Binds a reliable [link](Self::link) on which the process has at most `capacity` messages in transit to an inbox.
    pub fn bounded_link<K: Data, M: Data>(
        self,
        capacity: impl FnOnce() -> Eval<i64>,
    ) -> Result<Erased<I, R, W>> {
        // The capacity may have no value for a process that never sends.
        let bound = capacity()
            .ok()
            .map(|capacity| usize::try_from(capacity.max(0)).unwrap_or(usize::MAX));
        self.bind_link::<K, M>(Delivery::Reliable, bound)
    }

    fn bind_link<K: Data, M: Data>(
        mut self,
        delivery: Delivery,
        bound: Option<usize>,
    ) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;
        self.node.declare_bound(&self.usage, bound);

        let survey = |usage: &Usage, plan: &mut Plan| usage.survey_link(plan, delivery);
        self.bind(survey, |usage, start| {
            Ok(adapt(usage.open_link::<K, M>(start, delivery, bound)?))
        })
    }

    /// Binds a write to several receivers of a link.
    pub fn broadcast<K: Data, M: Data>(mut self, delivery: Delivery) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;
        let survey = |usage: &Usage, plan: &mut Plan| usage.survey_sender(plan, delivery);
        self.bind(survey, |usage, start| {
            Ok(adapt(Each(usage.open_link::<K, M>(start, delivery, None)?)))
        })
    }

    /// Binds a write of several messages to one receiver of a link.
    pub fn batch<K: Data, M: Data>(mut self, delivery: Delivery) -> Result<Erased<I, R, W>> {
        self.usage.target.is_joint = true;
        let survey = |usage: &Usage, plan: &mut Plan| usage.survey_sender(plan, delivery);
        self.bind(survey, |usage, start| {
            let link = usage.open_link::<K, M>(start, delivery, None)?;
            Ok(adapt(BatchSender::<LinkEnd<K, M>>::new(link.mailboxes)))
        })
    }
}
