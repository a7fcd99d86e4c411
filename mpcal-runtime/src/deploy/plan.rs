//! The processes of a model under given constants, and their placement on nodes.
//!
//! In: a survey of the generated wiring, which opens no resource. Out: which processes must share a node, the default
//! layout, and the node of each process in a given cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};

use super::aliasing::Alias;
use super::choices::Choices;
use super::cluster::{NodeSpec, ResourceSettings, Settings, name_with_id};
use super::custom_inboxes::CustomInboxes;
use super::embedded::EmbeddedModel;
use super::error::{Error, Result, list};
use super::links::LinkPlan;
use super::membership::ConstantValues;
use super::node::Target;
use super::selection::Selection;
use crate::value::Value;
use crate::value::opaque::renaming::SetDescription;

/// The most replicas of a node.
const MAX_REPLICAS: usize = 9;

/// The result of a survey. A process is identified by its position in `processes`.
#[derive(Default)]
pub(super) struct Plan {
    /// The constants that production uses, apart from operators.
    pub(super) constants: ConstantValues,
    pub(super) processes: Vec<PlannedProcess>,
    /// The processes that may have state in their node's log: durable state of the model, or that of a binding, a library
    /// resource or a service.
    pub(super) stateful: BTreeSet<usize>,
    /// `true` if the program runs a hook or a service on every node, which may open the node's log.
    pub(super) has_node_code: bool,
    /// The uses of each plain or in-memory variable, and the reads of each link.
    pub(super) claims: BTreeMap<&'static str, Vec<Claim>>,
    /// The parameters to which each variable is passed.
    pub(super) aliases: BTreeMap<&'static str, Vec<Alias>>,
    /// The variables that are stored as one value even where a process uses only fixed entries.
    pub(super) undivided: BTreeSet<&'static str>,
    /// For each link's variable, the process that receives at each index.
    pub(super) inboxes: BTreeMap<&'static str, BTreeMap<Value, usize>>,
    /// For each link's variable, the processes that use it. Such a process has the inbox whose index is its id, unless
    /// another process reads that inbox.
    pub(super) members: BTreeMap<&'static str, BTreeSet<usize>>,
    /// The standard links, by their variables.
    pub(super) links: BTreeMap<&'static str, LinkPlan>,
    /// The reads of the variables whose resources the program binds.
    pub(super) custom_inboxes: BTreeMap<&'static str, CustomInboxes>,
    /// The ids that each standard failure detector watches, by its process and its variable.
    pub(super) detectors: BTreeMap<(usize, String), Vec<Value>>,
    /// For each name under which a resource can be configured, the settings that have an effect.
    pub(super) resources: BTreeMap<&'static str, BTreeSet<&'static str>>,
    /// The descriptions of the bindings that the program must supply and does not.
    pub(super) missing: BTreeSet<String>,
    /// The plain variables that are durable.
    pub(super) durable_variables: BTreeSet<&'static str>,
    /// The durable parameters without an index that the program binds. Only running a binding shows if it replicates.
    pub(super) replicable: Vec<Target>,
    /// The [patterns](super::stored) of all other durable state.
    pub(super) durable: BTreeSet<String>,
    /// The patterns that the program replaces, each with its replacement.
    pub(super) stored_names: BTreeMap<String, String>,
    /// The parameters whose resources come from the program or from a library, each with its process.
    pub(super) custom: Vec<(usize, &'static str)>,
    /// `true` if the model says that no node restarts, with `@crashes: 0`.
    pub(super) never_restarts: bool,
    /// `true` if the model is known to store nothing. The checker then explores no crash by default.
    pub(super) is_volatile: bool,
    /// The process declarations that read `Requests`.
    pub(super) fronts: BTreeSet<&'static str>,
    /// The variables of the standard leases.
    pub(super) leases: BTreeSet<&'static str>,
    /// The constant of each open set, by the name of its process declaration.
    pub(super) open_sets: BTreeMap<&'static str, &'static str>,
    pub(super) embedded: Vec<EmbeddedModel>,
    pub(super) choices: Choices,
    /// The opaque sets of the model and of its embedded models.
    pub(super) opaque_sets: Vec<SetDescription>,
    /// The records that the model builds, if one of its variables has a dynamic part.
    pub(super) records: Option<std::sync::Arc<crate::wal::Records>>,
}

pub(super) struct PlannedProcess {
    /// The name of the process declaration.
    pub(super) name: &'static str,
    pub(super) id: Value,
}

/// A process's use of a variable. Overlapping claims put their processes on one node if one of them writes.
pub(super) struct Claim {
    pub(super) process: usize,
    /// The entry that the process uses, or `None` if it may use any part of the variable.
    pub(super) key: Option<Value>,
    pub(super) is_written: bool,
}

/// A fault in the description of a cluster.
pub(super) struct Fault {
    #[cfg_attr(
        not(feature = "deploy"),
        allow(dead_code, reason = "only a cluster file has lines")
    )]
    pub(super) site: Site,
    pub(super) message: String,
}

