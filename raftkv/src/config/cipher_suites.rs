//! The options that select versions of TLS and cipher suites.

use anyhow::{Result, bail, ensure};
use rustls::SupportedCipherSuite;

use super::Options;
use crate::settings::EtcdProfile;

/// The suites of TLS 1.3. As in etcd, they may be listed, but are always offered.
const TLS13_SUITES: [&str; 3] = [
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
];
/// The parts of the names of etcd's suites, for recognizing those that rustls does not implement.
const KEY_EXCHANGES: [&str; 3] = ["TLS_RSA", "TLS_ECDHE_RSA", "TLS_ECDHE_ECDSA"];
const CIPHERS: [&str; 7] = [
    "RC4_128_SHA",
    "3DES_EDE_CBC_SHA",
    "AES_128_CBC_SHA",
    "AES_256_CBC_SHA",
    "AES_128_CBC_SHA256",
    "AES_128_GCM_SHA256",
    "AES_256_GCM_SHA384",
];

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Version {
    Tls12,
    Tls13,
}

impl Options {
    /// Returns the profile that `tls-min-version`, `tls-max-version` and `cipher-suites` describe.
    pub(super) fn tls_profile(&mut self) -> Result<EtcdProfile> {
        let oldest = self
            .parse("tls-min-version", version)?
            .unwrap_or(Version::Tls12);
        let newest = self
            .parse("tls-max-version", version)?
            .unwrap_or(Version::Tls13);
        ensure!(
            oldest <= newest,
            "--tls-min-version must not be newer than --tls-max-version"
        );

        let mut profile = EtcdProfile::default();
        if let Some((listed, obsolete)) = self.parse("cipher-suites", suites)? {
            profile
                .suites
                .retain(|suite| suite.tls13().is_some() || listed.contains(suite));
            if oldest == Version::Tls13 {
                self.notice(
                    "--cipher-suites has no effect, because it applies only to TLS 1.2".to_owned(),
                );
            } else if !obsolete.is_empty() {
                let names = obsolete.join(", ");
                self.notice(format!(
                    "not offering {names}: raftkv has only AEAD suites with forward secrecy"
                ));
            }
        }

        profile.suites.retain(|suite| match suite {
            SupportedCipherSuite::Tls12(_) => oldest == Version::Tls12,
            SupportedCipherSuite::Tls13(_) => newest == Version::Tls13,
        });
        ensure!(
            !profile.suites.is_empty(),
            "--cipher-suites leaves no suite: add one with ECDHE and GCM or CHACHA20"
        );
        Ok(profile)
    }
}

fn version(text: &str) -> Result<Version> {
    match text {
        "TLS1.2" => Ok(Version::Tls12),
        "TLS1.3" => Ok(Version::Tls13),
        _ => bail!("write `TLS1.2` or `TLS1.3`"),
    }
}

/// Parses a list of suites. Returns those that are implemented, and the names of the obsolete ones.
fn suites(text: &str) -> Result<(Vec<SupportedCipherSuite>, Vec<String>)> {
    let implemented = EtcdProfile::default().suites;
    let mut listed = Vec::new();
    let mut obsolete = Vec::new();

    for name in text
        .split(',')
        .map(str::trim)
        .filter(|name| !TLS13_SUITES.contains(name))
    {
        // Go also has names without the hash for these suites.
        let standard = if name.ends_with("POLY1305") {
            format!("{name}_SHA256")
        } else {
            name.to_owned()
        };
        let is_known = name.split_once("_WITH_").is_some_and(|(exchange, cipher)| {
            KEY_EXCHANGES.contains(&exchange) && CIPHERS.contains(&cipher)
        });

        match implemented
            .iter()
            .find(|suite| suite.suite().as_str() == Some(&standard))
        {
            Some(suite) => listed.push(*suite),
            None if is_known => obsolete.push(standard),
            None => bail!(
                "`{name}` is not a cipher suite: write names like TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
            ),
        }
    }
    Ok((listed, obsolete))
}
