//! The validity period of a node's certificate, and the problem that reports its end.

use std::time::Duration;

use der::asn1::{Any, GeneralizedTime, UtcTime};
use der::{DateTime, Decode, Tag, Tagged};
use rustls::pki_types::{CertificateDer, UnixTime};

use crate::health::{Problem, ProblemKind};
use crate::measure;

/// The longest time before a certificate's end at which it is reported.
const MAX_NOTICE: Duration = Duration::from_secs(14 * 24 * 3600);

/// The time for which a certificate is valid.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct TlsValidity {
    lifetime: Duration,
    end: DateTime,
}

impl TlsValidity {
    /// Returns the validity of the certificate in `chain` that ends first, or `None` if none can be parsed.
    #[must_use]
    pub fn of(chain: &[CertificateDer<'_>]) -> Option<Self> {
        let mut periods = Vec::new();
        for (position, certificate) in chain.iter().enumerate() {
            // Peers ignore a root that follows the leaf, because they have their own copy.
            match Self::parse(certificate) {
                Ok((validity, is_root)) if position == 0 || !is_root => periods.push(validity),
                Ok(_) | Err(_) => {}
            }
        }
        periods.into_iter().min_by_key(|validity| validity.end)
    }

    /// Returns the validity of a certificate in DER, and `true` if it is its own issuer (RFC 5280, section 4.1).
    fn parse(certificate: &[u8]) -> der::Result<(Self, bool)> {
        let parts = Vec::<Any>::from_der(certificate)?;
        let mut fields: Vec<Any> = parts.first().ok_or(der::ErrorKind::Failed)?.decode_as()?;
        fields.retain(|field| !field.tag().is_context_specific());
        let [_serial, _algorithm, issuer, period, subject, ..] = &fields[..] else {
            return Err(der::ErrorKind::Failed.into());
        };
        let [start, end] = &period.decode_as::<Vec<Any>>()?[..] else {
            return Err(der::ErrorKind::Failed.into());
        };

        // `der` cannot represent a time before 1970.
        let start = parse_time(start).map_or(Duration::ZERO, |start| start.unix_duration());
        let end = parse_time(end)?;
        let lifetime = end.unix_duration().saturating_sub(start);
        Ok((Self { lifetime, end }, issuer == subject))
    }

    /// Publishes the end of the certificate in `file` as a metric. Returns a problem if the end is near or has passed.
    #[must_use]
    pub fn inspect(&self, file: &str) -> Option<Problem> {
        measure::certificate_expiry(file.to_owned()).set(self.end.unix_duration().as_secs_f64());
        self.problem(file, Duration::from_secs(UnixTime::now().as_secs()))
    }

    fn problem(&self, file: &str, now: Duration) -> Option<Problem> {
        // A short-lived certificate is usually renewed when a third of its lifetime is left.
        let notice = MAX_NOTICE.min(self.lifetime / 5);
        let end = self.end;
        let state = match end.unix_duration().checked_sub(now) {
            Some(left) if left > notice => return None,
            Some(_) => format!("expires at {end}, after which new connections fail"),
            None => format!("expired at {end}, so new connections fail"),
        };
        let message = format!("the TLS certificate {file} {state}: renew it");
        Some(Problem::new(
            ProblemKind::ExpiringCertificate,
            file,
            message,
        ))
    }
}

fn parse_time(time: &Any) -> der::Result<DateTime> {
    if time.tag() == Tag::UtcTime {
        Ok(time.decode_as::<UtcTime>()?.to_date_time())
    } else {
        Ok(time.decode_as::<GeneralizedTime>()?.to_date_time())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notice_is_a_fifth_of_the_lifetime_and_at_most_two_weeks() {
        let end = DateTime::new(2030, 1, 1, 0, 0, 0).unwrap();
        let hours = |count: u64| Duration::from_secs(3600 * count);
        let message = |lifetime, now| {
            let problem = TlsValidity { lifetime, end }.problem("node.pem", now);
            problem.map(|problem| problem.message)
        };
        let before = |count| end.unix_duration() - hours(count);

        assert_eq!(message(hours(10), before(3)), None);
        assert!(message(hours(10), before(2)).is_some());
        assert_eq!(message(hours(365 * 24), before(15 * 24)), None);
        assert!(message(hours(365 * 24), before(14 * 24)).is_some());
        assert_eq!(
            message(hours(10), end.unix_duration() + hours(1)).unwrap(),
            "the TLS certificate node.pem expired at 2030-01-01T00:00:00Z, so new connections fail: renew it"
        );
    }
}
