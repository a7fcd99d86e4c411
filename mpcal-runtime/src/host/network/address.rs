//! Network addresses that may contain a host name, and the connection procedure for them.
//!
//! A name is resolved for every connection. Its addresses are tried with staggered starts, as in Happy Eyeballs
//! (RFC 8305), so that an address which never answers does not hold up the others.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::dialer::{Dial, Dialer};
use super::{Listener, Stream, channels, leader};
use crate::host::{Boxed, sleep, timeout, with};

/// The time that a connection attempt runs alone before the next address is tried as well.
const ATTEMPT_DELAY: Duration = Duration::from_millis(100);

/// The shortest interval at which a name is resolved again to find out whether a silent peer has moved.
pub(crate) const RESOLVE_INTERVAL: Duration = Duration::from_secs(1);

/// The length limit of a DNS name, including a final dot.
const MAX_NAME: usize = 254;

/// The address of a service: a host name or an IP address, a port, and optionally a [channel](Self::channel).
///
/// The text form is `host:port`, or `host:port/channel`. Parsing does not resolve the name. The address of a
/// replicated node lists [its replicas](Self::of_replicas), as in `a:7000,b:7000,c:7000`.
///
/// # Examples
/// ```
/// use mpcal_runtime::host::Address;
///
/// let address: Address = "node2.example:7000".parse()?;
/// assert_eq!(address.port(), 7000);
/// assert_eq!(address.channel("net").to_string(), "node2.example:7000/net");
/// # Ok::<(), mpcal_runtime::host::AddressError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    target: Target,
    channel: Option<Arc<str>>,
    dialer: Dialer,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Target {
    Socket(SocketAddr),
    Name(Arc<str>, u16),
    /// At least two addresses without channels.
    Replicas(Arc<[Address]>),
}

/// The error for text that is not an [`Address`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid address `{}`: {reason}; write `host:port`, where the host is a name or an IP address", text.escape_debug())]
pub struct AddressError {
    text: String,
    reason: &'static str,
}

impl Address {
    /// Returns the address of a replicated node, at which a peer reaches the replica that leads.
    ///
    /// # Panics
    /// Panics if there are fewer than two `replicas`, or if one of them is itself a list.
    #[must_use]
    pub fn of_replicas(replicas: impl IntoIterator<Item = Self>) -> Self {
        let replicas: Arc<[_]> = replicas
            .into_iter()
            .map(|it| it.without_channel())
            .collect();
        let is_flat = replicas.iter().all(|replica| !replica.is_replicated());
        assert!(
            replicas.len() >= 2 && is_flat,
            "a replicated node has several plain addresses, not {replicas:?}"
        );

        Self {
            target: Target::Replicas(replicas),
            channel: None,
            dialer: Dialer::default(),
        }
    }

    /// Returns the addresses of the replicas, or an empty slice unless this is the address of a replicated node.
    #[must_use]
    pub fn replicas(&self) -> &[Self] {
        match &self.target {
            Target::Replicas(replicas) => replicas,
            Target::Socket(_) | Target::Name(..) => &[],
        }
    }

    pub(crate) fn is_replicated(&self) -> bool {
        !self.replicas().is_empty()
    }

    /// Returns the socket addresses that are known without a name service.
    pub(super) fn literal_sockets(&self) -> Vec<SocketAddr> {
        let all = self.replicas().iter().chain([self]);
        all.filter_map(Self::socket_addr).collect()
    }

    /// Returns this address with another port.
    pub(crate) fn with_port(&self, port: u16) -> Self {
        let mut changed = self.clone();
        match &mut changed.target {
            Target::Socket(socket) => socket.set_port(port),
            Target::Name(_, current) => *current = port,
            Target::Replicas(replicas) => {
                *replicas = replicas.iter().map(|it| it.with_port(port)).collect()
            }
        }
        changed
    }

    /// Returns the address of the channel `name` on the same port, which [`Channels`](super::Channels) must serve.
    ///
    /// Connecting fails if the name is longer than 255 bytes.
    #[must_use]
    pub fn channel(&self, name: &str) -> Self {
        Self {
            channel: Some(name.into()),
            ..self.clone()
        }
    }

    /// Returns the address of the port that serves the channel.
    pub(crate) fn without_channel(&self) -> Self {
        Self {
            channel: None,
            dialer: Dialer(None),
            ..self.clone()
        }
    }

    /// Returns this address, to be reached through `dial`.
    pub(crate) fn through(mut self, dial: Weak<dyn Dial>) -> Self {
        self.dialer = Dialer(Some(dial));
        self
    }

    /// Returns the name of the channel, if there is one.
    pub(crate) fn channel_name(&self) -> Option<&str> {
        self.channel.as_deref()
    }

    /// Returns the host name, or the IP address without brackets. For a replicated node, that is the first replica's.
    #[must_use]
    pub fn host(&self) -> String {
        match &self.target {
            Target::Socket(socket) => socket.ip().to_string(),
            Target::Name(name, _) => name.to_string(),
            Target::Replicas(replicas) => replicas[0].host(),
        }
    }

