//! TLS for etcd clients: the server's certificate, the verification of clients, and the user that a certificate names.
//!
//! The files are read again before a handshake, so a renewed certificate needs no restart.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use anyhow::{ensure, Context, Result};
use mpcal_runtime::host::{self, Stream};
use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;
use yasna::{ASN1Result, Tag};

/// The shortest interval at which handshakes read the files again.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// The object identifier of the common name attribute.
const COMMON_NAME: [u64; 4] = [2, 5, 4, 3];

/// The TLS configuration of a port for etcd clients. Clones share the loaded files.
#[derive(Clone)]
pub struct ClientTls {
    files: Arc<Files>,
    loaded: Arc<Mutex<Loaded>>,
    /// `true` if the common name of a client's certificate is its user name.
    names_users: bool,
}

struct Files {
    certificate: PathBuf,
    key: PathBuf,
    authority: Option<PathBuf>,
}

struct Loaded {
    /// The contents of the certificate, key and authority files when they were last read.
    contents: [Vec<u8>; 3],
    read_at: Option<Instant>,
    acceptor: TlsAcceptor,
}

impl ClientTls {
    /// Reads the server's certificate chain and key from PEM files. With an `authority`, each client must present a
    /// certificate that the authority has signed.
    ///
    /// # Errors
    /// Fails if a file cannot be read or is invalid, or if the key does not belong to the certificate.
    pub fn from_files(certificate: &Path, key: &Path, authority: Option<&Path>) -> Result<Self> {
        let files = Files { certificate: certificate.into(), key: key.into(), authority: authority.map(Into::into) };
        let contents = files.read()?;
        let loaded = Loaded { acceptor: files.parse(&contents)?, contents, read_at: None };
        Ok(Self { files: Arc::new(files), loaded: Arc::new(Mutex::new(loaded)), names_users: false })
    }

    /// Makes the common name of a client's certificate its user name.
    #[must_use]
    pub fn with_common_name_as_user(self) -> Self {
        Self { names_users: true, ..self }
    }

    pub(super) fn verifies_clients(&self) -> bool {
        self.files.authority.is_some()
    }

    /// Performs the server's side of the handshake. Returns the encrypted stream and the user that the client's
    /// certificate names.
    pub(crate) async fn accept(&self, stream: Stream) -> io::Result<(Stream, Option<String>)> {
        let stream = self.acceptor().accept(stream).await?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first).filter(|_| self.names_users);
        let user = certificate.and_then(|certificate| common_name(certificate).ok()?);
        Ok((Stream::new(stream), user))
    }

    fn acceptor(&self) -> TlsAcceptor {
        let (now, mut loaded) = (host::now(), self.loaded.lock());
        if loaded.read_at.is_none_or(|at| now.saturating_duration_since(at) >= RELOAD_INTERVAL) {
            loaded.read_at = Some(now);
            if let Err(error) = self.reload(&mut loaded) {
                tracing::warn!("keeping the previous TLS configuration for clients: {error:#}");
            }
        }
        loaded.acceptor.clone()
    }

    fn reload(&self, loaded: &mut Loaded) -> Result<()> {
        let contents = self.files.read()?;
        if contents != loaded.contents {
            loaded.contents = contents;
            loaded.acceptor = self.files.parse(&loaded.contents)?;
            tracing::info!("reloaded the TLS certificate {}", self.files.certificate.display());
        }
        Ok(())
    }
}

impl Files {
    fn read(&self) -> Result<[Vec<u8>; 3]> {
        let read = |path: &Path| fs::read(path).with_context(|| format!("cannot read {}", path.display()));
        let authority = self.authority.as_deref().map(read).transpose()?;
        Ok([read(&self.certificate)?, read(&self.key)?, authority.unwrap_or_default()])
    }

    fn parse(&self, [certificate, key, authority]: &[Vec<u8>; 3]) -> Result<TlsAcceptor> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let clients = match &self.authority {
            Some(path) => {
                let mut roots = RootCertStore::empty();
                for root in certificates(authority, path)? {
                    roots.add(root).with_context(|| format!("{} has an invalid certificate", path.display()))?;
                }
                WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone()).build()?
            }
            None => WebPkiClientVerifier::no_client_auth(),
        };
        let (chain, key_path) = (certificates(certificate, &self.certificate)?, self.key.display());
        let key = PrivateKeyDer::from_pem_slice(key)
            .with_context(|| format!("{key_path} has no unencrypted private key in PEM format"))?;
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(clients)
            .with_single_cert(chain, key)
            .with_context(|| format!("cannot use the key {key_path} with {}", self.certificate.display()))?;
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Arc::new(config).into())
    }
}

fn certificates(pem: &[u8], path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let parsed = parsed.with_context(|| format!("{} is not in PEM format", path.display()))?;
    ensure!(!parsed.is_empty(), "{} has no certificate in PEM format", path.display());
    Ok(parsed)
}

/// Returns the last common name in the subject of an X.509 certificate (RFC 5280, section 4.1).
fn common_name(certificate: &[u8]) -> ASN1Result<Option<String>> {
    let items = |der: &[u8]| yasna::parse_der(der, |reader| reader.collect_sequence_of(|item| item.read_tagged_der()));
    let parts = yasna::parse_der(certificate, |reader| reader.collect_sequence_of(|part| part.read_der()))?;
    let fields = items(parts.first().map_or(&[], Vec::as_slice))?;
    // The optional version is followed by the serial number, the algorithm, the issuer, the validity and the subject.
    let Some(subject) = fields.iter().filter(|field| field.tag() != Tag::context(0)).nth(4) else { return Ok(None) };
    let mut name = None;
    let subject = yasna::construct_der(|writer| writer.write_tagged_der(subject));
    yasna::parse_ber(&subject, |reader| {
        reader.read_sequence_of(|names| {
            names.read_set_of(|attribute| {
                attribute.read_sequence(|attribute| {
                    let (kind, value) = (attribute.next().read_oid()?, attribute.next().read_tagged_der()?);
                    if *kind.components() == COMMON_NAME {
                        name = String::from_utf8(value.value().to_vec()).ok();
                    }
                    Ok(())
                })
            })
        })
    })?;
    Ok(name.filter(|name| !name.is_empty()))
}
