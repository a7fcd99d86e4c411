//! A node's TOML configuration file: the address book, the local mailboxes, network settings and the log's path.
//!
//! ```toml
//! local = [1]
//! log = "node1.wal"
//!
//! [[mailbox]]
//! index = 1
//! address = "10.0.0.1:7000"
//!
//! [[mailbox]]
//! index = 2
//! address = "node2.example:7000"
//!
//! [mailboxes]
//! delivery = "durable"
//! secret_file = "cluster.secret"
//! heartbeat = "2s"
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::Deserialize;
use toml::Spanned;

use crate::base::identity::Identity;
use crate::host::Listener;
use crate::resource::{Delivery, MailboxConfig, Mailboxes, Message, Secret};
use crate::value::Data;
use crate::wal::{Wal, WalConfig};

/// A node's configuration, read from a TOML file. `K` is the type of the mailboxes' indices.
///
/// Paths in the file are relative to the file's directory.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::NodeConfig;
///
/// let text = r#"
///     local = [1]
///     log = "node1.wal"
///
///     [[mailbox]]
///     index = 1
///     address = "127.0.0.1:7001"
/// "#;
/// let config = NodeConfig::<i64>::parse(text, "etc/node.toml")?;
/// assert_eq!(config.addresses[&1].port(), 7001);
/// assert_eq!(config.log.as_deref(), Some(std::path::Path::new("etc/node1.wal")));
/// # Ok::<(), mpcal_runtime::ConfigError>(())
/// ```
#[derive(Clone, Debug)]
pub struct NodeConfig<K> {
    /// The network address of each mailbox. Host names are resolved once, when the configuration is read.
    pub addresses: BTreeMap<K, SocketAddr>,
    /// The mailboxes whose messages this node receives, given as keys of `addresses`. All of these keys map to the same
    /// network address, on which the node listens.
    pub local: BTreeSet<K>,
    /// The path of the write-ahead log, or `None` if the node has no log.
    pub log: Option<PathBuf>,
    /// The size in bytes at which the write-ahead log is compacted.
    pub compact_at: u64,
    /// The network settings from the `[mailboxes]` table.
    pub mailboxes: MailboxConfig,
}

/// An error in a configuration file, with its location.
///
/// `Debug` prints the same text as `Display`, so that a `main` that returns this error prints a readable message.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}{}: {message}", if *line > 0 { format!(":{line}:{column}") } else { String::new() })]
pub struct ConfigError {
    /// The path of the configuration file.
    pub file: String,
    /// The line of the error, counted from 1, or 0 if the error concerns the whole file.
    pub line: usize,
    /// The column of the error in characters, counted from 1, or 0 if the error concerns the whole file.
    pub column: usize,
    /// The description of the error.
    pub message: String,
}

impl fmt::Debug for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, bound = "K: DeserializeOwned")]
struct Document<K> {
    mailbox: Vec<Mailbox<K>>,
    #[serde(default)]
    local: Vec<Spanned<K>>,
    log: Option<PathBuf>,
    compact_at: Option<u64>,
    #[serde(default)]
    mailboxes: Settings,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, bound = "K: DeserializeOwned")]
struct Mailbox<K> {
    index: Spanned<K>,
    address: Spanned<String>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    delivery: Option<Delivery>,
    inbox_capacity: Option<usize>,
    outbox_capacity: Option<usize>,
    max_messages: Option<usize>,
    max_frame: Option<usize>,
    max_connections: Option<usize>,
    #[serde(with = "humantime_serde")]
    handshake_timeout: Option<Duration>,
    #[serde(with = "humantime_serde")]
    heartbeat: Option<Duration>,
    #[serde(with = "humantime_serde")]
    reconnect_after: Option<Duration>,
    secret_file: Option<Spanned<PathBuf>>,
    secret_epoch: Option<Spanned<u64>>,
    allow_wire_5: bool,
    #[cfg(feature = "tls")]
    tls: Option<Spanned<TlsFiles>>,
}

#[cfg(feature = "tls")]
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TlsFiles {
    authority: PathBuf,
    certificate: PathBuf,
    key: PathBuf,
    name: String,
}

/// A configuration file's path and text, for locating errors and resolving relative paths.
struct ConfigSource<'t> {
    file: &'t Path,
    text: &'t str,
}

