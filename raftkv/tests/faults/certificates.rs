//! A certificate authority and certificates for `127.0.0.1`, which are created for one test.

use std::fs;
use std::path::Path;

use anyhow::Result;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
};

/// Writes `ca.pem` into `directory`. For each of `names`, writes a certificate for servers and clients to `NAME.pem`,
/// its private key to `NAME.key` and its public key to `NAME.pub`.
pub fn create(directory: &Path, names: &[&str]) -> Result<()> {
    let mut authority = CertificateParams::default();
    let key = KeyPair::generate()?;
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    fs::write(directory.join("ca.pem"), authority.self_signed(&key)?.pem())?;
    let issuer = Issuer::new(authority, key);
    for name in names {
        let mut subject = CertificateParams::new(["127.0.0.1".to_owned()])?;
        let key = KeyPair::generate()?;
        subject.distinguished_name.push(DnType::CommonName, *name);
        subject.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        fs::write(
            directory.join(format!("{name}.pem")),
            subject.signed_by(&key, &issuer)?.pem(),
        )?;
        fs::write(directory.join(format!("{name}.key")), key.serialize_pem())?;
        fs::write(directory.join(format!("{name}.pub")), key.public_key_pem())?;
    }
    Ok(())
}
