//! The page: a run document together with the viewer's script and style sheet, in one file.
//!
//! The document is the only part that contains text from the model, apart from the title. It is embedded as JSON in which
//! no character can start markup. The content security policy allows only the viewer's own script and style, by hash.

use std::sync::LazyLock;

use base64::Engine;
use sha2::{Digest, Sha256};

use crate::document::Document;

/// A text that is embedded in the page, with its hash for the content security policy.
struct Asset {
    text: String,
    hash: String,
}

impl Asset {
    fn new(text: &str) -> Self {
        // A browser normalizes line endings before it computes the hash, and a checkout may have changed them.
        let text = text.replace("\r\n", "\n");
        Self {
            hash: base64::engine::general_purpose::STANDARD.encode(Sha256::digest(text.as_bytes())),
            text,
        }
    }
}

static SCRIPT: LazyLock<Asset> = LazyLock::new(|| Asset::new(include_str!("../assets/viewer.js")));
static STYLE: LazyLock<Asset> = LazyLock::new(|| Asset::new(include_str!("../assets/viewer.css")));

/// Returns the page's content security policy. Only a live page may make requests, and only to its own server.
fn content_security_policy(is_live: bool) -> String {
    format!(
        "default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; img-src data: blob:; base-uri 'none'; \
         form-action 'none'{}",
        SCRIPT.hash,
        STYLE.hash,
        if is_live { "; connect-src 'self'" } else { "" }
    )
}

impl Document {
    /// Returns the self-contained page that shows this document.
    #[must_use]
    pub fn html(&self) -> String {
        let title = self
            .title
            .replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;");
        // These characters occur only inside JSON strings, where an escape sequence means the same.
        let json = self
            .json()
            .replace('<', "\\u003c")
            .replace('>', "\\u003e")
            .replace('&', "\\u0026");
        format!(
            "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"{}\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <title>{title}</title>\n<style>{}</style></head>\n\
             <body><div id=\"app\"></div><noscript>This page needs JavaScript to show the run.</noscript>\n\
             <script type=\"application/json\" id=\"run\">{json}</script>\n<script>{}</script></body></html>\n",
            content_security_policy(self.live.is_some()),
            STYLE.text,
            SCRIPT.text
        )
    }
}
