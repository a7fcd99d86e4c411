//! One connection to a server of etcd's API, with TLS and a login.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use mpcal_runtime::host::{self, Address, Stream};
use mpcal_runtime::resource::Secret;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Request, Status};

use crate::connections::HostExecutor;
use crate::etcd::api::AuthenticateRequest;
use crate::etcd::api::auth_client::AuthClient;
use crate::etcd::api::kv_client::KvClient;
use crate::etcd::bootstrap_password;
use crate::etcd::error::AUTH_NOT_ENABLED;
use crate::secret_tls::SecretConnector;
use crate::settings::outgoing_tls;

/// The time limit for opening a connection, including the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The silence after which a busy connection is pinged, and the time that the server has to respond. etcd closes a
/// connection that pings more often than every five seconds.
const KEEP_ALIVE: Duration = Duration::from_secs(8);

/// The login and the TLS settings of a client. The default has neither.
///
/// A cluster's [`Secret`] converts to the login of `root` that works until users are enabled. The client then encrypts
/// each connection, and sends nothing to a server that cannot prove that it knows the secret.
#[derive(Clone, Default)]
pub struct Credentials {
    login: Option<AuthenticateRequest>,
    tls: Option<TlsConnector>,
    secret_tls: Option<SecretConnector>,
}

impl Credentials {
    /// Logs in as `name`, unless the server needs no login.
    #[must_use]
    pub fn user(mut self, name: &str, password: &str) -> Self {
        self.login = Some(AuthenticateRequest {
            name: name.to_owned(),
            password: password.to_owned(),
        });
        self
    }

    /// Connects with TLS to servers that `authority` has certified. `identity` names the client's own certificate and
    /// its key. All files are in PEM format.
    ///
    /// # Errors
    /// Fails if a file cannot be read or is invalid.
    pub fn tls(
        mut self,
        authority: &Path,
        identity: Option<(&Path, &Path)>,
    ) -> anyhow::Result<Self> {
        let mut config = outgoing_tls(authority, identity)?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        self.tls = Some(Arc::new(config).into());
        Ok(self)
    }

    pub(super) fn has_login(&self) -> bool {
        self.login.is_some()
    }
}

impl From<Option<Secret>> for Credentials {
    fn from(secret: Option<Secret>) -> Self {
        let Some(secret) = secret else {
            return Self::default();
        };
        let encrypted = Self {
            secret_tls: Some(SecretConnector::new(&secret)),
            ..Self::default()
        };
        encrypted.user("root", &bootstrap_password(&secret))
    }
}

/// A connection to one server, for the clients in [`etcd::api`](crate::etcd::api). It reconnects as needed, but retries
/// no call. Clones share the socket.
#[derive(Clone)]
pub struct Connection {
    channel: Channel,
    token: Token,
}

/// The transport of a [`Connection`], which adds the login's token to each call.
pub type Transport = InterceptedService<Channel, Token>;

/// The token of a login, if there is one.
#[derive(Clone)]
pub struct Token(Option<AsciiMetadataValue>);

impl Interceptor for Token {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(token) = &self.0 {
            request.metadata_mut().insert("token", token.clone());
        }
        Ok(request)
    }
}

impl Connection {
    /// Logs in at `address`. Without a login, the socket opens on first use. A name is resolved for each new socket.
    ///
    /// # Errors
    /// Fails if the login does not reach the server, or is refused.
    pub async fn open(address: &Address, credentials: &Credentials) -> Result<Self, Status> {
        let anonymous = Self::anonymous(address, credentials)?;
        anonymous.log_in(credentials).await
    }

    /// Creates a connection that uses only the TLS settings of `credentials`.
    pub(super) fn anonymous(address: &Address, credentials: &Credentials) -> Result<Self, Status> {
        let connector = Connector {
            address: address.clone(),
            tls: credentials.tls.clone(),
            secret_tls: credentials.secret_tls.clone(),
        };
        let channel = Endpoint::from_shared(format!("http://{address}"))
            .map_err(|error| Status::invalid_argument(format!("{address}: {error}")))?
            .executor(HostExecutor)
            .http2_keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(KEEP_ALIVE)
            .connect_with_connector_lazy(connector);
        let token = Token(None);
        Ok(Self { channel, token })
    }

    pub(super) async fn log_in(mut self, credentials: &Credentials) -> Result<Self, Status> {
        if let Some(login) = credentials.login.clone() {
            match AuthClient::new(self.channel.clone())
                .authenticate(login)
                .await
            {
                Ok(response) => {
                    let malformed = |_| Status::internal("the server has sent a malformed token");
                    self.token.0 = Some(response.into_inner().token.parse().map_err(malformed)?);
                }
                Err(status) if AUTH_NOT_ENABLED.matches(&status) => {}
                Err(status) => return Err(status),
            }
        }
        Ok(self)
    }

    /// Returns `true` if the server has issued a token.
    #[must_use]
    pub fn is_logged_in(&self) -> bool {
        self.token.0.is_some()
    }

    /// Returns the argument for the constructor of a gRPC client.
    #[must_use]
    pub fn transport(&self) -> Transport {
        InterceptedService::new(self.channel.clone(), self.token.clone())
    }

    /// Returns a client of the KV service that accepts responses of any size.
    #[must_use]
    pub fn kv(&self) -> KvClient<Transport> {
        KvClient::new(self.transport()).max_decoding_message_size(usize::MAX)
    }
}

/// The service through which tonic opens its sockets. It uses `mpcal_runtime::host`, and so also runs in a simulation.
#[derive(Clone)]
struct Connector {
    address: Address,
    tls: Option<TlsConnector>,
    secret_tls: Option<SecretConnector>,
}

impl Connector {
    async fn connect(self) -> io::Result<TokioIo<Stream>> {
        let mut stream = self.address.connect().await?;
        if let Some(tls) = self.tls {
            let name = ServerName::try_from(self.address.host()).map_err(io::Error::other)?;
            stream = Stream::new(tls.connect(name, stream).await?);
        }

        // A certificate does not replace this proof, because its authority may also certify other clusters.
        if let Some(secret_tls) = self.secret_tls {
            stream = secret_tls.connect(stream).await?;
        }
        Ok(TokioIo::new(stream))
    }
}

impl tonic::codegen::Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = io::Error;
    type Future = host::Boxed<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let connector = self.clone();
        Box::pin(async { host::timeout(CONNECT_TIMEOUT, connector.connect()).await? })
    }
}
