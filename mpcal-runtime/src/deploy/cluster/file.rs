//! The cluster file: a [`Cluster`] in TOML. `docs/cluster-file.md` is its reference.

pub(in crate::deploy) mod outline;

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::Value as Json;
use toml::Spanned;
use toml::de::DeTable;
use toml_writer::{ToTomlKey, ToTomlValue, TomlWrite, WriteTomlValue};

use super::{AnyCluster, Cluster, LostData, NodeSpec, ReplicaSpec, ResourceSettings, Settings};
use crate::deploy::choices::Choices;
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::model::{AnyModel, Source};
use crate::deploy::plan::{Fault, Site};
use crate::deploy::wiring::Wiring;
use crate::deploy::{Deployment, json};
use crate::exec::node::config::{self, ConfigSource};
use crate::host::{self, Address};
use crate::value::opaque::readable;
use crate::value::{Data, Value};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    data: Option<PathBuf>,
    #[serde(default, with = "humantime_serde")]
    drain: Option<Duration>,
    #[serde(default, with = "humantime_serde")]
    peer_wait: Option<Duration>,
    #[serde(default)]
    accept_other_versions: bool,
    #[serde(default)]
    expose_variables: bool,
    #[serde(default)]
    discard: Vec<String>,
    lost_data: Option<LostData>,
    shards: Option<usize>,
    max_members: Option<u16>,
    election_timeout: Option<Spanned<humantime_serde::Serde<Duration>>>,
    #[serde(default)]
    compatible: Vec<Spanned<String>>,
    #[serde(default)]
    constants: BTreeMap<Spanned<String>, Spanned<Json>>,
    #[serde(default)]
    initial: serde_json::Map<String, Json>,
    #[serde(default)]
    node: Vec<NodeTable>,
    mailboxes: Option<Spanned<config::Settings>>,
    #[serde(default)]
    log: LogTable,
    #[serde(default)]
    failure_detector: DetectorTable,
    #[serde(default)]
    resources: BTreeMap<Spanned<String>, ResourceTable>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NodeTable {
    name: Spanned<String>,
    address: Option<Spanned<Address>>,
    replicas: Option<Spanned<Vec<ReplicaEntry>>>,
    listen: Option<SocketAddr>,
    processes: Vec<Spanned<Json>>,
    data: Option<PathBuf>,
    metrics: Option<SocketAddr>,
    #[serde(default)]
    settings: BTreeMap<String, Json>,
}

/// An item of `replicas`, which is an address or a table.
struct ReplicaEntry(ReplicaTable);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReplicaTable {
    address: Address,
    listen: Option<SocketAddr>,
    data: Option<PathBuf>,
    metrics: Option<SocketAddr>,
    #[serde(default)]
    settings: BTreeMap<String, Json>,
}

// An untagged enum would hide the reason why an address or a key is wrong.
impl<'de> Deserialize<'de> for ReplicaEntry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let table = match Json::deserialize(deserializer)? {
            address @ Json::String(_) => serde_json::json!({ "address": address }),
            table @ Json::Object(_) => table,
            other => {
                return Err(D::Error::custom(format!(
                    "expected an address or a table, found {other}"
                )));
            }
        };
        ReplicaTable::deserialize(table)
            .map(Self)
            .map_err(D::Error::custom)
    }
}

