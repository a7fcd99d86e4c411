//! A file that keeps the evidence against a data directory across restarts.
//!
//! The peer that supplied the evidence may be down at the next start, so the server cannot rely on hearing it again. The
//! first line names the data that the evidence is about, and the rest is text for the operator. A recovery or a deletion
//! gives the directory a new disk identity, which ends the file's effect without a second write.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use mpcal_runtime::host::{self, Access};

/// The data in a directory: the identity of its disk, and the last index of its log.
#[derive(Clone, Copy)]
pub struct Subject {
    pub disk: i64,
    pub last: i64,
}

impl Subject {
    /// Returns the subject that covers every state of `disk`.
    #[must_use]
    pub fn any_state_of(disk: i64) -> Self {
        let last = i64::MAX;
        Self { disk, last }
    }
}

/// The location of one piece of evidence. Its methods block on the disk.
#[derive(Clone)]
pub struct EvidenceFile(PathBuf);

impl EvidenceFile {
    /// Refers to the file `name` in the data directory.
    #[must_use]
    pub fn new(directory: &Path, name: &str) -> Self {
        Self(directory.join(name))
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Stores `text` atomically and durably. A failure is only logged, because the caller refuses to go on anyway.
    pub fn record(&self, subject: Subject, text: &str) {
        if let Err(error) = self.write(subject, text) {
            let path = self.0.display();
            tracing::error!("cannot write {path}, so a restart forgets this finding: {error}");
        }
    }

    fn write(&self, subject: Subject, text: &str) -> io::Result<()> {
        let disk = host::disk();
        let draft = self.0.with_extension("new");
        let contents = format!("{} {}\n{text}\n", subject.disk, subject.last);

        let mut file = disk.open(&draft, Access::Create)?;
        file.write_all(contents.as_bytes())?;
        file.sync()?;

        disk.rename(&draft, &self.0)?;
        disk.sync_directory(self.0.parent().expect("the data directory contains it"))
    }

    /// Returns the text that was recorded against `current`, or against a later state of the same disk. A log that has
    /// become longer is no longer the old copy that was refused.
    ///
    /// # Errors
    /// Fails if the file exists, but cannot be read or is damaged.
    pub fn load(&self, current: Subject) -> io::Result<Option<String>> {
        let disk = host::disk();
        if !disk.exists(&self.0)? {
            return Ok(None);
        }

        let mut contents = String::new();
        disk.open(&self.0, Access::Read)?
            .read_to_string(&mut contents)?;
        let (subject, text) = parse(&contents)
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the file is damaged"))?;

        let applies = subject.disk == current.disk && current.last <= subject.last;
        Ok(applies.then(|| text.trim_end().to_owned()))
    }
}

fn parse(contents: &str) -> Option<(Subject, &str)> {
    let (header, text) = contents.split_once('\n')?;
    let (disk, last) = header.split_once(' ')?;
    let subject = Subject {
        disk: disk.parse().ok()?,
        last: last.parse().ok()?,
    };
    Some((subject, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evidence_applies_only_to_the_data_that_was_refused() {
        let directory = tempfile::tempdir().unwrap();
        let file = EvidenceFile::new(directory.path(), "halted");
        let load = |disk, last| file.load(Subject { disk, last }).unwrap();
        assert_eq!(load(7, 10), None);

        file.record(Subject { disk: 7, last: 10 }, "an old copy");
        assert_eq!(load(7, 10).as_deref(), Some("an old copy"));
        assert_eq!(load(7, 11), None);
        assert_eq!(load(8, 10), None);

        std::fs::write(file.path(), "7").unwrap();
        assert!(file.load(Subject::any_state_of(7)).is_err());
    }
}
