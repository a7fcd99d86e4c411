//! The byte stream under a mailbox connection: plain TCP, or TLS over TCP.

use std::io;
use std::net::IpAddr;

use tokio::io::{AsyncRead, AsyncWrite};

use super::MailboxConfig;
use crate::host::{Address, Members, Stream};

pub(super) type Reader = Box<dyn AsyncRead + Send + Unpin>;
pub(super) type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// Performs the TLS handshake with the peer at `to` if TLS is configured, and splits the stream into its halves.
pub(super) async fn connect(
    stream: Stream,
    to: &Address,
    config: &MailboxConfig,
) -> io::Result<(Reader, Writer)> {
    #[cfg(feature = "tls")]
    if let Some(tls) = &config.tls {
        return Ok(halves(tls.connect(stream, to).await?));
    }
    let _ = (to, config);
    Ok(stream.into_split())
}

/// Does the same as [`connect`] for a connection that was accepted from `from`.
pub(super) async fn accept(
    stream: Stream,
    from: IpAddr,
    members: &Members,
    config: &MailboxConfig,
) -> io::Result<(Reader, Writer)> {
    #[cfg(feature = "tls")]
    if let Some(tls) = &config.tls {
        return Ok(halves(tls.accept(stream, from, members).await?));
    }
    let _ = (from, members, config);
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
