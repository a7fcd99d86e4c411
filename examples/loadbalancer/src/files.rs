//! A custom read-only resource: a server's files, split into parts.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use anyhow::{Context, Result};
use mpcal_runtime::value::{Bytes, Function, Seq, Str};
use mpcal_runtime::{Error, MappingMacro, Section, StepResult};

use crate::model::{File, NO_VERSION, Parts};

/// The size in bytes of the parts into which a file is split for download.
const PART_SIZE: usize = 16 * 1024;

/// A server's files, by name. They do not change while the server runs.
pub struct Files(Function<Str, File>);

impl FromIterator<(Str, File)> for Files {
    fn from_iter<I: IntoIterator<Item = (Str, File)>>(files: I) -> Self {
        Self(files.into_iter().collect())
    }
}

impl MappingMacro for Files {
    type Index = Str;
    type Read = File;
    type Write = File;

    fn read(&mut self, _: &mut Section, name: &Str) -> StepResult<File> {
        Ok(self.0.get(name).cloned().unwrap_or_else(|| File {
            version: NO_VERSION,
            parts: Seq::new(),
        }))
    }

    fn write(&mut self, _: &mut Section, _: &Str, _: File) -> StepResult<()> {
        Err(
            Error::Resource("cannot write a file: a server's files are read-only".to_owned())
                .into(),
        )
    }
}

/// Splits `content` into parts, and uses its hash as the version.
pub fn split(content: &[u8]) -> File {
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    let parts = content
        .chunks(PART_SIZE)
        .map(|part| Parts::new(Bytes::copy_from_slice(part)))
        .collect();
    File {
        version: Str::from(format!("{:016x}", hasher.finish())),
        parts,
    }
}

/// Concatenates `parts`.
pub fn join(parts: &Seq<Parts>) -> Vec<u8> {
    parts
        .iter()
        .map(|part| &part[..])
        .collect::<Vec<_>>()
        .concat()
}

/// Loads the regular files in `directory`.
pub fn read(directory: &Path) -> Result<Files> {
    let mut files = Vec::new();
    for entry in
        fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?
    {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            files.push((
                Str::from(entry.file_name().to_string_lossy().into_owned()),
                split(&fs::read(entry.path())?),
            ));
        }
    }
    Ok(files.into_iter().collect())
}
