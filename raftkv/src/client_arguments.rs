//! The command-line options shared by all subcommands that connect to a cluster.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

/// Options for connecting to a cluster.
#[derive(Args)]
pub(crate) struct Connection {
    /// The client addresses of one or more servers; the other servers are discovered from these
    #[arg(
        long,
        value_name = "HOST:PORT",
        value_delimiter = ',',
        env = "RAFTKV_ENDPOINTS"
    )]
    #[arg(default_value = "127.0.0.1:7701,127.0.0.1:7703,127.0.0.1:7705")]
    pub endpoints: Vec<String>,
    /// The file that contains the cluster's shared secret
    #[arg(long, value_name = "FILE", env = "RAFTKV_SECRET_FILE")]
    pub secret_file: Option<PathBuf>,
    /// The timeout for each command, in seconds
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    pub timeout: Duration,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

/// Parses a duration given in seconds, which may be fractional.
pub(crate) fn seconds(text: &str) -> Result<Duration, String> {
    let seconds = text.parse().map_err(|e| format!("{e}"))?;
    Duration::try_from_secs_f64(seconds).map_err(|e| e.to_string())
}
