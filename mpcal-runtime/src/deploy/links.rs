//! The mailboxes of a node's links, and the durable messages that they hold when a step fails or the node ends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::cluster::ResourceSettings;
use super::error::{Error, Result, list};
use super::membership::Directory;
use super::node::NodeCore;
use crate::host::{Address, Boxed};
use crate::resource::{AnyIndex, AnyMailboxes, MailboxSettings, MailboxTypes, ToValue};
use crate::resource::{Delivery, DrainGoal, MailboxConfig, Mailboxes, Peers};
use crate::txn::section::Section;
use crate::value::{Data, Value};

/// The survey's findings about one standard link.
#[derive(Default)]
pub(super) struct LinkPlan {
    /// The indices of all inboxes, or `None` if they depend on a checker-only constant.
    pub(super) indices: Option<Vec<Value>>,
    /// The processes that may read any inbox, because they compute its index.
    pub(super) computed_readers: BTreeSet<usize>,
    /// The capacities of the link's `BoundedLink` clauses, as far as a node can evaluate them.
    pub(super) bounds: BTreeSet<usize>,
    /// The processes that read the variable, if it is a set of messages.
    pub(super) readers: BTreeSet<usize>,
}

/// The mailboxes of a durable link, without their types.
#[derive(Clone)]
pub(super) struct DurableLink {
    mailboxes: Arc<AnyMailboxes>,
    to_value: ToValue,
}

impl DurableLink {
    pub(super) fn delivered(&self) -> Boxed<()> {
        let mailboxes = self.mailboxes.clone();
        Box::pin(async move { mailboxes.reach(DrainGoal::Empty).await })
    }
}

impl NodeCore {
    /// Returns the node's mailboxes for the link over `variable`.
    pub(super) fn mailboxes<K: Data, M: Data>(
        &self,
        variable: &str,
        delivery: Delivery,
        is_synchronous: bool,
        settings: &ResourceSettings,
    ) -> Result<Mailboxes<K, M>> {
        let mailboxes = self.shared(&link_name(variable), || {
            let types = MailboxTypes::of::<K, M>();
            let to_value = ToValue::of::<M>();
            let erased = self.open_link(
                types,
                to_value,
                variable,
                delivery,
                is_synchronous,
                settings,
            )?;
            Ok::<_, Error>(Mailboxes::<K, M>::of(erased, None))
        })?;

        check_delivery(variable, mailboxes.delivery(), delivery)?;
        if mailboxes.erased().is_synchronous() != is_synchronous {
            return Err(Error::new(format!(
                "only some parameters over `{variable}` have synchronous mailboxes: call `synchronous_mailboxes` in \
                 all their bindings, or in none"
            )));
        }
        Ok(mailboxes)
    }

    fn open_link(
        &self,
        types: MailboxTypes,
        to_value: ToValue,
        variable: &str,
        delivery: Delivery,
        is_synchronous: bool,
        settings: &ResourceSettings,
    ) -> Result<Arc<AnyMailboxes>> {
        let fixed = self.fixed_receivers(variable, delivery)?;
        let typed =
            |(index, process): (&Value, &usize)| Some(((types.index_from_value)(index)?, *process));
        let receivers: Vec<_> = fixed.iter().filter_map(typed).collect();
        let peers = self.peers(variable, receivers.clone());

        let config = MailboxConfig {
            delivery,
            ..self.mailbox_config(settings)
        };
        let mut link_settings = match self.plan.links.get(variable) {
            Some(link) => self.standard_link(types, variable, link, &receivers, config),
            None => MailboxSettings::new(types, &config),
        };
        link_settings.listener = Some(self.listener(variable)?);
        link_settings.peers = Arc::new(peers.clone());
        link_settings.opaque_sets = self.plan.opaque_sets.as_slice().into();
        for (index, process) in receivers {
            if self.is_local(process) {
                link_settings.add_local(index);
            }
        }

        link_settings.model_name(self.model.to_owned());
        link_settings.accept_other_versions(self.cluster.settings.accept_other_versions);
        link_settings.link_limits(settings.max_message.unwrap_or(0));
        if is_synchronous {
            link_settings.synchronous();
        }
        if delivery == Delivery::Durable {
            let name = self.stored_name(variable, None)?;
            link_settings.durable(&self.wal_for(&name)?, &name);
        }
        if let Some(directory) = self.directory(delivery) {
            link_settings.transient_peers(fixed.keys().cloned().collect());
            let route = self.route(variable);
            follow_members(&directory, types, variable, route, fixed, peers);
        }

        let mailboxes = link_settings.open()?;
        let link = (variable.to_owned(), Arc::downgrade(&mailboxes));
        self.resources.lock().links.push(link);
        self.drain(&mailboxes);
        match delivery {
            Delivery::Durable => {
                self.register_durable(self.qualified(variable), &mailboxes, to_value)
            }
            Delivery::Reliable => self.register_reliable(self.qualified(variable), &mailboxes),
            Delivery::Relaxed => {}
        }
        Ok(mailboxes)
    }