impl NodeTable {
    /// Returns the node's address, which lists its replicas if it has any.
    fn address(&self, source: &ConfigSource<'_>) -> Result<Address> {
        let refuse = |span, message| Err(error_at(source, Some(span), message));
        match (&self.address, &self.replicas) {
            (Some(address), None) => Ok(address.get_ref().clone()),
            (None, None) => refuse(
                self.name.span(),
                "the node needs an `address`, or `replicas`",
            ),
            (Some(address), Some(_)) => refuse(
                address.span(),
                "a node with `replicas` has no `address`: remove it",
            ),
            (None, Some(replicas)) => {
                let addresses =
                    Vec::from_iter(replicas.get_ref().iter().map(|it| it.0.address.clone()));
                if addresses.len() < 2 || addresses.iter().any(Address::is_replicated) {
                    return refuse(
                        replicas.span(),
                        "list 3 to 9 replicas, each with one address",
                    );
                }
                Ok(Address::of_replicas(addresses))
            }
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct LogTable {
    compact_at: Option<u64>,
    max_waiting: Option<usize>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct DetectorTable {
    interval: Option<Spanned<humantime_serde::Serde<Duration>>>,
    timeout: Option<Spanned<humantime_serde::Serde<Duration>>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ResourceTable {
    #[serde(with = "humantime_serde")]
    duration: Option<Duration>,
    #[serde(with = "humantime_serde")]
    jitter: Option<Duration>,
    drift_percent: Option<u32>,
    #[serde(with = "humantime_serde")]
    timeout: Option<Duration>,
    concurrency: Option<u32>,
    capacity: Option<usize>,
    max_frame: Option<usize>,
    max_message: Option<usize>,
}

fn error_at(
    source: &ConfigSource<'_>,
    span: Option<Range<usize>>,
    message: impl ToString,
) -> Error {
    Error::new(source.error(span, message.to_string()).to_string())
}

/// The `[constants]` of a cluster file.
pub(in crate::deploy) struct GivenConstants<'f> {
    source: &'f ConfigSource<'f>,
    values: &'f BTreeMap<Spanned<String>, Spanned<Json>>,
    /// The constants that the model has asked for.
    known: Vec<&'static str>,
}

impl GivenConstants<'_> {
    pub(in crate::deploy) fn has(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }

    pub(in crate::deploy) fn value<T: Data>(
        &mut self,
        name: &'static str,
        base: Option<&T>,
    ) -> Result<T> {
        self.known.push(name);
        match self.values.get(name) {
            Some(given) => json::read(given.get_ref()).map_err(|error| {
                error_at(
                    self.source,
                    Some(given.span()),
                    error.about(format!("`{name}`")),
                )
            }),
            None => base.cloned().ok_or_else(|| {
                error_at(
                    self.source,
                    None,
                    format!("the constant `{name}` has no value: add it to `[constants]`"),
                )
            }),
        }
    }
}

impl<M: Wiring> Deployment<M> {
    /// Reads the cluster file at `path`. Requires the Cargo feature `deploy`.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is malformed or does not fit the model. The message has the line and column.
    pub fn load(&self, path: impl AsRef<Path>) -> Result<Cluster<M::Constants>> {
        self.definition.load(path.as_ref()).map(Cluster::typed)
    }

    /// Parses the `text` of a cluster file. `path` names the file in errors, and is the base of relative paths.
    ///
    /// # Errors
    /// Fails in the same cases as [`load`](Self::load).
    pub fn parse(&self, text: &str, path: impl AsRef<Path>) -> Result<Cluster<M::Constants>> {
        self.definition
            .parse(text, path.as_ref())
            .map(Cluster::typed)
    }
}

impl Definition {
    pub(in crate::deploy) fn load(&self, path: &Path) -> Result<AnyCluster> {
        self.parse(&read(path)?, path)
    }

    fn parse(&self, text: &str, file: &Path) -> Result<AnyCluster> {
        let source = &ConfigSource { file, text };
        let mut document = Document::parse(source)?;
        let mut given = GivenConstants {
            source,
            values: &document.constants,
            known: Vec::new(),
        };
        let constants = self.read_constants(Source::Given(&mut given))?;
        document.check_constants(source, &given.known)?;
        let settings = document.settings(source)?;
        let (plan, _) = self
            .survey(&constants, &settings.initial)
            .map_err(|fault| document.locate(source, fault))?;

        let mut cluster = AnyCluster::of(constants, document.nodes(source)?);
        cluster.settings = settings;
        plan.place(&cluster.nodes, &cluster.settings)
            .map_err(|fault| document.locate(source, fault))?;
        Ok(cluster)
    }
}

/// Reads only the settings of the cluster file at `path`, which needs no nodes.
pub(in crate::deploy) fn load_settings(path: &Path) -> Result<Settings> {
    let text = &read(path)?;
    let source = ConfigSource { file: path, text };
    Document::parse(&source)?.settings(&source)
}

fn read(path: &Path) -> Result<String> {
    let text = host::read_to_string(&*host::disk(), path);
    text.map_err(|error| Error::from(error).about(path.display()))
}

impl Document {
    fn parse(source: &ConfigSource<'_>) -> Result<Self> {
        toml::from_str(source.text).map_err(|e| error_at(source, e.span(), e.message()))
    }

    /// Fails if the file sets a constant that is not among `known`.
    fn check_constants(&self, source: &ConfigSource<'_>, known: &[&str]) -> Result<()> {
        let Some(name) = self
            .constants
            .keys()
            .find(|name| !known.contains(&name.get_ref().as_str()))
        else {
            return Ok(());
        };
        let message = format!(
            "`{}` is not a constant that production uses; those are {}. \
             If the model defines it with `==`, declare it with `CONSTANT` instead, and build again",
            name.get_ref(),
            list(known)
        );
        Err(error_at(source, Some(name.span()), message))
    }

    fn nodes(&self, source: &ConfigSource<'_>) -> Result<Vec<NodeSpec>> {
        if self.node.is_empty() {
            return Err(error_at(
                source,
                None,
                "there is no `[[node]]`: `--print-cluster` prints a file to start from",
            ));
        }
        let id = |id: &Spanned<Json>| {
            json::read::<Value>(id.get_ref()).map_err(|e| error_at(source, Some(id.span()), e))
        };
        let text = |value: &Json| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        };
        let settings = |table: &BTreeMap<String, Json>| {
            table
                .iter()
                .map(|(key, value)| (key.clone(), text(value)))
                .collect()
        };
        let replica = |ReplicaEntry(table): &ReplicaEntry| ReplicaSpec {
            listen: table.listen,
            data: table.data.as_ref().map(|data| source.path(data)),
            metrics: table.metrics,
            settings: settings(&table.settings),
        };
        let node = |table: &NodeTable| {
            let replicas = table.replicas.iter().flat_map(Spanned::get_ref);
            Ok(NodeSpec {
                name: table.name.get_ref().clone(),
                address: table.address(source)?,
                listen: table.listen,
                processes: table.processes.iter().map(id).collect::<Result<_>>()?,
                data: table.data.as_ref().map(|data| source.path(data)),
                metrics: table.metrics,
                settings: settings(&table.settings),
                replicas: replicas.map(replica).collect(),
            })
        };
        self.node.iter().map(node).collect()
    }

    fn settings(&mut self, source: &ConfigSource<'_>) -> Result<Settings> {
        let mut settings = Settings::default();
        settings.data = source.path(self.data.as_ref().unwrap_or(&settings.data));
        settings.drain = self.drain.unwrap_or(settings.drain);
        settings.peer_wait = self.peer_wait.unwrap_or(settings.peer_wait);
        settings.accept_other_versions = self.accept_other_versions;
        settings.expose_variables = self.expose_variables;
        settings.discard.clone_from(&self.discard);
        settings.lost_data = self.lost_data;
        settings.initial.table.clone_from(&self.initial);
        settings.shards = self.shards.unwrap_or(settings.shards);
        settings.max_members = self.max_members.map_or(settings.max_members, usize::from);
        if let Some(timeout) = &self.election_timeout {
            settings.election_timeout = **timeout.get_ref();
            if !(10..=60_000).contains(&settings.election_timeout.as_millis()) {
                let message = "the `election_timeout` must be from 10 ms to 60 s";
                return Err(error_at(source, Some(timeout.span()), message));
            }
        }
        if let Some(table) = self.mailboxes.take() {
            if table.get_ref().delivery.is_some() {
                let message =
                    "the model's mapping macros determine the delivery: remove `delivery`";
                return Err(error_at(source, Some(table.span()), message));
            }
            settings.mailboxes = table
                .into_inner()
                .apply(source)
                .map_err(|error| Error::new(error.to_string()))?;
        }
        for hash in &self.compatible {
            let parsed = u64::from_str_radix(
                &hash.get_ref().trim_start_matches("0x").replace('_', ""),
                16,
            );
            let malformed = |_| {
                error_at(
                    source,
                    Some(hash.span()),
                    "expected a model's hash in hexadecimal",
                )
            };
            settings
                .mailboxes
                .compatible
                .push(parsed.map_err(malformed)?);
        }
        settings.log.compact_at = self.log.compact_at.unwrap_or(settings.log.compact_at);
        settings.log.max_waiting = self.log.max_waiting.unwrap_or(settings.log.max_waiting);
        let DetectorTable { interval, timeout } = &self.failure_detector;
        let detector = &mut settings.failure_detector;
        detector.interval = interval
            .as_ref()
            .map_or(detector.interval, |given| **given.get_ref());
        detector.timeout = timeout
            .as_ref()
            .map_or(detector.timeout, |given| **given.get_ref());
        if detector.interval.is_zero() || detector.timeout <= detector.interval {
            let span = interval.as_ref().or(timeout.as_ref()).map(Spanned::span);
            let interval = detector.interval;
            let timeout = detector.timeout;
            let message = format!(
                "the `interval` ({interval:?}) must lie between 0 and the `timeout` ({timeout:?})"
            );
            return Err(error_at(source, span, message));
        }
        for (name, table) in &self.resources {
            let ResourceTable {
                duration,
                jitter,
                drift_percent,
                timeout,
                concurrency,
                capacity,
                max_frame,
                max_message,
            } = *table;
            let resource = ResourceSettings {
                duration,
                jitter,
                drift_percent,
                timeout,
                concurrency,
                capacity,
                max_frame,
                max_message,
            };
            settings.resources.insert(name.get_ref().clone(), resource);
        }
        Ok(settings)
    }

    fn locate(&self, source: &ConfigSource<'_>, Fault { site, message }: Fault) -> Error {
        let span = match site {
            Site::Name { node } => Some(self.node[node].name.span()),
            Site::Address { node } => {
                let NodeTable {
                    address, replicas, ..
                } = &self.node[node];
                address
                    .as_ref()
                    .map(Spanned::span)
                    .or(replicas.as_ref().map(Spanned::span))
            }
            Site::Process { node, item } => Some(self.node[node].processes[item].span()),
            Site::Resource(name) => self
                .resources
                .get_key_value(name.as_str())
                .map(|(key, _)| key.span()),
            Site::Constants => {
                let spans = self.constants.keys().map(Spanned::span);
                spans.min_by_key(|span| span.start)
            }
            Site::Initial(path) => initial_span(source.text, &path),
        };
        error_at(source, span, message)
    }
}

/// Returns the location in `text` of the entry `path` of `[initial]`, or of the nearest table around it.
fn initial_span(text: &str, path: &[String]) -> Option<Range<usize>> {
    let document = DeTable::parse(text).ok()?;
    let mut entry = document.get_ref().get("initial")?;
    for key in path {
        let table = entry.get_ref();
        let Some(inner) = table.get(key.as_str()).or_else(|| table.get("_")) else {
            break;
        };
        entry = inner;
    }
    Some(entry.span())
}

/// A source that keeps each constant's default, and collects the lines of `[constants]`.
pub(in crate::deploy) struct PrintedConstants(String);

impl PrintedConstants {
    /// Prints `base`, and returns it. If it is the `derived` default, the line is a comment, so that the constant keeps
    /// following the others.
    pub(in crate::deploy) fn value<T: Data>(
        &mut self,
        name: &'static str,
        base: Option<&T>,
        derived: Option<T>,
    ) -> T {
        let value = base.expect("the cluster has a value for each constant");
        let json = json::write(&readable::with(|| value.to_value()));
        // A dynamically typed set or model value would be read back as another value, so it keeps its default.
        if json::read::<T>(&json).is_ok_and(|read| read == *value) {
            let line = toml_line(name, InlineValue(&json));
            if derived.as_ref() == Some(value) {
                let note =
                    "Unless it is set here, this constant follows its operator in the `.cfg` file.";
                self.0 += &format!("# {note}\n{}", commented(&line));
            } else {
                self.0 += &line;
            }
        }
        value.clone()
    }
}

/// Returns a cluster file with the constants, the `choices` and the nodes of `cluster`.
pub(in crate::deploy) fn print(
    model: &AnyModel,
    cluster: &AnyCluster,
    choices: &Choices,
) -> Result<String> {
    let mut constants = PrintedConstants(String::new());
    (model.constants)(Source::Printed(&mut constants), Some(&cluster.constants))?;
    let mut text = format!(
        "# A cluster of `{}`. All nodes read the same file.\n\n[constants]\n{}",
        model.name, constants.0
    );
    text += &initial_table(choices);
    text += &credentials_table();
    text.extend(cluster.nodes.iter().map(node_table));
    Ok(text)
}

/// Formats `[mailboxes]` with the secret that `mpcal-build init` has put into the working directory. If there is none, the
/// table is a comment that says how to create one.
fn credentials_table() -> String {
    let table = "[mailboxes]\nsecret_file = \"secret\"\n";
    if host::read_to_string(&*host::disk(), Path::new("secret")).is_ok() {
        return format!("\n# The secret's path is relative to this file.\n{table}");
    }

    let advice = "Beyond loopback, nodes need a secret. Create one with `(umask 077; openssl rand -hex 32 > secret)`.";
    format!("\n{}", commented(&format!("{advice}\n{table}")))
}

/// Formats `[initial]`, unless there are no choices. The entries are comments, so that they follow the constants.
fn initial_table(choices: &Choices) -> String {
    let entries = choices.entries();
    if entries.is_empty() {
        return String::new();
    }

    let mut table = "\n[initial]\n# These variables may start with any element of their sets. Uncomment a line to change it.\n".to_owned();
    for (path, json, set) in entries {
        let key: Vec<_> = path.iter().map(ToTomlKey::to_toml_key).collect();
        let value = InlineValue(&json).to_toml_value();
        table += &commented(&format!("{} = {value}  # in {set}", key.join(".")));
    }
    table
}

/// Turns each line of `text` into a comment.
fn commented(text: &str) -> String {
    text.lines().flat_map(|line| ["# ", line, "\n"]).collect()
}

/// Formats the `[[node]]` table of `node`.
fn node_table(node: &NodeSpec) -> String {
    let id = |id: &Value| match id {
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => json::write(id),
        Value::Set(_) | Value::Seq(_) | Value::Function(_) => id.to_string().into(),
    };
    let processes = node.processes.iter().map(id).collect();

    let mut table = "\n[[node]]\n".to_owned();
    table += &toml_line("name", &node.name);
    table += &toml_line("address", node.address.to_string());
    table += &toml_line("processes", InlineValue(&processes));
    table
}

fn toml_line(key: &str, value: impl WriteTomlValue) -> String {
    format!("{} = {}\n", key.to_toml_key(), value.to_toml_value())
}

/// A JSON value that is written as an inline TOML value.
struct InlineValue<'j>(&'j Json);

impl WriteTomlValue for InlineValue<'_> {
    fn write_toml_value<W: TomlWrite + ?Sized>(&self, writer: &mut W) -> fmt::Result {
        match self.0 {
            Json::String(text) => writer.value(text),
            Json::Array(items) => writer.value(items.iter().map(Self).collect::<Vec<_>>()),
            Json::Object(entries) => {
                let entries = entries.iter().map(|(key, value)| (key, Self(value)));
                writer.value(entries.collect::<BTreeMap<_, _>>())
            }
            Json::Null | Json::Bool(_) | Json::Number(_) => write!(writer, "{}", self.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_value_is_read_back() {
        let value = serde_json::json!([-1, true, {}, { "a.b": ["\"'\\\n\x7f", ""] }]);
        let line = toml_line("Name", InlineValue(&value));

        let read: Json = toml::from_str(&line).unwrap();
        assert_eq!(read["Name"], value);
    }
}
