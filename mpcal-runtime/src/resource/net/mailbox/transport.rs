//! The byte stream under a mailbox connection: plain TCP, or TLS over TCP.

use std::io;

use tokio::io::{AsyncRead, AsyncWrite};

use super::handshake::ConnectionRole;
use super::MailboxConfig;
use crate::host::Stream;

pub(super) type Reader = Box<dyn AsyncRead + Send + Unpin>;
pub(super) type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// Performs the TLS handshake if TLS is configured, and splits the stream into its read and write halves.
pub(super) async fn secure(
    stream: Stream,
    role: ConnectionRole,
    config: &MailboxConfig,
) -> io::Result<(Reader, Writer)> {
    #[cfg(feature = "tls")]
    if let Some(tls) = &config.tls {
        return Ok(halves(match role {
            ConnectionRole::Connects => tls.connect(stream).await?,
            ConnectionRole::Accepts => tls.accept(stream).await?,
        }));
    }
    let _ = (role, config);
    Ok(stream.into_split())
}

/// Returns a better description of `error` if it comes from TLS.
pub(super) fn explain(error: &io::Error, config: &MailboxConfig) -> Option<io::Error> {
    #[cfg(feature = "tls")]
    if let Some(tls) = &config.tls {
        return tls.explain(error);
    }
    let _ = (error, config);
    None
}

#[cfg(feature = "tls")]
fn halves(stream: impl AsyncRead + AsyncWrite + Send + 'static) -> (Reader, Writer) {
    let (reader, writer) = tokio::io::split(stream);
    (Box::new(reader), Box::new(writer))
}
