//! The basic constraints of a trusted certificate, which say whether it is an authority.

use x509_cert::der::asn1::Any;
use x509_cert::der::oid::db::rfc5280;
use x509_cert::der::{self, Decode, Tag, Tagged};

use super::leaf::EXTENSIONS;

/// A certificate's statement about its right to issue others.
#[derive(Clone, Copy)]
pub(super) enum Marking {
    /// `CA:TRUE`.
    Authority,
    /// `CA:FALSE`.
    EndEntity,
    Absent,
    Malformed,
}

impl Marking {
    pub(super) fn of(certificate: &[u8]) -> Self {
        Self::parse(certificate).unwrap_or(Self::Malformed)
    }

    /// Decodes no other field, because `webpki` tolerates more than `x509_cert` does, such as long serial numbers.
    fn parse(certificate: &[u8]) -> der::Result<Self> {
        let parts = Vec::<Any>::from_der(certificate)?;
        let fields: Vec<Any> = parts.first().ok_or(der::ErrorKind::Failed)?.decode_as()?;
        let Some(extensions) = fields.iter().find(|field| field.tag() == EXTENSIONS) else {
            return Ok(Self::Absent);
        };

        for extension in Vec::<Vec<Any>>::from_der(extensions.value())? {
            let [id, .., content] = &extension[..] else {
                return Ok(Self::Malformed);
            };
            if id.value() != rfc5280::ID_CE_BASIC_CONSTRAINTS.as_bytes() {
                continue;
            }

            // DER omits the flag if it is false.
            let constraints = Vec::<Any>::from_der(content.value())?;
            let flag = constraints
                .first()
                .filter(|flag| flag.tag() == Tag::Boolean);
            let is_authority = flag.map_or(Ok(false), |flag| flag.decode_as::<bool>())?;
            return Ok(if is_authority {
                Self::Authority
            } else {
                Self::EndEntity
            });
        }
        Ok(Self::Absent)
    }

    pub(super) fn may_issue(self) -> bool {
        matches!(self, Self::Authority | Self::Absent)
    }

    /// Returns a warning, as the rest of a sentence whose subject is the certificate.
    pub(super) fn warning(self) -> Option<&'static str> {
        match self {
            Self::Authority | Self::EndEntity => None,
            Self::Absent => Some(
                "has no basic constraints, so its holder can issue certificates for any user: reissue it with CA:TRUE \
                 for an authority, or CA:FALSE for a client",
            ),
            Self::Malformed => Some("has malformed extensions, so it is not trusted as an authority: reissue it"),
        }
    }
}
