//! A leaf certificate: the user that it names, and a normalized copy for `webpki`.
//!
//! `webpki` refuses leaves that etcd accepts and that `openssl` creates by default: those of X.509 version 1, and those
//! that are marked as authorities. It therefore validates a copy without these traits, except that the issuer's
//! signature is checked against the original bytes.

use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};
use x509_cert::Version;
use x509_cert::der::asn1::{Any, BmpString};
use x509_cert::der::oid::db::{rfc4519, rfc5280};
use x509_cert::der::{self, Decode, Encode, Tag, TagNumber, Tagged};
use x509_cert::ext::pkix::ExtendedKeyUsage;
use x509_cert::ext::{Extension, Extensions};
use x509_cert::name::Name;

/// The tags of two optional fields of a certificate (RFC 5280, section 4.1).
const VERSION: Tag = Tag::ContextSpecific {
    constructed: true,
    number: TagNumber(0),
};
const EXTENSIONS: Tag = Tag::ContextSpecific {
    constructed: true,
    number: TagNumber(3),
};

/// The first certificate of a chain.
#[derive(Debug)]
pub(super) struct Leaf {
    pub normalized: CertificateDer<'static>,
    /// The signed parts of the normalized copy and of the original, unless the copy is the original.
    signed_parts: Option<(Vec<u8>, Vec<u8>)>,
}

impl Leaf {
    /// Normalizes `original`. If that fails, `webpki` gets to judge the original.
    pub(super) fn new(original: &CertificateDer<'_>) -> Self {
        Self::normalize(original).unwrap_or_else(|_| Self {
            normalized: original.clone().into_owned(),
            signed_parts: None,
        })
    }

    fn normalize(original: &[u8]) -> der::Result<Self> {
        let mut parts = Vec::<Any>::from_der(original)?;
        let signed = parts.first_mut().ok_or(der::ErrorKind::Failed)?;

        let mut fields = vec![Any::new(VERSION, Version::V3.to_der()?)?];
        for field in signed.decode_as::<Vec<Any>>()? {
            if field.tag() == EXTENSIONS {
                let mut extensions = Extensions::from_der(field.value())?;
                extensions.retain(restricts_leaf);
                fields.push(Any::new(EXTENSIONS, extensions.to_der()?)?);
            } else if !field.tag().is_context_specific() {
                fields.push(field);
            }
        }

        let copy = Any::encode_from(&fields)?;
        let signed_parts = Some((copy.to_der()?, signed.to_der()?));
        *signed = copy;
        Ok(Self {
            normalized: parts.to_der()?.into(),
            signed_parts,
        })
    }

    /// Returns the last common name in the subject, unless it is empty.
    pub(super) fn common_name(&self) -> Option<String> {
        let parsed = webpki::EndEntityCert::try_from(&self.normalized).ok()?;
        let subject: Name = Any::new(Tag::Sequence, parsed.subject())
            .ok()?
            .decode_as()
            .ok()?;
        let value = &subject
            .iter()
            .filter(|attribute| attribute.oid == rfc4519::COMMON_NAME)
            .last()?
            .value;

        let name = match value.tag() {
            Tag::BmpString => value.decode_as::<BmpString>().ok()?.to_string(),
            _ => String::from_utf8(value.value().to_vec()).ok()?,
        };
        (!name.is_empty()).then_some(name)
    }
}

/// Returns `false` if `extension` has no bearing on whether etcd accepts a leaf.
fn restricts_leaf(extension: &Extension) -> bool {
    if extension.extn_id == rfc5280::ID_CE_EXT_KEY_USAGE {
        let purposes = ExtendedKeyUsage::from_der(extension.extn_value.as_bytes());
        return !purposes
            .is_ok_and(|purposes| purposes.0.contains(&rfc5280::ANY_EXTENDED_KEY_USAGE));
    }
    ![
        rfc5280::ID_CE_BASIC_CONSTRAINTS,
        rfc5280::ID_CE_CERTIFICATE_POLICIES,
    ]
    .contains(&extension.extn_id)
}

/// An algorithm that verifies the original of `leaf` in place of its normalized copy.
#[derive(Debug)]
pub(super) struct OriginalSignature<'l> {
    pub leaf: &'l Leaf,
    pub algorithm: &'static dyn SignatureVerificationAlgorithm,
}

impl SignatureVerificationAlgorithm for OriginalSignature<'_> {
    fn verify_signature(
        &self,
        key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let message = match &self.leaf.signed_parts {
            Some((copy, original)) if copy == message => original,
            Some(_) | None => message,
        };
        self.algorithm.verify_signature(key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