/// The part of a cluster's description that has a fault.
#[cfg_attr(
    not(feature = "deploy"),
    allow(dead_code, reason = "only a cluster file has lines")
)]
pub(super) enum Site {
    Name {
        node: usize,
    },
    Address {
        node: usize,
    },
    Process {
        node: usize,
        item: usize,
    },
    Resource(String),
    Constants,
    /// The entry of `[initial]` whose key has these parts.
    Initial(Vec<String>),
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        Self {
            site: Site::Constants,
            message: error.to_string(),
        }
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Self {
        Self::new(fault.message)
    }
}

/// The position in the cluster of each process's node, or `None` for a process that no node runs.
pub(super) type Placement = Vec<Option<usize>>;

impl ResourceSettings {
    /// The names of all settings.
    pub(super) const ALL: &'static [&'static str] = &[
        "duration",
        "jitter",
        "drift_percent",
        "timeout",
        "concurrency",
        "capacity",
        "max_frame",
        "max_message",
    ];

    /// Returns the name of each setting that is given, and `true` if its value is in range.
    fn given(&self) -> impl Iterator<Item = (&'static str, bool)> + use<> {
        let Self {
            duration,
            jitter,
            drift_percent,
            timeout,
            concurrency,
            capacity,
            max_frame,
            max_message,
        } = self;
        let validity = [
            duration.map(|time| !time.is_zero()),
            jitter.map(|_| true),
            drift_percent.map(|_| true),
            timeout.map(|time| !time.is_zero()),
            concurrency.map(|count| count > 0),
            capacity.map(|count| count > 0),
            max_frame.map(|size| size > 0),
            max_message.map(|size| size > 0),
        ];
        Self::ALL
            .iter()
            .zip(validity)
            .filter_map(|(name, is_valid)| Some((*name, is_valid?)))
    }
}

impl Plan {
    /// Adds an embedded model, whose settings and missing bindings become those of this one.
    pub(super) fn embed(&mut self, model: EmbeddedModel) -> Result<()> {
        // The name of a model tells its channels from those of the others.
        if self.embedded.iter().any(|other| other.name == model.name) {
            return Err(Error::new(format!(
                "the model `{}` is embedded twice: call `embed` once for it",
                model.name
            )));
        }
        if !model.plan.open_sets.is_empty() {
            let name = model.name;
            return Err(Error::new(format!(
                "the model `{name}` has an open set, so it must be the outer model"
            )));
        }

        for (name, settings) in &model.plan.resources {
            self.resources.entry(name).or_default().extend(settings);
        }
        let stateful = model.plan.stateful.iter();
        self.stateful
            .extend(stateful.map(|process| model.partners[*process]));
        self.has_node_code |= model.plan.has_node_code;
        self.never_restarts |= model.plan.never_restarts;
        self.is_volatile &= model.plan.is_volatile;
        let custom = model.plan.custom.iter();
        self.custom
            .extend(custom.map(|(process, parameter)| (model.partners[*process], *parameter)));
        self.leases.extend(&model.plan.leases);
        self.missing.extend(model.plan.missing.iter().cloned());
        self.embedded.push(model);
        Ok(())
    }

