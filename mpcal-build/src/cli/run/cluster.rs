//! The cluster that `run` starts: its file, its nodes and their data directories.

use std::collections::BTreeSet;
use std::fs::{self, TryLockError};
use std::hash::{BuildHasher, RandomState};
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use toml_writer::ToTomlValue;

use crate::cli::report::{PathError, path_error};
use crate::cli::secret;

/// The name of the generated cluster file in the data directory.
const GENERATED: &str = "mpcal-run.toml";

/// The ports for generated clusters. They lie below the range from which operating systems assign the ports of outgoing
/// connections, so the port of a killed node is still free when the node restarts.
const PORTS: Range<u16> = 10_000..32_000;

/// The number of port ranges to try.
const ATTEMPTS: usize = 100;

/// A cluster file, as far as `run` needs to understand it. The node program checks the rest.
pub(super) struct File {
    path: PathBuf,
    nodes: Vec<Entry>,
}

/// A `[[node]]` table, or one of its replicas. Replica 2 of the node `store` has the name `store.2`.
struct Entry {
    name: String,
    address: Option<String>,
    metrics: Option<String>,
    /// `true` if the file names a data directory for this replica, for its node or for all nodes.
    has_data: bool,
    is_replica: bool,
}

impl File {
    pub(super) fn read(path: &Path) -> Result<Self, PathError> {
        let nodes = fs::read_to_string(path)
            .map_err(|error| error.to_string())
            .and_then(|text| parse(&text));
        Ok(Self {
            path: path.to_owned(),
            nodes: nodes.map_err(|message| path_error(path, message))?,
        })
    }

    pub(super) fn has_replicas(&self) -> bool {
        self.nodes.iter().any(|entry| entry.is_replica)
    }
}

fn parse(text: &str) -> Result<Vec<Entry>, String> {
    let file: toml::Table = text
        .parse()
        .map_err(|error: toml::de::Error| error.to_string().trim_end().to_owned())?;
    let tables = file
        .get("node")
        .and_then(toml::Value::as_array)
        .filter(|tables| !tables.is_empty());

    let mut names = BTreeSet::new();
    let mut entries = Vec::new();
    for table in tables.ok_or("the cluster file has no `[[node]]` table")? {
        let name = text_at(table, "name")
            .filter(|name| !name.is_empty())
            .ok_or("a `[[node]]` table has no `name`")?;
        let node = Entry {
            name,
            address: text_at(table, "address"),
            metrics: text_at(table, "metrics"),
            has_data: table.get("data").or(file.get("data")).is_some(),
            is_replica: false,
        };

        let replicas = node.replicas(table)?;
        for Entry { name, .. } in [&node].into_iter().chain(&replicas) {
            if !names.insert(name.clone()) {
                return Err(format!("two nodes have the name `{name}`"));
            }
        }
        entries.extend(replicas.is_empty().then_some(node));
        entries.extend(replicas);
    }
    Ok(entries)
}

fn text_at(table: &toml::Value, key: &str) -> Option<String> {
    table.get(key)?.as_str().map(str::to_owned)
}

impl Entry {
    /// Returns the replicas of this node, whose table is `table`. The list is empty unless the node is replicated.
    fn replicas(&self, table: &toml::Value) -> Result<Vec<Self>, String> {
        let items = match (table.get("replicas"), &self.address) {
            (Some(toml::Value::Array(items)), _) if !items.is_empty() => items.clone(),
            (Some(_), _) => {
                return Err(format!(
                    "the `replicas` of the node `{}` must be a list of three or five addresses",
                    self.name
                ));
            }
            // `--print-cluster` writes the replicas as one address.
            (None, Some(address)) if address.contains(',') => {
                address.split(',').map(toml::Value::from).collect()
            }
            (None, _) => Vec::new(),
        };

        let replica = |(position, item): (usize, &toml::Value)| Self {
            name: format!("{}.{}", self.name, position + 1),
            address: item
                .as_str()
                .map(str::to_owned)
                .or_else(|| text_at(item, "address")),
            metrics: text_at(item, "metrics").or_else(|| self.metrics.clone()),
            has_data: self.has_data || item.get("data").is_some(),
            is_replica: true,
        };
        Ok(items.iter().enumerate().map(replica).collect())
    }

    /// Returns the name of the entry's directory. Replicas share that of their node, because their numbers can change.
    fn directory_name(&self) -> String {
        let replica = self.name.rsplit_once('.').filter(|_| self.is_replica);
        file_name(replica.map_or(&self.name, |(node, _)| node))
    }
}

/// A cluster that is ready to start.
pub(super) struct Cluster {
    program: PathBuf,
    pub(super) file: PathBuf,
    /// The parent of the nodes' data directories, or `None` if the cluster file names all of them.
    pub(super) data: Option<PathBuf>,
    pub(super) nodes: Vec<Node>,
    /// The generated cluster file, whose lock keeps a second `run` from replacing it.
    _lock: Option<fs::File>,
}

/// One node of a cluster, or one replica of a node. Each has an operating-system process.
pub(super) struct Node {
    pub(super) name: String,
    pub(super) address: String,
    data: Option<PathBuf>,
}

