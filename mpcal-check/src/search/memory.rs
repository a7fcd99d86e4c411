//! The memory that the operating system will still give to this process, and a watch that stops a search before that
//! memory runs out.
//!
//! The figures come from Linux's `/proc` and `/sys/fs/cgroup`. Other systems have neither, so nothing is watched there.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The longest interval between two measurements. Each one reads a few small files.
const INTERVAL: Duration = Duration::from_millis(25);

/// An upper estimate of the rate at which a thread fills a table.
const BYTES_PER_MILLISECOND: u64 = 8 << 20;

/// The memory that a search always leaves unused, for the growth between two measurements and for its report.
const MIN_RESERVE: u64 = 64 << 20;

/// Returns the number of bytes that this process can still allocate, or `None` if the operating system does not tell.
///
/// This is the least of the machine's available RAM, the room below the memory limit of each control group (version 1
/// or 2) that contains the process, and the room below its limits on address space and data (`ulimit -v` and `-d`).
/// Cached files count as available, and swap space does not. A share of the result is a suitable value for
/// [`Spill::memory`](crate::Spill::memory).
#[must_use]
pub fn available_memory() -> Option<u64> {
    room(&read("/proc/self/status"))
}

/// Returns `true` if the allocator grants `bytes` at once. Under `ulimit`, it may refuse, and `vec!` would then abort.
pub(crate) fn can_allocate(bytes: usize) -> bool {
    let mut probe = Vec::<u8>::new();
    let is_granted = probe.try_reserve_exact(bytes).is_ok();

    // The optimizer may assume that an unused allocation succeeds.
    std::hint::black_box(&probe);
    is_granted
}

/// Computes [`available_memory`]. `status` is the text of `/proc/self/status`.
fn room(status: &str) -> Option<u64> {
    static GROUPS: OnceLock<Vec<ControlGroup>> = OnceLock::new();
    let groups = GROUPS.get_or_init(|| {
        ControlGroup::limiting(&read("/proc/self/cgroup"), Path::new("/sys/fs/cgroup"))
    });
    let limits = read("/proc/self/limits");
    let below =
        |limit, used| Some(field(&limits, limit)?.saturating_sub(field(status, used)? << 10));
    let free = field(&read("/proc/meminfo"), "MemAvailable:").map(|kibibytes| kibibytes << 10);
    let headrooms = [
        free,
        below("Max address space", "VmSize:"),
        below("Max data size", "VmData:"),
    ];
    headrooms
        .into_iter()
        .chain(groups.iter().map(ControlGroup::room))
        .flatten()
        .min()
}

fn read(file: impl AsRef<Path>) -> String {
    fs::read_to_string(file).unwrap_or_default()
}

/// Returns the number that follows `name` at the start of a line of `text`.
fn field(text: &str, name: &str) -> Option<u64> {
    text.lines()
        .find_map(|line| line.strip_prefix(name))?
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}

/// A Linux control group that has a memory limit.
struct ControlGroup {
    directory: PathBuf,
    files: &'static GroupFiles,
}

/// The names under which one version of control groups reports memory.
struct GroupFiles {
    limit: &'static str,
    usage: &'static str,
    /// The fields of `memory.stat` for cached files, which the kernel evicts when it needs the memory.
    cached: [&'static str; 2],
}

const VERSION_1: GroupFiles = GroupFiles {
    limit: "memory.limit_in_bytes",
    usage: "memory.usage_in_bytes",
    cached: ["total_active_file ", "total_inactive_file "],
};
const VERSION_2: GroupFiles = GroupFiles {
    limit: "memory.max",
    usage: "memory.current",
    cached: ["active_file ", "inactive_file "],
};

impl ControlGroup {
    /// Returns the groups that limit a process, including the ancestors of its own. `membership` is the text of
    /// `/proc/self/cgroup`, and `root` is the directory at which the groups are mounted.
    fn limiting(membership: &str, root: &Path) -> Vec<Self> {
        let mut groups = Vec::new();
        for (controllers, path) in membership
            .lines()
            .filter_map(|line| line.split_once(':')?.1.split_once(':'))
        {
            let (root, files) = match controllers {
                "" => (root.to_owned(), &VERSION_2),
                _ if controllers
                    .split(',')
                    .any(|controller| controller == "memory") =>
                {
                    (root.join("memory"), &VERSION_1)
                }
                _ => continue,
            };
            let ancestors = Path::new(path.trim_start_matches('/')).ancestors();
            groups.extend(ancestors.map(|path| Self {
                directory: root.join(path),
                files,
            }));
        }
        // Version 1 reports a missing limit as a number close to 2^63.
        groups.retain(|group| {
            group
                .number(group.files.limit)
                .is_some_and(|limit| limit < 1 << 62)
        });
        groups
    }

