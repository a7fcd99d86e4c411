//! The subcommands of `raftkv snapshot`, which inspect, restore and import backups.

mod import;
mod restore;
mod source;

use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::{Subcommand, ValueEnum};
use raftkv::backup::{self, Reader};
use serde_json::json;

pub(crate) const EXAMPLES: &str = "\
Examples:
  etcdctl snapshot save backup.db                   # download a backup from a running server
  raftkv snapshot status backup.db
  raftkv snapshot restore backup.db --data-dir restored
  raftkv snapshot import backup.db --from http://127.0.0.1:2379";

/// A subcommand of `raftkv snapshot`.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Verifies a backup, and prints its revision and size
    Status {
        /// The backup
        file: PathBuf,
        /// The output format
        #[arg(long, short = 'w', value_name = "FORMAT", default_value = "simple")]
        write_out: Format,
    },
    /// Creates the data directory of one member of a new cluster from a backup
    Restore(restore::Arguments),
    /// Makes a backup from the keys and leases of a running etcd
    Import(import::Arguments),
}

#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Format {
    Simple,
    Json,
}

pub(crate) async fn run(command: Command) -> Result<()> {
    match command {
        Command::Status { file, write_out } => {
            status(&file, write_out).with_context(|| format!("cannot read {}", file.display()))
        }
        Command::Restore(arguments) => restore::run(&arguments).await,
        Command::Import(arguments) => import::run(&arguments).await,
    }
}

fn status(file: &Path, format: Format) -> Result<()> {
    let mut reader = Reader::open(file, true)?;
    let store = backup::restore(&mut reader, 0)?;
    let header = reader.header();
    let fields = [
        ("hash", json!(reader.checksum())),
        ("revision", json!(header.revision)),
        ("totalKey", json!(store.keys.len())),
        ("totalLease", json!(store.leases.len())),
        ("totalSize", json!(reader.size())),
        ("mayBeStale", json!(header.may_be_stale)),
        ("lacksLogin", json!(header.lacks_login)),
        ("source", json!(header.source)),
        ("clusterId", json!(header.cluster_id)),
        ("format", json!(header.format)),
        ("writer", json!(header.writer)),
    ];
    match format {
        Format::Json => say!("{}", serde_json::Value::from_iter(fields)),
        Format::Simple => {
            for (name, value) in fields {
                say!(
                    "{name}: {}",
                    value
                        .as_str()
                        .map_or_else(|| value.to_string(), |text| text.escape_debug().to_string())
                );
            }
        }
    }
    Ok(())
}