    /// Returns the directory of members, if they can use a link with this `delivery`.
    fn directory(&self, delivery: Delivery) -> Option<Arc<Directory>> {
        let directory = self.resources.lock().directory.clone();
        directory.filter(|_| delivery == Delivery::Relaxed)
    }

    /// Returns the process that receives at each index of a link, except those that other member nodes register.
    fn fixed_receivers(
        &self,
        variable: &str,
        delivery: Delivery,
    ) -> Result<BTreeMap<Value, usize>> {
        let mut receivers = self.plan.receivers(variable);
        if delivery != Delivery::Relaxed
            && receivers
                .values()
                .any(|process| self.plan.is_member(*process))
        {
            return Err(Error::new(format!(
                "the members of an open set use `{variable}`, so its delivery must be relaxed, not {delivery}"
            )));
        }

        let member_nodes = self.plan.member_nodes(&self.placement);
        receivers.retain(|_, process| match self.placement[*process] {
            Some(node) => node == self.index || !member_nodes.contains(&node),
            None => !self.plan.is_member(*process),
        });
        Ok(receivers)
    }

    /// Returns the settings of mailboxes with one queue for each pair of a sending process and an inbox.
    fn standard_link(
        &self,
        types: MailboxTypes,
        variable: &str,
        link: &LinkPlan,
        receivers: &[(AnyIndex, usize)],
        mut config: MailboxConfig,
    ) -> MailboxSettings {
        let is_open = self.directory(config.delivery).is_some();
        let joining_count = if is_open {
            self.cluster.settings.max_members
        } else {
            0
        };
        let member_count = self.plan.members[variable]
            .len()
            .saturating_add(joining_count);
        let inbox_count = receivers
            .iter()
            .filter(|(_, process)| self.is_local(*process))
            .count();
        raise_default_limits(&mut config, link, member_count.saturating_mul(inbox_count));

        // A quarter of the limit is for senders.
        let senders = self.local_members(variable);
        config.max_connections = config.max_connections.max(senders.len().saturating_mul(4));

        let absent = receivers
            .iter()
            .filter(|(_, process)| self.placement[*process].is_none());

        // An inbox without a reader may get one when a member joins.
        let mut unread = BTreeSet::new();
        for index in link.indices.iter().flatten().filter(|_| !is_open) {
            unread.extend((types.index_from_value)(index));
        }
        for (index, _) in receivers {
            unread.remove(index);
        }

        let mut link_settings = MailboxSettings::new(types, &config);
        link_settings.senders = senders;
        link_settings.member_count = member_count;
        link_settings.smallest_bound = link.bounds.first().copied();
        link_settings.absent = absent.map(|(index, _)| index.clone()).collect();
        link_settings.unread = unread;
        link_settings
    }

    /// Returns the ids of this node's processes that use the link over `variable`.
    fn local_members(&self, variable: &str) -> BTreeSet<String> {
        let members = self.plan.members[variable].iter();
        let local = members.filter(|process| self.is_local(**process));
        local
            .map(|process| self.plan.processes[*process].id.to_string())
            .collect()
    }

    fn register_reliable(&self, name: String, mailboxes: &Arc<AnyMailboxes>) {
        let mailboxes = mailboxes.clone();
        let unconfirmed = move || {
            let describe = |index: &Value| format!("{name}[{index}]");
            mailboxes.unconfirmed().iter().map(describe).collect()
        };
        self.root()
            .resources
            .lock()
            .unconfirmed
            .push(Box::new(unconfirmed));
    }

    /// Reports the reliable messages that the node's exit may lose, for a receiver that cannot be reached.
    pub(super) fn check_unconfirmed(&self) -> Result<()> {
        let resources = self.resources.lock();
        let inboxes: BTreeSet<_> = resources
            .unconfirmed
            .iter()
            .flat_map(|link| link())
            .collect();
        drop(resources);

        if !inboxes.is_empty() {
            return Err(Error::new(format!(
                "the node `{}` has finished, and its reliable messages to {} may be lost: start their receivers within \
                 `peer_wait` ({:?}), raise that limit, correct any failed handshake in the log, or use `DurableLink`",
                self.spec().name,
                list(inboxes),
                self.cluster.settings.peer_wait
            )));
        }
        Ok(())
    }