    /// Fails if the program does not supply a binding that the model leaves open.
    pub(super) fn check_bindings(&self) -> Result<()> {
        if self.missing.is_empty() {
            return Ok(());
        }
        let lines: String = self
            .missing
            .iter()
            .map(|line| format!("\n  {line}"))
            .collect();
        let help = "call these methods on `deployment()`, or call `.in_memory()` to run the macros as the checker does";
        Err(Error::new(format!(
            "the model leaves bindings open:{lines}\n{help}"
        )))
    }

    /// Returns the positions of the nodes that may keep a log, among `node_count` nodes.
    pub(super) fn nodes_with_logs(
        &self,
        placement: &Placement,
        node_count: usize,
    ) -> BTreeSet<usize> {
        // Each fixed node stores the identities of the members' logs.
        let has_stateful_member = self.stateful.iter().any(|it| self.is_member(*it));
        if self.has_node_code || has_stateful_member {
            return (0..node_count).collect();
        }
        self.stateful
            .iter()
            .filter_map(|it| placement[*it])
            .collect()
    }

    /// Returns the process's name in messages, such as `server(1)`.
    pub(super) fn describe(&self, process: usize) -> String {
        let PlannedProcess { name, id } = &self.processes[process];
        format!("{name}({id})")
    }

    /// Returns pairs of processes that must be on one node, each with the variable that they share.
    fn ties(&self) -> Vec<(usize, usize, &'static str)> {
        let mut ties = Vec::new();
        for (variable, claims) in &self.claims {
            let mut writers = BTreeMap::new();
            for claim in claims.iter().filter(|claim| claim.is_written) {
                writers.entry(claim.key.as_ref()).or_insert(claim.process);
            }
            for claim in claims {
                let tie = |writer: &usize| (*writer, claim.process, *variable);
                match (writers.get(&None), &claim.key) {
                    (Some(writer), _) => ties.push(tie(writer)),
                    (None, Some(key)) => ties.extend(writers.get(&Some(key)).map(tie)),
                    (None, None) => ties.extend(writers.values().map(tie)),
                }
            }
        }
        for EmbeddedModel { plan, partners, .. } in &self.embedded {
            ties.extend(
                plan.ties()
                    .into_iter()
                    .map(|(one, other, shared)| (partners[one], partners[other], shared)),
            );
        }
        ties.retain(|(first, second, _)| first != second);
        ties
    }

    /// Returns the smallest groups of processes that can be on separate nodes, in the order of their first processes.
    fn groups(&self) -> Vec<Vec<usize>> {
        let mut parents: Vec<usize> = (0..self.processes.len()).collect();
        let root = |parents: &[usize], mut process: usize| {
            while parents[process] != process {
                process = parents[process];
            }
            process
        };
        // A cluster file names processes by id, so it cannot separate processes that have the same one.
        let mut first_with = BTreeMap::new();
        let namesakes = self
            .processes
            .iter()
            .enumerate()
            .map(|(n, p)| (*first_with.entry(&p.id).or_insert(n), n));
        for (first, second) in self
            .ties()
            .into_iter()
            .map(|(first, second, _)| (first, second))
            .chain(namesakes)
        {
            let first = root(&parents, first);
            let second = root(&parents, second);
            parents[first.max(second)] = first.min(second);
        }
        let mut groups: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for process in 0..parents.len() {
            groups
                .entry(root(&parents, process))
                .or_default()
                .push(process);
        }
        groups.into_values().collect()
    }

