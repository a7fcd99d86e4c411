//! The opening of a configured write-ahead log, whose watermark reports lost records without refusing the log.
//!
//! Up to 0.1.3 such a log had no watermark, so scripts that reset or restore it leave that file behind.

use std::io;
use std::path::{Path, PathBuf};

use crate::host;
use crate::wal::{Wal, WalConfig};

/// Opens the log at `path`. If only its watermark stands in the way, warns and replaces the watermark.
pub(super) fn open(path: &Path, config: &WalConfig) -> io::Result<Wal> {
    let disk = host::disk();
    let [watermark, rejected] = [".flushed", ".flushed.rejected"].map(|suffix| {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        PathBuf::from(name)
    });

    let refusal = match Wal::open_with_watermark(path, config) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData && disk.exists(&watermark)? => {
            error
        }
        opened => return opened,
    };

    // After the rename, a crash would leave no evidence of the loss.
    host::log_warning(&format!(
        "{refusal}; the node tries to start without the lost records: unless you have reset or restored the log, stop \
         the node and restore a backup; `Wal::open_with_watermark` refuses such a log"
    ));
    disk.rename(&watermark, &rejected)?;

    match Wal::open_with_watermark(path, config) {
        Ok(wal) => disk.remove(&rejected).map(|()| wal),
        Err(error) => {
            // The log has another fault, and its repair must still be checked against the watermark.
            if let Err(failure) = disk.rename(&rejected, &watermark) {
                host::log_warning(&format!(
                    "cannot rename {} back: {failure}",
                    rejected.display()
                ));
            }
            Err(error)
        }
    }
}