    fn register_durable(&self, name: String, mailboxes: &Arc<AnyMailboxes>, to_value: ToValue) {
        let ids = &self.cluster.settings.set_aside;
        if !ids.is_empty() {
            let directory = self.data().join(format!("{}.set-aside", self.spec().name));
            mailboxes.set_aside(name.clone(), ids.clone(), directory, to_value);
        }

        let link = DurableLink {
            mailboxes: mailboxes.clone(),
            to_value,
        };
        self.root()
            .resources
            .lock()
            .durable_links
            .push((name, link));
    }

    /// Returns the durable links of all models on the node, each with its name.
    pub(super) fn durable_links(&self) -> Vec<(String, DurableLink)> {
        self.root().resources.lock().durable_links.clone()
    }

    /// Describes the durable messages that their receivers have not acknowledged, or returns `None` if there are none.
    pub(super) fn undelivered(&self) -> Option<String> {
        let mut outboxes = Vec::new();
        for (name, link) in self.durable_links() {
            outboxes.extend(
                link.mailboxes
                    .settle()
                    .into_iter()
                    .map(|(index, count)| format!("{count} to `{name}[{index}]`")),
            );
        }
        (!outboxes.is_empty()).then(|| outboxes.join(", "))
    }

    /// Records the durable messages that the failed `section` of `process` has read, for the node's error.
    pub(super) fn note_failure(&self, process: usize, section: &mut Section) {
        let process = self.plan.describe(process);
        if self.shard > 0 {
            let note = format!("\n  note: `{process}` failed in shard {}", self.shard);
            self.root().resources.lock().failure_notes.push_str(&note);
        }

        for (name, link) in self.durable_links() {
            for (id, message) in link
                .mailboxes
                .describe_received(section, &name, link.to_value)
            {
                self.root().resources.lock().failure_notes.push_str(&format!(
                    "\n  note: `{process}` read the durable message {message}, and gets it again after a restart\
                     \n  help: to move the message to a file, start the node with `--set-aside {id}`"
                ));
            }
        }
    }

    /// Converts the failure of an archetype, and names the durable messages that may have caused it.
    pub(super) fn explain_failure(&self, error: &crate::base::error::Error) -> Error {
        Error::new(format!("{error}{}", self.resources.lock().failure_notes))
    }
}

/// Returns `true` if `index` is a tuple with the given `components`, of which `None` matches any value.
pub(super) fn is_match(components: &[Option<Value>], index: &Value) -> bool {
    let Value::Seq(items) = index else {
        return false;
    };
    let mut pairs = components.iter().zip(items.iter());
    components.len() == items.len()
        && pairs.all(|(wanted, item)| wanted.as_ref().is_none_or(|it| it == item))
}

/// Returns the name under which the processes of a node share the link over `variable`.
fn link_name(variable: &str) -> String {
    format!("the link {variable}")
}

/// Fails if the link over `variable` was `opened` with another delivery than the `wanted` one.
fn check_delivery(variable: &str, opened: Delivery, wanted: Delivery) -> Result<()> {
    if opened == wanted {
        return Ok(());
    }
    Err(Error::new(format!(
        "`{variable}` is both a {opened} and a {wanted} link: map it in one way only"
    )))
}

/// Makes the address book of the link over `variable` follow the members' inboxes, which never replace a `fixed` one.
fn follow_members(
    directory: &Directory,
    types: MailboxTypes,
    variable: &str,
    route: impl Fn(&Address) -> Address + Send + 'static,
    fixed: BTreeMap<Value, usize>,
    peers: Peers<AnyIndex>,
) {
    let update = move |index: &Value, address: Option<&Address>| {
        let Some(index) = (types.index_from_value)(index).filter(|_| !fixed.contains_key(index))
        else {
            return;
        };
        match address {
            Some(address) => peers.insert(index, route(address)),
            None => peers.remove(&index),
        };
    };
    directory.subscribe(variable.to_owned(), Box::new(update));
}

/// Raises the limits that the operator has left at their defaults, which must not block a send that
/// the model allows. The node has `queue_count` pairs of a sender and an inbox.
fn raise_default_limits(config: &mut MailboxConfig, link: &LinkPlan, queue_count: usize) {
    let default = MailboxConfig::default();
    if (config.inbox_capacity, config.outbox_capacity)
        == (default.inbox_capacity, default.outbox_capacity)
    {
        config.inbox_capacity = link
            .bounds
            .iter()
            .copied()
            .fold(default.inbox_capacity, usize::max);
        config.outbox_capacity = config.inbox_capacity;
    }
    if config.max_messages == default.max_messages {
        let needed = config.inbox_capacity.saturating_mul(queue_count);
        config.max_messages = needed.max(default.max_messages);
    }
}
