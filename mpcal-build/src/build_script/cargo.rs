//! The instructions that tell cargo when to run a build script again.
//!
//! The script must run again when a missing input file is created, but cargo has no instruction for that. If
//! `rerun-if-changed` names the missing file, cargo reruns the script on every build. The same happens if it names the
//! crate's directory, because that directory contains `target`.
//!
//! The workaround uses symbolic links. When cargo scans a directory, it follows links and skips those that dangle. For
//! each missing file, cargo is therefore told to watch a directory in `OUT_DIR` that holds only a link to that file.

use std::io;
use std::path::{self, Path, PathBuf};

use super::inputs::Inputs;

/// Tells cargo to run the build script again when an input changes, disappears or appears.
pub(super) fn depend_on(inputs: &Inputs) {
    inputs
        .present()
        .iter()
        .for_each(|path| rerun_if_changed(path));
    let Some(out_dir) = std::env::var_os("OUT_DIR").map(PathBuf::from) else {
        return;
    };
    for absent in inputs
        .absent()
        .iter()
        .filter_map(|path| path::absolute(path).ok())
    {
        // Without symbolic links, watch the file's directory instead, unless that directory contains `OUT_DIR`.
        let parent = || {
            absent
                .parent()
                .filter(|parent| parent.is_dir() && !out_dir.starts_with(parent))
        };
        if let Some(directory) = link_to(&absent, &out_dir)
            .ok()
            .or_else(|| parent().map(Path::to_owned))
        {
            rerun_if_changed(&directory);
        }
    }
}

/// Makes cargo show the compiler's `warnings` to the user, by printing each line as a `cargo::warning` directive.
pub(super) fn warn(warnings: &str) {
    warnings
        .lines()
        .for_each(|line| println!("cargo::warning={line}"));
}

fn rerun_if_changed(path: &Path) {
    println!("cargo::rerun-if-changed={}", path.display());
}

/// Lets cargo rerun the build script once the missing file `absent` is created. Returns a directory for cargo to watch.
///
/// The directory is created under `out_dir`, and holds only a symbolic link to `absent`. Cargo ignores the link while
/// it dangles, and sees a change once the file exists.
#[cfg(unix)]
fn link_to(absent: &Path, out_dir: &Path) -> io::Result<PathBuf> {
    use std::fs::{self, File};
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
    use std::time::{Duration, SystemTime};

    let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(absent);
    let directory = out_dir.join("mpcal-absent").join(format!("{hash:016x}"));
    fs::create_dir_all(&directory)?;
    // A fresh link is newer than the start of this run, so cargo even notices a file that is moved here with an old date.
    let link = directory.join("link");
    if link.is_symlink() {
        fs::remove_file(&link)?;
    }
    std::os::unix::fs::symlink(absent, link)?;
    // The directory itself must be older than the start of this run.
    File::open(&directory)?.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(1))?;
    Ok(directory)
}

#[cfg(not(unix))]
fn link_to(_absent: &Path, _out_dir: &Path) -> io::Result<PathBuf> {
    Err(io::ErrorKind::Unsupported.into())
}
