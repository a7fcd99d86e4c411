//! Copies of directories, for tests that must leave the original unchanged.

use std::fs;
use std::path::Path;

/// Copies everything in the directory `from` into `to`, which it creates if necessary.
pub fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("the directory can be created");
    let entries = fs::read_dir(from).unwrap_or_else(|error| panic!("{}: {error}", from.display()));

    for entry in entries {
        let entry = entry.expect("the directory is readable");
        let copy = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_directory(&entry.path(), &copy);
        } else {
            fs::copy(entry.path(), copy).expect("the file can be copied");
        }
    }
}
