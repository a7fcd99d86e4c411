//! The files that the running command writes. None may be an input, and no failed write may end in a success.
//!
//! A specification can name a data file at any time, so the inputs are not known in advance. Readers and writers
//! therefore both register their paths here, and whichever comes second is refused. Files are compared by identity, so
//! links and other spellings of a path make no difference.

use std::collections::BTreeSet;
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use same_file::{Handle, is_same_file};

const REPLACES_INPUT: &str =
    "an output must not replace an input of the command; name another file";

struct Registry {
    inputs: BTreeSet<PathBuf>,
    outputs: Vec<PathBuf>,
    /// The outputs that have turned out to be inputs.
    refused: Vec<PathBuf>,
    /// The temporary files of [`stage`], each with its output.
    staged: Vec<(PathBuf, PathBuf)>,
    /// The first failure that could not end the command when it occurred.
    failure: Option<String>,
}

static REGISTRY: Mutex<Registry> = Mutex::new(Registry {
    inputs: BTreeSet::new(),
    outputs: Vec::new(),
    refused: Vec::new(),
    staged: Vec::new(),
    failure: None,
});

fn registry() -> MutexGuard<'static, Registry> {
    REGISTRY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns `true` if `path` has the extension of a module, a configuration or a step log.
pub(crate) fn is_source(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension == "tla" || extension == "cfg" || extension == "steps")
}

/// Returns `true` if both paths name one regular file. Devices and pipes have no content to lose.
fn is_same(one: &Path, other: &Path) -> bool {
    one.is_file() && other.is_file() && is_same_file(one, other).unwrap_or(false)
}

/// Registers a file that is about to be read. Fails if it is an output.
pub(crate) fn add_input(path: &Path) -> io::Result<()> {
    let mut registry = registry();
    if registry.inputs.contains(path) {
        return Ok(());
    }

    let Some(output) = registry
        .outputs
        .iter()
        .find(|output| is_same(output, path))
        .cloned()
    else {
        registry.inputs.insert(path.to_owned());
        return Ok(());
    };
    registry
        .failure
        .get_or_insert_with(|| format!("{}: {REPLACES_INPUT}", output.display()));
    registry.refused.push(output);
    Err(io::Error::other(REPLACES_INPUT))
}

/// Registers the file of an output flag. Fails if it is an input or the file of another flag.
pub(crate) fn add_output(path: &Path) -> io::Result<()> {
    // In `--dump *.tla`, the first model takes the place of the output, and is never read.
    if is_source(path) && path.exists() {
        return Err(io::Error::other(
            "an output must not replace a model or a step log; name another file",
        ));
    }
    check(path)?;

    let absolute = |path: &Path| std::path::absolute(path).ok();
    let is_shared = |other: &PathBuf| {
        is_same(path, other) || (!path.exists() && absolute(path) == absolute(other))
    };
    let mut registry = registry();
    if registry.outputs.iter().any(is_shared) {
        return Err(io::Error::other(
            "two flags name this file; give each a file of its own",
        ));
    }
    registry.outputs.push(path.to_owned());
    Ok(())
}

/// Fails if `path` is one of the inputs so far, including standard input.
pub(crate) fn check(path: &Path) -> io::Result<()> {
    let registry = registry();
    let is_read = registry
        .inputs
        .iter()
        .chain(&registry.refused)
        .any(|input| is_same(input, path));
    let is_redirected = || {
        Handle::from_path(path).is_ok_and(|file| Handle::stdin().is_ok_and(|input| input == file))
    };

    match is_read || (path.is_file() && is_redirected()) {
        true => Err(io::Error::other(REPLACES_INPUT)),
        false => Ok(()),
    }
}

/// Writes an output file, unless it is an input.
pub(crate) fn write(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    check(path)?;
    fs::write(path, content)
}

/// Returns the path at which to write `output` during a search. If `output` has content, which the search may yet read,
/// that is a temporary file, and [`finish`] moves it.
pub(crate) fn stage(output: &Path) -> PathBuf {
    let has_content = |path: &PathBuf| {
        path.metadata()
            .is_ok_and(|file| file.is_file() && file.len() > 0)
    };
    let is_printed = |path: &PathBuf| Handle::from_path(path).ok() == Handle::stdout().ok();
    let Some(target) = output
        .canonicalize()
        .ok()
        .filter(|path| has_content(path) && !is_printed(path))
    else {
        return output.to_owned();
    };

    let temporary = target.with_added_extension(format!("{}.partial", std::process::id()));
    registry().staged.push((temporary.clone(), target));
    temporary
}

