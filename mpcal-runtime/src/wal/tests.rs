//! Tests of delta encoding, and of crash safety at each step of a compaction.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicI64, AtomicUsize};

use futures_executor::block_on;

use super::record::FileHeader;
use super::*;
use crate::MappingMacro;
use crate::conformance::commit;
use crate::resource::{Durable, DurableLog};
use crate::txn::cell::CellHeader;
use crate::value::{Data, Function, Seq, Set, Str};

/// Edits a value at random with `change`, logs each new version as a delta, and checks that replaying the deltas
/// reproduces the value.
///
/// Returns the size in bytes of the largest delta. Some edits start from an outdated version of the value; their deltas
/// are checked but not measured.
fn check_deltas<T: Data>(initial: T, mut change: impl FnMut(&mut fastrand::Rng, &mut T)) -> usize {
    let mut numbers = fastrand::Rng::with_seed(11);
    let mut largest = 0;
    let name: Arc<str> = "value".into();
    for _ in 0..50 {
        let mut logged = initial.clone();
        let mut content = ResourceContent::of(&initial);
        logged.mark();
        let mut older = logged.clone();
        for _ in 0..20 {
            let is_older = numbers.i64(0..9) == 0;
            let mut value = if is_older {
                older.clone()
            } else {
                logged.clone()
            };
            (0..numbers.i64(0..4)).for_each(|_| change(&mut numbers, &mut value));
            let entry = Entry::change(&name, &value, Some(&logged));
            if !is_older {
                largest = largest.max(entry.change.len());
            }
            content.add(&entry.change).expect("the delta has a base");
            assert_eq!(content.clone().take(initial.clone()), Some(value.clone()));
            older = std::mem::replace(&mut logged, value);
            logged.mark();
        }
    }
    largest
}

#[test]
fn deltas_of_a_function_reproduce_it() {
    let change = |numbers: &mut fastrand::Rng, f: &mut Function<i64, i64>| match numbers.i64(0..8) {
        0 => f.insert(numbers.i64(0..900) - 300, 1),
        1 => {
            *f = f
                .clone()
                .merge([(numbers.i64(0..300), -1)].into_iter().collect())
        }
        2 => {
            *f = f
                .iter()
                .filter(|(_, n)| **n % 97 != 5)
                .map(|(k, n)| (k, *n))
                .collect()
        }
        _ => *f.get_mut(&numbers.i64(0..7)).unwrap_or(&mut 0) = numbers.i64(0..1000),
    };
    check_deltas((0..300).map(|n| (n, n)).collect(), change);
    // If no key is removed, the delta covers only the changed entries.
    let change = |numbers: &mut fastrand::Rng, f: &mut Function<Str, i64>| {
        f.insert(
            Str::from(numbers.i64(0..900).to_string()),
            numbers.i64(0..1000),
        );
    };
    let largest = check_deltas(
        (0..300).map(|n| (Str::from(n.to_string()), n)).collect(),
        change,
    );
    assert!(largest < 120, "{largest} bytes");
}

#[test]
fn deltas_of_a_set_reproduce_it() {
    let change = |numbers: &mut fastrand::Rng, set: &mut Set<i64>| match numbers.i64(0..5) {
        0 => set.insert(numbers.i64(0..900) - 300),
        1 => set.remove(&numbers.i64(0..300)),
        2 => *set = set.union(&[numbers.i64(0..999)].into_iter().collect()),
        3 => {
            *set = [numbers.i64(0..1000)]
                .into_iter()
                .collect::<Set<i64>>()
                .union(set)
        }
        _ => *set = set.difference(&[numbers.i64(0..300), 1000].into_iter().collect()),
    };
    let largest = check_deltas((0..300).collect(), change);
    assert!(largest < 120, "{largest} bytes");
    check_deltas((0..60).collect(), |numbers, set: &mut Set<i64>| {
        set.remove(&numbers.i64(0..60))
    });
}

