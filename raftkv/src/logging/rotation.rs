//! The rotation of log files, as `--log-rotation-config-json` describes it.

use std::fs;
use std::io::{self, Write};
use std::path::Path;

use anyhow::{Context, Result};
use file_rotate::compression::Compression;
use file_rotate::suffix::{AppendTimestamp, FileLimit, SuffixScheme, TimestampSuffix};
use file_rotate::{ContentLimit, FileRotate};
use raftkv::config::Options;
use serde::Deserialize;

const DEFAULT_MEGABYTES: usize = 100;

/// The limits on a log file and its predecessors. A limit of 0 selects the default.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Rotation {
    #[serde(rename = "maxsize")]
    megabytes: usize,
    #[serde(rename = "maxage")]
    days: u16,
    #[serde(rename = "maxbackups")]
    file_count: usize,
    compress: bool,
}

impl Rotation {
    /// Returns `None` unless rotation is enabled.
    pub(super) fn from_options(options: &Options) -> Result<Option<Self>> {
        if !options.is_on("enable-log-rotation")? {
            return Ok(None);
        }

        // Go matches the keys in any case.
        let text = options.text("log-rotation-config-json").unwrap_or("{}");
        let parsed = serde_json::from_str(&text.to_ascii_lowercase());
        parsed
            .map(Some)
            .with_context(|| format!("invalid value `{text}` for --log-rotation-config-json"))
    }

    /// Opens the existing file at `path`.
    pub(super) fn open(&self, path: &str) -> io::Result<impl Write + use<>> {
        // `FileRotate` panics if it cannot list the directory.
        let path = fs::canonicalize(path)?;
        path.parent().map(fs::read_dir).transpose()?;

        let megabytes = if self.megabytes == 0 {
            DEFAULT_MEGABYTES
        } else {
            self.megabytes
        };
        let age = match self.days {
            0 => FileLimit::Unlimited,
            days => FileLimit::Age(chrono::Duration::days(days.into())),
        };

        let suffixes = Suffixes {
            by_age: AppendTimestamp::default(age),
            file_count: self.file_count,
        };
        let size = ContentLimit::BytesSurpassed(megabytes.saturating_mul(1 << 20));
        let compression = if self.compress {
            Compression::OnRotate(0)
        } else {
            Compression::None
        };
        Ok(FileRotate::new(path, suffixes, size, compression, None))
    }
}

/// Timestamps as suffixes, with limits on both the age and the number of files.
struct Suffixes {
    by_age: AppendTimestamp,
    file_count: usize,
}

impl SuffixScheme for Suffixes {
    type Repr = TimestampSuffix;

    fn rotate_file(
        &mut self,
        path: &Path,
        newest: Option<&Self::Repr>,
        suffix: &Option<Self::Repr>,
    ) -> io::Result<Self::Repr> {
        self.by_age.rotate_file(path, newest, suffix)
    }

    fn parse(&self, suffix: &str) -> Option<Self::Repr> {
        self.by_age.parse(suffix)
    }

    fn too_old(&self, suffix: &Self::Repr, position: usize) -> bool {
        (self.file_count > 0 && position >= self.file_count)
            || self.by_age.too_old(suffix, position)
    }
}