impl ConfigSource<'_> {
    fn error(&self, span: Option<Range<usize>>, message: impl Into<String>) -> ConfigError {
        let at = span.map(|span| self.text.get(..span.start).unwrap_or(self.text));
        let line = at.map_or(0, |before| before.matches('\n').count() + 1);
        let column = at.map_or(0, |before| before.rsplit('\n').next().unwrap_or_default().chars().count() + 1);
        ConfigError { file: self.file.display().to_string(), line, column, message: message.into() }
    }

    /// Resolves `path` relative to the configuration file's directory.
    fn path(&self, path: &Path) -> PathBuf {
        self.file.parent().unwrap_or(Path::new("")).join(path)
    }
}

impl<K: Data> NodeConfig<K> {
    /// Reads and parses the configuration file at `path`.
    ///
    /// # Errors
    /// Fails if the file is unreadable or invalid, or if it names a secret or certificate file that cannot be read.
    pub fn load(path: impl AsRef<Path>) -> Result<Self, ConfigError> {
        let path = path.as_ref();
        match fs::read_to_string(path) {
            Ok(text) => Self::parse(&text, path),
            Err(error) => Err(ConfigSource { file: path, text: "" }.error(None, error.to_string())),
        }
    }

    /// Parses a configuration from `text`. `path` names the file in errors, and is the base of relative paths.
    ///
    /// # Errors
    /// Fails in the same cases as [`load`](Self::load).
    pub fn parse(text: &str, path: impl AsRef<Path>) -> Result<Self, ConfigError> {
        let source = ConfigSource { file: path.as_ref(), text };
        let document: Document<K> = toml::from_str(text).map_err(|e| source.error(e.span(), e.message()))?;
        let mut addresses = BTreeMap::new();
        for Mailbox { index, address } in document.mailbox {
            let (span, id) = (index.span(), index.get_ref().to_value());
            let address = look_up(address.get_ref()).map_err(|what| source.error(Some(address.span()), what))?;
            if addresses.insert(index.into_inner(), address).is_some() {
                return Err(source.error(Some(span), format!("mailbox {id} is defined twice")));
            }
        }
        let mut local = BTreeSet::new();
        let mut here = None;
        for index in document.local {
            let (span, id) = (index.span(), index.get_ref().to_value());
            let Some(address) = addresses.get(index.get_ref()) else {
                return Err(source.error(Some(span), format!("mailbox {id} has no `[[mailbox]]` entry")));
            };
            if *here.get_or_insert(*address) != *address {
                let message = format!("mailbox {id} must have the same address as the other local mailboxes");
                return Err(source.error(Some(span), message));
            }
            local.insert(index.into_inner());
        }
        let mailboxes = document.mailboxes.apply(&source)?;
        let compact_at = document.compact_at.unwrap_or(WalConfig::default().compact_at);
        Ok(Self { addresses, local, log: document.log.map(|log| source.path(&log)), compact_at, mailboxes })
    }

