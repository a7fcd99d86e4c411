//! The rule for every port on which a node admits peers: beyond loopback, it needs credentials or the operator's waiver.

use std::io;
use std::net::SocketAddr;

use crate::host;

/// Returns `true` if only this machine can reach `address`.
pub(crate) fn is_loopback(address: SocketAddr) -> bool {
    address.ip().to_canonical().is_loopback()
}

/// Fails if a stranger could reach the peer port `listening`, unless `is_allowed` says that its peers must authenticate
/// or that the operator has waived that. The error ends in `remedy`.
pub(super) fn check(listening: SocketAddr, is_allowed: bool, remedy: &str) -> io::Result<()> {
    if is_allowed || is_loopback(listening) || host::is_isolated() {
        return Ok(());
    }

    let message = format!(
        "without a secret or TLS, anyone who can reach {listening} could pose as a peer: {remedy}"
    );
    Err(io::Error::new(io::ErrorKind::PermissionDenied, message))
}