    /// Returns the port. For a replicated node, that is the first replica's.
    #[must_use]
    pub fn port(&self) -> u16 {
        match &self.target {
            Target::Socket(socket) => socket.port(),
            Target::Name(_, port) => *port,
            Target::Replicas(replicas) => replicas[0].port(),
        }
    }

    /// Returns the IP address and the port, or `None` if the host is a name or the node is replicated.
    #[must_use]
    pub fn socket_addr(&self) -> Option<SocketAddr> {
        match &self.target {
            Target::Socket(socket) => Some(*socket),
            Target::Name(..) | Target::Replicas(_) => None,
        }
    }

    /// Asks the current [`Host`](crate::host::Host) for the socket addresses of this address. The result is not empty.
    ///
    /// # Errors
    /// Fails with [`NotFound`](io::ErrorKind::NotFound) if the name cannot be resolved.
    pub fn resolve(&self) -> Boxed<io::Result<Vec<SocketAddr>>> {
        // A dialer resolves a name once for all its streams, which only need a stand-in.
        if self.dialer.0.is_some() && self.socket_addr().is_none() {
            let unspecified = SocketAddr::from(([0; 4], self.port()));
            return Box::pin(async move { Ok(vec![unspecified]) });
        }

        let (name, found) = match &self.target {
            Target::Socket(socket) => return Box::pin(std::future::ready(Ok(vec![*socket]))),
            Target::Name(name, port) => (name.clone(), with(|host| host.resolve(name, *port))),
            Target::Replicas(replicas) => return resolve_all(replicas),
        };
        Box::pin(async move {
            let reason = match found.await {
                Ok(sockets) if !sockets.is_empty() => return Ok(sockets),
                Ok(_) => "the name has no address".to_owned(),
                Err(error) => error.to_string(),
            };
            Err(io::Error::new(
                io::ErrorKind::NotFound,
                format!("cannot resolve `{name}`: {reason}"),
            ))
        })
    }

    /// Listens on the first of this address's socket addresses that can be bound. The channel is ignored.
    ///
    /// # Errors
    /// Fails if the name cannot be resolved or no address can be bound. The message names this address.
    pub async fn listen(&self) -> io::Result<Listener> {
        let context = |error: io::Error| {
            io::Error::new(error.kind(), format!("cannot listen on {self}: {error}"))
        };
        let mut failure = io::Error::from(io::ErrorKind::AddrNotAvailable);
        for socket in self.resolve().await.map_err(context)? {
            match Listener::bind(socket).await {
                Ok(listener) => return Ok(listener),
                // Another address would hide that a second process is running as the same node.
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                    return Err(context(error));
                }
                Err(error) => failure = error,
            }
        }
        Err(context(failure))
    }

    /// Resolves the name, connects to the first address that answers, and selects the channel if there is one.
    ///
    /// While no address answers, the name is resolved again every second, and new addresses are tried too. The call
    /// has no time limit of its own.
    ///
    /// # Errors
    /// Fails if the name cannot be resolved, or with the last attempt's error if all addresses fail.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn connect(&self) -> io::Result<Stream> {
        Ok(self.connect_from(0).await?.0)
    }

    /// Connects like [`connect`](Self::connect), and also returns the socket address that answered.
    ///
    /// The attempts begin at position `first`, modulo the number of addresses. A caller that counts its failures in
    /// `first` gets past an address that accepts connections but belongs to another service.
    pub(crate) async fn connect_from(&self, first: usize) -> io::Result<(Stream, SocketAddr)> {
        self.connect_resolved(self.candidates().await?, first).await
    }

    /// Returns the socket addresses for [`connect_resolved`](Self::connect_resolved).
    pub(crate) async fn candidates(&self) -> io::Result<Vec<SocketAddr>> {
        // The search for a leader resolves each name apart, so that a lost machine's name delays no other.
        if self.is_replicated() && self.dialer.0.is_none() {
            return Ok(Vec::new());
        }
        self.resolve().await
    }

    /// Connects like [`connect_from`](Self::connect_from), given the result of [`candidates`](Self::candidates).
    pub(crate) async fn connect_resolved(
        &self,
        sockets: Vec<SocketAddr>,
        first: usize,
    ) -> io::Result<(Stream, SocketAddr)> {
        if let (Some(dial), Some(channel)) = (&self.dialer.0, &self.channel) {
            let node = Self {
                target: self.target.clone(),
                channel: None,
                dialer: Dialer::default(),
            };
            let stream = dial
                .upgrade()
                .map(|dial| dial.dial(node, channel.to_string()));
            return Ok((
                stream.ok_or(io::ErrorKind::NotConnected)?.await?,
                sockets[0],
            ));
        }

        if let Target::Replicas(replicas) = &self.target {
            return leader::connect(replicas, self.channel_name().unwrap_or_default()).await;
        }

        let header = self
            .channel_name()
            .map(|name| channels::header(channels::MAGIC, name));
        let header = header.transpose()?;
        let (mut stream, socket) = self.dial(sockets, first).await?;
        if let Some(header) = header {
            channels::select(&mut stream, &header).await?;
        }
        Ok((stream, socket))
    }

    /// Opens a connection to one of `sockets`, which this address has resolved to.
    pub(super) async fn dial(
        &self,
        sockets: Vec<SocketAddr>,
        first: usize,
    ) -> io::Result<(Stream, SocketAddr)> {
        match self.socket_addr() {
            Some(socket) => Ok((Stream::connect(socket).await?, socket)),
            None => self.race(sockets, first).await,
        }
    }

    /// Runs staggered connection attempts to the name's addresses, and returns the first that succeeds.
    async fn race(
        &self,
        mut known: Vec<SocketAddr>,
        first: usize,
    ) -> io::Result<(Stream, SocketAddr)> {
        let mut untried: VecDeque<SocketAddr> = known.iter().copied().collect();
        untried.rotate_left(first % known.len());
        let resolve_later = || {
            Box::pin(async {
                sleep(RESOLVE_INTERVAL).await;
                self.resolve().await
            })
        };
        let mut attempts = FuturesUnordered::new();
        let mut resolved = resolve_later();
        loop {
            if let Some(socket) = untried.pop_front() {
                attempts.push(async move {
                    Ok::<_, io::Error>((Stream::connect(socket).await?, socket))
                });
            }
            tokio::select! {
                biased;
                Some(attempt) = attempts.next() => {
                    if attempt.is_ok() || (attempts.is_empty() && untried.is_empty()) {
                        return attempt;
                    }
                }
                () = sleep(ATTEMPT_DELAY), if !untried.is_empty() => {}
                sockets = &mut resolved => {
                    for socket in sockets.unwrap_or_default() {
                        if !known.contains(&socket) {
                            known.push(socket);
                            untried.push_front(socket);
                        }
                    }
                    resolved = resolve_later();
                }
            }
        }
    }
}