impl Cluster {
    /// Creates the data directory. Without a `file`, also writes a secret and a cluster file for free loopback ports
    /// into it.
    pub(super) fn prepare(
        program: PathBuf,
        file: Option<File>,
        data: Option<PathBuf>,
    ) -> Result<Self, PathError> {
        let overrides_data = data.is_some();
        let (file, data, lock) = match file {
            Some(file) if !overrides_data && file.nodes.iter().all(|node| node.has_data) => {
                (file, None, None)
            }
            Some(file) => (file, Some(data_directory(data)?), None),
            None => {
                let (text, nodes) = on_free_ports(&program)?;
                let data = data_directory(data)?;
                let path = data.join(GENERATED);
                let lock = write_locked(&path, &with_secret(&text, &data))?;
                secret::create(&data)?;
                (File { path, nodes }, Some(data), Some(lock))
            }
        };
        let node = |entry: Entry| Node {
            data: data
                .as_ref()
                .filter(|_| overrides_data || !entry.has_data)
                .map(|d| d.join(entry.directory_name())),
            address: entry.address.unwrap_or_default(),
            name: entry.name,
        };
        let nodes = file.nodes.into_iter().map(node).collect();
        Ok(Self {
            program,
            file: file.path,
            data,
            nodes,
            _lock: lock,
        })
    }

    /// Returns the command that starts `node`.
    pub(super) fn command(&self, node: &Node) -> Command {
        let mut command = Command::new(&self.program);
        command
            .arg("--cluster")
            .arg(&self.file)
            .args(["--node", &node.name]);
        if let Some(data) = &node.data {
            command.arg("--data").arg(data);
        }
        command
    }
}

/// Makes the `text` of a printed cluster file name the secret in the directory `data`. Without one, every local user could
/// pose as a peer. The path is absolute, so that a copy of the file works too.
fn with_secret(text: &str, data: &Path) -> String {
    let is_printed_secret = |line: &str| {
        let starts = ["# The secret's path", "[mailboxes]", "secret_file ="];
        starts.iter().any(|start| line.starts_with(start))
    };
    let kept = text.lines().filter(|line| !is_printed_secret(line));
    let kept: String = kept.flat_map(|line| [line, "\n"]).collect();

    let path = std::path::absolute(data.join(secret::FILE_NAME)).ok();
    let path = path.as_deref().and_then(Path::to_str);
    let path = path.unwrap_or(secret::FILE_NAME).to_toml_value();
    format!("{kept}\n[mailboxes]\nsecret_file = {path}\n")
}

/// Creates the directory `named`, or else a temporary directory that outlives this process.
fn data_directory(named: Option<PathBuf>) -> Result<PathBuf, PathError> {
    match named {
        Some(path) => fs::create_dir_all(&path)
            .map(|()| path.clone())
            .map_err(|e| path_error(&path, e.to_string())),
        None => {
            let mut builder = tempfile::Builder::new();
            #[cfg(unix)]
            builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
            builder
                .prefix("mpcal-run-")
                .tempdir()
                .map(tempfile::TempDir::keep)
                .map_err(|error| {
                    path_error(&std::env::temp_dir(), error.to_string())
                        .with_help("name a directory with `--data DIR`")
                })
        }
    }
}

/// Returns a distinct file name for each node name, by percent-encoding all but the most portable characters.
fn file_name(name: &str) -> String {
    let encode = |byte: u8| match byte {
        b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'-' | b'_' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    name.bytes().map(encode).collect()
}

fn write_locked(path: &Path, text: &str) -> Result<fs::File, PathError> {
    let failed = |error: std::io::Error| path_error(path, error.to_string());
    let mut file = fs::File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
        .map_err(failed)?;
    // On Windows, a lock would also keep the nodes from reading the file.
    if cfg!(unix) && matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
        return Err(
            path_error(path, "another `mpcal-build run` is using this directory")
                .with_help("stop that cluster, or pass another `--data DIR`"),
        );
    }
    file.set_len(0)
        .and_then(|()| file.write_all(text.as_bytes()))
        .map_err(failed)?;
    Ok(file)
}

/// Asks the program for a cluster file with a random base port, until all of the file's ports are free.
fn on_free_ports(program: &Path) -> Result<(String, Vec<Entry>), PathError> {
    let is_free = |address: &String| {
        let port = address
            .parse::<SocketAddr>()
            .ok()
            .map(|address| address.port());
        port.is_none_or(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok())
    };
    let random = RandomState::new();
    for attempt in 0..ATTEMPTS {
        let base_port = u64::from(PORTS.start) + random.hash_one(attempt) % PORTS.len() as u64;
        let (text, nodes) = print_cluster(program, base_port)?;
        if nodes
            .iter()
            .flat_map(|node| node.address.iter().chain(&node.metrics))
            .all(is_free)
        {
            return Ok((text, nodes));
        }
    }
    Err(path_error(program, "found no free ports on 127.0.0.1")
        .with_help("choose the ports in a `--cluster FILE`"))
}

fn print_cluster(program: &Path, base_port: u64) -> Result<(String, Vec<Entry>), PathError> {
    let mut command = Command::new(program);
    command
        .args(["--print-cluster", "--base-port", &base_port.to_string()])
        .stderr(Stdio::inherit());
    let output = command
        .output()
        .map_err(|error| path_error(program, format!("cannot start the program: {error}")))?;
    if !output.status.success() {
        return Err(path_error(
            program,
            format!("`--print-cluster` failed with {}", output.status),
        ));
    }
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let nodes = parse(&text).map_err(|message| {
        path_error(
            program,
            format!("`--print-cluster` printed no cluster file: {message}"),
        )
        .with_help("the program's `main` must call `model::deployment().main()`")
    })?;
    Ok((text, nodes))
}
