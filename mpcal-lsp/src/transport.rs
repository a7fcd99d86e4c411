//! The transport of LSP messages over byte streams: a `Content-Length` header, followed by a JSON body.
//!
//! The `lsp-server` crate does the framing. It allocates as much memory as a header asks for, and its errors do not
//! distinguish an invalid body, which can be skipped, from an invalid header, which cannot. This module therefore checks
//! the size of each message first, and tracks whether the crate has consumed the body.

use std::io::{self, BufRead, Read, Write};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, PoisonError};

use lsp_server::Message;

/// The maximum size of the header of a message.
const MAX_HEADER_BYTES: u64 = 4096;

/// The maximum size of the body of a message. A larger `Content-Length` is treated as an error instead of allocated.
const MAX_BODY_BYTES: u64 = 256 << 20;

/// A thread-safe callback that sends a message to the editor.
pub(crate) type Outgoing = Arc<dyn Fn(Message) + Send + Sync>;

/// Prints a line to standard error. Unlike `eprintln!`, this does not panic if the editor has closed the pipe.
pub(crate) fn log(line: std::fmt::Arguments<'_>) {
    let _ = writeln!(io::stderr(), "{line}");
}

/// Returns a callback that writes whole messages to `out`, from any thread.
///
/// Write errors are only logged: the reading thread detects that the editor has disconnected.
pub(crate) fn writer(out: impl Write + Send + 'static) -> Outgoing {
    let out = Mutex::new(out);
    Arc::new(move |message| {
        let mut out = out.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = message.write(&mut *out) {
            log(format_args!(
                "error: cannot send a message to the editor: {error}"
            ));
        }
    })
}

/// Reads messages on a background thread, so that a cancellation can arrive while its request is still queued.
///
/// The returned channel is closed at the end of the input or after a framing error.
pub(crate) fn read_in_background(mut input: impl BufRead + Send + 'static) -> Receiver<Message> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        loop {
            match read(&mut input) {
                Ok(Some(message)) => {
                    if sender.send(message).is_err() {
                        return;
                    }
                }
                Ok(None) => return,
                Err(error) => {
                    return log(format_args!(
                        "error: cannot read a message from the editor: {error}"
                    ));
                }
            }
        }
    });
    receiver
}

/// Returns the next valid message, or `None` at the end of the input. Messages with an invalid body are skipped.
fn read(input: &mut impl BufRead) -> io::Result<Option<Message>> {
    while let Some(length) = read_header(input)? {
        let header = format!("Content-Length: {length}\r\n\r\n");
        let mut body = input.take(length);
        match Message::read(&mut header.as_bytes().chain(&mut body)) {
            // The whole body was consumed, so the next message starts here. The error quotes the body, so shorten it.
            Err(error) if body.limit() == 0 => {
                log(format_args!(
                    "error: ignoring an invalid message from the editor: {:.200}",
                    error.to_string()
                ));
            }
            result => return result,
        }
    }
    Ok(None)
}

/// Reads a header and enforces the size limits. Returns the length of the body, or `None` at the end of the input.
///
/// Unlike `lsp-server`, this accepts lines that end in LF alone, and any spacing around a value.
fn read_header(input: &mut impl BufRead) -> io::Result<Option<u64>> {
    let mut input = input.take(MAX_HEADER_BYTES);
    let mut length = None;
    loop {
        let mut line = String::new();
        if input.read_line(&mut line)? == 0 && input.limit() > 0 {
            return Ok(None);
        }
        match line.split_once(':') {
            Some((name, value)) if name.eq_ignore_ascii_case("Content-Length") => {
                length = value.trim().parse().ok()
            }
            Some(_) => {}
            None if line.trim().is_empty() && line.ends_with('\n') => break,
            None => {
                return Err(io::Error::other(format!(
                    "expected a header of at most {MAX_HEADER_BYTES} bytes, found {line:?}"
                )));
            }
        }
    }
    let length = length.filter(|length| *length <= MAX_BODY_BYTES);
    length.map(Some).ok_or_else(|| {
        io::Error::other(format!(
            "expected a `Content-Length` of at most {MAX_BODY_BYTES}"
        ))
    })
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use lsp_server::Message;

    use super::read_in_background;

    const VALID: &str = "Content-Length: 14\r\n\r\n{\"method\":\"a\"}";

    #[track_caller]
    fn check(input: &str, expected: &[&str]) {
        let messages = read_in_background(Cursor::new(input.to_owned()));
        let method = |m: Message| {
            if let Message::Notification(n) = m {
                n.method
            } else {
                "?".to_owned()
            }
        };
        assert_eq!(messages.iter().map(method).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn an_invalid_body_is_skipped() {
        check(
            "Content-Length: 3\r\n\r\n{x}Content-Type: x\r\ncontent-length: 14\r\n\r\n{\"method\":\"a\"}",
            &["a"],
        );
        check(
            &format!("{VALID}Content-Length: 0\r\n\r\n{VALID}"),
            &["a", "a"],
        );
    }

    #[test]
    fn headers_may_have_any_spacing_and_line_ending() {
        check(
            "Content-Length:14\n\n{\"method\":\"a\"}Content-Length:  14 \r\n\r\n{\"method\":\"b\"}",
            &["a", "b"],
        );
    }

    #[test]
    fn a_framing_error_ends_the_session() {
        check("Content-Length: 20\r\n\r\n{}", &[]);
        check(&format!("hello\n{VALID}"), &[]);
        check(&format!("hello\r\n{VALID}"), &[]);
        check(&format!("\r\n{VALID}"), &[]);
    }

    #[test]
    fn an_oversized_message_ends_the_session() {
        check("Content-Length: 99999999999999999\r\n\r\n{}", &[]);
        check(
            "Content-Length: 2\r\nContent-Length: 99999999999999999\r\n\r\n{}",
            &[],
        );
        check(&format!("Padding: {}\r\n{VALID}", "x".repeat(5000)), &[]);
    }
}