#[test]
fn deltas_of_a_sequence_reproduce_it() {
    let change = |numbers: &mut fastrand::Rng, items: &mut Seq<i64>| match numbers.i64(0..6) {
        0 => items.push(numbers.i64(0..1000)),
        1 => drop(items.pop_front()),
        2 => *items = items.part(0, items.len().saturating_sub(3)),
        3 => *items = items.part(items.len().min(5), items.len()),
        4 => *items = items.part(0, 0),
        _ => items.append(&(0..10).collect()),
    };
    check_deltas((0..300).collect(), change);
    let change = |numbers: &mut fastrand::Rng, items: &mut Seq<i64>| match numbers.i64(0..2) {
        0 => items.push(numbers.i64(0..1000)),
        _ => drop(items.pop_front()),
    };
    let largest = check_deltas((0..300).collect(), change);
    assert!(largest < 60, "{largest} bytes");
}

#[derive(
    Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
struct Store {
    keys: Function<Str, i64>,
    revision: i64,
}
crate::value::generated::record!(Store { keys = "keys", revision = "revision" });

#[derive(
    Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
struct Snapshot {
    members: Set<Str>,
    recent: Seq<i64>,
    store: Store,
    term: i64,
}
crate::value::generated::record!(Snapshot { members = "members", recent = "recent", store = "store", term = "term" });

fn snapshot(keys: i64) -> Snapshot {
    let store = Store {
        keys: (0..keys).map(|n| (Str::from(n.to_string()), n)).collect(),
        revision: 0,
    };
    Snapshot {
        members: Set::new(),
        recent: (0..9).collect(),
        store,
        term: 1,
    }
}

fn change_snapshot(numbers: &mut fastrand::Rng, snapshot: &mut Snapshot) {
    let name = Str::from(numbers.i64(0..900).to_string());
    match numbers.i64(0..6) {
        0 => snapshot.term += 1,
        1 => snapshot.members.insert(name),
        2 => snapshot.members.remove(&name),
        3 => snapshot.store.keys.remove(&name),
        4 => snapshot.recent.push(numbers.i64(0..1000)),
        _ => snapshot.store.keys.insert(name, numbers.i64(0..1000)),
    }
}

#[test]
fn deltas_of_a_record_reproduce_it() {
    let largest = check_deltas(snapshot(300), change_snapshot);
    assert!(largest < 160, "{largest} bytes");
}

/// Logs a value that keeps changing, by cloning it periodically. Change tracking cannot relate one clone to the next,
/// because the original value is not derived from the logged clone. The delta must still be small, because the clones
/// share structure.
#[test]
fn a_delta_skips_shared_structure() {
    let mut numbers = fastrand::Rng::with_seed(7);
    let mut current = snapshot(20_000);
    let mut logged = current.clone();
    let mut content = ResourceContent::of(&current);
    for _ in 0..30 {
        logged.mark();
        (0..50).for_each(|_| change_snapshot(&mut numbers, &mut current));
        let entry = Entry::change(&"value".into(), &current, Some(&logged));
        assert!(entry.change.len() < 1_500, "{} bytes", entry.change.len());
        content.add(&entry.change).expect("the delta has a base");
        logged = current.clone();
    }
    assert_eq!(content.take(snapshot(0)), Some(current));
}