    fn number(&self, file: &str) -> Option<u64> {
        field(&read(self.directory.join(file)), "")
    }

    fn room(&self) -> Option<u64> {
        let statistics = read(self.directory.join("memory.stat"));
        let cached = self
            .files
            .cached
            .iter()
            .filter_map(|name| field(&statistics, name))
            .sum();
        Some(
            self.number(self.files.limit)?
                .saturating_sub(self.number(self.files.usage)?.saturating_sub(cached)),
        )
    }
}

/// A periodic check that the process has enough memory left to continue a search.
#[derive(Debug)]
pub(crate) struct MemoryWatch {
    /// The time of the next measurement, in milliseconds since the search started.
    due: AtomicU64,
    /// The memory of the visited set and the behaviour graph, which keep to their budget and grow in small steps.
    budgeted_bytes: AtomicU64,
}

impl MemoryWatch {
    pub(crate) fn new() -> Self {
        Self {
            due: AtomicU64::new(INTERVAL.as_millis() as u64),
            budgeted_bytes: AtomicU64::new(0),
        }
    }

    pub(crate) fn set_budgeted_bytes(&self, bytes: u64) {
        self.budgeted_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Returns a message for the user if a measurement is due and shows that memory is about to run out. `elapsed` is
    /// the time since the search started.
    pub(crate) fn shortage(&self, elapsed: Duration) -> Option<String> {
        if (elapsed.as_millis() as u64) < self.due.load(Ordering::Relaxed) {
            return None;
        }
        self.due
            .store((elapsed + INTERVAL).as_millis() as u64, Ordering::Relaxed);
        let status = read("/proc/self/status");
        let left = room(&status)?;
        let used = field(&status, "VmRSS:")? << 10;
        // The tables outside the budget grow by doubling, and a checkpoint makes a copy of the values.
        let reserve =
            MIN_RESERVE + used.saturating_sub(self.budgeted_bytes.load(Ordering::Relaxed)) / 2;

        // The tables of a liveness check could otherwise use up the reserve between two measurements.
        let safe_millis = left.saturating_sub(reserve) / BYTES_PER_MILLISECOND;
        self.due.fetch_min(
            elapsed.as_millis() as u64 + safe_millis + 2,
            Ordering::Relaxed,
        );

        (left < reserve).then(|| {
            format!(
                "memory is running out ({} MiB in use, {} MiB left): values, cached transitions and the tables of a \
                 liveness check cannot be spilled to disk; bound the model with smaller constants or a CONSTRAINT, \
                 lower the memory budget for states, or use a machine with more memory",
                used >> 20,
                left >> 20
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limits_of_both_versions_and_of_ancestors_are_found() {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("a/memory.max", "1000\n"),
            ("a/memory.current", "700\n"),
            (
                "a/memory.stat",
                "anon 400\ninactive_file 200\nactive_file 100\n",
            ),
            ("a/b/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("memory/c/memory.limit_in_bytes", "500\n"),
            ("memory/c/memory.usage_in_bytes", "450\n"),
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        let groups = ControlGroup::limiting("4:memory:/c\n3:cpu:/a\n0::/a/b\n", root.path());
        assert_eq!(
            groups.iter().map(ControlGroup::room).collect::<Vec<_>>(),
            [Some(50), Some(600)]
        );
    }
}
