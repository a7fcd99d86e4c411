//! Tests of the simulated disk: each fault must produce every outcome that Linux allows, and no other.

use std::collections::BTreeSet;

use super::content::SECTOR;
use super::*;

#[test]
fn a_loss_of_power_preserves_only_synced_data() {
    let mut losses = 0;
    for seed in 0..20 {
        let files = SimulatedDisk::default();
        let path = Path::new("log");
        let mut file = files.open(path, Access::Create).unwrap();
        file.write_all(b"flushed").unwrap();
        file.sync().unwrap();
        files.sync_directory(Path::new("")).unwrap();
        file.write_all(b", and not").unwrap();
        files.lose_power(&mut Rng::with_seed(seed));
        let mut left = String::new();
        files
            .open(path, Access::Read)
            .unwrap()
            .read_to_string(&mut left)
            .unwrap();
        assert!(["flushed", "flushed, and not"].contains(&&*left), "{left}");
        losses += usize::from(left == "flushed");
    }
    assert!((1..20).contains(&losses), "{losses}");
}

#[test]
fn a_loss_of_power_tears_a_write_between_its_sectors() {
    let left = |seed| {
        let files = SimulatedDisk::default();
        let path = Path::new("log");
        let mut left = Vec::new();
        files
            .open(path, Access::Create)
            .unwrap()
            .write_all(&[1; 2 * SECTOR])
            .unwrap();
        files.sync_directory(Path::new("")).unwrap();
        files.lose_power(&mut Rng::with_seed(seed));
        files
            .open(path, Access::Read)
            .unwrap()
            .read_to_end(&mut left)
            .unwrap();
        left.into_iter().step_by(SECTOR).collect::<Vec<_>>()
    };
    let all: BTreeSet<_> = (0..40).map(left).collect();
    assert_eq!(all, [vec![], vec![0, 1], vec![1], vec![1, 1]].into());
}

fn create(files: &SimulatedDisk, path: &str, bytes: &[u8]) {
    let mut file = files.open(Path::new(path), Access::Create).unwrap();
    file.write_all(bytes).unwrap();
    file.sync().unwrap();
}

fn read(files: &SimulatedDisk, path: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    files
        .open(Path::new(path), Access::Read)
        .ok()?
        .read_to_end(&mut bytes)
        .unwrap();
    Some(bytes)
}

/// Returns the distinct states in which a power loss can leave a disk, sampled over 100 seeds. For each seed, `prepare`
/// writes to a new disk, the disk loses power, and `inspect` reads the resulting state.
fn outcomes<T: Ord>(
    prepare: impl Fn(&SimulatedDisk, u64),
    inspect: impl Fn(&SimulatedDisk) -> T,
) -> BTreeSet<T> {
    let outcome = |seed| {
        let files = SimulatedDisk::default();
        prepare(&files, seed);
        files.lose_power(&mut Rng::with_seed(seed));
        inspect(&files)
    };
    (0..100).map(outcome).collect()
}

#[test]
fn a_second_flush_does_not_write_what_a_failed_flush_dropped() {
    let prepare = |files: &SimulatedDisk, seed| {
        create(files, "other", &u64::to_le_bytes(seed));
        let mut file = files.open(Path::new("log"), Access::Create).unwrap();
        files.sync_directory(Path::new(".")).unwrap();
        file.write_all(b"ab").unwrap();
        files.fail_next_flush(true);
        file.sync().unwrap_err();
        files.unlock();
        file.sync().unwrap();
        assert_eq!(
            read(files, "log").unwrap(),
            b"ab",
            "the page cache still holds the data"
        );
    };
    assert_eq!(
        outcomes(prepare, |files| read(files, "log").unwrap()),
        [vec![0, 0], b"ab".to_vec()].into()
    );
}

#[test]
fn a_truncation_may_or_may_not_survive() {
    let prepare = |files: &SimulatedDisk, _| {
        create(files, "log", &[1; 2 * SECTOR]);
        files.sync_directory(Path::new(".")).unwrap();
        files
            .open(Path::new("log"), Access::Write)
            .unwrap()
            .set_length(SECTOR as u64)
            .unwrap();
    };
    assert_eq!(
        outcomes(prepare, |files| read(files, "log").unwrap().len()),
        [SECTOR, 2 * SECTOR].into()
    );
}

#[test]
fn a_new_directory_survives_only_if_all_its_ancestors_are_synced() {
    let survives = |synced: &[&str]| {
        let prepare = |files: &SimulatedDisk, _| {
            create(files, "a/b/log", b"x");
            synced
                .iter()
                .for_each(|directory| files.sync_directory(Path::new(directory)).unwrap());
        };
        outcomes(prepare, |files| read(files, "a/b/log").is_some())
    };
    assert_eq!(survives(&["a/b", "a", "."]), [true].into());
    for synced in [["a/b", "a"], ["a/b", "."], ["a", "."]] {
        assert_eq!(survives(&synced), [false, true].into(), "{synced:?}");
    }
}

#[test]
fn directory_operations_survive_in_any_order_and_a_rename_is_atomic() {
    let prepare = |files: &SimulatedDisk, _| {
        ["new", "old"]
            .iter()
            .for_each(|name| create(files, name, b"x"));
        files.sync_directory(Path::new(".")).unwrap();
        files.rename(Path::new("new"), Path::new("log")).unwrap();
        files.remove(Path::new("old")).unwrap();
    };
    let names = |files: &SimulatedDisk| {
        files
            .names(Path::new("."))
            .unwrap()
            .join(" ".as_ref())
            .into_string()
            .unwrap()
    };
    assert_eq!(
        outcomes(prepare, names),
        ["log", "log old", "new", "new old"]
            .map(String::from)
            .into()
    );
}