/// Migrating a stored record drops a field that the new type lacks. A field that only the new type has is filled in
/// from the variable's initial value.
#[test]
fn records_are_migrated_field_by_field() {
    #[derive(
        Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
    )]
    struct Newer {
        latest: Seq<i64>,
        members: Set<Str>,
        name: Str,
        store: Store,
    }
    crate::value::generated::record!(Newer { latest = "latest", members = "members", name = "name", store = "store" });
    let migrate: Migration = |name, schema, part, bytes| match (name, part, bytes) {
        ("value", Part::Field, b"term") => Ok(Vec::new()),
        ("value", Part::Field, b"recent") => Ok(b"latest".to_vec()),
        ("value.store.revision", Part::Value, _) => {
            Ok(crate::base::encoding::encode(&i64::from(schema)))
        }
        _ => Ok(bytes.to_vec()),
    };
    let before = snapshot(3);
    let mut content = ResourceContent::default();
    let mut after = before.clone();
    after.recent.push(9);
    after.term = 5;
    for entry in [
        Entry::change(&"value".into(), &before, None),
        Entry::change(&"value".into(), &after, Some(&before)),
    ] {
        content
            .add(&byte_migration::migrate_change("value", 7, &entry.change, migrate).unwrap())
            .expect("the delta has a base");
    }
    let store = Store {
        keys: before.store.keys,
        revision: 7,
    };
    let initial = Newer {
        latest: Seq::new(),
        members: Set::new(),
        name: "new".into(),
        store: snapshot(1).store,
    };
    let expected = Newer {
        latest: (0..10).collect(),
        store,
        ..initial.clone()
    };
    assert_eq!(content.take(initial), Some(expected));

    // After this migration, the record has no field left that is stored as deltas.
    #[derive(
        Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
    )]
    struct Term {
        term: i64,
    }
    crate::value::generated::record!(Term { term = "term" });
    let migrate: Migration = |_, _, part, bytes| match (part, bytes) {
        (Part::Field, b"term") | (Part::Value, _) => Ok(bytes.to_vec()),
        _ => Ok(Vec::new()),
    };
    let mut content = ResourceContent::default();
    let entry = Entry::change(&"value".into(), &after, None);
    content
        .add(&byte_migration::migrate_change("value", 7, &entry.change, migrate).unwrap())
        .expect("the delta has a base");
    assert_eq!(content.take(Term { term: 0 }), Some(Term { term: 5 }));
}

/// A large value is encoded as several chunks, and decoding them restores it.
#[test]
fn a_large_value_is_split_into_chunks() {
    let texts = |n: i64| Str::from(format!("{n:0>1000}"));
    let (items, entries): (Seq<Str>, Function<Str, i64>) = (
        (0..2000).map(texts).collect(),
        (0..2000).map(|n| (texts(n), n)).collect(),
    );
    let mut all = ResourceContent::of(&items);
    let mut pieces = 0;
    encode_in_chunks(&items, |_| pieces += 1);
    assert!(pieces > 5);
    assert_eq!(all.take(Seq::new()), Some(items));
    assert_eq!(
        ResourceContent::of(&entries).take(Function::new()),
        Some(entries.clone())
    );
    // Decoding with the wrong type leaves the content intact.
    let mut content = ResourceContent::of(&entries);
    assert_eq!(content.take(Seq::<Str>::new()), None);
    assert_eq!(content.take(Function::<i64, i64>::new()), None);
    assert_eq!(content.take(Function::new()), Some(entries));
}

/// Three durable resources that every section of a test changes together.
struct TestResources {
    total: Durable<i64>,
    map: Durable<Function<i64, i64>>,
    log: DurableLog<i64>,
}

impl TestResources {
    fn of(wal: &Wal) -> io::Result<Self> {
        let map = Durable::new(wal, "map", (0..100).map(|n| (n, 0)).collect())?;
        Ok(Self {
            total: Durable::new(wal, "total", 0)?,
            map,
            log: DurableLog::new(wal, "log")?,
        })
    }

    /// Commits one critical section that writes the number `n` to all three resources.
    async fn step(&mut self, n: i64) {
        let step = commit(|s| {
            self.total.write(s, &(), n)?;
            let mut map = self.map.read(s, &())?;
            let mut log = self.log.read(s, &())?;
            *map.at_mut(&(n % 100))? = n;
            log.push(n);
            if log.len() > 50 {
                log.pop_front();
            }
            self.map.write(s, &(), map)?;
            self.log.write(s, &(), log)
        });
        step.await.expect("the section commits");
    }