    /// Returns one node on 127.0.0.1 for each group, with consecutive ports from `base_port`, or all with port 0.
    pub(super) fn loopback(&self, base_port: u16) -> Result<Vec<NodeSpec>> {
        let groups = self.groups();
        let mut names = BTreeSet::new();
        let mut nodes = Vec::new();
        for (n, group) in groups.iter().enumerate() {
            let port = u16::try_from(if base_port == 0 {
                0
            } else {
                usize::from(base_port) + n
            })
            .map_err(|_| {
                Error::new(format!(
                    "{} nodes do not fit above port {base_port}: choose a lower one",
                    groups.len()
                ))
            })?;
            let mut name = self.node_name(group);
            while !names.insert(name.clone()) {
                name = format!("{name}-{n}");
            }
            let mut seen = BTreeSet::new();
            let ids = group
                .iter()
                .map(|process| self.processes[*process].id.clone());
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
            nodes.push(NodeSpec::new(
                name,
                address,
                ids.filter(|id| seen.insert(id.clone())),
            ));
        }
        Ok(nodes)
    }

    /// Names a node after its first process: `server-1`, or `server` if the node runs all instances of `server`.
    fn node_name(&self, group: &[usize]) -> String {
        let PlannedProcess { name, id } = &self.processes[group[0]];
        let is_here = |(n, process): (usize, &PlannedProcess)| {
            process.name != *name || group.binary_search(&n).is_ok()
        };
        if self.processes.iter().enumerate().all(is_here) {
            return (*name).to_owned();
        }
        name_with_id(name, id)
    }

    /// Checks the description of a cluster against the model, and returns the node of each process.
    pub(super) fn place(
        &self,
        nodes: &[NodeSpec],
        settings: &Settings,
    ) -> Result<Placement, Fault> {
        check_nodes(nodes)?;
        self.check_resources(settings)?;
        let selection = Selection::new(
            self.processes
                .iter()
                .map(|process| (process.name, &process.id)),
        );
        let mut sites: Vec<Option<(usize, usize)>> = vec![None; self.processes.len()];
        for (node, spec) in nodes.iter().enumerate() {
            for (item, id) in spec.processes.iter().enumerate() {
                let fault = |message| Fault {
                    site: Site::Process { node, item },
                    message,
                };
                let selected = selection.select(id);
                if selected.is_empty() {
                    let known = list(self.processes.iter().map(|process| &process.id));
                    return Err(fault(format!(
                        "the model has no process {id} with these constants; its ids are {known}"
                    )));
                }
                for process in selected {
                    if let Some((other, _)) = sites[process]
                        .replace((node, item))
                        .filter(|(other, _)| *other != node)
                    {
                        let process = self.describe(process);
                        let other = &nodes[other].name;
                        return Err(fault(format!(
                            "the process `{process}` is already on the node `{other}`"
                        )));
                    }
                }
            }
        }
        for (first, second, variable) in self.ties() {
            let (node, item) = match (sites[first], sites[second]) {
                (Some((one, _)), Some((other, _))) if one == other => continue,
                (_, Some(site)) | (Some(site), None) => site,
                (None, None) => continue,
            };
            let message = format!(
                "`{}` and `{}` share the variable `{variable}`, so they must be on one node: list them together, or \
                 supply a resource for the variable with a `bind_` method",
                self.describe(first),
                self.describe(second),
            );
            return Err(Fault {
                site: Site::Process { node, item },
                message,
            });
        }

        let placement = Vec::from_iter(sites.into_iter().map(|site| site.map(|(node, _)| node)));
        for (node, spec) in nodes
            .iter()
            .enumerate()
            .filter(|(_, spec)| spec.address.is_replicated())
        {
            if let Some(reason) = self.obstacle_to_replicas(node, spec, &placement) {
                return Err(Fault {
                    site: Site::Address { node },
                    message: format!(
                        "the node `{}` cannot be replicated, because {reason}",
                        spec.name
                    ),
                });
            }
        }
        Ok(placement)
    }

