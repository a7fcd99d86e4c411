//! The byte stream under a mailbox connection: plain TCP, or TLS over TCP.

use std::io;
use std::net::IpAddr;

use tokio::io::{AsyncRead, AsyncWrite};

use super::MailboxConfig;
use crate::host::{Address, Members, Stream};

pub(super) type Reader = Box<dyn AsyncRead + Send + Unpin>;
pub(super) type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// A connection that is ready for the mailbox handshake.
pub(super) struct Transport {
    pub(super) reader: Reader,
    pub(super) writer: Writer,
    pub(super) uses_tls: bool,
}

impl Transport {
    pub(super) fn plain((reader, writer): (Reader, Writer)) -> Self {
        Self {
            reader,
            writer,
            uses_tls: false,
        }
    }

    #[cfg(feature = "tls")]
    fn encrypted(stream: impl AsyncRead + AsyncWrite + Send + 'static) -> Self {
        let (reader, writer) = tokio::io::split(stream);
        Self {
            reader: Box::new(reader),
            writer: Box::new(writer),
            uses_tls: true,
        }
    }
}

/// Performs the TLS handshake with the peer at `to` if TLS is configured.
pub(super) async fn connect(
    stream: Stream,
    to: &Address,
    config: &MailboxConfig,
) -> io::Result<Transport> {
    // Each replica has a certificate for its own host.
    let replica = stream.replica();
    let to = replica.as_ref().unwrap_or(to);
    let stream = stream.into_link()?;
    #[cfg(feature = "tls")]
    if let Some(tls) = &config.tls {
        let connected = tls.connect(stream, to).await;
        return connected
            .map(Transport::encrypted)
            .map_err(|error| explained(error, config));
    }
    let _ = (to, config);
    Ok(Transport::plain(stream.into_split()))
}

/// Performs the TLS handshake with the peer at `from` if this node has a certificate and the peer begins one.
///
/// The mailbox handshake then decides whether the peer may do without TLS, because it can tell the peer the reason.
pub(super) async fn accept(
    stream: Stream,
    from: IpAddr,
    members: &Members,
    config: &MailboxConfig,
) -> io::Result<Transport> {
    let stream = stream.into_link()?;
    #[cfg(feature = "tls")]
    if let Some(tls) = config.accepting_tls() {
        use tokio::io::AsyncReadExt;

        let (mut reader, writer) = stream.into_split();
        let first_byte = reader.read_u8().await?;
        let reader = AsyncReadExt::chain(io::Cursor::new([first_byte]), reader);

        // A mailbox handshake begins with a small length in four bytes, and no TLS record has the type 0.
        if first_byte == 0 {
            return Ok(Transport::plain((Box::new(reader), writer)));
        }

        let stream = Stream::new(tokio::io::join(reader, writer));
        let accepted = tls.accept(stream, from, members).await;
        return accepted
            .map(Transport::encrypted)
            .map_err(|error| explained(error, config));
    }
    let _ = (from, members, config);
    Ok(Transport::plain(stream.into_split()))
}

/// Returns `true` if `bytes` begin like an alert or a handshake record of TLS (RFC 8446, section 5.1).
pub(super) fn is_tls_record(bytes: &[u8]) -> bool {
    matches!(bytes, [21 | 22, 3, ..])
}

/// Returns a better description of `error` if it comes from TLS.
pub(super) fn explain(error: &io::Error, config: &MailboxConfig) -> Option<io::Error> {
    #[cfg(feature = "tls")]
    if let Some(tls) = config.accepting_tls() {
        return tls.explain(error);
    }
    let _ = (error, config);
    None
}

/// Returns the better description of `error`, or else `error` itself.
pub(super) fn explained(error: io::Error, config: &MailboxConfig) -> io::Error {
    explain(&error, config).unwrap_or(error)
}