    /// Returns the number of critical sections that the test has committed. Each section updates `total`, `log` and
    /// `map`, so this also asserts that all three reflect the same number of sections.
    fn sections(&self) -> i64 {
        let total = self.total.load();
        assert_eq!(self.log.load(), (1.max(total - 49)..=total).collect());
        assert_eq!(self.map.load().values().copied().max(), Some(total));
        total
    }
}

/// Reads the files in `directory` until two reads agree.
///
/// A read that overlaps a write can return any mix of old and new bytes, whereas a crash tears only between sectors.
fn stable_files(directory: &Path) -> BTreeMap<OsString, Vec<u8>> {
    let read = || -> BTreeMap<_, _> {
        let files = fs::read_dir(directory).unwrap().map(Result::unwrap);
        files
            .map(|file| (file.file_name(), fs::read(file.path()).unwrap()))
            .collect()
    };

    loop {
        let files = read();
        if files == read() {
            return files;
        }
    }
}

/// Simulates crashes during compaction by copying the log's files between the compaction's file operations. Each copy
/// must contain every critical section that had been flushed when the copy was made.
#[tokio::test]
async fn a_crash_at_any_step_of_a_compaction_loses_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log/wal");
    let copies = directory.path().join("copies");
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    let answered = Arc::new(AtomicI64::new(0));
    let steps = Arc::new(AtomicUsize::new(0));
    let is_copying = Arc::new(AtomicBool::new(false));
    let observer = {
        let is_copying = is_copying.clone();
        let log = path.parent().unwrap().to_owned();
        let copies = copies.clone();
        let answered = answered.clone();
        let steps = steps.clone();
        move || {
            let step = steps.fetch_add(1, Ordering::SeqCst);
            let answered = answered.load(Ordering::SeqCst);
            let copy = copies.join(format!("{step}-{answered}"));
            fs::create_dir_all(&copy).unwrap();

            is_copying.store(true, Ordering::SeqCst);
            let files = stable_files(&log);
            is_copying.store(false, Ordering::SeqCst);

            for (name, content) in files {
                fs::write(copy.join(name), content).unwrap();
            }
        }
    };
    let config = WalConfig {
        compact_at: 4096,
        ..WalConfig::default()
    };
    let wal = Wal::open_observed(&path, &config, false, Arc::new(observer)).unwrap();
    let mut values = TestResources::of(&wal).unwrap();
    let mut last = 0;
    while last < 100 || steps.load(Ordering::SeqCst) < 30 {
        // Without a pause in the commits, two reads might never agree.
        while is_copying.load(Ordering::SeqCst) {
            std::thread::yield_now();
        }

        last += 1;
        values.step(last).await;
        if last % 7 == 0 {
            wal.wait_flushed(wal.0.committed()).await;
            answered.store(last, Ordering::SeqCst);
        }
    }
    drop(values);
    wal.close().await.unwrap();
    let copies: Vec<PathBuf> = fs::read_dir(&copies)
        .unwrap()
        .map(|f| f.unwrap().path())
        .collect();
    for copy in copies.iter().chain([&directory.path().join("log")]) {
        let wal = Wal::open(copy.join("wal"), &config)
            .unwrap_or_else(|e| panic!("{}: {e}", copy.display()));
        let name = copy.file_name().and_then(|n| n.to_str()).unwrap();
        let answered: i64 = name
            .split_once('-')
            .map_or(last, |(_, n)| n.parse().unwrap());
        let found = TestResources::of(&wal).unwrap().sections();
        assert!(found >= answered, "{name}: {found} of {answered} sections");
        wal.close().await.unwrap();
    }
}

/// A storage whose flush blocks until its flag is set.
#[derive(Clone, Default)]
struct BlockedStorage(Arc<AtomicBool>);

impl Storage for BlockedStorage {
    fn append(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }
    fn flush(&mut self) -> io::Result<()> {
        while !self.0.load(Ordering::SeqCst) {
            std::thread::yield_now();
        }
        Ok(())
    }
}

