//! The CPU time of child processes, and the table that lists it.

use std::cmp::Reverse;
use std::process::{Child, ExitStatus};
use std::time::Duration;
use std::{fmt, fs, io, thread};

/// The index of `utime` in `/proc/PID/stat`, counted from the state. `stime`, `cutime` and `cstime` follow it.
const UTIME_FIELD: usize = 11;

/// The unit of the times in `/proc/PID/stat`.
const TICK: Duration = Duration::from_millis(10);

/// The time below which a job has no row of its own. Most of the dependencies are that small.
const SMALLEST_ROW: Duration = Duration::from_secs(1);

/// Waits for `child` to exit. Returns its status, and the CPU time of it and of the descendants that it has waited for.
///
/// The time is zero on a system without Linux's `/proc`.
pub(super) fn wait(mut child: Child) -> io::Result<(ExitStatus, Duration)> {
    let path = format!("/proc/{}/stat", child.id());

    // The standard library has no `wait4`, so read the final times while the process is a zombie.
    let time = loop {
        match fs::read_to_string(&path).ok().as_deref().and_then(parse) {
            Some(("Z", time)) => break time,
            Some(_) => thread::sleep(TICK),
            None => break Duration::ZERO,
        }
    };
    Ok((child.wait()?, time))
}

/// Returns the state and the CPU time in the text of `/proc/PID/stat`.
fn parse(stat: &str) -> Option<(&str, Duration)> {
    // The program's name is in parentheses, and may contain any character.
    let (_, fields) = stat.rsplit_once(") ")?;
    let fields: Vec<&str> = fields.split(' ').collect();

    let times = fields.get(UTIME_FIELD..UTIME_FIELD + 4)?;
    let ticks: Option<u32> = times.iter().map(|time| time.parse::<u32>().ok()).sum();
    Some((fields[0], TICK * ticks?))
}

/// The CPU time of each job of one kind, which is displayed with the largest first.
#[derive(Default)]
pub(super) struct Table(Vec<(String, Duration)>);

impl Table {
    pub(super) fn add(&mut self, name: &str, time: Duration) {
        self.0.push((name.to_owned(), time));
    }

    pub(super) fn total(&self) -> Duration {
        self.0.iter().map(|(_, time)| *time).sum()
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut large, small): (Vec<_>, Vec<_>) =
            self.0.iter().partition(|(_, time)| *time >= SMALLEST_ROW);
        large.sort_by_key(|(_, time)| Reverse(*time));
        for (name, time) in large {
            writeln!(f, "{:8.1} s  {name}", time.as_secs_f64())?;
        }

        let rest: Duration = small.iter().map(|(_, time)| *time).sum();
        writeln!(f, "{:8.1} s  {} smaller", rest.as_secs_f64(), small.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_includes_the_children() {
        let stat = "7 (a) b) Z 1 7 7 0 -1 4194304 90 0 0 0 100 20 300 4 20 0 1";
        assert_eq!(parse(stat), Some(("Z", Duration::from_millis(4240))));
    }

    #[test]
    fn the_largest_job_is_listed_first() {
        let mut table = Table::default();
        for (name, millis) in [("a", 2000), ("b", 300), ("c", 15_000), ("d", 400)] {
            table.add(name, Duration::from_millis(millis));
        }
        assert_eq!(
            table.to_string(),
            "    15.0 s  c\n     2.0 s  a\n     0.7 s  2 smaller\n"
        );
    }
}
