//! The connection to the etcd from which `raftkv snapshot import` reads.

use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use clap::Args;
use mpcal_runtime::host;
use raftkv::client::{Connection, Credentials, describe};
use raftkv::etcd::api::auth_client::AuthClient;
use raftkv::etcd::api::lease_client::LeaseClient;
use raftkv::etcd::api::{
    AuthStatusRequest, LeaseLeasesRequest, LeaseStatus, LeaseTimeToLiveRequest, RangeRequest,
    RangeResponse,
};
use tonic::{Code, Status};

use crate::client_arguments::Login;

/// The time that etcd has for each request. Keepalive pings do not notice a server that is alive but never answers.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);

/// The options that say how to reach an etcd. The user must be allowed to read all keys.
#[derive(Args)]
#[group(id = "source")]
pub(crate) struct Arguments {
    /// The client URL of one member of the etcd cluster
    #[arg(long, value_name = "URL")]
    from: String,
    #[command(flatten)]
    login: Login,
}

/// A connection to an etcd, with a time limit for each request.
pub(super) struct Source {
    connection: Connection,
    timeout: Duration,
}

impl Source {
    pub(super) async fn connect(
        Arguments { from, login }: &Arguments,
        timeout: Duration,
    ) -> Result<Self> {
        let address = login.address(from).context("invalid --from")?;
        let credentials = login.extend(Credentials::default())?;
        let connection = in_time(timeout, Connection::open(&address, &credentials)).await;
        Ok(Self {
            connection: connection.map_err(explain)?,
            timeout,
        })
    }

    /// Returns `true` if the etcd, which was reached with `arguments`, needs a login.
    pub(super) async fn needs_login(&self, arguments: &Arguments) -> bool {
        if self.connection.is_logged_in() {
            return true;
        }

        // etcd answers only root, and not at all before 3.5. A certificate may then have named a user.
        let mut client = AuthClient::new(self.connection.transport());
        let status = in_time(self.timeout, client.auth_status(AuthStatusRequest {})).await;
        status.map_or(arguments.login.cert.is_some(), |status| {
            status.into_inner().enabled
        })
    }

    pub(super) async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        let response = in_time(self.timeout, self.connection.kv().range(request)).await?;
        Ok(response.into_inner())
    }

    pub(super) async fn leases(&self) -> Result<Vec<LeaseStatus>, Status> {
        let client = LeaseClient::new(self.connection.transport());
        let mut client = client.max_decoding_message_size(usize::MAX);
        let response = in_time(self.timeout, client.lease_leases(LeaseLeasesRequest {})).await?;
        Ok(response.into_inner().leases)
    }

    /// Returns the seconds for which the lease `id` was granted, or 0 if it has ended.
    pub(super) async fn granted_ttl(&self, id: i64) -> Result<i64, Status> {
        let mut client = LeaseClient::new(self.connection.transport());
        let request = LeaseTimeToLiveRequest { id, keys: false };
        let response = in_time(self.timeout, client.lease_time_to_live(request)).await?;
        Ok(response.into_inner().granted_ttl)
    }
}

async fn in_time<T>(
    timeout: Duration,
    request: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    let silent = |_| Status::deadline_exceeded(format!("no response within {timeout:?}"));
    host::timeout(timeout, request).await.map_err(silent)?
}

/// Converts the failure of a request to an error with a next step.
pub(super) fn explain(status: Status) -> anyhow::Error {
    let help = match status.code() {
        Code::Unauthenticated | Code::PermissionDenied | Code::InvalidArgument => {
            "name a user who may read all keys with --user"
        }
        Code::FailedPrecondition => "check whether etcd needs --user",
        Code::DeadlineExceeded => "check that etcd is healthy, and import again",
        _ => "check the URL, and whether etcd needs --cert and --key",
    };
    anyhow!("the request to etcd failed: {}; {help}", describe(&status))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        source: Arguments,
    }

    #[tokio::test]
    async fn every_request_to_a_silent_server_times_out() {
        let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let from = silent.local_addr().unwrap().to_string();
        let connect = async |login: &[&str]| {
            let line = CommandLine::parse_from([&["import", "--from", &from][..], login].concat());
            Source::connect(&line.source, Duration::from_millis(10)).await
        };

        let source = connect(&[]).await.unwrap();
        for error in [
            connect(&["--user", "root:root"]).await.err(),
            source
                .range(RangeRequest::default())
                .await
                .err()
                .map(explain),
            source.leases().await.err().map(explain),
            source.granted_ttl(1).await.err().map(explain),
        ] {
            let error = error.unwrap().to_string();
            assert!(error.contains("no response within 10ms"), "{error}");
        }
    }
}