/// Compaction installs a snapshot only after the log records of the critical sections in the snapshot are on disk. If
/// those records are missing later, opening the log fails.
#[tokio::test]
async fn a_snapshot_waits_until_its_sections_are_flushed() {
    let directory = tempfile::tempdir().unwrap();
    let files = LogFiles::new(&directory.path().join("wal"));
    let storage = BlockedStorage::default();
    let wal = Wal::on(storage.clone());
    let mut total = Durable::new(&wal, "total", 0).unwrap();
    commit(|s| total.write(s, &(), 7)).await.unwrap();
    let is_flushed = storage.0.clone();
    let release = std::thread::spawn(move || {
        std::thread::sleep(std::time::Duration::from_millis(100));
        is_flushed.store(true, Ordering::SeqCst);
    });
    let mut keep_going = || {
        assert!(
            !files.first().exists() || storage.0.load(Ordering::SeqCst),
            "the snapshot precedes the flush"
        );
        true
    };
    block_on(compact::compact(
        &wal.0,
        &files,
        FileHeader::default(),
        &mut keep_going,
        async {},
    ))
    .unwrap();
    release.join().unwrap();
    // The section's record went to the other storage, so the snapshot alone is incomplete.
    let missing = Wal::open(files.first(), &WalConfig::default())
        .unwrap_err()
        .to_string();
    assert!(missing.contains("records are missing"), "{missing}");
    block_on(compact::compact(
        &wal.0,
        &files,
        FileHeader {
            after: 1,
            ..FileHeader::default()
        },
        &mut || true,
        async {},
    ))
    .unwrap();
    let wal = Wal::open(files.first(), &WalConfig::default()).unwrap();
    assert_eq!(Durable::new(&wal, "total", 0).unwrap().load(), 7);
}

/// A fake resource for testing that compaction locks a resource before it takes a snapshot of the value. Its `capture`
/// method panics unless the resource's commit lock is held.
struct LockProbe(Arc<CellHeader>);

impl LoggedResource for LockProbe {
    fn commit_lock(&self) -> &parking_lot::Mutex<()> {
        &self.0.commit_lock
    }
    fn capture(&self) -> Option<ChangeEmitter> {
        assert!(
            self.0.commit_lock.is_locked(),
            "the value was captured without the commit lock"
        );
        None
    }
}

/// Compaction must hold a resource's commit lock while it captures the value and the log position. Otherwise a change
/// could commit between the two, and recovery would wrongly assume that the snapshot includes that change.
#[tokio::test]
async fn compaction_captures_a_value_under_its_commit_lock() {
    let directory = tempfile::tempdir().unwrap();
    let files = LogFiles::new(&directory.path().join("wal"));
    let wal = Wal::on(BlockedStorage::default());
    let _guarded = wal
        .claim("guarded", |_| Ok(Arc::new(LockProbe(CellHeader::new()))))
        .unwrap();
    block_on(compact::compact(
        &wal.0,
        &files,
        FileHeader::default(),
        &mut || true,
        async {},
    ))
    .unwrap();
}

/// A concurrent observer never sees a partly written new log, so a crash cannot leave one either.
#[tokio::test]
async fn a_log_is_created_atomically() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let seen = path.clone();
    let is_done = Arc::new(AtomicBool::new(false));
    let done = is_done.clone();
    let observer = std::thread::spawn(move || {
        let mut shortest = u64::MAX;
        while !done.load(Ordering::Relaxed) {
            shortest = shortest.min(fs::metadata(&seen).map_or(u64::MAX, |file| file.len()));
        }
        shortest
    });
    for _ in 0..100 {
        fs::write(LogFiles::new(&path).temporary_path(), b"mpcalwal").unwrap();
        Wal::open_without_watermark(&path, &WalConfig::default())
            .unwrap()
            .close()
            .await
            .unwrap();
        fs::remove_file(&path).unwrap();
    }
    is_done.store(true, Ordering::Relaxed);
    assert_eq!(observer.join().unwrap(), record::FILE_HEADER_LEN as u64);
}

