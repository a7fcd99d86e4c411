//! The basic constraints of a trusted certificate, which say whether it is an authority.

use der::asn1::Any;
use der::{Decode, Tag, TagNumber, Tagged};

/// The tag of a certificate's extensions.
const EXTENSIONS: Tag = Tag::ContextSpecific {
    constructed: true,
    number: TagNumber(3),
};
/// The encoding of the object identifier 2.5.29.19.
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];

/// A certificate's statement about its right to issue others.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub enum TlsMarking {
    /// `CA:TRUE`.
    Authority,
    /// `CA:FALSE`.
    EndEntity,
    Absent,
    Malformed,
}

impl TlsMarking {
    /// Reads the marking of a certificate in DER.
    #[must_use]
    pub fn of(certificate: &[u8]) -> Self {
        Self::parse(certificate).unwrap_or(Self::Malformed)
    }

    /// Decodes no other field, because `webpki` tolerates more than a full parser does, such as long serial numbers.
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
            if id.value() != BASIC_CONSTRAINTS {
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

    /// Returns `true` if a trusted certificate with this marking acts as an authority.
    #[must_use]
    pub fn may_issue(self) -> bool {
        matches!(self, Self::Authority | Self::Absent)
    }
}
