//! The verification of the certificates of clients and members, by etcd's rules.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, TrustAnchor, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::ParsedCertificate;
use rustls::{
    crypto, CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, RootCertStore,
    SignatureScheme,
};
use webpki::{EndEntityCert, KeyUsage};
use x509_cert::der::Decode;
use x509_cert::ext::pkix::BasicConstraints;
use x509_cert::{Certificate, Version};

use super::ecdsa::ALGORITHMS;
use super::leaf::{Leaf, OriginalSignature};

/// A verifier that accepts the trusted certificates themselves, and the chains that lead to one.
#[derive(Debug)]
pub(super) struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    issuers: Vec<TrustAnchor<'static>>,
    subjects: Vec<DistinguishedName>,
}

impl Verifier {
    pub(super) fn new(trusted: Vec<CertificateDer<'static>>) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        for certificate in &trusted {
            roots.add(certificate.clone())?;
        }
        Ok(Self { trusted, subjects: roots.subjects(), issuers: roots.roots })
    }

    /// Returns a verifier for which only authorities issue certificates. A client whose own certificate is trusted could
    /// otherwise name itself `root`.
    pub(super) fn for_users(trusted: Vec<CertificateDer<'static>>) -> Result<Self, Error> {
        let authorities = trusted.iter().filter(|certificate| !is_leaf_only(certificate)).cloned().collect();
        Ok(Self { issuers: Self::new(authorities)?.issuers, ..Self::new(trusted)? })
    }

    fn verify(
        &self,
        original: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
    ) -> Result<Leaf, CertificateError> {
        let leaf = Leaf::new(original);
        let parsed = EndEntityCert::try_from(&leaf.normalized).map_err(fault)?;

        if self.trusted.iter().any(|trusted| trusted == original) {
            // The leaf needs no issuer. `webpki` checks the dates and the purpose before it looks for one.
            match parsed.verify_for_usage(&[], &[], &[], now, usage, None, None) {
                Ok(_) | Err(webpki::Error::UnknownIssuer) => {}
                Err(error) => return Err(fault(error)),
            }
        } else {
            let algorithms: Vec<_> =
                ALGORITHMS.all.iter().map(|&algorithm| OriginalSignature { leaf: &leaf, algorithm }).collect();
            let algorithms: Vec<&dyn SignatureVerificationAlgorithm> =
                algorithms.iter().map(|algorithm| algorithm as _).collect();
            parsed
                .verify_for_usage(&algorithms, &self.issuers, intermediates, now, usage, None, None)
                .map_err(fault)?;
        }
        Ok(leaf)
    }
}

/// Returns `true` if `certificate` has version 3 and is not marked as an authority.
fn is_leaf_only(certificate: &[u8]) -> bool {
    Certificate::from_der(certificate).is_ok_and(|certificate| {
        let signed = certificate.tbs_certificate();
        let is_authority = matches!(signed.get_extension(), Ok(Some((_, BasicConstraints { ca: true, .. }))));
        signed.version() == Version::V3 && !is_authority
    })
}

fn fault(error: webpki::Error) -> CertificateError {
    match error {
        webpki::Error::CertExpired { .. } | webpki::Error::InvalidCertValidity => CertificateError::Expired,
        webpki::Error::CertNotValidYet { .. } => CertificateError::NotValidYet,
        webpki::Error::UnknownIssuer => CertificateError::UnknownIssuer,
        webpki::Error::InvalidSignatureForPublicKey => CertificateError::BadSignature,
        webpki::Error::RequiredEkuNotFoundContext(_) => CertificateError::InvalidPurpose,
        other => CertificateError::Other(OtherError(Arc::new(other))),
    }
}

impl ClientCertVerifier for Verifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(leaf, intermediates, now, KeyUsage::client_auth())?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, &Leaf::new(leaf).normalized, signature, &ALGORITHMS)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, &Leaf::new(leaf).normalized, signature, &ALGORITHMS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let leaf = self.verify(leaf, intermediates, now, KeyUsage::server_auth())?;
        verify_server_name(&ParsedCertificate::try_from(&leaf.normalized)?, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, &Leaf::new(leaf).normalized, signature, &ALGORITHMS)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, &Leaf::new(leaf).normalized, signature, &ALGORITHMS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}
