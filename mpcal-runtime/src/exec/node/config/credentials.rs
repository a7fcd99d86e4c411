//! The keys of `[mailboxes]` that name secrets and certificates, and the reading of their files.

use std::fs;
use std::path::PathBuf;

use serde::Deserialize;

use super::{ConfigError, ConfigSource, Spanned};
#[cfg(feature = "tls")]
use crate::resource::Tls;
use crate::resource::{AcceptedCredentials, Secret};

/// The table `tls`.
#[cfg(feature = "tls")]
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TlsFiles {
    authority: PathBuf,
    certificate: PathBuf,
    key: PathBuf,
    name: Option<String>,
}

/// The table `tls`, which is an error in this build.
#[cfg(not(feature = "tls"))]
pub(super) type TlsFiles = serde::de::IgnoredAny;

/// The table `also_accept`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct AlsoAccept {
    secret_file: Option<Spanned<PathBuf>>,
    secret_epoch: Option<Spanned<u64>>,
    no_secret: bool,
    tls: Option<Spanned<TlsFiles>>,
    no_tls: bool,
}

impl AlsoAccept {
    /// Reads the files of the table of a node that connects with TLS if `has_tls` is `true`, and whose own secret has
    /// the epoch `own_epoch`.
    pub(super) fn read(
        table: Spanned<Self>,
        has_tls: bool,
        own_epoch: u64,
        source: &ConfigSource<'_>,
    ) -> Result<AcceptedCredentials, ConfigError> {
        let span = table.span();
        let table = table.into_inner();
        if let Some(message) = table.contradiction(has_tls, own_epoch) {
            return Err(source.error(Some(span), message));
        }

        let mut accepted = AcceptedCredentials::new();
        if let Some(secret) = read_secret(table.secret_file, table.secret_epoch, source)? {
            accepted = accepted.secret(secret);
        }
        if table.no_secret {
            accepted = accepted.no_secret();
        }

        #[cfg(not(feature = "tls"))]
        read_tls(table.tls, source)?;
        #[cfg(feature = "tls")]
        if let Some(tls) = read_tls(table.tls, source)? {
            accepted = accepted.tls(tls);
        } else if table.no_tls {
            accepted = accepted.no_tls();
        }
        Ok(accepted)
    }

    fn contradiction(&self, has_tls: bool, own_epoch: u64) -> Option<&'static str> {
        if self.no_secret && self.secret_file.is_some() {
            Some("`also_accept` has both `secret_file` and `no_secret`: remove one")
        } else if self.no_tls && self.tls.is_some() {
            Some("`also_accept` has both `tls` and `no_tls`: remove one")
        } else if own_epoch != 0 && self.secret_file.is_some() && self.secret_epoch.is_none() {
            Some(
                "the node's secret has an epoch, but the one in `also_accept` has none: add its `secret_epoch`, which may be 0",
            )
        } else if has_tls && self.tls.is_some() {
            Some(
                "a node has only one certificate: remove `also_accept.tls`, and list any further authority in the \
                 file `authority`",
            )
        } else {
            None
        }
    }
}

/// Reads the secret that the keys `secret_file` and `secret_epoch` describe.
pub(super) fn read_secret(
    file: Option<Spanned<PathBuf>>,
    epoch: Option<Spanned<u64>>,
    source: &ConfigSource<'_>,
) -> Result<Option<Secret>, ConfigError> {
    let Some(file) = file else {
        let message = "`secret_epoch` requires a secret: add `secret_file`";
        return match epoch {
            Some(epoch) => Err(source.error(Some(epoch.span()), message)),
            None => Ok(None),
        };
    };

    let error = |message: String| source.error(Some(file.span()), message);
    let path = source.path(file.get_ref());
    let bytes = fs::read(&path).map_err(|e| error(format!("{}: {e}", path.display())))?;

    // Ignore the trailing newline that editors add.
    let bytes = bytes.trim_ascii();
    if bytes.len() < 16 {
        let length = bytes.len();
        return Err(error(format!(
            "a secret must have at least 16 bytes, found {length}"
        )));
    }

    let epoch = epoch.map_or(0, Spanned::into_inner);
    Ok(Some(Secret::new(bytes).with_epoch(epoch)))
}

/// Reads the files of the table `tls`.
#[cfg(feature = "tls")]
pub(super) fn read_tls(
    table: Option<Spanned<TlsFiles>>,
    source: &ConfigSource<'_>,
) -> Result<Option<Tls>, ConfigError> {
    let Some(table) = table else {
        return Ok(None);
    };

    let files = table.get_ref();
    let [authority, certificate, key] =
        [&files.authority, &files.certificate, &files.key].map(|path| source.path(path));
    let tls = match &files.name {
        Some(name) => Tls::from_files(authority, certificate, key, name),
        None => Tls::per_host(authority, certificate, key),
    };
    tls.map(Some)
        .map_err(|error| source.error(Some(table.span()), error.to_string()))
}

/// Fails if there is a table `tls`.
#[cfg(not(feature = "tls"))]
pub(super) fn read_tls(
    table: Option<Spanned<TlsFiles>>,
    source: &ConfigSource<'_>,
) -> Result<(), ConfigError> {
    let message = "`tls` requires the Cargo feature `tls` of mpcal-runtime";
    table.map_or(Ok(()), |table| {
        Err(source.error(Some(table.span()), message))
    })
}
