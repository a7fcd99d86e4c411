//! The file of `-dump dot,snapshot`: a complete DOT graph of the states so far, which is replaced during the search.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use mpcal_check::{Phase, Progress, Specification};

use super::dump::{self, Extent, GRAPH_HEADER};
use super::flags::{DotStyle, Flags};
use crate::destinations;

/// The smallest ratio of the time between two snapshots to the time that the first of them took.
const PAUSE_FACTOR: u32 = 4;

/// The writer of the snapshots of one search.
pub(super) struct Snapshots {
    path: PathBuf,
    style: DotStyle,
    due: Mutex<Instant>,
}

impl Snapshots {
    /// Returns `None` unless the flags ask for snapshots.
    pub(super) fn new(flags: &Flags) -> Option<Self> {
        let (_, style) = flags.dot.as_ref()?;
        Some(Self {
            path: flags.snapshot()?,
            style: *style,
            due: Mutex::new(Instant::now()),
        })
    }

    /// Writes a snapshot if one is due. A failure is reported when the command ends.
    pub(super) fn update(&self, system: &Specification, progress: &Progress) {
        let mut due = self.due.lock().unwrap_or_else(PoisonError::into_inner);
        let start = Instant::now();
        if progress.phase != Phase::States || start < *due || !self.is_replaceable() {
            return;
        }

        let expanded_count = progress.distinct.saturating_sub(progress.left);
        let written = self.replace(
            system,
            Extent {
                state_count: progress.distinct,
                expanded_count,
            },
        );
        destinations::record(&self.path.display().to_string(), written);

        *due = Instant::now() + PAUSE_FACTOR * start.elapsed();
    }

    /// Returns `true` if the file is missing or an earlier graph. The search may yet read any other file.
    fn is_replaceable(&self) -> bool {
        let Ok(metadata) = self.path.symlink_metadata() else {
            return true;
        };

        let mut start = [0; GRAPH_HEADER.len()];
        metadata.is_file()
            && !metadata.permissions().readonly()
            && File::open(&self.path)
                .and_then(|mut file| file.read_exact(&mut start))
                .is_ok()
            && start == GRAPH_HEADER.as_bytes()
    }

    /// Replaces the file, atomically where possible, so that a viewer never reads half a graph.
    fn replace(&self, system: &Specification, extent: Extent) -> io::Result<()> {
        destinations::check(&self.path)?;

        let output = self
            .path
            .canonicalize()
            .unwrap_or_else(|_| self.path.clone());
        let temporary = output.with_added_extension(format!("{}.partial", std::process::id()));
        let written = dump::graph(system, extent, &temporary, self.style).map_err(io::Error::other);
        written
            .and_then(|()| destinations::move_over(&temporary, &output))
            .inspect_err(|_| _ = fs::remove_file(&temporary))
    }
}
