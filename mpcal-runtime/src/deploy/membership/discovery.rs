//! Discovery: a new member asks one fixed node for the constants, the settings and the other fixed nodes.

use std::collections::BTreeMap;
use std::io;
use std::mem::discriminant;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::BoxFuture;

use super::CHANNEL;
use super::protocol::{Description, Request, Response};
use crate::base::identity::Identity;
use crate::deploy::Deployment;
use crate::deploy::cluster::{AnyCluster, Cluster, NodeSpec, Settings};
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::model::{AnyConstants, AnyModel, Source};
use crate::deploy::plan::Plan;
use crate::deploy::wiring::Wiring;
use crate::host::{self, Address, Warnings};
use crate::resource::Control;
use crate::value::{Data, Set, Value};

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The length in bytes of the longest node name that an id may give. A name is part of several file names.
const MAX_NAME: usize = 200;

/// A new member of an open set, which [`Deployment::discover`] adds to a running cluster's description.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Member {
    /// The address of any node that runs a process with a fixed id.
    pub contact: Address,
    /// The id of the new process. A string also stands for the integer or the model value that it spells.
    pub id: Value,
    /// The name of the process declaration. It is needed only if the model has several open sets.
    pub process: Option<String>,
    /// The address at which peers reach the new node. Default: a free port at the IP address that the contact sees.
    pub address: Option<Address>,
    /// The node's secret, TLS, data directory and log settings. The cluster's settings replace the others.
    pub settings: Settings,
}

impl Member {
    /// Describes the process `id`, which joins through the node at `contact`.
    pub fn new(contact: impl Into<Address>, id: impl Data) -> Self {
        Self {
            contact: contact.into(),
            id: id.to_value(),
            process: None,
            address: None,
            settings: Settings::default(),
        }
    }

    /// Returns the name of the member's process declaration and that of its open set.
    fn open_set(&self, plan: &Plan) -> Result<(&'static str, &'static str)> {
        let all = plan.open_sets.iter().map(|(process, set)| (*process, *set));
        let mut wanted = all
            .filter(|(declared, _)| self.process.as_deref().is_none_or(|name| name == *declared));

        wanted
            .next()
            .filter(|_| wanted.next().is_none())
            .ok_or_else(|| {
                let known = list(plan.open_sets.keys());
                Error::new(format!(
                    "name the new member's `process`; those with an open set are {known}"
                ))
            })
    }

    /// Returns the member's id as a value of the same kind as the ids in `listed`.
    fn id_among(&self, listed: &Set<Value>) -> Result<Value> {
        let mut readings = Vec::new();
        if let Value::Str(text) = &self.id {
            readings.extend(text.parse().map(Value::Int));
            readings.extend([self.id.clone(), Value::Model(text.clone())]);
        } else {
            readings.push(self.id.clone());
        }

        let is_alike = |id: &Value| {
            listed
                .iter()
                .any(|listed_id| discriminant(listed_id) == discriminant(id))
        };
        readings.into_iter().find(is_alike).ok_or_else(|| {
            let examples = list(listed.iter());
            Error::new(format!(
                "the id {} is not of the same kind as {examples}",
                self.id
            ))
        })
    }
}

/// The values of the constants that production uses, by name.
pub(in crate::deploy) type ConstantValues = BTreeMap<String, Value>;

/// A source that gives the values in its table, and records the default of every other constant there.
pub(in crate::deploy) struct ConstantTable<'t>(&'t mut ConstantValues);

impl ConstantTable<'_> {
    pub(in crate::deploy) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(in crate::deploy) fn value<T: Data>(
        &mut self,
        name: &'static str,
        base: Option<&T>,
    ) -> Result<T> {
        if let Some(value) = self.0.get(name) {
            return T::from_value(value)
                .map_err(|error| Error::from(error).about(format!("`{name}`")));
        }

        let base =
            base.ok_or_else(|| Error::new(format!("the cluster has no constant `{name}`")))?;
        self.0.insert(name.to_owned(), base.to_value());
        Ok(base.clone())
    }
}

pub(in crate::deploy) fn constant_values(
    model: &AnyModel,
    constants: &AnyConstants,
) -> Result<ConstantValues> {
    let mut values = ConstantValues::new();
    (model.constants)(
        Source::Table(&mut ConstantTable(&mut values)),
        Some(constants),
    )?;
    Ok(values)
}

impl<M: Wiring> Deployment<M> {
    /// Asks a running cluster for its description, and adds a node for `member` as the first one.
    /// [Starting](Self::start) that node makes the member join.
    ///
    /// ```ignore
    /// let cluster = deployment.discover(&Member::new(contact, 17)).await?;
    /// deployment.start(&cluster, &cluster.nodes[0].name).await?.run().await?;
    /// ```
    ///
    /// # Errors
    /// Fails if the contact does not answer within [`Settings::peer_wait`] or runs another model. Also fails if the id
    /// has the wrong type, belongs to another process declaration, or violates an `ASSUME`.
    pub async fn discover(&self, member: &Member) -> Result<Cluster<M::Constants>> {
        self.definition.discover(member).await.map(Cluster::typed)
    }
}