/// Remembers the failure of a write that cannot end the command at once. A closed pipe, as after `| head`, is none.
pub(crate) fn record(destination: &str, written: io::Result<()>) {
    if let Some(error) = written
        .err()
        .filter(|error| error.kind() != io::ErrorKind::BrokenPipe)
    {
        registry()
            .failure
            .get_or_insert_with(|| format!("cannot write {destination}: {error}"));
    }
}

/// Moves the staged files to their places. Returns the message of the first failure since the last call.
pub(crate) fn finish() -> Result<(), String> {
    let staged = std::mem::take(&mut registry().staged);
    for (temporary, output) in staged.iter().filter(|(temporary, _)| temporary.exists()) {
        let moved = replace(temporary, output).inspect_err(|_| _ = fs::remove_file(temporary));
        record(&output.display().to_string(), moved);
    }
    registry().failure.take().map_or(Ok(()), Err)
}

fn replace(temporary: &Path, output: &Path) -> io::Result<()> {
    check(output)?;

    // Renaming alone would also replace a write-protected file.
    fs::OpenOptions::new().write(true).open(output)?;
    move_over(temporary, output)
}

/// Gives `output` the content of the file `temporary` in the same directory, which then no longer exists.
///
/// An existing `output` keeps its owner, group, permissions and hard links. The replacement is atomic if a new file can
/// have all of these, and otherwise overwrites the file in place. `output` must not be a symbolic link.
pub(crate) fn move_over(temporary: &Path, output: &Path) -> io::Result<()> {
    let old = match fs::metadata(output) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return fs::rename(temporary, output);
        }
        old => old?,
    };

    // A change of the owner clears some permissions, so it comes first.
    let mut content = fs::File::open(temporary)?;
    if adopt_identity(&content, &old) {
        fs::set_permissions(temporary, old.permissions())?;
        match fs::rename(temporary, output) {
            // The file is a mount point, as when a container receives it alone.
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {}
            renamed => return renamed,
        }
    }

    let mut bytes = Vec::new();
    content.read_to_end(&mut bytes)?;
    let mut file = fs::OpenOptions::new().write(true).open(output)?;
    reserve(&mut file, &bytes)?;

    if let Err(error) = overwrite(&mut file, &bytes) {
        // The caller deletes `temporary`, which is now the only complete copy.
        let kept = temporary.with_added_extension("kept");
        fs::rename(temporary, &kept)?;
        let message = format!("{error}; the new content is in {}", kept.display());
        return Err(io::Error::new(error.kind(), message));
    }
    fs::remove_file(temporary)
}

/// Extends `file` to the length of `bytes`, so that a full disk is noticed while the old content is intact.
fn reserve(file: &mut fs::File, bytes: &[u8]) -> io::Result<()> {
    let old_length = file.seek(io::SeekFrom::End(0))?;
    let extension = bytes.get(old_length as usize..).unwrap_or_default();
    let extended = file.write_all(extension).and_then(|()| file.sync_all());
    extended.inspect_err(|_| _ = file.set_len(old_length))
}

fn overwrite(file: &mut fs::File, bytes: &[u8]) -> io::Result<()> {
    file.rewind()?;
    file.write_all(bytes)?;
    file.set_len(bytes.len() as u64)?;
    file.sync_all()
}

/// Gives `new` the owner and group of `old`. Returns `false` if that is not permitted, or if `old` has other names.
#[cfg(unix)]
fn adopt_identity(new: &fs::File, old: &fs::Metadata) -> bool {
    use std::os::unix::fs::{MetadataExt, fchown};

    let is_alike = |new: fs::Metadata| (new.uid(), new.gid()) == (old.uid(), old.gid());
    old.nlink() <= 1
        && (new.metadata().is_ok_and(is_alike)
            || fchown(new, Some(old.uid()), Some(old.gid())).is_ok())
}

#[cfg(not(unix))]
fn adopt_identity(_new: &fs::File, _old: &fs::Metadata) -> bool {
    true
}