    /// Returns the reason why a failover of the node at position `node` would not be the crash that the checker explores.
    fn obstacle_to_replicas(
        &self,
        node: usize,
        spec: &NodeSpec,
        placement: &Placement,
    ) -> Option<String> {
        let count = spec.address.replicas().len();
        if !(3..=MAX_REPLICAS).contains(&count) {
            return Some(format!(
                "it needs 3 to {MAX_REPLICAS} replicas, and has {count}"
            ));
        }
        if self.never_restarts {
            return Some(
                "the model has `@crashes: 0`, and each failover is a crash: check it with crashes"
                    .to_owned(),
            );
        }
        if self.is_volatile {
            let reason = "the model has no durable state, so a failover would lose all of it: mark that state `@durable`";
            return Some(reason.to_owned());
        }
        if self.member_nodes(placement).contains(&node) {
            return Some(
                "it runs only members of an open set, which others replace by joining".to_owned(),
            );
        }

        let (process, parameter) = self
            .custom
            .iter()
            .find(|(process, _)| placement[*process] == Some(node))?;
        Some(format!(
            "`{parameter}` of `{}` has a resource from a `bind_` method or a library, whose state and output no other \
             replica can take over: use a standard mapping macro, or move that process to another node",
            self.describe(*process)
        ))
    }

    fn check_resources(&self, settings: &Settings) -> Result<(), Fault> {
        for (name, given) in &settings.resources {
            let fault = |message| Fault {
                site: Site::Resource(name.clone()),
                message,
            };
            let Some(known) = self.resources.get(name.as_str()) else {
                let known = list(self.resources.keys());
                return Err(fault(format!(
                    "`{name}` is not a resource with settings; those are {known}"
                )));
            };
            for (setting, is_valid) in given.given() {
                if !known.contains(setting) {
                    return Err(fault(format!(
                        "`{name}` has no setting `{setting}`; it has {}",
                        list(known)
                    )));
                }
                if !is_valid {
                    return Err(fault(format!(
                        "the setting `{setting}` of `{name}` must be greater than 0"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Returns the process that receives at each index of the link over `variable`.
    pub(super) fn receivers(&self, variable: &str) -> BTreeMap<Value, usize> {
        let mut receivers = self.inboxes.get(variable).cloned().unwrap_or_default();
        if let Some(link) = self
            .links
            .get(variable)
            .filter(|link| link.computed_readers.len() == 1)
        {
            for (index, reader) in link
                .indices
                .iter()
                .flatten()
                .zip(link.computed_readers.iter().cycle())
            {
                receivers.entry(index.clone()).or_insert(*reader);
            }
        }
        for (index, process) in self.custom_receivers(variable) {
            receivers.entry(index).or_insert(process);
        }
        for process in self.members.get(variable).into_iter().flatten() {
            receivers
                .entry(self.processes[*process].id.clone())
                .or_insert(*process);
        }
        receivers
    }
}

/// Checks that the nodes have distinct addresses, and distinct names that are safe in file names.
fn check_nodes(nodes: &[NodeSpec]) -> Result<(), Fault> {
    let mut names = BTreeSet::new();
    let mut addresses = BTreeMap::new();
    let endpoints = nodes.iter().enumerate().flat_map(|(node, spec)| {
        let whole = spec.address.is_replicated().then(|| spec.clone());
        whole
            .into_iter()
            .chain(spec.endpoints())
            .map(move |endpoint| (node, endpoint))
    });
    for (node, NodeSpec { name, address, .. }) in endpoints {
        let is_valid = name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        if !is_valid || name.is_empty() || name.starts_with(['.', '-']) {
            let message = format!(
                "{name:?} is not a node name: use ASCII letters and digits, with `-`, `_` or `.`"
            );
            return Err(Fault {
                site: Site::Name { node },
                message,
            });
        }
        if !names.insert(name.clone()) {
            return Err(Fault {
                site: Site::Name { node },
                message: format!("there are two nodes named `{name}`"),
            });
        }
        if let Some(other) = addresses
            .insert(address.to_string(), name.clone())
            .filter(|_| address.port() != 0)
        {
            let message =
                format!("the nodes `{other}` and `{name}` both have the address {address}");
            return Err(Fault {
                site: Site::Address { node },
                message,
            });
        }
    }
    Ok(())
}