/// Resolves the addresses of all `replicas`. The name of a lost machine may fail or hang, so any one result suffices.
fn resolve_all(replicas: &[Address]) -> Boxed<io::Result<Vec<SocketAddr>>> {
    let queries = Vec::from_iter(replicas.iter().map(Address::resolve));
    Box::pin(async move {
        let answers = queries
            .into_iter()
            .map(|query| async { timeout(RESOLVE_INTERVAL, query).await? });
        let (found, mut failed): (Vec<_>, Vec<_>) =
            join_all(answers).await.into_iter().partition(Result::is_ok);

        match failed.pop().filter(|_| found.is_empty()) {
            Some(failure) => failure,
            None => Ok(found.into_iter().flatten().flatten().collect()),
        }
    })
}

impl From<SocketAddr> for Address {
    fn from(socket: SocketAddr) -> Self {
        Self {
            target: Target::Socket(socket),
            channel: None,
            dialer: Dialer::default(),
        }
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let invalid = |reason| AddressError {
            text: text.to_owned(),
            reason,
        };
        if text.contains("://") {
            return Err(invalid("it is a URL"));
        }
        let (target, channel) = text
            .split_once('/')
            .map_or((text, None), |(target, name)| (target, Some(name.into())));
        if target.contains(',') {
            let replicas: Vec<_> = target
                .split(',')
                .map(|it| it.trim().parse())
                .collect::<Result<_, _>>()?;
            return Ok(Self {
                channel,
                ..Self::of_replicas(replicas)
            });
        }
        if let Ok(socket) = target.parse() {
            return Ok(Self {
                target: Target::Socket(socket),
                channel,
                dialer: Dialer::default(),
            });
        }
        let (name, port) = target
            .rsplit_once(':')
            .ok_or_else(|| invalid("it has no port"))?;
        let port = port
            .parse()
            .map_err(|_| invalid("the port is not a number from 0 to 65535"))?;
        // The standard library accepts an IPv6 address without brackets, so configuration files may contain one.
        if let Ok(ip) = name.parse() {
            return Ok(Self {
                target: Target::Socket(SocketAddr::new(ip, port)),
                channel,
                dialer: Dialer::default(),
            });
        }
        if name.is_empty() {
            return Err(invalid("it has no host"));
        }
        if name.len() > MAX_NAME
            || !name
                .chars()
                .all(|c| c.is_alphanumeric() || "-._:%".contains(c))
        {
            return Err(invalid("the host is malformed"));
        }
        Ok(Self {
            target: Target::Name(name.into(), port),
            channel,
            dialer: Dialer::default(),
        })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.target {
            Target::Socket(socket) => write!(f, "{socket}")?,
            Target::Name(name, port) => write!(f, "{name}:{port}")?,
            Target::Replicas(replicas) => {
                let addresses: Vec<_> = replicas.iter().map(Self::to_string).collect();
                f.write_str(&addresses.join(","))?;
            }
        }
        self.channel
            .as_ref()
            .map_or(Ok(()), |channel| write!(f, "/{channel}"))
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl Serialize for Address {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(serde::de::Error::custom)
    }
}