    /// Opens the configured mailboxes without a log.
    ///
    /// `model` identifies the model and its constants, as in `config.open(constants.identity())`.
    ///
    /// # Errors
    /// Fails if the node cannot listen on its address, or if the configuration has `delivery = "durable"`. Open durable
    /// mailboxes with [`durable`](Self::durable).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub async fn open<M: Message>(&self, model: Identity) -> io::Result<Mailboxes<K, M>> {
        let config = MailboxConfig { model, ..self.mailboxes.clone() };
        Mailboxes::open(self.listen().await?, self.local.iter().cloned(), &self.addresses, &config)
    }

    /// Opens the mailboxes that this configuration describes, with durable delivery. Their state is stored in the
    /// write-ahead log `wal`, under the name `"mailboxes"`.
    ///
    /// # Errors
    /// Fails if the configuration lacks `delivery = "durable"`, if the node cannot listen on its address, or if
    /// [`Mailboxes::durable`] fails.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub async fn durable<M: Message>(&self, model: Identity, wal: &Wal) -> io::Result<Mailboxes<K, M>> {
        if self.mailboxes.delivery != Delivery::Durable {
            let message = "the mailboxes are not durable: add `delivery = \"durable\"` to `[mailboxes]`";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        let config = MailboxConfig { model, ..self.mailboxes.clone() };
        let local = self.local.iter().cloned();
        Mailboxes::durable(self.listen().await?, local, &self.addresses, &config, wal, "mailboxes")
    }

    /// Opens the socket on which this node receives messages for its own mailboxes, which all share one address.
    /// Returns `None` if the node has no mailbox of its own.
    async fn listen(&self) -> io::Result<Option<Listener>> {
        let address = self.local.iter().find_map(|index| self.addresses.get(index));
        let Some(address) = address else { return Ok(None) };
        let with_address = |e: io::Error| io::Error::new(e.kind(), format!("cannot listen on {address}: {e}"));
        Listener::bind(*address).await.map(Some).map_err(with_address)
    }

    /// Opens the configured write-ahead log. If your program can also run without a log, check that [`log`](Self::log)
    /// is `Some` before calling this method.
    ///
    /// # Errors
    /// Fails if the configuration names no log, or if [`Wal::open`] fails.
    pub fn open_log(&self, config: &WalConfig) -> io::Result<Wal> {
        let missing =
            || io::Error::new(io::ErrorKind::NotFound, "the configuration names no log: add `log = \"node.wal\"`");
        let config = WalConfig { compact_at: self.compact_at, ..config.clone() };
        Wal::open(self.log.as_ref().ok_or_else(missing)?, &config)
    }
}

/// Resolves `host:port` to a socket address. The host is a name or an IP address.
fn look_up(text: &str) -> Result<SocketAddr, String> {
    let help = "write `host:port`, where the host is a name or an IP address";
    let mut found = text.to_socket_addrs().map_err(|e| format!("no address for `{text}`: {e}; {help}"))?;
    found.next().ok_or_else(|| format!("`{text}` has no address"))
}

impl Settings {
    fn apply(self, source: &ConfigSource<'_>) -> Result<MailboxConfig, ConfigError> {
        let default = MailboxConfig::default();
        let default = if self.allow_wire_5 { default.allow_wire_5() } else { default };
        let secret = match self.secret_file {
            None => match self.secret_epoch {
                None => None,
                Some(epoch) => {
                    let message = "`secret_epoch` requires a secret: add `secret_file`";
                    return Err(source.error(Some(epoch.span()), message));
                }
            },
            Some(path) => {
                let span = path.span();
                let path = source.path(path.get_ref());
                let bytes = fs::read(&path)
                    .map_err(|e| source.error(Some(span.clone()), format!("{}: {e}", path.display())))?;
                // Ignore the trailing newline that editors add.
                let bytes = bytes.trim_ascii().to_vec();
                if bytes.len() < 16 {
                    let message = format!("a secret must have at least 16 bytes, found {}", bytes.len());
                    return Err(source.error(Some(span), message));
                }
                let epoch = self.secret_epoch.map_or(0, Spanned::into_inner);
                Some(Secret::new(bytes).with_epoch(epoch))
            }
        };
        #[cfg(feature = "tls")]
        let tls = match self.tls {
            None => None,
            Some(files) => {
                let span = files.span();
                let TlsFiles { authority, certificate, key, name } = files.into_inner();
                let [authority, certificate, key] = [authority, certificate, key].map(|path| source.path(&path));
                let tls = crate::resource::Tls::from_files(authority, certificate, key, &name);
                Some(tls.map_err(|e| source.error(Some(span), e.to_string()))?)
            }
        };
        Ok(MailboxConfig {
            delivery: self.delivery.unwrap_or(default.delivery),
            inbox_capacity: self.inbox_capacity.unwrap_or(default.inbox_capacity),
            outbox_capacity: self.outbox_capacity.unwrap_or(default.outbox_capacity),
            max_messages: self.max_messages.unwrap_or(default.max_messages),
            max_frame: self.max_frame.unwrap_or(default.max_frame),
            max_connections: self.max_connections.unwrap_or(default.max_connections),
            handshake_timeout: self.handshake_timeout.unwrap_or(default.handshake_timeout),
            heartbeat: self.heartbeat.unwrap_or(default.heartbeat),
            reconnect_after: self.reconnect_after.unwrap_or(default.reconnect_after),
            secret,
            #[cfg(feature = "tls")]
            tls,
            ..default
        })
    }
}
