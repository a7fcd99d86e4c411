//! Prometheus's standard metrics of a process. They come from Linux's `/proc`, and are absent on other systems.

use std::fs;

/// The unit of the times in `/proc/self/stat`, which Linux calls `USER_HZ`.
const TICKS_PER_SECOND: f64 = 100.0;

/// Returns the metrics in Prometheus's text format.
pub(super) fn render() -> String {
    let memory = |label| Some(1024.0 * number_after("/proc/self/status", label)?);
    let open_files = fs::read_dir("/proc/self/fd").ok();
    let metrics = [
        (
            "process_resident_memory_bytes",
            "gauge",
            "The resident memory.",
            memory("VmRSS:"),
        ),
        (
            "process_virtual_memory_bytes",
            "gauge",
            "The virtual memory.",
            memory("VmSize:"),
        ),
        (
            "process_open_fds",
            "gauge",
            "The number of open file descriptors.",
            open_files.map(|files| files.count() as f64),
        ),
        (
            "process_max_fds",
            "gauge",
            "The limit on open file descriptors.",
            number_after("/proc/self/limits", "Max open files"),
        ),
        (
            "process_cpu_seconds_total",
            "counter",
            "The user and system CPU time.",
            cpu_seconds(),
        ),
    ];
    metrics
        .into_iter()
        .filter_map(|(name, kind, help, value)| {
            let header = format!("# HELP {name} {help}\n# TYPE {name} {kind}");
            Some(format!("{header}\n{name} {}\n", value?))
        })
        .collect()
}

fn number_after(path: &str, label: &str) -> Option<f64> {
    let text = fs::read_to_string(path).ok()?;
    text.lines()
        .find_map(|line| line.strip_prefix(label))?
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}

fn cpu_seconds() -> Option<f64> {
    let text = fs::read_to_string("/proc/self/stat").ok()?;

    // `utime` and `stime` are the 12th and 13th fields after the program's name, which may contain spaces.
    let (_, fields) = text.rsplit_once(')')?;
    let ticks: Option<f64> = fields
        .split_whitespace()
        .skip(11)
        .take(2)
        .map(|field| field.parse::<f64>().ok())
        .sum();
    Some(ticks? / TICKS_PER_SECOND)
}
