//! Conversions between paths and the `file:` URIs by which editors identify documents (RFC 8089).
//!
//! The `fluent-uri` crate parses, validates and percent-encodes. This module adds the rules of the `file` scheme.

use std::path::{Path, PathBuf};

use fluent_uri::pct_enc::{EString, Encoder, encoder};
use gen_lsp_types::Uri;

/// Returns the path of a `file:` URI, or `None` if the URI is malformed, has another scheme or names a remote host.
pub(crate) fn to_path(uri: &Uri) -> Option<PathBuf> {
    // The parser is strict, so first encode any character that the editor left unescaped, such as a space or `[`.
    let escaped = percent_encode::<encoder::Path>(&uri.0, "%");
    let uri = fluent_uri::Uri::parse(escaped.as_str()).ok()?;
    // The authority is optional, and clients written in Java omit it.
    let host = uri.authority().map_or("", |authority| authority.as_str());
    let is_local = host.is_empty() || host.eq_ignore_ascii_case("localhost");
    if !uri.scheme().as_str().eq_ignore_ascii_case("file") || !is_local || !uri.path().is_absolute()
    {
        return None;
    }
    let path = uri.path().decode().to_string().ok()?;
    // The Windows path `c:/models` appears in a URI as `/c:/models`.
    let has_drive =
        matches!(path.as_bytes(), [b'/', letter, b':', b'/', ..] if letter.is_ascii_alphabetic());
    Some(PathBuf::from(if has_drive {
        &path[1..]
    } else {
        &path[..]
    }))
}

/// Returns the `file:` URI of an absolute path.
pub(crate) fn from_path(path: &Path) -> Uri {
    let path = path.to_string_lossy().replace('\\', "/");
    let path = percent_encode::<encoder::Data>(path.strip_prefix('/').unwrap_or(&path), "/");
    Uri(format!("file:///{path}"))
}

/// Percent-encodes `text` for use in a URI. The encoder `E` determines which characters need escaping. Occurrences of
/// `delimiter`, such as the `/` in a path, are left unescaped.
fn percent_encode<E: Encoder>(text: &str, delimiter: &str) -> String {
    let encode = |part| {
        let mut encoded = EString::<E>::new();
        encoded.encode_str::<E>(part);
        encoded.into_string()
    };
    text.split(delimiter)
        .map(encode)
        .collect::<Vec<_>>()
        .join(delimiter)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_round_trip() {
        for path in ["/models/lock.tla", "/with space/ä%.tla", "c:/lock.tla"] {
            assert_eq!(
                to_path(&from_path(Path::new(path))),
                Some(PathBuf::from(path))
            );
        }
        assert_eq!(
            to_path(&Uri("file:///c%3A/lock.tla".into())),
            Some(PathBuf::from("c:/lock.tla"))
        );
    }

    #[test]
    fn the_authority_is_optional() {
        for uri in [
            "file:/a%20b/m.tla",
            "file:///a%20b/m.tla",
            "file://localhost/a%20b/m.tla",
            "FILE:/a%20b/m.tla",
        ] {
            assert_eq!(
                to_path(&Uri(uri.into())),
                Some(PathBuf::from("/a b/m.tla")),
                "{uri}"
            );
        }
    }

    #[test]
    fn unescaped_characters_are_accepted() {
        assert_eq!(
            to_path(&Uri("file:///[a] ä#?/m.tla".into())),
            Some(PathBuf::from("/[a] ä#?/m.tla"))
        );
    }

    #[test]
    fn only_valid_local_file_uris_have_a_path() {
        for uri in [
            "untitled:1",
            "file:///a%",
            "file:///%zz",
            "file:///%ff",
            "",
            "file://host/a",
            "file:a",
        ] {
            assert_eq!(to_path(&Uri(uri.into())), None, "{uri}");
        }
    }
}