/// Compaction writes its snapshot from the values in memory. If a resource's value is missing from memory, compaction
/// must fail and keep the old files, which hold the only copy of that value.
#[tokio::test]
async fn compaction_never_drops_an_unreadable_value() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let config = WalConfig {
        compact_at: 4096,
        ..WalConfig::default()
    };
    let value = (1, Str::from("kept"));
    let wal = Wal::open(&path, &config).unwrap();
    let mut kept = Durable::new(&wal, "kept", (0, Str::from(""))).unwrap();
    commit(|s| kept.write(s, &(), value.clone())).await.unwrap();
    drop(kept);
    wal.close().await.unwrap();
    let wal = Wal::open(&path, &config).unwrap();
    wal.release("kept", || panic!("the value cannot be encoded"));
    assert!(
        Durable::new(&wal, "kept", (0, Str::from(""))).is_err(),
        "the value is lost from memory"
    );
    let mut noise = Durable::new(&wal, "noise", Str::from("")).unwrap();
    for n in 0..50 {
        commit(|s| noise.write(s, &(), Str::from(format!("{n:0>1000}"))))
            .await
            .unwrap();
        wal.wait_flushed(wal.0.committed()).await;
    }
    drop(noise);
    wal.close().await.unwrap();
    assert!(
        LogFiles::new(&path).segment_path(1).exists(),
        "a compaction was attempted"
    );
    let wal = Wal::open(&path, &config).unwrap();
    assert_eq!(
        Durable::new(&wal, "kept", (0, Str::from("")))
            .unwrap()
            .load(),
        value
    );
}

/// Creates a test log that spans several files, and closes it. Returns the paths of the files, and the number of
/// critical sections that were committed to the log.
async fn several_files(path: &Path) -> (Vec<PathBuf>, i64) {
    let config = WalConfig {
        compact_at: 4096,
        ..WalConfig::default()
    };
    // The observer's panic aborts each compaction at its first step, so segments accumulate.
    let wal = Wal::open_observed(
        path,
        &config,
        false,
        Arc::new(|| panic!("injected compaction failure")),
    )
    .unwrap();
    let mut values = TestResources::of(&wal).unwrap();
    let mut last = 0;
    while !LogFiles::new(path).segment_path(2).exists() {
        last += 1;
        values.step(last).await;
        wal.wait_flushed(wal.0.committed()).await;
    }
    drop(values);
    wal.close().await.unwrap();
    let mut files: Vec<PathBuf> = fs::read_dir(path.parent().unwrap())
        .unwrap()
        .map(|f| f.unwrap().path())
        .collect();
    files.retain(|file| file.extension().is_none_or(|e| e != "lock"));
    files.sort();
    (files, last)
}

async fn sections_in(path: &Path) -> io::Result<i64> {
    let wal = Wal::open_without_watermark(path, &WalConfig::default())?;
    let sections = TestResources::of(&wal).map(|values| values.sections());
    wal.close().await?;
    sections
}

/// Each failed compaction leaves an extra segment file behind. Opening the log must read all of these segments, and
/// must detect a file that is missing or truncated.
#[tokio::test]
async fn all_segments_of_a_log_are_read_and_checked() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let (files, last) = several_files(&path).await;
    assert!(files.len() > 2, "{files:?}");
    assert_eq!(sections_in(&path).await.unwrap(), last);
    // These are the states in which a crash can leave a segment that was being created.
    let next = LogFiles::new(&path).segment_path(files.len() as u64);
    for bytes in [&[][..], b"mpcalwal", &[0; 64], &[0; 5000]] {
        fs::write(&next, bytes).unwrap();
        assert_eq!(sections_in(&path).await.unwrap(), last);
    }
    let first = fs::read(&path).unwrap();
    for (n, file) in files.iter().enumerate() {
        let bytes = fs::read(file).unwrap();
        // A file that another segment follows must exist and be complete.
        if n + 1 < files.len() {
            // Skip the preallocated zeros.
            let end = bytes.iter().rposition(|b| *b != 0).unwrap();
            fs::write(file, &bytes[..end - 100]).unwrap();
            assert_eq!(
                sections_in(&path).await.unwrap_err().kind(),
                io::ErrorKind::InvalidData,
                "{n}"
            );
            fs::remove_file(file).unwrap();
            assert_eq!(
                sections_in(&path).await.unwrap_err().kind(),
                io::ErrorKind::InvalidData,
                "{n}"
            );
        }
        fs::write(file, &first).unwrap();
        assert_eq!(sections_in(&path).await.is_ok(), n == 0, "{n}");
        fs::write(file, bytes).unwrap();
    }
    assert_eq!(sections_in(&path).await.unwrap(), last);
}

