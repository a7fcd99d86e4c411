//! `raftkv snapshot restore`: creates the data directory of one member of a new cluster from a backup.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use raftkv::backup::{self, Header, Reader};
use raftkv::cluster;
use raftkv::config::{self, Options};
use raftkv::etcd::enable_root_login;
use raftkv::settings::Settings;

/// Options of `raftkv snapshot restore`. Those that `etcdutl` also has take their names from it.
#[derive(Args)]
pub(crate) struct Arguments {
    /// The backup
    file: PathBuf,
    #[command(flatten)]
    member: Member,
    /// The cluster file, which replaces the options that describe the member
    #[arg(long, value_name = "FILE", requires = "id", conflicts_with = "Member")]
    config: Option<PathBuf>,
    /// The id of the server to restore: its position in the cluster file, starting at 1
    #[arg(long, requires = "config")]
    id: Option<i64>,
    /// A text that distinguishes the new cluster from others that are restored from the same backup
    #[arg(long, value_name = "TEXT")]
    initial_cluster_token: Option<String>,
    /// The number to add to the revision, so that clients do not see a revision twice
    #[arg(long, value_name = "N", default_value_t = 0)]
    bump_revision: u64,
    /// Confirm that the revisions skipped by --bump-revision count as compacted
    #[arg(long)]
    mark_compacted: bool,
    /// Accept a backup whose checksum is wrong
    #[arg(long)]
    skip_hash_check: bool,
    /// Accept a backup that was made without a quorum, and may lack acknowledged writes
    #[arg(long)]
    allow_stale: bool,
    /// Enable authentication, with the password in this file for the user root; the same on every member
    #[arg(long, value_name = "FILE")]
    root_password_file: Option<PathBuf>,
    /// Leave authentication disabled, although the backup's source needed a login
    #[arg(long, conflicts_with = "root_password_file")]
    without_authentication: bool,
}

/// The flags that describe a member as they do for `raftkv server`.
#[derive(Args)]
struct Member {
    /// This member's name [default: default]
    #[arg(long)]
    name: Option<String>,
    /// The data directory to create, which must be absent or empty [default: NAME.etcd]
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: Option<String>,
    /// The members of the new cluster [default: only this one]
    #[arg(long, value_name = "NAME=URL,...")]
    initial_cluster: Option<String>,
    /// The URL at which the other members reach this one [default: http://localhost:2380]
    #[arg(long, value_name = "URL")]
    initial_advertise_peer_urls: Option<String>,
}

impl Arguments {
    /// Fails unless the options answer for each caveat in the `header` of the backup.
    fn check_caveats(&self, header: &Header, settings: &Settings) -> Result<()> {
        let file = self.file.display();
        ensure!(
            !header.may_be_stale || self.allow_stale,
            "{file} was made without a quorum, so it may lack acknowledged writes: use another backup, start the member \
             with the newest data with --force-new-cluster, or accept the loss with --allow-stale"
        );

        // A cluster file's secret keeps anonymous clients out as well.
        let has_login = self.root_password_file.is_some() || settings.requires_bootstrap_login();
        if has_login || self.without_authentication {
            return Ok(());
        }
        ensure!(
            header.lacks_login != Some(true),
            "the source of {file} needed a login that the backup does not enforce, so anybody could read its keys: enable \
             authentication with --root-password-file, or pass --without-authentication"
        );
        ensure!(
            header.lacks_login.is_some() || header.source != "etcd",
            "{file} was imported by a release that did not record whether etcd needed a login: enable authentication \
             with --root-password-file, or pass --without-authentication"
        );
        Ok(())
    }

    fn settings(&self) -> Result<Settings> {
        let Member {
            name,
            data_dir,
            initial_cluster,
            initial_advertise_peer_urls,
        } = &self.member;
        // A restore connects to no peer, and so needs none of the certificates that https URLs would require.
        let plain = |urls: &Option<String>| {
            urls.as_ref()
                .map(|urls| urls.replace("https://", "http://"))
        };
        let mut options = Options::default();
        for (flag, value) in [
            ("name", name),
            ("data-dir", data_dir),
            ("initial-cluster", &plain(initial_cluster)),
            (
                "initial-advertise-peer-urls",
                &plain(initial_advertise_peer_urls),
            ),
            ("initial-cluster-token", &self.initial_cluster_token),
        ] {
            value
                .iter()
                .try_for_each(|value| options.set_flag(flag, value))?;
        }
        if let Some((path, id)) = self.config.as_ref().zip(self.id) {
            return config::load_settings(path, id, &mut options);
        }
        if let Some(members) = initial_cluster {
            // Nothing listens here, but a server with peers must name an address.
            options.set_flag("listen-peer-urls", "http://localhost:2380")?;
            let is_mixed = members.contains("https://") && members.contains("http://");
            ensure!(
                !is_mixed,
                "--initial-cluster has both http and https URLs: use one scheme for all peers"
            );
        }
        let mut settings = options.settings()?;
        let is_secure = initial_cluster
            .iter()
            .chain(initial_advertise_peer_urls)
            .any(|urls| urls.contains("https://"));
        settings
            .consensus
            .initial_cluster
            .iter_mut()
            .for_each(|member| member.is_secure = is_secure);
        Ok(settings)
    }
}

pub(super) async fn run(arguments: &Arguments) -> Result<()> {
    let bump = arguments.bump_revision;
    ensure!(
        (bump > 0) == arguments.mark_compacted,
        "--bump-revision and --mark-compacted must be given together"
    );
    let settings = arguments.settings()?;
    let existed = check_empty(&settings.consensus.data)?;
    let unreadable = || format!("cannot read {}", arguments.file.display());
    let mut reader =
        Reader::open(&arguments.file, !arguments.skip_hash_check).with_context(unreadable)?;
    arguments.check_caveats(reader.header(), &settings)?;
    let mut store = backup::restore(&mut reader, bump).with_context(unreadable)?;
    let key_count = store.keys.len();
    let revision = store.compacted;

    // Servers with different contents must never take each other for members of one cluster.
    let mut settings = settings.consensus;
    settings.token = format!("{} {} {revision}", settings.token, reader.checksum());
    if let Some(path) = &arguments.root_password_file {
        let text =
            fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
        let password = text.trim_end_matches(['\r', '\n']);
        let hash = enable_root_login(&mut store, password, &settings.token)?;
        settings.token = format!("{} {hash}", settings.token);
    }

    if let Err(error) = cluster::create_data_directory(&settings, store).await {
        if !existed {
            let _ = fs::remove_dir_all(&settings.data);
        }
        return Err(error);
    }
    let keys = if key_count == 1 { "key" } else { "keys" };
    say!(
        "restored {key_count} {keys} at revision {revision} into {}",
        settings.data.display()
    );
    Ok(())
}

/// Fails unless `directory` is absent or empty. Returns `true` if it exists.
fn check_empty(directory: &Path) -> Result<bool> {
    match fs::read_dir(directory) {
        Ok(mut entries) => {
            // A new file system has this entry at its root.
            if entries.any(|entry| !entry.is_ok_and(|entry| entry.file_name() == "lost+found")) {
                bail!(
                    "{} is not empty: move it away, or choose another directory",
                    directory.display()
                );
            }
            Ok(true)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error)
            .with_context(|| format!("cannot use {} as the data directory", directory.display())),
    }
}
