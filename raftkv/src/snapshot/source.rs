//! The connection to the etcd from which `raftkv snapshot import` reads, with TLS and a user.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Args;
use hyper_util::rt::TokioIo;
use mpcal_runtime::host::{self, Address, Duplex};
use raftkv::etcd::api::auth_client::AuthClient;
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::lease_client::LeaseClient;
use raftkv::etcd::api::{AuthStatusRequest, AuthenticateRequest};
use raftkv::settings::outgoing_tls;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);

/// The options that say how to reach an etcd. Those that `etcdctl` also has take their names from it.
#[derive(Args)]
#[group(id = "source")]
pub(crate) struct Arguments {
    /// The client URL of one member of the etcd cluster
    #[arg(long, value_name = "URL")]
    from: String,
    /// The certificate of the authority that signed etcd's certificate; required for an https URL
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// The client certificate to present
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// The private key of the client certificate
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// The user, who must be allowed to read all keys
    #[arg(long, value_name = "NAME[:PASSWORD]")]
    user: Option<String>,
    /// The user's password
    #[arg(long, env = "ETCDCTL_PASSWORD", hide_env_values = true)]
    password: Option<String>,
}

impl Arguments {
    /// Returns the TLS settings, or `None` for a URL without TLS.
    fn tls(&self) -> Result<Option<TlsConnector>> {
        if !self.from.starts_with("https://") {
            ensure!(
                self.cacert.is_none() && self.cert.is_none(),
                "--cacert and --cert need an https URL in --from"
            );
            return Ok(None);
        }
        let Some(authority) = &self.cacert else {
            bail!("an https URL needs --cacert")
        };

        let mut config = outgoing_tls(authority, self.cert.as_deref().zip(self.key.as_deref()))?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Some(Arc::new(config).into()))
    }

    fn credentials(&self) -> Result<Option<AuthenticateRequest>> {
        let Some(user) = &self.user else {
            return Ok(None);
        };
        let pair = self
            .password
            .as_deref()
            .map(|password| (user.as_str(), password))
            .or(user.split_once(':'));
        let (name, password) =
            pair.context("--user needs a password: add --password or set ETCDCTL_PASSWORD")?;
        Ok(Some(AuthenticateRequest {
            name: name.to_owned(),
            password: password.to_owned(),
        }))
    }
}

/// A connection to an etcd.
pub(super) struct Source(InterceptedService<Channel, Token>);

/// The token that each request carries, if there is a user.
#[derive(Clone)]
pub(super) struct Token(Option<AsciiMetadataValue>);

impl Interceptor for Token {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(token) = &self.0 {
            request.metadata_mut().insert("token", token.clone());
        }
        Ok(request)
    }
}

impl Source {
    pub(super) async fn connect(arguments: &Arguments) -> Result<Self> {
        let url = &arguments.from;
        let authority = url
            .strip_prefix("https://")
            .or(url.strip_prefix("http://"))
            .unwrap_or(url)
            .trim_end_matches('/');
        ensure!(
            !authority.contains(['/', ',']),
            "invalid --from `{url}`: give one URL, such as http://127.0.0.1:2379"
        );
        let address: Address = authority.parse().context("invalid --from")?;
        let tls = arguments.tls()?;
        let credentials = arguments.credentials()?;
        let endpoint =
            Endpoint::from_shared(format!("http://{authority}"))?.timeout(REQUEST_TIMEOUT);
        let endpoint = endpoint
            .http2_keep_alive_interval(REQUEST_TIMEOUT / 4)
            .keep_alive_timeout(REQUEST_TIMEOUT / 4);
        let channel = host::timeout(
            CONNECT_TIMEOUT,
            endpoint.connect_with_connector(Connector { address, tls }),
        )
        .await;
        let channel = channel
            .map_err(anyhow::Error::from)
            .and_then(|channel| Ok(channel?));
        let channel =
            channel.map_err(|error| anyhow!("cannot connect to {url}: {}", error.root_cause()))?;
        let mut token = None;
        if let Some(credentials) = credentials {
            let response = AuthClient::new(channel.clone())
                .authenticate(credentials)
                .await
                .map_err(explain)?;
            token = Some(
                response
                    .into_inner()
                    .token
                    .parse()
                    .context("etcd has sent a malformed token")?,
            );
        }
        Ok(Self(InterceptedService::new(channel, Token(token))))
    }

    /// Returns `true` if the etcd, which was reached with `arguments`, needs a login.
    pub(super) async fn needs_login(&self, arguments: &Arguments) -> bool {
        // A login fails while authentication is disabled.
        if arguments.user.is_some() {
            return true;
        }

        // etcd answers only root, and not at all before 3.5. A certificate may then have named a user.
        let status = AuthClient::new(self.0.clone())
            .auth_status(AuthStatusRequest {})
            .await;
        status.map_or(arguments.cert.is_some(), |status| {
            status.into_inner().enabled
        })
    }

    pub(super) fn kv(&self) -> KvClient<InterceptedService<Channel, Token>> {
        KvClient::new(self.0.clone()).max_decoding_message_size(usize::MAX)
    }

    pub(super) fn leases(&self) -> LeaseClient<InterceptedService<Channel, Token>> {
        LeaseClient::new(self.0.clone()).max_decoding_message_size(usize::MAX)
    }
}

/// The service through which tonic opens its connections.
#[derive(Clone)]
struct Connector {
    address: Address,
    tls: Option<TlsConnector>,
}

impl tonic::codegen::Service<tonic::transport::Uri> for Connector {
    type Response = TokioIo<Box<dyn Duplex>>;
    type Error = io::Error;
    type Future = host::Boxed<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut std::task::Context<'_>) -> std::task::Poll<io::Result<()>> {
        std::task::Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: tonic::transport::Uri) -> Self::Future {
        let Self { address, tls } = self.clone();
        Box::pin(async move {
            let stream = address.connect().await?;
            let stream: Box<dyn Duplex> = match tls {
                Some(tls) => Box::new(
                    tls.connect(
                        ServerName::try_from(address.host()).map_err(io::Error::other)?,
                        stream,
                    )
                    .await?,
                ),
                None => Box::new(stream),
            };
            Ok(TokioIo::new(stream))
        })
    }
}

/// Converts the failure of a request to an error with a next step.
pub(super) fn explain(status: Status) -> anyhow::Error {
    let help = match status.code() {
        Code::Unauthenticated | Code::PermissionDenied | Code::InvalidArgument => {
            "name a user who may read all keys with --user"
        }
        Code::FailedPrecondition => "check whether etcd needs --user",
        _ => "check the URL's scheme, and whether etcd needs --cert and --key",
    };
    anyhow!("the request to etcd failed: {}; {help}", status.message())
}
