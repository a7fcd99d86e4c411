//! The state dump: a text file of all distinct states, in the format of `tlc2.TLC -dump`.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use crate::model::system::Component;
use crate::search::Error;

/// A writer that saves every explored state to a text file, in the format of TLC's `-dump` option.
pub(crate) struct Dump {
    file: PathBuf,
    /// The open file, or the first write error. After an error the search continues without dumping, and `finish`
    /// returns the error.
    out: io::Result<BufWriter<File>>,
    count: u64,
}

impl Dump {
    pub(crate) fn create(file: &Path) -> Result<Self, Error> {
        let out = File::create(file).map_err(|error| Error::Dump {
            file: file.to_owned(),
            error,
        })?;
        Ok(Self {
            file: file.to_owned(),
            out: Ok(BufWriter::new(out)),
            count: 0,
        })
    }

    pub(crate) fn push(&mut self, state: &[Component]) {
        let Ok(out) = &mut self.out else { return };
        if let Err(cause) = Component::check_exportable(state) {
            self.out = Err(io::Error::other(cause));
            return;
        }

        self.count += 1;
        let variables: String = state
            .iter()
            .map(|variable| format!("/\\ {variable}\n"))
            .collect();
        if let Err(error) = writeln!(out, "State {}:\n{variables}", self.count) {
            self.out = Err(error);
        }
    }

    pub(crate) fn finish(self) -> Result<(), Error> {
        self.out
            .and_then(|mut out| out.flush())
            .map_err(|error| Error::Dump {
                file: self.file,
                error,
            })
    }
}