#[tokio::test]
async fn a_requested_compaction_frees_space() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    let mut value = Durable::new(&wal, "value", Str::from("")).unwrap();
    for length in [100_000, 1] {
        commit(|section| value.write(section, &(), "x".repeat(length).into()))
            .await
            .unwrap();
    }

    tokio::try_join!(wal.compact(), wal.compact()).unwrap();
    assert!(path.metadata().unwrap().len() < 1000);
    wal.close().await.unwrap();
    assert!(wal.compact().await.is_err());

    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    assert_eq!(wal.unclaimed(), ["value"]);
}

#[tokio::test]
async fn a_large_value_stays_on_disk_until_it_is_opened_converted_or_compacted() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Wal::open(directory.path().join("wal"), &WalConfig::default()).unwrap();
    let items: Seq<Str> = (0..20)
        .map(|n| n.to_string().repeat(100_000).into())
        .collect();

    let wal = open();
    for name in ["opened", "converted", "unclaimed"] {
        let mut log = DurableLog::new(&wal, name).unwrap();
        for length in 1..=items.len() {
            commit(|section| log.write(section, &(), items.part(0, length)))
                .await
                .unwrap();
        }
    }
    wal.close().await.unwrap();

    for names in [["opened", "converted"], ["opened", "unclaimed"]] {
        let wal = open();
        let is_on_disk = |entry| matches!(entry, catalog::CatalogEntry::Unclaimed(content) if !content.is_loaded());
        assert!(wal.0.catalog.with_entry("opened", is_on_disk));

        wal.migrate("converted", 1, |items: Seq<Str>| Ok(items))
            .unwrap();
        for name in names {
            assert!(
                DurableLog::<Str>::new(&wal, name).unwrap().load() == items,
                "{name}"
            );
        }
        wal.compact().await.unwrap();
        wal.close().await.unwrap();
    }
}

/// A running node keeps a task waiting on `Wal::failure`, in case the log fails. Successful flushes must not wake that
/// task.
#[test]
fn flushes_do_not_wake_a_task_that_waits_for_failure() {
    struct WakeCounter(AtomicUsize);
    impl std::task::Wake for WakeCounter {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }
    let directory = tempfile::tempdir().expect("a temporary directory can be created");
    let wal =
        Wal::open(directory.path().join("log"), &WalConfig::default()).expect("the log opens");
    let mut value = Durable::new(&wal, "value", 0i64).expect("the name is unused");
    let woken = Arc::new(WakeCounter(AtomicUsize::new(0)));
    let mut failure = Box::pin(wal.failure());
    let waker = Waker::from(woken.clone());
    let mut poll = || failure.as_mut().poll(&mut Context::from_waker(&waker));
    assert!(poll().is_pending());
    for n in 0..5 {
        block_on(commit(|section| value.write(section, &(), n))).expect("the section commits");
        block_on(wal.wait_flushed(wal.0.committed()));
    }
    assert_eq!(woken.0.load(Ordering::SeqCst), 0);
    wal.0.fail(&io::Error::other("the disk is broken"));
    assert_eq!(woken.0.load(Ordering::SeqCst), 1);
    assert!(poll().is_ready());
}
