//! TLS that the cluster's secret authenticates, for clients that have the secret.
//!
//! The server's Ed25519 key derives from the secret, and the client accepts only that key, as a raw public key
//! (RFC 7250). The client's login and token therefore reach only a server that knows the secret, on every socket, and
//! nobody has to issue a certificate. The handshake grants the client nothing: it still logs in.
//!
//! A server has two secrets while the cluster changes them, so the client selects one by the server name (SNI).

use std::io;
use std::sync::Arc;

use mpcal_runtime::host::{Duplex, Stream};
use mpcal_runtime::resource::Secret;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{aws_lc_rs, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, PeerIncompatible, ServerConfig,
    SignatureScheme,
};
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// The first byte of a TLS handshake. No HTTP request starts with it.
pub(crate) const HANDSHAKE_START: u8 = 0x16;

/// The strings that keep these derivations from being valid for another purpose.
const KEY_PURPOSE: &[u8] = b"raftkv client port key";
const NAME_PURPOSE: &[u8] = b"raftkv client port name";

/// The bytes that precede the seed in the PKCS #8 encoding of an Ed25519 key (RFC 8410).
const PKCS8_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// The server's key for one secret.
#[derive(Debug)]
struct ServerKey {
    /// The server name that selects the key. It is public, and proves nothing.
    name: String,
    /// The key pair, whose only "certificate" is its public key.
    pair: Arc<CertifiedKey>,
}

impl ServerKey {
    fn new(secret: &Secret) -> Self {
        let encoded = [PKCS8_PREFIX, &secret.sign(&[KEY_PURPOSE])[..]].concat();
        let private = aws_lc_rs::sign::any_eddsa_type(&PrivatePkcs8KeyDer::from(encoded))
            .expect("any 32 bytes are an Ed25519 seed");
        let public = private
            .public_key()
            .expect("an Ed25519 key has a public key")
            .to_vec();

        let [a, b, c, d, ..] = secret.sign(&[NAME_PURPOSE]);
        Self {
            name: format!("{:08x}.raftkv.invalid", u32::from_be_bytes([a, b, c, d])),
            pair: Arc::new(CertifiedKey::new(vec![public.into()], private)),
        }
    }
}

/// The client's side of the handshake.
#[derive(Clone)]
pub(crate) struct SecretConnector {
    name: ServerName<'static>,
    tls: TlsConnector,
}

impl SecretConnector {
    pub(crate) fn new(secret: &Secret) -> Self {
        let key = ServerKey::new(secret);
        let name = ServerName::try_from(key.name.clone()).expect("the name is a DNS name");
        let config = ClientConfig::builder_with_provider(aws_lc_rs::default_provider().into())
            .with_protocol_versions(&[&TLS13])
            .expect("the provider supports TLS 1.3")
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(key))
            .with_no_client_auth();
        Self {
            name,
            tls: Arc::new(config).into(),
        }
    }

    /// Encrypts `stream`. Fails unless the server proves that it knows the secret.
    pub(crate) async fn connect(self, stream: Stream) -> io::Result<Stream> {
        match self.tls.connect(self.name, stream).await {
            Ok(stream) => Ok(Stream::new(stream)),
            Err(error) => Err(io::Error::other(format!(
                "the server has not proved that it knows the secret ({error}): check --secret-file, omit it if the \
                 server has no secret or runs 0.1.5, and add --cacert if the port has a certificate"
            ))),
        }
    }
}

impl ServerCertVerifier for ServerKey {
    fn verify_server_cert(
        &self,
        presented: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if presented[..] != self.pair.end_entity_cert()?[..] {
            return Err(CertificateError::UnknownIssuer.into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        public: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &public[..].into(), signature, &algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

/// The server's side of the handshake.
pub(crate) struct SecretAcceptor(TlsAcceptor);

impl SecretAcceptor {
    /// Creates an acceptor for clients that have one of `secrets`. Without any, it refuses every handshake.
    pub(crate) fn new<'s>(secrets: impl Iterator<Item = &'s Secret>) -> Self {
        let keys = ServerKeys(secrets.map(ServerKey::new).collect());
        let mut config = ServerConfig::builder_with_provider(aws_lc_rs::default_provider().into())
            .with_protocol_versions(&[&TLS13])
            .expect("the provider supports TLS 1.3")
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(keys));
        config.send_tls13_tickets = 0;
        Self(Arc::new(config).into())
    }

    pub(crate) async fn accept(&self, stream: impl Duplex + 'static) -> io::Result<Stream> {
        Ok(Stream::new(self.0.accept(stream).await?))
    }
}

#[derive(Debug)]
struct ServerKeys(Vec<ServerKey>);

impl ResolvesServerCert for ServerKeys {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let name = hello.server_name()?;
        let key = self.0.iter().find(|key| key.name == name)?;
        Some(key.pair.clone())
    }

    fn only_raw_public_keys(&self) -> bool {
        true
    }
}