impl Definition {
    pub(in crate::deploy) fn discover<'a>(
        &'a self,
        member: &'a Member,
    ) -> BoxFuture<'a, Result<AnyCluster>> {
        let read = |values: &mut _| self.read_constants(Source::Table(&mut ConstantTable(values)));
        Box::pin(async move {
            let model = &self.model;
            let mut found = Discovery::ask(member, model.name).await?;
            let initial = &mut found.settings.initial;
            initial.inherit(&found.description.constants);
            let (plan, identity) =
                self.survey(&read(&mut found.description.constants)?, initial)?;
            found.check_version(identity)?;

            let configured = (model.constants)(Source::Defaults, (model.checked)().as_ref());
            let checked = configured
                .ok()
                .map(|constants| constant_values(model, &constants));
            found.add(member, &plan, &checked.transpose()?.unwrap_or_default())?;
            let constants = read(&mut found.description.constants)?;
            (model.identify)(&constants)
                .map_err(|error| Error::from(error).about(format!("invalid id {}", member.id)))?;

            let mut cluster = AnyCluster::of(constants, found.nodes);
            cluster.settings = found.settings;
            Ok(cluster)
        })
    }
}

/// A contact's answer.
struct Discovery {
    description: Description,
    nodes: Vec<NodeSpec>,
    settings: Settings,
    /// The default address of the new node.
    address: SocketAddr,
}

impl Discovery {
    /// Asks the member's contact, which may still be starting.
    async fn ask(member: &Member, model: &str) -> Result<Self> {
        let contact = &member.contact;
        let start = host::now();
        let warnings = Warnings::default();
        let found = loop {
            let problem = match Self::ask_once(member).await {
                Ok(found) => break found,
                Err(error) => format!("cannot join through {contact}: {error}"),
            };
            if host::now() - start >= member.settings.peer_wait {
                return Err(Error::new(problem));
            }

            warnings.local(&problem);
            host::sleep(RETRY_INTERVAL).await;
        };

        let other = &found.description.model;
        if other != model {
            return Err(Error::new(format!(
                "{contact} runs the model `{other}`, not `{model}`"
            )));
        }
        Ok(found)
    }

    async fn ask_once(member: &Member) -> io::Result<Self> {
        let mut settings = member.settings.clone();
        let mut control =
            Control::connect(&member.contact.channel(CHANNEL), &settings.mailboxes).await?;
        control.send(&Request::Describe).await?;
        let Response::Cluster {
            description,
            nodes,
            caller,
        } = control.receive().await?
        else {
            return Err(io::ErrorKind::InvalidData.into());
        };

        description.apply(&mut settings);
        let node =
            |(name, address, ids): (String, Address, Vec<Value>)| NodeSpec::new(name, address, ids);
        Ok(Self {
            description: *description,
            nodes: nodes.into_iter().map(node).collect(),
            settings,
            address: SocketAddr::new(caller, 0),
        })
    }

    /// Fails now if the cluster's links would refuse this node.
    fn check_version(&self, identity: Identity) -> Result<()> {
        let ours = identity.model;
        let theirs = self.description.identity.model;
        let compatible = &self.settings.mailboxes.compatible;
        let is_listed = compatible.contains(&ours) || compatible.contains(&theirs);
        if ours == theirs || is_listed || self.settings.accept_other_versions {
            return Ok(());
        }

        Err(Error::new(format!(
            "the cluster runs model {theirs:016x}, and this node {ours:016x}: build both from the same model, or set \
             `accept_other_versions` in this node's `--cluster` file"
        )))
    }

    /// Adds the member to its open set and to the nodes. `checked` has the constants of the model's configuration.
    fn add(&mut self, member: &Member, plan: &Plan, checked: &ConstantValues) -> Result<()> {
        let (process, set) = member.open_set(plan)?;
        let Some(Value::Set(ids)) = self.description.constants.get_mut(set) else {
            return Err(Error::new(format!("the open set `{set}` is not a set")));
        };
        let id = match checked.get(set) {
            _ if !ids.is_empty() => member.id_among(ids)?,
            Some(Value::Set(samples)) if !samples.is_empty() => member.id_among(samples)?,
            _ => member.id.clone(),
        };

        let mut processes = plan.processes.iter();
        if let Some(other) = processes.find(|planned| planned.id == id && planned.name != process) {
            let other = other.name;
            return Err(Error::new(format!(
                "the id {id} belongs to `{other}`: choose another"
            )));
        }
        ids.insert(id.clone());

        let address = member.address.clone().unwrap_or(self.address.into());
        self.nodes
            .insert(0, NodeSpec::new(node_name(process, &id)?, address, [id]));
        Ok(())
    }
}

/// Returns a name such as `worker-17`. It is also that of the node's log, so different ids must get different names,
/// even on a file system that ignores case.
fn node_name(process: &str, id: &Value) -> Result<String> {
    let text = match id {
        Value::Str(text) => text.as_str().to_owned(),
        other => other.to_string(),
    };

    let mut name = format!("{process}-");
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'0'..=b'9' | b'-' => name.push(byte.into()),
            _ => name += &format!("_{byte:02x}"),
        }
    }

    if name.len() > MAX_NAME {
        return Err(Error::new(
            "the id is too long for the name of a log: choose a shorter one",
        ));
    }
    Ok(name)
}
